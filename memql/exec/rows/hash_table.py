"""The build-side table of a hash join.

Slots are small, dense integers, so keys address buckets directly (a perfect hash) if the key range is not much larger
than the row count. Otherwise the table uses multiplicative hashing (Knuth 1973, 6.4) and compares keys to resolve
collisions. A counting sort fills it in chunks of bounded size.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

import numpy as np

from memoradb.core.columnar.columns import BoolArray, IntArray
from memoradb.core.numeric.arrays import run_starts

from ..runtime.context import Context

DENSE_FACTOR: Final = 32
"""The maximum number of buckets per row for direct addressing."""

DENSE_PLACES: Final = 1 << 16
"""The number of buckets up to which direct addressing is used regardless of the row count."""

RUN_ROWS: Final = 1 << 16
"""The number of rows sorted per build step; a step takes a few milliseconds."""

_MIX: Final = np.uint64(0x9E3779B97F4A7C15)
"""The multiplier for Fibonacci hashing: 2^64 divided by the golden ratio."""


class Codes:
    """Packs a multi-column key into one integer, without collisions if ``exact`` is set."""

    def __init__(self, parts: Sequence[IntArray]) -> None:
        self._sizes = [int(part.max()) + 1 if len(part) else 1 for part in parts]
        room = 1
        for size in self._sizes:
            room *= size
        self.room = room
        """The size of the key space. If it exceeds 62 bits, keys are hashed instead of packed."""
        self.exact = room < 1 << 62

    def of(self, parts: Sequence[IntArray]) -> tuple[IntArray, BoolArray | None]:
        """Return the codes and a mask of the rows within the build side's key range (None if all are)."""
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
    """A hash table that lists row numbers in ``order``, contiguously for each bucket."""

    def __init__(self, parts: Sequence[IntArray], context: Context) -> None:
        self._parts = parts
        self._codes = Codes(parts)
        rows = len(parts[0])
        dense = max(DENSE_FACTOR * rows, DENSE_PLACES)
        self.perfect = self._codes.exact and self._codes.room <= dense
        """Whether the table is collision-free, so that all rows in a bucket have the same key."""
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
        """The memory used by the table, in bytes, excluding the rows themselves."""
        return self.order.nbytes + self.counts.nbytes + self._starts.nbytes + sum(p.nbytes for p in self._parts)

    def _buckets(self, codes: IntArray) -> IntArray:
        if self.perfect:
            return codes
        return ((codes.astype(np.uint64) * _MIX) >> np.uint64(64 - self._bits)).astype(np.int64)

    def find(self, parts: Sequence[IntArray]) -> tuple[IntArray, IntArray]:
        """Return, for each probe key, its bucket's offset in ``order`` and the number of candidates there."""
        codes, inside = self._codes.of(parts)
        if inside is not None:
            codes = np.where(inside, codes, 0)
        buckets = self._buckets(codes)
        counts = self.counts.take(buckets)
        if inside is not None:
            counts = np.where(inside, counts, 0)
        return self._starts.take(buckets), counts

    def of_place(self, parts: Sequence[IntArray], numbers: IntArray) -> IntArray:
        """Return ``numbers[bucket]`` for each probe key, or 0 if out of range. Requires a ``perfect`` table."""
        codes, inside = self._codes.of(parts)
        if inside is None:
            return numbers.take(codes)
        return np.where(inside, numbers.take(np.where(inside, codes, 0)), 0)

    def equal(self, parts: Sequence[IntArray], positions: IntArray, rows: IntArray) -> BoolArray | None:
        """Compare the keys of build row ``rows[i]`` and probe row ``positions[i]``; None means all match."""
        if self.perfect:
            return None
        same: BoolArray | None = None
        for probe, built in zip(parts, self._parts, strict=True):
            equal = probe.take(positions) == built.take(rows)
            same = equal if same is None else same & equal
        return same


def _counted_sort(buckets: IntArray, free: IntArray, context: Context) -> IntArray:
    """Return row numbers stably sorted by bucket. ``free`` holds the bucket offsets and is overwritten."""
    order = np.empty(len(buckets), np.int64)
    for start in range(0, len(buckets), RUN_ROWS):
        context.check()
        run = buckets[start : start + RUN_ROWS]
        bits = len(run).bit_length()
        packed = np.sort(run << bits | np.arange(len(run)))  # several times faster than a stable argsort
        ordered, by_bucket = packed >> bits, packed & ((1 << bits) - 1)
        first = run_starts(ordered)
        lengths = np.diff(first, append=len(ordered))
        within = np.arange(len(ordered)) - np.repeat(first, lengths)
        order[free.take(ordered) + within] = by_bucket + start
        free[ordered.take(first)] += lengths
    return order
