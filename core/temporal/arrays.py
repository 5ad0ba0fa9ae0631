"""Conversion, truncation, arithmetic and differences for temporal columns without nulls.

Each function mirrors a scalar one of ``temporal``, ``temporal_build``, ``temporal_truncate`` or ``temporal_between``,
and raises ``Declined`` for what it leaves to that one, which includes every error. Callers keep operands within
``DAYS_MAX``, so no step overflows 64 bits and no result leaves its type's range.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, Final

import numpy as np
from numpy.typing import NDArray

from ..columnar.columns import IntArray
from ..numeric.array_sets import is_in
from ..numeric.arrays import distinct
from .calendar import DAY_MAX, DAY_NS, DAY_SECONDS, SECOND_NS
from .columns import TemporalColumn, TemporalKind, datetimes_at, with_zones
from .components import civil_from_days, date_component, first_day
from .datetimes import Zone
from .duration_columns import DurationColumn
from .truncate import TIME_UNITS
from .zones import ZoneDictionary, instants_at_local

DAYS_MAX: Final = DAY_MAX // 8
"""The largest distance of an operand from 1970, and the longest field of a duration, in days."""
SECONDS_MAX: Final = DAYS_MAX * DAY_SECONDS

ROWS_PER_ZONE_DAY: Final = 2
"""The minimum rows for each distinct day of a named zone. Looking up a day's offsets costs up to two scalar rows."""
ROWS_PER_ZONE: Final = 32
"""The minimum rows for each named zone, which takes a pass of its own."""

DATED: Final = frozenset((TemporalKind.DATE, TemporalKind.LOCAL_DATETIME, TemporalKind.DATETIME))
_UNIT_YEARS: Final = {"millennium": 1000, "century": 100, "decade": 10, "year": 1}


class Declined(Exception):
    """The rows must be evaluated one by one."""


def within(numbers: IntArray, low: int, high: int) -> IntArray:
    """Return ``numbers``; decline unless all are from ``low`` to ``high``."""
    if int(numbers.min()) < low or int(numbers.max()) > high:
        raise Declined
    return numbers


# --- the calendar ------------------------------------------------------------


def date_days(year: IntArray, month: IntArray, day: IntArray) -> IntArray:
    """Convert calendar dates to days since 1970; decline if one does not exist."""
    within(year, -DAYS_MAX // 366, DAYS_MAX // 366)
    days = first_day(year, within(month, 1, 12)) + within(day, 1, 31) - 1
    if (days >= first_day(year, month + 1)).any():
        raise Declined
    return days


def clock_ns(hour: IntArray, minute: IntArray, second: IntArray) -> IntArray:
    """Convert times of day to nanoseconds since midnight; decline if one does not exist."""
    return (within(hour, 0, 23) * 3600 + within(minute, 0, 59) * 60 + within(second, 0, 59)) * SECOND_NS


def _add_months(days: IntArray, months: IntArray) -> IntArray:
    if not months.any():
        return days
    year, month, day = civil_from_days(days)
    year, earlier_months = np.divmod(year * 12 + month - 1 + months, 12)
    return np.minimum(first_day(year, earlier_months + 1) + day, first_day(year, earlier_months + 2)) - 1


def _whole_days(days: IntArray, ns: IntArray) -> IntArray:
    """Round ``days`` plus ``ns``, which is less than a day in either direction, towards zero."""
    return days - ((days > 0) & (ns < 0)) + ((days < 0) & (ns > 0))


def _ns_of(column: TemporalColumn) -> IntArray:
    return np.zeros(len(column), np.int64) if column.kind == TemporalKind.DATE else column.local_ns()


def local_datetimes(days: IntArray, ns: IntArray) -> TemporalColumn:
    """Build local datetimes from days and the nanoseconds after their midnight, which may exceed a day."""
    seconds = ns // SECOND_NS
    fractions = (ns - seconds * SECOND_NS).astype(np.int32)
    return TemporalColumn(TemporalKind.LOCAL_DATETIME, (days * DAY_SECONDS + seconds, fractions))


# --- zones -------------------------------------------------------------------


def fixed_zones(offsets: IntArray) -> tuple[NDArray[np.int32], ZoneDictionary]:
    """Encode UTC offsets in seconds as zone codes with their dictionary."""
    zones = ZoneDictionary()
    used = distinct(offsets)
    codes = np.array([zones.intern(offset, None) for offset in used.tolist()], np.int32)
    return codes.take(np.searchsorted(used, offsets)), zones


def _times(ns: IntArray, offsets: IntArray) -> TemporalColumn:
    codes, zones = fixed_zones(offsets)
    return TemporalColumn(TemporalKind.TIME, (ns - offsets * SECOND_NS, codes), zones)


def _named_zones(column: TemporalColumn, seconds: IntArray) -> Iterator[tuple[str, IntArray]]:
    """Yield each named zone with its rows; decline if looking them up at ``seconds`` does not pay."""
    assert column.zones is not None
    entries, codes = column.zones.entries(), column.arrays[-1]
    by_name: dict[str, list[int]] = {}
    for code in np.flatnonzero(np.bincount(codes)).tolist():
        if name := entries[code][1]:
            by_name.setdefault(name, []).append(code)
    if len(by_name) * ROWS_PER_ZONE > len(column):
        raise Declined
    rows_by_name = {name: np.flatnonzero(is_in(codes, own)) for name, own in by_name.items()}
    days = sum(len(distinct(seconds.take(rows) // DAY_SECONDS)) for rows in rows_by_name.values())
    if days * ROWS_PER_ZONE_DAY > len(column):
        raise Declined
    yield from rows_by_name.items()


def _at_instants(seconds: IntArray, fractions: NDArray[Any], zoned: TemporalColumn) -> TemporalColumn:
    """Build datetimes from UTC instants, each in the zone of the same row of ``zoned``."""
    assert zoned.zones is not None
    zones = ZoneDictionary(zoned.zones.entries())  # a copy, because storage may own the original
    codes, fractions = zoned.arrays[-1].copy(), fractions.astype(np.int32)
    for name, rows in _named_zones(zoned, seconds):
        codes[rows] = with_zones(datetimes_at(seconds.take(rows), fractions.take(rows), name), zones)[-1]
    return TemporalColumn(TemporalKind.DATETIME, (seconds, fractions, codes), zones)


def _instants(local: IntArray, zoned: TemporalColumn, prefers_offset: bool) -> IntArray:
    """Resolve local seconds in the zones of ``zoned``, whose offsets may decide an hour that occurs twice."""
    offsets = zoned.offsets()
    seconds = local - offsets
    for name, rows in _named_zones(zoned, local):
        seconds[rows] = instants_at_local(name, local.take(rows), offsets.take(rows) if prefers_offset else None)
    return seconds


def in_zone(column: TemporalColumn, zone: Zone) -> TemporalColumn:
    """Move datetimes to ``zone``, or resolve local datetimes in it."""
    seconds, fractions = column.arrays[:2]
    zones = ZoneDictionary([(zone, None) if isinstance(zone, int) else (0, zone)])
    zoned = TemporalColumn(TemporalKind.DATETIME, (seconds, fractions, np.zeros(len(column), np.int32)), zones)
    if column.kind == TemporalKind.LOCAL_DATETIME:
        seconds = _instants(seconds, zoned, prefers_offset=False)
    return _at_instants(seconds, fractions, zoned)


# --- conversion and truncation -----------------------------------------------


def converted(kind: TemporalKind, column: TemporalColumn) -> TemporalColumn:
    """Evaluate ``date(value)``, or the constructor of another kind, for temporal values."""
    if kind == column.kind:
        return column
    if kind not in DATED:
        if column.kind == TemporalKind.DATE:
            raise Declined
        return _of_day(kind, column.local_ns(), column)
    if column.kind not in DATED:
        raise Declined
    if kind == TemporalKind.DATE:
        return TemporalColumn(kind, (column.local_days(),))
    local = local_datetimes(column.local_days(), _ns_of(column))
    return local if kind == TemporalKind.LOCAL_DATETIME else in_zone(local, 0)


def _of_day(kind: TemporalKind, ns: IntArray, source: TemporalColumn) -> TemporalColumn:
    """Build local times, or times with the offsets of ``source``."""
    return TemporalColumn(kind, (ns,)) if kind == TemporalKind.LOCAL_TIME else _times(ns, source.offsets())


def _truncated_days(days: IntArray, unit: str) -> IntArray:
    if unit in _UNIT_YEARS:
        year = civil_from_days(days)[0] // _UNIT_YEARS[unit] * _UNIT_YEARS[unit]
        return first_day(year, np.ones_like(year))
    match unit:
        case "weekyear":
            return _truncated_days(days, "week") - (date_component(days, "week") - 1) * 7
        case "quarter":
            return days - date_component(days, "dayOfQuarter") + 1
        case "month":
            return days - date_component(days, "day") + 1
        case "week":
            return days - date_component(days, "dayOfWeek") + 1
        case _:
            raise Declined


def truncated(kind: TemporalKind, unit: str, column: TemporalColumn) -> TemporalColumn:
    """Evaluate ``<kind>.truncate(unit, value)`` for a unit in lower case."""
    ns = np.zeros(len(column), np.int64)
    if unit in TIME_UNITS and unit != "day":
        if TemporalKind.DATE in (kind, column.kind):
            raise Declined
        ns = column.local_ns() // TIME_UNITS[unit] * TIME_UNITS[unit]
    if kind not in DATED and unit in TIME_UNITS:
        return _of_day(kind, ns, column)
    if kind not in DATED or column.kind not in DATED:
        raise Declined
    days = column.local_days() if unit in TIME_UNITS else _truncated_days(column.local_days(), unit)
    if kind == TemporalKind.DATE:
        return TemporalColumn(kind, (days,))
    local = local_datetimes(days, ns)
    if kind == column.kind == TemporalKind.DATETIME:
        return _at_instants(_instants(local.arrays[0], column, prefers_offset=True), local.arrays[1], column)
    return converted(kind, local)


# --- arithmetic --------------------------------------------------------------


def plus(column: TemporalColumn, durations: DurationColumn) -> TemporalColumn:
    """Add durations: months and days on the local calendar, then the time part as elapsed time."""
    months, days, seconds, ns = durations.fields
    if column.kind not in DATED:
        return _of_day(column.kind, (column.local_ns() + seconds % DAY_SECONDS * SECOND_NS + ns) % DAY_NS, column)
    start = column.local_days()
    end = _add_months(start, months) + days
    if column.kind == TemporalKind.DATE:
        more_days, rest = np.divmod(seconds, DAY_SECONDS)
        return TemporalColumn(column.kind, (end + _whole_days(more_days, rest * SECOND_NS + ns),))
    reached = column.arrays[0] + (end - start) * DAY_SECONDS
    is_moved = (months != 0) | (days != 0)
    if column.kind == TemporalKind.DATETIME and is_moved.any():
        reached = np.where(is_moved, _instants(reached + column.offsets(), column, prefers_offset=True), reached)
    fractions = column.arrays[1] + ns
    carry = fractions // SECOND_NS
    reached, fractions = reached + seconds + carry, fractions - carry * SECOND_NS
    if column.kind == TemporalKind.DATETIME:
        return _at_instants(reached, fractions, column)
    return TemporalColumn(column.kind, (reached, fractions.astype(np.int32)))


# --- differences -------------------------------------------------------------


def _in_zone_of(column: TemporalColumn, other: TemporalColumn) -> TemporalColumn:
    """Give local values the zones of ``other``, and any missing dates, if ``other`` holds datetimes."""
    if other.kind != TemporalKind.DATETIME or column.kind in (TemporalKind.TIME, TemporalKind.DATETIME):
        return column
    dated = column if column.kind in DATED else other
    seconds, fractions = local_datetimes(dated.local_days(), _ns_of(column)).arrays
    return _at_instants(_instants(seconds, other, prefers_offset=False), fractions, other)


def _pair(a: TemporalColumn, b: TemporalColumn) -> tuple[IntArray, IntArray, IntArray]:
    """Return both dates in a common zone, or zeros if a kind has none, and the difference of the times of day."""
    are_zoned = a.zones is not None and b.zones is not None
    if a.kind in DATED and b.kind in DATED:
        if are_zoned:
            b = _at_instants(b.arrays[0], b.arrays[1], a)
        return a.local_days(), b.local_days(), _ns_of(b) - _ns_of(a)
    ns = _ns_of(b) - _ns_of(a)
    if are_zoned:
        ns -= (b.offsets() - a.offsets()) * SECOND_NS
    return np.zeros_like(ns), np.zeros_like(ns), ns


def _whole_months(start: IntArray, end: IntArray, ns: IntArray) -> IntArray:
    year_a, month_a, day_a = civil_from_days(start)
    year_b, month_b, day_b = civil_from_days(start + _whole_days(end - start, ns))
    months = (year_b - year_a) * 12 + month_b - month_a
    return months - ((months > 0) & (day_b < day_a)) + ((months < 0) & (day_b > day_a))


def between(a: TemporalColumn, b: TemporalColumn) -> DurationColumn:
    """Evaluate ``duration.between``."""
    a, b = _in_zone_of(a, b), _in_zone_of(b, a)
    start, end, ns = _pair(a, b)
    months = _whole_months(start, end, ns)
    rest = end - _add_months(start, months)
    days = _whole_days(rest, ns)
    if a.kind == b.kind == TemporalKind.DATETIME:
        # The offset may change during the last partial day, so compute the remainder from the instants.
        reached = plus(a, DurationColumn.of(months, days, 0, 0))
        return DurationColumn.of(months, days, b.arrays[0] - reached.arrays[0], b.arrays[1] - reached.arrays[1])
    return DurationColumn.of(months, days, (rest - days) * DAY_SECONDS, ns)


def in_months(a: TemporalColumn, b: TemporalColumn) -> DurationColumn:
    """Evaluate ``duration.inMonths``."""
    a, b = _in_zone_of(a, b), _in_zone_of(b, a)
    return DurationColumn.of(_whole_months(*_pair(a, b)), 0, 0, 0)


def in_days(a: TemporalColumn, b: TemporalColumn) -> DurationColumn:
    """Evaluate ``duration.inDays``."""
    a, b = _in_zone_of(a, b), _in_zone_of(b, a)
    start, end, ns = _pair(a, b)
    return DurationColumn.of(0, _whole_days(end - start, ns), 0, 0)


def in_seconds(a: TemporalColumn, b: TemporalColumn) -> DurationColumn:
    """Evaluate ``duration.inSeconds``."""
    a, b = _in_zone_of(a, b), _in_zone_of(b, a)
    if a.kind == b.kind == TemporalKind.DATETIME:
        return DurationColumn.of(0, 0, b.arrays[0] - a.arrays[0], b.arrays[1] - a.arrays[1])
    start, end, ns = _pair(a, b)
    return DurationColumn.of(0, 0, (end - start) * DAY_SECONDS, ns)
