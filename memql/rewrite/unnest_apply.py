"""Inline a subquery that only matches, filters and projects.

    Apply(q, n)                           Projection(+ q.name AS n)
      outer                                 Match((p)-->(q))
      Projection(q, q.name AS n)    =>        outer
        Match((p)-->(q))
          Argument(p)

Holds for CALL { } and for the output of ``optional_to_match`` when the inner plan is read-only, not volatile and has no
operator that works per outer row (LIMIT, DISTINCT, sorting, grouping, UNION). Such a plan yields the same rows in the
same order whether it runs once or per row (the trivial case of Neumann and Kemper 2015). If the outer side is just the
statement's initial row, any inner plan qualifies. Column names are unique per statement, so inner columns cannot clash
with outer ones. Helps because the join planner sees one pattern instead of two.
"""

from __future__ import annotations

from msgspec.structs import replace

from ..plan.expr import Variable
from ..plan.nodes import Apply, ApplyKind, Argument, LogicalNode, Match, Projection, Selection, Unwind
from ..plan.properties import plan_is_volatile
from .rule import RuleCatalog, rule


@rule(on=Apply)
def unnest_apply(node: LogicalNode, catalog: RuleCatalog) -> LogicalNode:
    """Inline a subquery that only matches, filters and projects."""
    match node:
        case Apply(Argument(()), inner, ApplyKind.CROSS):
            return inner
        case Apply(outer, inner, ApplyKind.CROSS) if not plan_is_volatile(inner):
            return _over(inner, outer) or node
        case _:
            return node


def _over(inner: LogicalNode, outer: LogicalNode) -> LogicalNode | None:
    """Replace the Argument of ``inner`` with ``outer``; return None if ``inner`` cannot be inlined."""
    match inner:
        case Argument():
            return outer
        case Match(input) | Selection(input) | Unwind(input):
            over = _over(input, outer)
            return None if over is None else replace(inner, input=over)
        case Projection(input, items):
            over = _over(input, outer)
            if over is None:
                return None
            made = tuple((name, e) for name, e in items if e != Variable(name))
            return Projection(over, made, True) if made else over
        case _:
            return None
