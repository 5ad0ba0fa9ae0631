"""Read a SQLite file with the standard library.

Only SQLite opens the file. On POSIX, closing any other descriptor of it would release all locks of this process: the
one that keeps our snapshot, and those of the host program's connections.
"""

from __future__ import annotations

import re
import sqlite3
import string
from collections.abc import Collection, Generator, Sequence
from contextlib import contextmanager, suppress
from itertools import islice
from typing import Any, Final

from memoradb.core.errors import ArgumentError

from ...files.sqlite_files import connect, error_code
from .snapshot import STEP_ROWS, Encoded, Fetch, Reference, Referred, TableSchema, Undecodable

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
_COMPUTED: Final = 2
"""That for a generated column which is not stored."""
_BUILT_IN_COLLATIONS: Final = ("binary", "nocase", "rtrim")
_COLLATIONS: Final = """
    SELECT DISTINCT coll
    FROM sqlite_master AS listed, pragma_index_list(listed.name) AS own, pragma_index_xinfo(own.name)
    WHERE listed.type = 'table' AND listed.rootpage
"""
_UNIQUE: Final = """
    SELECT own.name, part.name, lower(coll) FROM pragma_index_list(?) AS own, pragma_index_xinfo(own.name) AS part
    WHERE own.`unique` AND NOT own.partial AND part.key
"""
_ASCII_LOWER: Final = str.maketrans(string.ascii_uppercase, string.ascii_lowercase)


class SqliteSnapshot:
    """The ``Snapshot`` of a SQLite file."""

    def __init__(self, path: str, encoding: str | None = None) -> None:
        """``encoding`` is that of the texts which are not UTF-8. SQLite does not check what a program stores."""
        self._path = path
        self._encoding = encoding
        self._schemas: dict[str, TableSchema] = {}
        self.has_undecodable = False
        self._cursors: list[sqlite3.Cursor] = []
        self.tables: list[str] = []
        self.derived: list[str] = []
        self.notes: list[str] = []
        with self._explained():
            self._connection = connect(path, LOCK_SECONDS)
        try:
            self._rows("BEGIN")
            self._list_tables()  # the first read takes the snapshot
            self._stand_in_for_collations()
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

    def _stand_in_for_collations(self) -> None:
        """A program's own collation must exist even to count rows. Its keys are then compared as plain text."""
        for (name,) in self._rows(_COLLATIONS):
            if name.lower() not in _BUILT_IN_COLLATIONS:
                self._connection.create_collation(name, lambda left, right: (left > right) - (left < right))

    def describe(self, name: str) -> TableSchema:
        if name not in self._schemas:
            self._schemas[name] = self._describe(name)
        return self._schemas[name]

    def _describe(self, name: str) -> TableSchema:
        columns = self._rows("SELECT name, type, hidden FROM pragma_table_xinfo(?) WHERE hidden != ?", name, _HIDDEN)
        left_out = tuple(column for column, _, kind in columns if kind == _COMPUTED and not self._has(name, column))
        encoded: dict[str, Encoded] = {}
        for column, declared, _ in columns:
            if kind := _ENCODED.get(declared.partition("(")[0].strip().lower()):
                encoded[column] = kind
            elif _WITH_SCALE.fullmatch(declared):
                encoded[column] = "fraction"
        names = tuple(column for column, *_ in columns if column not in left_out)
        key = self._key(name)
        if key and self.count(name, null_in=key):  # SQLite allows this, and such a key does not identify the rows
            key = ()
        is_alike = self._has_alike_keys(name, key, encoded)
        as_text: dict[str, str] = {}
        if is_alike:
            as_text = {column: encoded.pop(column) for column in key if column in encoded}
        references = self._references(name)
        return TableSchema(name, names, key, references, encoded, (), as_text, left_out, has_alike_keys=is_alike)

    def _has(self, table: str, column: str) -> bool:
        """Return whether a generated column needs none of a program's own functions."""
        try:
            self._connection.execute(f"SELECT {_quoted(column)} FROM {_quoted(table)} LIMIT 0")
        except sqlite3.OperationalError:
            return False
        return True

    def _has_alike_keys(self, table: str, key: Sequence[str], encoded: Collection[str]) -> bool:
        """Return whether two keys would be one as text, or as the times that they spell."""
        affinities = self._affinities(table)
        if all(affinities[column] != "blob" and column not in encoded for column in key):
            return False
        texts = (
            f"coalesce(julianday({name}), {name})" if column in encoded else f"CAST({name} AS text) COLLATE BINARY"
            for column, name in zip(key, map(_quoted, key), strict=True)
        )
        return bool(
            self._rows(f"SELECT 1 FROM {_quoted(table)} GROUP BY {', '.join(texts)} HAVING count(*) > 1 LIMIT 1")
        )

    def _affinities(self, table: str) -> dict[str, str]:
        return {
            name: _affinity(type) for name, type in self._rows("SELECT name, type FROM pragma_table_xinfo(?)", table)
        }

    def is_spelled_alike(self, table: str, reference: Reference) -> bool:
        target = self.describe(reference.table)
        indexes: dict[str, dict[str, str]] = {"": dict.fromkeys(target.key, "binary")}  # a row id has no index
        for index, column, collation in self._rows(_UNIQUE, reference.table):
            indexes.setdefault(index, {})[column] = collation
        usable = [index for index in indexes.values() if index.keys() == set(reference.target_columns)]
        if not usable:  # SQLite itself cannot check such a key, and each search would read the whole table
            return True
        if target.has_alike_keys:
            return False
        ours, theirs = self._affinities(table), self._affinities(reference.table)
        pairs = list(zip(reference.columns, reference.target_columns, strict=True))
        is_binary = all(collation == "binary" for index in usable for collation in index.values())
        if is_binary and all(ours[own] == theirs[other] for own, other in pairs):
            return True
        differs = " OR ".join(f"quote(own.{_quoted(own)}) != quote(referred.{_quoted(other)})" for own, other in pairs)
        found = f"SELECT 1 {_finding(reference)} AND ({differs})"
        return not self._rows(f"SELECT 1 FROM {_quoted(table)} AS own WHERE EXISTS ({found}) LIMIT 1")

    def choose(self, tables: Collection[str]) -> None:
        pass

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
    def select(self, table: str, columns: Sequence[str | Referred]) -> Generator[Fetch]:
        statement = f"SELECT {', '.join(map(_selected, columns))} FROM {_quoted(table)} AS own"
        done = 0

        def fetch(count: int) -> list[tuple[Any, ...]]:
            nonlocal cursor, done
            try:
                rows = cursor.fetchmany(min(count, STEP_ROWS))
            except sqlite3.OperationalError as error:
                if error_code(error):
                    raise
                # A text is not UTF-8. Only now do texts go through Python, which is slower.
                self._connection.text_factory = self._decoded
                cursor = self._cursor(statement)
                rows = list(islice(cursor, done, done + min(count, STEP_ROWS)))
            done += len(rows)
            return rows

        with self._explained(table):
            cursor = self._cursor(statement)
            yield fetch

    def _cursor(self, statement: str) -> sqlite3.Cursor:
        self._cursors.append(self._connection.execute(statement))
        return self._cursors[-1]

    def _decoded(self, data: bytes) -> str | Undecodable:
        for encoding in ("utf-8", self._encoding or "utf-8"):
            with suppress(UnicodeDecodeError):
                return data.decode(encoding)
        self.has_undecodable = True
        return Undecodable(data)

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


def _selected(column: str | Referred) -> str:
    if isinstance(column, str):
        return f"own.{_quoted(column)}"
    return f"(SELECT referred.{_quoted(column.column)} {_finding(column.reference)})"


def _finding(reference: Reference) -> str:
    """Find a row as a foreign key does: by the key's collation and affinity. The plus removes that of the value."""
    pairs = zip(reference.columns, reference.target_columns, strict=True)
    condition = " AND ".join(f"referred.{_quoted(other)} = +own.{_quoted(own)}" for own, other in pairs)
    return f"FROM {_quoted(reference.table)} AS referred WHERE {condition}"


def _affinity(declared: str) -> str:
    """Return how a column converts what is stored in it, by section 3.1 of SQLite's page on datatypes."""
    rules = ("int", "numeric"), ("char|clob|text", "text"), ("blob|^$|^any$", "blob"), ("real|floa|doub", "real")
    return next((affinity for pattern, affinity in rules if re.search(pattern, declared.lower())), "numeric")


def _quoted(name: str) -> str:
    # Not double quotes, in which SQLite reads an unknown name as a string.
    return "`" + name.replace("`", "``") + "`"


def _spelled(name: str, known: Sequence[str]) -> str:
    """Return the known name that SQLite takes for the same, which ignores the case of ASCII letters only."""
    folded = name.translate(_ASCII_LOWER)
    return next((other for other in known if other.translate(_ASCII_LOWER) == folded), name)
