"""A simulated machine, which drives one Raft member with timers, messages and disk completions."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from typing import TYPE_CHECKING, Final, TypeVarTuple

from memoradb.consensus.codec import PeerMessage
from memoradb.consensus.raft.config import Config
from memoradb.consensus.raft.core import NEVER, RaftCore
from memoradb.consensus.raft.events import Event, Observer
from memoradb.consensus.raft.messages import FORMAT
from memoradb.core.errors import ConsensusError

from .faults import Fault
from .host import Command, Host, Seen, Written
from .schedule import MILLISECOND, SECOND, Schedule, chance

if TYPE_CHECKING:
    from .invariants import Invariants
    from .network import Network

TICK: Final = 10 * MILLISECOND
SYNC: Final = 2 * MILLISECOND
DRIFT: Final = 0.4
"""The spread between the fastest and the slowest clock, as a fraction of the nominal rate."""
SLOWEST_SYNC: Final = 500 * MILLISECOND
SKEW: Final = 3_600 * SECOND
"""The nodes' wall clocks differ by multiples of this."""

_Arguments = TypeVarTuple("_Arguments")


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
        self.clock_error_us = 0
        """How far a fault has set the wall clock ahead."""
        self._troubles: list[Fault] = []
        self.fails_to_sync = False
        """Whether the next sync will fail."""
        self.ambush: tuple[Event, Callable[[], None]] | None = None
        """A Raft event, and a fault to inject shortly after its next occurrence."""
        self.is_up = False
        """Whether the Raft member's process runs."""
        self.is_paused = False
        self.format = FORMAT
        """The newest format that this node's software supports."""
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
        self._chances = 0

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
        return (self.schedule.now + self.id % 3 * SKEW + self.clock_error_us) * 1_000

    def monotonic_ns(self) -> int:
        return self.schedule.now * 1_000

    def sleep(self, ns: int) -> None:
        raise AssertionError("a member never sleeps")

    # --- lifecycle

    def start(self) -> None:
        """Start the member from the state on disk."""
        if not self.host.start(self):
            return
        self.life += 1
        self.is_up, self.is_paused = True, False
        self._ticked_at = self.schedule.now
        self._timer_at = NEVER
        self._backlog.clear()
        self.member = self.host.member
        self.watch.started(self)
        self._after()

    def stop(self, luck: float = 0.0) -> None:
        """Crash the machine. ``luck`` controls how much unsynced data survives."""
        self.is_up = False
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
        self.clock_error_us = 0
        self.host.heal()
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
        self.turn(self.host.receive, message)

    def turn(self, action: Callable[[*_Arguments], object], *arguments: *_Arguments) -> None:
        """Give the running host an input, and carry out what follows from it."""
        self._pass_time()
        try:
            action(*arguments)
        finally:
            if self.is_up:
                self._after()

    def later(self, delay: int, action: Callable[[], None]) -> None:
        """Schedule a turn, such as a disk completion. A pause postpones it, and a restart cancels it."""

        def run(life: int) -> None:
            if life != self.life or not self.is_up:
                return
            if self.is_paused:
                self.later(self.sync_us, action)
            else:
                self.events += 1
                self.turn(action)

        self.schedule.after(delay, run, self.life)

    def _pass_time(self) -> None:
        ticks = (self.schedule.now - self._ticked_at) // self.tick_us
        if ticks:
            self._ticked_at += ticks * self.tick_us
            self.host.tick(ticks)

    def _on_timer(self, _: None) -> None:
        if self.schedule.now != self._timer_at or not self.is_up:
            return  # the timer was rescheduled, or the node is down
        self._timer_at = NEVER
        if self.is_paused:
            return
        self._pass_time()
        self.events += self.member.core.is_ready
        self._after()

    def _after(self) -> None:
        """Finish a turn: send messages, check invariants, reply to clients and set the timer."""
        host = self.host
        for message in host.work():
            self.watch.sent(message)
            self._network.send(message)
        self.watch.look(self)
        host.reply()
        due = self._ticked_at + host.ticks_left * self.tick_us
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
        if self.is_up and not self.is_paused:
            with suppress(ConsensusError):
                self.turn(what, self.member.core)

    def transfer(self, to: int) -> None:
        """Ask for a transfer of leadership, ignoring a refusal."""
        self.ask(lambda _: self.host.transfer(to))

    # --- clients

    def write(self, command: Command, done: Written) -> None:
        """Send a write to the running host; see ``Host.write``."""
        self.turn(self.host.write, command, done)

    def read(self, key: int, done: Seen) -> None:
        """Send a read to the running host; see ``Host.read``."""
        self.turn(self.host.read, key, done)
