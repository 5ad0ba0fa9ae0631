"""Lookup tables for join ordering, with sets of nodes, relationships and predicates stored as integer bitsets."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import Final

from memoradb.storage.view import Follows

from ...cost.evaluation import filter_ns
from ...cost.predicate_order import predicate_order
from ...plan.expr import Expr, Or, free_variables, subqueries_in
from ...plan.pattern import PatternGraph, PatternNode, PatternRelationship
from ..catalog import PlanningCatalog
from .access_path import AccessPath
from .lookups import access_paths, hop_paths, relationship_paths, type_scans
from .partial_plan import State
from .steps import Follow
from .subgraphs import bits

FEW: Final = 64
"""Up to this many relationships or predicates, scanning all is faster than looking up those of one node."""


class PatternIndex:
    """Precomputed incidence, predicate dependencies and access paths of one pattern graph.

    ``available`` names the columns of the input rows.
    """

    def __init__(self, graph: PatternGraph, catalog: PlanningCatalog, available: frozenset[str]) -> None:
        self.graph = graph
        self.catalog = catalog
        self.labels = catalog.labels(graph)
        self.selectivity = catalog.selectivity(graph)
        free = [n for n in graph.nodes if n.variable not in graph.arguments]
        self.vertices = [n.variable for n in free]
        self.input = 1 << len(free)
        """The bit of the vertex that represents the input rows and all their variables."""
        self.all_nodes = (self.input << 1) - 1
        self.bit = dict.fromkeys(available | graph.arguments, self.input)
        self.bit |= {n.variable: 1 << i for i, n in enumerate(free)}
        fresh = [r for r in graph.relationships if r.variable not in graph.arguments]
        self.bit |= {r.variable: self.input << (i + 1) for i, r in enumerate(fresh)}
        self._index_relationships(graph, fresh)
        reads = [free_variables(p) for p in graph.predicates]
        self._index_predicates(graph, reads)
        self._find_access_paths(free, fresh, reads)
        self.anchors = self.mask_of(name for name, paths in self.paths.items() if any(map(_finds_one, paths)))
        """The bitset of the nodes for which a lookup of a constant finds about one."""

    def _index_relationships(self, graph: PatternGraph, fresh: Sequence[PatternRelationship]) -> None:
        self.number = {r.variable: 1 << i for i, r in enumerate(graph.relationships)}
        self._all_relationships = (1 << len(graph.relationships)) - 1
        self.incident: dict[str, list[PatternRelationship]] = {n.variable: [] for n in graph.nodes}
        for r in graph.relationships:
            for end in {r.source, r.target}:
                self.incident.setdefault(end, []).append(r)
        self.incidence = {v: sum(self.number[r.variable] for r in near) for v, near in self.incident.items()}
        """For each node, the bitset of its incident relationships."""
        self.met = {v: [(self.number[r.variable], *_met(r, v)) for r in near] for v, near in self.incident.items()}
        """For each node, (bit, towards the node, away from the node) per incident relationship; see ``_met``."""
        self.ends = {r.variable: self.mask_of((r.source, r.target)) for r in graph.relationships}
        self.edges = [
            (self.number[r.variable], self.bit[r.source], self.bit[r.target], r)
            for r in graph.relationships
            if r.shortest is None
        ]
        self._follows: dict[tuple[int, bool, bool, bool], Follow] = {}
        self.is_small = len(graph.relationships) <= FEW
        """Whether the search checks all relationships after each step."""
        self.slow = [r for r in fresh if r.length is not None or r.shortest is not None]

    def _index_predicates(self, graph: PatternGraph, reads: Sequence[frozenset[str]]) -> None:
        # A predicate without variables is evaluated on the input rows.
        self.reads = [self.mask_of(names) or self.input for names in reads]
        self.names = reads
        """The variables of each predicate. Unlike ``reads``, it tells those of the input apart."""
        self.all_predicates = (1 << len(reads)) - 1
        self.alike: dict[int, int] = {}
        """Maps a bitset of variables to the bitset of the predicates that read exactly those."""
        for number, mask in enumerate(self.reads):
            self.alike[mask] = self.alike.get(mask, 0) | 1 << number
        self.has_subquery = [bool(subqueries_in(p)) for p in graph.predicates]
        order = predicate_order(graph.predicates, self.selectivity, self.catalog.costs)
        ranks = {id(p): rank for rank, p in enumerate(order)}
        self.filter_ns = [filter_ns(p, self.catalog.costs) for p in graph.predicates]
        """The cost of each predicate for one row."""
        self.rank = [ranks[id(p)] for p in graph.predicates]
        """The position of each predicate in evaluation order."""
        self.subject = [
            next(iter(names)) if len(names) == 1 and names <= self.labels.keys() else None for names in reads
        ]
        """For each predicate, the only node that it reads, or None."""
        self.about: dict[str, int] = {}
        for number, name in enumerate(self.subject):
            if name is not None:
                self.about[name] = self.about.get(name, 0) | 1 << number
        self._position = {id(p): i for i, p in enumerate(graph.predicates)}
        self.readers: dict[int, list[int]] = {}
        for number, mask in enumerate(self.reads):
            for bit in bits(mask):
                self.readers.setdefault(bit, []).append(number)

    def _find_access_paths(
        self, free: Sequence[PatternNode], fresh: Sequence[PatternRelationship], reads: Sequence[frozenset[str]]
    ) -> None:
        graph, catalog = self.graph, self.catalog
        about: dict[str, list[Expr]] = {}
        for predicate, names in zip(graph.predicates, reads, strict=True):
            for name in names:
                about.setdefault(name, []).append(predicate)
        self.paths = {n.variable: access_paths(n, about.get(n.variable, ()), catalog, self.selectivity) for n in free}
        self.path_answers = {
            id(path): self._numbers_of(path.answers) for paths in self.paths.values() for path in paths
        }
        self.relationship_paths = [
            (r, path) for r in fresh for path in relationship_paths(r, about.get(r.variable, ()), catalog)
        ]
        # A lookup stays fast when a rare type becomes common, while a cached plan that scans the type does not.
        # Nor may a subquery scan it for each outer row, where a join by value would build one table.
        is_correlated = graph.arguments or any(self.mask_of(names) & self.input for names in reads)
        if not is_correlated and all(len(paths) == 1 for paths in self.paths.values()):
            self.relationship_paths += [(r, path) for r in fresh for path in type_scans(r, self.labels, catalog)]
        choices: dict[int, list[Expr]] = {}
        for predicate, mask in zip(graph.predicates, self.reads, strict=True):
            if isinstance(predicate, Or):
                choices.setdefault(mask & ~self.input, []).append(predicate)
        for r in fresh if choices else ():
            source, own, target = self.bit[r.source], self.bit[r.variable], self.bit[r.target]
            masks = (source | target, source | own, own | target, source | own | target) if source != target else ()
            spanning = [choice for mask in masks for choice in choices.get(mask, ())]
            self.relationship_paths += [(r, path) for path in hop_paths(r, spanning, self.labels, catalog)]
        for _, path in self.relationship_paths:
            self.path_answers[id(path)] = self._numbers_of(path.answers)

    def mask_of(self, variables: Iterable[str]) -> int:
        """Return the bitset of ``variables``; those from outside the pattern map to the input's bit."""
        mask = 0
        for name in variables:
            mask |= self.bit.get(name, self.input)
        return mask

    def _numbers_of(self, predicates: Sequence[Expr]) -> int:
        mask = 0
        for predicate in predicates:
            mask |= 1 << self._position[id(predicate)]
        return mask

    def is_whole(self, state: State) -> bool:
        """Return whether ``state`` covers every node and relationship of the pattern."""
        return state.bound & self.all_nodes == self.all_nodes and state.solved == self._all_relationships

    def hop_is_readable(self, relationship: PatternRelationship, state: State) -> bool:
        """Return whether all variables that the per-hop predicate of ``relationship`` reads are bound."""
        return relationship.hop_predicate is None or self.mask_of(relationship.hop_reads) & ~state.bound == 0

    def is_between(self, relationship: PatternRelationship, state: State) -> bool:
        """Return whether both endpoints are bound and the relationship does not come from the input."""
        return self.ends[relationship.variable] & ~state.bound == 0 and (
            relationship.variable not in self.graph.arguments
        )

    def step_of(self, relationship: PatternRelationship, backwards: bool, into: bool, bare: bool = False) -> Follow:
        """Return the cached Follow step for these arguments."""
        key = (self.number[relationship.variable], backwards, into, bare)
        found = self._follows.get(key)
        if found is None:
            direction = relationship.direction.reversed if backwards else relationship.direction
            found = self._follows[key] = Follow(relationship, backwards, direction, into, bare)
        return found

    def candidates(self, fresh: Iterable[str] | None) -> Iterable[int]:
        """Return the predicates that may read the nodes ``fresh`` or their relationships; all if it is None."""
        if fresh is None or len(self.reads) <= FEW:
            return range(len(self.reads))
        found: dict[int, None] = {}
        for name in fresh:
            for variable in (name, *(r.variable for r in self.incident[name])):
                for bit in bits(self.bit.get(variable, 0)):
                    found.update(dict.fromkeys(self.readers.get(bit, ())))
        return sorted(found)


def _finds_one(path: AccessPath) -> bool:
    return path.search is not None and not path.needs and path.rows < 2.0


def _met(relationship: PatternRelationship, node: str) -> tuple[Follows | None, Follows | None]:
    """Describe a single hop towards ``node`` (None for a self-loop) and away from it (None unless it has one type)."""
    if relationship.length is not None:
        return None, None
    direction = relationship.direction
    towards = direction if relationship.target == node else direction.reversed
    seen = direction if relationship.source == node else direction.reversed
    return (
        Follows(relationship.types, towards) if relationship.source != relationship.target else None,
        Follows(relationship.types, seen) if len(relationship.types) == 1 else None,
    )
