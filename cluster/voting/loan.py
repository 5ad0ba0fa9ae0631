"""Lends the full log segments and ``past/`` to the engine, which alone can read payloads and so redact them.

Appending goes on meanwhile. Compression, retention, backfill and the receipt of a checkpoint wait.
"""

from __future__ import annotations

from collections.abc import Callable

from memoradb.storage.log.place import LogPlace
from memoradb.storage.log.writer import LogWriter
from memoradb.storage.opening.past import Past

from ..engine_messages import Borrow, Lent, Word
from ..jobs import Job, Lane
from .backfill import Backfill, BackfillSource
from .queued_log import QueuedLog


class Loan:
    """The voter's side of ``Borrow``. It answers after a job in each lane, so that no earlier job is still running."""

    def __init__(
        self,
        log: LogWriter,
        queue: QueuedLog,
        past: Past,
        backfill: Backfill,
        source: BackfillSource,
        start: Callable[[Job], None],
        say: Callable[[Word], None],
    ) -> None:
        self._log, self._queue, self._past, self._backfill, self._source = log, queue, past, backfill, source
        self._start, self._say = start, say
        self._asked: Borrow | None = None
        self._has_begun = False
        queue.is_lent = True  # until an engine says that it is not rewriting

    def ask(self, borrow: Borrow) -> None:
        """Take the engine's request."""
        self._asked, self._has_begun = borrow, False

    def end(self, is_rewriting: bool = False) -> None:
        """Drop the request, and take the files back unless the engine is still rewriting them."""
        if self._asked is not None:
            self._start(Job(Lane.FILES, self._log.entries.forget))  # its mappings keep the replaced files on the disk
        self._asked, self._queue.is_lent = None, is_rewriting

    def work(self, may_begin: bool) -> None:
        """Begin a loan that was asked for. If the disk is full, the engine gets no answer."""
        borrow = self._asked
        if borrow is None or self._has_begun or not may_begin:
            return
        self._has_begun = self._queue.is_lent = True

        def forget(place: LogPlace) -> None:
            self._start(Job(Lane.FILES, self._log.entries.forget, lambda _: close_past(place)))

        def close_past(place: LogPlace) -> None:
            self._start(Job(Lane.UPKEEP, self._close_past, lambda _: answer(place)))

        def answer(place: LogPlace) -> None:
            self._backfill.interrupt()
            self._say(Lent(borrow.number, place))

        begin = self._log.begin_segment if borrow.rolls else lambda: self._log.place
        self._start(Job(Lane.LOG, begin, forget, lambda _: None))

    def _close_past(self) -> None:
        self._source.forget()
        self._past.close()
