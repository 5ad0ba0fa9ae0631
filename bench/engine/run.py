"""Compares the query engine with its peers and with plain numpy (the *floor*) on the same data.

    make bench-engine [ONLY=load,open,queries,point,paths,twohop,scans,matches,writes,growth] [ROUNDS=5]

``ONLY`` takes sections and single operations (``q9,point``). Times are end to end, from query text to Python rows. Each
engine runs on one thread in its own process, and their order rotates every round. A plan is *warm* (a repeated text),
*fresh* (a unique text with literals instead of parameters) or *new* (fresh, with the plan cache cleared). Ladybug and
DuckDB also read *parallel*: warm, on all cores. The run fails if results differ, before or after the writes.
"""

from __future__ import annotations

import argparse
import json
import os
import re
import shutil
import statistics
import sys
import time
from collections.abc import Iterable
from dataclasses import dataclass, fields
from pathlib import Path
from typing import Any

from bench.parts import CACHE, SOURCE, require_peers
from bench.report import ROUNDS, Row, publish
from bench.saved import RESULTS, load

from . import growth
from .graph import data_set
from .worker import Worker, WorkerError
from .workload import OPERATIONS, TITLES, Operation, parameters, write_parameters

ENGINES = ("memoradb", "ladybug", "duckdb", "sqlite", "floor")
PARALLEL = ("ladybug", "duckdb")
SECTIONS = ("load", "open", "queries", "point", "paths", "twohop", "scans", "matches", "writes", "growth")
LOAD_ROUNDS = 3
"""Maximum rounds of bulk loading when peers take part, since some load slowly."""
FLOOR_FACTOR, FLOOR_MARGIN = 4, 0.15
"""The target for each of q1 to q9 is the floor's time multiplied by the factor, plus the margin in milliseconds."""


@dataclass(frozen=True)
class EngineRow(Row):
    """The median wall times of one operation on all engines. ``reference`` is the fastest peer."""

    operation: str = ""
    plan: str = "warm"
    cpu: float = 0.0
    floor: float | None = None
    target: float | None = None
    peers: tuple[tuple[str, float], ...] = ()
    on_all_cores: float | None = None
    """The time of the fastest peer if each may use all cores, for a warm read."""

    @property
    def of_floor(self) -> float | None:
        return self.measured / self.floor if self.floor else None

    @property
    def verdict(self) -> str:
        if self.target is None:
            return ""
        return "ok" if self.measured <= self.target else f"{self.measured / self.target:.2f} x"


class Run:
    """Drives the engines' worker processes and collects their timings."""

    def __init__(self, options: argparse.Namespace, names: list[str], sources: dict[str, Path] | None = None) -> None:
        self.options = options
        self.names = names
        self.sources = sources or {"memoradb": SOURCE}
        """The source folder of each engine that is a version of MemoraDB."""
        self.home = CACHE / f"loaded-{options.persons}"
        self.data, self.meta = data_set(options.persons)
        self.times: dict[tuple[str, str, str], list[float]] = {}
        """Seconds by engine, operation and plan."""
        self.cpus: dict[tuple[str, str, str], list[float]] = {}
        self.differences: list[str] = []
        self.versions: dict[str, str] = {}
        self.live: dict[str, Worker] = {}

    def measure(self, wanted: list[str], operations: Iterable[Operation] = OPERATIONS) -> None:
        """Measure the sections and single operations named in ``wanted``."""
        chosen = [o for o in operations if o.section in wanted or o.name in wanted]
        if "load" in wanted:
            has_peers = len(self.names) > len(self.sources)
            self.load(min(self.options.rounds, LOAD_ROUNDS) if has_peers else self.options.rounds)
        elif chosen or "open" in wanted:
            for name in self.names:
                if not (self.home / name).exists():
                    self.load_one(name)
        if "open" in wanted:
            self.open(self.options.rounds)
        if reads := [o for o in chosen if o.section != "writes"]:
            self.start(self.home)
            self.read(reads)
            self.stop()
        if writes := [o for o in chosen if o.section == "writes"]:
            self.write(writes)

    def request(self, name: str, method: str, operation: str, *rest: Any) -> Any:
        """Call a running engine. On failure return None and record the error, which fails the run at its end."""
        try:
            return self.live[name].call(method, operation, *rest)
        except WorkerError as error:
            self.differences.append(f"{operation}: {name}: {error}")
            print(f"FAILED {self.differences[-1]}", flush=True)
            return None

    def worker(self, name: str, path: Path) -> Worker:
        return Worker("memoradb", path, self.sources[name]) if name in self.sources else Worker(name, path)

    def note(self, engine: str, operation: str, plan: str, seconds: Iterable[float], cpu: Iterable[float]) -> None:
        self.times.setdefault((engine, operation, plan), []).extend(seconds)
        self.cpus.setdefault((engine, operation, plan), []).extend(cpu)

    def median(self, engine: str, operation: str, plan: str = "warm") -> float | None:
        """Return the median wall time in milliseconds, or None if it was not measured."""
        times = self.times.get((engine, operation, plan))
        return statistics.median(times) * 1e3 if times else None

    # --- loading and opening

    def load(self, rounds: int) -> None:
        """Time the bulk load of every engine. The databases of the last round are kept."""
        names = list(self.names)
        for _ in range(rounds):
            names = names[1:] + names[:1]
            for name in names:
                found = self.load_one(name)
                self.note(name, "load", "warm", [found["seconds"]], [found["cpu"]])

    def load_one(self, name: str) -> dict[str, float]:
        # Renamed when complete, so that an interrupted load is never taken for a cached database.
        worker = self.worker(name, self.home / "loading")
        found = worker.call("load", self.data)
        worker.stop()
        shutil.rmtree(self.home / name, ignore_errors=True)
        (self.home / "loading").rename(self.home / name)
        return found

    def open(self, rounds: int) -> None:
        """Time opening the database and one point read, in a new process each time."""
        for _ in range(rounds):
            for name in self.names:
                worker = self.worker(name, self.home / name)
                found = worker.call("open", self.meta["vertices"][0])
                self.note(name, "open", "warm", [found["seconds"]], [found["cpu"]])
                worker.stop()

    def start(self, where: Path) -> None:
        """Start a worker for each engine and open its database under ``where``."""
        for name in self.names:
            worker = self.worker(name, where / name)
            self.versions[name] = worker.call("open", self.meta["vertices"][0])["version"]
            self.live[name] = worker

    def stop(self) -> None:
        for worker in self.live.values():
            worker.stop()
        self.live = {}

    # --- operations

    def engines_of(self, operation: Operation) -> list[str]:
        """Return the engines that run an operation."""
        return [n for n in self.names if n in (*self.sources, "floor", *operation.peers)]

    def compare(self, operation: Operation, sets: list[dict[str, Any]]) -> None:
        """Compare the engines' results for the first three parameter sets. This also warms their plan caches."""
        votes: dict[str, list[str]] = {}
        for name in self.engines_of(operation):
            found = self.request(name, "answers", operation.name, sets[:3])
            if found is not None:
                votes.setdefault(repr(found), []).append(name)
        if len(votes) > 1:
            answers = "; ".join(f"{', '.join(names)}: {answer[:300]}" for answer, names in votes.items())
            self.differences.append(f"{operation.name}: {answers}")
            print(f"DIFFERENT {self.differences[-1]}", flush=True)

    def read(self, operations: list[Operation]) -> None:
        rounds, budget = self.options.rounds, self.options.budget
        for operation in operations:
            sets = parameters(operation.name, self.meta)
            self.compare(operation, sets)
            many = (sets * (operation.calls // len(sets) + 1))[: operation.calls]
            names = self.engines_of(operation)
            for number in range(rounds):
                names = names[1:] + names[:1]
                start = number * 7 % len(sets)
                turn = many[start:] + many[:start]
                for name in names:
                    for plan, share in (("warm", 1.0), ("fresh", 0.5), ("new", 0.5), ("parallel", 0.5)):
                        if plan != "warm" and not self.is_worth_measuring(name, operation, plan):
                            continue
                        found = self.request(name, "measure", operation.name, turn, budget * share, plan)
                        if found is None:
                            break
                        self.note(name, operation.name, plan, *found)
            self.print_progress(operation.name)

    def is_worth_measuring(self, name: str, operation: Operation, plan: str) -> bool:
        """Return whether to time a plan. Peers are timed ``fresh`` only under 20 ms, and never ``new``."""
        if plan == "parallel":
            return name in PARALLEL
        if name in self.sources:
            return True
        known = self.median(name, operation.name)
        return plan == "fresh" and name != "floor" and known is not None and known < 20

    def write(self, operations: list[Operation]) -> None:
        """Apply the same writes to a copy of each database, and time the reads that follow them in each round."""
        where = self.home / "writes"
        shutil.rmtree(where, ignore_errors=True)
        where.mkdir()
        for name in self.names:
            shutil.copytree(self.home / name, where / name)
        os.sync()
        self.start(where)
        names = list(self.names)
        for number in range(self.options.rounds):
            names = names[1:] + names[:1]
            for operation in operations:
                if operation.is_write:
                    sets = [write_parameters(operation.name, number, call) for call in range(operation.calls)]
                else:
                    sets = [{}] * operation.calls
                for name in names:
                    found = self.request(name, "measure", operation.name, sets, 1e9, "warm")
                    if found is not None:
                        self.note(name, operation.name, "warm", *found)
        for operation in operations:
            if not operation.is_write:
                self.compare(operation, [{}])
            self.print_progress(operation.name)
        self.stop()
        shutil.rmtree(where)

    def same_plan(self) -> bool:
        """Return whether two MATCH clauses and the equivalent single MATCH get the same physical operators."""
        worker = self.worker("memoradb", self.home / "memoradb")
        worker.call("open", self.meta["vertices"][0])
        plans = [worker.call("explain", name, parameters(name, self.meta)[0]) for name in ("one_match", "two_matches")]
        worker.stop()
        physical = [plan.partition("Physical plan")[2].partition("Rules that fired")[0] for plan in plans]
        shapes = [re.findall(r"^ *([A-Z]\w+)", plan, re.MULTILINE) for plan in physical]
        if shapes[0] != shapes[1]:
            print(f"One MATCH:\n{plans[0]}\nTwo:\n{plans[1]}")
        return shapes[0] == shapes[1]

    # --- the table

    def print_progress(self, operation: str) -> None:
        shown = [f"{name} {found:.4g}" for name in self.names if (found := self.median(name, operation)) is not None]
        print(f"{time.strftime('%H:%M:%S')} {operation}: {', '.join(shown)} ms", flush=True)

    def row(self, operation: str, title: str, plan: str, target: float | None, unit: str = "ms") -> EngineRow | None:
        """Build a result row. If a peer was not measured with ``plan``, use its fresh or else its warm time."""
        scale = 1.0 if unit == "ms" else 1e-3
        mine = self.median("memoradb", operation, plan)
        if mine is None:
            return None
        peers = {}
        for name in self.names:
            if name in ("memoradb", "floor"):
                continue
            found = self.median(name, operation, plan) or self.median(name, operation, "fresh")
            found = found or self.median(name, operation)
            if found is not None:
                peers[name] = round(found * scale, 5)
        best = min(peers, key=lambda name: peers[name]) if peers else ""
        floor = self.median("floor", operation)
        parallel = [
            found for name in PARALLEL if plan == "warm" and (found := self.median(name, operation, "parallel"))
        ]
        cpu = statistics.median(self.cpus["memoradb", operation, plan]) * 1e3 * scale
        return EngineRow(
            title,
            mine * scale,
            peers.get(best, 0.0),
            best,
            unit,
            operation,
            plan,
            round(cpu, 5),
            None if floor is None else round(floor * scale, 5),
            target,
            tuple(peers.items()),
            round(min(*parallel, peers[best]), 5) if parallel else None,
        )

    def rows(self) -> list[EngineRow]:
        found = []
        for operation in OPERATIONS:
            title = TITLES.get(operation.name, operation.name)
            for plan in ("warm", "fresh", "new"):
                target = operation.target
                if operation.section == "queries":
                    floor = self.median("floor", operation.name)
                    target = None if floor is None else round(FLOOR_FACTOR * floor + FLOOR_MARGIN, 4)
                if operation.name == "point" and plan == "fresh":
                    target = 0.06
                found.append(self.row(operation.name, f"{title}, {plan} plan", plan, target if plan != "new" else None))
        found.append(self.cpu_of_load())
        found.append(self.row("open", "open and first point query, imports not counted", "warm", 20.0))
        return [row for row in found if row is not None]

    def cpu_of_load(self) -> EngineRow | None:
        """Build the bulk-load row, in CPU seconds over all threads."""
        cpu = {
            n: statistics.median(self.cpus[n, "load", "warm"]) for n in self.names if (n, "load", "warm") in self.cpus
        }
        if "memoradb" not in cpu:
            return None
        peers = {name: cpu[name] for name in cpu if name not in ("memoradb", "floor")}
        best = min(peers, key=lambda name: peers[name]) if peers else ""
        mine = cpu["memoradb"]
        shown = tuple((name, round(seconds, 3)) for name, seconds in peers.items())
        title, floor = "bulk load of the data set, CPU", cpu.get("floor")
        return EngineRow(title, mine, peers.get(best, 0.0), best, "s", "load", "warm", mine, floor, 2.5, shown)


def means(rows: list[EngineRow]) -> dict[str, dict[str, float]]:
    """Return the geometric mean over q1 to q9 for each plan kind and engine, and for the fastest peer per query."""
    found = {}
    for plan in ("warm", "fresh", "new"):
        nine = [r for r in rows if re.fullmatch(r"q\d", r.operation) and r.plan == plan]
        if len(nine) < 9:
            continue
        columns = {"memoradb": [r.measured for r in nine], "best peer": [r.reference for r in nine]}
        for peer, _ in nine[0].peers:
            columns[peer] = [dict(r.peers)[peer] for r in nine]
        columns["floor"] = [r.floor or 0.0 for r in nine]
        middle = {name: statistics.geometric_mean(column) for name, column in columns.items() if all(column)}
        found[plan] = {name: round(ms, 4) for name, ms in middle.items()}
        if "best peer" in middle:
            found[plan]["times better than the best peers"] = round(middle["best peer"] / middle["memoradb"], 2)
    return found


def show(rows: list[EngineRow]) -> None:
    """Print the rows as a Markdown table."""
    peers = [name for name in ENGINES if name not in ("memoradb", "floor")]
    print("\n| what | MemoraDB | " + " | ".join(peers) + " | floor | of the best peer | of the floor | target | |")
    print("|---" * (len(peers) + 7) + "|")
    for row in rows:
        known = dict(row.peers)
        cells = [f"{row.measured:.4g} {row.unit}", *(f"{known[p]:.4g}" if p in known else "" for p in peers)]
        cells += [f"{row.floor:.4g}" if row.floor else "", f"{row.ratio:.3f}" if row.reference else ""]
        cells += [f"{row.of_floor:.1f}" if row.of_floor else "", f"{row.target:.4g}" if row.target else "", row.verdict]
        print(f"| {row.name} | " + " | ".join(cells) + " |")


def kept_rows(new: set[tuple[str, str]]) -> list[EngineRow]:
    """Load the published operations, without those that this run measured again."""
    kept = []
    for row in load(RESULTS / "engine.json")["rows"]:
        if "operation" in row and (row["operation"], row["plan"]) not in new:
            row["peers"] = tuple(map(tuple, row["peers"]))
            kept.append(EngineRow(*(row.get(f.name) for f in fields(EngineRow))))
    return kept


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--persons", type=int, default=100_000)
    parser.add_argument("--engines", default=",".join(ENGINES))
    parser.add_argument("--only", default="", help="sections or operations, separated by commas (default: all)")
    parser.add_argument("--rounds", type=int, default=ROUNDS)
    parser.add_argument("--budget", type=float, default=0.15, help="seconds per engine, operation and round")
    parser.add_argument("--sizes", default="10000,100000,1000000", help="person counts for the growth section")
    parser.add_argument("--publish", action=argparse.BooleanOptionalAction, default=True, help="write the figures")
    options = parser.parse_args()
    require_peers(options.engines.split(","))
    run(options)


def run(options: argparse.Namespace) -> None:
    wanted = [name for name in options.only.split(",") if name] or list(SECTIONS)
    unknown = set(wanted) - {*SECTIONS, *(o.name for o in OPERATIONS)}
    if unknown:
        sys.exit(f"No section or question is called {', '.join(sorted(unknown))}.")
    bench = Run(options, [name for name in ENGINES if name in options.engines.split(",")])
    bench.measure(wanted)
    extra: dict[str, Any] = {"persons": options.persons, "rounds": options.rounds}
    if "matches" in wanted:
        extra["same_plan"] = bench.same_plan()
    measured = sorted(bench.rows(), key=lambda row: place(row.operation))
    others: list[Row] = []
    if "growth" in wanted:
        sizes = tuple(map(int, options.sizes.split(",")))
        found = growth.growth(options.rounds, options.budget, sizes)
        others, extra["growth"] = found
        growth.show(extra["growth"])
    kept = kept_rows({(row.operation, row.plan) for row in measured})
    rows = sorted([*measured, *kept], key=lambda row: place(row.operation))
    extra["means_ms"] = means(rows)
    extra["agree"] = not bench.differences
    if bench.versions:
        extra["versions"] = bench.versions
    if rows:
        show(rows)
        print(f"\nGeometric means of q1 to q9, ms: {json.dumps(extra['means_ms'])}")
    if options.publish and not bench.differences:
        title = f"Query engine, {options.persons:,} persons: one thread, text to Python rows; reference: the best peer"
        publish("engine", title, [*measured, *others], extra, partial=True)
    if bench.differences:
        sys.exit("Answers differ; nothing was published:\n" + "\n".join(bench.differences))


def place(operation: str) -> int:
    names = [o.name for o in OPERATIONS]
    return names.index(operation) if operation in names else len(names)
