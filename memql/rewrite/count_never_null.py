"""Replace count(x) with count(*) when x is never null.

    Aggregation(count(f))                 Aggregation(count(*))
      Match((:A)-[f:T]->(b:B))     =>       Match((:A)-[f:T]->(b:B))
    Aggregation(count(b.k))

Holds for a variable bound by a Match below (but not by OPTIONAL MATCH), and for a property that is present on every
node with one of the variable's labels. The plan then depends on that fact. Does not apply to count(DISTINCT x). Helps
because the variable becomes unused, so its part of the pattern can be folded into counts.
"""

from __future__ import annotations

from msgspec.structs import replace

from memoradb.storage.view import NeverNull

from ..plan.expr import Expr, PathOf, Property, Variable
from ..plan.nodes import Aggregate, Aggregation, LogicalNode, Match, Projection
from ..plan.properties import bound_elements
from .rule import RuleCatalog, rule


@rule(on=Aggregation)
def count_never_null(node: LogicalNode, catalog: RuleCatalog) -> LogicalNode:
    """Replace count(x) with count(*) when x is never null."""
    match node:
        case Aggregation(input, keys, aggregates) if any(a.function == "count" and a.arguments for a in aggregates):
            bound = bound_elements(input)

            def counted(item: Aggregate) -> Aggregate:
                plain = item.function == "count" and not item.distinct and len(item.arguments) == 1
                if plain and (_never_null(item.arguments[0], bound, catalog) or _is_path(item.arguments[0], input)):
                    return replace(item, arguments=())
                return item

            changed = tuple(map(counted, aggregates))
            same = all(a is b for a, b in zip(changed, aggregates, strict=True))
            return node if same else Aggregation(input, keys, changed)
        case _:
            return node


def _is_path(expr: Expr, input: LogicalNode) -> bool:
    match expr, input:
        case Variable(name), Projection(Match(), items):
            return isinstance(dict(items).get(name), PathOf)
        case _:
            return False


def _never_null(expr: Expr, bound: dict[str, tuple[str, ...]], catalog: RuleCatalog) -> bool:
    match expr:
        case Variable(name):
            return name in bound
        case Property(Variable(name), key):
            return any(catalog.fact(NeverNull(label, key)) for label in bound.get(name, ()))
        case _:
            return False
