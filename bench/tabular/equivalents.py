"""Loads, lookups and aggregates beside an equivalent form, which should take about as long."""

from __future__ import annotations

import random
import time
from collections.abc import Callable, Iterator, Sequence
from functools import partial
from typing import Any, Final

import memoradb
from bench.report import Row, alternate

LOADS: Final = {
    "two labels": "MERGE (a:Customer {id: row.a}) SET a.name = row.x MERGE (b:Product {id: row.b}) SET b.name = row.y",
    "`+=`": "MERGE (a:Order {id: row.id}) SET a += row MERGE (b:Customer {id: row.b})",
    "one label": "MERGE (a:Customer {id: row.id}) SET a.name = row.x MERGE (b:Customer {id: row.b})",
    "an edge list with names": (
        "MERGE (a:Customer {id: row.a}) ON CREATE SET a.name = row.x "
        "MERGE (b:Customer {id: row.b}) ON CREATE SET b.name = row.y"
    ),
}
WRAPPERS: Final = {
    "CALL": "UNWIND $rows AS row CALL (row) {{ {} }}",
    "FOREACH": "FOREACH (row IN $rows | {})",
    "IN TRANSACTIONS": "UNWIND $rows AS row CALL (row) {{ {} }} IN TRANSACTIONS",
}
_KEYS: Final = [
    f"CREATE CONSTRAINT FOR (n:{label}) REQUIRE n.id IS UNIQUE" for label in ("Customer", "Product", "Order")
]
_ON_A: Final = "CREATE INDEX FOR (n:F) ON (n.a)"
_UNIQUE: Final = "CREATE CONSTRAINT FOR (n:F) REQUIRE (n.a, n.b, n.c) IS UNIQUE"
SCHEMAS: Final = {
    "an index on a": [_ON_A],
    "an index on (a, b)": ["CREATE INDEX FOR (n:F) ON (n.a, n.b)"],
    "a constraint on (a, b, c)": [_UNIQUE],
    "that constraint and the index on a": [_UNIQUE, _ON_A],
}


def cpu_ms(work: Callable[..., object], *arguments: object) -> float:
    """Return the processor time of a call, in all threads."""
    started = time.process_time()
    work(*arguments)
    return 1e3 * (time.process_time() - started)


def _in_new_graph(setup: Sequence[str], text: str, rows: Sequence[Any] = ()) -> float:
    with memoradb.open() as db:
        for statement in (*setup, "CALL db.awaitIndexes()", f"EXPLAIN {text}"):
            db.execute(statement, {"rows": rows})
        return cpu_ms(db.execute, text, {"rows": rows})


def _compared(title: str, forms: dict[str, tuple[Any, ...]], rounds: int) -> Iterator[Row]:
    """Compare each form with the first. A form is the arguments of ``_in_new_graph``."""
    times = alternate({name: partial(_in_new_graph, *form) for name, form in forms.items()}, rounds)
    reference, *others = forms
    for name in others:
        yield Row(f"{title}, {name}", times[name], times[reference], reference, "ms")


def measure(rounds: int) -> Iterator[Row]:
    rng = random.Random(0)
    rows = [
        {"id": i, "a": rng.randrange(900), "b": rng.randrange(900), "x": f"x{i}", "y": f"y{i}"} for i in range(2_000)
    ]
    wrappers = {"plain": "UNWIND $rows AS row {}", **WRAPPERS}
    for title, nodes in LOADS.items():
        body = f"{nodes} MERGE (a)-[:R]->(b)"
        yield from _compared(title, {name: (_KEYS, text.format(body), rows) for name, text in wrappers.items()}, rounds)

    nested = [{"id": row["id"], "props": {"name": "José", "x": row["x"], "ends": [row["a"], row["b"]]}} for row in rows]
    size = "RETURN size($rows)"
    yield from _compared("parameters", {"flat": ((), size, rows), "nested": ((), size, nested)}, rounds)

    graph = ["UNWIND range(0, 49999) AS i CREATE (:F {a: i / 10, b: i % 10, c: i})"]
    lookup = "UNWIND $rows AS r MATCH (n:F {a: r.a, b: r.b}) SET n.x = 1"
    keys = [{"a": rng.randrange(5_000), "b": rng.randrange(10)} for _ in rows]
    schemas = {"no index": [], **SCHEMAS}
    yield from _compared("lookups", {name: (graph + schema, lookup, keys) for name, schema in schemas.items()}, rounds)

    graph = [
        "UNWIND range(0, 6999) AS i CREATE (:P {id: i})",
        "MATCH (a:P) UNWIND [1, 2, 3] AS i MATCH (b:P {id: (a.id * 31 + i) % 7000}) CREATE (a)-[:K {w: i / 2}]->(b)",
    ]
    for pattern, forms in {
        "(a:P)-[r:K]->()": ("DISTINCT a, r.w AS w WITH a, sum(w) AS s", "a, sum(DISTINCT r.w) AS s"),
        "p = (a:P)-[:K]->(b)-[:K]->(s)": ("DISTINCT a, b, s", "DISTINCT nodes(p) AS s"),
    }.items():
        texts = {form: (graph, f"MATCH {pattern} WITH {form} RETURN count(s)") for form in forms}
        yield from _compared("grouping", texts, rounds)
