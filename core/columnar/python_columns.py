"""Convert a batch of a result column to Python's own types. Dates and datetimes go through NumPy, as whole arrays."""

from __future__ import annotations

from datetime import date, datetime, timedelta, timezone, tzinfo
from typing import Any, Final

import numpy as np

from ..scalars.python_values import one_by_one, python_values
from ..temporal.calendar import DAY_SECONDS, zone
from ..temporal.columns import KINDS, TemporalColumn, TemporalKind, filled, temporal_column
from .columns import Column, IntArray, TypedColumn
from .detached_strings import DetachedStrings

_EPOCH: Final = datetime(1970, 1, 1)
_DAY_MIN: Final = (date.min - _EPOCH.date()).days + 1
_DAY_MAX: Final = (date.max - _EPOCH.date()).days - 1
"""The days that Python can hold in any time zone."""
_WITH_DATE: Final = (TemporalKind.DATE, TemporalKind.LOCAL_DATETIME, TemporalKind.DATETIME)


def python_column(column: Column) -> list[Any]:
    """Return what ``python_values`` gives for the values of a column."""
    if isinstance(column, (TypedColumn, DetachedStrings)):
        return column.values()
    if not isinstance(column, TemporalColumn):
        return python_values(column.values())
    if column.kind not in _WITH_DATE or not len(column):
        return one_by_one(column.values())
    whole = filled(column)
    days = whole.arrays[0] if whole.kind == TemporalKind.DATE else whole.arrays[0] // DAY_SECONDS
    if days.min() < _DAY_MIN or days.max() > _DAY_MAX or (column.mask is not None and column.mask.all()):
        return one_by_one(column.values())
    if whole.kind == TemporalKind.DATE:
        objects = days.astype("datetime64[D]").astype(object)
    else:
        microseconds = whole.arrays[0] * 1_000_000 + whole.arrays[1] // 1_000
        if whole.kind == TemporalKind.LOCAL_DATETIME:
            objects = microseconds.astype("datetime64[us]").astype(object)
        else:
            objects = _zoned(whole, microseconds)
    if column.mask is not None:
        objects[column.mask] = None
    return objects.tolist()


def python_moments(kind: type, values: list[Any]) -> list[Any]:
    """Convert a list of dates or datetimes of one class, with nulls."""
    column = temporal_column(KINDS[kind], values)
    return one_by_one(values) if column is None else python_column(column)


def _zoned(column: TemporalColumn, microseconds: IntArray) -> Any:
    """Return an array of aware datetimes, given their microseconds since 1970 in UTC."""
    assert column.zones is not None
    entries, codes = column.zones.entries(), column.arrays[-1]
    objects = np.empty(len(column), object)
    order = np.argsort(codes, kind="stable")
    for rows in np.split(order, np.flatnonzero(np.diff(codes.take(order))) + 1):
        offset, name = entries[int(codes[rows[0]])]
        place: tzinfo = zone(name) if name else timezone(timedelta(seconds=offset))
        elapsed = microseconds.take(rows).astype("timedelta64[us]").tolist()
        in_utc = map(_EPOCH.replace(tzinfo=place).__add__, elapsed)  # the form that ``fromutc`` takes
        objects[rows] = np.fromiter(map(place.fromutc, in_utc), object, len(rows))
    return objects
