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
from collections.abc import Callable, Iterator, Sequence
from itertools import chain, islice, repeat
from typing import Any, Final

import msgspec
from msgspec import structs

from memoradb.core.encoding.packed_vectors import pack
from memoradb.core.scalars.vectors import Vector
from memoradb.core.temporal.datetimes import Date, DateTime, Duration, LocalDateTime, LocalTime, Time
from memoradb.core.values import Node, Path, Relationship, Value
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


def _json_column(values: list[Any]) -> list[Any]:
    """Convert values as ``json_value`` does, one class and one level of nesting at a time.

    Whatever the encoder takes as it is, such as a map of strings, is not copied. If that holds for all values, the
    result is ``values`` itself. So the caller must not change the result.
    """
    kinds = set(map(type, values))
    if kinds <= _AS_THEY_ARE:
        return values
    if len(kinds) == 1:
        return _CONVERSIONS.get(kinds.pop(), _json_others)(values)
    changed: dict[type, Iterator[Any]] = {}
    for kind in kinds - _AS_THEY_ARE:
        of_kind = [value for value in values if type(value) is kind]
        converted = _CONVERSIONS.get(kind, _json_others)(of_kind)
        if converted is not of_kind:
            changed[kind] = iter(converted)
    if not changed:
        return values
    return [next(changed[type(value)]) if type(value) in changed else value for value in values]


def _json_floats(numbers: list[float]) -> list[Any]:
    if math.isfinite(sum(numbers)):  # if the sum only overflows, the loop below changes no number
        return numbers
    return [number if math.isfinite(number) else _text_of_float(number) for number in numbers]


def _json_lists(lists: list[list[Value]]) -> list[Any]:
    items = list(chain.from_iterable(lists))
    converted = _json_column(items)
    if converted is items:
        return lists
    remaining = iter(converted)
    return [list(islice(remaining, length)) for length in map(len, lists)]


def _json_maps(maps: list[dict[str, Value]]) -> list[Any]:
    values = list(chain.from_iterable(map(dict.values, maps)))
    converted = _json_column(values)
    if converted is values:
        return maps
    # Each map takes as many of the converted values as it has keys.
    return list(map(dict, map(zip, maps, repeat(iter(converted)))))


def _json_nodes(nodes: list[Node]) -> list[Any]:
    converted = _json_maps([node.properties for node in nodes])
    return [
        {"id": node.id, "elementId": node.element_id, "labels": list(node.labels), "properties": properties}
        for node, properties in zip(nodes, converted, strict=True)
    ]


def _json_relationships(relationships: list[Relationship]) -> list[Any]:
    converted = _json_maps([relationship.properties for relationship in relationships])
    return [
        {
            "id": relationship.id,
            "elementId": relationship.element_id,
            "type": relationship.type,
            "start": relationship.start,
            "end": relationship.end,
            "properties": properties,
        }
        for relationship, properties in zip(relationships, converted, strict=True)
    ]


def _json_paths(paths: list[Path]) -> list[Any]:
    nodes = _json_lists([list(path.nodes) for path in paths])
    relationships = _json_lists([list(path.relationships) for path in paths])
    return [{"nodes": own, "relationships": steps} for own, steps in zip(nodes, relationships, strict=True)]


def _json_vectors(vectors: list[Vector]) -> list[Any]:
    return [list(vector.elements) for vector in vectors]  # a vector's elements are finite


def _json_temporals(values: list[Value]) -> list[Any]:
    return list(map(plain_scalar, values))


def _json_others(values: list[Value]) -> list[Any]:
    return [plain(value, _json_scalar) for value in values]


_CONVERSIONS: Final[dict[type, Callable[[list[Any]], list[Any]]]] = {
    float: _json_floats,
    list: _json_lists,
    dict: _json_maps,
    Node: _json_nodes,
    Relationship: _json_relationships,
    Path: _json_paths,
    Vector: _json_vectors,
    **dict.fromkeys((Date, DateTime, Duration, LocalDateTime, LocalTime, Time), _json_temporals),
}
"""By class, what converts values of exactly that class. Each returns its argument if nothing changes."""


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
