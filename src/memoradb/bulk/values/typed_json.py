"""Lossless conversion between property values and JSON.

Native JSON values are written unchanged. Others are tagged as in Neo4j's Query API: ``{"$type": "Date", "_value":
"2024-02-29"}``. The tags are Float (non-finite values), Base64 (bytes), Date, Time, LocalTime, LocalDateTime,
OffsetDateTime, ZonedDateTime, Duration, Point (``SRID=7203;POINT (1.0 2.0)``), Vector, and Encoded (the storage
encoding in Base64, for values whose text would not round-trip).

The reader also accepts points as APOC exports them: objects with a ``crs`` member.
"""

from __future__ import annotations

import base64
import json
import math
import re
from collections.abc import Callable
from typing import Any, Final

import msgspec

from memoradb.core.encoding.serde import decode, encode
from memoradb.core.errors import ArgumentError, CorruptionError, MemoraDBError
from memoradb.core.scalars.spatial import Point, point_from_map
from memoradb.core.scalars.vectors import Vector, as_floats
from memoradb.core.temporal.datetimes import Date, DateTime, Duration, LocalDateTime, LocalTime, Time
from memoradb.core.temporal.duration import parse_duration
from memoradb.core.temporal.parse import (
    parse_date,
    parse_datetime,
    parse_local_datetime,
    parse_local_time,
    parse_time,
)
from memoradb.core.values import INTEGER_MAX, INTEGER_MIN, Value

_AS_THEY_ARE: Final = frozenset((type(None), bool, int, str))
_UNCHECKED: Final = frozenset((bool, float, str))
_POINT: Final = re.compile(r"\s*SRID\s*=\s*(\d+)\s*;\s*POINT\s*(?:Z\s*)?\(([^()]*)\)\s*", re.IGNORECASE)


def to_json(value: Value) -> Any:
    """Convert a value to a JSON-serialisable form, tagging the types that JSON lacks."""
    kind = type(value)
    if kind in _AS_THEY_ARE:
        return value
    if kind is float:
        return value if math.isfinite(value) else _tagged("Float", _FLOATS[repr(value)])
    if kind is list:
        return [to_json(item) for item in value]
    return _scalar(value)


_FLOATS: Final = {"nan": "NaN", "inf": "Infinity", "-inf": "-Infinity"}


def _tagged(type: str, value: Any) -> dict[str, Any]:
    return {"$type": type, "_value": value}


def _scalar(value: Value) -> Any:
    match value:
        case bytes():
            return _tagged("Base64", base64.b64encode(value).decode())
        case Vector():
            return _tagged("Vector", list(value.elements))
        case Point(srid, coordinates):
            numbers = " ".join(map(repr, coordinates))
            text = f"SRID={srid};POINT {'Z ' if len(coordinates) == 3 else ''}({numbers})"
            return _exact("Point", text, value)
        case Date():
            return _exact("Date", str(value), value)
        case LocalTime():
            return _exact("LocalTime", str(value), value)
        case Time():
            return _exact("Time", str(value), value)
        case LocalDateTime():
            return _exact("LocalDateTime", str(value), value)
        case DateTime():
            return _exact("ZonedDateTime" if value.zone else "OffsetDateTime", str(value), value)
        case Duration():
            return _exact("Duration", str(value), value)
        case _:
            return _encoded(value)


def _exact(type: str, text: str, value: Value) -> Any:
    """Tag the text if it round-trips, and otherwise fall back to the storage encoding."""
    try:
        same = _PARSERS[type](text) == value
    except MemoraDBError:
        same = False
    return _tagged(type, text) if same else _encoded(value)


def _encoded(value: Value) -> Any:
    return _tagged("Encoded", base64.b64encode(encode(value)).decode())


def from_json(value: Any) -> Value:
    """Convert parsed JSON to a property value.

    Raises:
        ArgumentError: an object is unrecognised, a tagged value is malformed, or an integer exceeds 64 bits.
    """
    kind = type(value)
    if kind is int:
        if not INTEGER_MIN <= value <= INTEGER_MAX:
            raise ArgumentError(f"the integer {value} does not fit 64 bits")
        return value
    if kind in _AS_THEY_ARE or kind is float:
        return value
    if kind is list:
        if _UNCHECKED.issuperset(map(type, value)):
            return value
        try:
            return [from_json(item) for item in value]
        except RecursionError:
            raise ArgumentError("lists are nested too deeply") from None
    if "$type" in value and "_value" in value:
        return _from_tagged(str(value["$type"]), value["_value"])
    if "crs" in value:
        return _from_tagged("Point", value)
    raise ArgumentError("an object is no property value (a point has `crs`, other types `$type` and `_value`)")


def _from_tagged(type: str, value: Any) -> Value:
    parser = _PARSERS.get(type)
    if parser is None:
        raise ArgumentError(f"`{type}` is not a type of value")
    try:
        return parser(value)
    except (TypeError, ValueError, AttributeError, KeyError, OverflowError, CorruptionError) as error:
        raise ArgumentError(f"{json.dumps(value)[:80]} is not a {type} ({error})") from None


def _parse_point(given: str | dict[str, Value]) -> Point:
    """Parse a point from its text form or from an APOC object."""
    if isinstance(given, dict):
        parts = {key: part for key, part in given.items() if part is not None}
    else:
        found = _POINT.fullmatch(given)
        coordinates = found[2].split() if found else []
        if found is None or len(coordinates) > 3:
            raise ArgumentError(f"`{given}` is not a point")
        parts = {"srid": int(found[1]), **dict(zip("xyz", map(float, coordinates), strict=False))}
    point = point_from_map(parts)
    assert point is not None  # no coordinate is null
    return point


def _parse_datetime(text: str) -> DateTime:
    return parse_datetime(text, 0)


_PARSERS: Final[dict[str, Callable[[Any], Value]]] = {
    "Null": lambda value: None,
    "Boolean": lambda value: {"true": True, "false": False}[str(value).lower()],
    "Integer": lambda value: from_json(int(value)),
    "Float": float,
    "String": str,
    "Base64": lambda value: base64.b64decode(value, validate=True),
    "List": lambda value: from_json(list(value)),
    "Date": parse_date,
    "LocalTime": parse_local_time,
    "Time": lambda text: parse_time(text, 0),
    "LocalDateTime": parse_local_datetime,
    "OffsetDateTime": _parse_datetime,
    "ZonedDateTime": _parse_datetime,
    "Duration": parse_duration,
    "Point": _parse_point,
    "Vector": lambda value: Vector(tuple(as_floats(value, "A vector"))),
    "Encoded": lambda value: decode(base64.b64decode(value, validate=True)),
}


def dumps(tree: Any) -> bytes:
    """Serialise as UTF-8 JSON, escaping any lone surrogates."""
    try:
        return msgspec.json.encode(tree)
    except TypeError, UnicodeEncodeError:
        return json.dumps(tree, ensure_ascii=True, separators=(",", ":")).encode()


def loads(data: bytes | str, *, allow_nan: bool = False) -> Any:
    """Parse JSON, keeping large integers exact. ``allow_nan`` accepts NaN and Infinity, as Python writes them.

    Raises:
        ValueError: the text is not JSON, a number overflows a float, or a string has a lone surrogate.
    """
    try:
        return msgspec.json.decode(data)
    except ValueError, RecursionError:
        pass  # the standard library gives a better error message
    try:
        tree = json.loads(data, parse_constant=float if allow_nan else _no_constant, parse_float=_finite)
        json.dumps(tree, ensure_ascii=False).encode()
    except RecursionError:
        raise ValueError("it is nested too deeply") from None
    except UnicodeEncodeError:
        raise ValueError("a string holds half of a surrogate pair") from None
    return tree


def _finite(text: str) -> float:
    value = float(text)
    if math.isinf(value):
        raise ValueError(f"{text} is too large a number")
    return value


def _no_constant(name: str) -> Any:
    raise ValueError(f"{name} is not JSON")
