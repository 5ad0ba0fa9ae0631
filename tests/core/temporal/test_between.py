"""Durations between temporal values."""

import pytest
from hypothesis import assume, given, settings
from hypothesis import strategies as st

from memoradb.core.columnar.columns import lift
from memoradb.core.errors import TypeMismatch
from memoradb.core.temporal import arrays
from memoradb.core.temporal.between import (
    duration_between,
    duration_in_days,
    duration_in_months,
    duration_in_seconds,
)
from memoradb.core.temporal.calendar import DAY_MAX
from memoradb.core.temporal.datetimes import Date, Duration, LocalDateTime, LocalTime, Time, at_zone
from memoradb.core.temporal.parse import parse_date, parse_datetime, parse_local_datetime
from tests.core.core_values import datetimes, local_datetimes, local_times, temporals, times

ALL = (duration_between, duration_in_months, duration_in_days, duration_in_seconds)
KERNELS = (arrays.between, arrays.in_months, arrays.in_days, arrays.in_seconds)
CLOCK_CHANGES = (
    "2024-03-31T03:00[Europe/Berlin]",
    "2024-10-27T02:00+01:00[Europe/Berlin]",
    "2024-10-06T02:30[Australia/Lord_Howe]",  # by half an hour
    "2018-11-04T01:00[America/Sao_Paulo]",  # a day without a midnight
    "2011-12-31T00:00[Pacific/Apia]",  # after a day that is skipped
)


@st.composite
def around_a_clock_change(draw):
    """Draw a datetime, a local value, and the datetime that the local value means beside the first."""
    change = parse_datetime(draw(st.sampled_from(CLOCK_CHANGES)), 0)
    half_hours = st.integers(-6, 6).map(lambda count: count * 1800)
    shifts = st.builds(Duration, st.sampled_from([0, 0, -1, 1]), st.integers(-1, 1), half_hours, st.integers(0, 1))
    zoned = change.plus(draw(shifts))
    clock = LocalDateTime(change.days, change.ns).plus(draw(shifts))
    completions = [
        (clock, clock),
        (Date(clock.days), LocalDateTime(clock.days, 0)),
        (LocalTime(clock.ns), LocalDateTime(zoned.days, clock.ns)),
    ]
    local, completed = draw(st.sampled_from(completions))
    return zoned, local, at_zone(completed, change.zone)


@given(local_datetimes, local_datetimes)
def test_what_lies_between_leads_from_one_to_the_other(a, b):
    assume(max(abs(a.days), abs(b.days)) < DAY_MAX - 400)
    assert a.plus(duration_between(a, b)) == b
    assert a.plus(duration_in_seconds(a, b)) == b


@given(datetimes, datetimes)
def test_between_moments_too(a, b):
    assert a.plus(duration_in_seconds(a, b)).utc_ns() == b.utc_ns()
    assert a.plus(duration_between(a, b)).utc_ns() == b.utc_ns()


@given(st.one_of(local_datetimes, datetimes), st.one_of(local_datetimes, datetimes))
def test_all_parts_point_the_same_way(a, b):
    d = duration_between(a, b)
    signs = {(part > 0) - (part < 0) for part in (d.months, d.days)} - {0}
    assert len(signs) <= 1


@given(st.one_of(local_times, times), st.one_of(local_times, times))
def test_times_have_seconds_between_them_alone(a, b):
    assert duration_in_months(a, b) == duration_in_days(a, b) == Duration()
    assert duration_between(a, b) == duration_in_seconds(a, b)
    assert (duration_between(a, b).months, duration_between(a, b).days) == (0, 0)


@given(temporals)
def test_nothing_lies_between_a_value_and_itself(value):
    for between in ALL:
        assert between(value, value) == Duration()


@pytest.mark.parametrize("between", ALL)
def test_null_and_other_types(between):
    assert between(None, Date(0)) is None
    assert between(Date(0), None) is None
    with pytest.raises(TypeMismatch):
        between(Date(0), 1)
    with pytest.raises(TypeMismatch):
        between("1970-01-01", Date(0))


@pytest.mark.parametrize(
    ("a", "b", "expected"),
    [
        ("1984-10-11", "2015-06-24", "P30Y8M13D"),
        ("2015-06-24", "1984-10-11", "P-30Y-8M-13D"),
        ("2018-01-31", "2018-02-28", "P28D"),
        ("2018-02-28", "2018-01-31", "P-28D"),
        ("2016-01-30", "2016-03-01", "P1M1D"),
        ("2018-03-31", "2018-02-28", "P-1M"),
    ],
)
def test_dates_by_example(a, b, expected):
    assert str(duration_between(parse_date(a), parse_date(b))) == expected


def test_a_change_of_clocks_makes_a_day_longer_or_shorter():
    a = parse_datetime("2017-10-28T23:00[Europe/Stockholm]", 0)
    b = parse_datetime("2017-10-29T04:00[Europe/Stockholm]", 0)
    assert str(duration_between(a, b)) == "PT6H"
    assert str(duration_in_seconds(a, parse_local_datetime("2017-10-29T04:00"))) == "PT6H"
    assert str(duration_in_seconds(parse_date("2017-10-29"), b)) == "PT5H"
    assert str(duration_between(Time(0, 0), Time(0, 3600))) == "PT-1H"
    assert str(duration_between(LocalTime(0), Time(10**9, 3600))) == "PT1S"


@pytest.mark.parametrize(
    ("zoned", "local", "forward", "backward"),
    [
        ("2024-03-31T00:00", parse_local_datetime("2024-03-31T12:00"), "PT11H", "PT-11H"),
        ("2024-10-27T00:00", parse_local_datetime("2024-10-27T12:00"), "PT13H", "PT-13H"),
        ("2024-03-30T12:00", parse_local_datetime("2024-03-31T12:00"), "P1D", "P-1D"),
        ("2024-03-31T12:00", parse_date("2024-03-31"), "PT-11H", "PT11H"),
        ("2024-03-31T12:00", LocalTime(0), "PT-11H", "PT11H"),
    ],
)
def test_a_local_value_takes_the_zone_of_a_datetime(zoned, local, forward, backward):
    zoned = parse_datetime(f"{zoned}[Europe/Berlin]", 0)
    assert (str(duration_between(zoned, local)), str(duration_between(local, zoned))) == (forward, backward)


@given(around_a_clock_change())
def test_the_start_plus_the_difference_is_the_end_when_only_one_has_a_zone(values):
    zoned, local, meant = values
    for difference in (duration_between, duration_in_seconds):
        assert zoned.plus(difference(zoned, local)) == meant
        assert meant.plus(difference(local, zoned)) == zoned
    for difference in (duration_in_months, duration_in_days):
        assert difference(zoned, local) == difference(zoned, meant)
        assert difference(local, zoned) == difference(meant, zoned)


@settings(max_examples=40)
@given(around_a_clock_change(), st.booleans())
def test_the_kernels_agree_around_a_clock_change(values, starts_local):
    zoned, local, _ = values
    a, b = (local, zoned) if starts_local else (zoned, local)
    columns = lift([a] * arrays.ROWS_PER_ZONE), lift([b] * arrays.ROWS_PER_ZONE)
    for difference, kernel in zip(ALL, KERNELS, strict=True):
        assert kernel(*columns).item(0) == difference(a, b)
