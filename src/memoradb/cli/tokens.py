"""``memoradb token``: add, list and revoke the named tokens of a database."""

from __future__ import annotations

import os

import click

from memoradb.core.printable import printable
from memoradb.server.settings import Settings
from memoradb.sharing.store import directory

from .config import with_settings


@click.group()
def token() -> None:
    """Manage the named tokens that clients present. A running server sees changes at once."""


@token.command()
@with_settings("data")
@click.argument("name")
@click.option("--read-only", is_flag=True, help="Refuse all writes made with this token.")
def add(settings: Settings, name: str, read_only: bool) -> None:
    """Create a token and print it. The first token turns authentication on."""
    import memoradb
    from memoradb.server.tokens import add_token
    from memoradb.sharing.claim import IDENTITY

    data = directory(settings.values["data"])
    if not os.path.exists(os.path.join(data, IDENTITY)):
        memoradb.open(data).close()  # creates the database, or rejects a directory with unrelated files
    click.echo(add_token(data, name, read_only))
    click.echo(f"Added `{name}`. Keep the token now: only its hash is stored.", err=True)


@token.command(name="list")
@with_settings("data")
def list_tokens(settings: Settings) -> None:
    """List the tokens' names, rights and creation times."""
    from memoradb.server.tokens import read_tokens

    data = directory(settings.values["data"], make=False)
    tokens = read_tokens(data)
    if not tokens:
        click.echo(f"{data} has no named tokens.", err=True)
    for found in tokens:
        rights = "read-only" if found.read_only else "read-write"
        click.echo(printable(f"{found.name:<20} {rights:<11} {found.created}", keep=""))


@token.command()
@with_settings("data")
@click.argument("name")
def revoke(settings: Settings, name: str) -> None:
    """Revoke a token. Authentication stays on, even if it was the last one."""
    from memoradb.server.tokens import FILE, read_tokens, revoke_token

    data = directory(settings.values["data"], make=False)
    revoke_token(data, name)
    click.echo(f"Revoked `{name}`.")
    if not read_tokens(data):
        click.echo(
            f"Authentication stays on. To turn it off, delete {os.path.join(data, FILE)} and restart the server."
        )
