"""Clients that append to lists and read them through every member, and record what they see."""

from __future__ import annotations

import threading
import time
from collections.abc import Callable, Generator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from itertools import count, product
from typing import Final

from msgspec.structs import replace

from memoradb.core.errors import MemoraDBError
from memoradb.database import Database
from memoradb.server.client import connect

from ..histories import Operation, outcome_of

LIST_LENGTH: Final = 50
"""Appends after which all clients move on to the next key, so that reads stay short."""
PAUSE_SECONDS: Final = 0.03
"""The pause between a client's requests."""
PATIENCE_SECONDS: Final = 2.0
"""How long a client waits for an answer, and how long it retries."""


_APPEND: Final = "MERGE (l:List {key: $key}) SET l.values = coalesce(l.values, []) + $value"
_READ: Final = "MATCH (l:List {key: $key}) RETURN l.values"


class Workload:
    """A reader and a writer for each member that ask only that member, and one of each that fails over."""

    def __init__(self, urls: Sequence[str], pause_seconds: float = PAUSE_SECONDS) -> None:
        self.history: list[Operation] = []
        self._urls, self._pause_seconds = list(urls), pause_seconds
        self._values = count()
        self._key = 0
        self._ending = threading.Event()
        self._served: dict[int, int] = {}
        """For each client, when its latest successful request began."""

    @contextmanager
    def running(self) -> Generator[None]:
        """Run the clients during the block."""
        roles = list(product((self._read, self._append), [self._urls, *([url] for url in self._urls)]))
        self._served = dict.fromkeys(range(len(roles)), 0)
        with ThreadPoolExecutor(len(roles)) as pool:
            clients = [pool.submit(self._run, process, *role) for process, role in enumerate(roles)]
            try:
                yield
            finally:
                self._ending.set()
                for client in clients:
                    client.result()

    def has_served_all(self, since_ns: int) -> bool:
        """Return whether every client has completed a request that began after a time on the monotonic clock."""
        return min(self._served.values()) > since_ns

    def has_written(self, since_ns: int) -> bool:
        """Return whether any client has completed a write that began after a time on the monotonic clock."""
        return any(op.invoked > since_ns and op.kind == "append" and op.outcome == "ok" for op in self.history)

    def _run(self, process: int, request: Callable[[int, Database], Operation], urls: list[str]) -> None:
        while not self._ending.wait(self._pause_seconds):
            with (
                suppress(MemoraDBError),  # a failed connection or read has no effect
                connect(urls, read="linearizable", timeout=PATIENCE_SECONDS, retry_seconds=PATIENCE_SECONDS) as client,
            ):
                while not self._ending.wait(self._pause_seconds):
                    invoked = time.monotonic_ns()
                    operation = request(process, client)
                    self.history.append(replace(operation, invoked=invoked, returned=time.monotonic_ns()))
                    if operation.outcome == "ok":
                        self._served[process] = invoked

    def _append(self, process: int, client: Database) -> Operation:
        value = next(self._values)
        key = self._key = value // LIST_LENGTH
        operation = Operation(process, "append", key, value)
        try:
            client.execute(_APPEND, {"key": key, "value": value})
        except MemoraDBError as error:
            return replace(operation, outcome=outcome_of(error))
        return operation

    def _read(self, process: int, client: Database) -> Operation:
        key = self._key
        rows = client.execute(_READ, {"key": key})
        return Operation(process, "read", key, result=tuple(value for row in rows for value in row[0]))

    def read_all(self) -> list[Operation]:
        """Read every list once the clients have stopped."""
        now = time.monotonic_ns()
        with connect(self._urls, read="linearizable") as client:
            rows = client.execute("MATCH (l:List) RETURN l.key, l.values")
        return [Operation(-1, "read", row[0], result=tuple(row[1]), invoked=now, returned=now) for row in rows]
