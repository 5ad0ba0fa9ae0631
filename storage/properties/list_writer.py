"""Writes the changes of a list column to a checkpoint, one file at a time; see ``extents``.

An extent is rewritten if it got a value, if its file is wasteful, or if it is small and next to another that is
rewritten. The last rule keeps the number of files in proportion to the data. Unchanged pieces are copied as they are.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from itertools import compress, repeat
from operator import is_, is_not
from typing import Any

import numpy as np
from msgspec import Struct
from numpy.typing import NDArray
from pyroaring import BitMap

from memoradb.core.columnar.columns import IntArray
from memoradb.core.numeric.arrays import slots_of
from memoradb.core.values import Value

from ..disk.section import Section
from .budget import Budget
from .extents import Extent, ExtentTable, ListFile, by_file, live_bytes, wasteful, within
from .pieces import FILE_BYTES, PIECE, PIECE_BYTES, cuts, encoded, weights

STEP_ROWS = 16 * PIECE
"""Changed rows that are read and weighed at once."""


class _Piece(Struct, frozen=True):
    start: int
    stop: int
    encoded: NDArray[Any]


class ListWriter:
    """One checkpoint of a column of ``length`` rows. ``read`` returns the pinned values of ascending changed rows."""

    def __init__(self, name: str, length: int, read: Callable[[IntArray], list[Value]], budget: Budget) -> None:
        self._name, self._length, self._read, self._budget = name, length, read, budget
        self._written = BitMap()
        """The changed rows that have a value."""
        self.table = ExtentTable()

    def sections(self, extents: Sequence[Extent], changed: BitMap, is_purge: bool) -> Iterator[Section]:
        """Yield the files that follow the previous ``extents``. After a purge, none of them has an unused value."""
        removed = BitMap()
        for rows, values in self._in_steps(changed):
            removed.update(compress(rows, map(is_, values, repeat(None))))
        self._written = changed - removed
        extents = [extent.without(removed, self._budget) for extent in extents]
        rewritten = self._choose(extents, is_purge)
        start, run = 0, list[Extent]()
        for extent in extents:
            if extent.start in rewritten:
                run.append(extent)
                continue
            yield from self._files(self._pieces(run, start, extent.start))
            if self.table.add(extent):
                yield extent.file.section
            start, run = extent.stop, []
        yield from self._files(self._pieces(run, start, self._length))

    def _choose(self, extents: Sequence[Extent], is_purge: bool) -> set[int]:
        """Return the first rows of the extents to rewrite."""
        chosen = {extent.start for extent in extents if self._written.range_cardinality(extent.start, extent.stop)}
        others = [extent for extent in extents if extent.start not in chosen]
        if is_purge:
            for group in by_file(others):
                if live_bytes(group) < group[0].file_bytes or any(extent.cleared for extent in group):
                    chosen.update(extent.start for extent in group)
        else:
            for group in wasteful(others):
                if self._budget.take(live_bytes(group)):
                    chosen.update(extent.start for extent in group)
        return chosen | set(self._small_neighbours(extents, chosen))

    def _small_neighbours(self, extents: Sequence[Extent], chosen: set[int]) -> Iterator[int]:
        """Yield the first rows of the small files next to what is written anyway, as far as the disk has room."""
        for place, extent in enumerate(extents):
            if extent.start in chosen or 4 * extent.file_bytes >= 3 * FILE_BYTES:
                continue
            start = extents[place - 1].stop if place else 0
            stop = extents[place + 1].start if place + 1 < len(extents) else self._length
            is_near = any(other.start in chosen for other in extents[max(0, place - 1) : place + 2])
            if not is_near and not self._written.range_cardinality(start, stop):
                continue
            if self._budget.fits(2 * extent.live_bytes) and extent.file.is_intact():
                self._budget.granted_bytes += extent.live_bytes
                yield extent.start

    def _in_steps(self, rows: BitMap) -> Iterator[tuple[list[int], list[Value]]]:
        ordered = slots_of(rows)
        for first in range(0, len(ordered), STEP_ROWS):
            step = ordered[first : first + STEP_ROWS]
            yield step.tolist(), self._read(step)
            self._budget.rest()

    def _pieces(self, extents: Sequence[Extent], start: int, stop: int) -> Iterator[_Piece]:
        """Yield the pieces of a range of rows, which contains these extents."""
        old: dict[int, Value] = {}
        for extent in extents:
            if old:  # so that at most one extent is decoded at a time
                yield from self._encode(old, start, extent.start)
                start, old = extent.start, {}
            file = extent.file
            gone = extent.cleared | within(self._written, extent.start, extent.stop)
            for number in extent.pieces:
                first, last = file.starts[number], file.stops[number]
                if gone.contains_range(first, last) or file.is_null(number):
                    continue
                piece = _Piece(first, last, file.encoded(number))
                if gone.range_cardinality(first, last) or self._needs_cutting(piece, file):
                    values = extent.values(number)
                    old.update(compress(enumerate(values, first), map(is_not, values, repeat(None))))
                    self._budget.rest()
                else:
                    yield from self._encode(old, start, first)
                    yield piece
                    start, old = last, {}
        yield from self._encode(old, start, stop)

    def _needs_cutting(self, piece: _Piece, file: ListFile) -> bool:
        """Return whether an unchanged piece is too large, or so small that it should join the new rows next to it."""
        if 2 * len(piece.encoded) >= PIECE_BYTES or 2 * (piece.stop - piece.start) >= PIECE:
            return file.is_chunk and len(piece.encoded) > PIECE_BYTES
        return self._written.range_cardinality(max(0, piece.stop - PIECE), piece.start + PIECE) > 0

    def _encode(self, old: dict[int, Value], start: int, stop: int) -> Iterator[_Piece]:
        """Yield new pieces for a range of rows: its written values, and otherwise the ``old`` ones."""
        if not old and not self._written.range_cardinality(start, stop):
            return
        written = within(self._written, start, stop)
        ordered = slots_of(written | BitMap(old))
        for first in range(0, len(ordered), STEP_ROWS):
            rows = ordered[first : first + STEP_ROWS]
            listed: list[int] = rows.tolist()
            values = dict(zip(listed, map(old.get, listed), strict=True))
            for step in self._in_steps(within(written, listed[0], listed[-1] + 1)):
                values.update(zip(*step, strict=True))
            for cut in cuts(weights(list(values.values())), PIECE_BYTES, rows, PIECE):
                span = range(listed[cut[0]], listed[cut[-1]] + 1)
                yield _Piece(span.start, span.stop, encoded(list(map(values.get, span))))
                self._budget.rest()

    def _files(self, pieces: Iterable[_Piece]) -> Iterator[Section]:
        """Fill files with the pieces. One that is larger than ``FILE_BYTES`` gets a file of its own."""
        held, size = list[_Piece](), 0
        for piece in pieces:
            if held and size + len(piece.encoded) > FILE_BYTES:
                yield self._file(held)
                held, size = [], 0
            held.append(piece)
            size += len(piece.encoded)
        if held:
            yield self._file(held)

    def _file(self, pieces: Sequence[_Piece]) -> Section:
        parts = [piece.encoded for piece in pieces]
        arrays = {
            "starts": np.array([piece.start for piece in pieces], np.int64),
            "stops": np.array([piece.stop for piece in pieces], np.int64),
            "sizes": np.array(list(map(len, parts)), np.int64),
            "values": parts[0] if len(parts) == 1 else np.concatenate(parts),
        }
        section = Section(f"{self._name}-from-{pieces[0].start}", arrays, {"rows": pieces[-1].stop - pieces[0].start})
        self.table.add(ListFile(section).extent(range(len(pieces))))
        return section
