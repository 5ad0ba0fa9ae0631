"""A batch leaves the graph as its rows do one by one, and that law notices the faults that it was made for."""

from memoradb.fuzz import thresholds
from memoradb.fuzz.campaign import Settings, imports
from memoradb.fuzz.oracles.one_by_one import one_by_one
from memoradb.fuzz.strategies.drawing import RandomDraw
from memoradb.fuzz.strategies.imports import LARGE_THRESHOLDS, generate_base, generate_import
from memoradb.memql.exec.rows.procedure import ProcedureCall
from memoradb.memql.exec.runtime.traversal import unweighted
from memoradb.memql.exec.writes.merge import SHARED_ROWS_MIN, Merge
from tests import campaigns


@campaigns.seeds(quick=15, long=20, soak=5_000)
def test_a_batch_leaves_the_graph_as_its_rows_do(seeds):
    for seed in seeds:
        with thresholds.for_seed(seed):
            report = imports(Settings(iterations=1, seed=seed))
            assert not report.findings, report.text()
        assert report.tally.queries == 1


@campaigns.seeds(quick=0, long=1, soak=12)
def test_so_does_a_batch_that_the_engine_cuts(seeds):
    for seed in seeds:
        draw = RandomDraw(f"large import {seed}")
        size = LARGE_THRESHOLDS[seed % len(LARGE_THRESHOLDS)] + 1 - seed // len(LARGE_THRESHOLDS) % 2
        query = generate_import(draw, size)
        finding = one_by_one(*generate_base(draw), query)
        assert finding is None, f"{query.text}\n{finding.text()}"


def first_finding(monkeypatch):
    monkeypatch.setattr("memoradb.fuzz.campaign.FINDINGS_MAX", 1)
    ((script, finding),) = imports(Settings(iterations=150, seed=15)).findings
    return script.query.text, finding


def test_the_law_finds_arguments_that_were_evaluated_too_early(monkeypatch):
    def whole_batches(self, frame, context):
        return unweighted(context.batches(self.input, frame.whole()), context)

    monkeypatch.setattr(ProcedureCall, "_pieces", whole_batches)
    text, finding = first_finding(monkeypatch)
    assert finding.oracle == "one by one" and "CALL apoc." in text


def test_the_law_finds_a_merge_that_fails_only_with_many_keys_and_a_label_for_each(monkeypatch):
    right = Merge._matches_by_key

    def planted(self, leaders, keys, context):
        if self._names and not self.relationships and leaders.length >= SHARED_ROWS_MIN:
            raise ValueError("zip() argument 2 is longer than argument 1")
        return right(self, leaders, keys, context)

    monkeypatch.setattr(Merge, "_matches_by_key", planted)
    text, finding = first_finding(monkeypatch)
    assert finding.oracle == "crash" and "MERGE" in text and "$(row." in text
