"""The names of the parts of dates, times and durations, which MemQL reads in any case.

Code that compares such a name first passes it through ``canonical_name``, or a map through ``canonical_keys``.
"""

from __future__ import annotations

from collections.abc import Mapping
from itertools import chain
from typing import Final, Literal, NamedTuple, TypeAlias

from ..errors import ArgumentError

TypeName: TypeAlias = Literal["date", "localtime", "time", "localdatetime", "datetime", "duration"]
"""A type that has parts, named like the function that constructs it."""

DATE_PARTS: Final = tuple(
    "year quarter month week weekYear day dayOfWeek weekDay ordinalDay dayOfYear dayOfQuarter".split()
)
ZONE_PARTS: Final = ("timezone", "offset", "offsetMinutes", "offsetSeconds")
_TIME_PARTS: Final = ("hour", "minute", "second", "millisecond", "microsecond", "nanosecond")
_DURATION_PARTS: Final = tuple(
    """years quarters months weeks days hours minutes seconds milliseconds microseconds nanoseconds
    quartersOfYear monthsOfQuarter monthsOfYear daysOfWeek minutesOfHour secondsOfMinute
    millisecondsOfSecond microsecondsOfSecond nanosecondsOfSecond""".split()
)

_PARTS: Final[dict[TypeName, tuple[str, ...]]] = {
    "date": DATE_PARTS,
    "localtime": _TIME_PARTS,
    "time": (*_TIME_PARTS, *ZONE_PARTS),
    "localdatetime": (*DATE_PARTS, *_TIME_PARTS),
    "datetime": (*DATE_PARTS, *_TIME_PARTS, *ZONE_PARTS, "epochSeconds", "epochMillis"),
    "duration": _DURATION_PARTS,
}

# The names of the types are keys of a constructor's map too, as in ``datetime({date: d, hour: 9})``.
_SPELLINGS: Final[dict[str, str]] = {name.lower(): name for name in chain(_PARTS, *_PARTS.values())}


class PartLookup(NamedTuple):
    """Whether a type has a part, and the names of all parts that it has."""

    is_part: bool
    valid_names: tuple[str, ...]


def look_up_part(type_name: TypeName, name: str) -> PartLookup:
    """Return whether ``value.name`` reads a part of a value of this type. If not, it gives null.

    >>> look_up_part("datetime", "EPOCHMILLIS").is_part, look_up_part("date", "hour").is_part
    (True, False)
    >>> look_up_part("localtime", "hours").valid_names[:3]
    ('hour', 'minute', 'second')
    """
    names = _PARTS[type_name]
    return PartLookup(canonical_name(name) in names, names)


def canonical_name(name: str) -> str:
    """Return a part's name as the manual spells it. An unknown name stays as it is, for messages.

    >>> canonical_name("dayofweek"), canonical_name("Fortnight")
    ('dayOfWeek', 'Fortnight')
    """
    return _SPELLINGS.get(name.lower(), name)


def canonical_keys[T](parts: Mapping[str, T]) -> dict[str, T]:
    """Return a constructor's map with canonical names; raise ArgumentError if two keys name the same part."""
    renamed: dict[str, T] = {}
    for key, value in parts.items():
        name = canonical_name(key)
        if name in renamed:
            raise ArgumentError(f"The part `{name}` is given twice.", hint="The names of parts ignore case.")
        renamed[name] = value
    return renamed
