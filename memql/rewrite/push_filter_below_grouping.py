"""Push filters on grouping keys below an aggregation or DISTINCT.

    Selection(k > 3 AND n > 1)                     Selection(n > 1)
      Aggregation(keys a.k AS k; n = count(*))  =>   Aggregation(keys a.k AS k; n = count(*))
        input                                          Selection(a.k > 3)
                                                         input

    Selection(p)                                   Distinct(columns)
      Distinct(columns)                         =>   Selection(p)

Holds for a conjunct that reads only keys, cannot fail, and has the same result for every row of a group. Equal but
non-identical values (1 and 1.0) share a group, so keys may only be used whole (comparisons, IN, null tests), except for
the properties and labels of elements. The filter then keeps or drops entire groups. The aggregates must be unable to
fail on the dropped rows: count, collect, min and max of expressions that cannot fail. Helps because the filter may use
an index, and rejected rows are never grouped.
"""

from __future__ import annotations

from ..plan.expr import (
    AllProperties,
    Call,
    Expr,
    HasLabels,
    ListComprehension,
    Property,
    Quantifier,
    Subquery,
    Variable,
    children,
    conjunction,
    conjuncts,
    free_variables,
)
from ..plan.failure import SAFE_AGGREGATES, cannot_fail, is_safe
from ..plan.nodes import Aggregation, Distinct, LogicalNode, Selection
from ..plan.properties import bound_elements
from .rule import RuleCatalog, rule
from .substitution import below, parted


@rule(on=Selection)
def push_filter_below_grouping(node: LogicalNode, catalog: RuleCatalog) -> LogicalNode:
    """Push filters on grouping keys below an aggregation or DISTINCT."""
    match node:
        case Selection(Aggregation(input, keys, aggregates), predicate) if keys:
            safe = all(a.function in SAFE_AGGREGATES and all(map(is_safe, a.arguments)) for a in aggregates)
            if not safe or not all(is_safe(e) for _, e in keys):
                return node
            elements = bound_elements(node.input)
            down, stay = _parted(predicate, dict(keys), frozenset(elements))
            if not down:
                return node
            grouped: LogicalNode = Aggregation(Selection(input, conjunction(down)), keys, aggregates)
        case Selection(Distinct(input, columns), predicate):
            elements = bound_elements(input)
            down, stay = _parted(predicate, {c: Variable(c) for c in columns}, frozenset(elements))
            if not down:
                return node
            grouped = Distinct(Selection(input, conjunction(down)), columns)
        case _:
            return node
    return Selection(grouped, conjunction(stay)) if stay else grouped


def _parted(
    predicate: Expr, keys: dict[str, Expr], elements: frozenset[str]
) -> tuple[tuple[Expr, ...], tuple[Expr, ...]]:
    """Split the conjuncts into those to push down, rewritten over the input columns, and the rest."""

    def lowered(term: Expr) -> Expr | None:
        if not free_variables(term) <= keys.keys() or not cannot_fail(term) or not is_same_for_equals(term, elements):
            return None
        moved = below(term, keys)
        return None if moved is None or not cannot_fail(moved) else moved

    return parted(conjuncts(predicate), lowered)


def is_same_for_equals(expr: Expr, elements: frozenset[str]) -> bool:
    """Return whether ``expr`` has the same result for equal values: it may only access the contents of elements."""
    match expr:
        case Property(Variable(name)) | HasLabels(Variable(name)):
            return name in elements
        case Property() | HasLabels():
            return free_variables(expr) <= elements
        case Call("IN", (item, items)) if not free_variables(items):
            return is_same_for_equals(item, elements)
        case Subquery() | Quantifier() | ListComprehension() | AllProperties():
            return free_variables(expr) <= elements
        case Call() if expr.safe_type is not None:  # such as toString, which tells 1 from 1.0
            return free_variables(expr) <= elements
        case _:
            return all(is_same_for_equals(child, elements) for child in children(expr))
