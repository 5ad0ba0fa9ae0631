"""The holder's loopback listener, through which other processes join its database.

Until the first joiner arrives, this costs only a port and an idle thread; everything else is imported lazily. Joiners
can connect as soon as the lock is taken. They wait while the database is recovering or closing. A closed connection
tells them to look up the holder again.
"""

from __future__ import annotations

import _socket  # importing ``socket`` instead would dominate the cost of a door
import os
import select
import threading
from collections.abc import Callable, Mapping
from contextlib import suppress
from typing import TYPE_CHECKING, Final

from memoradb.core.concurrency import sections
from memoradb.core.concurrency.forks import keep_from_children
from memoradb.core.version import OLDEST_PEER, peer_problem

from .greeting import NONCE_BYTES, Stranger, converse, reply, welcome
from .holder import is_member, note
from .upgrade import is_upgraded, refusal

if TYPE_CHECKING:
    from socket import socket

    from memoradb.database import Database

    from .host import Host

LOOPBACK: Final = "127.0.0.1"
BACKLOG: Final = 128

GREETING_SECONDS: Final = 20.0
"""Handshake timeout. It is generous because each round trip can be slow on a loaded machine."""

KEEPING_SECONDS: Final = 0.5
"""Interval at which the holder looks whether joiners can still find it through the lock file."""

EXITING_SECONDS: Final = 5.0
"""How long a joiner is kept waiting by a process that seems to exit, before it is told that the holder cannot serve."""

STRANGERS_MAX: Final = 64
"""Maximum concurrent unauthenticated connections. Further ones wait in the backlog."""


class Door:
    """Accepts joiners for the process that locks a directory. Close the database inside ``with door``."""

    def __init__(self, is_background: bool = False) -> None:
        """``is_background`` says that this process holds the store only for hooks."""
        self._is_background = is_background
        self._first_hooks: list[socket] = []
        """The connections of the hooks that came before the database was open."""
        self._secret = os.urandom(32).hex()
        self._state = threading.Condition()
        self._database: Database | None = None
        self._is_closed = False
        self._host: Host | None = None
        self._waiting = 0
        """Number of authenticated joiners waiting for the database to open."""
        self._strangers = threading.BoundedSemaphore(STRANGERS_MAX)
        self._pid = os.getpid()
        self._port = 0
        # If a sandbox forbids listening, the database still opens but cannot be joined.
        with suppress(OSError):
            self._listener = _socket.socket(_socket.AF_INET, _socket.SOCK_STREAM)
            self._listener.bind((LOOPBACK, 0))
            self._listener.listen(BACKLOG)
            self._port = self._listener.getsockname()[1]
            keep_from_children(self)
            sections.OwnThread(target=self._wait, name="memoradb-door").start()
        self.note = note(self._port, self._secret) + "\nbackground yes" * is_background
        """The text to write to the directory's lock file."""

    def open(self, database: Database, keep_lock: Callable[[], bool], seconds: float | None = None) -> None:
        """Start serving ``database`` to waiting and future joiners, for as long as ``keep_lock`` returns True.

        It is called every ``seconds``, by default ``KEEPING_SECONDS``.
        """
        if self._waiting and not self._is_background:  # that has no busy thread, and a hook needs little of it
            from .ready import get_ready

            sections.outside(get_ready)
        with self._state:
            self._database = database
            self._state.notify_all()
        sections.OwnThread(target=self._keep, args=(keep_lock, seconds), name="memoradb-lock").start()

    @property
    def has_first_hook(self) -> bool:
        """Whether a hook that came before the database was open is still being answered."""
        return any(connection.fileno() >= 0 for connection in self._first_hooks)

    def _keep(self, keep_lock: Callable[[], bool], seconds: float | None) -> None:
        while True:
            with self._state:
                if self._state.wait_for(lambda: self._database is None or self._is_closed, seconds or KEEPING_SECONDS):
                    return
            if not keep_lock():
                with self:  # sends the joiners to the new holder
                    return

    # --- shutdown

    def __enter__(self) -> None:
        """Disconnect all joiners before the database closes. New ones wait until it has closed."""
        with self._state:
            self._database, host, self._host = None, self._host, None
        if host is not None and os.getpid() == self._pid:  # a forked child does not inherit the threads
            host.close()

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Stop accepting joiners. Waiting ones are disconnected, and find or become the next holder."""
        with self._state:
            if self._is_closed:
                return
            self._is_closed = True
            self._state.notify_all()
        if self._port and os.getpid() == self._pid:
            # Closing the socket would not wake the thread blocked in accept(), so connect to it instead.
            with suppress(OSError):
                visitor = _socket.socket(_socket.AF_INET, _socket.SOCK_STREAM)
                visitor.connect((LOOPBACK, self._port))
                visitor.close()

    def fileno(self) -> int:
        """Return the file descriptor of the listening socket."""
        return self._listener.fileno()

    # --- incoming connections

    def _wait(self) -> None:
        while True:
            self._strangers.acquire()
            try:
                _await_readable(self._listener.fileno())
                descriptor, _ = self._listener._accept()  # pyright: ignore[reportAttributeAccessIssue]
            except OSError:  # the peer disconnected before accept()
                self._strangers.release()
                continue
            if self._is_closed:
                _socket.close(descriptor)
                self._listener.close()
                return
            try:
                sections.OwnThread(target=self._greet, args=(descriptor,), name="memoradb-visitor").start()
            except RuntimeError:  # no further thread can start; the joiner tries again
                _socket.close(descriptor)
                self._strangers.release()

    def _greet(self, descriptor: int) -> None:
        import socket

        connection = socket.socket(fileno=descriptor)
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        keep_from_children(connection)
        is_taken = False
        try:
            try:
                greeting = welcome(self._secret, os.urandom(NONCE_BYTES), self._is_outdated)
                wanted = converse(connection, greeting, GREETING_SECONDS)
            finally:
                self._strangers.release()
            is_taken = self._admit(connection, wanted)
        except OSError, Stranger:
            pass
        finally:
            if not is_taken:  # or the joiner would wait as for a database that is opening
                connection.close()

    def _admit(self, connection: socket, wanted: Mapping[str, str]) -> bool:
        """Hand a joiner to the host, or tell it why this process cannot serve. Return whether the host took it."""

        def tell(fields: Mapping[str, str]) -> None:
            converse(connection, reply(fields), GREETING_SECONDS)

        if wanted.get("protocol") == "hook" and self._database is None:
            self._first_hooks.append(connection)
        try:
            if wanted.get("protocol") != "leave" and peer_problem(wanted.get("version", "")):
                tell({"error": f"It shares a store only with {OLDEST_PEER} or later.", "hint": "Upgrade this program."})
                return False
            if (host := self._open_host()) is None:
                return False
            host.greet(connection, wanted, tell)
            return True
        except ConnectionError, TimeoutError:  # the joiner is gone
            return False
        except Exception as error:
            # Python refuses work with this error once it has begun to exit. The joiner then finds the next holder.
            with self._state:
                self._state.wait_for(lambda: self._is_closed, EXITING_SECONDS if type(error) is RuntimeError else 0)
            if self._database is not None:
                tell(refusal(f"It cannot answer ({type(error).__name__}: {error})"))
            return False

    def _is_outdated(self) -> bool:
        # The commands that restart a cluster's members one by one come through this door after the upgrade.
        return is_upgraded() and (self._database is None or not is_member(self._database.storage.path or ""))

    def _open_host(self) -> Host | None:
        """Wait for the database to open and return its host, or None if the door closes first."""
        with self._state:
            self._waiting += 1
            self._state.wait_for(lambda: self._database is not None or self._is_closed)
            self._waiting -= 1
            if self._database is None:
                return None
            if self._host is None:
                from .host import Host

                self._host = Host(self._database)
            return self._host


def _await_readable(descriptor: int) -> None:
    """Wait in ``select``, which gevent replaces. Its threads are greenlets, so ``_accept`` would block them all."""
    if hasattr(select, "poll"):  # ``select.select`` fails for descriptors above 1,023, except on Windows
        poll = select.poll()
        poll.register(descriptor, select.POLLIN)
        poll.poll()
    else:
        select.select([descriptor], [], [])
