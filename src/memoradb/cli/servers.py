"""``memoradb servers``: list and drain the servers that share a store."""

from __future__ import annotations

import os
from typing import Any

import click
from click.core import ParameterSource

from memoradb.core.text.printable import printable
from memoradb.server.settings import Settings

from .options import format_option, target_options


@click.group(invoke_without_command=True)
@target_options
@format_option
@click.pass_context
def servers(context: click.Context, form: str, **target: Any) -> None:
    """Show the servers that share a store, and how many databases each has.

    It asks the server at --url, by default the one at this machine's HTTP port. SHOW DATABASES names each database's
    owner.
    """
    if context.invoked_subcommand is None:
        from .output import show

        show(_execute("SHOW SERVERS", None, **target), form)
    elif any(context.get_parameter_source(one.name or "") is ParameterSource.COMMANDLINE for one in servers.params):
        raise click.UsageError(f"Write the options after `{context.invoked_subcommand}`.")


@servers.command()
@click.argument("name")
@target_options
def drain(name: str, **target: Any) -> None:
    """Move the databases of the server NAME to the others, until `resume` or its restart. It still takes requests."""
    _execute("ALTER SERVER $name DRAIN", name, **target)
    click.echo(printable(f"{name} is handing its databases to the other servers."))


@servers.command()
@click.argument("name")
@target_options
def resume(name: str, **target: Any) -> None:
    """Give the drained server NAME its share of the databases back."""
    _execute("ALTER SERVER $name RESUME", name, **target)
    click.echo(printable(f"{name} is taking its databases back."))


def _execute(text: str, name: str | None, data: str | None, url: str | None, token: str | None) -> Any:
    from .target import opened

    if data is not None:
        raise click.UsageError("Name a server with --url.")
    if url is None:
        config = Settings({}, os.environ).server_config()
        url, token = config.http_url(), token or config.token
    with opened(None, url, token) as server:
        return server.execute(text, {"name": name})
