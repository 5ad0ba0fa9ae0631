"""Aggregates that keep every value as a Python object until the end, such as those of APOC."""

from __future__ import annotations

from typing import Any

from memoradb.core.columnar.columns import Column, IntArray, lift
from memoradb.core.ram.footprint import items_bytes
from memoradb.core.ram.garbage import FREED_AT_ONCE, free_unshared
from memoradb.core.values import Value

from ..functions.aggregate import Finish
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
