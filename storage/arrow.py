"""Conversion of Arrow arrays to columns.

==============================  =========================================================================
Arrow                           MemQL
==============================  =========================================================================
integers                        INTEGER (an unsigned one beyond 63 bits is an error)
floats, decimals                FLOAT (a decimal with scale 0: INTEGER)
booleans, strings, binaries     BOOLEAN, STRING, BYTES
dates                           DATE
times                           LOCAL TIME
timestamps                      LOCAL DATETIME; with a zone ZONED DATETIME in that zone
durations, intervals            DURATION
lists of the above              LIST
UUIDs                           STRING
dictionaries, extensions        the underlying value type
structs, maps, unions           none: no property can hold them
==============================  =========================================================================

Numbers, dates and masks are read directly from Arrow's buffers, because pyarrow's numpy conversion imports pandas.
No other storage module uses pyarrow, and this one imports it lazily.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Final

import numpy as np

from memoradb.core.columnar.columns import (
    BoolArray,
    Column,
    IntArray,
    Kind,
    ListColumn,
    RaggedColumn,
    StringColumn,
    TypedColumn,
    take_or_null,
)
from memoradb.core.columnar.derived_dictionary import DerivedDictionary
from memoradb.core.columnar.list_columns import typed_lists
from memoradb.core.columnar.text_column import TextColumn
from memoradb.core.columnar.vector_columns import float_lists
from memoradb.core.concurrency.pieces import HUGE
from memoradb.core.errors import ArgumentError, ArithmeticOverflow, TypeMismatch
from memoradb.core.numeric.arrays import offsets_of
from memoradb.core.temporal.calendar import DAY_NS, SECOND_NS
from memoradb.core.temporal.columns import TemporalColumn, TemporalKind, datetimes_at
from memoradb.core.temporal.datetimes import Duration
from memoradb.core.temporal.parse import parse_zone
from memoradb.core.values import INTEGER_MAX, INTEGER_MIN, Value

if TYPE_CHECKING:
    import pyarrow

_UNIT_NS: Final = {"s": 1_000_000_000, "ms": 1_000_000, "us": 1_000, "ns": 1}


def column_of(array: pyarrow.Array[Any], name: str) -> Column:
    """Convert an Arrow array to a column. ``name`` appears in error messages.

    Raises:
        TypeMismatch: the Arrow type has no MemQL property type.
        ArithmeticOverflow: an integer does not fit in 64 bits.
        ArgumentError: a time zone is unknown, or a date or time is out of range.
    """
    import pyarrow

    types = pyarrow.types
    kind: Any = array.type
    if isinstance(kind, pyarrow.BaseExtensionType):
        if kind.extension_name == "arrow.uuid":
            return ListColumn([None if uuid is None else str(uuid) for uuid in array.to_pylist()])
        return column_of(getattr(array, "storage"), name)  # noqa: B009 - only extension arrays have it
    if types.is_dictionary(kind):
        return column_of(decoded(array), name)
    if types.is_integer(kind):
        return _integers(array, kind, name)
    if types.is_floating(kind):
        return TypedColumn(Kind.FLOAT, _data(array, f"f{kind.bit_width // 8}").astype(np.float64), _nulls(array))
    if types.is_boolean(kind):
        return TypedColumn(Kind.BOOLEAN, _bits(array, 1), _nulls(array))
    if types.is_decimal(kind):
        return _decimals(array, kind, name)
    if types.is_string(kind) or types.is_large_string(kind):
        return _texts(array, np.int32 if types.is_string(kind) else np.int64)
    if types.is_null(kind) or types.is_string_view(kind) or _is_binary(types, kind):
        return ListColumn(array.to_pylist())
    if types.is_date(kind) or types.is_time(kind) or types.is_timestamp(kind):
        return _temporals(array, kind, name)
    if types.is_duration(kind):
        return ListColumn(_durations(_data(array, "i8"), _UNIT_NS[kind.unit], _nulls(array)))
    if types.is_interval(kind):
        intervals = array.to_pylist()
        return ListColumn([None if i is None else Duration.of(i.months, i.days, i.nanoseconds) for i in intervals])
    if types.is_list(kind) or types.is_large_list(kind) or types.is_fixed_size_list(kind):
        return _lists(array, kind, name)
    raise TypeMismatch(f"Column `{name}` is of Arrow type {kind}, which no property can hold.")


def decoded(array: Any) -> Any:
    """Expand a dictionary array. Polars uses string views for its categories, which pyarrow cannot take from."""
    values = array.dictionary
    return (values.cast("large_string") if str(values.type) == "string_view" else values).take(array.indices)


def _texts(array: Any, offset_type: type) -> Column:
    """Convert strings, and keep their bytes for the log."""
    items = array.to_pylist()  # this also validates the bytes
    _, bounds, text = array.buffers()
    if array.null_count == len(array) or text is None:
        return ListColumn(items)
    offsets = np.frombuffer(bounds, offset_type, array.offset + len(array) + 1)[array.offset :]
    lengths, mask = np.diff(offsets), _nulls(array)
    if lengths.max() >= HUGE or (mask is not None and lengths[mask].any()):  # Arrow allows bytes under a null
        return ListColumn(items)
    if mask is not None:
        lengths[mask] = -1
    return TextColumn(items, lengths.astype(np.int32), memoryview(text)[offsets[0] : offsets[-1]])


def _is_binary(types: Any, kind: Any) -> bool:
    return (
        types.is_binary(kind)
        or types.is_large_binary(kind)
        or types.is_fixed_size_binary(kind)
        or types.is_binary_view(kind)
    )


def _bits(array: Any, buffer: int) -> BoolArray:
    raw = np.frombuffer(array.buffers()[buffer], np.uint8)
    bits = np.unpackbits(raw, bitorder="little", count=array.offset + len(array))
    return bits[array.offset :].astype(np.bool_)


def _nulls(array: Any) -> BoolArray | None:
    """Return the null mask, or None if the array has no nulls."""
    return ~_bits(array, 0) if array.null_count and array.buffers()[0] is not None else None


def _data(array: Any, dtype: str) -> Any:
    buffer = array.buffers()[1]
    if buffer is None:  # all null, or empty
        return np.zeros(len(array), dtype)
    return np.frombuffer(buffer, dtype, len(array), array.offset * np.dtype(dtype).itemsize)


def _integers(array: Any, kind: Any, name: str) -> Column:
    sign = "i" if str(kind).startswith("int") else "u"
    data = _data(array, f"{sign}{kind.bit_width // 8}")
    mask = _nulls(array)
    if sign == "u" and kind.bit_width == 64:
        large = data > INTEGER_MAX
        if mask is not None:
            large = large & ~mask
        if large.any():
            row = int(np.argmax(large))
            raise ArithmeticOverflow(f"Column `{name}`, row {row}: {data[row]} does not fit 64 bits with a sign.")
    return TypedColumn(Kind.INTEGER, data.astype(np.int64), mask)


def _decimals(array: Any, kind: Any, name: str) -> Column:
    values = array.to_pylist()
    if kind.scale > 0:
        return ListColumn([None if v is None else float(v) for v in values])
    numbers = [None if v is None else int(v) for v in values]
    for row, number in enumerate(numbers):
        if number is not None and not INTEGER_MIN <= number <= INTEGER_MAX:
            raise ArithmeticOverflow(f"Column `{name}`, row {row}: {number} does not fit 64 bits.")
    return ListColumn(numbers)


def _temporals(array: Any, kind: Any, name: str) -> Column:
    """Convert dates, times and timestamps by integer arithmetic, without creating per-row objects."""
    data = _data(array, f"i{kind.bit_width // 8}").astype(np.int64)
    mask = _nulls(array)
    if mask is not None:
        data = np.where(mask, 0, data)  # Arrow leaves the data of null rows undefined
    text = str(kind)
    if text.startswith("date"):
        days = data if kind.bit_width == 32 else data // 86_400_000
        column = TemporalColumn(TemporalKind.DATE, (days,), None, mask)
    elif text.startswith("time") and not text.startswith("timestamp"):
        unit = _UNIT_NS[kind.unit]
        ns = np.clip(data, -1, DAY_NS // unit) * unit  # avoids overflow; invalid values stay out of range
        column = TemporalColumn(TemporalKind.LOCAL_TIME, (ns,), None, mask)
    else:
        per_second = SECOND_NS // _UNIT_NS[kind.unit]
        seconds = data // per_second
        nanoseconds = (data % per_second * _UNIT_NS[kind.unit]).astype(np.int32)
        if kind.tz is None:
            column = TemporalColumn(TemporalKind.LOCAL_DATETIME, (seconds, nanoseconds), None, mask)
        else:
            zone = 0 if kind.tz.upper() == "UTC" else parse_zone(kind.tz) or 0
            column = datetimes_at(seconds, nanoseconds, zone, mask)
    if not column.in_range():
        raise ArgumentError(f"Column `{name}` of Arrow type {kind} holds a value beyond what its type can be in MemQL.")
    return column


def _durations(data: IntArray, unit: int, mask: BoolArray | None) -> list[Value]:
    numbers = data.tolist()
    nulls = [False] * len(numbers) if mask is None else mask.tolist()
    return [None if null else Duration.of(0, 0, n * unit) for n, null in zip(numbers, nulls, strict=True)]


def _lists(array: Any, kind: Any, name: str) -> Column:
    """Convert lists. Strings and integers become typed lists, and floats are packed, if no item is null."""
    import pyarrow

    flat = array.flatten()  # skips the values behind null lists
    mask = _nulls(array)
    count = len(array)
    size = getattr(kind, "list_size", None)
    if size is not None:
        lengths = np.full(count, size)
    else:
        width = "i8" if str(kind).startswith("large") else "i4"
        offsets = np.frombuffer(array.buffers()[1], width, count + 1, array.offset * np.dtype(width).itemsize)
        lengths = np.diff(offsets)
    if mask is not None:
        lengths = np.where(mask, 0, lengths)
    rows = count - array.null_count
    if pyarrow.types.is_floating(flat.type) and not flat.null_count and 0 < len(flat) == rows * lengths.max():
        if lists := float_lists(_data(flat, f"f{flat.type.bit_width // 8}").reshape(rows, -1)):
            return lists if mask is None else take_or_null(lists, np.where(mask, -1, np.cumsum(~mask) - 1))
    items = _items(flat, name)
    lists = RaggedColumn(offsets_of(lengths), items, mask)
    is_typed = isinstance(items, StringColumn) or (isinstance(items, TypedColumn) and items.kind is Kind.INTEGER)
    if is_typed and (typed := typed_lists(lists)):
        return typed
    return ListColumn(lists.values())  # an import checks only Python lists for null items


def _items(array: Any, name: str) -> Column:
    """Convert the items of lists. Strings without nulls become codes, so that each distinct one is decoded once."""
    import pyarrow

    types = pyarrow.types
    if types.is_dictionary(array.type):  # Arrow's dictionaries may have nulls, duplicates and unused entries
        array = decoded(array)
    kind = array.type
    if array.null_count or not (types.is_string(kind) or types.is_large_string(kind) or types.is_string_view(kind)):
        return column_of(array, name)
    encoded = array.cast("large_string").dictionary_encode()
    return StringColumn(_data(encoded.indices, "i4"), DerivedDictionary(encoded.dictionary.to_pylist()))
