"""Iterating over and sorting many Python values in steps, with a cancellation check between steps."""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Callable, Iterable, Iterator
from itertools import chain
from typing import Any, Final, TypeVar

from .cancellation import check_cancelled
from .footprint import value_bytes

T = TypeVar("T")

STEP_VALUES: Final = 8_192
"""Maximum values in a step, which then takes a few milliseconds."""

STEP_BYTES: Final = 512 << 10
"""Estimated bytes in a step. Hashing or comparing a value takes time in proportion to its size."""

_FEW: Final = 16
"""The number of values that always fit in one step."""


def step_size(values: list[Any]) -> int:
    """Return how many of ``values`` fit in a step, judging by three of them."""
    if len(values) <= _FEW:
        return _FEW
    largest = max(map(value_bytes, (values[0], values[len(values) // 2], values[-1])))
    return max(1, min(STEP_VALUES, STEP_BYTES // largest))


def steps(values: list[T], size: int = 0) -> Iterator[list[T]]:
    """Yield consecutive slices of ``size`` values, by default one step each."""
    size = size or step_size(values)
    for start in range(0, len(values), size):
        check_cancelled()
        yield values[start : start + size]


def paced(values: list[T]) -> Iterable[T]:
    """Iterate over ``values`` in steps. Other threads can run between steps even if a built-in consumes them."""
    return values if len(values) <= _FEW else chain.from_iterable(steps(values))


def paced_sorted(values: list[T], key: Callable[[T], Any], size: int) -> list[T]:
    """Return ``sorted(values, key=key)`` by a merge sort whose steps handle about ``size`` values.

    >>> paced_sorted([3, -1, 2, 1, 0], abs, 2)
    [0, -1, 1, 2, 3]
    """
    if len(values) <= size:
        check_cancelled()
        return sorted(values, key=key)
    middle = len(values) // 2
    left, right = paced_sorted(values[:middle], key, size), paced_sorted(values[middle:], key, size)
    out: list[T] = []
    i = j = 0
    while i < len(left) and j < len(right):
        check_cancelled()
        a, b = left[i : i + size], right[j : j + size]
        # Only values up to the smaller of the two last keys are sure to precede all that remain.
        if key(b[-1]) < key(a[-1]):
            del a[bisect_right(a, key(b[-1]), key=key) :]
        else:
            del b[bisect_left(b, key(a[-1]), key=key) :]
        out += sorted(a + b, key=key)
        i, j = i + len(a), j + len(b)
    out += left[i:] or right[j:]
    return out
