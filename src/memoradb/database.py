"""The embedded API: a database that is open in this process. ``memoradb.open`` is in ``memoradb.sharing.open``."""

from __future__ import annotations

import os
import threading
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, nullcontext, suppress
from functools import cache, partial
from pathlib import Path
from typing import TYPE_CHECKING, Any, TypeVar, overload

from memoradb.core import signals
from memoradb.core.clock import Clock, SystemClock
from memoradb.core.errors import (
    ConfigurationError,
    DatabaseClosed,
    TransactionClosed,
    TypeMismatch,
)
from memoradb.core.heap import keep_freed_memory
from memoradb.core.limits import HISTORY_VIEW_BYTES
from memoradb.core.origin import Origin
from memoradb.core.retry import ATTEMPTS, run_retried
from memoradb.core.rng import Random, SystemRandom
from memoradb.memory.activity.question_log import QuestionLog
from memoradb.memory.attribute import HasMemory
from memoradb.memory.functions import register_functions
from memoradb.memql.cost.constants import DEFAULT_COSTS, Costs
from memoradb.memql.nested import check_import
from memoradb.memql.session import PLAIN_OPTIONS, Options, QueryEngine
from memoradb.storage.engine import Engine
from memoradb.storage.memory_limit import DEFAULT_LIMIT, parse_limit
from memoradb.storage.view import GraphView

from .bulk.exports import Exports
from .bulk.imports import Imports
from .result import Result, reported

if TYPE_CHECKING:
    from memoradb.backup.api import Backup, PathLike
    from memoradb.backup.procedures import Offer
    from memoradb.backup.sender import BackedUp
    from memoradb.backup.work import Progress as BackupProgress
    from memoradb.memory.embed.choice import Chosen
    from memoradb.memory.embed.embedder import Embedder, EmbeddingFunction
    from memoradb.memory.layer import MemoryLayer
    from memoradb.memql.changes import CommittedChanges
    from memoradb.memql.nested import NestedTransaction
    from memoradb.memql.procedures.registry import Procedure, ProcedureMode
    from memoradb.storage.disk.vfs import Lock
    from memoradb.storage.opening.recovery import Progress
    from memoradb.storage.transactions.transaction import Isolation
    from memoradb.storage.transactions.transaction import Transaction as StorageTransaction

T = TypeVar("T")


class Transaction(HasMemory):
    """An explicit transaction, whose statements commit atomically.

    Statements see the graph as of the start of the transaction, plus its own changes. Leaving the ``with`` block
    commits; an exception rolls back. Use it from one thread at a time.

    >>> import memoradb
    >>> with memoradb.open(None) as db:
    ...     with db.transaction() as tx:
    ...         _ = tx.execute("CREATE (:City {name: 'Malmö'})")
    ...     db.execute("MATCH (c:City) RETURN c.name").value()
    'Malmö'
    """

    def __init__(self, database: Database, storage: StorageTransaction | NestedTransaction) -> None:
        self._database = database
        self._storage = storage

    @reported
    def execute(
        self, query: str, parameters: Mapping[str, Any] | None = None, *, timeout_ms: int | None = None
    ) -> Result:
        """Run one statement. If it fails, it has no effect and the transaction stays open.

        Raises:
            TransactionClosed: the transaction was committed or rolled back.
            DeadlineExceeded: the transaction exceeded its ``timeout_ms``.
            MemoraDBError: see ``Database.execute``.
        """
        self._check_usable()
        engine = self._database.query_engine
        options = options_of(query, parameters, timeout_ms)
        return Result(engine.execute(query, parameters, transaction=self._storage, options=options))

    @property
    def is_open(self) -> bool:
        """Whether the transaction still accepts statements."""
        return self._storage.is_open

    @property
    def origin(self) -> Origin | None:
        """The author and reason to record with the commit; can be set until then."""
        return self._storage.origin

    @origin.setter
    def origin(self, origin: Origin | None) -> None:
        self._storage.origin = origin

    def commit(self) -> None:
        """Make the changes durable and visible.

        Raises:
            WriteConflict: a concurrent commit changed data that this transaction read or wrote; retry it.
            DeadlineExceeded: the transaction exceeded its ``timeout_ms``.
            TransactionClosed: the transaction was already committed or rolled back.
        """
        self._check_usable()
        self._storage.commit()

    def rollback(self) -> None:
        """Discard the changes. Does nothing if the transaction has already ended."""
        if self._database._joined is None:
            self._storage.rollback()

    def _check_usable(self) -> None:
        self._database._check_open()
        if self._database._joined is not None:
            raise TransactionClosed.by_fork()

    def __enter__(self) -> Transaction:
        self._check_usable()
        self._storage.check_open()
        return self

    def __exit__(self, kind: type[BaseException] | None, *_: object) -> None:
        if kind is not None:
            self.rollback()
        elif not self._storage.is_ended:
            self.commit()


class Database(Imports, Exports, HasMemory):
    """An open database. It is thread-safe: readers never block, and writers are serialised.

    >>> import memoradb
    >>> db = memoradb.open(None)
    >>> _ = db.execute("CREATE (:Person {name: $name})-[:KNOWS]->(:Person {name: 'Bo'})", {"name": "Ana"})
    >>> for record in db.execute("MATCH (a:Person)-[:KNOWS]->(b) RETURN a.name AS who, b.name AS whom"):
    ...     print(record["who"], "knows", record["whom"])
    Ana knows Bo
    >>> db.close()
    """

    chosen_models: Chosen | None = None
    _join: Callable[[], Database] | None = None
    """Creates ``_joined``. It is set if other processes can join this database."""
    _joined: Database | None = None
    """In a forked child, the database that forwards all work to the parent."""

    def __init__(
        self,
        engine: Engine,
        clock: Clock,
        random: Random,
        embedder: Embedder | None = None,
        costs: Costs = DEFAULT_COSTS,
    ) -> None:
        self._storage = engine
        self._query_engine = QueryEngine(engine, clock, random, costs=costs)
        self._registered: list[Callable[[Database], None]] = []
        """Repeats each ``register_procedure``, for a forked child that takes over."""
        self._clock, self._random = clock, random
        self._path = engine.path
        self.query_engine.procedures.checkpoint = engine.checkpoint
        self.query_engine.procedures.await_indexes = engine.await_indexes
        self.closing: AbstractContextManager[object] = nullcontext()
        """A context entered around ``close``, to stop other users of the engine and notify them afterwards."""
        self._closed = False
        self._close_lock = threading.Lock()
        register_functions(self.query_engine.functions)
        self._chosen = cache(partial(_chosen_models, engine)) if embedder is None else None
        self.question_log = QuestionLog(engine)
        self._memory_layer = cache(
            partial(_memory_layer, self._query_engine, self.question_log, self._chosen or (lambda: embedder))
        )
        self.query_engine.procedures.further["memory"] = lambda layer=self._memory_layer: layer().procedures()
        self._resume_models()
        self.backup_offers: list[Offer] = []
        """The backups that this database's running servers offer to their clients."""
        self.query_engine.procedures.further["backup"] = partial(
            _backup_procedures, engine, self.question_log, self.backup_offers
        )

    @property
    def storage(self) -> Engine:
        """The storage engine."""
        return self._storage if self._joined is None else self._joined.storage

    @property
    def query_engine(self) -> QueryEngine:
        """The query engine."""
        return self._query_engine if self._joined is None else self._joined.query_engine

    def _after_fork(self) -> None:
        self._close_lock = threading.Lock()
        if self._join is not None and self._joined is None and not self._closed:
            self._joined = self._join()

    def _resume_models(self) -> None:
        """Start the models that the graph's notes name. A member calls this when the notes change."""
        if self._chosen is not None and self.storage.store.notes:
            self.chosen_models = self._chosen()
            self.chosen_models.resume()
        if "memory.model" in self.storage.store.notes:  # importing the name would load the memory layer
            self._memory_layer().distiller.start()

    # --- statements

    @reported
    def execute(
        self,
        query: str,
        parameters: Mapping[str, Any] | None = None,
        *,
        timeout_ms: int | None = None,
        read_only: bool = False,
        options: Options | None = None,
    ) -> Result:
        """Run one MemQL statement to completion and commit its changes.

        Args:
            query: the statement.
            parameters: values for its ``$names``.
            timeout_ms: the time limit in milliseconds.
            read_only: reject a statement that writes.
            options: the full set of execution options; overrides ``timeout_ms`` and ``read_only``.

        Raises:
            MemoraDBError: the statement failed and had no effect. The error has a code, position and hint.
                Only ``CALL { } IN TRANSACTIONS`` keeps the batches that it had committed.

        >>> import memoradb
        >>> db = memoradb.open(None)
        >>> db.execute("UNWIND $numbers AS n RETURN n, n * n AS square", {"numbers": [1, 2]}).to_dicts()
        [{'n': 1, 'square': 1}, {'n': 2, 'square': 4}]
        >>> try:
        ...     db.execute("MATCH (friend) RETURN freind")
        ... except memoradb.MemoraDBError as error:
        ...     print(error.detail, error.position.line, error.position.column)
        UndefinedVariable 1 23
        """
        self._check_open()
        options = options or options_of(query, parameters, timeout_ms, read_only)
        if self._joined is not None:
            return self._joined.execute(query, parameters, options=options)
        return Result(self._query_engine.execute(query, parameters, options=options))

    def begin(
        self, *, isolation: Isolation = "serializable", timeout_ms: int | None = None, origin: Origin | None = None
    ) -> Transaction:
        """Begin a transaction. End it with ``commit`` or ``rollback``, or use it as a context manager.

        Args:
            isolation: ``serializable`` behaves as if transactions ran one after another. ``snapshot`` checks only
                writes for conflicts, not reads.
            timeout_ms: the time in milliseconds after which the transaction is rolled back.
            origin: the author and reason, which ``changes`` reports.

        Raises:
            ConfigurationError: the isolation level or timeout is invalid.
        """
        self._check_open()
        if self._joined is not None:
            return self._joined.begin(isolation=isolation, timeout_ms=timeout_ms, origin=origin)
        return Transaction(self, self.query_engine.begin(isolation, timeout_ms, origin))

    @overload
    def transaction(
        self, *, isolation: Isolation = ..., timeout_ms: int | None = ..., origin: Origin | None = ...
    ) -> Transaction: ...

    @overload
    def transaction(
        self,
        work: Callable[[Transaction], T],
        *,
        isolation: Isolation = ...,
        timeout_ms: int | None = ...,
        attempts: int = ...,
        origin: Origin | None = ...,
    ) -> T: ...

    def transaction(
        self,
        work: Callable[[Transaction], T] | None = None,
        *,
        isolation: Isolation = "serializable",
        timeout_ms: int | None = None,
        attempts: int = ATTEMPTS,
        origin: Origin | None = None,
    ) -> Transaction | T:
        """Run a ``with`` block in a transaction, or run a function in one and retry it on conflicts.

        ``with db.transaction() as tx`` commits at the end of the block and rolls back on an exception. On a conflict,
        the commit raises an error that is ``retryable``.

        ``db.transaction(work)`` calls ``work(tx)``, commits, and returns its result. On a conflict it retries after a
        random pause, so ``work`` should have no side effects outside the transaction.

        Args:
            work: the function to run.
            isolation: see ``begin``.
            timeout_ms: see ``begin``; applies to each attempt.
            attempts: the maximum number of calls of ``work``.
            origin: see ``begin``.

        Raises:
            WriteConflict: every attempt had a conflict.

        >>> import memoradb
        >>> db = memoradb.open(None)
        >>> db.transaction(lambda tx: tx.execute("CREATE (n:Counter {value: 1}) RETURN n.value").value())
        1
        """

        def begin() -> Transaction:
            return self.begin(isolation=isolation, timeout_ms=timeout_ms, origin=origin)

        if work is None:
            return begin()
        return run_retried(begin, work, attempts, self._clock, self._random)

    # --- change feed

    def changes(self, after: int = 0, *, follow: bool = False) -> Iterator[CommittedChanges]:
        """Iterate over the changes of each transaction after a log position, in commit order.

        To resume without gaps or duplicates, even in another process, pass the ``position`` of the last item handled.

        Args:
            after: a log position, such as ``summary.position`` of a write; 0 starts at the first transaction.
            follow: keep waiting for new commits until the database is closed.

        Raises:
            ArgumentError: ``after`` is beyond the end of the log.
            HistoryUnavailable: the requested changes are no longer retained.

        >>> import memoradb
        >>> db = memoradb.open(None)
        >>> position = db.execute("CREATE (:Note {text: 'first'})").summary.position
        >>> _ = db.execute("MATCH (n:Note) SET n.text = 'second'")
        >>> for committed in db.changes(position):
        ...     print(committed.transaction, [(c.kind, c.change, c.properties) for c in committed.changes])
        2 [('node', 'changed', {'text': 'second'})]
        """
        # Imported lazily: most programs do not read the change feed.
        from memoradb.memql.changes import check_after, committed_changes, followed_changes

        self._check_open()
        if self._joined is not None:
            return self._joined.changes(after, follow=follow)
        check_after(after, self.storage)
        return followed_changes(self.storage, after) if follow else committed_changes(self.storage, after)

    # --- extending

    def register_procedure(
        self,
        name: str,
        inputs: Sequence[tuple[str, str]],
        outputs: Sequence[tuple[str, str]],
        function: Callable[..., Any],
        *,
        description: str = "",
        mode: ProcedureMode = "DEFAULT",
    ) -> None:
        """Register a Python function as the procedure ``CALL name(...)``.

        Statements that the function runs with ``execute`` commit or roll back together with the calling statement.

        Args:
            name: a dotted name, such as ``shop.discount``.
            inputs: (name, type) pairs, with types such as ``"INTEGER"``, ``"STRING?"`` (nullable) or ``"ANY?"``.
            outputs: (name, type) pairs; empty for a void procedure.
            function: takes the inputs as plain Python values and returns rows as dictionaries keyed by output name.
            description: the text that ``dbms.procedures`` shows.
            mode: ``READ`` never writes and sees the caller's view. ``WRITE`` makes every calling statement a write.
                ``DEFAULT`` may write unless the caller is restricted to reading.

        Raises:
            ConfigurationError: a type or the mode is unknown.

        >>> import memoradb
        >>> db = memoradb.open(None)
        >>> def halves(number):
        ...     return [{"half": number // 2}, {"half": number - number // 2}]
        >>> db.register_procedure("math.halves", [("number", "INTEGER")], [("half", "INTEGER")], halves)
        >>> [record["half"] for record in db.execute("CALL math.halves(7) YIELD half")]
        [3, 4]
        """
        self._check_open()

        def register(database: Database) -> None:
            engine = database.query_engine
            engine.procedures.register(name, inputs, outputs, function, mode=mode, description=description)
            engine.forget_plans()

        register(self)
        self._holding()._registered.append(register)

    def _holding(self) -> Database:
        """Return the database that has the engine, which may be another object after a fork or a takeover."""
        return self if self._joined is None else self._joined._holding()

    # --- state

    def snapshot(self) -> GraphView:
        """Return a read-only storage view of the latest committed state."""
        return self.storage.snapshot()

    def checkpoint(self) -> None:
        """Write a snapshot of the graph to disk, so that the next start need not replay the log."""
        (self._joined or self.storage).checkpoint()

    def backup(
        self,
        target: Backup | PathLike,
        *,
        keep: str | int | None = None,
        progress: BackupProgress | None = None,
        gentle: bool = False,
    ) -> BackedUp:
        """Send what is new to a backup, while reads and writes go on. ``memoradb.Backup`` restores it.

        Args:
            target: a folder, the URL of an object store, or a ``Backup``, which can have a key.
            keep: drop what is older than a duration (``"7d"``) or a number of backups.
            progress: called with the bytes done and the total.
            gentle: take longer, in order to delay other work less.

        Raises:
            ConfigurationError: the target or key is wrong.
            StorageError: the target failed, or holds another database.
        """
        from memoradb.backup.api import Backup

        path, position = self._prepare_backup()
        backup = target if isinstance(target, Backup) else Backup(target)
        return backup.update(path, keep=keep, progress=progress, committed=position, gentle=gentle)

    def _prepare_backup(self) -> tuple[str | None, Callable[[], int]]:
        """Return the absolute data directory, and the source of the committed position."""
        self._check_open()
        if self._joined is not None:
            return self._joined._prepare_backup()
        self.question_log.flush()
        return self.storage.path, lambda: self.storage.position

    @property
    def path(self) -> str | None:
        """The data directory as passed to ``open``, or None for an in-memory database."""
        return self._path

    def _check_import(self) -> None:
        self._check_open()
        if (caller := self.query_engine.running.context) is not None:
            check_import(self.query_engine, caller)

    def _check_open(self) -> None:
        if self._closed:
            raise DatabaseClosed("The database is closed.", hint="Open it again with memoradb.open().")

    def close(self) -> None:
        """Flush pending writes and release the data directory. Closing again does nothing."""
        with signals.held(), self._close_lock:
            if self._joined is not None:
                self._closed = True
                self._joined.close()
            elif not self._closed:
                with self.closing:
                    self._closed = True
                    self.question_log.close()
                    self.storage.close()

    def __enter__(self) -> Database:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def __repr__(self) -> str:
        return f"<Database {self.path or 'in memory'}>"


def _chosen_models(engine: Engine) -> Chosen:
    from memoradb.memory.embed.choice import Chosen

    return Chosen(engine)


def _memory_layer(
    engine: QueryEngine, log: QuestionLog, embedder: Callable[[], Embedder | Chosen | None]
) -> MemoryLayer:
    # Imported lazily, so that opening a database does not load the memory layer.
    from memoradb.memory.layer import MemoryLayer

    return MemoryLayer(embedder(), log, engine)


def _backup_procedures(engine: Engine, log: QuestionLog, offers: Sequence[Offer]) -> Iterable[Procedure]:
    from memoradb.backup.procedures import procedures

    return procedures(engine, log, offers)


def options_of(
    query: str, parameters: Mapping[str, Any] | None, timeout_ms: int | None, read_only: bool = False
) -> Options:
    """Validate the arguments of ``execute`` and build its options."""
    if not isinstance(query, (str, bytes)):
        raise TypeMismatch(f"A query is a string, not a Python {type(query).__name__}.", detail="InvalidParameterType")
    if parameters is not None and type(parameters) is not dict and not isinstance(parameters, Mapping):
        raise TypeMismatch(
            f"Parameters are a mapping from names to values, not a Python {type(parameters).__name__}.",
            detail="InvalidParameterType",
        )
    if timeout_ms is not None and (not isinstance(timeout_ms, int) or timeout_ms < 0):
        raise ConfigurationError(f"timeout_ms is a number of milliseconds, not {timeout_ms!r}.")
    if timeout_ms is None and not read_only:
        return PLAIN_OPTIONS
    return Options(timeout_ms=timeout_ms, read_only=read_only)


def _machine_memory() -> int | None:
    """Return the smaller of the container's memory limit and physical memory, in bytes; None if both are unknown."""
    found: list[int] = []
    with suppress(OSError, ValueError):  # the file exists only on systems with control groups
        found.append(int(Path("/sys/fs/cgroup/memory.max").read_text("utf-8")))
    with suppress(OSError, ValueError, AttributeError):
        found.append(os.sysconf("SC_PAGE_SIZE") * os.sysconf("SC_PHYS_PAGES"))
    return min(found, default=None)


def _load_costs(path: str | None) -> Costs:
    """Return the calibrated costs of a data directory, or the defaults if it has none."""
    if path is None or not os.path.exists(file := os.path.join(path, "costs.json")):
        return DEFAULT_COSTS
    from .memql.cost.table import from_json

    return Costs.from_names(from_json(Path(file).read_bytes(), file))


def absolute_directory(path: str | os.PathLike[str] | None) -> str:
    """Resolve an import directory against the working directory. Return an empty string if there is none."""
    with suppress(FileNotFoundError):  # the working directory was deleted
        return os.path.abspath(path) if path else ""
    return ""


def open_here(
    path: str | None,
    *,
    durability: str = "strict",
    history: str = "all",
    create: bool = True,
    memory_limit: int | str | None = DEFAULT_LIMIT,
    history_cache: int = HISTORY_VIEW_BYTES,
    clock: Clock | None = None,
    random: Random | None = None,
    embedder: Embedder | EmbeddingFunction | None = None,
    import_directory: str | os.PathLike[str] | None = None,
    note: str = "",
    lock: Lock | None = None,
    progress: Progress | None = None,
    opener: Callable[..., Engine] | None = None,
) -> Database:
    """Open a database in this process, with the arguments of ``memoradb.open``.

    ``note`` is shown to processes that find the directory locked. ``lock`` is the directory lock, if already held.
    ``progress`` is called with the replayed and total bytes of log while the database recovers. ``opener`` takes the
    place of ``Engine.open``.

    Raises:
        DatabaseLocked: another process has the database open.
        MemoraDBError: see ``memoradb.open``.
    """
    clock = clock or SystemClock()
    limit = parse_limit(memory_limit, _machine_memory())
    costs = _load_costs(path)
    imports = absolute_directory(import_directory)
    given = None
    if embedder is not None:
        from memoradb.memory.embed.embedder import as_embedder

        given = as_embedder(embedder)
    keep_freed_memory(os.environ)
    engine = (opener or Engine.open)(
        None if path is None else str(Path(path).absolute()),  # the working directory may change later
        clock=clock,
        durability=durability,
        history=history,
        create=create,
        memory_limit=limit,
        history_cache=history_cache,
        note=note,
        lock=lock,
        progress=progress,
    )
    database = Database(engine, clock, random or SystemRandom(), given, costs)
    database._path = path
    database.query_engine.import_directory = imports
    if given is not None:
        from memoradb.memory.embed.upkeep import VectorUpkeep

        VectorUpkeep(database, given).start()
    return database
