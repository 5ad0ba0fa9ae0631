"""One adjacency over many relationship types, so that an expansion without a type need not visit each of them.

It is a cache of the relationship table. Readers build it once their visits have cost as much as building would, and
bring it up to date when they use it. So commits and checkpoints do no work for it, and neither does a program that
always names its types.
"""

from __future__ import annotations

import threading
from collections.abc import Mapping
from functools import partial
from typing import Final

import numpy as np
from pyroaring import BitMap

from memoradb.core.columnar.columns import IntArray
from memoradb.core.concurrency.builds import build_shared
from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.limits import DELTA_EDGES_MAX
from memoradb.core.numeric.arrays import slots_of

from ..merge_policy import ENTRIES
from .adjacency import Adjacency, AdjacencyState, merged
from .bitmaps import slots_except
from .slots import RelationshipTable

TYPES_MIN: Final = 3
"""The fewest types that are worth combining."""

LARGE_SHARE: Final = 8
"""A large type with more than one in this many relationships is left out, since its copy would save only one visit."""

VISIT_EDGES: Final = 200
"""The relationships that are combined in the time of a visit to one type, about 40 microseconds."""

SOURCES_AN_EDGE: Final = 10
"""The further nodes that a visit looks up in the time of combining one relationship."""

BUILD_EDGES_MIN: Final = 3_000
"""The fixed cost of building, in relationships."""

WAIT_SECONDS: Final = 0.01
"""How long a reader waits for another one's update, before it visits each type instead: two thread switches."""


class _Combined:
    """The relationships of all types but the ``separate`` ones, which are given by name with their codes."""

    def __init__(self, table: RelationshipTable, separate: Mapping[str, int], top: int, deleted: BitMap) -> None:
        self._table = table
        self.separate = separate
        self.built_top = self._top = top
        self._deleted = deleted
        self.deletions_min = len(deleted)
        """A snapshot with fewer deletions needs relationships that are no longer here."""
        self.adjacency = Adjacency()
        slots = self._own(slots_except(deleted, 0, top)).astype(np.int32)
        for step in merged(AdjacencyState(), (table.source.take(slots), table.target.take(slots), slots), 0, BitMap()):
            check_cancelled()
            if step is not None:
                self.adjacency.state = step

    def advance(self, top: int, deleted: BitMap) -> None:
        """Take in what a snapshot has created and deleted since. Both only grow, so their sizes tell which is newer."""
        adjacency = self.adjacency
        if top > self._top:
            slots = self._own(np.arange(self._top, top))
            adjacency.append(self._table.source.take(slots), self._table.target.take(slots), slots)
            self._top = top
        if len(deleted) > len(self._deleted):
            adjacency.delete(self._own(slots_of(deleted - self._deleted)))
            self._deleted = deleted
        if adjacency.state.delta.changes > BUILD_EDGES_MIN and adjacency.is_due(at_rest=True):
            for step in adjacency.folded(0):
                check_cancelled()
                if step is not None:
                    adjacency.install(step)
            self.deletions_min = len(self._deleted)

    def _own(self, slots: IntArray) -> IntArray:
        for code in self.separate.values():
            slots = slots.compress(self._table.type_code.take(slots) != code)
        return slots


class CombinedAdjacency:
    """The combined adjacency of one store. Any thread may use it."""

    def __init__(self, table: RelationshipTable) -> None:
        self._table = table
        self._lock = threading.Lock()
        self._combined: _Combined | None = None
        self._finished: _Combined | None = None
        """The result of a build, until a reader takes it. The reader that started it may have been cancelled."""
        self._spent_edges = 0
        """What visits to each type have cost so far, in relationships that could have been combined instead."""

    @property
    def memory_bytes(self) -> int:
        """Memory used by the adjacency, if it has been built."""
        combined = self._combined or self._finished
        return 0 if combined is None else combined.adjacency.state.memory_bytes

    def release_if_wasteful(self, deletions: int) -> None:
        """Drop the adjacency if most of it may be deleted, since only readers would merge it."""
        if self._lock.acquire(blocking=False):
            try:
                if (combined := self._combined) is not None:
                    state = combined.adjacency.state
                    dead = deletions - combined.deletions_min
                    if ENTRIES.is_wasteful(state.size + state.delta.count - dead, dead):
                        self._combined = None
            finally:
                self._lock.release()

    def states(
        self, by_type: Mapping[str, AdjacencyState], top: int, deleted: BitMap, sources: int
    ) -> list[AdjacencyState] | None:
        """Return a few states that together have each relationship of a snapshot once, or None to visit each type.

        Args:
            by_type: the snapshot's adjacency, in the order of the type codes.
            top: its number of relationship slots.
            deleted: its deleted relationships, without those that are only hidden from a caller.
            sources: the number of nodes that the reader is about to expand.
        """
        if len(by_type) < TYPES_MIN or not self._lock.acquire(timeout=WAIT_SECONDS):
            return None
        try:
            combined, self._combined = self._combined, None  # an interrupted update must not leave a part behind
            if combined is None or top > 2 * combined.built_top + DELTA_EDGES_MAX:  # other types may be large by now
                self._spent_edges += len(by_type) * (VISIT_EDGES + sources // SOURCES_AN_EDGE)
                combined = self._built(by_type, top, deleted)
                if combined is None:
                    return None
            combined.advance(top, deleted)
            self._combined = combined
            if len(deleted) < combined.deletions_min:
                return None
            return [combined.adjacency.state, *(by_type[name] for name in combined.separate if name in by_type)]
        finally:
            self._lock.release()

    def _built(self, by_type: Mapping[str, AdjacencyState], top: int, deleted: BitMap) -> _Combined | None:
        """Build the adjacency, if the visits so far have paid for it and enough types would share it."""
        live = top - len(deleted)
        if self._finished is None and self._spent_edges >= live + BUILD_EDGES_MIN:
            build_shared(partial(self._build, by_type, top, deleted), live)
        finished, self._finished = self._finished, None
        return finished

    def _build(self, by_type: Mapping[str, AdjacencyState], top: int, deleted: BitMap) -> None:
        self._spent_edges = 0
        large = max((top - len(deleted)) // LARGE_SHARE, DELTA_EDGES_MAX)
        separate = {name: code for code, (name, state) in enumerate(by_type.items()) if state.size > large}
        if len(by_type) - len(separate) >= TYPES_MIN:
            self._finished = _Combined(self._table, separate, top, deleted)
