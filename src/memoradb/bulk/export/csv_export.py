"""Export a graph as CSV files with the headers of Neo4j's import tool.

There is one file per label combination and per relationship type. Every column declares its type, so a property with
mixed types gets several columns. Strings are always quoted to distinguish empty from missing. Values that no Neo4j type
represents exactly go in a ``json`` column.
"""

from __future__ import annotations

import os
from typing import IO

from memoradb.core.columnar.columns import Column, Kind, StringColumn, TypedColumn
from memoradb.core.columnar.list_columns import typed_lists
from memoradb.core.errors import ArgumentError
from memoradb.storage.view import Element

from ..values.column_types import ARRAY_DELIMITER
from ..values.text_values import float_text, written
from .graph_export import Batch, Exported, Group, Progress, Report, Selection, half_a_pair, write_groups
from .slots import COLUMN_TYPES, Slot, list_types, slot_name


class CsvExport:
    """Writes a selection as CSV files."""

    def __init__(self, selection: Selection, report: Report) -> None:
        self._selection = selection
        self._progress = Progress(selection, report, passes=2)

    def write(self, directory: str | os.PathLike[str]) -> Exported:
        """Write all files into an empty directory.

        Raises:
            ArgumentError: the directory is not empty, or a string or label cannot be represented.
        """
        return write_groups(self._selection, directory, ".csv", self._write)

    def _write(self, file: IO[bytes], element: Element, group: Group) -> None:
        slots: dict[Slot, None] = {}
        for batch in self._selection.batches(element, group):
            for key, column in batch.columns.items():
                slots.update(dict.fromkeys((key, type, is_list) for type, is_list in _types(column)))
            self._progress.tell("columns", len(batch.ids))
        if element is Element.NODE:
            for label in group.names:
                if ARRAY_DELIMITER in label:
                    raise ArgumentError(
                        f"A CSV file cannot hold the label `{label}`, for {ARRAY_DELIMITER} parts labels.",
                        hint="Parquet, JSON lines and GraphML can.",
                    )
            head, names = [":ID", ":LABEL"], ARRAY_DELIMITER.join(group.names)
        else:
            head, names = [":START_ID", ":END_ID", ":TYPE"], group.names[0]
        header = [*head, *map(slot_name, slots)]
        _put(file, ",".join(map(_quoted, header)) + "\n")
        for batch in self._selection.batches(element, group):
            ids = (batch.ids,) if element is Element.NODE else (batch.starts, batch.ends)
            count = len(batch.ids)
            cells = [list(map(str, side.tolist())) for side in ids]
            cells.append([_quoted(names) if names else ""] * count)
            cells += _cells(batch, list(slots), count)
            _put(file, "".join(line + "\n" for line in map(",".join, zip(*cells, strict=True))))
            self._progress.tell("nodes" if element is Element.NODE else "relationships", count)


def _put(file: IO[bytes], text: str) -> None:
    try:
        file.write(text.encode("utf-8"))
    except UnicodeEncodeError as error:
        raise half_a_pair(error) from None


def _quoted(text: str) -> str:
    return '"' + text.replace('"', '""') + '"'


def _types(column: Column) -> set[tuple[str, bool]]:
    """Return the (header type, is list) pairs that occur in a column."""
    if isinstance(column, TypedColumn):
        return {(COLUMN_TYPES[column.kind], False)}
    if isinstance(column, StringColumn):
        return {("string", False)}
    if (lists := typed_lists(column)) is not None:
        strings = lists.child.dictionary.strings() if isinstance(lists.child, StringColumn) else ()
        if all(string and ARRAY_DELIMITER not in string for string in strings):  # or else some lists may need JSON
            return list_types(lists)
    return {written(value, ARRAY_DELIMITER)[:2] for value in column.values() if value is not None}


def _cells(batch: Batch, slots: list[Slot], count: int) -> list[list[str]]:
    """Format the cells of each output column, leaving missing values empty."""
    empty = [""] * count
    out: list[list[str]] = []
    texts: dict[str, list[tuple[str, bool, str] | None]] = {}
    for key, type, is_list in slots:
        column = batch.columns.get(key)
        if column is None:
            out.append(empty)
        elif isinstance(column, (TypedColumn, StringColumn)):
            own = "string" if isinstance(column, StringColumn) else COLUMN_TYPES[column.kind]
            out.append(_simple(column) if (own, False) == (type, is_list) else empty)
        else:
            if key not in texts:
                texts[key] = [None if v is None else written(v, ARRAY_DELIMITER) for v in column.values()]
            quoting = type in ("string", "bytes", "json", "point") or is_list
            out.append(
                [
                    "" if t is None or t[0] != type or t[1] != is_list else _quoted(t[2]) if quoting else t[2]
                    for t in texts[key]
                ]
            )
    return out


def _simple(column: Column) -> list[str]:
    values = column.values()
    if isinstance(column, StringColumn):
        return ["" if v is None else _quoted(v) for v in values]  # pyright: ignore[reportArgumentType]
    if isinstance(column, TypedColumn) and column.kind == Kind.BOOLEAN:
        return ["" if v is None else "true" if v else "false" for v in values]
    text = float_text if isinstance(column, TypedColumn) and column.kind == Kind.FLOAT else str
    return ["" if v is None else text(v) for v in values]
