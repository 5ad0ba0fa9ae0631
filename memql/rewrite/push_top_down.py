"""Select the top rows before running an OPTIONAL MATCH for them.

    Top(k, by p.name)                  Top(k, by p.name)
      OptionalApply            =>        OptionalApply
        outer                              Top(k, by p.name)
        inner                                outer
                                           inner

Holds when the sort keys read only the outer side, possibly through projections that keep their input columns. OPTIONAL
MATCH yields at least one row per outer row, grouped in outer order, so the top k rows come from the top k outer rows.
The sort is stable, so ties resolve the same way. The inner plan must be unable to fail, since it is skipped for the
other rows. The input must be read-only and not volatile, and k must be constant. With SKIP s, k + s rows are kept.
Helps because the inner plan runs for only k rows.
"""

from __future__ import annotations

from msgspec.structs import replace

from ..plan.expr import Expr, Literal, Parameter, free_variables
from ..plan.failure import is_safe, plan_is_safe
from ..plan.nodes import Apply, ApplyKind, LogicalNode, Projection, SortKey, Top
from ..plan.properties import is_volatile, output_columns, plan_is_volatile, writes
from .rule import RuleCatalog, rule
from .substitution import below as said_below


@rule(on=Top)
def push_top_down(node: LogicalNode, catalog: RuleCatalog) -> LogicalNode:
    """Select the top rows before running an OPTIONAL MATCH for them."""
    match node:
        case Top(input, keys, limit, skip):
            count = _sum(limit, skip)
            pushed = None if count is None else _pushed(input, keys, count)
            if pushed is None or writes(input) or plan_is_volatile(input):
                return node
            return replace(node, input=pushed)
        case _:
            return node


def _sum(limit: Expr, skip: Expr | None) -> Expr | None:
    match limit, skip:
        case ((Literal() | Parameter()), None):
            return limit
        case Literal(int(k)), Literal(int(s)):
            return Literal(k + s)
        case _:
            return None


def _pushed(node: LogicalNode, keys: tuple[SortKey, ...], count: Expr) -> LogicalNode | None:
    """Insert a Top on the outer side of the lowest eligible optional match; return None if there is none."""
    match node:
        case Projection(input, items, True):
            lowered = [said_below(k.expression, dict(items)) for k in keys]
            if any(x is None or is_volatile(x) for x in lowered):
                return None
            below = tuple(replace(k, expression=x) for k, x in zip(keys, lowered, strict=True) if x is not None)
            pushed = _pushed(input, below, count)
            return None if pushed is None else replace(node, input=pushed)
        case Apply(outer, inner, ApplyKind.OPTIONAL) if plan_is_safe(inner):
            reads = frozenset[str]().union(*(free_variables(k.expression) for k in keys))
            if not reads <= output_columns(outer) or not all(is_safe(k.expression) for k in keys):
                return None
            further = _pushed(outer, keys, count)
            if further is not None:
                return replace(node, outer=further)
            return None if isinstance(outer, Top) else replace(node, outer=Top(outer, keys, count))
        case _:
            return None
