"""Intervals of the total order that ORDER BY uses. Unlike a range of ``<``, one may hold values of several types."""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Callable, Sequence
from typing import Any, Final

from msgspec import Struct

from memoradb.core.semantics import order_key
from memoradb.core.values import Value

from ..view import RangeBound


class Cut(Struct, frozen=True):
    """A place in the order: just before or just after the order key ``key``."""

    key: tuple[Any, ...]
    is_after: bool = False
    value: Value = None
    """The value that has this key; None if the cut lies between two types."""

    @staticmethod
    def at(value: Value, is_after: bool) -> Cut:
        """Return the place just before or after a value."""
        return Cut(order_key(value), is_after, value)

    def place(self, items: Sequence[Any], order_of: Callable[[Any], Any] | None = None) -> int:
        """Count the sorted ``items`` before the cut. Without ``order_of``, they are order keys."""
        return (bisect_right if self.is_after else bisect_left)(items, self.key, key=order_of)

    def __lt__(self, other: Cut) -> bool:
        return (self.key, self.is_after) < (other.key, other.is_after)


class Interval(Struct, frozen=True):
    """The values between two cuts. As a condition of a range index on one key, it must lie within ``NOT_NULL``."""

    low: Cut
    high: Cut

    @staticmethod
    def between(low: RangeBound | None, high: RangeBound | None) -> Interval:
        """Enclose the values that are comparable with the bounds and between them; exact for numbers and strings."""
        bound = low or high
        if bound is None:
            return _COMPARABLE
        rank = order_key(bound.value)[0]
        start = Cut((rank,)) if low is None else Cut.at(low.value, not low.inclusive)
        stop = Cut((rank + 1,)) if high is None else Cut.at(high.value, high.inclusive)
        if start.key >= _COMPARABLE.high.key or (high is not None and stop.key[0] != rank):
            return NOTHING
        return Interval(start, stop)

    @staticmethod
    def starting_with(prefix: str) -> Interval:
        """Return the strings that start with ``prefix``."""
        stem = prefix.rstrip("\U0010ffff")
        following = RangeBound(stem[:-1] + chr(ord(stem[-1]) + 1), False) if stem else None
        return Interval.between(RangeBound(prefix, True), following)

    def __bool__(self) -> bool:
        return self.low < self.high

    def __and__(self, other: Interval) -> Interval:
        return Interval(max(self.low, other.low), min(self.high, other.high))

    def __or__(self, other: Interval) -> Interval:
        """Return the smallest interval that contains both."""
        if not self or not other:
            return self or other
        return Interval(min(self.low, other.low), max(self.high, other.high))

    def split(self, value: Value, descending: bool) -> tuple[Interval, Interval]:
        """Return the parts that a scan reads before and after ``value``, which must lie in the interval."""
        lower, upper = Interval(self.low, Cut.at(value, False)), Interval(Cut.at(value, True), self.high)
        return (upper, lower) if descending else (lower, upper)

    def holds(self, values: Sequence[Value]) -> bool:
        """Return whether the indexed value lies in the interval."""
        before = Cut.at(values[0], False)
        return not before < self.low and before < self.high


def earliest(values: Sequence[Value], descending: bool) -> Value:
    """Return the value that a scan meets first, ignoring nulls; None if there is none."""
    known = [value for value in values if value is not None]
    return (max if descending else min)(known, key=order_key, default=None)


_START: Final = Cut((0,))
_COMPARABLE: Final = Interval(_START, Cut.at(float("nan"), False))
NOTHING: Final = Interval(_START, _START)
NOT_NULL: Final = Interval(_START, Cut.at(None, False))
EVERYTHING: Final = Interval(_START, Cut.at(None, True))
