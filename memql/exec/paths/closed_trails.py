"""Detect whether a start node lies on an undirected cycle, that is, whether a trail leads back to it.

The search builds a shortest-path tree and tags each node with its *branch*: the first relationship on its path from the
start. A cycle is closed by a relationship between two branches. This finds the shortest cycle through the start,
because the branch changes along any such cycle.
"""

from __future__ import annotations

import numpy as np

from memoradb.core.arrays import distinct
from memoradb.core.columns import IntArray

from ..runtime.scratch import Scratch
from .hops import Hops


def closed_trails(hops: Hops, starts: IntArray, high: int | None) -> IntArray:
    """Return for each row the length of the shortest cycle through its start, or 0 if none has at most ``high``."""
    top = hops.context.view.nodes_top
    high = top if high is None else min(high, top)
    branches, depths = Scratch(len(starts) * top, np.int32), Scratch(len(starts) * top, np.int32)
    branch, depth = branches.array, depths.array  # the depth is 0 at the start and at nodes that were not reached
    shortest = np.full(len(starts), high + 1, np.int64)
    keys, length = np.arange(len(starts)) * top + starts, 0
    # Any cycle found from this level on has more than 2 * length relationships.
    while len(keys := keys.compress(2 * length + 1 < shortest.take(keys // top))):
        length += 1
        reached = [keys[:0]]
        all_rows, nodes = np.divmod(keys, top)
        for moves in hops.moves(nodes, all_rows):
            rows = all_rows.take(moves.source_position)
            is_back = moves.node == starts.take(rows)
            if length == 1:
                # Each relationship of the start node opens a branch; a self-loop closes a cycle immediately.
                shortest[rows.compress(is_back)] = 1
                mine = moves.relationship
            else:
                mine = branch.take(keys.take(moves.source_position))
            far = rows * top + moves.node
            is_fresh = (depth.take(far) == 0) & ~is_back
            fresh = far.compress(is_fresh)
            branches.put(fresh, mine.compress(is_fresh))  # if several branches reach a node, the last write wins
            depths.put(fresh, length)
            closing = np.flatnonzero((branch.take(far) != mine) & ~is_back)
            np.minimum.at(shortest, rows.take(closing), length + depth.take(far.take(closing)).astype(np.int64))
            reached.append(distinct(fresh))
        keys = np.concatenate(reached)
    return np.where(shortest <= high, shortest, 0)
