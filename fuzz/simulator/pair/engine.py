"""One life of a simulated engine process: the real ``Replica``, and the statements that clients run on it.

Each value is a node of the graph, with its key as label, and a relationship to the one before it.
"""

from __future__ import annotations

from collections.abc import Callable
from concurrent.futures import Future
from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING, Any

import numpy as np

from memoradb.cluster.engine_messages import Hashes
from memoradb.cluster.replica import Replica
from memoradb.core.columnar.columns import lift
from memoradb.core.errors import DiskFull, DuplicateRequest, ProposalDropped
from memoradb.core.numeric.arrays import slots_of
from memoradb.core.origin import Origin
from memoradb.storage.view import Element, GraphView

from ..host import Command, Seen, Written
from ..invariants import Violation
from .ledger import Attempt

if TYPE_CHECKING:
    from ..cluster import Cluster


class EngineProcess:
    """Serves clients from a replica. Call ``reply`` after anything else."""

    def __init__(self, cluster: Cluster, replica: Replica) -> None:
        self.replica = replica
        self._node = cluster.nodes[replica.id]
        self._scenario, self._watch, self._ledger = cluster.scenario, cluster.watch, cluster.ledger
        self._checkpointed = replica.committed
        self._replies: list[Callable[[], None]] = []

    def _when(self, future: Future[Any], then: Callable[[Future[Any]], None]) -> None:
        # A future would swallow a Violation in its callback.
        future.add_done_callback(lambda _: self._replies.append(partial(then, future)))

    def reply(self) -> None:
        """Check what readers see, and answer the clients whose wait is over."""
        self._ledger.shows(self.replica, *_summary(self.replica.engine.snapshot()), self._node.schedule.now)
        while self._replies:
            self._replies.pop(0)()

    def write(self, command: Command, done: Written) -> None:
        """Run a command under its request id; see ``Host.write``."""
        attempt = None
        try:
            attempt = self._execute(command)
            position = attempt.position
        except DuplicateRequest as duplicate:
            position = duplicate.first
        except DiskFull as error:
            raise ProposalDropped(error.message) from error

        def answer(outcome: Future[int]) -> None:
            if outcome.exception() is None:
                self._ledger.acknowledged(command, position)
                done(position)
            elif attempt is not None and isinstance(outcome.exception(), ProposalDropped):
                attempt.settle("reported as dropped")

        self._when(self.replica.outcome(position), answer)

    def _execute(self, command: Command) -> Attempt:
        self.replica.check_leads()
        engine, attempts, label = self.replica.engine, self._ledger.attempts, f"Key{command.key}"
        request = f"{command.client}/{command.number}"
        origin = Origin(reason=str(len(attempts)), request=request, answer=bytes(self._scenario.padding))
        with engine.begin(exclusive=True, origin=origin) as transaction:
            view = transaction.view
            (_, previous), before = _summary(view), view.nodes_with_label(label)
            slots = view.create_nodes(1, [label, "Value"], {"value": lift([command.value])})
            if before:
                view.create_relationships("AFTER", slots, np.array([before.max()], np.int64), {})
            attempts.append(Attempt(command, engine.pipeline.submit(transaction).position, previous))
        return attempts[-1]

    def read(self, key: int, done: Seen) -> None:
        """Start a linearizable read; see ``Host.read``."""
        newest = self._watch.newest

        def answer(barrier: Future[int]) -> None:
            self._watch.read(self._node, barrier.result(), newest)
            done(self.values(key))

        self._when(self.replica.read_index(), answer)

    def values(self, key: int) -> list[int]:
        """Return the list of a key as readers see it."""
        view = self.replica.engine.snapshot()
        slots = slots_of(view.nodes_with_label(f"Key{key}"))
        return view.property(Element.NODE, slots, "value").values() if len(slots) else []

    def compare(self) -> None:
        """Ask all members for their state hash, as an operator would."""

        def check(answer: Future[Hashes]) -> None:
            if len(set(answer.result().hashes.values())) > 1:
                raise Violation(f"The members report different state hashes at {answer.result().position}.")

        self._when(self.replica.hashes(), check)

    def rest(self) -> None:
        """Now and then, read (clients mostly ask the leader) or checkpoint (less often as the graph grows)."""
        if self.replica.status.leader and not self._node.chance(3):
            self.read(0, lambda _: None)
        if self.replica.committed - self._checkpointed >= self._scenario.compact + self._checkpointed // 4:
            self.checkpoint()

    def checkpoint(self) -> None:
        """Write a checkpoint if the replica and the disk allow it."""
        self._checkpointed = self.replica.committed
        with suppress(DiskFull):
            self.replica.checkpoint()


def _summary(view: GraphView) -> tuple[int, int | None]:
    """Return the number of values and the newest one."""
    slots = view.nodes_with_label("Value")
    if not slots:
        return 0, None
    return len(slots), view.property(Element.NODE, np.array([slots.max()], np.int64), "value").values()[0]
