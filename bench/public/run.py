"""Runs the queries of two public benchmarks on MemoraDB, Ladybug, DuckDB and lance-graph, and compares the answers.

    make bench-public LDBC=clone LSQB=clone [ONLY=ldbc7,lsqb] [SCALE=10]

``queries.py`` names the repositories. Every round reopens the databases. *Cold* is a query's first run after that,
with planning and any loading it causes; *warm* is the median of the runs that follow.
Only a run with all engines is saved.
Imports are done beforehand, and every engine has one core.

The data comes from our own generator, at about a tenth of LDBC's scale factor 1 unless it is scaled, so these are not
official results. MemoraDB was tuned on these queries at the small size.
lance-graph 0.5 needs glibc 2.39; 0.4 rejects most queries.
"""

from __future__ import annotations

import argparse
import multiprocessing
import os
import shutil
import sys
import time
from collections import defaultdict
from hashlib import sha256
from multiprocessing.connection import Connection
from pathlib import Path
from statistics import geometric_mean, median
from typing import Any

from bench import saved
from bench.parts import CACHE, require_peers
from bench.report import ROUNDS

from . import queries as public_queries
from .graph import Graph

ENGINES = {"memoradb": "MemoraDB", "ladybug": "Ladybug", "duckdb": "DuckDB", "lance_graph": "lance-graph"}
STATES = ("warm", "cold")
WARM_SECONDS = 0.02
"""Warm runs repeat until they have taken this long."""
SLOW_SECONDS = 0.15
"""There are at least three warm runs, unless fewer take this long."""

Figures = dict[str, dict[str, Any]]
"""By query and engine, either the milliseconds of each state or the reason why there are none."""


def databases(suite: str, texts: public_queries.Texts, names: list[str], scale: int) -> Path:
    """Return the folder with every engine's database, building those that are not cached."""
    from .adapters import ADAPTERS, save

    recipe = Path(__file__).with_name("graph.py").read_bytes() + repr(texts["memoradb"]).encode()
    home, graph = CACHE / "public" / f"{suite}-{scale}-{sha256(recipe).hexdigest()[:8]}", None
    for name in names:
        adapter, path = ADAPTERS[name], home / name
        if not (path / adapter.version).exists():
            shutil.rmtree(path, ignore_errors=True)
            patterns = map(public_queries.parse, texts["memoradb"].values()) if suite == "ldbc" else ()
            graph = graph or Graph(patterns, scale)
            save(graph.ldbc() if suite == "ldbc" else graph.lsqb(name), path / "data")
            adapter(path).load(path / "data")
            (path / adapter.version).touch()
    return home


def serve(pipe: Connection, path: Path, texts: dict[str, str], clock_name: str) -> None:
    """Time each query whose name arrives on ``pipe``. None asks to reopen the database."""
    if hasattr(os, "sched_setaffinity"):  # lance-graph has no setting for its number of threads
        os.sched_setaffinity(0, {max(os.sched_getaffinity(0))})
    from .adapters import ADAPTERS

    engine, clock = ADAPTERS[path.name](path), getattr(time, clock_name)
    engine.texts = texts
    engine.open()
    while True:
        query = pipe.recv()
        if query is None:
            engine.close()
            engine.open()
            pipe.send(None)
            continue
        times, answers = [], []
        try:
            while sum(times[1:]) < (WARM_SECONDS if len(times) > 3 else SLOW_SECONDS):
                started = clock()
                answers.append(engine.run(query, {}, not times))
                times.append(clock() - started)
        except (ValueError, RuntimeError) as error:
            print(f"{query}, {path.name}: {str(error)[:200]}", file=sys.stderr)
            pipe.send("fails")
        else:
            if texts[query].endswith("LIMIT 1"):  # engines may break a tie differently, so only the count is compared
                answers = [[tuple(v for v in row if isinstance(v, int)) for row in rows] for rows in answers]
            pipe.send({"cold": times[0], "warm": median(times[1:]), "answers": (answers[0], answers[-1])})


class Worker:
    """One engine in its own process, which is replaced if a query exceeds the time limit."""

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

    def measure(self, query: str, limit: float | None) -> Any:
        self._pipe.send(query)
        if self._pipe.poll(limit and 2 * limit):
            return self._pipe.recv()
        self.stop()
        self._start()
        self.reopen()
        return f"over {limit:g} s"


def agree(mine: list[Any], theirs: list[Any]) -> bool:
    if mine and isinstance(mine[0][0], bool):  # lance-graph's texts return the count and leave "> 0" to Python
        theirs = [(row[0] > 0,) for row in theirs]
    return sorted(mine) == sorted(map(tuple, theirs))


def measure(suite: str, options: argparse.Namespace) -> Figures:
    texts = getattr(public_queries, suite)(getattr(options, suite))
    queries = [q for q in texts["memoradb"] if not options.only or {q, suite} & set(options.only.split(","))]
    if not queries:
        return {}
    names = options.engines.split(",")
    home = databases(suite, texts, names, options.scale)
    workers = {name: Worker(home / name, texts[name], options.clock) for name in names}
    runs: dict[tuple[str, str], list[Any]] = defaultdict(list)
    for round_number in range(options.rounds):
        # A query that met the limit once is not dropped because of one slow round.
        limit = options.limit * options.scale * (10 if round_number else 1)
        names = names[1:] + names[:1]
        for worker in workers.values():
            worker.reopen()
        for query in queries:
            for name in names:
                if not any(isinstance(run, str) for run in runs[query, name]):
                    runs[query, name].append(workers[name].measure(query, None if name == "memoradb" else limit))
    for worker in workers.values():
        worker.stop()
    return {query: summarise(query, {name: runs[query, name] for name in workers}) for query in queries}


def summarise(query: str, runs: dict[str, list[Any]]) -> dict[str, Any]:
    """Return each engine's medians. Exit if MemoraDB's answer is empty, varies, or is confirmed by no peer."""
    mine = runs["memoradb"][0]["answers"][0]
    found: dict[str, Any] = {}
    for name, rounds in runs.items():
        if isinstance(rounds[-1], str):
            found[name] = rounds[-1]
        elif wrong := [rows for run in rounds for rows in run["answers"] if not agree(mine, rows)]:
            print(f"{query}: {name} answers {wrong[0][:3]}, MemoraDB {mine[:3]}", file=sys.stderr)
            found[name] = "differs"
        else:
            found[name] = {state: float(f"{median(run[state] for run in rounds) * 1e3:.3g}") for state in STATES}
    timed = [name for name in found if isinstance(found[name], dict)]
    if not mine or not mine[0][0] or "memoradb" not in timed or len(timed) < min(2, len(runs)):
        sys.exit(f"{query}: the answer {mine[:3]} is empty or unconfirmed: {found}")
    return found


def ratio(row: dict[str, Any], state: str) -> float:
    peers = [cell[state] for name, cell in row.items() if name != "memoradb" and isinstance(cell, dict)]
    return row["memoradb"][state] / min(peers, default=float("nan"))


def table(figures: Figures) -> str:
    lines = ["| warm / cold | " + " | ".join(ENGINES.values()) + " | ratio to the best peer |", "|---" * 6 + "|"]
    for query, row in figures.items():
        cells = [row.get(name, "") for name in ENGINES]
        shown = [cell if isinstance(cell, str) else "{warm:g} / {cold:g}".format(**cell) for cell in cells]
        lines.append(f"| {query} | {' | '.join(shown)} | {ratio(row, 'warm'):.2f} / {ratio(row, 'cold'):.2f} |")
    lines.append("")
    for state in STATES:
        ratios = [ratio(row, state) for row in figures.values()]
        lines.append(
            f"- {state.title()}, MemoraDB is the fastest in {sum(r < 1 for r in ratios)} of {len(ratios)} queries. "
            f"Its worst ratio is {max(ratios):.2f} and the geometric mean {geometric_mean(ratios):.2f}."
        )
    return "\n".join(lines)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--ldbc", help="a clone of prrao87/graph-benchmark-ldbc")
    parser.add_argument("--lsqb", help="a clone of ldbc/lsqb")
    parser.add_argument("--only", default="", help="suites or queries, separated by commas")
    parser.add_argument("--engines", default=",".join(ENGINES), help="memoradb and any of its peers")
    parser.add_argument("--rounds", type=int, default=ROUNDS)
    parser.add_argument("--scale", type=int, default=1, help="multiplies the persons, messages and --limit")
    parser.add_argument("--limit", type=float, default=0.5, help="seconds for a peer's query, averaged over two runs")
    parser.add_argument("--clock", default="perf_counter", choices=("perf_counter", "process_time"))
    options = parser.parse_args()
    suites = [suite for suite in ("ldbc", "lsqb") if getattr(options, suite)]
    if not suites:
        parser.error("name a clone with --ldbc or --lsqb")
    require_peers(list(ENGINES), "lance_graph")
    from .adapters import ADAPTERS

    figures = {query: row for suite in suites for query, row in measure(suite, options).items()}
    if not figures:
        parser.error("--only matches no query")
    print(table(figures))
    if options.engines == parser.get_default("engines"):
        versions = {name: adapter.version for name, adapter in ADAPTERS.items()}
        method = {"clock": options.clock, "rounds": options.rounds, "versions": versions}
        rows = [{"name": query, **cells, **method} for query, cells in figures.items()]
        name = "public.json" if options.scale == 1 else f"public-{options.scale}.json"
        saved.save(saved.RESULTS / name, rows, partial=len(suites) < 2 or bool(options.only))
