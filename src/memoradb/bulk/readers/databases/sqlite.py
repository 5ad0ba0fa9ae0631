"""Read a SQLite file with the standard library.

Only SQLite opens the file. On POSIX, closing any other descriptor of it would release all locks of this process: the
one that keeps our snapshot, and those of the host program's connections.
"""

from __future__ import annotations

import re
import sqlite3
import string
from collections.abc import Generator, Sequence
from contextlib import contextmanager
from typing import Any, Final

from memoradb.core.errors import ArgumentError

from ...files.sqlite_files import connect, error_code
from .snapshot import Encoded, Fetch, Reference, TableSchema

LOCK_SECONDS: Final = 5.0
"""How long to wait for a writer's lock, as ``sqlite3`` does by default."""

_ENCODED: Final[dict[str, Encoded]] = {
    "date": "date",
    "datetime": "datetime",
    "timestamp": "datetime",
    "bool": "boolean",
    "boolean": "boolean",
}
_WITH_SCALE: Final = re.compile(r"(?i)(?:decimal|numeric)\s*\(\s*\d+\s*,\s*[1-9]\d*\s*\)")
_HINTS: Final = {
    sqlite3.SQLITE_BUSY: "Another program is writing to it. Close that program, or import a backup of the file.",
    sqlite3.SQLITE_NOTADB: "It is encrypted, or no SQLite file. Import a decrypted copy, or name its format.",
    sqlite3.SQLITE_CORRUPT: "The file is damaged. The command .recover of the sqlite3 shell may save its rows.",
    sqlite3.SQLITE_READONLY: "SQLite must first write its journal, which an import does not allow. Open a copy of the "
    "folder once with sqlite3, and import the file there.",
    sqlite3.SQLITE_CANTOPEN: "Check that the file exists and that you may read it.",
}
_HIDDEN: Final = 1
"""The value of ``hidden`` for a virtual table's hidden column. Generated columns have higher ones."""
_ASCII_LOWER: Final = str.maketrans(string.ascii_uppercase, string.ascii_lowercase)


class SqliteSnapshot:
    """The ``Snapshot`` of a SQLite file."""

    def __init__(self, path: str) -> None:
        self._path = path
        self._cursors: list[sqlite3.Cursor] = []
        self.tables: list[str] = []
        self.derived: list[str] = []
        self.notes: list[str] = []
        with self._explained():
            self._connection = connect(path, LOCK_SECONDS)
        try:
            self._rows("BEGIN")
            self._list_tables()  # the first read takes the snapshot
        except BaseException:
            self.close()
            raise

    def _list_tables(self) -> None:
        listed = self._rows("SELECT name, rootpage FROM sqlite_master WHERE type IN ('table', 'view')")
        # Shadow tables hold the insides of virtual ones. SQLite before 3.37 ignores this pragma.
        shadows = {name for _, name, kind, *_ in self._rows("PRAGMA table_list") if kind == "shadow"}
        for name, root_page in listed:
            if name in shadows or name.startswith("sqlite_"):
                continue
            if root_page:
                self.tables.append(name)
            else:
                self.derived.append(name)

    def describe(self, name: str) -> TableSchema:
        columns = self._rows("SELECT name, type FROM pragma_table_xinfo(?) WHERE hidden != ?", name, _HIDDEN)
        encoded: dict[str, Encoded] = {}
        for column, declared in columns:
            if kind := _ENCODED.get(declared.partition("(")[0].strip().lower()):
                encoded[column] = kind
            elif _WITH_SCALE.fullmatch(declared):
                encoded[column] = "fraction"
        names = tuple(column for column, _ in columns)
        key = self._key(name)
        if key and self.count(name, null_in=key):  # SQLite allows this, and such a key does not identify the rows
            key = ()
        return TableSchema(name, names, key, self._references(name), encoded)

    def _key(self, table: str) -> tuple[str, ...]:
        return tuple(
            name for (name,) in self._rows("SELECT name FROM pragma_table_info(?) WHERE pk ORDER BY pk", table)
        )

    def _references(self, table: str) -> tuple[Reference, ...]:
        """Return the foreign keys in the order of their declaration, with the names as their tables spell them."""
        query = 'SELECT id, "table", "from", "to" FROM pragma_foreign_key_list(?) ORDER BY id DESC, seq'
        pairs: dict[tuple[int, str], list[tuple[str, str | None]]] = {}
        for number, target, column, target_column in self._rows(query, table):
            pairs.setdefault((number, _spelled(target, self.tables)), []).append((column, target_column))
        references: list[Reference] = []
        for (_, target), its_pairs in pairs.items():
            known = [name for (name,) in self._rows("SELECT name FROM pragma_table_xinfo(?)", target)]
            named = tuple(_spelled(name, known) for _, name in its_pairs if name is not None)
            columns = tuple(column for column, _ in its_pairs)
            references.append(Reference(columns, target, named or self._key(target)))
        return tuple(references)

    def count(self, table: str, null_in: Sequence[str] = ()) -> int:
        condition = " OR ".join(f"{_quoted(column)} IS NULL" for column in null_in)
        where = f" WHERE {condition}" if null_in else ""
        with self._explained(table):
            return self._connection.execute(f"SELECT count(*) FROM {_quoted(table)}{where}").fetchone()[0]

    @contextmanager
    def select(self, table: str, columns: Sequence[str]) -> Generator[Fetch]:
        with self._explained(table):
            cursor = self._connection.execute(f"SELECT {', '.join(map(_quoted, columns))} FROM {_quoted(table)}")
            self._cursors.append(cursor)
            yield cursor.fetchmany

    def close(self) -> None:
        # An unfinished statement would keep the lock for as long as a traceback refers to its cursor.
        for cursor in self._cursors:
            cursor.close()
        self._connection.close()

    def _rows(self, statement: str, *parameters: object) -> list[Any]:
        with self._explained():
            return self._connection.execute(statement, parameters).fetchall()

    @contextmanager
    def _explained(self, table: str | None = None) -> Generator[None]:
        try:
            yield
        except sqlite3.Error as error:
            what = self._path if table is None else f"The table `{table}` of {self._path}"
            raise ArgumentError(f"{what} cannot be read: {error}.", hint=_HINTS.get(error_code(error))) from error


def _quoted(name: str) -> str:
    # Not double quotes, in which SQLite reads an unknown name as a string.
    return "`" + name.replace("`", "``") + "`"


def _spelled(name: str, known: Sequence[str]) -> str:
    """Return the known name that SQLite takes for the same, which ignores the case of ASCII letters only."""
    folded = name.translate(_ASCII_LOWER)
    return next((other for other in known if other.translate(_ASCII_LOWER) == folded), name)
