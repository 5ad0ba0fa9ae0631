"""Compact, deterministic binary serialisation of values and columns.

A value encodes to the same bytes on every machine: map keys are sorted and NaN is canonical. Each value starts with a
tag byte; the format version is stored in the enclosing file. The decoder does not trust its input: it checks every
length, bounds the nesting depth, and raises ``CorruptionError`` for malformed data.

Hashes and old clients depend on the bytes of ``encode`` and ``encode_column``. Lists of floats therefore take the
shorter form of ``packed_vectors`` only on request: in ``encode_packed_column``, or when given as ``Packed``.
So do typed lists, in ``encode_typed_lists``.
"""

# Narrowing a Value to list or dict leaves its element type unknown, which strict mode would report at every use.
# pyright: reportUnknownVariableType=false, reportUnknownArgumentType=false, reportUnknownMemberType=false

from __future__ import annotations

from itertools import pairwise
from typing import Any, Final

import numpy as np
from numpy.typing import DTypeLike, NDArray

from ..columnar.columns import (
    Column,
    ConstantColumn,
    Kind,
    ListColumn,
    StringColumn,
    TypedColumn,
    lift,
    packed,
    with_packed,
)
from ..columnar.derived_dictionary import DerivedDictionary
from ..columnar.list_columns import TypedLists
from ..columnar.text_column import TextColumn
from ..columnar.vector_columns import VectorColumn, float_lists, matrix_of
from ..concurrency.pieces import HUGE, utf8
from ..errors import CorruptionError
from ..numeric.arrays import distinct, narrowest_type, offsets_of
from ..temporal.columns import DTYPES, KINDS, ZONED, TemporalColumn, TemporalKind
from ..temporal.zones import ZoneDictionary
from ..values import Value
from .codec import write_varint
from .packed_vectors import VECTOR, narrowed
from .serde_values import (
    DATE_TAG,
    DATETIME_TAG,
    LOCAL_DATETIME_TAG,
    LOCAL_TIME_TAG,
    TIME_TAG,
    Reader,
    frozen_bytes,
    write_integer,
    write_text,
)
from .serde_values import decode as decode
from .serde_values import encode as encode
from .serde_values import encode_into as encode_into

_COLUMN_LIST, _COLUMN_INTEGER, _COLUMN_FLOAT, _COLUMN_BOOLEAN, _COLUMN_STRING, _COLUMN_VECTOR, _COLUMN_TEMPORAL = range(
    7
)
_COLUMN_TYPED_LISTS: Final = 7
_NUMBERS: Final = frozenset((int, float, bool))
_TYPED: Final = {
    Kind.INTEGER: (_COLUMN_INTEGER, "<i8"),
    Kind.FLOAT: (_COLUMN_FLOAT, "<f8"),
    Kind.BOOLEAN: (_COLUMN_BOOLEAN, "|u1"),
}


_WIDTHS: Final = (1, 2, 4, 8)
_KIND_TAGS: Final = {
    TemporalKind.DATE: DATE_TAG,
    TemporalKind.LOCAL_TIME: LOCAL_TIME_TAG,
    TemporalKind.TIME: TIME_TAG,
    TemporalKind.LOCAL_DATETIME: LOCAL_DATETIME_TAG,
    TemporalKind.DATETIME: DATETIME_TAG,
}


def _encode_temporals(out: bytearray, column: TemporalColumn) -> None:
    """Write the zones by offset and name, then each array's non-null values in the narrowest integer type."""
    out += bytes((_COLUMN_TEMPORAL, _KIND_TAGS[column.kind]))
    write_varint(out, len(column))
    mask = column.mask
    arrays = column.arrays
    if mask is None or not mask.any():
        out.append(0)
    else:
        out.append(1)
        out += np.packbits(mask).tobytes()
        arrays = tuple(array.compress(~mask) for array in arrays)
    if column.zones is not None:
        entries = column.zones.entries()
        ranks = column.zones.ranks()
        used: list[int] = sorted(distinct(arrays[-1]).tolist(), key=ranks.__getitem__)
        write_varint(out, len(used))
        for code in used:
            offset, name = entries[code]
            write_integer(out, offset)
            write_text(out, name or "")
        places = np.zeros(len(entries), np.int64)
        places[used] = np.arange(len(used))
        arrays = (*arrays[:-1], places.take(arrays[-1]))
    for data in arrays:
        _write_integers(out, data)


def _write_integers(out: bytearray, data: NDArray[Any]) -> None:
    """Write an array in the narrowest integer type, after its width."""
    dtype = narrowest_type(int(data.min(initial=0)), int(data.max(initial=0)))
    out.append(dtype.itemsize)
    out += data.astype(dtype).tobytes()


def _read_integers(reader: Reader, count: int, dtype: DTypeLike) -> NDArray[Any]:
    width = reader.byte()
    if width not in _WIDTHS or width > np.dtype(dtype).itemsize:
        raise CorruptionError("An encoded column has integers of an unknown width.")
    return np.frombuffer(reader.raw(count * width), f"<i{width}").astype(dtype)


def _decode_temporals(reader: Reader) -> Column:
    tag = reader.byte()
    kind = next((k for k, t in _KIND_TAGS.items() if t == tag), None)
    if kind is None:
        raise CorruptionError(f"Unknown temporal tag {tag} in an encoded column.")
    count = reader.varint()
    mask = None
    if reader.byte():
        mask = np.unpackbits(np.frombuffer(reader.raw((count + 7) // 8), np.uint8), count=count).astype(np.bool_)
    present = count if mask is None else count - int(mask.sum())
    zones = None
    if kind in ZONED:
        entries = [(reader.integer(), reader.text() or None) for _ in range(reader.count(2))]
        if len(set(entries)) < len(entries):
            raise CorruptionError("An encoded column names a zone twice.")
        zones = ZoneDictionary(entries)
    arrays: list[NDArray[Any]] = []
    for dtype in DTYPES[kind]:
        data = _read_integers(reader, present, dtype)
        array = np.zeros(count, dtype)
        array[slice(None) if mask is None else ~mask] = data
        arrays.append(array)
    column = TemporalColumn(kind, tuple(arrays), zones, mask)
    if not column.in_range():
        raise CorruptionError(f"An encoded column of {kind.name} values is out of range.")
    return column if present else ListColumn([None] * count)


def _as_temporal(column: Column) -> TemporalColumn | None:
    """Return ``column`` as a temporal column, or None if it has other types or no non-null value."""
    if isinstance(column, ListColumn):
        first = next((v for v in column.items if v is not None), None)
        column = lift(column.items) if type(first) in KINDS else column
    if not isinstance(column, TemporalColumn) or (column.mask is not None and column.mask.all()):
        return None
    return column if len(column) else None


_STRINGS: Final = frozenset((str, type(None)))


def encode_packed_column(column: Column) -> bytes:
    """Encode like ``encode_column``, but pack every vector and list of floats, whatever the other rows hold."""
    column = column if isinstance(column, TextColumn) else packed(column)
    if not isinstance(column, VectorColumn):
        return encode_column(column)
    return _encode_uniform(column) or _encode_values(column.packed_values())


def encode_typed_lists(lists: TypedLists) -> bytes:
    """Encode the lengths, with -1 for null, then the distinct strings, and then their codes or the integers."""
    out, items, lengths = bytearray((_COLUMN_TYPED_LISTS,)), lists.child, np.diff(lists.offsets)
    write_varint(out, len(lists))
    _write_integers(out, lengths if lists.mask is None else lengths - lists.mask)
    strings: list[Value] = list(items.dictionary.strings()) if isinstance(items, StringColumn) else []
    out += encode_column(ListColumn(strings)) if strings else _encode_strings(np.zeros(0, np.int32), [])
    _write_integers(out, items.codes if isinstance(items, StringColumn) else items.data)
    return bytes(out)


def _decode_typed_lists(reader: Reader) -> TypedLists:
    lengths = _read_integers(reader, reader.varint(), np.int32)
    offsets, mask = offsets_of(np.maximum(lengths, 0, dtype=np.int64)), lengths < 0
    if reader.byte() != _COLUMN_STRING:
        raise CorruptionError("An encoded column of lists lacks its strings.")
    strings: list[Any] = _decode_strings(reader, reader.varint()).values()
    data = _read_integers(reader, offsets.item(-1), np.int32 if strings else np.int64)
    if strings and (len(set(strings) - {None}) < len(strings) or (data.view(np.uint32) >= len(strings)).any()):
        raise CorruptionError("An encoded column of lists has wrong strings.")
    items = StringColumn(data, DerivedDictionary(strings)) if strings else TypedColumn(Kind.INTEGER, data)
    return TypedLists(offsets, items, mask if mask.any() else None)


def _encode_uniform(column: VectorColumn) -> bytes | None:
    """Encode a column of only vectors, or only float lists of one length. Return None for any other."""
    if not len(column) or not column.references.all():
        return None
    tags, sizes = map(set, zip(*column.layouts(), strict=True))
    if tags == {VECTOR}:
        return _encode_values(column.packed_values())
    return None if VECTOR in tags or len(sizes) > 1 else _encode_matrix(matrix_of(column, sizes.pop())[1])


def _encode_matrix(matrix: NDArray[Any]) -> bytes:
    """Encode float lists of one length, as float32 if that is exact."""
    if matrix.itemsize == 8 and ((narrow := narrowed(matrix)) == matrix).all():
        matrix = narrow
    out = bytearray((_COLUMN_VECTOR,))
    for size in matrix.shape:
        write_varint(out, size)
    out.append(matrix.itemsize == 4)
    return b"".join((out, np.ascontiguousarray(matrix, f"<f{matrix.itemsize}").data))


def _encode_values(values: list[Value]) -> bytes:
    out = bytearray((_COLUMN_LIST,))
    write_varint(out, len(values))
    for value in values:
        encode_into(out, value)
    return bytes(out) if len(out) < HUGE else frozen_bytes(out)


def _encode_strings(lengths: NDArray[np.int32], texts: list[bytes] | list[memoryview]) -> bytes:
    out = bytearray((_COLUMN_STRING,))
    write_varint(out, len(lengths))
    return b"".join([bytes(out), lengths.astype("<i4", copy=False).tobytes(), *texts])


def encode_column(column: Column) -> bytes:
    """Encode a column of storable values.

    Columns of one type are compact: numbers and temporal values become little-endian arrays, and strings become lengths
    followed by UTF-8. Other columns are written value by value.
    """
    if isinstance(column, VectorColumn):
        return _encode_uniform(column) or encode_column(ListColumn(column.values()))
    if isinstance(column, TextColumn):
        return _encode_strings(column.lengths, [column.text])
    out = bytearray()
    count = len(column)
    if isinstance(column, ConstantColumn) and column.value is None and count:
        return _encode_strings(np.full(count, -1, "<i4"), [])
    if isinstance(column, (ListColumn, ConstantColumn)):
        items = column.values()
        if type(next((value for value in items if value is not None), None)) in _NUMBERS:
            column = lift(items)
    if isinstance(column, TypedColumn) and column.kind in _TYPED:
        form, dtype = _TYPED[column.kind]
        out.append(form)
        write_varint(out, count)
        mask = column.mask
        out.append(0 if mask is None else 1)
        if mask is not None:
            out += np.packbits(mask).tobytes()
        data = column.data
        if mask is not None:
            data = np.where(mask, 0, data)
        out += np.ascontiguousarray(data, dtype=dtype).tobytes()
        return bytes(out)
    temporal = _as_temporal(column)
    if temporal is not None:
        _encode_temporals(out, temporal)
        return bytes(out)
    values = column.values()
    types = set(map(type, values))
    if types == {str} and all(map(str.isascii, values)):  # a byte for each character, so one call encodes all
        return _encode_strings(np.fromiter(map(len, values), "<i4", count), ["".join(values).encode("ascii")])
    if values and types <= _STRINGS:
        raw = [b"" if v is None else v.encode("utf-8", "surrogatepass") if len(v) < HUGE else utf8(v) for v in values]
        lengths = np.fromiter(map(len, raw), "<i4", count)
        if type(None) in types:
            lengths[[v is None for v in values]] = -1
        return _encode_strings(lengths, raw)
    if values and all(type(v) is list and v and type(v[0]) is float for v in values):
        size = len(values[0])
        if size >= 8 and all(len(v) == size and all(type(x) is float for x in v) for v in values):
            return _encode_matrix(np.array(values, "<f8"))
    return _encode_values(values)


def decode_column(data: bytes | memoryview) -> Column:
    """Decode the output of ``encode_column``; raise CorruptionError if it is malformed."""
    reader = Reader(data, 0)
    column = _column(reader)
    if reader.position != len(data):
        raise CorruptionError("There is more after an encoded column.")
    return column


def _decode_strings(reader: Reader, count: int) -> Column:
    lengths = np.frombuffer(reader.raw(count * 4), "<i4")
    offsets: list[int] = [0, *np.maximum(lengths, 0).cumsum(dtype=np.int64).tolist()]
    raw = reader.raw(offsets[-1])
    items: list[Value]
    if raw.isascii():  # byte offsets equal character offsets, so one call decodes all strings
        text = raw.decode("ascii")
        items = [text[a:b] for a, b in pairwise(offsets)]
    else:
        try:
            items = [raw[a:b].decode("utf-8", "surrogatepass") for a, b in pairwise(offsets)]
        except UnicodeDecodeError:
            raise CorruptionError("Encoded text is not UTF-8.") from None
    for row in np.flatnonzero(lengths < 0).tolist():
        items[row] = None
    return ListColumn(items)


def _column(reader: Reader) -> Column:
    form = reader.byte()
    if form in (_COLUMN_INTEGER, _COLUMN_FLOAT, _COLUMN_BOOLEAN):
        count = reader.varint()
        kind, dtype = next((k, d) for k, (f, d) in _TYPED.items() if f == form)
        mask = None
        if reader.byte():
            bits = np.frombuffer(reader.raw((count + 7) // 8), np.uint8)
            mask = np.unpackbits(bits, count=count).astype(np.bool_)
        array = np.frombuffer(reader.raw(count * np.dtype(dtype).itemsize), dtype)
        native = {Kind.INTEGER: np.int64, Kind.FLOAT: np.float64, Kind.BOOLEAN: np.bool_}[kind]
        return TypedColumn(kind, array.astype(native), mask)
    if form == _COLUMN_STRING:
        count = reader.varint()
        return _decode_strings(reader, count)
    if form == _COLUMN_VECTOR:
        count, size = reader.varint(), reader.varint()
        if size < 1:
            raise CorruptionError("An encoded column of vectors has no dimension.")
        dtype = "<f4" if reader.byte() else "<f8"
        width = np.dtype(dtype).itemsize
        matrix = np.frombuffer(reader.raw(count * size * width), dtype).reshape(count, size)
        return float_lists(matrix) or ListColumn(matrix.tolist())
    if form == _COLUMN_TEMPORAL:
        return _decode_temporals(reader)
    if form == _COLUMN_TYPED_LISTS:
        return _decode_typed_lists(reader)
    if form == _COLUMN_LIST:
        return with_packed(reader.packed_values(reader.count(1)))
    raise CorruptionError(f"Unknown column form {form} in encoded data.")
