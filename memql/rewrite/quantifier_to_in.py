"""Replace a quantifier that searches a list for one value by ``IN``.

    any(v IN list WHERE v = x)                                     =>     x IN list
    none(v IN list WHERE v = x), all(v IN list WHERE v <> x)       =>     NOT x IN list

Holds if ``x`` does not depend on ``v`` and cannot fail. Helps because ``IN`` uses sets and indexes.
"""

from __future__ import annotations

from ..plan.expr import Quantifier, rewrite_up
from ..plan.membership import quantifier_as_in
from ..plan.nodes import LogicalNode
from .expressions import map_expressions
from .rule import RuleCatalog, rule


@rule(on=Quantifier)
def quantifier_to_in(node: LogicalNode, catalog: RuleCatalog) -> LogicalNode:
    """Replace a quantifier that searches a list for one value by ``IN``."""
    return map_expressions(node, lambda expr: rewrite_up(expr, lambda x: quantifier_as_in(x) or x))
