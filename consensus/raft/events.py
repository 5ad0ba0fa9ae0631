"""Trace events that a member emits, for logs, diagrams and golden tests.

The observer is called synchronously, in the middle of a state transition, with the event and its arguments. It may read
the member's state but must not modify it.
"""

from __future__ import annotations

from collections.abc import Callable
from enum import Enum, auto
from typing import TypeAlias


class Event(Enum):
    """The kinds of trace event. An event's arguments are listed in parentheses in its docstring."""

    # --- roles and elections
    FOLLOWS = auto()
    IS_PRE_CANDIDATE = auto()
    IS_CANDIDATE = auto()
    LEADS = auto()
    CAMPAIGNS = auto()
    LEADS_ALREADY = auto()
    CANNOT_LEAD = auto()
    CANNOT_CAMPAIGN_YET = auto()
    """A committed membership change has not been applied yet."""
    ASKS_FOR_VOTE = auto()
    """A RequestVote was sent (request)."""
    VOTE_CAME = auto()
    """A vote reply was received (reply)."""
    VOTES_COUNTED = auto()
    """The votes were tallied (granted, denied, reply)."""
    LEARNS_OF_COMMIT = auto()
    """A denied vote revealed a higher commit index (reply)."""
    VOTES_FOR = auto()
    """A vote was granted (request)."""
    VOTES_AGAINST = auto()
    """A vote was denied (request)."""
    KEEPS_LEADER = auto()
    """A RequestVote was ignored because the leader is alive (request)."""
    LEADER_FORGOTTEN = auto()
    LEADER_KEPT_FOR_LEASE = auto()
    STEPS_DOWN = auto()
    """The leader failed its quorum check."""

    # --- terms
    LATER_TERM = auto()
    """A message had a higher term (message)."""
    EARLIER_TERM = auto()
    """A message with a stale term was ignored (message)."""
    EARLIER_WRITE = auto()
    """A completed write was ignored because it began in an earlier term (that term)."""

    # --- leadership transfer
    TRANSFER_BEGINS = auto()
    """A transfer started (target)."""
    TRANSFER_GOES_ON = auto()
    """The requested transfer is already in progress (target)."""
    TRANSFER_ENDS = auto()
    """A transfer was aborted in favour of another (old target)."""
    TRANSFER_TO_LEARNER = auto()
    TRANSFER_TO_SELF = auto()
    TRANSFER_DROPPED = auto()
    TIMEOUT_SENT_AT_ONCE = auto()
    """TimeoutNow was sent to a target that was already up to date (target)."""
    TIMEOUT_SENT = auto()
    """TimeoutNow was sent after the target caught up (target)."""
    TIMEOUT_NOW = auto()
    """A follower received TimeoutNow (sender)."""
    TIMEOUT_IGNORED = auto()
    """TimeoutNow was ignored because this member is not a follower (sender)."""

    # --- proposals and reads
    PROPOSAL_WITHOUT_LEADER = auto()
    PROPOSAL_NOT_FORWARDED = auto()
    PROPOSAL_DURING_TRANSFER = auto()
    PROPOSAL_TOO_MUCH = auto()
    READ_WITHOUT_LEADER = auto()

    # --- replication
    APPEND_REJECTED = auto()
    """An AppendEntries failed the consistency check (message)."""
    REJECTION_CAME = auto()
    """A follower rejected an AppendEntries (reply)."""
    PROGRESS_LOWERED = auto()
    """A follower's next index was decreased (member, progress)."""
    UNKNOWN_MEMBER = auto()
    """A message named a member outside the configuration (member)."""
    UNREACHABLE = auto()
    """The transport reported a member as unreachable (member, progress)."""
    CONFLICT = auto()
    """An entry conflicts with the leader's (index, own term, leader's term)."""
    ENTRIES_REPLACED = auto()
    """The log was truncated, and all remaining entries are durable (first removed index)."""
    ENTRIES_CUT = auto()
    """The log was truncated, and some remaining entries are not durable yet (first removed index)."""
    WRITE_UNKNOWN = auto()
    """A write completed for an entry that is already durable, truncated or in a snapshot (index)."""
    WRITE_OUTDATED = auto()
    """A write completed for an entry that has since been replaced (index, written term, current term)."""

    ENTRIES_LOST = auto()
    """A follower reported data loss (member, previous progress)."""
    TRUSTED = auto()
    """This member finished recovering from data loss."""

    # --- snapshots
    SNAPSHOT_FOR_ABSENT = auto()
    """No snapshot was sent because the follower is inactive (member)."""
    SNAPSHOT_NOT_READY = auto()
    """No snapshot is available to send yet (member)."""
    SNAPSHOT_SENT = auto()
    """A snapshot was sent (snapshot, member, progress)."""
    SNAPSHOT_AWAITED = auto()
    """Replication is paused until a snapshot arrives (member, progress)."""
    SNAPSHOT_ARRIVED = auto()
    """Replication resumed after a snapshot (member, progress)."""
    SNAPSHOT_REPORTED = auto()
    """The transport delivered a snapshot (member, progress)."""
    SNAPSHOT_FAILED = auto()
    """A snapshot transfer failed (member, progress)."""
    SNAPSHOT_BEGUN = auto()
    """The log is about to be replaced by a snapshot (snapshot)."""
    SNAPSHOT_RESTORED = auto()
    """The log and configuration were restored from a snapshot (snapshot)."""
    SNAPSHOT_TAKEN = auto()
    """A snapshot was accepted and will be acknowledged (snapshot)."""
    SNAPSHOT_IGNORED = auto()
    """A snapshot was not needed (snapshot)."""
    SNAPSHOT_KNOWN = auto()
    """The log already contains a snapshot's last entry (snapshot)."""

    # --- membership
    CONFIGURED = auto()
    STARTED = auto()
    CHANGE_REFUSED = auto()
    """A membership change was refused (change, refusal)."""
    LEAVES_JOINT = auto()
    CANNOT_LEAVE_JOINT = auto()
    """The proposal to leave the joint configuration failed (error)."""


Observer: TypeAlias = Callable[..., None]
"""A callback that receives an event followed by its arguments."""
