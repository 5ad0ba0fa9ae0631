"""Detect whether a start node lies on an undirected cycle, that is, whether a trail leads back to it.

The search builds a shortest-path tree and tags each node with its *branch*: the first relationship on its path from the
start. A cycle is closed by a relationship between two branches, or by one that returns to the start and is not the
current node's branch. This finds the shortest cycle through the start, because along any such cycle either the branch
changes or the last relationship differs from the first.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import TypeAlias

import numpy as np

from memoradb.core.arrays import distinct
from memoradb.core.columns import IntArray
from memoradb.storage.view import Direction

from ..runtime.context import Context
from ..runtime.scratch import Scratch
from ..runtime.traversal import degree_slices

Allowed: TypeAlias = Callable[[IntArray, IntArray], IntArray]
"""A filter that takes relationships and the row or search of each, and returns the positions to keep."""


def closed_trails(
    types: tuple[str, ...], high: int | None, starts: IntArray, allowed: Allowed | None, context: Context
) -> IntArray:
    """Return the positions of the ``starts`` that lie on an undirected cycle of at most ``high`` hops."""
    found = [i for i, start in enumerate(starts.tolist()) if _is_closed(types, high, i, start, allowed, context)]
    return np.array(found, np.int64)


def _is_closed(
    types: tuple[str, ...], high: int | None, number: int, start: int, allowed: Allowed | None, context: Context
) -> bool:
    view, top = context.view, context.view.nodes_top
    high = top + 1 if high is None else high
    branches, depths = Scratch(top, np.int32), Scratch(top, np.int32)
    branch, depth = branches.array, depths.array  # the depth is 0 at the start and at nodes that were not reached
    nodes, hops, shortest = np.array([start], np.int64), 0, high + 1
    # Any cycle found from this level on has at least 2 * hops relationships.
    while len(nodes) and 2 * hops < min(shortest, high + 1):
        hops += 1
        reached: list[IntArray] = []
        degrees = view.degrees(nodes, types or None, Direction.BOTH)
        for first, stop in degree_slices(degrees, context.expand_rows_max):
            context.check()
            step = view.expand(nodes[first:stop], types or None, Direction.BOTH)
            near, far, ways = nodes[first:stop].take(step.source_position), step.node, step.relationship
            if allowed is not None and len(ways):
                kept = allowed(ways, np.full(len(ways), number, np.int64))
                near, far, ways = near.take(kept), far.take(kept), ways.take(kept)
            # Each relationship of the start node opens a branch; a self-loop closes a cycle immediately.
            mine = ways if hops == 1 else branch.take(near)
            back = np.flatnonzero(far == start)
            if len(back) and (hops == 1 or bool((ways.take(back) != mine.take(back)).any())):
                shortest = min(shortest, hops)
            known = np.flatnonzero((depth.take(far) > 0) & (branch.take(far) != mine))
            if len(known):
                shortest = min(shortest, hops + int(depth.take(far.take(known)).min()))
            fresh = np.flatnonzero((depth.take(far) == 0) & (far != start))
            far, mine = far.take(fresh), mine.take(fresh)
            branches.put(far, mine)  # if several branches reach a node, the last write wins
            depths.put(far, hops)
            other = np.flatnonzero(branch.take(far) != mine)
            if len(other):
                shortest = min(shortest, 2 * hops)
            if len(far):
                reached.append(distinct(far))
        nodes = np.concatenate(reached) if reached else np.zeros(0, np.int64)
    return shortest <= high
