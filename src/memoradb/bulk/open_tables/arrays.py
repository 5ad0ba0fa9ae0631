"""Turn the values of a property into Arrow arrays, one for each ``column_type``."""

from __future__ import annotations

from typing import Any, Final

import numpy as np
import pyarrow as pa

from memoradb.core import columns
from memoradb.core.calendar import DAY_NS
from memoradb.core.serde import encode
from memoradb.core.temporal_columns import TemporalColumn, TemporalKind
from memoradb.core.values import Value
from memoradb.core.vector_columns import VectorColumn
from memoradb.memql.lower.schema import DAYS, ENCODED, EXACT_MAX, LISTED, column_type

from ..table_export import vector_cells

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
    "VECTOR": pa.list_(pa.float32()),
    EMPTY_LIST: pa.list_(pa.string()),
    ENCODED: pa.binary(),
}
ARROW_TYPES.update({f"LIST<{item}>": pa.list_(ARROW_TYPES[item]) for item in LISTED})


def arrays_of(column: columns.Column) -> dict[str, Any]:
    """Return an array for each type that occurs. Equal values give equal bytes, however the store holds them."""
    if isinstance(column, columns.TypedColumn):
        return _numbers(column.kind.name, column.data, column.mask)
    if isinstance(column, TemporalColumn) and column.kind is TemporalKind.DATE:
        if DAYS.start <= (days := column.arrays[0]).min() and days.max() < DAYS.stop:
            return _numbers("DATE", days.astype(np.int32), column.mask)
    if isinstance(column, VectorColumn) and column.others is None:
        if len(kinds := {column_type(block.value(0)) for block, _, _ in column.by_block()}) == 1:
            kind = kinds.pop()
            if kind in ("VECTOR", "LIST<FLOAT>"):
                return {kind: pa.array(vector_cells(column, kind != "VECTOR"), ARROW_TYPES[kind])}
    values = column.values()
    if set(map(type, values)) <= {str, type(None)}:
        try:
            return {"STRING": pa.array(values, pa.string())}
        except UnicodeEncodeError:
            pass  # half a surrogate pair, which is encoded below
    cells: dict[str, list[Any]] = {}
    for row, value in enumerate(values):
        if value is not None:
            if (kind := column_type(value)) not in cells:
                cells[kind] = [None] * len(values)
            cells[kind][row] = _cell(value, kind)
    return {kind: pa.array(found, ARROW_TYPES[kind]) for kind, found in cells.items()}


def _numbers(kind: str, data: Any, mask: Any) -> dict[str, Any]:
    if mask is not None:
        data = np.where(mask, data.dtype.type(0), data)
    return {kind: pa.array(data, ARROW_TYPES[kind], mask=mask)}


def _cell(value: Value, kind: str) -> Any:
    match kind:
        case "DATE":
            return value.days
        case "LOCAL DATETIME" | "ZONED DATETIME":
            return (value.days * DAY_NS + value.ns) // 1000
        case "VECTOR":
            return list(value)
        case _:
            return encode(value) if kind == ENCODED else value


def flags_of(array: Any) -> tuple[bool, bool]:
    """Return ``Column.nan`` and ``Column.large`` for some values."""
    items = array.flatten() if pa.types.is_list(array.type) else array
    if not (pa.types.is_floating(items.type) or pa.types.is_integer(items.type)):
        return False, False
    numbers = items.drop_null().to_numpy()
    if pa.types.is_floating(items.type):
        return bool(np.isnan(numbers).any()), False
    return False, bool(((numbers > EXACT_MAX) | (numbers < -EXACT_MAX)).any())
