"""Turn a CALL subquery that only counts rows into a COUNT expression.

    Apply(n)                              Projection(+ COUNT { q } AS n)
      outer                                 outer
      Aggregation(n = count(*))    =>
        q

Holds when the inner plan is an aggregation with no keys and a single count(*): it yields one row per outer row, and
COUNT { } yields the same number. An unused expression is never evaluated, whereas CALL always runs, so the inner plan
must be unable to fail, read-only and not volatile. Helps because an expression needs no join with the outer rows, and
later steps can rewrite comparisons on it, defer it past a LIMIT or share it.
"""

from __future__ import annotations

from ..plan.expr import Subquery
from ..plan.failure import plan_is_safe
from ..plan.nodes import Aggregate, Aggregation, Apply, ApplyKind, LogicalNode, Projection
from ..plan.properties import argument_variables, plan_is_volatile
from ..syntax.ast_expr import SubqueryKind
from .rule import RuleCatalog, rule


@rule(on=Apply)
def call_to_count(node: LogicalNode, catalog: RuleCatalog) -> LogicalNode:
    """Turn a CALL subquery that only counts rows into a COUNT expression."""
    match node:
        case Apply(outer, Aggregation(input, (), (Aggregate(name, "count", ()),)), ApplyKind.CROSS, (shown,)):
            if name != shown or not plan_is_safe(input) or plan_is_volatile(input):
                return node
            counted = Subquery(SubqueryKind.COUNT, input, argument_variables(input))
            return Projection(outer, ((name, counted),), True)
        case _:
            return node
