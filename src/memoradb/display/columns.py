"""Join the batches of a result column into arrays, for pandas and Arrow.

A column's type depends only on its values, and not on the form in which each batch arrived.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

import numpy as np

from memoradb.core.columnar.columns import Column, IntArray, Kind, TypedColumn, concat, lift, take_or_null
from memoradb.core.columnar.detached_strings import DetachedStrings
from memoradb.core.temporal.calendar import DAY_SECONDS, SECOND_NS
from memoradb.core.temporal.columns import KINDS, TYPES, TemporalColumn, TemporalKind, temporal_column
from memoradb.core.temporal.datetimes import Zone
from memoradb.core.values import Value
from memoradb.memql.result import Shown, values_of

_TYPES: Final[dict[Kind, type]] = {Kind.BOOLEAN: bool, Kind.INTEGER: int, Kind.FLOAT: float}


class ResultColumn:
    """The batches of one column. ``kind`` is the type of all values that are not null, or else ``object``."""

    def __init__(self, parts: Sequence[Shown]) -> None:
        self.parts = parts
        self._kinds_by_part = list(map(_kinds_in, parts))
        self.kinds = set[type]().union(*self._kinds_by_part)
        self.kind: type = next(iter(self.kinds)) if len(self.kinds) == 1 else object
        self.has_arrays = not all(isinstance(part, list) for part in parts)

    def values(self) -> list[Value]:
        """Return the Python values."""
        values: list[Value] = []
        for part in self.parts:
            values += values_of(part)
        return values

    def typed(self) -> Column | None:
        """Return temporal values as one column, and also numbers or booleans unless all are Python objects already.

        Its arrays are new, so a frame may keep them.
        """
        if not self.has_arrays:
            return temporal_column(KINDS[self.kind], self.values()) if self.kind in KINDS else None
        if self.kind not in KINDS and self.kind not in _TYPES.values():
            return None
        columns = [lift(part) if isinstance(part, list) else part for part in self.parts]
        has_values = list(map(bool, self._kinds_by_part))
        example = columns[has_values.index(True)]
        for i, column in enumerate(columns):
            if not has_values[i]:  # nulls take the type of the other batches
                columns[i] = take_or_null(example, np.full(len(column), -1, np.int64))
        return concat(columns) if len(columns) > 1 else example.take(np.arange(len(example)))


def _kinds_in(part: Shown) -> set[type]:
    if not isinstance(part, (TypedColumn, TemporalColumn, DetachedStrings)):
        return set(map(type, values_of(part))) - {type(None)}
    if (nulls := part.nulls()) is not None and nulls.all():
        return set()
    if isinstance(part, TypedColumn):
        return {_TYPES[part.kind]}
    return {TYPES[part.kind] if isinstance(part, TemporalColumn) else str}


def ticks(column: TemporalColumn, unit_ns: int, lowest: int) -> IntArray | None:
    """Count units since 1970 for dates or datetimes without nulls. Return None unless all counts are exact and fit."""
    if column.kind == TemporalKind.DATE:
        seconds, nanoseconds = column.arrays[0] * DAY_SECONDS, np.zeros(len(column), np.int64)
    else:
        seconds, nanoseconds = column.arrays[:2]
    fractions, per_second = nanoseconds // unit_ns, SECOND_NS // unit_ns
    if (fractions * unit_ns != nanoseconds).any():
        return None
    counts = seconds * per_second + fractions
    # A count that has wrapped around no longer gives its second.
    is_valid = (counts // per_second == seconds) & (counts >= lowest)
    return counts if is_valid.all() else None


def shared_zone(column: TemporalColumn) -> Zone | None:
    """Return the zone of zoned datetimes without nulls, or None if they have several."""
    assert column.zones is not None
    entries = column.zones.entries()
    used = [entries[code] for code in np.flatnonzero(np.bincount(column.arrays[-1])).tolist()]
    zones = {name or offset for offset, name in used}
    return zones.pop() if len(zones) == 1 else None
