"""The columns of a full-text index's rows, of which only the recent ones take private memory.

Readers need each column as one array, but the segments' files cut the rows at arbitrary places. So a checkpoint also
stores them in *chunks* of a fixed number of rows, which are mapped side by side. A chunk leaves out the columns that
are all zero, as most are in an index without passages and groups: a page that is never written takes no memory.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from functools import partial
from itertools import takewhile
from typing import Final, TypeAlias

import numpy as np

from memoradb.core.columnar.columns import IntArray
from memoradb.core.numeric.growth import CAPACITY_MIN
from memoradb.core.ram.regions import allocate, is_region

from ..disk.derived import try_loading
from ..disk.section import Section, place
from .segment import Numbers

STORED_ROWS: Final = 1 << 17
"""Rows in a chunk. A multiple of every page size."""

Pieces: TypeAlias = Callable[[str, int], Iterable[Numbers]]
"""Given the name of a column and a row, returns the column's values from that row on, in consecutive pieces."""


class Rows:
    """Append-only columns. Supports one writer and concurrent readers: the writer replaces ``columns`` as a whole."""

    def __init__(self, columns: dict[str, Numbers], chunks: Sequence[Section] = ()) -> None:
        """Start with full ``columns``, which are never written to. ``chunks`` have their first rows."""
        self.columns = columns
        self.chunks = chunks
        self._capacity = len(next(iter(columns.values())))
        self._shared = dict.fromkeys(columns, 0)
        """The number of each column's first rows that take no private memory."""

    def memory_bytes(self, count: int) -> int:
        """Return the private memory of the first ``count`` rows."""
        return sum(column.itemsize * max(0, count - self._shared[name]) for name, column in self.columns.items())

    def append(self, count: int, values: Iterable[Sequence[int] | Numbers], added: int) -> None:
        """Append ``added`` values to each column, after its first ``count`` rows."""
        stop = count + added
        if stop > self._capacity:
            self._lay_out(self.chunks, partial(self._pieces, count), max(stop, CAPACITY_MIN, 2 * count))
        for column, own in zip(self.columns.values(), values, strict=True):
            column[count:stop] = own

    def taken(self, kept: IntArray) -> Rows:
        """Return the rows with these ascending numbers. They share the chunks before the first row that is left out."""
        lasts = kept[STORED_ROWS - 1 :: STORED_ROWS]
        unmoved = int(np.count_nonzero(lasts + 1 == STORED_ROWS * np.arange(1, len(lasts) + 1)))
        copy = Rows(self.columns)
        copy._lay_out(self.chunks[:unmoved], lambda name, row: [self.columns[name].take(kept[row:])], _room(len(kept)))
        return copy

    def clear(self, stop: int, count: int) -> None:
        """Set the rows before ``stop`` to zero, if that frees much memory. Only for columns without chunks."""
        if stop - min(self._shared.values()) >= STORED_ROWS:
            self._lay_out((), lambda name, _: [_zeros(stop), self.columns[name][stop:count]], self._capacity)

    def _pieces(self, count: int, name: str, row: int) -> list[Numbers]:
        return [self.columns[name][row:count]]

    def _lay_out(self, chunks: Sequence[Section], pieces: Pieces, capacity: int, is_trusted: bool = True) -> None:
        """Continue with new arrays, which have the rows of ``chunks``, and then the ``pieces``."""
        columns = {name: allocate(capacity, column.dtype) for name, column in self.columns.items()}
        for number, chunk in enumerate(chunks):
            for name in chunk.arrays:
                place(chunk, name, columns[name][number * STORED_ROWS : (number + 1) * STORED_ROWS], is_trusted)
        stored = len(chunks) * STORED_ROWS
        shared: dict[str, int] = {}
        for name, column in columns.items():
            unwritten = _fill(column, stored, pieces(name, stored))
            shared[name] = unwritten if is_region(column) else 0
        self.columns = columns
        self.chunks = chunks
        self._capacity = capacity
        self._shared = shared

    # --- checkpoints

    def dump(self, prefix: str, count: int) -> Iterator[Section]:
        """Yield the full chunks of the first ``count`` rows. The writer may run concurrently."""
        known, columns = self.chunks, self.columns
        for number in range(count // STORED_ROWS):
            name = f"{prefix}-{number}"
            if number < len(known) and known[number].name == name:
                yield known[number]
                continue
            rows = slice(number * STORED_ROWS, (number + 1) * STORED_ROWS)
            arrays = {key: column[rows] for key, column in columns.items() if column[rows].any()}
            yield Section(name, arrays, {"rows": STORED_ROWS})

    def installed(self, chunks: Sequence[Section], count: int) -> None:
        """Map the chunks that were written for the last ``dump``. Writer only."""
        if [chunk.file for chunk in chunks] != [chunk.file for chunk in self.chunks]:
            self._lay_out(chunks, partial(self._pieces, count), self._capacity)

    def load(self, chunks: Sequence[Section], parts: Sequence[Mapping[str, Numbers]], starts: Sequence[int]) -> None:
        """Take the rows from ``chunks``, and the later ones from ``parts``, which have all.

        ``starts`` has the first row of each part, and then the number of rows.
        """

        def pieces(name: str, row: int) -> Iterator[Numbers]:
            for part, start, stop in zip(parts, starts, starts[1:], strict=False):
                if stop > row:
                    yield part[name][max(0, row - start) :]

        mappable = list(takewhile(lambda chunk: chunk.file is not None, chunks))
        room = _room(starts[-1])
        if not (mappable and try_loading(mappable, lambda: self._lay_out(mappable, pieces, room, is_trusted=False))):
            self._lay_out((), pieces, room)

    @staticmethod
    def of_zeros(name: str, count: int) -> Rows:
        """Return one column of ``count`` zeros."""
        rows = Rows({name: np.zeros(0, np.int64)})
        rows._lay_out((), lambda *_: [_zeros(count)], _room(count))
        return rows


def _zeros(count: int) -> IntArray:
    """Return read-only zeros that take no memory."""
    return np.broadcast_to(np.int64(0), count)


def _room(count: int) -> int:
    """Return the capacity for a new array of ``count`` rows. A large one gets room, since growing it takes long."""
    return count if count < STORED_ROWS else 2 * count


def _fill(column: Numbers, row: int, pieces: Iterable[Numbers]) -> int:
    """Write pieces to a new array from ``row`` on, except their leading zeros. Return the first row that is written."""
    unwritten = row
    for piece in pieces:
        skipped = 0
        if unwritten == row:
            skipped = int((piece != 0).argmax()) if piece.any() else len(piece)
            unwritten += skipped
        column[row + skipped : row + len(piece)] = piece[skipped:]
        row += len(piece)
    return unwritten
