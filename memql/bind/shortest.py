"""Plan shortestPath() and allShortestPaths() whose MATCH has conditions on the path.

The result is the shortest path that satisfies the conditions, so they cannot wait until after the search. Such a path
leaves the pattern graph and becomes a ``PathSearch`` between its two ends. A condition on every node or relationship is
tested at each step. Any other is tested on whole paths, in order of length, which may have to try all of them.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence

from msgspec.structs import replace

from memoradb.core.errors import UnsupportedFeature

from ..plan import expr as b
from ..plan import nodes
from ..plan.nodes import LogicalNode, PathHop, PathStep, SearchedPath
from ..plan.pattern import PatternRelationship
from ..plan.properties import is_volatile
from ..syntax.ast_expr import QuantifierKind
from ..syntax.ast_pattern import PathMode


class ShortestSearch:
    """The search for one shortest-path ``relationship``, whose path has the column ``path``."""

    def __init__(self, relationship: PatternRelationship, path: str, fresh: Callable[[str], str]) -> None:
        self.relationship, self.path, self._fresh = relationship, path, fresh
        self.variables = frozenset((relationship.variable, path))
        ends = relationship.source, relationship.target
        self._first, self._last = ends[::-1] if relationship.reversed else ends

    def is_needed(self, terms: Sequence[b.Expr]) -> bool:
        """Return whether a longer path may match where the shortest does not."""
        assert self.relationship.length is not None
        own = (term for term in terms if b.free_variables(term) & self.variables)
        return self.relationship.length.low > 1 or any(self._upper_bound(term) is not term for term in own)

    def planned(self, plan: LogicalNode, terms: Sequence[b.Expr]) -> LogicalNode:
        """Extend ``plan``, which binds both ends, by the shortest paths that satisfy ``terms``."""
        relationship, first, last = self.relationship, b.Variable(self._first), b.Variable(self._last)
        assert relationship.length is not None
        hop, before, after = relationship.variable, self._fresh("n"), self._fresh("n")
        at_start: list[b.Expr] = [b.Call("<>", (first, last))] if relationship.length.low else []
        at_step: list[b.Expr] = []
        if relationship.hop_variable is not None and relationship.hop_predicate is not None:
            each = b.Quantifier(QuantifierKind.ALL, relationship.hop_variable, b.NULL, relationship.hop_predicate)
            at_step.append(_for_one(each, hop))
        whole: list[b.Expr] = []
        for term in terms:
            each = self._for_each(term)
            match each and each.source:
                case source if each and self._is_relationships(source):
                    at_step.append(_for_one(each, hop))
                case source if each and self._is_nodes(source):
                    at_start += (_for_one(each, self._first), _for_one(each, self._last))
                    at_step.append(_for_one(each, after))
                case b.Call("tail", (of,)) | b.Call("slice from", (of, b.Literal(1))) if each and self._is_nodes(of):
                    at_step.append(_for_one(each, after))
                case b.Call("slice", (of, b.Literal(1), b.Literal(-1))) if each and self._is_nodes(of):
                    at_step.append(b.Or((b.Call("=", (b.Variable(after), last)), _for_one(each, after))))
                    whole.append(term)  # a path may also pass through its last node
                case _ if self._upper_bound(term) is not term:
                    whole.append(term)
                case _:
                    pass
        # The first path that is too long ends the search, as if it had matched, and is dropped afterwards.
        bounds = tuple(filter(None, map(self._upper_bound, terms)))
        too_long = (b.Call("NOT", (b.Coalesce((bound, b.Literal(False))),)) for bound in bounds)
        predicate = b.conjunction(tuple(whole))
        direction = relationship.direction.reversed if relationship.reversed else relationship.direction
        hops = (PathHop(hop, relationship.types, direction),)
        step = PathStep((before, after), hops, relationship.length, b.conjunction(tuple(at_step)))
        path = SearchedPath(
            self.path,
            (PathStep((self._first,)), step, PathStep((self._last,))),
            b.Or((*too_long, predicate)) if bounds and whole else predicate,
            PathMode.WALK,
            trail=True,
            count=b.Literal(1),
            groups=relationship.shortest == "all",
            bound=(self._first, self._last),
        )
        return _filtered(nodes.PathSearch(_filtered(plan, at_start), path), bounds)

    def _for_each(self, term: b.Expr) -> b.Quantifier | None:
        """Return ``term`` as all() or none() if its predicate depends on nothing of the path but the list's item."""
        match term:
            case b.Call("NOT", (b.Quantifier(QuantifierKind.ANY) as some,)):
                return self._for_each(replace(some, kind=QuantifierKind.NONE))
            case b.Quantifier(QuantifierKind.ALL | QuantifierKind.NONE, _, _, test) if self._is_fixed(test):
                return term
            case _:
                return None

    def _upper_bound(self, term: b.Expr) -> b.Expr | None:
        """Return the upper bound on the path's length that ``term`` is or implies."""
        match term:
            case b.Call("<" | "<=", (size, most)) | b.Call(">" | ">=", (most, size)) if self._limits(size, most):
                return term
            case b.Call("=", (one, other)) if self._limits(one, other):
                return b.Call("<=", (one, other))
            case b.Call("=", (one, other)) if self._limits(other, one):
                return b.Call("<=", (other, one))
            case _:
                return None

    def _limits(self, size: b.Expr, most: b.Expr) -> bool:
        match size:
            case b.Call("length", (b.Variable(self.path),)):
                return self._is_fixed(most)
            case b.Call("size", (items,)) if self._is_relationships(items) or self._is_nodes(items):
                return self._is_fixed(most)
            case _:
                return False

    def _is_fixed(self, expr: b.Expr) -> bool:
        return not b.free_variables(expr) & self.variables and not is_volatile(expr)

    def _is_relationships(self, expr: b.Expr | None) -> bool:
        return expr in (b.Variable(self.relationship.variable), b.Call("relationships", (b.Variable(self.path),)))

    def _is_nodes(self, expr: b.Expr | None) -> bool:
        return expr == b.Call("nodes", (b.Variable(self.path),))


def with_searches(
    plan: LogicalNode, searches: Sequence[ShortestSearch], terms: Sequence[b.Expr], others: Sequence[b.Expr]
) -> LogicalNode:
    """Extend ``plan`` by ``searches``. Each of ``terms`` constrains the last search that it reads.

    ``others`` are the conditions inside the MATCH's repeated relationships, which are tested before the searches end.
    """
    unbound = frozenset[str]().union(*(search.variables for search in searches))
    if any(b.free_variables(condition) & unbound for condition in others):
        raise UnsupportedFeature(
            "A repeated relationship cannot read a shortest path of its own MATCH that has conditions.",
            hint="Put the patterns into separate MATCH clauses.",
        )
    for search in searches:
        unbound -= search.variables
        plan = search.planned(plan, [term for term in terms if not b.free_variables(term) & unbound])
        terms = [term for term in terms if b.free_variables(term) & unbound]
    return plan


def _for_one(each: b.Quantifier, column: str) -> b.Expr:
    """Return the condition that all() or none() puts on the element in ``column``."""
    element = b.Variable(column)
    if b.subqueries_in(each.predicate):  # a subquery reads the item by its name
        return replace(each, source=b.ListOf((element,)))
    test = b.rewrite_up(each.predicate, lambda x: element if x == b.Variable(each.variable) else x)
    return test if each.kind is QuantifierKind.ALL else b.Call("NOT", (test,))


def _filtered(plan: LogicalNode, terms: Sequence[b.Expr]) -> LogicalNode:
    return nodes.Selection(plan, b.conjunction(tuple(terms))) if terms else plan
