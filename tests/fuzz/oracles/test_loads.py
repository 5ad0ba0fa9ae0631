"""Wrapped loads run in batches with the effects of single rows, and that law notices planted faults."""

import numpy as np
import pytest

from memoradb.fuzz import thresholds
from memoradb.fuzz.campaign import Settings, loads
from memoradb.memql.exec.runtime.disjoint_rows import single_rows
from memoradb.memql.exec.subqueries.independence import Independence
from memoradb.memql.exec.writes.deferred import DeferredUpdate
from tests import campaigns


@campaigns.seeds(quick=15, long=20, soak=5_000)
def test_a_wrapped_load_runs_in_batches_with_the_graph_and_counters_of_single_rows(seeds):
    for seed in seeds:
        with thresholds.for_seed(seed):
            report = loads(Settings(iterations=1, seed=seed))
            assert not report.findings, report.text()
        assert report.tally.queries == 1


@pytest.mark.parametrize(
    ("owner", "method", "fault", "what"),
    [
        (Independence, "pieces", lambda _, batch: single_rows(batch), "runs row by row"),
        (DeferredUpdate, "violations", lambda _, rows, context: np.zeros(rows.length, np.bool_), "A batch"),
    ],
)
def test_the_law_finds_a_planted_fault(owner, method, fault, what, monkeypatch):
    monkeypatch.setattr(owner, method, fault)
    monkeypatch.setattr("memoradb.fuzz.campaign.FINDINGS_MAX", 1)
    ((_, finding),) = loads(Settings(iterations=100, seed=0)).findings
    assert what in finding.what
