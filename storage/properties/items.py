"""The items of a column's typed lists: one append-only array of integers, or of codes in the column's dictionary.

A row holds the *span* of its list: the start and the length in one integer, so that a reader never sees half of a
write. A changed list is appended again. Its old items stay valid for readers until a rebuild of the column leaves them
out.

The array has the narrowest type for its items, so that opening verifies and a scan reads few bytes.

Readers take no locks. The writer publishes items before their span, and a reader takes the array after the spans.

Whole lists have no codes, since they often do not repeat. These stay Python objects:

- A list of 32 items or more that a single write has changed, because it is likely to change again. Up to 16 wait in the
  column's side table until the next checkpoint or pass of the reclaimer.
- A list of more than 1,024 items, or of other items. Readers share it from the side table instead of decoding it.
- The whole column, once over 1 % or over 256 of its values are such lists, since each turns its batch into objects.
- The whole column, once its lists average over 64 items or its strings over 200 characters. Long values are freed and
  erased file by file, whereas typed ones need a rebuild of the column.

A column of an earlier release becomes typed when it is rebuilt, or at the checkpoint after most of its values were
written. A cluster logs and checkpoints the earlier form until it is finalized.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from functools import cached_property
from itertools import pairwise
from typing import Any, Final

import numpy as np
from numpy.typing import NDArray

from memoradb.core.columnar.columns import (
    SHARED_ITEMS_MIN,
    BoolArray,
    CodedLists,
    Column,
    IntArray,
    Kind,
    RaggedColumn,
    StringColumn,
    TypedColumn,
)
from memoradb.core.columnar.list_columns import TypedLists
from memoradb.core.numeric.arrays import all_true, distinct, extremes, largest, narrowest_type, offsets_of, run_starts
from memoradb.core.numeric.growth import grown
from memoradb.core.ram.footprint import array_bytes
from memoradb.core.ram.regions import CHUNK_ROWS, allocate, is_region
from memoradb.core.values import Value

from ..disk.loads import LOADS
from ..disk.section import Section, assembled, chunk_slice, chunks_of, consecutive, place
from .dictionary import StringDictionary

LENGTH_BITS: Final = 16
LENGTH_MASK: Final = (1 << LENGTH_BITS) - 1

RUNS_SOUGHT_MIN: Final = 4_096
"""The items from which it pays to look for runs of adjacent lists."""

RUN_ITEMS_MIN: Final = 200
"""The mean items in a run of adjacent lists from which copying each run is faster than gathering each item."""


class Items:
    """The first item decides whether all are strings or integers. Single writer."""

    def __init__(self, dictionary: StringDictionary) -> None:
        self.dictionary = dictionary
        self.are_strings = True
        self.array: NDArray[Any] = np.zeros(0, np.int8)
        self.length = 0
        self._sections: Sequence[Section] = ()
        """The full chunks in the last checkpoint."""
        self._stored_bytes = 0
        """The size of an item in them."""
        self._mapped = 0
        """The number of them that the array maps."""

    @property
    def memory_bytes(self) -> int:
        """Memory used by the items, excluding the dictionary and what is mapped."""
        array = self.array
        return array_bytes(array[: max(0, self.length - CHUNK_ROWS * self._mapped * is_region(array))])

    # --- reading

    def item(self, span: int) -> list[Value]:
        """Return one list."""
        start = span >> LENGTH_BITS
        found: list[Any] = self.array[start : start + (span & LENGTH_MASK)].tolist()
        return self.dictionary.decode(found) if self.are_strings else found  # pyright: ignore[reportReturnType]

    def gather(self, spans: IntArray, mask: BoolArray | None) -> RaggedColumn:
        """Return some lists, and keep the array ``spans``. Where ``mask`` is true, the result is null."""
        if mask is not None:
            spans[mask] = 0
        lists = _Lists(self, spans, mask)
        # An expansion may ask for one long list in every row.
        if largest(lists.lengths()) > SHARED_ITEMS_MIN and lists.lengths().sum() > SHARED_ITEMS_MIN * len(spans):
            keys = spans if mask is None else spans - mask
            if 2 * len(entries := distinct(keys)) <= len(keys):
                codes = entries.searchsorted(keys)
                return CodedLists(codes, self.gather(entries, None if mask is None else entries < 0))
        return lists

    def of(self, spans: IntArray) -> NDArray[Any]:
        """Return the items of some lists, one after the other."""
        return _adjacent(self.array, spans >> LENGTH_BITS, spans & LENGTH_MASK, np.int64)[1]

    def are_valid(self, spans: IntArray) -> bool:
        """Return whether some spans lie within the items, and all codes within the dictionary."""
        ends, items = (spans >> LENGTH_BITS) + (spans & LENGTH_MASK), self.array[: self.length]
        if spans.min(initial=0) < 0 or ends.max(initial=0) > self.length:
            return False
        return not (self.are_strings and len(items)) or 0 <= items.min() <= items.max() < len(self.dictionary)

    # --- writing

    def takes(self, are_strings: bool) -> bool:
        """Return whether strings, or else integers, may be added."""
        return are_strings == self.are_strings or not self.length

    def add(self, items: list[Any]) -> int:
        """Append one list that it ``takes``, and return its span."""
        if not items:
            return 0
        are_strings = type(items[0]) is str
        numbers = self.dictionary.intern_few(items) if are_strings else items
        return self._extend(numbers, min(numbers), max(numbers), are_strings) | len(items)

    def add_all(self, lists: TypedLists) -> IntArray:
        """Append lists that it ``takes``, and return their spans."""
        items, offsets = lists.child, lists.offsets
        if not len(items):
            return np.zeros(len(lists), np.int64)
        if isinstance(items, StringColumn):
            codes = np.array(self.dictionary.intern_all(items.dictionary.strings()), np.int32)
            first = self._extend(codes.take(items.codes), *extremes(codes), are_strings=True)
        else:
            first = self._extend(items.data, *extremes(items.data), are_strings=False)
        return first + (offsets[:-1] << LENGTH_BITS) + np.diff(offsets)

    def _extend(self, items: Sequence[int] | NDArray[Any], least: int, most: int, are_strings: bool) -> int:
        """Append items from ``least`` to ``most``, and return the span of an empty list at the first."""
        start, array = self.length, self.array
        stop = start + len(items)
        if (dtype := narrowest_type(least, most)).itemsize > array.itemsize:
            array = allocate(max(len(array), stop), dtype)
            array[:start] = self.array[:start]
        array = grown(array, stop, start)
        array[start:stop] = items
        if array is not self.array:
            LOADS.note(array[: CHUNK_ROWS * self._mapped].nbytes)  # a copy of what was mapped
            self.array, self._mapped = array, 0
        self.are_strings, self.length = are_strings, stop
        return start << LENGTH_BITS

    # --- checkpoints

    def dump(self, name: str, metadata: dict[str, Value]) -> Iterator[Section]:
        """Yield a section for each chunk, and describe them in ``metadata``. The writer may run concurrently."""
        count, array = self.length, self.array
        metadata |= {"items": count, "item_bytes": array.itemsize, "coded": self.are_strings}
        for chunk in chunks_of(count):
            known = self._sections[chunk] if chunk < len(self._sections) else None
            if known is not None and known.name == f"{name}-{chunk}" and self._stored_bytes == array.itemsize:
                yield known
            else:
                yield Section(f"{name}-{chunk}", {"items": array[chunk_slice(chunk, count)]})

    def installed(self, name: str, written: Sequence[Section], metadata: Mapping[str, Any]) -> None:
        """Map the full chunks among the sections that were just written. Writer only."""
        self._keep(_chunks(name, written), metadata)
        if is_region(self.array) and self._stored_bytes == self.array.itemsize:
            for chunk in range(self._mapped, len(self._sections)):
                place(self._sections[chunk], "items", self.array[chunk_slice(chunk, self.length)], trusted=True)
            self._mapped = len(self._sections)

    def load(self, name: str, stored: Sequence[Section], metadata: Mapping[str, Any]) -> None:
        """Fill new items from the sections that ``dump`` gave, which are among those ``stored``."""
        sections = _chunks(name, stored)
        self._keep(sections, metadata)
        self.length, self.are_strings, self._mapped = metadata["items"], metadata["coded"], len(self._sections)
        self.array = assembled(sections, "items", self.length, f"i{self._stored_bytes}")

    def _keep(self, sections: Sequence[Section], metadata: Mapping[str, Any]) -> None:
        self._sections, self._stored_bytes = sections[: metadata["items"] // CHUNK_ROWS], metadata["item_bytes"]


class _Lists(RaggedColumn):
    """Stored lists, whose items are found on first use. ``size`` needs none."""

    def __init__(self, items: Items, spans: IntArray, mask: BoolArray | None) -> None:  # pyright: ignore[reportMissingSuperCall]
        self._items = items
        self._spans, self._lengths = spans, spans & LENGTH_MASK
        self.mask = mask

    def __len__(self) -> int:
        return len(self._spans)

    def lengths(self) -> IntArray:
        return self._lengths

    @cached_property
    def _found(self) -> tuple[IntArray, Column]:
        stored = self._items
        dtype = np.int32 if stored.are_strings else np.int64
        offsets, items = _adjacent(stored.array, self._spans >> LENGTH_BITS, self._lengths, dtype)
        return offsets, StringColumn(items, stored.dictionary) if dtype is np.int32 else TypedColumn(
            Kind.INTEGER, items
        )

    @property
    def offsets(self) -> IntArray:  # pyright: ignore[reportIncompatibleVariableOverride]
        return self._found[0]

    @property
    def child(self) -> Column:  # pyright: ignore[reportIncompatibleVariableOverride]
        return self._found[1]


def _adjacent(array: NDArray[Any], starts: IntArray, lengths: IntArray, dtype: type) -> tuple[IntArray, NDArray[Any]]:
    """Return the offsets of some lists, and a copy of their items."""
    if len(starts) and all_true((ends := starts + lengths)[:-1] == starts[1:]):  # as after an import
        offsets = np.zeros(len(starts) + 1, np.int64)
        np.subtract(ends, starts[0], out=offsets[1:])
        return offsets, array[starts.item(0) : ends.item(-1)].astype(dtype)
    offsets = offsets_of(lengths)
    count, firsts = offsets.item(-1), offsets[:-1]
    shifts = starts - firsts
    if count < RUNS_SOUGHT_MIN:
        return offsets, array.take(np.arange(count) + shifts.repeat(lengths)).astype(dtype, copy=False)
    runs = run_starts(shifts)
    runs = runs.compress(firsts.take(runs) < np.append(firsts.take(runs[1:]), count))  # which have items
    runs = runs.take(run_starts(shifts.take(runs)))  # a run may go on after a null
    shifts, bounds = shifts.take(runs), np.append(firsts.take(runs), count)
    if count < RUN_ITEMS_MIN * len(runs):
        return offsets, array.take(np.arange(count) + shifts.repeat(np.diff(bounds))).astype(dtype, copy=False)
    each = zip(shifts.tolist(), pairwise(bounds.tolist()), strict=True)
    return offsets, np.concatenate([array[start + shift : stop + shift] for shift, (start, stop) in each], dtype=dtype)


def _chunks(name: str, sections: Sequence[Section]) -> list[Section]:
    return consecutive({section.name: section for section in sections}, name)
