"""The half of a member that votes and keeps the log. It has no graph, and never waits, sleeps or sends.

Its driver works in turns, in one thread:

    tick(count)                                      first, with all the time that has passed
    receive(message), hear(words), done(job), ...    whatever has arrived
    work()                                           once; then empty ``outbox``, ``words`` and ``jobs``
    ticks_left                                       the longest sleep before the next turn

The leader's engine applies a change before it proposes it, so it must know the index in advance. A *grant* gives it the
end of the log. To append anything else, or to hand over, the voter first asks for the grant back.

A member that lags, is drained or has little disk left is *reluctant*: it votes, but waits six more election timeouts
before it stands. A leader whose engine or disk is in trouble hands over.

An engine is judged by its progress, since one entry can keep all members busy for a minute. While it applies an entry,
it reports at its checks for cancellation, at most four times a second. It counts as stuck after ten seconds without an
answer or a report. A report confirms no entry, and a busy member stays reluctant. If one is elected nevertheless, it
hands over to the first member that has finished the entry.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from functools import partial
from typing import Final

from memoradb.consensus.codec import Note, PeerMessage, StateHash
from memoradb.consensus.log_store import HARD_STATE, decode_hard_state, encode_hard_state
from memoradb.consensus.member import Member
from memoradb.consensus.raft.config import Config
from memoradb.consensus.raft.core import NEVER, RaftCore
from memoradb.consensus.raft.events import Observer
from memoradb.consensus.raft.log import RaftLog
from memoradb.consensus.raft.membership import Change, Configuration, Refusal
from memoradb.consensus.raft.messages import (
    NOBODY,
    AppendEntries,
    Entry,
    EntryKind,
    Heartbeat,
    InstallSnapshot,
    Snapshot,
)
from memoradb.consensus.raft.ready import HardState, Role
from memoradb.consensus.transfer import Ask, AskPast, PastBeginning, PastEntries, Piece
from memoradb.core.clock import Clock
from memoradb.core.errors import ConsensusError, NotLeader, RemoteProtocolError
from memoradb.storage.checkpoint.beginning import PAST
from memoradb.storage.disk.vfs import Vfs
from memoradb.storage.opening.past import Past
from memoradb.storage.opening.replicated import Recovered, adopt, is_replaceable, recover, set_replaceable

from . import engine_messages
from .engine_messages import Word
from .jobs import Job
from .management.machine import Management
from .roster import Membership, Roster
from .voting.backfill import Backfill, BackfillSource
from .voting.catch_up import Receiver, Sender, manifest_of
from .voting.commit_notices import CommitNotices
from .voting.comparison import Comparison
from .voting.feed import Feed
from .voting.loan import Loan
from .voting.old_entries import OldEntries, entry_of
from .voting.queued_log import QueuedLog
from .voting.stall import Stall

REST_TICKS: Final = 100
"""Time between rounds of housekeeping, and between attempts to hand over. A tick is 10 ms."""
RELUCTANCE: Final = 6
"""Election timeouts for which a member that should not lead leaves the election to others."""
GRACE_TICKS: Final = 100
"""Time that a planned handover gives open transactions to finish."""
CRAMPED_TICKS: Final = 1_000
"""Time for which a member avoids leading after a write did not fit on its disk."""


class Voter:
    """One member's Raft state and log. Not thread-safe."""

    def __init__(
        self,
        vfs: Vfs,
        path: str,
        id: int,
        uuid: str,
        config: Config,
        clock: Clock,
        chance: Callable[[int], int],
        observer: Observer | None = None,
    ) -> None:
        """Recover the log in ``path``, which the caller has locked. Without one, wait for a leader's checkpoint.

        ``uuid`` is the graph's, and ``clock`` numbers losses of data and is compared with the other members'. See
        ``RaftCore`` for the other arguments.

        Raises:
            StorageError: the log cannot be opened or mended.
        """
        self._vfs = vfs
        self._path = path
        self._clock = clock
        self._chance = chance
        self.words: list[Word] = []
        """Words for the driver to send to the engine."""
        self.jobs: list[Job] = []
        """Jobs for the driver to run."""
        self.outbox: list[PeerMessage] = []
        """Messages for the driver to send to other members."""
        self.is_leaving = False
        """Set by the driver when this member is about to stop, and so should not lead."""

        found = recover(vfs, path, uuid, loss=self._loss_number(), mends=is_replaceable(vfs, path))
        self.log = found.writer
        self.membership = Membership.decode(found.checkpoint.members if found.checkpoint else "")
        for record in found.memberships:
            self.membership = self.membership.after(Change.decode(record.payload))
        self._old = OldEntries(self.log, found.terms, self._start, self._on_read, self._snapshot)
        log = RaftLog(
            self._old,
            *found.terms[0],
            [entry_of(record) for record in found.entries],
            committed=found.committed,
            applied=found.committed,
            observer=observer,
        )
        members, vote = self.membership.configuration, _remembered(found)
        self.core = RaftCore(
            id, config, log, members, vote, chance, observer, losses=self.log.losses, doubts=self.log.doubts
        )
        self._queue = QueuedLog(self.log, self._start)
        self.stall = Stall()
        self.member = Member(self.core, self._queue, self)
        self._sender = Sender(vfs, path, self.member, self._start)
        self._receiver = Receiver(vfs, path, self.member, self._start)
        self._past = Past(vfs, path, uuid)
        self._source = BackfillSource(self._past, self.member, self._start)
        self._backfill = Backfill(self._past, self.member, self._start, self._is_near)
        self._loan = Loan(self.log, self._queue, self._past, self._backfill, self._source, self._start, self._say)
        self._comparison = Comparison(self.member, self._say)
        self.management = Management(self, clock)
        self._notices = CommitNotices(self.core)
        self._doubts = self.log.doubts
        self._heard: dict[int, int] = {}
        """The tick of each member's latest message."""
        self._rest_at = REST_TICKS

        self._feed: Feed | None = None
        self._told: tuple[object, ...] = ()
        self._life = chance(1 << 62)
        """Tells this voter's reads from those before a restart, whose answers may still arrive."""
        self._read: tuple[int, bytes] | None = None
        """The number and context of the engine's unanswered read."""
        self._read_asked = (NOBODY, 0)
        """The leader that was asked for it, and when."""

        self._grant: engine_messages.Lead | None = None
        self._grants = 0
        self._is_pausing = False
        self._drafts: list[Entry] = []
        self._change: Change | None = None
        self._successor = NOBODY
        self._leave_at = self._cramped_until = 0
        self._grace: tuple[int, int] | None = None
        """When the engine was first and last asked whether its transactions have ended."""

        self._files: type[engine_messages.Thaw | engine_messages.Freeze | engine_messages.Frozen] | None = None
        """The latest word about the engine's right to write checkpoints."""
        self._checkpoints = (0, found.base.index)
        """The positions of the two newest checkpoints. A member behind both is sent a checkpoint."""
        self._horizon = 0
        set_replaceable(vfs, path, self._is_replaceable)

    def close(self) -> None:
        """Close the log, once no job is running. Skipping this loses nothing."""
        self._sender.close()
        self._past.close()
        self.log.close()

    def _say(self, word: Word) -> None:
        self.words.append(word)

    def _start(self, job: Job) -> None:
        self.jobs.append(job)

    def _loss_number(self) -> int:
        return self._clock.now_ns() // 1_000_000

    # --- state

    @property
    def roster(self) -> Roster:
        """The committed roster."""
        return self.membership.roster

    @property
    def leads(self) -> bool:
        """Whether this member is Raft's leader. Its engine may not be ready yet."""
        return self.core.role is Role.LEADER

    @property
    def applied(self) -> int:
        """The last entry that the engine has confirmed."""
        return self._feed.confirmed if self._feed else 0

    @property
    def trouble(self) -> str:
        """Why this member cannot do a leader's work, or empty."""
        feed = self._feed
        if feed is None:
            return "Its engine is not running."
        if self._queue.is_full or feed.is_disk_low:
            return "Its disk is full."
        if self.stall.is_stalled:
            return "Its disk has stalled: a sync of the log does not return."
        if feed.is_silent:
            return "Its engine does not answer."
        return "It has no intact checkpoint to send." if self._sender.has_failed else ""

    @property
    def _is_replaceable(self) -> bool:
        members = self.membership.configuration
        return all(self.core.id not in voters or len(voters) > 2 for voters in (members.voters, members.outgoing))

    @property
    def is_changing(self) -> bool:
        """Whether a membership change or a transfer is under way on this leader."""
        core = self.core
        return bool(self._change or self._successor or core.transferee or core.pending_change > core.log.applied)

    @property
    def ticks_left(self) -> int:
        """Ticks until the next turn is due, unless something arrives."""
        core = self.core
        due = min(self._rest_at, self._notices.due or NEVER, core.clock + 1 if self._grace else NEVER)
        gathering = self._feed.gathers_for if self._feed else 0
        return min(core.ticks_left, self.management.ticks_left, due - core.clock, gathering or NEVER)

    # --- inputs

    def tick(self, count: int = 1) -> None:
        """Advance the clock. Time that this process overslept does not count as anybody else's silence."""
        if not count:
            return
        core = self.core
        late = count - self.ticks_left
        if late >= core.config.heartbeat_ticks and not core.config.lease_reads:  # a lease must expire in real time
            count = core.config.heartbeat_ticks
        reluctance, core.reluctance = core.reluctance, NEVER  # no campaign before this turn's messages are read
        core.tick(count)
        core.reluctance = reluctance
        self.management.tick(count)
        if core.clock >= self._rest_at:
            self._rest_at = core.clock + REST_TICKS
            self._rest()

    def receive(self, message: PeerMessage) -> None:
        """Take a message from another member."""
        if self.leads and not self._is_near(message.sender):
            self._backfill.greet(message.sender)
        self._heard[message.sender] = self.core.clock
        match message:
            case AppendEntries() | InstallSnapshot() if self._queue.is_full:
                pass  # the leader sends it again
            case Heartbeat():
                self._notice_loss(message)
                self.member.step(message)
            case InstallSnapshot():
                self._receiver.offer(message)
            case Ask() if not message.part.startswith(PAST):
                self._sender.serve(message)
            case Piece() if not message.part.startswith(PAST):
                self._receiver.take(message)
            case Ask() | AskPast():
                self._source.serve(message)
            case Piece() | PastEntries() | PastBeginning():
                if not self._queue.is_lent:
                    self._backfill.take(message)
            case Note():
                self.management.receive(message)
            case StateHash():
                self._comparison.receive(message)
            case _:
                self.member.step(message)

    def _notice_loss(self, heartbeat: Heartbeat) -> None:
        """Stop voting if the leader knows of entries that were here: the directory is an old copy."""
        core = self.core
        is_known = core.doubts and heartbeat.trusted != core.losses
        if heartbeat.commit_index > core.log.last_index and heartbeat.term >= core.term and not is_known:
            core.losses = max(core.losses + 1, heartbeat.trusted + 1, self._loss_number())
            core.doubts = self._doubts = True
            self._queue.queue(partial(self.log.doubt, core.losses))

    def hear(self, said: Iterable[Word]) -> None:
        """Take words from the engine."""
        for word in said:
            if isinstance(word, engine_messages.Hello):
                self.engine_gone()
                self._feed = Feed(self.core, self._say, word.session, word.applied)
                self._backfill.keeps_all, self._backfill.must_look = word.keeps_all, True
                self._loan.end(is_rewriting=word.is_rewriting)
                self._say(engine_messages.Welcome(word.session, self.core.log.applied))
            elif self._feed is not None:
                self._hear(word, self._feed)

    def _hear(self, word: Word, feed: Feed) -> None:
        match word:
            case engine_messages.Propose():
                if self._fits(word):
                    self._drafts += word.entries
            case engine_messages.Pong():
                feed.pong(word.is_disk_low)
            case engine_messages.Progress():
                feed.progress()
            case engine_messages.Cramped():
                self._cramped_until = self.core.clock + CRAMPED_TICKS
            case engine_messages.AskRead():
                self._read = word.number, b"%x %x %x" % (self._life, feed.session, word.number)
                self._read_asked = (NOBODY, 0)
            case engine_messages.Want():
                feed.wanted = max(feed.wanted, word.position)
            case engine_messages.Paused():
                self._propose()
                if self._grant is not None and self._grant.grant == word.grant:
                    self._revoke()
            case engine_messages.Loaded():
                feed.sent, feed.is_loading = word.applied, False
            case engine_messages.Checkpointed():
                if word.position > self._checkpoints[1]:
                    self._checkpoints = self._checkpoints[1], word.position
                self._horizon = max(self._horizon, word.horizon)
                self._backfill.must_look = True
                self._compact()
            case engine_messages.EndSegment():
                if self.core.log.snapshot is None:  # otherwise the log is about to be replaced
                    self._queue.queue(self.log.end_segment)
            case engine_messages.Frozen():
                self._files = engine_messages.Frozen
            case engine_messages.Borrow():
                self._loan.ask(word)
            case engine_messages.GiveBack():
                self._loan.end()
            case engine_messages.Describe():
                self.management.condition = word.condition
            case engine_messages.Manage():
                self.management.submit(word.id, word.command)
            case engine_messages.Compare():
                self._comparison.begin(self._chance(1 << 62))
            case engine_messages.Hashed():
                self._comparison.hashed(word)
            case _:
                raise RemoteProtocolError(f"An engine cannot say {type(word).__name__}.")

    def engine_gone(self) -> None:
        """End the engine's session. A leader hands over, unless another session begins."""
        self._feed = self._grant = self._grace = self._read = None
        self._drafts, self._told, self._leave_at = [], (), 0
        if self._files is not engine_messages.Frozen:
            self._files = None

    def done(self, job: Job) -> None:
        """Take a job that has run.

        Raises:
            StorageError: the disk has failed, and this voter must stop.
        """
        job.finish()

    # --- operators

    def change(self, change: Change) -> None:
        """Begin a membership change. It may still be dropped: watch ``is_changing`` and ``membership``.

        Raises:
            NotLeader: this member does not lead.
            MembershipRefused: the change is invalid or currently unsafe.
        """
        self._check_leads()
        if self._change is not None:
            raise Refusal.UNAPPLIED.error()
        self.member.check_change(change)
        self._change = change

    def transfer(self, to: int = NOBODY) -> None:
        """Hand over to a voter, by default the fittest, once the engine's proposals are in the log.

        Raises:
            NotLeader: this member does not lead.
        """
        self._check_leads()
        self._successor = to or self._fittest(or_reluctant=True)

    def _check_leads(self) -> None:
        if not self.leads:
            raise NotLeader("This member does not lead.", leader=self.core.leader)

    # --- a turn's work

    def work(self) -> None:
        """Carry out what the inputs of this turn call for."""
        core, member, feed = self.core, self.member, self._feed
        self._propose()
        is_needed = self._queue.is_lent or self._source.is_feeding(core.leader)
        self._receiver.work(self._files is engine_messages.Frozen and not is_needed)
        self._loan.work(may_begin=not self._receiver.is_active)
        core.reluctance = self._reluctance()
        core.tick(0)
        if self._read is not None:
            self._ask_read(self._read[1])
        member.synced()
        self._steer()
        if self._doubts and not core.doubts:
            self._doubts = False
            self._queue.queue(self.log.trust)
        if feed is not None:
            feed.is_fetching = self._backfill.is_fetching
            self._tell(feed)
            if not (feed.is_disk_low or self._queue.is_lent):
                self._backfill.work()
        queue = self._queue
        queue.work()
        is_writing = queue.durable < queue.appended and not queue.is_full
        self.stall.observe(core.clock, queue.durable, is_writing, core.log.committed > core.log.durable)
        self._notices.sift(
            member.outbox, self.outbox, may_delay=self._grant is not None and self._grant.index < core.log.last_index
        )
        member.outbox.clear()
        member.answers.clear()

    def _tell(self, feed: Feed) -> None:
        """Tell the engine what has changed."""
        core = self.core
        status = (core.term, core.role.value, core.leader, self.membership, self.trouble)
        if status != self._told:
            self._told = status
            self._say(engine_messages.Status(*status, core.log.applied))
        if self.management.has_news:
            self._say(engine_messages.Managed(*self.management.news()))
        for read in self.member.answers:
            if self._read is not None and read.context == self._read[1]:
                self._say(engine_messages.ReadAt(self._read[0], read.index))
                self._read, feed.wanted = None, max(feed.wanted, read.index)
        feed.work()
        if self._receiver.is_active:
            if self._files in (None, engine_messages.Thaw):
                self._files = engine_messages.Freeze
                self._say(engine_messages.Freeze())
        elif self._files in (None, engine_messages.Frozen) and 0 < core.log.base_index <= feed.sent <= core.log.applied:
            self._files = engine_messages.Thaw
            self._say(engine_messages.Thaw())
        if self._grant is None and self._may_grant(feed):
            self._grants += 1
            self._grant, self._is_pausing = engine_messages.Lead(self._grants, core.term, feed.sent), False
            self._say(self._grant)

    def _ask_read(self, context: bytes) -> None:
        core, (asked, at) = self.core, self._read_asked
        if core.leader != NOBODY and (core.leader != asked or core.clock - at >= core.config.election_ticks):
            self._read_asked = core.leader, core.clock
            core.read(context)

    # --- the grant

    def _may_grant(self, feed: Feed) -> bool:
        """Return whether the whole log, which ends in this leader's term, is committed and sent to the engine."""
        core = self.core
        return (
            self.leads
            and feed.sent == core.log.applied == core.log.last_index
            and not (self.is_changing or core.configuration.auto_leave or feed.is_silent or self._queue.is_full)
        )

    @property
    def _is_grant_unheard(self) -> bool:
        """Whether the engine has not got to its grant, because it is applying a long entry of an earlier leader."""
        grant, feed = self._grant, self._feed
        if grant is None or feed is None:
            return False
        return feed.is_applying and feed.confirmed < grant.index == self.core.log.last_index

    def _fits(self, word: engine_messages.Propose) -> bool:
        """Return whether a proposal was made under the current grant, for the next index."""
        following = self.core.log.last_index + len(self._drafts) + 1
        return self._grant is not None and (word.grant, word.entries[0].index) == (self._grant.grant, following)

    def _propose(self) -> None:
        """Append this turn's proposals together, or end a grant that has lost its term."""
        drafts, self._drafts = self._drafts, []
        if self._grant is None or self._feed is None:
            return
        if not self.leads or self._grant.term != self.core.term:
            self._revoke()
        elif drafts:
            try:
                self._feed.proposed(self.core.log.last_index + 1, self.core.propose(drafts))
            except ConsensusError:
                self._revoke()

    def _pause(self) -> None:
        if self._grant is not None and not self._is_pausing:
            self._is_pausing = True
            self._say(engine_messages.Pause(self._grant.grant))

    def _revoke(self) -> None:
        self._pause()
        self._grant = self._grace = None

    def _gives_grace(self) -> bool:
        """Ask the engine each tick to pause if it has no transaction open. Return whether a handover can still wait."""
        now = self.core.clock
        since, asked = self._grace or (now, -1)
        if self._grant is None or self.trouble or not self._cramped_until <= now < since + GRACE_TICKS:
            return False
        if asked < now:
            self._grace = since, now
            self._say(engine_messages.Pause(self._grant.grant, can_wait=True))
        return True

    def _steer(self) -> None:
        """Get the grant back if the leader needs the log for itself, and then use it."""
        core, requests = self.core, self._comparison.requests
        if not self.leads:
            self._revoke()
            self._change, self._successor = None, NOBODY
            requests.clear()
            return
        # If the other disks are as slow, a successor would do no better.
        shares_stall = self.stall.is_stalled and not (
            self.stall.is_left_behind or self.is_leaving or self._feed is None
        )
        should_leave = core.reluctance and not shares_stall
        if should_leave and core.clock >= self._leave_at and not (self._successor or core.transferee):
            self._successor = self._fittest(or_reluctant=self._feed is None)
        if shares_stall and self._is_replaceable and core.log.durable == core.log.last_index:
            requests.append(b"")  # without an entry in flight, nothing would show how the other disks do
        if not (self._change or self._successor or requests or self._queue.is_full):
            return
        if self._successor and not self._is_grant_unheard and self._gives_grace():
            return
        self._pause()
        # The engine may be waiting for the stalled disk, too.
        if self.stall.is_stalled or self._is_grant_unheard or (self._feed is not None and self._feed.is_silent):
            self._revoke()
        if self._grant is not None:
            return
        with suppress(ConsensusError):  # whoever asked sees that nothing happened
            if requests:
                core.propose([Entry(0, 0, EntryKind.EMPTY, request) for request in requests])
            if self._change is not None:
                self.member.change(self._change)
        if self._successor:
            core.transfer(self._successor)
            self._leave_at = core.clock + core.config.election_ticks + REST_TICKS
        self._change, self._successor = None, NOBODY
        requests.clear()
        self.member.work()

    # --- who should lead

    def _reluctance(self) -> int:
        """Return the ticks to add to the election timeout. They are finite, since all members may be behind."""
        if self._queue.is_full:
            return NEVER
        listing = self.roster.members.get(self.core.id)
        is_behind = self._feed is None or (self._grant is None and self._feed.is_behind) or self._is_grant_unheard
        is_unfit = is_behind or self.is_leaving or self.trouble or (listing is not None and listing.drained)
        is_cramped = self.core.clock < self._cramped_until
        return RELUCTANCE * self.core.config.election_ticks if is_unfit or is_cramped else 0

    def _is_near(self, member: int) -> bool:
        return self.core.clock - self._heard.get(member, -NEVER) <= self.core.config.election_ticks

    def _fittest(self, or_reluctant: bool) -> int:
        """Return the voter that could take over soonest, or NOBODY."""
        able = [
            (not progress.is_reluctant, progress.match_index, member)
            for member, progress in self.core.followers
            if member in self.core.configuration.voters and progress.is_ready and self._is_near(member)
        ]
        is_willing, _, member = max(able, default=(False, 0, NOBODY))
        return member if is_willing or or_reluctant else NOBODY

    # --- housekeeping

    def _rest(self) -> None:
        if self._feed is not None:
            self._feed.ping()
        self._queue.rest(must_probe=self.leads and self._feed is not None and self._feed.is_behind)
        self._comparison.rest()
        held = self._sender.position or NEVER
        matches = [p.match_index for m, p in self.core.followers if self._is_near(m)]
        self._sender.rest(is_needed=any(held <= match < self._checkpoints[0] for match in matches))
        self._compact()

    def _compact(self) -> None:
        """Give up the entries before the older checkpoint, unless a member is catching up from them."""
        log = self.core.log
        log.compact(min(self._checkpoints[0], self._sender.position or NEVER, log.applied))
        if log.snapshot is None:
            self._old.dropped = log.base_index
            self._queue.forget(min(self._horizon, log.base_index))

    def _on_read(self) -> None:
        self.core.entries_read()
        self._propose()  # a grant that has ended must be withdrawn before another leader's entries are sent
        if self._feed is not None:
            self._feed.work()

    def _snapshot(self) -> Snapshot | None:
        return self._sender.snapshot()

    # --- as the state machine

    def apply(self, entries: Sequence[Entry], configuration: Configuration) -> None:
        """Take note of committed entries. The feed passes them on at the engine's pace."""
        self._old.add(entries)
        for entry in entries:
            if entry.kind is EntryKind.MEMBERSHIP:
                self._set_membership(Membership(configuration, self.roster.after(Change.decode(entry.payload))))
            elif entry.kind is EntryKind.EMPTY:
                self._comparison.logged(entry.payload)

    def restore(self, snapshot: Snapshot) -> None:
        """Queue the installation of a checkpoint whose files have arrived."""
        manifest = manifest_of(snapshot)
        self._set_membership(Membership.decode(manifest.members))
        self._backfill.must_look = True
        self._old.dropped = snapshot.index
        self._queue.restart(snapshot.index, partial(adopt, self._vfs, self._path, manifest, self.log))

    def _set_membership(self, membership: Membership) -> None:
        was_replaceable, self.membership = self._is_replaceable, membership
        if self._is_replaceable != was_replaceable:
            self._queue.queue(partial(set_replaceable, self._vfs, self._path, self._is_replaceable))


def _remembered(found: Recovered) -> HardState:
    """Recover the term and vote from their copies in the log and the superblock, either of which may be damaged."""
    copies = [decode_hard_state(copy, found.committed) for copy in found.hard_states]
    newest = max(copies, key=lambda state: (state.term, state.voted_for), default=HardState())
    if copies and found.writer.group().hard_state != encode_hard_state(newest):
        found.writer.append(encode_hard_state(newest), HARD_STATE)
        found.writer.sync()
    return newest
