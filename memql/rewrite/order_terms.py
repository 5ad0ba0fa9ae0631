"""Evaluate cheap conjuncts before expensive ones.

    Selection(EXISTS { ... } AND p.name CONTAINS 'a' AND p.age > 3)
        =>     Selection(p.age > 3 AND p.name CONTAINS 'a' AND EXISTS { ... })

Holds for conjuncts that cannot fail: each is evaluated on the rows that passed the earlier ones, and any order keeps
the same rows. A conjunct that can fail keeps its position, and no other moves past it. Conjuncts of equal cost keep
their order. Helps because a subquery runs only for rows that pass all other conditions (predicate migration,
Hellerstein and Stonebraker 1993).
"""

from __future__ import annotations

from ..cost.constants import Costs
from ..cost.evaluation import cheap_first
from ..plan.expr import And, Expr, rewrite_up
from ..plan.nodes import LogicalNode
from .expressions import map_expressions
from .rule import RuleCatalog, rule


@rule(on=And)
def order_terms(node: LogicalNode, catalog: RuleCatalog) -> LogicalNode:
    """Evaluate cheap conjuncts before expensive ones."""
    return map_expressions(node, lambda expr: rewrite_up(expr, lambda part: _ordered(part, catalog.costs)))


def _ordered(expr: Expr, costs: Costs) -> Expr:
    if not isinstance(expr, And):
        return expr
    ordered = cheap_first(expr.operands, costs)
    return expr if all(a is b for a, b in zip(ordered, expr.operands, strict=True)) else And(tuple(ordered))
