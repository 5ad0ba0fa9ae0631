"""Correction factors for estimates, learned from executed plans (LEO: Stillger, Lohman, Markl and Kandil 2001).

A factor is the ratio of actual to estimated rows for a *part*: a predicate or an expand. Part names contain labels
instead of variables, as in ``(:Person).age > $p``, so other statements can reuse them. A new observation multiplies the
stored factor, because the estimate already included that factor.
"""

from __future__ import annotations

import threading
from collections import OrderedDict
from collections.abc import Mapping, Sequence
from typing import Final

from memoradb.storage.view import Direction

from ..plan.expr import Expr, Variable, map_children
from ..plan.printer import show

PARTS_MAX: Final = 4_096
"""The maximum number of stored factors; the least recently updated one is evicted first."""

FACTOR_MAX: Final = 1e6
"""The largest correction factor; its reciprocal is the smallest."""


class Corrections:
    """A thread-safe map from part name to factor, cleared when the statistics generation changes."""

    def __init__(self) -> None:
        self._factors: OrderedDict[str, float] = OrderedDict()
        self._generation = 0
        self._lock = threading.Lock()

    def __len__(self) -> int:
        return len(self._factors)

    def for_plan(self, generation: int) -> Applied:
        """Return a copy of the factors that are valid for statistics of ``generation``."""
        with self._lock:
            if generation != self._generation:
                self._factors.clear()
                self._generation = generation
            return Applied(dict(self._factors))

    def learn(self, part: str, factor: float) -> None:
        """Record that the already corrected estimate of ``part`` was off by ``factor``."""
        with self._lock:
            factor *= self._factors.pop(part, 1.0)
            self._factors[part] = min(FACTOR_MAX, max(1 / FACTOR_MAX, factor))
            while len(self._factors) > PARTS_MAX:
                self._factors.popitem(last=False)


class Applied:
    """The correction factors available to one plan; ``used`` records those that it applied."""

    def __init__(self, factors: Mapping[str, float] | None = None) -> None:
        self._factors = factors or {}
        self.used: dict[str, float] = {}

    def __bool__(self) -> bool:
        return bool(self._factors)

    def factor(self, part: str) -> float:
        """Return the multiplier for estimates of ``part``, and record its use."""
        found = self._factors.get(part, 1.0)
        if found != 1.0:
            self.used[part] = found
        return found


def _labels(labels: Sequence[str]) -> str:
    return "".join(f":{label}" for label in labels)


def part_of_predicate(predicate: Expr, labels: Mapping[str, Sequence[str]]) -> str:
    """Return the part name of a predicate: its text, with variables replaced by their labels or types."""

    def named(expr: Expr) -> Expr:
        if isinstance(expr, Variable):
            return Variable(f"({_labels(labels.get(expr.name, ()))})")
        return map_children(expr, named)

    return show(named(predicate))


def part_of_relationships(
    source_labels: Sequence[str], types: Sequence[str], target_labels: Sequence[str], direction: Direction, into: bool
) -> str:
    """Return the part name of an expand. ``into`` means that the target is already bound."""
    left, right = {Direction.OUT: ("-", "->"), Direction.IN: ("<-", "-"), Direction.BOTH: ("-", "-")}[direction]
    far = f"({_labels(target_labels)})"
    return f"({_labels(source_labels)}){left}[:{'|'.join(types)}]{right}{f'into {far}' if into else far}"
