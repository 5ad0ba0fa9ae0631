"""Leader election, Pre-Vote and leadership transfer (paper 5.2, 5.4.1; dissertation 3.10, 4.2.3, 9.6)."""

from __future__ import annotations

from typing import TYPE_CHECKING

from .events import Event
from .messages import NOBODY, EntryKind, RequestVote, TimeoutNow, TransferRequest, VoteReply
from .quorum import Vote, joint_outcome
from .ready import Role
from .replication import send_append

if TYPE_CHECKING:
    from .core import RaftCore


def campaign(core: RaftCore, *, is_transfer: bool = False) -> None:
    """Start an election, after an election timeout or a TimeoutNow.

    A member does not campaign if it cannot be leader, or if its configuration is stale because a committed membership
    change has not been applied yet.
    """
    if core.role is Role.LEADER:
        core.emit(Event.LEADS_ALREADY)
    elif not core.can_lead:
        core.emit(Event.CANNOT_LEAD)
    elif _has_unapplied_change(core):
        core.emit(Event.CANNOT_CAMPAIGN_YET)
    else:
        core.emit(Event.CAMPAIGNS)
        # Pre-Vote guards against members returning from a partition; a transfer does not need it.
        _request_votes(core, is_pre_vote=core.config.pre_vote and not is_transfer, is_transfer=is_transfer)


def _has_unapplied_change(core: RaftCore) -> bool:
    log = core.log
    index = log.applied + 1
    while index <= log.committed:
        entries = log.entries(index, log.committed, 1 << 20)
        if any(entry.kind is EntryKind.MEMBERSHIP for entry in entries):
            return True
        index = entries[-1].index + 1
    return False


def _request_votes(core: RaftCore, *, is_pre_vote: bool, is_transfer: bool = False) -> None:
    if is_pre_vote:
        core.become_pre_candidate()
        term = core.term + 1
    else:
        core.become_candidate()
        term = core.term
    log = core.log
    configuration = core.configuration
    for member in sorted({*configuration.voters, *configuration.outgoing}):
        if member == core.id:
            # The member's own vote, like any other, counts only once it is durable.
            core.replies.append(VoteReply(member, member, term, True, is_pre_vote))
            continue
        request = RequestVote(core.id, member, term, log.last_index, log.last_term, is_pre_vote, is_transfer)
        core.emit(Event.ASKS_FOR_VOTE, request)
        core.messages.append(request)


def on_request(core: RaftCore, request: RequestVote) -> None:
    """Handle RequestVote: grant or deny the vote.

    Learners vote too, because the candidate may know of this member's promotion before the member does.
    """
    sender = request.sender
    may_vote = (
        core.voted_for == sender
        or (core.voted_for == NOBODY and core.leader == NOBODY)
        or (request.is_pre_vote and request.term > core.term)
    )
    if may_vote and not core.doubts and core.log.is_up_to_date(request.last_index, request.last_term):
        core.emit(Event.VOTES_FOR, request)
        # Reply with the request's term: in a pre-vote it is ahead of the current one.
        core.replies.append(VoteReply(core.id, sender, request.term, True, request.is_pre_vote))
        if not request.is_pre_vote:
            core.election_elapsed = 0
            core.voted_for = sender
    else:
        core.emit(Event.VOTES_AGAINST, request)
        log = core.log
        core.replies.append(
            VoteReply(
                core.id, sender, core.term, False, request.is_pre_vote, log.committed, log.term(log.committed) or 0
            )
        )


def on_reply(core: RaftCore, reply: VoteReply) -> None:
    """Count a vote, and change role if the election is decided.

    A rejection carries the voter's commit index. Without it, a candidate could stay in an outdated configuration
    forever, since the members that know the new one may have been removed and never become leader.
    """
    log = core.log
    if reply.committed > log.committed and log.has(reply.committed, reply.committed_term):
        core.emit(Event.LEARNS_OF_COMMIT, reply)
        log.commit(reply.committed)
    if core.role is not (Role.PRE_CANDIDATE if reply.is_pre_vote else Role.CANDIDATE):
        return
    core.emit(Event.VOTE_CAME, reply)
    core.votes.setdefault(reply.sender, reply.granted)
    configuration = core.configuration
    counted = [vote for member, vote in core.votes.items() if configuration.is_voter(member)]
    core.emit(Event.VOTES_COUNTED, sum(counted), len(counted) - sum(counted), reply)
    outcome = joint_outcome(configuration.voters, configuration.outgoing, core.votes)
    if outcome is Vote.LOST:
        core.become_follower(core.term, NOBODY)
    elif outcome is Vote.WON:
        if reply.is_pre_vote:
            _request_votes(core, is_pre_vote=False)
        else:
            core.become_leader()


# --- leadership transfer


def on_transfer(core: RaftCore, request: TransferRequest) -> None:
    """Handle a transfer request: bring the target's log up to date, then send it TimeoutNow (3.10)."""
    candidate = request.candidate
    if core.role is not Role.LEADER:
        if core.leader != NOBODY:
            core.messages.append(TransferRequest(core.id, core.leader, candidate))
        elif core.role is Role.FOLLOWER:
            core.emit(Event.TRANSFER_DROPPED)
        return
    progress = core.progress.get(candidate)
    if progress is None:
        core.emit(Event.UNKNOWN_MEMBER, candidate)
    elif candidate in core.configuration.learners:
        core.emit(Event.TRANSFER_TO_LEARNER)
    elif core.transferee == candidate:
        core.emit(Event.TRANSFER_GOES_ON, candidate)
    else:
        if core.transferee != NOBODY:
            core.emit(Event.TRANSFER_ENDS, core.transferee)
            core.transferee = NOBODY
        if candidate == core.id:
            core.emit(Event.TRANSFER_TO_SELF)
            return
        core.emit(Event.TRANSFER_BEGINS, candidate)
        core.wake()
        # The transfer has one election timeout to finish; after that, proposals are accepted again.
        core.election_elapsed = 0
        core.transferee = candidate
        core.gave_up_lease = True
        if progress.match_index == core.log.last_index:
            core.messages.append(TimeoutNow(core.id, candidate, core.term))
            core.emit(Event.TIMEOUT_SENT_AT_ONCE, candidate)
        else:
            send_append(core, candidate, progress)


def on_timeout_now(core: RaftCore, message: TimeoutNow) -> None:
    """Handle TimeoutNow: a follower starts an election immediately."""
    if core.role is Role.FOLLOWER:
        core.emit(Event.TIMEOUT_NOW, message.sender)
        campaign(core, is_transfer=True)
    else:
        core.emit(Event.TIMEOUT_IGNORED, message.sender)
