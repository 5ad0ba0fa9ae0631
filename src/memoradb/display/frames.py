"""Convert result columns to pandas, in types that lose nothing."""

from __future__ import annotations

from datetime import timedelta, timezone
from typing import Any, Final

import numpy as np
import pandas

from memoradb.core.calendar import DAY_NS, zone
from memoradb.core.temporal import Date, DateTime, Duration, LocalDateTime, ns_of
from memoradb.core.values import INTEGER_MAX, INTEGER_MIN, Value

_DAYS: Final = range(-719_162, 2_932_897)
"""The years 1 to 9999, outside which pandas cannot print a date."""
_NULLABLE: Final[dict[type, str]] = {int: "Int64", bool: "boolean"}


def series(values: list[Value]) -> pandas.Series:
    """Return a column in the pandas type of its values, or as objects if no type holds them all exactly."""
    kinds = set(map(type, values))
    present = kinds - {type(None)}
    kind = next(iter(present)) if len(present) == 1 else object
    if kind in (int, bool, float, str):
        return pandas.Series(values, dtype=_NULLABLE.get(kind) if kinds != present else None)
    if present == {int, float} and all(float(value) == value for value in values if type(value) is int):
        return pandas.Series(values, dtype=float)
    found = _temporal(kind, values)
    return pandas.Series(values, dtype=object) if found is None else found


def _temporal(kind: type, values: list[Value]) -> Any:
    if kind is Duration and not any(value and value.months for value in values):
        return _ticks([value and value.days * DAY_NS + value.time_ns for value in values], "timedelta64")
    if kind not in (Date, LocalDateTime, DateTime) or not all(value.days in _DAYS for value in values if value):
        return None
    if kind is not DateTime:
        return _ticks([value and value.days * DAY_NS + ns_of(value) for value in values], "datetime64")
    found = _ticks([value and value.utc_ns() for value in values], "datetime64")
    if found is None:
        return None
    found = found.dt.tz_localize("UTC")
    shared, *others = {value.zone or value.offset for value in values if value}
    if others:
        return found
    return found.dt.tz_convert(zone(shared) if isinstance(shared, str) else timezone(timedelta(seconds=shared)))


def _ticks(nanoseconds: list[int | None], type: str) -> Any:
    """Return a series in microseconds, or in nanoseconds if they are needed. Return None if they do not fit."""
    unit, size = ("ns", 1) if any(count and count % 1000 for count in nanoseconds) else ("us", 1000)
    if any(count and abs(count) > INTEGER_MAX * size for count in nanoseconds):
        return None
    ticks = [INTEGER_MIN if count is None else count // size for count in nanoseconds]  # the minimum is NaT
    return pandas.Series(np.array(ticks, np.int64).view(f"{type}[{unit}]"))
