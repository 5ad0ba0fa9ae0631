"""Find the parts of a plan that sets of nodes could replace.

A *site* is a Match together with the grouping or search that consumes it. The choice between the two plans stands above
the whole site, so the ordinary plan keeps every optimisation that spans those operators.
"""

from __future__ import annotations

from typing import Final

from msgspec import Struct

from memoradb.storage.view import Direction

from ...cost.assumed import AssumedStatistics
from ...plan import nodes
from ...plan.expr import subqueries_in
from ...plan.nodes import LogicalNode
from ...plan.transform import children
from ..catalog import PlanningCatalog

SWITCH: Final = "node_sets"

HUB_DEGREE_MIN: Final = 1_024
"""The least degree of a hub. Walking fewer relationships takes less time than a statement's fixed cost."""

INPUT_NODES_MAX: Final = 12
"""The most logical nodes below a site's Match. Each site plans them again: 60 sites in a row took 20 times as long."""


class MatchUse(Struct):
    """The Match of a site. Planning it records the ``columns`` that the site reads, and its estimated ``rows``."""

    match: nodes.Match
    columns: frozenset[str] = frozenset()
    rows: float = 1.0


def match_of(site: LogicalNode) -> nodes.Match | None:
    """Return the Match of a site, or None if the node is no site."""
    if isinstance(site, nodes.Aggregation | nodes.Distinct | nodes.SearchAmong):
        site = site.input
        while isinstance(site, nodes.Projection | nodes.Distinct | nodes.Selection):
            site = site.input
    return site if isinstance(site, nodes.Match) and _is_short(site.input) else None


def _is_short(plan: LogicalNode) -> bool:
    waiting = [plan]
    for _ in range(INPUT_NODES_MAX):
        waiting += children(waiting.pop())
        if not waiting:
            return True
    return False


def may_meet_hubs(match: nodes.Match, catalog: PlanningCatalog) -> bool:
    """Return whether a relationship of a pattern, or of its subqueries, may end at a hub."""
    if any(has_hubs(hop.types, Direction.BOTH, catalog) for hop in match.graph.relationships):
        return True
    plans = (subquery.plan for subquery in subqueries_in(match.graph.predicates))
    return any(isinstance(plan, nodes.Match) and may_meet_hubs(plan, catalog) for plan in plans)


def has_hubs(types: tuple[str, ...], direction: Direction, catalog: PlanningCatalog) -> bool:
    """Return whether some node may have ``HUB_DEGREE_MIN`` such relationships."""
    if isinstance(catalog.view.statistics, AssumedStatistics):
        return False  # all callers share such a plan, and the order of its rows must not depend on their data
    most = catalog.view.degree_max(types or None, direction)
    if most is None:
        most = sum(map(catalog.view.statistics.relationships, types or (None,)))
    return most >= HUB_DEGREE_MIN
