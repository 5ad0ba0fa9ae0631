"""Report progress as a bar on a terminal, or otherwise as at most one line per ten percent."""

from __future__ import annotations

import sys
import time
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager, nullcontext

import click

import memoradb
from memoradb.core.printable import printable
from memoradb.database import Database
from memoradb.sample import people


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
    started = time.monotonic()

    def line(what: str, share: float) -> None:
        nonlocal shown
        tenth = int(share * 10)
        if shown < tenth and time.monotonic() - started >= quiet_seconds:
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
    started = time.monotonic()
    yield lambda what: click.echo(f"{what} in {time.monotonic() - started:.1f} s.", err=True)


def load_sample(place: str | Database, name: str = "python", tests: bool = False) -> None:
    """Load the sample graph into a directory or an open database, reporting progress and a final summary."""
    from memoradb.sharing import bulk

    if name == "people":
        with _opened(place) as database:
            if database.execute("MATCH (p:Person) RETURN p LIMIT 1", read_only=True):
                raise click.UsageError("This database has people already: give a new directory.")
            click.echo(database.execute(people.STATEMENT), err=True)
        return
    if name == "memories":
        if not _load_memories(place):
            raise click.UsageError("This database has memories already: give a new directory.")
        return
    started = time.monotonic()
    with progress("Loading the sample") as report:
        loaded = bulk.run(place, "sample", {"tests": tests}, report)
    seconds = time.monotonic() - started
    click.echo(
        f"Loaded {loaded['nodes']:,} nodes and {loaded['relationships']:,} relationships in {seconds:.1f} s "
        f"({loaded['skipped']} files are not Python that this interpreter reads).",
        err=True,
    )
    _load_memories(place)


def _load_memories(place: str | Database) -> bool:
    """Load the made-up memories, or return False if they would mix with others."""
    from memoradb.memory.schema import ANY_MEMORY
    from memoradb.sample import memories

    with _opened(place) as database:
        if database.execute(ANY_MEMORY, read_only=True):
            return False
        memories.load(database)
        click.echo(f"Stored {database.memory.statistics().memories} made-up memories.", err=True)
    return True


def _opened(place: str | Database) -> AbstractContextManager[Database]:
    return memoradb.open(place) if isinstance(place, str) else nullcontext(place)
