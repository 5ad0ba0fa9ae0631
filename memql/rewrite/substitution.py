"""Helpers for predicate pushdown: choose the conjuncts that may move, and rewrite them over the input's columns."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence

from memoradb.core.cancellation import check_cancelled

from ..plan.expr import (
    Call,
    Expr,
    Literal,
    Parameter,
    PathOf,
    Property,
    Subquery,
    Variable,
    children,
    free_variables,
    rewrite_up,
)
from ..plan.failure import cannot_fail


def parted(terms: Sequence[Expr], lowered: Callable[[Expr], Expr | None]) -> tuple[tuple[Expr, ...], tuple[Expr, ...]]:
    """Split conjuncts into those to push down, as rewritten by ``lowered``, and those that stay.

    Each conjunct is evaluated only on the rows that passed the earlier ones. Reordering could therefore add or hide
    errors, so a conjunct overtakes another only if neither can fail.
    """
    down: list[Expr] = []
    stay: list[Expr] = []
    safe = True
    for term in terms:
        moved = lowered(term) if not stay or (safe and cannot_fail(term)) else None
        if moved is None:
            stay.append(term)
            safe = safe and cannot_fail(term)
        else:
            down.append(moved)
    return tuple(down), tuple(stay)


def is_cheap(expr: Expr) -> bool:
    """Return whether ``expr`` is cheap enough to evaluate twice."""
    match expr:
        case Variable() | Literal() | Parameter() | Property(Variable()):
            return True
        case Call("id" | "elementid" | "type" | "labels", (Variable(),)):
            return True
        case _:
            return False


def below(expr: Expr, made: Mapping[str, Expr], may_repeat: Callable[[Expr], bool] = is_cheap) -> Expr | None:
    """Replace the columns in ``made`` by their definitions; return None if that would repeat expensive work.

    Subqueries and paths refer to columns by name, so the result is also None if they use a replaced column.
    """
    check_cancelled()
    changed = {name: x for name in free_variables(expr) if (x := made.get(name, Variable(name))) != Variable(name)}
    if not changed:
        return expr
    if not all(map(may_repeat, changed.values())) or _names_any(expr, changed):
        return None
    return rewrite_up(expr, lambda x: changed.get(x.name, x) if isinstance(x, Variable) else x)


def _names_any(expr: Expr, changed: Mapping[str, Expr]) -> bool:
    match expr:
        case PathOf(elements):
            return not changed.keys().isdisjoint(elements)
        case Subquery():
            return not changed.keys().isdisjoint(expr.arguments)
        case _:
            return any(_names_any(child, changed) for child in children(expr))
