"""The state that all clients of one database share, whichever port or door they come through."""

from __future__ import annotations

import threading
from bisect import bisect_left
from collections import defaultdict
from collections.abc import Callable
from dataclasses import dataclass, field
from time import thread_time_ns
from typing import Final
from weakref import WeakValueDictionary

from msgspec import structs

from memoradb.database import Database
from memoradb.memql.options import Options
from memoradb.memql.result import StatementResult
from memoradb.storage.transactions.transaction import Transaction

from .observing.statement_log import StatementLog
from .request import Request, Route
from .running.scheduler import LONG_NS, Scheduler, Task
from .running.short_statements import SHORT_NS, ShortStatements, Usage
from .running.transactions import OpenTransactions
from .running.workers import Workers

PRINCIPALS_MAX: Final = 1_000
"""Maximum principals with their own counters. Further ones count as ``(other)``."""

BUCKETS_MS: Final = (0.5, 1, 2.5, 5, 10, 25, 50, 100, 250, 500, 1_000, 2_500, 10_000, 60_000)
"""Upper bounds of the latency histogram's buckets. One more takes the rest."""
_BUCKETS_NS: Final = [round(bound_ms * 1_000_000) for bound_ms in BUCKETS_MS]


@dataclass(slots=True)
class Served:
    """Statement counters. Copy a map with ``dict`` before iterating over it, because other threads add to it."""

    statements: int = 0
    errors: int = 0
    on_loop: int = 0
    time_ns: int = 0
    by_protocol: dict[str, int] = field(default_factory=lambda: defaultdict(int))
    by_principal: dict[str, int] = field(default_factory=lambda: defaultdict(int))
    total: Served | None = None
    """The counters of the whole server, if it has several databases."""
    _latencies: dict[str, list[int]] = field(default_factory=dict)
    _lock: threading.Lock = field(default_factory=threading.Lock)

    def count(self, protocol: str, principal: str, time_ns: int, failed: bool, on_loop: bool) -> None:
        """Count a finished statement."""
        if self.total is not None:
            self.total.count(protocol, principal, time_ns, failed, on_loop)
        with self._lock:
            self.statements += 1
            self.errors += failed
            self.on_loop += on_loop
            self.time_ns += time_ns
            self.by_protocol[protocol] += 1
            has_room = principal in self.by_principal or len(self.by_principal) < PRINCIPALS_MAX
            self.by_principal[principal if has_room else "(other)"] += 1
            counts = self._latencies.get(protocol) or self._latencies.setdefault(protocol, [0] * (len(BUCKETS_MS) + 2))
            counts[bisect_left(_BUCKETS_NS, time_ns)] += 1
            counts[-1] += time_ns

    def latencies(self) -> dict[str, list[int]]:
        """Return for each protocol the statements in each bucket, followed by their total nanoseconds."""
        with self._lock:
            return {protocol: counts.copy() for protocol, counts in self._latencies.items()}


class SessionCore:
    """The scheduler, transactions and counters of one database. Get it from ``core_of``; several loops may use it."""

    def __init__(self, database: Database) -> None:
        self.database, self.engine = database, database.query_engine
        self.scheduler = Scheduler(database.storage.writer_lock)
        self.transactions = OpenTransactions()
        self.served = Served()
        self.make_route: Callable[[SessionCore, Workers], Route] | None = None
        """Set by the member of a cluster. Without it, requests run in this process."""
        self.workers: list[Workers] = []
        """The workers of each open endpoint."""
        self.logs: list[StatementLog] = []
        """The statement log of each running server that keeps one."""
        self.short = ShortStatements()
        self.forwarded_position = 0
        """The leader's position after the latest forwarded request. Reads wait for it."""
        self._noting = threading.Lock()

    @property
    def bookmark(self) -> int:
        """A committed position that includes all that clients have read or written through this process."""
        return max(self.engine.storage.position, self.forwarded_position)

    def note_forwarded(self, position: int) -> None:
        """Advance ``forwarded_position``."""
        with self._noting:
            self.forwarded_position = max(self.forwarded_position, position)

    @property
    def running(self) -> int:
        """The number of requests running in or waiting for a worker."""
        return sum(len(workers.tasks) for workers in self.workers)

    @property
    def is_busy(self) -> bool:
        """Whether a request is running or a transaction is open."""
        return bool(self.running or len(self.transactions))

    def is_in_flight(self, request: str) -> bool:
        """Return whether the write with this ``Origin.request`` id may still commit."""
        return any(task.request == request for workers in self.workers.copy() for task in workers.all_tasks())

    def usage(self, request: Request, task: Task) -> Usage | None:
        """Return the usage of a request's statement if it should be tried on an event loop.

        If the statement is usually long, so is the task from now on.
        """
        # A loop must not wait for a sync folder, nor for the history.
        if task.has_left_loop or task.is_long or request.as_of is not None or self.engine.arrivals is not None:
            return None
        usage = self.short.get(request.text)
        if usage is None and self.short.is_long(request.text):
            task.used_ns = LONG_NS
        return usage

    def execute(
        self, request: Request, task: Task, options: Options, inside: Transaction | None = None
    ) -> StatementResult:
        """Run a statement in this thread, and record what it has cost."""
        if (stream := request.stream) is not None:
            if inside is not None:
                stream.reads_in(inside)
            if stream.takes_running and task.thread is not None:  # the loop must not wait for a client
                options = structs.replace(options, sink=stream)
        if request.keeps_view:
            options = structs.replace(options, keeps_view=True)
        began_ns = thread_time_ns()
        result = self.engine.execute(request.text, request.parameters, transaction=inside, options=options)
        summary = result.summary
        if options.commit != "submit":  # a failure would tell the client that the write had no effect
            task.is_shielded = summary.query_type != "r" or summary.transaction is not None
        # A later run would neither plan nor wait. Only the processor time leaves out waits, but it is a system call.
        used_ns = summary.time_ns - summary.compile_ns
        if used_ns > SHORT_NS:
            used_ns = min(used_ns, thread_time_ns() - began_ns)
        self.short.ran(request.text, result, used_ns, inside, bool(stream and stream.has_begun))
        return result


_cores: Final[WeakValueDictionary[int, SessionCore]] = WeakValueDictionary()
_creating: Final = threading.Lock()


def core_of(database: Database) -> SessionCore:
    """Return the one core of a database, which lives as long as an endpoint refers to it."""
    key = id(database.storage)
    with _creating:
        return _cores.get(key) or _cores.setdefault(key, SessionCore(database))
