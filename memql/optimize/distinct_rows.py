"""Find the Match nodes whose duplicate rows cannot affect the result, so that ``Reach`` may omit them.

DISTINCT, EXISTS, semijoins and duplicate-insensitive aggregates treat their input as a set. Projections, filters and
further matches pass that property down. LIMIT, SKIP, other aggregates, writes and volatile expressions need every row.
"""

from __future__ import annotations

from ..plan import expr as e
from ..plan import nodes
from ..plan.memo import remembered
from ..plan.nodes import ApplyKind, LogicalNode
from ..plan.properties import expressions_of, is_volatile, plan_is_volatile, writes
from ..plan.transform import children
from ..syntax.ast_expr import SubqueryKind


@remembered
def matches_as_sets(root: LogicalNode) -> frozenset[int]:
    """Return the ``id`` of each Match and PathSearch in ``root`` whose output is consumed as a set."""
    sets: set[int] = set()
    bags: set[int] = set()

    def visit(node: LogicalNode, as_set: bool) -> None:
        if isinstance(node, nodes.Match | nodes.PathSearch):
            (sets if as_set else bags).add(id(node))
        expressions = expressions_of(node)
        for expr in expressions:
            inside(expr)
        for child, counts in zip(children(node), _counted(node, as_set, expressions), strict=True):
            visit(child, not counts)

    def inside(expr: e.Expr) -> None:
        if isinstance(expr, e.Subquery):
            visit(expr.plan, expr.kind is SubqueryKind.EXISTS)  # pyright: ignore[reportArgumentType]
        for child in e.children(expr):
            inside(child)

    visit(root, False)
    return frozenset(sets - bags)  # a shared Match qualifies only if all its uses do


def _counted(node: LogicalNode, as_set: bool, expressions: list[e.Expr]) -> list[bool]:
    """Return for each child whether its duplicates matter. ``as_set``: those of ``node`` itself do not."""
    below = children(node)
    all_counted = [True] * len(below)
    if any(map(is_volatile, expressions)):
        return all_counted
    match node:
        case nodes.Distinct():
            return [False]
        case nodes.Aggregation(_, _, aggregates):
            return [not all(a.ignores_duplicates for a in aggregates)]
        case nodes.Union(_, _, keeps_repeats):
            return [keeps_repeats and not as_set] * len(below)
        case nodes.Apply(outer, inner, kind):
            if kind is ApplyKind.UNIT or writes(inner) or writes(outer) or plan_is_volatile(inner):
                return all_counted
            return [not as_set, kind not in (ApplyKind.SEMI, ApplyKind.ANTI) and not as_set]
        case (
            nodes.Match() | nodes.PathSearch() | nodes.Selection() | nodes.Projection() | nodes.Unwind() | nodes.Sort()
        ):
            return [not as_set] * len(below)
        case _:
            return all_counted
