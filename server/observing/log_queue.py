"""Logging that never blocks: a background thread writes, and what it cannot keep up with is dropped and counted."""

from __future__ import annotations

import atexit
import logging
import threading
from typing import Final

from memoradb.core.text.printable import printable

WAITING_MAX: Final = 2_000
"""Maximum entries waiting to be written. Further ones are dropped and counted."""

CLOSE_SECONDS: Final = 2.0
"""How long ``close`` waits for a destination that blocks."""


class LogQueue[T]:
    """Passes entries to ``_write``, in a thread that exists only while some are waiting. Thread-safe."""

    def __init__(self) -> None:
        self.dropped = 0
        self._waiting: list[T] = []
        self._lock = threading.RLock()  # a finalizer may log while this thread holds it
        self._writer: threading.Thread | None = None

    def _write(self, entries: list[T]) -> None:
        raise NotImplementedError

    def put(self, entry: T) -> None:
        """Queue an entry, or drop it."""
        with self._lock:
            if len(self._waiting) >= WAITING_MAX:
                self.dropped += 1
                return
            self._waiting.append(entry)
            if self._writer is None or not self._writer.is_alive():
                writer = threading.Thread(target=self._drain, name="memoradb-log-output", daemon=True)
                writer.start()
                self._writer = writer

    def close(self, seconds: float | None = CLOSE_SECONDS) -> None:
        """Wait up to ``seconds`` for the remaining entries to be written."""
        if (writer := self._writer) is not None:
            writer.join(seconds)

    def _drain(self) -> None:
        while True:
            with self._lock:
                if not self._waiting:
                    self._writer = None
                    return
                entries, self._waiting = self._waiting, []
            try:
                self._write(entries)
            except OSError:
                with self._lock:
                    self.dropped += len(entries)


class _Stream(LogQueue[str]):
    """Lines for a standard stream. It avoids Python's file object, whose lock a blocked write would hold at exit."""

    def __init__(self, descriptor: int) -> None:
        super().__init__()
        self._descriptor = descriptor
        atexit.register(self.close)

    def _write(self, entries: list[str]) -> None:
        with open(self._descriptor, "w", encoding="utf-8", errors="backslashreplace", closefd=False) as file:
            file.writelines(f"{entry}\n" for entry in entries)


STDOUT: Final = _Stream(1)
STDERR: Final = _Stream(2)


class LogFormatter(logging.Formatter):
    """Escapes control characters and indents continuation lines, so that quoted text cannot forge a record."""

    def format(self, record: logging.LogRecord) -> str:
        return printable(super().format(record)).replace("\n", "\n  ")


class _Handler(logging.Handler):
    def emit(self, record: logging.LogRecord) -> None:
        try:
            STDERR.put(self.format(record))
        except Exception:  # ``handleError`` would write to the stream itself
            STDERR.dropped += 1


def log_in_background() -> None:
    """Send this process's log and warnings to standard error, unless it has set up logging. Only for our commands."""
    if not logging.root.handlers:
        handler = _Handler()
        handler.setFormatter(LogFormatter("%(asctime)s %(levelname)s %(name)s: %(message)s"))
        logging.basicConfig(level=logging.WARNING, handlers=[handler])
        logging.captureWarnings(True)
