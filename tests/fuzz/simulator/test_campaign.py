"""The simulated clusters keep their invariants."""

import pytest

from memoradb.fuzz.simulator.campaign import campaign
from memoradb.fuzz.simulator.scenario import scenario
from tests import campaigns


def _judge(seeds: range, storage: bool | None = None) -> None:
    for tally in campaign(scenario(seed, storage) for seed in seeds):
        assert not tally.failures, "\n".join(f"{failure.error}\n  {failure.command}" for failure in tally.failures)
    assert tally.seeds == len(seeds)


@campaigns.seeds(quick=20, long=40, soak=5_000)
def test_clusters_keep_their_invariants(seeds: range) -> None:
    _judge(seeds)


@pytest.mark.gate
@campaigns.seeds(quick=0, long=6, soak=500)
def test_clusters_with_real_storage_keep_their_invariants(seeds: range) -> None:
    _judge(seeds, storage=True)
