"""Measures what deleted data still costs: memory after many turnovers, disk space and time. Needs Linux.

Private memory is what the system cannot evict. Each reading is the mean of the ``WINDOW`` turnovers up to it.
"""

from __future__ import annotations

import argparse
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from functools import partial
from pathlib import Path
from typing import Final

import memoradb
from bench.against.commits import resolved, source_of
from bench.application.run import free_port
from bench.parts import alone, part
from bench.report import Row, alternate, publish
from memoradb.core.tuning import allow_tuning

from .workloads import KINDS, WORKLOADS, create, turn_over

EARLY, LATE = 100, 200
"""The turnovers after which memory is compared. Until about the 75th, the history fills up and modules are loaded."""
WINDOW: Final = 24
"""Memory rises and falls between two passes that free it. With both search indexes it can alternate between 85
and 95 MB, and a median then gives either."""
GROWTH_MAX, BYTES_PER_DELETED = 1.05, 20
"""The memory that is allowed at the later one."""
THREADS: Final = 10
CALLERS: Final = 20
WITHOUT_RECLAIMING: Final = "b323eea"
REMAINS: Final = "remains: "
"""Begins the rows that the manual's section on sizing shows."""


def private_mb(process: int | str = "self") -> float:
    lines = Path(f"/proc/{process}/status").read_text().splitlines()
    return sum(int(line.split()[1]) for line in lines if line.startswith(("RssAnon:", "VmSwap:"))) * 1_024 / 1e6


def opened(folder: Path | str | None) -> memoradb.Database:
    return memoradb.open(folder, history="1MB", durability="relaxed")


@contextmanager
def served(folder: str) -> Iterator[tuple[memoradb.Database, int]]:
    """Yield a client of a new server, and the server's process id."""
    port = free_port()
    command = [sys.executable, "-m", "memoradb", "serve", "--data", folder, "--history", "1MB", "--mcp-port", "0"]
    command += ["--wire-port", str(port), "--http-port", str(free_port()), "--durability", "relaxed"]
    with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
        try:
            with memoradb.connect(f"memoradb://127.0.0.1:{port}", retry_seconds=60) as client:
                yield client, process.pid
        finally:
            process.terminate()


@part
def readings_of_turnovers(name: str, place: str, late: int = LATE) -> list[float]:
    """Return the private memory of the process with the database after each turnover."""
    with tempfile.TemporaryDirectory() as folder, ExitStack() as stack:
        if place == "served":
            database, process = stack.enter_context(served(folder))
        else:
            database, process = stack.enter_context(opened(folder if place == "embedded" else None)), "self"
        readings = []
        for number in range(late + 1):
            turn_over(database, WORKLOADS[name], number)
            readings.append(private_mb(process))
        return readings


def turnovers(name: str, place: str, late: int = LATE) -> Row:
    """Compare the memory of a workload after ``late`` turnovers with what is allowed."""
    workload, readings = WORKLOADS[name], alone(__name__, "readings_of_turnovers", name, place, late)
    first, last = (statistics.fmean(readings[number + 1 - WINDOW : number + 1]) for number in (EARLY, late))
    deleted = (late - EARLY) * workload.live * workload.deleted_per_row
    allowed = GROWTH_MAX * first + BYTES_PER_DELETED * deleted / 1e6
    return Row(
        f"turnover {late}, {place}: {name}", last, allowed, f"allowed after {first:.1f} at turnover {EARLY}", "MB"
    )


def memory(folder: Path) -> Iterator[Row]:
    for name in WORKLOADS:
        for place in ("embedded", "in memory", "served"):
            yield turnovers(name, place)


@part
def readings_of_threads(is_own_process: bool) -> list[float]:
    """Return the private memory after each of some threads, which stay alive, has grouped and sorted in turn."""
    if is_own_process:
        allow_tuning()
    readings = []
    with tempfile.TemporaryDirectory() as folder, opened(folder) as database, ExitStack() as threads:
        database.execute("UNWIND range(1, 400000) AS i CREATE (:Item {value: i * 7919 % 1000003})")
        database.checkpoint()
        for thread in 3 * [threads.enter_context(ThreadPoolExecutor(1)) for _ in range(THREADS)]:
            text = "MATCH (n:Item) WITH n.value AS value, count(*) AS items ORDER BY value RETURN sum(items)"
            thread.submit(database.execute, text).result()
            readings.append(private_mb())
    return readings


def threads(folder: Path) -> Iterator[Row]:
    for name, is_own_process in (("MemoraDB's own commands", True), ("a host program", False)):
        readings = alone(__name__, "readings_of_threads", is_own_process)
        yield Row(f"{THREADS} threads in turn: {name}", max(readings), readings[0], "one thread", "MB")


def checkpoint_twice(database: memoradb.Database) -> None:
    database.execute("CALL db.awaitIndexes()")
    database.checkpoint()
    database.checkpoint()


def file_bytes(folder: Path, pattern: str = "[!l]*/*") -> int:
    """Return the size of some files, by default all but the log."""
    return sum(file.stat().st_size for file in folder.glob(pattern))


def index_bytes(folder: Path, kind: str, kept: range, count: int) -> int:
    """Return the size of an index after creating ``count`` items and deleting all but some."""
    with opened(folder) as database:
        database.execute(KINDS[kind].index)
        for first in range(0, count, 5_000):
            create(database, KINDS[kind], range(first, first + 5_000))
        for first in () if count else range(0, len(kept), 5_000):
            create(database, KINDS[kind], kept[first : first + 5_000])
        if count:
            checkpoint_twice(database)
            database.execute("MATCH (n:Item) WHERE NOT n.id IN $kept DELETE n", {"kept": list(kept)})
        checkpoint_twice(database)
        return sum(file_bytes(folder, pattern) for pattern in ("text/*", "vectors/*", "nodes/index-*"))


def space(folder: Path, count: int = 20_000) -> Iterator[Row]:
    for kind in KINDS:
        for which, kept in (("scattered", range(0, count, 10)), ("newest", range(count - count // 10, count))):
            aged = index_bytes(folder / f"{kind} {which}", kind, kept, count)
            fresh = index_bytes(folder / f"{kind} {which} fresh", kind, kept, 0)
            yield Row(f"{kind} index of the {which} tenth", aged / 1e3, fresh / 1e3, "a fresh index", "kB")


def come_and_go(database: memoradb.Database, pattern: str, count: int) -> None:
    for _ in range(0, count, 100_000):
        database.execute(f"UNWIND range(1, 100000) AS i CREATE {pattern}")
        database.execute("MATCH (n:Gone) DETACH DELETE n")


def remains(folder: Path, count: int = 1_000_000) -> Iterator[Row]:
    """Measure the bytes that stay for each deleted element, under indexes on its values."""
    patterns = {"a node": "(:Gone {value: i})", "a node with a relationship": "(n:Gone {value: i})-[:TO]->(n)"}
    for name, pattern in patterns.items():
        for place in ("files", "memory"):
            with opened(folder / name if place == "files" else None) as database:
                database.execute("CREATE INDEX FOR (n:Gone) ON (n.value)")
                sizes = []
                for _ in range(2):
                    come_and_go(database, pattern, count)
                    checkpoint_twice(database)
                    sizes.append(file_bytes(folder / name) if place == "files" else database.storage.store.memory_bytes)
            size = (sizes[1] - sizes[0]) / count
            yield Row(f"{REMAINS}{name}: {place}", size, BYTES_PER_DELETED, "allowed", "bytes")


def milliseconds(work: Callable[[], object]) -> float:
    began = time.process_time()
    work()
    return 1e3 * (time.process_time() - began)


def lookups(folder: Path, deleted: int = 10_000_000) -> Iterator[Row]:
    """Time restricted callers, the schema and a projection beside a store that has deleted nothing."""

    def look_up(database: memoradb.Database) -> None:
        for caller in range(CALLERS):
            database.restricted(f"user {caller}").execute("MATCH (j:Job {id: $id}) RETURN j.state", {"id": caller})

    def project(database: memoradb.Database) -> None:
        database.execute("CALL gds.graph.project('jobs', 'Job', '*') YIELD nodeCount RETURN nodeCount")
        database.execute("CALL gds.graph.drop('jobs') YIELD graphName RETURN graphName")

    preparations = {
        f"{CALLERS} restricted callers' lookups": "RETURN 1",
        "the same after a commit": "CREATE (n:Gone) WITH n MATCH (j:Job {id: 0}) SET j.state = 'new'",
        "the same after a node has changed its space": "MATCH (j:Job {id: 0}) SET j.space = 'user 0'",
    }
    works = {name: (before, look_up) for name, before in preparations.items()}
    works["db.schema.visualization"] = "RETURN 1", lambda database: database.execute("CALL db.schema.visualization()")
    works["gds.graph.project"] = "RETURN 1", project

    def sample(database: memoradb.Database, before: str, work: Callable[[memoradb.Database], object]) -> float:
        database.execute(before)
        return milliseconds(partial(work, database))

    with opened(folder / "aged") as aged, opened(folder / "young") as young:
        come_and_go(aged, "(n:Gone {space: 'user ' + i % 20})-[:TO]->(n)", deleted)
        for database in (aged, young):
            database.execute("CREATE INDEX FOR (j:Job) ON (j.id)")
            database.execute(
                "UNWIND range(0, 4999) AS i CREATE (j:Job {id: i, state: 'new', space: 'user ' + i % 20})-[:TO]->(j)"
            )
            checkpoint_twice(database)
        for name, (before, work) in works.items():
            times = alternate(
                {"aged": partial(sample, aged, before, work), "young": partial(sample, young, before, work)}
            )
            yield Row(f"{deleted:,} deleted nodes: {name}", times["aged"], times["young"], "none deleted", "ms")


def written_mb() -> float:
    counters = dict(line.split(": ") for line in Path("/proc/self/io").read_text().splitlines())
    return int(counters["wchar"]) / 1e6


@part
def readings_of_writes(kind: str, count: int = 60_000, batch: int = 5_000) -> dict[str, float]:
    """Return the megabytes that each phase of a store's life writes, with a checkpoint after each batch."""
    replacing = f"UNWIND $rows AS row MATCH (n:Item {{id: row.id}}) SET n.value = {KINDS[kind].expression}"

    def grow(first: int) -> None:
        create(database, KINDS[kind], range(first, first + batch))

    def replace(first: int, step: int = 3 * count // batch) -> None:
        rows = [{"id": id, "value": KINDS[kind].value(count + id)} for id in range(first, count, step)]
        database.execute(replacing, {"rows": rows})

    phases = {
        "growing": [partial(grow, first) for first in range(0, count, batch)],
        "one change": [partial(replace, 1, count)],
        "replacing a third": [partial(replace, first) for first in range(0, 3 * count // batch, 3)],
    }
    readings = {}
    with tempfile.TemporaryDirectory() as folder, opened(folder) as database:
        database.execute(KINDS[kind].index)
        database.execute("CREATE INDEX FOR (n:Item) ON (n.id)")
        for phase, steps in phases.items():
            before = written_mb()
            for step in steps:
                step()
                database.execute("CALL db.awaitIndexes()")
                database.checkpoint()
            readings[phase] = written_mb() - before
    return readings


def writes(folder: Path) -> Iterator[Row]:
    """Compare the bytes that are written with those of the last release that gave nothing back."""
    release = {"PYTHONPATH": str(source_of(resolved(WITHOUT_RECLAIMING)))}
    for kind in KINDS:
        now, before = (alone(__name__, "readings_of_writes", kind, env=env) for env in (None, release))
        for phase, megabytes in now.items():
            yield Row(f"written with a {kind} index: {phase}", megabytes, before[phase], WITHOUT_RECLAIMING, "MB")


MEASURES: Final = {measure.__name__: measure for measure in (memory, threads, space, remains, lookups, writes)}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--only", choices=["", *MEASURES], default="", help="one group of rows")
    options = parser.parse_args()
    rows: list[Row] = []
    for name in [options.only] if options.only else MEASURES:
        with tempfile.TemporaryDirectory() as folder:
            rows += MEASURES[name](Path(folder))
    publish("turnover", "Stores that delete as much as they write", rows, partial=bool(options.only))
