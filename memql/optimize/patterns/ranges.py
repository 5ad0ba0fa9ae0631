"""Find the inequalities between two partial plans, and price a range join on them."""

from __future__ import annotations

from itertools import chain
from typing import TYPE_CHECKING, Final

from msgspec import Struct

from ...plan.expr import Expr
from ...rewrite.substitution import is_cheap
from ..on_demand import join_bounds, value_join
from .access_path import AccessPath
from .bitsets import PatternIndex
from .estimates import Estimates
from .partial_plan import State
from .steps import BindNode, Join

if TYPE_CHECKING:
    from ...exec.ranges.bounds import Bound

PAIRS_MIN: Final = 50_000
"""The fewest pairs for which a join on inequalities or on OR is planned. A filter tests that many in a millisecond."""

INPUT_ROWS_GUESS: Final = 1_000.0
"""A join with the input of a pattern is priced for at least this many rows.

A subquery does not know how often it runs, and one plan serves lists of any length. The guess is safe, since the join
builds its table only once it has had enough rows.
"""

BOUNDS_MAX: Final = 4
"""The most inequalities that one join applies, as for a point in a box. A filter tests any others."""


class PricedJoin(Struct, frozen=True):
    """A step with its output rows and its cost, and the bitset of the predicates that it joins on."""

    step: Join
    rows: float
    work: float
    predicates: int


class _Condition(Struct, frozen=True):
    """A predicate that may give bounds."""

    predicate: Expr
    failing: tuple[Expr, ...]
    """The operands of earlier predicates that only a pair of rows can make fail."""
    paired: int
    """The bitset of their variables."""


class Ranges:
    """The inequalities of one pattern that may join two of its parts."""

    def __init__(self, pattern: PatternIndex, estimates: Estimates, needs_all_rows: bool) -> None:
        self._pattern = pattern
        self._estimates = estimates
        self._needs_all_rows = needs_all_rows
        self._conditions: dict[int, _Condition] = {}

    def add(self, number: int, condition: Expr, failing: tuple[Expr, ...], paired: int) -> None:
        """Record a predicate that may give bounds, with the fields of ``_Condition``."""
        if self._pattern.catalog.enabled("range_join"):
            self._conditions[number] = _Condition(condition, failing, paired)

    def join(self, left: State, part: State, equal: dict[int, tuple[Expr, Expr]]) -> PricedJoin | None:
        """Price a join that builds on ``part``; return None if it cannot pay, or is no better than ``equal`` alone."""
        numbered = self._bounds(left, part)
        if not numbered:
            return None
        numbers = list(dict.fromkeys(number for number, _ in numbered))
        bounds = tuple(bound for _, bound in numbered)
        pattern = self._pattern
        costs = pattern.catalog.costs
        predicates = sum(1 << number for number in chain(equal, numbers))
        seek = self._seek(left, part)
        # Such a join would scan for a single row, where an index has its matches at once.
        ignores_index = seek is None and self._is_indexed(predicates)
        if ignores_index and not self._needs_all_rows:
            return None
        probes = max(left.rows, 1.0)
        if not ignores_index and any(pattern.reads[number] & pattern.input for number in numbers):
            probes = max(probes, INPUT_ROWS_GUESS)

        candidates = part.rows
        for number in equal:
            candidates *= self._estimates.share_kept(number, left)
        if probes * candidates < PAIRS_MIN:
            return None
        matches = candidates
        for number in numbers:
            matches *= self._estimates.share_kept(number, left)

        sort_ns = part.rows * len(bounds) * costs.range_build_ns
        search_ns = len(bounds) * costs.range_probe_ns
        rejected_ns = (candidates - matches) * (costs.hash_row_ns + costs.filter_row_ns)
        if equal and sort_ns + probes * search_ns >= probes * rejected_ns:
            return None

        sides = [*equal.values(), *((bound.limit, bound.value) for bound in bounds)]
        hash_ns = len(equal) * costs.value_hash_ns
        read_ns = part.cost + part.rows * costs.call_ns * sum(not is_cheap(its) for _, its in sides)
        scan_ns = read_ns + (value_join.START_ROWS + part.rows) * costs.filter_row_ns
        build_ns = read_ns + sort_ns + part.rows * hash_ns
        probe_ns = search_ns + hash_ns + costs.call_ns * sum(not is_cheap(mine) for mine, _ in sides)
        row_ns = build_ns / probes + probe_ns + matches * costs.hash_row_ns
        step = Join(
            right=(),
            keys=(),
            values=tuple(equal.values()),
            scans_max=max(1.0, build_ns / scan_ns),
            bounds=bounds,
            seek=seek,
        )
        return PricedJoin(step, left.rows * matches, max(left.rows, 1.0) * row_ns, predicates)

    def _bounds(self, left: State, part: State) -> list[tuple[int, Bound]]:
        """Return the bounds between both plans with their predicate numbers, in the order that the table wants."""
        pattern = self._pattern
        applied = left.done | part.done | left.keyed | part.keyed
        own = part.bound & ~pattern.input
        may_derive = pattern.catalog.enabled("derived_bounds")
        found: list[tuple[int, Bound]] = []
        for number, condition in self._conditions.items():
            if applied >> number & 1 or pattern.reads[number] & ~(own | left.bound):
                continue
            right = frozenset(name for name in pattern.names[number] if pattern.mask_of((name,)) & own)
            shared = pattern.reads[number] & condition.paired
            failing = condition.failing if shared & own and shared & ~own else ()
            for bound in join_bounds.bounds_of(condition.predicate, right, may_derive, failing):
                found.append((number, bound))
        bounds = [bound for _, bound in found]
        if not are_worth_a_join(bounds):
            return []
        found.sort(key=lambda item: not _is_end_of_range(item[1], bounds))
        return found[:BOUNDS_MAX]

    def _seek(self, left: State, part: State) -> AccessPath | None:
        """Return the cheapest lookup by values of ``left`` for the node whose label scan starts ``part``."""
        first = part.chain()[0].last
        if first is None or not isinstance(first.step, BindNode) or first.step.path.search is not None:
            return None
        paths = self._pattern.paths[first.step.path.variable]
        usable = [path for path in paths if path.needs and not self._pattern.mask_of(path.needs) & ~left.bound]
        return min(usable, key=lambda path: path.cost, default=None)

    def _is_indexed(self, predicates: int) -> bool:
        return any(answers & predicates for answers in self._pattern.path_answers.values())


def are_worth_a_join(bounds: list[Bound]) -> bool:
    """Return whether a bound is plain, or two close a range.

    Only a plain bound lets a join count its matches or find the nearest. Listing half of all pairs takes it longer than
    a filter.
    """
    return any(bound.is_plain or _is_end_of_range(bound, bounds) for bound in bounds)


def _is_end_of_range(bound: Bound, bounds: list[Bound]) -> bool:
    """Return whether another bound closes a range with this one. Sorting by either then leaves short runs."""
    opposite = [other for other in bounds if other.operator[0] != bound.operator[0]]
    return any(other.value == bound.value or other.limit == bound.limit for other in opposite)
