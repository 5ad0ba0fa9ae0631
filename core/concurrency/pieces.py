"""Work through long lists and strings in pieces, checking for cancellation between them.

One C call over a whole value would hold the interpreter lock for as long as the value is large.

Iterate with ``paced`` if an item is cheap, ``checked`` if it takes microseconds, and ``footprint.weighed`` if its
size sets its cost.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from itertools import chain, islice, zip_longest
from operator import length_hint
from typing import Any, Final, cast

from .cancellation import CURRENT, check_cancelled
from .steps import StepSize

ITEMS: Final = 8_192
"""List elements processed between checks."""

CHARACTERS: Final = 1 << 17
"""Characters processed between checks."""

HUGE: Final = 1 << 22
"""Characters or bytes from which one call takes too long."""

CHECKED_ITEMS: Final = 256
"""Items between the checks of ``checked``."""

_spent = 0


def spend(items: int) -> None:
    """Count work, and check for cancellation once per ``ITEMS``. Threads share the count, which only moves checks."""
    global _spent
    _spent += items
    if _spent >= ITEMS:
        _spent = 0
        check_cancelled()


def paced[T](items: Collection[T]) -> Iterable[T]:
    """Iterate with checks. Short collections count too, so that a walk over nested values is also checked."""
    if len(items) <= ITEMS:
        spend(len(items) + 4)
        return items
    return in_runs(items, ITEMS)


def checked[T](items: Collection[T]) -> Iterable[T]:
    """Iterate with frequent checks. A short collection is returned as it is."""
    return items if len(items) <= CHECKED_ITEMS else in_runs(items, CHECKED_ITEMS)


def in_runs[T](items: Collection[T], size: int) -> Iterable[T]:
    """Iterate with a check at least before every ``size`` items."""
    rest = iter(items)  # not copies: the caller may replace items ahead of the iteration
    return chain.from_iterable(islice(rest, len(run)) for run in timed_slices(range(len(items)), size))


def timed_slices[S: Sequence[Any]](items: S, size: int) -> Iterator[S]:
    """Like ``slices``, but yield smaller ones if the work on them keeps other clients waiting."""
    token = CURRENT.get()
    return (cast("S", items[part]) for part in StepSize().ranges(len(items), size, token))


def slices[S: Sequence[Any]](items: S, size: int = 0) -> Iterator[S]:
    """Yield slices of ``size`` items (by default ``ITEMS``), with a check before each."""
    size = size or ITEMS
    for start in range(0, len(items), size):
        check_cancelled()
        yield cast("S", items[start : start + size])


def text_pieces(text: str, start: int = 0, stop: int | None = None) -> Iterator[str]:
    """Yield ``text[start:stop]`` in pieces."""
    stop = len(text) if stop is None else min(stop, len(text))
    for first in range(start, stop, CHARACTERS):
        piece = text[first : min(first + CHARACTERS, stop)]
        spend(len(piece) >> 4)
        yield piece


def utf8(text: str) -> bytes:
    """Encode like ``text.encode("utf-8", "surrogatepass")``. Joining bytes releases the interpreter lock."""
    starts = range(0, len(text), CHARACTERS)
    return b"".join([text[start : start + CHARACTERS].encode("utf-8", "surrogatepass") for start in starts])


def rows_per_check(columns: Iterable[Sequence[Any]], rows_max: int) -> int:
    """Return how many rows to process between checks, judging by the longest value in a sample."""
    longest = max(max(map(length_hint, values[:: len(values) >> 6 | 1]), default=0) for values in columns)
    return max(1, min(rows_max, CHARACTERS // (longest + 1)))


def paced_sorted[T](values: list[T], key: Callable[[T], Any], size: int) -> list[T]:
    """Return ``sorted(values, key=key)`` by a merge sort whose steps handle about ``size`` values.

    >>> paced_sorted([3, -1, 2, 1, 0], abs, 2)
    [0, -1, 1, 2, 3]
    """
    runs = [sorted(run, key=key) for run in timed_slices(values, size)]
    step_size = StepSize()
    while len(runs) > 1:
        pairs = zip_longest(runs[::2], runs[1::2], fillvalue=list[T]())
        runs = [_merged(left, right, key, size, step_size) for left, right in pairs]
    return runs[0] if runs else []


def _merged[T](left: list[T], right: list[T], key: Callable[[T], Any], size: int, step_size: StepSize) -> list[T]:
    out: list[T] = []
    i = j = 0
    while i < len(left) and j < len(right):
        with step_size.step(size, CURRENT.get()) as items:
            a, b = left[i : i + items], right[j : j + items]
            # Only values up to the smaller of the two last keys are sure to precede all that remain.
            if key(b[-1]) < key(a[-1]):
                del a[bisect_right(a, key(b[-1]), key=key) :]
            else:
                del b[bisect_left(b, key(a[-1]), key=key) :]
            out += sorted(a + b, key=key)
        i, j = i + len(a), j + len(b)
    out += left[i:] or right[j:]
    return out
