"""Handle proposed commands and membership changes (paper 5.3 and 6; dissertation 4)."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING

from memoradb.core.errors import ConsensusError, NotLeader, ProposalDropped

from .events import Event
from .membership import Change, Configuration, MemberStep, Operation, Refusal
from .messages import NOBODY, AppendReply, Entry, EntryKind, Proposal
from .ready import Role
from .replication import advance_commit, broadcast, send_append

if TYPE_CHECKING:
    from .core import RaftCore


def propose(core: RaftCore, drafts: Sequence[Entry]) -> int:
    """Append and replicate ``drafts``, or forward them to the leader; see ``RaftCore.propose``."""
    core.wake()
    if core.role is not Role.LEADER:
        return _forward(core, drafts)
    if core.id not in core.progress:
        raise ProposalDropped("This member leads no more: it was removed.")
    if core.transferee != NOBODY:
        core.emit(Event.PROPOSAL_DURING_TRANSFER)
        raise ProposalDropped("Another member is about to lead.")
    pending = core.pending_change
    checked = [_checked(core, draft, i) for i, draft in enumerate(drafts, 1)]
    if not append(core, checked):
        core.pending_change = pending
        core.emit(Event.PROPOSAL_TOO_MUCH)
        raise ProposalDropped("Too much waits to be committed.")
    broadcast(core)
    return core.log.last_index


def on_proposal(core: RaftCore, message: Proposal) -> None:
    """Handle a proposal forwarded by a follower."""
    propose(core, message.entries)


def _forward(core: RaftCore, drafts: Sequence[Entry]) -> int:
    if core.leader == NOBODY or core.role is not Role.FOLLOWER:
        core.emit(Event.PROPOSAL_WITHOUT_LEADER)
        raise NotLeader("No leader is known.")
    if not core.config.forward_proposals:
        core.emit(Event.PROPOSAL_NOT_FORWARDED)
        raise NotLeader(f"Member {core.leader} leads.", leader=core.leader)
    core.messages.append(Proposal(core.id, core.leader, tuple(drafts)))
    return 0


def append(core: RaftCore, drafts: Sequence[Entry]) -> bool:
    """Append ``drafts`` to the leader's log; return False if they would exceed the limit on uncommitted bytes."""
    size = sum([len(draft.payload) for draft in drafts])
    waiting = core.uncommitted_bytes
    if waiting and size and waiting + size > core.config.uncommitted_bytes:
        return False
    core.uncommitted_bytes = waiting + size
    core.busy_since = core.clock
    log, term = core.log, core.term
    index, time_us = log.last_index, log.last_time_us
    entries: list[Entry] = []
    for draft in drafts:
        index += 1
        time_us = max(time_us, draft.time_us)
        entries.append(Entry(index, term, draft.kind, draft.payload, time_us))
    log.append(entries)
    core.replies.append(AppendReply(core.id, core.id, term, index, losses=core.losses))
    return True


# --- membership


def _checked(core: RaftCore, draft: Entry, number: int) -> Entry:
    """Return ``draft``, or a no-op if it is a refused membership change; the proposer sees that when it commits."""
    if draft.kind is EntryKind.MEMBERSHIP:
        change = Change.decode(draft.payload)
        refused = refusal(core, change)
        if refused is not None and core.config.check_changes:
            core.emit(Event.CHANGE_REFUSED, change, refused)
            return Entry(0, 0)
        core.pending_change = core.log.last_index + number
    return draft


def refusal(core: RaftCore, change: Change) -> Refusal | None:
    """Return why the leader would refuse a membership change now, or None."""
    if core.pending_change > core.log.applied:
        return Refusal.UNAPPLIED
    if core.configuration.is_joint:
        return Refusal.IN_JOINT if change.steps else None
    return None if change.steps else Refusal.NOT_JOINT


def configure(core: RaftCore, configuration: Configuration, steps: Sequence[MemberStep] = ()) -> None:
    """Switch to ``configuration``, the result of ``steps``, and update progress and role to match."""
    known, following = core.progress, max(core.log.last_index, 1)
    for step in steps:
        if step.operation is Operation.REMOVE and step.member not in configuration.outgoing:
            known.pop(step.member, None)  # a member that is added again starts with fresh progress
    core.configuration = configuration
    core.progress = {}
    for member in configuration.members:
        progress = known.get(member)
        if progress is None:
            progress = core.new_progress(following)
            progress.is_active = True  # or the leader could fail its quorum check before the first reply
        core.progress[member] = progress
    core.list_followers()
    core.emit(Event.CONFIGURED)
    if core.role is not Role.LEADER:
        if core.role is not Role.FOLLOWER and not configuration.is_voter(core.id):
            core.become_follower(core.term, NOBODY)  # votes still in flight must not elect a non-voter
        return
    if core.id not in core.progress or core.id in configuration.learners:
        if core.config.step_down_when_removed:
            core.become_follower(core.term, NOBODY)
        return
    if advance_commit(core):  # the quorum may have shrunk
        broadcast(core)
    else:
        for member, progress in core.followers:
            send_append(core, member, progress, even_empty=False)
    if not configuration.is_voter(core.transferee):
        core.transferee = NOBODY


def leave_joint(core: RaftCore) -> None:
    """Propose the empty change that ends the joint configuration."""
    try:
        propose(core, (Entry(0, 0, EntryKind.MEMBERSHIP, Change().encode()),))
    except ConsensusError as error:
        core.emit(Event.CANNOT_LEAVE_JOINT, error)
    else:
        core.emit(Event.LEAVES_JOINT)
