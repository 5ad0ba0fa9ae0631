"""Weights are exact up to 64 bits, and saturate beyond."""

import numpy as np
from hypothesis import given
from hypothesis import strategies as st

from memoradb.core.columnar.weights import SATURATED, product, summed

WEIGHTS = st.integers(0, 9) | st.integers(1 << 30, 1 << 33) | st.integers(SATURATED // 3, SATURATED)


@given(st.lists(st.tuples(WEIGHTS, WEIGHTS)))
def test_products_saturate(pairs):
    left, right = np.array(pairs, np.int64).reshape(-1, 2).T
    assert product(left, right).tolist() == [min(a * b, SATURATED) for a, b in pairs]


@given(st.lists(st.tuples(WEIGHTS, st.integers(0, 2))))
def test_sums_saturate(rows):
    expected = [0, 0, 0]
    for weight, group in rows:
        expected[group] = min(expected[group] + weight, SATURATED)
    weights, groups = np.array(rows, np.int64).reshape(-1, 2).T
    assert summed(weights, groups, 3).tolist() == expected
