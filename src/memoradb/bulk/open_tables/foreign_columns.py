"""Decide which columns of foreign files an engine reads exactly as ``memoradb import`` does, and check their values.

Refused are structs, maps, nested lists, lists with nulls, times of day, durations, zones other than UTC, fractions of
microseconds, and dates outside 1582 to 9999. A file may lack a column or store it wider, but may not give it a type
that is another one in MemQL.
"""

from __future__ import annotations

import re
from typing import Any, Final

import numpy as np
import pyarrow as pa
import pyarrow.compute

from memoradb.memql.lower.schema import DAYS, EXACT_MAX, PLAIN

from ..mapping.header import Field, Role
from ..mapping.rows import INTEGER_IDS
from .arrays import ARROW_TYPES, flags_of

compute: Any = pyarrow.compute  # its functions are generated at import time, unknown to type checkers

_DAY_US: Final = 86_400_000_000

_DAYS: Final = range(-141_427, DAYS.stop)
"""The days from 1582-10-15 on. Some writers count earlier ones in the Julian calendar."""

_UTC: Final = re.compile(r"(?i:utc)|[+-]00:?00|(?P<name>(Etc/)?(UTC|UCT|GMT([+-]?0)?|Greenwich|Universal|Zulu))")
"""The spellings of UTC in Arrow's types. An import keeps the ``name`` as the zone of each value."""

_HEX_DIGITS: Final = np.frombuffer(b"0123456789abcdef", np.uint8)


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
        is_converted = pa.types.is_decimal(kind.value_type) or kind.value_type == pa.uuid()
        item = None if is_converted else type_of(kind.value_type)
        return f"LIST<{item}>" if item in PLAIN else None
    if pa.types.is_timestamp(kind):
        if kind.tz is None:
            return "LOCAL DATETIME"
        return "ZONED DATETIME" if _UTC.fullmatch(kind.tz) else None
    if kind == pa.uuid():
        return "STRING"
    if pa.types.is_decimal(kind):
        return "INTEGER" if kind.scale == 0 else "FLOAT"
    if pa.types.is_integer(kind):
        return "INTEGER"
    names = {"bool": "BOOLEAN", "float": "FLOAT", "double": "FLOAT", "string": "STRING", "binary": "BYTES"}
    return "DATE" if pa.types.is_date(kind) else names.get(str(kind))


def zone_name(kind: Any) -> str | None:
    """Return the name of the zone that the values of an Arrow type have, if it is another name for UTC."""
    found = pa.types.is_timestamp(kind) and _UTC.fullmatch(kind.tz or "")
    return found["name"] if found else None


def fixed_value(value: Any) -> str | int | None:
    """Return an Arrow scalar as ``File.fixed`` holds it."""
    kind = value.type
    if not value.is_valid or pa.types.is_integer(kind):
        return value.as_py()
    if pa.types.is_timestamp(kind) and kind.tz:
        return value.cast(ARROW_TYPES["ZONED DATETIME"]).value
    if pa.types.is_floating(kind) or kind == pa.uuid():
        return str(value.as_py())
    return value.cast(pa.string()).as_py()


def uuid_texts(array: Any) -> Any:
    """Return UUIDs in their usual spelling. The array has no nulls, and may hold them as 16 bytes."""
    array = getattr(array, "storage", array)
    if not len(array):
        return pa.array([], pa.string())
    octets = np.frombuffer(array.buffers()[1], np.uint8, 16 * len(array), 16 * array.offset)
    digits = _HEX_DIGITS[np.stack([octets >> 4, octets & 15], axis=1)].reshape(-1, 32)
    texts = np.ascontiguousarray(np.insert(digits, [8, 12, 16, 20], ord("-"), axis=1))
    return pa.array(texts.view("S36").ravel(), pa.binary()).cast(pa.string())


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
    if array.type == pa.uuid():
        return False, False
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
    return flags_of(values)


def has_long_decimal(array: Any) -> bool:
    """Return whether a decimal is no quotient of two exact floats, which is how the engines convert it."""
    kind = array.type
    if not pa.types.is_decimal(kind) or kind.scale == 0:
        return False
    largest = compute.max(compute.abs(array.cast(pa.float64()))).as_py() or 0
    return kind.scale > 22 or largest * 10**kind.scale > EXACT_MAX
