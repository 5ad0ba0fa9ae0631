"""Merge consecutive MATCH clauses so that the planner can order all their joins.

    Match(g2)                 Match(g1 and g2)
      Match(g1)        =>

Also applies across a projection that only drops columns, such as ``WITH p, i``; later clauses cannot refer to the
dropped variables. Relationship uniqueness holds per original MATCH, so the uniqueness groups stay separate. Does not
apply if g1 has a shortest path, whose search g2 could only repeat. Nor does it apply if g1 has a predicate that is
volatile or can fail: that must be evaluated once per match of g1, including matches that g2 discards.
"""

from __future__ import annotations

from msgspec.structs import replace

from ..plan.expr import Variable
from ..plan.failure import cannot_fail
from ..plan.nodes import LogicalNode, Match, Projection
from ..plan.pattern import PatternGraph, PatternNode
from ..plan.properties import is_volatile
from .rule import RuleCatalog, rule

MERGED_MAX = 32
"""Maximum nodes, and relationships, of a merged pattern. Join ordering takes cubic time."""


@rule(on=Match)
def merge_matches(node: LogicalNode, catalog: RuleCatalog) -> LogicalNode:
    """Merge consecutive MATCH clauses so that the planner can order all their joins."""
    match node:
        case Match(Match(input, first), second) if mergeable(first, second):
            return Match(input, merged_graph(first, second))
        case Match(Projection(Match(input, first) as below, items, False) as projection, second) if all(
            isinstance(e, Variable) and e.name == name for name, e in items
        ) and mergeable(first, second):
            kept = frozenset(name for name, _ in items)
            if _variables(second) & (_variables(first) - kept):
                return node
            graph = merged_graph(first, second)
            shown = tuple(dict.fromkeys([*(n for n, _ in items), *sorted(_variables(second))]))
            merged = replace(below, graph=graph)
            return replace(projection, input=merged, items=tuple((n, Variable(n)) for n in shown))
        case _:
            return node


def mergeable(first: PatternGraph, second: PatternGraph) -> bool:
    """Return whether two consecutive patterns can be matched as one."""
    relationships = first.relationships + second.relationships
    if len(relationships) > MERGED_MAX or len({n.variable for n in first.nodes + second.nodes}) > MERGED_MAX:
        return False  # too large to plan as one pattern
    if any(r.shortest is not None for r in first.relationships) or any(map(is_volatile, first.predicates)):
        return False
    if not all(map(cannot_fail, first.predicates)):
        return False
    bound = {r.variable for r in first.relationships}
    return not any(r.variable in bound for r in second.relationships)


def _variables(graph: PatternGraph) -> frozenset[str]:
    return frozenset(n.variable for n in graph.nodes) | frozenset(r.variable for r in graph.relationships)


def merged_graph(first: PatternGraph, second: PatternGraph) -> PatternGraph:
    """Combine two consecutive patterns."""
    nodes: dict[str, PatternNode] = {n.variable: n for n in first.nodes}
    for node in second.nodes:
        known = nodes.get(node.variable)
        labels = node.labels if known is None else tuple(dict.fromkeys(known.labels + node.labels))
        nodes[node.variable] = PatternNode(node.variable, labels)
    return PatternGraph(
        tuple(nodes.values()),
        first.relationships + second.relationships,
        first.predicates + second.predicates,
        first.arguments | (second.arguments - _variables(first)),
        first.uniqueness + second.uniqueness,
    )
