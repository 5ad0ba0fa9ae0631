"""Saves half of the messages of a busy group.

After each commit Raft tells the followers with an empty AppendEntries, which they answer. Under load the next entries
follow at once and carry the same news.
"""

from __future__ import annotations

import math
from collections.abc import Iterable
from typing import Final

from memoradb.consensus.codec import PeerMessage
from memoradb.consensus.raft.messages import AppendEntries

HOLD_SECONDS: Final = 0.003
"""The longest time that a notice waits for entries to replace it."""


class CommitNotices:
    """Holds back empty AppendEntries until ``due``, or until another message goes to the same member."""

    def __init__(self) -> None:
        self.due = math.inf
        self._held: dict[int, AppendEntries] = {}

    def sift(self, messages: Iterable[PeerMessage], now: float) -> list[PeerMessage]:
        """Return what must be sent now."""
        held, passed = self._held, []
        for message in messages:
            notice = held.pop(message.to, None)
            if not isinstance(message, AppendEntries):
                passed += (notice, message) if notice else (message,)
            elif message.entries:
                passed.append(message)
            else:
                held[message.to] = message
        if now >= self.due:
            passed += held.values()
            held.clear()
        self.due = min(self.due, now + HOLD_SECONDS) if held else math.inf
        return passed
