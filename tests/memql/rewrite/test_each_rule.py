"""Each rewrite rule and physical alternative alone, against the reference interpreter: see ``each_switch``."""

from __future__ import annotations

import pytest

from memoradb.fuzz import thresholds
from memoradb.memql.rewrite.switches import KERNEL, switches
from tests import campaigns
from tests.memql.rewrite.biased import BIASED
from tests.memql.rewrite.each_switch import check_switch


def test_every_switch_has_queries_that_make_it_fire() -> None:
    assert set(BIASED) == set(switches())


@campaigns.seeds(quick=50, soak=1_000)
@pytest.mark.parametrize("name", [name for name in switches() if not name.startswith(KERNEL)])
def test_a_rule_changes_no_answer(name: str, seeds: range, monkeypatch: pytest.MonkeyPatch) -> None:
    check_switch(name, seeds, monkeypatch)


@campaigns.seeds(quick=0, long=50, soak=1_000)
def test_a_greedy_plan_joins_from_an_anchor_too(seeds: range, monkeypatch: pytest.MonkeyPatch) -> None:
    with thresholds.tiny(["memql.optimize.patterns.planner.PAIRS_MAX"]):
        check_switch("join_from_anchor", seeds, monkeypatch)
