"""Recognise a pattern that keeps only the latest match by denying a later one.

    MATCH (e), (p:P) WHERE p.t <= e.t AND NOT EXISTS { (q:P) WHERE q.t <= e.t AND q.t > p.t }

If every match for ``p`` would also do for ``q``, the latest match of an ``e`` rules out all its earlier ones.
"""

from __future__ import annotations

from collections.abc import Sequence

from ..plan import expr as e
from ..plan import nodes
from ..plan.failure import cannot_fail
from ..plan.nodes import SortKey
from ..plan.path_terms import renamed
from ..plan.pattern import PatternGraph
from ..plan.printer import show
from ..plan.properties import is_volatile
from ..syntax.ast_expr import SubqueryKind
from .patterns.bounds import both_ways


def denied_order(graph: PatternGraph) -> SortKey | None:
    """Return the order in which the only subquery of a pattern rejects a node that another match precedes."""
    subqueries = [term for term in graph.predicates if e.subqueries_in((term,))]
    match subqueries:
        case [e.Call("NOT", (e.Subquery(SubqueryKind.EXISTS, nodes.Match(nodes.Argument(), inner)),)) as denial]:
            pass
        case _:
            return None
    if len(inner.nodes) != 1 or inner.relationships or inner.arguments or e.subqueries_in(inner.predicates):
        return None
    if not cannot_fail(denial) or any(map(is_volatile, graph.predicates)):
        return None
    (rival,) = inner.nodes
    for term in inner.predicates:
        for one, operator, other in both_ways(term):
            match one, other:
                case e.Property(e.Variable(rival.variable), key), e.Property(e.Variable(name), other_key):
                    node = next((node for node in graph.nodes if node.variable == name), None)
                case _:
                    continue
            if key != other_key or operator not in ("<", ">") or node is None or name in graph.arguments:
                continue
            rest = [condition for condition in inner.predicates if condition is not term]
            are_implied = all(_is_implied(condition, rival.variable, name, graph.predicates) for condition in rest)
            if are_implied and set(rival.labels) <= set(node.labels):
                return SortKey(other, descending=operator == ">")
    return None


def _is_implied(condition: e.Expr, rival: str, name: str, known: Sequence[e.Expr]) -> bool:
    """Return whether ``condition`` holds if both ``rival`` and ``name`` satisfy what is ``known`` of ``name``."""
    as_known = renamed(condition, {rival: name})
    if name not in e.free_variables(condition):
        return any(not _spellings(as_known).isdisjoint(_spellings(term)) for term in known)
    # Both have the same value of a property if each has that of another variable.
    match as_known:
        case e.Call("=", (e.Property(e.Variable()) as key, same)) if key == same:
            return any(_is_fixed_by(term, key, name) for term in known)
        case _:
            return False


def _is_fixed_by(term: e.Expr, key: e.Expr, name: str) -> bool:
    return any(
        one == key and operator == "=" and name not in e.free_variables(other)
        for one, operator, other in both_ways(term)
    )


def _spellings(term: e.Expr) -> set[str]:
    """Return the texts of a condition. Unlike expressions, they tell the literals 1, 1.0 and true apart."""
    return {show(term), *(show(e.Call(operator, (one, other))) for one, operator, other in both_ways(term))}
