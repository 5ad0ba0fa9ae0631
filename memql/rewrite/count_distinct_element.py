"""Count distinct nodes instead of distinct values of a key property.

    Aggregation(count(DISTINCT p.id))     =>     Aggregation(count(DISTINCT p))

Holds when a Match binds the variable and the property is unique and never null for one of its labels. The plan then
depends on these facts about the graph. Helps because nodes are counted in a bitmap without reading the property.
``id`` and ``elementId`` are keys of any element.
"""

from __future__ import annotations

from msgspec.structs import replace

from ..plan.expr import Call, Property, Variable
from ..plan.nodes import Aggregate, Aggregation, LogicalNode
from ..plan.properties import bound_elements
from .identity import identifies
from .rule import RuleCatalog, rule


@rule(on=Aggregation)
def count_distinct_element(node: LogicalNode, catalog: RuleCatalog) -> LogicalNode:
    """Count distinct nodes instead of distinct values of a key property."""
    match node:
        case Aggregation(input, _, aggregates) if any(a.function == "count" and a.distinct for a in aggregates):
            bound = bound_elements(input)

            def counted(item: Aggregate) -> Aggregate:
                match item.arguments:
                    case (Property(Variable(name)) | Call(_, (Variable(name),)) as expr,) if name in bound:
                        if item.function == "count" and item.distinct and identifies(expr, bound[name], catalog):
                            return replace(item, arguments=(Variable(name),))
                return item

            changed = tuple(map(counted, aggregates))
            same = all(a is b for a, b in zip(changed, aggregates, strict=True))
            return node if same else replace(node, aggregates=changed)
        case _:
            return node
