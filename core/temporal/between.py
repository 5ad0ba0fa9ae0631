"""Differences between temporal values: ``duration.between``, ``inMonths``, ``inDays`` and ``inSeconds``."""

# Narrowing a Value to list or dict leaves its element type unknown, which strict mode would report at every use.
# pyright: reportUnknownVariableType=false, reportUnknownArgumentType=false, reportUnknownMemberType=false

from __future__ import annotations

from ..errors import TypeMismatch
from ..values import Value
from .calendar import DAY_NS, SECOND_NS, add_months, civil_from_days
from .datetimes import Date, DateTime, LocalDateTime, LocalTime, Time, at_instant, at_zone, days_of, ns_of, zone_of
from .duration import Duration


def _in_zone_of(value: Value, other: Value) -> Value:
    """Give a local value the zone of ``other``, and any missing date, if ``other`` is a datetime.

    Comparing the two clock readings instead would miss a change of the offset between them.
    """
    if not isinstance(other, DateTime) or not isinstance(value, (Date, LocalTime, LocalDateTime)):
        return value
    days = other.days if isinstance(value, LocalTime) else value.days
    return at_zone(LocalDateTime(days, ns_of(value)), other.zone or other.offset)


def _pair(a: Value, b: Value) -> tuple[int | None, int, int | None, int]:
    """Return the (days, ns) of both values in a common zone. Days are None if either value has no date."""
    kinds = (Date, LocalTime, Time, LocalDateTime, DateTime)
    if not isinstance(a, kinds) or not isinstance(b, kinds):
        raise TypeMismatch("A duration lies between two temporal values.")
    zone_a, zone_b = zone_of(a), zone_of(b)
    dated = not isinstance(a, (LocalTime, Time)) and not isinstance(b, (LocalTime, Time))
    if dated:
        days_a, ns_a, days_b, ns_b = days_of(a), ns_of(a), days_of(b), ns_of(b)
        if zone_a is not None and zone_b is not None:
            assert isinstance(a, DateTime) and isinstance(b, DateTime)
            days_b, ns_b = divmod(b.utc_ns() + a.offset * SECOND_NS, DAY_NS)
            if isinstance(zone_a, str):
                moved = at_instant(b.utc_ns(), zone_a)
                days_b, ns_b = moved.days, moved.ns
        return days_a, ns_a, days_b, ns_b
    ns_a, ns_b = ns_of(a), ns_of(b)
    if isinstance(a, (Time, DateTime)) and isinstance(b, (Time, DateTime)):
        return None, ns_a - a.offset * SECOND_NS, None, ns_b - b.offset * SECOND_NS
    return None, ns_a, None, ns_b


def _whole_months(days_a: int, ns_a: int, days_b: int, ns_b: int) -> int:
    """Count complete months. A month is complete once the starting day of month and time of day are reached."""
    if days_b > days_a and ns_b < ns_a:
        days_b -= 1
    elif days_b < days_a and ns_b > ns_a:
        days_b += 1
    year_a, month_a, day_a = civil_from_days(days_a)
    year_b, month_b, day_b = civil_from_days(days_b)
    months = (year_b - year_a) * 12 + month_b - month_a
    if months > 0 and day_b < day_a:
        return months - 1
    return months + 1 if months < 0 and day_b > day_a else months


def _truncated_division(value: int, by: int) -> int:
    return value // by if value >= 0 else -(-value // by)


def duration_between(a: Value, b: Value) -> Value:
    """Return the duration from ``a`` to ``b`` as whole months, whole days and the remaining time."""
    if a is None or b is None:
        return None
    a, b = _in_zone_of(a, b), _in_zone_of(b, a)
    days_a, ns_a, days_b, ns_b = _pair(a, b)
    if days_a is None or days_b is None:
        return Duration.of(0, 0, ns_b - ns_a)
    months = _whole_months(days_a, ns_a, days_b, ns_b)
    start = add_months(days_a, months)
    rest = (days_b - start) * DAY_NS + ns_b - ns_a
    days = _truncated_division(rest, DAY_NS)
    time_ns = rest - days * DAY_NS
    if isinstance(a, DateTime) and isinstance(b, DateTime) and a.zone:
        # The offset may change during the last partial day, so compute the remainder from the instants.
        reached = a.plus(Duration(months, days))
        time_ns = b.utc_ns() - reached.utc_ns()
    return Duration.of(months, days, time_ns)


def duration_in_months(a: Value, b: Value) -> Value:
    """Return the duration from ``a`` to ``b`` in whole months."""
    if a is None or b is None:
        return None
    a, b = _in_zone_of(a, b), _in_zone_of(b, a)
    days_a, ns_a, days_b, ns_b = _pair(a, b)
    if days_a is None or days_b is None:
        return Duration()
    return Duration(_whole_months(days_a, ns_a, days_b, ns_b))


def duration_in_days(a: Value, b: Value) -> Value:
    """Return the duration from ``a`` to ``b`` in whole days."""
    if a is None or b is None:
        return None
    a, b = _in_zone_of(a, b), _in_zone_of(b, a)
    days_a, ns_a, days_b, ns_b = _pair(a, b)
    if days_a is None or days_b is None:
        return Duration()
    return Duration(0, _truncated_division((days_b - days_a) * DAY_NS + ns_b - ns_a, DAY_NS))


def duration_in_seconds(a: Value, b: Value) -> Value:
    """Return the duration from ``a`` to ``b`` in seconds and nanoseconds."""
    if a is None or b is None:
        return None
    a, b = _in_zone_of(a, b), _in_zone_of(b, a)
    if isinstance(a, DateTime) and isinstance(b, DateTime):
        return Duration.of(0, 0, b.utc_ns() - a.utc_ns())
    days_a, ns_a, days_b, ns_b = _pair(a, b)
    whole = 0 if days_a is None or days_b is None else (days_b - days_a) * DAY_NS
    return Duration.of(0, 0, whole + ns_b - ns_a)
