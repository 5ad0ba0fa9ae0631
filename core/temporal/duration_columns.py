"""Columns of durations, as kernels compute them. Sorting and storing use the Python values, built on demand."""

# pyright: reportIncompatibleVariableOverride=false, reportMissingSuperCall=false

from __future__ import annotations

from functools import cached_property
from typing import Final

import numpy as np

from ..columnar.columns import BoolArray, Column, IntArray, Kind, ListColumn, TypedColumn
from ..values import INTEGER_MAX, Value
from .calendar import SECOND_NS
from .duration import Duration
from .parts import canonical_name

MONTHS, DAYS, SECONDS, NANOSECONDS = range(4)

UNITS: Final = {
    "years": (MONTHS, 12),
    "quarters": (MONTHS, 3),
    "months": (MONTHS, 1),
    "weeks": (DAYS, 7),
    "days": (DAYS, 1),
    "hours": (SECONDS, 3600),
    "minutes": (SECONDS, 60),
    "seconds": (SECONDS, 1),
    "milliseconds": (NANOSECONDS, 1_000_000),
    "microseconds": (NANOSECONDS, 1000),
    "nanoseconds": (NANOSECONDS, 1),
}
"""For each unit: the field that holds it, and its size in that field."""

WHOLE_REMAINDERS: Final = {
    "quartersOfYear": ("quarters", 4),
    "monthsOfQuarter": ("months", 3),
    "monthsOfYear": ("months", 12),
    "daysOfWeek": ("days", 7),
    "minutesOfHour": ("minutes", 60),
    "secondsOfMinute": ("seconds", 60),
}
"""Those of ``_REMAINDERS`` that count seconds or larger units."""

_REMAINDERS: Final = WHOLE_REMAINDERS | {
    "millisecondsOfSecond": ("milliseconds", 1000),
    "microsecondsOfSecond": ("microseconds", 1_000_000),
    "nanosecondsOfSecond": ("nanoseconds", SECOND_NS),
}
"""For each component that wraps around: its unit, and the value at which it does."""


class DurationColumn(ListColumn):
    """Durations as an int64 array of shape (4, rows), with the fields of ``Duration``; ``mask`` is True for nulls."""

    def __init__(self, fields: IntArray, mask: BoolArray | None = None) -> None:
        self.fields = fields
        self.mask = mask

    @staticmethod
    def of(months: IntArray | int, days: IntArray | int, seconds: IntArray | int, ns: IntArray | int) -> DurationColumn:
        """Build a column from at least one array, carrying whole seconds out of ``ns``."""
        carry = ns // SECOND_NS
        return DurationColumn(np.stack(np.broadcast_arrays(months, days, seconds + carry, ns - carry * SECOND_NS)))

    @cached_property
    def items(self) -> list[Value]:
        items: list[Value] = list(map(Duration, *self.fields.tolist()))
        if self.mask is not None:
            for row in np.flatnonzero(self.mask).tolist():
                items[row] = None
        return items

    def __len__(self) -> int:
        return self.fields.shape[1]

    def take(self, positions: IntArray) -> Column:
        mask = None if self.mask is None else self.mask.take(positions)
        return DurationColumn(self.fields.take(positions, axis=1), mask)

    def slice(self, start: int, stop: int) -> Column:
        return DurationColumn(self.fields[:, start:stop], None if self.mask is None else self.mask[start:stop])

    def nulls(self) -> BoolArray | None:
        return self.mask

    def component(self, key: str) -> Column | None:
        """Evaluate ``duration.key``. Return None if the key is unknown or a row may overflow."""
        key = canonical_name(key)
        unit, cycle = _REMAINDERS.get(key, (key, None))
        if unit not in UNITS:
            return None
        field, size = UNITS[unit]
        numbers = np.sign(self.fields[field]) * (np.abs(self.fields[field]) // size)
        if cycle is not None:
            numbers = np.fmod(numbers, cycle)
        elif field == NANOSECONDS:
            per_second = SECOND_NS // size
            if np.abs(self.fields[SECONDS]).max(initial=0) >= INTEGER_MAX // per_second:
                return None
            numbers += self.fields[SECONDS] * per_second
        return TypedColumn(Kind.INTEGER, numbers, self.mask)
