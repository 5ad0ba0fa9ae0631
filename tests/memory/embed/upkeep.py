"""Run the upkeep of vectors in the test's own thread."""

from __future__ import annotations

from memoradb.memory.embed.upkeep import VectorUpkeep


def until_idle(upkeep: VectorUpkeep) -> None:
    while upkeep.step() is not None:
        pass
