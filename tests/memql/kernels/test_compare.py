"""Comparison kernels."""

import pytest

from memoradb.core.columns import ConstantColumn, lift
from memoradb.core.semantics import equals
from memoradb.memql.kernels.compare import equal


@pytest.mark.parametrize("constant", [True, False])
def test_booleans_are_compared_with_a_constant_as_a_column(constant):
    values, other = [True, None, False] * 20, ConstantColumn(constant, 60)
    for found in (equal(lift(values), other), equal(other, lift(values))):
        assert list(found.values()) == [equals(value, constant) for value in values]
    assert equal(lift([1, 0] * 30), other) is None
