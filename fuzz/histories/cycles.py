"""Finds cycles in a transaction dependency graph and classifies them as in Adya's thesis (1999).

T2 depends on T1 if it overwrites T1's write (*ww*), reads T1's write (*wr*), or overwrites a version that T1 read
(*rw*). Transactions on a cycle have no serial order.

==========  ====================
G0          only ww edges
G1c         ww and wr edges
G-single    exactly one rw edge
G2-item     several rw edges
==========  ====================

The suffix ``-process`` marks a cycle that needs per-process order to close, and ``-realtime`` one that needs real-time
order: a transaction ended before another began.

Real-time edges are not stored, because a cycle never needs two of them. Suppose x -> y and u -> v are real-time edges,
y reaches u, and v reaches x. If x ended before v began, then x -> v closes a shorter cycle. Otherwise u ended before y
began, and u -> y does. It therefore suffices to know the earliest end time reachable from each transaction.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from itertools import chain
from operator import eq
from typing import Final, Literal

from .graph import Graph, components, connected, graph_of, shortest_way

Edge = tuple[int, int]

Order = Literal["none", "process", "realtime"]
"""The order that a database guarantees beyond data dependencies: none, per process, or also real time."""

ORDERS: Final[tuple[Order, ...]] = "none", "process", "realtime"

CLASSES: Final = "G0", "G1c", "G-single", "G2-item"

NEVER: Final = float("inf")


@dataclass
class Dependencies:
    """The dependency graph of a history.

    Attributes:
        invoked: the start time of each transaction.
        returned: the end time of each transaction, or ``NEVER`` if unknown.
        hubs: the number of auxiliary nodes, each of which replaces many edges.
        ww, wr, rw, process: edges from the earlier to the later transaction.
    """

    invoked: list[float]
    returned: list[float]
    hubs: int = 0
    ww: list[Edge] = field(default_factory=list)
    wr: list[Edge] = field(default_factory=list)
    rw: list[Edge] = field(default_factory=list)
    process: list[Edge] = field(default_factory=list)


def find_cycles(dependencies: Dependencies, order: Order) -> Iterator[tuple[str, list[int]]]:
    """Yield the most severe anomaly class with a short example cycle, whose first transaction is repeated last.

    Further results follow if adding process or real-time order reveals a more severe class.
    """
    d = dependencies
    edges = chain(d.ww, d.wr, d.rw, [] if order == "none" else d.process)
    after = graph_of(len(d.invoked) + d.hubs, edges)
    parts = components(after)
    if len(parts) == len(after) and (order != "realtime" or not _late(d, after, parts)):
        return
    within = _within(d, parts)
    worst = len(CLASSES)
    for promised in ORDERS[: ORDERS.index(order) + 1]:
        for rank in range(worst):
            cycle = _shortest_cycle(d if promised == "realtime" else within, CLASSES[rank], promised)
            if cycle:
                yield CLASSES[rank] if promised == "none" else f"{CLASSES[rank]}-{promised}", cycle
                worst = rank
                break


def _within(d: Dependencies, parts: Iterable[Sequence[int]]) -> Dependencies:
    """Keep only the edges inside strongly connected components, since no other edge is on a cycle."""
    home = [0] * (len(d.invoked) + d.hubs)
    for number, part in enumerate(parts):
        for node in part:
            home[node] = number
    kinds = ([edge for edge in edges if home[edge[0]] == home[edge[1]]] for edges in (d.ww, d.wr, d.rw, d.process))
    return Dependencies(d.invoked, d.returned, d.hubs, *kinds)


def _shortest_cycle(d: Dependencies, name: str, order: Order) -> list[int]:
    """Return a short cycle of class ``name``, or an empty list.

    The caller must have ruled out cycles of more severe classes and under weaker orders.
    """
    transactions, nodes = len(d.invoked), len(d.invoked) + d.hubs
    free = ([False] * transactions + [True] * d.hubs) * 2
    edges = [*d.ww, *([] if order == "none" else d.process)]
    if name != "G0":
        edges += d.wr
    if name == "G-single":
        # Use two copies of the graph, with rw edges leading from the first to the second.
        later = ((source + nodes, target + nodes) for source, target in edges)
        after = graph_of(2 * nodes, chain(edges, later, ((source, target + nodes) for source, target in d.rw)))
    else:
        after = graph_of(nodes, [*edges, *d.rw] if name == "G2-item" else edges)
    parts = components(after)
    if order == "realtime":
        way = shortest_way(
            after, _late(d, after, parts), lambda start, node: d.returned[node % nodes] < d.invoked[start], free
        )
        way += way[:1]
    elif name == "G-single":
        readers = sorted({source for source, _ in d.rw})
        pairs = connected(after, chain.from_iterable(parts), [(reader, reader + nodes) for reader in readers])
        way = shortest_way(after, [start for start, _ in pairs], lambda start, node: node == start + nodes, free)
    else:
        starts = [node for part in parts if len(part) > 1 for node in part if not free[node]]
        way = shortest_way(after, starts, eq, free)
    return [node % nodes for node in way if not free[node]]


def _late(d: Dependencies, after: Graph, parts: Iterable[Sequence[int]]) -> list[int]:
    """Return the transactions that reach one that ended before they began. The graph must be acyclic."""
    returned = (d.returned + [NEVER] * d.hubs) * 2
    first = [NEVER] * len(after)
    """The earliest end time reachable from each node."""
    for (node,) in parts:
        for target in after[node]:
            first[node] = min(first[node], first[target], returned[target])
    return [node for node, invoked in enumerate(d.invoked) if first[node] < invoked]
