"""Test each element's share of an OR across several elements on its own.

``(a.x = 1 AND b.y = 2) OR (a.x = 2 AND b.y = 1)`` implies ``a.x = 1 OR a.x = 2``, and likewise for ``b``. Such a test
runs before the rest of the pattern is matched, and can use an index. The OR stays, and errors stay as they are.
"""

from __future__ import annotations

from itertools import takewhile
from typing import Final

from msgspec.structs import replace

from ...plan.expr import Expr, Or, conjunction, conjuncts, free_variables, subqueries_in
from ...plan.failure import cannot_fail
from ...plan.pattern import PatternGraph
from ..catalog import PlanningCatalog

SWITCH: Final = "or_shares"

KEPT_SHARE_MAX: Final = 0.5
"""A share repeats about half of the OR's comparisons, so it pays only if it rejects at least as many of the rows."""


def with_or_shares(graph: PatternGraph, catalog: PlanningCatalog) -> PatternGraph:
    """Put the selective shares of each OR before it."""
    if Or not in map(type, graph.predicates) or not catalog.enabled(SWITCH):
        return graph
    predicates: list[Expr] = []
    for predicate in graph.predicates:
        for share in shares_of(predicate):
            if share not in graph.predicates and catalog.selectivity(graph).of(share) <= KEPT_SHARE_MAX:
                catalog.use(SWITCH)
                predicates.append(share)
        predicates.append(predicate)
    return replace(graph, predicates=tuple(predicates))


def shares_of(predicate: Expr) -> list[Expr]:
    """Return what an OR across several variables implies for each one that all of its arms test."""
    if not isinstance(predicate, Or) or len(variables := free_variables(predicate)) < 2:
        return []
    # A term after one that may fail would hide that error.
    arms = [list(takewhile(cannot_fail, conjuncts(arm))) for arm in predicate.operands]
    shares: list[Expr] = []
    for variable in sorted(variables):
        own = [[term for term in arm if free_variables(term) == {variable} and not subqueries_in(term)] for arm in arms]
        if all(own):
            shares.append(Or(tuple(conjunction(tuple(terms)) for terms in own)))
    return shares
