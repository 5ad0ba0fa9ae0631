"""The oracle ``commit`` finds nothing, but would find a transaction that lists names in the order of writing."""

import pytest

from memoradb.fuzz import campaign
from memoradb.fuzz.campaign import Settings, stress
from memoradb.storage.overlay import view
from tests import campaigns
from tests.fuzz.finding_nothing import assert_finds_nothing


@campaigns.seeds(quick=0, long=60, soak=2_000)
def test_reads_are_the_same_before_and_after_the_commit(seeds):
    assert_finds_nothing(stress, Settings(iterations=len(seeds), seed=600 + seeds.start, modes=("commit",)))


@pytest.mark.parametrize(
    ("name", "unordered"),
    [("ordered_labels", lambda labels, *_: tuple(labels)), ("ordered_by_key", lambda items, *_: items)],
)
def test_a_campaign_finds_names_in_the_order_of_writing(name, unordered, monkeypatch):
    monkeypatch.setattr(view, name, unordered)
    monkeypatch.setattr(campaign, "FINDINGS_MAX", 1)
    monkeypatch.setattr(campaign, "ATTEMPTS", 0)
    ((_, finding),) = stress(Settings(iterations=20, modes=("commit",))).findings
    assert finding.oracle == "commit"
