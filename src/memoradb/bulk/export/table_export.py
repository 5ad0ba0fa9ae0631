"""Export a graph as Parquet or Arrow IPC files, one per label combination and per relationship type.

Columns are named as in CSV. Numbers, booleans, strings, bytes, dates, local times, local datetimes, vectors and simple
lists use Arrow types if they fit. Other values are written as text, in the type that the column name declares.
"""

from __future__ import annotations

import os
from collections.abc import Callable
from typing import Any, Final

import numpy as np

from memoradb.core.columnar.columns import Column, StringColumn, TypedColumn
from memoradb.core.columnar.list_columns import TypedLists, typed_lists
from memoradb.core.columnar.vector_columns import VectorColumn
from memoradb.core.scalars.vectors import Vector
from memoradb.core.temporal.calendar import DAY_NS
from memoradb.core.temporal.datetimes import Date, LocalDateTime, LocalTime
from memoradb.core.values import Value
from memoradb.storage.view import Element

from ..values.frames import require_pyarrow
from ..values.text_values import written
from .graph_export import Batch, Exported, Group, Progress, Report, Selection, half_a_pair, write_groups
from .slots import COLUMN_TYPES, Slot, list_type, list_types, slot_name

_ITEMS: Final = {bool: "boolean", int: "long", float: "double", str: "string"}
_DATE_MAX: Final = (1 << 31) - 1
_NS_MAX: Final = (1 << 63) - 1


class TableExport:
    """Writes one selection as ``parquet`` or ``arrow`` files."""

    def __init__(self, selection: Selection, report: Report, form: str) -> None:
        self._arrow = require_pyarrow("Writing Parquet and Arrow")
        self._selection = selection
        self._form = form
        self._progress = Progress(selection, report, passes=2)

    def write(self, directory: str | os.PathLike[str]) -> Exported:
        """Write all files into an empty directory.

        Raises:
            ArgumentError: the directory is not empty, or a string is not valid Unicode.
        """
        return write_groups(self._selection, directory, f".{self._form}", self._write)

    def _write(self, file: Any, element: Element, group: Group) -> None:
        arrow = self._arrow
        slots: dict[Slot, None] = {}
        for batch in self._selection.batches(element, group):
            for key, column in batch.columns.items():
                slots.update(dict.fromkeys((key, *kind) for kind in _types(column)))
            self._progress.tell("columns", len(batch.ids))
        if element is Element.NODE:
            fields = [(":ID", arrow.int64()), (":LABEL", arrow.list_(arrow.string()))]
        else:
            fields = [(":START_ID", arrow.int64()), (":END_ID", arrow.int64()), (":TYPE", arrow.string())]
        fields += [(slot_name(slot), self._type(slot)) for slot in slots]
        schema = arrow.schema(fields)
        with self._writer(file, schema) as writer:
            for batch in self._selection.batches(element, group):
                count = len(batch.ids)
                if element is Element.NODE:
                    arrays = [arrow.array(batch.ids), arrow.array([list(batch.names)] * count, fields[1][1])]
                else:
                    types = arrow.array([batch.names[0]] * count, arrow.string())
                    arrays = [arrow.array(batch.starts), arrow.array(batch.ends), types]
                try:
                    arrays += [self._array(batch, slot, count) for slot in slots]
                except UnicodeEncodeError as error:
                    raise half_a_pair(error) from None
                writer.write_batch(arrow.record_batch(arrays, schema=schema))
                self._progress.tell("nodes" if element is Element.NODE else "relationships", count)

    def _writer(self, file: Any, schema: Any) -> Any:
        if self._form == "arrow":
            new_file: Any = self._arrow.ipc.new_file
            return new_file(file, schema)
        from pyarrow import parquet

        make: Any = parquet.ParquetWriter
        return make(file, schema, compression="zstd")

    def _type(self, slot: Slot) -> Any:
        arrow, (_, type, is_list) = self._arrow, slot
        natives: dict[str, Callable[[], Any]] = {
            "boolean": arrow.bool_,
            "long": arrow.int64,
            "double": arrow.float64,
            "bytes": arrow.binary,
            "vector": lambda: arrow.list_(arrow.float32()),
            "date": arrow.date32,
            "localtime": lambda: arrow.time64("ns"),
            "localdatetime": lambda: arrow.timestamp("ns"),
        }
        make = natives.get(type) or arrow.string
        item = make()
        return arrow.list_(item) if is_list else item

    def _array(self, batch: Batch, slot: Slot, count: int) -> Any:
        key, type, is_list = slot
        column = batch.columns.get(key)
        if column is None:
            return self._arrow.nulls(count, self._type(slot))
        if isinstance(column, TypedColumn):
            if (COLUMN_TYPES[column.kind], False) != (type, is_list):
                return self._arrow.nulls(count, self._type(slot))
            return self._arrow.array(column.data, self._type(slot), mask=column.mask)
        if isinstance(column, VectorColumn) and _types(column) == {(type, is_list)} and column.others is None:
            return self._arrow.array(vector_cells(column, is_list), self._type(slot))
        if is_list and (lists := typed_lists(column)) is not None and list_type(lists) == (type, is_list):
            return self._list_array(lists)
        values = [v if v is not None and _type_of(v) == (type, is_list) else None for v in column.values()]
        return self._arrow.array([None if v is None else _cell(v, type, is_list) for v in values], self._type(slot))

    def _list_array(self, lists: TypedLists) -> Any:
        """Convert the lists that have items. The others are null in this column."""
        arrow, child = self._arrow, lists.child
        if isinstance(child, StringColumn):
            items = arrow.array(child.dictionary.strings(), arrow.string()).take(child.codes)
        else:
            items = arrow.array(child.data)
        offsets = arrow.array(lists.offsets, arrow.int32())
        return arrow.ListArray.from_arrays(offsets, items, mask=arrow.array(np.diff(lists.offsets) == 0))


def vector_cells(column: VectorColumn, is_list: bool) -> list[Any]:
    """Return the numbers of each row, or None: float64 for lists, and float32 for vectors."""
    cells: list[Any] = [None] * len(column)
    for block, positions, rows in column.by_block():
        matrix = block.read(rows).astype(np.float64 if is_list else np.float32, copy=False)
        for position, numbers in zip(positions.tolist(), matrix, strict=True):
            cells[position] = numbers
    return cells


def _types(column: Column) -> set[tuple[str, bool]]:
    if isinstance(column, TypedColumn):
        return {(COLUMN_TYPES[column.kind], False)}
    if isinstance(column, VectorColumn) and column.others is None:
        return {_type_of(block.value(0)) for block, _, _ in column.by_block()}
    if (lists := typed_lists(column)) is not None:
        return list_types(lists)
    return {_type_of(value) for value in column.values() if value is not None}


def _type_of(value: Value) -> tuple[str, bool]:
    """Return the (header type, is list) pair of the column that a value belongs in."""
    kind = type(value)
    if kind in _ITEMS:
        return _ITEMS[kind], False
    if kind is list:
        kinds = set(map(type, value))
        if len(kinds) == 1 and (of := kinds.pop()) in _ITEMS:
            return _ITEMS[of], True
        return "json", False
    if kind is Vector:
        return "vector", False
    if kind is bytes:
        return "bytes", False
    if _native(value) is not None:
        return {Date: "date", LocalTime: "localtime", LocalDateTime: "localdatetime"}[kind], False
    name, is_list, _ = written(value, ";")
    # Columns of these types are native Arrow columns, so values out of Arrow's range go in a JSON column.
    return ("json", False) if name in ("date", "localtime", "localdatetime") else (name, is_list)


def _native(value: Value) -> int | None:
    """Return Arrow's integer representation of a temporal value, or None if it has none."""
    match value:
        case Date(days) if abs(days) <= _DATE_MAX:
            return days
        case LocalTime(ns):
            return ns
        case LocalDateTime(days, ns) if abs(days * DAY_NS + ns) <= _NS_MAX:
            return days * DAY_NS + ns
        case _:
            return None


def _cell(value: Value, type: str, is_list: bool) -> Any:
    if is_list or type in ("boolean", "long", "double", "string", "bytes"):
        return value
    if type == "vector":
        return list(value)
    native = _native(value)
    if native is not None:
        return native
    if type == "json":
        from ..values.typed_json import dumps, to_json

        return dumps(to_json(value)).decode()
    return written(value, ";")[2]
