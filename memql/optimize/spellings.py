"""The equivalent forms of a pattern's repetitions, given what the query reads. Join ordering costs each of them."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import pairwise
from typing import Final

from msgspec.structs import replace

from memoradb.storage.view import Direction

from ..plan.expr import free_variables
from ..plan.hop_errors import with_lenient_hops
from ..plan.pattern import LISTED_HOPS_MAX, SEARCHED_LOW_MAX, Length, PatternGraph, PatternNode, PatternRelationship
from .catalog import PlanningCatalog

UNROLLED_MAX: Final = 8
"""The most relationships of a pattern after unrolling. Ordering their joins takes about as long as a large search."""


def spellings(
    graph: PatternGraph, required: frozenset[str], as_set: bool, is_whole: bool, catalog: PlanningCatalog
) -> Iterator[tuple[PatternGraph, PlanningCatalog]]:
    """Yield the forms of ``graph``, each with a catalog to adopt if it is chosen.

    ``as_set``: duplicates do not matter. ``is_whole``: the consumer reads more than the first match.
    """
    graph = with_lenient_hops(graph)
    read = required.union(graph.arguments, *map(free_variables, graph.predicates))
    read = read.union(*(r.hop_reads for r in graph.relationships))
    as_set = as_set and catalog.enabled("reachability")
    yield _with_sole_end(_prepared(graph, read, as_set), required), catalog.trial()
    if as_set and (witnessed := _with_witnesses(graph, read)) is not graph:
        yield _prepared(witnessed, read, as_set), catalog.trial()
    read = read.union(*(free_variables(term) for r in graph.relationships for term in r.rechecks))
    if catalog.enabled("unroll_repetition") and (unrolled := _unrolled(graph, read)) is not graph:
        trial = catalog.trial()
        trial.use("unroll_repetition")
        yield _prepared(unrolled, read, as_set), trial
    # Single hops find a first match sooner than a search, which finishes each level first.
    if as_set and catalog.enabled("contract_chain") and (is_whole or any(r.length for r in graph.relationships)):
        trial = catalog.trial()
        if (contracted := _contracted(graph, read, trial)) is not graph:
            trial.use("contract_chain")
            yield _prepared(contracted, read, as_set), trial


def _prepared(graph: PatternGraph, read: frozenset[str], as_set: bool) -> PatternGraph:
    """Turn rechecks into predicates, and mark the repetitions that a breadth-first search can answer."""
    for relationship in graph.relationships:
        if relationship.rechecks:
            graph = graph.with_relationship(replace(relationship, rechecks=()))
            graph = replace(graph, predicates=graph.predicates + relationship.rechecks)
        elif _ends_suffice(relationship, graph, read, as_set):
            graph = graph.with_relationship(replace(relationship, ends_only=True))
    return graph


def _ends_suffice(relationship: PatternRelationship, graph: PatternGraph, read: frozenset[str], as_set: bool) -> bool:
    length, is_read = relationship.length, relationship.variable in read
    if length is None or length.low > SEARCHED_LOW_MAX or (is_read and not relationship.length_only):
        return False
    if relationship.shortest is not None:
        return as_set or relationship.shortest == "one"
    if is_read:  # each length needs a search of its own
        return as_set and length.high is not None and LISTED_HOPS_MAX < length.high <= SEARCHED_LOW_MAX
    return as_set and (not length.is_short or (length.low <= 1 and not graph.rivals(relationship)))


def _with_sole_end(graph: PatternGraph, required: frozenset[str]) -> PatternGraph:
    """Mark the end of a lone repetition if nothing later reads the rest of it; see ``Reach.drops_input``."""
    if len(graph.relationships) != 1 or graph.arguments or len(required) != 1:
        return graph
    (relationship,), (end,) = graph.relationships, required
    length = relationship.length
    if length is None or not relationship.ends_only or relationship.shortest is not None or relationship.hop_reads:
        return graph
    walks_suffice = length.low == 0 or (length.low == 1 and relationship.direction is not Direction.BOTH)
    are_apart = all(
        len(names) <= 1 and relationship.variable not in names for names in map(free_variables, graph.predicates)
    )
    return graph.with_relationship(replace(relationship, sole_end=end)) if walks_suffice and are_apart else graph


def _with_witnesses(graph: PatternGraph, read: frozenset[str]) -> PatternGraph:
    """Ask for one shortest path to each end where only a recheck reads the paths."""
    for r in graph.relationships:
        if r.rechecks and r.length is not None and r.length.low <= 1 and r.variable not in read and not graph.rivals(r):
            graph = graph.with_relationship(replace(r, shortest="one"))
    return graph


def _is_plain(relationship: PatternRelationship, read: frozenset[str]) -> bool:
    return relationship.variable not in read and relationship.hop_predicate is None and relationship.shortest is None


def _unrolled(graph: PatternGraph, read: frozenset[str]) -> PatternGraph:
    """Write repetitions of a fixed length as single hops, which can be joined, intersected and folded."""
    for r in graph.relationships:
        if r.length is None or not 1 <= r.length.low == r.length.high or not _is_plain(r, read):
            continue
        if len(graph.relationships) - 1 + r.length.low > UNROLLED_MAX:
            continue
        between = [f"{r.variable}@node{number}" for number in range(1, r.length.low)]
        hops = [
            PatternRelationship(f"{r.variable}@hop{number}", source, target, r.types, r.direction)
            for number, (source, target) in enumerate(pairwise((r.source, *between, r.target)), 1)
        ]
        graph = _replaced(graph, [r], hops)
        graph = replace(graph, nodes=graph.nodes + tuple(map(PatternNode, between)))
    return graph


def _contracted(graph: PatternGraph, read: frozenset[str], catalog: PlanningCatalog) -> PatternGraph:
    """Join like hops through nodes that nothing reads into one repetition, if that gives a search anything to save."""
    found = graph
    for node in graph.nodes:
        name = node.variable
        incident = [r for r in found.relationships if name in (r.source, r.target)]
        if name in read or len(incident) != 2 or not all(_is_plain(r, read) and r.source != r.target for r in incident):
            continue
        first, second = sorted(incident, key=lambda r: r.target != name)
        is_alike = first.types == second.types and first.direction_from(name).reversed is second.direction_from(name)
        if not is_alike or second not in found.rivals(first):
            continue
        one, other = first.length or Length(1, 1), second.length or Length(1, 1)
        if node.labels and (not one.low or catalog.labels_to_check(first.types, first.direction, node.labels)):
            continue
        high = None if one.high is None or other.high is None else one.high + other.high
        if any(part.high is not None and part.high < part.low for part in (one, other)):
            continue
        ends = first.other_end(name), second.other_end(name)
        length = Length(one.low + other.low, high)
        whole = PatternRelationship(first.variable, *ends, first.types, first.direction, length, f"{name}@hop")
        found = _replaced(found, incident, [whole])
        found = replace(found, nodes=tuple(n for n in found.nodes if n is not node))
    return found if any(r.length is not None and not r.length.is_short for r in found.relationships) else graph


def _replaced(graph: PatternGraph, old: list[PatternRelationship], new: list[PatternRelationship]) -> PatternGraph:
    """Replace relationships of one MATCH by others, which must differ from each other and from the rest of it."""
    gone, made = frozenset(r.variable for r in old), frozenset(r.variable for r in new)
    own = frozenset[str]().union(*(group for group in graph.uniqueness if group & gone))
    return replace(
        graph,
        relationships=(*(r for r in graph.relationships if r.variable not in gone), *new),
        uniqueness=(*(group for group in graph.uniqueness if not group & gone), own - gone | made),
    )
