"""Report progress as a bar on a terminal, or otherwise as at most one line per ten percent."""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager

import click

from memoradb.core.clock import monotonic
from memoradb.core.text.printable import printable


@contextmanager
def progress(title: str, quiet_seconds: float = 0) -> Iterator[Callable[[str, float], None]]:
    """Yield a progress callback that takes the current phase and the fraction complete.

    Without a terminal, nothing is printed for the first ``quiet_seconds``.
    """
    if sys.stderr.isatty():
        from rich.console import Console
        from rich.markup import escape
        from rich.progress import Progress

        with Progress(console=Console(stderr=True), transient=True) as bar:
            task = bar.add_task(title, total=1.0)
            yield lambda what, share: bar.update(
                task, completed=share, description=escape(printable(f"{title}: {what}", keep=""))
            )
        return
    shown = -1
    started = monotonic()

    def line(what: str, share: float) -> None:
        nonlocal shown
        tenth = int(share * 10)
        if shown < tenth and monotonic() - started >= quiet_seconds:
            shown = tenth
            click.echo(printable(f"{title}: {shown * 10} % ({what})", keep=""), err=True)

    yield line


def recovery_progress() -> Callable[[int, int], None]:
    """Return a callback for the replay of the log that prints at most one line per ten percent."""
    shown = -1

    def line(done_bytes: int, total_bytes: int) -> None:
        nonlocal shown
        percent = 100 * done_bytes // total_bytes
        if percent // 10 != shown:
            shown = percent // 10
            click.echo(f"Recovering: {percent} % of {total_bytes:,} bytes of log", err=True)

    return line


@contextmanager
def finished() -> Iterator[Callable[[str], None]]:
    """Yield a function that prints a message with the elapsed time."""
    started = monotonic()
    yield lambda what: click.echo(f"{what} in {monotonic() - started:.1f} s.", err=True)
