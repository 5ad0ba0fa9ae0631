"""Helpers for the rules about repeated relationships: find them below a node, and follow their paths upwards."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator
from typing import Final, TypeAlias

from msgspec.structs import replace

from ..plan import nodes
from ..plan.expr import Expr, Literal, Parameter, PathOf, Variable, conjuncts, subqueries_in
from ..plan.nodes import ApplyKind, LogicalNode, Match, PathSearch, Projection, Selection
from ..plan.path_terms import Part, length_of
from ..plan.pattern import PatternGraph, PatternRelationship
from ..plan.properties import argument_variables, before_assertion, is_small, is_volatile, plan_is_volatile, writes
from ..plan.transform import filtered, map_children
from .substitution import below

DEPTH_MAX: Final = 16
"""A rule looks down through at most this many nodes, which keeps planning linear in the length of a statement."""

_UNGROUPED: Final = (
    nodes.Distinct,
    Match,
    Projection,
    Selection,
    nodes.Unwind,
    nodes.Sort,
    nodes.Top,
    nodes.Skip,
    nodes.Limit,
)

Chain: TypeAlias = tuple[LogicalNode, ...]
"""Nodes of which each is a child of the one before."""


def repetitions_below(node: LogicalNode, chain: Chain = ()) -> Iterator[tuple[Chain, Match, PatternRelationship]]:
    """Yield each repeated relationship whose rows reach ``node`` ungrouped, after the nodes above its Match."""
    if len(chain) > DEPTH_MAX:
        return
    if isinstance(node, Match):
        for relationship in node.graph.relationships:
            if relationship.length is not None and relationship.variable not in node.graph.arguments:
                yield chain, node, relationship
    if isinstance(node, _UNGROUPED):
        yield from repetitions_below(node.input, (*chain, node))
    elif isinstance(node, nodes.Apply) and node.kind in (ApplyKind.CROSS, ApplyKind.OPTIONAL):
        yield from repetitions_below(node.outer, (*chain, node))
        yield from repetitions_below(node.inner, (*chain, node))


def named_by(parent: LogicalNode, child: LogicalNode) -> Collection[str]:
    """Return the columns of ``child`` that a node of a chain reads outside of expressions."""
    match parent:
        case Match(_, graph):
            return graph.arguments
        case nodes.Distinct(_, columns):
            return columns
        case nodes.Apply(outer, inner) if outer is child:
            return argument_variables(inner)
        case _:
            return ()


def with_child(parent: LogicalNode, old: LogicalNode, new: LogicalNode) -> LogicalNode:
    """Replace one child."""
    return map_children(parent, lambda child: new if child is old else child)


def rebuilt(chain: Chain, old: LogicalNode, new: LogicalNode) -> LogicalNode:
    """Return the top of ``chain``, with ``new`` in the place of the node ``old`` below it."""
    for parent in reversed(chain):
        old, new = parent, with_child(parent, old, new)
    return new


def resolved(expr: Expr, chain: Chain) -> Expr | None:
    """Rewrite an expression over the output of ``chain`` so that it reads the columns below it."""
    found: Expr | None = expr
    for node in chain:
        if found is not None and isinstance(node, Projection):
            found = below(found, dict(node.items), _may_repeat)
            if found is not None and found is not expr and not is_small(found):
                return None
    return found


def _may_repeat(item: Expr) -> bool:
    return not subqueries_in(item) and not is_volatile(item)


def relationships_of(subject: Expr, part: Part, graph: PatternGraph) -> list[PatternRelationship]:
    """Return the relationships of ``graph`` that make up ``subject``, or none if it is not what ``part`` says."""
    own = {r.variable: r for r in graph.relationships if r.variable not in graph.arguments}
    match subject:
        case PathOf(elements) if part not in (Part.LIST, Part.LENGTH) and own.keys() >= set(elements[1::2]):
            return [own[name] for name in elements[1::2]]
        case Variable(name) if name in own and own[name].length is not None:
            return [own[name]] if part is (Part.LENGTH if own[name].length_only else Part.LIST) else []
        case _:
            return []


def length_offset(expr: Expr, chain: Chain, match: Match, relationship: PatternRelationship) -> int | None:
    """If ``expr``, above ``chain``, is the length of ``relationship`` plus a constant, return that constant."""
    found = resolved(expr, chain)
    if found is None:
        return None
    length = length_of(found)
    members = relationships_of(length.subject, length.part, match.graph)
    if [r.variable for r in members if r.length is not None] != [relationship.variable]:
        return None
    return length.offset + len(members) - 1


def sorted_length(top: nodes.Top) -> tuple[str, int] | None:
    """If ``top`` keeps the rows with the least lengths of a repeated relationship, return it and the key's offset."""
    key = top.keys[0]
    for chain, match, relationship in repetitions_below(top.input):
        if key.descending or relationship.shortest is not None:
            continue
        if not all(isinstance(node, Match | Projection | Selection | nodes.Distinct) for node in chain):
            continue
        offset = length_offset(key.expression, chain, match, relationship)
        is_plain = all(isinstance(count, Literal | Parameter | None) for count in (top.limit, top.skip))
        if offset is not None and is_plain and not writes(top) and not plan_is_volatile(top):
            return relationship.variable, offset
    return None


Absorb: TypeAlias = Callable[[Match | PathSearch, Expr, bool], tuple[Match | PathSearch, bool]]
"""Takes a pattern, a term, and whether an earlier term stays above the pattern. Returns the pattern with what it has
learned from the term, and whether that makes the term redundant."""


def absorbed(node: LogicalNode, absorb: Absorb) -> LogicalNode:
    """Offer a pattern its own predicates, or the terms of a Selection above it and its projections."""
    if isinstance(node, Match):
        if not any(r.length is not None for r in node.graph.relationships):
            return node
        pattern = node
        for term in node.graph.predicates:
            pattern, is_redundant = absorb(pattern, term, False)
            assert isinstance(pattern, Match)
            if is_redundant:
                rest = tuple(other for other in pattern.graph.predicates if other is not term)
                pattern = replace(pattern, graph=replace(pattern.graph, predicates=rest))
        return pattern
    if not isinstance(node, Selection):
        return node
    chain, original = _projections(node.input)
    if not isinstance(original, Match | PathSearch):
        return node
    movable, fixed = before_assertion(conjuncts(node.predicate))
    pattern, stay = original, list[Expr]()
    for term in movable:
        lowered, is_redundant = resolved(term, chain), False
        if lowered is not None:
            pattern, is_redundant = absorb(pattern, lowered, bool(stay))
        if not is_redundant:
            stay.append(term)
    if pattern is original and len(stay) == len(movable):
        return node
    return filtered(rebuilt(chain, original, pattern), (*stay, *fixed))


def _projections(node: LogicalNode) -> tuple[Chain, LogicalNode]:
    chain: Chain = ()
    while isinstance(node, Projection) and len(chain) < DEPTH_MAX and not any(is_volatile(x) for _, x in node.items):
        chain, node = (*chain, node), node.input
    return chain, node
