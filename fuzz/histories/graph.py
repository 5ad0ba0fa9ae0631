"""Algorithms on large directed graphs: strongly connected components, reachability and shortest paths.

A graph is a list of successor lists. All algorithms are iterative.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from typing import Final

Graph = Sequence[Sequence[int]]

WIDTH: Final = 4096
"""Number of reachability queries answered per pass, using one bit each."""

EDGES: Final = 2_000_000
"""Number of traversed edges after which the search settles for the shortest path found so far."""


def graph_of(nodes: int, edges: Iterable[tuple[int, int]]) -> list[list[int]]:
    """Build successor lists from edges."""
    after: list[list[int]] = [[] for _ in range(nodes)]
    for source, target in edges:
        after[source].append(target)
    return after


def components(after: Graph) -> list[list[int]]:
    """Return the strongly connected components in reverse topological order (Tarjan 1972)."""
    finished = len(after) + 1
    met = [0] * len(after)
    """The discovery number of each node, from 1; ``finished`` once its component is known."""
    low = [0] * len(after)
    found: list[list[int]] = []
    stack: list[int] = []
    number = 0
    for root in range(len(after)):
        if met[root]:
            continue
        path = [(root, iter(after[root]))]
        number += 1
        met[root] = low[root] = number
        stack.append(root)
        while path:
            node, following = path[-1]
            for target in following:
                if not met[target]:
                    number += 1
                    met[target] = low[target] = number
                    stack.append(target)
                    path.append((target, iter(after[target])))
                    break
                if met[target] < low[node]:
                    low[node] = met[target]
            else:
                path.pop()
                if path and low[node] < low[path[-1][0]]:
                    low[path[-1][0]] = low[node]
                if low[node] == met[node]:
                    component: list[int] = []
                    while not component or component[-1] != node:
                        component.append(stack.pop())
                        met[component[-1]] = finished
                    found.append(component)
    return found


def connected(after: Graph, order: Iterable[int], pairs: Sequence[tuple[int, int]]) -> list[tuple[int, int]]:
    """Return the pairs whose target is reachable from their source.

    Args:
        after: an acyclic graph.
        order: its nodes in reverse topological order.
        pairs: (source, target) pairs.
    """
    nodes = list(order)
    found: list[tuple[int, int]] = []
    for start in range(0, len(pairs), WIDTH):
        some = pairs[start : start + WIDTH]
        reached = [0] * len(after)
        for bit, (_, target) in enumerate(some):
            reached[target] |= 1 << bit
        for node in nodes:
            for target in after[node]:
                reached[node] |= reached[target]
        found += [pair for bit, pair in enumerate(some) if reached[pair[0]] >> bit & 1]
    return found


def shortest_way(
    after: Graph, starts: Iterable[int], is_end: Callable[[int, int], bool], free: Sequence[bool]
) -> list[int]:
    """Return the shortest path of at least one edge from a start to an end, or an empty list.

    After ``EDGES`` traversed edges, the best path found so far is returned.

    Args:
        after: the graph.
        starts: the possible start nodes.
        is_end: ``is_end(start, node)`` is true if a path from ``start`` may end at ``node``.
        free: for each node, whether entering it has zero cost.
    """
    best: list[int] = []
    length = len(after)
    followed = 0
    for start in starts:
        if best and followed > EDGES:
            break
        way, edges = _way(after, start, is_end, free, length)
        followed += edges
        if way:
            best, length = way, sum(not free[node] for node in way[1:]) - 1
    return best


def _way(
    after: Graph, start: int, is_end: Callable[[int, int], bool], free: Sequence[bool], length: int
) -> tuple[list[int], int]:
    """Search breadth-first for a path of at most ``length``. Also return the number of edges traversed."""
    previous: dict[int, int] = {}
    frontier = [start]
    edges = 0
    while frontier and length > 0:
        length -= 1
        following: list[int] = []
        for node in frontier:  # zero-cost nodes are appended during the loop
            edges += len(after[node])
            for target in after[node]:
                if target in previous:
                    continue
                previous[target] = node
                if free[target]:
                    frontier.append(target)
                elif is_end(start, target):
                    way = [target, node]
                    while way[-1] != start:
                        way.append(previous[way[-1]])
                    return way[::-1], edges
                else:
                    following.append(target)
        frontier = following
    return [], edges
