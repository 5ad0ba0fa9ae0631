"""Segments: the immutable parts in which range, composite, text and point indexes are stored.

A segment is built from the columns for some elements. An element that changes later only stops being a *member* of its
segment. Elements that are in no segment are indexed from the columns on first use, whether they are too few for a
segment, come from the log's tail, or were in a damaged file.

A purge keeps only the segments without an outdated element.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, Any, Final, TypeAlias

import numpy as np
from msgspec import Struct, field
from msgspec.structs import replace
from numpy.typing import NDArray
from pyroaring import BitMap

from memoradb.core.columnar.columns import Column, ConstantColumn, Dictionary, IntArray
from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.numeric.array_sets import is_in
from memoradb.core.numeric.arrays import slots_of
from memoradb.core.values import Value

from ..disk.section import Section
from ..graph.bitmaps import bitmap_of, contained, mask_of
from ..merge_policy import ENTRIES
from ..properties.forms import Form
from ..view import IndexDefinition

if TYPE_CHECKING:
    from ..store.graph_store import GraphStore

SEGMENT_ROWS_MIN: Final = 1_024
"""Minimum elements for a new segment of short values. Fewer are indexed from the columns in a few milliseconds."""

SEGMENT_ROWS_MAX: Final = 1 << 19
"""Maximum elements in a segment of a range index, whose file then has 2 MB."""

STEP_BYTES: Final = 1 << 16
"""Approximate size of the values that are decoded at once."""

Arrays: TypeAlias = dict[str, NDArray[Any]]


class Segment(Struct, frozen=True):
    """A section, which has no name before its first checkpoint, and the elements for which it is still right."""

    section: Section
    members: BitMap

    @staticmethod
    def of(slots: IntArray, arrays: Arrays, is_full: bool) -> Segment:
        """Create the segment of some elements. One that ``is_full`` is not merged with others."""
        return Segment(Section("", arrays, {"rows": len(slots), "full": is_full}), bitmap_of(slots))

    @property
    def outdated(self) -> int:
        """The number of elements that are no longer members."""
        return self.section.metadata["rows"] - len(self.members)

    @property
    def is_wasteful(self) -> bool:
        """Whether enough elements are outdated to build the segment again."""
        return ENTRIES.is_wasteful(len(self.members), self.outdated)

    def rows(self, arrays: Arrays) -> Arrays:
        """Return the members' rows of parallel arrays, one of which is ``slots``."""
        if not self.outdated:
            return arrays
        top = int(arrays["slots"].max(initial=0)) + 1
        if top < 2 * len(self.members):  # the others are fewer, and so faster to list
            kept = ~mask_of(self.members.flip(0, top), top)[arrays["slots"]]
        else:
            kept = contained(arrays["slots"], self.members)
        return {name: array[kept] for name, array in arrays.items()}


class Segments(Struct, frozen=True):
    """The segments of an index, oldest first. No element is a member of two."""

    parts: tuple[Segment, ...] = ()
    changed: BitMap = field(default_factory=BitMap)
    """Elements that have changed, but are still listed as members. The writer adds to them in place."""
    runs: tuple[Section, ...] = ()
    """The ``stored_runs`` of a range index that is not loaded yet."""

    def current(self) -> Segments:
        """Return the segments without the changed members."""
        if not self.changed:
            return self
        parts = tuple(replace(part, members=part.members - self.changed) for part in self.parts)
        return Segments(parts, runs=self.runs)

    def lacking(self, elements: int) -> int:
        """Return how many of an index's ``elements`` are in no segment that has a file."""
        saved = (part.members for part in self.parts if part.section.file is not None)
        return max(0, elements - sum(members.difference_cardinality(self.changed) for members in saved))

    def among(self, slots: BitMap) -> list[Segment]:
        """Return the segments that list some of ``slots`` as members, restricted to those."""
        restricted = (replace(part, members=part.members & slots) for part in self.parts)
        return [part for part in restricted if part.members]


_LISTS: Final = (Form.LIST, Form.TYPED_LIST)


class Source:
    """Reads the values of an index's keys at a log position, while the writer continues."""

    def __init__(self, store: GraphStore, definition: IndexDefinition, covered: BitMap, position: int) -> None:
        self._columns = [store.columns[definition.element].get(key) for key in definition.keys]
        self.position = position
        first = self._columns[0]
        self.pending = BitMap() if first is None else covered & first.owners
        """The elements that are still to be indexed."""

    def gather(self, slots: IntArray) -> list[Column]:
        """Return one column for each key."""
        null = ConstantColumn(None, len(slots))
        return [null if column is None else column.gather(slots, self.position) for column in self._columns]

    def typed(self, slots: IntArray) -> tuple[IntArray, list[Column]]:
        """Return those of ``slots`` whose values can be read as arrays, in the same order, and their columns."""
        columns = [column for column in self._columns if column is not None and column.form not in _LISTS]
        if len(columns) < len(self._columns):
            return slots[:0], []
        layouts = [column.layout for column in columns]
        for layout in layouts:
            if misfits := list(layout.values.state.misfits):
                slots = slots.compress(~is_in(layout.rows.rows(slots), misfits))
        values = [layout.gather(slots) for layout in layouts]
        for column in columns:
            if column.last_change > self.position:  # read last: the writer records undo before it writes
                kept = np.flatnonzero(~is_in(slots, column.overwrites.since(self.position)))
                slots, values = slots.take(kept), [found.take(kept) for found in values]
        return slots, values

    def decoded(self, slots: IntArray) -> Iterator[list[Value]]:
        """Yield the values of the first key in batches."""
        column = self._columns[0]
        if column is not None and len(slots):
            step = 1 + STEP_BYTES * len(column.owners) // max(STEP_BYTES, column.layout.values.bytes)
            for start in range(0, len(slots), step):
                check_cancelled()
                yield column.gather(slots[start : start + step], self.position).values()

    def has_replaced(self, dictionaries: Sequence[Dictionary | None]) -> bool:
        """Return whether the column of a key now has another dictionary than the one given for it."""
        for column, old in zip(self._columns, dictionaries, strict=True):
            if old is not None and column is not None and column.layout.values.state.dictionary not in (old, None):
                return True
        return False

    def lacks_string_order(self) -> bool:
        """Return whether a key has many strings, and no intact order of them in the latest checkpoint."""
        strings = (column for column in self._columns if column is not None and column.form is Form.STRING)
        dictionaries = (column.layout.values.state.dictionary for column in strings)
        large = (dictionary for dictionary in dictionaries if dictionary and len(dictionary) >= SEGMENT_ROWS_MIN)
        return any(dictionary.order.stored_codes() is None for dictionary in large)

    def portions(self, rows: int) -> Iterator[IntArray]:
        """Yield the pending elements in ascending batches of ``rows``."""
        slots = slots_of(self.pending)
        for start in range(0, len(slots), rows):
            yield slots[start : start + rows]
