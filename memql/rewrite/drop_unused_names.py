"""Remove the computed columns that nothing reads.

    Aggregation(count(*))                         Aggregation(count(*))
      Match((a)-->(b))                      =>      Match((a)-->(b))
        Projection(+ toLower(a.name) AS v)            input
          input

Holds because a column that nothing reads is never computed. Such columns remain after a condition has taken their
definition. Helps because the rules and plans for the clauses around the projection need them to be adjacent.
"""

from __future__ import annotations

from msgspec.structs import replace

from ..plan import nodes
from ..plan.expr import Expr, Subquery, Variable, free_variables, rewrite_up
from ..plan.nodes import LogicalNode, Projection
from ..plan.properties import argument_variables, output_columns, writes
from ..plan.transform import is_logical
from .expressions import map_expressions
from .order_by_distance_to_knn import sorts_by_similarity
from .rule import RuleCatalog, rule
from .substitution import is_name, reads_of


@rule(on=(nodes.ProduceResults, Subquery))
def drop_unused_names(node: LogicalNode, catalog: RuleCatalog) -> LogicalNode:
    """Remove the computed columns that nothing reads."""
    if not isinstance(node, nodes.ProduceResults):
        return map_expressions(node, lambda expr: rewrite_up(expr, _in_subquery))
    if not _has_inner_name(node.input):
        return node
    pruned = _pruned(node.input, output_columns(node))
    return node if pruned is node.input else replace(node, input=pruned)


def _in_subquery(expr: Expr) -> Expr:
    if not isinstance(expr, Subquery) or not is_logical(expr.plan):
        return expr
    plan = _pruned(expr.plan, frozenset(filter(None, (expr.result,))))  # pyright: ignore[reportArgumentType]
    return expr if plan is expr.plan else replace(expr, plan=plan)


def _has_inner_name(node: LogicalNode | None) -> bool:
    """Return whether the plan may have a name besides its result columns. Most have none, and this test is quick."""
    node = getattr(node, "input", None) if isinstance(node, Projection) else node
    if isinstance(node, nodes.Aggregation) and len(node.aggregates) <= 1:
        node = node.input
    while node is not None:
        if isinstance(node, nodes.Apply | nodes.Aggregation):
            return True
        if isinstance(node, Projection) and any(map(is_name, node.items)):
            return True
        node = getattr(node, "input", None)
    return False


def _pruned(node: LogicalNode, required: frozenset[str]) -> LogicalNode:
    """Return ``node`` without the computed columns that ``required`` does not need."""
    match node:
        case Projection():
            return _projection(node, required)
        case nodes.Apply(outer, inner, _, variables) if not writes(inner):
            outer = _pruned(outer, required.union(argument_variables(inner)))
            inner = _pruned(inner, required.intersection(variables))
            if outer is node.outer and inner is node.inner:
                return node
            shown = tuple(name for name in variables if name in output_columns(inner))
            return replace(node, outer=outer, inner=inner, variables=shown)
        case nodes.Sort(_, keys) | nodes.Top(_, keys) if sorts_by_similarity(keys):
            return node  # it could become an approximate search
        case nodes.Match(_, graph):
            needed = required | graph.arguments | reads_of(node)
        case nodes.Selection() | nodes.Unwind() | nodes.Sort() | nodes.Top() | nodes.Skip() | nodes.Limit():
            needed = required | reads_of(node)
        case nodes.Aggregation(_, keys, aggregates):
            wanted = tuple(aggregate for aggregate in aggregates if aggregate.variable in required)
            if len(wanted) < len(aggregates) and (keys or wanted):
                node = replace(node, aggregates=wanted)
            needed = reads_of(node)
        case nodes.Distinct(_, columns):
            needed = frozenset(columns)
        case _:
            return node
    source = _pruned(node.input, needed)
    return node if source is node.input else replace(node, input=source)


def _projection(node: Projection, required: frozenset[str]) -> LogicalNode:
    wanted = [expr for name, expr in node.items if name in required]
    source = _pruned(node.input, (required if node.keep else frozenset[str]()).union(*map(free_variables, wanted)))
    available = output_columns(source)
    items = tuple(
        (name, expr) for name, expr in node.items if name in required or (expr == Variable(name) and name in available)
    )
    if len(items) == len(node.items) and source is node.input:
        return node
    is_idle = not any(map(is_name, items)) and (node.keep or len(items) == len(available))
    return source if is_idle else Projection(source, items, node.keep)
