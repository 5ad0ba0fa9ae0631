"""The base class of the indexes that are loaded on first use, from their segments and the columns."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from itertools import takewhile
from operator import call
from typing import TYPE_CHECKING, Any

from msgspec import Struct
from pyroaring import BitMap

from memoradb.core.columnar.columns import Column, IntArray
from memoradb.core.concurrency.cancellation import uninterrupted
from memoradb.core.concurrency.locks import SectionLock
from memoradb.core.values import Value

from ..changeset import Changeset
from ..disk.derived import verified
from ..disk.loads import LOADS
from ..disk.section import Section
from ..graph.bitmaps import bitmap_of
from ..merge_policy import ENTRIES
from ..view import ONLINE, IndexDefinition, IndexState
from .condition import Condition
from .entries import Entries
from .reclaiming import Reclaiming
from .removals import Removals
from .segments import SEGMENT_ROWS_MIN, Arrays, Segment, Segments, Source

if TYPE_CHECKING:
    from ..store.graph_store import GraphStore

PROBLEMS_MAX = 10
"""Maximum number of differences reported per index."""

REMOVAL_BYTES = 150
"""Estimated bytes per removed entry that is kept for older readers."""

Fill = Callable[[], tuple[IntArray, Sequence[Column]]]
"""A function that returns the slots that an index lacks, and one column of values per key."""

RunBuild = Callable[[Callable[[], None]], None]
"""A function that runs a deferred build and waits for it; see ``GraphStore.run_build``."""


class Rebuild(Struct, frozen=True):
    """How the first use of a full-text or vector index builds it, if the checkpoint has nothing that serves."""

    fill: Fill
    run: RunBuild
    on_done: Callable[[], None]


def differences(found: Mapping[Any, Any], expected: Mapping[Any, Any], name: str) -> list[str]:
    """Describe up to ``PROBLEMS_MAX`` differences between an index's actual and expected contents."""
    problems: list[str] = []
    for key in [*expected, *(key for key in found if key not in expected)]:
        has, wants = found.get(key), expected.get(key)
        if has != wants:
            problems.append(f"Index `{name}` has {has!r:.60} for {key!r:.60}, and should have {wants!r:.60}.")
            if len(problems) == PROBLEMS_MAX:
                break
    return problems


class RebuiltIndex:
    """Base class of range, text and point indexes, providing lazy loading and tracking of changes."""

    def __init__(self, definition: IndexDefinition) -> None:
        self.definition = definition
        self.removals = Removals()
        self.segments = Segments()
        """What the next checkpoint need not build again."""
        self.is_settled = True
        """Whether the index has been built. Every commit asks every index."""
        self._fill: Fill | None = None
        self._run_build: RunBuild = call
        self._filling = SectionLock()

    @property
    def state(self) -> IndexState:
        """The build state, which is always online."""
        return ONLINE

    @property
    def last_change(self) -> int:
        """Position of the newest change other than the addition of new elements."""
        return self.removals.last_change

    @property
    def memory_bytes(self) -> int:
        """Estimated bytes used by the removed entries. Subclasses add their own structures."""
        return REMOVAL_BYTES * len(self.removals) + self.removals.batch_bytes

    @property
    def unsaved_bytes(self) -> int:
        """Estimated size of the segments that the next checkpoint adds."""
        raise NotImplementedError

    def fill_later(self, fill: Fill, run: RunBuild = call) -> None:
        """Defer building the index until first use, when ``fill`` supplies the data."""
        self._fill, self._run_build = fill, run
        self.is_settled = False

    def settle(self) -> None:
        """Run the deferred build, if any. The writer calls this before changing the indexed data."""
        if self._fill is not None:
            self._run_build(self._build)

    def _build(self) -> None:
        with self._filling, uninterrupted():
            if self._fill is not None:
                slots, values = self._fill()
                if len(slots):
                    self.add(slots, values, 0)
                self._fill, self.is_settled = None, True
                LOADS.note(self.memory_bytes)

    def add(self, slots: IntArray, values: Sequence[Column], position: int) -> None:
        """Add elements that are not in the index yet."""
        raise NotImplementedError

    def replace(self, slot: int, old: Sequence[Value] | None, new: Sequence[Value] | None, position: int) -> None:
        """Update one element's entry, after ``note_change``."""
        raise NotImplementedError

    def replace_all(self, old: Entries, new: Entries, position: int) -> None:
        """Remove and add batches of entries, after ``note_changes``."""
        raise NotImplementedError

    def note_changes(self, old: Entries, new: Entries, position: int) -> BitMap:
        """Run ``note_change`` for two batches, and return their slots."""
        changed = bitmap_of(old.slots) | bitmap_of(new.slots)
        self.removals.last_change = position
        self.segments.changed.update(changed)
        return changed

    def note_change(self, slot: int, position: int) -> None:
        """Record that the entry of an existing element changes. Call this before changing it."""
        self.removals.last_change = position
        self.segments.changed.add(slot)

    def candidates(self, condition: Condition, position: int) -> IntArray:
        """Return a sorted, duplicate-free superset of the slots that satisfy ``condition`` at ``position``."""
        raise NotImplementedError

    def is_exact(self, condition: Condition) -> bool:
        """Return whether all candidates for the latest state satisfy ``condition``, so no recheck is needed."""
        return False

    def verify(self, store: GraphStore) -> list[str]:
        """Return the differences from an index rebuilt from the columns. The store must not change meanwhile."""
        self.settle()
        fresh = store.make_index(self.definition)
        store.fill_index(fresh, store.position)
        return differences(self.contents(), fresh.contents(), self.definition.name)

    def contents(self) -> dict[Any, Any]:
        """Return the entries in a canonical form that is independent of update history."""
        raise NotImplementedError

    def prepare(self, changeset: Changeset | None, added: Entries | None = None) -> None:
        """Do nothing: no work can be done ahead of a commit."""

    def prune(self, oldest: int | None) -> None:
        """Drop the removed entries that only snapshots before ``oldest`` need."""
        self.removals.prune(oldest)

    def reclaim(self, reclaiming: Reclaiming) -> bool:
        """Forget the segments of a store without files. Otherwise each checkpoint renews them."""
        if not reclaiming.has_files:
            with reclaiming.lock:
                self.segments = Segments()
        return False

    def seal(self) -> None:
        """Do nothing: these indexes need no optimisation step."""
        return None

    def dump(self, prefix: str, position: int | None = None) -> list[Section]:
        """Return no sections: ``checkpoint.indexes`` stores the segments."""
        return []

    def load(self, sections: dict[str, Section], prefix: str) -> bool:
        """Return False; see ``dump``."""
        return False

    # --- segments

    def is_worth_storing(self, source: Source) -> bool:
        """Return whether the pending elements are enough for a segment."""
        return len(source.pending) >= SEGMENT_ROWS_MIN

    def new_segments(self, source: Source) -> Iterator[Segment]:
        """Build segments of the pending elements, one at a time. This neither reads nor changes the index."""
        raise NotImplementedError

    def renewed_segments(self, segments: Segments, source: Source) -> Iterator[Segment]:
        """Yield the segments that stay, and then new ones. These absorb the wasteful ones, and the last small ones."""
        parts = segments.among(source.pending)
        kept = [part for part in parts if not part.is_wasteful]
        for part in kept:
            source.pending -= part.members
        if len(kept) == len(parts) and not self.is_worth_storing(source):
            yield from kept
            return
        not_full = takewhile(lambda part: not part.section.metadata["full"], reversed(kept))
        for _ in range(ENTRIES.joining([len(part.members) for part in not_full], len(source.pending))):
            source.pending |= kept.pop().members
        yield from kept
        yield from self.new_segments(source)

    def attach(self, segments: Sequence[tuple[Segment, Arrays]]) -> None:
        """Fill an empty index with the members of segments."""
        raise NotImplementedError

    def add_bulk(self, source: Source) -> Iterator[int]:
        """Fill an empty index, yielding the size of each step. The caller adds the elements that remain pending."""
        found = self.read_segments(source)
        for segment, _ in found:
            source.pending -= segment.members
        if self.is_worth_storing(source):
            for segment in self.new_segments(source):
                found.append((segment, dict(segment.section.arrays)))
                yield len(segment.members)
            source.pending.clear()
            self.segments = Segments(tuple(segment for segment, _ in found), self.segments.changed)
        self.attach(found)

    def lacks_files(self, source: Source, total: int) -> bool:
        """After ``add_bulk`` of ``total`` elements, return whether it did work that a checkpoint would save."""
        return any(part.section.file is None for part in self.segments.parts)

    def read_segments(self, source: Source) -> list[tuple[Segment, Arrays]]:
        """Return the intact segments of the pending elements, and forget all others."""
        current = self.segments.current()
        found = self.verified_segments(current.among(source.pending))
        self.segments = Segments(tuple(segment for segment, _ in found), current.changed, current.runs)
        return found

    @staticmethod
    def verified_segments(parts: Iterable[Segment]) -> list[tuple[Segment, Arrays]]:
        """Return the intact segments with their arrays."""
        return [(part, arrays) for part in parts if (arrays := verified(part.section)) is not None]

    def installed(self, parts: Sequence[Segment]) -> None:
        """Adopt the segments of a new checkpoint. Writer only."""
        runs = () if self.is_settled else self.segments.runs
        self.segments = Segments(tuple(parts), self.segments.changed, runs)
