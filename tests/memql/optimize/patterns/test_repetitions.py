"""The estimates of a repeated relationship follow the algorithm that will run it, and decide where it starts."""

from contextlib import closing

import pytest

from memoradb.memql.optimize.patterns.joins import Joins
from tests.memql.small_plans import SmallPlans

NODES = 100
SETUP = (
    "CREATE INDEX FOR (p:P) ON (p.id)",
    f"UNWIND range(0, {NODES - 1}) AS i CREATE (n:P {{id: i}}) WITH collect(n) AS people UNWIND people AS a "
    f"UNWIND range(1, 8) AS k WITH a, k, people[(a.id * 7 + k) % {NODES}] AS b CREATE (a)-[:R {{w: k}}]->(b)",
)
START, END = "(a:P {id: 0})", "(b:P {id: 5})"


@pytest.fixture(scope="module")
def plans():
    with closing(SmallPlans(SETUP)) as plans:
        yield plans


@pytest.mark.parametrize(
    ("name", "text", "is_searched"),
    [
        ("VarLengthExpand", f"MATCH {START}-[:R*1..5]->(b) RETURN b", False),
        ("Reach", f"MATCH {START}-[:R*1..5]->(b) RETURN DISTINCT a, b", True),
        ("PathSearch", f"MATCH p = shortestPath({START}-[:R*1..5]->(b)) RETURN p", True),
    ],
)
def test_a_search_gives_at_most_one_row_for_each_node(plans, name, text, is_searched):
    assert (plans.operator(name, text).estimate.rows <= NODES) == is_searched


def test_a_hop_condition_thins_out_every_level(plans):
    expand = plans.operator("VarLengthExpand", f"MATCH {START}-[:R*1..5 {{w: 1}}]->(b) RETURN b")
    assert expand.estimate.rows == pytest.approx(5, rel=0.2)


def test_only_an_unbounded_shortest_search_is_charged_for_every_relationship(plans):
    def cost(selector, high):
        text = f"MATCH {selector} {START}-[:R {{w: 1}}]->{{1,{high}}}(b) RETURN DISTINCT a, b"
        return plans.operator("Reach", text).estimate.cost

    assert cost("", "") == cost("", 6)
    assert cost("ANY SHORTEST", "") > cost("ANY SHORTEST", 6)


def test_a_search_meets_in_the_middle_only_with_both_ends_and_no_least_length(plans):
    def cost(low, end):
        text = f"MATCH {START}, {END} WITH a, b LIMIT 1 MATCH (a)-[:R*{low}..4]->({end}) RETURN DISTINCT a, {end}"
        return plans.operator("Reach", text).estimate.cost

    assert cost(1, "b") < 0.95 * cost(1, "c")
    assert cost(2, "b") == pytest.approx(cost(2, "c"), rel=0.02)


@pytest.mark.parametrize("rest", ["", "-[:R]->(c)", ", (a)<-[:R]-(c)"])
def test_both_selective_ends_are_found_before_a_long_repetition(plans, rest):
    assert plans.operator("VarLengthExpand", f"MATCH {START}-[:R*1..6]->{END}{rest} RETURN *").into


@pytest.mark.parametrize("pattern", [f"{START}-[:R*]->(b:P)", f"(a:P)-[:R*]->{END}"])
def test_all_shortest_paths_wait_for_both_ends(plans, pattern):
    assert len(plans.operator("PathSearch", f"MATCH p = allShortestPaths({pattern}) RETURN p").path.bound) == 2


def test_a_long_chain_of_single_hops_that_is_read_as_a_set_becomes_a_search(plans):
    assert "contract_chain" in plans.plan(f"MATCH {START}{'-[:R]->()' * 5}-[:R]->(b) RETURN DISTINCT b").rules


@pytest.mark.parametrize(
    ("pattern", "crosses"),
    [
        (f"{START}-[:R]->{END}", False),
        (f"{START}-[:R*1..6]->{END}", True),
        (f"{START}-[:R*1..6]->{END}, (a)-[:R]->(b)", False),
        (f"(c)-[:R]->{START}-[:R*1..6]->{END}-[:R]->(d)", True),
    ],
)
def test_parts_are_crossed_only_if_nothing_but_repetitions_connects_them(plans, monkeypatch, pattern, crosses):
    crossed, pairs = Joins.crossed, []

    def recorded(joining, left, right, may_join):
        if left.last is not None:  # the empty input is always crossed with the whole pattern
            pairs.append((left, right))
        return crossed(joining, left, right, may_join)

    monkeypatch.setattr(Joins, "crossed", recorded)
    plans.plan(f"MATCH {pattern} RETURN *")
    assert bool(pairs) == crosses
