"""Count the matches of a pattern with a negated condition by subtraction.

    matches(P WHERE NOT (a)--(c))  =  matches(P) - matches(P where a and c are connected)
    matches(P WHERE a <> c)        =  matches(P) - matches(P with c replaced by a)

A condition on two nodes forces a plan to list every pair of them. Without it, the pattern can often be folded into
counts, and the matches that it excludes close a cycle, so they are few (Pinar, Seshadhri and Vishal, ESCAPE, 2017).
Both terms are counted for each combination of the variables that are read later, and the difference becomes a row's
weight. The terms are planned like any aggregation, so further conditions are subtracted in turn if that is cheaper.

The terms have matches that the pattern lacks, so no predicate may be able to fail.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from itertools import combinations
from typing import Final

from msgspec.structs import replace

from ..exec.rows.weights import ApplyWeights
from ..exec.runtime.operator import Alternative, Estimate, Operator
from ..plan.expr import Call, Expr, Subquery, Variable, free_variables
from ..plan.failure import cannot_fail
from ..plan.nodes import Aggregate, Aggregation, Argument, Distinct, LogicalNode, Match, Projection, Union
from ..plan.pattern import PatternGraph, PatternNode
from ..plan.properties import graph_variables, is_volatile
from ..rewrite.substitution import below
from ..syntax.ast_expr import SubqueryKind
from .catalog import PlanningCatalog
from .uniqueness import Uniqueness

NAME: Final = "count_by_subtraction"

SAVED_NS_MIN: Final = 2e6
"""The least estimated saving, in nanoseconds. Planning the two terms takes about this long."""

MARGIN: Final = 1.5
"""The factor by which subtraction must be cheaper. Closing a cycle probes at random, which its estimate understates."""

CONDITIONS_MAX: Final = 3
"""The most negated conditions of a pattern. Each can double the number of terms."""

ROWS_MAX: Final = 1e15
"""The most estimated matches. The first term is larger than the result, and must not overflow where that does not."""

_COUNT: Final = "_matches"
_NO_INPUT: Final = Argument(())

_Terms = tuple[LogicalNode, LogicalNode]
"""The matches without a condition, and those of them that it excludes."""


def subtracted(
    graph: PatternGraph,
    required: frozenset[str],
    listed: Operator,
    catalog: PlanningCatalog,
    plan: Callable[[LogicalNode, frozenset[str], PlanningCatalog], Operator],
) -> Operator:
    """Return a plan by subtraction for a pattern without input, if that is cheaper than its plan ``listed``."""
    known = listed.estimate
    if known is None or known.cost < SAVED_NS_MIN or known.rows > ROWS_MAX or not _is_suitable(graph):
        return listed
    trial = catalog.trial()
    terms = next(_terms(graph, required, trial), None)
    if terms is None:
        return listed
    columns = tuple(sorted(required & graph_variables(graph)))
    counts = plan(_difference(terms, columns), frozenset((*columns, _COUNT)), trial)
    if counts.estimate is None or known.cost - MARGIN * counts.estimate.cost < SAVED_NS_MIN:
        return listed
    catalog.adopt(trial)
    catalog.use(NAME)
    other = Alternative("matches listed and tested", known.rows, known.cost)
    return ApplyWeights(counts, _COUNT, estimate=Estimate(known.rows, counts.estimate.cost, (other,)))


def _is_suitable(graph: PatternGraph) -> bool:
    return (
        all(relationship.length is None and relationship.shortest is None for relationship in graph.relationships)
        and all(cannot_fail(predicate) and not is_volatile(predicate) for predicate in graph.predicates)
        and sum(map(_is_negated, graph.predicates)) <= CONDITIONS_MAX
    )


def _is_negated(predicate: Expr) -> bool:
    match predicate:
        case Call("NOT", (Subquery(),)) | Call("<>", (Variable(), Variable())):
            return True
        case _:
            return False


def _terms(graph: PatternGraph, required: frozenset[str], catalog: PlanningCatalog) -> Iterator[_Terms]:
    """Yield the terms for each condition that can be subtracted. Subqueries come first: they cannot be renamed."""
    nodes = {node.variable for node in graph.nodes}
    # If all nodes of a condition are read later, the first term would list their combinations too.
    candidates = [predicate for predicate in graph.predicates if not free_variables(predicate) <= required]
    for predicate in candidates:
        match predicate:
            case Call("NOT", (Subquery(SubqueryKind.EXISTS, Match(Argument(), inner), ends),)):
                shared = {node.variable for node in inner.nodes} & nodes
                if len(ends) > 1 and set(ends) == shared:
                    yield _connected(_without(graph, predicate), inner, ends)
    for predicate in candidates:
        match predicate:
            case Call("<>", (Variable(kept), Variable(merged))) if kept != merged and {kept, merged} <= nodes:
                rest = replace(_without(graph, predicate), uniqueness=_needed_uniqueness(graph, catalog))
                if (same := _merged(rest, kept, merged)) is not None:
                    yield Match(_NO_INPUT, rest), Projection(Match(_NO_INPUT, same), ((merged, Variable(kept)),), True)


def _without(graph: PatternGraph, predicate: Expr) -> PatternGraph:
    return replace(graph, predicates=tuple(other for other in graph.predicates if other is not predicate))


def _connected(graph: PatternGraph, inner: PatternGraph, ends: tuple[str, ...]) -> _Terms:
    """Start the second term from the distinct ends of ``inner``, so that parallel relationships count once."""
    pairs = Distinct(Match(_NO_INPUT, replace(inner, arguments=frozenset())), ends)
    return Match(_NO_INPUT, graph), Match(pairs, replace(graph, arguments=frozenset(ends)))


def _needed_uniqueness(graph: PatternGraph, catalog: PlanningCatalog) -> tuple[frozenset[str], ...]:
    """Return the pairs of relationships that could still coincide under all predicates of ``graph``.

    In ``(a)--(b)--(c)``, ``a <> c`` keeps the two apart. Both terms may then let them coincide, which is cheaper.
    """
    uniqueness = Uniqueness(graph, catalog)
    pairs = combinations(graph.relationships, 2)
    return tuple(frozenset((a.variable, b.variable)) for a, b in pairs if uniqueness.may_be_same(a, b))


def _merged(graph: PatternGraph, kept: str, merged: str) -> PatternGraph | None:
    """Return the pattern in which two nodes are one, or None if a predicate cannot be rewritten for that."""
    predicates: list[Expr] = []
    for predicate in graph.predicates:
        if (renamed := below(predicate, {merged: Variable(kept)})) is None:
            return None
        predicates.append(renamed)
    labels = {node.variable: node.labels for node in graph.nodes}
    labels[kept] = tuple(dict.fromkeys(labels[kept] + labels.pop(merged)))
    names = {merged: kept}
    relationships = tuple(
        replace(hop, source=names.get(hop.source, hop.source), target=names.get(hop.target, hop.target))
        for hop in graph.relationships
    )
    nodes = tuple(PatternNode(variable, own) for variable, own in labels.items())
    return replace(graph, nodes=nodes, relationships=relationships, predicates=tuple(predicates))


def _difference(terms: _Terms, columns: tuple[str, ...]) -> LogicalNode:
    """Build the plan that gives the difference of the terms' counts for each combination of ``columns``."""
    keys = tuple((name, Variable(name)) for name in columns)
    everything, excluded = (Aggregation(term, keys, (Aggregate(_COUNT, "count", ()),)) for term in terms)
    negative = Projection(excluded, (*keys, (_COUNT, Call("unary -", (Variable(_COUNT),)))))
    both = Union((everything, negative), (*columns, _COUNT), True)
    return Aggregation(both, keys, (Aggregate(_COUNT, "sum", (Variable(_COUNT),)),))
