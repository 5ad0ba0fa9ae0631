"""Show how far a long ``CALL { } IN TRANSACTIONS`` has come.

A thread polls ``SHOW TRANSACTIONS``, which works alike for a directory, another process's store and a server.
"""

from __future__ import annotations

import re
import sys
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from contextvars import copy_context
from threading import Event, Thread
from typing import TYPE_CHECKING, Final

from memoradb.core.clock import monotonic
from memoradb.core.errors import MemoraDBError

from .target import concurrent_reader

if TYPE_CHECKING:
    from .target import Target

POLL_SECONDS: Final = 1.0
LINE_SECONDS: Final = 5.0
"""The time between reports without a terminal, where each takes a line."""

_BATCHED: Final = re.compile(r"\b(?:IN|CONCURRENT)\s+TRANSACTIONS\b", re.IGNORECASE)
_RUNNING: Final = """\
SHOW TRANSACTIONS YIELD currentQuery, currentQueryProgress AS done, elapsedTime
WHERE currentQuery = $text AND done IS NOT NULL
RETURN elapsedTime.milliseconds / 1000.0, done.rows, done.transactions"""


@contextmanager
def batch_progress(target: Target, text: str) -> Iterator[None]:
    """Report on standard error while the block runs the statement ``text``."""
    if not _BATCHED.search(text):  # saves other statements a thread and a connection
        yield
        return
    ended = Event()
    reports = _reports(target, text, monotonic(), ended)
    # The context has the client's name, and a read sees only the transactions with that name.
    reporter = Thread(target=copy_context().run, args=(_print, reports), daemon=True)
    reporter.start()
    try:
        try:
            yield
        finally:
            ended.set()
            reporter.join(POLL_SECONDS)  # a server that hangs must not hold up Ctrl-C
    except KeyboardInterrupt:
        print("\nBatches that were already committed stay in the database.", file=sys.stderr)
        raise


def _reports(target: Target, text: str, started: float, ended: Event) -> Iterator[str]:
    if ended.wait(POLL_SECONDS):
        return
    # A full server refuses the connection. The statement goes on regardless.
    with suppress(MemoraDBError), concurrent_reader(target) as read:
        while not ended.is_set():
            running = read(_RUNNING, {"text": text}).rows
            seconds = monotonic() - started
            # Another client may run the same text. Ours is the first that began after ``started``.
            ours = max((tuple(row) for row in running if row[0] <= seconds), default=None)
            if ours and not ended.is_set():
                _, rows, transactions = ours
                yield f"Rows committed: {rows:,} (transactions: {transactions:,}, {seconds:.0f} s)"
            ended.wait(POLL_SECONDS if sys.stderr.isatty() else LINE_SECONDS)


def _print(reports: Iterator[str]) -> None:
    """Print a line for each report. On a terminal, each replaces the last, and none is left."""
    is_terminal, report = sys.stderr.isatty(), ""
    for report in reports:
        print(report, end="\r" if is_terminal else "\n", file=sys.stderr, flush=True)
    if is_terminal and report:
        print(" " * len(report), end="\r", file=sys.stderr, flush=True)
