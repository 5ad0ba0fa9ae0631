"""The grouping keys that other keys decide, and the bound on the number of groups."""

import pytest

from memoradb.memql.optimize.group_keys import combinations_max, decided_keys
from memoradb.memql.plan import nodes
from memoradb.memql.plan.expr import Variable


def last_aggregation(people, text):
    node = people.plan(text).logical.root
    while not isinstance(node, nodes.Aggregation):
        node = node.input
    return node


@pytest.mark.parametrize(
    ("text", "decided"),
    [
        ("MATCH (a)-->(b) WITH a, sum(b.id) AS x RETURN a, x", 1),
        ("MATCH (a)-->(b) WITH a, sum(b.id) AS x RETURN a", 0),
        ("MATCH (a)-->(b) WITH a, sum(b.id) AS x RETURN a.age, x", 0),
        ("MATCH (a) WITH sum(a.id) AS x RETURN x", 0),
        ("MATCH (a) WITH a, a.id + 1 AS x RETURN a, x", 1),
        ("MATCH (a) WITH a, a.id + 1 AS x UNWIND [1, 2] AS i RETURN a, x, i", 1),
        ("MATCH (a) WITH a, a.id + rand() AS x RETURN a, x", 0),
        ("MATCH (a) WITH a, 1 AS x RETURN x", 0),
        ("UNWIND [1, 1.0] AS i WITH i, toString(i) AS x RETURN i, x", 0),
    ],
)
def test_a_key_is_decided_by_the_elements_or_the_group_that_it_was_computed_from(people, text, decided):
    assert len(decided_keys(last_aggregation(people, f"{text}, count(*)"))) == decided


@pytest.mark.parametrize("name", ["a", "x"])
def test_binding_a_column_again_ends_its_dependency(people, name):
    grouping = last_aggregation(people, "MATCH (a) WITH a, a.id + 1 AS x RETURN a, x, count(*)")
    unwound = nodes.Unwind(grouping.input, Variable("list"), name)
    assert not decided_keys(nodes.Aggregation(unwound, grouping.keys, grouping.aggregates))


@pytest.mark.parametrize(
    ("item", "values", "most"),
    [
        ("a.id", None, 10),
        ("a.id + rand()", None, 18),
        ("b.id", 4, 4),
        ("b.id", None, 18),
    ],
)
def test_a_column_has_no_more_values_than_its_sources(people, item, values, most):
    project = people.operator("Project", f"MATCH (a:P)-[:R]->(b) RETURN a, b, {item} AS x")
    project = project.with_fields(input=people.operator("Expand", "MATCH (a:P)-[:R]->(b) RETURN a, b"))
    assert combinations_max(project, frozenset("x"), lambda _: values) == pytest.approx(most)


def test_an_aggregate_can_differ_in_every_group(people):
    grouping = people.operator("Aggregation", "MATCH (a:P) RETURN a.age, collect(a.id)")
    assert (
        combinations_max(grouping, frozenset({grouping.aggregates[0].variable}), lambda _: None)
        == grouping.estimate.rows
    )
