"""Date, time and duration functions. The current time is fixed per statement, except in the realtime variants."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from memoradb.core.errors import ArgumentError, TypeMismatch
from memoradb.core.scalars.coercion import to_string
from memoradb.core.semantics import type_name
from memoradb.core.temporal import between, build
from memoradb.core.temporal.datetimes import (
    Date,
    DateTime,
    Duration,
    LocalDateTime,
    LocalTime,
    Time,
    at_instant,
    at_zone,
)
from memoradb.core.temporal.parse import parse_zone
from memoradb.core.temporal.truncate import truncate as truncated
from memoradb.core.values import Value

from ..types import Type
from .registry import function
from .text import string

_RESULTS = {
    "date": Type.DATE,
    "localtime": Type.LOCAL_TIME,
    "time": Type.TIME,
    "localdatetime": Type.LOCAL_DATETIME,
    "datetime": Type.DATETIME,
}
_MAKERS: dict[str, Callable[[Value, DateTime], Value]] = {
    "date": build.date,
    "localtime": build.localtime,
    "time": build.time,
    "localdatetime": build.localdatetime,
    "datetime": build.datetime,
}
_GQL_NAMES = {
    "date": (),
    "localtime": ("local_time",),
    "time": ("zoned_time",),
    "localdatetime": ("local_datetime",),
    "datetime": ("zoned_datetime",),
}
_SOURCE = Type.STRING | Type.MAP | Type.TEMPORAL


def _now(context: Any) -> DateTime:
    return at_instant(context.now_ns, 0)


def _read(kind: str, text: Value, pattern: Value) -> Value:
    """Read a text by a pattern, which must give a day unless ``kind`` is a time of day."""
    from .date_patterns import local_time, read  # few statements need it

    parts = read(string(text, kind), string(pattern, kind), is_strict=True)
    needed = {"hour"} if kind in ("time", "localtime") else {"year", "weekYear"}
    if needed.isdisjoint(parts):
        raise ArgumentError(f"The pattern of {kind}() lacks the {min(needed, key=len)}.")
    return at_zone(local_time(parts), parts.get("timezone", 0))


def _declare(kind: str) -> None:
    make, result = _MAKERS[kind], _RESULTS[kind]

    def construct(context: Any, *arguments: Value) -> Value:
        now = _now(context)
        if len(arguments) == 2:
            return make(_read(kind, *arguments), now)
        return make(arguments[0] if arguments else now, now)

    construct.__doc__ = f"A {kind} from a string and its optional pattern, a map or a temporal value; by default now."
    function(kind, (_SOURCE, Type.STRING), result, required=0, needs_context=True, aliases=_GQL_NAMES[kind])(construct)

    def clock(instant: Callable[[Any], int], name: str, volatile: bool) -> None:
        def current(context: Any, *arguments: Value) -> Value:
            zone = parse_zone(arguments[0]) if arguments and isinstance(arguments[0], str) else 0
            moment = at_instant(instant(context), 0 if zone is None else zone)
            return make(moment, moment)

        current.__doc__ = f"The current {kind} on the {name} clock, in the given time zone or UTC."
        function(f"{kind}.{name}", (Type.STRING,), result, required=0, needs_context=True, volatile=volatile)(current)

    clock(lambda context: context.now_ns, "statement", False)
    clock(lambda context: context.now_ns, "transaction", False)
    clock(lambda context: context.clock.now_ns(), "realtime", True)

    def truncate(context: Any, unit: Value, value: Value = None, overrides: Value = None) -> Value:
        now = _now(context)
        return truncated(kind, unit, now if value is None else value, overrides, now)

    truncate.__doc__ = f"A {kind} truncated to a unit; an optional map then overrides components."
    function(f"{kind}.truncate", (Type.STRING, Type.TEMPORAL, Type.MAP), result, required=1, needs_context=True)(
        truncate
    )


for _kind in _MAKERS:
    _declare(_kind)


@function("duration", (Type.STRING | Type.MAP | Type.DURATION,), Type.DURATION)
def _duration(x: Value) -> Value:
    """A duration, from a string or a map."""
    return build.duration(x)


for _name, _compute, _text in (
    ("duration.between", between.duration_between, "The duration between two values, in months, days and time."),
    ("duration.inMonths", between.duration_in_months, "The duration between two values, in whole months."),
    ("duration.inDays", between.duration_in_days, "The duration between two values, in whole days."),
    ("duration.inSeconds", between.duration_in_seconds, "The duration between two values, in seconds."),
):

    def _declare_between(name: str, compute: Callable[[Value, Value], Value], text: str) -> None:
        def evaluate(a: Value, b: Value) -> Value:
            return compute(a, b)

        evaluate.__doc__ = text
        aliases = ("duration_between",) if name == "duration.between" else ()
        function(name, (Type.TEMPORAL, Type.TEMPORAL), Type.DURATION, aliases=aliases)(evaluate)

    _declare_between(_name, _compute, _text)


@function("datetime.fromepoch", (Type.INTEGER, Type.INTEGER), Type.DATETIME)
def _from_epoch(seconds: Value, nanoseconds: Value) -> Value:
    """The datetime at the given seconds and nanoseconds since the Unix epoch."""
    return build.datetime_from_epoch(seconds, nanoseconds)


@function("datetime.fromepochmillis", (Type.INTEGER,), Type.DATETIME)
def _from_epoch_millis(milliseconds: Value) -> Value:
    """The datetime at the given milliseconds since the Unix epoch."""
    return build.datetime_from_epoch_millis(milliseconds)


@function("format", (Type.TEMPORAL | Type.DURATION, Type.STRING), Type.STRING, required=1)
def _format(value: Value, pattern: Value = None) -> Value:
    """A temporal value or a duration as text, by a pattern such as `dd/MM/yyyy`, or else in ISO 8601."""
    from .date_patterns import write  # few statements need it

    if not isinstance(value, (Date, DateTime, Duration, LocalDateTime, LocalTime, Time)):
        raise TypeMismatch(f"format() takes a temporal value or a duration, not {type_name(value)}.")
    return to_string(value) if pattern is None else write(value, string(pattern, "format"))


@function("timestamp", (), Type.INTEGER, needs_context=True)
def _timestamp(context: Any) -> Value:
    """The current time in milliseconds since the Unix epoch."""
    return context.now_ns // 1_000_000
