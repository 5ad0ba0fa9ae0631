"""The reference for data frames and Arrow tables: the released conversions, which look at each Python value."""

from __future__ import annotations

from datetime import timedelta, timezone
from typing import Any, Final

import numpy as np
import pandas

from memoradb.core.encoding.packed_vectors import pack
from memoradb.core.scalars.vectors import Vector
from memoradb.core.temporal.calendar import DAY_NS, zone
from memoradb.core.temporal.datetimes import Date, DateTime, Duration, LocalDateTime, LocalTime, format_offset, ns_of
from memoradb.core.values import INTEGER_MAX, INTEGER_MIN, Value
from memoradb.result import plain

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


def arrow_array(pyarrow: Any, values: list[Value]) -> Any:
    kinds = {type(v) for v in values} - {type(None)}
    if len(kinds) == 1:
        (kind,) = kinds
        if kind in (int, float, str, bool, bytes):
            return pyarrow.array(values)
        array = _arrow_temporal(pyarrow, kind, values)
        if array is not None:
            return array
    try:
        return pyarrow.array([list(v) if type(v) is Vector or pack(v) else plain(v) for v in values])
    except pyarrow.ArrowInvalid, pyarrow.ArrowTypeError, OverflowError:
        import json

        return pyarrow.array([None if v is None else json.dumps(plain(v)) for v in values])


def _arrow_temporal(pyarrow: Any, kind: type, values: list[Value]) -> Any:
    """Convert a temporal column to Arrow, as strings if a value overflows. Return None for unsupported types."""
    try:
        if kind is Date:
            return pyarrow.array([None if v is None else v.days for v in values], pyarrow.int32()).cast(
                pyarrow.date32()
            )
        if kind is LocalTime:
            return pyarrow.array([None if v is None else v.ns for v in values], pyarrow.time64("ns"))
        if kind is LocalDateTime:
            moments = [None if v is None else v.days * DAY_NS + v.ns for v in values]
            return _arrow_timestamps(pyarrow, moments, None)
        if kind is DateTime:
            zones = {v.zone or v.offset for v in values if v is not None}
            zone = zones.pop() if len(zones) == 1 else 0
            moments = [None if v is None else v.utc_ns() for v in values]
            return _arrow_timestamps(pyarrow, moments, zone if isinstance(zone, str) else _offset_name(zone))
        if kind is Duration:
            parts = [None if v is None else (v.months, v.days, v.time_ns) for v in values]
            return pyarrow.array(parts, pyarrow.month_day_nano_interval())
    except pyarrow.ArrowInvalid, OverflowError:
        return pyarrow.array([None if v is None else str(v) for v in values])
    return None


def _arrow_timestamps(pyarrow: Any, moments: list[int | None], zone: str | None) -> Any:
    """Build a timestamp array in nanoseconds (years 1677 to 2262), or else in microseconds if that is exact."""
    unit, by = "ns", 1
    if any(m is not None and not INTEGER_MIN <= m <= INTEGER_MAX for m in moments):
        if any(m is not None and m % 1000 for m in moments):
            raise OverflowError
        unit, by = "us", 1000
    return pyarrow.array([None if m is None else m // by for m in moments], pyarrow.timestamp(unit, zone))


def _offset_name(seconds: int) -> str:
    """Return Arrow's name for a UTC offset. Offsets that are not whole minutes fall back to UTC."""
    if seconds == 0 or seconds % 60:
        return "UTC"
    return format_offset(seconds)
