"""Runs statements on tables and judges the answers. An engine is a dialect and a function from SQL to rows."""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import duckdb

import memoradb
from memoradb.bulk.open_tables.export import export_tables
from memoradb.bulk.open_tables.manifest import read_manifest
from memoradb.core import values
from memoradb.core.values import Value
from memoradb.memql.lower.schema import Schema
from memoradb.memql.lower.statement import Dialect, NotLowered, lower
from memoradb.memql.parameters import normalise_parameters
from tests.kit.gherkin import Scenario
from tests.kit.steps import ERROR, Run

TOLERANCE = 1e-9
"""The relative difference that two floats may have."""


@dataclass(frozen=True)
class Engine:
    dialect: Dialect
    run: Callable[[str], Iterable[Sequence[Any]]]

    def execute(self, schema: Schema, text: str, parameters: dict[str, Any] | None = None) -> SimpleNamespace:
        """Return ``columns`` and ``rows``. An error of the engine that MemoraDB has no name for passes unchanged."""
        lowered = lower(text, normalise_parameters(parameters or {}), schema, self.dialect)
        try:
            rows = list(self.run(lowered.sql))
        except Exception as error:
            raise lowered.error(str(error)) or error from None
        return SimpleNamespace(columns=lowered.columns, rows=lowered.decode(rows))


@cache
def duck() -> Engine:
    connection = duckdb.connect(config={"threads": 1})
    return Engine("duckdb", lambda sql: connection.execute(sql).fetchall())


def exported(database: memoradb.Database, folder: Path) -> Schema:
    """Export a database without Iceberg's metadata, which would take most of the time."""
    export_tables(database.snapshot(), str(folder), None, None, 0, with_iceberg=False)
    return read_manifest(str(folder))


def plain(value: Value) -> Any:
    """Return a value in a form that compares by type and by all contents."""
    match value:
        case values.Node():
            return ["node", value.element_id, list(value.labels), plain(value.properties)]
        case values.Relationship():
            return ["relationship", value.element_id, value.type, value.start, value.end, plain(value.properties)]
        case values.Path():
            return ["path", plain(value.nodes), plain(value.relationships)]
        case list() | tuple():
            return list(map(plain, value))
        case dict():
            return ["map", *([key, plain(value[key])] for key in sorted(value))]
        case float():
            return value + 0.0
        case _:
            return repr(value)


def is_close(a: Any, b: Any, tolerance: float) -> bool:
    if type(a) is type(b) is list:
        return len(a) == len(b) and all(is_close(x, y, tolerance) for x, y in zip(a, b, strict=True))
    if type(a) is type(b) is float:
        return math.isclose(a, b, rel_tol=tolerance) or (a != a and b != b)
    return a == b


def run_kit(scenarios: Iterable[Scenario], engine: Engine, folder: Path) -> tuple[Counter[str], list[str]]:
    """Hold the answers on tables to the kit's own expectations. Return the counts of outcomes, and the failures."""
    counts: Counter[str] = Counter()
    failures: list[str] = []
    schemas: dict[str, Schema] = {}
    for scenario in scenarios:
        asked = next((i for i, step in enumerate(scenario.steps) if step.text == "executing query:"), None)
        if asked is None or "@ignore" in scenario.tags:
            continue
        before, (query, expected, *_) = scenario.steps[:asked], scenario.steps[asked:]
        setup = [step for step in before if step.text != "parameters are:"]
        if "compile time" in expected.text or any("procedure" in step.text for step in setup):
            continue

        def execute(text: str, parameters: dict[str, Value], setup: Any = setup) -> Any:
            lower(text, parameters, Schema(), engine.dialect)  # most refusals need no graph
            key = repr([(step.text, step.doc) for step in setup])
            if key not in schemas:
                with memoradb.open(None) as database:
                    for step in setup:
                        Run(database).step(step)
                    schemas[key] = exported(database, folder / str(len(schemas)))
            return engine.execute(schemas[key], text, parameters)

        run = Run(SimpleNamespace(execute=execute))
        try:
            for step in (*(step for step in before if step not in setup), query):
                run.step(step)
            if isinstance(run.error, NotLowered):
                outcome = "refused"
            elif ERROR.match(expected.text):
                assert run.error is not None, f"expected an error, got {run.rows}"
                outcome = "failed alike"
            else:
                run.step(expected)
                outcome = "equal"
            counts[outcome] += 1
        except Exception as error:
            failures.append(f"{scenario.id}: {query.doc}\n  {type(error).__name__}: {str(error)[:400]}")
    return counts, failures
