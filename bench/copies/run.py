"""Backups and sync, against a folder and against moto on loopback.

--only takes parts (sent, behind, others, speed, opening, campaign) and targets (folder, moto), separated by commas.
"""

from __future__ import annotations

import argparse
import math
import os
import random
import shutil
import subprocess
import sys
import tempfile
import time
from collections import Counter, deque
from collections.abc import Callable
from concurrent.futures import Future, ThreadPoolExecutor, wait
from contextlib import closing, suppress
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from typing import Any, Final
from unittest.mock import patch
from uuid import uuid4

import numpy as np

import memoradb
from bench.parts import CACHE
from bench.report import Row, alternate, publish
from bench.served.run import BYSTANDERS, Server, repeating
from bench.storage.run import make_large
from memoradb.backup.object_store import ObjectStore
from memoradb.fuzz.processes.store import environment
from memoradb.server.app import running
from memoradb.server.config import ServerConfig

from . import campaign as kills

WRITES_PER_SECOND: Final = 1_000
WRITERS: Final = 4
ROUNDS: Final = 3
MOTO: Final = "import sys, tests.backup.stores as s\nwith s.moto() as port: print(port, flush=True); sys.stdin.read()"
OPENINGS: Final = 9
OPEN: Final = """\
import sys, time, memoradb, memoradb.local
started = time.process_time()
with memoradb.open(sys.argv[1]) as database:
    database.memory.recall("greenhouse")
print(time.process_time() - started)"""


@dataclass
class Setup:
    scratch: Path
    scale: float
    kind: str

    def folder(self) -> str:
        return str(self.scratch / uuid4().hex)

    def target(self) -> str:
        return self.folder() if self.kind == "folder" else f"s3://bucket/{uuid4().hex}"

    def large(self) -> Path:
        """Return a closed database that has 1M nodes and 5M relationships at scale 1."""
        if not (path := self.scratch / "large").exists():
            make_large(str(path), int(1e6 * self.scale), int(5e6 * self.scale))
        return path


def drop(target: str) -> None:
    """Free the space of a backup."""
    connected = memoradb.Backup(target).connect()
    connected.delete(connected.list("objects"))


def sent(setup: Setup) -> list[Row]:
    with memoradb.open(setup.folder()) as database:

        def store(count: int) -> int:
            before = database.storage.metrics()["log_bytes"]
            for _ in range(count):
                database.memory.store(f"Ada ordered part {uuid4().hex[:8]} for the greenhouse.")
            return database.storage.metrics()["log_bytes"] - before

        store(int(1_000 * setup.scale))
        database.checkpoint()
        database.backup(target := setup.target())
        grown = store(10)
        return [Row("sent after ten memories", database.backup(target).sent_bytes, grown, "growth of the log", "bytes")]


def behind(setup: Setup) -> list[Row]:
    """Measure the longest time from a commit until a server's backup includes it."""
    config = ServerConfig(http_port=0, wire_port=0, mcp_port=0, backup=setup.target())
    writes, worst = int(WRITES_PER_SECOND * max(3, 20 * setup.scale)), 0.0
    pending: deque[tuple[int, float]] = deque()
    with memoradb.open(setup.folder()) as database, running(database, config) as server, ThreadPoolExecutor() as pool:
        started = time.monotonic()

        def write(first: int) -> float:
            for i in range(first, writes, WRITERS):
                time.sleep(max(0, started + i / WRITES_PER_SECOND - time.monotonic()))
                position = database.execute("CREATE (:Note {number: $i})", {"i": i}).summary.position
                pending.append((position, time.monotonic()))
            return time.monotonic() - started

        writers = [pool.submit(write, first) for first in range(WRITERS)]
        while not all(writer.done() for writer in writers) or pending:
            time.sleep(0.02)
            status = server.endpoint.backup_status()
            assert not status.error, status.error
            while pending and pending[0][0] <= status.position:
                worst = max(worst, time.monotonic() - pending.popleft()[1])
    rate = writes / max(writer.result() for writer in writers)
    return [
        Row("behind a writer, at worst", worst, 5, "target", "s"),
        Row("that writer", rate, WRITES_PER_SECOND, "target", "/s"),
    ]


def others(setup: Setup) -> list[Row]:
    """Compare the p99 of a server's clients during full backups with that during pauses of the same length."""
    names, rows = ("reader", "writer"), []
    with closing(Server(setup.large())) as server, memoradb.open(server.data) as joined:

        def command(target: str) -> None:
            line = [sys.executable, "-m", "memoradb", "backup", target, "--data", server.data]
            subprocess.run(line, check=True, capture_output=True)

        def procedure(target: str) -> None:
            joined.execute("CALL backup.create($target)", {"target": target})

        def observe(work: Callable[[], object], times: list[list[float]]) -> float:
            with repeating(server, [BYSTANDERS[name] for name in names]) as answers:
                took = seconds(work)
            for kept, found in zip(times, answers, strict=True):
                assert all(outcome == "ok" for _, outcome in found)
                kept.extend(1e3 * latency for latency, _ in found)
            return took

        for back_up in (command, procedure):
            during, idle, total = [[], []], [[], []], 0.0
            while total < max(2, 8 * setup.scale):
                total += (took := observe(partial(back_up, target := setup.target()), during))
                observe(partial(time.sleep, took), idle)
                drop(target)
            for name, *times in zip(names, during, idle, strict=True):
                p99 = (float(np.percentile(some, 99)) for some in times)
                rows.append(Row(f"a {name}'s p99 during a full backup by {back_up.__name__}", *p99, "without", "ms"))
    return rows


def seconds(work: Callable[[], object]) -> float:
    started = time.perf_counter()
    work()
    return time.perf_counter() - started


def speed(setup: Setup) -> list[Row]:
    """Compare with ``cp``, and with ``cp`` followed by ``sync``, since backups and restores are durable."""
    source, kept = setup.large(), memoradb.Backup(setup.target())
    kept.update(source)

    def back_up() -> float:
        took = seconds(partial(memoradb.Backup(target := setup.target()).update, source))
        drop(target)
        return took

    def into_folder(work: Callable[[str], object]) -> float:
        took = seconds(partial(work, folder := setup.folder()))
        shutil.rmtree(folder)
        return took

    def copy(folder: str) -> None:
        subprocess.run(["cp", "-r", source, folder], check=True)

    def copy_durably(folder: str) -> None:
        copy(folder)
        subprocess.run(["sync", folder, *Path(folder).rglob("*")], check=True)

    works = {"restore": kept.restore, "cp": copy, "cp and sync": copy_durably}
    took = alternate({"backup": back_up} | {name: partial(into_folder, work) for name, work in works.items()}, ROUNDS)
    return [
        Row(name, took[name], took[other], other, "s")
        for name in ("backup", "restore")
        for other in ("cp", "cp and sync")
    ]


def opening(setup: Setup) -> list[Row]:
    """Measure the processor time that sync adds to a new process that opens a store, recalls and closes it."""
    stores = {"alone": setup.folder(), "synced": setup.folder()}
    notes = [{"content": f"Ada ordered part {n} for the greenhouse."} for n in range(math.ceil(1_000 * setup.scale))]
    for name, path in stores.items():
        with memoradb.open(path) as database:
            database.memory.store_all(notes)
            if name == "synced":
                database.sync.init(setup.target())
            database.checkpoint()

    def open_ms(path: str) -> float:
        return 1e3 * float(subprocess.run([sys.executable, "-c", OPEN, path], check=True, capture_output=True).stdout)

    took = alternate({name: partial(open_ms, path) for name, path in stores.items()}, OPENINGS)
    return [Row("sync adds to opening, with nothing new", took["synced"] - took["alone"], 20, "target", "ms")]


class Killed(BaseException):
    """Ends a backup or restore without running its error handlers."""


class DyingStore(ObjectStore):
    requests_left = math.inf

    def _retried(self, *arguments: Any) -> Any:
        self.requests_left -= 1
        if self.requests_left <= 0:
            raise Killed
        return super()._retried(*arguments)


class StoreTrial(kills.Trial):
    """obstore does not survive a fork, so the children are threads that die at a request to the store."""

    def start(self, pool: ThreadPoolExecutor, work: Callable[[], object], kill_at: int = 0) -> Future:
        self.target.requests_left = kill_at or math.inf
        return pool.submit(work)

    def was_killed(self, child: Future, writes: bool = True) -> bool:
        while not wait([child], 0.05 if writes else None).done:
            self.write()
        self.target.requests_left = math.inf
        with suppress(Killed):
            child.result()
        return child.exception() is not None


def campaign(setup: Setup) -> list[Row]:
    """Run the campaign of kills; against moto, which is slow, a tenth of it."""
    if setup.kind == "folder":
        equal = kills.campaign(runs := math.ceil(1_000 * setup.scale))["equal"]
    else:
        equal = runs = math.ceil(100 * setup.scale)  # a trial raises if a state differs
        shared, size = (random.Random(0), Counter(), Counter()), kills.RUNS_A_DATABASE
        for done in range(0, runs, size):
            trial = StoreTrial(setup.folder(), *shared)
            trial.target = DyingStore(setup.target())
            with (
                closing(trial.engine),
                ThreadPoolExecutor() as pool,
                patch.object(kills, "fork", partial(trial.start, pool)),
            ):
                for run in range(min(size, runs - done)):
                    trial.run(run == 0)
    return [Row("killed, resumed and restored with an equal state", equal, runs, "all", "runs")]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", default="")
    parser.add_argument("--scale", type=float, default=1)
    given = parser.parse_args()
    only, kinds = set(given.only.split(",")) - {""}, ["folder", "moto"]
    parts = {part.__name__: part for part in (sent, behind, others, speed, opening, campaign)}
    if unknown := only - {*kinds, *parts}:
        parser.error(f"--only does not know {', '.join(unknown)}")
    rows: list[Row] = []
    CACHE.mkdir(exist_ok=True)
    with (
        tempfile.TemporaryDirectory(dir=CACHE) as scratch,
        subprocess.Popen([sys.executable, "-c", MOTO], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as moto,
    ):
        variables = environment(int(moto.stdout.readline()))
        os.environ.clear()
        os.environ.update(variables)
        for kind in [kind for kind in kinds if kind in only] or kinds:
            for name in [name for name in parts if name in only] or parts:
                print(f"{kind}: {name}", file=sys.stderr)
                found = parts[name](Setup(Path(scratch), given.scale, kind))
                rows += [replace(row, name=f"{kind}: {row.name}") for row in found]
    publish("copies", "Backups", rows, write=given.scale == 1, partial=bool(only))
