"""The explicit transactions of all clients.

Only its owner can reach a transaction: the connection that began it or, without one, the token. A transaction runs one
statement at a time. Each owner's bookkeeping runs on one event loop; statements and commits run in workers.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Hashable
from contextlib import AbstractContextManager
from dataclasses import dataclass
from functools import partial
from typing import Final, NamedTuple

from memoradb.core.errors import (
    ConfigurationError,
    LimitError,
    RemoteProtocolError,
    TransactionClosed,
    TransactionError,
)
from memoradb.storage.transactions.transaction import Transaction

IDLE_MS: Final = 60_000
"""Default idle time, in milliseconds, after which a transaction without a connection is rolled back."""

IDLE_MS_MAX: Final = 3_600_000

OPEN_MAX: Final = 100
"""Maximum open transactions per token. Each one retains the changes made since it began."""

TRANSACTIONS_MAX: Final = 16
"""Maximum open transactions per connection."""


class Owner(NamedTuple):
    """The scope of transaction names. ``connection`` is None if transactions outlive connections."""

    endpoint: Hashable
    token: Hashable
    connection: Hashable


@dataclass(slots=True)
class _Open:
    """An open transaction. Its idle ``timer`` runs between statements."""

    storage: Transaction
    start_timer: Callable[[], asyncio.TimerHandle] | None = None
    timer: asyncio.TimerHandle | None = None
    is_busy: bool = False

    def __enter__(self) -> Transaction:
        self.is_busy = True
        return self.storage

    def __exit__(self, *_: object) -> None:
        self.is_busy = False
        if self.start_timer is not None:
            self.timer = self.start_timer()


class OpenTransactions:
    """The open transactions of one database, by owner and name."""

    def __init__(self) -> None:
        self._open: dict[Owner, dict[Hashable, _Open]] = {}

    def __len__(self) -> int:
        return sum(map(len, self._open.copy().values()))

    def begin(self, owner: Owner, name: Hashable, begin: Callable[[], Transaction], idle_ms: int | None) -> None:
        """Register the result of ``begin``. ``idle_ms`` is the maximum time between its statements.

        Raises:
            LimitError: the owner has too many open transactions.
            ConfigurationError: a timeout or the isolation level is invalid.
            RemoteProtocolError: the name is in use.
        """
        limit, value = "TRANSACTIONS_MAX", TRANSACTIONS_MAX
        if owner.connection is None:
            limit, value, idle_ms = "OPEN_MAX", OPEN_MAX, IDLE_MS if idle_ms is None else idle_ms
        if idle_ms is not None and not 0 < idle_ms <= IDLE_MS_MAX:
            raise ConfigurationError(f"idle_ms is between 1 and {IDLE_MS_MAX}, not {idle_ms}.")
        owned = self._open.get(owner, {})
        if name in owned:
            raise RemoteProtocolError(f"Transaction {name} is open already.", hint="Give each one its own id.")
        if len(owned) >= value:
            hint = "Commit or roll back those that are not needed."
            raise LimitError(f"This client has {value} open transactions.", limit=limit, value=value, hint=hint)
        opened = owned[name] = _Open(begin())
        self._open[owner] = owned
        if idle_ms is not None:
            call_later = asyncio.get_running_loop().call_later
            opened.start_timer = partial(call_later, idle_ms / 1e3, lambda: self.end(owner, name).rollback())
            opened.timer = opened.start_timer()

    def has(self, owner: Owner) -> bool:
        """Return whether an owner has an open transaction."""
        return owner in self._open

    def find(self, owner: Owner, name: Hashable) -> Transaction | None:
        """Return an open transaction without reserving it, or None."""
        found = self._open.get(owner, {}).get(name)
        return None if found is None else found.storage

    def use(self, owner: Owner, name: Hashable) -> AbstractContextManager[Transaction]:
        """Reserve a transaction for one statement, in a ``with`` block.

        Raises:
            TransactionClosed: the owner has no such transaction.
            TransactionError: another statement is running in it.
        """
        return self._take(owner, name)

    def end(self, owner: Owner, name: Hashable) -> Transaction:
        """Unregister a transaction and return it for the caller to commit or roll back. Raises like ``use``."""
        found = self._take(owner, name)
        owned = self._open[owner]
        del owned[name]
        if not owned:
            del self._open[owner]
        return found.storage

    def roll_back_one(self, owner: Owner, name: Hashable) -> None:
        """Roll back a transaction, which stops its statement. Raise ``TransactionClosed`` if there is none."""
        if (found := self._open.get(owner, {}).get(name)) is not None:
            found.is_busy = False
            found.start_timer = None  # the end of its statement would start it
        self.end(owner, name).rollback()

    def roll_back(self, owner: Owner) -> None:
        """Roll back all transactions of an owner."""
        for found in self._open.pop(owner, {}).values():
            if found.timer is not None:
                found.timer.cancel()
            found.start_timer = None  # a statement may still be running
            found.storage.rollback()

    def roll_back_endpoint(self, endpoint: Hashable) -> None:
        """Roll back all transactions that were begun through an endpoint."""
        for owner in list(self._open):
            if owner.endpoint is endpoint:
                self.roll_back(owner)

    def _take(self, owner: Owner, name: Hashable) -> _Open:
        found = self._open.get(owner, {}).get(name)
        if found is None:
            raise TransactionClosed(
                "There is no such transaction.", hint="It was committed, rolled back, or idle for too long."
            )
        if found.is_busy:
            raise TransactionError("A statement of this transaction still runs.", hint="Wait for its answer.")
        if found.timer is not None:
            found.timer.cancel()
        return found
