"""``memoradb.tables``: MemQL reads over a graph that is stored as Parquet tables."""

from __future__ import annotations

import os
import threading
import warnings
from collections.abc import Callable, Mapping
from concurrent.futures import ThreadPoolExecutor, wait
from functools import partial
from itertools import count
from typing import TYPE_CHECKING, Any, Final, TypeAlias, TypeVar

from memoradb.backend import options_of
from memoradb.bulk.open_tables.manifest import read_manifest
from memoradb.core.clock import Clock, SystemClock
from memoradb.core.concurrency.cancellation import Cancellation
from memoradb.core.errors import (
    ArgumentError,
    DatabaseClosed,
    MemoraDBError,
    QueryMemoryExceeded,
    QueryWarning,
    TablesChanged,
)
from memoradb.core.extras import import_extra
from memoradb.core.host.machine import machine_memory
from memoradb.core.limits import QUERY_MEMORY_BYTES
from memoradb.core.text.printable import printable
from memoradb.core.values import Value
from memoradb.memql.options import Options
from memoradb.memql.parameters import normalise_parameters
from memoradb.memql.result import StatementResult, Summary
from memoradb.result import Result, reported
from memoradb.storage.memory_limit import DEFAULT_LIMIT, parse_limit
from memoradb.storage.view import Counters

from .duck import DuckDB
from .engine import Engine
from .spark import Spark

if TYPE_CHECKING:
    from memoradb.memql.lower.schema import Schema
    from memoradb.memql.lower.statement import Lowered

T = TypeVar("T")
Progress: TypeAlias = Callable[[str, float], None]

CHECK_SECONDS: Final = 0.1
"""Interval at which a statement reports its progress and notices its cancellation."""

INTERRUPTS_MAX: Final = 30
"""How often an engine is asked to stop before its statement is given up."""

VALUE_BYTES: Final = 64
"""About what a value takes in Python, beyond its size in Arrow."""


def tables(
    directory: str | os.PathLike[str], engine: str | None = None, *, memory_limit: int | str | None = None
) -> Tables:
    """Open the tables that ``export_tables`` or ``memoradb tables create`` made, to query them.

    Args:
        directory: their folder, or its URL in an object store.
        engine: a Spark Connect server, as ``sc://HOST:PORT``. By default DuckDB runs the statements in this process.
        memory_limit: what DuckDB may use before it spills to disk, and the most that a result may take. Give bytes, a
            size such as ``"2GB"``, or a share of the machine's memory.

    Raises:
        MissingExtra: the extra ``tables`` or ``spark`` is not installed.
        MemoraDBError: there are no tables, or they are of a newer format.
    """
    import_extra("sqlglot", "spark" if engine else "tables", "A query on tables")
    limit = parse_limit(memory_limit or DEFAULT_LIMIT, machine_memory()) or QUERY_MEMORY_BYTES
    location = os.path.expanduser(directory)
    read_manifest(location, names=())
    result_bytes_max = limit if memory_limit else min(limit, QUERY_MEMORY_BYTES)
    return Tables(location, Spark(engine) if engine else DuckDB(limit), result_bytes_max, SystemClock())


class Tables:
    """A graph in Parquet tables. Each statement reads their latest state; those of several threads take turns."""

    def __init__(self, location: str, engine: Engine, result_bytes_max: int, clock: Clock) -> None:
        self._location, self._engine, self._result_bytes_max, self._clock = location, engine, result_bytes_max, clock
        self._turn = threading.Lock()
        self._worker: ThreadPoolExecutor | None = ThreadPoolExecutor(1, "memoradb-tables")

    def __enter__(self) -> Tables:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Wait for a running statement, and release the engine."""
        with self._turn:
            if self._worker is not None:
                self._worker.shutdown()
                self._worker = None
                self._engine.close()

    @reported
    def execute(
        self,
        query: str,
        parameters: Mapping[str, Any] | None = None,
        *,
        timeout_ms: int | None = None,
        options: Options | None = None,
        progress: Progress | None = None,
    ) -> Result:
        """Run a statement that reads, and return the rows that MemoraDB itself would.

        Args:
            query: the statement.
            parameters: values for its ``$names``.
            timeout_ms: the time limit in milliseconds.
            options: of these, ``timeout_ms``, ``cancellation`` and ``memory_bytes_max`` count.
            progress: called now and then with the engine's name and the share that is done.

        Raises:
            UnsupportedFeature: the engine could not give exactly MemoraDB's answer. Nothing has run.
            QueryMemoryExceeded: the result is too large; use ``write``.
            MemoraDBError: the statement or the engine failed, or the files have changed.
        """
        options, began = options or options_of(query, parameters, timeout_ms), self._clock.monotonic_ns()
        stop, (schema, lowered) = self._cancellation(options), self._lowered(query, parameters)
        compile_ns = self._clock.monotonic_ns() - began
        read = partial(self._rows, lowered, options.memory_bytes_max or self._result_bytes_max, stop)
        rows = self._run(read, schema, lowered, stop, progress)
        summary = Summary(query, "r", Counters(), time_ns=self._clock.monotonic_ns() - began, compile_ns=compile_ns)
        summary.notifications = lowered.notifications
        values = [[row[place] for row in rows] for place in range(len(lowered.columns))]
        return Result(StatementResult(tuple(lowered.columns), values, len(rows), summary))

    def write(
        self,
        path: str | os.PathLike[str],
        query: str,
        parameters: Mapping[str, Any] | None = None,
        *,
        timeout_ms: int | None = None,
        options: Options | None = None,
        progress: Progress | None = None,
    ) -> int:
        """Like ``execute``, but leave the rows as Parquet at a new ``path``, and return their number.

        DuckDB writes one local file. Spark's workers write a folder, so they must all reach it at that path.
        """
        stop = self._cancellation(options or options_of(query, parameters, timeout_ms))
        schema, lowered = self._lowered(query, parameters, flat=True)
        path = path if "://" in (path := os.path.expanduser(path)) else os.path.abspath(path)
        if os.path.lexists(path):
            raise ArgumentError(f"{path} exists.", hint="Delete it, or choose a new name.")
        for note in lowered.notifications:
            if note.is_likely_mistake:  # a number of rows has no place for it
                warnings.warn(printable(note.description, keep=""), QueryWarning, stacklevel=2)
        write = partial(self._engine.write, lowered.sql, self._engine.address(path))
        return self._run(write, schema, lowered, stop, progress)

    def sql(self, query: str, parameters: Mapping[str, Any] | None = None) -> str:
        """Return the SQL that ``execute`` would run, without asking the engine."""
        options_of(query, parameters, None)
        return self._lowered(query, parameters)[1].sql

    def _lowered(self, query: str, parameters: Mapping[str, Any] | None, flat: bool = False) -> tuple[Schema, Lowered]:
        from memoradb.memql.lower.statement import lower  # needs sqlglot

        given = normalise_parameters(parameters or {})
        schema = read_manifest(self._location, names=())
        while True:
            addressed = schema.relocated(self._engine.address)
            lowered = lower(query, given, addressed, self._engine.dialect, flat=flat, clock=self._clock)
            checked = read_manifest(self._location, lowered.tables_read)
            if checked == schema:
                return schema, lowered
            schema = checked  # an export has replaced the tables meanwhile

    def _cancellation(self, options: Options) -> Cancellation:
        deadline_ns = None if options.timeout_ms is None else self._clock.monotonic_ns() + options.timeout_ms * 10**6
        return Cancellation(self._clock, deadline_ns, [options.cancellation] if options.cancellation else [])

    def _rows(self, lowered: Lowered, bytes_max: int, stop: Cancellation) -> list[list[Value]]:
        rows, size = list[list[Value]](), 0
        for batch in self._engine.read(lowered.sql):
            stop.check()
            if (size := size + batch.nbytes + VALUE_BYTES * batch.num_rows * (batch.num_columns + 1)) > bytes_max:
                hint = "Return fewer rows, or leave them as Parquet with --into or `write`."
                raise QueryMemoryExceeded("The result is too large.", limit="memory_limit", value=bytes_max, hint=hint)
            rows += lowered.decode(zip(*(column.to_pylist() for column in batch.columns), strict=True))
        return rows

    def _run(
        self, work: Callable[[], T], schema: Schema, lowered: Lowered, stop: Cancellation, progress: Progress | None
    ) -> T:
        """Do the work in a thread, because the engines notice neither Ctrl-C nor our cancellation."""
        engine = self._engine
        paths = (file.path for table in (*schema.nodes, *schema.relationships) for file in table.files)

        def run() -> T:
            try:
                engine.prepare(any("://" in path for path in (schema.location, *paths)), lowered.settings)
                return work()
            except MemoraDBError:
                raise
            except Exception as error:
                raise lowered.error(str(error)) or engine.translated(error) or error from None

        with self._turn:
            if self._worker is None:
                raise DatabaseClosed("The tables are closed.")
            stop.check()
            running = self._worker.submit(run)
            try:
                while not wait([running], CHECK_SECONDS).done:
                    stop.check()
                    if progress is not None:
                        progress(engine.name, engine.share())
            except BaseException:
                stop.cancel()
                for attempt in count():  # the statement may not have reached the engine yet
                    engine.interrupt(insists=attempt >= INTERRUPTS_MAX)
                    if wait([running], CHECK_SECONDS).done:
                        break
                raise
            if read_manifest(self._location, lowered.tables_read) != schema:  # the cause of a failure, or of wrong rows
                raise TablesChanged(f"The tables in {schema.location} were replaced meanwhile.", hint="Run it again.")
            return running.result()
