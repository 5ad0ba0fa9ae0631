"""Simulated clients, which read and write, retry on other nodes, and record their history."""

from __future__ import annotations

from contextlib import suppress
from typing import TYPE_CHECKING, Any, Final

import msgspec

from memoradb.core.errors import ConsensusError, NotLeader

from ..histories import outcome_of
from ..histories.operations import Operation, Outcome
from .host import Command
from .schedule import MILLISECOND, chance

if TYPE_CHECKING:
    from .cluster import Cluster

PATIENCE_US: Final = 400 * MILLISECOND
"""Timeout of a request, in microseconds."""
KEYS: Final = 5
REPEATED: Final = 0.1
"""Probability that a client's last write is delivered again after it was acknowledged."""


class Client:
    """A sequential client that pauses briefly between requests."""

    def __init__(self, id: int, seed: int, cluster: Cluster, pause_us: int) -> None:
        self.id = id
        self._seed = seed
        self._cluster = cluster
        self._pause_us = pause_us
        self._number = 0
        """The sequence number of the latest write."""
        self._count = 0
        self._attempt = 0
        self._node = 0
        self._current: Operation | None = None
        self._written: Command | None = None
        """The latest write, kept for duplicate delivery. None after the session expired."""
        self.answered = 0
        """The invocation time of the last request that got a reply."""
        cluster.schedule.after(self._delay(), self._begin)

    @property
    def is_waiting(self) -> bool:
        """Whether a request is outstanding."""
        return self._current is not None

    def _delay(self) -> int:
        return int(self._pause_us * 2 * chance(self._seed, self.id, self._count, self._attempt)) + 1

    def _begin(self, _: None) -> None:
        if self._cluster.is_ending:
            return
        self._count += 1
        leader = self._cluster.leader
        if self._written and leader and chance(self._seed, self.id, self._count, -3) < REPEATED:
            with suppress(ConsensusError):
                leader.write(self._written, lambda _: None)  # simulate a late duplicate
        key = int(chance(self._seed, self.id, self._count, -1) * KEYS)
        now = self._cluster.schedule.now
        if chance(self._seed, self.id, self._count, -2) < 0.5:
            self._number += 1
            value = self.id << 32 | self._number
            self._current = Operation(self.id, "append", key, value, invoked=now, returned=now, outcome="unknown")
        else:
            self._current = Operation(self.id, "read", key, invoked=now, returned=now, outcome="unknown")
        self._try(None)

    def _try(self, _: None) -> None:
        """Send the current request to the presumed leader, or to a random node."""
        wanted = self._current
        assert wanted is not None
        self._attempt += 1
        attempt = self._attempt
        self._cluster.requests += 1
        nodes = self._cluster.reachable
        node = self._cluster.nodes.get(self._node)
        if node is None or not node.is_up:
            node = nodes[int(chance(self._seed, self.id, attempt) * len(nodes))] if nodes else None
        self._cluster.schedule.after(PATIENCE_US, self._give_up, attempt)
        if node is None or not node.is_up or node.is_paused:
            self._node = 0
            return

        def done(answer: int | list[int]) -> None:
            if attempt == self._attempt or wanted.kind == "append":
                self._end(wanted, answer)

        try:
            if wanted.kind == "append":
                assert isinstance(wanted.key, int) and isinstance(wanted.argument, int)
                self._written = Command(self.id, self._number, wanted.key, wanted.argument)
                node.write(self._written, done)
            else:
                assert isinstance(wanted.key, int)
                node.read(wanted.key, done)
        except NotLeader as error:
            self._node = error.leader
            self._cluster.schedule.after(20 * MILLISECOND, self._again, attempt)
        except ConsensusError as error:
            if outcome_of(error) == "failed":
                self._cluster.schedule.after(20 * MILLISECOND, self._again, attempt)
                return
            # The session expired, so the outcome is unknown. Continue in a new session.
            self._note("unknown")
            self.id, self._number, self._written = self.id + 1_000, 0, None

    def _again(self, attempt: int) -> None:
        if attempt == self._attempt and self._current is not None:
            self._try(None)

    def _give_up(self, attempt: int) -> None:
        """Handle a timeout by abandoning a read, or by retrying a write on a random node."""
        if attempt == self._attempt and self._current is not None:
            self._node = 0
            if self._current.kind == "read":
                self._note("unknown")  # a read has no effect, so it needs no retry
            else:
                self._try(None)

    def _end(self, wanted: Operation, answer: int | list[int]) -> None:
        if wanted is not self._current:
            return
        self.answered = wanted.invoked
        if isinstance(answer, list):
            self._note("ok", result=tuple(answer))
        else:
            self._note("ok", position=answer)

    def _note(self, outcome: Outcome, **more: Any) -> None:
        """Record the current request in the history and schedule the next one."""
        assert self._current is not None
        now = self._cluster.schedule.now
        self._cluster.history.append(msgspec.structs.replace(self._current, returned=now, outcome=outcome, **more))
        self._current = None
        self._cluster.schedule.after(self._delay(), self._begin)
