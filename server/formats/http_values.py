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
from collections.abc import Iterator, Sequence
from itertools import chain
from typing import Any, Final

import msgspec
from msgspec import structs

from memoradb.core.packed_vectors import pack
from memoradb.core.values import Node, Path, Relationship, Value
from memoradb.core.vectors import Vector
from memoradb.memql.result import StatementResult
from memoradb.result import plain, plain_scalar

from ..transport.runs import checked, encoded, is_light, is_short, map_runs, runs, slices
from ..transport.traffic import Payload
from .messages import encode_columns, encode_value
from .summary import summary_value
from .wire_results import column_pieces

JSON: Final = "application/json"
MSGPACK: Final = "application/vnd.memoradb+msgpack"

_AS_THEY_ARE: Final = frozenset((type(None), bool, int, str))


def json_value(value: Value) -> Any:
    """Convert a value to JSON-compatible types."""
    return list(value) if type(value) is Vector or pack(value) else plain(value, _json_scalar)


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
        return _encode(value)
    except UnicodeEncodeError:
        return _encode(_legible(value))


def _base_value(value: Any) -> Any:
    if isinstance(value, str | int):  # msgspec takes no subclasses
        return str.__str__(value) if isinstance(value, str) else int(value)
    raise TypeError(f"A Python {type(value).__name__} is not JSON.")


_encode: Final = msgspec.json.Encoder(enc_hook=_base_value).encode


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


def json_pieces(value: Any) -> Iterator[bytes]:
    """Encode a value of any size as JSON."""
    match value:
        case _ if is_light(value):
            yield json_bytes(json_value(value))
        case str() | bytes():
            yield b'"'
            yield from (json_bytes(plain_scalar(part))[1:-1] for part in slices(value))
            yield b'"'
        case Node() | Relationship():
            yield from json_pieces(json_value(structs.replace(value, properties={})) | {"properties": value.properties})
        case Path():
            yield from json_pieces({"nodes": value.nodes, "relationships": value.relationships})
        case dict():
            for number, ((keys, values), light) in enumerate(map_runs(value)):
                yield b"," if number else b"{"
                if light:
                    yield json_bytes(dict(zip(keys, _json_column(values), strict=True)))[1:-1]
                else:
                    yield from chain(json_pieces(keys[0]), (b":",), json_pieces(values[0]))
            yield b"}"
        case list() | tuple():
            for number, ((run,), light) in enumerate(runs([value])):
                yield b"," if number else b"["
                yield from (json_bytes(_json_column(run))[1:-1],) if light else json_pieces(run[0])
            yield b"]"
        case _:
            yield json_bytes(json_value(value))


def json_payload(value: Any, is_owed: bool = False) -> Payload:
    """Encode a value of any size as JSON; see ``checked``."""
    if is_light(value):
        return Payload((json_bytes(value),), is_owed=True)
    return checked(json_pieces(value), is_owed=is_owed)


def json_result(result: StatementResult) -> Payload:
    """Encode a result as ``{"columns": [...], "rows": [[...]], "summary": {...}}``."""
    if is_short(result):
        rows = list(zip(*map(_json_column, result.values), strict=True))
        answer = {"columns": result.columns, "rows": rows, "summary": summary_value(result)}
        return Payload((json_bytes(answer),), is_owed=True)

    def pieces() -> Iterator[bytes]:
        yield json_opening(result.columns)
        for number, (run, light) in enumerate(runs(result.values)):
            if number:
                yield b","
            yield from json_run(run, light)
        yield json_ending(result)

    return encoded(pieces(), result)


def json_opening(columns: Sequence[str]) -> bytes:
    """Encode what comes before the rows."""
    return b'{"columns":%b,"rows":[' % json_bytes(columns)


def json_run(run: list[list[Value]], light: bool) -> Iterator[bytes]:
    """Encode one of the ``runs`` of a result."""
    if light:
        yield json_bytes(list(zip(*map(_json_column, run), strict=True)))[1:-1]
    else:
        yield from json_pieces([values[0] for values in run])


def json_ending(result: StatementResult) -> bytes:
    """Encode what comes after the rows."""
    return b'],"summary":%b}' % json_bytes(summary_value(result))


def msgpack_pieces(result: StatementResult) -> Iterator[bytes]:
    """Encode a result as MessagePack: column names, row count, summary, and columns in wire format."""
    count = result.row_count if result.columns else 0
    fields = {"columns": result.columns, "count": count, "summary": summary_value(result)}
    if is_short(result):
        yield encode_value(fields | {"values": encode_columns(result.values)})
    else:
        yield encode_value(fields | {"values": None})[:-1]  # the columns replace the final nil
        yield from column_pieces(result.values)


def msgpack_result(result: StatementResult) -> Payload:
    """Collect ``msgpack_pieces`` for sending."""
    return encoded(msgpack_pieces(result), result)
