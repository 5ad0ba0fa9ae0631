"""Restore the columns that Spark, Hive and DuckDB keep in folder names: ``sales/year=2024/part-0.parquet``."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from itertools import chain, takewhile
from pathlib import PurePath
from typing import Any, Final
from urllib.parse import unquote

from ...values.columns import named
from .parquet import ParquetParts
from .tables import Derived, TableParts, with_exact_decimals

_NULL: Final = "__HIVE_DEFAULT_PARTITION__"


def partition_of(path: str) -> dict[str, str | None]:
    """Return the values in the ``name=value`` folders directly above a file.

    >>> partition_of("a=1/sales/town=S%C3%A3o/part-0.parquet")
    {'town': 'São'}
    """
    folders = takewhile(re.compile(r"[^=]+=").match, reversed(PurePath(path).parent.parts))
    pairs = (folder.split("=", 1) for folder in folders)
    return {unquote(name): None if text == _NULL else unquote(text) for name, text in pairs}


def completed(
    tables: Sequence[TableParts], note: Callable[[str], None], warn: Callable[[str], None]
) -> list[TableParts]:
    """Add the partition columns that the files lack, and keep the digits of long decimals."""
    values = partition_values(tables, note)
    return list(map(with_constants, with_exact_decimals(tables, warn), values))


def partition_values(tables: Sequence[TableParts], note: Callable[[str], None]) -> list[dict[str, Any]]:
    """Return Arrow scalars for the partition columns that each file lacks. Each column has one type in all files.

    The metadata of a Delta or Iceberg table declares them, and the names of its folders mean nothing.
    """
    declared = [table.table_file if isinstance(table, ParquetParts) else None for table in tables]
    texts = [{} if file else partition_of(table.where) for table, file in zip(tables, declared, strict=True)]
    values = {name: _typed([one.get(name) for one in texts]) for name in dict.fromkeys(chain(*texts))}
    found: list[dict[str, Any]] = []
    for number, (table, file) in enumerate(zip(tables, declared, strict=True)):
        if file:
            added = file.absent_columns(table.names)
        else:
            added = {name: column[number] for name, column in values.items() if name not in table.names}
            if added:
                note(f"columns from the names of folders: {named(added)}")
        found.append(added)
    return found


def with_constants(table: TableParts, values: Mapping[str, Any]) -> TableParts:
    """Add a column for each Arrow scalar."""
    import pyarrow

    def columns(batch: Any) -> Iterator[tuple[str, Any]]:
        yield from zip(table.names, batch.columns, strict=True)
        yield from ((name, pyarrow.repeat(value, batch.num_rows)) for name, value in values.items())

    return Derived(table, columns) if values else table


def _typed(texts: list[str | None]) -> Any:
    """Convert to the first type that gives all texts back unchanged, so that ``007`` stays a string."""
    import pyarrow

    array = pyarrow.array(texts, pyarrow.string())
    for kind in ("int64", "date32", "bool"):
        with suppress(pyarrow.ArrowInvalid):
            if (typed := array.cast(kind)).cast("string").equals(array):
                return typed
    return array
