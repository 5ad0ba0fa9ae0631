"""The rows of a vector index. The vectors stay in their property column; the index narrows down which of them to read.

Each version of a vector is a row that is visible from its ``born`` log position until its ``died`` position. The writer
records only that. Other threads then move rows through three stages, without the writer lock:

    fresh      compared exactly, so an insert is found at once
    encoded    in a short segment; done by the builder, or by a search that meets many fresh rows
    sealed     in a long segment, which has a graph if searches would use one; done by the builder

Without a library for graphs, nothing is sealed and every search is exact.

A search scores the fresh rows and the segments' shortlists from the column, so scores are always exact.

The builder leaves dead rows out of segments. Once many rows are in none, and no snapshot sees them, the index continues
with a ``renumbered`` table. Searches that have begun finish with the old one.
"""

from __future__ import annotations

import itertools
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from functools import partial
from itertools import chain, pairwise
from math import inf
from typing import TYPE_CHECKING, Any, Final, NamedTuple

import numpy as np
from pyroaring import BitMap

from memoradb.core.columnar.columns import BoolArray, Column, IntArray
from memoradb.core.concurrency.cancellation import before_wait
from memoradb.core.concurrency.locks import SectionLock
from memoradb.core.limits import HNSW_ROWS_MIN
from memoradb.core.numeric.arrays import slots_of
from memoradb.core.numeric.growth import grown
from memoradb.core.numeric.hnsw import Settings, can_build_graphs, chosen
from memoradb.core.ram.footprint import array_bytes

from ..disk.derived import try_loading, verified
from ..disk.section import Section
from ..graph.bitmaps import contained
from ..index.rebuilt import Rebuild
from ..index.slot_rows import SlotRows
from ..merge_policy import ENTRIES
from ..vector_costs import IMAGE_BYTES_MAX, is_exact
from ..view import Element, IndexDefinition, VectorHits
from .quantiser import Quantiser, squares
from .scoring import Scorer
from .sealing import sealed
from .segment import Allowed, Segment, warn_of_missing_usearch
from .shortlist import Goal, Shortlist
from .similarity import Points, Similarity
from .ways import search

if TYPE_CHECKING:
    from ..store.graph_store import GraphStore

ALIVE: Final = np.iinfo(np.int64).max

FRESH_ROWS_MAX: Final = 128
"""Number of vectors up to which reading them all is cheaper than using codes."""

SEARCHED_FRESH_MAX: Final = 16
"""Number of fresh rows above which a search encodes them, if it uses codes anyway."""

SCANNED_ROWS_MIN: Final = 32
"""Number of vectors that can be read for the fixed cost of scanning one segment."""

SAMPLE_ROWS: Final = 512
"""Approximate number of vectors to which a quantiser is fitted."""

READ_ROWS: Final = 1_024
"""Vectors read from the column at a time."""


class Source(NamedTuple):
    """A view's ``property`` method, and the position at which that view sees the index."""

    read: Callable[[Element, IntArray, str], Column]
    position: int


class _Encoded(NamedTuple):
    """The segments in row order. They hold all rows below ``top``, except some that died by position ``since``."""

    segments: tuple[Segment, ...] = ()
    top: int = 0
    since: int = 0


class _Pending(NamedTuple):
    """The checkpoint sections of a table that is still to be loaded."""

    sections: dict[str, Section]
    prefix: str
    rebuild: Rebuild | None


class Dump(NamedTuple):
    """The sections of a table in a checkpoint, and which of them each segment has."""

    sections: list[Section]
    files: dict[Segment, list[Section]]


_Scope = tuple[int, list[IntArray], list[tuple[Segment, Allowed]]]
"""The rows that a search may return: their number, those to score in any case, and those in each segment."""


class VectorTable:
    """The vectors of one length in an index."""

    def __init__(self, definition: IndexDefinition) -> None:
        options = dict(definition.options)
        self.definition = definition
        self._similarity = Similarity(definition)
        tuning = {name: int(options[name]) for name in ("m", "ef_construction") if name in options}
        self._settings = Settings(self._similarity.dimensions, **tuning)
        self.count = 0
        self._living = 0
        self._slots: IntArray = np.zeros(0, np.int64)
        self._born: IntArray = np.zeros(0, np.int64)
        self._died: IntArray = np.zeros(0, np.int64)
        self._live_rows = SlotRows()
        self._last_death = -1
        """The position at which a row last died; -1 if all are alive."""
        self._deaths = 0
        """Counts a death after it is recorded in ``_last_death`` and ``_died``."""
        self._encoded = _Encoded()
        self._sealing: frozenset[Segment] = frozenset()
        """The segments that builders are replacing, which nothing else may extend or seal meanwhile."""
        self.unsaved_rows = 0
        """Rows sealed since the last checkpoint."""
        self._pending: _Pending | None = None
        self._lock = SectionLock()
        """Held briefly to replace ``_encoded``."""

    @property
    def memory_bytes(self) -> int:
        """Estimated memory use in bytes, including the graphs."""
        rows = 3 * array_bytes(self._born[: self.count]) + self._live_rows.memory_bytes
        return rows + sum(segment.memory_bytes for segment in self._encoded.segments)

    @property
    def unsaved_bytes(self) -> int:
        """Estimated size of what the next checkpoint adds. It lists all rows again."""
        segments, top, _ = self._encoded
        fresh = (self.count - top) * self._settings.dimensions * self._settings.dtype.itemsize
        return self._slots.itemsize * self.count + fresh + sum(s.file_bytes for s in segments if not s.saved)

    # --- changes

    def add(self, slots: IntArray, values: Sequence[Column], position: int) -> None:
        """Add a row for each value that is a vector of this length."""
        self.settle()
        for positions, _ in self._similarity.points(values[0]):
            self._append(slots.take(positions), position)

    def _append(self, slots: IntArray, position: int) -> None:
        first, top = self.count, self.count + len(slots)
        self._slots, self._born, self._died = (grown(a, top, first) for a in (self._slots, self._born, self._died))
        self._slots[first:top], self._born[first:top], self._died[first:top] = slots, position, ALIVE
        self._live_rows.put(slots, np.arange(first, top))
        self._living += len(slots)
        self.count = top

    def remove(self, slot: int, position: int) -> None:
        """End the row of an element, if it has one."""
        self.settle()
        if (row := self._live_rows.get(slot)) >= 0:
            self._last_death = self._died[row] = position  # before the row is gone, since searches check it afterwards
            self._live_rows.remove(slot)
            self._living -= 1
            self._deaths += 1

    def remove_all(self, slots: IntArray, position: int) -> None:
        """Run ``remove`` for distinct slots."""
        self.settle()
        rows = self._live_rows.take(slots)
        rows = rows.compress(rows >= 0)
        if len(rows):
            self._last_death = self._died[rows] = position
            self._live_rows.remove_all(slots)
            self._living -= len(rows)
            self._deaths += len(rows)

    @property
    def has_unused_rows(self) -> bool:
        """Whether many rows are dead and in no segment, so that only old snapshots can prevent ``renumbered``."""
        used = max(self._living, sum(len(segment.rows) for segment in self._encoded.segments))
        return ENTRIES.is_wasteful(used, self.count - used)

    def renumbered(self, oldest: int) -> VectorTable:
        """Return a table without the rows that nothing needs from ``oldest`` on, if that pays. Writer only."""
        if not self.has_unused_rows:
            return self
        with self._lock:
            segments, top, since = self._encoded
            if self._sealing:  # the builder's graph would be lost
                return self
        is_kept = self._died[: self.count] > oldest
        for segment in segments:
            is_kept[segment.rows] = True
        kept = np.flatnonzero(is_kept)
        if not ENTRIES.is_wasteful(len(kept), self.count - len(kept)):
            return self
        table = VectorTable(self.definition)
        table._take_rows(self._slots.take(kept), self._born.take(kept), self._died.take(kept), self._last_death)
        segments = tuple(segment.with_rows(kept.searchsorted(segment.rows)) for segment in segments)
        table._encoded = _Encoded(segments, int(kept.searchsorted(top)), since)
        table.unsaved_rows = self.unsaved_rows
        return table

    def _take_rows(self, slots: IntArray, born: IntArray, died: IntArray, last_death: int) -> None:
        living = np.flatnonzero(died == ALIVE)
        self._slots, self._born, self._died, self._last_death = slots, born, died, last_death
        self._live_rows.put(slots.take(living), living)
        self.count, self._living = len(slots), len(living)

    # --- search

    def searches(
        self, queries: Sequence[Sequence[float]], k: int, source: Source, candidates: BitMap | None, effort: float
    ) -> list[VectorHits]:
        """Return for each query the ``k`` most similar elements that ``source`` sees, breaking ties by slot.

        Raises:
            ArgumentError: a query has the wrong dimension, is not finite, or is zero under cosine similarity.
        """
        points = [*map(self._similarity.query, queries)]
        self.settle()
        count, unencoded, members = self._scope(k, source, candidates) if k > 0 else (0, [], [])
        slots = self._slots  # read after the scope, so that it has all of its rows
        scorer = Scorer(k, self._similarity, partial(self._points, source=source), slots)
        if members and not can_build_graphs():
            warn_of_missing_usearch()
            effort = inf
        rounding = 2e-6 if self._similarity.is_cosine else 1e-15
        goal = Goal(k, inf if effort >= count or is_exact(self._living, count) else effort, rounding, scorer.best)
        shortlists = [Shortlist(point, goal) for point in points]
        search(members, shortlists, goal)
        best = scorer.best_of_each(points, [unencoded + shortlist.rows() for shortlist in shortlists])
        return [
            VectorHits(slots[rows], scores, shortlist.ways())
            for shortlist, (rows, scores) in zip(shortlists, best, strict=True)
        ]

    def _scope(self, k: int, source: Source, candidates: BitMap | None) -> _Scope:
        """Encode the fresh rows if they are many, and return the rows that a search may return."""
        if candidates is None or len(candidates) > FRESH_ROWS_MAX:
            while self._encode(source, SEARCHED_FRESH_MAX if self._encoded.segments else FRESH_ROWS_MAX):
                pass
        position = source.position
        quick = self._current_scope(position, k) if candidates is None else self._listed_scope(position, k, candidates)
        return quick or self._masked_scope(position, k, candidates)

    def _current_scope(self, position: int, k: int) -> _Scope | None:
        """Return the visible rows without a pass over them; None if they are few, or the segments are newer."""
        deaths = self._deaths  # read first, so that the next check covers all of these
        segments, encoded_top, since = self._encoded
        if position < self._last_death or position < since:
            return None
        count, parts, members = 0, [], []
        if (top := self._top(position)) > encoded_top:
            fresh = np.arange(encoded_top, top)
            parts.append(fresh if self._last_death < 0 else self._surviving(fresh, position))
            count = len(parts[0])
        for segment in segments:
            if (living := segment.living) is None or living[0] != deaths:
                living = segment.living = deaths, Allowed.of(segment.of_members(self._died) > position)
            count += living[1].count
            members.append((segment, living[1]))
        return (count, parts, members) if not members or count > max(FRESH_ROWS_MAX, k) else None

    def _listed_scope(self, position: int, k: int, candidates: BitMap) -> _Scope | None:
        """Return the rows of a few ``candidates`` without a pass over all; None if the index has a newer death."""
        if not is_exact(0, len(candidates)):
            return None
        segments, encoded_top, _ = self._encoded
        rows = self._live_rows.take(slots_of(candidates))
        if position < self._last_death:  # check after the lookup, because the writer runs concurrently
            return None
        rows.sort()
        first, stop = rows.searchsorted((0, self._top(position))).tolist()
        rows = rows[first:stop]
        if len(rows) <= max(FRESH_ROWS_MAX, k, SCANNED_ROWS_MIN * len(segments)):
            return len(rows), [rows], []
        starts = rows.searchsorted([*(segment.rows.item(0) for segment in segments), encoded_top]).tolist()
        members = [
            (segment, Allowed(stop - start, None, segment.members_of(rows[start:stop])))
            for segment, (start, stop) in zip(segments, pairwise(starts), strict=True)
        ]
        return len(rows), [rows[starts[-1] :]] if starts[-1] < len(rows) else [], members

    def _masked_scope(self, position: int, k: int, candidates: BitMap | None) -> _Scope:
        """Return the rows that are visible at any ``position`` and belong to ``candidates``."""
        segments, top, since = self._encoded  # read first, so that the mask covers all of its rows
        visible = self._visible(position, candidates)
        count = int(np.count_nonzero(visible))
        if count <= max(FRESH_ROWS_MAX, k):
            return count, [visible.nonzero()[0]], []
        parts = [visible[top:].nonzero()[0] + top]
        if position < since:
            omitted = (visible[:top] & (self._died[:top] <= since)).nonzero()[0]
            visible[omitted] = False
            parts.append(omitted)
        return count, parts, [(segment, Allowed.of(segment.of_members(visible))) for segment in segments]

    def _top(self, position: int) -> int:
        """Return the number of rows born by ``position``."""
        count = self.count  # read first, so that the array has this many rows
        if not count or self._born.item(count - 1) <= position:
            return count
        return int(self._born[:count].searchsorted(position, "right"))

    def _visible(self, position: int, candidates: BitMap | None = None) -> BoolArray:
        """Return a mask of the rows that are visible at ``position`` and belong to ``candidates``."""
        top = self._top(position)
        padded = np.zeros(self.count + 2, np.bool_)  # its ends take the slots with no row, or with a very new one
        visible = padded[1:-1]
        if candidates is not None:
            after = self._live_rows.take(slots_of(candidates)) + 1
            if self._last_death <= position:  # check after the lookup, because the writer runs concurrently
                padded[np.minimum(after, top + 1, out=after)] = True
                padded[top + 1] = False
                return visible
        visible[:top] = self._last_death < 0 or self._died[:top] > position
        if candidates is not None:
            visible[:top] &= contained(self._slots[:top], candidates)
        return visible

    def _points(self, rows: IntArray, source: Source) -> Iterator[tuple[IntArray, Points]]:
        """Yield visible ``rows`` with their points, in pieces."""
        for start in range(0, len(rows), READ_ROWS):
            some = rows[start : start + READ_ROWS]
            column = source.read(self.definition.element, self._slots[some], self.definition.keys[0])
            for positions, points in self._similarity.points(column):
                yield some if len(positions) == len(some) else some.take(positions), points

    # --- building

    def is_due(self, position: int) -> bool:
        """Return whether ``build_step`` has work to do on the rows born by ``position``."""
        if (pending := self._pending) is not None:
            return pending.sections[pending.prefix].metadata.get("due", True)
        fresh = self._top(position) - self._encoded.top
        return fresh > FRESH_ROWS_MAX or self._next_to_seal(position) is not None

    def build_step(self, source: Source, on_more: Callable[[], None] = lambda: None) -> bool:
        """Encode or seal some rows, and return whether that sealed a segment.

        Cancellable; may run beside searches, the writer and other builders. ``on_more`` is called before the sealing
        if another builder would find a graph of its own to work on.
        """
        self.settle()
        if self._encode(source, FRESH_ROWS_MAX):
            return False
        with self._lock:
            segments = self._encoded.segments
            if (first := self._next_to_seal(source.position)) is None:
                return False
            old = self._with_remainder(first, source.position)
            rows = self._surviving(np.concatenate([s.rows for s in old]), source.position)
            base = self._base_for(segments[at - 1], len(rows)) if (at := segments.index(first)) else None
            claimed = frozenset(old if base is None else (base, *old))
            self._sealing |= claimed
            has_more = self._next_to_seal(source.position) is not None
        try:
            if has_more:
                on_more()
            return self._seal(old, base, rows, source)
        finally:
            with self._lock:
                self._sealing -= claimed

    def _base_for(self, before: Segment, rows: int) -> Segment | None:
        """Return the segment ``before`` if its graph can take so many further rows."""
        if not can_build_graphs():
            return None
        if not before.is_sealed or before in self._sealing or len(before.rows) + rows > self._capacity():
            return None
        return None if before.graph and type(before.graph) is not chosen() else before

    def _seal(self, old: tuple[Segment, ...], base: Segment | None, rows: IntArray, source: Source) -> bool:
        new, base = self._extended(base, rows, source)
        is_sealed = bool(new and (base or self._seals_segments()))
        if new and is_sealed:
            later = max(0, min(self.count - 1 - new.rows.item(-1), self._capacity() - len(new.rows)))
            kept = base if base and base.quantiser is new.quantiser else None
            new = sealed(new, kept, chosen(), self._settings, later)
        with self._lock:
            self._swap((base, *old), new, 0, source.position)
            if is_sealed:
                self.unsaved_rows += len(rows)
        return is_sealed

    def _seals_segments(self) -> bool:
        return self._living >= HNSW_ROWS_MIN and can_build_graphs()

    def _with_remainder(self, first: Segment, position: int) -> tuple[Segment, ...]:
        """Add the last segment to one that is due, if it follows it. Alone it may be too short ever to be sealed."""
        pair = self._encoded.segments[-2:]
        is_remainder = pair[0] is first and not pair[-1].is_sealed and pair[-1].rows[-1] < self._top(position)
        is_remainder = is_remainder and pair[-1] not in self._sealing
        return pair if is_remainder and sum(len(s.rows) for s in pair) <= self._capacity() else (first,)

    def _capacity(self) -> int:
        """Return the maximum number of members of a graph."""
        settings = self._settings
        return IMAGE_BYTES_MAX // (
            settings.dimensions * (settings.dtype.itemsize + chosen().copy_bytes) + 9 * settings.m
        )

    def _next_to_seal(self, position: int) -> Segment | None:
        """Return the first segment that is wasteful or ready to be sealed, and in no other builder's graph."""
        segments, top = self._encoded.segments, self._top(position)
        for segment in self._unclaimed(segments):
            if segment.rows[-1] >= top:
                break
            is_ready = segment is not segments[-1] or 4 * len(segment.rows) >= HNSW_ROWS_MIN
            if not segment.is_sealed and is_ready and self._seals_segments():
                return segment
            if self._is_wasteful(segment, position):
                return segment
        return None

    def has_wasteful_segment(self, position: int) -> bool:
        """Return whether ``build_step`` has yet to replace a segment that is wasteful."""
        return self.is_due(position) and any(self._is_wasteful(s, position) for s in self._encoded.segments)

    def _is_wasteful(self, segment: Segment, position: int) -> bool:
        if self._living == self.count:
            return False
        living = int(np.count_nonzero(segment.of_members(self._died) > position))
        return ENTRIES.is_wasteful(living, len(segment.rows) - living)

    def _unclaimed(self, segments: tuple[Segment, ...]) -> Iterable[Segment]:
        """Leave out the segments that are being sealed, and the later ones that will join the same graph."""
        if not (sealing := self._sealing):
            return segments
        found, capacity = [], self._capacity()
        room = 0  # of the graph that a builder is working on
        for segment in segments:
            is_joining = not segment.is_sealed and len(segment.rows) <= room
            if is_joining:
                room -= len(segment.rows)
            elif segment in sealing:
                room = capacity - len(segment.rows)
            else:
                room = 0
                found.append(segment)
        return found

    def _encode(self, source: Source, fresh_max: int) -> bool:
        """Move some fresh rows into a segment. Return False if there are too few. Any thread may call this."""
        before = self._encoded
        top = self._top(source.position)
        if top - before.top <= fresh_max:
            return False
        size = min(HNSW_ROWS_MIN, self._capacity())
        base = before.segments[-1] if before.segments else None
        if base and (base.is_sealed or base in self._sealing or len(base.rows) >= size):
            base = None
        top = min(top, before.top + size - (len(base.rows) if base else 0))
        lender = next((segment for segment in reversed(before.segments) if segment.is_sealed), None)
        rows = self._surviving(np.arange(before.top, top), source.position)
        new, base = self._extended(base, rows, source, lender)
        with self._lock:
            if self._encoded is before and base not in self._sealing:
                self._swap((base,), new, top, source.position)
        return True

    def _surviving(self, rows: IntArray, position: int) -> IntArray:
        return rows.compress(self._died.take(rows) > position)

    def _extended(
        self, base: Segment | None, rows: IntArray, source: Source, lender: Segment | None = None
    ) -> tuple[Segment | None, Segment | None]:
        """Encode ``rows``. Return their segment, and ``base`` if that segment includes it.

        Rows that are too few to fit a quantiser well borrow that of ``lender``, if it suits them.
        """
        if base:
            new = Segment.encoded(base.quantiser, self._points(rows, source))
            if new is None:
                return None, None
            is_borrowed = lender and base.quantiser is lender.quantiser
            if new.is_as_precise(base) and (is_borrowed or len(base.rows) >= SAMPLE_ROWS):
                return base.joined(new), base
            if base.is_sealed and len(base.rows) > 4 * len(rows):  # the quantiser does not fit, but sealing is costly
                base = None
            else:
                rows = np.concatenate([self._surviving(base.rows, source.position), rows])
        if lender and len(rows) < SAMPLE_ROWS:
            new = Segment.encoded(lender.quantiser, self._points(rows, source))
            if new and new.is_as_precise(lender):
                return new, base
        sample = [points for _, points in self._points(rows[:: 1 + len(rows) // SAMPLE_ROWS], source)]
        if not sample:
            return None, None
        quantiser = Quantiser.fitted(np.concatenate(sample), self._settings.dtype)
        return Segment.encoded(quantiser, self._points(rows, source)), base

    def _swap(self, old: Sequence[Segment | None], new: Segment | None, top: int, position: int) -> None:
        """Replace segments by one that was made at ``position``. Requires the lock."""
        now = self._encoded
        segments = sorted((s for s in (*now.segments, new) if s and s not in old), key=lambda s: s.rows.item(0))
        self._encoded = _Encoded(tuple(segments), max(now.top, top), max(now.since, position))

    # --- checks

    def live_slots(self) -> list[int]:
        """Return the slots of the live vectors."""
        self.settle()
        return self._slots.take(self._visible(ALIVE - 1).nonzero()[0]).tolist()

    def wrong_codes(self, store: GraphStore) -> list[str]:
        """Describe the codes that differ from the vectors in the store's column."""
        name, problems = self.definition.name, list[str]()
        source = Source(store.head().property, store.position)
        for segment in self._encoded.segments:
            for rows, points in self._points(self._surviving(segment.rows, source.position), source):
                members = segment.rows.searchsorted(rows)
                errors = np.sqrt(
                    squares(segment.quantiser.scaled(points) - segment.codes[segment.code_numbers(members)])
                )
                wrong = self._slots.take(rows[errors > segment.errors[members] * 1.001 + 1e-3])
                problems += (f"Index `{name}` has another vector for {slot}." for slot in wrong.tolist())
        return problems

    # --- checkpoints

    def dump(self, prefix: str, position: int | None, room_bytes: float) -> Dump:
        """Return the segments, and the slots of their members and of the fresh rows; -1 if not visible."""
        if (pending := self._pending) is not None and pending.prefix == prefix:
            return Dump(list(pending.sections.values()), {})
        self.settle()
        at = ALIVE - 1 if position is None else position
        self.unsaved_rows, is_due = 0, self.is_due(at)
        all_segments, stored = self._encoded.segments, list[Segment]()
        for segment in all_segments:
            # The rows of the others count as fresh. Codes that are about to be replaced would only fill checkpoints.
            if (is_due and not segment.is_sealed) or self._is_wasteful(segment, at):
                continue
            size = 0 if segment.saved else segment.file_bytes
            if size <= max(0, room_bytes):  # a graph must not prevent the checkpoint that frees a full disk
                stored.append(segment)
                room_bytes -= size
        numbered = _numbered(stored, prefix)
        visible = self._visible(at)
        fresh = visible.copy()
        for segment in stored:
            fresh[segment.rows] = False
        rows = np.concatenate([*(segment.rows for segment in numbered.values()), fresh.nonzero()[0]])
        slots = np.where(visible.take(rows), self._slots.take(rows), -1)
        files = {segment: segment.dump(f"{prefix}-{number}") for number, segment in numbered.items()}
        lacks_graphs = self._living >= HNSW_ROWS_MIN and not can_build_graphs()  # another installation may build them
        about = _described(numbered) | {"due": is_due or lacks_graphs or len(stored) < len(all_segments)}
        return Dump([Section(prefix, {"slots": slots}, about), *chain(*files.values())], files)

    def load(self, sections: dict[str, Section], prefix: str, rebuild: Rebuild | None) -> bool:
        """Attach the sections of ``dump`` for ``settle``, and return whether there are any."""
        if prefix in sections:
            own = {name: section for name, section in sections.items() if f"{name}-".startswith(f"{prefix}-")}
            self._pending = _Pending(own, prefix, rebuild)
        return prefix in sections

    @property
    def is_settled(self) -> bool:
        """Whether the checkpoint has been loaded."""
        return self._pending is None

    def settle(self) -> None:
        """Load the checkpoint. If it is damaged, take the rows from the column, where all of them are fresh."""
        if (pending := self._pending) is None:
            return
        before_wait()
        segments: list[Segment] = []
        head = verified(pending.sections[pending.prefix])
        if head and try_loading(pending.sections.values(), lambda: segments.extend(self._stored_segments(pending))):
            self._begin(head["slots"], segments)
        else:
            assert pending.rebuild is not None
            pending.rebuild.run(partial(self._begin_with_column, pending.rebuild))

    def _begin_with_column(self, rebuild: Rebuild) -> None:
        # The column is still that of the checkpoint, since the writer settles an index before it changes the values.
        slots, (values,) = rebuild.fill()
        held = [slots.take(positions) for positions, _ in self._similarity.points(values)]
        self._begin(np.concatenate([slots[:0], *held]), ())
        rebuild.on_done()

    def _stored_segments(self, pending: _Pending) -> Iterator[Segment]:
        """Yield the segments of a checkpoint. One of version 0.1.0 has none, so all its rows are fresh."""
        about, top = pending.sections[pending.prefix].metadata, 0
        for number in (*range(about.get("segments", 0) + about.get("further", 0)), *about.get("later", ())):
            segment = Segment.load(pending.sections, f"{pending.prefix}-{number}", top, self._settings)
            top += len(segment.rows)
            yield segment

    def _begin(self, slots: IntArray, segments: Sequence[Segment]) -> None:
        """Take the rows as ``dump`` lists them, unless another thread has been quicker."""
        is_alive, top = slots >= 0, sum(len(segment.rows) for segment in segments)
        with self._lock:
            if self._pending is not None:
                born, died = np.zeros(len(slots), np.int64), np.where(is_alive, ALIVE, 0)
                self._take_rows(np.maximum(slots, 0), born, died, -1 if is_alive.all() else 0)
                self._encoded, self._pending = _Encoded(tuple(segments), top), None


def _numbered(segments: Sequence[Segment], prefix: str) -> dict[int, Segment]:
    """Give segments ascending numbers for their files. Those that have files keep theirs, even if that leaves gaps."""
    numbers: dict[Segment, int] = {}
    for segment in segments:
        own_prefix, _, number = segment.saved[0].name.rpartition("-") if segment.saved else ("", "", "")
        if own_prefix == prefix and int(number) not in numbers.values():
            numbers[segment] = int(number)
    free = (number for number in itertools.count() if number not in numbers.values())
    for segment in segments:
        if segment not in numbers:
            numbers[segment] = next(free)
    return {numbers[segment]: segment for segment in sorted(segments, key=numbers.__getitem__)}


def _described(segments: Mapping[int, Segment]) -> dict[str, Any]:
    """Return the metadata that lists segments. Each release takes the rows of those that it cannot know as fresh.

    All read the first ``segments``. The ``further`` ones may have copies, and ``later`` has the numbers after a gap.
    """
    counted = next(number for number in itertools.count() if number not in segments)
    plain = next((number for number in range(counted) if segments[number].copies), counted)
    about: dict[str, Any] = {"segments": plain, "further": counted - plain}
    if later := list(segments)[counted:]:
        about["later"] = later
    return about
