"""Components, conversions, truncation and texts of dates and datetimes, as in ``core.temporal``."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Final

from memoradb.core.errors import ArgumentError
from memoradb.core.temporal import datetimes as temporal
from memoradb.core.temporal.calendar import SECOND_NS
from memoradb.core.temporal.parse import parse_zone
from memoradb.core.temporal.parts import canonical_name

from . import sql as s
from .functions import SAMPLES, applied, known, lowers
from .integers import Int
from .schema import SECOND_US
from .sql import Sql, refusal
from .terms import NULL, Term, constant, distributed, guarded, shared
from .times import (
    DATE,
    DATED,
    DAY_US,
    UTC,
    YEARS_MAX,
    ZONED,
    as_date,
    as_local,
    at_instant,
    at_zone,
    clock,
    date_at,
    field,
    first_of_month,
    local_at,
    named_parts,
    nanosecond_of_day,
    number,
    part,
    strict,
)

_I, _S = ("INTEGER",), ("STRING",)

# --- components


def _weekday(time: Term) -> Int:
    return (number(as_date(time)) + 3) % 7 + 1


def _thursday(time: Term) -> Term:
    """Return the Thursday of a date's week, whose year is that of the week."""
    return date_at(number(as_date(time)) - _weekday(time) + 4)


def _first_of_quarter(time: Term) -> Term:
    return first_of_month(field("year", time), field("quarter", time) * 3 - 2)


def _of_day(time: Term, unit_ns: int, cycle: int) -> Int:
    return nanosecond_of_day(time).truncated(unit_ns).rest(cycle)


def _zone_text(time: Term) -> Term:
    names = (name.sql for name in time.parts["zone"].alternatives())
    return Term("STRING", s.coalesce(*names, _offset_text(time)))


_COMPONENTS: Final[dict[str, Callable[[Term], Term]]] = {
    **{name: partial(field, name) for name in ("year", "quarter", "month", "day")},
    **dict.fromkeys(("dayOfWeek", "weekDay"), _weekday),
    **dict.fromkeys(("ordinalDay", "dayOfYear"), partial(field, "dayofyear")),
    "week": partial(field, "weekofyear"),
    "weekYear": lambda time: field("year", _thursday(time)),
    "dayOfQuarter": lambda time: number(as_date(time)) - number(_first_of_quarter(time)) + 1,
    "hour": lambda time: _of_day(time, 3600 * SECOND_NS, 24),
    "minute": lambda time: _of_day(time, 60 * SECOND_NS, 60),
    "second": lambda time: _of_day(time, SECOND_NS, 60),
    "millisecond": lambda time: _of_day(time, 1_000_000, 1000),
    "microsecond": lambda time: _of_day(time, 1000, 1_000_000),
    "nanosecond": lambda time: _of_day(time, 1, SECOND_NS),
    "timezone": _zone_text,
    "offset": lambda time: Term("STRING", _offset_text(time)),
    "offsetMinutes": lambda time: part(time, "offset") // 60,
    "offsetSeconds": lambda time: part(time, "offset"),
    "epochSeconds": lambda time: number(time) // SECOND_US,
    "epochMillis": lambda time: number(time) // 1000,
}


@lowers("property", DATED, _S)
@strict
def _component(time: Term, key: Term) -> Term:
    name = canonical_name(known(key, "A component"))
    return NULL if SAMPLES[time.kind].component(name) is None else _COMPONENTS[name](time)


# --- texts


def _formatted(pattern: str, *numbers: Int) -> Sql:
    return s.call("printf", pattern, *(value.sql for value in numbers))


def _offset_text(time: Term) -> Sql:
    offset = part(time, "offset")
    size = Int.of(s.call("abs", offset.sql))
    sign = s.case((offset.test("<", 0), "-"), otherwise="+")
    minutes = _formatted("%02d:%02d", size.truncated(3600), size.truncated(60).rest(60))
    seconds = s.case((size.rest(60).test("=", 0), ""), otherwise=_formatted(":%02d", size.rest(60)))
    return s.case((offset.test("=", 0), "Z"), otherwise=s.call("concat", sign, minutes, seconds))


def _date_text(time: Term) -> Sql:
    year = field("year", time)
    has_four_digits = s.all_of((year.test(">=", 0), year.test("<=", 9999)))
    year_text = s.case((has_four_digits, _formatted("%04d", year)), otherwise=_formatted("%+05d", year))
    return s.call("concat", year_text, _formatted("-%02d-%02d", field("month", time), field("day", time)))


def _time_text(time: Term) -> Sql:
    hour, minute, second, nanosecond = (
        Int.of(_COMPONENTS[name](time)) for name in ("hour", "minute", "second", "nanosecond")
    )
    text = _formatted("T%02d:%02d:%02d.%09d", hour, minute, second, nanosecond)
    return s.call("regexp_replace", text, r"[.]?0*\z", "")


@lowers("tostring,tostring of item,tostringornull", DATED)
@strict
def _text(time: Term) -> Term:
    pieces = [_date_text(time)]
    if time.kind != DATE:
        pieces.append(_time_text(time))
    if time.kind == ZONED:
        pieces.append(_offset_text(time))
        for name in time.parts["zone"].alternatives():
            pieces.append(s.case((name.present(), s.call("concat", "[", name.sql, "]")), otherwise=""))
    return Term("STRING", s.call("concat", *pieces))


lowers("+", _S, DATED)(lambda text, time: applied("+", text, _text(time)))
lowers("+", DATED, _S)(lambda time, text: applied("+", _text(time), text))

# --- conversion


def _as_zoned(time: Term) -> Term:
    return time if time.kind == ZONED else at_zone(time, UTC)


_CONVERSIONS: Final = {"date": as_date, "localdatetime": as_local, "datetime": _as_zoned}


@strict
def _from_epoch(count: Term, nanos: Term, zone: Term = UTC, *, unit_us: int = SECOND_US) -> Term:
    return at_instant(Int.of(count) * unit_us + Int.of(nanos) // 1000, Int.of(nanos) % 1000, zone)


lowers("datetime.fromepoch", _I, _I)(_from_epoch)
lowers("datetime.fromepochmillis", _I)(lambda count: _from_epoch(count, constant(0), unit_us=1000))


@strict
def _from_fields(*fields: Term) -> Term:
    """Return the date of a year, and perhaps a month, and perhaps a day."""
    year, month, day = map(Int.of, (*fields, 1, 1)[:3])
    first = first_of_month(year, month)
    bounds = (year.test(">", -YEARS_MAX), year.test("<", YEARS_MAX), month.test(">=", 1), month.test("<=", 12))
    last_day = s.case((s.all_of(bounds), s.call("day", s.call("last_day", first.sql))))
    exists = s.all_of((day.test(">=", 1), s.op(day.sql, "<=", s.coalesce(last_day, 0))))
    error = ArgumentError("There is no date with this year, month and day.")
    return guarded(date_at(number(first) + day - 1), s.negated(exists), error)


@strict
def _in_zone(time: Term, zone: Term) -> Term:
    if time.kind != ZONED:
        return at_zone(time, zone)
    return at_instant(number(time), part(time, "nanos"), zone)


def _zone(name: Term) -> Term:
    text = known(name, "A time zone")
    if not isinstance(text, str) or (zone := parse_zone(text)) is None:
        raise refusal("This time zone")
    return constant(temporal.at_instant(0, zone))


def _from_map(name: str, entries: Term) -> Term:
    """Lower the usual maps of ``date``, ``localdatetime`` and ``datetime``."""
    given = named_parts(entries)
    zone = _zone(given.pop("timezone")) if name == "datetime" and "timezone" in given else None
    keys = [key for key in ("year", "month", "day") if key in given] if "year" in given else list(given)

    def made(*values: Term) -> Term:
        kinds = {value.kind for value in values}
        match keys:
            case ["epochSeconds" | "epochMillis" as key] if name == "datetime" and kinds == {"INTEGER"}:
                unit_us = SECOND_US if key == "epochSeconds" else 1000
                return _from_epoch(values[0], constant(0), zone or UTC, unit_us=unit_us)
            case ["year"] | ["year", "month"] | ["year", "month", "day"] if kinds == {"INTEGER"}:
                time = _from_fields(*values)
            case ["date" | "datetime" as key] if kinds <= set(DATED):
                time = as_date(values[0]) if key == "date" else values[0]
            case _:
                raise refusal(f"`{name}` of this map")
        return _in_zone(time, zone) if zone else applied(name, time)

    if len(keys) < len(given):
        raise refusal(f"`{name}` of this map")
    return distributed(made, *(given[key] for key in keys))


# --- truncation


def _first_of_years(count: int, time: Term) -> Term:
    return first_of_month(field("year", time) // count * count)


def _monday(time: Term) -> Term:
    return date_at(number(as_date(time)) - _weekday(time) + 1)


def _first_of_week_year(time: Term) -> Term:
    return shared(_monday)(date_at(number(first_of_month(field("year", _thursday(time)))) + 3))


_DATE_UNITS: Final[dict[str, Callable[[Term], Term]]] = {
    "millennium": partial(_first_of_years, 1000),
    "century": partial(_first_of_years, 100),
    "decade": partial(_first_of_years, 10),
    "year": lambda time: first_of_month(field("year", time)),
    "weekyear": _first_of_week_year,
    "quarter": _first_of_quarter,
    "month": lambda time: first_of_month(field("year", time), field("month", time)),
    "week": _monday,
    "day": as_date,
}
_TIME_UNITS_US: Final = {
    "hour": DAY_US // 24,
    "minute": 60 * SECOND_US,
    "second": SECOND_US,
    "millisecond": 1000,
    "microsecond": 1,
}


@strict
def _truncated(unit: Term, time: Term, *, name: str) -> Term:
    unit_name = known(unit, "A unit").lower()
    if unit_name in _DATE_UNITS:
        start = _DATE_UNITS[unit_name](time)
    elif unit_name in _TIME_UNITS_US and name != "date" and time.kind != DATE:
        start = local_at(clock(time) - clock(time) % _TIME_UNITS_US[unit_name], Int.of(0))
    else:
        raise refusal(f"`{name}.truncate` of {time.kind} to this unit")
    if name == "datetime" and time.kind == ZONED:
        return at_zone(start, time, part(time, "offset"))
    return _CONVERSIONS[name](start)


for _name, _convert in _CONVERSIONS.items():
    lowers(_name, DATED)(strict(_convert))
    lowers(_name, ("MAP",))(partial(_from_map, _name))
    lowers(f"{_name}.truncate", _S, DATED)(partial(_truncated, name=_name))
