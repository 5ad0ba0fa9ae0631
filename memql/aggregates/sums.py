"""count, sum and avg. Float sums are plain additions, so their last digits depend on row order."""

from __future__ import annotations

from typing import Final

import numpy as np

from memoradb.core.columnar.columns import Column, ConstantColumn, IntArray, Kind, TypedColumn, lift
from memoradb.core.errors import ArithmeticOverflow, TypeMismatch
from memoradb.core.numeric.arrays import long_runs
from memoradb.core.scalars.arithmetic import add, checked
from memoradb.core.semantics import type_name
from memoradb.core.temporal.duration import Duration
from memoradb.core.values import INTEGER_MAX, INTEGER_MIN, Value

from .aggregator import ENTRY_BYTES, Aggregator, grown, listed, present, total_rows

COUNTED_SHARE: Final = 4
"""The number of groups per batch row below which counting uses ``np.bincount`` instead of ``np.add.at``."""


class Count(Aggregator):
    """Computes count(*) and count(x)."""

    def __init__(self) -> None:
        super().__init__()
        self._counts = np.zeros(1, np.int64)
        self._bound = 0

    def update(self, codes: IntArray | None, columns: list[Column], weights: IntArray | None, rows: int) -> None:
        if columns:
            codes, column, weights = present(codes, columns[0], weights)
            rows = len(column)
        total = total_rows(weights, rows)
        self._bound = checked(self._bound + total)  # the total over all groups bounds each group's count
        self._counts = grown(self._counts, self.groups)
        if codes is None:
            self._counts[0] += total
        elif weights is None and self.groups < COUNTED_SHARE * rows:
            self._counts[: self.groups] += np.bincount(codes, minlength=self.groups)
        else:
            np.add.at(self._counts, codes, 1 if weights is None else weights)

    def result(self) -> Column:
        return TypedColumn(Kind.INTEGER, grown(self._counts, self.groups)[: self.groups])

    def part(self, groups: IntArray) -> Aggregator:
        out = Count()
        out.grow(len(groups))
        out._counts, out._bound = grown(self._counts, self.groups).take(groups), self._bound
        return out

    @property
    def bytes(self) -> int:
        return self._counts.nbytes


class Sum(Aggregator):
    """Computes sum or avg. Integer overflow is checked only at the end, so it does not depend on row order.

    Integers are summed as int64 while no group can overflow, and as Python integers after that.
    """

    def __init__(self, mean: bool) -> None:
        super().__init__()
        self._mean = mean
        self._rows = 0
        self._counts = np.zeros(1, np.int64)
        self._integers = np.zeros(1, np.int64)
        self._bound = 0
        self._large: dict[int, int] = {}
        self._floats = np.zeros(1, np.float64)
        self._has_float = np.zeros(1, np.bool_)
        self._durations: dict[int, Duration] = {}

    def update(self, codes: IntArray | None, columns: list[Column], weights: IntArray | None, rows: int) -> None:
        codes, column, weights = present(codes, columns[0], weights)
        rows = len(column)
        if len(self._counts) < self.groups:
            for name in ("_counts", "_integers", "_floats", "_has_float"):
                self.check()
                setattr(self, name, grown(getattr(self, name), self.groups))
        if not rows:
            return
        total = total_rows(weights, rows)
        self._rows = checked(self._rows + total)  # the total over all groups bounds each group's count
        if isinstance(column, ConstantColumn) and type(column.value) is int:
            column = TypedColumn(Kind.INTEGER, np.full(rows, column.value, np.int64))
        if not self._durations and isinstance(column, TypedColumn) and column.kind in (Kind.INTEGER, Kind.FLOAT):
            self._add_numbers(codes, column, weights, total)
            return
        scale = [1] * rows if weights is None else weights.tolist()
        for code, value, weight in zip(listed(codes, rows), column.values(), scale, strict=True):
            self._add(code, value, weight)

    def _add_numbers(self, codes: IntArray | None, column: TypedColumn, weights: IntArray | None, total: int) -> None:
        data, rows = column.data, len(column)
        groups, counts = (None, total) if codes is None else _rows_of_groups(codes, weights)
        if column.kind == Kind.INTEGER:
            largest = max(abs(int(data.min())), abs(int(data.max())))
            if self._bound + largest * total > INTEGER_MAX:
                scale = [1] * rows if weights is None else weights.tolist()
                for code, value, weight in zip(listed(codes, rows), data.tolist(), scale, strict=True):
                    self._large[code] = self._large.get(code, 0) + value * weight
            else:
                self._bound += largest * total
                weighed = data if weights is None else data * weights
                if codes is None:
                    self._integers[0] += weighed.sum()
                else:
                    np.add.at(self._integers, codes, weighed)
        else:
            with np.errstate(all="ignore"):  # IEEE: infinities and NaN are values
                weighed = data if weights is None else data * weights
                if codes is None:
                    self._floats[0] += weighed.sum()
                    self._has_float[0] = True
                else:
                    np.add.at(self._floats, codes, weighed)
                    self._has_float[groups] = True
        if groups is None:
            self._counts[0] += total
        else:
            np.add.at(self._counts, groups, counts)

    def _add(self, code: int, value: Value, weight: int) -> None:
        kind = type(value)
        if kind not in (int, float, Duration):
            raise TypeMismatch(f"Cannot sum {type_name(value)}.")
        if isinstance(value, Duration):
            held = self._durations.get(code)
            if held is None and self._counts[code]:
                add(0, value)  # raises the standard error for adding a number and a duration
            part = value if weight == 1 else value.times(weight)
            self._durations[code] = part if held is None else held.plus(part)
        elif code in self._durations:
            add(self._durations[code], value)
        elif kind is int and (bound := self._bound + abs(value * weight)) <= INTEGER_MAX:
            self._bound = bound
            self._integers[code] += value * weight
        elif kind is int:
            self._large[code] = self._large.get(code, 0) + value * weight
        else:
            with np.errstate(all="ignore"):
                self._floats[code] += value * weight
            self._has_float[code] = True
        self._counts[code] += weight

    def part(self, groups: IntArray) -> Aggregator:
        out = Sum(self._mean)
        out.grow(len(groups))
        for name in ("_counts", "_integers", "_floats", "_has_float"):
            setattr(out, name, grown(getattr(self, name), self.groups).take(groups))
        out._bound = self._bound
        for new, old in enumerate(groups.tolist() if self._large or self._durations else ()):
            if old in self._large:
                out._large[new] = self._large[old]
            if old in self._durations:
                out._durations[new] = self._durations[old]
        return out

    @property
    def bytes(self) -> int:
        arrays = self._counts.nbytes + self._integers.nbytes + self._floats.nbytes + self._has_float.nbytes
        return arrays + ENTRY_BYTES * (len(self._large) + len(self._durations))

    def _number(self, code: int, integer: int) -> Value:
        """Combine one group's int64, big-integer and float partial sums."""
        integer += self._large.get(code, 0)
        if self._has_float[code]:
            return float(self._floats[code]) + integer
        if not self._mean and not INTEGER_MIN <= integer <= INTEGER_MAX:
            raise ArithmeticOverflow("A sum does not fit 64 bits.")
        return integer

    def result(self) -> Column:
        count = self.groups
        integers = grown(self._integers, count)[:count]
        has_float, counts = grown(self._has_float, count)[:count], grown(self._counts, count)[:count]
        if not self._large and not self._durations:
            if not self._mean and not has_float.any():
                return TypedColumn(Kind.INTEGER, integers)
            if has_float.all() or self._mean:
                totals = integers + grown(self._floats, count)[:count]
                if not self._mean:
                    return TypedColumn(Kind.FLOAT, totals)
                if self._bound < 1 << 53:  # float64 represents integers exactly only up to 2^53
                    none = counts == 0
                    means = totals / np.where(none, 1, counts)
                    return TypedColumn(Kind.FLOAT, means, none if none.any() else None)
        out: list[Value] = []
        for code, (integer, rows) in enumerate(zip(integers.tolist(), counts.tolist(), strict=True)):
            total: Value = self._durations.get(code)
            if total is None:
                total = self._number(code, integer)
            if not self._mean:
                out.append(total)
            elif rows == 0:
                out.append(None)
            else:
                out.append(total.divided(rows) if isinstance(total, Duration) else total / rows)
        return lift(out)


def _rows_of_groups(codes: IntArray, weights: IntArray | None) -> tuple[IntArray, IntArray | int]:
    """Return groups, which may repeat, and the number of rows that each entry stands for."""
    if weights is not None:
        return codes, weights
    starts = long_runs(codes)
    if starts is None:
        return codes, 1
    return codes.take(starts), np.diff(starts, append=len(codes))
