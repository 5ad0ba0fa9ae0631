"""Open the database or server that a command works on, and parse statement parameters."""

from __future__ import annotations

import os
import shlex
import sys
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from functools import cache, partial
from glob import iglob
from pathlib import Path
from typing import TYPE_CHECKING, Any, Literal, TypeAlias, cast

import click
import msgspec

import memoradb
from memoradb.core.host.local_paths import IN_MEMORY
from memoradb.core.host.own_store import VARIABLE, directory
from memoradb.core.text.printable import printable

if TYPE_CHECKING:
    from memoradb.result import Result

    Target: TypeAlias = memoradb.Database


@contextmanager
def opened(
    data: str | None,
    url: str | None,
    token: str | None,
    import_directory: str | None = None,
    read: str | None = None,
    creates: bool | Literal["on writing"] = True,
    may_be_missing: bool = False,
    hosts: str = "",
) -> Iterator[Target]:
    """Connect to ``url`` or open ``data``. If neither is given, open the default store.

    Unless ``creates`` is true, an empty database in memory stands in for a store that does not exist yet.

    Raises:
        click.ClickException: ``creates`` is false, and the directory ``data`` is missing. With ``may_be_missing``,
            only if its name seems mistyped.
    """
    if data is not None and url is not None:
        raise click.UsageError("Give either --data DIRECTORY or --url ADDRESS.")
    given = context.meta if (context := click.get_current_context(silent=True)) else {}
    user, ca_file, password = given.get("memoradb.user"), given.get("memoradb.ca_file"), None
    if url is None and (user or ca_file):
        raise click.UsageError("--user and --ca-file need --url.")
    if token_file := given.get("memoradb.token_file"):
        from memoradb.server.access.token_file import exposure
        from memoradb.server.client.assistant import Remote

        if url is None:
            raise click.UsageError("--token-file needs --url.")
        token = Remote(url, token_file).token()
        if warning := exposure(token_file):
            click.echo(warning, err=True)
    if user is not None:
        token, password = (
            None,
            os.environ.get("MEMORADB_PASSWORD") or click.prompt("Password", hide_input=True, err=True),
        )
    if url is not None:
        if import_directory is not None or hosts:
            flag = "--import-hosts" if hosts else "--import-directory"
            raise click.UsageError(f"A server reads its own files: give {flag} to `memoradb serve`.")
        if token is None and user is None:
            from memoradb.server.access.token_file import token_in_environment

            token = token_in_environment()  # click takes an empty one for none
        with memoradb.connect(
            url, token=token, user=user, password=password, ca_file=ca_file, read=read or "bookmark"
        ) as client:
            # A recall across databases names none in which the server could answer the check.
            is_across = click.get_current_context().params.get("databases")
            if given.get("memoradb.is_memory") and url.lower().startswith("http") and not is_across:
                from memoradb.server.client.releases import check_server

                check_server(client)
            yield client
    else:
        if given.get("memoradb.is_memory") and not (data or os.environ.get(VARIABLE)):
            _mention_server()
        path = data if data == IN_MEMORY else directory(data, make=False)
        imports = "." if import_directory is None else import_directory
        if path == IN_MEMORY:
            with memoradb.open(None, import_directory=imports, import_hosts=hosts) as database:
                yield database
        elif creates is True or not _is_unused(path):
            with _open(data, imports, hosts) as database:
                if read is not None:
                    _set_read_level(database, read)
                yield database
        elif creates:
            with ExitStack() as stack:
                empty = stack.enter_context(memoradb.open(None, import_directory=imports, import_hosts=hosts))
                yield cast("Target", _Deferred(path, empty, lambda: stack.enter_context(_open(data, imports, hosts))))
        elif data and not os.path.exists(data) and (not may_be_missing or _similar(data)):
            raise click.ClickException(_missing(data))
        else:
            click.echo(printable(f'Nothing is stored in {path} yet. `memoradb memory store "TEXT"` begins.'), err=True)
            with memoradb.open(None) as database:
                yield database


def _open(data: str | None, imports: str, hosts: str) -> Target:
    is_new = data and not os.path.exists(data)
    database = memoradb.open(directory(data), import_directory=imports, import_hosts=hosts)
    if data and is_new:
        click.echo(printable(f"Created a new database in {data}.{_similar(data)}"), err=True)
    return database


def _set_read_level(database: Target, read: str) -> None:
    """Apply ``--read`` to a directory. It matters only if that is a member's, which a command always joins."""
    from memoradb.server.options import max_age_ms
    from memoradb.sharing.joined import JoinedBackend

    max_age_ms(read)
    if isinstance(database.backend, JoinedBackend):
        database.backend.read = read


def _is_unused(path: str) -> bool:
    try:
        return not os.listdir(path)
    except OSError as error:  # opening reports the others
        return isinstance(error, FileNotFoundError)


class _Deferred:
    """Answers from an empty database, and creates the store for the first write or transaction."""

    def __init__(self, path: str, empty: Target, create: Callable[[], Target]) -> None:
        self.path, self._empty, self._store = path, empty, cache(create)
        self._has_warned = False

    def execute(self, statement: str, parameters: dict[str, Any] | None = None, *, read_only: bool = False) -> Result:
        if _is_unused(self.path):
            try:
                result = self._empty.execute(statement, parameters, read_only=True)
            except memoradb.MemoraDBError as error:
                if read_only or not error.code.endswith(("Forbidden", "AccessMode")):
                    raise
            else:
                if not self._has_warned:
                    note = f"There is no database in {self.path}, so this statement ran on an empty graph."
                    advice = "" if read_only else " A statement that writes creates the database."
                    click.echo(printable(note + advice + _similar(self.path)), err=True)
                    self._has_warned = True
                return result
        return self._store().execute(statement, parameters, read_only=read_only)

    def begin(self) -> Any:
        return self._store().begin()

    def read(self, statement: str, parameters: dict[str, Any]) -> Result:
        """Read without creating or opening the store, which another thread may be doing."""
        database = self._store() if self._store.cache_info().currsize else self._empty
        return database.execute(statement, parameters, read_only=True)


@contextmanager
def concurrent_reader(target: Target) -> Iterator[Callable[[str, dict[str, Any]], Result]]:
    """Yield a function whose reads do not wait for the statement that another thread runs on ``target``."""
    if isinstance(target, _Deferred):
        yield target.read
    else:
        yield partial(target.execute, read_only=True)


def _mention_server() -> None:
    from memoradb.assistants.installed import installed_server

    if remote := installed_server():
        note = f"This is your local store. For the server that your assistants use, add {shlex.join(remote.options)}"
        click.echo(printable(note), err=True)


def _missing(path: str) -> str:
    return printable(f"There is no database in {path}.{_similar(path)}")


def confirm_new(path: str, advice: str) -> None:
    """Ask before a missing directory is created. Without a terminal, raise ``click.UsageError`` with ``advice``."""
    if not os.path.exists(path):
        if not sys.stdin.isatty():
            raise click.UsageError(f"{_missing(path)} {advice}")
        click.confirm(f"{_missing(path)}\nCreate a new one?", abort=True)


def _similar(path: str) -> str:
    """Suggest a database of a similar name beside ``path``, or else one in the working directory."""
    from memoradb.memql.syntax.suggest import closest

    parent = Path(path).parent
    name = closest(Path(path).name, (os.path.dirname(file) for file in iglob("*/memoradb.json", root_dir=parent)))
    if name is not None:
        return f" Did you mean {parent / name}?"
    return next((f" Did you mean --data {here}?" for here in _imported_here()), "")


def _imported_here() -> list[str]:
    """Return the databases in the working directory that are named as `memoradb import` names them."""
    return sorted(filter(os.path.isdir, iglob("*.memoradb")), key=lambda name: (len(name), name))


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
        except msgspec.MsgspecError, UnicodeEncodeError, RecursionError:
            found[name] = text
    return found
