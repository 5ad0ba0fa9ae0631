"""``apoc.date.*``, for times as numbers since 1970, and ``apoc.temporal.*``. The default zone is UTC."""

from __future__ import annotations

from contextlib import suppress
from typing import Final

from memoradb.core.errors import ArgumentError
from memoradb.core.scalars.arithmetic import checked
from memoradb.core.temporal.datetimes import (
    Date,
    DateTime,
    Duration,
    LocalDateTime,
    LocalTime,
    Time,
    at_instant,
    format_offset,
)
from memoradb.core.temporal.parse import parse_datetime
from memoradb.core.values import Value

from ..functions.date_patterns import local_time, parse, read, write, zone_named
from .declare import Map, choice, function
from .text import java_text

_PATTERN: Final = "yyyy-MM-dd HH:mm:ss"
_ISO: Final = "yyyy-MM-dd'T'HH:mm:ss.SSSXXX"
_YEAR_MS: Final = 365 * 86_400_000
_UNITS: Final = {
    word: (component, ns)
    for component, ns, words in (
        ("millisecond", 10**6, "ms milli millis milliseconds"),
        ("second", 10**9, "s second seconds"),
        ("minute", 60 * 10**9, "m minute minutes"),
        ("hour", 3600 * 10**9, "h hour hours"),
        ("day", 86_400 * 10**9, "d day days"),
    )
    for word in words.split()
}
_FIELDS: Final = {word: component for word, (component, _) in _UNITS.items()} | {
    word: name for name in ("month", "year") for word in (name, f"{name}s")
}
_FIELDS.update(dict.fromkeys(("w", "weekday", "weekdays"), "dayOfWeek"))


def _ns(amount: int, unit: str) -> int:
    return amount * choice(unit, _UNITS, "unit of time")[1]


def _amount(ns: int, unit: str) -> int:
    """Convert nanoseconds, rounding towards zero."""
    return checked(abs(ns) // _ns(1, unit) * (1 if ns >= 0 else -1))


def _since_1970(moment: DateTime, unit: str = "ms") -> int:
    return _amount(moment.component("epochSeconds") * 10**9 + moment.component("nanosecond"), unit)


@function("date.format(INTEGER, STRING, STRING?, STRING?) STRING")
def _format(time: int, unit: str = "ms", pattern: str | None = None, zone: str | None = None) -> str:
    """A time as text, given its unit, a pattern and a zone."""
    return write(at_instant(_ns(time, unit), zone_named(zone or "")), pattern or _PATTERN)


function(
    "date.parse(STRING, STRING, STRING?, STRING?) INTEGER",
    "The time of a text, given a unit, a pattern and a zone.",
    lambda x, unit="ms", pattern=None, zone=None: (
        _since_1970(parse(x, pattern or _PATTERN, zone or ""), unit) if x.strip() else None
    ),
)
function("date.toISO8601(INTEGER, STRING) STRING", "A time in ISO 8601.", lambda x, unit="ms": _format(x, unit, _ISO))
function("date.fromISO8601(STRING) INTEGER", "The milliseconds of a text.", lambda x: _since_1970(parse_datetime(x, 0)))
function(
    "date.convert(INTEGER, STRING, STRING) INTEGER", "A time in another unit.", lambda x, a, b: _amount(_ns(x, a), b)
)
function(
    "date.add(INTEGER, STRING, INTEGER, STRING) INTEGER",
    "A time plus an amount of another unit.",
    lambda time, unit, more, its_unit: checked(time + _amount(_ns(more, its_unit), unit)),
)
function(
    "date.field(INTEGER, STRING, STRING) INTEGER",
    "One component of a time in milliseconds, in a zone.",
    lambda x, unit="d", zone="UTC": at_instant(x * 10**6, zone_named(zone)).component(choice(unit, _FIELDS, "field")),
)
function(
    "date.currentTimestamp() INTEGER", "The time in milliseconds.", lambda context: context.clock.now_ns() // 10**6
)
function("date.systemTimezone() STRING", "The default zone, which is UTC.", lambda: "UTC")
function(
    "temporal.toZonedTemporal(STRING, STRING, STRING) DATETIME",
    "The datetime of a text, given a pattern and a zone.",
    lambda x, pattern=_PATTERN, zone="UTC": at_instant(
        _since_1970(parse(x, pattern or _PATTERN, zone)) * 10**6, zone_named(zone)
    ),
)


@function("date.convertFormat(STRING, STRING, STRING) STRING")
def _convert_format(text: str, old: str, new: str = "yyyy-MM-dd") -> str | None:
    """A text in another pattern."""
    if not text:
        return None
    parts = read(text, old)
    if "timezone" not in parts:
        with suppress(ArgumentError):  # only a pattern that needs a zone gets the default one
            return write(local_time(parts), new)
    return write(parse(text, old), new)


@function("date.toYears(ANY, STRING) FLOAT")
def _to_years(value: Value, pattern: str = _PATTERN) -> float:
    """Milliseconds as years of 365 days, or a text as 1970 plus such years."""
    if type(value) in (int, float):
        return value / _YEAR_MS
    return 1970 + _since_1970(parse(java_text(value), pattern or _PATTERN)) / _YEAR_MS


@function("date.fields(STRING?, STRING) MAP")
def _fields(text: str | None, pattern: str = _PATTERN) -> Map:
    """The components that a text gives."""
    parts = read(text, pattern or _PATTERN) if text else {}
    found = {f"{name}s": parts[name] for name in ("year", "month", "day", "hour", "minute", "second") if name in parts}
    if {"year", "month", "day"} <= parts.keys():
        found["weekdays"] = local_time(parts).component("dayOfWeek")
    elif "dayOfWeek" in parts:
        found["weekdays"] = parts["dayOfWeek"]
    zone: Value = parts.get("timezone") or "UTC"
    return found | {"zoneid": zone if isinstance(zone, str) else format_offset(zone)} if text else {}


@function("temporal.format|temporal.formatDuration(ANY, STRING) STRING")
def _format_temporal(value: Value, pattern: str = "yyyy-MM-dd") -> str:
    """A temporal value or a duration as text, by a pattern or the name of a format. Other values give their text."""
    if not isinstance(value, (Date, DateTime, Duration, LocalDateTime, LocalTime, Time)):
        return java_text(value)
    return write(value, pattern)
