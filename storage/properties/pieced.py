"""A file-backed list of values that is decoded on demand, one piece at a time.

It holds long strings, lists and mixed values loaded from a checkpoint. Decoded pieces live in a size-limited cache that
favours frequently read pieces. Later writes are kept in memory on top of the files.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from operator import countOf
from typing import Any, Final, TypeAlias, overload

import numpy as np
from numpy.typing import NDArray

from memoradb.core.arrays import distinct
from memoradb.core.cache import Cache, TinyLfuPolicy
from memoradb.core.columns import IntArray
from memoradb.core.limits import DECODED_CACHE_BYTES
from memoradb.core.values import Value

from ..disk.section import Section
from .pieces import PIECE, are_null, decoded, encoded_nulls

DecodedCache: TypeAlias = Cache[tuple[object, int], list[Value]]
"""A cache of decoded pieces, keyed by (list identity, piece number)."""

TOGETHER_MIN: Final = 8
"""Minimum number of values for which a read fetches each piece once up front."""

VALUE_BYTES: Final = 64
"""Approximate overhead of a decoded Python object, beyond its encoded size."""


def decoded_cache(bytes_max: int = DECODED_CACHE_BYTES) -> DecodedCache:
    """Create a scan-resistant cache for decoded pieces."""
    return Cache(TinyLfuPolicy(bytes_max))


class PiecedList:
    """A list backed by ``chunks``: files of ``chunk_rows`` values each, except for a shorter last one."""

    def __init__(self, chunks: Sequence[Section], chunk_rows: int, cache: DecodedCache) -> None:
        self._chunks = chunks
        self._cache = cache
        self._name = object()
        self._chunk_rows = chunk_rows
        self._step = min(PIECE, chunk_rows)
        self._pieces = chunk_rows // self._step
        """Number of pieces per chunk."""
        self._views: list[tuple[NDArray[np.int64], NDArray[Any]] | None] = [None] * len(chunks)
        """(piece offsets, encoded bytes) for each chunk that has been read."""
        self._held = sum(chunk.metadata["rows"] for chunk in chunks)
        """Number of file-backed values."""
        self._changed: dict[int, Value] = {}
        """Updates that override file-backed values, by index."""
        self._fresh: list[Value] = []
        """Values appended after the file-backed ones."""

    def over(self, chunks: Sequence[Section]) -> PiecedList:
        """Return a new list over freshly checkpointed ``chunks`` that shares this list's cache."""
        return PiecedList(chunks, self._chunk_rows, self._cache)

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
        number, row = divmod(index, self._step)
        return self._piece(number)[row]

    def take(self, slots: IntArray, length: int) -> list[Value]:
        """Return the values at ``slots``, with None for slots at or beyond ``length``."""
        held, fresh = self._held, self._fresh
        stop = min(length, held + len(fresh))
        if len(slots) < TOGETHER_MIN:
            return [self[slot] if slot < stop else None for slot in slots.tolist()]
        inside = slots < held
        numbers, rows = np.divmod(np.where(inside, slots, 0), self._step)
        pieces = {number: self._piece(number) for number in distinct(numbers).tolist()}
        found = [pieces[number][row] for number, row in zip(numbers.tolist(), rows.tolist(), strict=True)]
        if self._changed:
            changed = self._changed
            for i, slot in enumerate(slots.tolist()):
                if slot in changed:
                    found[i] = changed[slot]
        if not inside.all():
            for i in np.flatnonzero(~inside).tolist():
                slot = int(slots[i])
                found[i] = fresh[slot - held] if slot < stop else None
        return found

    def is_null_in(self, start: int, stop: int) -> bool:
        """Return whether a range is certain to have only nulls, without decoding it."""
        held = self._held
        if not are_null(self._fresh[max(start - held, 0) : max(stop - held, 0)]):
            return False
        if start >= held:
            return True
        nulls = encoded_nulls(self._step)
        for number in range(start // self._step, (min(stop, held) - 1) // self._step + 1):
            piece = self._encoded(number)
            if len(piece) != len(nulls) or piece.tobytes() != nulls:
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

    def in_memory(self, index: int) -> Value:
        """Return the value at ``index`` if it is held in memory, otherwise None."""
        return self._changed.get(index) if index < self._held else self._fresh[index - self._held]

    def stored_pieces(self) -> Iterator[tuple[int, list[Value]]]:
        """Yield the first index and the values of each piece in the files, ignoring later writes."""
        for number, start in enumerate(range(0, self._held, self._step)):
            yield start, self._decoded(number)[0]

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

    def _piece(self, number: int) -> list[Value]:
        return self._cache.get_or_load((self._name, number), lambda: self._decoded(number))

    def _decoded(self, number: int) -> tuple[list[Value], int]:
        piece = self._encoded(number)
        values = decoded(piece)
        return values, len(piece) + VALUE_BYTES * len(values)

    def _encoded(self, number: int) -> NDArray[Any]:
        chunk, piece = divmod(number, self._pieces)
        view = self._views[chunk]
        if view is None:
            arrays = self._chunks[chunk].arrays
            sizes = arrays["sizes"]
            begins = np.concatenate([np.zeros(1, np.int64), np.cumsum(sizes)])
            view = self._views[chunk] = (begins, arrays["values"])
        start, stop = view[0][piece : piece + 2].tolist()
        return view[1][start:stop]
