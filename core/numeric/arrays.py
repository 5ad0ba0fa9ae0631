"""Array helpers that are faster than their general numpy equivalents on database workloads."""

from __future__ import annotations

from typing import Any, Final

import numpy as np
from numpy.typing import NDArray
from pyroaring import BitMap

COPIED_MAX: Final = 4_096
"""The length up to which searching a copy of a mask's bytes is faster than a call into numpy."""

PACKED_MIN: Final = 512
"""The length from which integers are sorted together with their indices, instead of by a stable ``argsort``."""

LONG_RUNS_ROWS_MIN: Final = 4_096
"""The length from which working on runs of equal values, instead of on all values, can repay the search for them."""
_SAMPLED_PAIRS: Final = 64
_REPEATED_SHARE_MIN: Final = 0.75
"""The share of repeats from which runs count as long: they then have four values on average."""


def true_positions(mask: NDArray[np.bool_]) -> NDArray[np.int64]:
    """Return the indices at which ``mask`` is true.

    Compare a numeric array with 0 before calling: searching it for non-zeros directly takes twice as long.

    >>> true_positions(np.array([True, False, True]))
    array([0, 2])
    """
    return mask.nonzero()[0]


def all_true(mask: NDArray[np.bool_]) -> bool:
    """Return ``mask.all()``, whose fixed cost is several times that of reading a short mask.

    >>> all_true(np.array([True, False])), all_true(np.array([], np.bool_))
    (False, True)
    """
    if mask.size <= COPIED_MAX:
        return 0 not in mask.tobytes()
    return bool(np.count_nonzero(mask) == mask.size)


def extremes(numbers: NDArray[Any]) -> tuple[Any, Any]:
    """Return the minimum and maximum of a non-empty array, without the fixed cost of ``min`` and ``max``.

    >>> extremes(np.array([3, 1, 2]))
    (1, 3)
    """
    if numbers.size <= COPIED_MAX:  # ``argmin`` may copy the array
        return numbers.item(numbers.argmin()), numbers.item(numbers.argmax())
    return numbers.min().item(), numbers.max().item()


def largest(numbers: NDArray[Any]) -> Any:
    """Return ``numbers.max()`` as a Python number, without the fixed cost of a reduction.

    >>> largest(np.array([0.5, 2.0, 1.0]))
    2.0
    """
    return numbers.item(numbers.argmax())


_INTEGER_TYPES: Final = tuple(np.dtype(f"<i{size}") for size in (1, 2, 4, 4, 8, 8, 8, 8))
"""The narrowest for 1 to 8 bytes."""


def narrowest_type(least: int, most: int) -> np.dtype[Any]:
    """Return the narrowest signed integer type for a range of numbers.

    >>> narrowest_type(-128, 127).itemsize, narrowest_type(0, 128).itemsize, narrowest_type(-(2**63), 0).itemsize
    (1, 2, 8)
    """
    return _INTEGER_TYPES[max(~least, most, 0).bit_length() // 8]


def distinct[T: np.generic](values: NDArray[T]) -> NDArray[T]:
    """Return the distinct values of an integer array in ascending order.

    ``np.unique`` builds a hash table first, which is 4 to 60 times slower than sorting.

    >>> distinct(np.array([3, 1, 3]))
    array([1, 3])
    """
    ordered: NDArray[Any] = values.copy()
    ordered.sort()
    first = _changes(ordered)
    return ordered if all_true(first) else ordered.compress(first)


def distinct_pairs(rows: NDArray[np.int64], slots: NDArray[np.int64]) -> tuple[NDArray[np.int64], NDArray[np.int64]]:
    """Sort (row, slot) pairs and remove duplicates."""
    pairs = distinct(rows << 32 | slots)
    return pairs >> 32, pairs & 0xFFFFFFFF


def distinct_places(values: NDArray[np.int32]) -> tuple[NDArray[np.int32], NDArray[np.int64] | None]:
    """Return the sorted distinct values and each value's place among them, or None if that is its own place.

    >>> distinct_places(np.array([3, -1, 3], np.int32))[1].tolist()
    [1, 0, 1]
    """
    if all_true(values[1:] > values[:-1]):
        return values, None
    ordered, order = stably_sorted(np.add(values, 1, dtype=np.int64))  # faster without the -1 of a null
    first, places = _changes(ordered), np.empty(len(values), np.int64)
    places[order] = first.cumsum() - 1
    return values.take(order.compress(first)), places


def as_index(ascending: NDArray[Any], origin: int = 0) -> NDArray[np.int64] | slice:
    """Return an index for distinct sorted positions that count from ``origin``: a slice if they are consecutive."""
    if len(ascending) and ascending[-1] - ascending[0] < len(ascending):
        return slice(int(ascending[0]) - origin, int(ascending[-1]) - origin + 1)
    return np.subtract(ascending, origin, dtype=np.int64)


def first_places[T: np.generic](values: NDArray[T]) -> tuple[NDArray[T], NDArray[np.int64]]:
    """Return the sorted distinct values of an integer array and the index of each one's first occurrence.

    >>> first_places(np.array([3, 1, 3]))
    (array([1, 3]), array([1, 0]))
    """
    ordered, order = stably_sorted(values)
    first = _changes(ordered)
    return (ordered, order) if all_true(first) else (ordered.compress(first), order.compress(first))


def stably_sorted(values: NDArray[Any]) -> tuple[NDArray[Any], NDArray[np.int64]]:
    """Return the sorted integers and their indices. Sorting both as one number is up to 7 times as fast."""
    if len(values) >= PACKED_MIN and values.dtype == np.int64:
        bits = len(values).bit_length()
        least, greatest = extremes(values)
        if least >= 0 and greatest >> (63 - bits) == 0:
            packed = values << bits
            packed |= ascending(0, len(values))
            packed.sort()
            return packed >> bits, packed & ((1 << bits) - 1)
    order = values.argsort(kind="stable")
    return values.take(order), order


def run_starts(ordered: NDArray[Any]) -> NDArray[np.int64]:
    """Return the index at which each run of equal values starts.

    >>> run_starts(np.array([0, 0, 4, 7, 7]))
    array([0, 2, 3])
    """
    return _changes(ordered).nonzero()[0]


def long_runs(values: NDArray[Any]) -> NDArray[np.int64] | None:
    """Return ``run_starts`` of a long array if a sample shows that most values repeat the one before, else None."""
    if len(values) < LONG_RUNS_ROWS_MIN:
        return None
    step = max(1, len(values) // _SAMPLED_PAIRS)
    repeats = values[:-1:step] == values[1::step]
    return run_starts(values) if np.count_nonzero(repeats) >= _REPEATED_SHARE_MIN * len(repeats) else None


def _changes(ordered: NDArray[Any]) -> NDArray[np.bool_]:
    """Return a mask of the values that differ from their predecessor."""
    changes = np.empty(len(ordered), np.bool_)
    changes[:1] = True
    np.not_equal(ordered[1:], ordered[:-1], out=changes[1:])
    return changes


def is_ascending(values: NDArray[Any]) -> bool:
    """Return whether the values are strictly increasing, which implies that they are distinct.

    >>> is_ascending(np.array([1, 4])), is_ascending(np.array([1, 1]))
    (True, False)
    """
    return all_true(values[1:] > values[:-1])


def run_of(members: BitMap) -> range | None:
    """Return a bitmap's members as a range, or None if the bitmap is empty or has gaps.

    >>> run_of(BitMap([4, 2, 3])), run_of(BitMap([1, 3]))
    (range(2, 5), None)
    """
    if not (count := len(members)):
        return None
    first = members.min()
    return range(first, first + count) if members.max() == first + count - 1 else None


SHARED_MIN: Final = 4_096
SHARED_MAX: Final = 1 << 20
"""Minimum and maximum length of the shared array that ``ascending`` slices (8 MB)."""

_shared: NDArray[np.int64] = np.arange(0)


def ascending(start: int, stop: int) -> NDArray[np.int64]:
    """Return ``arange(start, stop)``. The caller must not modify the result.

    Up to ``SHARED_MAX`` a long result is a view of one shared array. This saves an allocation per label scan or batch,
    and lets ``is_run`` recognise the result without scanning it.

    >>> ascending(2, 5)
    array([2, 3, 4])
    """
    global _shared
    if stop > SHARED_MAX:
        return np.arange(start, stop)
    shared = _shared
    if stop > len(shared):
        if stop - start < SHARED_MIN < stop:  # a few high slots do not justify milliseconds of filling
            return np.arange(start, stop)
        shared = np.arange(min(max(stop, 2 * len(shared), SHARED_MIN), SHARED_MAX))
        shared.flags.writeable = False
        _shared = shared
    return shared[start:stop]


def slots_of(members: BitMap) -> NDArray[np.int64]:
    """Return a bitmap's members as an ascending array. The caller must not modify the result.

    >>> slots_of(BitMap([3, 1]))
    array([1, 3])
    """
    run = run_of(members)
    if run is not None:  # common when a label's nodes are not interleaved with others
        return ascending(run.start, run.stop)
    return np.asarray(members.to_array(), np.int64)


def is_run(slots: NDArray[np.int64]) -> bool:
    """Return whether ``slots`` is a non-empty sequence of consecutive integers.

    >>> is_run(np.array([3, 4, 5])), is_run(np.array([3, 5, 4])), is_run(np.array([], np.int64))
    (True, False, False)
    """
    if not len(slots) or slots.item(-1) - slots.item(0) != len(slots) - 1:
        return False
    if len(slots) <= 2:
        return True
    return (slots.base is _shared and slots.strides == _shared.strides) or is_ascending(slots)


def counted(codes: NDArray[Any]) -> list[tuple[int, int]]:
    """Return each distinct code, ascending, with the number of times that it occurs. Codes must not be negative.

    >>> counted(np.array([5, 1, 5]))
    [(1, 1), (5, 2)]
    """
    counts = np.bincount(codes)
    found = counts.nonzero()[0]
    return list(zip(found.tolist(), counts.take(found).tolist(), strict=True))


def offsets_of(lengths: NDArray[np.int64]) -> NDArray[np.int64]:
    """Return where each of some consecutive pieces with these lengths starts, and where the last ends."""
    offsets = np.zeros(len(lengths) + 1, np.int64)
    lengths.cumsum(out=offsets[1:])
    return offsets


def item_positions(starts: NDArray[np.int64], offsets: NDArray[np.int64]) -> NDArray[np.int64]:
    """Return the positions of the items of lists that begin at ``starts``, and whose lengths ``offsets`` sums up.

    >>> item_positions(np.array([7, 0, 2]), np.array([0, 2, 2, 3]))
    array([7, 8, 2])
    """
    return ascending(0, offsets.item(-1)) + (starts - offsets[:-1]).repeat(offsets[1:] - offsets[:-1])
