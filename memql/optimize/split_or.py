"""Match a pattern once per arm of an OR, if an index or a join answers each arm.

``(a)-->()-->(c) WHERE a.key = 1 OR c.key = 2`` starts once from ``a`` and once from ``c``, and
``(a), (b) WHERE a.mail = b.mail OR a.phone = b.phone`` becomes two joins. Each arm leaves out the matches of the arms
before it, so no match appears twice.
"""

from __future__ import annotations

from collections.abc import Iterator
from math import prod
from typing import Final

from msgspec import Struct
from msgspec.structs import replace

from ..cost.cardinality import label_rows
from ..plan.expr import MIRRORED, Call, Expr, IsNull, Or, conjuncts, free_variables, subqueries_in
from ..plan.failure import cannot_fail
from ..plan.pattern import PatternGraph
from ..plan.properties import expressions_of
from .catalog import PlanningCatalog
from .patterns import ranges
from .patterns.lookups import UNIONS_MAX, access_paths, relationship_paths

ARMS_MAX: Final = 8
"""The most arms that are split; the pattern is planned again for each."""


class Split(Struct, frozen=True):
    """Patterns whose matches add up to those of another."""

    patterns: list[PatternGraph]
    joins_input: bool
    """Whether an arm is a join with the input rows."""


class _Part(Struct, frozen=True):
    """Connected variables of a pattern, with a rough number of their rows."""

    variables: frozenset[str]
    rows: float
    is_input: bool = False


def splits(graph: PatternGraph, catalog: PlanningCatalog, available: frozenset[str], rows: float) -> Iterator[Split]:
    """Yield a split for each suitable OR of a pattern, whose input has ``rows`` rows of the columns ``available``."""
    choices = [p for p in graph.predicates if isinstance(p, Or) and len(free_variables(p)) > 1]
    if not choices or not catalog.enabled("index_union") or subqueries_in(tuple(expressions_of(graph))):
        return
    if any(r.shortest is not None for r in graph.relationships):
        return
    parts = _parts(graph, catalog, _Part(available, max(rows, ranges.INPUT_ROWS_GUESS), is_input=True))
    for choice in choices[:UNIONS_MAX]:
        arms, at = choice.operands, graph.predicates.index(choice)
        if len(arms) > ARMS_MAX or not cannot_fail(choice):
            continue
        joins = [_joined_parts(conjuncts(arm), parts) for arm in arms if not _is_sought(conjuncts(arm), graph, catalog)]
        if not all(joins):
            continue
        before, after = graph.predicates[:at], graph.predicates[at + 1 :]
        untrue = [Or((Call("NOT", (arm,)), IsNull(arm, False))) for arm in arms]
        patterns = [
            replace(graph, predicates=(*before, *untrue[:number], *conjuncts(arm), *after))
            for number, arm in enumerate(arms)
        ]
        yield Split(patterns, any(part.is_input for joined in joins for part in joined))


def _is_sought(terms: tuple[Expr, ...], graph: PatternGraph, catalog: PlanningCatalog) -> bool:
    """Return whether a lookup answers one of ``terms``."""
    reads = frozenset[str]().union(*map(free_variables, terms)) - graph.arguments
    selectivity = catalog.selectivity(graph)
    if any(access_paths(n, terms, catalog, selectivity)[1:] for n in graph.nodes if n.variable in reads):
        return True
    return any(relationship_paths(r, terms, catalog) for r in graph.relationships if r.variable in reads)


def _parts(graph: PatternGraph, catalog: PlanningCatalog, input: _Part) -> list[_Part]:
    """Return the parts of a pattern that no relationship connects. Each counts as its largest label."""
    parts = [input]
    for node in graph.nodes:
        if node.variable not in input.variables:
            parts.append(_Part(frozenset((node.variable,)), label_rows(catalog.statistics, node.labels)))
    for relationship in graph.relationships:
        names = frozenset((relationship.source, relationship.variable, relationship.target))
        touched = [part for part in parts if part.variables & names]
        parts = [part for part in parts if not part.variables & names]
        variables = names.union(*(part.variables for part in touched))
        rows = max((part.rows for part in touched), default=1.0)
        parts.append(_Part(variables, rows, any(part.is_input for part in touched)))
    return parts


def _joined_parts(terms: tuple[Expr, ...], parts: list[_Part]) -> list[_Part]:
    """Return two parts that one of ``terms`` compares and that have enough pairs for a join, or an empty list."""
    for term in terms:
        if not isinstance(term, Call) or (term.function not in MIRRORED and term.function != "IN"):
            continue
        reads = [names for names in map(free_variables, term.arguments) if names]
        sides = [part for names in reads for part in parts if names <= part.variables]
        if len(sides) == 2 and sides[0] is not sides[1] and prod(side.rows for side in sides) >= ranges.PAIRS_MIN:
            return sides
    return []
