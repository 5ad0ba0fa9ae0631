"""Work in steps gives the same results as the built-ins."""

import random
from operator import itemgetter

import pytest

from memoradb.core.concurrency.pieces import ITEMS, paced_sorted
from memoradb.core.ram.footprint import step_size, weighed


@pytest.mark.parametrize("size", [1, 2, 7, 64])
@pytest.mark.parametrize("keys", [1, 5, 1_000])
def test_the_sort_is_stable(size: int, keys: int):
    chance = random.Random(size)
    values = [(chance.randrange(keys), i) for i in range(500)]
    assert paced_sorted(values, itemgetter(0), size) == sorted(values)


def test_larger_values_take_smaller_steps():
    large = [list(range(1_000))] * 100
    assert step_size(large) < 50 < step_size([1] * 100) == ITEMS
    assert list(weighed(large)) == large
