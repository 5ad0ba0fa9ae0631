"""A simulated machine: its clock, its sockets, and the process that runs a member while it is up."""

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
"""How far the fastest clock may be from the slowest, as a part of the right pace."""
SLOWEST_SYNC: Final = 500 * MILLISECOND

Written: TypeAlias = Callable[[int], None]
"""Hears the index where a write stands."""
Seen: TypeAlias = Callable[[list[int]], None]
"""Hears what was read."""


class Node:
    """One machine. It is the clock of what runs on it."""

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
        """Its clock's tick: longer or shorter where the clock is wrong."""
        self.sync_us = SYNC
        self._troubles: list[Fault] = []
        self.fails_to_sync = False
        """The next sync fails."""
        self.ambush: tuple[Event, Callable[[], None]] | None = None
        """What happens to it soon after an event."""
        self.is_up = self.is_paused = False
        self.format = FORMAT
        """The newest format of messages that its program knows."""
        self.life = 0
        """How often it was started."""
        self.events = 0
        """Messages, timers and disk completions that did something."""
        self._seed = seed
        self._network = network
        self._backlog: list[PeerMessage] = []
        """What waits in its sockets while it is paused."""
        self._ticked_at = 0
        self._timer_at = NEVER
        self._is_syncing = False
        self.remembered = 0
        """Up to where it knows after a restart what is committed, at least."""
        self._applied = self._applied_before = 0
        """How much was applied when the newest sync began, and the one before: what was written between knows that."""
        self._chances = 0
        self._waiting: list[tuple[int, int, Written]] = []
        """Index, term and who waits for it, by index."""
        self._reading: dict[bytes, tuple[int, int, Seen]] = {}
        """By context: the key, what was committed when it was asked for, and who waits."""

    def observer(self, event: Event, *facts: object) -> None:
        """Hears what its member does."""
        self._observer(event, *facts)
        if self.ambush is not None and self.ambush[0] is event:
            (_, strike), self.ambush = self.ambush, None
            # At once: before anybody hears of it.
            self.schedule.after(self.chance(3 * SYNC) if self.chance(3) else 0, lambda _: strike())

    def chance(self, limit: int) -> int:
        """A number below ``limit``."""
        self._chances += 1
        return int(chance(self._seed, self.id, self._chances) * limit)

    # --- as a Clock

    def now_ns(self) -> int:
        """See ``Clock``."""
        return self.schedule.now * 1_000

    def monotonic_ns(self) -> int:
        """See ``Clock``."""
        return self.schedule.now * 1_000

    def sleep(self, ns: int) -> None:
        """See ``Clock``."""
        raise AssertionError("a member never sleeps")

    # --- life

    def start(self) -> None:
        """Run a member on what the disk has."""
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
        """The machine stops; ``luck`` decides what survives of what was not synced."""
        self.is_up = False
        self._backlog.clear()
        self._waiting.clear()
        self._reading.clear()
        self.host.crash(luck)

    def pause(self) -> None:
        """The process gets no processor."""
        self.is_paused = True

    def resume(self) -> None:
        """It goes on, and finds what has arrived meanwhile."""
        if not self.is_up or not self.is_paused:
            return
        self.is_paused = False
        backlog, self._backlog = self._backlog, []
        for message in backlog:
            self.receive(message)
        self._pass_time()
        self._after()

    def heal(self) -> None:
        """Nothing is wrong with it any more."""
        self._troubles.clear()
        self.tick_us, self.sync_us, self.fails_to_sync = TICK, SYNC, False
        self.resume()

    def trouble(self, fault: Fault) -> None:
        """Its clock or its disk is not as it should be."""
        self._troubles.append(fault)
        self._set_pace()

    def mend(self, fault: Fault) -> None:
        """That is over, if it is not already."""
        if fault in self._troubles:
            self._troubles.remove(fault)
            self._set_pace()

    def _set_pace(self) -> None:
        """The newest fault of a kind counts: two wrong clocks are not a worse one."""
        drift = slowness = 0.0
        for fault in self._troubles:
            if fault.kind == "drift":
                drift = fault.level - 0.5
            else:
                slowness = fault.level
        self.tick_us = TICK + int(drift * DRIFT * TICK)
        self.sync_us = SYNC + int(slowness * SLOWEST_SYNC)

    # --- what happens to it

    def receive(self, message: PeerMessage) -> None:
        """The network has brought something."""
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
            return  # it was set anew since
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
            # What was to be written may be there or not, and no later sync would tell: the process must stop.
            self.fails_to_sync = False
            self.stop(self.chance(100) / 100)
            return
        self.host.sync()
        self.member.synced()
        self._after()

    def _after(self) -> None:
        """Send, sync, answer, set the timer, and hold everything against the rules."""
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
        """Do what is due now and then."""
        if self.is_up and not self.is_paused:
            self.host.rest()

    # --- operators

    def ask(self, what: Callable[[RaftCore], object]) -> None:
        """Ask its member for something, which it may refuse."""
        if not self.is_up or self.is_paused:
            return
        self._pass_time()
        with suppress(ConsensusError):
            what(self.member.core)
        self.member.work()
        self._after()

    def change(self, change: Change) -> None:
        """Change the members of the group.

        Raises:
            ConsensusError: not here, or not now.
        """
        self._pass_time()
        try:
            self.member.change(change)
        finally:
            self._after()

    # --- clients

    def write(self, command: Command, done: Written) -> None:
        """Append a value; ``done`` hears where it stands, or never anything.

        Raises:
            ConsensusError: not here, or not now.
        """
        self._pass_time()
        try:
            index, term = self.host.write(command), self.member.core.term
            # Who waits for what an earlier term did not commit waits for nothing. An answer may be an old one.
            self._waiting = [item for item in self._waiting if item[1] == term]
            insort(self._waiting, (index, term, done), key=itemgetter(0))
        finally:
            self._after()

    def _answer_writes(self) -> None:
        """Whoever waited for an entry that is applied has it, if it is still the one that stood there."""
        core = self.member.core
        waiting, applied = self._waiting, core.log.applied
        self._waiting = [item for item in waiting if item[0] > applied]
        if core.leader == self.id:
            for index, term, done in waiting:
                if index <= applied and term == core.term:
                    done(index)

    def read(self, key: int, done: Seen) -> None:
        """``done`` hears the list of a key with all that was acknowledged before now, or never anything."""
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
