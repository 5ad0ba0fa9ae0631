"""``memoradb stop``: end the processes that assistants have started, and say what still runs."""

from __future__ import annotations

import sys
from contextlib import suppress

import click

from memoradb.core.text.printable import printable

from .options import data_option


@click.command()
@data_option(False, "Only the processes that use this directory.")
def stop(data: str | None) -> None:
    """Stop your MCP servers, hooks and web UIs, for example before an upgrade.

    Servers, other commands and your programs with the store open are only listed. The exit status is 1 if any of
    them still runs.
    """
    from memoradb.core.host.own_store import directory
    from memoradb.sharing import stopping
    from memoradb.sharing.holder import holder_of

    store = directory(data, make=False)
    ended, running = stopping.stop(store if data else None)
    left = {entry.process.pid: str(entry) for entry in running}
    for path in sorted({store, *(entry.store for entry in ended if entry.store)}):
        with suppress(OSError):  # not a store that this user can open
            if holder := holder_of(path):
                left[holder.pid] = f"{left.get(holder.pid, holder)}, which has {path} open"
    for entry in ended:
        click.echo(printable(f"Stopped {entry}."))
    if any(entry.command == "mcp" for entry in ended):
        click.echo("Open assistants have no memory tools until you restart them.")
    for description in left.values():
        click.echo(printable(f"Still running: {description}."))
    if left:
        click.echo("End each where it was started, or close its assistant.")
        sys.exit(1)
    if not ended:
        click.echo("Nothing was running.")
