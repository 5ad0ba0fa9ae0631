"""Turn the values of a property into Arrow arrays, one for each ``column_type`` and part."""

from __future__ import annotations

from collections import defaultdict
from typing import Any, Final

import numpy as np
import pyarrow as pa

from memoradb.core.columnar import columns
from memoradb.core.columnar.list_columns import typed_lists
from memoradb.core.columnar.vector_columns import VectorColumn
from memoradb.core.encoding.serde import encode
from memoradb.core.temporal.columns import TemporalColumn, TemporalKind
from memoradb.core.values import Value
from memoradb.memql.lower.schema import DAYS, ENCODED, EXACT_MAX, LISTED, PARTS, column_type, split_time

from ..export.table_export import vector_cells

EMPTY_LIST: Final = "LIST<>"

ARROW_TYPES: Final[dict[str, Any]] = {
    "BOOLEAN": pa.bool_(),
    "INTEGER": pa.int64(),
    "FLOAT": pa.float64(),
    "STRING": pa.string(),
    "BYTES": pa.binary(),
    "DATE": pa.date32(),
    "LOCAL DATETIME": pa.timestamp("us"),
    "ZONED DATETIME": pa.timestamp("us", "UTC"),
    "DURATION": pa.int64(),
    "VECTOR": pa.list_(pa.float32()),
    EMPTY_LIST: pa.list_(pa.string()),
    ENCODED: pa.binary(),
}
ARROW_TYPES.update({f"LIST<{item}>": pa.list_(ARROW_TYPES[item]) for item in LISTED})


def arrow_type(kind: str, part: str = "") -> Any:
    """Return the type of a column, or of the column beside it that holds one of its ``PARTS``."""
    if not part:
        return ARROW_TYPES[kind]
    item = pa.string() if part == "zone" else pa.int64()
    return pa.list_(item) if kind.startswith("LIST") else item


def arrays_of(column: columns.Column) -> dict[tuple[str, str], Any]:
    """Return an array for each type that occurs, with the part ``""``, and for each of its ``PARTS``.

    Equal values give equal bytes, however the store holds them.
    """
    if isinstance(column, columns.TypedColumn):
        return _numbers(column.kind.name, column.data, column.mask)
    if isinstance(column, TemporalColumn) and column.kind is TemporalKind.DATE:
        if DAYS.start <= (days := column.arrays[0]).min() and days.max() < DAYS.stop:
            return _numbers("DATE", days.astype(np.int32), column.mask)
    if isinstance(column, VectorColumn) and column.others is None:
        if len(kinds := {column_type(block.value(0)) for block, _, _ in column.by_block()}) == 1:
            kind = kinds.pop()
            if kind in ("VECTOR", "LIST<FLOAT>"):
                return {(kind, ""): pa.array(vector_cells(column, kind != "VECTOR"), ARROW_TYPES[kind])}
    values = column.values()
    if set(map(type, values)) <= {str, type(None)}:
        try:
            return {("STRING", ""): pa.array(values, pa.string())}
        except UnicodeEncodeError:
            pass  # half a surrogate pair, which is encoded below
    cells: dict[tuple[str, str], list[Any]] = defaultdict(lambda: [None] * len(values))
    list_kind = _list_kind(column)
    for row, value in enumerate(values):
        if value is not None:
            kind = list_kind if list_kind and value else column_type(value)
            for part, cell in _cells(value, kind).items():
                cells[kind, part][row] = cell
    return {slot: pa.array(found, arrow_type(*slot)) for slot, found in cells.items()}


def _list_kind(column: columns.Column) -> str | None:
    """Return the type of all lists with items in a column of typed lists, or None if each value must be inspected."""
    lists = typed_lists(column)
    if lists is None:
        return None
    if isinstance(lists.child, columns.TypedColumn):
        return "LIST<INTEGER>"
    kind = column_type(list(lists.child.dictionary.strings()))
    return None if kind == ENCODED else kind  # only the lists with half a surrogate pair are encoded


def _numbers(kind: str, data: Any, mask: Any) -> dict[tuple[str, str], Any]:
    if mask is not None:
        data = np.where(mask, data.dtype.type(0), data)
    return {(kind, ""): pa.array(data, ARROW_TYPES[kind], mask=mask)}


def _cells(value: Value, kind: str) -> dict[str, Any]:
    """Return what stands for a value in the column of each part."""
    if kind in PARTS:
        number, parts = split_time(value)
        return {"": number, **parts}
    if (item_kind := kind.removeprefix("LIST<").removesuffix(">")) in PARTS:
        items = [_cells(item, item_kind) for item in value]
        return {part: [item[part] for item in items] for part in items[0]}
    if kind == "VECTOR":
        return {"": list(value)}
    return {"": encode(value) if kind == ENCODED else value}


def items_of(array: Any) -> Any:
    """Return the values of an array, or of its lists, that are not null."""
    return (array.flatten() if pa.types.is_list(array.type) else array).drop_null()


def flags_of(array: Any) -> tuple[bool, bool]:
    """Return ``Column.nan`` and ``Column.large`` for some values."""
    items = items_of(array)
    if not (pa.types.is_floating(items.type) or pa.types.is_integer(items.type)):
        return False, False
    numbers = items.to_numpy()
    if pa.types.is_floating(items.type):
        return bool(np.isnan(numbers).any()), False
    return False, bool(((numbers > EXACT_MAX) | (numbers < -EXACT_MAX)).any())
