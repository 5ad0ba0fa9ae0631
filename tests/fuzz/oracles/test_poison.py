"""Values outside a statement's matches cannot make it fail, and the oracle ``poison`` notices if they do."""

from contextlib import closing
from dataclasses import replace

import pytest

from memoradb.fuzz.campaign import Settings, guards, replay
from memoradb.fuzz.examine import examine
from memoradb.fuzz.oracles.agreement import Verdict
from memoradb.fuzz.oracles.compiled import FINISHED
from memoradb.fuzz.oracles.engine import Bench
from memoradb.fuzz.script import script_of
from memoradb.fuzz.strategies.drawing import RandomDraw
from memoradb.fuzz.strategies.guarded import FALLIBLES, POISON, generate_guarded_graph
from memoradb.fuzz.strategies.queries import Query
from memoradb.fuzz.strategies.values import text_of
from tests import campaigns
from tests.fuzz.finding_nothing import assert_finds_nothing

pytestmark = pytest.mark.gate

GRAPH = "CREATE (:A {id: 0, votes: 2})-[:R {votes: 1}]->(:B {id: 1, rank: 3}), (:A {id: 1, votes: 3})"
GUARD = "(a)-[:R]->() AND "
READ = Query(f"MATCH (a:A) WHERE {GUARD}6 / a.votes > 2 RETURN a.id")
WRITE = Query(f"MATCH (a:A) WHERE {GUARD}6 / a.votes > 2 SET a.seen = true", writes=True)


@campaigns.seeds(quick=120, soak=20_000)
def test_no_plan_fails_on_a_value_outside_its_matches(seeds):
    tally = assert_finds_nothing(guards, Settings(iterations=len(seeds), seed=seeds.start))
    assert tally.queries == len(seeds)
    # The campaign says little if its statements fail anyway, match nothing, or never get the plans at risk.
    assert tally.verdicts[Verdict.AGREED] > 0.9 * tally.queries
    assert tally.errors < 0.05 * tally.queries
    assert tally.with_rows > 0.35 * tally.queries
    assert tally.compiled_runs[FINISHED] > 0.2 * tally.queries
    assert not {"NodeIndexSeek", "ValueJoin", "Fold"} & set(tally.coverage.never_ran().replace(",", " ").split())


def test_each_fallible_condition_fails_on_its_poison_and_on_no_generated_value():
    with closing(Bench(generate_guarded_graph(RandomDraw("any"), 4, 4).statement())) as bench:
        conditions = []
        for fallible in FALLIBLES:
            for template in (fallible.test, fallible.join):
                conditions.append(template.format(value=fallible.value.format("a"), other="a"))
        queries = [Query(f"MATCH (a) RETURN {condition}") for condition in conditions]
        assert [query.text for query in queries if bench.engine(query).error] == []
        bench.database.execute(f"MATCH (a) SET a += {text_of(POISON)}")
        assert [query.text for query in queries if not bench.engine(query).error] == []


@pytest.fixture
def overtaken_guard(monkeypatch):
    """Make the engine test the fallible condition before its guard."""
    engine = Bench.engine

    def reordered(bench, query, options=None):
        engine_text = query.text.replace(GUARD, "").replace("> 2", "> 2 AND a.id + 0 = 0")
        return engine(bench, replace(query, text=engine_text), options)

    monkeypatch.setattr(Bench, "engine", reordered)


@pytest.mark.parametrize("query", [READ, WRITE], ids=["read", "write"])
def test_an_overtaken_guard_is_found_and_replayed_and_the_graph_is_restored(query, overtaken_guard, tmp_path):
    with closing(Bench(GRAPH)) as bench:
        before = bench.fingerprint()
        assert examine(bench, query, ("reference",)) is None
        finding = examine(bench, query, ("poison",))
        assert bench.fingerprint() == before
        assert examine(bench, query, ("reference",)) is None
    assert finding.oracle == "poison"
    assert finding.found == "DivisionByZero at runtime"
    script = script_of(GRAPH, query, finding).text()
    assert "MATCH (x) WHERE id(x) = 2 SET x += {`votes`: 0};" in script
    assert "(x) WHERE id(x) = 0" not in script
    (tmp_path / "found.mql").write_text(script, "utf-8")
    _, again = replay(tmp_path / "found.mql", ("poison",))
    assert again.oracle == "poison"


def test_the_indexes_are_dropped_again():
    with closing(Bench(GRAPH)) as bench:
        before = bench.database.execute("SHOW INDEXES").rows
        examine(bench, Query("MATCH (a:A)-[:R]->(b:B) WHERE b.rank = 6 / a.votes RETURN a.id"), ("poison",))
        assert bench.database.execute("SHOW INDEXES").rows == before
