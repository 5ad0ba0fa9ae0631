"""Install the leader's snapshot on a follower that has fallen too far behind (paper, section 7)."""

from __future__ import annotations

from typing import TYPE_CHECKING

from .events import Event
from .messages import AppendReply, InstallSnapshot, Snapshot
from .proposal import configure

if TYPE_CHECKING:
    from .core import RaftCore


def on_snapshot(core: RaftCore, message: InstallSnapshot) -> None:
    """Handle InstallSnapshot and acknowledge the resulting log position."""
    core.hear_leader(message.sender)
    snapshot = message.snapshot
    if _restore(core, snapshot):
        core.emit(Event.SNAPSHOT_TAKEN, snapshot)
        index = core.log.last_index
    else:
        core.emit(Event.SNAPSHOT_IGNORED, snapshot)
        index = core.log.committed
    core.replies.append(AppendReply(core.id, message.sender, core.term, index, losses=core.losses))


def _restore(core: RaftCore, snapshot: Snapshot) -> bool:
    """Replace the log and configuration with the snapshot; return False if the log already covers it.

    The snapshot need not list this member, because it may predate the entry that added it.
    """
    log = core.log
    if snapshot.index <= log.committed:
        return False
    if log.has(snapshot.index, snapshot.term):
        core.emit(Event.SNAPSHOT_KNOWN, snapshot)
        log.commit(snapshot.index)
        return False
    log.restore(snapshot)
    core.progress.clear()
    configure(core, snapshot.configuration)
    core.emit(Event.SNAPSHOT_RESTORED, snapshot)
    return True
