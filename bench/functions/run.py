"""Measures what every built-in function and operator costs for a row, with and without kernels.

The functions come from the registry. Each is called on stored properties of its declared types, once for each type of
its first argument. A figure is the processor time of ``count(call)``, less that of the bare match, divided by the rows.
It includes reading the arguments. The command fails if it finds no valid call of a function.

With ``--hot``, it compares compiled statements with batches instead: the same calls and some whole statements, at 10,
50 and 250 rows, with short and long arguments. It lists those that take more than twice the time plus 0.2 ms.
"""

from __future__ import annotations

import argparse
import time
from functools import partial

import memoradb
from bench.report import Row, alternate, publish
from memoradb.memql.rewrite.switches import KERNEL, switches
from memoradb.memql.session import Options

from . import hot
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


def chosen_calls(only: str) -> list[str]:
    calls: list[str] = []
    with graph(2) as database:
        for function in functions():
            if only.lower() not in function.name.lower():
                continue
            found = list(valid_calls(function, database))
            if not found:
                raise SystemExit(f"No call of {function.signature} is valid. Add one to bench/functions/calls.py.")
            calls += found
    return calls


def compare_hot(only: str, rounds: int) -> None:
    clauses = [clause for clause in hot.CLAUSES if only in clause] + list(map(hot.clause_of, chosen_calls(only)))
    table = sorted(hot.compare(clauses, rounds), key=lambda row: -row.ratio)
    publish("functions-hot", "Hot statements against batches", table, write=False)
    missed = list(filter(hot.misses_aim, table))
    print(f"\n{len(missed)} of {len(table)} hot runs take more than twice the time of batches plus 0.2 ms.")
    for row in missed:
        print(f"- {row.name}: {row.measured:.2f} ms against {row.reference:.2f}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--only", default="", help="measure the functions whose name contains this text")
    parser.add_argument("--scale", type=float, default=1.0, help=f"1 is {ROWS:,} rows")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--hot", action="store_true", help="compare compiled statements with batches")
    options = parser.parse_args()
    if options.hot:
        compare_hot(options.only, options.rounds)
        return
    rows = max(1, int(ROWS * options.scale))
    with graph(rows) as database:
        table = [measure(database, call, rows, options.rounds) for call in chosen_calls(options.only)]
    table.sort(key=lambda row: -row.measured)
    publish("functions", "The cost of a function for a row", table, write=rows == ROWS, partial=bool(options.only))
