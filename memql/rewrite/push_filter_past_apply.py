"""Push filters to the outer or inner side of a subquery.

    Selection(p and q)                       OptionalApply
      OptionalApply                   =>       Selection(p)         where p reads the outer side alone,
        outer                                    outer
        inner                                  inner                and q stays

    Selection(p and q)                       Apply
      Apply                           =>       Selection(p)
        outer                                    outer
        inner                                  Selection(q)         where q reads the inner side alone
                                                 inner

Holds for outer conjuncts if the inner plan cannot fail, since it runs for fewer rows. OPTIONAL MATCH yields every outer
row at least once, so the conjuncts see the same rows. CALL drops outer rows that have no inner rows, so there the
conjuncts must be unable to fail. Inner conjuncts see the same rows in the same order, but cannot move into an OPTIONAL
MATCH, where rejected rows would come back as nulls. Helps because the subquery runs for fewer outer rows and can use an
index for its own.
"""

from __future__ import annotations

from msgspec.structs import replace

from ..plan.expr import Expr, conjunction, conjuncts, free_variables
from ..plan.failure import cannot_fail, plan_is_safe
from ..plan.nodes import Apply, ApplyKind, LogicalNode, Selection
from ..plan.properties import is_volatile, output_columns, writes
from .rule import RuleCatalog, rule
from .substitution import parted


@rule(on=Selection)
def push_filter_past_apply(node: LogicalNode, catalog: RuleCatalog) -> LogicalNode:
    """Push filters to the outer or inner side of a subquery."""
    match node:
        case Selection(Apply(outer, inner, ApplyKind.CROSS | ApplyKind.OPTIONAL as kind, made) as apply, predicate):
            if writes(inner):
                return node
            optional, brought = kind is ApplyKind.OPTIONAL, frozenset(made)

            def outwards(term: Expr) -> Expr | None:
                """Return ``term`` if it can move to the outer side."""
                reads_outer = not free_variables(term) & brought and not is_volatile(term)
                return term if reads_outer and (optional or cannot_fail(term)) and plan_is_safe(inner) else None

            def inwards(term: Expr) -> Expr | None:
                """Return ``term`` if it can move to the inner side."""
                return term if free_variables(term) <= output_columns(inner) and not is_volatile(term) else None

            outer_terms, terms = parted(conjuncts(predicate), outwards)
            inner_terms, stay = ((), terms) if optional else parted(terms, inwards)
            if not outer_terms and not inner_terms:
                return node
            moved = replace(
                apply,
                outer=Selection(outer, conjunction(outer_terms)) if outer_terms else outer,
                inner=Selection(inner, conjunction(inner_terms)) if inner_terms else inner,
            )
            return Selection(moved, conjunction(stay)) if stay else moved
        case _:
            return node
