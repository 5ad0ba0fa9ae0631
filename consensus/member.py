"""Drive a ``RaftCore`` against a shared log store and a state machine.

``Member`` carries out the core's output in a safe order: requests are sent at once, votes and acknowledgements only
after the sync they depend on, and committed entries are applied. The caller supplies time, the network and syncs:

    receive(message), tick(count), propose(...), read(...)     then send the messages in ``outbox``
    needs_sync                                                 then sync the log and call ``synced``

Recovery from corruption follows Alagappan et al. (2018). A damaged member truncates its log at the bad checksum,
increments a *loss* counter in its superblock, and stops voting and campaigning. Its replies carry the counter. When
that grows, the leader resets the follower's progress, and excludes it from quorums until it has the whole log. The
leader then confirms the repair, and the member votes again from the next term.

Damaged checkpoint files are fetched from another member by content hash. A directory that was restored from an old copy
counts as a loss too: at its start, or else once a heartbeat shows that the leader knows of entries that it lacks.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Sequence
from contextlib import suppress
from typing import Protocol

from memoradb.core.errors import ConsensusError, NotLeader

from .codec import PeerMessage
from .log_store import HARD_STATE, LogStore, encode_hard_state
from .raft.core import RaftCore
from .raft.membership import Change, Configuration, Refusal
from .raft.messages import Entry, EntryKind, Message, Snapshot
from .raft.ready import Read, Ready, Role, Write


class StateMachine(Protocol):
    """The replicated state machine to which committed entries are applied."""

    def apply(self, entries: Sequence[Entry], configuration: Configuration) -> None:
        """Apply committed entries, delivered once and in order. ``configuration`` is the one after the last entry."""
        ...

    def restore(self, snapshot: Snapshot) -> None:
        """Replace the state and the log with ``snapshot``. Both must be durable once the log store is."""
        ...


class Member:
    """One server of a Raft group. Not thread-safe."""

    __slots__ = ("_end", "_log", "_reads", "_writes", "answers", "core", "group", "machine", "outbox")

    def __init__(self, core: RaftCore, log: LogStore, machine: StateMachine, group: int = 0) -> None:
        self.core = core
        self.machine = machine
        self.group = group
        self.outbox: list[PeerMessage] = []
        """Messages for the caller to send."""
        self.answers: list[Read] = []
        """Reads that can be served, because their read index has been applied."""
        self._log = log
        self._writes: deque[tuple[int, Write]] = deque()
        """Writes that await a sync, each with its position in the stream."""
        self._reads: list[Read] = []
        self._end = core.log.last_index
        """Index of the last entry passed to the log store."""
        if core.config.lease_reads:
            core.votes_from = core.config.election_ticks

    # --- inputs

    def step(self, message: Message) -> None:
        """Pass a message to the core. One call of ``work`` then serves any number of them."""
        with suppress(ConsensusError):  # a non-member's reply, or a dropped proposal that its client will retry
            self.core.step(message)

    def receive(self, message: PeerMessage) -> None:
        """Process a Raft message from another member. Other messages are the application's, and are ignored."""
        if isinstance(message, Message):
            self.step(message)
        self.work()

    def tick(self, count: int = 1) -> None:
        """Advance the clock by ``count`` ticks."""
        self.core.tick(count)
        self.work()

    def check_leads(self) -> None:
        """Check that this member is the leader and has applied everything that earlier leaders committed.

        Call this before computing a proposal from the current state.

        Raises:
            NotLeader: it is not the leader, or has not yet applied an entry of its own term.
        """
        core = self.core
        if core.role is not Role.LEADER:
            core.wake()
            raise NotLeader("This member does not lead.", leader=core.leader)
        if core.log.term(core.log.applied) != core.term:
            raise NotLeader("This member leads, and is not ready yet.")

    def propose(self, payload: bytes, time_us: int = 0) -> int:
        """Append a command and return its index. It has committed once that index is applied with the same term.

        Raises:
            NotLeader: this member is not the leader.
            ProposalDropped: the leader cannot accept proposals at the moment.
        """
        index = self.core.propose((Entry(0, 0, EntryKind.COMMAND, payload, time_us),))
        self.work()
        return index

    def change(self, change: Change) -> int:
        """Propose a membership change and return the index of its entry.

        Raises:
            MembershipRefused: the change is invalid or currently unsafe.
            NotLeader, ProposalDropped: as for ``propose``.
        """
        self.check_change(change)
        index = self.core.propose((Entry(0, 0, EntryKind.MEMBERSHIP, change.encode()),))
        self.work()
        return index

    def check_change(self, change: Change) -> None:
        """Raise MembershipRefused if the change is invalid or currently unsafe."""
        refusal = self.core.refusal(change) or self._risk(change)
        if refusal is not None:
            raise refusal.error()

    def _risk(self, change: Change) -> Refusal | None:
        """Return why the change could leave the group without a quorum, or None if it appears safe."""
        core = self.core
        if core.role is not Role.LEADER or change.leaves_joint:
            return None
        known, voters = core.progress, core.configuration.after(change).voters
        new = [member for member in voters if not core.configuration.is_voter(member)]
        if not all(member in known and known[member].is_ready for member in new):
            return Refusal.NOT_CAUGHT_UP
        able = [
            member for member in voters if member == core.id or (known[member].is_active and known[member].is_whole)
        ]
        return None if len(able) > len(voters) // 2 else Refusal.TOO_FEW

    def read(self, context: bytes) -> None:
        """Start a linearizable read. It appears in ``answers`` when it can be served, or never if the leader fails."""
        self.core.read(context)
        self.work()

    # --- stable storage

    @property
    def needs_sync(self) -> bool:
        """Whether any writes are waiting for the log to be synced."""
        return bool(self._writes)

    def has_written(self, index: int) -> bool:
        """Return whether the current entry at ``index`` is durable.

        The core may learn this later or never, because it ignores writes that complete after a term change.
        """
        return index <= self.core.log.writing and not any(
            write.entries and write.entries[0].index <= index for _, write in self._writes
        )

    def synced(self) -> None:
        """Complete the writes that are now durable and release their replies. Call this after each sync."""
        writes, durable = self._writes, self._log.durable
        while writes and writes[0][0] <= durable:
            self._written(writes.popleft()[1])
        self.work()

    def _written(self, write: Write) -> None:
        core = self.core
        for reply in write.replies:
            if reply.to == core.id:
                core.step(reply)
            else:
                self.outbox.append(reply)
        core.written(write)

    # --- carrying out the core's output

    def work(self) -> None:
        """Process the core's ``Ready`` batches until there are none left."""
        core = self.core
        while core.is_ready:
            ready = core.ready()
            self.outbox += ready.messages
            if ready.write is not None:
                self._write(ready.write, ready.must_sync)
            if ready.committed:
                self._apply(ready)
            if ready.reads:
                self._reads += ready.reads
        if self._reads:
            applied = core.log.applied
            self.answers += [read for read in self._reads if read.index <= applied]
            self._reads = [read for read in self._reads if read.index > applied]

    def _write(self, write: Write, must_sync: bool) -> None:
        log, group = self._log, self.group
        if must_sync and write.hard_state is not None:
            # The hard state goes first: a member with entries of a term it has not recorded could vote twice in it.
            log.append(encode_hard_state(write.hard_state), HARD_STATE, group=group)
        if write.snapshot is not None:
            self.machine.restore(write.snapshot)
            self._end = write.snapshot.index
        if write.entries:
            if write.entries[0].index <= self._end:
                log.cut(write.entries[0].index - 1, group)
            committed = self.core.log.committed
            for entry in write.entries:
                if entry.kind is EntryKind.MEMBERSHIP:
                    # Records carry the commit index. A member with a membership change in its log must know, even after
                    # a restart, that the previous change is committed. Otherwise it could win an election in a
                    # configuration that is two changes out of date.
                    log.commit(min(committed, entry.index - 1), group)
                self._end = log.append(entry.payload, entry.kind, term=entry.term, group=group, time_us=entry.time_us)
            assert self._end == write.entries[-1].index
        if must_sync or self._writes or log.durable < log.appended:
            self._writes.append((log.appended, write))
        else:
            self._written(write)

    def _apply(self, ready: Ready) -> None:
        core = self.core
        for entry in ready.committed:
            if entry.kind is EntryKind.MEMBERSHIP:
                core.change(Change.decode(entry.payload))
        self._log.commit(core.log.committed, self.group)
        self.machine.apply(ready.committed, core.configuration)
        core.applied(ready.committed)
