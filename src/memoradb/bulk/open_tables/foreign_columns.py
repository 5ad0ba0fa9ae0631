"""Decide which columns of foreign files an engine reads exactly as ``memoradb import`` does, and check their values.

Refused are structs, maps, nested lists, lists with nulls, times of day, durations, UUIDs, zones other than UTC,
fractions of microseconds, dates outside 1582 to 9999, and decimals with more digits than a float. A file may lack a
column, but may not give it another type.
"""

from __future__ import annotations

from typing import Any, Final

import pyarrow as pa
import pyarrow.compute

from memoradb.memql.lower.schema import DAYS, EXACT_MAX, PLAIN

from ..assembly import INTEGER_IDS
from ..header import Field, Role
from .arrays import ARROW_TYPES, flags_of

compute: Any = pyarrow.compute  # its functions are generated at import time, unknown to type checkers

_DAY_US: Final = 86_400_000_000

_DAYS: Final = range(-141_427, DAYS.stop)
"""The days from 1582-10-15 on. Some writers count earlier ones in the Julian calendar."""


def stored_type(kind: Any) -> Any:
    """Return an Arrow type without the differences that Parquet does not have."""
    if pa.types.is_dictionary(kind):
        return stored_type(kind.value_type)
    if pa.types.is_list(kind) or pa.types.is_large_list(kind) or pa.types.is_fixed_size_list(kind):
        return pa.list_(stored_type(kind.value_type))
    if str(kind) in ("large_string", "string_view"):
        return pa.string()
    return pa.binary() if "binary" in str(kind).partition("<")[0] else kind


def type_of(kind: Any) -> str | None:
    """Return the ``Column.type`` for a ``stored_type``, or None if there is none."""
    if pa.types.is_list(kind):
        item = None if pa.types.is_decimal(kind.value_type) else type_of(kind.value_type)
        return f"LIST<{item}>" if item in PLAIN else None
    if pa.types.is_timestamp(kind):
        return {None: "LOCAL DATETIME", "UTC": "ZONED DATETIME"}.get(kind.tz)
    if pa.types.is_decimal(kind):
        return "INTEGER" if kind.scale == 0 else "FLOAT"
    if pa.types.is_integer(kind):
        return "INTEGER"
    names = {"bool": "BOOLEAN", "float": "FLOAT", "double": "FLOAT", "string": "STRING", "binary": "BYTES"}
    return "DATE" if pa.types.is_date(kind) else names.get(str(kind))


def declared_type(field: Field, kind: Any) -> str | None:
    """Like ``type_of``, for a column whose name may declare a type. An engine parses no text."""
    found = type_of(kind)
    if field.role is Role.ID:
        is_integer = field.options.get("id-type", "").lower() in INTEGER_IDS
        return "STRING" if not is_integer else found if found == "INTEGER" else None
    if field.type == "vector":
        return "VECTOR" if kind == ARROW_TYPES["VECTOR"] and not field.array else None
    if field.type is not None and found in ("STRING", "LIST<STRING>"):
        return found if field.type == "string" and (found != "STRING" or not field.array) else None
    return found


def checked_flags(array: Any, type: str) -> tuple[bool, bool]:
    """Return ``Column.nan`` and ``Column.large``. Raise ``ValueError`` for a value that an engine would change."""
    if type.startswith("LIST") or type == "VECTOR":
        if (items := array.flatten()).null_count:
            raise ValueError("a list with a null")
        return checked_flags(items, type[5:-1] if type != "VECTOR" else "FLOAT")
    try:
        values = array.cast(pa.large_string() if type == "STRING" else ARROW_TYPES[type])
        values.validate(full=True)
    except pa.ArrowInvalid:
        faults = {"INTEGER": "an integer beyond 64 bits", "STRING": "text that is not UTF-8"}
        raise ValueError(faults.get(type, "a time that is not in whole microseconds")) from None
    if "DATE" in type:
        numbers, day = (values.cast("int32"), 1) if type == "DATE" else (values.cast("int64"), _DAY_US)
        if any(one is not None and one // day not in _DAYS for one in compute.min_max(numbers).as_py().values()):
            raise ValueError("a date before 1582-10-15 or after 9999, on which engines disagree")
    if type == "FLOAT" and pa.types.is_decimal(array.type):
        # Up to this size the engines divide two exact floats, which rounds as the import does.
        if array.type.scale > 22 or (compute.max(compute.abs(values)).as_py() or 0) * 10**array.type.scale > EXACT_MAX:
            raise ValueError("a decimal with more digits than a float has")
    return flags_of(values)
