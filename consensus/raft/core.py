"""One Raft server as a state machine, with no clock, network or disk.

docs/design/consensus.md shows the caller's loop:

    step(message)        process a message
    tick(count)          advance the clock
    ready()              collect what must be written, sent and applied
    written(write)       report that a write is durable
    applied(entries)     report that entries were applied

The handlers are in ``election``, ``replication``, ``heartbeat``, ``snapshot``, ``read_index`` and ``proposal``. The
state follows the paper's Figure 2. Callers may read it, but only the core and its handlers modify it.

Votes and AppendEntries replies are released only after the state they depend on is durable. That includes replies to
the member itself, so a leader counts its own log towards a majority like any other.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any, Final

from memoradb.core.errors import PeerNotFound

from . import election, heartbeat, proposal, read_index, replication, snapshot
from .config import Config
from .events import Event, Observer
from .log import RaftLog, size_of
from .membership import Change, Configuration, Refusal
from .messages import (
    NOBODY,
    AppendEntries,
    AppendReply,
    Entry,
    Heartbeat,
    HeartbeatReply,
    InstallSnapshot,
    Message,
    Proposal,
    ReadReply,
    ReadRequest,
    RequestVote,
    TimeoutNow,
    TransferRequest,
    VoteReply,
)
from .progress import Flow, Progress
from .quorum import jointly_agreed
from .read_index import Rounds
from .ready import HardState, Read, Ready, Role, Write

NEVER: Final = 1 << 62
"""The value of ``ticks_left`` when no timer is running."""


class RaftCore:
    """A Raft server. It is deterministic given its inputs and its source of random numbers."""

    def __init__(
        self,
        id: int,
        config: Config,
        log: RaftLog,
        configuration: Configuration,
        hard_state: HardState,
        chance: Callable[[int], int],
        observer: Observer | None = None,
        *,
        losses: int = 0,
        doubts: bool = False,
    ) -> None:
        """Start as a follower from persistent state, which is empty for a new member.

        Args:
            id: the member's id. It must never be reused, even after the member loses its disk.
            config: timeouts and limits.
            log: the log recovered from stable storage.
            configuration: the membership as of the last applied entry.
            hard_state: the term, vote and commit index recovered from stable storage.
            chance: given n, returns a random integer in [0, n).
            observer: receives trace events; see ``events``.
            losses: how many times this member's disk has lost durable data.
            doubts: whether data from the latest loss may still be missing.
        """
        self.id = id
        self.config = config
        self.log = log
        self.term = hard_state.term
        self.voted_for = hard_state.voted_for
        self.role = Role.FOLLOWER
        self.leader = NOBODY
        self.configuration = Configuration()
        self.losses = losses
        self.doubts = doubts
        """Whether acknowledged entries or votes may be missing after a data loss.

        The member refuses to vote until the leader confirms that it has caught up. Otherwise it could elect a candidate
        that lacks an entry committed with this member's acknowledgement.
        """
        self.progress: dict[int, Progress] = {}
        """Replication progress of every member. Kept in all roles and reset in each term."""
        self.followers: list[tuple[int, Progress]] = []
        """(id, progress) of all other members, sorted by id."""
        self.votes: dict[int, bool] = {}
        self.transferee = NOBODY
        """The target of the leadership transfer in progress, if any."""
        self.gave_up_lease = False
        """Whether a transfer began in this term. Its target may be elected at any time, so the lease is void."""
        self.pending_change = 0
        """Log index that must be applied before another membership change can be proposed."""
        self.uncommitted_bytes = 0
        self.rounds = Rounds(config.lease_reads)

        self.clock = 0
        """Ticks since this member started."""
        self.votes_from = 0
        """Tick before which this member refuses votes, because it may have granted a lease before a restart."""
        self.election_timeout = 0
        """The randomised election timeout, in ticks."""
        self.reluctance = 0
        """Ticks that the caller adds to the election timeout while this member would be a poor leader."""
        self.election_elapsed = 0
        """Ticks since the last message from the leader or, on the leader, since the last quorum check."""
        self.heartbeat_elapsed = 0
        self.busy_since = 0
        """Tick of the last append or wake-up."""
        self.is_quiet = False
        """Whether the member is quiescent, with its timers stopped; see ``heartbeat``."""

        self.messages: list[Message] = []
        self.replies: list[Message] = []
        """Votes and acknowledgements that may be sent only after the next write is durable."""
        self.answered: list[Read] = []
        self._chance = chance
        self._observer = observer
        log.commit(hard_state.committed)
        proposal.configure(self, configuration)
        self.become_follower(self.term, NOBODY)
        self._reported_state = self.hard_state
        self._reported_role = (self.role, self.leader)
        self.emit(Event.STARTED)

    def emit(self, event: Event, *facts: object) -> None:
        """Report an event to the observer, if there is one."""
        if self._observer is not None:
            self._observer(event, *facts)

    @property
    def hard_state(self) -> HardState:
        """The persistent state: term, vote and commit index."""
        return HardState(self.term, self.voted_for, self.log.committed)

    @property
    def can_lead(self) -> bool:
        """Whether this member may campaign: it is a voter with no lost data and no pending snapshot."""
        return not self.doubts and self.log.snapshot is None and self.configuration.is_voter(self.id)

    @property
    def is_led(self) -> bool:
        """Whether this member must refuse votes, as it may have heard a leader within the minimum election timeout."""
        has_promised = self.leader != NOBODY or self.clock < self.votes_from
        return self.config.check_quorum and has_promised and self.election_elapsed < self.config.election_ticks

    # --- roles (Figure 4)

    def _reset(self, term: int) -> None:
        """Enter ``term`` and reset the volatile state of the previous role."""
        if term != self.term:
            self.term = term
            self.voted_for = NOBODY
        self.leader = self.transferee = NOBODY
        self.is_quiet = self.gave_up_lease = False
        self.election_elapsed = self.heartbeat_elapsed = 0
        self.election_timeout = self.config.election_ticks + self._chance(self.config.election_ticks)
        self.votes = {}
        following = self.log.last_index + 1
        self.progress = {member: self.new_progress(following) for member in self.progress}
        self.list_followers()
        self.pending_change = self.uncommitted_bytes = 0
        self.rounds = Rounds(self.config.lease_reads)

    def new_progress(self, next_index: int) -> Progress:
        """Return the initial progress for a member whose log is unknown."""
        return Progress(next_index, self.config.window_messages, self.config.window_bytes)

    def list_followers(self) -> None:
        """Rebuild ``followers`` from ``progress``."""
        self.followers = [(member, self.progress[member]) for member in sorted(self.progress) if member != self.id]

    def become_follower(self, term: int, leader: int) -> None:
        """Convert to follower in ``term``; ``leader`` is NOBODY if unknown."""
        self._reset(term)
        self.leader = leader
        self.role = Role.FOLLOWER
        self.emit(Event.FOLLOWS)

    def become_pre_candidate(self) -> None:
        """Enter the Pre-Vote phase without changing the term."""
        self.votes = {}
        self.leader = NOBODY
        self.role = Role.PRE_CANDIDATE
        self.emit(Event.IS_PRE_CANDIDATE)

    def become_candidate(self) -> None:
        """Convert to candidate: increment the term and vote for self."""
        self._reset(self.term + 1)
        self.voted_for = self.id
        self.role = Role.CANDIDATE
        self.emit(Event.IS_CANDIDATE)

    def become_leader(self) -> None:
        """Convert to leader and append a no-op entry, which lets entries of earlier terms commit (5.4.2, 8)."""
        self._reset(self.term)
        self.leader = self.id
        self.role = Role.LEADER
        own = self.progress[self.id]
        own.matched(self.log.last_index)
        own.replicate()
        own.is_active = True
        own.losses = self.losses
        # Any unapplied entry from an earlier term could be a membership change.
        self.pending_change = self.log.last_index
        proposal.append(self, (Entry(0, 0),))
        self.emit(Event.LEADS)
        replication.broadcast(self)

    # --- time

    def tick(self, count: int = 1) -> None:
        """Advance the clock by ``count`` ticks. Each timer fires at most once per call."""
        self.clock += count
        if self.is_quiet:
            return
        self.election_elapsed += count
        if self.role is not Role.LEADER:
            if self.election_elapsed >= self.election_timeout + self.reluctance and self.can_lead:
                self.election_elapsed = 0
                election.campaign(self)
            return
        self.heartbeat_elapsed += count
        if self.election_elapsed >= self.config.election_ticks:
            self.election_elapsed = 0
            self.transferee = NOBODY  # abort a transfer that timed out
            self._await_snapshots()
            if self.config.check_quorum:
                self._check_quorum()
            self._leave_joint()  # retry, in case a transfer blocked the earlier attempt
        if self.heartbeat_elapsed >= self.config.heartbeat_ticks and self.role is Role.LEADER:
            self.send_heartbeats()

    @property
    def ticks_left(self) -> int:
        """Ticks until the next timer fires, unless a message arrives first."""
        if self.is_quiet:
            return NEVER
        if self.role is Role.LEADER:
            until_heartbeat = self.config.heartbeat_ticks - self.heartbeat_elapsed
            return max(1, min(until_heartbeat, self.config.election_ticks - self.election_elapsed))
        return max(1, self.election_timeout + self.reluctance - self.election_elapsed) if self.can_lead else NEVER

    def send_heartbeats(self) -> None:
        """Send a round of heartbeats and reset the heartbeat timer."""
        self.heartbeat_elapsed = 0
        heartbeat.send(self)

    def _check_quorum(self) -> None:
        """Step down unless a majority responded during the last election timeout (dissertation 6.2)."""
        heard = {member: int(progress.is_active) for member, progress in self.progress.items()}
        for _, progress in self.followers:
            progress.is_active = False
        if not jointly_agreed(self.configuration.voters, self.configuration.outgoing, heard):
            self.emit(Event.STEPS_DOWN)
            self.become_follower(self.term, NOBODY)

    def _await_snapshots(self) -> None:
        """Time out stalled snapshot transfers, which would otherwise block replication to their followers."""
        for member, progress in self.followers:
            if progress.flow is Flow.SNAPSHOT:
                progress.snapshot_silence += 1
                if progress.snapshot_silence > self.config.snapshot_patience:
                    self.snapshot_sent(member, arrived=False)

    def wake(self) -> None:
        """Leave quiescence and restart the timers. Called on a request, or when the leader may have failed."""
        if not self.is_quiet:
            return
        self.is_quiet = False
        self.busy_since = self.clock
        self.election_elapsed = 0
        for _, progress in self.followers:
            progress.is_active = True  # silence while quiescent must not fail the quorum check
        if self.role is Role.LEADER:
            self.send_heartbeats()

    # --- messages

    def step(self, message: Message) -> None:
        """Process a message: apply the term rules (5.1), then dispatch to its handler.

        Raises:
            ConsensusError: the message is a forwarded proposal, and it was dropped.
            PeerNotFound: see ``check_sender``.
        """
        if message.sender != self.id:  # a removed member still completes its own writes
            self.check_sender(message)
        term = message.term
        if term != self.term and term:
            if term < self.term:
                self._refuse(message)
                return
            if not self._on_higher_term(message):
                return
        _HANDLERS[type(message)](self, message)

    def check_sender(self, message: Message) -> None:
        """Raise ``PeerNotFound`` for a reply from a non-member, whose term could otherwise depose the leader.

        Requests pass, since their sender may have joined in a change that this member has not applied yet.
        """
        if message.sender not in self.progress and isinstance(message, _REPLIES):
            raise PeerNotFound(f"Member {self.id} cannot step as peer not found: {message.sender} is not a member.")

    def _on_higher_term(self, message: Message) -> bool:
        """Handle a message with a higher term; return whether it should still be dispatched."""
        if isinstance(message, RequestVote):
            if self.is_led and not message.is_transfer:
                # A removed or partitioned member must not depose a live leader (dissertation 4.2.3).
                self.emit(Event.KEEPS_LEADER, message)
                self.wake()
                return False
            if message.is_pre_vote:
                return True
        elif isinstance(message, VoteReply) and message.is_pre_vote and message.granted:
            return True  # a granted pre-vote carries the term of the prospective election
        self.emit(Event.LATER_TERM, message)
        is_leader = isinstance(message, (AppendEntries, Heartbeat, InstallSnapshot))
        waited = self.election_elapsed
        self.become_follower(message.term, message.sender if is_leader else NOBODY)
        if self.reluctance and isinstance(message, RequestVote):
            # Only a granted vote restarts the long wait, or a candidate that cannot win would prolong it for ever.
            self.election_elapsed = waited
        return True

    def _refuse(self, message: Message) -> None:
        """Reject a message with a stale term, replying if the sender needs to learn the current one."""
        asks_first = self.config.check_quorum or self.config.pre_vote
        is_heard = self.can_lead and self.configuration.is_voter(message.sender) and not asks_first
        if isinstance(message, (AppendEntries, Heartbeat)) and not is_heard:
            # This member cannot spread its higher term by an election: it may not campaign, its requests are ignored,
            # or it does not know the sender. Without a reply it would reject the leader forever.
            self.replies.append(AppendReply(self.id, message.sender, self.term, 0, losses=self.losses))
        elif isinstance(message, RequestVote) and message.is_pre_vote:
            # Otherwise a member with a stale term but a longer log would never learn the current term.
            self.emit(Event.VOTES_AGAINST, message)
            self.replies.append(VoteReply(self.id, message.sender, self.term, False, True))
        else:
            self.emit(Event.EARLIER_TERM, message)

    def hear_leader(self, leader: int) -> None:
        """Recognise ``leader`` as the leader of the current term and reset the election timer."""
        assert self.role is not Role.LEADER, f"two leaders in term {self.term}: {self.id} and {leader}"
        if self.role is not Role.FOLLOWER:
            self.become_follower(self.term, leader)
        self.election_elapsed = 0
        self.leader = leader
        self.is_quiet = False

    def trust(self, leader: int) -> None:
        """Finish recovery from data loss. A vote in this term may have been lost too, so treat it as cast."""
        self.doubts = False
        if self.voted_for == NOBODY:
            self.voted_for = leader
        self.emit(Event.TRUSTED)

    # --- requests from clients and operators

    def propose(self, drafts: Sequence[Entry]) -> int:
        """Assign index and term to ``drafts`` and append them. Return the last index, or 0 if they were forwarded.

        A proposed entry can still be lost until ``ready`` reports it as committed.

        Raises:
            NotLeader: this member is not the leader and cannot forward the proposal.
            ProposalDropped: the leader cannot accept proposals at the moment.
        """
        return proposal.propose(self, drafts)

    def read(self, context: bytes) -> None:
        """Request a read index for a linearizable read; a later ``ready`` returns it with ``context``."""
        read_index.ask(self, context, self.id)

    def refusal(self, change: Change) -> Refusal | None:
        """Return why a membership change would be refused now, or None if it would be accepted."""
        return proposal.refusal(self, change)

    def transfer(self, candidate: int) -> None:
        """Transfer leadership to ``candidate``. The attempt is abandoned after one election timeout."""
        election.on_transfer(self, TransferRequest(self.id, self.id, candidate))

    def campaign(self) -> None:
        """Start an election now, unless the current leader may hold a lease."""
        if self.config.lease_reads and self.role is Role.FOLLOWER and self.is_led:
            self.emit(Event.LEADER_KEPT_FOR_LEASE)
        else:
            election.campaign(self)

    def forget_leader(self) -> None:
        """Forget a leader known to have failed, so that votes can be granted at once. Ignored with lease reads."""
        if self.role is not Role.FOLLOWER:
            return
        if self.config.lease_reads:
            self.emit(Event.LEADER_KEPT_FOR_LEASE)
        elif self.leader != NOBODY:
            self.emit(Event.LEADER_FORGOTTEN)
            self.leader = NOBODY
            self.is_quiet = False

    # --- reports from the transport

    def unreachable(self, member: int) -> None:
        """Report that messages to ``member`` were probably lost; replication falls back to probing."""
        progress = self.progress.get(member)
        if self.role is Role.LEADER and progress is not None:
            if progress.flow is Flow.REPLICATE:
                progress.probe()
            self.emit(Event.UNREACHABLE, member, progress)

    def snapshot_sent(self, member: int, *, arrived: bool) -> None:
        """Report whether a snapshot reached ``member``."""
        progress = self.progress.get(member)
        if self.role is not Role.LEADER or progress is None or progress.flow is not Flow.SNAPSHOT:
            return
        if not arrived:
            progress.pending_snapshot = 0
        progress.probe()
        self.emit(Event.SNAPSHOT_REPORTED if arrived else Event.SNAPSHOT_FAILED, member, progress)
        # Wait for the follower's acknowledgement or, after a failure, for the next heartbeat.
        progress.is_paused = True

    def snapshot_continues(self, member: int) -> None:
        """Report that ``member`` is still downloading a snapshot, which resets the transfer's timeout."""
        progress = self.progress.get(member)
        if progress is not None:
            progress.is_active = True
            progress.snapshot_silence = 0

    # --- output and its completion

    @property
    def is_ready(self) -> bool:
        """Whether ``ready`` has any work to return."""
        return bool(
            self.messages
            or self.replies
            or self.answered
            or self.log.has_unwritten
            or self.log.has_unapplied
            or (self.role, self.leader) != self._reported_role
            or self.hard_state != self._reported_state
        )

    def ready(self) -> Ready:
        """Return the pending work. Each item is returned only once."""
        log = self.log
        hard_state, reported = self.hard_state, self._reported_state
        changed = hard_state if hard_state != reported else None
        state = log.unwritten_snapshot()
        entries = log.unwritten()
        committed = log.unapplied()
        replies, self.replies = self.replies, []
        write = None
        if changed is not None or state is not None or entries or replies:
            last = (log.last_index, log.last_term) if log.is_writing else None
            write = Write(changed, state, entries, replies, self.term, last)
        role = (self.role, self.leader)
        ready = Ready(
            self.role if role != self._reported_role else None,
            self.leader,
            write,
            self.messages,
            committed,
            self.answered,
            bool(entries) or (reported.term, reported.voted_for) != (self.term, self.voted_for),
        )
        self.messages = []
        self.answered = []
        self._reported_state = hard_state
        self._reported_role = role
        return ready

    def written(self, write: Write) -> None:
        """Report that ``write`` and all earlier writes are durable. Send or step its replies first."""
        if write.last is not None:
            if write.term == self.term:
                self.log.written(*write.last)
            else:
                self.emit(Event.EARLIER_WRITE, write.term)
        if write.snapshot is not None:
            self.log.snapshot_written(write.snapshot.index)
            self._applied_to(write.snapshot.index, 0)

    def entries_read(self) -> None:
        """Report that the ``EntryStore`` now has entries that it could not return earlier."""
        if self.role is Role.LEADER:
            for member, progress in self.followers:
                while replication.send_append(self, member, progress, even_empty=False):
                    pass

    def applied(self, entries: Sequence[Entry]) -> None:
        """Report that the state machine has applied committed entries returned by ``ready``."""
        self._applied_to(entries[-1].index, size_of(entries))
        payload = sum([len(entry.payload) for entry in entries])
        self.uncommitted_bytes = max(0, self.uncommitted_bytes - payload)

    def _applied_to(self, index: int, size: int) -> None:
        self.log.applied_to(index, size)
        self._leave_joint()

    def _leave_joint(self) -> None:
        """Propose leaving the joint configuration once it is applied, if ``auto_leave`` is set."""
        if self.configuration.auto_leave and self.log.applied >= self.pending_change and self.role is Role.LEADER:
            proposal.leave_joint(self)

    def change(self, change: Change) -> Configuration:
        """Apply a committed membership change and return the new configuration.

        Raises:
            MembershipRefused: the change is invalid, which cannot happen for a log that this implementation wrote.
        """
        proposal.configure(self, self.configuration.after(change), change.steps)
        return self.configuration


_REPLIES: Final = (VoteReply, AppendReply, HeartbeatReply, ReadReply)

_HANDLERS: Final[dict[type, Callable[[RaftCore, Any], None]]] = {
    RequestVote: election.on_request,
    VoteReply: election.on_reply,
    AppendEntries: replication.on_append,
    AppendReply: replication.on_reply,
    Heartbeat: heartbeat.on_heartbeat,
    HeartbeatReply: heartbeat.on_reply,
    InstallSnapshot: snapshot.on_snapshot,
    TimeoutNow: election.on_timeout_now,
    Proposal: proposal.on_proposal,
    ReadRequest: read_index.on_request,
    ReadReply: read_index.on_answer,
    TransferRequest: election.on_transfer,
}
