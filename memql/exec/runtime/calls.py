"""The engine and transaction interfaces through which procedures run nested statements."""

from __future__ import annotations

import threading
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from io import BufferedReader
from typing import TYPE_CHECKING, Any, Protocol, TypeVar

from memoradb.core.caller import Caller
from memoradb.core.columnar.columns import Column, IntArray
from memoradb.core.origin import Origin
from memoradb.core.values import Value
from memoradb.storage.view import Counters, GraphView, GraphWriter

if TYPE_CHECKING:
    from ...options import Options
    from ...result import StatementResult
    from .context import Context

T = TypeVar("T")


@dataclass(slots=True)
class Table:
    """The rows of a built-in procedure as columns, which are built only if the statement yields them."""

    length: int
    column: Callable[[str], Column]


@dataclass(slots=True)
class Answers:
    """The rows of several calls of a procedure, in order. ``owners`` has the number of each row's call."""

    owners: IntArray
    table: Table


class Batching(Protocol):
    """Makes several calls of a procedure at once, with exactly the outcome of one call after another."""

    def pieces(self, arguments: Sequence[Sequence[Value]]) -> Iterator[Sequence[Any]]:
        """Cut the unchecked arguments of consecutive calls into pieces for ``call``, with one item for each call."""
        ...

    def call(self, context: Context, piece: Sequence[Any]) -> Answers | None:
        """Make the calls of a piece. If it returns None or raises, it has changed nothing."""
        ...


class Callee(Protocol):
    """A procedure, as the operator that calls it sees it."""

    @property
    def is_void(self) -> bool: ...

    def call(self, arguments: Sequence[Value], context: Context) -> list[dict[str, Value]] | Table: ...

    def call_many(self, piece: Sequence[Any], context: Context) -> Answers | None: ...


class Running(threading.local):
    """Thread-local record of the procedure call in progress on one database."""

    context: Context | None = None
    """The context of the innermost statement that is calling a procedure."""


@dataclass(slots=True)
class Progress:
    """What a statement has committed so far in batches."""

    transactions: int = 0
    rows: int = 0
    """The input rows of the committed batches of IN TRANSACTIONS."""


@dataclass(slots=True)
class Active:
    """An open transaction or a running auto-commit statement. Times are on the monotonic clock."""

    principal: str | None
    began_ns: int
    stops: list[Callable[[], None]]
    """The calls that terminate it."""
    query: str = ""
    query_began_ns: int | None = None
    status: str = "Running"
    caller: Caller | None = None
    """The sender of the running statement."""
    origin: Origin | None = None
    progress: Progress | None = None


class Engine(Protocol):
    """Executes statements. For a nested statement, ``caller`` is the context that called the procedure."""

    name: str
    running: Running
    import_directory: str
    import_hosts: str
    settings: dict[str, tuple[object, str]]

    @property
    def data_directory(self) -> str | None: ...

    def transactions(self) -> Mapping[str, Active]: ...

    def statement_text(self) -> str: ...

    def metrics(self) -> dict[str, int | float]: ...

    def open_once(self, url: str, open_anew: Callable[[], BufferedReader]) -> BufferedReader: ...

    def kept_for_restart(self, owner: object, make: Callable[[], T]) -> T: ...

    def before_outside_call(self) -> None: ...

    def compiled_form(self, text: str, given: Mapping[str, Value], view: GraphView) -> Mapping[str, Value]: ...

    def ask_for_savepoint(self, name: str, rolls_back: bool) -> None: ...
    def ask_for_turn(self, number: int) -> None: ...

    def on_failure(self, undo: Callable[[], None]) -> None: ...

    def context(
        self,
        view: GraphView,
        parameters: Mapping[str, Value],
        options: Options,
        overlay: GraphWriter | None = None,
        *,
        caller: Context | None = None,
    ) -> Context: ...

    def execute(
        self,
        text: str,
        parameters: Mapping[str, Value] | None = None,
        *,
        options: Options | None = None,
        caller: Context | None = None,
    ) -> StatementResult: ...


class Committed(Protocol):
    """The result of a commit: log position, transaction number and update counters."""

    @property
    def position(self) -> int: ...
    @property
    def transaction(self) -> int | None: ...
    @property
    def counters(self) -> Counters: ...


class OwnTransaction(Protocol):
    """An implicit transaction, started by a procedure's first write."""

    @property
    def origin(self) -> Origin | None: ...
    @origin.setter
    def origin(self, origin: Origin | None) -> None: ...
    @property
    def overlay(self) -> GraphWriter: ...
    @property
    def view(self) -> GraphWriter: ...
    def commit(self, wait: bool = True) -> Committed: ...
    def rollback(self) -> None: ...
    def fail(self) -> None: ...
