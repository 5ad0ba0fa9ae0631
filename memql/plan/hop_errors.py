"""The condition of a repeated relationship may fail on a hop that is part of no match. The search must not raise."""

from __future__ import annotations

from msgspec.structs import replace

from ..syntax.ast_expr import QuantifierKind
from . import expr as e
from .failure import cannot_fail
from .pattern import PatternGraph, PatternRelationship, hop_ends
from .properties import asserts, is_volatile


def is_rechecked(relationship: PatternRelationship) -> bool:
    """Return whether a filter will read the paths that the search finds."""
    return bool(relationship.rechecks) or _may_fail_early(relationship)


def with_lenient_hops(graph: PatternGraph) -> PatternGraph:
    """Let each search pass the hops on which its condition fails, and recheck the condition on the paths it finds."""
    for relationship in filter(_may_fail_early, graph.relationships):
        assert relationship.hop_predicate is not None
        if relationship.variable not in graph.arguments:
            rechecks = (_on_every_hop(relationship), *relationship.rechecks)
            lenient = e.Lenient(relationship.hop_predicate)
            graph = graph.with_relationship(replace(relationship, hop_predicate=lenient, rechecks=rechecks))
    return graph


def _may_fail_early(relationship: PatternRelationship) -> bool:
    # An assertion must see every hop, and a volatile condition cannot be repeated.
    test = relationship.hop_predicate
    return test is not None and not (cannot_fail(test) or asserts(test) or is_volatile(test))


def _on_every_hop(relationship: PatternRelationship) -> e.Expr:
    """Return the hop's condition as one on the whole list of relationships."""
    hop, test, hops = relationship.hop_variable, relationship.hop_predicate, e.Variable(relationship.variable)
    assert hop is not None and test is not None
    before, after = hop_ends(hop)
    if e.free_variables(test).isdisjoint((before, after)):
        return e.Quantifier(QuantifierKind.ALL, hop, hops, test)
    first, last = relationship.written_ends
    nodes = e.Call("nodes", (e.PathOf((first, relationship.variable, last)),))
    number = e.Variable(f"{hop}_number")
    previous = e.Call("-", (number, e.ONE))
    for name, items, position in ((hop, hops, previous), (before, nodes, previous), (after, nodes, number)):
        test = e.Quantifier(QuantifierKind.ALL, name, e.ListOf((e.Call("index", (items, position)),)), test)
    return e.Quantifier(QuantifierKind.ALL, number.name, e.Call("range", (e.ONE, e.Call("size", (hops,)))), test)
