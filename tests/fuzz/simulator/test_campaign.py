"""Runs the simulator on a fixed set of seeds, and on new seeds until the time budget is spent."""

import os
import time

import pytest

from memoradb.fuzz.simulator.campaign import Tally, campaign
from memoradb.fuzz.simulator.scenario import scenario

SEEDS = 300
SECONDS = int(os.environ.get("MEMORADB_SIMULATE_SECONDS", "180"))


def _judge(tally: Tally | None) -> None:
    assert tally is not None
    told = "\n".join(f"{failure.error}\n  {failure.command}" for failure in tally.failures)
    assert not tally.failures, told


@pytest.mark.timeout(600)
def test_seeds_that_are_always_the_same() -> None:
    tally = None
    for tally in campaign(scenario(seed) for seed in range(SEEDS)):
        if tally.failures:
            break
    _judge(tally)


@pytest.mark.timeout(600)
@pytest.mark.parametrize("storage", [False, True], ids=["memory", "storage"])
def test_seeds_that_nobody_has_seen(storage: bool) -> None:
    first = time.time_ns() // 1_000_000_000
    until = time.monotonic() + SECONDS / 2
    tally = None
    for tally in campaign(scenario(seed, storage) for seed in range(first, first + 1_000_000)):
        if tally.failures or time.monotonic() > until:
            break
    _judge(tally)
