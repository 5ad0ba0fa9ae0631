"""Value and degree distributions for cardinality estimation.

A property's distribution is a compressed histogram (Poosala, Haas, Ioannidis and Shekita 1996). Frequent values are
listed with their frequencies. The rest go into equi-depth buckets, one histogram per type, because only values of the
same type compare. If a property has few distinct values, all are listed and estimates are exact. Distinct counts are
extrapolated from samples with the estimator of Haas and Stokes (1998).
"""

from __future__ import annotations

import math
from bisect import bisect_left, bisect_right
from collections.abc import Callable, Iterable, Iterator, Sequence, Sized
from dataclasses import dataclass, field, replace
from functools import cached_property, lru_cache
from itertools import accumulate, groupby
from typing import TYPE_CHECKING, Any, Final

import numpy as np
from msgspec import Struct
from numpy.typing import NDArray

from memoradb.core.columnar.columns import (
    Column,
    Dictionary,
    IntArray,
    Kind,
    StringColumn,
    TypedColumn,
)
from memoradb.core.columnar.vector_columns import VectorColumn
from memoradb.core.numeric.arrays import run_starts
from memoradb.core.semantics import equivalence_key, order_key
from memoradb.core.temporal.columns import TemporalColumn, value_of
from memoradb.core.values import Value

if TYPE_CHECKING:
    from .view import RangeBound

FREQUENT_MAX: Final = 128
"""Maximum number of distinct values for which every value is listed individually."""
HEAVY_MAX: Final = 64
"""Maximum number of heavy hitters listed when there are more than ``FREQUENT_MAX`` distinct values."""
HEAVY_SHARE: Final = 1 / 128
"""Minimum fraction of the values that makes a value a heavy hitter."""
BUCKETS: Final = 64
"""Number of buckets per histogram."""
STRINGS_SORTED: Final = 16 * BUCKETS
"""Number of strings that are decoded and sorted to find the bounds of the buckets."""
PLAIN_ROWS: Final = 1_000
"""Sample size, in rows, for columns without a typed representation."""


class Histogram(Struct, frozen=True):
    """An equi-depth histogram over values of one type.

    ``bounds`` holds the bucket boundaries as ascending sort keys. ``share`` is the fraction of all rows covered.
    """

    share: float
    bounds: tuple[tuple[Any, ...], ...]
    samples: tuple[Value, ...] = ()
    """The values at the bounds."""

    def below(self, key: tuple[Any, ...]) -> float:
        """Estimate the fraction of values below ``key``, interpolating linearly within numeric buckets."""
        bounds = self.bounds
        if key <= bounds[0]:
            return 0.0
        if key > bounds[-1]:
            return 1.0
        bucket = bisect_left(bounds, key) - 1
        low, high, inside = bounds[bucket][1], bounds[bucket + 1][1], 0.5
        if isinstance(low, (int, float)) and isinstance(high, (int, float)) and 0 < high - low < math.inf:
            inside = (key[1] - low) / (high - low)
        return (bucket + inside) / (len(bounds) - 1)


@dataclass(frozen=True, slots=True)
class ValueSummary:
    """The distribution of one property over ``rows`` elements."""

    rows: int
    null_share: float
    distinct: int
    """Number of distinct non-null values."""
    frequent: tuple[tuple[Value, float], ...] = ()
    """(value, fraction of all rows) for the most common values, sorted by value."""
    histograms: Iterable[tuple[int, Histogram]] = ()
    """Histograms of the remaining values, keyed by their type's rank in the global sort order."""
    exact: bool = True
    """True if computed from all rows rather than a sample."""
    _keys: tuple[tuple[Any, ...], ...] = ()
    _sums: tuple[float, ...] = (0.0,)
    """Running sums of the frequent values' shares."""
    dictionary: Dictionary | None = field(default=None, repr=False, compare=False)
    """The dictionary of a string column. A string missing from it occurs in no row."""
    rest_codes: Sequence[int] = field(default=(), repr=False, compare=False)
    """A sample of its strings that are not frequent, which is cheaper to read than the histogram."""

    @property
    def heavy_hitters(self) -> list[tuple[Value, float]]:
        """The most common values, by descending frequency."""
        found = [item for item in self.frequent if item[1] >= HEAVY_SHARE]
        return sorted(found, key=lambda item: -item[1])[:HEAVY_MAX]

    @property
    def rest_share(self) -> float:
        """Share of the rows whose value is neither null nor frequent."""
        return max(0.0, 1.0 - self.null_share - self._sums[-1])

    def equal_share(self, value: Value) -> float:
        """Estimate the selectivity of equality with ``value``. An absent value counts as half a row."""
        least = 0.5 / max(1, self.rows)
        if value is None or value != value:
            return least
        key = order_key(value)
        place = bisect_left(self._keys, key)
        if place < len(self._keys) and self._keys[place] == key:
            return self.frequent[place][1]
        distinct = self.distinct - len(self.frequent)
        if self.dictionary is not None:
            occurs = distinct > 0 and type(value) is str and self.dictionary.code(value) >= 0
            return max(least, self.rest_share / distinct) if occurs else least
        for rank, histogram in self.histograms:
            if rank == key[0] and histogram.bounds[0] <= key <= histogram.bounds[-1] and distinct > 0:
                return max(least, self.rest_share / distinct)
        return least

    def range_share(self, low: RangeBound | None, high: RangeBound | None) -> float:
        """Estimate the selectivity of a range. Only values comparable with the bounds match."""
        bound = low or high
        if bound is None:
            return 1.0 - self.null_share
        rank = order_key(bound.value)[0]
        first: tuple[Any, ...] = (rank,) if low is None else order_key(low.value)
        last: tuple[Any, ...] = (rank + 1,) if high is None else order_key(high.value)
        start = (bisect_left if low is None or low.inclusive else bisect_right)(self._keys, first)
        stop = (bisect_right if high is None or high.inclusive else bisect_left)(self._keys, last)
        share = max(0.0, self._sums[stop] - self._sums[start]) if stop > start else 0.0
        for kind, histogram in self.histograms:
            if kind == rank:
                share += histogram.share * max(0.0, histogram.below(last) - histogram.below(first))
        return min(1.0, share)

    def matching_share(self, test: Callable[[Value], bool]) -> float:
        """Estimate the selectivity of ``test`` by applying it to frequent values and bucket boundaries."""
        share = sum(part for value, part in self.frequent if test(value))
        share += sum(part * max(sum(map(test, values)), 0.5) / len(values) for part, values in self._samples())
        return min(1.0, max(share, 0.5 / max(1, self.rows)))

    def mean_length(self) -> float:
        """Estimate the number of characters or items in a row. Other values have none."""
        total = 0.0
        for part, values in (*((part, (value,)) for value, part in self.frequent), *self._samples()):
            total += part * sum(len(value) for value in values if isinstance(value, Sized)) / len(values)
        return total

    def _samples(self) -> Sequence[tuple[float, Sequence[Value]]]:
        """Return samples of the values that are not frequent, each with the share of rows that it stands for."""
        if self.dictionary is not None and self.rest_codes:
            return [(self.rest_share, self.dictionary.decode(list(self.rest_codes)))]
        return [(histogram.share, histogram.samples) for _, histogram in self.histograms]


class DegreeSummary(Struct, frozen=True):
    """The distribution of node degrees for one relationship type and direction."""

    nodes: int
    relationships: int
    squares: float
    """Sum of the squared degrees."""
    largest: int
    without: int
    """Number of nodes with degree zero."""
    quantiles: tuple[int, ...]
    """Nine degrees: the minimum, the seven octiles and the maximum."""
    exact: bool = True

    @property
    def mean(self) -> float:
        """The mean degree."""
        return self.relationships / self.nodes if self.nodes else 0.0


def summary_of_degrees(degrees: IntArray, nodes: int) -> DegreeSummary:
    """Summarize ``degrees``, scaling up to ``nodes`` nodes if they are a sample."""
    if not len(degrees):
        return DegreeSummary(nodes, 0, 0.0, 0, nodes, (0,) * 9)
    scale = nodes / len(degrees)
    ordered = np.sort(degrees)
    quantiles = ordered.take(np.linspace(0, len(ordered) - 1, 9).astype(np.int64))
    return DegreeSummary(
        nodes,
        round(int(degrees.sum()) * scale),
        float((degrees.astype(np.float64) ** 2).sum()) * scale,
        int(ordered[-1]),
        round(int(np.searchsorted(ordered, 1)) * scale),
        tuple(quantiles.tolist()),
        len(degrees) == nodes,
    )


def places_of(count: int, most: int) -> IntArray:
    """Return a deterministic stratified sample of at most ``most`` indexes below ``count``.

    A hash picks one index per stratum, because a fixed stride could see a single value in periodic data.
    """
    if count <= most:
        return np.arange(count)
    part = np.arange(most + 1) * count // most
    starts = part[:-1]
    return starts + (_hashes(most) * (part[1:] - starts) >> 16)


@lru_cache(maxsize=8)
def _hashes(count: int) -> IntArray:
    """Return a 16-bit hash of each number below ``count``."""
    mixed = np.arange(count) * 2_654_435_761 & 0xFFFF_FFFF
    return (mixed ^ mixed >> 15) * 0x2C1B_3C6D >> 16 & 0xFFFF


def distinct_of_sample(seen: int, once: int, sample: int, rows: int) -> int:
    """Estimate the number of distinct values in ``rows`` rows (Haas and Stokes 1998).

    The sample has ``sample`` rows and ``seen`` distinct values, of which ``once`` occur exactly once.
    """
    if sample >= rows or not sample:
        return seen
    found = sample * seen / (sample - once + once * sample / rows)
    return max(seen, min(rows, round(found)))


def summary_of(column: Column, rows: int) -> ValueSummary:
    """Summarize ``column``, which holds all ``rows`` values or a sample of them."""
    length = len(column)
    if not length:
        return ValueSummary(rows, 1.0, 0)
    absent = column.nulls()
    present = length if absent is None else length - int(absent.sum())
    null_share = 1.0 - present / length
    if not present:
        return ValueSummary(rows, 1.0, 0, exact=length == rows)
    there = None if absent is None else np.flatnonzero(~absent)
    if isinstance(column, StringColumn):
        found = _of_codes(column.codes if there is None else column.codes.take(there), column)
    elif isinstance(column, TypedColumn) and column.kind in (Kind.INTEGER, Kind.FLOAT, Kind.BOOLEAN):
        found = _of_numbers(column.data if there is None else column.data.take(there), lambda number: number)
    elif isinstance(column, TemporalColumn) and len(column.arrays) == 1:
        kind, zones, days = column.kind, column.zones, column.arrays[0]
        days = days if there is None else days.take(there)
        found = _of_numbers(days, lambda number: value_of(kind, (number,), zones))
    else:
        most = min(PLAIN_ROWS, column.step_rows() // 8) if isinstance(column, VectorColumn) else PLAIN_ROWS
        part = column if length <= most else column.take(places_of(length, most))
        values = [value for value in part.values() if value is not None]
        if not values:
            return ValueSummary(rows, null_share, 0, exact=False)
        found = _of_values(values)
    summary = found.summary(rows, present * rows // length, null_share, length == rows)
    return replace(summary, dictionary=column.dictionary) if isinstance(column, StringColumn) else summary


class _Histograms:
    """The histograms of a sample, built on first use: an equality, the usual condition, often needs none."""

    def __init__(self, sample: Callable[[], Sequence[Value]], share: float) -> None:
        self._sample, self._share = sample, share

    def __iter__(self) -> Iterator[tuple[int, Histogram]]:
        return iter(self._by_kind)

    def __eq__(self, other: object) -> bool:
        return isinstance(other, _Histograms) and self._by_kind == other._by_kind

    @cached_property
    def _by_kind(self) -> list[tuple[int, Histogram]]:
        keyed = sorted(((order_key(value), value) for value in self._sample()), key=_first)
        kinds = ((kind, list(items)) for kind, items in groupby(keyed, lambda item: item[0][0]))
        return [
            (kind, Histogram(self._share * len(items) / len(keyed), *zip(*_bucket_bounds(items), strict=True)))
            for kind, items in kinds
        ]


class _Counted(Struct):
    """The value frequencies of a sample."""

    sample: int
    seen: int
    once: int
    frequent: list[tuple[Value, int]]
    rest: Callable[[], Sequence[Value]]
    """An evenly spaced sample of the non-frequent values, from which bucket boundaries are chosen."""
    rest_rows: int
    rest_codes: Sequence[int] = ()

    def summary(self, rows: int, present: int, null_share: float, exact: bool) -> ValueSummary:
        scale = (1.0 - null_share) / self.sample
        keyed = sorted(((order_key(value), value, count * scale) for value, count in self.frequent), key=_first)
        return ValueSummary(
            rows,
            null_share,
            distinct_of_sample(self.seen, self.once, self.sample, max(present, self.sample)),
            tuple((value, share) for _, value, share in keyed),
            _Histograms(self.rest, self.rest_rows * scale),
            exact and self.sample == present,
            tuple(key for key, _, _ in keyed),
            (0.0, *accumulate(share for _, _, share in keyed)),
            rest_codes=self.rest_codes,
        )


def _bucket_bounds(items: list[Any]) -> list[Any]:
    """Return the items that divide a sorted list into equal buckets."""
    buckets = min(BUCKETS, max(1, len(items) - 1))
    return [items[i * (len(items) - 1) // buckets] for i in range(buckets + 1)]


def _first(item: tuple[Any, ...]) -> Any:
    return item[0]


def _frequent(counts: NDArray[Any], total: int) -> IntArray:
    """Return the indexes of the values to list individually."""
    if len(counts) <= FREQUENT_MAX:
        return np.arange(len(counts))
    heavy = np.flatnonzero(counts >= max(2, total * HEAVY_SHARE))
    if len(heavy) > HEAVY_MAX:
        heavy = heavy.take(np.argsort(-counts.take(heavy), kind="stable")[:HEAVY_MAX])
    return heavy


def _of_numbers(data: NDArray[Any], value: Callable[[Any], Value]) -> _Counted:
    """Count a numeric array. ``value`` converts a stored number back to its value."""
    if data.dtype == np.float64:
        data = data.compress(data == data)
        if not len(data):
            return _Counted(1, 1, 1, [], list, 1)  # nothing but NaN, which equals nothing
    elif data.dtype == np.bool_:
        data = data.astype(np.int64)
        made, value = value, lambda number: made(bool(number))
    values, counts = _counted(data)
    kept = _frequent(counts, len(data))
    others = np.ones(len(values), np.bool_)
    others[kept] = False
    rest, weights = values.compress(others), counts.compress(others)
    bounds: list[Value] = []
    if len(rest):
        running = np.cumsum(weights)
        places = np.searchsorted(running, np.linspace(1, int(running[-1]), BUCKETS + 1))
        bounds = [value(x) for x in rest.take(places, mode="clip").tolist()]
    frequent = [(value(values[i].item()), int(counts[i])) for i in kept.tolist()]
    return _Counted(len(data), len(values), int((counts == 1).sum()), frequent, lambda: bounds, int(weights.sum()))


def _counted(data: NDArray[Any]) -> tuple[NDArray[Any], IntArray]:
    """Return the sorted distinct numbers and their counts."""
    if data.dtype != np.float64:
        low, high = int(data.min()), int(data.max())
        if high - low <= 2 * len(data):
            counts = np.bincount(data - low)
            values = np.flatnonzero(counts)
            return values + low, counts.take(values)
    ordered = np.sort(data)
    starts = run_starts(ordered)
    return ordered.take(starts), np.concatenate((starts[1:], [len(ordered)])) - starts


def _of_codes(codes: NDArray[np.int32], column: StringColumn) -> _Counted:
    """Count dictionary-encoded strings. Code order differs from string order."""
    values, counts = _counted(codes)
    kept = _frequent(counts, len(codes))
    decode = column.dictionary.decode
    frequent = list[tuple[Value, int]](zip(decode(values.take(kept).tolist()), counts.take(kept).tolist(), strict=True))
    rest_rows = len(codes) - int(counts.take(kept).sum())
    weights = counts.copy()
    weights[kept] = 0
    others = values.repeat(weights).take(places_of(rest_rows, STRINGS_SORTED))
    once, few = int(np.count_nonzero(counts == 1)), others[:: max(1, len(others) // BUCKETS)].tolist()
    return _Counted(len(codes), len(values), once, frequent, lambda: decode(others.tolist()), rest_rows, few)


def _of_values(values: Sequence[Value]) -> _Counted:
    """Count arbitrary Python values one at a time."""
    counts: dict[Any, int] = {}
    held: dict[Any, Value] = {}
    for value in values:
        key = equivalence_key(value)
        counts[key] = counts.get(key, 0) + 1
        held.setdefault(key, value)
    keys = list(counts)
    kept = {keys[i] for i in _frequent(np.fromiter(counts.values(), np.int64, len(keys)), len(values)).tolist()}
    frequent = [(held[key], counts[key]) for key in keys if key in kept]
    rest = [value for value in values if equivalence_key(value) not in kept]
    once = sum(count == 1 for count in counts.values())
    return _Counted(len(values), len(keys), once, frequent, lambda: rest, len(rest))
