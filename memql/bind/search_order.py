"""Build the plan of a MATCH with searched paths: choose where each search starts, and place the conditions.

A selector chooses among the paths between the same two nodes. A term of the clause's WHERE that reads only those ends
keeps or drops all of them, so it may run before the search. Other terms must wait for the selection, and so must
the errors of all terms: an end without a path is part of no match.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence

from msgspec.structs import replace

from memoradb.core.concurrency.pieces import checked

from ..plan import expr as b
from ..plan import nodes
from ..plan.failure import cannot_fail, without_errors
from ..plan.nodes import LogicalNode, SearchedPath
from ..plan.pattern import PatternGraph, PatternNode
from ..plan.properties import expressions_of, graph_variables, is_volatile
from ..syntax.ast_expr import QuantifierKind

_FREE, _LABELLED, _FILTERED, _PINNED, _BOUND = range(5)
"""How far the conditions narrow a node down."""


def disjoint(graph: PatternGraph, searches: Sequence[SearchedPath], item: str) -> Iterator[b.Expr]:
    """Yield the condition that no searched path shares a relationship with another pattern; ``item`` is a new name."""
    plain = [(b.Variable(r.variable), r.length) for r in graph.relationships if r.shortest is None]
    lists: list[b.Expr] = [column if length else b.ListOf((column,)) for column, length in plain]
    for path in checked(searches):
        own = b.Call("relationships", (b.Variable(path.variable),))
        for other in lists:
            yield b.Quantifier(QuantifierKind.NONE, item, own, b.Call("IN", (b.Variable(item), other)))
        lists.append(own)


class SearchOrder:
    """Extends ``plan`` by one MATCH, which binds the columns ``unbound`` and has the conditions ``terms``."""

    def __init__(self, plan: LogicalNode, unbound: set[str], terms: Iterable[b.Expr]) -> None:
        self._plan, self._unbound, self._terms = plan, unbound, list(terms)
        self._written = list(self._terms)
        """All terms in their order, while ``_terms`` has those that have not been placed yet."""

    def planned(
        self, graph: PatternGraph, paths: Sequence[tuple[str, b.PathOf]], searches: Sequence[SearchedPath]
    ) -> LogicalNode:
        """Match the plain ``graph`` first if a search reads it or it has a good start, and otherwise last."""
        made = (graph_variables(graph) | {name for name, _ in paths}) & self._unbound
        is_read = any(b.free_variables(x) & made - set(s.ends) for s in searches for x in expressions_of(s))
        first = is_read or any(self._narrowness(node.variable) >= _PINNED for node in checked(graph.nodes))
        if first:
            self._match(graph, paths)
        for path in checked(searches):
            self._search(path)
        if graph.nodes and not first:
            self._match(graph, paths)
        unplaced = set(map(id, self._terms))
        last = tuple(term for term in self._written if id(term) in unplaced or not cannot_fail(term))
        return nodes.Selection(self._plan, b.conjunction(last)) if last else self._plan

    def _match(self, graph: PatternGraph, paths: Sequence[tuple[str, b.PathOf]] = ()) -> None:
        variables = graph_variables(graph)
        ready, self._terms = self._split(self._terms, variables)
        graph = replace(graph, predicates=tuple(map(without_errors, ready)), arguments=variables - self._unbound)
        self._plan = nodes.Match(self._plan, graph)
        if paths:
            self._plan = nodes.Projection(self._plan, tuple(paths), True)
        self._unbound -= variables | {name for name, _ in paths}

    def _split(self, terms: Iterable[b.Expr], known: frozenset[str]) -> tuple[list[b.Expr], list[b.Expr]]:
        """Split ``terms`` into those that can run once ``known`` is bound, and the rest."""
        ready: list[b.Expr] = []
        rest: list[b.Expr] = []
        for term in terms:
            (rest if is_volatile(term) or (b.free_variables(term) - known) & self._unbound else ready).append(term)
        return ready, rest

    def _narrowness(self, node: str) -> int:
        if node not in self._unbound:
            return _BOUND
        found = _FREE
        for term in self._terms:
            if b.free_variables(term) & self._unbound == {node}:
                pins = isinstance(term, b.Call) and term.function in ("=", "IN")
                found = max(found, _PINNED if pins else _LABELLED if isinstance(term, b.HasLabels) else _FILTERED)
        return found

    def _search(self, path: SearchedPath) -> None:
        ends = frozenset(path.ends)
        of_ends, inside = self._split(b.conjuncts(path.predicate), ends)
        self._terms = of_ends + self._terms
        self._written = of_ends + self._written
        near, far = sorted(path.ends, key=self._narrowness, reverse=True)
        both = near == far or self._narrowness(far) >= (_BOUND if path.count is None else _PINNED)
        both = both or any(far in b.free_variables(step.predicate) for step in path.steps)
        bound = (near, far) if both else (near,)
        self._match(PatternGraph(tuple(map(PatternNode, dict.fromkeys(bound))), ()))
        of_ends, self._terms = self._split(self._terms, ends)
        placed: dict[int | None, list[b.Expr]] = {}
        for term in checked([*map(without_errors, of_ends), *inside]):
            at = None if is_volatile(term) else path.step_with(b.free_variables(term) & self._unbound)
            placed.setdefault(at, []).append(term)
        steps = tuple(
            replace(step, predicate=b.conjunction(tuple(placed[i]))) if i in placed else step
            for i, step in enumerate(path.steps)
        )
        whole = b.conjunction(tuple(placed.get(None, ())))
        self._plan = nodes.PathSearch(self._plan, replace(path, steps=steps, predicate=whole, bound=bound))
        self._unbound -= path.variables
