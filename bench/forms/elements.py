"""Functions of nodes and relationships, and ``IN``."""

from __future__ import annotations

from .pair import Pair


def pairs(people: int) -> list[Pair]:
    return [
        Pair(
            "type(r) = 'T'",
            "MATCH ()-[r]->() WHERE type(r) = 'OWNS' RETURN count(r)",
            "MATCH ()-[r:OWNS]->() RETURN count(r)",
        ),
    ]
