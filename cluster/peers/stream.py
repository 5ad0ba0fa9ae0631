"""Frames over a non-blocking socket, with or without TLS."""

from __future__ import annotations

import socket
import ssl
from typing import Any, Final

from memoradb.core.errors import AuthenticationError, RemoteProtocolError

from .frames import Inbox, Outbox
from .loop import Loop

READ_BYTES: Final = 120 << 10
"""Bytes read in one turn; below the size at which malloc maps memory for each buffer."""
WRITES_A_TURN: Final = 8
"""Batches of frames written in one turn, so that a long message leaves time for timers."""
_TLS_RECORD_BYTES: Final = 16 << 10


class Stream:
    """One connection on a loop. Subclasses receive its events; any fault closes it and affects nothing else."""

    def __init__(self, loop: Loop, connection: socket.socket, inbox: Inbox) -> None:
        self.loop, self.socket = loop, connection
        self.outbox = Outbox()
        self.is_closed = False
        self.has_written = False
        self.heard_at = loop.now
        self._inbox = inbox
        self._tls: ssl.SSLObject | None = None
        self._tls_in, self._tls_out = ssl.MemoryBIO(), ssl.MemoryBIO()
        self._is_shaking_hands = False
        self._unsent = b""
        self._awaits_room = False
        connection.setblocking(False)
        loop.watch(connection, self._ready)

    def on_secured(self, tls: ssl.SSLObject) -> None:
        """Handle the end of the TLS handshake."""

    def on_message(self, kind: int, message: Any) -> None:
        """Handle a message. Raise ``RemoteProtocolError`` or ``AuthenticationError`` to end the connection."""

    def on_closed(self, error: Exception | None) -> None:
        """Handle the end of the connection; ``error`` is None if this side chose it."""

    def secure(self, context: ssl.SSLContext, preamble: bytes = b"") -> None:
        """Start TLS. The client's side sends a ``preamble`` first, and may still be connecting."""
        self._tls = context.wrap_bio(self._tls_in, self._tls_out, server_side=not preamble)
        self._is_shaking_hands, self._unsent = True, preamble
        self._decrypt(self._tls, b"")
        self._await_room(True)

    def _ready(self) -> None:
        try:
            data = self.socket.recv(READ_BYTES)
            if not data:
                raise ConnectionResetError("it closed the connection")
            self.heard_at = self.loop.now
            if self._tls is not None:
                data = self._decrypt(self._tls, data)
        except BlockingIOError:
            data = b""
        except (OSError, AuthenticationError) as error:
            self.close(error)
            return
        try:
            for kind, message in self._inbox.receive(data):
                self.on_message(kind, message)
                if self.is_closed:
                    return
        except (AuthenticationError, RemoteProtocolError) as error:
            self.close(error)
        if self._awaits_room or self._tls_out.pending:
            self.flush()

    def _decrypt(self, tls: ssl.SSLObject, data: bytes) -> bytes:
        self._tls_in.write(data)
        records = []
        try:
            if self._is_shaking_hands:
                tls.do_handshake()
                self._is_shaking_hands = False
                self.on_secured(tls)
            while self._tls_in.pending:
                records.append(tls.read(_TLS_RECORD_BYTES))
                if not records[-1]:
                    raise ConnectionResetError("it ended the TLS session")
        except ssl.SSLWantReadError:
            pass
        except ssl.SSLError:
            self.socket.send(self._tls_out.read())  # the alert tells the other end why
            raise
        return b"".join(records)

    def flush(self) -> None:
        """Write what the socket takes now; the rest follows when it has room."""
        if self.is_closed:
            return
        outbox, tls = self.outbox, self._tls
        try:
            for _ in range(WRITES_A_TURN):
                if not self._unsent and outbox.size:
                    if tls is None:
                        self._unsent = outbox.take()
                    else:
                        tls.write(outbox.take())
                if tls is not None:
                    self._unsent += self._tls_out.read()
                if self._unsent:
                    self._unsent = self._unsent[self.socket.send(self._unsent) :]
                    self.has_written = True
                if self._unsent or not outbox.size:
                    break
        except BlockingIOError:
            pass
        except OSError as error:
            self.close(error)
            return
        if self._awaits_room != bool(self._unsent or outbox.size):
            self._await_room(not self._awaits_room)

    def _await_room(self, awaits: bool) -> None:
        self._awaits_room = awaits
        self.loop.watch(self.socket, self._ready, writes=awaits)

    def close(self, error: Exception | None = None) -> None:
        """Close the connection and discard what is unsent; idempotent."""
        if not self.is_closed:
            self.is_closed = True
            self.loop.drop(self.socket)
            self.on_closed(error)
