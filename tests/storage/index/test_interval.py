"""Intervals of the order of all values."""

from math import nan

import pytest

from memoradb.storage.index.interval import NOTHING, Interval, earliest
from memoradb.storage.view import RangeBound


def span(low, high):
    return Interval.between(RangeBound(low, True), RangeBound(high, False))


@pytest.mark.parametrize(
    ("low", "high"),
    [(RangeBound(nan, True), None), (RangeBound(None, True), None), (RangeBound("a", True), RangeBound(1, True))],
)
def test_nothing_lies_between_incomparable_bounds(low, high):
    assert not Interval.between(low, high)


@pytest.mark.parametrize("empty", [NOTHING, span(9, 9)])
def test_an_empty_interval_adds_nothing_to_a_union(empty):
    assert empty | span(1, 3) == span(1, 3) | empty == span(1, 3)


def test_a_union_holds_the_gap_and_nothing_outside():
    union = span(1, 2) | span(3, 4)
    assert [value for value in range(6) if union.holds([value])] == [1, 2, 3]


def test_a_scan_never_meets_null_first():
    assert [earliest([2, None, 1], descending) for descending in (False, True)] == [1, 2]
