"""Correction factors for estimates, learned from executed plans (LEO: Stillger, Lohman, Markl and Kandil 2001).

A factor is the ratio of actual to estimated rows for a *part*: a predicate, an expand or a list. Factors belong to
one statement with one set of values, since what is true of a hub is false of a leaf.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Final

from memoradb.storage.view import Direction

from ..plan.expr import Expr, Variable, map_children
from ..plan.printer import show, show_variable

FACTOR_MAX: Final = 1e6
"""The largest correction factor; its reciprocal is the smallest."""


def corrected(factor: float, error: float) -> float:
    """Return the new factor of a part whose estimate, with ``factor`` included, was off by ``error``."""
    return min(FACTOR_MAX, max(1 / FACTOR_MAX, factor * error))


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


def part_of_list(variable: str) -> str:
    """Return the part name of the length of the list that is unwound as ``variable``."""
    return f"UNWIND AS {show_variable(variable)}"


def part_of_degree(variable: str, types: Sequence[str], direction: Direction) -> str:
    """Return the name under which the degree that was seen for a variable is stored. It is no ratio, but the degree."""
    return f"degree of {show_variable(variable)} in {part_of_relationships((), types, (), direction, False)}"


def part_of_relationships(
    source_labels: Sequence[str], types: Sequence[str], target_labels: Sequence[str], direction: Direction, into: bool
) -> str:
    """Return the part name of an expand. ``into`` means that the target is already bound."""
    left, right = {Direction.OUT: ("-", "->"), Direction.IN: ("<-", "-"), Direction.BOTH: ("-", "-")}[direction]
    far = f"({_labels(target_labels)})"
    return f"({_labels(source_labels)}){left}[:{'|'.join(types)}]{right}{f'into {far}' if into else far}"
