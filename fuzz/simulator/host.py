"""The interface between a simulated node and its disk and state machine."""

from __future__ import annotations

from typing import TYPE_CHECKING, Protocol

import msgspec

from memoradb.consensus.member import Member

if TYPE_CHECKING:
    from .node import Node


class Command(msgspec.Struct, frozen=True, gc=False, array_like=True):
    """A client request to append a value to the list of a key."""

    client: int
    number: int
    """The client's sequence number, starting at 1."""
    key: int
    value: int


class Host(Protocol):
    """The disk and state machine of one node. The disk survives restarts."""

    member: Member

    @property
    def doubts(self) -> bool:
        """Whether the disk is marked as possibly having lost data."""
        ...

    def start(self, node: Node) -> None:
        """Recover from the disk and create ``member``."""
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

    def sync(self) -> None:
        """Make the log durable."""
        ...

    def write(self, command: Command) -> int:
        """Propose a command unless it is a duplicate. Return the index that must be applied before replying.

        Raises:
            ConsensusError: this node is not the leader, or cannot accept the proposal now.
        """
        ...

    def read(self, key: int) -> list[int]:
        """Return the list of a key in the applied state."""
        ...

    def rest(self) -> None:
        """Run periodic maintenance, such as checkpoints."""
        ...

    def state_hash(self) -> bytes:
        """Return a hash of the applied state, for comparing replicas."""
        ...
