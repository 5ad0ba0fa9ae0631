"""Replace a quantifier that searches a list for one value by ``IN``.

    any(v IN list WHERE v = x)                                     =>     x IN list
    none(v IN list WHERE v = x), all(v IN list WHERE v <> x)       =>     NOT x IN list

Holds if ``x`` does not depend on ``v`` and cannot fail. Helps because ``IN`` uses sets and indexes.
"""

from __future__ import annotations

from typing import Final

from ..plan.expr import Call, Expr, Quantifier, Variable, free_variables, rewrite_up
from ..plan.failure import is_safe
from ..plan.nodes import LogicalNode
from ..syntax.ast_expr import QuantifierKind
from .expressions import map_expressions
from .rule import RuleCatalog, rule

_OPERATORS: Final = {QuantifierKind.ANY: "=", QuantifierKind.NONE: "=", QuantifierKind.ALL: "<>"}


@rule(on=Quantifier)
def quantifier_to_in(node: LogicalNode, catalog: RuleCatalog) -> LogicalNode:
    """Replace a quantifier that searches a list for one value by ``IN``."""
    return map_expressions(node, lambda expr: rewrite_up(expr, _membership))


def _membership(expr: Expr) -> Expr:
    match expr:
        case Quantifier(kind, name, source, Call(operator, (a, b), span)) if operator == _OPERATORS.get(kind):
            for item, value in ((a, b), (b, a)):
                if item == Variable(name) and name not in free_variables(value) and is_safe(value):
                    found = Call("IN", (value, source), span)
                    return found if kind is QuantifierKind.ANY else Call("NOT", (found,))
            return expr
        case _:
            return expr
