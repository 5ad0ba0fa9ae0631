"""The readers of files, by the ``format`` that a plan names. A new format needs its module and an entry here."""

from __future__ import annotations

from importlib import import_module
from typing import Final, Literal

from ..values.options import ValueOptions
from .table import Reader

Format = Literal["csv", "parquet", "jsonl", "documents"]
"""``parquet`` also reads Arrow, and ``csv`` workbooks."""

READERS: Final[dict[Format, tuple[str, str]]] = {
    "csv": (".csv.reader", "CsvReader"),
    "parquet": (".arrow.reader", "ArrowReader"),
    "jsonl": (".json.reader", "JsonReader"),
    "documents": (".documents", "DocumentReader"),
}
"""The module and class of each reader. Only the one that is used is imported."""


def reader_for(format: Format, options: ValueOptions) -> Reader:
    """Return a new reader for a format."""
    module, name = READERS[format]
    return getattr(import_module(module, __package__), name)(options)
