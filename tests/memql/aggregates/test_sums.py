"""Sums stay in arrays while they fit."""

import numpy as np
import pytest

from memoradb.core.columnar.columns import ListColumn, lift
from memoradb.memql.aggregates.factory import aggregator
from memoradb.memql.aggregates.sums import Sum


def test_an_untyped_integer_does_not_make_the_result_go_group_by_group(monkeypatch):
    monkeypatch.delattr(Sum, "_number")
    total = Sum(mean=False)
    total.grow(1)
    for column in (lift([5, 6]), ListColumn([-1])):
        total.update(None, [column], None, len(column))
    assert total.result().values() == [10]


@pytest.mark.parametrize(
    ("function", "codes", "values", "result"), [("sum", None, [1, 0.5], [1.5]), ("carried", [0, 0], ["a", "a"], ["a"])]
)
def test_untyped_values_keep_their_types(function, codes, values, result):
    state = aggregator(function, distinct=False)
    state.grow(1)
    state.update(codes and np.array(codes), [ListColumn(values)], None, len(values))
    assert state.result().values() == result


@pytest.mark.parametrize("codes", [None, np.zeros(100, np.int64)])
@pytest.mark.parametrize("values", [(1, 2), ("a", "b")])
def test_long_runs_of_a_value_count_once(codes, values):
    state = aggregator("count", distinct=True)
    state.grow(1)
    state.update(codes, [lift(sorted(values * 50))], None, 100)
    assert state.result().values() == [2]
