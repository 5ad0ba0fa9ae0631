"""Parameters of a program's own types are taken apart, or refused with advice that works."""

import dataclasses
import datetime
import enum
import uuid
from array import array
from collections import UserString, deque
from decimal import Decimal

import msgspec
import pandas
import pydantic
import pytest
from hypothesis import given
from hypothesis import strategies as st
from werkzeug.datastructures import MultiDict
from werkzeug.local import LocalProxy

from memoradb import LimitError, ParameterMissing, TypeMismatch
from memoradb.memql.parameters import check_given, normalise

ID = uuid.UUID(int=7)
DUE = datetime.date(2025, 3, 1)


class Colour(enum.Enum):
    RED = "red"


@dataclasses.dataclass(slots=True)
class Line:
    id: uuid.UUID
    counts: object


class Order(pydantic.BaseModel):
    due: datetime.date
    colour: Colour
    price: Decimal
    lines: list[Line]


class Pair(msgspec.Struct):
    left: int


class LazyText:
    """It has the methods of a string without being one, as what Django's ``gettext_lazy`` returns."""

    def __getattr__(self, name):
        return getattr("text", name)

    def __str__(self):
        return "text"

    def __iter__(self):
        return iter("text")

    def __len__(self):
        return 4


@pytest.mark.parametrize(
    ("value", "expected"),
    [
        (ID, str(ID)),
        (range(3), [0, 1, 2]),
        (deque([1, (2,)]), [1, [2]]),
        ({"a": 1}.keys(), ["a"]),
        ({"a": 1}.items(), [["a", 1]]),
        (array("d", [0.5]), [0.5]),
        (UserString("text"), "text"),
        (LazyText(), "text"),
        pytest.param(LocalProxy(lambda: "text"), "text", id="proxy"),
        (Pair(1), {"left": 1}),
        (Line(ID, range(2)), {"id": str(ID), "counts": [0, 1]}),
        (
            Order(due=DUE, colour=Colour.RED, price=Decimal("19.99"), lines=[Line(ID, 1)]),
            {"due": DUE, "colour": "red", "price": 19.99, "lines": [{"id": str(ID), "counts": 1}]},
        ),
    ],
)
def test_a_value_is_converted_alone_and_among_others(value, expected):
    assert normalise(value) == expected and normalise([{"v": value}] * 20) == [{"v": expected}] * 20


@pytest.mark.parametrize("iterator", [iter([1]), (x for x in [1]), map(str, [1]), zip([1], [2], strict=True)])
def test_an_iterator_is_refused_unread(iterator):
    with pytest.raises(TypeMismatch, match=r"(?s)\$x\.counts is a Python.*empty.*list\(value\)"):
        normalise(Line(ID, iterator), "$x")
    assert len(list(iterator)) == 1


@pytest.mark.parametrize("length", [10**12, 10**30])
def test_a_huge_range_is_refused_before_it_is_built(length):
    with pytest.raises(LimitError, match="LIST_LENGTH_MAX"):
        normalise([range(length)])


def test_a_record_that_holds_itself_and_a_class_are_refused():
    line = Line(ID, None)
    line.counts = line
    with pytest.raises(LimitError, match="nested deeper"):
        normalise(line)
    for kind in (Line, Order):
        with pytest.raises(TypeMismatch):
            normalise(kind)


@given(st.decimals(allow_nan=False))
def test_a_decimal_keeps_its_digits_or_is_refused(decimal):
    if Decimal(repr(float(decimal))) == decimal:
        assert normalise(decimal) == float(decimal)
    else:
        assert len(decimal.as_tuple().digits) > 15 or abs(decimal.adjusted()) > 300
        with pytest.raises(TypeMismatch, match=r"would round(?s:.*)str\(value\)"):
            normalise(decimal)


def test_a_frame_with_a_decimal_that_would_be_rounded_is_refused():
    with pytest.raises(TypeMismatch, match="would round"):
        normalise(pandas.DataFrame({"price": [Decimal("0.12345678901234567891")]}))


def test_a_web_form_is_a_map():
    assert normalise(MultiDict([("name", "Ada"), ("name", "Bo")])) == {"name": "Ada"}


def test_a_name_with_its_dollar_sign_is_explained():
    with pytest.raises(ParameterMissing, match="without the dollar sign: 'k'"):
        check_given("RETURN $k", {"k"}, {"$k": 1})
