"""The condition of a repetition may fail on a hop that is part of no match, so a search must not raise its error."""

from __future__ import annotations

from collections.abc import Mapping

from msgspec.structs import replace

from ..syntax.ast_expr import QuantifierKind
from . import expr as e
from .failure import cannot_fail
from .nodes import PathStep, SearchedPath
from .pattern import PatternGraph, PatternRelationship, hop_ends
from .properties import asserts, is_volatile


def is_rechecked(relationship: PatternRelationship) -> bool:
    """Return whether a filter will read the paths that the search finds."""
    return bool(relationship.rechecks) or _may_fail_early(relationship.hop_predicate)


def with_lenient_hops(graph: PatternGraph) -> PatternGraph:
    """Let each search pass the hops on which its condition fails, and recheck the condition on the paths it finds."""
    for relationship in graph.relationships:
        test = relationship.hop_predicate
        if test is not None and _may_fail_early(test) and relationship.variable not in graph.arguments:
            rechecks = (_on_every_hop(relationship, test), *relationship.rechecks)
            graph = graph.with_relationship(replace(relationship, hop_predicate=e.Lenient(test), rechecks=rechecks))
    return graph


def with_lenient_steps(path: SearchedPath) -> tuple[SearchedPath, tuple[e.Expr, ...]]:
    """Do the same for a searched path. Also return the conditions for a filter after the search."""
    steps: list[PathStep] = []
    rechecks: list[e.Expr] = []
    for step in path.steps:
        if not _may_fail_early(step.predicate):
            steps.append(step)
            continue
        steps.append(replace(step, predicate=e.Lenient(step.predicate)))
        if step.length is None:
            rechecks.append(step.predicate)
        else:
            lists: dict[str, e.Expr] = {name: e.Variable(name) for name in sorted(step.variables)}
            rechecks.append(_at_every_position(lists, step.hops[0].variable, step.predicate))
    return replace(path, steps=tuple(steps)), tuple(rechecks)


def _may_fail_early(test: e.Expr | None) -> bool:
    # An assertion must see every hop, and a volatile condition cannot be repeated.
    return test is not None and not (cannot_fail(test) or asserts(test) or is_volatile(test))


def _on_every_hop(relationship: PatternRelationship, test: e.Expr) -> e.Expr:
    """Return the condition of one hop as a condition on the list of relationships."""
    hop, hops = relationship.hop_variable, e.Variable(relationship.variable)
    assert hop is not None
    before, after = hop_ends(hop)
    if e.free_variables(test).isdisjoint((before, after)):
        return e.Quantifier(QuantifierKind.ALL, hop, hops, test)
    first, last = relationship.written_ends
    nodes = e.Call("nodes", (e.PathOf((first, relationship.variable, last)),))
    return _at_every_position({hop: hops, before: nodes, after: e.Call("tail", (nodes,))}, hop, test)


def _at_every_position(lists: Mapping[str, e.Expr], shortest: str, test: e.Expr) -> e.Expr:
    """Return that ``test`` holds wherever each variable has the item of its list, at the positions of ``shortest``."""
    position, reads = e.Variable(f"{shortest}_position"), e.free_variables(test)
    for name, items in lists.items():
        if name in reads:
            test = e.Quantifier(QuantifierKind.ALL, name, e.ListOf((e.Call("index", (items, position)),)), test)
    last = e.Call("-", (e.Call("size", (lists[shortest],)), e.ONE))
    return e.Quantifier(QuantifierKind.ALL, position.name, e.Call("range", (e.Literal(0), last)), test)
