"""Encode MemQL's values as PackStream, and results as records."""

from __future__ import annotations

import struct
from collections.abc import Callable, Iterable, Sequence
from functools import partial
from itertools import chain, repeat
from operator import attrgetter, itemgetter
from typing import Any, Final

import numpy as np
from msgspec import structs

from memoradb.core.concurrency.pieces import paced
from memoradb.core.errors import ArithmeticOverflow
from memoradb.core.scalars.spatial import Point
from memoradb.core.scalars.vectors import Vector
from memoradb.core.temporal.calendar import DAY_SECONDS, SECOND_NS
from memoradb.core.temporal.datetimes import Date, DateTime, LocalDateTime, LocalTime, Time
from memoradb.core.temporal.duration import Duration
from memoradb.core.values import INTEGER_MAX, INTEGER_MIN, Node, Path, Relationship

from .framing import CHUNK_BYTES_MAX, END, chunked

MARKED_FLOAT: Final = np.dtype([("marker", "u1"), ("value", ">f8")])
_FLOAT: Final = partial(struct.Struct(">Bd").pack, 0xC1)
_INT_16: Final = partial(struct.Struct(">Bh").pack, 0xC9)
_INT_32: Final = partial(struct.Struct(">Bi").pack, 0xCA)
_LENGTH: Final = struct.Struct(">H").pack
_FEW: Final = 16
"""Up to this many values are quicker to encode one by one than with NumPy."""


class _Heads(dict[int, bytes]):
    """The bytes before a string, list or map, by its size."""

    def __init__(self, short: int | None, first: int) -> None:
        self._first = first
        self.update({size: bytes([first, size]) for size in range(256)})
        self.update({size: bytes([short + size]) for size in range(16)} if short else {})

    def __missing__(self, size: int) -> bytes:
        return (
            struct.pack(">BH", self._first + 1, size) if size < 1 << 16 else struct.pack(">BI", self._first + 2, size)
        )


_BYTES, _TEXT, _LIST, _MAP = _Heads(None, 0xCC), _Heads(0x80, 0xD0), _Heads(0x90, 0xD4), _Heads(0xA0, 0xD8)
_TINY: Final = {value: value.to_bytes(1, signed=True) for value in range(-16, 128)}


def _width(low: int, high: int) -> int:
    """Return the binary logarithm of the bytes that integers of a range need."""
    if low < INTEGER_MIN or high > INTEGER_MAX:
        raise ArithmeticOverflow("The result has an integer that does not fit 64 bits.")
    return (max(high, ~low).bit_length() >> 3).bit_length()


def _integer(value: int) -> bytes:
    if tiny := _TINY.get(value):
        return tiny
    if 0 < value < 0x8000_0000:
        return _INT_16(value) if value < 0x8000 else _INT_32(value)
    width = _width(value, value)
    return bytes([0xC8 + width]) + value.to_bytes(1 << width, signed=True)


def _text(value: str) -> bytes:
    raw = value.encode("utf-8", "replace")
    return _TEXT[len(raw)] + raw


def _marked(values: Sequence[Any], marker: int, kind: str) -> Any:
    """Return an array with the encoding of each number, all of one width."""
    made = np.empty(len(values), [("marker", "u1"), ("value", kind)])
    made["marker"], made["value"] = marker, values
    return made


class Packer:
    """Encodes the values of one result."""

    has_vectors = False
    _nodes = ""
    """What the element ids of its nodes begin with, once an element has shown that."""

    def __init__(self, has_element_ids: bool = True, has_utc: bool = True) -> None:
        """Bolt 4 has no element ids, and counts a datetime's seconds in local time unless it is patched."""
        self._has_element_ids, self._has_utc = has_element_ids, has_utc

    def _element(self, tag: str, fields: Sequence[Any], *element_ids: str) -> bytes:
        return self.structure(tag, *fields, *(element_ids if self._has_element_ids else ()))

    def pack(self, value: Any) -> bytes:
        """Return the encoding of a value."""
        if plain := _PLAIN.get(type(value)):
            return plain(value)
        return _NESTED[type(value)](self, value)

    def structure(self, tag: str, *fields: Any) -> bytes:
        """Return a structure, such as a message."""
        return b"".join([bytes([0xB0 + len(fields), ord(tag)]), *map(self.pack, fields)])

    def _list(self, items: Sequence[Any]) -> bytes:
        if len(items) <= _FEW:
            return b"".join([_LIST[len(items)], *map(self.pack, items)])
        if type(items[0]) is float and set(map(type, items)) == {float}:
            return _LIST[len(items)] + _marked(items, 0xC1, ">f8").tobytes()
        return b"".join([_LIST[len(items)], *map(self.pack, paced(items))])

    def _map(self, entries: dict[str, Any]) -> bytes:
        parts = [_MAP[len(entries)]]
        for key, value in entries.items() if len(entries) <= _FEW else paced(entries.items()):
            parts += _text(key), _PLAIN.get(type(value), self.pack)(value)
        return b"".join(parts)

    def _node(self, node: Node) -> bytes:
        if node.id >= 0 and not self._nodes:
            self._nodes = node.element_id.removesuffix(str(node.id))
        return self._element("N", (node.id, node.labels, node.properties), node.element_id)

    def _relationship(self, one: Relationship) -> bytes:
        if one.id >= 0 and not self._nodes:
            self._nodes = "n" + one.element_id[1:].removesuffix(str(one.id))
        ends = (f"{self._nodes * (id >= 0)}{id}" for id in (one.start, one.end))  # a virtual node's is its number
        return self._element("R", (one.id, one.start, one.end, one.type, one.properties), one.element_id, *ends)

    def _path(self, path: Path) -> bytes:
        nodes = {node: i for i, node in enumerate(dict.fromkeys(path.nodes))}
        hops = {one: i for i, one in enumerate(dict.fromkeys(path.relationships), 1)}
        steps: list[int] = []
        for before, one, after in zip(path.nodes, path.relationships, path.nodes[1:], strict=False):
            steps += hops[one] if one.start == before.id else -hops[one], nodes[after]
        unbound = (self._element("r", (one.id, one.type, one.properties), one.element_id) for one in paced(hops))
        return b"".join([b"\xb3P", self._list([*nodes]), _LIST[len(hops)], *unbound, self._list(steps)])

    def _vector(self, vector: Vector) -> bytes:
        self.has_vectors = True
        return self._list(vector.elements)

    def _datetime(self, value: DateTime) -> bytes:
        zone = value.offset if value.zone is None else value.zone
        seconds, ns = divmod(value.utc_ns(), SECOND_NS)
        if self._has_utc:
            return self.structure("I" if value.zone is None else "i", seconds, ns, zone)
        return self.structure("F" if value.zone is None else "f", seconds + value.offset, ns, zone)

    def records(self, columns: Sequence[Sequence[Any]]) -> list[bytes]:
        """Return a RECORD message for each row, in chunks."""
        head = b"\xb1\x71" + _LIST[len(columns)]
        if len(columns[0]) <= _FEW:
            parts = [[_PLAIN.get(type(value), self.pack)(value) for value in values] for values in columns]
        else:
            parts = chain.from_iterable(map(self._column, columns))
        bodies = list(map(b"".join, zip(repeat(head), *parts)))
        if max(sizes := list(map(len, bodies))) > CHUNK_BYTES_MAX:
            return list(map(chunked, bodies))
        return list(map(b"".join, zip(map(_LENGTH, sizes), bodies, repeat(END))))

    def _column(self, values: Sequence[Any]) -> list[Iterable[bytes]]:
        """Return sequences whose items, taken together, encode each value."""
        kinds = set(map(type, values))
        if kinds == {str}:
            raw = list(map(str.encode, values))
            return [map(_TEXT.__getitem__, map(len, raw)), raw]
        if kinds == {int} or kinds == {float}:
            width = _width(min(values), max(values)) if int in kinds else 3
            made = _marked(values, 0xC8 + width, f">i{1 << width}") if int in kinds else _marked(values, 0xC1, ">f8")
            return [made.view(f"V{made.itemsize}").tolist()]
        if kinds == {dict} and len(shapes := set(map(tuple, values))) == 1:
            parts: list[Iterable[bytes]] = [repeat(_MAP[len(values[0])], len(values))]
            for key in shapes.pop():
                parts += repeat(_text(key)), *self._column(list(map(itemgetter(key), values)))
            return parts
        if kinds == {Node}:
            self._node(max(values, key=attrgetter("id")))  # notes how element ids begin
            ids, labels, properties, element_ids = zip(*map(structs.astuple, values), strict=True)
            labelled = {names: self._list(names) for names in set(labels)}
            fields = *self._column(ids), map(labelled.__getitem__, labels), *self._column(properties)
            if self._has_element_ids:
                return [repeat(b"\xb4N"), *fields, *self._column(element_ids)]
            return [repeat(b"\xb3N"), *fields]
        return [list(map(self.pack, values))]


_PLAIN: Final[dict[type, Callable[[Any], bytes]]] = {
    type(None): lambda _: b"\xc0",
    bool: (b"\xc2", b"\xc3").__getitem__,
    int: _integer,
    float: _FLOAT,
    str: _text,
    bytes: lambda value: _BYTES[len(value)] + value,
}
_NESTED: Final[dict[type, Callable[[Packer, Any], bytes]]] = {
    list: Packer._list,
    tuple: Packer._list,
    dict: Packer._map,
    Node: Packer._node,
    Relationship: Packer._relationship,
    Path: Packer._path,
    DateTime: Packer._datetime,
    Vector: Packer._vector,
    Date: lambda to, value: to.structure("D", value.days),
    LocalTime: lambda to, value: to.structure("t", value.ns),
    Time: lambda to, value: to.structure("T", value.ns, value.offset),
    LocalDateTime: lambda to, at: to.structure("d", at.days * DAY_SECONDS + at.ns // SECOND_NS, at.ns % SECOND_NS),
    Duration: lambda to, value: to.structure("E", value.months, value.days, value.seconds, value.nanoseconds),
    Point: lambda to, value: to.structure("XY"[len(value.coordinates) - 2], value.srid, *map(float, value.coordinates)),
}
