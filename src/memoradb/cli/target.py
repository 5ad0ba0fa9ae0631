"""Open the database or server that a command works on, and parse statement parameters."""

from __future__ import annotations

import os
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from glob import iglob
from pathlib import Path
from typing import TYPE_CHECKING, Any, TypeAlias

import click
import msgspec

import memoradb
from memoradb.core.printable import printable
from memoradb.sharing.store import directory

if TYPE_CHECKING:
    Target: TypeAlias = memoradb.Database


@contextmanager
def opened(
    data: str | None, url: str | None, token: str | None, import_directory: str | None = None, read: str | None = None
) -> Iterator[Target]:
    """Connect to ``url`` or open ``data``. If neither is given, open the default store."""
    if data is not None and url is not None:
        raise click.UsageError("Give either --data DIRECTORY or --url ADDRESS.")
    given = context.meta if (context := click.get_current_context(silent=True)) else {}
    user, ca_file, password = given.get("memoradb.user"), given.get("memoradb.ca_file"), None
    if url is None and (user or ca_file):
        raise click.UsageError("--user and --ca-file need --url.")
    if token_file := given.get("memoradb.token_file"):
        from memoradb.server.client.assistant import Remote

        if url is None:
            raise click.UsageError("--token-file needs --url.")
        token = Remote(url, os.path.expanduser(token_file)).token()
    if user is not None:
        token, password = (
            None,
            os.environ.get("MEMORADB_PASSWORD") or click.prompt("Password", hide_input=True, err=True),
        )
    if url is not None:
        if import_directory is not None:
            raise click.UsageError("A server reads its own files: give --import-directory to `memoradb serve`.")
        with memoradb.connect(
            url, token=token, user=user, password=password, ca_file=ca_file, read=read or "bookmark"
        ) as client:
            yield client
    elif read is not None:
        raise click.UsageError("--read needs --url.")
    else:
        is_new = data and not os.path.exists(data)
        with memoradb.open(
            directory(data), import_directory="." if import_directory is None else import_directory
        ) as database:
            if data and is_new:
                click.echo(printable(f"Created a new database in {data}.{_similar(data)}"), err=True)
            yield database


def confirm_new(path: str) -> None:
    """Ask before a missing directory is created. Without a terminal, raise ``click.UsageError``."""
    if not os.path.exists(path):
        missing = printable(f"There is no database in {path}.{_similar(path)}")
        if not sys.stdin.isatty():
            raise click.UsageError(f"{missing} With --data, it is created.")
        click.confirm(f"{missing}\nCreate a new one?", abort=True)


def _similar(path: str) -> str:
    """Suggest a database of a similar name beside ``path``."""
    from memoradb.memql.syntax.suggest import closest

    parent = Path(path).parent
    name = closest(Path(path).name, (os.path.dirname(file) for file in iglob("*/memoradb.json", root_dir=parent)))
    return "" if name is None else f" Did you mean {parent / name}?"


def parse_parameters(pairs: tuple[str, ...]) -> dict[str, Any]:
    """Parse ``name=JSON`` pairs. A value that is not valid JSON is taken as a string.

    >>> parse_parameters(("n=3", "name=Ada"))
    {'n': 3, 'name': 'Ada'}
    """
    found: dict[str, Any] = {}
    for pair in pairs:
        name, mark, text = pair.partition("=")
        if not mark or not name:
            raise click.UsageError(f"A parameter is written NAME=VALUE, not {pair!r}.")
        try:
            found[name] = msgspec.json.decode(text)
        except (msgspec.MsgspecError, UnicodeEncodeError, RecursionError):
            found[name] = text
    return found
