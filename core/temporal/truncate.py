"""Truncation of temporal values to a unit, as in ``date.truncate('month', d, {day: 5})``."""

# Narrowing a Value to list or dict leaves its element type unknown, which strict mode would report at every use.
# pyright: reportUnknownVariableType=false, reportUnknownArgumentType=false, reportUnknownMemberType=false

from __future__ import annotations

from collections.abc import Callable
from typing import Final

from ..errors import ArgumentError, TypeMismatch
from ..values import Value
from . import build
from .calendar import DAY_NS, SECOND_NS, civil_from_days, days_from_civil, iso_week, weekday
from .datetimes import Date, DateTime, LocalDateTime, LocalTime, Time, Zone, at_zone, format_offset, ns_of, zone_of
from .parse import week_days
from .parts import canonical_keys

TIME_UNITS: Final = {
    "day": DAY_NS,
    "hour": 3600 * SECOND_NS,
    "minute": 60 * SECOND_NS,
    "second": SECOND_NS,
    "millisecond": 1_000_000,
    "microsecond": 1000,
}


def _truncated(days: int, unit: str) -> int | None:
    year, month, _ = civil_from_days(days)
    match unit:
        case "millennium":
            return days_from_civil(year // 1000 * 1000, 1, 1)
        case "century":
            return days_from_civil(year // 100 * 100, 1, 1)
        case "decade":
            return days_from_civil(year // 10 * 10, 1, 1)
        case "year":
            return days_from_civil(year, 1, 1)
        case "weekyear":
            return week_days(iso_week(days)[0], 1, 1)
        case "quarter":
            return days_from_civil(year, (month + 2) // 3 * 3 - 2, 1)
        case "month":
            return days_from_civil(year, month, 1)
        case "week":
            return days - weekday(days) + 1
        case _:
            return None


_MAKERS: Final[dict[str, Callable[[Value, DateTime], Value]]] = {
    "date": build.date,
    "localtime": build.localtime,
    "time": build.time,
    "localdatetime": build.localdatetime,
    "datetime": build.datetime,
}


def truncate(kind: str, unit: Value, value: Value, overrides: Value, now: DateTime) -> Value:
    """Evaluate ``<kind>.truncate(unit, value, overrides)``, where ``kind`` is a name such as ``date``."""
    if unit is None or value is None:
        return None
    if not isinstance(unit, str) or not isinstance(value, (Date, LocalTime, Time, LocalDateTime, DateTime)):
        raise TypeMismatch(f"{kind}.truncate() takes a unit and a temporal value.")
    unit = unit[:200]
    name = unit.lower()
    wants_date, wants_time = kind not in ("time", "localtime"), kind != "date"
    has_date = not isinstance(value, (LocalTime, Time))
    parts: dict[str, Value] = {}
    days = _truncated(value.days, name) if has_date else None  # pyright: ignore[reportAttributeAccessIssue]
    if days is not None:
        if not wants_date:
            raise ArgumentError(f"A time cannot be truncated to a {unit}.")
        ns = 0
    elif name in TIME_UNITS:
        if isinstance(value, Date) and name != "day":
            raise ArgumentError(f"A date cannot be truncated to a {unit}.")
        if kind == "date" and name != "day":
            raise ArgumentError(f"A date cannot be truncated to a {unit}.")
        days = value.days if has_date else 0  # pyright: ignore[reportAttributeAccessIssue]
        ns = ns_of(value)
        ns -= ns % TIME_UNITS[name]
    else:
        raise ArgumentError(f"Unknown unit `{unit[:200]}`.")
    if wants_date:
        if not has_date:
            raise TypeMismatch(f"{kind}.truncate() needs a value with a date.")
        parts["date"] = Date(days)
    if wants_time:
        parts["time"] = LocalTime(ns)
    zone = zone_of(value)
    if kind in ("time", "datetime") and zone is not None:
        parts["timezone"] = _zone_text(zone) if kind == "datetime" or isinstance(zone, int) else None
        if parts["timezone"] is None:
            parts["timezone"] = _zone_text(value.offset)  # pyright: ignore[reportAttributeAccessIssue]
    if overrides is not None:
        if not isinstance(overrides, dict):
            raise TypeMismatch("Overrides of a truncation are a map.")
        overrides = canonical_keys(overrides)
        parts.update(overrides)
        parts = _stack_fractions(parts, ns, overrides)
    result = _MAKERS[kind](parts, now)
    if isinstance(result, DateTime) and isinstance(value, DateTime) and result.zone:
        # In a daylight saving overlap, keep the offset of the original value.
        return at_zone(LocalDateTime(result.days, result.ns), result.zone, value.offset)
    return result


def _stack_fractions(parts: dict[str, Value], ns: int, overrides: dict[str, Value]) -> dict[str, Value]:
    """Preserve the truncated value's milliseconds and microseconds when only a smaller unit is overridden."""
    if "nanosecond" in overrides and "millisecond" not in overrides and "microsecond" not in overrides:
        rest = ns % SECOND_NS
        if rest:
            return {
                **parts,
                "millisecond": rest // 1_000_000,
                "microsecond": rest // 1000 % 1000,
            }
    if "microsecond" in overrides and "millisecond" not in overrides and ns % SECOND_NS:
        return {**parts, "millisecond": ns % SECOND_NS // 1_000_000}
    return parts


def _zone_text(zone: Zone) -> str:
    return format_offset(zone) if isinstance(zone, int) else zone
