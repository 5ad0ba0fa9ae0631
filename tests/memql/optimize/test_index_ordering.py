"""When a Top, min or max reads an index in order. Sorting is made so costly that only validity decides."""

from contextlib import closing

import pytest

from memoradb.fuzz.oracles.metamorphic import SLOW_SORTS
from memoradb.memql.optimize import index_ordering
from tests.memql.small_plans import PEOPLE, SmallPlans, operators

SCAN = "OrderedIndexScan"
FIRST = "RETURN a.id ORDER BY a.id LIMIT 2"
INDEXES = ("CREATE INDEX FOR ()-[r:R]-() ON (r.w)", "CREATE TEXT INDEX FOR (p:P) ON (p.name)")


@pytest.fixture(scope="module")
def plans():
    with closing(SmallPlans((*PEOPLE, *INDEXES), SLOW_SORTS, ("factorised_aggregation", "push_top_down"))) as plans:
        yield plans


@pytest.mark.parametrize(
    "text",
    [
        f"MATCH (a:P) {FIRST}",
        "MATCH (a:P) RETURN a.id ORDER BY a.id NULLS FIRST LIMIT $k",
        "MATCH (a:P) RETURN a.id ORDER BY a.id DESC, a.age LIMIT 2",
        "MATCH (a:P) RETURN a{.age} AS map ORDER BY a.id, map LIMIT 2",
        "MATCH (a:P) RETURN min(a.id), max(a.id)",
        "MATCH ()-[r:R]->() RETURN r.w ORDER BY r.w LIMIT 2",
        f"MATCH (a:P) WHERE a.age <> $k - 1 {FIRST}",
        f"MATCH (a:P) OPTIONAL MATCH (a)-[:R]->(b) {FIRST}",
        f"MATCH (a:P) OPTIONAL MATCH (a)-[:R]->(b) MATCH (a)-[:IN]->(c) {FIRST}",
        f"MATCH (a:P) OPTIONAL MATCH (a)-[:R]->(b) WITH a, b WHERE b IS NULL OR b.age <> 1 {FIRST}",
        # The plan also serves other cursors, which leave more rows.
        f"MATCH (a:P) WHERE a.id > 8 {FIRST}",
        f"MATCH (a:P) WHERE a.id > 8 OR (a.id = 8 AND a.age > 5) {FIRST}",
        f"MATCH (a:P) WHERE a.id STARTS WITH 'x' {FIRST}",
    ],
)
def test_an_indexed_key_is_read_in_order(plans, text):
    assert SCAN in plans.physical(text, k=2)


@pytest.mark.parametrize(
    "text",
    [
        # No index has the order.
        "MATCH (a:P) RETURN a.age ORDER BY a.age LIMIT 2",
        "MATCH (a:P) RETURN a.name ORDER BY a.name LIMIT 2",
        "MATCH (a:P) RETURN a ORDER BY a LIMIT 2",
        "MATCH (a:P) RETURN min(a.address.id)",
        "MATCH (a:P) RETURN min(a.id), max(a.age)",
        "MATCH (a:P) RETURN a.age, min(a.id)",
        "MATCH (a:P) WITH min(a.id) AS unread RETURN 1",
        f"MATCH (:P)-->(a) {FIRST}",
        "MATCH ()-[:R]->()-[s]->() RETURN s.w ORDER BY s.w LIMIT 2",
        # A skipped row could fail or have an effect.
        "MATCH (a:P) RETURN a.id ORDER BY a.id, 1 / (a.age + 1) LIMIT 2",
        "MATCH (a:P) RETURN 1 / (a.age + 1) AS x ORDER BY a.id, x LIMIT 2",
        f"MATCH (a:P) WHERE 9 / (a.age + 1) <> 0 {FIRST}",
        f"MATCH (a:P) WHERE a.age <> rand() {FIRST}",
        f"MATCH (a:P) WHERE a.age <> 1 / COUNT {{ (:City) }} {FIRST}",
        f"MATCH (a:P) OPTIONAL MATCH (a)-[r:R]->() WHERE 1 / r.w = 0 {FIRST}",
        # The count would be evaluated twice.
        f"MATCH (a:P) {FIRST} + toInteger(rand())",
        f"MATCH (a:P) {FIRST} + COUNT {{ (:City) }}",
        # The input does not qualify.
        f"MATCH (a:P)-[:R*1..2]->() {FIRST}",
        f"UNWIND [1, 2] AS i MATCH (a:P) {FIRST}",
        f"WITH $k AS k WHERE k > 1 MATCH (a:P) {FIRST}",
        # All matches are needed anyway.
        "MATCH (a:P) RETURN a.id ORDER BY a.id LIMIT 10",
        f"MATCH (a:P) WHERE a.id = 3 {FIRST}",
        f"MATCH (a:P) WHERE a.age > 5 {FIRST}",
    ],
)
def test_other_inputs_are_sorted(plans, text):
    assert SCAN not in plans.physical(text, k=2)


def test_the_scanned_node_is_tested_only_for_labels_that_the_index_does_not_imply(plans):
    inner = plans.operator(SCAN, f"MATCH (a:P) {FIRST}").children[0]
    assert not any(":P" in operator.describe() for operator in operators(inner))


def test_no_variant_is_planned_for_an_input_that_is_cheaper_than_opening_the_index(people):
    text = f"MATCH (a:P) {FIRST}"
    top, unordered = people.plan(text).rewritten.input.input, people.operator("NodeScan", text)
    assert index_ordering.for_top(top, unordered, people.catalog(), lambda *_: pytest.fail("planned")) is unordered


def test_the_variant_is_planned_with_the_labels_of_the_scanned_node_alone(plans):
    text, scopes = f"MATCH (a:P)-[:IN]->(c:City) {FIRST}", []
    unordered = plans.operator("NodeScan", "MATCH (a:P) RETURN a")

    def plan(node, catalog, scanned):
        scopes.append(catalog.scope.labels)
        return unordered

    index_ordering.for_top(plans.plan(text).rewritten.input.input, unordered, plans.catalog(), plan)
    assert scopes == [{"a": ("P",)}]


def test_the_inner_plan_is_estimated_for_all_scanned_nodes(plans):
    inner = plans.operator(SCAN, "MATCH (a:P) RETURN a.id ORDER BY a.id LIMIT 4").children[0]
    assert inner.estimate.rows == pytest.approx(4)
