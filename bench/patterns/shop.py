"""A shop of two million relationships, and patterns of 8 to 17 nodes over it, in MemQL and in SQL."""

from __future__ import annotations

import random
from itertools import cycle
from typing import Final, NamedTuple

import numpy as np
import pyarrow as pa

from bench.public.graph import Tables

SIZES: Final = {
    "Line": 360_000,
    "Sale": 160_000,
    "Review": 60_000,
    "Customer": 50_000,
    "Product": 20_000,
    "Clerk": 4_000,
    "Supplier": 2_000,
    "City": 2_000,
    "Brand": 1_500,
    "Shop": 1_000,
    "Date": 1_000,
    "Category": 400,
    "Maker": 300,
    "Port": 200,
    "Country": 100,
    "Chain": 100,
    "Week": 100,
    "Region": 40,
}

REFERENCES: Final = {
    "Line": ("Sale", "Product", "Supplier"),
    "Sale": ("Customer", "Shop", "Clerk", "Date"),
    "Review": ("Product",),
    "Customer": ("City",),
    "Product": ("Brand", "Category"),
    "Supplier": ("Port",),
    "City": ("Country",),
    "Brand": ("Maker",),
    "Shop": ("Chain",),
    "Date": ("Week",),
    "Country": ("Region",),
}
"""Each node has one relationship to a node of each of these labels."""

HOPS: Final = [(source, target) for source, targets in REFERENCES.items() for target in targets]

ZONES: Final = 4
"""A node refers to nodes of its own ``zone``. So a test of seven nodes for one zone passes 4,096 times as many matches
as it would if they were independent."""

HUB_SHARE: Final = 0.05
"""The share of the lines that have product 1, which is 1,000 times the mean."""

FAMILIES: Final = ("selective", "correlated", "skewed")
"""The kinds of conditions. The statistics are right only about the first."""

RESULTS: Final = ("extremes", "count", "groups", "rows")


class Pattern(NamedTuple):
    cypher: str
    sql: str


def tables(scale: float) -> Tables:
    """Generate the graph. The nodes with ``ID`` 0 refer to each other, and have 0 in all properties."""
    generator = np.random.default_rng(0)
    sizes = {label: ZONES * max(1, round(size * scale / ZONES)) for label, size in SIZES.items()}

    def drawn(values: int, count: int) -> np.ndarray:
        return np.append(0, generator.integers(values, size=count - 1))

    nodes = {}
    for label, size in sizes.items():
        x = drawn(1_000, size)
        if label == "Product":
            x[1] = 999  # no condition on x selects the hub
        nodes[label] = pa.table({"ID": np.arange(size), "x": x, "zone": np.arange(size) % ZONES})
    edges = []
    for source, target in HOPS:
        targets = drawn(sizes[target] // ZONES, sizes[source]) * ZONES + np.arange(sizes[source]) % ZONES
        if source == "Product":
            targets[1] = 0  # so the conditions on the hub's brand and category hold
        if (source, target) == ("Line", "Product"):
            targets[generator.random(len(targets)) < HUB_SHARE] = 1
        rows = pa.table({"src": np.arange(len(targets)), "dst": targets})
        edges.append((f"{source}_{target}", source, target, rows))
    return Tables(nodes, edges)


def patterns() -> dict[str, Pattern]:
    """Return two patterns of each size for each family of conditions."""
    found = {}
    for family in FAMILIES:
        results = cycle(RESULTS)
        for size in range(8, 18):
            for result in (next(results), next(results)):
                name = f"{family}: {size} nodes, {result}"
                found[name] = _pattern(random.Random(name), family, size, result)
    return found


def _pattern(chance: random.Random, family: str, size: int, result: str) -> Pattern:
    labels, hops = ["Line", "Product"], [("Line", "Product")]
    while len(labels) < size:
        hop = chance.choice([hop for hop in HOPS if (hop[0] in labels) != (hop[1] in labels)])
        hops.append(hop)
        labels += [label for label in hop if label not in labels]
    where = " AND ".join(_conditions(chance, family, labels))
    first, second = (f"{_variable(label)}.x" for label in chance.sample(labels, 2))
    returned = {
        "extremes": f"count(*), min({first}), max({second})",
        "count": "count(*)",
        "groups": f"count(*), {first}",
        "rows": f"{first} + 1, {second}",
    }[result]
    paths = [f"({_variable(a)}:{a})-[:{a}_{b}]->({_variable(b)}:{b})" for a, b in hops]
    joins = ["Line AS the_line"]
    for (source, target), added in zip(hops, labels[1:], strict=True):
        table = f"{source}_{target}"
        ends = {source: f"{table}.src = {_variable(source)}.ID", target: f"{table}.dst = {_variable(target)}.ID"}
        known = target if added == source else source
        joins.append(f"JOIN {table} ON {ends[known]} JOIN {added} AS {_variable(added)} ON {ends[added]}")
    grouping = f" GROUP BY {first}" if result == "groups" else ""
    return Pattern(
        f"MATCH {', '.join(paths)} WHERE {where} RETURN {returned}",
        f"SELECT {returned} FROM {' '.join(joins)} WHERE {where}{grouping}",
    )


def _conditions(chance: random.Random, family: str, labels: list[str]) -> list[str]:
    """Return conditions on two to four nodes. The correlated family has seven more."""
    first, *others = map(_variable, chance.sample(labels, chance.randint(2, 4)))
    conditions = [f"{name}.x < {chance.choice((10, 50, 200))}" for name in others]
    if family == "selective":
        conditions.append(f"{first}.x < {chance.choice((1, 5, 20))}")
    elif family == "correlated":
        conditions += [f"{_variable(label)}.zone = 0" for label in chance.sample(labels, 7)]
    else:
        conditions = [term for term in conditions if not term.startswith("the_product.")]
        conditions.append("the_product.ID = 1")
    return conditions


def _variable(label: str) -> str:
    return f"the_{label.lower()}"
