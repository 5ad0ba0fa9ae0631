"""The server's end of one reader process."""

from __future__ import annotations

import os
import subprocess
import sys
import threading
from collections.abc import Callable
from contextlib import suppress
from queue import Empty, SimpleQueue
from typing import IO, Final

from memoradb.core.clock import monotonic
from memoradb.core.concurrency.cancellation import before_wait
from memoradb.core.ram.garbage import GradualList
from memoradb.memql.result import Shown, StatementResult

from .messages import Advance, Cancel, Done, Failed, Open, Reply, Rows, Run, Started, encode, received

POLL_SECONDS: Final = 0.01
"""Interval at which one of the statements that wait for a reader checks for cancellation. Each check takes the
interpreter from short requests, so the more statements wait, the less often each looks."""

POLL_SECONDS_MAX: Final = 0.1

PATIENCE_SECONDS: Final = 0.5
"""How long a statement waits for a reader to catch up."""

LAG_SECONDS_MAX: Final = 10.0
"""Time without progress after which a reader is replaced."""

OPENING_SECONDS_MAX: Final = 600.0
"""The same for a reader that is starting, and may have indexes to build."""


class Reader:
    """A running reader. Its pipes have their own threads, so that a stuck process blocks no caller."""

    def __init__(self, opened: Open) -> None:
        """Start the process. Raises OSError if the system refuses."""
        self.process = subprocess.Popen(
            [sys.executable, "-P", "-m", f"{__package__}.process"],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            env={**os.environ, "PYTHONPATH": os.pathsep.join(sys.path)},
            start_new_session=True,  # Ctrl-C must leave running statements their grace period
        )
        self.has_opened = False
        self.statements: dict[int, SimpleQueue[Reply]] = {}
        """The replies to each statement in progress."""
        self._behind_since: float | None = None
        self._outbox: SimpleQueue[list[bytes] | None] = SimpleQueue()
        self._outbox.put(encode(opened))
        self._has_ended = False
        for work, pipe in ((self._write, self.process.stdin), (self._read, self.process.stdout)):
            threading.Thread(target=work, args=(pipe,), name="memoradb-reader", daemon=True).start()

    def _write(self, pipe: IO[bytes]) -> None:
        with suppress(OSError), pipe:
            while frames := self._outbox.get():
                pipe.writelines(frames)
                pipe.flush()

    def _read(self, pipe: IO[bytes]) -> None:
        try:
            for message in received(pipe):
                if isinstance(message, Advance):
                    self._behind_since, self.has_opened = None, True
                elif (replies := self.statements.get(message.number)) is not None:
                    replies.put(message)
        finally:
            self._has_ended = True
            pipe.close()

    def _lags(self, seconds: float) -> bool:
        since = self._behind_since
        return self._has_ended or (since is not None and monotonic() - since > seconds)

    @property
    def is_ready(self) -> bool:
        """Whether the reader keeps up with the log."""
        return self.has_opened and not self._lags(PATIENCE_SECONDS)

    @property
    def is_lost(self) -> bool:
        """Whether the reader has died or is stuck."""
        return self._lags(LAG_SECONDS_MAX if self.has_opened else OPENING_SECONDS_MAX)

    def advance(self, position: int) -> None:
        """Ask the reader to apply the log up to a committed position."""
        self._behind_since = self._behind_since or monotonic()
        self._outbox.put(encode(Advance(position)))

    def run(self, run: Run, check: Callable[[], None]) -> StatementResult | None:
        """Return a statement's result, or None if the reader cannot answer. ``check`` may raise to cancel it."""
        try:
            frames = encode(run)
        except RecursionError:
            return None
        replies = self.statements[run.number] = SimpleQueue()
        pieces: list[list[Shown]] = GradualList()
        start_by = monotonic() + PATIENCE_SECONDS
        try:
            self._outbox.put(frames)
            while True:
                check()
                before_wait()
                try:
                    reply = replies.get(timeout=min(POLL_SECONDS * len(self.statements), POLL_SECONDS_MAX))
                except Empty:
                    if self._has_ended or monotonic() > start_by:
                        return None
                    continue
                match reply:
                    case Started():
                        start_by = float("inf")
                    case Rows():
                        pieces.append(reply.piece)
                    case Done():
                        return StatementResult(reply.columns, [], reply.row_count, reply.summary, pieces)
                    case Failed():
                        raise reply.error()
                    case _:
                        return None
        finally:
            del self.statements[run.number]
            self._outbox.put(encode(Cancel(run.number)))

    def close(self) -> None:
        """End the process, which has nothing to save."""
        self.process.kill()
        self.process.wait()
        self._outbox.put(None)
