"""Which groupings get eager aggregation."""

from contextlib import closing

import pytest
from msgspec.structs import replace

from memoradb.memql.optimize.eager_aggregation.step import shrunk
from tests.memql.small_plans import SmallPlans, operators

NAME = "eager_aggregation"
HOPS = "MATCH (a:P)-[:R]-(b)-[:R]-(c)"
CHAIN = "MATCH (a:P {id: 0})-[:R]->(b)<-[:R]-(c)-[:R]->(d)"
DENSE = (
    "UNWIND range(100, 107) AS i CREATE (n:P {id: i}) WITH collect(n) AS people "
    "UNWIND people AS a UNWIND range(1, 100) AS k WITH a, people[(a.id + k) % 8] AS b CREATE (a)-[:R]->(b)",
    "CREATE (a:P {id: 0}), (c:P {id: 1})-[:R]->(:P {id: 2}) "
    "WITH a, c UNWIND range(3, 6) AS i CREATE (a)-[:R]->(:P {id: i})<-[:R]-(c)",
)


@pytest.fixture(scope="module")
def dense():
    with closing(SmallPlans(DENSE)) as plans:
        yield plans


@pytest.mark.parametrize(
    ("text", "is_eager"),
    [
        (f"{HOPS} RETURN sum(c.id), max(c.id), size(collect(DISTINCT c.id))", True),
        (f"{HOPS} RETURN collect(c.id * 0)", False),
        (f"{HOPS} RETURN percentileDisc(DISTINCT c.id, 0.5)", False),
        (f"{HOPS} RETURN sum(c.id + toInteger(rand()))", False),
        (f"CREATE (:Log) WITH 1 AS one {HOPS} RETURN sum(c.id)", False),
        ("UNWIND range(1, 5) AS x UNWIND range(1, 5) AS y RETURN sum(x), sum(y)", False),
    ],
)
def test_rows_of_the_graph_merge_if_weights_can_stand_for_them(eager, text, is_eager):
    assert (NAME in eager.checked(text).rules) == is_eager
    assert NAME not in eager.plan(text, [NAME]).rules


def test_a_grouping_that_stays_as_it_is_lists_no_rejected_alternative(eager):
    text = "MATCH (a:P)-[:R]->(b) RETURN a, sum(b.id)"
    assert not eager.operator("Aggregation", text).estimate.alternatives
    assert NAME not in eager.plan(text).rules


@pytest.mark.parametrize(
    ("text", "joins"),
    [
        (f"{CHAIN} RETURN d.id, count(*)", False),
        (f"UNWIND [1, 2] AS i OPTIONAL {CHAIN} WHERE a.id <> i RETURN d.id, count(*)", False),
        (f"{CHAIN} RETURN a, b, c, d, count(*)", True),
    ],
)
def test_a_hash_join_gives_way_only_to_hops_whose_rows_merge(dense, text, joins):
    late, chosen = ({operator.name for operator in operators(dense.plan(text, off).root)} for off in ([NAME], []))
    assert "HashJoin" in late
    assert ("HashJoin" in chosen) == joins


@pytest.mark.parametrize(("planned_without", "disabled"), [(["hash_join"], []), ([], ["hash_join"])])
def test_the_input_is_planned_again_only_to_replace_a_join(dense, planned_without, disabled):
    text = f"{CHAIN} RETURN d.id, count(*)"
    planned = dense.operator("Aggregation", text, [NAME, *planned_without]).input
    replans = []
    shrunk(planned, frozenset("d"), (), 1.0, dense.catalog(disabled), replans.append)
    assert not replans


def test_a_join_stays_if_the_merged_hops_cost_more(dense):
    text = f"{CHAIN} RETURN d.id, count(*)"
    join = dense.operator("HashJoin", text, [NAME])
    hops = dense.operator("Expand", text, [NAME, "hash_join"])
    costly = hops.with_fields(estimate=replace(hops.estimate, cost=1e15))
    assert shrunk(join, frozenset("d"), (), 1.0, dense.catalog(), lambda _: hops) is not None
    assert shrunk(join, frozenset("d"), (), 1.0, dense.catalog(), lambda _: costly) is None
