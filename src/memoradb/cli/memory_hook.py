"""``memoradb memory hook`` as a click command. ``memoradb.__main__`` bypasses it, except for ``--help``."""

from __future__ import annotations

import click

from memoradb.assistants.hook.command import run

from .options import store_option


@click.command("hook")
@store_option()
@click.option("--capture", is_flag=True, help="Also store what was said, without strings that look like secrets.")
def command(data: str | None, capture: bool) -> None:
    """Remind an assistant of the memories that fit a prompt.

    Reads the assistant's event from standard input, and prints its reply or nothing. `memoradb install` sets it up.
    """
    run(data, capture)
