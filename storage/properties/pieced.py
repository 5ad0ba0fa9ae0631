"""A file-backed list of values that is decoded on demand, one piece at a time.

It holds long strings, lists and mixed values loaded from a checkpoint. Decoded pieces live in a size-limited cache that
favours frequently read pieces. Later writes are kept in memory on top of the files.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Iterable, Iterator, Sequence
from operator import countOf
from typing import Any, Final, TypeAlias, overload

import numpy as np

from memoradb.core.columnar.columns import IntArray
from memoradb.core.limits import DECODED_CACHE_BYTES
from memoradb.core.ram.cache import Cache, TinyLfuPolicy
from memoradb.core.values import Value

from .extents import Extent
from .pieces import are_null

DecodedCache: TypeAlias = Cache[tuple[object, int], list[Value]]
"""A cache of decoded pieces, keyed by (list identity, first row)."""

TOGETHER_MIN: Final = 8
"""Minimum number of values for which a read sorts the rows, to fetch each piece once."""

VALUE_BYTES: Final = 64
"""Approximate overhead of a decoded Python object, beyond its encoded size."""


def decoded_cache(bytes_max: int = DECODED_CACHE_BYTES) -> DecodedCache:
    """Create a scan-resistant cache for decoded pieces."""
    return Cache(TinyLfuPolicy(bytes_max))


class PiecedList:
    """A list whose first ``length`` values are in ``extents``."""

    def __init__(self, extents: Sequence[Extent], length: int, cache: DecodedCache) -> None:
        self._extents = extents
        self._stops = [extent.stop for extent in extents]
        self.cache = cache
        self._name = object()
        self._held = length
        """Number of file-backed values."""
        self._changed: dict[int, Value] = {}
        """Updates that override file-backed values, by index."""
        self._fresh: list[Value] = []
        """Values appended after the file-backed ones."""

    def __len__(self) -> int:
        return self._held + len(self._fresh)

    @overload
    def __getitem__(self, index: int) -> Value: ...
    @overload
    def __getitem__(self, index: slice) -> list[Value]: ...
    def __getitem__(self, index: int | slice) -> Value | list[Value]:
        if isinstance(index, slice):
            return self.take(np.arange(*index.indices(len(self))), len(self))
        if index >= self._held:
            return self._fresh[index - self._held]
        if index in self._changed:
            return self._changed[index]
        start, _, values = self._around(index)
        return None if values is None else values[index - start]

    def take(self, slots: IntArray, length: int) -> list[Value]:
        """Return the values at ``slots``, with None for slots at or beyond ``length``."""
        held, fresh = self._held, self._fresh
        stop = min(length, held + len(fresh))
        if len(slots) < TOGETHER_MIN:
            return [self[slot] if slot < stop else None for slot in slots.tolist()]
        if self._changed and self._changed.keys() >= set(slots.compress(slots < held).tolist()):  # as in a checkpoint
            changed = self._changed
            return [fresh[slot - held] if held <= slot < stop else changed.get(slot) for slot in slots.tolist()]
        is_sorted = bool((slots[1:] >= slots[:-1]).all())
        order = None if is_sorted else slots.argsort()
        rows: list[int] = (slots if order is None else slots.take(order)).tolist()
        found: list[Value] = []
        stored = bisect_left(rows, held)
        while (done := len(found)) < stored:
            start, end, values = self._around(rows[done])
            asked = rows[done : bisect_left(rows, end, done)]
            found += [None] * len(asked) if values is None else [values[row - start] for row in asked]
        found += [fresh[row - held] if row < stop else None for row in rows[stored:]]
        if self._changed:
            found = list(map(self._changed.get, rows, found))
        return found if order is None else list(map(found.__getitem__, order.argsort().tolist()))

    def is_null_in(self, start: int, stop: int) -> bool:
        """Return whether a range is certain to have only nulls, without decoding it."""
        held = self._held
        if not are_null(self._fresh[max(start - held, 0) : max(stop - held, 0)]):
            return False
        if start >= held:
            return True
        row = start
        while row < min(stop, held):
            extent, piece, row = self._locate(row)
            if extent is not None and not extent.file.is_null(piece):
                return False
        return not self._changed or self._changed.keys().isdisjoint(range(start, stop))

    def __setitem__(self, index: int | slice, value: Any) -> None:
        if isinstance(index, slice):
            for slot, item in zip(range(*index.indices(len(self))), value, strict=True):
                self[slot] = item
        elif index < self._held:
            self._changed[index] = value
        else:
            self._fresh[index - self._held] = value

    def update(self, values: Iterable[tuple[int, Value]]) -> None:
        """Override file-backed values, by index."""
        self._changed.update(values)

    def clear(self, slots: IntArray) -> list[Value]:
        """Set values to null, and return those of them that were held in memory."""
        stored: list[int] = slots.compress(slots < self._held).tolist()
        old = list(map(self._changed.get, stored))
        self._changed.update(dict.fromkeys(stored))
        return old + clear_items(self._fresh, slots.compress(slots >= self._held) - self._held)

    def in_memory(self, index: int) -> Value:
        """Return the value at ``index`` if it is held in memory, otherwise None."""
        return self._changed.get(index) if index < self._held else self._fresh[index - self._held]

    def stored_pieces(self) -> Iterator[tuple[int, list[Value]]]:
        """Yield the first index and the values of each piece in the files, ignoring later writes."""
        for extent in self._extents:
            for piece in extent.pieces:
                yield extent.file.starts[piece], extent.values(piece)

    def is_changed(self, index: int) -> bool:
        """Return whether the file-backed value at ``index`` was overwritten."""
        return index in self._changed

    @property
    def has_new_values(self) -> bool:
        """Whether any value held in memory is not null."""
        return countOf(self._changed.values(), None) + self._fresh.count(None) < self.places

    @property
    def places(self) -> int:
        """The number of values held in memory."""
        return len(self._changed) + len(self._fresh)

    def extend(self, values: Iterable[Value]) -> None:
        """Append values in memory."""
        self._fresh.extend(values)

    def _locate(self, row: int) -> tuple[Extent | None, int, int]:
        """Return the extent and the piece of a stored row, and the row after that. A gap has no extent."""
        place = bisect_right(self._stops, row)
        if place == len(self._stops):
            return None, 0, self._held
        extent = self._extents[place]
        if row < extent.start:
            return None, 0, extent.start
        file = extent.file
        piece = bisect_right(file.stops, row)
        if row < file.starts[piece]:
            return None, 0, file.starts[piece]
        return extent, piece, file.stops[piece]

    def _around(self, row: int) -> tuple[int, int, list[Value] | None]:
        """Return a range of stored rows that includes ``row``, and its values, or None if all are null."""
        extent, piece, stop = self._locate(row)
        if extent is None:
            return row, stop, None
        start = extent.file.starts[piece]
        return start, stop, self.cache.get_or_load((self._name, start), lambda: _decoded(extent, piece))


def items_at(data: list[Value] | PiecedList, slots: IntArray) -> list[Value]:
    """Return the values of a list, which are null beyond its end."""
    length = len(data)
    if isinstance(data, PiecedList):
        return data.take(slots, length)
    return [data[slot] if slot < length else None for slot in slots.tolist()]


def clear_items(items: list[Value], places: IntArray) -> list[Value]:
    """Set items of a list to null, and return their old values."""
    listed: list[int] = places.tolist()
    old = [items[place] for place in listed]
    for place in listed:
        items[place] = None
    return old


def _decoded(extent: Extent, piece: int) -> tuple[list[Value], int]:
    values = extent.values(piece)
    return values, len(extent.file.encoded(piece)) + VALUE_BYTES * len(values)
