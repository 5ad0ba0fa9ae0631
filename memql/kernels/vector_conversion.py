"""Kernels that round vectors to 32 bits.

The result of ``vector()`` refers to the blocks of its argument, so a scan copies no numbers.
"""

from __future__ import annotations

from functools import cached_property
from typing import Any, Final

import numpy as np
from numpy.typing import NDArray

from memoradb.core.columnar.columns import Column, ConstantColumn, IntArray, Kind, TypedColumn, packed
from memoradb.core.columnar.vector_columns import ROW_BITS, Block, VectorColumn
from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.encoding.packed_vectors import FLOAT32_LIST, FLOAT64_LIST, LIST_MIN, VECTOR, Layout, narrowed, pack
from memoradb.core.errors import MemQLError
from memoradb.core.numeric.arrays import distinct
from memoradb.core.scalars import vectors
from memoradb.core.values import Value

from .operands import integers
from .vector_matrices import SPAN_RATIO_MAX

_SQUARES_MAX: Final = float(np.finfo(np.float32).max) ** 2
"""All numbers of a vector with a smaller squared length fit float32."""


class RoundedBlock(Block):
    """The rows of ``source`` as VECTOR values, which are rounded to float32 when they are read."""

    def __init__(self, source: Block) -> None:  # pyright: ignore[reportMissingSuperCall]
        self.layout = Layout(VECTOR, source.layout.dimensions)
        self.source = source

    @cached_property
    def matrix(self) -> NDArray[Any]:  # pyright: ignore[reportIncompatibleVariableOverride]
        return _rounded(self.source.matrix)

    def value(self, row: int) -> Value:
        return self.layout.value(_rounded(self.source.matrix[row]))

    def read(self, rows: IntArray) -> NDArray[Any]:
        return _rounded(self.source.read(rows))


def _rounded(numbers: NDArray[Any]) -> NDArray[Any]:
    return numbers if numbers.dtype == np.float32 else narrowed(numbers)


def to_vectors(column: Column, dimension: Column | None = None, coordinates: Column | None = None) -> Column | None:
    """Compute ``vector()``. A batch with an error or a warning is declined."""
    coordinates = coordinates or ConstantColumn("FLOAT32", 1)
    if not isinstance(coordinates, ConstantColumn) or coordinates.value not in ("FLOAT32", "FLOAT"):
        return None
    may_round = coordinates.value == "FLOAT32"
    source = None if isinstance(column, ConstantColumn) else _all_packed(column)
    if source is None:
        return None
    blocks: dict[int, Block] = {}
    references, lengths = np.zeros(len(source), np.int64), np.zeros(len(source), np.int64)
    for number, (block, positions, rows) in enumerate(source.by_block(), 1):
        check_cancelled()
        if block.layout.tag == FLOAT64_LIST:
            if SPAN_RATIO_MAX * len(used := distinct(rows)) < len(block.matrix):  # not worth reading the whole block
                block, rows = Block(block.layout, block.read(used)), used.searchsorted(rows)
            if not may_round or block.squares(int(rows.max()) + 1).take(rows).max() >= _SQUARES_MAX:
                return None
        blocks[number] = RoundedBlock(block)
        references[positions], lengths[positions] = rows + (number << ROW_BITS), block.layout.dimensions
    if dimension is not None:
        if (nulls := dimension.nulls()) is not None:
            references[nulls] = 0
        if (wanted := integers(dimension)) is None or ((wanted != lengths) & (references != 0)).any():
            return None
    return VectorColumn(blocks, references)


def to_stored(kind: Kind, elements: Column, keys: Column, column: Column) -> Column | None:
    """Round the vectors of a procedure that stores them on elements of ``kind``. A batch with an error is declined."""
    if not isinstance(elements, TypedColumn) or elements.kind != kind or elements.mask is not None:
        return None
    if set(map(type, keys.values())) != {str}:
        return None
    source = None if isinstance(column, ConstantColumn) else _all_packed(column)
    if source is None or not source.references.all():
        return None
    blocks: dict[int, Block] = {}
    references = np.zeros(len(source), np.int64)
    for number, (block, positions, rows) in enumerate(source.by_block(), 1):
        check_cancelled()
        matrix = _rounded(block.read(rows))
        if block.layout.dimensions < LIST_MIN or not np.isfinite(matrix).all():
            return None
        blocks[number] = Block(Layout(FLOAT32_LIST, block.layout.dimensions), matrix)
        references[positions] = np.arange(len(rows)) + (number << ROW_BITS)
    return VectorColumn(blocks, references)


def _all_packed(column: Column) -> VectorColumn | None:
    """Pack a column, also its lists that have integers among their floats. Return None if a value cannot be packed."""
    if not isinstance(column := packed(column), VectorColumn):
        return None
    if column.others is None:
        return column
    rest = np.flatnonzero([value is not None for value in column.other_values()])
    try:
        items = [pack(vectors.as_floats(value, "vector()")) for value in column.others[rest]]
    except MemQLError:
        return None
    return column.replaced(rest, items) if all(items) else None
