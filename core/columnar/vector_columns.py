"""Columns of vectors: references to the rows of float matrices, called blocks.

A row of a block never changes. Reading a property, filtering and sorting therefore move only references, and a column
stays valid whatever is written later. ``matrix_of`` reads the numbers of any column without making Python floats.
"""

from __future__ import annotations

import struct
from collections.abc import Iterator, Mapping, Sequence
from itertools import pairwise
from typing import TYPE_CHECKING, Any, Final

import numpy as np
from numpy.typing import DTypeLike, NDArray

from ..concurrency.pieces import checked, spend
from ..encoding.packed_vectors import FLOAT32_LIST, FLOAT64_LIST, LIST_MIN, Layout, Packed, narrowed, pack
from ..limits import VECTOR_DIMENSIONS_MAX
from ..numeric.arrays import all_true, is_ascending, is_run, run_starts
from ..scalars.vectors import Vector
from ..values import Value

if TYPE_CHECKING:
    from .columns import BoolArray, Column, IntArray

ROW_BITS: Final = 15
"""A reference is ``block number << ROW_BITS | row``. Blocks are numbered from 1, so that 0 refers to nothing."""
ROW_MASK: Final = (1 << ROW_BITS) - 1

BLOCK_BYTES: Final = 4 << 20
"""Maximum size of a block, and so of any single copy."""

JOINED_ROWS_MAX: Final = 512
"""Maximum number of vectors that are read one by one."""

STEP_NUMBERS: Final = 1 << 17
"""Numbers that are converted to Python floats in one step."""


def block_rows(layout: Layout) -> int:
    """Return the number of rows in a full block."""
    return max(1, min(ROW_MASK + 1, BLOCK_BYTES // layout.row_bytes))


class Block:
    """A matrix of finite numbers, with one vector per row."""

    _squares: NDArray[Any] = np.zeros(0, np.float32)

    def __init__(self, layout: Layout, matrix: NDArray[Any]) -> None:
        self.layout = layout
        self.matrix = matrix

    def value(self, row: int) -> Value:
        """Return one row as a value."""
        return self.layout.value(self.matrix[row])

    def read(self, rows: IntArray) -> NDArray[Any]:
        """Return some rows, as a view if they are consecutive."""
        return self.matrix[rows.item(0) : rows.item(-1) + 1] if is_run(rows) else self.matrix.take(rows, axis=0)

    def squares(self, stop: int) -> NDArray[Any]:
        """Return the squared lengths of the rows before ``stop``, in the block's precision. They are computed once."""
        known = self._squares
        if len(known) < stop:
            rows = self.matrix[len(known) : stop]
            known = self._squares = np.concatenate((known, np.einsum("ij,ij->i", rows, rows)))
        return known[:stop]


class VectorColumn:
    """A column of packed vectors of any layouts.

    A row whose reference is 0 has its value in the object array ``others``, or is null if there is no such array.
    """

    __slots__ = ("blocks", "others", "references")

    def __init__(self, blocks: Mapping[int, Block], references: IntArray, others: NDArray[Any] | None = None) -> None:
        self.blocks = blocks
        self.references = references
        self.others = others

    def __len__(self) -> int:
        return len(self.references)

    def __repr__(self) -> str:
        return f"VectorColumn({self.values()!r})"

    def item(self, position: int) -> Value:
        if reference := self.references.item(position):
            return self.blocks[reference >> ROW_BITS].value(reference & ROW_MASK)
        return None if self.others is None else self.others[position]

    def values(self) -> list[Value]:
        items = self.other_values()
        made: dict[int, Value] = {}  # a join can repeat one vector in every row
        for position, reference in enumerate(checked(self.references.tolist())):
            if reference:
                items[position] = made[reference] = made.get(reference) or self.item(position)
        return items

    def take(self, positions: IntArray) -> VectorColumn:
        others = None if self.others is None else self.others.take(positions)
        return VectorColumn(self.blocks, self.references.take(positions), others)

    def slice(self, start: int, stop: int) -> VectorColumn:
        others = None if self.others is None else self.others[start:stop]
        return VectorColumn(self.blocks, self.references[start:stop], others)

    def nulls(self) -> BoolArray | None:
        mask = self.references == 0
        if self.others is not None:
            mask[mask.copy()] = [value is None for value in self.others[mask].tolist()]
        return mask if mask.any() else None

    def other_values(self) -> list[Value]:
        """Return a new list of the values that are not packed, with None in the other rows."""
        return [None] * len(self) if self.others is None else self.others.tolist()

    def packed_values(self) -> list[Value]:
        """Return the values with the vectors as ``Packed``; the inverse of ``vector_column``."""
        items = self.other_values()
        for block, positions, rows in self.by_block():
            header, matrix = block.layout.header, block.matrix
            for position, row in zip(checked(positions.tolist()), rows.tolist(), strict=True):
                items[position] = Packed(header + matrix[row].tobytes())
        return items

    def by_block(self) -> Iterator[tuple[Block, IntArray, IntArray]]:
        """Yield each block in use, the ascending positions that refer to it, and their rows in it."""
        if len(self) == 1 and (reference := self.references.item(0)):  # the common case in writes
            yield self.blocks[reference >> ROW_BITS], np.zeros(1, np.int64), self.references & ROW_MASK
            return
        order, references = np.arange(len(self)), self.references
        if not is_ascending(references):  # those of a scan usually are
            order = (references >> ROW_BITS).argsort(kind="stable")
            references = references.take(order)
        numbers, rows = references >> ROW_BITS, references & ROW_MASK
        for start, stop in pairwise([*run_starts(numbers).tolist(), len(order)]):
            if number := numbers.item(start):
                yield self.blocks[number], order[start:stop], rows[start:stop]

    def layouts(self) -> dict[Layout, int]:
        """Return the number of vectors of each layout."""
        counts: dict[Layout, int] = {}
        for block, positions, _ in self.by_block():
            counts[block.layout] = counts.get(block.layout, 0) + len(positions)
        return counts

    def step_rows(self) -> int:
        """Return how many rows to convert to Python values at a time."""
        return STEP_NUMBERS // max((layout.dimensions for layout in self.layouts()), default=1)

    def replaced(self, positions: IntArray, items: Sequence[Value]) -> VectorColumn:
        """Return a copy with ``items`` at ``positions``. Those that are ``Packed`` stay packed."""
        sources = np.arange(len(self))
        sources[positions] = np.arange(len(self), len(self) + len(items))
        return concat_vectors([self, vector_column(items)]).take(sources)


def vector_column(items: Sequence[Value]) -> VectorColumn:
    """Make a column in which the ``Packed`` items are vectors and the rest are ``others``."""
    groups: dict[Layout, list[int]] = {}
    others = None
    for position, item in enumerate(items):
        if type(item) is Packed:
            groups.setdefault(item.layout, []).append(position)
        elif item is not None:
            others = np.empty(len(items), object) if others is None else others
            others[position] = item
    blocks: dict[int, Block] = {}
    references = np.zeros(len(items), np.int64)
    for layout, positions in groups.items():
        step, size = block_rows(layout), layout.row_bytes
        for start in range(0, len(positions), step):
            some = positions[start : start + step]
            numbers = np.frombuffer(b"".join([items[position][-size:] for position in some]), layout.dtype)
            references[some] = _add(blocks, Block(layout, numbers.reshape(len(some), -1)))
    return VectorColumn(blocks, references, others)


def pack_all(items: Sequence[Value]) -> VectorColumn | None:
    """Make a column in which every value is packed that can be. Return None if none can."""
    items = [pack(item) or item for item in checked(items)]
    return vector_column(items) if Packed in map(type, items) else None


def float_lists(matrix: NDArray[Any]) -> VectorColumn | None:
    """Copy the rows of a float matrix to a column of lists. Return None if lists of that length are not packed."""
    count, dimensions = matrix.shape
    if not LIST_MIN <= dimensions <= VECTOR_DIMENSIONS_MAX:
        return None
    blocks: dict[int, Block] = {}
    references = np.zeros(count, np.int64)
    step = block_rows(Layout(FLOAT64_LIST, dimensions))
    for start in range(0, count, step):
        part = matrix[start : start + step]
        narrow = narrowed(part)
        finite, exact = np.isfinite(part).all(axis=1), (narrow == part).all(axis=1)
        for tag, numbers, mask in ((FLOAT32_LIST, narrow, finite & exact), (FLOAT64_LIST, part, finite & ~exact)):
            if len(rows := np.flatnonzero(mask)):
                layout = Layout(tag, dimensions)
                block = Block(layout, np.ascontiguousarray(numbers[rows], layout.dtype))
                references[start + rows] = _add(blocks, block)
    column, odd = VectorColumn(blocks, references), np.flatnonzero(references == 0)
    return column.replaced(odd, [row.tolist() for row in matrix[odd]]) if len(odd) else column


def _add(blocks: dict[int, Block], block: Block) -> IntArray:
    """Give ``block`` the next number, and return the references to its rows."""
    spend(block.matrix.size >> 4)
    blocks[len(blocks) + 1] = block
    return np.arange(len(block.matrix)) + (len(blocks) << ROW_BITS)


def concat_vectors(columns: Sequence[VectorColumn]) -> VectorColumn:
    """Concatenate columns without copying their numbers."""
    references = np.concatenate([column.references for column in columns])
    others = None
    if any(column.others is not None for column in columns):
        others = np.concatenate([np.empty(len(c), object) if c.others is None else c.others for c in columns])
    if all(column.blocks is columns[0].blocks for column in columns):
        return VectorColumn(columns[0].blocks, references, others)
    numbers: dict[Block, int] = {}
    start = 0
    for column in columns:
        for block, positions, rows in column.by_block():
            references[start + positions] = rows + (numbers.setdefault(block, len(numbers) + 1) << ROW_BITS)
        start += len(column)
    return VectorColumn({number: block for block, number in numbers.items()}, references, others)


def matrix_of(column: Column, dimensions: int, dtype: DTypeLike | None = None) -> tuple[IntArray, NDArray[Any]]:
    """Return the ascending positions of the vectors and lists of ``dimensions`` finite numbers, and their matrix.

    Without ``dtype`` the matrix is exact: float32 or float64. It may be a view of stored data, so the caller must not
    modify it. Pass a long column in slices: this is one step.

    >>> matrix_of(pack_all([Vector((1, 2)), None, "a", [3, 4.5], [1.0]]), 2)[1].tolist()
    [[1.0, 2.0], [3.0, 4.5]]
    """
    parts: list[tuple[Block, IntArray, IntArray]] = []
    if isinstance(column, VectorColumn):
        if (whole := _joined_rows(column, dimensions, dtype)) is not None:
            return np.arange(len(whole)), whole
        parts += (part for part in column.by_block() if part[0].layout.dimensions == dimensions)
        if column.others is not None:
            parts += _unpacked_rows(column.other_values(), dimensions)
    else:
        parts += _unpacked_rows(column.values(), dimensions)
    if dtype is None and len(parts) == 1:
        block, positions, rows = parts[0]
        return positions, block.read(rows)
    if dtype is None:
        dtype = np.float64 if any(block.layout.tag == FLOAT64_LIST for block, _, _ in parts) else np.float32
    with np.errstate(over="ignore", under="ignore"):
        if len(parts) == 1:
            block, positions, rows = parts[0]
            return positions, block.read(rows).astype(dtype, copy=False)
        held = np.sort(np.concatenate([np.zeros(0, np.int64), *(positions for _, positions, _ in parts)]))
        matrix = np.empty((len(held), dimensions), dtype)
        for block, positions, rows in parts:
            matrix[positions if len(held) == len(column) else held.searchsorted(positions)] = block.read(rows)
    return held, matrix


def _joined_rows(column: VectorColumn, dimensions: int, dtype: DTypeLike | None) -> NDArray[Any] | None:
    """Return the matrix of a short column of packed vectors that needs no rounding, or None for any other column.

    Joining single rows is faster than grouping them by block.
    """
    if not 0 < len(column) <= JOINED_ROWS_MAX or not all(references := column.references.tolist()):
        return None
    matrices: dict[int, NDArray[Any]] = {}
    for number in dict.fromkeys(numbers := [reference >> ROW_BITS for reference in references]):
        block = column.blocks[number]
        if block.layout.dimensions != dimensions or (dtype is not None and np.dtype(dtype) != block.layout.dtype):
            return None
        matrices[number] = block.matrix
    if len(matrices) == 1:
        return column.blocks[numbers[0]].read(column.references & ROW_MASK)
    return np.array([matrices[reference >> ROW_BITS][reference & ROW_MASK] for reference in references])


_NUMBERS: Final[frozenset[type]] = frozenset((int, float))


def _unpacked_rows(values: list[Value], dimensions: int) -> Iterator[tuple[Block, IntArray, IntArray]]:
    """Yield what ``by_block`` would for the Python values that consist of ``dimensions`` finite numbers."""
    layout = f"<{dimensions}d"
    found = {
        position: struct.pack(layout, *value)
        for position, value in enumerate(checked(values))
        if value.__class__ in (list, Vector) and len(value) == dimensions and _NUMBERS.issuperset(map(type, value))
    }
    if found:
        matrix = np.frombuffer(b"".join(found.values()), "<f8").reshape(len(found), dimensions)
        finite = np.isfinite(matrix)
        rows = np.arange(len(found)) if all_true(finite) else np.flatnonzero(finite.all(axis=1))
        yield Block(Layout(FLOAT64_LIST, dimensions), matrix), np.array(list(found), np.int64).take(rows), rows
