"""The rules of named time zones in SQL.

The engines have rules of their own, but of other years than the package ``tzdata``, and they differ on the hours that
a change of the clocks skips or repeats. So a statement carries the transitions of the zones that its columns name.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Iterator
from datetime import datetime, timedelta
from functools import cache
from typing import Final, NamedTuple

from memoradb.core.temporal.calendar import DAY_SECONDS, days_from_civil, zone

from . import sql as s
from .integers import Int
from .schema import SECOND_US
from .sql import Sql
from .terms import Term, map_of, shared

YEARS: Final = range(1800, 2500)
"""The years whose transitions are listed. No zone has one earlier, and later years repeat the last ``_CYCLE_YEARS``."""

_CYCLE_YEARS: Final = 400

_PROBE_SECONDS: Final = 6 * DAY_SECONDS
"""Less than the time between any two transitions of a zone."""

_LEAD_SECONDS: Final = 2 * DAY_SECONDS
"""How long before its first day a year's transitions begin. A local time is less than a day from its instant."""

_OFFSETS: Final = 1 << 17
"""More than the number of offsets in seconds. A transition is one integer: its time, and two digits of this base."""


class _Transition(NamedTuple):
    """A change of a zone's offset, at an epoch second."""

    at: int
    before: int
    after: int


def _offset(name: str, second: int) -> int:
    utc = datetime(1970, 1, 1, tzinfo=zone(name)) + timedelta(seconds=second)
    return (zone(name).fromutc(utc) - utc) // timedelta(seconds=1)


def transitions(name: str, start: int, stop: int) -> Iterator[_Transition]:
    """Yield a zone's transitions between two epoch seconds, after one at ``start`` that changes nothing."""
    offset = _offset(name, start)
    yield _Transition(start, offset, offset)
    for second in range(start, stop, _PROBE_SECONDS):
        seconds = range(second, second + _PROBE_SECONDS + 1)
        if (after := _offset(name, seconds[-1])) != offset:
            first = bisect_left(seconds, True, key=lambda probe, after=after: _offset(name, probe) == after)
            yield _Transition(seconds[first], offset, after)
            offset = after


@cache
def _years(name: str) -> tuple[str, ...]:
    """Return the transitions of each of ``YEARS`` as a text of numbers. Years with the same calendar have the same."""
    texts = []
    for year in YEARS:
        start = days_from_civil(year, 1, 1) * DAY_SECONDS - _LEAD_SECONDS
        stop = days_from_civil(year + 1, 1, 1) * DAY_SECONDS
        numbers = (
            ((at - start) * _OFFSETS + before + _OFFSETS // 2) * _OFFSETS + after + _OFFSETS // 2
            for at, before, after in transitions(name, start, stop)
        )
        texts.append(" ".join(map(str, numbers)))
    return tuple(texts)


def _listed(year: Int, name: Term) -> Sql:
    """Return the array of a year's transitions."""
    names = sorted(name.zones)
    texts: dict[str, int] = {}
    numbers = [texts.setdefault(text, len(texts)) for listed in names for text in _years(listed)]
    repeated = (year - YEARS.stop) % _CYCLE_YEARS + (len(YEARS) - _CYCLE_YEARS)
    row = Int.choice(
        (year.test("<", YEARS.start), 0), (year.test(">=", YEARS.stop), repeated), otherwise=year - YEARS.start
    )
    place = (Int.of(s.call("array_position", s.array(names), name.sql)) - 1) * len(YEARS) + row
    number = s.call("item", s.call("string_split", ",".join(map(str, numbers)), ","), place.sql)
    text = s.call("item", s.call("string_split", ",".join(texts), ","), s.cast(number, "INT"))
    return s.cast(s.call("string_split", text, " "), s.data_type("ARRAY", s.plain_type("BIGINT")))


@shared
def _last_transition(second: Int, year: Int, name: Term) -> Term:
    """Return the last transition up to a second of a year: the ``start`` that it counts from, and its ``number``."""
    start = Int.of(s.call("epoch_days", s.call("make_date", s.cast(year.sql, "INT"), 1, 1))) * DAY_SECONDS
    start -= _LEAD_SECONDS
    end = (second - start + 1) * _OFFSETS**2
    passed = s.call("list_filter", _listed(year, name), s.function(lambda number: s.op(number, "<", end.sql)))
    return map_of({"start": start, "number": Int.of(s.call("list_max", passed))})


def _nearest(micros: Int, name: Term) -> Term:
    """Return the transition that decides on an instant or a local time: the last up to a day later."""
    second = micros.truncated(SECOND_US) + DAY_SECONDS
    year = Int.of(s.call("year", s.call("make_timestamp", (second * SECOND_US).sql)))
    return _last_transition(second, year, name)


def _unpacked(transition: Term) -> tuple[Int, Int, Int]:
    """Return the instant of a transition in microseconds, and the offsets before and after it in seconds."""
    start, number = Int.of(transition.part(".start")), Int.of(transition.part(".number"))
    at = (start + number.truncated(_OFFSETS**2)) * SECOND_US
    return at, number.truncated(_OFFSETS).rest(_OFFSETS) - _OFFSETS // 2, number.rest(_OFFSETS) - _OFFSETS // 2


@shared
def offset_at_instant(micros: Int, name: Term) -> Term:
    """Return the offset of a named zone at an instant, in seconds."""

    @shared
    def offset(micros: Int, transition: Term) -> Term:
        at, before, after = _unpacked(transition)
        return Int.choice((micros.test(">=", at), after), otherwise=before)

    return offset(micros, _nearest(micros, name))


@shared
def offset_at_local(clock: Int, name: Term, preferred: Term) -> Term:
    """Return what to subtract from a local time for its instant, in seconds; see ``datetimes.at_zone``."""

    @shared
    def offset(clock: Int, transition: Term, preferred: Term) -> Term:
        at, before, after = _unpacked(transition)
        is_unique = clock.test(">=", at + before * SECOND_US)
        is_wanted = s.any_of((is_unique, *(after.test("=", Int.of(wanted)) for wanted in preferred.alternatives())))
        return Int.choice((s.all_of((clock.test(">=", at + after * SECOND_US), is_wanted)), after), otherwise=before)

    return offset(clock, _nearest(clock, name), preferred)
