"""The engine's end of the link: starts the voter, restarts it when it dies, and carries words to and from it."""

from __future__ import annotations

import logging
import os
import socket
import subprocess
import sys
import threading
from collections.abc import Callable
from contextlib import suppress
from itertools import count
from typing import Final

import msgspec

from memoradb.core.concurrency.forks import keep_from_children
from memoradb.core.errors import ConsensusError, MemoraDBError
from memoradb.server.formats.answers import remote_error
from memoradb.server.peers.addresses import PREAMBLE_BYTES, Purpose

from ..engine_messages import Word
from ..peers.frames import CONTROL, MESSAGE, Outbox
from ..peers.stream import READ_BYTES
from ..replica import Replica
from .control import Control, Failed, Launch, Logged, Vitals, encode, link_inbox

RESTART_SECONDS: Final = 2.0
"""Pause before restarting a voter that reported an error or did not start."""
EXIT_SECONDS: Final = 10.0
"""Time that a voter has to exit before it is killed."""

_log = logging.getLogger("memoradb.cluster")


class VoterChild:
    """One run of the voter's process."""

    def __init__(self, launch: Launch, on_socket: Callable[[Purpose, socket.socket], None]) -> None:
        """Start the process and wait until it has recovered the log and listens. Raise the error that stops it."""
        self.vitals = Vitals()
        self.failure: MemoraDBError | None = None
        (self._socket, link), (handoff, passing) = socket.socketpair(), socket.socketpair()
        keep_from_children(self._socket)
        self._inbox, self._outbox = link_inbox(), Outbox()
        self._send_lock = threading.Lock()
        self._is_draining = False
        threading.Thread(target=_take_sockets, args=(handoff, on_socket), name="memoradb-handoff", daemon=True).start()
        with link, passing:
            inherited = link.fileno(), passing.fileno()
            program = sys.executable, "-P", "-m", f"{__package__}.voter_process"
            self._process = subprocess.Popen(
                [*program, msgspec.json.encode(launch), *map(str, inherited)],
                stdin=subprocess.DEVNULL,
                stdout=subprocess.DEVNULL,
                pass_fds=inherited,
                env=os.environ | {"PYTHONPATH": os.pathsep.join(sys.path)},
            )
        try:
            while not self.vitals.pid:
                if self.receive() is None:
                    raise self.failure or ConsensusError("The voter's process ended while it was starting.")
        except BaseException:
            self.close()
            raise

    def receive(self) -> list[Word] | None:
        """Wait for the voter and return its words, which may be none. Return None once it has exited."""
        try:
            data = self._socket.recv(READ_BYTES)
        except OSError:
            return None
        words = []
        for kind, message in self._inbox.receive(data):
            if kind == MESSAGE:
                words.append(message)
            elif isinstance(message, Logged):
                _log.log(message.level, "%s", message.text)
            elif isinstance(message, Failed):
                self.failure = remote_error(message.error)
            else:
                self.vitals = message
        return words if data else None

    def send(self, take: Callable[[], list[Word]]) -> None:
        """Send the words that ``take`` returns, in order, from any thread and without blocking."""
        with self._send_lock:
            for word in take():
                self._outbox.put(MESSAGE, encode(self._outbox.detach(word)))
            self._flush()

    def tell(self, control: Control) -> None:
        """Send a control message."""
        with self._send_lock:
            self._outbox.put(CONTROL, encode(control))
            self._flush()

    def _flush(self) -> None:
        """Write what the socket takes at once, and leave the rest to a thread."""
        if self._is_draining or not (data := self._outbox.take()):
            return
        with suppress(OSError):
            data = data[self._socket.send(data, socket.MSG_DONTWAIT) :]
        if data or self._outbox.size:
            self._is_draining = True
            threading.Thread(target=self._drain, args=(data,), name="memoradb-sender", daemon=True).start()

    def _drain(self, data: bytes) -> None:
        while True:
            with suppress(OSError):  # the voter has died, which the receiving thread handles
                self._socket.sendall(data)
            with self._send_lock:
                # Many frames at once, since each write waits for the interpreter while a statement runs.
                if not (data := b"".join([self._outbox.take() for _ in range(32)])):
                    self._is_draining = False
                    return

    def hang_up(self) -> None:
        """End the link, which makes the voter exit and ``receive`` return None."""
        with suppress(OSError):
            self._socket.shutdown(socket.SHUT_RDWR)

    def close(self) -> int:
        """Hang up, wait for the voter to exit and return its status."""
        self.hang_up()
        try:
            self._process.wait(EXIT_SECONDS)
        except subprocess.TimeoutExpired:
            self._process.kill()
        with self._send_lock:
            self._socket.close()
        return self._process.wait()


def _take_sockets(handoff: socket.socket, on_socket: Callable[[Purpose, socket.socket], None]) -> None:
    """Receive the connections that the voter passes on, until it exits."""
    with handoff:
        while True:
            preamble, descriptors, _, _ = socket.recv_fds(handoff, PREAMBLE_BYTES, 1)
            if not preamble:
                return
            for descriptor in descriptors:
                os.set_inheritable(descriptor, False)
                on_socket(Purpose(preamble), socket.socket(fileno=descriptor))


class Link:
    """The thread that feeds a replica from ``child``, and from each successor that ``restart`` returns."""

    def __init__(
        self, replica: Replica, child: VoterChild, restart: Callable[[], VoterChild], heard: Callable[[], None]
    ) -> None:
        self.child = child
        self._replica, self._restart, self._heard = replica, restart, heard
        self._closing = threading.Event()
        self._thread = threading.Thread(target=self._run, name="memoradb-link", daemon=True)
        replica.on_words = lambda: self.child.send(replica.take)

    def start(self) -> None:
        """Start the thread."""
        self._thread.start()

    def _run(self) -> None:
        try:
            for session in count(1):
                self._serve(session)
                if not self._replace_child():
                    return
        except Exception as error:  # the graph may be half changed, so this member must stay out of the cluster
            if not self._closing.is_set():
                self._report(f"The engine stopped following the log; restart this member. {error}", error)

    def _serve(self, session: int) -> None:
        child, replica = self.child, self._replica
        try:
            replica.connect(session)
            while not self._closing.is_set() and (words := child.receive()) is not None:
                if words:
                    replica.hear(words)
                self._heard()
        finally:
            replica.disconnect()
            status = child.close()
        if not self._closing.is_set():
            self._report(f"The voter exited with status {status}, and is being restarted. {child.failure or ''}")

    def _replace_child(self) -> bool:
        """Start another voter, however many attempts it takes. Return False if the link closes first."""
        pause = RESTART_SECONDS if self.child.failure else 0.1
        while not self._closing.wait(pause):
            try:
                self.child = self._restart()
                return True
            except (MemoraDBError, OSError) as error:
                self._report(f"The voter cannot start. {error}")
                pause = RESTART_SECONDS
        return False

    def _report(self, trouble: str, error: Exception | None = None) -> None:
        if trouble != self.child.vitals.failure:
            _log.error("%s", trouble, exc_info=error)
        self.child.vitals = Vitals(failure=trouble)
        self._heard()

    def close(self) -> None:
        """Stop the voter and the thread."""
        self._closing.set()
        self.child.hang_up()
        self._thread.join()
