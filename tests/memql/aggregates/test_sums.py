"""Sums stay in arrays while they fit."""

from memoradb.core.columns import ListColumn, lift
from memoradb.memql.aggregates.sums import Sum


def test_an_untyped_integer_does_not_make_the_result_go_group_by_group(monkeypatch):
    monkeypatch.delattr(Sum, "_number")
    total = Sum(mean=False)
    total.grow(1)
    for column in (lift([5, 6]), ListColumn([-1])):
        total.update(None, [column], None, len(column))
    assert total.result().values() == [10]
