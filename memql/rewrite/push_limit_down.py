"""Push LIMIT towards the operators that produce the rows.

    Limit(k)                   Projection(items)        Limit(k)               Limit(k)
      Projection(items)   =>     Limit(k)                 OptionalApply   =>     OptionalApply
        input                      input                    outer                  Limit(k)
                                                            inner                    outer
                                                                                   inner
    Limit(k)                   Limit(k)
      Union ALL           =>     Union ALL
        a                          Limit(k)
        b                            a
                                   Limit(k)
                                     b

Holds for a constant k, because a projection preserves rows and order, OPTIONAL MATCH yields every outer row at least
once and in order, and UNION ALL concatenates its branches. Rows that are never produced raise no errors, as with lazy
evaluation. Does not apply above updates, which must run for all rows. Helps because projected subqueries and optional
matches run only for the returned rows.
"""

from __future__ import annotations

from msgspec.structs import replace

from ..plan.expr import Expr, Literal, Parameter
from ..plan.nodes import Apply, ApplyKind, Limit, LogicalNode, Projection, Sort, Union
from ..plan.properties import writes
from .rule import RuleCatalog, rule


@rule(on=Limit)
def push_limit_down(node: LogicalNode, catalog: RuleCatalog) -> LogicalNode:
    """Push LIMIT towards the operators that produce the rows."""
    match node:
        case Limit(below, (Literal() | Parameter()) as count) if not writes(below):
            return _pushed(node, below, count)
        case _:
            return node


def _pushed(node: Limit, below: LogicalNode, count: Expr) -> LogicalNode:
    match below:
        case Projection(input) if not isinstance(input, Sort):
            return replace(below, input=Limit(input, count))
        case Apply(outer, _, ApplyKind.OPTIONAL) if not _has_limit(outer):
            return replace(node, input=replace(below, outer=Limit(outer, count)))
        case Union(inputs, _, True) if not all(map(_has_limit, inputs)):
            return replace(node, input=replace(below, inputs=tuple(Limit(i, count) for i in inputs)))
        case _:
            return node


def _has_limit(node: LogicalNode) -> bool:
    """Return whether the plan has a limit at its root or already pushed into it."""
    match node:
        case Limit():
            return True
        case Projection(input):
            return _has_limit(input)
        case Apply(outer, _, ApplyKind.OPTIONAL):
            return _has_limit(outer)
        case _:
            return False
