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

from ..plan.failure import cannot_fail
from ..plan.nodes import LogicalNode, Selection, Union
from ..plan.properties import is_volatile
from .push_filter_below_grouping import is_same_for_equals
from .rule import RuleCatalog, rule


@rule(on=Selection)
def push_filter_into_union(node: LogicalNode, catalog: RuleCatalog) -> LogicalNode:
    """Push a filter into each branch of a UNION."""
    match node:
        case Selection(Union(inputs, _, all_rows) as union, predicate):
            keeps_rows = all_rows or (cannot_fail(predicate) and is_same_for_equals(predicate, frozenset()))
            if is_volatile(predicate) or not keeps_rows:
                return node
            return replace(union, inputs=tuple(Selection(i, predicate) for i in inputs))
        case _:
            return node
