"""The table of a hash join: rows by the numbers of what they share.

Slots are small dense numbers, so the table is an array of places by slot where that is not much larger than the rows
(the perfect hash; DESIGN 4.3), and by a hash of the combined slots elsewhere (Knuth 1973, 6.4), whose collisions are
compared. It is filled run by run by counting (a radix partition on one digit), so that nothing handles more than one
bounded run at a time.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

import numpy as np

from memoradb.core.arrays import run_starts
from memoradb.core.columns import BoolArray, IntArray

from ..runtime.context import Context

DENSE_FACTOR: Final = 32
"""Places of an array by slot for each row that it holds, up to which it serves as the table."""

DENSE_PLACES: Final = 1 << 16
"""Places that are never too many."""

RUN_ROWS: Final = 1 << 17
"""Rows that one step of filling a table sorts: a few milliseconds."""

_MIX: Final = np.uint64(0x9E3779B97F4A7C15)
"""2^64 over the golden ratio: multiplicative hashing."""


class Codes:
    """Combinations of a few columns of slots as one number each: equal exactly for equal combinations."""

    def __init__(self, parts: Sequence[IntArray]) -> None:
        self._sizes = [int(part.max()) + 1 if len(part) else 1 for part in parts]
        room = 1
        for size in self._sizes:
            room *= size
        self.room = room
        """One above the highest code, where that fits into 62 bits: what does not is mixed, and not exact."""
        self.exact = room < 1 << 62

    def of(self, parts: Sequence[IntArray]) -> tuple[IntArray, BoolArray | None]:
        """(codes, which rows can have equals among the columns that this was made of; None for all)."""
        inside: BoolArray | None = None
        codes: IntArray | None = None
        for part, size in zip(parts, self._sizes, strict=True):
            if len(part) and int(part.max()) >= size:
                fits = part < size
                inside = fits if inside is None else inside & fits
            if codes is None:
                codes = part
            elif self.exact:
                codes = codes * size + part
            else:
                mixed = codes.astype(np.uint64) * _MIX
                codes = ((mixed ^ (mixed >> np.uint64(29))) + part.astype(np.uint64)).astype(np.int64)
        assert codes is not None
        return codes, inside


class Table:
    """Rows by the codes of their keys: for each code the places of its rows in ``order``."""

    def __init__(self, parts: Sequence[IntArray], context: Context) -> None:
        self._parts = parts
        self._codes = Codes(parts)
        rows = len(parts[0])
        dense = max(DENSE_FACTOR * rows, DENSE_PLACES)
        self.perfect = self._codes.exact and self._codes.room <= dense
        """Whether rows in one place all have the same key."""
        self._bits = 0 if self.perfect else max(4, (2 * rows).bit_length())
        places = self._codes.room if self.perfect else 1 << self._bits
        buckets = np.empty(rows, np.int64)
        self.counts = np.zeros(places, np.int64)
        for start in range(0, rows, RUN_ROWS):
            context.check()
            run = self._buckets(self._codes.of([part[start : start + RUN_ROWS] for part in parts])[0])
            buckets[start : start + RUN_ROWS] = run
            np.add.at(self.counts, run, 1)
        ends = np.cumsum(self.counts)
        self._starts = ends - self.counts
        self.order = _counted_sort(buckets, self._starts.copy(), context)

    @property
    def bytes(self) -> int:
        """What the table keeps, beside the rows themselves."""
        return self.order.nbytes + self.counts.nbytes + self._starts.nbytes + sum(p.nbytes for p in self._parts)

    def _buckets(self, codes: IntArray) -> IntArray:
        if self.perfect:
            return codes
        return ((codes.astype(np.uint64) * _MIX) >> np.uint64(64 - self._bits)).astype(np.int64)

    def find(self, parts: Sequence[IntArray]) -> tuple[IntArray, IntArray]:
        """For each row of ``parts`` (where its candidates begin in ``order``, how many there are)."""
        codes, inside = self._codes.of(parts)
        if inside is not None:
            codes = np.where(inside, codes, 0)
        buckets = self._buckets(codes)
        counts = self.counts.take(buckets)
        if inside is not None:
            counts = np.where(inside, counts, 0)
        return self._starts.take(buckets), counts

    def of_place(self, parts: Sequence[IntArray], numbers: IntArray) -> IntArray:
        """For each row of ``parts`` the number of its place, 0 where it has none; of a ``perfect`` table."""
        codes, inside = self._codes.of(parts)
        if inside is None:
            return numbers.take(codes)
        return np.where(inside, numbers.take(np.where(inside, codes, 0)), 0)

    def equal(self, parts: Sequence[IntArray], positions: IntArray, rows: IntArray) -> BoolArray | None:
        """Whether candidate ``rows[i]`` has the key of row ``positions[i]``; None where all have."""
        if self.perfect:
            return None
        same: BoolArray | None = None
        for probe, built in zip(parts, self._parts, strict=True):
            equal = probe.take(positions) == built.take(rows)
            same = equal if same is None else same & equal
        return same


def _counted_sort(buckets: IntArray, free: IntArray, context: Context) -> IntArray:
    """The rows by bucket, in order within each; ``free`` is where each bucket begins, and is used up."""
    order = np.empty(len(buckets), np.int64)
    for start in range(0, len(buckets), RUN_ROWS):
        context.check()
        run = buckets[start : start + RUN_ROWS]
        by_bucket = np.argsort(run, kind="stable")
        ordered = run.take(by_bucket)
        first = run_starts(ordered)
        lengths = np.diff(first, append=len(ordered))
        within = np.arange(len(ordered)) - np.repeat(first, lengths)
        order[free.take(ordered) + within] = by_bucket + start
        free[ordered.take(first)] += lengths
    return order
