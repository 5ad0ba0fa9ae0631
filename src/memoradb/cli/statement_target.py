"""Choose the database of ``memoradb query`` and ``memoradb shell``. They change no store that they had to guess."""

from __future__ import annotations

import os
from collections.abc import Iterator
from contextlib import contextmanager
from typing import TYPE_CHECKING, Any, NoReturn, cast

import click

from memoradb.bulk.hints import shell_word
from memoradb.core.errors import ConfigurationError, MemoraDBError
from memoradb.core.host.local_paths import IN_MEMORY, database_path, is_same
from memoradb.core.host.own_store import VARIABLE, directory
from memoradb.core.text.printable import printable

from .options import IMPORTED
from .target import opened

if TYPE_CHECKING:
    from memoradb.result import Result

    from .target import Target


@contextmanager
def opened_for_statements(
    data: str | None,
    url: str | None,
    token: str | None,
    import_directory: str | None,
    read: str | None,
    hosts: str,
    creates: bool = False,
) -> Iterator[Target]:
    """Open the database that was named, or else the default. Unless ``creates``, the first write creates it."""
    refusal = None
    if not data and url is None:
        data, refusal = _default()
    with opened(data, url, token, import_directory, read, creates or "on writing", hosts=hosts) as target:
        yield target if refusal is None else cast("Target", _OnlyReading(target, refusal))


def _default() -> tuple[str, str | None]:
    """Return the default directory and say which it is. If it may only be read, also return how to write."""
    has_import = os.path.exists(os.path.join(IMPORTED, "memoradb.json"))
    if named := os.environ.get(VARIABLE):
        path = database_path(named, may_be_in_memory=True)
        if not has_import or path == IN_MEMORY or is_same(path, IMPORTED):
            return path, None
        # The variable usually names a person's memories, which is why the import did not go there.
        _tell(f"Reading {path}, from {VARIABLE}. For ./{IMPORTED}, add --data {IMPORTED}.")
        return path, f"Add --data {IMPORTED} for the imported graph, or --data {shell_word(path)} for that store."
    if has_import:
        _tell(f"Using ./{IMPORTED}.")
        return IMPORTED, None
    path = directory(None, make=False)
    _tell(f"Reading your own store, {path}.")
    return path, f"For a graph, add --data DIRECTORY. To change your own store, add --data {shell_word(path)}"


def _tell(note: str) -> None:
    click.echo(printable(note), err=True)


class _OnlyReading:
    """Runs the statements that read, and refuses the others with ``advice``."""

    def __init__(self, target: Target, advice: str) -> None:
        self.path, self._target, self._advice = target.path, target, advice

    def execute(self, statement: str, parameters: dict[str, Any] | None = None, *, read_only: bool = True) -> Result:
        try:
            return self._target.execute(statement, parameters, read_only=True)
        except MemoraDBError as error:
            if not error.code.endswith("AccessMode"):
                raise
        self._refuse("A statement that writes")

    def begin(self) -> NoReturn:
        self._refuse("A transaction")

    def _refuse(self, what: str) -> NoReturn:
        raise ConfigurationError(f"{what} needs its database named. Nothing was changed.", hint=self._advice)
