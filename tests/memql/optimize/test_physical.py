"""The physical planner covers the logical algebra and builds immutable plans."""

from typing import get_args

import pytest

import memoradb
from memoradb.memql.exec.rows.filter import Filter
from memoradb.memql.exec.runtime.operator import Estimate
from memoradb.memql.exec.scans.node_scan import ArgumentScan
from memoradb.memql.optimize.physical import PhysicalPlanner
from memoradb.memql.plan.expr import TRUE
from memoradb.memql.plan.nodes import LogicalNode


def test_every_logical_node_has_a_method():
    assert set(PhysicalPlanner.METHODS) == set(get_args(LogicalNode))


@pytest.mark.parametrize("field", ["estimate", "input", "predicate", "_positions"])
def test_an_operator_cannot_be_changed(field):
    with pytest.raises(AttributeError, match="immutable"):
        setattr(Filter(ArgumentScan(), TRUE), field, None)


def test_a_copy_of_an_operator_leaves_the_original_unchanged():
    original = Filter(ArgumentScan(), TRUE)
    assert original.with_fields(estimate=Estimate(2.0)).estimate == Estimate(2.0)
    assert original.estimate is None


def test_a_plan_cannot_be_changed():
    with memoradb.open(None) as database:
        plan = database.query_engine.prepare("RETURN 1", database.snapshot()).plan
    with pytest.raises(AttributeError, match="immutable"):
        plan.root = ArgumentScan()
