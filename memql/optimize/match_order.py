"""Choose the cheapest plan for a MATCH among the whole pattern and each of its foldings."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from msgspec.structs import replace

from ..exec.runtime.operator import Alternative
from ..plan.pattern import PatternGraph
from ..plan.printer import show_variable
from .catalog import PlanningCatalog
from .folding import foldings, with_counts
from .patterns.planner import ALTERNATIVES_KEPT, order_pattern
from .patterns.steps import Costed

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
        steps = with_counts(order_pattern(folding.graph, catalog, rows, available, joins), folding, catalog, rows)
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


def cost_of(steps: Sequence[Costed]) -> float:
    """Return the total cost of a plan."""
    return steps[-1].cost if steps else 0.0
