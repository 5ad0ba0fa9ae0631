"""What a statement needs for the procedures that it calls: who runs their statements, and in which transaction."""

from __future__ import annotations

import threading
from collections.abc import Mapping
from typing import TYPE_CHECKING, Protocol

from memoradb.core.origin import Origin
from memoradb.core.values import Value
from memoradb.storage.view import Counters, GraphWriter

if TYPE_CHECKING:
    from ...result import StatementResult
    from .context import Context


class Running(threading.local):
    """What a thread is running for a database."""

    context: Context | None = None
    """The innermost statement whose procedure runs."""


class Engine(Protocol):
    """Runs statements; ``caller`` is the statement whose procedure asks."""

    running: Running

    def execute(
        self, text: str, parameters: Mapping[str, Value] | None = None, *, caller: Context | None = None
    ) -> StatementResult: ...


class Committed(Protocol):
    """Where a transaction stands in the log, and what it did."""

    @property
    def position(self) -> int: ...
    @property
    def transaction(self) -> int | None: ...
    @property
    def counters(self) -> Counters: ...


class OwnTransaction(Protocol):
    """One that a procedure's first write began."""

    @property
    def origin(self) -> Origin | None: ...
    @origin.setter
    def origin(self, origin: Origin | None) -> None: ...
    @property
    def overlay(self) -> GraphWriter: ...
    def commit(self) -> Committed: ...
    def rollback(self) -> None: ...
