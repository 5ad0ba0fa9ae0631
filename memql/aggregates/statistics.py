"""Deviations and percentiles, computed on columns.

The values are collected by group. Groups of one size then form a matrix with a row for each, so that one NumPy call
sorts or sums all of them. There are few sizes: n values have fewer than sqrt(2n). The scalar functions of
``functions.aggregate`` define the results, and compute whatever a kernel declines, including every error.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from functools import partial
from itertools import pairwise
from typing import Any, Final

import numpy as np
from numpy.typing import NDArray

from memoradb.core.columnar.columns import (
    Column,
    ConstantColumn,
    IntArray,
    Kind,
    RaggedColumn,
    TypedColumn,
    lift,
    lift_column,
)
from memoradb.core.concurrency.pieces import checked
from memoradb.core.limits import SORT_RUN_ROWS
from memoradb.core.numeric.arrays import all_true, run_starts, stably_sorted

from ..functions.aggregate import Finish
from .aggregator import Aggregator, grown
from .collect import Collect

KERNEL_VALUES_MIN: Final = 512
"""The number of values from which kernels are used. It exceeds the rows that a compiled statement may visit, so both
engines round a deviation alike."""

Kernel = Callable[[NDArray[Any], NDArray[np.object_]], "NDArray[Any] | None"]
"""Computes an aggregate for each row of a matrix, which it may overwrite, given each row's second argument. It returns
None to leave the work to the scalar function."""


class Statistic(Aggregator):
    """Collects each group's numbers, and applies ``kernel`` to them at the end, or else ``finish``."""

    def __init__(self, finish: Finish, kernel: Kernel) -> None:
        super().__init__()
        self._finish = finish
        self._kernel = kernel
        self._lists: Aggregator = Collect()
        self._shares: NDArray[np.object_] = np.zeros(0, object)
        """The second argument in the last row of each group."""

    def grow(self, groups: int) -> None:
        super().grow(groups)
        self._lists.check = self.check
        self._lists.grow(groups)
        self._shares = grown(self._shares, groups)

    def update(self, codes: IntArray | None, columns: list[Column], weights: IntArray | None, rows: int) -> None:
        self._lists.update(codes, columns, weights, rows)
        if len(columns) == 1 or not rows:
            return
        shares = columns[1]
        if codes is None:
            self._shares[0] = shares.item(rows - 1)
        elif isinstance(shares, ConstantColumn):
            self._shares[codes] = np.fromiter([shares.value], object)
        else:
            self._shares[codes] = np.fromiter(shares.values(), object)

    def result(self) -> Column:
        lists = self._lists.result()
        assert isinstance(lists, RaggedColumn)
        if len(lists.child) >= KERNEL_VALUES_MIN:
            numbers = lift_column(lists.child)
            if isinstance(numbers, TypedColumn) and numbers.kind in (Kind.INTEGER, Kind.FLOAT):
                column = self._by_kernel(np.ascontiguousarray(numbers.data), lists.offsets)
                if column is not None:
                    return column
        return lift(list(map(self._finish, checked(lists.values()), self._shares)))

    def _by_kernel(self, numbers: NDArray[Any], offsets: IntArray) -> Column | None:
        sizes = np.diff(offsets)
        results: NDArray[Any] | None = None
        for size, groups in _groups_by_size(sizes):
            self.check()
            matrix = _windows(numbers, size)[offsets.take(groups)]
            found = self._kernel(matrix, self._shares.take(groups))
            if found is None:
                return None
            if results is None:
                results = np.zeros(self.groups, found.dtype)
            results[groups] = found
        assert results is not None, "some group has values"
        # Without values a percentile is null, and a deviation is 0.
        has_nulls = self._finish([], None) is None and not sizes.all()
        kind = Kind.FLOAT if results.dtype.kind == "f" else Kind.INTEGER
        return TypedColumn(kind, results, sizes == 0 if has_nulls else None)

    def part(self, groups: IntArray) -> Aggregator:
        out = Statistic(self._finish, self._kernel)
        out.groups = len(groups)
        out._lists = self._lists.part(groups)
        out._shares = self._shares.take(groups)
        return out

    @property
    def bytes(self) -> int:
        return self._lists.bytes + self._shares.nbytes


def _groups_by_size(sizes: IntArray) -> Iterator[tuple[int, IntArray]]:
    """Yield a size above 0 with groups of that size: one group, or several with at most ``SORT_RUN_ROWS`` values."""
    ordered, groups = stably_sorted(sizes)
    for start, stop in pairwise([*run_starts(ordered).tolist(), len(sizes)]):
        size = ordered.item(start)
        if size:
            step = max(1, SORT_RUN_ROWS // size)
            for first in range(start, stop, step):
                yield size, groups[first : min(first + step, stop)]


def _windows(numbers: NDArray[Any], size: int) -> NDArray[Any]:
    """Return ``sliding_window_view`` of a contiguous array, without its checks, which took a sixth of the time."""
    return np.ndarray((len(numbers) - size + 1, size), numbers.dtype, numbers, strides=2 * numbers.strides)


def _distances(above: NDArray[Any], below: NDArray[Any]) -> NDArray[np.float64]:
    """Return ``above - below`` as floats. Integers must be in that order, and are subtracted exactly."""
    distances = above - below
    if distances.dtype.kind == "f":
        return distances
    return distances.view(np.uint64).astype(np.float64)  # a difference that wrapped around is right when unsigned


def _deviations(matrix: NDArray[Any], _: NDArray[np.object_], population: bool) -> NDArray[Any] | None:
    """Compute deviations in two passes. NumPy sums a row pairwise, so rounding errors hardly add up."""
    count, size = matrix.shape
    freedom = size if population else size - 1
    if not freedom:
        return np.zeros(count)
    try:
        with np.errstate(over="raise", under="raise", invalid="ignore"):
            # The mean of large values that lie close together cannot be represented, but that of their distances can.
            origins = matrix[:, :1] if matrix.dtype.kind == "f" else matrix.min(axis=1, keepdims=True)
            rest = _distances(matrix, origins)
            rest -= rest.sum(axis=1, keepdims=True) / size
            rest *= rest
            return np.sqrt(rest.sum(axis=1) / freedom)
    except FloatingPointError:
        return None


def _checked_shares(shares: NDArray[np.object_]) -> NDArray[np.float64] | None:
    """Return the second arguments of a percentile as floats, or None unless all are numbers from 0 to 1."""
    if not set(map(type, shares.tolist())) <= {int, float}:
        return None
    floats = shares.astype(np.float64)
    return floats if all_true((floats >= 0) & (floats <= 1)) else None


def _ranked(matrix: NDArray[Any], *ranks: IntArray) -> list[NDArray[Any]]:
    """For each array of ranks, return the value that has its rank in each row. NaN ranks last."""
    if matrix.shape[1] > SORT_RUN_ROWS:  # a step cannot be cancelled, and selecting takes only linear time
        matrix.partition(np.concatenate(ranks), axis=1)
    else:
        matrix.sort(axis=1)
    rows = np.arange(len(matrix))
    return [matrix[rows, rank] for rank in ranks]


def _discrete(matrix: NDArray[Any], arguments: NDArray[np.object_]) -> NDArray[Any] | None:
    shares = _checked_shares(arguments)
    if shares is None:
        return None
    ranks = np.ceil(shares * matrix.shape[1]).astype(np.int64) - 1
    return _ranked(matrix, np.maximum(ranks, 0))[0]


def _interpolated(matrix: NDArray[Any], arguments: NDArray[np.object_]) -> NDArray[Any] | None:
    shares = _checked_shares(arguments)
    if shares is None:
        return None
    places = shares * (matrix.shape[1] - 1)
    low = places.astype(np.int64)
    below, above = _ranked(matrix, low, np.ceil(places).astype(np.int64))
    fractions = places - low
    with np.errstate(all="ignore"):  # IEEE: infinities and NaN are values
        distances = _distances(above, below)
        means = np.where(below == above, below, below * (1 - fractions) + above * fractions)
        return np.where(np.isfinite(distances), below + distances * fractions, means)


KERNELS: Final[dict[str, Kernel]] = {
    "stdev": partial(_deviations, population=False),
    "stdevp": partial(_deviations, population=True),
    "percentilecont": _interpolated,
    "percentiledisc": _discrete,
}
"""The kernel of each aggregate that has one, by lower-case name."""
