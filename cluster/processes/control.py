"""What the engine's process and the voter's say to each other, apart from their state machines' words."""

from __future__ import annotations

from typing import Final, TypeAlias

import msgspec
from msgspec import Struct

from ..engine_messages import Word
from ..peers.connection import Hello
from ..peers.frames import Inbox
from ..peers.network import PeerState

VOTER_LOCK: Final = "voter.lock"
"""The file whose lock keeps a second voter off the log."""

HANDOVER_SECONDS: Final = 1.0
"""Time that a leader which is stopping waits for a successor."""


class Launch(Struct, frozen=True):
    """The voter's command line."""

    path: str
    uuid: str
    cluster: str
    number: int
    listen: str
    hello: Hello


class Vitals(Struct, frozen=True, tag=1):
    """The voter's measurements, sent once it has started and then each second."""

    pid: int = 0
    source: str = ""
    """The IP address at which it listens."""
    late_ms: float = 0.0
    """The worst recent lateness of its timer."""
    sync_ms: float = 0.0
    """The 99th percentile of its recent writes to the log."""
    election_ms: float = 0.0
    peers: dict[int, PeerState] = {}
    refusal: str = ""
    """Why the cluster has refused this process for good: the member was removed, or runs elsewhere."""
    failure: str = ""
    """Why there is no voter; the engine fills this in."""


class Logged(Struct, frozen=True, tag=2):
    """A line for the engine's log."""

    level: int
    text: str


class Failed(Struct, frozen=True, tag=3):
    """The error with which the voter exits."""

    error: dict[str, object]


class Leave(Struct, frozen=True, tag=4):
    """The engine is about to close, so the voter should hand leadership over."""


Control: TypeAlias = Vitals | Logged | Failed | Leave

encode: Final = msgspec.msgpack.encode


def link_inbox() -> Inbox:
    """Return a decoder for either end of the link."""
    return Inbox(msgspec.msgpack.Decoder(Word).decode, msgspec.msgpack.Decoder(Control).decode)
