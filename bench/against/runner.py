"""The process in which one version of MemoraDB runs the statements of a table. It must run with release 0.4.0.

A table's module has a function ``workload``, which makes a ``Workload`` from ``Stores`` and the table's options.
"""

from __future__ import annotations

import hashlib
import json
import shutil
import statistics
import sys
import tempfile
import time
from collections.abc import Callable, Collection, Mapping
from contextlib import AbstractContextManager, ExitStack
from dataclasses import dataclass
from importlib import import_module
from pathlib import Path
from typing import Any, Final, TypeAlias

import memoradb
from bench.first_run import first_run_ms
from bench.parts import part
from memoradb.core.errors import DeadlineExceeded, MemoraDBError

WARM_UP_RUNS: Final = 60
"""The untimed runs of a short statement. An engine may treat a statement differently once it has run 50 times."""
SLOW_MS: Final = 300
"""A statement that takes longer has only one untimed run."""

Run: TypeAlias = Callable[[], Collection[Any]]
"""Runs a statement once, and returns its rows."""


@dataclass(frozen=True)
class Workload:
    statements: Mapping[str, Callable[[], AbstractContextManager[Run]]]
    """By name, what prepares one run. Entering and leaving the context are not timed."""
    short_ms: float = 20.0
    """A statement that is this quick gets the whole warm-up. A sample repeats it until it has taken this long."""
    sample_runs_max: int = 25
    """The most runs whose median is one sample."""
    samples_a_round: int = 1
    """The versions take turns after each sample, so many short ones even out changes in the machine's speed."""
    compares_rows: bool = True
    """False if two right answers can differ, so that only the numbers of rows are compared."""
    clock: Callable[[], float] = time.thread_time
    """By default processor time, without the background threads of the databases that are open."""


class Stores(ExitStack):
    """Keeps databases in ``originals`` between runs. Only copies are opened, because opening may upgrade one."""

    def __init__(self, originals: Path, limit_seconds: float) -> None:
        super().__init__()
        originals.mkdir(parents=True, exist_ok=True)
        self.scratch = Path(self.enter_context(tempfile.TemporaryDirectory(dir=originals)))
        self.timeout_ms = round(1e3 * limit_seconds)
        self._originals = originals
        self._opened: dict[str, memoradb.Database] = {}

    @property
    def databases(self) -> Collection[memoradb.Database]:
        """The copies that are open."""
        return self._opened.values()

    def original(self, name: str, load: Callable[[Path], object]) -> Path:
        """Return the folder of a database, which ``load`` writes on first use."""
        original = self._originals / name
        if not original.exists():
            unfinished = self.scratch / "unfinished"
            load(unfinished)
            unfinished.rename(original)
        return original

    def opened(self, name: str, load: Callable[[Path], object], **options: Any) -> memoradb.Database:
        """Return this process's copy of a database."""
        if name not in self._opened:
            copy = shutil.copytree(self.original(name, load), self.scratch / name)
            self._opened[name] = self.enter_context(memoradb.open(copy, durability="relaxed", **options))
            self._opened[name].execute("CALL db.awaitIndexes()")
        return self._opened[name]


def answer_of(rows: Collection[Any]) -> list[object]:
    """Return the size, digest and start of an answer, regardless of its order."""
    texts = sorted(repr(tuple(row)) for row in rows)
    return [len(rows), hashlib.sha256(repr(texts).encode()).hexdigest()[:8], *texts[:2]]


class Runner:
    """Each public method is a request."""

    def __init__(self, workload: Workload, databases: Collection[memoradb.Database] = ()) -> None:
        self._workload = workload
        self._databases = databases

    def names(self) -> list[str]:
        return list(self._workload.statements)

    def samples_a_round(self) -> int:
        return self._workload.samples_a_round

    def load(self, name: str) -> None:
        """Open the database of a statement, and write it first if it is not cached."""
        with self._workload.statements[name]():
            pass

    def warm_up(self, name: str) -> list[object]:
        """Run a statement, often if it is short. Return the size, digest and start of its last answer."""
        quickest_ms, rows = self._timed(name)
        for run in range(1, WARM_UP_RUNS):
            # The first run includes planning, so it does not show whether the statement is short.
            if quickest_ms > (SLOW_MS if run == 1 else self._workload.short_ms):
                break
            milliseconds, rows = self._timed(name)
            quickest_ms = min(quickest_ms, milliseconds)
        if not self._workload.compares_rows:
            return [len(rows)]
        return answer_of(rows)

    def first_run(self, name: str) -> float:
        """Return the milliseconds of one run without a cached plan. The workload must use ``Stores.opened``."""
        with self._workload.statements[name]() as run:
            assert self._databases, "no plan would be dropped"
            return first_run_ms(run, self._databases, rounds=1)

    def sample(self, name: str) -> float:
        """Return the milliseconds of one run, or the median of several short ones."""
        times: list[float] = []
        while sum(times) < self._workload.short_ms and len(times) < self._workload.sample_runs_max:
            times.append(self._timed(name)[0])
        return statistics.median(times)

    def _timed(self, name: str) -> tuple[float, Collection[Any]]:
        with self._workload.statements[name]() as run:
            started = self._workload.clock()
            rows = run()
            return 1e3 * (self._workload.clock() - started), rows


@part
def run_statements(module: str, originals: str, limit_seconds: float, options: dict[str, Any]) -> None:
    """Answer each line of the standard input. If a statement does not finish, the answer is a string that says why."""
    answers, sys.stdout = sys.stdout, sys.stderr  # what a loader prints is no answer
    with Stores(Path(originals), limit_seconds) as stores:
        runner = Runner(import_module(module).workload(stores, **options), stores.databases)
        for request, *arguments in map(json.loads, sys.stdin):
            try:
                answer = getattr(runner, request)(*arguments)
            except DeadlineExceeded:
                answer = f"over {limit_seconds:g} s"
            except MemoraDBError as error:
                print(f"{arguments}: {str(error)[:200]}", file=sys.stderr)
                answer = "fails"
            print(json.dumps(answer), file=answers, flush=True)
    sys.stdout = answers
