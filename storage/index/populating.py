"""A placeholder for an index that is being built online and cannot be queried yet.

A background thread fills the real index from a snapshot in batches. Meanwhile the writer's changes are queued, and they
are applied in order once the snapshot is indexed. The real index then replaces the placeholder; readers that started
earlier never see it.

A build that is *resumed* after opening may belong to an index that was online before. It therefore counts as online,
and searches wait for it. Writers do not.

A build that *replaces* an index is no placeholder. That index stays in the store, answers, and passes its changes on.
"""

from __future__ import annotations

import threading
from collections import deque
from collections.abc import Callable, Iterator, Sequence
from typing import TYPE_CHECKING, Any, Final, NamedTuple

import numpy as np
from msgspec import Struct
from pyroaring import BitMap

from memoradb.core.columnar.columns import Column, IntArray, concat, lift
from memoradb.core.columnar.vector_columns import VectorColumn
from memoradb.core.concurrency.cancellation import before_wait, check_cancelled, uninterrupted
from memoradb.core.concurrency.locks import SectionLock
from memoradb.core.errors import SnapshotTooOld
from memoradb.core.numeric.arrays import slots_of
from memoradb.core.values import Value

from ..changeset import Changeset
from ..disk.section import Section
from ..graph.bitmaps import bitmap_of
from ..view import ONLINE, Element, IndexDefinition, IndexState
from .entries import Entries
from .index import Index
from .rebuilt import RebuiltIndex
from .reclaiming import Reclaiming
from .segments import Source

if TYPE_CHECKING:
    from ..store.graph_store import GraphStore
    from ..store.snapshot import Snapshot

ONLINE_ROWS_MIN: Final = 20_000
"""Minimum number of elements for a background build. Smaller builds cause no noticeable pause."""

POSTPONED_TEXTS_MIN: Final = 256
"""Minimum number of elements for which recovery leaves a full-text index to the background. Analysis is slow."""

ROWS: Final = 4_096
"""Elements indexed per step. A step takes a few milliseconds, after which other threads can run."""

ADDED_ROWS: Final = 256
"""Number of queued insertions at which a new batch begins."""

CHANGE_BYTES: Final = 400
"""Estimated bytes per queued change."""


class _Added(Struct):
    """Consecutive insertions, collected so that the target indexes them in one call."""

    slots: list[int]
    values: list[list[Column]]
    position: int


class _Replaced(NamedTuple):
    """The arguments of ``Index.replace``."""

    slot: int
    old: Sequence[Value] | None
    new: Sequence[Value] | None
    position: int


class _ReplacedAll(NamedTuple):
    """The arguments of ``Index.replace_all``."""

    old: Entries
    new: Entries
    position: int


def _joined(columns: list[Column]) -> Column:
    whole = concat(columns)
    return whole if isinstance(whole, VectorColumn) else lift(whole.values())


def covered_in(snapshot: Snapshot, definition: IndexDefinition) -> BitMap:
    """Return the elements that have one of an index's labels or types."""
    if definition.element is Element.RELATIONSHIP:
        return bitmap_of(snapshot.relationships(definition.labels))
    return BitMap().union(*map(snapshot.nodes_with_label, definition.labels))


class PopulatingIndex:
    """Represents ``target`` among the store's indexes until its build is complete."""

    def __init__(self, target: Index, is_resumed: bool = False, replaces: Index | None = None) -> None:
        self.is_resumed = is_resumed
        self.replaces = replaces
        self.on_awaited: Callable[[], None] = lambda: None
        """Called when a search asks for the resumed build."""
        self._filled = threading.Event()
        self._applying = SectionLock()
        self.target = target
        self.definition = target.definition
        self.total = 0
        self.done = 0
        self.failure = ""
        """The error that ended the build."""
        self._waiting: deque[_Added | _Replaced | _ReplacedAll] = deque()
        self.backlog = 0
        """The number of queued element changes."""

    @property
    def state(self) -> IndexState:
        """``POPULATING`` with the percentage of elements indexed, or ``FAILED`` with the error."""
        if self.is_resumed:
            return ONLINE
        percent = min(100.0 * self.done / self.total, 99.99) if self.total else 0.0
        return IndexState("FAILED" if self.failure else "POPULATING", percent, self.failure)

    @property
    def memory_bytes(self) -> int:
        """Estimated bytes used by the target index and the queued changes."""
        return self.target.memory_bytes + CHANGE_BYTES * self.backlog

    @property
    def unsaved_bytes(self) -> int:
        """What the target has so far. The first checkpoint after the build adds it."""
        return self.target.unsaved_bytes

    # --- called by the writer

    @property
    def is_settled(self) -> bool:
        """Always true: the placeholder has nothing to load."""
        return True

    def settle(self) -> None:
        """Do nothing: the placeholder has nothing to load."""

    def add(self, slots: IntArray, values: Sequence[Column], position: int) -> None:
        """Queue an insertion for the target index."""
        waiting = self._waiting
        if self.failure:
            return
        last = waiting[-1] if not self.is_resumed and waiting else None
        if isinstance(last, _Added) and len(last.slots) < ADDED_ROWS:
            # One position serves the batch, since no reader of an earlier state will see the target.
            last.slots += slots.tolist()
            for columns, column in zip(last.values, values, strict=True):
                columns.append(column)
        else:
            waiting.append(_Added(slots.tolist(), [[column] for column in values], position))
        self.backlog += len(slots)

    def replace(self, slot: int, old: Sequence[Value] | None, new: Sequence[Value] | None, position: int) -> None:
        """Queue an update for the target index."""
        if not self.failure:
            self._waiting.append(_Replaced(slot, old, new, position))
            self.backlog += 1

    def replace_all(self, old: Entries, new: Entries, position: int) -> None:
        """Queue the removals and then the insertions, in steps that the builder applies without a long pause."""
        if self.failure:
            return
        nothing = old.slice(0, 0)
        for start in range(0, len(old), ROWS):
            self._waiting.append(_ReplacedAll(old.slice(start, start + ROWS), nothing, position))
        for start in range(0, len(new), ROWS):
            self._waiting.append(_ReplacedAll(nothing, new.slice(start, start + ROWS), position))
        self.backlog += len(old) + len(new)

    def prepare(self, changeset: Changeset | None, added: Entries | None = None) -> None:
        """Do nothing: no work can be done ahead of a commit."""

    def prune(self, oldest: int | None) -> None:
        """Do nothing: the target is pruned only after it goes online."""

    def reclaim(self, reclaiming: Reclaiming) -> bool:
        """Do nothing, as in ``prune``."""
        return False

    def contents(self) -> dict[Any, Any]:
        """Return no entries, since the index is not online yet."""
        return {}

    def verify(self, store: GraphStore) -> list[str]:
        """Report no differences: an incomplete index cannot be verified."""
        return []

    def seal(self) -> None:
        """Do nothing: the target is sealed when its build completes."""

    def dump(self, prefix: str, position: int | None = None) -> list[Section]:
        """Return no sections. The index is rebuilt when the checkpoint is opened."""
        return []

    def load(self, sections: dict[str, Section], prefix: str) -> bool:
        """Return False: checkpoints never contain a partly built index."""
        return False

    # --- called by the builder

    def fail(self, failure: str) -> None:
        """Mark the build as failed and discard the queued changes."""
        self.failure, self.is_resumed = failure, False
        self._waiting, self.backlog = deque(), 0

    def restart(self, target: Index) -> None:
        """Restart with an empty ``target``, to be filled from a current snapshot. Requires the writer lock."""
        self.target, self.failure = target, ""
        self.done = self.backlog = 0
        self._waiting.clear()

    def fill(self, snapshot: Snapshot) -> Iterator[int]:
        """Index a snapshot's elements in batches, yielding the size of each batch.

        Raises:
            SnapshotTooOld: concurrent writes caused the snapshot to expire.
        """
        definition = self.definition
        pending = covered_in(snapshot, definition)
        self.total = len(pending)
        if isinstance(self.target, RebuiltIndex):
            source = Source(snapshot.store, definition, pending, snapshot.position)
            for rows in self.target.add_bulk(source):
                self.done += rows
                yield rows
            snapshot.check_undo()
            pending = source.pending
        slots = slots_of(pending)
        for start in range(0, len(slots), ROWS):
            part = slots[start : start + ROWS]
            values = [snapshot.property(definition.element, part, key) for key in definition.keys]
            self.target.add(part, values, snapshot.position)
            self.done += len(part)
            yield len(part)
        self._filled.set()

    def catch_up(self, backlog_max: int = 0) -> None:
        """Apply queued changes to the target until at most ``backlog_max`` remain. Requires the writer lock."""
        while (self.backlog > backlog_max or not backlog_max) and self._apply_next():
            pass

    def awaited(self, position: int) -> Index:
        """Wait until a resumed build covers ``position``, and return its target. Any thread may call this."""
        self.on_awaited()
        before_wait()
        while self.is_resumed and (not self._filled.wait(0.002) or self._apply_next(position)):
            check_cancelled()
        if not self.is_resumed:
            raise SnapshotTooOld(
                f"The build of the index `{self.definition.name}` was interrupted.",
                hint="SHOW INDEXES tells its state.",
            )
        return self.target

    def _apply_next(self, position_max: float = np.inf) -> bool:
        """Apply the oldest queued change. Return False if there is none up to ``position_max``."""
        with self._applying, uninterrupted():
            waiting = self._waiting
            if not waiting or waiting[0].position > position_max:
                return False
            change = waiting.popleft()
            if isinstance(change, _Added):
                self.target.add(np.array(change.slots, np.int64), list(map(_joined, change.values)), change.position)
                self.backlog -= len(change.slots)
            elif isinstance(change, _ReplacedAll):
                self.target.replace_all(*change)
                self.backlog -= len(change.old) + len(change.new)
            else:
                self.target.replace(*change)
                self.backlog -= 1
            return True
