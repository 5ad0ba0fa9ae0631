"""An immutable sorted list in blocks. A change copies only the blocks that it touches, so readers need no lock."""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Callable, Container, Iterator, Sequence
from typing import Any, Final

from msgspec import Struct

from memoradb.core.concurrency.pieces import checked

from .interval import Interval

BLOCK_KEYS: Final = 512
"""The keys in a new block; it splits at twice as many. Copying is cheapest near the square root of all keys."""


class SortedKeys(Struct, frozen=True):
    """Distinct keys in the order of ``order_of``. No block is empty."""

    order_of: Callable[[Any], Any]
    blocks: list[list[Any]]
    limits: list[Any]
    """For each block, an order key that none of its keys exceeds, and all keys of later blocks do."""

    @staticmethod
    def of(keys: list[Any], order_of: Callable[[Any], Any]) -> SortedKeys:
        """Divide sorted keys into blocks."""
        blocks = [keys[start : start + BLOCK_KEYS] for start in range(0, len(keys), BLOCK_KEYS)]
        return SortedKeys(order_of, blocks, [order_of(block[-1]) for block in blocks])

    def with_keys(self, keys: Sequence[Any]) -> SortedKeys:
        """Return a copy that also has ``keys``. There must be a block already."""
        blocks, limits = self.blocks.copy(), self.limits.copy()
        for key in checked(keys):
            order = self.order_of(key)
            number = min(bisect_left(limits, order), len(blocks) - 1)
            block = blocks[number] = blocks[number].copy()
            if order > limits[number]:
                limits[number] = order
                block.append(key)
            else:
                place = bisect_left(block, order, key=self.order_of)
                if place == len(block) or block[place] != key:
                    block.insert(place, key)
            if len(block) >= 2 * BLOCK_KEYS:
                blocks[number : number + 1] = block[:BLOCK_KEYS], block[BLOCK_KEYS:]
                limits.insert(number, self.order_of(block[BLOCK_KEYS - 1]))
        return SortedKeys(self.order_of, blocks, limits)

    def pruned(self, interval: Interval, live: Container[Any]) -> SortedKeys:
        """Return a copy without the keys in ``interval`` that are not ``live``."""
        blocks, limits = self.blocks.copy(), self.limits.copy()
        for number, start, stop in self._parts(interval, descending=True):
            block = blocks[number] = blocks[number].copy()
            block[start:stop] = filter(live.__contains__, block[start:stop])
            if not block:
                del blocks[number], limits[number]
        return SortedKeys(self.order_of, blocks, limits)

    def within(self, interval: Interval, descending: bool = False) -> Iterator[list[Any]]:
        """Yield the keys in ``interval`` in order, a block at a time."""
        for number, start, stop in self._parts(interval, descending):
            keys = self.blocks[number][start:stop]
            yield keys[::-1] if descending else keys

    def _parts(self, interval: Interval, descending: bool) -> Iterator[tuple[int, int, int]]:
        """Yield the number of each block that overlaps ``interval``, with the start and stop of the overlap."""
        first, last = interval.low.place(self.limits), interval.high.place(self.limits)
        numbers = range(first, min(last + 1, len(self.blocks)))
        for number in reversed(numbers) if descending else numbers:
            block = self.blocks[number]
            start = interval.low.place(block, self.order_of) if number == first else 0
            stop = interval.high.place(block, self.order_of) if number == last else len(block)
            yield number, start, stop
