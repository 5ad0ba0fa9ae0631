"""A simulated administrator that has only the commands of ``memoradb cluster``, and gives them to any member."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from memoradb.cluster.management.messages import Command
from memoradb.consensus.raft.membership import Configuration

from ..operator import Operator
from ..schedule import MILLISECOND
from .host import StorageHost

if TYPE_CHECKING:
    from ..cluster import Cluster
    from ..node import Node

RETRY: Final = 300 * MILLISECOND


def submit(cluster: Cluster, node: Node, command: Command) -> None:
    """Give a command to a node's voter, if that is running."""
    host = node.host
    assert isinstance(host, StorageHost)
    cluster.requests += 1
    cluster.note(node.id, command)
    node.ask(lambda _: host.voter.management.submit(cluster.requests, command))


class CommandOperator(Operator):
    """Joins and removes one member at a time. The cluster promotes learners by itself, and takes no member back."""

    _command: Command | None = None
    """The command that is repeated until it has taken effect."""

    @property
    def _committed(self) -> Configuration:
        return self._cluster.watch.configurations[-1][1]

    @property
    def is_predictable(self) -> bool:
        return not (self._command or self._committed.learners)

    def _work(self, _: None) -> None:
        cluster, command, now = self._cluster, self._command, self._committed
        cluster.schedule.after(RETRY, self._work)
        if command is None or (command.member in now.members) == (command.action == "join"):
            command = self._command = self._choose(now)
        self.next = now
        if command is not None:
            submit(cluster, cluster.nodes[now.voters[cluster.requests % len(now.voters)]], command)

    def _choose(self, now: Configuration) -> Command | None:
        number = 1 + max(id for _, past in self._cluster.watch.configurations for id in past.members)
        if any(id >= number for id in self.wanted):
            return Command("join", number, ticket=str(number))
        for id in now.members:
            left = tuple(voter for voter in now.voters if voter != id)
            if id not in self.wanted and left and self._cluster.has_whole_majority(left):
                return Command("remove", id)
        return None
