"""The build-side table of a range join.

Each inequality gives a row a *rank*, numbered so that the rows that satisfy a bound are those below some limit. The
rows are sorted by their equality keys and then by their first rank. So the candidates of a probe row are one *run* of
the table, which ends with the rows that are nearest to its first bound.

The other ranks narrow the run. Their running minimum moves its start, which is enough for periods of similar lengths.
The minima of nested blocks then skip what is left, such as the short periods that follow a very long one. With two
inequalities, the work for a probe row is therefore logarithmic for each of its matches.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final, TypeAlias

import numpy as np
from msgspec import Struct

from memoradb.core.columnar.columns import Column, IntArray
from memoradb.core.numeric.arrays import run_starts, stably_sorted

from ..runtime.context import Context
from ..runtime.traversal import degree_slices
from .bounds import Bound
from .sorted_values import CodeRanges, SortedValues, as_floats

BLOCK_BITS: Final = 3
"""A block has 2 ** BLOCK_BITS blocks or rows of the next level."""

DENSE_RATIO: Final = 2
"""If one pair in this many is a candidate, a filter rejects the others faster than sorting restores the order."""

BYTES_PER_ROW: Final = 64
"""The memory for one row and one inequality: its value, key, rank and minima, and its share of the order."""

Pairs: TypeAlias = tuple[IntArray, IntArray]
"""Positions in the probe batch and rows of the build side, sorted by both."""


class Runs(Struct, frozen=True):
    """For each probe row, the part of the table from ``starts`` up to but excluding ``stops``."""

    starts: IntArray
    stops: IntArray
    limits: tuple[IntArray, ...]
    """For each further inequality that the run does not enforce, the rank below which a candidate lies."""
    is_exact: bool
    """Whether all rows of a run satisfy all inequalities."""
    is_ordered: bool
    """Whether the comparison of any two rows of a run by the first inequality's value agrees with their order."""


class Limits(Struct, frozen=True):
    """The limit of one bound for each probe row, and the amount of its shift if it has one."""

    values: Column
    amounts: Column | None = None


class _Ascending:
    """Sorted integers below ``room``. If that is small, a lookup in a table replaces each binary search."""

    def __init__(self, numbers: IntArray, room: int) -> None:
        self.numbers = numbers
        self._places = numbers.searchsorted(np.arange(room + 1)) if room <= len(numbers) else None

    def count_below(self, limits: IntArray) -> IntArray:
        """Count the integers below each limit, which is at most ``room``."""
        return self.numbers.searchsorted(limits) if self._places is None else self._places.take(limits)


class _Values:
    """The values of the build side that a bound compares. Only bounds with an open side leave nulls among them."""

    def __init__(self, column: Column) -> None:
        self.size = len(column)
        self.present = _present(column)
        if self.present is not None:
            column = column.take(self.present)
        self.sorted = SortedValues(column) if len(column) else None
        self.count = 0 if self.sorted is None else self.sorted.count

    @property
    def has_nulls(self) -> bool:
        return self.present is not None


class _Inequality:
    """Ranks the values of the build side for one bound. Null ranks first if it satisfies the bound, and else last."""

    def __init__(self, bound: Bound, values: _Values) -> None:
        self.bound = bound
        self.is_upper = "<" in bound.operator
        self.values = values
        self.room = values.count + values.has_nulls
        self._has_null_first = values.has_nulls and bound.open_side == "value"

    def ranks(self) -> IntArray:
        """Return the rank of each row."""
        values = self.values
        if values.sorted is None:
            return np.zeros(values.size, np.int64)
        ranks = values.sorted.codes if self.is_upper else values.count - 1 - values.sorted.codes
        if values.present is None:
            return ranks
        with_nulls = np.full(values.size, 0 if self._has_null_first else values.count)
        with_nulls[values.present] = ranks + self._has_null_first
        return with_nulls

    def satisfying(self, limits: Limits, context: Context) -> CodeRanges:
        """Return the ranks that may satisfy each limit."""
        if self.bound.open_side is None:
            return self._compared(limits, context)
        rows = len(limits.values)
        high = np.full(rows, self.room if self.bound.open_side == "limit" else int(self._has_null_first))
        present = _present(limits.values)
        if present is None:
            present = np.arange(rows)
        if len(present):
            found = self._compared(Limits(limits.values.take(present)), context)
            high[present] = np.where(found.low < found.high, found.high, 0) + self._has_null_first
        return CodeRanges(np.zeros(rows, np.int64), high, is_exact=False)

    def _compared(self, limits: Limits, context: Context) -> CodeRanges:
        """Implement ``satisfying`` for limits that are not null, as if no value were null either."""
        values = self.values.sorted
        shift = self.bound.shift
        if values is None:
            zeros = np.zeros(len(limits.values), np.int64)
            return CodeRanges(zeros, zeros, is_exact=False)
        if shift is None:
            codes = values.satisfying(self.bound.operator, limits.values, context)
        else:
            assert limits.amounts is not None
            codes = values.near(self.bound.operator, limits.values, shift.sign * as_floats(limits.amounts), shift.unit)
        if self.is_upper:
            return codes
        return CodeRanges(values.count - codes.high, values.count - codes.low, codes.is_exact)


class RangeTable:
    """Finds the rows whose ``columns`` satisfy ``bounds`` with the limits of a probe row, and whose hash is equal.

    Bounds on the same value pass the same column object.
    """

    def __init__(
        self, bounds: Sequence[Bound], columns: Sequence[Column], hashes: IntArray | None, context: Context
    ) -> None:
        self.size = len(columns[0])
        self._hashes = None
        groups = np.zeros(self.size, np.int64)
        if hashes is not None:
            self._hashes, groups = np.unique(hashes, return_inverse=True)
        self.group_count = 1 if self._hashes is None else len(self._hashes)

        values: dict[int, _Values] = {}
        inequalities: list[_Inequality] = []
        for bound, column in zip(bounds, columns, strict=True):
            context.check()
            if id(column) not in values:
                values[id(column)] = _Values(column)
            inequalities.append(_Inequality(bound, values[id(column)]))
        self._first, *self._others = inequalities

        # Among equal values the earliest row comes last, so that it is the nearest, as in a stable sort.
        keys, order = stably_sorted((groups * self._first.room + self._first.ranks())[::-1])
        self._order = self.size - 1 - order
        self._keys = _Ascending(keys, self.group_count * self._first.room)
        groups = groups.take(self._order)

        self._leads: list[_Ascending] = []
        """For each further inequality, the running minimum of its ranks within each group, inverted to ascend."""
        self._minima: list[list[IntArray]] = []
        """For each of those that need blocks, and each level, the least rank of each block."""
        for other in self._others:
            context.check()
            ranks = other.ranks().take(self._order)
            leads = np.maximum.accumulate((groups + 1) * other.room - 1 - ranks)
            self._leads.append(_Ascending(leads, self.group_count * other.room))
            if not self._is_opposite_end(other):
                self._minima.append(_block_minima(ranks))

    def _is_opposite_end(self, other: _Inequality) -> bool:
        """Return whether an inequality limits the first value from the other side, so that the run enforces it."""
        first = self._first
        return other.values is first.values and other.is_upper != first.is_upper and not first.values.has_nulls

    def runs(self, bounds: Sequence[Limits], hashes: IntArray | None, context: Context) -> Runs:
        """Find the run of each probe row, given the limits for each inequality."""
        groups = np.zeros(len(bounds[0].values), np.int64)
        first = self._first.satisfying(bounds[0], context)
        high = first.high
        if self._hashes is not None and hashes is not None:
            groups = np.minimum(self._hashes.searchsorted(hashes), self.group_count - 1)
            high = np.where(self._hashes.take(groups) == hashes, high, first.low)
        starts = self._keys.count_below(groups * self._first.room + first.low)
        stops = self._keys.count_below(groups * self._first.room + high)

        limits: list[IntArray] = []
        is_exact = first.is_exact
        for other, leads, column in zip(self._others, self._leads, bounds[1:], strict=True):
            ranks = other.satisfying(column, context)
            limit = np.where(ranks.low < ranks.high, ranks.high, 0)
            starts = np.maximum(starts, leads.count_below((groups + 1) * other.room - limit))
            is_exact &= ranks.is_exact and self._is_opposite_end(other)
            if not self._is_opposite_end(other):
                limits.append(limit)
        return Runs(np.minimum(starts, stops), stops, tuple(limits), is_exact, is_ordered=first.is_exact)

    def rows_at(self, places: IntArray) -> IntArray:
        """Return the rows of the build side at some places of the table."""
        return self._order.take(places)

    def first_of_ties(self, places: IntArray) -> IntArray:
        """Return for each place the first one with the same equality keys and the same first value."""
        return self._keys.count_below(self._keys.numbers.take(places, mode="clip"))

    def pairs(self, runs: Runs, may_widen: bool, context: Context) -> Iterator[Pairs]:
        """Yield the candidates in the runs, a bounded number or one probe row's at a time.

        With ``may_widen``, probe rows that have very many are paired with all rows instead.
        """
        probes = np.flatnonzero(runs.starts < runs.stops)
        if not len(probes):
            return
        parts = _Parts(probes, runs.starts.take(probes), runs.stops.take(probes))
        longest = int((parts.stops - parts.starts).max())
        if longest == 1:
            yield probes, self._order.take(parts.starts)
            return
        level = (longest.bit_length() - 1) // BLOCK_BITS if runs.limits else 0
        for leaves in self._descend(parts, runs.limits, level, context):
            starts = run_starts(leaves.probes)
            if may_widen and DENSE_RATIO * int((leaves.stops - leaves.starts).sum()) >= len(starts) * self.size:
                yield all_pairs(leaves.probes.take(starts), 0, self.size)
                continue
            probes, places, _ = self._blocks(leaves, runs.limits, 0)
            pairs = probes << 32 | self._order.take(places)
            pairs.sort()
            yield pairs >> 32, pairs & 0xFFFFFFFF

    def _descend(self, parts: _Parts, limits: Sequence[IntArray], level: int, context: Context) -> Iterator[_Parts]:
        """Narrow parts of runs to the blocks that have a candidate, from ``level`` down to just above single rows."""
        shift = level * BLOCK_BITS
        firsts = run_starts(parts.probes)
        blocks_of_probes = np.add.reduceat(((parts.stops - 1) >> shift) - (parts.starts >> shift) + 1, firsts)
        borders = np.append(firsts, len(parts.probes))
        for start, stop in degree_slices(blocks_of_probes, context.expand_rows_max):
            context.check()
            some = parts.slice(borders[start], borders[stop])
            if not level:
                yield some
                continue
            probes, blocks, owners = self._blocks(some, limits, level)
            if len(probes):
                starts = np.maximum(some.starts.take(owners), blocks << shift)
                stops = np.minimum(some.stops.take(owners), (blocks + 1) << shift)
                yield from self._descend(_Parts(probes, starts, stops), limits, level - 1, context)

    def _blocks(self, parts: _Parts, limits: Sequence[IntArray], level: int) -> tuple[IntArray, IntArray, IntArray]:
        """List the blocks of a level that overlap ``parts`` and may have a candidate, each with its probe and part."""
        shift = level * BLOCK_BITS
        firsts = parts.starts >> shift
        counts = ((parts.stops - 1) >> shift) - firsts + 1
        owners = np.arange(len(counts)).repeat(counts)
        blocks = (firsts - (counts.cumsum() - counts)).take(owners) + np.arange(len(owners))
        probes = parts.probes.take(owners)
        for minima, limit in zip(self._minima, limits, strict=True):
            kept = np.flatnonzero(minima[level].take(blocks) < limit.take(probes))
            probes = probes.take(kept)
            blocks = blocks.take(kept)
            owners = owners.take(kept)
        return probes, blocks, owners


class _Parts(Struct, frozen=True):
    """Non-empty parts of runs, sorted by their probe rows."""

    probes: IntArray
    starts: IntArray
    stops: IntArray

    def slice(self, start: int, stop: int) -> _Parts:
        return _Parts(self.probes[start:stop], self.starts[start:stop], self.stops[start:stop])


def all_pairs(probes: IntArray, start: int, stop: int) -> Pairs:
    """Pair each probe row with the rows of the build side from ``start`` up to ``stop``."""
    return probes.repeat(stop - start), np.tile(np.arange(start, stop), len(probes))


def _present(column: Column) -> IntArray | None:
    """Return the positions that are not null, or None if those are all."""
    nulls = column.nulls()
    return None if nulls is None or not nulls.any() else np.flatnonzero(~nulls)


def _block_minima(ranks: IntArray) -> list[IntArray]:
    levels = [ranks]
    while len(levels[-1]) > 1:
        levels.append(np.minimum.reduceat(levels[-1], np.arange(0, len(levels[-1]), 1 << BLOCK_BITS)))
    return levels
