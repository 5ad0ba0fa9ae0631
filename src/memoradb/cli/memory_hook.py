"""``memoradb memory hook`` as a click command. ``memoradb.__main__`` bypasses it, except for ``--help``."""

from __future__ import annotations

from typing import Any

import click

from memoradb.assistants.hook.command import run

from .options import scope_options, server_options, space_options, space_words, store_option


@click.command("hook")
@store_option()
@server_options
@space_options
@click.option("--capture", is_flag=True, help="Also store what was said, without strings that look like secrets.")
@scope_options
@click.option("--client", help="The assistant's name, if its events look like Claude Code's.")
def command(
    data: str | None,
    capture: bool,
    only: tuple[str, ...],
    excepted: tuple[str, ...],
    client: str | None,
    remote: Any,
    **spaces: tuple[str, ...],
) -> None:
    """Brief an assistant when a session starts, and remind it of the memories that fit a prompt.

    Reads the assistant's event from standard input, and prints its reply or nothing. `memoradb install` sets it up.
    """
    given = {"--only": only, "--except": excepted, "--client": [client] if client else []}
    words = remote.options if remote else []
    options = [(name, value) for name, values in given.items() for value in values]
    run(data, capture, [*options, *space_words(**spaces), *zip(words[::2], words[1::2], strict=True)])
