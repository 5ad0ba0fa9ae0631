"""Deterministic encoding and decoding of changesets.

Small changesets use the ``compact`` form. All others use the general form, a single encoded list.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import cached_property
from typing import Any, Final

import numpy as np
from msgspec import structs

from memoradb.core.columnar.columns import Column, IntArray, ListColumn
from memoradb.core.columnar.list_columns import TYPED_ROWS_MIN, typed_lists
from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.encoding.serde import decode as decode_value
from memoradb.core.encoding.serde import decode_column, encode_packed_column, encode_typed_lists
from memoradb.core.encoding.serde_values import ListWriter
from memoradb.core.errors import CorruptionError
from memoradb.core.values import Value

from ..view import Element, definition_from_value, definition_to_value
from . import compact
from .changeset import Changeset, NewNodes, NewRelationships, SetLabels, SetProperties
from .origin import decode_origin, encode_origin, join, split
from .unchanged import with_marks, without_marks

FORMAT = 2
PUT_ROWS_MAX: Final = 8_192
"""The most Python values of one property that are encoded together. More are logged as several writes."""


class _EncodedColumn(ListColumn):
    """A column that is decoded when its values are first read."""

    def __init__(self, data: bytes) -> None:  # pyright: ignore[reportMissingSuperCall]
        self._data = data

    @cached_property
    def items(self) -> list[Value]:  # pyright: ignore[reportIncompatibleVariableOverride]
        return decode_column(self._data).values()


def _ids(ids: IntArray) -> bytes:
    return np.ascontiguousarray(ids, "<i8").tobytes()


def _with_typed_lists(column: Column) -> bytes:
    lists = typed_lists(column) if len(column) >= TYPED_ROWS_MIN else None
    return encode_packed_column(column) if lists is None else encode_typed_lists(lists)


def encode(changeset: Changeset, prefix: bytes = b"", *, has_latest_format: bool = False) -> bytes:
    """Encode a changeset for the log, after a ``prefix``. Adding that afterwards would copy a large one.

    Typed lists stay arrays only with ``has_latest_format``, since release 0.9.0 reads lists value by value.

    Raises:
        ArithmeticOverflow: an integer does not fit in 64 bits.
    """
    changeset = with_marks(changeset)
    if changeset.origin is not None:
        prefix += join(encode_origin(changeset.origin), b"")
    body = compact.encode(changeset)
    if body:
        return prefix + body
    return _general(changeset, prefix, _with_typed_lists if has_latest_format else encode_packed_column)


def _general(changeset: Changeset, prefix: bytes, write: Callable[[Column], bytes]) -> bytes:
    """Write each part as soon as it is encoded, so that a large commit holds little more than its payload."""
    out = ListWriter(prefix)

    def each_column(columns: Mapping[str, Column]) -> Value:
        check_cancelled()
        return {key: write(column) for key, column in columns.items()}

    def add_each(parts: Sequence[Any], as_value: Callable[[Any], Value]) -> None:
        out.begin_list(len(parts))
        for part in parts:
            out.add(as_value(part), depth=2)

    out.begin_list(10 if changeset.notes else 9)
    out.add(FORMAT, depth=1)
    add_each(changeset.drop_indexes, str)
    add_each(changeset.new_nodes, lambda n: [n.first_id, n.count, list(n.labels), each_column(n.properties)])
    add_each(
        changeset.new_relationships,
        lambda r: [r.first_id, r.type, _ids(r.sources), _ids(r.targets), each_column(r.properties)],
    )
    add_each(
        list(_divided(changeset.properties)),
        lambda p: [p.element.value, p.key, _ids(p.ids), write(p.values)],
    )
    add_each(changeset.labels, lambda x: [x.label, _ids(x.ids), x.remove])
    out.add(_ids(changeset.delete_relationships), depth=1)
    out.add(_ids(changeset.delete_nodes), depth=1)
    add_each(changeset.create_indexes, definition_to_value)
    if changeset.notes:
        add_each(changeset.notes, list)
    return out.finish()


def _divided(puts: Sequence[SetProperties]) -> Iterator[SetProperties]:
    for put in puts:
        if len(put.ids) <= PUT_ROWS_MAX or not isinstance(put.values, ListColumn):
            yield put
            continue
        for start in range(0, len(put.ids), PUT_ROWS_MAX):
            stop = start + PUT_ROWS_MAX
            yield structs.replace(put, ids=put.ids[start:stop], values=put.values.slice(start, stop))


def _read_ids(data: Value) -> IntArray:
    if not isinstance(data, bytes) or len(data) % 8:
        raise CorruptionError("A changeset's ids are cut off.")
    return np.frombuffer(data, "<i8").astype(np.int64)


def _read_columns(value: Value, read: Callable[[bytes], Column]) -> dict[str, Column]:
    check_cancelled()
    return {key: read(data) for key, data in value.items()}


def decode(data: bytes, *, values: bool = True) -> Changeset:
    """Decode a changeset. Raises CorruptionError if ``data`` is malformed.

    Without ``values``, a property column is decoded only if it is read, which is much faster when few are needed.
    """
    origin, body = split(data)
    changeset = without_marks(_decode(body, decode_column if values else _EncodedColumn))
    return structs.replace(changeset, origin=decode_origin(origin)) if origin else changeset


def _decode(data: bytes, read: Callable[[bytes], Column]) -> Changeset:
    shape = compact.shape_of(data)
    if shape is not None:
        return compact.decode(data, shape)
    value = decode_value(data)
    try:
        version, dropped, nodes, relationships, properties, labels, dead_r, dead_n, created, *more = value
        (notes,) = more or ((),)  # notes are rare, so an empty list is omitted
        if version != FORMAT:
            raise CorruptionError(f"A changeset has format {version}; this version reads {FORMAT}.")
        return Changeset(
            tuple(dropped),
            tuple(NewNodes(i, c, tuple(names), _read_columns(p, read)) for i, c, names, p in nodes),
            tuple(
                NewRelationships(i, t, _read_ids(s), _read_ids(e), _read_columns(p, read))
                for i, t, s, e, p in relationships
            ),
            tuple(SetProperties(Element(e), k, _read_ids(i), read(v)) for e, k, i, v in properties),
            tuple(SetLabels(n, _read_ids(i), bool(r)) for n, i, r in labels),
            _read_ids(dead_r),
            _read_ids(dead_n),
            tuple(map(definition_from_value, created)),
            tuple((str(name), note) for name, note in notes),
        )
    except (TypeError, ValueError, AttributeError) as error:
        raise CorruptionError(f"A changeset has an unknown shape: {error}.") from error
