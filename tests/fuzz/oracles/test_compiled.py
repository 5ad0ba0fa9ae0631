"""The oracle ``compiled`` finds nothing, but would find a function with another order or a missed conflict."""

from collections import Counter
from contextlib import closing

from memoradb.fuzz.campaign import Settings, stress
from memoradb.fuzz.oracles import compiled
from memoradb.fuzz.oracles.engine import Bench
from memoradb.fuzz.strategies.queries import Query
from memoradb.memql.compiled import support
from memoradb.storage.overlay import recorder
from tests import campaigns

GRAPH = "UNWIND range(0, 3) AS i CREATE (:A {id: i, x: 1})"


def finding(text):
    with closing(Bench(GRAPH)) as bench:
        return compiled.compiled_and_in_batches(bench, Query(text), Counter())


@campaigns.seeds(quick=0, long=40, soak=3_000)
def test_compiled_runs_are_like_those_in_batches(seeds):
    report = stress(
        Settings(iterations=len(seeds), seed=700 + seeds.start, modes=("compiled",), varies_thresholds=False)
    )
    assert not report.findings, report.text()
    assert report.tally.compiled_runs[compiled.FINISHED] > len(seeds) / 2 and "Compiled at once: " in report.text()


def test_another_order_of_ties_is_found(monkeypatch):
    text = "MATCH (n) RETURN n.id ORDER BY n.x"
    assert finding(text) is None
    monkeypatch.setattr(support, "sort", lambda rows, _: rows.reverse())
    assert "differs" in finding(text).what


def test_a_read_that_is_not_recorded_is_found(monkeypatch):
    text = "MATCH (n) WHERE n.x < 5 RETURN n.id"
    monkeypatch.setattr(compiled, "CONCURRENT", ("MATCH (n) SET n.x = 7",))
    assert finding(text) is None
    monkeypatch.setattr(recorder, "_recording", lambda read, _: read)
    assert "misses a conflict" in finding(text).what
