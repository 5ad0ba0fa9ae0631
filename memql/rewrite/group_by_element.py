"""Group by a node instead of by several of its properties.

    Aggregation(keys p.id, p.name; count(*))          Projection(p.id, p.name, n)
      input                                     =>      Aggregation(keys p; n = count(*))
                                                          input

Holds when every key is ``p`` or a property of ``p``, and one of these properties is unique and never null for a label
of ``p`` (nulls would collapse into one group). Each node then forms exactly one group. Helps because nodes are grouped
by indexing an array with their slots, and properties are read once per group instead of once per row.
Functions such as ``labels(p)`` count as properties, and ``id(p)`` and ``elementId(p)`` as unique ones.
"""

from __future__ import annotations

from ..plan.expr import Call, Expr, Property, Variable
from ..plan.nodes import Aggregation, LogicalNode, Projection
from ..plan.properties import bound_elements
from .identity import identifies
from .rule import RuleCatalog, rule


@rule(on=Aggregation)
def group_by_element(node: LogicalNode, catalog: RuleCatalog) -> LogicalNode:
    """Group by a node instead of by several of its properties."""
    match node:
        case Aggregation(input, keys, aggregates) if keys:
            subjects = {_subject(e) for _, e in keys}
            if len(subjects) != 1 or all(isinstance(e, Variable) for _, e in keys):
                return node
            name = subjects.pop()
            labels = bound_elements(input).get(name or "")
            if name is None or labels is None:
                return node
            if not any(identifies(e, labels, catalog) for _, e in keys):
                return node
            grouped = Aggregation(input, ((name, Variable(name)),), aggregates)
            shown = tuple((a.variable, Variable(a.variable)) for a in aggregates)
            return Projection(grouped, (*keys, *shown))
        case _:
            return node


def _subject(expr: Expr) -> str | None:
    match expr:
        case Variable(name) | Property(Variable(name), _):
            return name
        case Call("id" | "elementid" | "type" | "labels" | "keys" | "properties", (Variable(name),)):
            return name
        case _:
            return None
