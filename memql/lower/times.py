"""Take the terms of dates, datetimes and durations apart, and put them together.

The *clock* of a datetime is its local date and time in microseconds since 1970. Where a function takes a ``zone``, that
is any zoned datetime in the zone.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import wraps
from typing import Final

from msgspec import UNSET

from memoradb.core.temporal.calendar import DAY_SECONDS, SECOND_NS
from memoradb.core.temporal.datetimes import DateTime
from memoradb.core.temporal.parts import canonical_keys

from . import sql as s
from . import zones
from .integers import Int
from .schema import SECOND_US, split_time
from .terms import NULL, Term, constant, counted, shared, time_of, when

DATE: Final = "DATE"
LOCAL: Final = "LOCAL DATETIME"
ZONED: Final = "ZONED DATETIME"
DURATION: Final = "DURATION"
DATED: Final = (DATE, LOCAL, ZONED)

DAY_US: Final = DAY_SECONDS * SECOND_US

YEARS_MAX: Final = 100_000
"""The years that arithmetic may add or subtract. The engines' timestamps end after 290,000."""

UTC: Final = constant(DateTime(0, 0, 0))


def strict(compute: Callable[..., Term]) -> Callable[..., Term]:
    """Decorate a function of times, so that it is ``shared``, and null wherever one of its operands is."""

    def where_present(result: Term, *operands: Term) -> Term:
        return when(s.all_of(operand.present() for operand in operands if operand.value is UNSET), result)

    @wraps(compute)
    def null_for_null(*operands: Term, **options: object) -> Term:
        result = compute(*operands, **options)
        return shared(where_present)(result, *operands) if result.parts else where_present(result, *operands)

    return shared(null_for_null)


# --- taking apart


def number(time: Term) -> Int:
    """Return the number of ``split_time``: days, microseconds since 1970, or the seconds of a duration."""
    if time.value is not UNSET:
        return Int.of(split_time(time.value)[0])
    return Int.of(counted(time).sql)


def part(time: Term, name: str) -> Int:
    """Return one of a time's ``PARTS`` that is a number."""
    found = time.parts.get(name, NULL)
    if found.value is not UNSET:
        return Int.of(found.value or 0)
    return Int("INTEGER", s.coalesce(found.sql, 0))


def named_parts(entries: Term) -> dict[str, Term]:
    """Return the entries of a constructor's map, under the canonical names of the parts that they give."""
    return canonical_keys({key[1:]: value for key, value in entries.parts.items()})


def clock(time: Term) -> Int:
    """Return the clock of a datetime, or of a date's midnight."""
    return number(time) * DAY_US if time.kind == DATE else number(time) + part(time, "offset") * SECOND_US


def nanosecond_of_day(time: Term) -> Int:
    """Return the local time of day in nanoseconds."""
    return Int.of(0) if time.kind == DATE else clock(time) % DAY_US * 1000 + part(time, "nanos")


def as_date(time: Term) -> Term:
    """Return the local date."""
    timestamp = s.call("make_timestamp", clock(time).sql) if time.kind == ZONED else time.sql
    return time if time.kind == DATE else time_of(DATE, s.cast(timestamp, "DATE"))


def field(name: str, time: Term) -> Int:
    """Return what a function that both engines have, such as ``year``, gives for the local date."""
    return Int.of(s.call(name, as_date(time).sql))


# --- putting together


def _unless_zero(value: Int) -> Term:
    return NULL if value.is_zero else Term("INTEGER", s.call("nullif", value.sql, 0))


def date_at(days: Int) -> Term:
    """Return the date some days after 1970-01-01."""
    return time_of(DATE, s.call("date_from_days", s.cast(days.sql, "INT")))


def first_of_month(year: Int, month: Int | int = 1) -> Term:
    """Return the first day of a month."""
    return time_of(DATE, s.call("make_date", s.cast(year.sql, "INT"), s.cast(Int.of(month).sql, "INT"), 1))


def local_at(clock: Int, nanos: Int) -> Term:
    """Return a local datetime."""
    return time_of(LOCAL, s.call("make_timestamp", clock.sql), nanos=_unless_zero(nanos))


def as_local(time: Term) -> Term:
    """Return the local datetime of a datetime, or of a date's midnight."""
    return time if time.kind == LOCAL else local_at(clock(time), part(time, "nanos"))


def _offset(zone: Term, by_rules: Callable[[Term], Term]) -> Int:
    """Return a zone's fixed offset, or in the rows where it has a name, what its rules give."""
    name = zone.parts["zone"]
    if not name.zones:
        return part(zone, "offset")
    return Int.choice((name.present(), Int.of(by_rules(name))), otherwise=part(zone, "offset"))


@shared
def at_instant(micros: Int, nanos: Int, zone: Term) -> Term:
    """Return the datetime in a zone at an instant."""
    offset = _offset(zone, lambda name: zones.offset_at_instant(micros, name))
    offset_part = shared(_unless_zero)(offset)
    return time_of(ZONED, micros.sql, nanos=_unless_zero(nanos), offset=offset_part, zone=zone.parts["zone"])


@shared
def instant_of(clock: Int, zone: Term, preferred: Term = NULL) -> Term:
    """Return the instant of a local time, in microseconds. Of two, it has the ``preferred`` offset, or is the first."""
    return clock - _offset(zone, lambda name: zones.offset_at_local(clock, name, preferred)) * SECOND_US


def at_zone(time: Term, zone: Term, preferred: Term = NULL) -> Term:
    """Return the datetime in a zone that has the clock of ``time``."""
    return at_instant(Int.of(instant_of(clock(time), zone, preferred)), part(time, "nanos"), zone)


@shared
def duration_of(months: Int, days: Int, seconds: Int, nanos: Int) -> Term:
    """Return a duration. ``nanos`` may be negative, or more than a second."""
    parts = {"months": months, "days": days, "nanos": nanos % SECOND_NS}
    whole_seconds = seconds + nanos // SECOND_NS
    return time_of(DURATION, whole_seconds.sql, **{name: _unless_zero(value) for name, value in parts.items()})
