"""The leader's replication state and flow control per follower (paper, Figure 2; dissertation 10.2.1)."""

from __future__ import annotations

from collections import deque
from enum import Enum


class Flow(Enum):
    """How entries are sent to a follower."""

    PROBE = "probe"
    """Send one message at a time, until the point where the logs match is found."""
    REPLICATE = "replicate"
    """Pipeline messages up to the window limit."""
    SNAPSHOT = "snapshot"
    """Send no entries while a snapshot is in flight."""


class Progress:
    """The leader's view of one member's log. Invariant: ``match_index < next_index``."""

    __slots__ = (
        "_bytes",
        "_in_flight",
        "_window_bytes",
        "_window_messages",
        "flow",
        "is_active",
        "is_paused",
        "is_reluctant",
        "losses",
        "match_index",
        "next_index",
        "pending_snapshot",
        "probed",
        "sent_commit",
        "snapshot_silence",
        "whole_at",
    )

    def __init__(self, next_index: int, window_messages: int, window_bytes: int) -> None:
        self.match_index = 0
        """The highest index known to be durably replicated on the member."""
        self.next_index = next_index
        """Index of the next entry to send."""
        self.flow = Flow.PROBE
        self.is_paused = False
        """Whether replication is paused until the member responds."""
        self.is_active = False
        """Whether the member has responded since the last quorum check."""
        self.probed = 0
        """The match index that the member reaches if it accepts the latest probe."""
        self.pending_snapshot = 0
        """The last index of the snapshot in flight, or 0."""
        self.snapshot_silence = 0
        """Number of election timeouts since the snapshot transfer last made progress."""
        self.sent_commit = 0
        """The highest commit index sent to the member."""
        self.is_reluctant = False
        """Whether the member would be a poor leader now."""
        self.losses = 0
        """How many times the member has lost acknowledged entries."""
        self.whole_at = 0
        """The match index at which the member has recovered from its latest loss."""
        self._window_messages = window_messages
        self._window_bytes = window_bytes
        self._in_flight: deque[tuple[int, int]] = deque()
        """(last index, size in bytes) of each unacknowledged, non-empty AppendEntries."""
        self._bytes = 0

    # --- the window

    @property
    def in_flight(self) -> int:
        """The number of unacknowledged, non-empty AppendEntries."""
        return len(self._in_flight)

    @property
    def is_full(self) -> bool:
        """Whether the in-flight window is full."""
        return len(self._in_flight) >= self._window_messages or 0 < self._window_bytes <= self._bytes

    @property
    def is_blocked(self) -> bool:
        """Whether replication is paused or waiting for a snapshot."""
        return self.is_paused or self.flow is Flow.SNAPSHOT

    # --- state transitions

    def _reset(self, flow: Flow, next_index: int) -> None:
        self.flow = flow
        self.next_index = next_index
        self.probed = next_index - 1
        self.is_paused = False
        self.pending_snapshot = self.snapshot_silence = 0
        self._in_flight.clear()
        self._bytes = 0

    def probe(self) -> None:
        """Switch to probing, starting after the match index or a delivered snapshot."""
        self._reset(Flow.PROBE, max(self.match_index, self.pending_snapshot) + 1)
        self.sent_commit = min(self.sent_commit, self.next_index - 1)

    def replicate(self) -> None:
        """Switch to pipelined replication, starting after ``match_index``."""
        self._reset(Flow.REPLICATE, self.match_index + 1)

    def await_snapshot(self, index: int) -> None:
        """Suspend replication while a snapshot ending at ``index`` is in flight."""
        self._reset(Flow.SNAPSHOT, index + 1)
        self.pending_snapshot = self.sent_commit = index

    def lost(self, losses: int, index: int, last_index: int) -> None:
        """Discard the member's earlier acknowledgements after it reports data loss.

        Args:
            losses: the member's new loss count.
            index: the index in the member's reply, where probing resumes.
            last_index: the leader's last index, an upper bound on what the member had acknowledged.
        """
        self.losses, self.whole_at = losses, last_index
        self.match_index = 0
        self.probe()
        self.next_index = index + 1

    @property
    def trusted(self) -> int:
        """The member's loss count if it has recovered, otherwise 0."""
        return self.losses if self.match_index >= self.whole_at else 0

    @property
    def is_whole(self) -> bool:
        """Whether the member has recovered all the entries it lost."""
        return self.trusted == self.losses

    @property
    def is_ready(self) -> bool:
        """Whether the member can be promoted to voter: replication is pipelined and no lost data is missing."""
        return self.flow is Flow.REPLICATE and self.is_whole

    # --- sends and replies

    def sent(self, count: int, size: int, commit_index: int) -> None:
        """Record an AppendEntries that carried ``count`` entries of ``size`` bytes in total, and ``commit_index``."""
        if self.flow is Flow.REPLICATE:
            if count:
                self.next_index += count
                self._in_flight.append((self.next_index - 1, size))
                self._bytes += size
            self.is_paused = self.is_full
        else:
            self.probed = self.next_index - 1 + count
            self.is_paused = self.is_paused or count > 0
        self.sent_commit = commit_index

    def misses_commit(self, commit_index: int) -> bool:
        """Return whether sending ``commit_index`` would let the member apply more entries."""
        return self.sent_commit < min(commit_index, self.next_index - 1)

    def matched(self, index: int) -> bool:
        """Raise ``match_index`` to ``index``; return whether it advanced."""
        if index <= self.match_index:
            return False
        self.match_index = index
        self.next_index = max(self.next_index, index + 1)
        self.is_paused = False
        return True

    def acknowledged(self, index: int) -> None:
        """Release the window space of the messages acknowledged up to ``index``."""
        in_flight = self._in_flight
        while in_flight and in_flight[0][0] <= index:
            self._bytes -= in_flight.popleft()[1]

    def rejected(self, index: int, hint: int) -> bool:
        """Lower ``next_index`` after a rejection at ``index``, using ``hint``; return False if the reply is stale."""
        if self.flow is Flow.REPLICATE:
            if index <= self.match_index:
                return False
            self.next_index = self.match_index + 1
        else:
            # Only one probe is outstanding, so a rejection of any other index is stale.
            if index != self.next_index - 1:
                return False
            self.next_index = max(min(index, hint + 1), self.match_index + 1)
            self.is_paused = False
        self.sent_commit = min(self.sent_commit, self.next_index - 1)
        return True
