"""The interface through which generators make random decisions.

A generator only ever requests bounded integers from a ``Draw``. The same generator therefore works with a fast seeded
source, with recorded decisions during shrinking, and with Hypothesis. In every range, smaller integers must give
simpler cases.
"""

from __future__ import annotations

import random
from collections.abc import Sequence
from typing import TypeVar

T = TypeVar("T")


class Draw:
    """A source of random decisions. Subclasses implement ``integer``."""

    def integer(self, low: int, high: int) -> int:
        """Draw an integer between ``low`` and ``high``, inclusive."""
        raise NotImplementedError

    def chance(self, percent: int) -> bool:
        """Return True with a probability of ``percent`` %. Shrinks towards False."""
        return self.integer(0, 99) >= 100 - percent

    def choice(self, options: Sequence[T]) -> T:
        """Pick one of ``options``. Shrinks towards the first."""
        return options[self.integer(0, len(options) - 1)]

    def weighted(self, options: Sequence[tuple[int, T]]) -> T:
        """Pick from (weight, option) pairs in proportion to the weights. Shrinks towards the first."""
        at = self.integer(0, sum(weight for weight, _ in options) - 1)
        for weight, option in options:
            if at < weight:
                return option
            at -= weight
        raise AssertionError("weights are positive")

    def some(self, options: Sequence[T], most: int) -> list[T]:
        """Pick up to ``most`` distinct options, preserving their order."""
        left = list(range(len(options)))
        taken = [left.pop(self.integer(0, len(left) - 1)) for _ in range(self.integer(0, min(most, len(options))))]
        return [options[i] for i in sorted(taken)]


class RandomDraw(Draw):
    """Draws from a seeded generator and records the decisions for shrinking."""

    def __init__(self, seed: str) -> None:
        self._random = random.Random(seed)
        self.decisions: list[int] = []

    def integer(self, low: int, high: int) -> int:
        # random() is several times faster than randint(), and a query takes about a hundred draws.
        value = low + int(self._random.random() * (high - low + 1))
        self.decisions.append(value - low)
        return value


class ReplayDraw(Draw):
    """Replays recorded decisions, clamped to the requested range. Once they run out, it returns the lower bound."""

    def __init__(self, decisions: Sequence[int]) -> None:
        self._decisions = decisions
        self.used = 0

    def integer(self, low: int, high: int) -> int:
        if self.used >= len(self._decisions):
            return low
        value = self._decisions[self.used]
        self.used += 1
        return min(low + value, high)
