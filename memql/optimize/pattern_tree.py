"""Build the pattern trees (``plan.tree``) that folding, semijoins and message passing evaluate."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from msgspec import Struct, field

from ..cost.evaluation import cheap_first
from ..plan.expr import Expr, conjunction, free_variables, subqueries_in
from ..plan.failure import cannot_fail
from ..plan.pattern import PatternGraph, PatternRelationship
from ..plan.tree import Measure, TreeEdge, TreeNode
from .catalog import PlanningCatalog


def fits_tree(predicate: Expr) -> bool:
    """Return whether a tree may evaluate ``predicate``: on one variable, even for nodes that are in no match."""
    return len(free_variables(predicate)) == 1 and cannot_fail(predicate) and not subqueries_in(predicate)


def predicates_on(variable: str, graph: PatternGraph) -> tuple[Expr, ...]:
    """Return the predicates that read only ``variable``."""
    return tuple(p for p in graph.predicates if free_variables(p) == {variable})


class TreeBuilder(Struct, frozen=True):
    """Roots an acyclic subset of the relationships of ``graph`` at one of its nodes."""

    graph: PatternGraph
    relationships: Sequence[PatternRelationship]
    partners: Mapping[str, str]
    """Pairs of adjacent relationships that need a uniqueness correction, in both directions."""
    catalog: PlanningCatalog
    measures: Sequence[Measure] = ()
    rows: Mapping[str, float] = field(default_factory=dict)
    """Estimated candidates per node variable. If given, the most selective edges come first."""
    checks_loops: bool = False
    """Whether relationships could coincide at self-loops, so that each edge must know its rivals."""
    bound: Mapping[str, PatternRelationship] = field(default_factory=dict)
    """For a root, the relationship outside the tree that an edge could match again if it is a self-loop."""

    def rooted(self, name: str, parent: str | None = None) -> TreeNode:
        """Return the tree below node ``name``, which was reached through the relationship ``parent``."""
        children = self._children(name, parent)
        positions = ((i, self._partner(r, children)) for i, r in enumerate(children))
        predicates = predicates_on(name, self.graph)
        return TreeNode(
            name,
            next(n.labels for n in self.graph.nodes if n.variable == name),
            conjunction(tuple(cheap_first(predicates, self.catalog.costs))) if predicates else None,
            tuple(self._edge(r, name) for r in children),
            tuple(m for m in self.measures if m.variable == name),
            self.rows.get(name, 1.0),
            tuple((i, j) for i, j in positions if j is not None and i < j),
            self._bound_edge(name),
        )

    def _children(self, name: str, parent: str | None) -> list[PatternRelationship]:
        incident = (r for r in self.relationships if name in (r.source, r.target) and r.variable != parent)
        return sorted(incident, key=lambda r: self.rows.get(r.other_end(name), 1.0))

    def _partner(self, relationship: PatternRelationship, among: Sequence[PatternRelationship]) -> int | None:
        return next((i for i, r in enumerate(among) if r.variable == self.partners.get(relationship.variable)), None)

    def _edge(self, relationship: PatternRelationship, near: str) -> TreeEdge:
        types, length, direction = relationship.types, relationship.length, relationship.direction_from(near)
        node = self.rooted(relationship.other_end(near), relationship.variable)
        low, high = (1, 1) if length is None else (length.low, length.high or 1)
        labels = self.catalog.labels_to_check(types, direction, node.labels) if high == 1 else node.labels
        back = self._partner(relationship, self._children(node.variable, relationship.variable))
        return TreeEdge(
            types, direction, node, labels, low, high, back, relationship.variable, self._rivals(relationship)
        )

    def _bound_edge(self, name: str) -> TreeEdge | None:
        relationship = self.bound.get(name)
        if relationship is None:
            return None
        direction, rivals = relationship.direction_from(name), self._rivals(relationship)
        return TreeEdge(relationship.types, direction, TreeNode(""), name=relationship.variable, rivals=rivals)

    def _rivals(self, relationship: PatternRelationship) -> frozenset[str]:
        others = (r for r in self.relationships if r is not relationship) if self.checks_loops else ()
        return frozenset(r.variable for r in others if self.graph.compete(relationship, r))
