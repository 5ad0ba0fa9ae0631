"""Saves the messages that would carry nothing but a new commit index: half of all, while writes keep coming."""

from __future__ import annotations

from collections.abc import Iterable

from memoradb.consensus.codec import PeerMessage
from memoradb.consensus.raft.core import RaftCore
from memoradb.consensus.raft.messages import AppendEntries
from memoradb.consensus.raft.progress import Flow


class CommitNotices:
    """Delays an empty AppendEntries until the next message to its follower. Another AppendEntries replaces it."""

    def __init__(self, core: RaftCore) -> None:
        self._core = core
        self._held: dict[int, AppendEntries] = {}
        self.due = 0
        """The tick at which the delayed messages are sent anyway, or 0 if there are none."""

    def sift(self, messages: Iterable[PeerMessage], outbox: list[PeerMessage], may_delay: bool) -> None:
        """Move the messages that should be sent now to ``outbox``."""
        core, held = self._core, self._held
        for message in messages:
            earlier = held.pop(message.to, None)
            if not isinstance(message, AppendEntries):
                outbox += (earlier, message) if earlier else (message,)
            elif not message.entries and (known := core.progress.get(message.to)) and known.flow is Flow.REPLICATE:
                held[message.to] = message
            else:
                outbox.append(message)
        if held and (not may_delay or 0 < self.due <= core.clock):
            outbox += held.values()
            held.clear()
        self.due = (self.due or core.clock + 2) if held else 0  # the current tick may be almost over
