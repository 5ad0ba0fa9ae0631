"""The operations of the query benchmarks: their sections, targets, peers and parameters."""

from __future__ import annotations

import random
from dataclasses import dataclass
from typing import Any

from .adapters import Parameters


@dataclass(frozen=True)
class Operation:
    """A benchmark operation. ``target`` is its time limit in milliseconds, or None if it has no absolute limit."""

    name: str
    section: str
    target: float | None
    peers: tuple[str, ...]
    calls: int = 40
    """Maximum calls per round. The time budget may end a round earlier."""
    is_write: bool = False


COLUMNAR, ALL = ("ladybug", "duckdb"), ("ladybug", "duckdb", "sqlite")

OPERATIONS = (
    *(Operation(f"q{i}", "queries", None, COLUMNAR) for i in range(1, 10)),
    Operation("point", "point", 0.015, ALL, 400),
    Operation("hop1", "point", 0.04, ALL, 400),
    Operation("hop2", "point", 0.15, ALL, 400),
    Operation("var13", "paths", 1.0, ALL, 100),
    Operation("paths13", "paths", 15.0, ("ladybug",), 10),
    Operation("sp", "paths", 0.7, ALL, 100),
    Operation("tri", "paths", 20.0, ALL, 10),
    Operation("two_hop", "twohop", 5.0, COLUMNAR),
    Operation("two_hop_ends", "twohop", 20.0, COLUMNAR),
    Operation("two_hop_grouped", "twohop", 60.0, COLUMNAR),
    Operation("two_hop_flat", "twohop", 1_500.0, COLUMNAR, 1),
    Operation("scan", "scans", 1.0, COLUMNAR),
    Operation("contains", "scans", 2.0, COLUMNAR),
    Operation("top", "scans", 2.0, COLUMNAR),
    Operation("group_by_name", "scans", 1.0, COLUMNAR),
    Operation("columns", "scans", 60.0, ALL, 5),
    Operation("one_match", "matches", None, ("ladybug",), 3),
    Operation("two_matches", "matches", None, ("ladybug",), 3),
    Operation("batch_nodes", "writes", 30.0, ALL, 1, True),
    Operation("batch_edges", "writes", 40.0, ALL, 1, True),
    Operation("update1k", "writes", 3.0, ALL, 3, True),
    Operation("count_persons", "writes", 1.5, ALL, 5),
    Operation("count_follows", "writes", 8.0, ALL, 5),
    Operation("sum_age", "writes", 2.2, ALL, 5),
)
"""All operations in execution order. The last three read the state that the writes leave."""

SOCIAL_READS = (*(f"q{i}" for i in range(1, 10)), "point", "hop1", "hop2", "var13", "sp", "tri")
"""The reads of ``bench/social/run.py``, which every peer can run."""

TITLES = {
    "point": "point read",
    "hop1": "1 hop (24 rows)",
    "hop2": "distinct 2 hops",
    "var13": "1 to 3 hops, distinct ends",
    "paths13": "1 to 3 hops, 12K paths returned",
    "sp": "shortest path of a pair",
    "tri": "triangles in a city",
    "two_hop": "2-hop count, plain",
    "two_hop_ends": "2-hop count, predicates on both ends",
    "two_hop_grouped": "2-hop count, grouped by the end",
    "two_hop_flat": "2-hop, one predicate over both ends",
    "scan": "scan 100K, filter, aggregate",
    "contains": "CONTAINS over 100K names",
    "top": "two-key ORDER BY LIMIT 10",
    "group_by_name": "group by name",
    "columns": "100K rows of 3 columns",
    "one_match": "UNWIND of 400 pairs, one MATCH of both ends",
    "two_matches": "the same, a MATCH for each end",
    "batch_nodes": "UNWIND: 10K nodes",
    "batch_edges": "UNWIND: 10K relationships by key",
    "update1k": "UNWIND: set on 1K nodes",
    "count_persons": "count of nodes right after writes",
    "count_follows": "count of relationships right after writes",
    "sum_age": "sum of a property right after writes",
}

_FIXED_PARAMETERS: dict[str, list[Parameters]] = {
    "q3": [{"country": "United States"}],
    "q4": [{"lo": 30, "hi": 40}],
    "q5": [{"interest": "fine dining", "gender": "male", "city": "London", "country": "United Kingdom"}],
    "q6": [{"interest": "tennis", "gender": "female"}],
    "q7": [{"country": "United States", "lo": 23, "hi": 30, "interest": "photography"}],
    "q9": [{"age_1": 50, "age_2": 25}],
    "two_hop_ends": [{"young": 40, "old": 30}],
    "scan": [{"age": age} for age in (30, 35, 40)],
    "contains": [{"part": part} for part in ("ar", "Mer", "x")],
}
_FIRST_NEW_ID = 10_000_000
_BATCH_ROWS = 10_000


def parameters(operation: str, meta: dict[str, Any]) -> list[Parameters]:
    """Return the parameter sets of a read, which every engine cycles through."""
    vertices = meta["vertices"]
    match operation:
        case "point" | "hop1" | "hop2" | "var13" | "paths13":
            return [{"id": v} for v in vertices]
        case "sp":
            return [{"a": a, "b": b} for a, b in meta["pairs"]]
        case "tri":
            return [{"city": city["id"]} for city in meta["big_cities"][:10]]
        case "one_match" | "two_matches":
            return [{"rows": [{"a": v, "b": w} for v, w in zip(vertices, vertices[7:] + vertices[:7], strict=True)]}]
    return _FIXED_PARAMETERS.get(operation, [{}])


def write_parameters(operation: str, round_number: int, call: int) -> Parameters:
    """Return the parameters of one call of a write. The ids of new nodes never repeat."""
    first, batch = 2 * _FIRST_NEW_ID + round_number * 1_000_000 + call * _BATCH_ROWS, range(_BATCH_ROWS)
    match operation:
        case "create1":
            key = _FIRST_NEW_ID + round_number * 100_000 + call
            return {"id": key, "name": f"New {call}", "gender": "female", "age": 30 + call % 20}
        case "batch_nodes":
            rows = [{"id": first + i, "name": f"Batch {i}", "gender": "male", "age": 20 + i % 50} for i in batch]
        case "batch_edges":  # a ring over the nodes created in this round, so there are no duplicates
            rows = [{"a": first + i, "b": first + (i + 1 + call) % _BATCH_ROWS} for i in batch]
        case "update1k":
            keys = random.Random(round_number * 1000 + call).sample(range(1, 2001), 1000)
            rows = [{"id": key, "age": 20 + (key * 7 + call) % 50} for key in keys]
        case _:
            raise KeyError(operation)
    return {"rows": rows}
