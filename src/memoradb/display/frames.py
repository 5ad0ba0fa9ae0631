"""Convert result columns to pandas, in types that lose nothing."""

from __future__ import annotations

from datetime import timedelta, timezone
from typing import Any, Final

import numpy as np
import pandas

from memoradb.core.columnar.columns import Kind, TypedColumn
from memoradb.core.temporal.calendar import DAY_NS, zone
from memoradb.core.temporal.columns import TemporalColumn, TemporalKind, filled
from memoradb.core.temporal.datetimes import Duration
from memoradb.core.values import INTEGER_MAX, INTEGER_MIN, Value

from .columns import ResultColumn, shared_zone, ticks

_DAYS: Final = range(-719_162, 2_932_897)
"""The years 1 to 9999, outside which pandas cannot print a date."""
_NULLABLE: Final[dict[type, str]] = {int: "Int64", bool: "boolean"}
_NAT: Final = INTEGER_MIN


def series(column: ResultColumn) -> pandas.Series:
    """Return a copy of a column in the pandas type of its values, or as objects if no type holds them all exactly."""
    kind, typed, found = column.kind, column.typed(), None
    if isinstance(typed, TypedColumn):
        found = _numbers(typed)
    elif isinstance(typed, TemporalColumn):
        found = _moments(typed)
    elif kind is str and column.has_arrays:
        found = _strings(column)
    elif kind is Duration:
        found = _durations(column.values())
    if found is not None:
        return found
    values = column.values()
    if kind in (int, bool, float, str):
        return pandas.Series(values, dtype=_NULLABLE[kind] if kind in _NULLABLE and None in values else None)
    if column.kinds == {int, float} and all(float(value) == value for value in values if type(value) is int):
        return pandas.Series(values, dtype=float)
    return pandas.Series(values, dtype=object)


def _numbers(column: TypedColumn) -> pandas.Series:
    if column.mask is None or not column.mask.any():
        return pandas.Series(column.data, copy=False)
    if column.kind == Kind.FLOAT:
        return pandas.Series(np.where(column.mask, np.nan, column.data), copy=False)
    masked = pandas.arrays.IntegerArray if column.kind == Kind.INTEGER else pandas.arrays.BooleanArray
    return pandas.Series(masked(column.data, column.mask), copy=False)


def _strings(column: ResultColumn) -> pandas.Series | None:
    """Return None unless pandas keeps strings in Arrow, which depends on its version and options."""
    dtype: Any = pandas.Series([""]).dtype
    if getattr(dtype, "storage", None) != "pyarrow":
        return None
    from .arrow import strings

    array = strings(column, "large_string")
    return None if array is None else pandas.Series(dtype.__from_arrow__(array))


def _moments(column: TemporalColumn) -> pandas.Series | None:
    """Return dates or datetimes in microseconds, or in nanoseconds if needed. Return None if they do not fit."""
    if column.kind in (TemporalKind.LOCAL_TIME, TemporalKind.TIME):
        return None
    mask, column = column.mask, filled(column)
    days = column.local_days()
    if int(days.min()) not in _DAYS or int(days.max()) not in _DAYS:
        return None
    unit, counts = "us", ticks(column, 1000, _NAT + 1)
    if counts is None:
        unit, counts = "ns", ticks(column, 1, _NAT + 1)
    if counts is None:
        return None
    if mask is not None:
        counts[mask] = _NAT
    found = pandas.Series(counts.view(f"datetime64[{unit}]"), copy=False)
    if column.zones is None:
        return found
    found, shared = found.dt.tz_localize("UTC"), shared_zone(column)
    if shared is None:
        return found
    return found.dt.tz_convert(zone(shared) if isinstance(shared, str) else timezone(timedelta(seconds=shared)))


def _durations(values: list[Value]) -> pandas.Series | None:
    """Return durations in microseconds, or in nanoseconds if needed. Return None if they have months or do not fit."""
    if any(value and value.months for value in values):
        return None
    nanoseconds = [value and value.days * DAY_NS + value.time_ns for value in values]
    unit, size = ("ns", 1) if any(count and count % 1000 for count in nanoseconds) else ("us", 1000)
    if any(count and abs(count) > INTEGER_MAX * size for count in nanoseconds):
        return None
    counts = [_NAT if count is None else count // size for count in nanoseconds]
    return pandas.Series(np.array(counts, np.int64).view(f"timedelta64[{unit}]"))
