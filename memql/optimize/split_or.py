"""Match a pattern once per arm of an OR, if indexes answer the arms at different places of the pattern.

``(a)-->()-->(c) WHERE a.key = 1 OR c.key = 2`` starts once from ``a`` and once from ``c``. Each arm leaves out the
matches of the arms before it, so no match appears twice.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from msgspec.structs import replace

from ..plan.expr import Call, Expr, IsNull, Or, conjuncts, free_variables, subqueries_in
from ..plan.failure import cannot_fail
from ..plan.pattern import PatternGraph
from ..plan.properties import expressions_of
from .catalog import PlanningCatalog
from .patterns.lookups import UNIONS_MAX, access_paths, relationship_paths

ARMS_MAX: Final = 8
"""The most arms that are split; the pattern is planned again for each."""


def split_patterns(graph: PatternGraph, catalog: PlanningCatalog) -> Iterator[list[PatternGraph]]:
    """Yield, for each suitable OR, patterns whose matches add up to those of ``graph``."""
    choices = [p for p in graph.predicates if isinstance(p, Or) and len(free_variables(p)) > 1]
    if not choices or not catalog.enabled("index_union") or subqueries_in(tuple(expressions_of(graph))):
        return
    if any(r.shortest is not None for r in graph.relationships):
        return
    for choice in choices[:UNIONS_MAX]:
        arms, at = choice.operands, graph.predicates.index(choice)
        if len(arms) <= ARMS_MAX and all(_is_sought(conjuncts(arm), graph, catalog) for arm in arms):
            before, after = graph.predicates[:at], graph.predicates[at + 1 :]
            untrue = [Or((Call("NOT", (arm,)), IsNull(arm, False))) for arm in arms]
            yield [
                replace(graph, predicates=(*before, *untrue[:number], *conjuncts(arm), *after))
                for number, arm in enumerate(arms)
            ]


def _is_sought(terms: tuple[Expr, ...], graph: PatternGraph, catalog: PlanningCatalog) -> bool:
    """Return whether a lookup answers one of ``terms``, and no element can make them fail."""
    if not all(map(cannot_fail, terms)):
        return False
    reads = frozenset[str]().union(*map(free_variables, terms)) - graph.arguments
    selectivity = catalog.selectivity(graph)
    if any(access_paths(n, terms, catalog, selectivity)[1:] for n in graph.nodes if n.variable in reads):
        return True
    return any(relationship_paths(r, terms, catalog) for r in graph.relationships if r.variable in reads)
