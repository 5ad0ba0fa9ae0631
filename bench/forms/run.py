"""Checks that equivalent forms of a statement agree, then times them in alternation, in processor time."""

from __future__ import annotations

import argparse
import gc
import importlib
import pkgutil
import time
from collections.abc import Iterable, Iterator
from functools import partial
from pathlib import Path
from typing import Any

import memoradb
from bench.report import ROUNDS, Row, alternate, publish

from . import graph
from .pair import Form, Pair

RATIO_MAX = 1.5
SAMPLE_SECONDS = 0.01
"""A read is repeated for this long to give one sample."""


def built(statements: Iterable[str], parameters: dict[str, Any]) -> memoradb.Database:
    database = memoradb.open()
    for statement in statements:
        database.execute(statement, parameters)
    return database


_SHARED: dict[int, memoradb.Database] = {}
_PRIVATE: dict[tuple[tuple[str, ...], str], memoradb.Database] = {}


def readable(pair: Pair, people: int) -> memoradb.Database:
    """Return the graph that a pair reads. Consecutive pairs with the same setup share theirs."""
    if pair.setup is None:
        if people not in _SHARED:
            _SHARED[people] = built(graph.STATEMENTS, {"people": people})
        return _SHARED[people]
    key = (pair.setup, repr(pair.parameters))
    if key not in _PRIVATE:
        if _PRIVATE:
            _PRIVATE.popitem()[1].close()
        _PRIVATE[key] = built(pair.setup, pair.parameters)
    return _PRIVATE[key]


def close() -> None:
    """Close the graphs that ``readable`` has built."""
    for databases in (_SHARED, _PRIVATE):
        while databases:
            databases.popitem()[1].close()


def run(database: memoradb.Database, pair: Pair, form: Form) -> list[Any]:
    return database.execute(form, pair.parameters).rows if isinstance(form, str) else form(database)


def read(database: memoradb.Database, pair: Pair, form: Form) -> tuple[float, list[Any]]:
    """Return the seconds per run and the rows."""
    started, runs = time.process_time(), 0
    while True:
        rows = run(database, pair, form)
        runs += 1
        if (seconds := time.process_time() - started) >= SAMPLE_SECONDS:
            return seconds / runs, rows


def write(pair: Pair, form: Form) -> tuple[float, list[Any]]:
    """Return the seconds of one run on a new graph, and its rows followed by what it wrote."""
    assert pair.written is not None
    with built(pair.setup or (), pair.parameters) as database:
        gc.collect()  # or a full collection, which takes longer than the run, can fall on the same form in each round
        started = time.process_time()
        rows = run(database, pair, form)
        return time.process_time() - started, [*rows, *run(database, pair, pair.written)]


def measure(name: str, pair: Pair, people: int, rounds: int) -> Row:
    if pair.written is not None:
        sample = partial(write, pair)
    else:
        sample = partial(read, readable(pair, people), pair)
    if sorted(map(repr, sample(pair.form)[1])) != sorted(map(repr, sample(pair.fastest)[1])):
        raise SystemExit(f"{name}: the two forms return different rows")
    seconds = alternate({"form": lambda: sample(pair.form)[0], "fastest": lambda: sample(pair.fastest)[0]}, rounds)
    return Row(name, seconds["form"] * 1e3, seconds["fastest"] * 1e3, "fastest other form", "ms")


def named_pairs(people: int) -> Iterator[tuple[str, Pair]]:
    for module in pkgutil.iter_modules([str(Path(__file__).parent)]):
        if module.name not in ("graph", "pair", "run"):
            for pair in importlib.import_module(f".{module.name}", __package__).pairs(people):
                yield f"{module.name}: {pair.name}", pair


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--only", default="", help="run the pairs whose 'topic: name' contains this text")
    parser.add_argument("--scale", type=float, default=1.0, help=f"1 is {graph.PEOPLE:,} people")
    parser.add_argument("--rounds", type=int, default=ROUNDS)
    options = parser.parse_args()
    people = int(graph.PEOPLE * options.scale)
    rows = [measure(name, pair, people, options.rounds) for name, pair in named_pairs(people) if options.only in name]
    publish("forms", "Ways to write a statement", rows, write=options.scale == 1, partial=bool(options.only))
    print(f"\n{sum(row.ratio > RATIO_MAX for row in rows)} of {len(rows)} ratios are above {RATIO_MAX}.")
