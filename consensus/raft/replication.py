"""Log replication and commitment (paper 5.3, 5.4.2, section 7; dissertation 10.2)."""

from __future__ import annotations

from typing import TYPE_CHECKING

from .events import Event
from .log import size_of
from .messages import AppendEntries, AppendReply, InstallSnapshot, TimeoutNow
from .progress import Flow, Progress
from .quorum import jointly_agreed
from .read_index import release
from .ready import Role

if TYPE_CHECKING:
    from .core import RaftCore


# --- leader: sending entries


def send_append(core: RaftCore, member: int, progress: Progress, *, even_empty: bool = True) -> bool:
    """Send a follower its next entries, or a snapshot if they are compacted; return whether anything was sent.

    ``even_empty`` allows a message without entries, which carries the commit index and prompts a reply from a follower
    whose window is full.
    """
    if progress.is_blocked:
        return False
    log = core.log
    previous = progress.next_index - 1
    previous_term = log.term(previous)
    if previous_term is None:
        return _send_snapshot(core, member, progress)
    entries = ()
    if previous < log.last_index and (progress.flow is not Flow.REPLICATE or not progress.is_full):
        entries = tuple(log.entries(previous + 1, log.last_index, core.config.message_bytes))
    if not entries and not even_empty:
        return False
    committed = log.committed
    core.messages.append(AppendEntries(core.id, member, core.term, previous, previous_term, committed, entries))
    progress.sent(len(entries), size_of(entries), committed)
    return True


def _send_snapshot(core: RaftCore, member: int, progress: Progress) -> bool:
    if not progress.is_active:
        core.emit(Event.SNAPSHOT_FOR_ABSENT, member)
        return False
    snapshot = core.log.newest_snapshot()
    if snapshot is None:
        core.emit(Event.SNAPSHOT_NOT_READY, member)
        return False
    core.emit(Event.SNAPSHOT_SENT, snapshot, member, progress)
    progress.await_snapshot(snapshot.index)
    core.emit(Event.SNAPSHOT_AWAITED, member, progress)
    core.messages.append(InstallSnapshot(core.id, member, core.term, snapshot))
    return True


def broadcast(core: RaftCore) -> None:
    """Send AppendEntries to every follower that is not blocked."""
    for member, progress in core.followers:
        send_append(core, member, progress)


# --- follower: receiving entries


def on_append(core: RaftCore, message: AppendEntries) -> None:
    """Handle AppendEntries: run the consistency check, append the new entries and reply."""
    core.hear_leader(message.sender)
    log = core.log
    previous = message.previous_index
    if previous < log.committed:
        # A stale message. Committed entries always match, and may already be compacted.
        core.replies.append(AppendReply(core.id, message.sender, core.term, log.committed, losses=core.losses))
        return
    if log.has(previous, message.previous_term):
        entries = message.entries
        last = previous + len(entries)
        if entries:
            log.merge(entries)
        if message.commit_index > log.committed:
            log.commit(min(message.commit_index, last))
        core.replies.append(AppendReply(core.id, message.sender, core.term, last, losses=core.losses))
        return
    core.emit(Event.APPEND_REJECTED, message)
    hint, term = log.newest_up_to(min(previous, log.last_index), message.previous_term)
    core.replies.append(AppendReply(core.id, message.sender, core.term, previous, True, hint, term, core.losses))


# --- leader: handling replies


def on_reply(core: RaftCore, reply: AppendReply) -> None:
    """Update a member's progress and the commit index. The leader acknowledges its own writes this way too."""
    if core.role is not Role.LEADER:
        return
    member = reply.sender
    progress = core.progress.get(member)
    if progress is None:
        core.emit(Event.UNKNOWN_MEMBER, member)
        return
    if reply.losses != progress.losses:
        if reply.losses < progress.losses:
            return  # sent before the latest data loss
        core.emit(Event.ENTRIES_LOST, member, progress)
        core.wake()
        progress.lost(reply.losses, reply.index, core.log.last_index)
    progress.is_active = True
    if reply.rejected:
        _lower_next_index(core, progress, reply)
        return
    index = reply.index
    flow = progress.flow
    if not progress.matched(index) and not (flow is Flow.PROBE and progress.match_index == index == progress.probed):
        return  # stale reply; treating it as the answer to a probe could start a duplicate stream
    if flow is Flow.REPLICATE:
        progress.acknowledged(index)
    elif flow is Flow.PROBE:
        if index >= progress.probed:  # otherwise the reply is stale, and more may follow
            progress.replicate()
    elif progress.match_index >= core.log.base_index:
        # The follower can continue from the log, whether or not the snapshot arrived.
        core.emit(Event.SNAPSHOT_ARRIVED, member, progress)
        progress.probe()
        progress.replicate()
    if advance_commit(core):
        release(core)
        broadcast(core)
    elif member != core.id and progress.misses_commit(core.log.committed):
        send_append(core, member, progress)
    if member == core.id:
        return
    # The reply may have freed window space for several messages.
    while send_append(core, member, progress, even_empty=False):
        pass
    if member == core.transferee and progress.match_index == core.log.last_index:
        core.emit(Event.TIMEOUT_SENT, member)
        core.messages.append(TimeoutNow(core.id, member, core.term))


def _lower_next_index(core: RaftCore, progress: Progress, reply: AppendReply) -> None:
    """Lower the next index after a rejection and retry. Each conflicting term costs at most one round trip."""
    core.emit(Event.REJECTION_CAME, reply)
    hint = reply.hint_index
    if reply.hint_term:
        hint, _ = core.log.newest_up_to(hint, reply.hint_term)
    if progress.rejected(reply.index, hint):
        core.emit(Event.PROGRESS_LOWERED, reply.sender, progress)
        if progress.flow is Flow.REPLICATE:
            progress.probe()
        send_append(core, reply.sender, progress)


def advance_commit(core: RaftCore) -> bool:
    """Advance the commit index to the highest entry stored on a majority; return whether it moved.

    Only entries of the leader's current term are committed by counting replicas; earlier ones commit indirectly. An
    older entry can still be overwritten even though a majority stores it (5.4.2, Figure 8).
    """
    matches = {member: progress.match_index for member, progress in core.progress.items()}
    index = jointly_agreed(core.configuration.voters, core.configuration.outgoing, matches)
    log = core.log
    if index <= log.committed or not log.has(index, core.term):
        return False
    log.commit(index)
    return True
