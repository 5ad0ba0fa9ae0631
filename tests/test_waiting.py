"""The helper that tests wait with."""

import asyncio

import pytest

from tests.waiting import eventually, eventually_async


def test_the_first_true_result_is_returned():
    assert eventually([7, 3, 0, None].pop) == 3
    assert asyncio.run(eventually_async([7, 3, 0, None].pop)) == 3


def test_a_failure_names_the_condition_and_its_last_result():
    rows = []
    with pytest.raises(AssertionError, match=r"lambda: rows.*It last gave \[\]"):
        eventually(lambda: rows, seconds=0)


def test_only_expected_errors_mean_not_yet():
    with pytest.raises(KeyError):
        eventually({}.popitem)
    with pytest.raises(AssertionError, match="It last raised KeyError"):
        eventually({}.popitem, seconds=0, ignoring=(KeyError,))
