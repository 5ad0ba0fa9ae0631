"""Times the same queries on several engines, each in its own process, and compares their answers."""

from __future__ import annotations

import math
import multiprocessing
import os
import shutil
import sys
import time
from collections import defaultdict
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field
from functools import partial
from multiprocessing.connection import Connection
from pathlib import Path
from statistics import geometric_mean, median
from typing import Any

from bench.engine.adapters import Engine, Parameters, Rows
from bench.first_run import first_run_ms
from bench.report import rounded
from memoradb.core.errors import MemoraDBError

from .files import save
from .graph import Tables
from .queries import Texts

STATES = ("warm", "cold")
WARM_SECONDS = 0.02
"""Warm runs repeat until they have taken this long."""
SLOW_SECONDS = 0.15
"""There are at least three warm runs, unless fewer take this long."""
OUTRUN_RATIO = 3
"""A peer that takes this many times as long as another will not be the best, whatever the noise."""

Figures = dict[str, dict[str, Any]]
"""By query and engine, either the milliseconds of each state or the reason why there are none."""


def _public_adapter(name: str) -> type[Engine]:
    from .adapters import adapter_of  # which needs the peers

    return adapter_of(name)


@dataclass(frozen=True)
class Method:
    """How a suite is run. It is sent to each engine's process."""

    clock_name: str
    adapter_of: Callable[[str], type[Engine]] = _public_adapter
    parameters: Mapping[str, Mapping[str, Parameters]] = field(default_factory=dict)
    """By engine and query, for the texts that have any."""
    canonical: Callable[[str, Rows], Rows] | None = None
    """Converts a query's rows before they are compared."""
    warm_only: bool = False
    """Saves time: only the first round has cold runs, and an outrun peer's query is not repeated."""
    times_first_runs: bool = False
    """At the end, MemoraDB runs each query without a cached plan, which gives the further state ``first``."""


@dataclass(frozen=True)
class FirstRun:
    """Asks MemoraDB's process for the milliseconds of a query without a cached plan."""

    query: str


def load_missing(
    home: Path,
    names: Iterable[str],
    tables_for: Callable[[str], Tables],
    adapter_of: Callable[[str], type[Engine]] = _public_adapter,
) -> None:
    """Build the database of each engine in ``home``, unless this version of the engine has built it before."""
    for name in names:
        adapter, path = adapter_of(name), home / name
        if not (path / adapter.version).exists():
            shutil.rmtree(path, ignore_errors=True)
            save(tables_for(name), path / "data")
            adapter(path).load(path / "data")
            (path / adapter.version).touch()


def serve(pipe: Connection, path: Path, texts: dict[str, str], method: Method) -> None:
    """Time each query whose name arrives on ``pipe``. None asks to open or reopen the database."""
    if hasattr(os, "sched_setaffinity"):  # lance-graph has no setting for its number of threads
        os.sched_setaffinity(0, {max(os.sched_getaffinity(0))})
    engine, clock = method.adapter_of(path.name)(path), getattr(time, method.clock_name)
    engine.texts = texts
    is_open = False
    cold_seconds: dict[str, float] = {}
    while True:
        query = pipe.recv()
        if query is None:
            if is_open:
                engine.close()
            engine.open()
            is_open = True
            cold_seconds.clear()
            pipe.send(None)
            continue
        parameters = method.parameters.get(path.name, {})
        if isinstance(query, FirstRun):
            run = partial(engine.run, query.query, parameters.get(query.query, {}))
            pipe.send(first_run_ms(run, [engine.db]))
            continue
        values = parameters.get(query, {})
        times = [cold_seconds[query]] if query in cold_seconds else []
        answers = []
        try:
            while sum(times[1:]) < (WARM_SECONDS if len(times) > 3 else SLOW_SECONDS):
                started = clock()
                answers.append(engine.run(query, values, not times))
                times.append(clock() - started)
        except (ValueError, RuntimeError, MemoraDBError) as error:
            print(f"{query}, {path.name}: {str(error)[:200]}", file=sys.stderr)
            pipe.send("fails")
        else:
            cold_seconds[query] = times[0]
            answers = [answers[0], answers[-1]]
            if method.canonical:
                answers = [method.canonical(query, rows) for rows in answers]
            if texts[query].endswith("LIMIT 1"):  # engines may break a tie differently, so only the count is compared
                answers = [[tuple(v for v in row if isinstance(v, int)) for row in rows] for rows in answers]
            pipe.send({"cold": times[0], "warm": median(times[1:]), "answers": answers})


class Worker:
    """One engine in its own process, which is replaced if a query exceeds the time limit or crashes it."""

    def __init__(self, *arguments: object) -> None:
        self._arguments = arguments
        self._start()

    def _start(self) -> None:
        context = multiprocessing.get_context("spawn")
        self._pipe, theirs = context.Pipe()
        self._process = context.Process(target=serve, args=(theirs, *self._arguments), daemon=True)
        self._process.start()
        theirs.close()

    def stop(self) -> None:
        self._process.kill()
        self._process.join()

    def reopen(self) -> None:
        self._pipe.send(None)
        self._pipe.recv()

    def measure(self, query: str | FirstRun, limit: float | None) -> Any:
        self._pipe.send(query)
        try:
            if self._pipe.poll(limit and 2 * limit):
                return self._pipe.recv()
            reason = f"over {limit:g} s"
        except EOFError:
            print(f"{query}: the engine's process has ended", file=sys.stderr)
            reason = "fails"
        self.stop()
        self._start()
        self.reopen()
        return reason


def agree(mine: list[Any], theirs: list[Any]) -> bool:
    if mine and isinstance(mine[0][0], bool):  # lance-graph's texts return the count and leave "> 0" to Python
        theirs = [(row[0] > 0,) for row in theirs]
    return sorted(map(tuple, mine)) == sorted(map(tuple, theirs))


def compare(
    home: Path, texts: Texts, queries: list[str], limits: Mapping[str, float | None], rounds: int, method: Method
) -> Figures:
    """Measure the engines of ``limits``, in turns. A query that fails or exceeds its limit is not repeated.

    A limit is in seconds, averaged over a query's first two runs.
    """
    names = list(limits)
    workers = {name: Worker(home / name, texts[name], method) for name in names}
    runs: dict[tuple[str, str], list[Any]] = defaultdict(list)
    for round_number in range(rounds):
        # A query that met the limit once is not dropped because of one slow round.
        slack = 10 if round_number else 1
        names = names[1:] + names[:1]
        if round_number == 0 or not method.warm_only:
            for worker in workers.values():
                worker.reopen()
        for query in queries:
            for name in names:
                if method.warm_only and is_outrun(name, {other: runs[query, other] for other in names}):
                    continue
                if not any(isinstance(run, str) for run in runs[query, name]):
                    limit = limits[name]
                    runs[query, name].append(workers[name].measure(query, limit and limit * slack))
    first: dict[str, float | str] = {}
    for query in queries if method.times_first_runs else ():
        if not isinstance(runs[query, "memoradb"][-1], str):
            limit = limits["memoradb"]
            first[query] = workers["memoradb"].measure(FirstRun(query), limit and 10 * limit)
    for worker in workers.values():
        worker.stop()
    figures = {query: summarise(query, {name: runs[query, name] for name in workers}) for query in queries}
    for query, ms in first.items():
        if isinstance(own := figures[query]["memoradb"], dict):
            own["first"] = ms if isinstance(ms, str) else rounded(ms)
    return figures


def is_outrun(name: str, runs: dict[str, list[Any]]) -> bool:
    """Tell whether an engine is a peer whose warm runs of a query were all far slower than another peer's."""
    best = {}
    for peer, rounds in runs.items():
        if peer != "memoradb" and rounds and not isinstance(rounds[-1], str):
            best[peer] = min(run["warm"] for run in rounds)
    if name not in best:
        return False
    answer = runs[name][0]["answers"][0]
    # A quick but different answer outruns nothing.
    return any(best[name] > OUTRUN_RATIO * best[peer] and agree(answer, runs[peer][0]["answers"][0]) for peer in best)


def summarise(query: str, runs: dict[str, list[Any]]) -> dict[str, Any]:
    """Return each engine's medians, if it agrees with the first that answered. Exit if that answer is empty."""
    first = None
    found: dict[str, Any] = {}
    for name, rounds in runs.items():
        if isinstance(rounds[-1], str):
            found[name] = rounds[-1]
            continue
        first = first or name
        expected = runs[first][0]["answers"][0]
        if not expected or not expected[0][0]:
            sys.exit(f"{query}: the answer {expected[:3]} of {first} is empty")
        if wrong := [rows for run in rounds for rows in run["answers"] if not agree(expected, rows)]:
            print(f"{query}: {name} answers {wrong[0][:3]}, {first} {expected[:3]}", file=sys.stderr)
            found[name] = "differs"
        else:
            found[name] = {state: float(f"{median(run[state] for run in rounds) * 1e3:.3g}") for state in STATES}
    return found


def ratio(row: dict[str, Any], state: str) -> float:
    peers = [cell[state] for name, cell in row.items() if name != "memoradb" and isinstance(cell, dict)]
    return row["memoradb"][state] / min(peers, default=float("nan"))


def rows_with_ratios(figures: Figures, mean_title: str) -> list[list[Any]]:
    """Return each query's warm times, MemoraDB's first run and the warm ratio to the best peer, and then their mean."""
    rows, ratios = [], []
    for title, row in figures.items():
        times = [cell if isinstance(cell, str) else cell["warm"] for cell in row.values()]
        times.append("" if isinstance(row["memoradb"], str) else row["memoradb"].get("first", ""))
        if isinstance(row["memoradb"], str) or math.isnan(ratio(row, "warm")):
            rows.append([title, *times, ""])
        else:
            ratios.append(ratio(row, "warm"))
            rows.append([title, *times, rounded(ratios[-1])])
    if ratios:
        title = f"{mean_title}, of {len(ratios)} of the {len(figures)} statements"
        rows.append([title, *[""] * (len(rows[0]) - 2), rounded(geometric_mean(ratios))])
    return rows
