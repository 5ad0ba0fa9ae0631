"""Keep relationships unique at the nodes that have self-loops.

Two hops such as ``(a)-->(b)-->(c)`` can match the same relationship only if it is a self-loop. A tree is therefore
evaluated without such checks, and evaluated again for the few nodes that have a loop. At such a node, each edge either
*leaves* over a relationship that is no loop, or takes a loop, which puts its child on the same node with the same
choice for its own edges. The cases are disjoint, so their results are added, which also works for extremes and floats.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from functools import reduce
from itertools import combinations
from typing import TypeAlias

import numpy as np
from msgspec import Struct

from memoradb.core.columnar.columns import IntArray
from memoradb.core.columnar.weights import exact, product
from memoradb.storage.view import Direction, GraphView

from ...plan.tree import TreeEdge, TreeNode, common_types
from ..runtime.context import Context
from ..runtime.traversal import Predicate
from .primitives import satisfying

Group: TypeAlias = tuple[TreeEdge, ...]
"""Edges that all match the same relationship."""


class Case(Struct, frozen=True):
    """One choice of the edges that take a loop.

    It is possible in ``ways`` ways at the nodes ``slots``, which satisfy the labels and predicates of all ``nodes``.
    """

    slots: IntArray
    ways: IntArray
    nodes: tuple[TreeNode, ...]
    looping: tuple[TreeEdge, ...] = ()
    leaving: tuple[TreeEdge, ...] = ()


def loop_counts(slots: IntArray, types: Sequence[str], view: GraphView) -> IntArray:
    """Count the self-loops of each node. A loop is both outgoing and incoming, but only one undirected relationship."""
    outgoing, incoming, both = (
        view.degrees(slots, types or None, direction) for direction in (Direction.OUT, Direction.IN, Direction.BOTH)
    )
    return outgoing + incoming - both


def to_correct(node: TreeNode, slots: IntArray, view: GraphView) -> IntArray:
    """Return the positions in ``slots`` at which a loop could be matched twice below ``node``."""
    if not node.has_rivals:
        return slots[:0]
    types: list[str] = []
    if all(edge.types for edge in node.edges):
        types = sorted({name for edge in node.edges for name in edge.types})
    positions = view.loop_candidates(slots, types or None)
    if not len(positions):
        return positions
    return positions.compress(loop_counts(slots.take(positions), types, view) > 0)


def cases(
    node: TreeNode, slots: IntArray, predicates: Mapping[str, Predicate], context: Context, taken: Group = ()
) -> Iterator[Case]:
    """Split the matches of the tree ``node`` at the ascending ``slots`` into cases.

    The edges ``taken`` are outside the tree and take a loop too. The caller tests the root's own conditions.
    """
    loops: dict[tuple[str, ...], IntArray] = {}

    def with_loop(case: Case, hop: TreeEdge) -> Case:
        """Extend ``case`` by a hop that takes a loop, and keep the nodes at which that is possible."""
        child, looping = hop.node, (*case.looping, hop)
        places, ways = slots.searchsorted(case.slots), np.zeros(len(case.slots), np.int64)
        for sign, groups in coincidences(looping):
            group_types = [types_of(group) for group in groups]
            for types in set(group_types) - loops.keys():
                loops[types] = loop_counts(slots, types, context.view)
            ways += sign * exact(reduce(product, (loops[types].take(places) for types in group_types)))
        kept = np.flatnonzero(ways)
        for label in child.labels:
            kept = kept.compress(context.view.has_label(case.slots.take(kept), label))
        if child.predicate is not None:
            kept = kept.take(satisfying(predicates[child.variable], child.variable, case.slots.take(kept), context))
        return Case(case.slots.take(kept), ways.take(kept), (*case.nodes, child), looping, case.leaving)

    def decided(case: Case, edges: tuple[TreeEdge, ...]) -> Iterator[Case]:
        context.check()
        if not len(case.slots):
            return
        if not edges:
            yield case
            return
        for hop in edges[0].first_hops():
            yield from decided(Case(case.slots, case.ways, case.nodes, case.looping, (*case.leaving, hop)), edges[1:])
            yield from decided(with_loop(case, hop), edges[1:] + hop.node.edges)

    return decided(reduce(with_loop, taken, Case(slots, np.ones(len(slots), np.int64), (node,))), node.edges)


def coincidences(edges: Sequence[TreeEdge]) -> Iterator[tuple[int, list[Group]]]:
    """Yield the signed terms that count the matches of ``edges`` in which all rivals differ.

    Each term is a product over independent groups. They follow from deletion-contraction, as for a chromatic
    polynomial: the matches in which two rivals differ are all matches, less those in which they coincide.
    """

    def terms(groups: list[list[int]], rivals: list[tuple[int, int]]) -> Iterator[tuple[int, list[Group]]]:
        if not rivals:
            yield 1, [tuple(edges[i] for i in group) for group in groups]
            return
        one, other = (next(group for group in groups if i in group) for i in rivals[0])
        if one is other:
            return
        yield from terms(groups, rivals[1:])
        typed = [set(edges[i].types) for i in one + other if edges[i].types]
        if not typed or set.intersection(*typed):
            merged = [one + other, *(group for group in groups if group not in (one, other))]
            for sign, term in terms(merged, rivals[1:]):
                yield -sign, term

    pairs = combinations(range(len(edges)), 2)
    return terms([[i] for i in range(len(edges))], [(i, j) for i, j in pairs if edges[j].name in edges[i].rivals])


def types_of(group: Group) -> tuple[str, ...]:
    """Return the types that all edges of ``group`` accept; empty means any."""
    return reduce(common_types, (edge.types for edge in group))


def leaving_direction(group: Group) -> Direction | None:
    """Return the direction in which all edges of ``group`` can leave a node over one relationship, if there is one."""
    directions = {edge.direction for edge in group} - {Direction.BOTH}
    if len(directions) > 1:
        return None
    return directions.pop() if directions else Direction.BOTH
