"""The one order in which the predicates of a pattern are first evaluated, once their variables are bound."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from ..plan.expr import Expr, subqueries_in
from ..plan.failure import cannot_fail
from .constants import Costs
from .evaluation import cheap_first, evaluation_ns
from .selectivity import Selectivity

REJECTED_MIN: Final = 0.01
"""The least share of rows that a predicate is assumed to reject. Below it, estimates say little, and price decides."""


def predicate_order(predicates: Sequence[Expr], selectivity: Selectivity, costs: Costs) -> list[Expr]:
    """Put subqueries last, except before a term that is too slow for a kernel and pays more for each rejected row.

    A subquery never passes an earlier term if either may fail. It would hide errors, or be lenient for nothing.
    """
    ordered = cheap_first(predicates, costs)
    subqueries = [term for term in ordered if subqueries_in(term)]
    if not subqueries:
        return ordered
    plain = [term for term in ordered if not subqueries_in(term)]
    if all(evaluation_ns(term, costs) <= costs.apply_row_ns for term in plain):
        return plain + subqueries
    written = {id(term): number for number, term in enumerate(predicates)}

    def may_pass(subquery: Expr, term: Expr) -> bool:
        return written[id(subquery)] < written[id(term)] or (cannot_fail(subquery) and cannot_fail(term))

    def price(term: Expr) -> float:
        return selectivity.work_ns(term, costs) / max(1.0 - selectivity.of(term), REJECTED_MIN)

    def yields(term: Expr, subquery: Expr) -> bool:
        return evaluation_ns(term, costs) > costs.apply_row_ns and price(subquery) < price(term)

    found: list[Expr] = []
    for subquery in subqueries:
        while plain and not (yields(plain[0], subquery) and all(may_pass(subquery, term) for term in plain)):
            found.append(plain.pop(0))
        found.append(subquery)
    return found + plain
