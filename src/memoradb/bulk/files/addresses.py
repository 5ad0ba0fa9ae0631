"""Tell a database from a file of tables. Its *address* is the path of a SQLite file, or a URL."""

from __future__ import annotations

import os
import re
from collections.abc import Sequence
from typing import Any, Final

from memoradb.core.errors import ArgumentError

from .file_groups import FORMATS, ending_of
from .text_blocks import open_file
from .urls import is_url, without_password

_SQLITE_URL: Final = re.compile(r"^sqlite(?:\+pysqlite)?:///")
_SQLITE_ENDINGS: Final = (".db", ".db3", ".s3db", ".sqlite", ".sqlite3")
TABLE_MAGICS: Final = (b"PAR1", b"ARRO", b"FEA1", b"\xff\xff\xff\xff")
"""How files of Parquet and Arrow begin, which are read whatever their names."""


def is_database(path: str) -> bool:
    """Return whether an argument is a URL of a database, or a file that SQLite recognises."""
    if is_url(path):
        return True
    if ending_of(path) in FORMATS or not os.path.isfile(path):
        return False
    from .sqlite_files import is_sqlite  # an import of CSV does not load sqlite3

    return is_sqlite(path)


def database_among(given: Any) -> str | None:
    """Return the address of the database that one or more paths name, or None if they name files of tables.

    Raises:
        ArgumentError: there are other sources beside it.
    """
    items = given if isinstance(given, Sequence) and not isinstance(given, str) else [given]
    for item in items:
        if not isinstance(item, str | os.PathLike):
            continue
        path = address_of(item)
        if is_url(item) or is_database(path) or _may_be_encrypted(path):
            if len(items) > 1:
                raise not_alone(path)
            return path
    return None


def address_of(given: str | os.PathLike[str]) -> str:
    """Return the address for an argument. The URL of a SQLite file gives its path, and so needs no SQLAlchemy."""
    return _SQLITE_URL.sub("", os.fspath(given))


def shown(address: str) -> str:
    """Return an address for messages and plans, without a password."""
    return without_password(address) if is_url(address) else address


def canonical(address: str) -> str:
    """Return what identifies a database from any folder, and after its password or its rows have changed."""
    return without_password(address) if is_url(address) else os.path.realpath(address)


def not_alone(address: str) -> ArgumentError:
    """Return the error for a database that is given where a file of tables is expected."""
    return ArgumentError(
        f"{shown(address)} is a database, which is imported by itself.",
        hint="Give it as the only source of `memoradb import`, without --format, or of import_tables. "
        "To choose its tables or labels, save a plan and edit it.",
    )


def _may_be_encrypted(path: str) -> bool:
    """Return whether a file is named like one of SQLite, and is of no other format either."""
    if not (path.lower().endswith(_SQLITE_ENDINGS) and os.path.isfile(path)):
        return False
    with open_file(path) as file:
        return file.read(4) not in TABLE_MAGICS
