"""Compare the times of memories with the dates in a question or a filter."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

import numpy as np

from memoradb.core.arrays import run_starts
from memoradb.core.cancellation import check_cancelled
from memoradb.core.columns import BoolArray, Column, FloatArray, IntArray
from memoradb.core.pieces import checked, paced
from memoradb.core.temporal import SECOND_NS, DateTime
from memoradb.core.temporal_columns import TemporalColumn, TemporalKind
from memoradb.storage.view import Element

from .dates import Days
from .kept import Kept
from .space import Space

_YEARS_MAX: Final = 50
_STEP_ROWS: Final = 1 << 16


class Calendar:
    """The local day of every passage of a space. It is read only for a question that names a date."""

    def __init__(self, space: Space) -> None:
        self._space = space
        self._days: FloatArray | None = None

    def days(self) -> FloatArray:
        """Return days since 1970 by row; NaN for rows without a time or outside the space."""
        if self._days is None:
            space, kept = self._space, self._space.kept.setdefault("days", Kept(("at",)))
            if space.corpus.visible is None:
                self._days = kept.get(space.view, space.version.slots, self._read)
            else:
                self._days, rows = np.full(space.version.count, np.nan), space.corpus.rows()
                self._days[rows] = kept.get(space.view, space.version.slots.take(rows), self._read)
        return self._days

    def _read(self, slots: IntArray) -> FloatArray:
        days = np.empty(len(slots))
        for start in range(0, len(slots), _STEP_ROWS):
            check_cancelled()
            some = slice(start, start + _STEP_ROWS)
            days[some] = _local_days(self._space.view.property(Element.NODE, slots[some], "at"))
        return days

    def years(self) -> range:
        """Return the years that the memories span, going back at most ``_YEARS_MAX`` from the newest."""
        limits = np.array([extreme.reduce(self.days(), initial=np.nan) for extreme in (np.fmin, np.fmax)])
        if np.isnan(limits[0]):
            return range(0)
        first, last = limits.astype(np.int64).astype("datetime64[D]").astype("datetime64[Y]").astype(np.int64) + 1970
        return range(max(first, last - _YEARS_MAX), last + 1)

    def near(self, dates: Sequence[Days]) -> IntArray:
        """Return the rows whose ``closeness`` is above 0.05."""
        days = self.days()
        found = np.zeros(len(days), np.bool_)
        for first, last in dates:
            check_cancelled()
            found |= (days > first - 9) & (days < last + 21)
        return found.nonzero()[0]

    def closeness(self, rows: IntArray, dates: Sequence[Days]) -> FloatArray:
        """Return 1 within a date, falling by a factor of e every 3 days before it and every 7 days after it."""
        starts = run_starts(days := self.days().take(rows))  # consecutive passages are mostly of one day
        days, nearest = days.take(starts), np.full(len(starts), -np.inf)
        for first, last in checked(dates):
            nearest = np.fmax(nearest, np.minimum(0, np.minimum((last - days) / 7, (days - first) / 3)))
        return np.exp(nearest).repeat(np.concatenate((starts[1:], [len(rows)])) - starts)


def _local_days(times: Column) -> FloatArray:
    if isinstance(times, TemporalColumn) and times.kind is TemporalKind.DATETIME:
        days = times.local_days().astype(np.float64)
        return days if times.mask is None else np.where(times.mask, np.nan, days)
    return np.array([at.days if type(at) is DateTime else np.nan for at in paced(times.values())], np.float64)


def on_side(times: Column, bound: DateTime, *, before: bool) -> BoolArray:
    """Return a mask of the times before ``bound``, or else of those from it on. Other values are in neither."""
    limit = bound.utc_ns()
    if isinstance(times, TemporalColumn) and times.kind is TemporalKind.DATETIME:
        found = (times.arrays[0] - (times.arrays[1] < limit % SECOND_NS) < limit // SECOND_NS) == before
        return found if times.mask is None else found & ~times.mask
    return np.array(
        [type(at) is DateTime and (at.utc_ns() < limit) == before for at in paced(times.values())], np.bool_
    )
