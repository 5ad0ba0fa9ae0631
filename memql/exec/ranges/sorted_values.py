"""The distinct values of a column in ascending order, searched for those that satisfy an inequality.

Numbers, texts and temporal values are searched by an array of keys. Different values may share a key, as large integers
or the times within one second do, and the comparison itself then decides among these few. Columns of mixed or other
types are searched value by value.
"""

from __future__ import annotations

from functools import cached_property
from typing import Any, Final

import numpy as np
from msgspec import Struct
from numpy.typing import NDArray

from memoradb.core.columnar.batch import Batch
from memoradb.core.columnar.columns import Column, FloatArray, IntArray, Kind, TypedColumn, lift
from memoradb.core.numeric.arrays import run_starts, stably_sorted
from memoradb.core.ram.footprint import weighed
from memoradb.core.semantics import order_key
from memoradb.core.temporal.calendar import DAY_SECONDS
from memoradb.core.temporal.columns import TemporalColumn, TemporalKind

from ...kernels.compile import compile_predicate
from ...kernels.grouping import ranks
from ...plan.expr import Call, Variable
from ..runtime.context import Context
from ..scans.key_bounds import compared
from .bounds import TimeUnit

_LESS: Final = compile_predicate(Call("<", (Variable("value"), Variable("bound"))))
_LESS_OR_EQUAL: Final = compile_predicate(Call("<=", (Variable("value"), Variable("bound"))))

_SECONDS_PER_KEY: Final[dict[TemporalKind | str, int]] = {
    TemporalKind.DATE: DAY_SECONDS,
    TemporalKind.LOCAL_DATETIME: 1,
    TemporalKind.DATETIME: 1,
}

_SAFE_NUMBERS: Final = 0.999 * 2**63
"""The difference of two numbers cannot overflow if their magnitudes add up to less, even when rounded to keys."""

_SAFE_SECONDS: Final = 1e15
"""The same for times, whose difference may be counted in milliseconds."""

_ROUNDING: Final = 2.0**-48
"""More than the relative error of the few float operations that a difference and its shifted limit take."""


class _Keys(Struct, frozen=True):
    """A key for each value of a column. Greater values have no smaller keys, and all are of one comparable ``type``."""

    type: TemporalKind | str
    array: NDArray[Any]


class CodeRanges(Struct, frozen=True):
    """For each bound, the codes from ``low`` up to but excluding ``high``."""

    low: IntArray
    high: IntArray
    is_exact: bool
    """Whether all these values satisfy their bound. In any case, no others do."""


class SortedValues:
    """Numbers the values of a non-empty column without nulls in the order of ORDER BY."""

    def __init__(self, column: Column) -> None:
        ordered, order = stably_sorted(ranks(column))
        starts = run_starts(ordered)
        self.count = len(starts)
        self.codes = np.empty(len(column), np.int64)
        """For each row, the number of distinct values that are smaller."""
        self.codes[order] = np.arange(self.count).repeat(np.diff(starts, append=len(order)))
        self._values = column.take(order.take(starts))
        self._keys = _keys_of(self._values)

    def satisfying(self, operator: str, bounds: Column, context: Context) -> CodeRanges:
        """Find for each of ``bounds`` the values for which ``value operator bound`` is true."""
        keys = _keys_of(bounds)
        if keys is None or self._keys is None:
            return self._enclosing(operator, bounds)
        zeros = np.zeros(len(bounds), np.int64)
        if keys.type != self._keys.type:
            return CodeRanges(zeros, zeros, is_exact=True)
        cuts = self._cuts(keys, bounds, includes_equal=operator in ("<=", ">"), context=context)
        # NaN sorts last, and satisfies no comparison on either side.
        has_nan = self._keys.array[-1] != self._keys.array[-1]
        ends = np.where(keys.array == keys.array, self.count - int(has_nan), 0)
        cuts = np.minimum(cuts, ends)
        if "<" in operator:
            return CodeRanges(zeros, cuts, is_exact=True)
        return CodeRanges(cuts, ends, is_exact=True)

    def near(self, operator: str, bounds: Column, amounts: FloatArray, unit: TimeUnit | None) -> CodeRanges:
        """Enclose for each of ``bounds`` the values for which ``value - bound operator amount`` is true or may fail."""
        low = np.zeros(len(bounds), np.int64)
        high = np.full(len(bounds), self.count)
        keys = _keys_of(bounds)
        if keys is None or self._keys is None or keys.type != self._keys.type:
            return CodeRanges(low, high, is_exact=False)
        if unit is None and keys.type == "number":
            safe_sum = _SAFE_NUMBERS
            keys_per_unit = 1.0
            slack = 0.0
        elif unit is not None and keys.type in _SECONDS_PER_KEY:
            key_seconds = _SECONDS_PER_KEY[keys.type]
            safe_sum = _SAFE_SECONDS / key_seconds
            keys_per_unit = unit.seconds / key_seconds
            # The difference drops a part of a unit, and the keys drop a part of a second.
            slack = (unit.seconds + unit.slack_seconds + 1) / key_seconds
        else:
            return CodeRanges(low, high, is_exact=False)

        magnitudes = np.abs(keys.array.astype(np.float64))
        is_upper = "<" in operator
        with np.errstate(invalid="ignore", over="ignore"):
            shifts = amounts * keys_per_unit
            margin = slack + _ROUNDING * (magnitudes + np.abs(shifts))
            limits = keys.array + shifts + (margin if is_upper else -margin)
            is_known = np.isfinite(limits) & (magnitudes + self._largest_magnitude < safe_sum)
        cuts = self._float_keys.searchsorted(limits, "right" if is_upper else "left")
        if is_upper:
            return CodeRanges(low, np.where(is_known, cuts, high), is_exact=False)
        return CodeRanges(np.where(is_known, cuts, low), high, is_exact=False)

    @cached_property
    def _float_keys(self) -> FloatArray:
        assert self._keys is not None
        return self._keys.array.astype(np.float64, copy=False)

    @cached_property
    def _largest_magnitude(self) -> float:
        """The largest magnitude of a key, without infinities and NaN, with which no difference fails."""
        return float(np.abs(self._float_keys).max(initial=0.0, where=np.isfinite(self._float_keys)))

    def _cuts(self, keys: _Keys, bounds: Column, includes_equal: bool, context: Context) -> IntArray:
        """Count the values below each bound, by its key and then by bisection among the values with that key."""
        assert self._keys is not None
        low = self._keys.array.searchsorted(keys.array)
        undecided = np.flatnonzero(self._keys.array.take(low, mode="clip") == keys.array)
        high = self._keys.array.searchsorted(keys.array.take(undecided), "right")
        is_below = _LESS_OR_EQUAL if includes_equal else _LESS
        while len(undecided):
            middle = (low.take(undecided) + high) // 2
            pairs = Batch({"value": self._values.take(middle), "bound": bounds.take(undecided)}, len(middle))
            below = is_below(pairs, context)
            low[undecided.take(below)] = middle.take(below) + 1
            middle[below] = high.take(below)
            remaining = np.flatnonzero(low.take(undecided) < middle)
            undecided = undecided.take(remaining)
            high = middle.take(remaining)
        return low

    def _enclosing(self, operator: str, bounds: Column) -> CodeRanges:
        """Implement ``satisfying`` for any types. Lists and points between two others need not be comparable."""
        intervals = [compared(operator, bound) for bound in weighed(bounds.values())]
        low = np.array([interval.low.place(self._order_keys) for interval in intervals], np.int64)
        high = np.array([interval.high.place(self._order_keys) for interval in intervals], np.int64)
        return CodeRanges(low, np.maximum(low, high), is_exact=False)

    @cached_property
    def _order_keys(self) -> list[tuple[Any, ...]]:
        return list(map(order_key, weighed(self._values.values())))


def as_floats(column: Column) -> FloatArray:
    """Return the numbers of a column, with NaN for null and for any other value."""
    if isinstance(column, TypedColumn) and column.kind in (Kind.INTEGER, Kind.FLOAT) and column.mask is None:
        return column.data.astype(np.float64)
    return np.array([value if type(value) in (int, float) else np.nan for value in column.values()], np.float64)


def _keys_of(column: Column) -> _Keys | None:
    """Return the keys of a column without nulls, or None unless it has only numbers, texts or one temporal type."""
    if not isinstance(column, TypedColumn | TemporalColumn):
        values = column.values()
        types = set(map(type, values))
        if types == {str}:
            return _Keys("text", np.fromiter(values, object, len(values)))
        if types <= {int, float}:
            return _Keys("number", np.array(values, np.float64))
        column = lift(values)
    if isinstance(column, TemporalColumn):
        return _Keys(column.kind, column.arrays[0])
    if isinstance(column, TypedColumn) and column.kind in (Kind.INTEGER, Kind.FLOAT):
        return _Keys("number", column.data.astype(np.float64))
    return None
