"""Turn a comparison of COUNT with zero into EXISTS.

    COUNT { q } > 0, >= 1, <> 0     =>     EXISTS { q }
    COUNT { q } = 0, < 1, <= 0      =>     NOT EXISTS { q }

Holds because a count is never negative or null. The operands may be in either order. The subquery must be unable to
fail, since EXISTS would miss an error in a later row. Helps because EXISTS stops at the first row.
"""

from __future__ import annotations

from msgspec.structs import replace

from ..plan.expr import MIRRORED, Call, Expr, Literal, Subquery, rewrite_up
from ..plan.failure import plan_is_safe
from ..plan.nodes import LogicalNode
from ..plan.transform import is_logical
from ..syntax.ast_expr import SubqueryKind
from .expressions import map_expressions
from .rule import RuleCatalog, rule

_SOME = frozenset(((">", 0), (">=", 1), ("<>", 0)))
_NONE = frozenset((("=", 0), ("<", 1), ("<=", 0)))


@rule(on=Subquery)
def count_to_exists(node: LogicalNode, catalog: RuleCatalog) -> LogicalNode:
    """Turn a comparison of COUNT with zero into EXISTS."""
    return map_expressions(node, lambda expr: rewrite_up(expr, _asked))


def _asked(expr: Expr) -> Expr:
    match expr:
        case Call(operator, (Subquery() as counted, Literal(int(bound)))):
            pass
        case Call(operator, (Literal(int(bound)), Subquery() as counted)):
            operator = MIRRORED.get(operator, operator)
        case _:
            return expr
    plan = counted.plan
    if counted.kind is not SubqueryKind.COUNT or isinstance(bound, bool) or not is_logical(plan):
        return expr
    if (operator, bound) not in _SOME | _NONE or not plan_is_safe(plan):  # pyright: ignore[reportArgumentType]
        return expr
    exists = replace(counted, kind=SubqueryKind.EXISTS)
    return exists if (operator, bound) in _SOME else Call("NOT", (exists,), expr.span)
