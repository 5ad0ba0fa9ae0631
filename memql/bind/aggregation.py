"""Detect aggregate calls and collect them while a projection is bound."""

from __future__ import annotations

from collections.abc import Mapping

from msgspec import Struct, field

from ..functions.registry import family_of, lookup
from ..plan.expr import Expr
from ..plan.nodes import Aggregate
from ..syntax import ast_expr as e
from ..syntax.walk import walk
from .scope import BoundVariable

AGGREGATES = frozenset(
    ("count", "sum", "avg", "min", "max", "collect", "percentilecont", "percentiledisc", "stdev", "stdevp")
)


class Aggregation(Struct):
    """Binding state of an aggregating projection: its grouping keys and the aggregates found so far."""

    keys: Mapping[e.Expression, BoundVariable]
    found: dict[str, Aggregate] = field(default_factory=dict)
    """Keyed by the ``repr`` of the call, which distinguishes 1, 1.0 and true."""
    is_complete: bool = False
    """The items are bound. An aggregate in ORDER BY then refers to one of them, even if it is volatile."""
    effects: dict[str, Expr] = field(default_factory=dict)
    """The aggregates that change something, by their column. They run even if nothing reads them."""


def is_aggregate(name: str) -> bool:
    """Return whether a function aggregates."""
    if "." in name and family_of(name):
        return (found := lookup(name)) is not None and found.aggregate
    return name.lower() in AGGREGATES


def contains_aggregate(expr: e.Expression) -> bool:
    """Return whether ``expr`` calls an aggregate function outside of subqueries."""
    return any(type(x) is e.FunctionCall and is_aggregate(x.name) for x in walk(expr, _OF_THEIR_OWN))


_OF_THEIR_OWN = (e.SubqueryExpression, e.PatternComprehension, e.PatternExpression)
