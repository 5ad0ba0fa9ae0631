"""The part of ``serde`` that encodes single values. It does not load NumPy, so that clients start quickly.

A value is a tag byte and its content. ``docs/reference/wire-protocol.md`` specifies the tags that clients meet.
"""

# Narrowing a Value to list or dict leaves its element type unknown, which strict mode would report at every use.
# pyright: reportUnknownVariableType=false, reportUnknownArgumentType=false, reportUnknownMemberType=false

from __future__ import annotations

import struct
from io import BytesIO
from typing import Final

from ..concurrency.cancellation import check_cancelled
from ..concurrency.pieces import HUGE, utf8
from ..errors import ArithmeticOverflow, CorruptionError, LimitError, TypeMismatch
from ..limits import VALUE_DEPTH_MAX
from ..scalars.spatial import CRS_NAMES, Point
from ..temporal.calendar import DAY_MAX, DAY_MIN, DAY_NS, OFFSET_MAX, SECOND_NS
from ..temporal.datetimes import Date, DateTime, Duration, LocalDateTime, LocalTime, Time
from ..values import INTEGER_MAX, INTEGER_MIN, Value
from .codec import read_varint, unzigzag, write_varint, zigzag
from .packed_vectors import TAGS, pack, read_packed, read_unpacked

_NULL, _FALSE, _TRUE, _INTEGER, _FLOAT, _STRING, _BYTES, _LIST, _MAP = range(9)
DATE_TAG, LOCAL_TIME_TAG, TIME_TAG, LOCAL_DATETIME_TAG, DATETIME_TAG, _DURATION, _POINT = range(16, 23)

_DOUBLE: Final = struct.Struct("<d")
_NAN: Final = _DOUBLE.pack(float("nan"))


def write_integer(out: bytearray, value: int) -> None:
    """Append a 64-bit integer, without a tag."""
    if not INTEGER_MIN <= value <= INTEGER_MAX:
        raise ArithmeticOverflow(f"The integer {value} does not fit 64 bits.")
    write_varint(out, zigzag(value))


def encode_into(out: bytearray, value: Value, depth: int = 0) -> None:
    """Append the encoding of ``value``; raise TypeMismatch if unsupported, LimitError if nested too deeply."""
    kind = type(value)
    if value is None:
        out.append(_NULL)
    elif kind is bool:
        out.append(_TRUE if value else _FALSE)
    elif kind is int:
        out.append(_INTEGER)
        write_integer(out, value)
    elif kind is float:
        out.append(_FLOAT)
        out += _NAN if value != value else _DOUBLE.pack(value)
    elif kind is str:
        out.append(_STRING)
        write_text(out, value)
    elif kind is bytes:
        out.append(_BYTES)
        write_varint(out, len(value))
        _extend(out, value)
    elif kind is list or kind is dict:
        if depth >= VALUE_DEPTH_MAX:
            raise LimitError(
                f"A value nests deeper than {VALUE_DEPTH_MAX} levels.", limit="VALUE_DEPTH_MAX", value=VALUE_DEPTH_MAX
            )
        out.append(_LIST if kind is list else _MAP)
        write_varint(out, len(value))
        if kind is list:
            for item in value:
                encode_into(out, item, depth + 1)
        else:
            for key in sorted(value):
                write_text(out, key)
                encode_into(out, value[key], depth + 1)
    else:
        _encode_other(out, value)


def write_text(out: bytearray, value: str) -> None:
    """Append a string after its length, without a tag."""
    raw = value.encode("utf-8", "surrogatepass") if len(value) < HUGE else utf8(value)
    write_varint(out, len(raw))
    if len(raw) < HUGE:
        out += raw
    else:
        _extend(out, raw)


def _extend(out: bytearray, raw: bytes) -> None:
    """Append in pieces, between which other threads run."""
    for start in range(0, len(raw), HUGE):
        out += raw[start : start + HUGE]


def frozen_bytes(out: bytearray) -> bytes:
    """Return ``bytes(out)``, copied in pieces. Joining bytes releases the interpreter lock."""
    return b"".join([bytes(out[start : start + HUGE]) for start in range(0, len(out), HUGE)])


def _encode_other(out: bytearray, value: Value) -> None:
    match value:
        case Date(days):
            out.append(DATE_TAG)
            write_integer(out, days)
        case LocalTime(ns):
            out.append(LOCAL_TIME_TAG)
            write_varint(out, ns)
        case Time(ns, offset):
            out.append(TIME_TAG)
            write_varint(out, ns)
            write_integer(out, offset)
        case LocalDateTime(days, ns):
            out.append(LOCAL_DATETIME_TAG)
            write_integer(out, days)
            write_varint(out, ns)
        case DateTime(days, ns, offset, zone):
            out.append(DATETIME_TAG)
            write_integer(out, days)
            write_varint(out, ns)
            write_integer(out, offset)
            write_text(out, zone or "")
        case Duration(months, days, seconds, nanoseconds):
            out.append(_DURATION)
            for part in (months, days, seconds, nanoseconds):
                write_integer(out, part)
        case Point(srid, coordinates):
            out.append(_POINT)
            write_varint(out, srid)
            out += struct.pack(f"<{len(coordinates)}d", *coordinates)
        case _ if vector := pack(value):
            out += vector
        case _:
            raise TypeMismatch(f"A {type(value).__name__} cannot be stored or sent.", detail="InvalidPropertyType")


def encode(value: Value) -> bytes:
    """Encode ``value`` as bytes."""
    out = bytearray()
    encode_into(out, value)
    return bytes(out) if len(out) < HUGE else frozen_bytes(out)


class ListWriter:
    """Encodes nested lists an item at a time, for values of which a second copy would be too large."""

    def __init__(self, prefix: bytes) -> None:
        self._done = BytesIO()
        self._out = bytearray(prefix)

    def begin_list(self, count: int) -> None:
        """Start a list, whose items are the next ``count`` values or lists."""
        self._out.append(_LIST)
        write_varint(self._out, count)

    def add(self, value: Value, depth: int) -> None:
        """Append a value that is inside ``depth`` lists."""
        encode_into(self._out, value, depth)
        if len(self._out) >= HUGE:
            self._flush()

    def finish(self) -> bytes:
        """Return the prefix and the encoding. ``getvalue`` hands over the buffer without copying it."""
        self._flush()
        return self._done.getvalue()

    def _flush(self) -> None:
        for start in range(0, len(self._out), HUGE):  # between the pieces, other threads run
            self._done.write(self._out[start : start + HUGE])
        self._out.clear()


class Reader:
    """A decoding cursor that bounds-checks every read."""

    def __init__(self, data: bytes | memoryview, position: int) -> None:
        self._data = data
        self.position = position

    def byte(self) -> int:
        try:
            found = self._data[self.position]
        except IndexError:
            raise CorruptionError("Encoded data is cut off.") from None
        self.position += 1
        return found

    def varint(self) -> int:
        value, self.position = read_varint(self._data, self.position)
        return value

    def integer(self) -> int:
        value = unzigzag(self.varint())
        if not INTEGER_MIN <= value <= INTEGER_MAX:
            raise CorruptionError("An encoded integer does not fit 64 bits.")
        return value

    def raw(self, length: int) -> bytes:
        end = self.position + length
        if length < 0 or end > len(self._data):
            raise CorruptionError("Encoded data is cut off.")
        found = bytes(self._data[self.position : end])
        self.position = end
        return found

    def text(self) -> str:
        try:
            return self.raw(self.varint()).decode("utf-8", "surrogatepass")
        except UnicodeDecodeError:
            raise CorruptionError("Encoded text is not UTF-8.") from None

    def count(self, least: int) -> int:
        """Read an item count and check that the remaining input has at least ``least`` bytes per item."""
        count = self.varint()
        if count * least > len(self._data) - self.position:
            raise CorruptionError("Encoded data names more items than it holds.")
        return count

    def value(self, depth: int = 0) -> Value:
        tag = self.byte()
        if tag == _NULL:
            return None
        if tag in (_FALSE, _TRUE):
            return tag == _TRUE
        if tag == _INTEGER:
            return self.integer()
        if tag == _FLOAT:
            return _DOUBLE.unpack(self.raw(8))[0]
        if tag == _STRING:
            return self.text()
        if tag == _BYTES:
            return self.raw(self.varint())
        if tag in (_LIST, _MAP):
            if depth >= VALUE_DEPTH_MAX:
                raise CorruptionError("Encoded data nests too deep.")
            if tag == _LIST:
                return [self.value(depth + 1) for _ in range(self.count(1))]
            return {self.text(): self.value(depth + 1) for _ in range(self.count(2))}
        return self._other(tag)

    def packed_value(self) -> Value:
        """Read a value, but leave a packed vector as ``Packed``."""
        if self.position >= len(self._data) or self._data[self.position] not in TAGS:
            return self.value()
        found = read_packed(self._data, self.position)
        self.position += len(found)
        return found

    def packed_values(self, count: int) -> list[Value]:
        """Read ``count`` times as ``packed_value`` does. Nulls cost no call, since few nodes have most properties."""
        values: list[Value] = [None] * count
        data, end = self._data, len(self._data)
        for place in range(count):
            if self.position < end and data[self.position] == _NULL:
                self.position += 1
            else:
                values[place] = self.packed_value()
        return values

    def _ns(self) -> int:
        ns = self.varint()
        if ns >= DAY_NS:
            raise CorruptionError("An encoded time is longer than a day.")
        return ns

    def _days(self) -> int:
        days = self.integer()
        if not DAY_MIN <= days <= DAY_MAX:
            raise CorruptionError("An encoded date is out of range.")
        return days

    def _offset(self) -> int:
        seconds = self.integer()
        if abs(seconds) > OFFSET_MAX:
            raise CorruptionError("An encoded offset is out of range.")
        return seconds

    def _other(self, tag: int) -> Value:
        match tag:
            case 16:
                return Date(self._days())
            case 17:
                return LocalTime(self._ns())
            case 18:
                return Time(self._ns(), self._offset())
            case 19:
                return LocalDateTime(self._days(), self._ns())
            case 20:
                return DateTime(self._days(), self._ns(), self._offset(), self.text() or None)
            case 21:
                months, days, seconds, nanoseconds = (self.integer() for _ in range(4))
                if not 0 <= nanoseconds < SECOND_NS:
                    raise CorruptionError("An encoded duration has more nanoseconds than a second.")
                return Duration(months, days, seconds, nanoseconds)
            case 22:
                srid = self.varint()
                if srid not in CRS_NAMES:
                    raise CorruptionError("An encoded point has an unknown SRID.")
                size = 3 if CRS_NAMES[srid].endswith("3d") else 2
                return Point(srid, struct.unpack(f"<{size}d", self.raw(size * 8)))
            case _ if tag in TAGS:
                vector, self.position = read_unpacked(self._data, self.position - 1)
                return vector
            case _:
                raise CorruptionError(f"Unknown value tag {tag} in encoded data.")


class _CancellableReader(Reader):
    def value(self, depth: int = 0) -> Value:
        if depth:
            check_cancelled()
        return Reader.value(self, depth)


def decode(data: bytes | memoryview, *, cancellable: bool = False, keep_packed: bool = False) -> Value:
    """Decode ``data``, which must contain exactly one value. With ``keep_packed``, that value may be ``Packed``.

    >>> decode(encode({"a": [1, 2.5, None], "b": "x"}))
    {'a': [1, 2.5, None], 'b': 'x'}
    """
    reader = (_CancellableReader if cancellable else Reader)(data, 0)
    value = reader.packed_value() if keep_packed else reader.value()
    if reader.position != len(data):
        raise CorruptionError("There is more after an encoded value.")
    return value
