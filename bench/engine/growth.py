"""Measures how time and memory per element scale over three graph sizes, each ten times the last.

It uses CPU time, so that other load on the machine does not distort the curves.

In the standard social graph the mean degree grows with the size, because both the hubs and their followers are a
fraction of all persons. Here the number of hubs is fixed, so relationships and 2-hop paths grow linearly, and any
nonlinearity comes from the engine.
"""

from __future__ import annotations

import itertools
import statistics
from typing import Any

from bench.report import Row

from .graph import Follows, data_set, with_hubs
from .worker import Worker
from .workload import OPERATIONS, parameters

HUBS = 500
SKIPPED = ("one_match", "two_matches", "paths13")
NODE_QUESTIONS = ("scan", "contains", "top", "group_by_name", "columns")


def follows(rng: Any, persons: int) -> Follows:
    """Draw ten uniform relationships per person, plus the followers of a fixed number of hubs."""
    sources, targets = (rng.integers(1, persons + 1, 10 * persons) for _ in range(2))
    return with_hubs(rng, persons, sources, targets, HUBS)


def measured(persons: int, rounds: int, budget: float) -> dict[str, Any]:
    """Measure load time, memory and query times at one size."""
    data, meta = data_set(persons, "growth", follows)
    path = data.parent / "memoradb"
    loader = Worker("memoradb", path)
    loaded = loader.call("load", data)
    loader.stop()
    nodes = sum(meta[name] for name in ("persons", "cities", "states", "countries", "interests"))
    relationships = meta["follows"] + meta["has_interest"] + meta["lives_in"] + meta["cities"] + meta["states"]
    worker = Worker("memoradb", path)
    opened = worker.call("open", meta["vertices"][0])
    reads = [o for o in OPERATIONS if o.section not in ("writes",) and o.name not in SKIPPED]
    reads.sort(key=lambda o: o.name not in NODE_QUESTIONS)
    resident: dict[str, float] = {}
    times: dict[str, float] = {}
    for number, operation in enumerate(reads):
        if number == len(NODE_QUESTIONS):
            resident["nodes"] = worker.call("resident") - opened["resident"]
        sets = parameters(operation.name, meta)[:10]
        worker.call("answers", operation.name, sets[:1])
        found: list[float] = []
        for _ in range(rounds):
            found += worker.call("measure", operation.name, sets, budget, "warm")[1]
        times[operation.name] = statistics.median(found) * 1e3
    resident["all"] = worker.call("resident") - opened["resident"]
    worker.stop()
    return {
        "persons": persons,
        "nodes": nodes,
        "relationships": relationships,
        "paths of two hops": meta["paths2"],
        "load CPU s": loaded["cpu"],
        "disk MB": loaded["disk"] / 1e6,
        "open and first read ms": opened["cpu"] * 1e3,
        "bytes of a node": resident["nodes"] / nodes,
        "bytes of a relationship": (resident["all"] - resident["nodes"]) / relationships,
        "load us of an element": loaded["cpu"] * 1e6 / (nodes + relationships),
        "times ms": times,
    }


def growth(rounds: int, budget: float, sizes: tuple[int, ...]) -> tuple[list[Row], list[Any]]:
    """Return rows that compare each size with the previous one per element, and the raw figures."""
    found = [measured(size, min(rounds, 2), budget) for size in sizes]
    rows = []
    for small, large in itertools.pairwise(found):
        elements = (large["nodes"] + large["relationships"]) / (small["nodes"] + small["relationships"])
        name = f"{small['persons']:,} persons"
        for key in ("bytes of a node", "bytes of a relationship", "load us of an element"):
            rows.append(Row(f"growth, {large['persons']:,}: {key}", large[key], small[key], name, ""))
        for operation, ms in large["times ms"].items():
            title = f"growth, {large['persons']:,}: {operation}"
            rows.append(Row(title, ms, small["times ms"][operation] * elements, f"{elements:.1f} times {name}", "ms"))
    return rows, found


def show(found: list[dict[str, Any]]) -> None:
    """Print one column per size, with query times also in nanoseconds per element."""
    print("\n| growth | " + " | ".join(f"{size['persons']:,} persons" for size in found) + " |")
    print("|---" * (len(found) + 1) + "|")
    for name in (key for key in found[0] if key not in ("persons", "times ms")):
        print(f"| {name} | " + " | ".join(f"{size[name]:,.4g}" for size in found) + " |")
    for operation in found[0]["times ms"]:
        cells = []
        for size in found:
            ms = size["times ms"][operation]
            cells.append(f"{ms:,.4g} ms, {ms * 1e6 / (size['nodes'] + size['relationships']):,.3g} ns each")
        print(f"| {operation} | " + " | ".join(cells) + " |")
