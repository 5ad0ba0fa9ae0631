"""``memoradb memory hook`` as a click command. ``memoradb.__main__`` bypasses it, except for ``--help``."""

from __future__ import annotations

import click

from memoradb.assistants.hook.command import run

from .options import scope_options, store_option


@click.command("hook")
@store_option()
@click.option("--capture", is_flag=True, help="Also store what was said, without strings that look like secrets.")
@scope_options
@click.option("--client", help="The assistant's name, if its events look like Claude Code's.")
def command(
    data: str | None, capture: bool, only: tuple[str, ...], excepted: tuple[str, ...], client: str | None
) -> None:
    """Brief an assistant when a session starts, and remind it of the memories that fit a prompt.

    Reads the assistant's event from standard input, and prints its reply or nothing. `memoradb install` sets it up.
    """
    given = {"--only": only, "--except": excepted, "--client": [client] if client else []}
    run(data, capture, [(name, value) for name, values in given.items() for value in values])
