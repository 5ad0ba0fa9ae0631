"""Keep a number of readers running, and move long reads to them.

A read starts in the server. Once it has used ``TRIAL_NS`` of processor time, it is abandoned and restarted in the least
busy reader. It stays registered in the server, so time limits and TERMINATE TRANSACTION work as usual.
"""

from __future__ import annotations

import logging
import threading
from collections.abc import Callable, Mapping
from contextlib import suppress
from time import thread_time_ns
from typing import Final

from msgspec import Struct, structs

from memoradb.core.clock import Clock
from memoradb.core.concurrency.cancellation import CURRENT, Cancellation
from memoradb.core.errors import Cancelled, ConfigurationError
from memoradb.core.values import Value
from memoradb.memql.activity import Statement
from memoradb.memql.options import Options
from memoradb.memql.plan import nodes
from memoradb.memql.plan.expr import Call
from memoradb.memql.plan.restart import Restart
from memoradb.memql.preparation import Prepared
from memoradb.memql.result import StatementResult
from memoradb.memql.session import QueryEngine
from memoradb.memql.syntax.ast import StatementMode
from memoradb.storage.view import GraphView

from ..running.scheduler import Task
from .messages import Open, Run
from .reader import Reader

TRIAL_NS: Final = 10_000_000
"""Processor time after which a read moves to a reader."""

RETRIAL_NS: Final = 200_000_000
"""The same for a read that was short in a reader, and presumably only found the server's caches cold."""

REMEMBERED_MAX: Final = 10_000
"""Maximum number of statements remembered as long or short."""

TICK_SECONDS: Final = 0.5
"""Interval at which readers learn the committed position, and lost ones are replaced."""

RESTART_SECONDS: Final = 5.0
"""Pause after a reader has failed to start."""

_GRAPH_PROCEDURES: Final = ("db.path.", "db.schema.", "db.index.fulltext.")
"""Prefixes of the procedures that depend only on the graph."""

_CATALOGUE_FUNCTIONS: Final = ("gds.graph.", "gds.util.nodeproperty", "apoc.cypher.")
"""Prefixes of the functions that may use projections, which only the server has."""

_log = logging.getLogger("memoradb.server")


class _Moved(Cancelled):
    """Ends a read's trial in the server."""


class _Trial(Cancellation):
    """A statement's token, which also asks ``may_move`` once, when the budget is used up."""

    def __init__(self, clock: Clock, statement: Statement, budget_ns: int, may_move: Callable[[], bool]) -> None:
        super().__init__(clock, None, (statement,))
        self._end_ns: int | None = thread_time_ns() + budget_ns
        self._may_move = may_move

    def check(self) -> None:
        if self._end_ns is not None and thread_time_ns() >= self._end_ns:
            self._end_ns = None
            if self._may_move():
                raise _Moved("The statement continues in a reader.")
        super().check()


class ReaderPool:
    """The readers of one server. Thread-safe."""

    def __init__(self, engine: QueryEngine, count: int) -> None:
        """Start ``count`` readers in the background. Raises ConfigurationError for an in-memory database."""
        if engine.storage.path is None:
            raise ConfigurationError("Workers need a database on disk.", hint="Give a directory, or set workers to 0.")
        self._engine = engine
        cipher = engine.storage.cipher
        self._open = Open(engine.storage.path, engine.storage.uuid, engine.costs, cipher and cipher.key)
        self._budgets: dict[int, int] = {}
        """The length of the next trial of statements that have moved before, by the hash of their text."""
        self._readers: list[Reader] = []
        self._retired: set[Reader] = set()
        self.answered = self.replaced = 0
        self._stopping = threading.Event()
        self._threads = [threading.Thread(target=self._keep, name="memoradb-reader", daemon=True) for _ in range(count)]
        for thread in self._threads:
            thread.start()
        engine.run_read = self._run
        engine.storage.purger.listeners.append(self._retire)

    @property
    def ready(self) -> list[Reader]:
        """The readers that take statements."""
        return [reader for reader in self._readers.copy() if reader.is_ready and reader not in self._retired]

    def close(self) -> None:
        """End the readers. Their statements restart in the server."""
        if self._engine.run_read == self._run:
            self._engine.run_read = None
        self._stopping.set()
        for thread in self._threads:
            thread.join()

    def _retire(self) -> None:
        """Replace the readers, whose caches and mappings may hold what was erased."""
        self._retired = set(self._readers)

    def _keep(self) -> None:
        """Keep one reader running."""
        pause = 0.0
        while not self._stopping.wait(pause):
            pause = RESTART_SECONDS
            try:
                reader = Reader(self._open)
            except OSError as error:
                _log.warning("A reader process cannot be started: %s.", error)
                continue
            self._readers.append(reader)
            try:
                while not reader.is_lost and reader not in self._retired:
                    reader.advance(self._engine.storage.position)
                    if self._stopping.wait(TICK_SECONDS):
                        return
            finally:
                self._readers.remove(reader)
                reader.close()
            if reader not in self._retired:
                _log.warning("Reader process %d has died or fallen behind, and is replaced.", reader.process.pid)
                self.replaced += 1
            if reader.has_opened:
                pause = 0.0

    def _run(
        self, statement: Statement, prepared: Prepared, given: Mapping[str, Value], view: GraphView, options: Options
    ) -> StatementResult:
        engine, text, task = self._engine, statement.text, statement.options.cancellation
        if isinstance(task, Task) and task.thread is not None:  # an event loop must not wait for a reader
            budget_ns = self._budgets.get(hash(text), TRIAL_NS)

            def may_move() -> bool:
                return bool(self.ready) and not (options.sink and options.sink.has_begun) and _is_movable(prepared)

            trial = _Trial(engine.clock, statement, budget_ns, may_move)
            previous = CURRENT.set(trial)
            try:
                with suppress(_Moved):
                    return engine.run(text, prepared, given, view, structs.replace(options, cancellation=trial))
            finally:
                CURRENT.reset(previous)
            plain = structs.replace(options, cancellation=None, timeout_ms=None, answer=None, sink=None, read_only=True)
            run = Run(statement.number, engine.storage.position, task.client, text, given, plain)
            reader = min(self.ready, key=lambda reader: len(reader.statements), default=None)
            if reader is not None and (result := reader.run(run, statement.check)) is not None:
                self._remember(result)
                return result
        return engine.run(text, prepared, given, view, options)

    def _remember(self, result: StatementResult) -> None:
        self.answered += 1
        if len(self._budgets) >= REMEMBERED_MAX:
            self._budgets.clear()
        summary = result.summary
        self._budgets[hash(summary.query)] = 0 if summary.time_ns - summary.compile_ns > TRIAL_NS else RETRIAL_NS


def _is_movable(prepared: Prepared) -> bool:
    """Return whether a plan may be restarted, and a reader would give the same answer."""
    logical = prepared.plan.logical
    if logical.restart < Restart.WHEN_USEFUL or logical.mode is not StatementMode.EXECUTE or prepared.plan.deep:
        return False
    waiting: list[object] = [logical.root]
    for part in waiting:  # expressions too, since they may hold subqueries
        if isinstance(part, nodes.ShowIndexes | nodes.Search | nodes.SearchAmong):  # readers build no vector graphs
            return False
        if isinstance(part, nodes.ProcedureCall) and not part.procedure.startswith(_GRAPH_PROCEDURES):
            return False
        if isinstance(part, Call) and part.function.startswith(_CATALOGUE_FUNCTIONS):
            return False
        waiting += structs.astuple(part) if isinstance(part, Struct) else part if isinstance(part, tuple) else ()
    return True
