"""``memoradb token``: add, list and revoke the named tokens of a database."""

from __future__ import annotations

import json
import os
from datetime import UTC, datetime
from typing import Any

import click

from memoradb.core.host.own_store import directory
from memoradb.core.text.printable import printable
from memoradb.server.settings import Settings

from .config import with_settings
from .options import json_option


@click.group()
def token() -> None:
    """Manage the named tokens that clients present. A running server sees changes at once."""


@token.command()
@with_settings("data")
@click.argument("name")
@click.option("--read-only", is_flag=True, help="Refuse all writes made with this token.")
@click.option("--space", "spaces", multiple=True, metavar="NAME", help="Limit it to this space; the first is its home.")
@click.option("--read-space", "read_spaces", multiple=True, metavar="NAME", help="A space that it may only read.")
@click.option(
    "--database", "databases", multiple=True, metavar="NAME", help="Limit it to this one of several databases."
)
@click.option("--expires", metavar="WHEN", help="A duration (12h, 90d) or a date, after which it is refused.")
@click.option("--metrics-only", is_flag=True, help="Let it read the metrics and nothing else.")
def add(
    settings: Settings,
    name: str,
    spaces: tuple[str, ...],
    read_spaces: tuple[str, ...],
    databases: tuple[str, ...],
    expires: str | None,
    **flags: bool,
) -> None:
    """Create a token and print it."""
    import memoradb
    from memoradb.memql.administration.secrets import expiry
    from memoradb.server.access.tokens import add_token
    from memoradb.sharing.claim import IDENTITY

    end = None if expires is None else expiry(expires, datetime.now(UTC).replace(microsecond=0))
    limits: dict[str, Any] = {"spaces": spaces if spaces or read_spaces else None, "read_spaces": read_spaces, **flags}
    data = directory(settings.values["data"])
    if not os.path.exists(os.path.join(data, IDENTITY)):
        memoradb.open(data).close()  # creates the database, or rejects a directory with unrelated files
    click.echo(add_token(data, name, databases=databases or None, expires=end, **limits))
    click.echo(f"Added `{name}`. Keep the token now: only its hash is stored.", err=True)


@token.command(name="list")
@with_settings("data")
@json_option
def list_tokens(settings: Settings, as_json: bool) -> None:
    """List the tokens' names, rights and creation times."""
    from memoradb.server.access.tokens import read_tokens

    data = directory(settings.values["data"], make=False)
    tokens = read_tokens(data)
    if not tokens:
        click.echo(f"{data} has no named tokens.", err=True)
    for found in tokens:
        if as_json:
            fields = ("name", "read_only", "metrics_only", "spaces", "read_spaces", "databases", "created", "expires")
            click.echo(json.dumps({name: getattr(found, name) for name in fields}, default=datetime.isoformat))
            continue
        rights = "metrics" if found.metrics_only else "read-only" if found.read_only else "read-write"
        named = {"space": found.spaces, "read-space": found.read_spaces, "database": found.databases}
        limits = "".join(f"  {kind} {name!r}" for kind, names in named.items() for name in names or ())
        limits += f"  expires {found.expires.isoformat()}" if found.expires else ""
        click.echo(printable(f"{found.name:<20} {rights:<11} {found.created}{limits}", keep=""))
    if not as_json:
        click.echo("The tokens of users are not in this list. The statement SHOW TOKENS lists them.", err=True)


@token.command()
@with_settings("data")
@click.argument("name")
def revoke(settings: Settings, name: str) -> None:
    """Revoke a token. Authentication stays on, even if it was the last one."""
    from memoradb.server.access.tokens import read_tokens, revoke_token

    data = directory(settings.values["data"], make=False)
    revoke_token(data, name)
    click.echo(f"Revoked `{name}`.")
    if not read_tokens(data):
        click.echo("It was the last one. Authentication stays on.")
