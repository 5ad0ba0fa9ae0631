"""Push a filter into each branch of a UNION.

    Selection(p)              Union ALL
      Union ALL          =>     Selection(p)
        a                         a
        b                       Selection(p)
                                  b

Holds for UNION ALL with any non-volatile p: the same rows are tested in the same order. For UNION, p must be unable to
fail and must use columns only as whole values, because only the first of two equal but non-identical rows (1 and 1.0)
survives deduplication. Helps because each branch can use an index for the filter.
"""

from __future__ import annotations

from msgspec.structs import replace

from ..plan.expr import Expr, HasLabels, Property, Subquery, children
from ..plan.failure import cannot_fail
from ..plan.nodes import LogicalNode, Selection, Union
from ..plan.properties import is_volatile
from .rule import RuleCatalog, rule


@rule(on=Selection)
def push_filter_into_union(node: LogicalNode, catalog: RuleCatalog) -> LogicalNode:
    """Push a filter into each branch of a UNION."""
    match node:
        case Selection(Union(inputs, _, all_rows) as union, predicate):
            if is_volatile(predicate) or not (all_rows or (cannot_fail(predicate) and _reads_whole(predicate))):
                return node
            return replace(union, inputs=tuple(Selection(i, predicate) for i in inputs))
        case _:
            return node


def _reads_whole(expr: Expr) -> bool:
    """Return whether ``expr`` is free of property accesses, label tests and subqueries."""
    return not isinstance(expr, (Property, HasLabels, Subquery)) and all(map(_reads_whole, children(expr)))
