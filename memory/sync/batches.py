"""Divide the first round of a large store in an empty group, which would otherwise hold all of it in memory.

Each batch is an ordinary round that sends some nodes, the oldest first. Until the last one the state has no position,
so after an interruption the next round compares all nodes.
"""

from __future__ import annotations

from typing import Final, NamedTuple

from ..call import Call
from . import undecided
from .earlier import Earlier
from .nodes import all_ids

BATCH_NODES: Final = 5_000


class Batch(NamedTuple):
    """The nodes of one of the first rounds."""

    ids: list[int]
    earlier: Earlier
    position: int | None
    """In the last batch, the log position at which the nodes were listed. Later edits are still to be sent."""


def first_batches(call: Call) -> list[Batch]:
    """Return the batches of a store that has sent and seen nothing. One with few nodes needs none."""
    if len(all_ids(call)) <= BATCH_NODES:
        return []
    undecided.restore_used(call, None)
    ids, earlier = sorted(all_ids(call)), Earlier(call)
    parts = [ids[start : start + BATCH_NODES] for start in range(0, len(ids), BATCH_NODES)]
    return [Batch(part, earlier, call.context.position if part is parts[-1] else None) for part in parts]
