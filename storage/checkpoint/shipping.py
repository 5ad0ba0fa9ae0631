"""When a database needs checkpoints if each opening downloads the latest one, and the log after it."""

from __future__ import annotations

import threading
from collections.abc import Callable
from typing import Final

from memoradb.core.limits import SEGMENT_BYTES, SEGMENT_BYTES_FIRST

from ..log.writer import LogWriter
from .manifest import Manifest

TAIL_FRACTION: Final = 0.75
"""The log after a checkpoint, as a share of its size, at which the next one is due."""
TAIL_BYTES_MIN: Final = 128 << 10
HISTORY_SHARE: Final = 256
"""The tail may also be one part in this many of the whole log, so that a long history has few segments."""
SEGMENT_SHARE: Final = 4
"""A checkpoint begins a segment if the current one holds more than one part in this many of a full tail."""
LARGE_COMMIT_BYTES: Final = 64 << 10
WAIT_SECONDS: Final = 1.0
"""How long a large commit waits for a checkpoint that is due. Otherwise such commits would outrun the checkpoints."""


class Shipping:
    """The part of a ``Checkpointer`` that keeps that download in proportion to the present state."""

    def __init__(self, writer: LogWriter, latest: Manifest | None, send: Callable[[], None]) -> None:
        """``send`` is called after each checkpoint."""
        self._writer, self._send = writer, send
        self.tail_bytes_max = TAIL_BYTES_MIN if latest is None else _tail_bytes_max(latest)
        self.opened_at = latest.position if latest else None
        """The checkpoint here is kept, so that later moments need no download, and retention can pass the earlier."""
        self._sent = threading.Condition()
        self._bytes_seen = writer.bytes
        self._is_throttling = False

    def prepare(self) -> None:
        """Separate the present from the past, just before a checkpoint pins it. Requires the writer lock."""
        if self._writer.place.offset_bytes > self.tail_bytes_max // SEGMENT_SHARE:
            self._writer.begin_segment(SEGMENT_BYTES_FIRST)

    def ship(self, manifest: Manifest) -> None:
        """Send a new checkpoint."""
        self._send()
        self.tail_bytes_max = _tail_bytes_max(manifest)

    def wake(self) -> None:
        """Let the commits in ``throttle`` look again."""
        with self._sent:
            self._sent.notify_all()

    def throttle(self, is_due: Callable[[], bool]) -> None:
        """After a commit, wait for a due checkpoint if this one or a concurrent one was large."""
        before, self._bytes_seen = self._bytes_seen, self._writer.bytes
        if self._is_throttling or self._bytes_seen - before >= LARGE_COMMIT_BYTES:
            with self._sent:
                self._is_throttling = True
                self._sent.wait_for(lambda: not is_due(), WAIT_SECONDS)
                self._is_throttling = False


def _tail_bytes_max(manifest: Manifest) -> int:
    size = sum(file.size for file in manifest.files)
    return max(TAIL_BYTES_MIN, int(TAIL_FRACTION * size), min(SEGMENT_BYTES, manifest.log_bytes // HISTORY_SHARE))
