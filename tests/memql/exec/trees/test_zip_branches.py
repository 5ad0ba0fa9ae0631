"""Branches are zipped where that is possible, and multiplied otherwise."""

import numpy as np
import pytest

from memoradb.core.columnar.batch import Batch
from memoradb.core.columnar.columns import lift
from memoradb.memql.exec.trees.zip_branches import ZipBranches
from tests.memql.exec.simple_graph import Given, a_context, a_frame, rows_of


def branch(name, row=None, weight=1):
    return Given([Batch({name: lift([1, 2])}, 2, row and np.array(row), np.full(2, weight))])


def zipped(*branches, arguments=1, **options):
    product = a_frame(x=["multiplied"], y=["multiplied"]).argument
    operator = ZipBranches(branches, (("x",), ("y",)), False, lambda *_: iter([product]))
    return operator.run(a_frame(v=[0] * arguments), a_context(None, **options))


def test_each_row_occurs_as_often_as_in_the_product():
    assert rows_of(zipped(branch("x"), branch("y")), "x", "y") == [(0, 1, 1)] * 2 + [(0, 2, 2)] * 2
    assert not list(zipped(branch("x"), Given([])))


def test_rows_are_paired_by_their_argument_row():
    assert rows_of(zipped(branch("x", [0, 1]), branch("y", [1, 0]), arguments=2), "x", "y") == [(0, 1, 2), (1, 2, 1)]


@pytest.mark.parametrize(("weight", "memory"), [(1, 16), (2**40, None)])
def test_the_product_is_used_when_memory_is_short_or_weights_overflow(weight, memory):
    (batch,) = zipped(branch("x", weight=weight), branch("y", weight=weight), memory_bytes_max=memory)
    assert batch.columns["x"].values() == ["multiplied"]
