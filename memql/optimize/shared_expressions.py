"""Compute an expensive expression once if a filter tests it and the projection after the filter returns it.

    Projection(f(n) AS x)                 Projection(shared AS x)
      Match((n) WHERE f(n) > 0)    =>       Selection(shared > 0)
                                              Projection(+ f(n) AS shared)
                                                Match((n))

Holds for the last condition, if it always evaluates the expression: the same rows meet the same errors. A condition in
a larger pattern stays there, since it spares more by rejecting rows early.
"""

from __future__ import annotations

from typing import Final

from msgspec.structs import replace

from ..cost.constants import Costs
from ..cost.evaluation import evaluation_ns
from ..kernels.compile import has_bounds
from ..plan.expr import Call, Expr, Subquery, Variable, conjuncts, free_variables, rewrite_up
from ..plan.nodes import LogicalNode, Match, Projection, Selection
from ..plan.properties import is_volatile
from ..plan.transform import filtered
from ..rewrite.substitution import always_reads
from ..syntax.ast_expr import SubqueryKind

_INDEXED: Final = frozenset(("point.distance", "distance", "point.withinbbox"))
"""The functions whose conditions an index can answer."""


def with_shared_expression(node: Projection, required: frozenset[str], costs: Costs) -> Projection | None:
    """Return an equivalent projection that computes one of its ``required`` items once, or None."""
    match node.input:
        case Selection(source, predicate):
            *earlier, term = conjuncts(predicate) or (predicate,)
            source = filtered(source, earlier)
        case Match(_, graph) if graph.predicates and len(graph.nodes) == 1 and not graph.relationships:
            *earlier, term = graph.predicates
            source: LogicalNode = replace(node.input, graph=replace(graph, predicates=tuple(earlier)))
        case _:
            return None
    for name, item in node.items:
        if name in required and _is_expensive(item, costs) and free_variables(item) == free_variables(term):
            column = f" shared {name}"
            test = _reading(term, item, column)
            if always_reads(test, column):
                tested = Selection(Projection(source, ((column, item),), True), test)
                return Projection(tested, tuple((n, _reading(x, item, column)) for n, x in node.items), node.keep)
    return None


def _is_expensive(item: Expr, costs: Costs) -> bool:
    match item:
        case Subquery(SubqueryKind.EXISTS):  # as a condition it can be a semijoin or a set
            return False
        case Call(name) if name in _INDEXED:
            return False
        case _ if evaluation_ns(item, costs) < costs.call_ns or not free_variables(item):
            return False
    # A condition on a score needs only its bounds.
    return not has_bounds(item) and not is_volatile(item)


def _reading(expr: Expr, item: Expr, column: str) -> Expr:
    """Replace ``item`` by a column. Equal expressions may still differ, as 1 and 1.0 do."""
    return rewrite_up(expr, lambda part: Variable(column) if part == item and repr(part) == repr(item) else part)
