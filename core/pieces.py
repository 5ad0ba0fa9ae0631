"""Work through long lists and strings in pieces, checking for cancellation between them.

One C call over a whole value would hold the interpreter lock for as long as the value is large.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Sequence
from itertools import chain, islice
from operator import length_hint
from typing import Any, Final, TypeVar

from .cancellation import check_cancelled

T = TypeVar("T")

ITEMS: Final = 8_192
"""List elements processed between checks."""

CHARACTERS: Final = 1 << 17
"""Characters processed between checks."""

_spent = 0


def spend(items: int) -> None:
    """Count work, and check for cancellation once per ``ITEMS``. Threads share the count, which only moves checks."""
    global _spent
    _spent += items
    if _spent >= ITEMS:
        _spent = 0
        check_cancelled()


def paced(items: Collection[T]) -> Iterable[T]:
    """Iterate with checks. Short collections count too, so that a walk over nested values is also checked."""
    if len(items) <= ITEMS:
        spend(len(items) + 4)
        return items
    rest = iter(items)
    return chain.from_iterable(islice(rest, ITEMS) for _ in slices(range(len(items))))


def slices(items: Sequence[T], size: int = 0) -> Iterator[Sequence[T]]:
    """Yield slices of ``size`` items (by default ``ITEMS``), with a check before each."""
    size = size or ITEMS
    for start in range(0, len(items), size):
        check_cancelled()
        yield items[start : start + size]


def text_pieces(text: str, start: int = 0, stop: int | None = None) -> Iterator[str]:
    """Yield ``text[start:stop]`` in pieces."""
    stop = len(text) if stop is None else min(stop, len(text))
    for first in range(start, stop, CHARACTERS):
        piece = text[first : min(first + CHARACTERS, stop)]
        spend(len(piece) >> 4)
        yield piece


def rows_per_check(columns: Iterable[Sequence[Any]], rows_max: int) -> int:
    """Return how many rows to process between checks, judging by the longest value in a sample."""
    longest = max(max(map(length_hint, values[:: len(values) >> 6 | 1]), default=0) for values in columns)
    return max(1, min(rows_max, CHARACTERS // (longest + 1)))
