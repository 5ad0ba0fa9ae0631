"""Plan the rows of anchors.

Most anchors are single nodes with a key, whose lookups the ordinary plan has costed already. Ordering them as a pattern
again would lengthen a statement's first run by a quarter.
"""

from __future__ import annotations

from collections.abc import Callable

from ...exec.runtime.operator import Alternative, Estimate, Operator
from ...plan.expr import subqueries_in
from ...plan.nodes import LogicalNode, Match
from ...plan.pattern import PatternGraph
from ...plan.properties import output_columns
from ..catalog import PlanningCatalog
from ..patterns.access_path import AccessPath


def plan_anchors(
    catalog: PlanningCatalog,
    plan: Callable[[LogicalNode, frozenset[str]], Operator],
    match: Match,
    required: frozenset[str],
    followed: frozenset[str],
) -> Operator:
    """Plan ``match`` with the columns ``required`` and ``followed``. The run drops the rows with null in the latter."""
    available = output_columns(match.input)
    paths = _known_lookups(match.graph, available, followed, catalog)
    if paths is None:
        return plan(match, required | followed)
    operator = plan(match.input, required.union(followed, *(path.needs for path, _ in paths)) & available)
    for path, scan in paths:
        before = operator.estimate or Estimate(1.0)
        rows, scan_ns = before.rows * path.rows, scan.cost + scan.rows * catalog.costs.filter_row_ns
        scanned = Alternative("a scan and a filter", rows, before.cost + before.rows * scan_ns)
        estimate = Estimate(rows, before.cost + before.rows * path.cost, (scanned,))
        operator = path.operator(operator).with_fields(estimate=estimate)
    return operator


def _known_lookups(
    graph: PatternGraph, available: frozenset[str], followed: frozenset[str], catalog: PlanningCatalog
) -> list[tuple[AccessPath, AccessPath]] | None:
    """Return a lookup and the scan of each unbound node, if the lookups enforce all that the pattern demands."""
    if graph.relationships or subqueries_in(graph.predicates):
        return None
    unanswered = set(map(id, graph.predicates))
    chosen: list[tuple[AccessPath, AccessPath]] = []
    for node in graph.nodes:
        if node.variable in graph.arguments:
            if node.labels or node.variable not in followed:
                return None
            continue
        known = catalog.lookups.get(node, ())
        exact = [path for path in known if path.answers and not path.narrows and not path.may_fail]
        usable = [path for path in exact if path.needs <= available and unanswered.issuperset(map(id, path.answers))]
        if not usable:
            return None
        best = min(usable, key=lambda path: path.cost)
        chosen.append((best, catalog.lookups[node][0]))
        unanswered.difference_update(map(id, best.answers))
    return None if unanswered else chosen
