"""Count rows instead of collecting them or adding ones.

    Projection(size(xs) AS n)                 Projection(size AS n)
      Aggregation(xs = collect(x))     =>       Aggregation(xs = collect(x), size = count(x))

    sum(1)     =>     count(*)

Holds because ``collect`` and ``count`` both skip nulls and treat DISTINCT alike. The list is not built unless something
else reads it. Helps because counts are computed from weights and degrees, without listing the rows. So a size
is counted only above a pattern.
"""

from __future__ import annotations

from typing import Final

from msgspec.structs import replace

from ..plan import nodes
from ..plan.expr import Call, Expr, Literal, Variable, rewrite_up
from ..plan.nodes import Aggregate, Aggregation, LogicalNode, Projection
from ..plan.properties import is_volatile
from ..plan.transform import children
from .expressions import map_expressions
from .rule import RuleCatalog, rule

_PASSING: Final = (Projection, nodes.Selection, nodes.Sort, nodes.Top, nodes.Skip, nodes.Limit)
"""The nodes that may stand between the aggregation and the use of its list, and that may use it."""


@rule(on=("size", Aggregation))
def aggregate_to_count(node: LogicalNode, catalog: RuleCatalog) -> LogicalNode:
    """Count rows instead of collecting them or adding ones."""
    if isinstance(node, Aggregation) and any(map(_adds_ones, node.aggregates)):
        counts = (replace(a, function="count", arguments=()) if _adds_ones(a) else a for a in node.aggregates)
        return replace(node, aggregates=tuple(counts))
    if not isinstance(node, _PASSING):
        return node
    source = node.input

    def counted(expr: Expr) -> Expr:
        nonlocal source
        match expr:
            case Call("size", (Variable(name),)) if (counting := _with_count(source, name)) is not None:
                source = counting
                return Variable(_size_of(name))
            case _:
                return expr

    changed = map_expressions(node, lambda expr: rewrite_up(expr, counted))
    return node if changed is node else replace(changed, input=source)


def _adds_ones(aggregate: Aggregate) -> bool:
    match aggregate:
        case Aggregate(_, "sum", (Literal(value),), False):
            return type(value) is int and value == 1
        case _:
            return False


def _size_of(name: str) -> str:
    return f" size_{name.lstrip()}"


def _has_pattern(node: LogicalNode) -> bool:
    return isinstance(node, nodes.Match) or any(map(_has_pattern, children(node)))


def _with_count(node: LogicalNode, name: str) -> LogicalNode | None:
    """Return ``node`` with a column for the size of a collected list, or None if ``name`` is no such list."""
    size = _size_of(name)
    if isinstance(node, Aggregation):
        by_name = {aggregate.variable: aggregate for aggregate in node.aggregates}
        collect = by_name.get(name)
        if collect is None or collect.function != "collect" or is_volatile(collect.arguments[0]):
            return None
        if not _has_pattern(node):
            return None
        by_name[size] = replace(collect, variable=size, function="count")
        return replace(node, aggregates=tuple(by_name.values()))
    if not isinstance(node, _PASSING) or (source := _with_count(node.input, name)) is None:
        return None
    if isinstance(node, Projection) and not node.keep:
        return Projection(source, tuple((dict(node.items) | {size: Variable(size)}).items()))
    return replace(node, input=source)
