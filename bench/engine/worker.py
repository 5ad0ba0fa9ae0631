"""Runs one engine in its own process. The process times itself, so no figure includes the pipe to the driver."""

from __future__ import annotations

import hashlib
import importlib
import multiprocessing
import os
import shutil
import signal
import sys
import time
import traceback
from decimal import Decimal
from pathlib import Path
from typing import Any

import pyarrow.parquet  # noqa: F401 - imported here so that load times exclude it

from bench.parts import SOURCE, resident_bytes

from .adapters import Parameters

ROWS_SENT_MAX = 200
"""Results with more rows are compared by their hash."""
TIMEOUT_S = 900


class WorkerError(Exception):
    """A request failed, timed out, or killed the worker."""


class Worker:
    """The driver's handle on an engine process, which imports MemoraDB from ``source``."""

    def __init__(self, engine: str, path: Path, source: Path = SOURCE) -> None:
        context = multiprocessing.get_context("spawn")
        self._pipe, other = context.Pipe()
        self._process = context.Process(target=_serve, args=(engine, path, source, other), daemon=True)
        self._process.start()
        other.close()

    def call(self, method: str, *arguments: Any) -> Any:
        """Call a method of ``Service`` in the worker and return its result."""
        try:
            self._pipe.send((method, arguments))
            if not self._pipe.poll(TIMEOUT_S):
                self._process.kill()
                raise WorkerError(f"no reply within {TIMEOUT_S} s")
            reply = self._pipe.recv()
        except (EOFError, OSError) as error:
            raise WorkerError("the worker died") from error
        if isinstance(reply, WorkerError):
            raise reply
        return reply

    def stop(self) -> None:
        """Close the database and end the process."""
        if self._process.is_alive():
            self.call("close")
        self._process.kill()
        self._process.join()


class Service:
    """The requests that a worker answers. Times are in seconds."""

    def __init__(self, engine: str, path: Path) -> None:
        self.engine = importlib.import_module(f".adapters.{engine}", __package__).Adapter(path)
        self.is_open = False

    def load(self, data: Path) -> dict[str, float]:
        """Replace the database by a new one loaded from ``data``."""
        shutil.rmtree(self.engine.path, ignore_errors=True)
        self.engine.path.mkdir(parents=True)
        cpu, started = time.process_time(), time.perf_counter()
        self.engine.load(data)
        found = {"seconds": time.perf_counter() - started, "cpu": time.process_time() - cpu}
        return found | {"disk": sum(f.stat().st_blocks * 512 for f in self.engine.path.rglob("*") if f.is_file())}

    def open(self, person: int) -> dict[str, Any]:
        """Open the database and run one point read. ``resident`` is the memory in use before opening."""
        before, cpu, started = resident_bytes(), time.process_time(), time.perf_counter()
        self.engine.open()
        self.engine.run("point", {"id": person})
        found = {"seconds": time.perf_counter() - started, "cpu": time.process_time() - cpu}
        self.is_open = True
        return found | {"version": self.engine.version, "resident": before}

    def close(self) -> None:
        if self.is_open:
            self.engine.close()

    def answers(self, operation: str, sets: list[Parameters]) -> list[object]:
        """Return the result for each parameter set, normalised to ignore row order and the last digits of floats."""
        found: list[object] = []
        for values in sets:
            result = self.engine.run(operation, values)
            rows = sorted(repr([_rounded(self.engine.comparable(value)) for value in row]) for row in result)
            is_small = len(rows) <= ROWS_SENT_MAX
            found.append(rows if is_small else [len(rows), hashlib.sha256(repr(rows).encode()).hexdigest()])
        return found

    def measure(
        self, operation: str, sets: list[Parameters], budget: float, plan: str
    ) -> tuple[list[float], list[float]]:
        """Return the wall and CPU time of each call, stopping after the call that exhausts ``budget``.

        ``plan`` is ``warm``, ``fresh``, ``new`` or ``parallel``, as defined in ``bench/engine/run.py``.
        """
        if plan == "parallel":
            self.engine.use_threads(os.cpu_count() or 1)
            try:
                return self.measure(operation, sets, budget, "warm")
            finally:
                self.engine.use_threads(1)
        times, cpus = [], []
        run, fresh = self.engine.run, plan != "warm"
        for values in sets:
            if plan == "new":
                self.engine.db.query_engine.forget_plans()
            name, arguments = self.engine.inline(operation, values) if fresh else (operation, values)
            cpu, started = time.process_time(), time.perf_counter()
            run(name, arguments, fresh)
            seconds = time.perf_counter() - started
            cpus.append(time.process_time() - cpu)
            times.append(seconds)
            budget -= seconds
            if budget < 0:
                break
        return times, cpus

    def explain(self, operation: str, values: Parameters) -> str:
        return self.engine.db.execute(f"EXPLAIN {self.engine.texts[operation]}", values).summary.plan

    def resident(self) -> int:
        return resident_bytes()


def _rounded(value: Any) -> Any:
    if hasattr(value, "item"):  # a numpy scalar
        value = value.item()
    if isinstance(value, float | Decimal):
        return int(value) if value == int(value) else float(f"{value:.9g}")
    return value


def _serve(engine: str, path: Path, source: Path, pipe: Any) -> None:
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    assert "memoradb" not in sys.modules, "the driver must not import memoradb, or `source` would have no effect"
    sys.path.insert(0, str(source))
    service = Service(engine, path)
    while True:
        method, arguments = pipe.recv()
        try:
            pipe.send(getattr(service, method)(*arguments))
        except Exception:
            pipe.send(WorkerError(traceback.format_exc()))
