"""Choose the cheapest plan for a MATCH among the whole pattern and each of its foldings."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final

from msgspec.structs import replace

from ..exec.runtime.operator import Alternative
from ..plan.expr import free_variables, subqueries_in
from ..plan.failure import cannot_fail
from ..plan.pattern import PatternGraph
from ..plan.printer import show_variable
from .catalog import PlanningCatalog
from .folding import foldings, with_counts
from .patterns.planner import ALTERNATIVES_KEPT, order_pattern
from .patterns.steps import Costed, Count, Join, Test

FOLDED_MAX: Final = 40
"""Patterns with more relationships are not folded, because each folding needs its own join ordering."""


def ordered(
    graph: PatternGraph,
    catalog: PlanningCatalog,
    rows: float,
    available: frozenset[str],
    required: frozenset[str],
    fold: bool,
    joins: bool,
) -> tuple[PatternGraph, Sequence[Costed]]:
    """Return the unfolded part of ``graph`` and the steps of the cheapest plan."""
    best = (graph, order_pattern(graph, catalog, rows, available, joins))
    chosen: PlanningCatalog | None = None
    considered = [(best[1], "nothing folded: every match is made")]
    fold &= catalog.enabled("fold_patterns") and len(graph.relationships) <= FOLDED_MAX
    for folding in foldings(graph, required, catalog) if fold else ():
        steps = _failing_after_joins(order_pattern(folding.graph, catalog, rows, available, joins))
        steps = _failing_last(with_counts(steps, folding, catalog, rows))
        considered.append((steps, f"folded from {', '.join(show_variable(tree.variable) for tree in folding.trees)}"))
        if cost_of(steps) <= cost_of(best[1]):
            best, chosen = (folding.graph, steps), folding.catalog
    if chosen is not None:
        catalog.adopt(chosen)
        catalog.use("fold_patterns")
    return best[0], _over_others(best[1], considered)


def _over_others(steps: Sequence[Costed], considered: Sequence[tuple[Sequence[Costed], str]]) -> Sequence[Costed]:
    """Attach the rejected plans to the last of ``steps``, for EXPLAIN."""
    others = [Alternative(text, x[-1].rows, x[-1].cost) for x, text in considered if x is not steps and x]
    if not steps or not others:
        return steps
    others.sort(key=lambda other: other.cost)
    last = steps[-1]
    together = sorted((*last.alternatives, *others[:ALTERNATIVES_KEPT]), key=lambda other: other.cost)
    return [*steps[:-1], replace(last, alternatives=tuple(together))]


def _failing_after_joins(steps: Sequence[Costed]) -> Sequence[Costed]:
    """Repeat the predicates that may fail in a build side after its join, and make them lenient there.

    If a build side has all that folding has left of the pattern, the planner takes its rows for complete matches.
    """
    found: list[Costed] = []
    for item in steps:
        if not isinstance(join := item.step, Join):
            found.append(item)
            continue
        right: list[Costed] = []
        repeated: list[Costed] = []
        for inner in _failing_after_joins(join.right):
            if isinstance(test := inner.step, Test) and not test.lenient and not cannot_fail(test.predicate):
                right.append(replace(inner, step=replace(test, lenient=True)))
                repeated.append(Costed(test, item.rows, item.cost))
            else:
                right.append(inner)
        found += [replace(item, step=replace(join, right=tuple(right))), *repeated]
    return found


def _failing_last(steps: Sequence[Costed]) -> Sequence[Costed]:
    """Move predicates that may fail to the end, so that they never fail for rows that a folded tree would drop.

    A lenient copy stays behind, which spares the tree the rows that the predicate rejects.
    """
    last: list[Costed] = []
    joining = False  # the terms after a join condition that can fail move with it, or they would hide its errors
    for item in steps:
        if not isinstance(test := item.step, Test) or test.lenient:
            joining = False
        elif joining or not cannot_fail(test.predicate):
            last.append(item)
            joining = len(free_variables(test.predicate)) > 1
    early: list[Costed] = []
    tried = {id(test.predicate) for test in _lenient_tests(steps)}
    for item in steps:
        if not any(item is x for x in last):
            early.append(item)
        elif isinstance(test := item.step, Test) and id(test.predicate) not in tried:
            if isinstance(steps[-1].step, Count) and not subqueries_in(test.predicate):
                early.append(replace(item, step=replace(test, lenient=True)))
    return [*early, *last]


def _lenient_tests(steps: Sequence[Costed]) -> Iterator[Test]:
    for item in steps:
        if isinstance(item.step, Join):
            yield from _lenient_tests(item.step.right)
        elif isinstance(item.step, Test) and item.step.lenient:
            yield item.step


def cost_of(steps: Sequence[Costed]) -> float:
    """Return the total cost of a plan."""
    return steps[-1].cost if steps else 0.0
