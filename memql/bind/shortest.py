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
from ..plan.path_terms import Part, each_element, length_of, renamed
from ..plan.pattern import PatternRelationship
from ..plan.properties import is_volatile
from ..plan.transform import filtered


class ShortestSearch:
    """The search for one shortest-path ``relationship``, whose path has the column ``path``."""

    def __init__(self, relationship: PatternRelationship, path: str, fresh: Callable[[str], str]) -> None:
        self.relationship, self.path, self._fresh = relationship, path, fresh
        self.variables = frozenset((relationship.variable, path))
        self._first, self._last = relationship.written_ends

    def is_needed(self, terms: Sequence[b.Expr]) -> bool:
        """Return whether a longer path may match where the shortest does not."""
        assert self.relationship.length is not None
        own = (term for term in terms if b.free_variables(term) & self.variables)
        return self.relationship.length.low > 1 or any(self._upper_bound(term) is not term for term in own)

    def planned(self, plan: LogicalNode, terms: Sequence[b.Expr]) -> LogicalNode:
        """Extend ``plan``, which binds both ends, by the shortest paths that satisfy ``terms``."""
        relationship, last = self.relationship, b.Variable(self._last)
        assert relationship.length is not None
        hop, before, after = relationship.variable, self._fresh("n"), self._fresh("n")
        at_start: list[b.Expr] = []
        at_step: list[b.Expr] = []
        if relationship.hop_variable is not None and relationship.hop_predicate is not None:
            at_step.append(renamed(relationship.hop_predicate, {relationship.hop_variable: hop}))
        whole: list[b.Expr] = []
        passing: list[b.Expr] = []  # what a detour through the last node would escape
        for term in terms:
            each = each_element(term)
            if each is None or not self._is_own(each.subject, each.part) or not self._is_fixed(each.test):
                if self._upper_bound(term) is not term:
                    whole.append(term)
            elif each.part is Part.INNER_NODES:
                at_step.append(b.Or((b.Call("=", (b.Variable(after), last)), each.on(after))))
                passing.append(term)
            else:
                at_step.append(each.on(each.element_of(hop, before, after)))
                if each.part is Part.NODES:
                    at_start += (each.on(self._first), each.on(self._last))
        if whole or relationship.length.low > 1:
            whole += passing
        # The first path that is too long ends the search, as if it had matched, and is dropped afterwards.
        bounds = tuple(filter(None, map(self._upper_bound, terms)))
        too_long = (b.Call("NOT", (b.Coalesce((bound, b.Literal(False))),)) for bound in bounds)
        predicate = b.conjunction(tuple(whole))
        direction = relationship.direction.reversed if relationship.reversed else relationship.direction
        hops = (PathHop(hop, relationship.types, direction),)
        step = PathStep((before, after), hops, relationship.length, b.conjunction(tuple(at_step)))
        path = SearchedPath.shortest(self.path, self._first, step, self._last, relationship.shortest == "all")
        path = replace(path, predicate=b.Or((*too_long, predicate)) if bounds and whole else predicate)
        return filtered(nodes.PathSearch(filtered(plan, at_start), path), bounds)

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
        length = length_of(size)
        return length.part is not Part.LENGTH and self._is_own(length.subject, length.part) and self._is_fixed(most)

    def _is_fixed(self, expr: b.Expr) -> bool:
        return not b.free_variables(expr) & self.variables and not is_volatile(expr)

    def _is_own(self, subject: b.Expr, part: Part) -> bool:
        return subject == b.Variable(self.relationship.variable if part is Part.LIST else self.path)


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
