"""Comparison kernels."""

import numpy as np
import pytest

from memoradb.core.columnar.columns import ConstantColumn, StringColumn, lift
from memoradb.core.columnar.derived_dictionary import DerivedDictionary
from memoradb.core.semantics import equals
from memoradb.memql.kernels.compare import KERNELS, equal
from memoradb.memql.kernels.per_string import Memo
from tests.memql.kernels.strategies import coded


@pytest.mark.parametrize("constant", [True, False])
def test_booleans_are_compared_with_a_constant_as_a_column(constant):
    values, other = [True, None, False] * 20, ConstantColumn(constant, 60)
    for found in (equal(lift(values), other), equal(other, lift(values))):
        assert list(found.values()) == [equals(value, constant) for value in values]
    assert equal(lift([1, 0] * 30), other) is None


def test_strings_of_two_dictionaries_stay_in_the_kernel():
    a, b = coded(["a", "b", None, "c"]), coded(["b", "b", "b", None])
    assert KERNELS["<"](a, b).values() == [True, False, None, None]
    assert KERNELS["="](a, b).values() == [False, True, None, None]


def test_a_large_dictionary_is_sorted_once_after_enough_rows_and_may_then_grow(monkeypatch):
    dictionary, memo = DerivedDictionary([f"name {i}" for i in range(100)]), Memo()
    sorts, ranks = [], dictionary.ranks
    monkeypatch.setattr(dictionary, "ranks", lambda: sorts.append(1) or ranks())

    def less(*sides):
        return KERNELS["<"](*(StringColumn(np.array(codes, np.int32), dictionary) for codes in sides), memo).values()

    assert less([10], [9]) == [True]
    assert not sorts
    for _ in range(100):
        assert less([10, 9, -1], [9, 10, 0]) == [True, False, None]
    (first,) = dictionary.intern_all(["a"])
    assert less([first], [0]) == [True]
    assert len(sorts) == 1
