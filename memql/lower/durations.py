"""Durations: their arithmetic, and that with dates and datetimes, as in ``core.temporal``."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Final

from msgspec import UNSET

from memoradb.core.errors import ArithmeticOverflow
from memoradb.core.temporal.calendar import DAY_SECONDS, SECOND_NS
from memoradb.core.temporal.duration_columns import WHOLE_REMAINDERS
from memoradb.core.temporal.parts import canonical_name

from . import sql as s
from .functions import known, lowers
from .integers import Int
from .schema import MONTH_SECONDS, SECOND_US
from .sql import refusal
from .terms import NULL, Term, constant, distributed, guarded, shared, time_of
from .times import (
    DATE,
    DATED,
    DAY_US,
    DURATION,
    LOCAL,
    YEARS_MAX,
    ZONED,
    as_date,
    as_local,
    at_instant,
    at_zone,
    clock,
    date_at,
    duration_of,
    field,
    instant_of,
    local_at,
    named_parts,
    nanosecond_of_day,
    number,
    part,
    strict,
)

_D, _I = (DURATION,), ("INTEGER",)
_ZERO: Final = Int.of(0)

_UNITS: Final = {
    **{"years": ("months", 12), "quarters": ("months", 3), "months": ("months", 1)},
    **{"weeks": ("days", 7), "days": ("days", 1)},
    **{"hours": ("seconds", 3600), "minutes": ("seconds", 60), "seconds": ("seconds", 1)},
}
"""For each unit, the part of a duration that counts it, and its size there."""

_PER_SECOND: Final = {"milliseconds": 1000, "microseconds": 1_000_000, "nanoseconds": SECOND_NS}


def _parts(duration: Term) -> dict[str, Int]:
    """Return the arguments of ``duration_of``, in their order."""
    months, days, nanos = (part(duration, name) for name in ("months", "days", "nanos"))
    return {"months": months, "days": days, "seconds": number(duration), "nanos": nanos}


def _in_unit(duration: Term, unit: str) -> Int:
    name, size = _UNITS[unit]
    return _parts(duration)[name].truncated(size)


@lowers("property", _D, ("STRING",))
@strict
def _component(duration: Term, key: Term) -> Term:
    name = canonical_name(known(key, "A component"))
    if name in _UNITS:
        return _in_unit(duration, name)
    if name in WHOLE_REMAINDERS:
        unit, cycle = WHOLE_REMAINDERS[name]
        return _in_unit(duration, unit).rest(cycle)
    if (per_second := _PER_SECOND.get(name.removesuffix("OfSecond"))) is None:
        return NULL
    fraction = part(duration, "nanos").truncated(SECOND_NS // per_second)
    return fraction if name.endswith("OfSecond") else number(duration) * per_second + fraction


@lowers("duration", ("MAP",))
def _from_map(entries: Term) -> Term:
    units = list(named_parts(entries))

    @strict
    def made(*counts: Term) -> Term:
        parts: dict[str, Int] = dict.fromkeys(("months", "days", "seconds", "nanos"), _ZERO)
        for unit, count in zip(units, counts, strict=True):
            if count.kind != "INTEGER" or (unit not in _UNITS and unit not in _PER_SECOND):
                raise refusal(f"A duration with {count.kind} `{unit}`")
            if unit in _UNITS:
                name, size = _UNITS[unit]
                parts[name] += Int.of(count) * size
            else:
                parts["seconds"] += Int.of(count) // _PER_SECOND[unit]
                parts["nanos"] += Int.of(count) % _PER_SECOND[unit] * (SECOND_NS // _PER_SECOND[unit])
        return duration_of(*parts.values())

    return distributed(made, *entries.parts.values())


# --- among durations


@lowers("+", _D, _D)
@strict
def _sum(a: Term, b: Term) -> Term:
    return duration_of(*(x + y for x, y in zip(_parts(a).values(), _parts(b).values(), strict=True)))


@lowers("*", _D, _I)
@strict
def _multiple(duration: Term, factor: Term) -> Term:
    return duration_of(*(value * Int.of(factor) for value in _parts(duration).values()))


@lowers("unary -", _D)
def _negated(duration: Term) -> Term:
    return _multiple(duration, constant(-1)) if duration.value is UNSET else constant(duration.value.negated())


@strict
def _share(duration: Term, count: Term) -> Term:
    """Divide by a positive integer. What is left of the months becomes days, and what is left of the days time."""
    parts, divisor = _parts(duration), Int.of(count)
    seconds_of_days = parts["days"] * DAY_SECONDS + parts["months"].rest(divisor) * MONTH_SECONDS
    seconds = parts["seconds"] + seconds_of_days.rest(divisor * DAY_SECONDS)
    nanos = seconds % divisor * SECOND_NS + parts["nanos"]
    towards_zero = Int.choice((seconds.test("<", 0), divisor - 1), otherwise=0)
    months, days = parts["months"].truncated(divisor), seconds_of_days.truncated(divisor * DAY_SECONDS)
    return duration_of(months, days, seconds // divisor, (nanos + towards_zero).truncated(divisor))


@lowers("/", _D, _I)
def _quotient(duration: Term, divisor: Term) -> Term:
    count = known(divisor, "A duration's divisor")
    if count == 0:
        raise refusal("A division of a duration by zero")
    return _share(duration if count > 0 else _negated(duration), constant(abs(count)))


def summed(durations: Term, is_mean: bool) -> Term:
    """Return the sum or mean of a group's durations, or null if it has none."""
    durations = durations.mapped(lambda leaf: leaf.sql)  # even a constant is absent from a group without rows
    sums = (_ZERO if value.is_zero else Int.of(s.call("sum", value.sql)) for value in _parts(durations).values())
    count = Int.of(s.call("nullif", s.call("count", durations.sql), 0))
    total = duration_of(*sums)
    return _share(total, count) if is_mean else total


lowers("duration,unary +", _D)(lambda duration: duration)
lowers("*", _I, _D)(lambda factor, duration: _multiple(duration, factor))
lowers("-", _D, _D)(lambda a, b: _sum(a, _negated(b)))

# --- a time and a duration


def _whole_days(duration: Term) -> Int:
    """Return the days in a duration's time part, rounded towards zero."""
    seconds, nanos = number(duration), part(duration, "nanos")
    if not nanos.is_zero:
        seconds += Int.choice((s.all_of((seconds.test("<", 0), nanos.test(">", 0))), 1), otherwise=0)
    return seconds.truncated(DAY_SECONDS)


def _in_reach(duration: Term) -> Term:
    """Return a duration that does not lead beyond the engines' calendars, where they might wrap around."""
    limits = {"months": 12 * YEARS_MAX, "days": 366 * YEARS_MAX, "seconds": 366 * YEARS_MAX * DAY_SECONDS}
    parts, too_long = _parts(duration), []
    for name, limit in limits.items():
        if parts[name].value is UNSET:
            too_long.append(s.op(s.call("abs", parts[name].sql), ">", limit))
        elif abs(parts[name].value) > limit:
            raise refusal(f"Adding more than {YEARS_MAX:,} years")
    error = ArithmeticOverflow(f"On tables, a time cannot move by more than {YEARS_MAX:,} years.")
    return guarded(duration, s.any_of(too_long), error) if too_long else duration


def _days_moved(time: Term, duration: Term) -> Int:
    """Return the number of days by which a duration's months and days move a date."""
    months, date = part(duration, "months"), as_date(time)
    if months.is_zero:
        return part(duration, "days")
    later = time_of(DATE, s.call("add_months", date.sql, s.cast(months.sql, "INT")))
    return number(later) - number(date) + part(duration, "days")


@shared
def _moved(time: Term, duration: Term) -> Term:
    days = _days_moved(time, duration)
    if time.kind == DATE:
        return date_at(number(time) + days + _whole_days(duration))
    nanos = part(time, "nanos") + part(duration, "nanos")
    elapsed = number(duration) * SECOND_US + nanos.truncated(1000)
    if time.kind == LOCAL:
        return local_at(clock(time) + days * DAY_US + elapsed, nanos.rest(1000))
    start = number(time)
    if not days.is_zero:
        start = Int.of(instant_of(clock(time) + days * DAY_US, time, part(time, "offset")))
    return at_instant(start + elapsed, nanos.rest(1000), time)


@lowers("+", DATED, _D)
@strict
def _plus(time: Term, duration: Term) -> Term:
    return _moved(time, _in_reach(duration))


lowers("+", _D, DATED)(lambda duration, time: _plus(time, duration))
lowers("-", DATED, _D)(lambda time, duration: _plus(time, _negated(duration)))

# --- between two times


@shared
def _elapsed(a: Term, b: Term) -> Term:
    """Return the time between two local datetimes, or between two zoned ones."""
    micros = number(b) - number(a)
    nanos = micros.rest(SECOND_US) * 1000 + part(b, "nanos") - part(a, "nanos")
    return duration_of(_ZERO, _ZERO, micros.truncated(SECOND_US), nanos)


def _on_one_clock(a: Term, b: Term) -> tuple[Term, Term]:
    """Return two times as local datetimes, in the zone of the first if both have one."""
    if a.kind == b.kind == ZONED:
        b = at_instant(number(b), part(b, "nanos"), a)
    return as_local(a), shared(as_local)(b)


@shared
def _whole_months(a: Term, b: Term) -> Term:
    """Return the complete months between two local datetimes, as a duration."""

    @shared
    def place(time: Term) -> Term:
        return (field("year", time) * 12 + field("month", time)) * 32 + field("day", time)

    start, end = number(as_date(a)), number(as_date(b))
    start_ns, end_ns = nanosecond_of_day(a), nanosecond_of_day(b)
    incomplete = Int.choice(
        (s.all_of((end.test(">", start), end_ns.test("<", start_ns))), 1),
        (s.all_of((end.test("<", start), end_ns.test(">", start_ns))), -1),
        otherwise=0,
    )
    months = (Int.of(place(date_at(end - incomplete))) - Int.of(place(a))).truncated(32)
    return duration_of(months, _ZERO, _ZERO, _ZERO)


def _days_between(a: Term, b: Term) -> Term:
    """Return the complete days between two local datetimes, as a duration."""
    return duration_of(_ZERO, Int.of(shared(_whole_days)(_elapsed(a, b))), _ZERO, _ZERO)


@shared
def _months_and_days(a: Term, b: Term) -> Term:
    @shared
    def with_days(a: Term, b: Term, months: Term) -> Term:
        return _sum(months, _days_between(_moved(a, months), b))

    return with_days(a, b, _whole_months(a, b))


def _between(a: Term, b: Term) -> Term:
    @shared
    def with_time(a: Term, b: Term, calendar_part: Term) -> Term:
        return _sum(calendar_part, _elapsed(_moved(a, calendar_part), b))

    return with_time(a, b, _months_and_days(*_on_one_clock(a, b)))


def _on_calendar(difference: Callable[[Term, Term], Term], a: Term, b: Term) -> Term:
    return difference(*_on_one_clock(a, b))


def _of_one_kind(difference: Callable[[Term, Term], Term], a: Term, b: Term) -> Term:
    """Apply ``difference`` to two local datetimes, or to two zoned ones. A local time takes the other's zone."""
    if ZONED not in (a.kind, b.kind):
        return difference(as_local(a), as_local(b))
    start = a if a.kind == ZONED else at_zone(a, b)
    end = b if b.kind == ZONED else at_zone(b, a)
    return shared(difference)(start, end)


for _name, _difference in (
    ("duration.between", _between),
    ("duration.inmonths", partial(_on_calendar, _whole_months)),
    ("duration.indays", partial(_on_calendar, _days_between)),
    ("duration.inseconds", _elapsed),
):
    lowers(_name, DATED, DATED)(strict(partial(_of_one_kind, _difference)))
