"""Cluster membership changes: one voter at a time, or any number through joint consensus.

A joint configuration needs separate majorities of the old and the new voters (paper, section 6; dissertation 4.3). A
voter that is demoted to learner keeps its vote in the old half until the joint configuration ends.

A change is rejected unless new voters have caught up, and a majority of the new configuration is reachable. A leader
allows one pending change at a time, so consecutive majorities overlap.

A member adopts a configuration when it applies the entry, not on append. This needs two extra rules, and the simulator
finds failures without either:

- Each membership entry is persisted with the current commit index. Otherwise a restarted member could campaign under a
  configuration that is two changes old, and two leaders could be elected.
- A vote refusal carries the voter's commit index. Otherwise a candidate that missed a change's commit could wait
  forever for votes from removed members.
"""

from __future__ import annotations

from enum import Enum, IntEnum

import msgspec

from memoradb.core.errors import CorruptionError, MembershipRefused


class Transition(IntEnum):
    """Whether a change uses joint consensus, and how the joint configuration ends."""

    AUTO = 0
    """Apply a single step directly; with several steps, behave like IMPLICIT."""
    IMPLICIT = 1
    """Use a joint configuration and leave it automatically."""
    EXPLICIT = 2
    """Use a joint configuration until an empty change is proposed."""


class Operation(IntEnum):
    """The operation that a change performs on one member."""

    ADD_VOTER = 0
    ADD_LEARNER = 1
    REMOVE = 2
    UPDATE = 3
    """Leave the configuration unchanged; the change's context carries the member's new details."""


class Refusal(Enum):
    """The reason for refusing a membership change."""

    UNAPPLIED = "An earlier change has not been applied yet."
    """The next leader might not know of that change (Ongaro's 2015 correction to dissertation 4.1)."""
    NOT_CAUGHT_UP = "A new voter must be a learner first, and have nearly everything."
    """Otherwise the quorum could depend on a member that is still catching up (dissertation 4.2.1)."""
    TOO_FEW = "Too few of the voters that there would be are there, with everything that they promised."
    """Otherwise the group might never elect a leader again."""
    IN_JOINT = "The joint configuration must be left first."
    NOT_JOINT = "The configuration is not joint: there is nothing to leave."
    JOINT_ALREADY = "The configuration is joint already."
    NO_VOTER_BEFORE = "Without any voter there is nothing to join."
    NO_VOTER_LEFT = "A group needs a voter."
    SEVERAL_VOTERS = "More than one voter can be changed only through a joint configuration."

    def error(self) -> MembershipRefused:
        """Return the exception to raise for this refusal."""
        return MembershipRefused(self.value, reason=self.name)


class MemberStep(msgspec.Struct, frozen=True, array_like=True):
    """One operation on one member; a step for member 0 is ignored."""

    operation: Operation
    member: int


class Change(msgspec.Struct, frozen=True, array_like=True):
    """The payload of a membership entry. A change without steps ends the joint configuration."""

    steps: tuple[MemberStep, ...] = ()
    transition: Transition = Transition.AUTO
    context: bytes = b""
    """Opaque data for the application, such as the addresses of new members."""

    @property
    def leaves_joint(self) -> bool:
        """Whether this change ends a joint configuration."""
        return not self.steps and self.transition is Transition.AUTO

    @property
    def is_joint(self) -> bool:
        """Whether this change enters a joint configuration."""
        return self.transition is not Transition.AUTO or len(self.steps) > 1

    def encode(self) -> bytes:
        """Encode the change as an entry payload."""
        return msgspec.msgpack.encode(self)

    @staticmethod
    def decode(payload: bytes) -> Change:
        """Decode the payload of a membership entry.

        Raises:
            CorruptionError: the payload is not a valid change.
        """
        try:
            return msgspec.msgpack.decode(payload, type=Change)
        except msgspec.MsgspecError as error:
            raise CorruptionError(f"A membership entry cannot be understood: {error}.") from error


class Configuration(msgspec.Struct, frozen=True, array_like=True):
    """The membership of a group, as sorted tuples of member ids."""

    voters: tuple[int, ...] = ()
    outgoing: tuple[int, ...] = ()
    """The voters of the old configuration during joint consensus; otherwise empty."""
    learners: tuple[int, ...] = ()
    """Non-voting members, which receive the log but do not count towards majorities."""
    next_learners: tuple[int, ...] = ()
    """Outgoing voters that become learners when the joint configuration ends."""
    auto_leave: bool = False
    """Whether the leader ends the joint configuration automatically."""

    @property
    def is_joint(self) -> bool:
        """Whether this is a joint configuration, which needs two majorities."""
        return bool(self.outgoing)

    @property
    def members(self) -> tuple[int, ...]:
        """The sorted ids of all voters and learners."""
        return tuple(sorted({*self.voters, *self.outgoing, *self.learners}))

    def is_voter(self, member: int) -> bool:
        """Return whether ``member`` is a voter in the new or the old configuration."""
        return member in self.voters or member in self.outgoing

    def after(self, change: Change) -> Configuration:
        """Return the configuration that results from ``change``.

        Raises:
            MembershipRefused: the change is not valid for this configuration.
        """
        if change.leaves_joint:
            return self._left()
        return self._joint(change) if change.is_joint else self.changed(change.steps)

    def changed(self, steps: tuple[MemberStep, ...]) -> Configuration:
        """Apply ``steps`` without joint consensus; they may add or remove at most one voter."""
        if self.is_joint:
            raise Refusal.IN_JOINT.error()
        made = self._with(steps)
        if len(set(self.voters) ^ set(made.voters)) > 1:
            raise Refusal.SEVERAL_VOTERS.error()
        return made

    def _joint(self, change: Change) -> Configuration:
        if self.is_joint:
            raise Refusal.JOINT_ALREADY.error()
        if not self.voters:
            raise Refusal.NO_VOTER_BEFORE.error()
        both = msgspec.structs.replace(self, outgoing=self.voters)
        return msgspec.structs.replace(
            both._with(change.steps), auto_leave=change.transition is not Transition.EXPLICIT
        )

    def _left(self) -> Configuration:
        if not self.is_joint:
            raise Refusal.NOT_JOINT.error()
        return Configuration(self.voters, (), tuple(sorted({*self.learners, *self.next_learners})))

    def _with(self, steps: tuple[MemberStep, ...]) -> Configuration:
        voters, learners, following = set(self.voters), set(self.learners), set(self.next_learners)
        for step in steps:
            if not step.member or step.operation is Operation.UPDATE:
                continue
            for members in (voters, learners, following):
                members.discard(step.member)
            if step.operation is Operation.ADD_VOTER:
                voters.add(step.member)
            elif step.operation is Operation.ADD_LEARNER:
                (following if step.member in self.outgoing else learners).add(step.member)
        if not voters:
            raise Refusal.NO_VOTER_LEFT.error()
        return Configuration(
            tuple(sorted(voters)), self.outgoing, tuple(sorted(learners)), tuple(sorted(following)), self.auto_leave
        )
