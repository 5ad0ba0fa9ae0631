"""Find the tables and files of a directory written by ``EXPORT DATABASE`` in Kuzu or Ladybug.

``schema.cypher`` declares the tables and ``copy.cypher`` names their files. Newer versions of Ladybug have no
``copy.cypher``, and write ``nodes_TABLE.parquet`` and ``rels_TABLE.parquet``.
"""

from __future__ import annotations

import os
import re
from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from typing import Final

from memoradb.core.errors import ArgumentError
from memoradb.core.text.text_files import decode

from ..files.text_blocks import open_file

SCHEMA: Final = "schema.cypher"

_NAME: Final = r"(`[^`]*`|\w+)"
_TOKEN: Final = re.compile(r"""`[^`]*`|'(?:\\.|[^'\\])*'|"(?:\\.|[^"\\])*"|[][(){},]""")
_CREATE: Final = re.compile(rf"^CREATE (?:NODE|REL) TABLE {_NAME}\s*\(", re.MULTILINE)
_COPY: Final = re.compile(rf'^COPY {_NAME}.*? FROM "([^"]+)"(.*)', re.MULTILINE)
_OPTION: Final = re.compile(r"(\w+)\s*=\s*(?:'\\?(.+?)'|(true|false))")


@dataclass(frozen=True, slots=True)
class Table:
    """The nodes of one label, or the relationships of one type between two labels."""

    name: str
    columns: dict[str, str]
    """The Kuzu type of each property, in the order of the file."""
    key: str | None
    ends: tuple[str, ...]
    """For relationships, the labels of the start and end. Their keys are the file's first two columns."""
    path: str = ""
    options: dict[str, str] = field(default_factory=dict)


def is_export(directory: str | os.PathLike[str]) -> bool:
    """Return whether Kuzu or Ladybug wrote the directory."""
    return os.path.isfile(os.path.join(directory, SCHEMA))


def tables_in(directory: str) -> list[Table]:
    """Return one table for each data file, or raise ``ArgumentError`` if the scripts are not understood."""
    schema, copy = _text(os.path.join(directory, SCHEMA)), os.path.join(directory, "copy.cypher")
    declared = [_table(found[1].strip("`"), _items(schema, found.end())) for found in _CREATE.finditer(schema)]
    if "icebug-disk" in schema and not os.path.exists(copy):
        files = [(t.name, f"{'rels' if t.ends else 'nodes'}_{t.name}.parquet", "") for t in declared]
    else:
        files = _COPY.findall(_text(copy))
    tables: list[Table] = []
    for name, file, rest in files:
        table = next((table for table in declared if table.name == name.strip("`")), None)
        if table is None:
            raise ArgumentError(f"{copy} fills the table {name}, which {SCHEMA} does not declare.")
        options = {option.lower(): text or flag for option, text, flag in _OPTION.findall(rest)}
        ends = tuple(map(options.get, ("from", "to"), table.ends))
        path = os.path.join(directory, re.split(r"[/\\]", file)[-1])  # older versions write absolute paths
        tables.append(replace(table, ends=ends, path=path, options=options))
    if missing := {table.name for table in declared} - {table.name for table in tables}:
        raise ArgumentError(f"{copy} names no file for the table `{min(missing)}`.")
    return tables


def _text(path: str) -> str:
    with open_file(path) as file:
        return decode(file.read(), path)


def _items(text: str, start: int) -> Iterator[str]:
    """Yield the comma-separated items from ``start`` to the closing parenthesis."""
    depth = 0
    for token in _TOKEN.finditer(text, start):
        if not depth and token[0] in ",)":
            yield text[start : token.start()].strip()
            start = token.end()
        depth += (token[0] in "([{") - (token[0] in ")]}")
        if depth < 0:
            return


def _table(name: str, items: Iterator[str]) -> Table:
    columns: dict[str, str] = {}
    key, ends = None, ()
    for item in items:
        if found := re.match(rf"PRIMARY KEY\s*\({_NAME}", item):
            key = found[1].strip("`")
        elif found := re.match(rf"FROM {_NAME} TO {_NAME}", item):
            ends = found[1].strip("`"), found[2].strip("`")
        elif found := re.match(rf"{_NAME}\s+(.+)", item):
            columns[found[1].strip("`")] = found[2].partition(" DEFAULT ")[0]
    return Table(name, columns, key, ends)
