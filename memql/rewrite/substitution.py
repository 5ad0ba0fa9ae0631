"""Helpers for moving expressions: choose the conjuncts that may move, and replace names by their definitions."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence

from msgspec.structs import replace

from memoradb.core.concurrency.cancellation import check_cancelled

from ..plan.expr import (
    Call,
    Expr,
    IsNull,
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
from ..plan.nodes import Apply, Argument, LogicalNode, Projection
from ..plan.properties import argument_variables, expressions_of, pattern_arguments
from ..plan.transform import map_children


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


def is_name(item: tuple[str, Expr]) -> bool:
    """Return whether an item of a projection defines a column, instead of passing one on."""
    name, expr = item
    return type(expr) is not Variable or expr.name != name


def below(expr: Expr, made: Mapping[str, Expr], may_repeat: Callable[[Expr], bool] = is_cheap) -> Expr | None:
    """Replace the columns in ``made`` by their definitions; return None if ``may_repeat`` refuses one of them.

    Paths and patterns refer to columns by name, so the result is also None if they use a replaced column. Inside a
    subquery a definition runs for each of its rows, so there it must be cheap or constant.
    """
    check_cancelled()
    changed = {name: made[name] for name in free_variables(expr) if name in made and is_name((name, made[name]))}
    if not changed:
        return expr
    if not all(map(may_repeat, changed.values())) or _needs_column(expr, changed):
        return None

    def replaced(part: Expr) -> Expr:
        if type(part) is Subquery and not changed.keys().isdisjoint(part.arguments):
            plan = defined_inside(part.plan, changed)  # pyright: ignore[reportArgumentType]
            return replace(part, plan=plan, arguments=argument_variables(plan))
        return changed.get(part.name, part) if type(part) is Variable else part

    return rewrite_up(expr, replaced)


def _needs_column(expr: Expr, changed: Mapping[str, Expr]) -> bool:
    match expr:
        case PathOf(elements):
            return not changed.keys().isdisjoint(elements)
        case Subquery(_, plan, arguments):
            used = [name for name in arguments if name in changed]
            if any(free_variables(changed[name]) and not is_cheap(changed[name]) for name in used):
                return True
            return not pattern_arguments(plan).isdisjoint(used)  # pyright: ignore[reportArgumentType]
        case _:
            return any(_needs_column(child, changed) for child in children(expr))


def defined_inside(inner: LogicalNode, made: Mapping[str, Expr]) -> LogicalNode:
    """Return an inner plan that computes the columns ``made`` itself. ``lift_names`` then substitutes them."""
    match inner:
        case Argument(variables):
            items = tuple((name, made[name]) for name in variables if name in made)
            if not items:
                return inner
            reads = [read for _, expr in items for read in sorted(free_variables(expr))]
            passed = dict.fromkeys([*(name for name in variables if name not in made), *reads])
            return Projection(Argument(tuple(passed)), items, True)
        case Apply(outer):  # its inner plan has an Argument of its own
            return replace(inner, outer=defined_inside(outer, made))
        case _:
            return map_children(inner, lambda child: defined_inside(child, made))


def always_reads(expr: Expr, name: str) -> bool:
    """Return whether every evaluation of ``expr`` that succeeds reads a column."""
    if type(expr) in (Call, Property, IsNull):
        return any(always_reads(child, name) for child in children(expr))
    return expr == Variable(name)


def reads_of(node: LogicalNode) -> frozenset[str]:
    """Return the columns that the expressions of a node read."""
    return frozenset[str]().union(*map(free_variables, expressions_of(node)))
