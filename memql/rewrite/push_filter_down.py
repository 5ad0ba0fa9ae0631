"""Push filters into patterns and below projections.

    Selection(p)                        Match(graph, predicates + p)
      Match(graph)               =>

    Selection(x > 3)                    Projection(n.a AS x, ...)
      Projection(n.a AS x, ...)  =>       Selection(n.a > 3)
        input                               input

Holds for any conjunct, including subqueries, which read only their arguments. Inside a pattern graph, the planner
applies a conjunct as soon as its variables are bound, or turns it into an index lookup. Below a projection, a conjunct
sees the same rows and so raises the same errors. The projected columns it reads are replaced by their definitions. The
other items are then computed on fewer rows, which lazy evaluation allows unless an item is volatile. A definition that
is more than a variable, a property or a constant must be small, and the move must hide no error: an item that can fail
must be the only one, and the first conjunct that moves for a definition must always read it. A join condition is worth
computing its keys twice in any case. Aggregations, DISTINCT, UNWIND, UNION and CALL subqueries have their own rules.
Filters never move below LIMIT, SKIP, an update or a procedure call. A call of ``apoc.util.validatePredicate`` and the
conjuncts after it stay outside the pattern, where their order holds.
"""

from __future__ import annotations

from msgspec.structs import replace

from ..plan.expr import Call, Expr, PathOf, conjunction, conjuncts, free_variables, subqueries_in
from ..plan.failure import is_safe, may_filter_early
from ..plan.nodes import LogicalNode, Match, Projection, Selection
from ..plan.properties import before_assertion, is_small, is_volatile
from .rule import RuleCatalog, rule
from .substitution import always_reads, below, parted


@rule(on=Selection)
def push_filter_down(node: LogicalNode, catalog: RuleCatalog) -> LogicalNode:
    """Push filters into patterns and below projections."""
    match node:
        case Selection(Match() as match, predicate):
            down, stay = before_assertion(conjuncts(predicate))
            if stay and not down:
                return node
            moved = replace(match, graph=replace(match.graph, predicates=match.graph.predicates + down))
            return Selection(moved, conjunction(stay)) if stay else moved
        case Selection(Selection(input, inner), outer):
            return Selection(input, conjunction(conjuncts(inner) + conjuncts(outer)))
        case Selection(Projection(input, items, _) as projection, predicate):
            if any(is_volatile(expression) for _, expression in items):
                return node
            down, stay = parted(conjuncts(predicate), _Lowering(projection).term)
            if not down:
                return node
            moved = replace(projection, input=Selection(input, conjunction(down)))
            return Selection(moved, conjunction(stay)) if stay else moved
        case _:
            return node


class _Lowering:
    """Rewrites the conjuncts above a projection, in their order, over its input."""

    def __init__(self, projection: Projection) -> None:
        self._input, self._made = projection.input, dict(projection.items)
        self._tested: set[str] = set()
        """The items that a conjunct below evaluates for every row that reaches it."""

    def term(self, term: Expr) -> Expr | None:
        """Return ``term`` over the input, or None if it must stay."""
        return below(term, self._made) or self._computed(term) or _join_below(term, self._made)

    def _computed(self, term: Expr) -> Expr | None:
        failing = [name for name, item in self._made.items() if not is_safe(item) and name not in self._tested]
        if len(failing) > 1 or (failing and not always_reads(term, failing[0])):
            return None
        moved = below(term, self._made, _may_substitute) if may_filter_early(self._input) else None
        if moved is None or not is_small(moved):
            return None
        self._tested.update(failing)
        return moved


def _may_substitute(definition: Expr) -> bool:
    return type(definition) is not PathOf and is_small(definition)  # conditions on paths have rules of their own


def _join_below(term: Expr, made: dict[str, Expr]) -> Expr | None:
    """Rewrite an equality over the projection's input if it can join there, which is worth computing its keys twice."""
    if not isinstance(term, Call) or term.function != "=":
        return None
    match below(term, made, lambda item: is_small(item) and not subqueries_in(item)):
        case Call(_, (one, other)) as moved if is_small(moved):
            mine, its = free_variables(one), free_variables(other)
            return moved if mine and its and not mine & its else None
        case _:
            return None
