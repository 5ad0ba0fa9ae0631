"""The campaign of takeovers, and the planted bugs that it must find."""

from collections import Counter

import pytest

from memoradb.backup.repository import Repository
from memoradb.fuzz.takeovers import run
from tests.campaigns import seeds


def test_a_seed_repeats_its_run():
    assert run(1, takeovers=3) == run(1, takeovers=3)


@seeds(quick=0, long=1, soak=50)
def test_nothing_acknowledged_is_lost_or_doubled_and_no_read_is_stale(seeds, monkeypatch):
    counts = Counter()
    for seed in seeds:
        # Small limits make epochs end, and pieces leave the manifests, within a run.
        monkeypatch.setattr("memoradb.backup.repository.EPOCH_MANIFESTS", (5, 128)[seed % 3 == 2])
        monkeypatch.setattr("memoradb.backup.repository.INLINE_BYTES", (2_000, 256 << 10)[seed % 2])
        monkeypatch.setattr("memoradb.storage.checkpoint.shipping.TAIL_BYTES_MIN", (500, 128 << 10)[seed % 5 == 4])
        report = run(seed)
        assert not report.faults, "\n".join([f"seed {seed}", *report.faults])
        counts += report.counts
    print(dict(counts))
    assert counts["takeovers"] >= 20 * len(seeds) and counts["writes"] and counts["reads"] and counts["sleeps"]


def without_listing(repository, number=None, confirm=Repository.confirm):
    return None if number else confirm(repository)


PLANTED = {
    "reads are not confirmed": ("bucket.owner.Owner.confirm", lambda _: None),
    "commits do not wait for the store": ("bucket.owner.Owner.wait", lambda _, position: position),
    "no listing follows a commit": ("backup.repository.Repository.confirm", without_listing),
    "retries are not recognised": ("storage.transactions.commit_pipeline.CommitPipeline.check_new", lambda *_: None),
}


@pytest.mark.parametrize("bug", PLANTED)
def test_a_planted_bug_is_found(bug, monkeypatch):
    monkeypatch.setattr("memoradb.backup.repository.EPOCH_MANIFESTS", 2)
    monkeypatch.setattr(f"memoradb.{PLANTED[bug][0]}", PLANTED[bug][1])
    assert any(run(seed, takeovers=10).faults for seed in range(20))
