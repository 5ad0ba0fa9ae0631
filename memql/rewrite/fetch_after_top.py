"""Defer property reads that the sort does not need until after the Top.

    Top(k, by n)                                      Projection(n, p.name AS name)
      Projection(n, p.name AS name)             =>      Top(k, by n)
        input                                             Projection(n, p)
                                                            input

    Projection(id, name)                              Projection(id, p.name AS name)
      Top(k, by id)                             =>      Top(k, by id)
        Projection(+ p.id AS id, p.name AS name)          Projection(+ p.id AS id)
          input                                             input

Holds for properties, labels and map projections of variables, and for subqueries and expressions over properties that
cannot fail. The input must be read-only, or the deferred read could see a later write. Helps because the deferred
expressions are evaluated for k rows instead of all rows (late materialisation).
"""

from __future__ import annotations

from msgspec.structs import replace

from ..plan.expr import (
    AllProperties,
    Call,
    Case,
    Expr,
    ListComprehension,
    Property,
    Quantifier,
    Subquery,
    Variable,
    children,
    free_variables,
)
from ..plan.failure import is_safe
from ..plan.nodes import LogicalNode, Projection, SortKey, Top
from ..plan.properties import is_volatile, writes
from .order_by_distance_to_knn import sorts_by_similarity
from .rule import RuleCatalog, rule


@rule(on=(Top, Projection))
def fetch_after_top(node: LogicalNode, catalog: RuleCatalog) -> LogicalNode:
    """Defer property reads that the sort does not need until after the Top."""
    match node:
        case Top(Projection(input, items, False), keys) if not writes(input):
            return _split(node, input, items, keys)
        case Projection(Top(Projection(input, below, True), keys) as top, items, False) if not writes(input):
            later = _deferrable(below, keys)
            read_within = frozenset[str]().union(*(free_variables(e) for _, e in items if not isinstance(e, Variable)))
            later = {name: expr for name, expr in later.items() if name not in read_within}
            if not later:
                return node
            kept = tuple((name, expr) for name, expr in below if name not in later)
            top = replace(top, input=Projection(input, kept, True) if kept else input)
            shown = ((n, later.get(e.name, e) if isinstance(e, Variable) else e) for n, e in items)
            return Projection(top, tuple(shown))
        case _:
            return node


def _deferrable(items: tuple[tuple[str, Expr], ...], keys: tuple[SortKey, ...]) -> dict[str, Expr]:
    """Return the items that can be deferred and that no sort key reads."""
    read = frozenset[str]().union(*(free_variables(k.expression) for k in keys))
    later = {name: expr for name, expr in items if name not in read and _may_wait(expr)}
    if sorts_by_similarity(keys):  # without these items, the Top could become an approximate search
        return {name: expr for name, expr in later.items() if not _is_computed(expr)}
    return later


def _is_computed(expr: Expr) -> bool:
    """Return whether ``expr`` does more than read, compare and list."""
    if isinstance(expr, Call | Property) and expr.safe_type is not None:
        return not isinstance(expr, Call) or expr.function not in ("properties", "labels")
    return isinstance(expr, Case | Quantifier | ListComprehension) or any(map(_is_computed, children(expr)))


def _may_wait(expr: Expr) -> bool:
    match expr:
        case Property(Variable()) | Call("properties" | "labels", (Variable(),)):
            return True
        case Subquery() | AllProperties():
            return is_safe(expr) and not is_volatile(expr)
        case _:
            return any(map(_may_wait, children(expr))) and is_safe(expr) and not is_volatile(expr)


def _split(top: Top, input: LogicalNode, items: tuple[tuple[str, Expr], ...], keys: tuple[SortKey, ...]) -> LogicalNode:
    later = _deferrable(items, keys)
    if not later:
        return top
    kept = {name: expr for name, expr in items if name not in later}
    subjects = frozenset[str]().union(*map(free_variables, later.values()))
    # The variables that deferred items read must not be shadowed by a projected column.
    if any(kept.get(s, Variable(s)) != Variable(s) or s in later for s in subjects):
        return top
    kept |= {subject: Variable(subject) for subject in sorted(subjects)}
    below = replace(top, input=Projection(input, tuple(kept.items())))
    return Projection(below, tuple((n, e if n in later else Variable(n)) for n, e in items))
