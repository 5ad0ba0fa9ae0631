"""A simulated machine, which drives one Raft member with timers, messages and disk completions."""

from __future__ import annotations

from bisect import insort
from collections.abc import Callable
from contextlib import suppress
from operator import itemgetter
from typing import TYPE_CHECKING, Final, TypeAlias

from memoradb.consensus.codec import PeerMessage
from memoradb.consensus.raft.config import Config
from memoradb.consensus.raft.core import NEVER, RaftCore
from memoradb.consensus.raft.events import Event, Observer
from memoradb.consensus.raft.membership import Change
from memoradb.consensus.raft.messages import FORMAT
from memoradb.core.errors import ConsensusError

from .faults import Fault
from .host import Command, Host
from .schedule import MILLISECOND, Schedule, chance

if TYPE_CHECKING:
    from .invariants import Invariants
    from .network import Network

TICK: Final = 10 * MILLISECOND
SYNC: Final = 2 * MILLISECOND
DRIFT: Final = 0.4
"""The spread between the fastest and the slowest clock, as a fraction of the nominal rate."""
SLOWEST_SYNC: Final = 500 * MILLISECOND

Written: TypeAlias = Callable[[int], None]
"""A callback that receives the log index of a completed write."""
Seen: TypeAlias = Callable[[list[int]], None]
"""A callback that receives the result of a read."""


class Node:
    """One simulated machine. It also implements ``Clock`` for the code that runs on it."""

    def __init__(
        self,
        id: int,
        seed: int,
        config: Config,
        host: Host,
        schedule: Schedule,
        network: Network,
        watch: Invariants,
        observer: Observer,
    ) -> None:
        self.id = id
        self.config = config
        self.host = host
        self.schedule = schedule
        self.watch = watch
        self._observer = observer
        self.tick_us = TICK
        """The length of a tick in microseconds, including clock drift."""
        self.sync_us = SYNC
        self._troubles: list[Fault] = []
        self.fails_to_sync = False
        """Whether the next sync will fail."""
        self.ambush: tuple[Event, Callable[[], None]] | None = None
        """A Raft event, and a fault to inject shortly after its next occurrence."""
        self.is_up = self.is_paused = False
        self.format = FORMAT
        """The newest message format that this node's software supports."""
        self.life = 0
        """The number of times this node was started."""
        self.events = 0
        """The number of messages, timers and disk completions that caused work."""
        self._seed = seed
        self._network = network
        self._backlog: list[PeerMessage] = []
        """The messages that arrived while the node was paused."""
        self._ticked_at = 0
        self._timer_at = NEVER
        self._is_syncing = False
        self.remembered = 0
        """A lower bound on the commit index after a restart."""
        self._applied = self._applied_before = 0
        """The applied index at the start of the last two syncs. Writes between them record the earlier one."""
        self._chances = 0
        self._waiting: list[tuple[int, int, Written]] = []
        """Pending writes as (index, term, callback), sorted by index."""
        self._reading: dict[bytes, tuple[int, int, Seen]] = {}
        """Pending reads by context, as (key, highest committed index at request time, callback)."""

    def observer(self, event: Event, *facts: object) -> None:
        """Forward a Raft event to the cluster's observer, and trigger a matching ``ambush``."""
        self._observer(event, *facts)
        if self.ambush is not None and self.ambush[0] is event:
            (_, strike), self.ambush = self.ambush, None
            # A delay of 0 injects the fault before any other node learns of the event.
            self.schedule.after(self.chance(3 * SYNC) if self.chance(3) else 0, lambda _: strike())

    def chance(self, limit: int) -> int:
        """Return a deterministic pseudo-random integer in ``range(limit)``."""
        self._chances += 1
        return int(chance(self._seed, self.id, self._chances) * limit)

    # --- as a Clock

    def now_ns(self) -> int:
        return self.schedule.now * 1_000

    def monotonic_ns(self) -> int:
        return self.schedule.now * 1_000

    def sleep(self, ns: int) -> None:
        raise AssertionError("a member never sleeps")

    # --- lifecycle

    def start(self) -> None:
        """Start the member from the state on disk."""
        self.life += 1
        self.is_up, self.is_paused = True, False
        self._ticked_at = self.schedule.now
        self._timer_at = NEVER
        self._is_syncing = False
        self.host.start(self)
        self.member = self.host.member
        self.remembered = self._applied = self._applied_before = self.member.core.log.applied
        self.watch.started(self)
        self.member.work()
        self._after()

    def stop(self, luck: float = 0.0) -> None:
        """Crash the machine. ``luck`` controls how much unsynced data survives."""
        self.is_up = False
        self._backlog.clear()
        self._waiting.clear()
        self._reading.clear()
        self.host.crash(luck)

    def pause(self) -> None:
        """Suspend the process."""
        self.is_paused = True

    def resume(self) -> None:
        """Resume the process and deliver the queued messages."""
        if not self.is_up or not self.is_paused:
            return
        self.is_paused = False
        backlog, self._backlog = self._backlog, []
        for message in backlog:
            self.receive(message)
        self._pass_time()
        self._after()

    def heal(self) -> None:
        """Clear all clock and disk faults, and resume the process."""
        self._troubles.clear()
        self.tick_us, self.sync_us, self.fails_to_sync = TICK, SYNC, False
        self.resume()

    def trouble(self, fault: Fault) -> None:
        """Apply a clock-drift or slow-disk fault."""
        self._troubles.append(fault)
        self._set_pace()

    def mend(self, fault: Fault) -> None:
        """End a clock-drift or slow-disk fault if it is still active."""
        if fault in self._troubles:
            self._troubles.remove(fault)
            self._set_pace()

    def _set_pace(self) -> None:
        """Recompute tick and sync times. Faults do not add up: the latest of each kind wins."""
        drift = slowness = 0.0
        for fault in self._troubles:
            if fault.kind == "drift":
                drift = fault.level - 0.5
            else:
                slowness = fault.level
        self.tick_us = TICK + int(drift * DRIFT * TICK)
        self.sync_us = SYNC + int(slowness * SLOWEST_SYNC)

    # --- event handling

    def receive(self, message: PeerMessage) -> None:
        """Deliver a message to the member. It is queued if the node is paused, and dropped if it is down."""
        if not self.is_up:
            return
        if self.is_paused:
            self._backlog.append(message)
            return
        self.events += 1
        self._pass_time()
        self.member.receive(message)
        self._after()

    def _pass_time(self) -> None:
        ticks = (self.schedule.now - self._ticked_at) // self.tick_us
        if ticks:
            self._ticked_at += ticks * self.tick_us
            self.member.core.tick(ticks)

    def _on_timer(self, _: None) -> None:
        if self.schedule.now != self._timer_at or not self.is_up:
            return  # the timer was rescheduled, or the node is down
        self._timer_at = NEVER
        if self.is_paused:
            return
        self._pass_time()
        if self.member.core.is_ready:
            self.events += 1
            self.member.work()
        self._after()

    def _on_synced(self, life: int) -> None:
        if life != self.life or not self.is_up:
            return
        if self.is_paused:
            self.schedule.after(self.sync_us, self._on_synced, life)
            return
        self.events += 1
        self._is_syncing = False
        self.remembered = self._applied_before
        if self.fails_to_sync:
            # After a failed sync the disk's content is unknown and retrying proves nothing, so the process must stop.
            self.fails_to_sync = False
            self.stop(self.chance(100) / 100)
            return
        self.host.sync()
        self.member.synced()
        self._after()

    def _after(self) -> None:
        """Finish an event: send messages, start a sync, check invariants, reply to clients and set the timer."""
        member = self.member
        outbox = member.outbox
        if outbox:
            member.outbox = []
            for message in outbox:
                self.watch.sent(message)
                self._network.send(message)
        if member.needs_sync and not self._is_syncing:
            self._is_syncing = True
            self._applied_before, self._applied = self._applied, member.core.log.applied
            self.schedule.after(self.sync_us, self._on_synced, self.life)
        core = member.core
        self.watch.look(self)
        if self._waiting and self._waiting[0][0] <= core.log.applied:
            self._answer_writes()
        if member.answers:
            self._answer_reads()
        due = self._ticked_at + core.ticks_left * self.tick_us
        if due < self._timer_at:
            self._timer_at = due
            self.schedule.after(due - self.schedule.now, self._on_timer)

    def rest(self) -> None:
        """Run the host's periodic maintenance if the process is running."""
        if self.is_up and not self.is_paused:
            self.host.rest()

    # --- operators

    def ask(self, what: Callable[[RaftCore], object]) -> None:
        """Run an administrative action on the Raft core, ignoring a refusal."""
        if not self.is_up or self.is_paused:
            return
        self._pass_time()
        with suppress(ConsensusError):
            what(self.member.core)
        self.member.work()
        self._after()

    def change(self, change: Change) -> None:
        """Propose a membership change.

        Raises:
            ConsensusError: this node is not the leader, or cannot accept the change now.
        """
        self._pass_time()
        try:
            self.member.change(change)
        finally:
            self._after()

    # --- clients

    def write(self, command: Command, done: Written) -> None:
        """Propose a write. ``done`` receives its log index on success, and is otherwise never called.

        Raises:
            ConsensusError: this node is not the leader, or cannot accept the proposal now.
        """
        self._pass_time()
        try:
            index, term = self.host.write(command), self.member.core.term
            # Waiters of earlier terms never get a reply. A retry may return an old index, hence the sorted insert.
            self._waiting = [item for item in self._waiting if item[1] == term]
            insort(self._waiting, (index, term, done), key=itemgetter(0))
        finally:
            self._after()

    def _answer_writes(self) -> None:
        """Acknowledge applied writes, provided that this node still leads the term in which it proposed them."""
        core = self.member.core
        waiting, applied = self._waiting, core.log.applied
        self._waiting = [item for item in waiting if item[0] > applied]
        if core.leader == self.id:
            for index, term, done in waiting:
                if index <= applied and term == core.term:
                    done(index)

    def read(self, key: int, done: Seen) -> None:
        """Start a linearizable read. ``done`` receives the key's list on success, and is otherwise never called."""
        self._pass_time()
        context = (self._chances << 8 | self.id).to_bytes(8, "little")
        self._chances += 1
        self._reading[context] = (key, self.watch.newest, done)
        self.member.read(context)
        self._after()

    def _answer_reads(self) -> None:
        answers, self.member.answers = self.member.answers, []
        for read in answers:
            wanted = self._reading.pop(read.context, None)
            if wanted is not None:
                key, newest, done = wanted
                self.watch.read(self, read.index, newest)
                done(self.host.read(key))
