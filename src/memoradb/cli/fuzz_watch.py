"""Show the progress of a fuzzing campaign, and end it with its tally, also after a signal.

A signal only sets a flag, which the campaign reads between cases. An exception from a handler would surface inside a
query, where an oracle or Hypothesis could take it for that query's failure.
"""

from __future__ import annotations

import os
import signal
import sys
import threading
from collections.abc import Callable
from types import FrameType
from typing import Final, NamedTuple, NoReturn

import click

from memoradb.core.clock import monotonic

from .ending import signals

PROGRESS_SECONDS_MIN: Final = 5.0
PROGRESS_SECONDS_MAX: Final = 60.0
"""Bounds of the pause between two lines of progress, which is a tenth of the time so far."""

GRACE_SECONDS: Final = 3.0
"""Time that the current case gets after a signal. Then the process exits without it, since it may never end."""

POLL_SECONDS: Final = 0.1
"""Interval at which the flag is read. A handler must not take a lock, so it cannot wake the thread."""


class Status(NamedTuple):
    """The state of a campaign: a line of progress, the text to print if it ends now, and the number of findings."""

    progress: str
    tally: str
    findings: int


class Watch:
    """Runs a campaign in the main thread, while another thread reports on it by calling ``status``."""

    def __init__(self, status: Callable[[], Status]) -> None:
        self._status = status
        self._signal: int | None = None
        self._ended = threading.Event()

    @property
    def is_interrupted(self) -> bool:
        """Whether a signal has asked the campaign to stop."""
        return self._signal is not None

    def run(self, campaign: Callable[[], object]) -> NoReturn:
        """Run the campaign, print its tally, and exit."""
        handlers = {number: signal.signal(number, self._on_signal) for number in signals()}
        reporter = threading.Thread(target=self._report, name="memoradb-fuzz", daemon=True)
        reporter.start()
        try:
            try:
                campaign()
            finally:
                self._ended.set()
                reporter.join()
            sys.exit(self._print_tally())
        finally:
            for number, handler in handlers.items():
                signal.signal(number, handler)

    def _on_signal(self, number: int, frame: FrameType | None) -> None:
        self._signal = number

    def _report(self) -> None:
        started, due = monotonic(), PROGRESS_SECONDS_MIN
        try:
            while not self.is_interrupted and not self._ended.wait(POLL_SECONDS):
                seconds = monotonic() - started
                if seconds >= due:
                    status = self._status()
                    click.echo(f"{seconds:.0f} s: {status.progress}, {status.findings} findings", err=True)
                    due = seconds + min(max(seconds / 10, PROGRESS_SECONDS_MIN), PROGRESS_SECONDS_MAX)
            if not self._ended.wait(GRACE_SECONDS):
                os._exit(self._print_tally())
        except OSError:  # the reader of the pipe has left
            os._exit(1)

    def _print_tally(self) -> int:
        """Print the tally, and return the exit status."""
        status = self._status()
        if self._signal is not None:
            click.echo(f"Interrupted by {signal.Signals(self._signal).name}.", err=True)
        click.echo(status.tally)
        if status.findings:
            return 1
        return 0 if self._signal is None else 128 + self._signal
