"""Remember recent conflicts, to decide which writers take turns in which queue (see ``writer_queue``).

The elements that two transactions conflicted on are *contended*, and have a queue. So writers of one node meet whatever
their statements and parameters are, and writers of other nodes do not wait. Elements that are written together come to
share a queue: a transaction holds one turn at most, and waits cannot form a cycle.

What a first statement writes does not always predict the conflict, which may come from a later statement or a phantom.
Each such conflict sends the next few transactions that begin with this statement to the queue, whatever they write.
"""

from __future__ import annotations

from collections.abc import Hashable, Mapping
from dataclasses import dataclass
from itertools import count, islice
from typing import Final, TypeAlias

from pyroaring import BitMap

from memoradb.core.clock import Clock
from memoradb.core.concurrency.locks import SectionLock
from memoradb.core.spaces import Spaces

from ..view import Element
from .writer_queue import LEASE_SECONDS, Turn, TurnQueue

Elements: TypeAlias = frozenset[tuple[Element, int]]
"""Elements, each as its kind and slot."""

RECENT_NS: Final = 10_000_000_000
"""How long contention is remembered. It covers the first four pauses of Neo4j's drivers, of 1 to 8 seconds."""

ELEMENTS_MAX: Final = 256
"""Maximum nodes, and relationships, that are considered of one transaction."""

ENTRIES_MAX: Final = 4_096
"""Maximum remembered elements, statements and queue numbers."""

BLIND_TURNS: Final = 16
"""Turns that follow an unpredicted conflict. If all such transactions contend, one attempt in 17 is retried."""

LEASE_SECONDS_MAX: Final = 1.6
"""The limit of a lease, which doubles whenever a transaction conflicts because its turn was too short."""


def elements_of(slots: Mapping[Element, BitMap]) -> Elements:
    """Return the first ``ELEMENTS_MAX`` slots of each kind as elements."""
    return frozenset((kind, slot) for kind, found in slots.items() for slot in islice(found, ELEMENTS_MAX))


@dataclass(slots=True)
class Contended:
    """What is known of a contended element, or of a first statement whose transaction has conflicted."""

    queue: TurnQueue
    until_ns: int = 0
    changed_at: int = 0
    """An element is known to have been written at this log position, or later."""
    lease_seconds: float = LEASE_SECONDS
    blind_turns: int = 0
    """How many more transactions with this first statement join the queue, whatever they write."""
    is_roaming: bool = False
    """Whether its conflicts are on phantoms or on ever new elements, as when each worker takes the next open job."""


class Contention:
    """The recent conflicts of one database. Thread-safe."""

    def __init__(self, clock: Clock) -> None:
        self._clock = clock
        self._lock = SectionLock()
        self._entries: dict[Hashable, Contended] = {}
        self._until_ns = 0
        self._numbers = count(1)
        self.waiting: set[int] = set()
        """The ids of the threads that wait for a turn."""

    @property
    def is_recent(self) -> bool:
        """Whether anything is contended. If not, writers need to ask nothing else."""
        return self._until_ns > 0 and self._clock.monotonic_ns() < self._until_ns

    def find(self, key: Hashable) -> Contended | None:
        """Return the entry of an element or a first statement."""
        entry = self._entries.get(key)
        return entry if entry is not None and self._clock.monotonic_ns() < entry.until_ns else None

    def numbered(self, number: int, spaces: Spaces | None) -> Contended | None:
        """Return the entry for the ``turn`` of a WriteConflict that a caller with these spaces has got."""
        return self._entries.get(("turn", number, spaces))  # its queue can outlast the conflict

    def queue_of(self, elements: Elements) -> TurnQueue | None:
        """Return the oldest queue of any of these elements."""
        queues = [entry.queue for entry in map(self.find, elements) if entry is not None]
        return min(queues, key=lambda queue: queue.number, default=None)

    def note_change(self, elements: Elements, position: int) -> None:
        """Note that these elements were written at ``position`` or later."""
        for entry in filter(None, map(self.find, elements)):
            entry.changed_at = max(entry.changed_at, position)

    def has_changed(self, elements: Elements, position: int) -> bool:
        """Return whether one of these elements is known to have been written after ``position``."""
        return any(entry.changed_at > position for entry in filter(None, map(self.find, elements)))

    def prolong(self, *keys: Hashable) -> None:
        """Note that those of these elements and statements that were contended still are."""
        for entry in filter(None, map(self.find, keys)):
            entry.until_ns = self._until_ns = self._clock.monotonic_ns() + RECENT_NS

    def record(
        self,
        clashed: Elements,
        written: Elements,
        statement: Hashable,
        is_predicted: bool,
        turn: Turn | None,
        spaces: Spaces | None,
    ) -> int:
        """Record a conflict, and return the number of the queue for the next attempt.

        Args:
            clashed: the elements that the loser has read or written, and another transaction has changed.
            written: all that the loser has written.
            statement: identifies its first statement.
            is_predicted: whether that statement wrote one of the ``clashed`` elements.
            turn: the turn that it began with.
            spaces: its spaces.
        """
        with self._lock:
            known = self.find(statement)
            queue = self.queue_of(clashed | written)
            is_new_place = known is not None and queue is None  # blind turns will show whether the statement roams
            is_roaming = not clashed or (known is not None and known.is_roaming and known.blind_turns > 0)
            if queue is None and known is not None and is_roaming:
                queue = known.queue
            queue = queue or TurnQueue(next(self._numbers), self.waiting)
            for element in clashed.union(filter(self.find, written)):
                self._put(element, queue)
            entry = self._put(statement, queue)
            entry.is_roaming = is_roaming
            if not is_predicted or is_new_place:
                entry.blind_turns = BLIND_TURNS
            if turn is not None and turn.has_expired:
                entry.lease_seconds = min(2 * entry.lease_seconds, LEASE_SECONDS_MAX)
            retries = self._put(("turn", queue.number, spaces), queue)
            retries.lease_seconds = max(retries.lease_seconds, entry.lease_seconds)
            return queue.number

    def _put(self, key: Hashable, queue: TurnQueue) -> Contended:
        entry = self.find(key) or Contended(queue)
        entry.queue = queue
        entry.until_ns = self._until_ns = self._clock.monotonic_ns() + RECENT_NS
        self._entries[key] = entry
        if len(self._entries) > ENTRIES_MAX:
            by_age = sorted(self._entries.items(), key=lambda item: item[1].until_ns)
            self._entries = dict(by_age[ENTRIES_MAX // 2 :])
        return entry
