"""Size the steps of a statement by their time, while other clients wait for it.

A *step* is a piece of work on some items, such as an operator's work on one batch. A waiting client feels the longest
interval between two cancellation checks. So a step in which that is too long is halved until it is short enough, and
every other step keeps its size: each has a fixed cost, which small steps would multiply.

Times are processor time, so that a machine that is busy with other programs changes no size.
"""

from __future__ import annotations

from collections.abc import Generator, Iterator
from contextlib import contextmanager
from typing import Final

from .cancellation import Cancellation

INTERVAL_NS_MAX: Final = 2_000_000
"""Processor time between two checks above which a step is cut."""

ITEMS_MIN: Final = 64
"""No step is cut below this size. Vectorised operators would fall back to working row by row."""

COST_RATIO_MAX: Final = 1.5
"""How many times as much an item may cost in a cut step as in a whole one. Above it, the step grows again."""


class StepSize:
    """The size that the steps at one place should have. Threads may share it, since any size gives the same result."""

    __slots__ = ("_items", "_whole_ns_per_item")

    def __init__(self) -> None:
        self._items: int | None = None
        """The most items in a step, once one has taken too long."""
        self._whole_ns_per_item = 0.0
        """The cost of an item in the latest step that was whole and took too long."""

    def ranges(self, count: int, items_max: int, token: Cancellation | None) -> Iterator[slice]:
        """Yield slices that cover ``count`` items. The caller's work on each is one step."""
        whole, start = min(count, items_max), 0
        while start < count:
            with self.step(whole, token, count - start) as items:
                yield slice(start, start + items)
            start += items

    @contextmanager
    def step(self, whole: int, token: Cancellation | None, left: int | None = None) -> Generator[int]:
        """Yield how many items the block should handle, at most ``whole`` and ``left``. Check ``token`` around it."""
        items = whole if left is None else min(whole, left)
        if token is not None:
            token.check()
        if token is None or (timer := token.step_timer) is None:
            yield items
            return
        if self._items is not None and items > self._items:
            parts = -(-items // self._items)  # equal ones, since a small last part would cost a step of its own
            items = -(-items // parts)
        # Steps nest when an operator passes its output on. An interval counts for the innermost one.
        outer_longest_ns, began_ns = timer.longest_ns, timer.used_ns
        timer.longest_ns = 0
        yield items
        token.check()
        self._adapt(items, items == whole, timer.longest_ns, timer.used_ns - began_ns)
        timer.longest_ns = outer_longest_ns

    def _adapt(self, items: int, is_whole: bool, longest_ns: int, total_ns: int) -> None:
        is_too_long = longest_ns > INTERVAL_NS_MAX
        if is_whole or self._items is None:
            if is_too_long:
                self._whole_ns_per_item = total_ns / items
                self._items = _half(items)
        elif total_ns > COST_RATIO_MAX * items * self._whole_ns_per_item:
            # Its time hardly depends on its size, so cutting it slows the statement and helps no other.
            self._items = max(self._items, 2 * items)
        elif is_too_long:
            self._items = _half(items)
        elif 3 * longest_ns < INTERVAL_NS_MAX:  # a third, so that a doubled step is not cut again at once
            self._items = max(self._items, 2 * items)


def _half(items: int) -> int:
    return max(ITEMS_MIN, -(-items // 2))
