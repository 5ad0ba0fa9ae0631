"""Whole columns compare as their single values do."""

import itertools

import pytest

from memoradb.core.columnar.columns import ListColumn, lift, packed
from memoradb.core.scalars.stored_equality import are_same, is_same
from memoradb.core.scalars.vectors import Vector
from memoradb.core.temporal.datetimes import Date, DateTime

NAN = float("nan")
VALUES = [
    *(None, 0, 1, True, 1.0, 0.0, -0.0, NAN, "", "1", b"1", Date(1), DateTime(1, 0, 0), DateTime(1, 0, 3600)),
    *([], [1], [1.0], [True], [NAN], [1, 2], ["a"], [0.5] * 64, [0.25] * 64, Vector((0.5,) * 64)),
]


def test_a_value_equals_only_itself():
    for (i, one), (j, other) in itertools.product(enumerate(VALUES), repeat=2):
        assert is_same(one, other) == (i == j), (one, other)
    assert is_same(NAN, -NAN)


@pytest.mark.parametrize("make", [ListColumn, lift, lambda items: packed(lift(items))])
def test_columns_compare_as_their_values(make):
    for one, other in itertools.product(VALUES, repeat=2):
        for ones, others in (([one, one, None], [other, None, None]), ([one, other], [other, other])):
            assert are_same(make(ones), lift(others)).tolist() == list(map(is_same, ones, others)), (one, other)
