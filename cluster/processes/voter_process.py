"""The voter's process: one loop for peers, engine and timers, and threads for everything that touches the disk."""

from __future__ import annotations

import gc
import logging
import os
import random
import signal
import socket
import sys
from contextlib import ExitStack, closing, suppress
from functools import partial
from typing import Any, Final

import msgspec
from msgspec.structs import replace

from memoradb.consensus.codec import PeerMessage
from memoradb.consensus.raft.config import Config
from memoradb.core.clock import SystemClock, monotonic
from memoradb.core.errors import MemoraDBError
from memoradb.server.peers.addresses import Purpose
from memoradb.server.peers.tls import Credentials
from memoradb.storage.disk.vfs import RealVfs

from ..engine_messages import Word
from ..jobs import Job, Lane
from ..peers.frames import CONTROL, MESSAGE
from ..peers.loop import Loop, Worker
from ..peers.network import Network
from ..peers.stream import Stream
from ..voter import Voter
from .control import HANDOVER_SECONDS, Control, Failed, Launch, Logged, Vitals, encode, link_inbox
from .locks import lock_log
from .pace import HEARTBEAT_SECONDS, TICK_SECONDS, Pace

STAGGER_TICKS: Final = 4
"""Ticks between the campaigns of successive members after the leader hung up, so that they do not split the vote."""


class EngineLink(Stream):
    """The voter's end of the link."""

    def __init__(self, loop: Loop, connection: socket.socket) -> None:
        super().__init__(loop, connection, link_inbox())
        self.words: list[Word] = []
        self.is_leaving = False

    def on_message(self, kind: int, message: Any) -> None:
        if kind == MESSAGE:
            self.words.append(message)
        else:
            self.is_leaving = True

    def tell(self, control: Control) -> None:
        """Send a control message ahead of any backlog."""
        self.outbox.put(CONTROL, encode(control), True)
        self.flush()


class _LogToEngine(logging.Handler):
    """Leaves logging to the engine, since a write to a full pipe would stop the loop."""

    def __init__(self, link: EngineLink) -> None:
        super().__init__()
        self._link = link

    def emit(self, record: logging.LogRecord) -> None:
        self._link.loop.post(partial(self._link.tell, Logged(record.levelno, record.getMessage())))


class VoterProcess:
    """Drives a ``Voter``, and owns its ``Network``."""

    def __init__(self, launch: Launch, link: EngineLink, handoff: socket.socket, stack: ExitStack) -> None:
        """Recover the log and open the port; ``stack`` closes them."""
        self._loop, self._link, self._handoff = link.loop, link, handoff
        stack.callback(lock_log(launch.path).release)
        credentials = Credentials(launch.path, launch.cluster, launch.number)
        voter = Voter(RealVfs(), launch.path, launch.number, launch.uuid, Config(), SystemClock(), random.randrange)
        self._voter = stack.enter_context(closing(voter))
        self._workers = {lane: stack.enter_context(closing(Worker(link.loop, lane.name))) for lane in Lane}
        self._network = stack.enter_context(closing(Network(link.loop, self, credentials, launch.listen, launch.hello)))
        self._pace = Pace()
        self._ticks = 0
        self._report_at = 0.0
        self._membership = None

    def run(self) -> None:
        """Serve until the engine is gone, then hand leadership over."""
        while not self._link.is_closed:
            self._turn()
        self._network.stop_listening()
        self._voter.engine_gone()
        core, deadline = self._voter.core, self._loop.now + HANDOVER_SECONDS
        if self._voter.leads and len(core.configuration.voters) > 1:
            while core.leader in (0, core.id) and self._loop.now < deadline:  # the successor may need this vote
                self._turn()

    def _turn(self) -> None:
        voter, loop, link, network = self._voter, self._loop, self._link, self._network
        if link.words:
            words, link.words = link.words, []
            voter.hear(words)
        voter.is_leaving = link.is_leaving
        voter.work()
        if voter.words:
            for word in voter.words:
                link.outbox.put(MESSAGE, encode(link.outbox.detach(word)))
            voter.words.clear()
            link.flush()
        if voter.outbox:
            network.send(voter.outbox)
            voter.outbox.clear()
        if voter.jobs:
            for job in voter.jobs:
                self._workers[job.lane].submit(partial(_timed, job), partial(self._done, job))
            voter.jobs.clear()
        if voter.membership is not self._membership:
            self._membership = voter.membership
            network.configure(voter.roster, voter.core.progress)
        if loop.now >= self._report_at:  # not worth a wake-up of its own
            self._report()
        if loop.now >= network.due:
            network.tend()
        ready = loop.wait(min(network.due, (self._ticks + voter.ticks_left) * TICK_SECONDS))
        self._pace.lateness = max(self._pace.lateness, loop.late)
        if ticks := int(loop.now / TICK_SECONDS) - self._ticks:
            self._ticks += ticks
            voter.tick(ticks)
        loop.dispatch(ready)

    def _done(self, job: Job, seconds: float) -> None:
        if job.lane is Lane.LOG:
            self._pace.syncs.append(seconds)
        self._voter.done(job)

    def _report(self) -> None:
        """Adapt the election timeout to this member and those that it waits for, and send the vitals."""
        core, pace, network = self._voter.core, self._pace, self._network
        self._report_at = self._loop.now // 1 + 1
        awaited = core.configuration.voters if core.leader in (0, core.id) else (core.leader,)
        pace.advance(network.timings(), awaited, core.log.last_index if self._voter.leads else 0)
        network.announce(pace.timing)
        self._set_timers(pace.heartbeat)
        vitals = Vitals(
            pid=os.getpid(),
            source=network.source,
            late_ms=pace.late * 1e3,
            sync_ms=pace.sync_p99 * 1e3,
            election_ms=pace.timing.patience * 1e3,
            peers=network.states(),
            refusal=network.refusal,
        )
        self._link.tell(vitals)

    def _set_timers(self, heartbeat: float) -> None:
        core, ticks = self._voter.core, round(self._pace.timing.patience / TICK_SECONDS)
        if ticks != core.config.election_ticks and core.leader:  # an election that is under way keeps its schedule
            core.election_timeout = ticks + random.randrange(ticks)
        core.config = replace(core.config, election_ticks=ticks, heartbeat_ticks=round(heartbeat / TICK_SECONDS))

    # --- as the network's owner

    def receive(self, message: PeerMessage) -> None:
        self._voter.receive(message)

    def unreachable(self, member: int) -> None:
        self._voter.core.unreachable(member)
        self._voter.management.greet(member)
        self._set_timers(HEARTBEAT_SECONDS)  # a restarted member does not know that the group is idle

    def hung_up(self, member: int) -> None:
        """Campaign soon if the leader hung up. If it lives after all, the others refuse the pre-vote."""
        core = self._voter.core
        if member == core.leader:
            core.forget_leader()
            rank = sum(other < core.id for other in core.configuration.voters if other != member)
            core.election_elapsed = max(core.election_elapsed, core.election_timeout - 1 - rank * STAGGER_TICKS)

    def pass_on(self, purpose: Purpose, connection: socket.socket) -> None:
        with suppress(OSError):  # the engine is gone or has too many waiting; the caller will retry
            socket.send_fds(self._handoff, [purpose.value], [connection.fileno()])


def _timed(job: Job) -> float:
    started = monotonic()
    job.run()
    return monotonic() - started


def main(launch: str, link_descriptor: str, handoff_descriptor: str) -> None:
    """Run the voter on the two sockets that it inherits from its engine."""
    for stop in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(stop, signal.SIG_IGN)  # these reach the whole group, and the engine needs its voter to close
    sys.setswitchinterval(0.001)
    link = EngineLink(Loop(), socket.socket(fileno=int(link_descriptor)))
    handoff = socket.socket(fileno=int(handoff_descriptor))
    handoff.setblocking(False)
    logging.basicConfig(level=logging.INFO, handlers=[_LogToEngine(link)])
    try:
        with ExitStack() as stack:
            process = VoterProcess(msgspec.json.decode(launch, type=Launch), link, handoff, stack)
            gc.freeze()
            process.run()
    except MemoraDBError as error:
        link.tell(Failed(error.to_dict()))
        sys.exit(1)


if __name__ == "__main__":
    main(*sys.argv[1:])
