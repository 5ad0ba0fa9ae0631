"""Count the rows of a subquery instead of collecting them.

    size([(p)-->(q) | q.x]), size(COLLECT { q RETURN x })     =>     COUNT { q }

Holds when the collected expressions cannot fail, since they are no longer evaluated. The list has one item per row,
including nulls. Helps because neither the rows nor the list need to be materialised.
"""

from __future__ import annotations

from ..plan.expr import Call, Expr, Subquery, rewrite_up
from ..plan.failure import is_safe
from ..plan.nodes import LogicalNode, Projection
from ..plan.properties import is_volatile
from ..syntax.ast_expr import SubqueryKind
from .expressions import map_expressions
from .rule import RuleCatalog, rule


@rule(on=Subquery)
def size_to_count(node: LogicalNode, catalog: RuleCatalog) -> LogicalNode:
    """Count the rows of a subquery instead of collecting them."""
    return map_expressions(node, lambda expr: rewrite_up(expr, _counted))


def _counted(expr: Expr) -> Expr:
    match expr:
        case Call("size", (Subquery(SubqueryKind.COLLECT, Projection(input, items, _), arguments),)):
            if all(is_safe(e) and not is_volatile(e) for _, e in items):
                return Subquery(SubqueryKind.COUNT, input, arguments)
    return expr
