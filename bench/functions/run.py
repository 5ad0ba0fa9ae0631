"""Measures what every built-in function and operator costs for a row, with and without kernels.

The functions come from the registry. Each is called on stored properties of its declared types, once for each type of
its first argument. A figure is the processor time of ``count(call)``, less that of the bare match, divided by the rows.
It includes reading the arguments. The command fails if it finds no valid call of a function.
"""

from __future__ import annotations

import argparse
import time
from functools import partial

import memoradb
from bench.report import Row, alternate, publish
from memoradb.memql.rewrite.switches import KERNEL, switches
from memoradb.memql.session import Options

from .calls import functions, graph, statement, valid_calls

ROWS = 10_000


def seconds(database: memoradb.Database, call: str, options: Options) -> float:
    """Return the time that a call adds to the bare match."""
    started = time.process_time()
    database.execute(statement(call), options=options)
    middle = time.process_time()
    database.execute(statement("n.integer"), options=options)
    return max(0, (middle - started) - (time.process_time() - middle))


def measure(database: memoradb.Database, call: str, rows: int, rounds: int) -> Row:
    no_kernels = Options(disabled_rules=tuple(name for name in switches() if name.startswith(KERNEL)))
    works = {"on": partial(seconds, database, call, Options()), "off": partial(seconds, database, call, no_kernels)}
    works["on"]()  # the first run plans
    found = alternate(works, rounds)
    return Row(call.replace("|", r"\|"), found["on"] / rows * 1e9, found["off"] / rows * 1e9, "kernels off", "ns")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--only", default="", help="measure the functions whose name contains this text")
    parser.add_argument("--scale", type=float, default=1.0, help=f"1 is {ROWS:,} rows")
    parser.add_argument("--rounds", type=int, default=3)
    options = parser.parse_args()
    rows = max(1, int(ROWS * options.scale))
    table: list[Row] = []
    with graph(2) as small, graph(rows) as large:
        for function in functions():
            if options.only.lower() not in function.name.lower():
                continue
            calls = list(valid_calls(function, small))
            if not calls:
                raise SystemExit(f"No call of {function.signature} is valid. Add one to bench/functions/calls.py.")
            table += [measure(large, call, rows, options.rounds) for call in calls]
    table.sort(key=lambda row: -row.measured)
    publish("functions", "The cost of a function for a row", table, write=rows == ROWS, partial=bool(options.only))
