"""Temporal values behave like their counterparts in Python's datetime module."""

import operator
from datetime import UTC, date, datetime, timedelta, timezone

import pytest
from hypothesis import given
from hypothesis import strategies as st

from memoradb.core.temporal.datetimes import Date, DateTime, Duration, LocalDateTime, from_python

ZONES = st.integers(-720, 720).map(lambda minutes: timezone(timedelta(minutes=minutes)))
SUBTRACTED = (st.dates(), st.datetimes(), st.datetimes(timezones=ZONES), st.timedeltas(timedelta(-9), timedelta(9)))


def pairs(*kinds):
    return st.one_of(st.tuples(kind, kind) for kind in kinds)


@given(pairs(*SUBTRACTED, st.times(), st.times(timezones=ZONES)))
def test_values_compare_and_hash_like_their_counterparts(pair):
    a, b = pair
    ours = from_python(a)
    assert {a: 1}[ours] == {ours: 1}[a]
    for compare in (operator.eq, operator.ne, operator.lt, operator.le, operator.gt, operator.ge):
        assert compare(ours, b) == compare(a, from_python(b)) == compare(a, b)
    assert sorted([ours, from_python(b)]) == sorted(pair)
    for name in ("year", "month", "day", "hour", "minute", "second", "microsecond"):
        assert getattr(ours, name, None) == getattr(a, name, None)


@given(pairs(*SUBTRACTED))
def test_differences_are_those_of_python(pair):
    a, b = pair
    difference = from_python(a) - from_python(b)
    assert difference == from_python(a) - b == a - from_python(b) == a - b
    assert difference.total_seconds() == (a - b).total_seconds()
    assert from_python(b) + difference <= a <= (a - b) + from_python(b)


def test_what_python_cannot_hold_is_unequal_but_ordered():
    for ours, nearest in (
        (LocalDateTime(0, 1), datetime(1970, 1, 1)),
        (Date(10**9), date.max),
        (Duration(months=1), timedelta(30)),
    ):
        assert ours != nearest and ours > nearest and ours in {ours}


def test_different_kinds_have_no_order():
    for a, b in ((Date(0), LocalDateTime(0, 0)), (LocalDateTime(0, 0), datetime(1970, 1, 1, tzinfo=UTC)), (Date(0), 0)):
        assert a != b
        with pytest.raises(TypeError):
            sorted([a, b])


def test_values_print_readably():
    moment = DateTime(0, 0, 3600, "Europe/Oslo")
    assert repr([Date(1), Duration(days=2)]) == "[date('1970-01-02'), duration('P2D')]"
    assert (moment.isoformat(), f"{moment:%d.%m.}") == ("1970-01-01T00:00:00+01:00", "01.01.")
