"""Weighted shortest paths: to some targets, to all nodes, between all pairs, and the k shortest."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from functools import cache
from itertools import pairwise
from typing import Final

import numpy as np

from memoradb.core import limits
from memoradb.core.columnar.columns import RaggedColumn
from memoradb.core.concurrency.pieces import checked
from memoradb.core.errors import ArgumentError, LimitError
from memoradb.core.numeric.arrays import distinct
from memoradb.core.values import NodeRef, Path, Relationship, Value
from memoradb.storage.view import Direction, Element

from ..procedures.search_trees import SearchTrees
from ..procedures.weighted_search import NODES_BACK_MAX, Remaining, Way, Ways, k_cheapest
from .matrices import Array, scipy
from .modes import WEIGHTED, Results, Run, algorithm
from .options import REQUIRED
from .projection import column_of

_ROWS: Final = "index sourceNode targetNode totalCost:FLOAT nodeIds:LIST costs:LIST path:PATH"
_FROM: Final = {"sourceNode": REQUIRED, **WEIGHTED}

_HOP_BYTES: Final = 96
_VIRTUAL_BYTES: Final = 640
"""The memory for each node of each path, in arrays and as objects."""


def _paths(run: Run, targets: Array, totals: Array, walks: Callable[[], tuple[Array, Array, Array]]) -> Results:
    """Return the rows for some paths. ``walks`` gives their offsets, and the number and cost of each node on them."""
    ids, walks = run.graph.ids, cache(walks)
    return {
        "index": np.arange(len(targets)),
        "sourceNode": np.repeat(ids[run.nodes("sourceNode")], len(targets)),
        "targetNode": ids[targets],
        "totalCost": totals,
        "nodeIds": lambda: RaggedColumn(walks()[0], column_of(ids[walks()[1]])),
        "costs": lambda: RaggedColumn(walks()[0], column_of(walks()[2])),
        "path": lambda: _virtual(run, *walks()),
    }


def _virtual(run: Run, offsets: Array, nodes: Array, costs: Array) -> list[Value]:
    """Return paths of stored nodes. Their relationships are virtual, since a projected one need not be stored."""
    context, ids, paths = run.context, run.graph.ids[nodes], []
    with context.held() as memory:
        memory.add(_VIRTUAL_BYTES * len(nodes))
        stored: list[Value] = list(map(NodeRef, context.view.slots_of_ids(Element.NODE, ids).tolist()))
        first, ids, costs = -1 - int(context.random.random() * 2**52), ids.tolist(), costs.tolist()
        for number, (start, stop) in enumerate(checked(list(pairwise(offsets.tolist())))):
            hops = (
                Relationship(first - i, f"PATH_{number}", ids[i - 1], ids[i], {"cost": costs[i]}, str(first - i))
                for i in range(start + 1, stop)
            )
            paths.append(Path(tuple(stored[start:stop]), tuple(hops)))
    return paths


def _tree(run: Run, source: int) -> tuple[Array, Array]:
    """Return the cost and the predecessor of each node. A ``Graph`` never changes, and holds what one caller sees."""
    trees = SearchTrees[tuple[Array, Array]].of(run.graph, run.context)
    tree = trees.take(source)
    if tree is None:
        tree = scipy("sparse.csgraph").dijkstra(run.graph.lightest, indices=source, return_predecessors=True)
    costs, previous = tree
    trees.keep(source, tree, costs.nbytes + previous.nbytes, run.context, run.memory)
    return costs, previous


def _from_source(run: Run, targets: Array | None) -> Results:
    source = run.nodes("sourceNode")[0]
    costs, previous = _tree(run, source)
    ends = np.arange(run.graph.size) if targets is None else distinct(targets)
    ends = ends[np.isfinite(costs[ends])]
    ends = ends[np.argsort(costs[ends], kind="stable")]

    def walks() -> tuple[Array, Array, Array]:
        """Walk back from all ends at once."""
        rows, nodes, steps = np.arange(len(ends)), ends, [(ends[:0], ends[:0])]
        with run.context.held() as memory:
            while len(rows):
                run.context.check()
                memory.add(_HOP_BYTES * len(rows))
                steps.append((rows, nodes))
                rows, nodes = rows[nodes != source], previous[nodes[nodes != source]]
            rows, nodes = (np.concatenate(arrays[::-1]) for arrays in zip(*steps, strict=True))
            order = np.argsort(rows, kind="stable")
            return np.searchsorted(rows[order], np.arange(len(ends) + 1)), nodes[order], costs[nodes[order]]

    return _paths(run, ends, costs[ends], walks)


@algorithm("shortestPath.dijkstra", _ROWS, "", {"targetNode": None, "targetNodes": None, **_FROM})
def to_targets(run: Run) -> Results:
    """Find the cheapest path from a node to each target."""
    given = [key for key in ("targetNode", "targetNodes") if run.options[key] is not None]
    if len(given) != 1:
        raise ArgumentError("Give either `targetNode` or `targetNodes`.")
    return _from_source(run, run.nodes(given[0]))


@algorithm("allShortestPaths.dijkstra", _ROWS, "", _FROM)
@algorithm("allShortestPaths.delta", _ROWS, "", _FROM, hints="delta")
def to_all(run: Run) -> Results:
    """Find the cheapest path from a node to every node that it reaches."""
    return _from_source(run, None)


@algorithm("allShortestPaths", "sourceNodeId targetNodeId distance:FLOAT", "", {**WEIGHTED}, modes="stream")
def between_all(run: Run) -> Results:
    """Return the distance of every pair of nodes that a path joins."""
    graph, parts = run.graph, []
    for some in run.steps(np.full(graph.size, graph.size + len(graph.source))):
        distances = scipy("sparse.csgraph").dijkstra(graph.lightest, indices=np.arange(some.start, some.stop))
        row, column = np.nonzero(np.isfinite(distances))
        run.memory.add(48 * len(row))
        parts.append((graph.ids[some][row], graph.ids[column], distances[row, column]))
    source, target, distance = (np.concatenate(arrays) for arrays in zip(*parts, strict=True))
    return {"sourceNodeId": source, "targetNodeId": target, "distance": distance}


class _Projected(Ways):
    """The adjacency lists of a projection, in which a relationship is known by its position."""

    def __init__(self, run: Run, source: Array, target: Array) -> None:
        super().__init__(run.context, run.memory, None, None, None, Direction.OUT)
        self._target, self._weights, self._order = target, run.graph.weights, np.argsort(source, kind="stable")
        self._starts = np.searchsorted(source[self._order], np.arange(run.graph.size + 1))

    def of(self, node: int, following: Callable[[], Iterator[int]]) -> list[Way]:
        edges = self._order[self._starts[node] : self._starts[node + 1]]
        return list(zip(self._target[edges].tolist(), edges.tolist(), self._weights[edges].tolist(), strict=True))


@algorithm("shortestPath.yens", _ROWS, "", {"targetNode": REQUIRED, "k": 1, **_FROM})
def k_shortest(run: Run) -> Results:
    """Find the `k` cheapest paths between two nodes that repeat no node."""
    graph, count, most = run.graph, run.options["k"], limits.CHEAPEST_PATHS_MAX
    if count > most:
        raise LimitError(f"`k` is at most {most:,}, not {count:,}.", limit="CHEAPEST_PATHS_MAX", value=most)
    source, target = run.nodes("sourceNode").item(), run.nodes("targetNode").item()
    remaining = Remaining(_Projected(run, graph.target, graph.source), source, target, NODES_BACK_MAX)
    found = list(k_cheapest(_Projected(run, graph.source, graph.target), source, target, count, remaining))
    offsets = np.cumsum([0, *(len(path.nodes) for path in found)])
    nodes = np.array([node for path in found for node in path.nodes], np.int64)
    costs = np.concatenate([[], *(np.cumsum([0, *graph.weights[list(path.relationships)]]) for path in found)])
    return _paths(run, np.full(len(found), target), costs[offsets[1:] - 1], lambda: (offsets, nodes, costs))
