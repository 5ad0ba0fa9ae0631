"""Type conversions, including round trips through text."""

import math

import pytest
from hypothesis import given
from hypothesis import strategies as st

from memoradb.core.errors import TypeMismatch
from memoradb.core.scalars.coercion import format_float, to_boolean, to_float, to_integer, to_string
from memoradb.core.scalars.spatial import Point
from memoradb.core.temporal.datetimes import Date, DateTime, Duration, LocalDateTime, LocalTime, Time
from memoradb.core.values import INTEGER_MAX, INTEGER_MIN, NodeRef
from memoradb.result import plain_scalar


@given(st.integers(INTEGER_MIN, INTEGER_MAX))
def test_an_integer_survives_its_text(value):
    assert to_integer(to_string(value)) == value


@given(st.floats())
def test_a_float_survives_its_text(value):
    again = to_float(format_float(value))
    assert type(again) is float
    assert again == value or (math.isnan(again) and math.isnan(value))
    assert math.copysign(1, again) == math.copysign(1, value) or math.isnan(value)


@given(st.booleans())
def test_a_boolean_survives_its_text(value):
    assert to_boolean(to_string(value)) is value


@given(st.text(max_size=12))
def test_no_text_breaks_a_conversion(text):
    assert to_integer(text) is None or type(to_integer(text)) is int
    assert to_float(text) is None or type(to_float(text)) is float
    assert to_boolean(text) in (True, False, None)
    assert to_string(text) == text


@pytest.mark.parametrize(
    ("value", "expected"),
    [
        ("12", 12),
        (" 12 ", 12),
        ("+7", 7),
        ("-1.9", -1),
        ("1e3", 1000),
        (".5", 0),
        ("5.", 5),
        ("0" * 40 + "7", 7),
        ("9223372036854775807", INTEGER_MAX),
        ("9223372036854775808", None),
        ("1e400", None),
        ("0x2A", 42),
        (" -0x_2a ", -42),
        ("0o52", 42),
        ("0b101", 5),
        ("010", 10),
        ("1_000", 1000),
        ("9007199254740993.5", 9007199254740993),
        ("-9223372036854775808.0", INTEGER_MIN),
        ("1e-" + "9" * 30, 0),
        *((text, None) for text in ("0x", "0xG", "0o8", "0x8000000000000000", "1__0", "_1", "1_", "1,000", "1f")),
        ("", None),
        ("NaN", None),
        (True, 1),
        (2.9, 2),
        (-2.9, -2),
        (1e300, INTEGER_MAX),
        (-1e300, INTEGER_MIN),
        (math.nan, None),
        (None, None),
    ],
)
def test_to_integer(value, expected):
    assert to_integer(value) == expected


@pytest.mark.parametrize(
    ("value", "expected"),
    [
        ("1.5", 1.5),
        ("-Infinity", -math.inf),
        ("1e400", math.inf),
        ("infinity", None),
        (3, 3.0),
        ("1_0.5", 10.5),
        ("0x2A", 42.0),
        ("0x1.8p1", 3.0),
        ("-0x1p9999", -math.inf),
        ("+Infinity", math.inf),
        ("1.5f", 1.5),
        ("1_", None),
        ("nan", None),
    ],
)
def test_to_float(value, expected):
    assert to_float(value) == expected


@pytest.mark.parametrize(
    ("value", "expected"),
    [("TRUE", True), (" false ", False), ("yes", None), (0, False), (-2, True), (None, None)],
)
def test_to_boolean(value, expected):
    assert to_boolean(value) is expected


@pytest.mark.parametrize(
    ("value", "expected"),
    [
        (1.0, "1.0"),
        (1e16, "1.0E16"),
        (1.5e-7, "1.5E-7"),
        (math.inf, "Infinity"),
        (-math.inf, "-Infinity"),
        (-0.0, "-0.0"),
        (True, "true"),
        (Date(0), "1970-01-01"),
        (Duration(), "PT0S"),
        (Point(7203, (1.0, 2.0)), "point({x: 1.0, y: 2.0, crs: 'cartesian'})"),
        (None, None),
    ],
)
def test_to_string(value, expected):
    assert to_string(value) == expected


@pytest.mark.parametrize(
    ("convert", "value"),
    [
        (to_integer, []),
        (to_integer, Date(0)),
        (to_float, True),
        (to_float, {}),
        (to_boolean, 1.5),
        (to_string, []),
        (to_string, NodeRef(0)),
    ],
)
def test_what_cannot_be_converted_is_a_type_error(convert, value):
    with pytest.raises(TypeMismatch) as caught:
        convert(value)
    assert caught.value.detail == "InvalidArgumentValue"


def test_leading_zeros_do_not_count_as_digits():
    assert to_integer("-" + "0" * 5_000 + "1") == -1


@pytest.mark.parametrize(
    ("value", "text"),
    [
        (LocalTime(0), "00:00:00"),
        (Time(0, 3600), "00:00:00+01:00"),
        (LocalDateTime(0, 36 * 10**12), "1970-01-01T10:00:00"),
        (DateTime(0, 0, 0), "1970-01-01T00:00:00Z"),
        (DateTime(0, 5 * 10**8, 0), "1970-01-01T00:00:00.5Z"),
    ],
)
def test_a_time_has_its_seconds_as_rfc_3339_demands(value, text):
    assert to_string(value) == plain_scalar(value) == text
