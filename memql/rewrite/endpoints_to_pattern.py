"""Replace ``startNode`` and ``endNode`` by the nodes of the pattern.

    Match((a)-[r]->(b) WHERE startNode(r).id = 1)     =>     Match((a)-[r]->(b) WHERE a.id = 1)

Holds for a single directed relationship, in its Match and in a projection or aggregation directly above. Helps because
conditions can use the node's indexes, and the relationship may become unused.
"""

from __future__ import annotations

from memoradb.storage.view import Direction

from ..plan.expr import Call, Expr, Variable, rewrite_up
from ..plan.nodes import Aggregation, LogicalNode, Match, Projection
from .expressions import map_expressions
from .rule import RuleCatalog, rule


@rule(on=("startnode", "endnode"))
def endpoints_to_pattern(node: LogicalNode, catalog: RuleCatalog) -> LogicalNode:
    """Replace ``startNode`` and ``endNode`` by the nodes of the pattern."""
    source = node.input if isinstance(node, (Projection, Aggregation)) else node
    if not isinstance(source, Match):
        return node
    named = (r for r in source.graph.relationships if not r.variable.startswith(" r"))
    directed = {r.variable: r for r in named if r.length is None and r.direction is Direction.OUT}

    def resolved(expr: Expr) -> Expr:
        match expr:
            case Call("startnode" | "endnode" as function, (Variable(name),)) if name in directed:
                return Variable(directed[name].source if function == "startnode" else directed[name].target)
            case _:
                return expr

    return map_expressions(node, lambda expr: rewrite_up(expr, resolved)) if directed else node
