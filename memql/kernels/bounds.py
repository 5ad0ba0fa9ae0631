"""Columns of costly floats that are known within bounds, and computed exactly only for the rows that need it.

This is known as filter and refine. ``score_bounds`` makes such columns from vectors. Arithmetic carries
the bounds on, a comparison computes the rows that its bounds do not decide, and a top-k those that can be among
its results. Any other reader sees an ordinary column of floats, so no result depends on the bounds.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import cached_property, partial, reduce
from itertools import accumulate, product
from typing import Any, Final, TypeAlias

import numpy as np
from numpy.typing import NDArray

from memoradb.core.columnar.columns import BoolArray, Column, FloatArray, IntArray, Kind, TypedColumn
from memoradb.core.numeric.arrays import distinct

Kernel: TypeAlias = Callable[..., Column | None]

MONOTONE: Final = frozenset(("+", "-", "*", "/", "unary -", "abs", "sqrt", "round", "floor", "ceil", "tofloat"))
"""The functions that never fail on floats and, rounding included, are monotone in each argument on either side of 0."""

COMPARISONS: Final = frozenset(("<", "<=", ">", ">="))


class BoundedColumn(TypedColumn):
    """Floats between ``low`` and ``high``. Both are finite, or both are NaN if the value may be any float.

    ``compute`` returns the exact values of some ascending rows of the column as it was made. It must not fail.
    """

    def __init__(  # pyright: ignore[reportMissingSuperCall]
        self,
        low: FloatArray,
        high: FloatArray,
        mask: BoolArray | None,
        compute: Callable[[IntArray], FloatArray],
        rows: IntArray | None = None,
    ) -> None:
        self.kind = Kind.FLOAT
        self.low, self.high, self.mask = low, high, mask
        self._compute = compute
        self._rows = np.arange(len(low)) if rows is None else rows

    @cached_property
    def data(self) -> FloatArray:  # pyright: ignore[reportIncompatibleVariableOverride]
        found = np.zeros(len(self))
        present = np.arange(len(self)) if self.mask is None else np.flatnonzero(~self.mask)
        if len(present):
            rows = self._rows.take(present)
            needed = distinct(rows)  # an expansion repeats rows
            found[present] = self._compute(needed).take(needed.searchsorted(rows))
        return found

    def __len__(self) -> int:
        return len(self.low)

    def take(self, positions: IntArray) -> TypedColumn:
        return self._part(positions)

    def slice(self, start: int, stop: int) -> TypedColumn:
        return self._part(np.s_[start:stop])

    def _part(self, index: Any) -> TypedColumn:
        mask = None if self.mask is None else self.mask[index]
        if mask is not None and not mask.any():
            mask = None
        if "data" in self.__dict__:
            return TypedColumn(Kind.FLOAT, self.data[index], mask)
        return BoundedColumn(self.low[index], self.high[index], mask, self._compute, self._rows[index])


def exact(column: Column) -> Column:
    """Compute a bounded column, and release its operands. Return any other column as it is."""
    return TypedColumn(Kind.FLOAT, column.data, column.mask) if isinstance(column, BoundedColumn) else column


def _on_rows(kernel: Kernel, columns: Sequence[Column], rows: IntArray) -> NDArray[Any]:
    found = kernel(*(exact(column.take(rows)) for column in columns))
    assert isinstance(found, TypedColumn)  # as it was for the bounds
    return found.data


def _ends(column: Column) -> tuple[Column, ...]:
    if not isinstance(column, BoundedColumn):
        return (column,)
    return TypedColumn(Kind.FLOAT, column.low, column.mask), TypedColumn(Kind.FLOAT, column.high, column.mask)


def applied(name: str, kernel: Kernel, columns: Sequence[Column]) -> Column | None:
    """Run the kernel of a ``MONOTONE`` function or a comparison on each combination of its arguments' bounds."""
    corners: list[NDArray[Any]] = []
    mask = None
    for ends in product(*map(_ends, columns)):
        corner = kernel(*ends)
        if not isinstance(corner, TypedColumn):
            return None
        corners.append(corner.data)
        mask = corner.mask
    low, high = reduce(np.minimum, corners), reduce(np.maximum, corners)
    is_unknown = low != high if name in COMPARISONS else ~(np.isfinite(low) & np.isfinite(high))
    for column in columns:
        if isinstance(column, BoundedColumn):
            is_unknown |= ~((column.low > 0) | (column.high < 0)) if name in ("/", "abs") else np.isnan(column.low)
    if name not in COMPARISONS:
        low[is_unknown] = high[is_unknown] = np.nan
        return BoundedColumn(low, high, mask, partial(_on_rows, kernel, columns))
    if len(undecided := np.flatnonzero(is_unknown)):
        low[undecided] = _on_rows(kernel, columns, undecided)
    return TypedColumn(Kind.BOOLEAN, low, mask)


def _as_bounded(column: TypedColumn) -> BoundedColumn:
    if isinstance(column, BoundedColumn):
        return column
    known = np.where(np.isfinite(column.data), column.data, np.nan)
    return BoundedColumn(known, known, column.mask, column.data.take)


def concatenated(columns: Sequence[TypedColumn]) -> BoundedColumn:
    """Concatenate columns of floats, without computing those that are bounded."""
    parts = list(map(_as_bounded, columns))
    starts = list(accumulate(map(len, parts), initial=0))

    def compute(rows: IntArray) -> FloatArray:
        pieces = zip(parts, starts[:-1], np.split(rows, rows.searchsorted(starts[1:-1])), strict=True)
        return np.concatenate([part.take(inside - start).data for part, start, inside in pieces if len(inside)])

    low, high = np.concatenate([part.low for part in parts]), np.concatenate([part.high for part in parts])
    mask = np.concatenate([np.zeros(len(part), np.bool_) if part.mask is None else part.mask for part in parts])
    return BoundedColumn(low, high, mask if mask.any() else None, compute)


def assembled(parts: Sequence[tuple[IntArray | None, TypedColumn]], length: int) -> TypedColumn:
    """Do what ``boolean.assembled`` does for columns of floats, without computing those that are bounded."""
    null = TypedColumn(Kind.FLOAT, np.zeros(1), np.ones(1, np.bool_))
    sources, start = np.zeros(length, np.int64), 1
    for rows, column in parts:
        sources[np.s_[:] if rows is None else rows] = np.arange(start, start + len(column))
        start += len(column)
    return concatenated([null, *(column for _, column in parts)]).take(sources)


def _sort_range(column: BoundedColumn, descending: bool) -> tuple[FloatArray, FloatArray]:
    """Return the best and the worst case of each row, as numbers that sort in ascending order.

    NumPy sorts NaN last and compares it as false, so an unknown row displaces no other and is never displaced.
    """
    low, high = column.low, column.high
    if column.mask is not None:  # null sorts after all numbers
        low, high = np.where(column.mask, np.inf, low), np.where(column.mask, np.inf, high)
    return (-high, -low) if descending else (low, high)


def candidates(column: BoundedColumn, descending: bool, count: int, leaders: FloatArray) -> tuple[IntArray, FloatArray]:
    """Return the positions of the rows that may sort among the first ``count``, and the next ``leaders``.

    A row is left out only if ``count`` others certainly sort before it, so ties stay. ``leaders`` has the worst cases
    of the best rows of earlier batches, and starts empty. ``count`` is at least 1.
    """
    best, worst = _sort_range(column, descending)
    if len(column) <= count:  # which also keeps ``leaders`` smaller than a batch
        return np.arange(len(column)), leaders
    if len(leaders):
        worst = np.concatenate((leaders, worst[~(worst >= leaders[-1])]))
    leaders = np.partition(worst, count - 1)[:count]
    return np.flatnonzero(~(best > leaders[-1])), leaders


def candidates_by_group(column: BoundedColumn, descending: bool, count: int, groups: IntArray) -> IntArray:
    """Return the positions of the rows that may sort among the first ``count`` of their group."""
    if groups.min() == groups.max():
        return candidates(column, descending, count, np.zeros(0))[0]
    best, worst = _sort_range(column, descending)
    sizes = np.bincount(groups)
    limits = np.full(len(sizes), np.inf)
    if count == 1:
        np.minimum.at(limits, groups, np.fmin(worst, np.inf))
    elif count < int(sizes.max()):
        order = worst.argsort()
        # NumPy sorts integers of up to 16 bits in linear time.
        order = order.take(groups.take(order).astype(np.min_scalar_type(len(sizes))).argsort(kind="stable"))
        starts, is_full = np.cumsum(sizes) - sizes, sizes > count
        limits[is_full] = worst.take(order.take(starts[is_full] + count - 1))
    return np.flatnonzero(~(best > limits.take(groups)))
