"""Detect whether a start node lies on an undirected cycle, that is, whether a trail leads back to it.

The search builds a shortest-path tree and tags each node with its *branch*: the first relationship on its path from the
start. A cycle is closed by a relationship between two branches. This finds the shortest cycle through the start,
because the branch changes along any such cycle.
"""

from __future__ import annotations

import numpy as np

from memoradb.core.columnar.columns import IntArray

from . import deep
from .groups import Group
from .hops import Hops


def closed_trails(hops: Hops, group: Group, starts: IntArray, high: int | None) -> IntArray:
    """Return for each row the length of the shortest cycle through its start, or 0 if none has at most ``high``."""
    high = group.top if high is None else min(high, group.top)
    tags = group.array(np.int64)  # the depth, then the branch; 0 at the start and at nodes that were not reached
    shortest = np.full(len(starts), high + 1, np.int64)
    rows, nodes, branches, length = np.arange(len(starts)), starts, starts, 0
    # Any cycle found from this level on has more than 2 * length relationships.
    while len(kept := np.flatnonzero(2 * length + 1 < shortest.take(rows))):
        rows, nodes, branches = rows.take(kept), nodes.take(kept), branches.take(kept)
        lengths = np.full(len(rows), length + 1)
        # The start has no tag, so a stride must begin beyond its neighbours.
        if length > 1 and deep.is_narrow(length, len(rows), hops.context):
            frontier = deep.visits_of(rows, nodes)
            if stride := deep.levels(hops.follow, frontier, group.reader(tags), length, (high + 1) // 2):
                # Tag the levels that the stride has expanded. The step below then examines them all at once.
                stride = stride.firsts()
                inner = slice(stride.last.start)
                more_rows, more_nodes = deep.unpacked(stride.visit[inner])
                depths = length + stride.depth[inner]
                more_branches = branches.take(stride.roots(frontier)[inner])
                tags.put(group.keys(more_rows, more_nodes), depths << 32 | more_branches)
                rows = np.concatenate((rows, more_rows))
                nodes = np.concatenate((nodes, more_nodes))
                branches = np.concatenate((branches, more_branches))
                lengths = np.concatenate((lengths, depths + 1))
                length += stride.count - 1
        length += 1
        reached = [(nodes[:0], nodes[:0])]
        for moves in hops.moves(nodes, rows):
            owners = rows.take(moves.source_position)
            is_back = moves.node == starts.take(owners)
            if length == 1:
                # Each relationship of the start node opens a branch; a self-loop closes a cycle immediately.
                shortest[owners.compress(is_back)] = 1
            mine = moves.relationship if length == 1 else branches.take(moves.source_position)
            onward = np.flatnonzero(~is_back)
            owners, mine = owners.take(onward), mine.take(onward)
            far = group.keys(owners, moves.node.take(onward))
            fresh = tags.claim(far, length << 32 | mine)
            reached.append((far.take(fresh), mine.take(fresh)))
            if len(fresh) < len(far):
                found = tags.take(far)
                closing = np.flatnonzero(found & 0xFFFFFFFF != mine)
                near = lengths.take(moves.source_position.take(onward.take(closing)))
                np.minimum.at(shortest, owners.take(closing), near + (found.take(closing) >> 32))
        keys, branches = map(np.concatenate, zip(*reached, strict=True))
        rows, nodes = group.visits(keys)
    return np.where(shortest <= high, shortest, 0)
