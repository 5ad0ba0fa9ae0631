"""Eager aggregation against the reference interpreter, and on a graph that is large enough for it to win by cost."""

import random
from collections import Counter
from itertools import combinations

import numpy as np
import pytest

import memoradb
from memoradb.core.errors import ArithmeticOverflow, MemQLError
from memoradb.fuzz import thresholds
from memoradb.fuzz.oracles.agreement import Comparison, Verdict
from memoradb.fuzz.oracles.engine import Bench, Prepared
from memoradb.fuzz.oracles.metamorphic import EAGER_COSTS, EAGER_RIVALS
from memoradb.fuzz.oracles.reference.run import Exhausted
from memoradb.fuzz.strategies.drawing import RandomDraw
from memoradb.fuzz.strategies.grouped_matches import grouped_match
from memoradb.fuzz.strategies.queries import Query
from memoradb.memql.exec.rows.merge_rows import representatives
from memoradb.memql.options import Options
from memoradb.memql.syntax import parser
from tests import campaigns

NAME = "eager_aggregation"
CHAIN = "MATCH (a:N)-->(b)<--(c)-->(d) WHERE a.id < 9"
BRANCHES = "MATCH (a:N) OPTIONAL MATCH (a)-->(x) OPTIONAL MATCH (a)<--(y) OPTIONAL MATCH (a)-->(z)"


def operators(operator):
    yield operator
    for child in operator.children:
        yield from operators(child)


def plan_of(database, text, disabled=()):
    return database.query_engine.prepare(text, database.snapshot(), disabled).plan


def a_dense_graph(seed):
    """Five nodes with a cycle, a self-loop, parallel relationships, nulls, and values that are only equivalent."""
    draw = random.Random(seed)
    parts = []
    for i in range(5):
        x, m, f = map(draw.choice, (("null", 0, 1), ("null", 1, 1.0, "'a'"), ("null", 0.0, -0.0)))
        parts.append(f"(n{i}:{draw.choice('AB')} {{id: {i}, x: {x}, m: {m}, f: {f}}})")
    pairs = [(1, 1), (1, 2), (1, 2), (2, 1), *((draw.randrange(5), draw.randrange(5)) for _ in range(4))]
    parts += [f"(n{a})-[:{draw.choice('RRS')} {{x: {draw.choice(('null', 0, 1))}}}]->(n{b})" for a, b in pairs]
    return "CREATE " + ", ".join(parts)


@campaigns.seeds(quick=2, long=5, soak=300)
def test_answers_are_those_of_the_reference(seeds):
    seen = Counter()
    for seed in seeds:
        with thresholds.for_seed(seed):
            bench = Bench(a_dense_graph(seed))
            bench.database.query_engine.preparation.costs = EAGER_COSTS
            for number in range(15):
                text = grouped_match(RandomDraw(f"{seed} {number}"))
                try:
                    comparison = Comparison(bench, Prepared(Query(text), parser.parse(text)))
                except Exhausted:
                    continue
                seen.update(operator.name for operator in operators(plan_of(bench.database, text, EAGER_RIVALS).root))
                for rows, kernels in ((None, "always"), (5, "never" if number % 2 else "auto")):
                    found = bench.engine(
                        Query(text), Options(disabled_rules=EAGER_RIVALS, batch_rows=rows, kernels=kernels)
                    )
                    assert comparison.judge(found) is not Verdict.WRONG, f"{bench.graph}\n{text}\n{found.text()}"
            bench.close()
    assert seen.keys() >= {"MergeRows", "MergedExpand", "ZipBranches"}


@pytest.mark.parametrize("hops", [1, 2, 3])
def test_the_first_row_that_avoids_any_relationships_is_a_representative(hops):
    draw = np.random.default_rng(hops)
    groups, used = draw.integers(0, 4, 200), draw.integers(0, 8, (3, 200))
    kept = set(representatives(groups, list(used), hops, lambda: None).tolist())
    assert len(kept) < 150
    for avoided in combinations(range(8), hops):
        allowed = ~np.isin(used, avoided).any(axis=0)
        for group in range(4):
            assert set(np.flatnonzero(allowed & (groups == group))[:1].tolist()) <= kept


@pytest.fixture(scope="module")
def database():
    with memoradb.open() as database:
        database.execute("UNWIND range(0, 29) AS i CREATE (:N {id: i, kind: i % 4})")
        database.execute(
            "MATCH (a:N) UNWIND range(1, 14) AS k MATCH (b:N {id: (a.id * 7 + k * k) % 30}) CREATE (a)-[:R {w: k}]->(b)"
        )
        yield database


@pytest.mark.parametrize("memory_limit", [None, 200_000])
@pytest.mark.parametrize(
    "text",
    [
        f"{CHAIN} AND abs(a.id - b.id) < 25 AND NOT (a)-->(d) RETURN d.id, count(*)",
        f"{CHAIN} RETURN c.id, d.id, count(*)",
        "MATCH (a:N) WITH a ORDER BY a.id DESC LIMIT 20 MATCH (a)-->()<--()-->(d) RETURN collect(DISTINCT d.id)",
        f"{BRANCHES} RETURN a.kind, collect(DISTINCT x.id), collect(DISTINCT y.id), sum(z.id), count(*)",
        "MATCH (a:N)-->(b) WITH a, collect(b.id) AS l MATCH (a)-->()-->(c) "
        "WITH a, l, c, count(*) AS n RETURN sum(l[0] * n)",
    ],
)
def test_rows_and_their_order_stay_the_same(database, text, memory_limit):
    assert NAME in plan_of(database, text).rules
    late = database.execute(text, options=Options(disabled_rules=[NAME, "hash_join"]))
    options = Options() if memory_limit is None else Options(memory_bytes_max=memory_limit, batch_rows=256)
    assert database.execute(text, options=options).rows == late.rows


def test_an_error_in_a_row_that_is_not_the_first_of_its_group_is_raised(database):
    text = "MATCH (a:N)-[r]->(b)<--(c)-->(d) WHERE 1 / (a.id + r.w - 43) < 9 RETURN d.id, count(*)"
    assert NAME in plan_of(database, text).rules
    with pytest.raises(MemQLError, match="zero"):
        database.execute(text)


def test_only_a_count_fails_if_the_product_of_branches_overflows(database):
    counted = " OPTIONAL MATCH (a)-->()" * 17
    text = f"MATCH (a:N) OPTIONAL MATCH (a)-->(x) OPTIONAL MATCH (a)<--(y){counted} RETURN max(x.id), min(y.id)"
    assert database.execute(text).rows == [(29, 0)]
    with pytest.raises(ArithmeticOverflow):
        database.execute(f"{text}, count(*)")


@pytest.mark.parametrize(
    "text",
    [
        pytest.param(f"{CHAIN} RETURN DISTINCT d LIMIT 3", id="a limit streams"),
        pytest.param(f"{CHAIN} RETURN collect(d.id)", id="every row is kept, in order"),
        pytest.param(f"{CHAIN} AND rand() < 0.5 RETURN d, count(*)", id="a condition is volatile"),
        pytest.param(f"{CHAIN} RETURN a, b, c, d, count(*)", id="no variable is dropped"),
        pytest.param(f"{BRANCHES} RETURN sum(x.id * y.id * z.id)", id="an aggregate reads all branches"),
        pytest.param("MATCH (:N {id: 0})-->()-->(c) RETURN count(DISTINCT c)", id="the statement is short"),
    ],
)
def test_rows_are_left_alone_where_that_is_cheaper_or_needed(database, text):
    assert NAME not in plan_of(database, text).rules


@pytest.mark.parametrize("start", ["MATCH (a:N {id: 0})", "MATCH (n:N) WITH n AS a LIMIT 1"])
def test_one_node_is_estimated_to_make_one_group(database, start):
    text = f"{start} MATCH (a)-->(b) WITH a, b, count(*) AS n MATCH (b)-->(c) RETURN a.id, a.kind, sum(n)"
    assert plan_of(database, text).root.estimate.rows == pytest.approx(1.0)
