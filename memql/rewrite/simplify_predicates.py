"""Flatten boolean expressions and remove redundant operands.

    AND(p, q, true)     =>   AND(p, q)        OR(p, q, false)       =>   OR(p, q)
    AND(AND(a, b), c)   =>   AND(a, b, c)     NOT(NOT(AND(p, q)))   =>   AND(p, q)
    Selection(true)     =>   its input

``AND(p, false)`` is kept, because ``p`` may raise an error on some row. AND, OR and NOT reject operands that are
neither boolean nor null, and the rule holds only where that check survives: an AND or OR is never reduced to a single
operand, and a double negation is removed only around an AND or OR.
"""

from __future__ import annotations

from ..plan.expr import And, Call, Expr, Literal, Or, rewrite_up
from ..plan.nodes import LogicalNode, Selection
from .expressions import map_expressions
from .rule import RuleCatalog, rule


@rule(on=(Selection, And, Or))
def simplify_predicates(node: LogicalNode, catalog: RuleCatalog) -> LogicalNode:
    """Flatten boolean expressions and remove redundant operands."""
    node = map_expressions(node, lambda expr: rewrite_up(expr, _simplify))
    match node:
        case Selection(input, Literal(True)):
            return input
        case _:
            return node


def _is(expr: Expr, value: bool) -> bool:
    return isinstance(expr, Literal) and expr.value is value


def _simplify(expr: Expr) -> Expr:
    match expr:
        case And(operands):
            flat = tuple(x for o in operands for x in (o.operands if isinstance(o, And) else (o,)))
            kept = tuple(o for o in flat if not _is(o, True))
            if len(kept) == len(operands):
                return expr
            # Reducing to a single operand would lose AND's boolean type check.
            return And(kept) if len(kept) > 1 else Literal(True) if not kept else expr
        case Or(operands):
            flat = tuple(x for o in operands for x in (o.operands if isinstance(o, Or) else (o,)))
            kept = tuple(o for o in flat if not _is(o, False))
            if len(kept) == len(operands):
                return expr
            return Or(kept) if len(kept) > 1 else Literal(False) if not kept else expr
        case Call("NOT", (Call("NOT", (inner,)),)) if isinstance(inner, (And, Or)):
            return inner
        case _:
            return expr
