"""A simulated administrator that changes the group's membership step by step, with retries."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from memoradb.consensus.raft.membership import Change, Configuration, MemberStep, Operation, Transition
from memoradb.core.errors import ConsensusError

from .schedule import MILLISECOND, SECOND

if TYPE_CHECKING:
    from .cluster import Cluster

RETRY: Final = 20 * MILLISECOND


class Operator:
    """Keeps steering the group towards a target set of voters."""

    def __init__(self, cluster: Cluster, voters: tuple[int, ...]) -> None:
        self._cluster = cluster
        self.wanted = voters
        self.next = Configuration(voters)
        """The configuration that the last proposed change leads to."""
        self._patience = 0
        """Microseconds left to stay in a joint configuration. With 0, the leader leaves it automatically."""
        self._is_working = False

    @property
    def is_predictable(self) -> bool:
        """Whether ``next`` is the only configuration that may be on its way."""
        return True

    def want(self, voters: tuple[int, ...], level: float = 0.0) -> None:
        """Set the target voters. A ``level`` above 0.5 prolongs joint configurations."""
        self.wanted = tuple(sorted(voters))
        self._patience = int(max(0.0, level - 0.5) * SECOND)
        if not self._is_working:
            self._is_working = True
            self._work(None)

    def _work(self, _: None) -> None:
        """Propose the next change. This repeats forever, because a new leader may discard an accepted proposal."""
        self._cluster.schedule.after(RETRY, self._work)
        leader = self._cluster.leader
        if leader is not None:
            now = leader.member.core.configuration
            if now.is_joint and self._patience > 0:
                self._patience -= RETRY
                return
            change = self._next(now)
            if change is None:
                return
            try:
                following = now.after(change)
                if self._cluster.has_whole_majority(following.voters):
                    leader.turn(leader.host.change, change)
                    self.next = following
            except ConsensusError:
                pass  # another change or a leadership transfer is in progress; retry later

    def _next(self, now: Configuration) -> Change | None:
        """Return the next change towards the target, or None if it is reached."""
        if now.is_joint:
            return Change()
        wanted = self.wanted
        new = [id for id in wanted if id not in now.members]
        if new:  # a new node first catches up as a learner
            return Change(tuple(MemberStep(Operation.ADD_LEARNER, id) for id in new[:1]))
        promoted = [MemberStep(Operation.ADD_VOTER, id) for id in wanted if id in now.learners]
        removed = [MemberStep(Operation.REMOVE, id) for id in now.members if id not in wanted]
        steps = tuple(promoted + removed)
        if not steps:
            return None
        transition = Transition.EXPLICIT if self._patience > 0 else Transition.AUTO
        return Change(steps, transition)
