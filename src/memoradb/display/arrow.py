"""Convert result columns to Arrow arrays, which share no memory with the result."""

from __future__ import annotations

import json
from collections.abc import Callable
from typing import Any

import numpy as np
import pyarrow

from memoradb.core.columnar.columns import TypedColumn
from memoradb.core.columnar.detached_strings import DetachedStrings
from memoradb.core.encoding.packed_vectors import pack
from memoradb.core.scalars.vectors import Vector
from memoradb.core.temporal.calendar import DAY_NS
from memoradb.core.temporal.columns import TemporalColumn, TemporalKind, filled
from memoradb.core.temporal.datetimes import Duration, Zone, format_offset
from memoradb.core.temporal.python import PythonLike
from memoradb.core.values import INTEGER_MIN
from memoradb.memql.result import Shown, values_of

from .columns import ResultColumn, shared_zone, ticks


def arrow_array(column: ResultColumn, plain: Callable[..., Any], portable: bool = False) -> Any:
    """Return a column in the Arrow type of its values. ``plain`` converts those that have none.

    With ``portable``, it has no interval type, no offset as its time zone and no struct without fields, which Polars
    or Parquet refuse.
    """
    typed = column.typed()
    if isinstance(typed, TypedColumn):
        return pyarrow.array(typed.data, mask=typed.mask)
    if column.kind is str and column.has_arrays and (texts := strings(column, pyarrow.string())) is not None:
        return texts
    try:
        if isinstance(typed, TemporalColumn) and typed.kind != TemporalKind.TIME:
            return _temporal(typed, portable)
        if column.kind is Duration and portable:
            return _elapsed(column.values())
        if column.kind is Duration:
            parts = [None if v is None else (v.months, v.days, v.time_ns) for v in column.values()]
            return pyarrow.array(parts, pyarrow.month_day_nano_interval())
    except pyarrow.ArrowInvalid, OverflowError:
        return pyarrow.array([None if v is None else str(v) for v in column.values()])
    values = column.values()
    if column.kind in (int, float, str, bool, bytes):
        return pyarrow.array(values)
    try:
        array = pyarrow.array([list(v) if type(v) is Vector or pack(v) else plain(v) for v in values])
    except pyarrow.ArrowInvalid, pyarrow.ArrowTypeError, OverflowError:
        return pyarrow.array([None if v is None else json.dumps(plain(v)) for v in values])
    if portable and pyarrow.types.is_nested(array.type) and _may_change(array.type):
        return _portable(array, [plain(value, lambda scalar: scalar) for value in values], plain)
    return array


def _may_change(kind: Any) -> bool:
    """Return whether ``_portable`` has to look at the values of a type. Lists of numbers are long, and never change."""
    if pyarrow.types.is_list(kind):
        return _may_change(kind.value_type)
    return pyarrow.types.is_struct(kind) or pyarrow.types.is_string(kind)


def _portable(array: Any, values: list[Any], plain: Callable[..., Any]) -> Any:
    """Give the empty maps in a nested array a map type, and its dates and times the types that columns of them get."""
    if not _may_change(array.type):
        return array
    if pyarrow.types.is_list(array.type):
        items = _portable(array.values, [item for value in values for item in value or ()], plain)
        return pyarrow.ListArray.from_arrays(array.offsets, items, mask=array.is_null())
    if pyarrow.types.is_string(array.type):
        column = ResultColumn([values])
        return arrow_array(column, plain, portable=True) if issubclass(column.kind, PythonLike) else array
    names = [field.name for field in array.type]
    if not names:
        return pyarrow.array(values, pyarrow.map_(pyarrow.string(), pyarrow.string()))
    fields = []
    for name in names:
        fields.append(_portable(array.field(name), [None if v is None else v.get(name) for v in values], plain))
    return pyarrow.StructArray.from_arrays(fields, names, mask=array.is_null())


def strings(column: ResultColumn, type: Any) -> Any:
    """Return a column of strings as one array. Return None if it is too large for ``type``, or is not valid UTF-8."""
    try:
        return pyarrow.concat_arrays(list(map(_large_strings, column.parts))).cast(type)
    except pyarrow.ArrowInvalid:
        return None


def _large_strings(part: Shown) -> Any:
    if not isinstance(part, DetachedStrings):
        return pyarrow.array(values_of(part), pyarrow.large_string())
    if isinstance(part.entries, list):
        part = part.compacted()
    if isinstance(part.entries, list):
        entries = pyarrow.array(part.entries, pyarrow.large_string())
    else:
        offsets, text = part.entries.packed()
        buffers: list[Any] = [None, pyarrow.py_buffer(offsets), pyarrow.py_buffer(text)]
        entries = pyarrow.Array.from_buffers(pyarrow.large_string(), len(part.entries), buffers)
        if 0xED in text:  # the first byte of a lone surrogate, which is the only invalid form that storage writes
            entries.validate(full=True)
    if len(entries) == len(part) and np.array_equal(part.codes, np.arange(len(part))):
        return entries
    return entries.take(pyarrow.array(part.codes, mask=part.nulls()))


def _elapsed(durations: list[Duration | None]) -> Any:
    """Convert durations to nanoseconds (up to 292 years), with days of 24 hours."""
    if any(duration is not None and duration.months for duration in durations):
        raise OverflowError
    counts = [None if duration is None else duration.days * DAY_NS + duration.time_ns for duration in durations]
    return pyarrow.array(counts, pyarrow.duration("ns"))


def _temporal(column: TemporalColumn, portable: bool) -> Any:
    """Convert dates or times. Timestamps count nanoseconds (years 1677 to 2262), or else microseconds."""
    mask, column = column.mask, filled(column)
    if column.kind == TemporalKind.DATE:
        days = column.arrays[0].astype(np.int32)
        if (days != column.arrays[0]).any():
            raise OverflowError
        return pyarrow.array(days, pyarrow.date32(), mask=mask)
    if column.kind == TemporalKind.LOCAL_TIME:
        return pyarrow.array(column.arrays[0], mask=mask).view(pyarrow.time64("ns"))
    zone = None
    if column.zones is not None:
        shared = shared_zone(column) or 0
        zone = "UTC" if portable and isinstance(shared, int) else _zone_name(shared)
    for unit, unit_ns in (("ns", 1), ("us", 1000)):
        if (counts := ticks(column, unit_ns, INTEGER_MIN)) is not None:
            return pyarrow.array(counts, mask=mask).view(pyarrow.timestamp(unit, zone))
    raise OverflowError


def _zone_name(zone: Zone) -> str:
    """Return Arrow's name for a zone. Offsets that are not whole minutes fall back to UTC."""
    if isinstance(zone, str):
        return zone
    return "UTC" if zone == 0 or zone % 60 else format_offset(zone)
