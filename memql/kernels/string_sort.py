"""Sort a batch's strings, or select the first of them, while the order of their dictionary is not known."""

from __future__ import annotations

from collections.abc import Sequence
from heapq import nlargest, nsmallest
from itertools import repeat
from operator import ge, le
from typing import Final

import numpy as np

from memoradb.core.columnar.columns import BoolArray, Column, Dictionary, IntArray, StringColumn
from memoradb.core.columnar.encoded_order import leading, not_after, sorted_positions
from memoradb.core.columnar.encoded_strings import EncodedStrings
from memoradb.core.concurrency.pieces import utf8
from memoradb.core.numeric.arrays import all_true, distinct_places

from .byte_search import Convert, recased
from .per_string import SPARSE_SHARE, Conversion, StringFunction, of_batch, unconverted

WANTED_SHARE: Final = 16
"""The minimum rows of a batch for each wanted row. With fewer, selecting saves less than it costs."""

SORTING_COST: Final = 4
"""Number of rows that are selected from, in the least favourable order, in the time that sorting one string takes."""


def rank_if_due(dictionary: Dictionary, cost: int, rows: int) -> bool:
    """Sort a dictionary once doing without its order has cost as much, in all statements. Return whether it is sorted.

    ``cost`` is that of the next batch, in rows selected from. An operator never sorts many more strings than ``rows``,
    its input so far.
    """
    if work := dictionary.ranking_work():
        if dictionary.spend_unranked(cost) < work * SORTING_COST or work > rows * SORTING_COST:
            return False
        dictionary.ranks()
    return True


def string_ranks(column: StringColumn) -> IntArray:
    """Rank a column's strings among themselves. Null is last."""
    codes, places = distinct_places(column.codes)
    nulls = int(codes[0] < 0)
    order = sorted_positions(EncodedStrings.at(*StringColumn(codes[nulls:], column.dictionary).utf8()))
    ranks = np.full(len(codes), len(order), np.int64)
    ranks[order + nulls] = np.arange(len(order))
    return ranks if places is None else ranks.take(places)


class LeadingStrings:
    """Filters the batches of one top-k. A string is ruled out once ``count`` others precede it."""

    def __init__(self, count: int, descending: bool) -> None:
        self._count, self._descending = count, descending
        self._rows = 0
        self._first: list[str] = []
        """The first ``count`` of the strings that were read as bytes."""
        self._source: tuple[Dictionary, int, Conversion | None] | None = None
        self._ruled_out = np.zeros(0, np.bool_)
        """By code of ``_source``, so that a repeated string is read once. The last entry is for null."""

    def rows(self, column: Column) -> IntArray | None:
        """Return a superset of the rows that can be among the first, or None if sorting is the cheaper way."""
        if not isinstance(column, StringColumn) or not 0 < self._count * WANTED_SHARE <= len(column):
            return None
        self._rows += len(column)
        column, convert = unconverted(column)
        codes, dictionary = column.codes, column.dictionary
        if len(dictionary) * SORTING_COST <= len(codes):
            return None
        if convert is None and rank_if_due(dictionary, len(codes), self._rows):
            return None
        keeps_nulls = self._descending or bool(np.count_nonzero(codes >= 0) < self._count)
        function = StringFunction(self._of_strings, keeps_nulls, self._of_bytes, convert)
        if len(codes) * SPARSE_SHARE < len(dictionary) or all_true(codes[1:] > codes[:-1]):
            return np.flatnonzero(of_batch(column, function))
        if self._source != (source := (dictionary, len(dictionary), convert)):
            self._source, self._ruled_out = source, np.zeros(len(dictionary) + 1, np.bool_)
        rows = np.flatnonzero(~self._ruled_out.take(codes))
        kept = of_batch(StringColumn(codes := codes.take(rows), dictionary), function)
        self._ruled_out[codes] = ~kept
        return rows.compress(kept)

    def _of_strings(self, strings: Sequence[str]) -> BoolArray:
        first, passes = (nlargest, ge) if self._descending else (nsmallest, le)
        return np.frombuffer(bytearray(map(passes, strings, repeat(first(self._count, strings)[-1]))), np.bool_)

    def _of_bytes(self, strings: EncodedStrings, convert: Convert | None) -> tuple[BoolArray, BoolArray]:
        strings, inexact = recased(strings, convert, None)
        found = np.zeros(len(strings), np.bool_)
        if len(self._first) < self._count:
            rows = np.flatnonzero(~inexact)
        else:
            rows = not_after(strings, utf8(self._first[-1]), self._descending)
            rows = rows.compress(~inexact.take(rows))
        if len(rows):
            rows = rows.compress(leading(strings.take(rows), self._count, self._descending))
            self._first = sorted(self._first + strings.take(rows).decoded(), reverse=self._descending)[: self._count]
            found[rows] = True
        return found, inexact
