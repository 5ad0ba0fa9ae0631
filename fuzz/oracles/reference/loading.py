"""Reads the bundled files for LOAD CSV with Python's ``csv`` module.

That module cannot tell a quoted empty field from an unquoted one, so the files contain only the latter.
"""

from __future__ import annotations

import csv
from itertools import zip_longest
from pathlib import Path
from typing import Final

from memoradb.core.errors import UnsupportedFeature
from memoradb.core.values import Value
from memoradb.memql.syntax import ast as a

IMPORT_DIRECTORY: Final = Path(__file__).parent / "files"


def csv_rows(clause: a.LoadCsv, url: Value) -> list[Value]:
    """Return the lists or maps that ``clause`` reads from ``url``."""
    path = next((path for path in IMPORT_DIRECTORY.iterdir() if url == f"file:///{path.name}"), None)
    if path is None:
        raise UnsupportedFeature("The reference interpreter loads only its own files.", span=clause.span)
    with path.open(encoding="utf-8", newline="") as file:
        records = filter(any, csv.reader(file, delimiter=clause.terminator or ","))
        rows = [[field or None for field in record] for record in records]
    return [dict(zip_longest(rows[0], row)) for row in rows[1:]] if clause.headers else rows
