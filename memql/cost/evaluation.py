"""Rough per-row costs of expressions, used to evaluate cheap predicates first and expensive ones on few rows."""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial
from typing import Final

from memoradb.core.concurrency.cancellation import check_cancelled

from ..plan.expr import (
    Call,
    Expr,
    ListComprehension,
    Literal,
    Parameter,
    Property,
    Quantifier,
    Reduce,
    Subquery,
    Variable,
    children,
    free_variables,
    subqueries_in,
)
from ..plan.failure import cannot_fail
from ..plan.properties import is_volatile
from .constants import DEFAULT_COSTS, Costs

_COMPARISONS: Final = frozenset(("=", "<>", "<", "<=", ">", ">=", "NOT", "XOR", "+", "-", "*", "/", "%", "id", "IN"))
_TEXT: Final = frozenset(("STARTS WITH", "ENDS WITH", "CONTAINS", "tolower", "toupper", "lower", "upper"))


def evaluation_ns(expr: Expr, costs: Costs = DEFAULT_COSTS) -> float:
    """Estimate the nanoseconds to evaluate ``expr``, including its operands, for one row."""
    check_cancelled()
    match expr:
        case Literal() | Parameter() | Variable():
            return 0.0
        case Property():
            own = costs.property_ns
        case Call("IN", (_, Property(Variable()))):  # stored lists are Python objects
            own = costs.call_ns
        case Call(name) if name in _COMPARISONS:
            own = costs.comparison_ns
        case Call(name) if name in _TEXT:
            own = costs.text_ns
        case Call("=~"):
            own = costs.regex_ns
        case Call(name) if name.startswith("vector."):
            own = costs.similarity_ns
        case Call() | ListComprehension() | Quantifier() | Reduce():
            own = costs.call_ns
        case Subquery():
            return costs.subquery_ns
        case _:
            own = costs.comparison_ns
    operands = sum(evaluation_ns(child, costs) for child in children(expr))
    is_constant = not operands and not free_variables(expr)  # it is computed once
    return 0.0 if is_constant and not is_volatile(expr) else own + operands


def filter_ns(predicate: Expr, costs: Costs) -> float:
    """Estimate the nanoseconds to test one row. All predicates that kernels evaluate quickly count the same."""
    own = evaluation_ns(predicate, costs)
    if own <= costs.apply_row_ns:
        return costs.filter_row_ns
    return costs.apply_row_ns if subqueries_in(predicate) else own


def cheap_first(terms: Sequence[Expr], costs: Costs = DEFAULT_COSTS) -> list[Expr]:
    """Sort the terms of an AND by cost. A term that may fail keeps its position, and no term moves past it."""
    cost = partial(evaluation_ns, costs=costs)
    out: list[Expr] = []
    run: list[Expr] = []
    for term in terms:
        if cannot_fail(term):
            run.append(term)
        else:
            out += [*sorted(run, key=cost), term]
            run = []
    return out + sorted(run, key=cost)
