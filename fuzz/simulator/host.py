"""The interface between a simulated node and the software and disk in it."""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING, Protocol, TypeAlias

import msgspec

from memoradb.consensus.codec import PeerMessage
from memoradb.consensus.member import Member
from memoradb.consensus.raft.membership import Change

if TYPE_CHECKING:
    from .node import Node

Written: TypeAlias = Callable[[int], None]
"""A callback that receives the log index of a completed write."""
Seen: TypeAlias = Callable[[list[int]], None]
"""A callback that receives the result of a read."""


class Command(msgspec.Struct, frozen=True, gc=False, array_like=True):
    """A client request to append a value to the list of a key."""

    client: int
    number: int
    """The client's sequence number, starting at 1."""
    key: int
    value: int


class Host(Protocol):
    """The Raft member, state machine and disk of one node. The disk survives restarts."""

    member: Member
    remembered: int
    """A lower bound on the commit index after a restart."""

    @property
    def applied(self) -> int:
        """The last entry that readers see."""
        ...

    @property
    def ticks_left(self) -> int:
        """Ticks until the next turn is due."""
        ...

    @property
    def doubts(self) -> bool:
        """Whether the disk is marked as possibly having lost data."""
        ...

    def start(self, node: Node) -> bool:
        """Recover from the disk and create ``member``. Return False if a disk fault prevents that."""
        ...

    def crash(self, luck: float) -> None:
        """Simulate a power loss. ``luck``, from 0 to 1, controls how much unsynced data survives.

        A value of 1 is a clean shutdown, after which corruption is always detected. After a crash, corruption of the
        last records is indistinguishable from a torn write.
        """
        ...

    def damage(self, luck: float) -> bool:
        """Corrupt durable data while the process is down. Return False if there was nothing to corrupt."""
        ...

    def heal(self) -> None:
        """End the faults inside the host."""
        ...

    # --- a turn: ``tick``, one input, ``work``, and ``reply`` once the invariants are checked

    def tick(self, count: int) -> None:
        """Advance the member's clock."""
        ...

    def receive(self, message: PeerMessage) -> None:
        """Take a message from another node."""
        ...

    def change(self, change: Change) -> None:
        """Begin a membership change, or raise ConsensusError."""
        ...

    def transfer(self, to: int) -> None:
        """Begin a transfer of leadership, or raise ConsensusError."""
        ...

    def write(self, command: Command, done: Written) -> None:
        """Propose a command unless it is a duplicate, or raise ConsensusError. ``done`` is called only on success."""
        ...

    def read(self, key: int, done: Seen) -> None:
        """Start a linearizable read. ``done`` is called only on success."""
        ...

    def work(self) -> list[PeerMessage]:
        """Carry out what the input calls for, and return the messages to send."""
        ...

    def reply(self) -> None:
        """Pass the turn's results on towards the clients."""
        ...

    # --- between turns

    def values(self, key: int) -> list[int]:
        """Return the list of a key in the applied state."""
        ...

    def rest(self) -> None:
        """Run periodic maintenance, such as checkpoints."""
        ...

    def state_hash(self) -> bytes:
        """Return a hash of the applied state, for comparing replicas."""
        ...
