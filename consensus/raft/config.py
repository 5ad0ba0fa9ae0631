"""Timeouts, limits and feature switches of a Raft member."""

from __future__ import annotations

import msgspec

from memoradb.core.errors import ConfigurationError


class Config(msgspec.Struct, frozen=True):
    """The settings of one member. Times are in ticks, whose length the caller chooses.

    With 10 ms ticks, the defaults give a heartbeat every 50 ms and an election timeout of 150 to 300 ms.
    """

    election_ticks: int = 15
    """Minimum election timeout. Each member draws its own between this value and twice this value."""
    heartbeat_ticks: int = 5
    pre_vote: bool = True
    """Run a Pre-Vote round before incrementing the term (dissertation 9.6)."""
    check_quorum: bool = True
    """A leader without a quorum steps down, and members that hear a leader refuse votes (dissertation 6.2, 4.2.3)."""
    lease_reads: bool = False
    """Serve reads under a leader lease, without a heartbeat round. Safe only with bounded clock drift."""
    lease_ticks: int = 10
    """Lease duration. It must be shorter than ``election_ticks`` by at least the possible clock drift."""
    forward_proposals: bool = False
    """Followers forward proposals. Off by default: a client that contacts the leader learns more about the outcome."""
    step_down_when_removed: bool = True
    """A leader steps down once it is no longer a voter."""
    check_changes: bool = True
    """Reject membership changes that are not allowed in the current state."""
    applies_unwritten: bool = False
    """Allow one ``Ready`` to both write and apply an entry. The caller must then write before it applies."""
    quiet_ticks: int = 0
    """Idle time after which the group quiesces (see ``heartbeat``); 0 disables quiescence."""

    message_bytes: int = 1 << 20
    """Maximum size of the entries in one AppendEntries. A single larger entry is sent alone."""
    window_messages: int = 256
    """Maximum number of non-empty AppendEntries in flight to one follower."""
    window_bytes: int = 16 << 20
    """Maximum size of the entries in flight to one follower; 0 means unlimited."""
    snapshot_patience: int = 5
    """Number of election timeouts without progress after which a snapshot transfer counts as failed."""
    uncommitted_bytes: int = 64 << 20
    """Maximum total size of uncommitted proposals; further proposals are dropped."""
    apply_bytes: int = 8 << 20
    """Maximum size of the committed entries that have been handed out but not yet applied."""

    def __post_init__(self) -> None:
        if not 0 < self.heartbeat_ticks < self.election_ticks:
            raise ConfigurationError(
                f"Heartbeats every {self.heartbeat_ticks} ticks cannot keep up a leader whom others doubt after "
                f"{self.election_ticks}.",
                hint="election_ticks must be larger than heartbeat_ticks, ten times at best.",
            )
        if self.lease_reads and not (self.check_quorum and self.lease_ticks < self.election_ticks):
            raise ConfigurationError("Lease reads need check_quorum, and leases that end before others may be elected.")
        if min(self.window_messages, self.apply_bytes, self.message_bytes, self.uncommitted_bytes) < 1:
            raise ConfigurationError("Windows and sizes must let something through.")
