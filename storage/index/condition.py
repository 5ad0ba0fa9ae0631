"""The predicates that range, text and point indexes evaluate.

An index returns candidates for a condition, and the caller rechecks them with ``holds``. The same object represents the
predicate in a plan and the index read in a transaction's read set.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import TypeAlias

from msgspec import Struct

from memoradb.core.scalars.spatial import Point, distance, within_box
from memoradb.core.semantics import compare, contains, ends_with, equals, starts_with
from memoradb.core.values import Value

from ..view import RangeBound
from .interval import Interval


def between(value: Value, low: RangeBound | None, high: RangeBound | None) -> bool:
    """Return whether ``value`` is comparable with the given bounds and lies between them."""
    for bound, sign in ((low, 1), (high, -1)):
        if bound is not None:
            order = compare(value, bound.value)
            if order is None or order * sign < 0 or (order == 0 and not bound.inclusive):
                return False
    return True


def tightest(bounds: Sequence[RangeBound], sign: int) -> list[RangeBound]:
    """Reduce lower (``sign`` 1) or upper (-1) bounds to the strictest, followed by any that are not comparable."""
    kept = list(bounds[:1])
    for bound in bounds[1:]:
        order = compare(bound.value, kept[0].value)
        if order is None:
            kept.append(bound)
        elif order * sign > 0 or (order == 0 and not bound.inclusive):
            kept[0] = bound
    return kept


class Keys(Struct, frozen=True):
    """A range index condition: the leading keys equal ``equal``, and the next may have bounds or a ``prefix``."""

    equal: tuple[Value, ...]
    low: RangeBound | None = None
    high: RangeBound | None = None
    prefix: str | None = None

    @property
    def has_next(self) -> bool:
        """Whether the condition restricts the key that follows the equality keys."""
        return self.low is not None or self.high is not None or self.prefix is not None

    def holds(self, values: Sequence[Value]) -> bool:
        """Return whether an element's values, in key order, satisfy the condition."""
        if not all(equals(value, wanted) is True for value, wanted in zip(values, self.equal, strict=False)):
            return False
        return not self.has_next or self.next_holds(values[len(self.equal)])

    def next_holds(self, value: Value) -> bool:
        """Return whether ``value`` satisfies the bounds or the prefix."""
        if self.prefix is not None:
            return starts_with(value, self.prefix) is True
        return value is not None and between(value, self.low, self.high)


class TextMatch(Struct, frozen=True):
    """A text index condition; ``operator`` is ``STARTS WITH``, ``ENDS WITH`` or ``CONTAINS``."""

    operator: str
    text: str

    def holds(self, values: Sequence[Value]) -> bool:
        """Return whether the indexed value is a matching string."""
        return _TESTS[self.operator](values[0], self.text) is True


_TESTS = {"STARTS WITH": starts_with, "ENDS WITH": ends_with, "CONTAINS": contains}


class Near(Struct, frozen=True):
    """A point index condition: within ``radius`` of ``center``, in metres for WGS 84, else in coordinate units."""

    center: Point
    radius: float
    inclusive: bool

    def holds(self, values: Sequence[Value]) -> bool:
        """Return whether the indexed value is a point within the radius."""
        if not isinstance(values[0], Point):
            return False
        far = distance(values[0], self.center)
        return far is not None and (far <= self.radius if self.inclusive else far < self.radius)


class InBox(Struct, frozen=True):
    """A point index condition: inside the box between two corners."""

    low: Point
    high: Point

    def holds(self, values: Sequence[Value]) -> bool:
        """Return whether the indexed value is a point inside the box."""
        return isinstance(values[0], Point) and within_box(values[0], self.low, self.high) is True


Condition: TypeAlias = Keys | Interval | TextMatch | Near | InBox
