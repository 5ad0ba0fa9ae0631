"""The numbers under which sorted runs keep values other than strings. They sort like the values."""

from __future__ import annotations

from collections.abc import Callable
from operator import attrgetter, pos
from typing import Any, Final

import numpy as np
from msgspec import Struct
from numpy.typing import NDArray

from memoradb.core.columnar.columns import Column, Kind, TypedColumn
from memoradb.core.temporal.calendar import DAY_NS, SECOND_NS
from memoradb.core.temporal.columns import TemporalColumn, TemporalKind
from memoradb.core.temporal.datetimes import Date, DateTime, LocalDateTime, LocalTime, at_instant
from memoradb.core.values import Value

_SECONDS_MAX: Final = (1 << 62) // SECOND_NS
"""Largest distance from 1970, in seconds, of a datetime that is stored as int64 nanoseconds: 146 years."""


class Coding(Struct, frozen=True):
    """Converts between values and keys."""

    types: tuple[type, ...]
    """The Python types that are comparable with the values."""
    key: Callable[[Any], Any]
    value: Callable[[Any], Value]


def _utc_key(value: DateTime) -> Any:
    if value.offset or value.zone:  # equals no key, and sorts right beside the same instant in UTC
        from fractions import Fraction

        return value.utc_ns() + Fraction(-1 if value.offset < 0 else 1, 2)
    return value.utc_ns()


NUMBERS: Final = Coding((int, float), pos, pos)
_BOOLEANS: Final = Coding((bool,), int, bool)
_DATES: Final = Coding((Date,), attrgetter("days"), Date)
_LOCAL_TIMES: Final = Coding((LocalTime,), attrgetter("ns"), LocalTime)
_LOCAL_DATETIMES: Final = Coding(
    (LocalDateTime,), lambda value: value.days * DAY_NS + value.ns, lambda key: LocalDateTime(*divmod(key, DAY_NS))
)
_UTC_DATETIMES: Final = Coding((DateTime,), _utc_key, lambda key: at_instant(key, 0))


def keys_of(column: Column) -> tuple[NDArray[Any], Coding] | None:
    """Return a key for each row and their coding, or None if there is none. The keys of nulls are arbitrary."""
    if isinstance(column, TypedColumn) and column.kind in (Kind.INTEGER, Kind.FLOAT):
        return column.data, NUMBERS
    if isinstance(column, TypedColumn) and column.kind is Kind.BOOLEAN:
        return column.data.astype(np.int8), _BOOLEANS
    if not isinstance(column, TemporalColumn):
        return None
    first = column.arrays[0]
    if column.kind == TemporalKind.DATE:
        return first, _DATES
    if column.kind == TemporalKind.LOCAL_TIME:
        return first, _LOCAL_TIMES
    if not (abs(first) < _SECONDS_MAX).all():
        return None
    if column.kind == TemporalKind.LOCAL_DATETIME:
        return first * SECOND_NS + column.arrays[1], _LOCAL_DATETIMES
    if column.kind == TemporalKind.DATETIME and _is_utc(column):
        return first * SECOND_NS + column.arrays[1], _UTC_DATETIMES
    return None


def _is_utc(column: TemporalColumn) -> bool:
    """Return whether the column has datetimes, and all are in UTC without a zone name."""
    rows = np.arange(len(column)) if column.mask is None else np.flatnonzero(~column.mask)
    zones = column.arrays[-1].take(rows)
    first = column.item(int(rows[0])) if len(rows) else None
    return first is not None and not first.offset and not first.zone and bool((zones == zones[0]).all())
