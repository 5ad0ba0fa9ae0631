"""One Raft connection. Messages flow from the member that dialled; only control messages flow back.

After TLS the dialler sends ``Hello``, and the other end answers with its own or with a ``Refusal``.
"""

from __future__ import annotations

import socket
import ssl
from typing import TYPE_CHECKING, Any, Final, TypeAlias

import msgspec
from msgspec import Struct

from memoradb.consensus import codec
from memoradb.core.clock import monotonic
from memoradb.core.errors import AuthenticationError, RemoteProtocolError
from memoradb.server.peers.addresses import CONNECT_SECONDS, HANDSHAKE_SECONDS

from .frames import CONTROL, FRAME_BYTES, MESSAGE, Inbox
from .stream import Stream

if TYPE_CHECKING:
    from .network import Network

SILENCE_SECONDS: Final = 5.0
"""Silence after which a connection counts as dead. It spans two pings."""

_TCP_OPTIONS: Final = {
    "TCP_NODELAY": 1,
    "TCP_USER_TIMEOUT": 1_000,  # milliseconds without an acknowledgement; dialling again beats TCP's back-off
    "TCP_NOTSENT_LOWAT": 2 * FRAME_BYTES,  # the backlog stays in the outbox, where heartbeats can overtake it
}


class Hello(Struct, frozen=True, tag=1):
    """Where the sender can be reached, and a random name of its process, which tells copies of a member apart."""

    address: str
    incarnation: str
    format: int = 0
    """The newest format that it understands. A member of 0.9.0 or earlier says that only in its reports."""


class Refusal(Struct, frozen=True, tag=2):
    """Why the dialler is not accepted. After a final refusal it must stay away from all members."""

    reason: str
    is_final: bool


class Timing(Struct, frozen=True):
    """The seconds of silence that a member asks others to allow it, and that it allows them."""

    delay: float = 0.0
    patience: float = 0.0


class Ping(Struct, frozen=True, tag=3):
    """The dialler's timing. The other end sends it back."""

    sent_at: float
    timing: Timing


Control: TypeAlias = Hello | Refusal | Ping
_decode_control = msgspec.msgpack.Decoder(Control).decode


class Connection(Stream):
    """A connection that this member has dialled to member ``number`` or, with number 0, has accepted."""

    def __init__(self, network: Network, connection: socket.socket, remote: str, number: int = 0) -> None:
        super().__init__(network.loop, connection, Inbox(codec.decode, _decode_control))
        self.remote, self.number = remote, number
        self.is_dialled = bool(number)
        self.hello: Hello | None = None
        """The other end's greeting, once it is accepted."""
        self.round_trip, self.timing = 0.0, Timing()
        self._network = network
        self._opened_at = self.loop.now

    def tell(self, control: Control) -> None:
        """Send a control message ahead of any backlog."""
        self.outbox.put(CONTROL, msgspec.msgpack.encode(control), True)
        self.flush()

    def ping(self) -> None:
        """Send this member's timing, and measure the round trip."""
        self.tell(Ping(monotonic(), self._network.timing))

    def check_time(self) -> None:
        """Close the connection if the other end has taken too long."""
        if self.hello is not None:
            deadline = self.heard_at + SILENCE_SECONDS
        else:
            deadline = self._opened_at + (HANDSHAKE_SECONDS if self.has_written or not self.number else CONNECT_SECONDS)
        if self.loop.now >= deadline:
            self.close(TimeoutError("it does not answer"))

    def on_secured(self, tls: ssl.SSLObject) -> None:
        number = self._network.credentials.member_of(tls)
        if self.is_dialled and number != self.number:
            raise AuthenticationError(f"Member {number} answers there instead.")
        self.number = number
        for name, value in _TCP_OPTIONS.items():
            if hasattr(socket, name):
                self.socket.setsockopt(socket.IPPROTO_TCP, getattr(socket, name), value)
        if self.is_dialled:
            self.tell(self._network.hello)

    def on_message(self, kind: int, message: Any) -> None:
        network = self._network
        if kind == MESSAGE and self.hello is not None and not self.is_dialled:
            if message.sender != self.number or message.to != network.number:
                raise AuthenticationError(f"It sent a message from member {message.sender} to member {message.to}.")
            network.receive(self, message)
        elif isinstance(message, Ping) and self.hello is not None:
            if self.is_dialled:
                self.round_trip = monotonic() - message.sent_at
            elif self.outbox.size < FRAME_BYTES:
                self.timing = message.timing
                self.tell(message)
        elif isinstance(message, Hello) and self.hello is None:
            network.greeted(self, message)
        elif isinstance(message, Refusal) and self.is_dialled:
            network.refused(self, message)
        else:
            raise RemoteProtocolError(f"It sent {type(message).__name__} out of turn.")

    def on_closed(self, error: Exception | None) -> None:
        self._network.closed(self, error)
