"""Heartbeats, which maintain leadership and confirm reads, and the quiescence of idle groups.

A quiescent group sends no messages and runs no timers. The leader quiesces when all followers are up to date, and
announces it in a final heartbeat; a follower whose whole log is committed then quiesces too. A member wakes on a client
request or a RequestVote, and its messages wake the others. The failure of a quiescent leader must be detected
externally and reported through ``RaftCore.wake``.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from . import read_index
from .messages import FORMAT, AppendReply, Heartbeat, HeartbeatReply
from .progress import Flow
from .ready import Role
from .replication import send_append

if TYPE_CHECKING:
    from .core import RaftCore


def send(core: RaftCore) -> None:
    """Send a heartbeat to every follower, with the commit index capped at that follower's match index."""
    is_last = core.config.quiet_ticks > 0 and _can_quiesce(core)
    committed, round = core.log.committed, core.rounds.begin(core.id, core.clock)
    for member, progress in core.followers:
        known = min(progress.match_index, committed)
        core.messages.append(Heartbeat(core.id, member, core.term, known, round, is_last, progress.trusted))
        progress.sent_commit = known
    core.is_quiet = is_last


def _can_quiesce(core: RaftCore) -> bool:
    """Return whether the group may quiesce: it has been idle long enough and all followers are up to date."""
    log = core.log
    last = log.last_index
    return (
        core.clock - core.busy_since >= core.config.quiet_ticks
        and log.applied == log.committed == last
        and not (core.rounds.waiting or core.rounds.early or core.transferee or core.configuration.is_joint)
        and all(p.is_active and p.flow is Flow.REPLICATE and p.match_index == last for _, p in core.followers)
    )


def on_heartbeat(core: RaftCore, message: Heartbeat) -> None:
    """Handle a heartbeat: reset the election timer, advance the commit index and reply."""
    core.hear_leader(message.sender)
    log = core.log
    if not core.doubts or message.trusted == core.losses:  # otherwise the leader may count on entries that were lost
        log.commit(message.commit_index)
    if core.doubts:
        if message.trusted == core.losses:
            core.trust(message.sender)
        else:  # report the loss: a leader sends no AppendEntries to a follower it believes is up to date
            core.replies.append(AppendReply(core.id, message.sender, core.term, log.committed, losses=core.losses))
    core.is_quiet = message.is_last and log.committed == log.last_index
    core.messages.append(HeartbeatReply(core.id, message.sender, core.term, message.round, FORMAT, core.reluctance > 0))


def on_reply(core: RaftCore, reply: HeartbeatReply) -> None:
    """Handle a heartbeat reply: resume replication if the follower is behind, and confirm pending reads."""
    if core.role is not Role.LEADER:
        return
    progress = core.progress[reply.sender]
    progress.is_active = True
    progress.is_paused = False
    progress.is_reluctant = reply.is_reluctant
    if progress.match_index < core.log.last_index or progress.flow is Flow.PROBE:
        send_append(core, reply.sender, progress)
    read_index.on_round(core, reply.sender, reply.round)
