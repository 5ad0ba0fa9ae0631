"""Decode PackStream into MemQL's values. A declared length counts only if the message has that many bytes."""

from __future__ import annotations

import struct
from collections.abc import Callable
from itertools import repeat
from typing import Any, Final

import numpy as np

from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.errors import LimitError, RemoteProtocolError, TypeMismatch
from memoradb.core.limits import IN_FLIGHT_BYTES_MAX, VALUE_DEPTH_MAX
from memoradb.core.scalars.spatial import point_from_map
from memoradb.core.temporal.calendar import DAY_SECONDS, OFFSET_MAX, SECOND_NS, YEAR_MAX, check_range, civil_from_days
from memoradb.core.temporal.datetimes import Date, DateTime, LocalDateTime, LocalTime, Time, at_instant, at_zone
from memoradb.core.temporal.duration import Duration
from memoradb.core.values import Value

from ..transport.traffic import no_room
from .packing import MARKED_FLOAT, Packer

VALUE_BYTES: Final = 64
"""What a decoded value is taken to need, since one byte can stand for a list or a map."""
_CONSTANTS: Final = {0xC0: None, 0xC2: False, 0xC3: True}
_NUMBERS: Final = {0xC1: struct.Struct(">d")} | {0xC8 + i: struct.Struct(f">{code}") for i, code in enumerate("bhiq")}
_SIZED: Final = {
    first + i: (kind, 1 << i)
    for kind, first in ((0xC0, 0xCC), (0x80, 0xD0), (0x90, 0xD4), (0xA0, 0xD8))
    for i in range(3)
}
"""By marker: the marker of the kind's short form (0xC0 for bytes, which have none), and the bytes of the length."""
_PULLS: Final = {Packer().structure("\x3f", {"n": count}): count for count in (-1, 1_000)}
"""Every second message of a driver is one of these."""


def malformed(what: str) -> RemoteProtocolError:
    """Return the error for bytes that no driver sends."""
    return RemoteProtocolError(f"This is no Bolt message: {what}.", code="Neo.ClientError.Request.InvalidFormat")


def unpack(message: bytes, is_python: bool = False) -> tuple[int, list[Any]]:
    """Return a message's tag and fields. A client that ``is_python`` writes the offset Z as the zone UTC.

    Raises:
        RemoteProtocolError: it is malformed.
        MemoraDBError: it holds a value that MemQL does not take, or is too deep or large.
    """
    if len(message) < 9 and (count := _PULLS.get(message)):
        return message[1], [{"n": count}]
    if len(message) < 2 or message[0] >> 4 != 0xB:
        raise malformed("it is no structure")
    if len(message) == 2 and message[0] == 0xB0:
        return message[1], []
    reader = _Reader(message, is_python)
    try:
        fields = list(map(reader.value, repeat(-2, message[0] & 15)))  # the map of parameters is no level of theirs
    except IndexError, struct.error:
        raise malformed("it ends inside a value") from None
    except UnicodeDecodeError:
        raise malformed("a string is not UTF-8") from None
    except MemoryError:
        raise no_room() from None
    if reader.at != len(message):
        raise malformed("bytes follow its last field")
    return message[1], fields


class _Reader:
    def __init__(self, data: bytes, is_python: bool) -> None:
        self._data, self.at, self._is_python = data, 2, is_python
        self._values = self._declared = 0

    def value(self, depth: int) -> Any:
        data, marker = self._data, self._data[self.at]
        self.at += 1
        self._values += 1
        if not self._values & 1023:
            check_cancelled()
        if marker < 0x80 or marker >= 0xF0:
            return marker if marker < 0x80 else marker - 0x100
        if marker < 0xC0:
            kind, size = marker & 0xF0, marker & 15
        elif number := _NUMBERS.get(marker):
            self.at += number.size
            return number.unpack_from(data, self.at - number.size)[0]
        elif marker in _CONSTANTS:
            return _CONSTANTS[marker]
        elif marker in _SIZED:
            kind, width = _SIZED[marker]
            size, self.at = int.from_bytes(data[self.at : self.at + width]), self.at + width
        else:
            raise malformed(f"no value begins with the byte {marker:#x}")
        if self.at + size > len(data):
            raise IndexError
        if kind in (0x80, 0xC0):
            raw, self.at = data[self.at : self.at + size], self.at + size
            return raw.decode() if kind == 0x80 else raw
        return self._container(kind, size, depth + 1)

    def _container(self, kind: int, size: int, depth: int) -> Any:
        if depth > VALUE_DEPTH_MAX:
            raise LimitError("A value is nested too deep.", limit="VALUE_DEPTH_MAX", value=VALUE_DEPTH_MAX)
        self._declared += size
        if self._declared * VALUE_BYTES > IN_FLIGHT_BYTES_MAX:
            raise no_room()
        if kind == 0x90:
            end = self.at + MARKED_FLOAT.itemsize * size
            if size > 8 and end <= len(self._data) and self._data[self.at : end : 9].count(0xC1) == size:
                floats, self.at = np.frombuffer(self._data, MARKED_FLOAT, size, self.at), end
                return floats["value"].tolist()
            return [self.value(depth) for _ in range(size)]
        if kind == 0xA0:
            entries = {}
            for _ in range(size):
                if (marker := self._data[self.at]) >> 4 != 8 and not 0xD0 <= marker <= 0xD2:
                    raise malformed("the key of a map is no string")
                key = self.value(0)
                entries[key] = self.value(depth)
            return entries
        tag, self.at = chr(self._data[self.at]), self.at + 1
        fields = [self.value(depth) for _ in range(size)]
        if tag in "NRrP":
            raise TypeMismatch("A parameter cannot be a node, relationship or path.", hint="Pass its elementId.")
        types, make = _STRUCTURES.get(tag, ((), None))
        if make is None or tuple(map(type, fields)) != types:
            raise malformed(f"there is no structure {ord(tag):#x} with such fields")
        if self._is_python and fields[-1] == "UTC":
            fields[-1] = 0
        return make(*fields)


def _days(days: int) -> int:
    check_range("year", civil_from_days(days)[0], -YEAR_MAX, YEAR_MAX)
    return days


def _ns(ns: int, seconds: int = DAY_SECONDS) -> int:
    return check_range("nanosecond", ns, 0, seconds * SECOND_NS - 1)


def _offset(seconds: int) -> int:
    return check_range("The offset in seconds", seconds, -OFFSET_MAX, OFFSET_MAX)


def _local(seconds: int, ns: int) -> LocalDateTime:
    return LocalDateTime(_days(seconds // DAY_SECONDS), seconds % DAY_SECONDS * SECOND_NS + _ns(ns, 1))


def _zoned(seconds: int, ns: int, zone: int | str) -> DateTime:
    _days(seconds // DAY_SECONDS)
    return at_instant(seconds * SECOND_NS + _ns(ns, 1), zone if isinstance(zone, str) else _offset(zone))


def _point(srid: int, *coordinates: float) -> Value:
    return point_from_map({"srid": srid, **dict(zip("xyz", coordinates, strict=False))})


_STRUCTURES: Final[dict[str, tuple[tuple[type, ...], Callable[..., Value]]]] = {
    "D": ((int,), lambda days: Date(_days(days))),
    "t": ((int,), lambda ns: LocalTime(_ns(ns))),
    "T": ((int, int), lambda ns, offset: Time(_ns(ns), _offset(offset))),
    "d": ((int, int), _local),
    "I": ((int, int, int), _zoned),
    "i": ((int, int, str), _zoned),
    "F": ((int, int, int), lambda seconds, ns, offset: _zoned(seconds - offset, ns, offset)),  # Bolt 4's, in local time
    "f": ((int, int, str), lambda seconds, ns, zone: at_zone(_local(seconds, ns), zone)),
    "E": ((int,) * 4, lambda months, days, seconds, ns: Duration.of(months, days, seconds * SECOND_NS + ns)),
    "X": ((int, float, float), _point),
    "Y": ((int, float, float, float), _point),
}
