"""Encode results for HTTP, as JSON or as MessagePack.

JSON has fewer types than MemQL. The table shows how the others are sent. Clients that need exact types request
MessagePack (``Accept: application/vnd.memoradb+msgpack``), whose values are those of the wire protocol.

==================================  ==================================================================
temporal values, durations, points  their text, as ``toString`` gives it
NaN and the infinities              the strings ``"NaN"``, ``"Infinity"``, ``"-Infinity"``
vectors                             lists of numbers
bytes                               hexadecimal digits
nodes                               ``{"id", "elementId", "labels", "properties"}``
relationships                       ``{"id", "elementId", "type", "start", "end", "properties"}``
paths                               ``{"nodes", "relationships"}``
a lone surrogate in a string        U+FFFD
==================================  ==================================================================
"""

from __future__ import annotations

import math
from typing import Any, Final

import orjson

from memoradb.core.values import Value
from memoradb.memql.result import StatementResult
from memoradb.result import plain, plain_scalar

from ..summary import summary_value
from ..wire.messages import encode_columns, encode_value

JSON: Final = "application/json"
MSGPACK: Final = "application/vnd.memoradb+msgpack"

_AS_THEY_ARE: Final = frozenset((type(None), bool, int, str))


def json_value(value: Value) -> Any:
    """Convert a value to JSON-compatible types."""
    return plain(value, _json_scalar)


def _json_scalar(value: Value) -> Any:
    if isinstance(value, float) and not math.isfinite(value):
        return _text_of_float(value)
    return plain_scalar(value)


def _text_of_float(value: float) -> str:
    if value != value:
        return "NaN"
    return "Infinity" if value > 0 else "-Infinity"


def _json_column(values: list[Value]) -> list[Any]:
    kinds = set(map(type, values))
    if kinds <= _AS_THEY_ARE or (kinds == {float} and all(map(math.isfinite, values))):
        return values
    return [json_value(v) for v in values]


def json_bytes(value: Any) -> bytes:
    """Serialise plain values as JSON, replacing lone surrogates with U+FFFD."""
    try:
        return orjson.dumps(value)
    except TypeError:
        return orjson.dumps(_legible(value))


def _legible(value: Any) -> Any:
    if isinstance(value, str):
        return value.encode("utf-16", "surrogatepass").decode("utf-16", "replace")
    if isinstance(value, dict):
        return {_legible(k): _legible(v) for k, v in value.items()}
    if isinstance(value, (list, tuple)):
        return [_legible(v) for v in value]
    return value


def json_rows(result: StatementResult) -> list[dict[str, Any]]:
    """Return the rows as JSON objects keyed by column name."""
    columns = [_json_column(values) for values in result.values]
    return [dict(zip(result.columns, row, strict=True)) for row in zip(*columns, strict=True)]


def json_result(result: StatementResult) -> bytes:
    """Encode a result as ``{"columns": [...], "rows": [[...]], "summary": {...}}``."""
    columns = [_json_column(values) for values in result.values]
    rows = list(zip(*columns, strict=True)) if result.columns else []
    return json_bytes({"columns": list(result.columns), "rows": rows, "summary": summary_value(result)})


def msgpack_result(result: StatementResult) -> bytes:
    """Encode a result as MessagePack: column names, row count, columns in wire format, and summary."""
    return encode_value(
        {
            "columns": list(result.columns),
            "count": result.row_count if result.columns else 0,
            "values": encode_columns(result.values),
            "summary": summary_value(result),
        }
    )
