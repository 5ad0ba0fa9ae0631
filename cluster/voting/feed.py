"""One session with the engine, as the voter sees it: what was sent, and whether the engine keeps up.

The feed is a cursor into the log, not a queue. A slow engine therefore costs no memory and never delays a vote.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

from memoradb.consensus.raft.core import RaftCore
from memoradb.consensus.raft.log import size_of
from memoradb.consensus.raft.messages import Entry, EntryKind
from memoradb.consensus.raft.ready import Role

from ..engine_messages import Apply, Load, Ping, Word
from .old_entries import BATCH_ENTRIES

GATHER_TICKS: Final = 5
"""Time between a follower's batches while nobody waits for them. Large batches are much cheaper to apply."""
PING_TICKS: Final = 10
"""Time between pings while entries flow."""
BEHIND_TICKS: Final = 30
"""Time without an answer after which the engine counts as behind."""
SILENT_TICKS: Final = 1_000
"""Time without an answer or progress after which the engine counts as stuck. One large sort can stop it for seconds."""


class Feed:
    """Sends committed entries to an engine, at most ``Config.apply_bytes`` ahead of its answers."""

    def __init__(self, core: RaftCore, say: Callable[[Word], None], session: int, applied: int) -> None:
        self._core = core
        self._say = say
        self.session = session
        self.sent = applied
        """The index that the engine reaches when it has heard everything."""
        self.confirmed = self._pinged_index = applied
        """The index that the engine had reached when it last answered a ping."""
        self.wanted = 0
        """The highest index that somebody in the engine waits for."""
        self.is_loading = self.is_disk_low = False
        self.is_fetching = True
        """See ``Ping``."""
        self._own_term = self._own_first = 0
        """The commands of this term from this index on came from this session."""
        self._sent_at = self._pinged_at = core.clock - PING_TICKS
        self._progress_at: int | None = None
        """When the engine last reported progress, if it has since it last answered."""
        self._bytes = 0
        """Size of the entries that the engine has not confirmed."""
        self._pinged_bytes: int | None = None
        """How much of that the unanswered ping confirms; None if there is no such ping."""

    @property
    def _silence(self) -> int:
        return 0 if self._pinged_bytes is None else self._core.clock - self._pinged_at

    @property
    def is_silent(self) -> bool:
        """Whether the engine seems to be stuck."""
        has_progressed = self._progress_at is not None and self._core.clock - self._progress_at < SILENT_TICKS
        return self._silence >= SILENT_TICKS and not has_progressed

    @property
    def is_applying(self) -> bool:
        """Whether the engine is behind because of a long entry."""
        return self._progress_at is not None and self._silence >= BEHIND_TICKS

    @property
    def is_behind(self) -> bool:
        """Whether the engine would need noticeable time before it could take writes."""
        return self.is_loading or self._silence >= BEHIND_TICKS or self._core.log.applied - self.sent > BATCH_ENTRIES

    @property
    def gathers_for(self) -> int:
        """Ticks for which committed entries are still held back to form a batch, or 0."""
        core = self._core
        if self.wanted > self.sent or core.role is Role.LEADER or not 0 < core.log.applied - self.sent < BATCH_ENTRIES:
            return 0
        return max(0, self._sent_at + GATHER_TICKS - core.clock)

    def proposed(self, first: int, last: int) -> None:
        """Record that the log has taken entries from this session."""
        self.wanted = max(self.wanted, last)
        if self._own_term != self._core.term:
            self._own_term, self._own_first = self._core.term, first

    def ping(self) -> None:
        """Ask for a sign of life, unless one is outstanding."""
        if self._pinged_bytes is None:
            self._pinged_bytes, self._pinged_at = self._bytes, self._core.clock
            self._pinged_index = self.sent
            self._say(Ping(self.is_fetching))

    def pong(self, is_disk_low: bool) -> None:
        """Take the answer to ``ping``."""
        self.confirmed = self._pinged_index
        self._bytes -= self._pinged_bytes or 0
        self._pinged_bytes, self.is_disk_low = None, is_disk_low
        self._progress_at = None

    def progress(self) -> None:
        """Take a report that the engine is applying a long entry."""
        self._progress_at = self._core.clock

    def work(self) -> None:
        """Send what is due."""
        core = self._core
        log, window = core.log, core.config.apply_bytes
        if self.sent < log.applied and not (self.is_loading or log.snapshot or self.gathers_for):
            if self.sent < log.base_index:
                self.is_loading = True
                self._say(Load(log.base_index))
            else:
                self._send(window)
        if self._bytes and (2 * self._bytes >= window or core.clock - self._pinged_at >= PING_TICKS):
            self.ping()

    def _send(self, window: int) -> None:
        log = self._core.log
        while self.sent < log.applied and self._bytes < window:
            entries = log.entries(self.sent + 1, log.applied, window - self._bytes)
            if not entries:
                return  # they are being read
            if entries[0].term == self._own_term == entries[-1].term and entries[0].index >= self._own_first > 0:
                entries = [Entry(e.index, e.term, e.kind) if e.kind is EntryKind.COMMAND else e for e in entries]
            self._say(Apply(entries))
            self._bytes += size_of(entries)
            self.sent, self._sent_at = entries[-1].index, self._core.clock
