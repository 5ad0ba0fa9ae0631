"""Remove operators that cannot change the result of EXISTS.

    EXISTS { Projection | Distinct | Sort | Top(k > 0) | Limit(k > 0)  over input }     =>     EXISTS { input }

Holds because each of these operators yields a row exactly when its input does, and EXISTS reads no values. Unused
projection items are never evaluated anyway. DISTINCT and sorts consume their whole input, so that input must be unable
to fail. Helps because the remaining pattern can stop at its first match or run as a semijoin.
"""

from __future__ import annotations

from msgspec.structs import replace

from ..plan.expr import Expr, Literal, Subquery, rewrite_up
from ..plan.failure import is_safe, plan_is_safe
from ..plan.nodes import Distinct, Limit, LogicalNode, Projection, Sort, SortKey, Top
from ..plan.properties import plan_is_volatile
from ..plan.transform import is_logical
from ..syntax.ast_expr import SubqueryKind
from .expressions import map_expressions
from .rule import RuleCatalog, rule


@rule(on=Subquery)
def simplify_exists(node: LogicalNode, catalog: RuleCatalog) -> LogicalNode:
    """Remove operators that cannot change the result of EXISTS."""
    return map_expressions(node, lambda expr: rewrite_up(expr, _simplified))


def _simplified(expr: Expr) -> Expr:
    match expr:
        case Subquery(SubqueryKind.EXISTS, plan) if is_logical(plan):
            bare = _bare(plan)  # pyright: ignore[reportArgumentType]
            return expr if bare is plan else replace(expr, plan=bare)
        case _:
            return expr


def _bare(plan: LogicalNode) -> LogicalNode:
    match plan:
        case Projection(input) if not plan_is_volatile(plan):
            return _bare(input)
        case Distinct(input) if plan_is_safe(input):
            return _bare(input)
        case Sort(input, keys) if _is_safe(keys) and plan_is_safe(input):
            return _bare(input)
        case Top(input, keys, Literal(int(count)), None) if count > 0 and _is_safe(keys) and plan_is_safe(input):
            return _bare(input)
        case Limit(input, Literal(int(count))) if count > 0:
            return _bare(input)
        case _:
            return plan


def _is_safe(keys: tuple[SortKey, ...]) -> bool:
    return all(is_safe(key.expression) for key in keys)
