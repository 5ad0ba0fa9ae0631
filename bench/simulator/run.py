"""Measures the cluster simulator in events per second on one core, with and without the storage engine.

    make bench-simulator

An event is a delivered message, a fired timer, a disk completion or a client request. The invariants are checked after
each. The reference is the rate of a fixed Python loop.
"""

from __future__ import annotations

import time

from bench.report import Row, alternate, calibration, publish
from memoradb.fuzz.simulator.campaign import run
from memoradb.fuzz.simulator.scenario import scenario

SEEDS = {False: 100, True: 40}
"""The number of seeds to run without and with the storage engine."""


def events_a_second(storage: bool) -> float:
    """Return the events per CPU second over a fixed set of seeds."""
    began, events = time.process_time(), 0
    for seed in range(SEEDS[storage]):
        cluster, error = run(scenario(seed, storage))
        assert error is None, f"seed {seed}: {error}"
        events += cluster.events
    return events / (time.process_time() - began)


def loops_a_second() -> float:
    """Return the calibration loops per CPU second."""
    began = time.process_time()
    for _ in range(2_000):
        calibration()
    return 2_000 / (time.process_time() - began)


def main() -> None:
    found = alternate(
        {"memory": lambda: events_a_second(False), "storage": lambda: events_a_second(True), "loop": loops_a_second}
    )
    rows = [
        Row(name, found[key], found["loop"], "fixed loop", "a second")
        for name, key in (("events, state in memory", "memory"), ("events, real storage engine", "storage"))
    ]
    publish("simulator", "Events of simulated clusters, a second of one core, invariants checked after each", rows)
