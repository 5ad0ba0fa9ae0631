"""Aggregates that keep every value as a Python object until the end, such as percentiles and deviations."""

from __future__ import annotations

import math
from collections.abc import Callable
from typing import Any

import numpy as np
from numpy.typing import NDArray

from memoradb.core.columns import Column, IntArray, Kind, TypedColumn, lift
from memoradb.core.footprint import items_bytes
from memoradb.core.garbage import FREED_AT_ONCE, free_unshared
from memoradb.core.values import Value

from ..functions.aggregate import Finish, checked_share, discrete, interpolated
from .aggregator import Aggregator, listed, present, total_rows


class Gathered(Aggregator):
    """Buffers each group's values and applies ``finish`` to them at the end."""

    def __init__(self, finish: Finish) -> None:
        super().__init__()
        self._finish = finish
        self._values: list[Any] = []
        self._extra: list[Value] = []
        self._bytes = 0

    def __del__(self) -> None:
        while self._values:  # one group at a time, so that other threads can run
            if len(self._values[-1]) > FREED_AT_ONCE:
                free_unshared([self._values.pop()])
            else:
                self._values.pop()

    def grow(self, groups: int) -> None:
        super().grow(groups)
        for _ in range(groups - len(self._values)):
            self._values.append([])
            self._extra.append(None)
            self._bytes += 80

    def update(self, codes: IntArray | None, columns: list[Column], weights: IntArray | None, rows: int) -> None:
        extra = columns[1].values() if len(columns) > 1 else None
        if extra is not None:
            for code, value in zip(listed(codes, rows), extra, strict=True):
                self._extra[code] = value
        codes, column, weights = present(codes, columns[0], weights)
        values = column.values()
        self._bytes += 8 * (len(values) if weights is None else total_rows(weights, len(values))) + items_bytes(values)
        if weights is not None:
            for code, value, weight in zip(listed(codes, len(values)), values, weights.tolist(), strict=True):
                self._values[code].extend([value] * weight)
        elif codes is None:
            self._values[0].extend(values)
        else:
            gathered = self._values
            for code, value in zip(codes.tolist(), values, strict=True):
                gathered[code].append(value)

    def result(self) -> Column:
        out = []
        for i, (values, extra) in enumerate(zip(self._values, self._extra, strict=True)):
            if i % 64 == 0:
                self.check()
            out.append(self._finish(values, extra))
        return lift(out)

    def part(self, groups: IntArray) -> Aggregator:
        out = Gathered(self._finish)
        numbers = groups.tolist()
        out.groups = len(numbers)
        out._values = [self._values[g] for g in numbers]
        out._extra = [self._extra[g] for g in numbers]
        share = sum(map(len, out._values)) / max(sum(map(len, self._values)), 1)
        out._bytes = int(self._bytes * share)
        return out

    @property
    def bytes(self) -> int:
        return self._bytes


class Percentile(Gathered):
    """Computes a percentile. Ungrouped numbers of one type take a fast path that selects from sorted runs."""

    def __init__(self, continuous: bool) -> None:
        super().__init__(interpolated if continuous else discrete)
        self._continuous = continuous
        self._kind: Kind | None = None
        self._runs: list[NDArray[Any]] = []

    def update(self, codes: IntArray | None, columns: list[Column], weights: IntArray | None, rows: int) -> None:
        column = columns[0]
        if (
            codes is None
            and weights is None
            and rows
            and isinstance(column, TypedColumn)
            and column.kind in (Kind.INTEGER, Kind.FLOAT)
            and self._kind in (None, column.kind)
            and not self._values[0]
        ):
            self._kind = column.kind
            self._extra[0] = columns[1].item(rows - 1)
            _, there, _ = present(None, column, None)
            assert isinstance(there, TypedColumn)
            if len(there):
                self._runs.append(np.sort(there.data))
                self._bytes += there.data.nbytes
            return
        for run in self._runs:
            self.check()
            self._values[0].extend(run.tolist())
            self._bytes += 32 * len(run)
        self._runs = []
        super().update(codes, columns, weights, rows)

    def result(self) -> Column:
        if not self._runs:
            return super().result()
        share = checked_share(self._extra[0], "percentileCont" if self._continuous else "percentileDisc")
        count = sum(map(len, self._runs))
        if not self._continuous:
            return lift([select(self._runs, max(0, math.ceil(share * count) - 1), self.check)])
        place = share * (count - 1)
        low = math.floor(place)
        below = select(self._runs, low, self.check)
        above = select(self._runs, min(low + 1, count - 1), self.check)
        return lift([float(below + (above - below) * (place - low))])

    def part(self, groups: IntArray) -> Aggregator:
        assert not self._runs, "runs are kept where there is but one group"
        out = Percentile(self._continuous)
        share = super().part(groups)
        assert isinstance(share, Gathered)
        out.groups, out._extra, out._bytes = share.groups, share._extra, share._bytes
        out._values = list(share._values)  # ``share`` empties its own list when it is freed
        return out


def select(runs: list[NDArray[Any]], place: int, check: Callable[[], None]) -> Any:
    """Return the value of zero-based rank ``place`` across sorted arrays, without merging them.

    Each round takes the median of the largest remaining window as a pivot and narrows all windows by binary search
    (selection in sorted matrices: Frederickson and Johnson 1982).
    """
    windows = [(run, 0, len(run)) for run in runs]
    while True:
        check()
        run, low, high = max(windows, key=lambda w: w[2] - w[1])
        pivot = run[(low + high) // 2]
        # Values before a window are smaller than the pivot, so they count towards its rank.
        left = [low + int(np.searchsorted(r[low:high], pivot, "left")) for r, low, high in windows]
        right = [low + int(np.searchsorted(r[low:high], pivot, "right")) for r, low, high in windows]
        if sum(left) <= place < sum(right):
            return pivot.item()
        if place < sum(left):
            windows = [(r, low, cut) for (r, low, _), cut in zip(windows, left, strict=True)]
        else:
            windows = [(r, cut, high) for (r, _, high), cut in zip(windows, right, strict=True)]
