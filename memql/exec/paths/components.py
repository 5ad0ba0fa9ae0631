"""Keep the search for directed cycles inside strongly connected components (Johnson 1975)."""

from __future__ import annotations

from typing import Final

import numpy as np
from msgspec.structs import replace

from memoradb.core.columnar.columns import IntArray
from memoradb.core.numeric.arrays import distinct
from memoradb.storage.view import Direction

from ..runtime.sparse_array import SparseArray
from . import deep
from .hops import Hops

CYCLES_MANY: Final = 1_024
"""Fewer searches prune by distance alone, which spares a process the half second that importing SciPy takes."""


def within_components(hops: Hops, sources: IntArray, targets: IntArray, high: int | None) -> Hops:
    """Restrict ``hops`` to components if many rows ask for cycles, and otherwise return it unchanged."""
    if hops.direction is Direction.BOTH or len(sources) < CYCLES_MANY or not np.array_equal(sources, targets):
        return hops
    if high is not None and high <= 2:  # such a search reads only the node's own relationships
        return hops
    from scipy.sparse import csgraph, csr_array

    starts, ends = _reachable_hops(hops.relaxed(), distinct(sources), high)
    nodes = distinct(np.concatenate((starts, ends)))
    numbers = SparseArray(hops.context.view.nodes_top, np.int32)  # first of the nodes, then of their components
    numbers.put(nodes, np.arange(len(nodes), dtype=np.int32))
    pairs = numbers.take(starts), numbers.take(ends)
    matrix = csr_array((np.ones(len(starts), np.bool_), pairs), shape=(len(nodes), len(nodes)))
    numbers.put(nodes, csgraph.connected_components(matrix, connection="strong")[1] + 1)
    return replace(hops, components=numbers)


def _reachable_hops(hops: Hops, nodes: IntArray, high: int | None) -> tuple[IntArray, IntArray]:
    """Return both ends of each relationship within ``high`` hops of ``nodes``."""
    visited = SparseArray(hops.context.view.nodes_top)
    visited.put(nodes, 1)
    starts, ends = [nodes[:0]], [nodes[:0]]
    length = 0
    with hops.context.held() as memory:
        while len(nodes) and length != high:
            is_narrow = deep.is_narrow(length, len(nodes), hops.context)
            if is_narrow and (stride := deep.levels(hops.follow, nodes, visited.reader(), length, high)):
                # The step below expands all levels of the stride at once.
                nodes = np.concatenate((nodes, visited.add(stride.visit[: stride.last.start])))
                length += stride.count - 1
            length += 1
            reached = [nodes[:0]]
            for moves in hops.moves(nodes, np.zeros(len(nodes), np.int64)):
                memory.add(2 * moves.node.nbytes)
                starts.append(nodes.take(moves.source_position))
                ends.append(moves.node)
                reached.append(visited.add(moves.node))
            nodes = np.concatenate(reached)
    return np.concatenate(starts), np.concatenate(ends)
