"""Plans made with wrong statistics may be slow; they are never wrong.

The openCypher kit runs with such statistics too (``tests/kit``).
"""

from __future__ import annotations

import pytest

from memoradb.fuzz.oracles.agreement import Comparison, Verdict
from memoradb.fuzz.oracles.engine import Bench, Prepared
from memoradb.fuzz.oracles.reference.run import Exhausted
from memoradb.fuzz.strategies.drawing import RandomDraw
from memoradb.fuzz.strategies.graphs import generate_graph
from memoradb.fuzz.strategies.queries import generate_query
from memoradb.memql.session import Options
from tests import campaigns
from tests.memql.optimize.scrambled import ScrambledStatistics, scramble

SCHEMA = ("CREATE INDEX FOR (n:A) ON (n.x)", "CREATE INDEX FOR (n:B) ON (n.y)", "CREATE INDEX FOR ()-[r:R]-() ON (r.x)")


def batch_rows(bench: Bench, prepared: Prepared, number: int) -> int | None:
    """Choose tiny batches, but larger ones for a query with so many matches that it would need tens of thousands."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr("memoradb.fuzz.oracles.engine.STEPS_MAX", 10_000)
        try:
            bench.reference(prepared)
        except Exhausted:
            return 1_024
    return (None, 1, 3)[number % 3]


@campaigns.seeds(quick=20, long=40, soak=1_000)
def test_plans_made_with_scrambled_statistics_give_the_same_rows(seeds, monkeypatch):
    compared = 0
    bench: Bench | None = None
    for number in seeds:
        if number % 10 == 0 or bench is None:
            if bench is not None:
                bench.close()
            bench = Bench(generate_graph(RandomDraw(f"scrambled graph {number}"), 3, 7).statement())
            for statement in SCHEMA if number % 20 else ():
                bench.database.execute(statement)
        prepared = Prepared.of(generate_query(RandomDraw(f"scrambled query {number}")))
        if prepared.statement is None:
            continue
        try:
            comparison = Comparison(bench, prepared)
        except Exhausted:
            continue
        options = Options(batch_rows=batch_rows(bench, prepared, number))
        for seed in (number, -number - 1):
            with monkeypatch.context() as patch:  # otherwise each seed would wrap the one before
                scramble(seed, patch.setattr)
                bench.database.query_engine.forget_plans()
                found = bench.engine(prepared.query, options)
            assert comparison.judge(found) is not Verdict.WRONG, (
                f"seed {seed}\n{bench.graph}\n\n{prepared.query.text}\n{prepared.query.parameters}\n"
                f"expected: {comparison.expected.text()}\nfound: {found.text()}"
            )
        compared += 1
    if bench is not None:
        bench.close()
    assert compared > len(seeds) // 2


def test_scrambled_statistics_answer_the_same_question_alike_and_lead_to_other_plans(monkeypatch):
    assert ScrambledStatistics(1).values("A", "x") == ScrambledStatistics(1).values("A", "x")
    with Bench("UNWIND range(1, 50) AS i CREATE (:A {x: i})-[:R]->(:B {y: i % 3})-[:S]->(:C)").database as database:
        text = "EXPLAIN MATCH (a:A)-[:R]->(b:B)-[:S]->(c:C) WHERE a.x > 3 AND b.y = 1 RETURN a, b, c"
        plans = set()
        for seed in range(12):
            scramble(seed, monkeypatch.setattr)
            plan = database.execute(text).summary.plan
            assert plan is not None
            plans.add(plan.split("Physical plan")[1].split("Rules")[0])
    assert len(plans) > 3
