"""The oracle ``spill`` makes queries spill, and finds an order that depends on memory."""

from memoradb.fuzz import campaign
from memoradb.fuzz.campaign import Settings, stress
from memoradb.memql.exec.runtime import arrival


def by_partition(runs, context):
    """Emit one partition after the other, without merging them."""
    for run in runs:
        while run.blocks:
            yield run.take(run.blocks[0].last)


def test_a_campaign_finds_rows_that_come_back_by_partition(monkeypatch):
    monkeypatch.setattr(arrival, "_merged", by_partition)
    monkeypatch.setattr(campaign, "FINDINGS_MAX", 1)
    monkeypatch.setattr(campaign, "ATTEMPTS", 0)
    ((_, finding),) = stress(Settings(iterations=100, modes=("spill",))).findings
    assert finding.oracle == "spill"
    assert "order" in finding.what
