"""Compare the times of memories with the dates in a question or a filter.

A question with only a date gets the memories of that day with ``fit`` 1, or else those of nearby days with a ``fit``
below 0.3. If it has a topic too, the memories of the date come first. "What is coming up?" covers two years.
"""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from functools import cached_property
from typing import Final, TypeAlias

import numpy as np
from numpy.typing import NDArray

from memoradb.core.columnar.columns import BoolArray, Column, FloatArray, IntArray
from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.concurrency.pieces import checked, paced
from memoradb.core.numeric.arrays import distinct, run_starts
from memoradb.core.temporal.calendar import DAY_SECONDS
from memoradb.core.temporal.columns import TemporalColumn, TemporalKind
from memoradb.core.temporal.datetimes import DateTime
from memoradb.core.temporal.zones import offsets_at_instants
from memoradb.storage.view import Element

from ..cache import Cache
from ..local_time import local
from ..memo import memoized
from ..selecting.corpus import Corpus, among, analysed
from ..text.date_recurrence import SIGNS, Weekly, Yearly, recurrences
from ..text.dates import COMING_DAYS, REFERRED_MAX, Bounded, Days, day_of, is_mere_today

WITHIN: Final = 0.9
"""The ``closeness`` from which a passage counts as of a date; the day after it has 0.87."""

_ONLY_SAID: Final = 0.95
"""The ``closeness`` of what was said on a date, if other passages refer to it."""
_WEEKLY_DAYS_MAX: Final = 14
"""The longest range that a weekly event answers. It says nothing special about a month."""
_YEARS_MAX: Final = 50
_is_mere_today: Final = memoized(is_mere_today)
_STEP_ROWS: Final = 1 << 16

_Periods: TypeAlias = tuple[IntArray, IntArray, IntArray]
"""The row, first day and last day of each of some periods."""


class Calendar:
    """The days on which the passages of a space were said, and that they refer to. Read only for a dated question.

    With a ``mask`` over the rows of the index, a search by date reads only what those passages refer to.
    """

    def __init__(self, corpus: Corpus, now: DateTime, zone: str | None, mask: BoolArray | None = None) -> None:
        self._corpus, self._zone, self._mask = corpus, zone, mask
        self.today = local(now, self._zone).days
        self.coming: Days = (self.today, self.today + COMING_DAYS)
        """The range that "coming up" stands for. Only what a memory refers to can be in it."""

    @cached_property
    def days(self) -> FloatArray:
        """Days since 1970 by row; NaN for rows without a time or outside the space."""
        corpus, cached = self._corpus, self._corpus.caches.setdefault("days", Cache(("at",)))
        if corpus.index.visible is None:
            return cached.get(corpus.view, corpus.version.slots, self._read, self._zone)
        days, rows = np.full(corpus.version.count, np.nan), corpus.index.rows()
        days[rows] = cached.get(corpus.view, corpus.version.slots.take(rows), self._read, self._zone)
        return days

    def _read(self, slots: IntArray) -> FloatArray:
        days = np.empty(len(slots))
        for start in range(0, len(slots), _STEP_ROWS):
            check_cancelled()
            some = slice(start, start + _STEP_ROWS)
            days[some] = _local_days(self._corpus.view.property(Element.NODE, slots[some], "at"), self._zone)
        return days

    @cached_property
    def _references(self) -> _References:
        return self._references_of(self._corpus.index.rows(self._mask))

    def _references_of(self, rows: IntArray) -> _References:
        return _References(self._corpus, rows, self.days, self.coming)

    def name_days(self, rows: IntArray) -> BoolArray:
        """Return a mask of the passages whose memory refers to some days."""
        return among(rows, self._references_of(distinct(rows)).named[0])

    def falling_on(self, days: Days, *, with_weekly: bool = True) -> list[tuple[int, int]]:
        """Return the node id and the first day of each memory that refers to these days or recurs then, by day."""
        rows, starts, shares = self._references.occurrences(days, with_weekly)
        is_within = shares >= WITHIN
        nodes = self._corpus.view.ids(Element.NODE, self._corpus.version.slots.take(rows[is_within])).tolist()
        first_days: dict[int, int] = {}
        for day, node in sorted(zip(starts[is_within].tolist(), nodes, strict=True)):
            first_days.setdefault(node, day)
        return list(first_days.items())

    def years(self) -> range:
        """Return the years that the memories span, going back at most ``_YEARS_MAX`` from the newest."""
        limits = np.array([extreme.reduce(self.days, initial=np.nan) for extreme in (np.fmin, np.fmax)])
        if np.isnan(limits[0]):
            return range(0)
        first, last = limits.astype(np.int64).astype("datetime64[D]").astype("datetime64[Y]").astype(np.int64) + 1970
        return range(max(first, last - _YEARS_MAX), last + 1)

    def within(self, dates: Sequence[Days]) -> IntArray:
        """Return the rows that were said on one of the dates or refer to one."""
        return self._around(dates, 0, 0)

    def near(self, dates: Sequence[Days]) -> IntArray:
        """Return the rows within the dates, or if there are none, those whose ``closeness`` is above 0.05."""
        rows = self.within(dates)
        return rows if len(rows) else self._around([days for days in dates if not isinstance(days, Bounded)], 8, 20)

    def _around(self, dates: Sequence[Days], before: int, after: int) -> IntArray:
        if not dates:
            return np.zeros(0, np.int64)
        days = self.days
        found = np.zeros(len(days), np.bool_)
        for first, last in checked(self._begun(dates)):
            found |= (days >= first - before) & (days <= last + after)
        rows, shares = self._references.referring(dates)
        found[rows[shares >= WITHIN]] = True
        return found.nonzero()[0]

    def put_soonest_first(self, dates: list[Days], parts: dict[str, FloatArray], covered: FloatArray) -> None:
        """For "coming up", give the passages that cover most of the topic one score for it, so that the day decides."""
        is_level = (parts["date"] >= WITHIN) & (covered >= covered.max())
        if dates == [self.coming] and is_level.any():
            for name in parts.keys() & {"text", "session", "meaning"}:
                parts[name] = np.where(is_level, np.fmax.reduce(parts[name][is_level]), parts[name])

    def _begun(self, dates: Sequence[Days]) -> list[Days]:
        """Return the dates on which something can have been said."""
        newest = np.fmax.reduce(self.days, initial=self.today) if max(dates)[0] > self.today else self.today
        return [days for days in dates if days[0] <= newest and days != self.coming]

    def closeness(self, rows: IntArray, dates: Sequence[Days]) -> FloatArray:
        """Return about 1 within a date, falling by a factor of e every 3 days before it and every 7 days after it.

        Outside a ``Bounded`` range it is 0.
        """
        starts = run_starts(days := self.days.take(rows))  # consecutive passages are mostly of one day
        days, nearest = days.take(starts), np.full(len(starts), -np.inf)
        for date in checked(self._begun(dates)):
            outside = np.minimum(0, np.minimum((date[1] - days) / 7, (days - date[0]) / 3))
            if isinstance(date, Bounded):
                outside[outside < 0] = -np.inf
            nearest = np.fmax(nearest, outside)
        said = np.exp(nearest).repeat(np.concatenate((starts[1:], [len(rows)])) - starts)
        referring, shares = self._references_of(distinct(rows)).referring(dates)
        if not len(referring):
            return said
        places = np.minimum(referring.searchsorted(rows), len(referring) - 1)
        return np.maximum(_ONLY_SAID * said, shares.take(places) * (referring.take(places) == rows))


class _References:
    """The days that some ascending rows refer to or recur on. Reading them costs far more than the day of each row."""

    def __init__(self, corpus: Corpus, rows: IntArray, said_on: FloatArray, coming: Days) -> None:
        self._corpus, self._rows, self._said_on, self._coming = corpus, rows, said_on, coming

    def referring(self, dates: Sequence[Days]) -> tuple[IntArray, FloatArray]:
        """Return the ascending rows that refer to one of the dates or recur then, and how well."""
        if not (len(self.named[0]) or self._recurring):
            return np.zeros(0, np.int64), np.zeros(0)
        rows, _, shares = map(np.concatenate, zip(*map(self.occurrences, checked(dates)), strict=True))
        ascending = distinct(rows)
        best = np.zeros(len(ascending))
        np.maximum.at(best, ascending.searchsorted(rows), shares)
        return ascending, best

    def occurrences(self, days: Days, with_weekly: bool = True) -> tuple[IntArray, IntArray, FloatArray]:
        """Return the row, first day and closeness of each period that overlaps a range. Earlier ones are just ahead."""
        first, last = days
        rows, starts, ends = map(np.concatenate, zip(self.named, self._recurring_in(days, with_weekly), strict=True))
        overlaps = (starts <= last) & ((starts if days == self._coming else ends) >= first)
        if days == self._coming and len(today := (overlaps & (ends == first)).nonzero()[0]):
            overlaps[today] = ~self._are_passing_remarks(rows.take(today))
        rows, starts, ends = rows[overlaps], starts[overlaps], ends[overlaps]
        # "Next year" says little about tomorrow.
        shares = np.where(ends - starts <= max(6, last - first), 1 - 1e-4 * (starts - first).clip(0, COMING_DAYS), 0.5)
        return rows, np.maximum(starts, first), shares

    def _are_passing_remarks(self, rows: IntArray) -> BoolArray:
        """Return a mask of the messages that only say "today", as greetings do. What was stored on purpose counts."""
        texts = self._corpus.property(rows, "content").values()
        return self._corpus.messages(rows).are() & [type(text) is str and _is_mere_today(text) for text in paced(texts)]

    @cached_property
    def named(self) -> _Periods:
        """The periods in ``refers_to``, by ascending row."""
        corpus, rows = self._corpus, self._rows
        if "refers_to" not in corpus.view.property_keys():
            return _periods([], [])
        cached = corpus.caches.setdefault("referred", Cache(("refers_to",)))
        table = cached.gather(corpus.view, corpus.version.slots.take(rows), self._read_referred)
        named = (~np.isnan(table[:, 0, 0])).nonzero()[0]  # few have a first period
        rows, table = rows.take(named), table.take(named, axis=0)
        places, numbers = (~np.isnan(table[:, :, 0])).nonzero()
        starts, ends = table[places, numbers].astype(np.int64).T
        return rows.take(places).astype(np.int64), starts, ends

    @cached_property
    def _recurring(self) -> dict[Weekly | Yearly, list[int]]:
        """The rows that recur, by their day. They are read from the texts, so memories of any release have them."""
        corpus = self._corpus

        def read(slots: IntArray) -> NDArray[np.object_]:
            texts = paced(corpus.view.property(Element.NODE, slots, "content").values())
            each = (recurrences(text) if type(text) is str else () for text in texts)
            return np.fromiter(each, np.object_, len(slots))

        rows = corpus.rows_with_any(analysed(SIGNS, corpus.reader.settings.analyze))
        rows = distinct(rows.compress(among(rows, self._rows)))
        cached = corpus.caches.setdefault("recurring", Cache(("content",)))
        table = cached.gather(corpus.view, corpus.version.slots.take(rows), read)
        found: dict[Weekly | Yearly, list[int]] = {}
        for place in checked(table.nonzero()[0].tolist()):
            for recurrence in table[place]:
                found.setdefault(recurrence, []).append(rows.item(place))
        return found

    def _recurring_in(self, days: Days, with_weekly: bool) -> _Periods:
        """Return the first day in a range on which each row recurs. Nothing recurs before it was said."""
        first, last = days
        takes_weekly = with_weekly and (last - first < _WEEKLY_DAYS_MAX or days == self._coming)
        found_rows, found_days = list[int](), list[int]()
        for recurrence, rows in self._recurring.items():
            if (takes_weekly or not isinstance(recurrence, Weekly)) and first <= recurrence.next_from(first) <= last:
                for row, start in zip(checked(rows), np.fmax(self._said_on.take(rows), first).tolist(), strict=True):
                    if start <= last:
                        found_rows.append(row)
                        found_days.append(recurrence.next_from(int(start)))
        return _periods(found_rows, found_days)

    def _read_referred(self, slots: IntArray) -> NDArray[np.float32]:
        """Return the first and last days of ``refers_to``, with shape (slots, ``REFERRED_MAX``, 2); NaN for none."""
        table = np.full((len(slots), REFERRED_MAX, 2), np.nan, np.float32)
        for place, periods in enumerate(paced(self._corpus.view.property(Element.NODE, slots, "refers_to").values())):
            if type(periods) is list:
                with suppress(ValueError, TypeError):  # plain MemQL may have written anything
                    for number, period in enumerate(periods[:REFERRED_MAX]):
                        table[place, number] = day_of(period[:10]), day_of(period[-10:])
        return table


def _periods(rows: list[int], days: list[int]) -> _Periods:
    """Return periods of one day each."""
    return np.array(rows, np.int64), np.array(days, np.int64), np.array(days, np.int64)


def fit_of_date(closeness: FloatArray) -> FloatArray:
    """Return the fit of each memory for a question that has only a date. One of another day is no answer."""
    return np.where(closeness >= WITHIN, 1.0, closeness / 4)


def _local_days(times: Column, zone: str | None) -> FloatArray:
    if isinstance(times, TemporalColumn) and times.kind is TemporalKind.DATETIME:
        seconds = times.arrays[0] if times.mask is None else np.where(times.mask, 0, times.arrays[0])
        days = times.local_days() if zone is None else (seconds + offsets_at_instants(zone, seconds)) // DAY_SECONDS
        return days.astype(np.float64) if times.mask is None else np.where(times.mask, np.nan, days)
    each = paced(times.values())
    return np.array([local(at, zone).days if type(at) is DateTime else np.nan for at in each], np.float64)
