"""Vectorised extraction of components such as ``d.year``, using the same arithmetic as for single values."""

from __future__ import annotations

import numpy as np

from ..columnar.columns import Column, ConstantColumn, IntArray, Kind, ListColumn, TypedColumn
from ..semantics import property_of
from .calendar import SECOND_NS
from .columns import TemporalColumn, TemporalKind
from .datetimes import Time
from .parts import DATE_PARTS, ZONE_PARTS, canonical_name

_TIME_UNITS = {
    "hour": (3600 * SECOND_NS, 24),
    "minute": (60 * SECOND_NS, 60),
    "second": (SECOND_NS, 60),
    "millisecond": (1_000_000, 1_000),
    "microsecond": (1_000, 1_000_000),
    "nanosecond": (1, SECOND_NS),
}
"""For each time component: its length in nanoseconds and the value at which it wraps around."""
TABLED_ROWS_MIN = 512
"""The minimum rows for computing a component once for each day of their span."""
_MILLIS_SECONDS_MAX = (1 << 63) // 1000 - 1
"""Largest epoch second (around the year 292 million) whose milliseconds fit in 64 bits."""


def civil_from_days(days: IntArray) -> tuple[IntArray, IntArray, IntArray]:
    """Convert days since 1970 to arrays of years, months and days; see ``calendar.civil_from_days``.

    >>> [part.tolist() for part in civil_from_days(np.array([11017, -1]))]
    [[2000, 1969], [3, 12], [1, 31]]
    """
    days = days + 719_468
    era = days // 146_097
    of_era = days - era * 146_097
    year = (of_era - of_era // 1460 + of_era // 36_524 - of_era // 146_096) // 365
    of_year = of_era - (365 * year + year // 4 - year // 100)
    part = (5 * of_year + 2) // 153
    month = np.where(part < 10, part + 3, part - 9)
    return year + era * 400 + (month <= 2), month, of_year - (153 * part + 2) // 5 + 1


def first_day(year: IntArray, month: IntArray) -> IntArray:
    """Return the first day of each month in days since 1970. Month 13 is the next January."""
    year = year - (month <= 2)
    era = year // 400
    of_era = year - era * 400
    of_year = (153 * np.where(month > 2, month - 3, month + 9) + 2) // 5
    return era * 146_097 + of_era * 365 + of_era // 4 - of_era // 100 + of_year - 719_468


def _weekday(days: IntArray) -> IntArray:
    return (days + 3) % 7 + 1


def date_component(days: IntArray, key: str) -> IntArray:
    """Return a component of dates, given its canonical name."""
    if len(days) >= TABLED_ROWS_MIN:
        first, last = int(days.min()), int(days.max())
        if 2 * (last - first + 1) <= len(days):  # a lookup is far cheaper than the calendar's divisions
            return date_component(np.arange(first, last + 1), key).take(days - first)
    if key in ("dayOfWeek", "weekDay"):
        return _weekday(days)
    if key in ("week", "weekYear"):
        # The week's year is that of its Thursday.
        year = civil_from_days(days - _weekday(days) + 4)[0]
        if key == "weekYear":
            return year
        fourth = first_day(year, np.ones_like(year)) + 3
        return (days - (fourth - _weekday(fourth) + 1)) // 7 + 1
    year, month, day = civil_from_days(days)
    match key:
        case "year":
            return year
        case "month":
            return month
        case "day":
            return day
        case "quarter":
            return (month + 2) // 3
        case "dayOfQuarter":
            return days - first_day(year, (month + 2) // 3 * 3 - 2) + 1
        case _:  # ordinalDay, dayOfYear
            return days - first_day(year, np.ones_like(year)) + 1


def component_column(column: TemporalColumn, key: str) -> Column:
    """Evaluate ``value.key`` for every row. The result is null if the type has no such component."""
    key = canonical_name(key)
    has_date = column.kind not in (TemporalKind.LOCAL_TIME, TemporalKind.TIME)
    if has_date and key in DATE_PARTS:
        return TypedColumn(Kind.INTEGER, date_component(column.local_days(), key), column.mask)
    if column.kind != TemporalKind.DATE and key in _TIME_UNITS:
        unit, cycle = _TIME_UNITS[key]
        return TypedColumn(Kind.INTEGER, column.local_ns() // unit % cycle, column.mask)
    if column.zones is not None and key in ZONE_PARTS:
        return _zone_component(column, key)
    if column.kind == TemporalKind.DATETIME and key == "epochSeconds":
        return TypedColumn(Kind.INTEGER, column.arrays[0].astype(np.int64), column.mask)
    if column.kind == TemporalKind.DATETIME and key == "epochMillis":
        if len(column) and int(np.abs(column.arrays[0]).max()) > _MILLIS_SECONDS_MAX:
            return ListColumn([property_of(value, key) for value in column.values()])
        return TypedColumn(Kind.INTEGER, column.arrays[0] * 1000 + column.arrays[1] // 1_000_000, column.mask)
    return ConstantColumn(None, len(column))


def _zone_component(column: TemporalColumn, key: str) -> Column:
    """Extract a zone component, formatting each distinct zone only once."""
    assert column.zones is not None
    if key == "offsetSeconds":
        return TypedColumn(Kind.INTEGER, column.offsets(), column.mask)
    if key == "offsetMinutes":
        return TypedColumn(Kind.INTEGER, column.offsets() // 60, column.mask)
    texts = [
        name if name is not None and key == "timezone" else Time(0, offset).component("offset")
        for offset, name in column.zones.entries()
    ]
    items = [texts[code] for code in column.arrays[-1].tolist()]
    if column.mask is not None:
        for i in np.flatnonzero(column.mask).tolist():
            items[i] = None
    return ListColumn(items)
