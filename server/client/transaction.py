"""Explicit client transactions, independent of the protocol."""

from __future__ import annotations

import os
from collections.abc import Callable, Mapping
from typing import Any, TypeVar, overload

from memoradb.core.clock import SystemClock
from memoradb.core.errors import TransactionClosed
from memoradb.core.retry import ATTEMPTS, run_retried
from memoradb.core.rng import SystemRandom
from memoradb.memory.attribute import HasMemory
from memoradb.result import Result, reported
from memoradb.storage.transactions.transaction import Isolation

T = TypeVar("T")


class ClientTransaction(HasMemory):
    """An explicit transaction on a server.

    Leaving the ``with`` block commits. An exception or closing the connection rolls back.
    """

    def __init__(
        self, execute: Callable[[str, Mapping[str, Any] | None, int | None], Result], end: Callable[[bool], None]
    ) -> None:
        """``execute`` runs a statement in the transaction. ``end(True)`` commits and ``end(False)`` rolls back."""
        self._execute = execute
        self._finish = end
        self._is_open = True
        self._pid = os.getpid()

    @reported
    def execute(
        self, query: str, parameters: Mapping[str, Any] | None = None, *, timeout_ms: int | None = None
    ) -> Result:
        """Run a statement in the transaction. If it fails, it changes nothing and the transaction stays open."""
        self.check_open()
        return self._execute(query, parameters, timeout_ms)

    @property
    def is_open(self) -> bool:
        """Whether the transaction has been neither committed nor rolled back. False in a forked child."""
        return self._is_open and self._pid == os.getpid()

    def check_open(self) -> None:
        """Raise ``TransactionClosed`` if the transaction has ended."""
        if not self._is_open:
            raise TransactionClosed("The transaction was committed or rolled back before.")
        if not self.is_open:
            raise TransactionClosed.by_fork()

    def commit(self) -> None:
        """Make the changes durable and visible.

        Raises:
            WriteConflict: a conflicting transaction committed first. Retry this one.
        """
        self._end(True)

    def rollback(self) -> None:
        """Discard the changes. Does nothing if the transaction has already ended."""
        if self.is_open:
            self._end(False)

    def _end(self, commit: bool) -> None:
        self.check_open()
        self._is_open = False
        self._finish(commit)

    def __enter__(self) -> ClientTransaction:
        return self

    def __exit__(self, kind: type[BaseException] | None, *_: object) -> None:
        if not self._is_open:
            return
        if kind is None:
            self.commit()
        else:
            self.rollback()


class Transactions(HasMemory):
    """Mixin that implements ``transaction()`` on top of ``begin()``."""

    def begin(self, *, isolation: Isolation = "serializable", timeout_ms: int | None = None) -> ClientTransaction:
        """Begin an explicit transaction, like ``Database.begin``. Use it as a context manager."""
        raise NotImplementedError

    @overload
    def transaction(self, *, isolation: Isolation = ..., timeout_ms: int | None = ...) -> ClientTransaction: ...

    @overload
    def transaction(
        self,
        work: Callable[[ClientTransaction], T],
        *,
        isolation: Isolation = ...,
        timeout_ms: int | None = ...,
        attempts: int = ...,
    ) -> T: ...

    def transaction(
        self,
        work: Callable[[ClientTransaction], T] | None = None,
        *,
        isolation: Isolation = "serializable",
        timeout_ms: int | None = None,
        attempts: int = ATTEMPTS,
    ) -> ClientTransaction | T:
        """Begin a transaction, or run ``work`` in one with retries.

        ``with client.transaction() as tx`` commits at the end of the block and rolls back on an exception.
        ``client.transaction(work)`` runs ``work(tx)`` and commits. After a conflict it pauses for a random time and
        retries, for at most ``attempts`` attempts.
        """

        def begin() -> ClientTransaction:
            return self.begin(isolation=isolation, timeout_ms=timeout_ms)

        if work is None:
            return begin()
        return run_retried(begin, work, attempts, SystemClock(), SystemRandom())
