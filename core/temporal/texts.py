"""Parses many dates and timestamps at once, in the forms that programs write. ``temporal_parse`` has all forms.

Texts of one *shape*, which is a text with zeros for its digits, have their fields at the same positions.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import Final

import numpy as np
from numpy.typing import NDArray

from ..columnar.columns import IntArray
from .arrays import Declined, clock_ns, date_days, fixed_zones, in_zone, local_datetimes, within
from .calendar import OFFSET_MAX
from .columns import TemporalColumn, TemporalKind
from .datetimes import Zone

_SHAPE: Final = re.compile(
    rb"(?P<year>0000)-(?P<month>00)-(?P<day>00)"
    rb"(?:[T ](?P<hour>00):(?P<minute>00)(?::(?P<second>00)(?:\.(?P<fraction>0{1,9}))?)?"
    rb"(?P<zone>Z|(?P<sign>[+-])(?P<zone_hours>00)(?::?(?P<zone_minutes>00))?)?)?"
)
_LENGTH_MAX: Final = len("2000-01-01T00:00:00.000000000+00:00")
_TO_SHAPE: Final = bytes.maketrans(b"123456789", b"000000000")


def parse_moments(texts: Sequence[str], default: Zone | None) -> TemporalColumn:
    """Parse at least one text into datetimes, or into local datetimes if there is no ``default`` zone.

    Raises:
        Declined: a text is invalid or has another form.
    """
    if not _SHAPE.fullmatch(texts[0][:_LENGTH_MAX].encode("ascii", "replace").translate(_TO_SHAPE)):
        raise Declined  # before any pass over a column of another form
    lengths = np.fromiter(map(len, texts), np.int64, len(texts))
    width = int(within(lengths, 1, _LENGTH_MAX).max())
    try:
        padded = np.array(texts, f"S{width}")
    except UnicodeEncodeError:
        raise Declined from None
    characters = padded.view(np.uint8).reshape(-1, width)
    shapes = np.frombuffer(padded.tobytes().translate(_TO_SHAPE), padded.dtype)
    days, ns, offsets = np.zeros((3, len(texts)), np.int64)
    waiting = np.arange(len(texts))
    while len(waiting):
        shape = _SHAPE.fullmatch(bytes(shapes[0]))
        if shape is None or (shape["zone"] and not isinstance(default, int)):
            raise Declined
        is_same = shapes == shapes[0]
        rows = waiting.compress(is_same)
        within(lengths.take(rows), shape.end(), shape.end())  # NumPy takes a trailing NUL for padding
        days[rows], ns[rows], offsets[rows] = _fields(characters.take(rows, axis=0), shape)
        if not shape["zone"] and isinstance(default, int):
            offsets[rows] = default
        waiting, shapes = waiting.compress(~is_same), shapes.compress(~is_same)
    local = local_datetimes(days, ns)
    if not isinstance(default, int):
        return local if default is None else in_zone(local, default)
    codes, zones = fixed_zones(offsets)
    return TemporalColumn(TemporalKind.DATETIME, (local.arrays[0] - offsets, local.arrays[1], codes), zones)


def _fields(characters: NDArray[np.uint8], shape: re.Match[bytes]) -> tuple[IntArray, IntArray, IntArray]:
    """Return the days, nanoseconds of the day and offsets of texts of one shape."""
    digits = characters - np.uint8(ord("0"))

    def number(name: str) -> IntArray:
        total = np.zeros(len(digits), np.int64)
        for position in range(*shape.span(name)):
            total *= 10
            total += digits[:, position]
        return total

    days = date_days(number("year"), number("month"), number("day"))
    ns = clock_ns(number("hour"), number("minute"), number("second"))
    ns += number("fraction") * int(10 ** (9 - len(shape["fraction"] or b"")))
    offsets = within(number("zone_hours") * 3600 + number("zone_minutes") * 60, 0, OFFSET_MAX)
    return days, ns, -offsets if shape["sign"] == b"-" else offsets
