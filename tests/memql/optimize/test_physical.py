"""The physical planner covers the logical algebra and builds immutable plans."""

from typing import get_args

import pytest

import memoradb
from memoradb.memql.exec.rows.filter import Filter
from memoradb.memql.exec.runtime.operator import Estimate
from memoradb.memql.exec.scans.node_scan import ArgumentScan
from memoradb.memql.optimize import physical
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


GROUPED_TWICE = "MATCH (a:P)-[:R]->(b) WITH a, collect(b.id) AS ids MATCH (a)<-[:R]-(c) {} RETURN a, ids, max(c.id)"


@pytest.mark.parametrize(
    ("clause", "least_ns", "disabled", "is_carried"),
    [
        ("", 0, (), True),
        ("", 10**9, (), False),
        ("", 0, ("eager_aggregation",), False),
        ("WHERE rand() < 1", 0, (), False),
        ("CALL () { CREATE (n:Log) RETURN n }", 0, (), False),
    ],
)
def test_a_costly_grouping_without_effects_carries_its_decided_keys(
    people, monkeypatch, clause, least_ns, disabled, is_carried
):
    monkeypatch.setattr(physical, "CARRIED_NS_MIN", least_ns)
    grouping = people.operator("Aggregation", GROUPED_TWICE.format(clause), disabled)
    functions = [aggregate.function for aggregate in grouping.aggregates]
    assert (len(grouping.keys), functions) == ((1, ["carried", "max"]) if is_carried else (2, ["max"]))


def test_a_volatile_key_makes_more_groups_than_its_columns_have_values(people):
    text = "MATCH (c:City) UNWIND range(1, 500) AS i RETURN c.id + {}, collect(i)"
    fixed, volatile = (people.operator("Aggregation", text.format(term)).estimate.rows for term in ("1", "rand()"))
    assert fixed == 1 < volatile
