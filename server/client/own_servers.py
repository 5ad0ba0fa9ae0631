"""How a user's programs find the token of that user's server, and send it to no other program.

A server lists each of its addresses in a lock file in the user's folder, whose note is the path of the token's file.
It holds the lock for as long as it holds the port, and the operating system ends both if it dies. So if a client reads
the same note before and after it connects, it has reached that server. A lock without a note belongs to a server that
is starting or stopping.
"""

from __future__ import annotations

import json
import logging
import os
import socket
import time
from collections.abc import Callable, Iterable
from contextlib import ExitStack, suppress
from functools import cache
from ipaddress import ip_address
from typing import Final, NamedTuple
from weakref import WeakKeyDictionary

from memoradb.core.clock import monotonic
from memoradb.core.errors import ConfigurationError
from memoradb.core.host.own_store import own_store
from memoradb.core.lock_file import LockFile, LockHeld, read_holder

from ..access.token_file import read_owner_token
from ..config import is_loopback
from .connections import no_answer

POLL_SECONDS: Final = 0.02

LOCK_SECONDS: Final = 2.0
"""How long a server waits for an entry that a client is reading, or that a server which lost the port still has."""

_log = logging.getLogger("memoradb.server")


class Listing:
    """The entries of one server. Create it before listening, so that early clients wait for ``publish``."""

    def __init__(self, host: str, ports: Iterable[int]) -> None:
        self._locks: dict[str, LockFile] = {}
        with suppress(OSError, ConfigurationError):  # ``publish`` reports it, if it matters
            self._host = str(socket.getaddrinfo(host, 0, type=socket.SOCK_STREAM)[0][4][0])
            for port in filter(None, ports) if is_loopback(host) else ():
                with suppress(LockHeld):
                    self._lock(_entry(self._host, port), seconds=0)

    def publish(self, ports: Iterable[int], token_file: str) -> bool:
        """Lead the clients of the ports that the server has got to its token. Return False if that fails."""
        try:
            entries = [_entry(self._host, port) for port in ports if port]
            self._release([entry for entry in self._locks if entry not in entries])
            for entry in entries:
                self._lock(entry, LOCK_SECONDS).announce(entry, json.dumps([_network(), token_file]))
        except (OSError, ConfigurationError, LockHeld) as error:
            _log.warning("Your programs cannot find the token by themselves; give them --token-file. %s", error)
            self.close()
        return bool(self._locks)

    def withdraw(self) -> None:
        """Call this before the ports close."""
        for lock in self._locks.values():
            lock.write("")

    def close(self) -> None:
        """Remove the entries; idempotent."""
        self._release(list(self._locks))

    def _lock(self, entry: str, seconds: float) -> LockFile:
        folder, end = os.path.dirname(entry), monotonic() + seconds
        os.makedirs(os.path.dirname(folder), mode=0o700, exist_ok=True)
        os.makedirs(folder, mode=0o700, exist_ok=True)
        while entry not in self._locks:
            try:
                self._locks[entry] = LockFile(entry)
            except LockHeld:
                if monotonic() >= end:
                    raise
                time.sleep(POLL_SECONDS)
        return self._locks[entry]

    def _release(self, entries: list[str]) -> None:
        for entry in entries:
            with suppress(OSError):  # Windows removes no open file
                os.remove(entry)
            self._locks.pop(entry).release()


class _Note(NamedTuple):
    address: str
    process: str
    token_file: str | None


class OwnerTokens:
    """The credential of a client that was given none: for each connection, the token of the user's own server."""

    def __init__(self, reach: Callable[[str, int, float], socket.socket]) -> None:
        self._reach, self._found = reach, WeakKeyDictionary[socket.socket, str]()

    def of(self, connection: socket.socket) -> str | None:
        """Return the token for a connection that ``dial`` has made, if it leads to a server of this user."""
        return self._found.get(connection)

    def dial(self, host: str, port: int, timeout: float) -> socket.socket:
        """Connect, and find the token.

        Raises:
            ProtocolError: no server answers, or it is still starting after ``timeout`` seconds.
            ConfigurationError: its token's file is missing, empty or not private.
        """
        if not is_loopback(host):
            return self._reach(host, port, timeout)
        addresses, end = ("127.0.0.1", "::1") if host == "localhost" else (host,), monotonic() + timeout
        while True:
            before = [_read(address, port) for address in addresses]
            with ExitStack() as stack:
                connection, note = stack.enter_context(self._reach(host, port, timeout)), None
                with suppress(OSError):  # the server has hung up, which the first request will find
                    note = _read(connection.getpeername()[0], port)
                if note and note.token_file and note in before:
                    self._found[connection] = read_owner_token(note.token_file)
                if note is None or connection in self._found:
                    stack.pop_all()
                    return connection
            while (note := _read(note.address, port)) and not note.token_file:
                if monotonic() >= end:
                    raise no_answer(f"The server at {host}:{port} is still starting.")
                time.sleep(POLL_SECONDS)


def _read(address: str, port: int) -> _Note | None:
    """Return the note of the live server at an address, if this user has one."""
    try:
        if (text := read_holder(_entry(address, port))) is None:
            return None
        process, _, note = text.partition("\n")
        network, token_file = json.loads(note) if note else (_network(), None)
    except OSError, ValueError, ConfigurationError:  # a lock file that others can read gets no JSON
        return None
    return _Note(address, process, token_file) if network == _network() else None


def _entry(address: str, port: int) -> str:
    return os.path.join(os.path.dirname(own_store()), "servers", f"{ip_address(address).packed.hex()}-{port}")


@cache
def _network() -> str:
    """Tell apart machines and containers that share a home folder, since each has its own loopback addresses."""
    try:
        with open("/proc/sys/kernel/random/boot_id") as boot:
            return f"{boot.read().strip()} {os.readlink('/proc/self/ns/net')}"
    except OSError:
        return ""
