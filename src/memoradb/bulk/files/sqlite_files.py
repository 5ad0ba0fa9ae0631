"""Recognise and open a SQLite file. Only SQLite may open it; ``readers.databases.sqlite`` says why."""

from __future__ import annotations

import os
import sqlite3
from contextlib import closing
from pathlib import Path
from typing import Final

_OF_DATABASES: Final = (sqlite3.SQLITE_BUSY, sqlite3.SQLITE_CORRUPT, sqlite3.SQLITE_READONLY)
"""The errors that only a database causes."""


def is_sqlite(path: str) -> bool:
    """Return whether a file is a database of SQLite, even a locked or damaged one."""
    try:
        with closing(connect(path, timeout=0)) as connection:
            (pages,) = connection.execute("PRAGMA page_count").fetchone()
    except sqlite3.Error as error:
        return error_code(error) in _OF_DATABASES
    return pages > 0  # SQLite takes an empty file for a new database


def connect(path: str, timeout: float) -> sqlite3.Connection:
    """Open a file for reading only."""
    uri = Path(os.path.realpath(path)).as_uri()
    return sqlite3.connect(f"{uri}?mode=ro", uri=True, timeout=timeout, isolation_level=None)


def error_code(error: sqlite3.Error) -> int:
    """Return the primary result code. An error of the Python module, such as one of decoding, has none."""
    return getattr(error, "sqlite_errorcode", 0) & 0xFF
