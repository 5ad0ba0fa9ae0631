"""Present the Parquet or CSV files of a Kuzu or Ladybug export as tables with annotated headers."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Sequence
from typing import Any, Final

from memoradb.core.errors import ArgumentError

from ..files import text_blocks
from ..files.text_blocks import size_of
from ..mapping.header import Group
from ..mapping.plan import Settings
from ..planning.links import Links
from ..readers.arrow.parquet import ParquetParts
from ..readers.arrow.reader import ArrowReader
from ..readers.arrow.tables import Derived, TableParts, arrow_file, with_exact_decimals
from ..values.frames import require_pyarrow
from ..values.options import ValueOptions
from ..values.text_values import text_of
from .kuzu_schema import Table, tables_in
from .tables import TableSource, planned_source

_CSV_TYPES: Final = {
    r"U?INT(?:8|16|32|64)|SERIAL": "long",
    r"FLOAT|DOUBLE|DECIMAL\(.*\)": "double",
    "BOOL": "boolean",
    "DATE": "date",
    "TIMESTAMP_TZ": "datetime",
    r"TIMESTAMP\w*": "localdatetime",
    "INTERVAL": "duration",
    "BLOB": "bytes",
    "STRING|UUID": "string",
}
"""The header type for each pattern of Kuzu's types."""
_INTERVAL: Final = re.compile(
    r"(?:(-?\d+) years? ?)?(?:(-?\d+) months? ?)?(?:(-?\d+) days? ?)?(?:(-)?(\d+):(\d+):([\d.]+))?"
)


def kuzu_source(directory: str, options: ValueOptions) -> tuple[TableSource, list[tuple[str, str]]]:
    """Return the import source for an export, and the label and property of each primary key."""
    tables = sorted(tables_in(directory), key=lambda table: bool(table.ends))
    if not tables:
        raise ArgumentError(f"{directory}: schema.cypher declares no tables of Kuzu or Ladybug.")
    reader = _KuzuReader(directory, tables, options)
    groups = [Group([table.path], (table.name,), bool(table.ends)) for table in tables]
    source = planned_source(reader, groups, Links(settings=Settings("parquet", id_property=options.id_property)))
    return source, [(table.name, table.key) for table in tables if table.key]


class _KuzuReader(ArrowReader):
    def __init__(self, directory: str, tables: Sequence[Table], options: ValueOptions) -> None:
        super().__init__(options)
        self._directory = directory
        self._tables = {table.path: table for table in tables}

    def _open_files(self, files: Sequence[Any], note: Callable[[str], None]) -> list[TableParts]:
        return with_exact_decimals([_annotated(self._tables[file], note) for file in files], note)

    @property
    def notes(self) -> list[str]:
        note = f"{self._directory}: an export of Kuzu or Ladybug; of its indexes, only primary keys are recreated"
        return [note, *super().notes]


def _annotated(table: Table, note: Callable[[str], None]) -> TableParts:
    """Open a table's file. Raise ``ArgumentError`` if it does not fit the schema."""
    width = len(table.ends) + len(table.columns)
    is_text = not table.path.endswith(".parquet")
    file = _Texts(table, width) if is_text else ParquetParts(table.path)
    if len(file.names) != width:
        raise ArgumentError(f"{table.path} has {len(file.names)} columns where the schema has {width}.")

    def columns(batch: Any) -> Iterator[tuple[str, Any]]:
        arrays = iter(batch.columns)
        for role, label in zip(("START_ID", "END_ID"), table.ends, strict=False):
            yield f":{role}({label})", next(arrays)
        for (name, kind), array in zip(table.columns.items(), arrays, strict=True):
            if name == table.key:
                yield f":ID({table.name})", array
            yield _from_text(name, kind, array, note) if is_text else (name, array)

    return Derived(file, columns)


class _Texts(TableParts):
    """A CSV file of the export, with every column as text."""

    def __init__(self, table: Table, width: int) -> None:
        arrow = require_pyarrow("Reading an export of Kuzu")
        self._options = table.options
        schema = arrow.schema([(str(i), arrow.string()) for i in range(width)])
        super().__init__(table.path, schema, 0, size_of(table.path))

    def _batches(self, rows: int) -> Iterator[Any]:
        import pyarrow.csv

        if not self.bytes:
            return
        csv: Any = pyarrow.csv
        option = self._options.get
        quote, escape = option("quote", '"'), option("escape", '"')
        for batch in csv.open_csv(
            arrow_file(self.where),
            csv.ReadOptions(
                column_names=self.names, skip_rows=int(option("header") == "true"), block_size=text_blocks.BLOCK_BYTES
            ),
            csv.ParseOptions(
                delimiter=option("delim", ","),
                quote_char=quote,
                escape_char=escape != quote and escape,
                newlines_in_values=True,
            ),
            csv.ConvertOptions(
                column_types=self.schema, null_values=[""], strings_can_be_null=True, quoted_strings_can_be_null=False
            ),
        ):
            yield from (batch.slice(start, rows) for start in range(0, batch.num_rows, rows))


def _from_text(name: str, kind: str, array: Any, note: Callable[[str], None]) -> tuple[str, Any]:
    """Return a typed header, and the texts rewritten from Kuzu's syntax to that of ``text_values``."""
    import pyarrow

    item, is_list = re.subn(r"\[\d*\]$", "", kind)
    type = next((type for pattern, type in _CSV_TYPES.items() if re.fullmatch(pattern, item)), None)
    if type is None:
        note(f"`{name}`, of type {kind}, is stored as text")
        return f"{name}:string", array
    if item in ("FLOAT", "DOUBLE"):
        note("Kuzu's CSV rounds floats to six decimals; its Parquet is exact")
    rewrite = {"duration": _duration, "bytes": _blob}.get(type, str)
    if is_list:
        if item in ("STRING", "BLOB"):
            note(f"`{name}` is split at every comma, since Kuzu's CSV does not quote list items; its Parquet is exact")
        lists = [t and [rewrite(part) for part in t[1:-1].split(",") if t != "[]"] for t in array.to_pylist()]
        return f"{name}:{type}[]", pyarrow.array(lists, pyarrow.list_(pyarrow.string()))
    if type == "string" and ":" not in name:
        return name, array  # without a declared type, as in Parquet, so that options may convert it
    if rewrite is not str:
        array = pyarrow.array([text and rewrite(text) for text in array.to_pylist()], pyarrow.string())
    return f"{name}:{type}", array


def _duration(text: str) -> str:
    found = _INTERVAL.fullmatch(text)
    if found is None:
        return text
    years, months, days, _, hours, minutes, seconds = found.groups("0")
    sign = found[4] or ""
    return f"P{years}Y{months}M{days}DT{sign}{hours}H{sign}{minutes}M{sign}{seconds}S"


def _blob(text: str) -> str:
    return text_of(re.sub(rb"\\x([0-9A-F]{2})", lambda found: bytes([int(found[1], 16)]), text.encode()))
