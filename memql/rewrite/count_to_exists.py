"""Turn a comparison of COUNT with zero into EXISTS.

    COUNT { q } > 0, >= 1, <> 0     =>     EXISTS { q }
    COUNT { q } = 0, < 1, <= 0      =>     NOT EXISTS { q }

Holds because a count is never negative or null. The operands may be in either order. The subquery must be unable to
fail, since EXISTS would miss an error in a later row. Helps because EXISTS stops at the first row.
"""

from __future__ import annotations

from typing import NamedTuple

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


class ZeroTest(NamedTuple):
    """A comparison that only asks whether ``number`` is above zero (``is_some``), or whether it is zero."""

    number: Expr
    is_some: bool


def zero_test(expr: Expr) -> ZeroTest | None:
    """Return what ``expr`` asks, if its other operand is a count and the answer depends only on that being zero."""
    match expr:
        case Call(operator, (count, Literal(bound))):
            pass
        case Call(operator, (Literal(bound), count)):
            operator = MIRRORED.get(operator, operator)
        case _:
            return None
    if type(bound) is not int or (operator, bound) not in _SOME | _NONE:
        return None
    return ZeroTest(count, (operator, bound) in _SOME)


def _asked(expr: Expr) -> Expr:
    match zero_test(expr):
        case ZeroTest(Subquery(SubqueryKind.COUNT, plan) as counted, is_some) if is_logical(plan):
            if plan_is_safe(plan):  # pyright: ignore[reportArgumentType]
                exists = replace(counted, kind=SubqueryKind.EXISTS)
                return exists if is_some else Call("NOT", (exists,))
    return expr
