"""The network between simulated machines: it delays, loses, doubles and reorders, and links break in one direction.

Messages travel as bytes, in the newest format that both ends know.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from hashlib import blake2b
from typing import TYPE_CHECKING, Final, TypeAlias

from memoradb.consensus.codec import PeerMessage, decode, encode
from memoradb.consensus.raft.core import RaftCore
from memoradb.consensus.raft.messages import InstallSnapshot

from .invariants import Violation
from .schedule import SECOND, Schedule, chance

if TYPE_CHECKING:
    from .node import Node

DELAY_US: Final = 500
"""What a message takes at least; on a quiet network twice that at most."""

LATEST: Final = SECOND
"""How much later a message may arrive a second time; most do soon."""

STORM: Final = 100_000
"""Messages between two rests of the cluster that no members with a reason send."""

REPORTED: Final = 0.1
"""Part of the messages whose fate their sender is told, if they are snapshots or the link is cut."""

Witness: TypeAlias = Callable[[PeerMessage, int, int | None], None]
"""Is shown each message, when it was sent, and when it arrives, which may be never."""


def _tell_unreachable(to: int, core: RaftCore) -> None:
    core.unreachable(to)


def _tell_arrived(to: int, core: RaftCore) -> None:
    core.snapshot_sent(to, arrived=True)


class Conditions:
    """How a link is. Chances are between 0 and 1."""

    __slots__ = ("cut", "delay_us", "loss", "repeat", "sent")

    def __init__(self, loss: float = 0.0, repeat: float = 0.0) -> None:
        self.cut = 0
        """How many faults hold it shut."""
        self.loss = loss
        self.repeat = repeat
        self.delay_us = DELAY_US
        self.sent = 0
        """How many messages were given to it."""


class Network:
    """Carries messages between nodes, which are found by number."""

    def __init__(
        self, seed: int, schedule: Schedule, weather: tuple[float, float] = (0.0, 0.0), witness: Witness | None = None
    ) -> None:
        """``weather``: what part of the messages is lost, and what part arrives twice, while nothing else is wrong."""
        self.sent = 0
        self._limit = STORM
        self.nodes: dict[int, Node] = {}
        self.delivered = self.lost = 0
        self._seed = seed
        self._schedule = schedule
        self._weather = weather
        self._witness = witness
        self._links: dict[tuple[int, int], Conditions] = {}
        self._trace = blake2b(digest_size=16)

    @property
    def trace(self) -> str:
        """A hash of every message that arrived, and when: equal for equal runs."""
        return self._trace.hexdigest()

    def link(self, sender: int, to: int) -> Conditions:
        """From one node to another."""
        found = self._links.get((sender, to))
        if found is None:
            found = self._links[sender, to] = Conditions(*self._weather)
        return found

    def heal(self, nodes: list[int]) -> None:
        """Links between these nodes are good from now on, whatever faults still go on."""
        for sender in nodes:
            for to in nodes:
                self._links[sender, to] = Conditions()

    def rest(self) -> None:
        """Some time has passed."""
        self._limit = self.sent + STORM

    def send(self, message: PeerMessage) -> None:
        """Bring a message to its node, some time, maybe.

        Raises:
            Violation: the members do nothing but talk.
        """
        self.sent += 1
        if self.sent > self._limit:
            raise Violation(f"The members sent {STORM} messages in a moment.")
        sender, to = message.sender, message.to
        link = self.link(sender, to)
        link.sent += 1
        luck = chance(self._seed, sender, to, link.sent)
        # Below 1: the network keeps a copy, which arrives late, even where the message itself is lost.
        copy = chance(self._seed, to, sender, link.sent) / link.repeat if link.repeat else 1.0
        is_lost = link.cut > 0 or luck < link.loss
        receiver = self.nodes.get(to)
        if receiver is None:
            return  # it was told of a member that is yet to be
        delay = link.delay_us + int(luck * link.delay_us)
        late = delay + int(copy**4 * LATEST)
        self.lost += is_lost
        if self._witness is not None:
            arrives = None if is_lost and copy >= 1 else self._schedule.now + (late if is_lost else delay)
            self._witness(message, self._schedule.now, arrives)
        if luck < REPORTED and (link.cut or isinstance(message, InstallSnapshot)):
            tell = _tell_unreachable if link.cut else _tell_arrived
            self._schedule.after(2 * delay, lambda _: self.nodes[sender].ask(partial(tell, to)))
        if is_lost and copy >= 1:
            return
        data = encode(message, min(self.nodes[sender].format, receiver.format))
        if not is_lost:
            self._schedule.after(delay, self._deliver, (link, receiver, data, luck < 0.5))
        if copy < 1:
            self._schedule.after(late, self._deliver, (link, receiver, data, copy < 0.5))

    def _deliver(self, letter: tuple[Conditions, Node, bytes, bool]) -> None:
        link, receiver, data, is_quick = letter
        if link.cut and is_quick:  # what is on its way for longer may be past the cut
            self.lost += 1
            return
        self.delivered += 1
        self._trace.update(self._schedule.now.to_bytes(8, "little") + data)
        receiver.receive(decode(data))
