"""Weighted shortest paths: Dijkstra's algorithm, A* and Yen's k shortest loopless paths.

A short backward search from the target first gives a lower bound on each node's remaining cost. The forward search
orders its heap by cost so far plus that bound. It reopens a node when it finds a cheaper route, so any admissible
heuristic is correct, even one that is missing for some nodes. Relationships are prefetched for a block of nodes from
the top of the heap, because a single-node read costs more than processing the node.

Dijkstra 1959; Hart, Nilsson and Raphael 1968; Yen 1971.
"""

from __future__ import annotations

import heapq
from collections.abc import Callable, Iterator, Sequence
from typing import TYPE_CHECKING, Final, TypeAlias

import numpy as np
from msgspec import Struct

from memoradb.core.columnar.columns import IntArray
from memoradb.core.errors import ArgumentError, MemQLError, TypeMismatch
from memoradb.core.scalars.spatial import Point, distance
from memoradb.core.semantics import type_name
from memoradb.core.values import Value
from memoradb.storage.view import Direction, Element

if TYPE_CHECKING:
    from ..exec.runtime.context import Context, Held

BLOCK_NODES: Final = 64
"""The number of nodes whose relationships are fetched in one read."""

CHECK_EVERY: Final = 256
"""The number of nodes expanded between cancellation checks; about a millisecond of work."""

_WAY_BYTES: Final = 200
"""The approximate memory per cached relationship, in bytes."""

_NODE_BYTES: Final = 400
"""The approximate memory per visited node, in bytes: heap entry, cost and predecessor."""

NODES_BACK_MAX: Final = 2_048
"""The maximum number of nodes that the backward search settles; tens of milliseconds of work."""

_ROUNDING: Final = 1e-9
"""The relative tolerance for rounding differences between sums of the same weights."""

Way: TypeAlias = tuple[int, int, float]
"""An adjacency list entry: (neighbour slot, relationship slot, weight)."""

_NO_RELATIONSHIPS: Final[frozenset[int]] = frozenset()


class CheapPath(Struct, frozen=True):
    """A path of node and relationship slots, and the sum of its weights."""

    cost: float
    nodes: tuple[int, ...]
    relationships: tuple[int, ...]


class Ways:
    """Weighted adjacency lists, read from the view on demand and cached."""

    def __init__(
        self,
        context: Context,
        memory: Held,
        weight: str | None,
        default: float | None,
        types: Sequence[str] | None,
        direction: Direction,
    ) -> None:
        """Read weights from the property ``weight``, or use 1 for every relationship if it is None.

        Relationships without the property weigh ``default``, or are skipped if that is None.
        """
        self.context = context
        self.memory = memory
        self._weight = weight
        self._default = default
        self._types = types
        self._direction = direction
        self._known: dict[int, list[Way]] = {}
        self._errors: dict[int, MemQLError] = {}

    @property
    def nodes_read(self) -> int:
        """The number of nodes whose relationships have been read."""
        return len(self._known)

    def of(self, node: int, following: Callable[[], Iterator[int]]) -> list[Way]:
        """Return the adjacency list of ``node``. On a cache miss, also prefetch the nodes from ``following``.

        Raises:
            ArgumentError: a weight is negative or not finite.
            TypeMismatch: a weight is not a number.
        """
        found = self._known.get(node)
        if found is None:
            block = [node]
            for other in following():
                if len(block) == BLOCK_NODES:
                    break
                if other not in self._known and other not in block:
                    block.append(other)
            self._read(np.array(block, np.int64))
            found = self._known[node]
        if node in self._errors:  # a prefetched error is raised only if the search reaches the node
            raise self._errors[node]
        return found

    def _read(self, block: IntArray) -> None:
        view = self.context.view
        found = view.expand(block, self._types, self._direction)
        weights: Sequence[Value] = ()
        if self._weight is not None:
            weights = view.property(Element.RELATIONSHIP, found.relationship, self._weight).values()
        nodes = block.tolist()
        lists: list[list[Way]] = [[] for _ in nodes]
        ends, relationships = found.node.tolist(), found.relationship.tolist()
        for place, (position, end, relationship) in enumerate(
            zip(found.source_position.tolist(), ends, relationships, strict=True)
        ):
            value: Value = weights[place] if weights else 1.0
            if value is None:
                value = self._default
                if value is None:
                    continue
            if type(value) not in (int, float) or not 0 <= value < float("inf"):
                self._errors.setdefault(nodes[position], self._error(value))
                continue
            lists[position].append((end, relationship, value))
        self._known.update(zip(nodes, lists, strict=True))
        self.memory.add(_WAY_BYTES * len(ends) + _NODE_BYTES * len(nodes))

    def _error(self, value: Value) -> MemQLError:
        if type(value) not in (int, float):
            return TypeMismatch(f"The weight `{self._weight}` of a relationship is a number, not {type_name(value)}.")
        return ArgumentError(
            f"The weight `{self._weight}` of a relationship is {value}: weights are finite and not negative.",
            hint="With negative weights going in circles may pay, so the cheapest path is another problem.",
        )


class Places:
    """The A* heuristic: a lower bound on a node's remaining cost, from its spatial distance to the target."""

    def __init__(self, context: Context, key: str, target: int, cost_per_unit: float) -> None:
        """Read points from the property ``key``. Nodes without a point in the target's system get no bound."""
        self._context = context
        self._key = key
        self._cost_per_unit = cost_per_unit
        self._known: dict[int, float | None] = {}
        self._target = self._point(target)

    def _point(self, node: int) -> Point | None:
        value = self._context.view.property(Element.NODE, np.array([node], np.int64), self._key).item(0)
        return value if isinstance(value, Point) else None

    def least(self, node: int) -> float | None:
        """Return a lower bound on the cost from ``node`` to the target, or None if the distance is unknown."""
        if node not in self._known:
            point = None if self._target is None else self._point(node)
            apart = None if point is None or self._target is None else distance(point, self._target)
            self._known[node] = None if apart is None else apart * self._cost_per_unit
        return self._known[node]

    def check(self, node: int, other: int, weight: float) -> None:
        """Raise ArgumentError if a relationship weighs less than the heuristic says that it must."""
        here, there = self.least(node), self.least(other)
        if here is not None and there is not None and weight + there < here - 1e-9 * (1.0 + here):
            raise ArgumentError(
                f"A relationship of weight {weight} covers a distance that costs at least {here - there} by "
                "`costPerUnit`: A* would miss cheapest paths.",
                hint="Give a lower `costPerUnit`: the least that a relationship costs for each unit of distance.",
            )


class Remaining:
    """Lower bounds on the cost to the target, from a truncated backward Dijkstra search.

    The search stops at the source or after ``nodes_max`` nodes. Settled nodes have exact costs, and all others cost at
    least as much as the last one settled. The bounds stay admissible if nodes or relationships are excluded, and let
    the forward search prune most of the graph. Goldberg and Harrelson 2005 use such distances to landmarks.
    """

    def __init__(self, back: Ways, source: int, target: int, nodes_max: int) -> None:
        """Run the backward search over ``back``, the reversed adjacency lists."""
        self._known: dict[int, float] = {}
        self._beyond = float("inf")  # if the heap runs empty, unsettled nodes cannot reach the target
        costs: dict[int, float] = {target: 0.0}
        heap: list[tuple[float, int]] = [(0.0, target)]

        def following() -> Iterator[int]:
            return (node for _, node in heap[:BLOCK_NODES])

        while heap:
            cost, node = heapq.heappop(heap)
            if node in self._known:
                continue
            self._known[node] = cost
            if node == source or len(self._known) >= nodes_max:
                self._beyond = cost
                return
            if len(self._known) % CHECK_EVERY == 0:
                back.context.check()
                back.memory.add(CHECK_EVERY * _NODE_BYTES)
            for end, _, weight in back.of(node, following):
                reached = cost + weight
                if reached < costs.get(end, float("inf")):
                    costs[end] = reached
                    heapq.heappush(heap, (reached, end))

    def least(self, node: int) -> float:
        """Return a lower bound on the cost from ``node`` to the target; infinity means unreachable."""
        return self._known.get(node, self._beyond)


def cheapest(
    ways: Ways,
    source: int,
    target: int,
    remaining: Remaining,
    places: Places | None = None,
    cost_max: float = float("inf"),
    without_relationships: frozenset[int] = _NO_RELATIONSHIPS,
    without_nodes: frozenset[int] = _NO_RELATIONSHIPS,
) -> CheapPath | None:
    """Return the cheapest path that costs at most ``cost_max``, or None. Ties are broken deterministically."""
    bound = cost_max * (1 + _ROUNDING)
    known: dict[int, float] = {source: 0.0}
    before: dict[int, tuple[int, int]] = {}
    # Entries are (cost + lower bound, node, cost), so ties are broken by slot.
    heap: list[tuple[float, int, float]] = [(0.0, source, 0.0)]

    def following() -> Iterator[int]:
        return (node for _, node, _ in heap[:BLOCK_NODES])

    taken = 0
    while heap:
        _, node, cost = heapq.heappop(heap)
        if cost > known[node]:
            continue  # stale entry: a cheaper route was found after it was pushed
        if node == target:
            return _walked(source, target, cost, before)
        taken += 1
        if taken % CHECK_EVERY == 0:
            ways.context.check()
            ways.memory.add(CHECK_EVERY * _NODE_BYTES)
        for end, relationship, weight in ways.of(node, following):
            if relationship in without_relationships or end in without_nodes:
                continue
            if places is not None:
                places.check(node, end, weight)
            reached = cost + weight
            if reached > cost_max or reached >= known.get(end, float("inf")):
                continue
            least = remaining.least(end)
            if places is not None:
                least = max(least, places.least(end) or 0.0)
            if reached + least > bound or least == float("inf"):
                continue
            known[end] = reached
            before[end] = (node, relationship)
            heapq.heappush(heap, (reached + least, end, reached))
    return None


class SourceTree:
    """A search from one source that can be continued, so that it serves many targets.

    A search for one pair visits far fewer nodes, and the number of pairs is not known in advance. The tree therefore
    grows only by the ``credit`` that searches for pairs have spent, which at most doubles the work of either method.
    """

    def __init__(self, source: int) -> None:
        self.credit = 0
        """The number of nodes that the tree may still settle."""
        self._source = source
        self._costs: dict[int, float] = {source: 0.0}
        self._before: dict[int, tuple[int, int]] = {}
        self._heap: list[tuple[float, int]] = [(0.0, source)]

    @property
    def bytes(self) -> int:
        """The approximate memory of the tree."""
        return _NODE_BYTES * len(self._costs)

    def knows(self, target: int) -> bool:
        """Return whether the cheapest path to ``target``, or that there is none, is certain."""
        return not self._heap or self._costs.get(target, float("inf")) <= self._heap[0][0]

    def path(self, target: int) -> CheapPath | None:
        """Return the cheapest path to a target that the tree ``knows``."""
        return _walked(self._source, target, self._costs[target], self._before) if target in self._costs else None

    def grow(self, ways: Ways, target: int, cost_max: float) -> None:
        """Settle nodes until ``target`` is known or the credit is spent. After an error, the tree is unusable."""
        costs, heap = self._costs, self._heap

        def following() -> Iterator[int]:
            return (node for _, node in heap[:BLOCK_NODES])

        while self.credit > 0 and not self.knows(target):
            cost, node = heapq.heappop(heap)
            if cost > costs[node]:
                continue
            self.credit -= 1
            if self.credit % CHECK_EVERY == 0:
                ways.context.check()
            for end, relationship, weight in ways.of(node, following):
                reached = cost + weight
                if reached <= cost_max and reached < costs.get(end, float("inf")):
                    costs[end] = reached
                    self._before[end] = (node, relationship)
                    heapq.heappush(heap, (reached, end))


def _walked(source: int, target: int, cost: float, before: dict[int, tuple[int, int]]) -> CheapPath:
    nodes, relationships = [target], []
    while nodes[-1] != source:
        node, relationship = before[nodes[-1]]
        nodes.append(node)
        relationships.append(relationship)
    return CheapPath(cost, tuple(reversed(nodes)), tuple(reversed(relationships)))


def k_cheapest(
    ways: Ways,
    source: int,
    target: int,
    count: int,
    remaining: Remaining,
    places: Places | None = None,
    cost_max: float = float("inf"),
) -> Iterator[CheapPath]:
    """Yield up to ``count`` loopless paths, cheapest first, using Yen's algorithm.

    Each candidate deviates from an earlier path at a spur node. It avoids the nodes of the shared prefix, and the next
    relationship of every found path with that prefix. Once enough candidates are queued, the cost of the last one
    needed bounds further searches.
    """
    first = cheapest(ways, source, target, remaining, places, cost_max)
    found: list[CheapPath] = []
    waiting: list[tuple[float, int, tuple[int, ...], CheapPath]] = []
    if first is not None:
        waiting.append((first.cost, len(first.relationships), first.relationships, first))
    seen = {path.relationships for *_, path in waiting}
    weights: dict[int, float] = {}
    while waiting:
        path = heapq.heappop(waiting)[-1]
        found.append(path)
        yield path
        if len(found) == count:
            return
        for place in range(len(path.relationships)):
            ways.context.check()
            root, spur = path.relationships[:place], path.nodes[place]
            spent = sum(_weight(ways, path, i, weights) for i in range(place))
            used = frozenset(p.relationships[place] for p in found if p.relationships[:place] == root)
            wanted = count - len(found)
            if len(waiting) >= wanted:
                cost_max = min(cost_max, heapq.nsmallest(wanted, waiting)[-1][0])
            left_out = frozenset(path.nodes[:place])
            rest = cheapest(ways, spur, target, remaining, places, cost_max - spent, used, left_out)
            if rest is None:
                continue
            relationships = (*root, *rest.relationships)
            if relationships in seen:
                continue
            seen.add(relationships)
            ways.memory.add(_WAY_BYTES + 64 * len(relationships))
            whole = CheapPath(spent + rest.cost, (*path.nodes[:place], *rest.nodes), relationships)
            heapq.heappush(waiting, (whole.cost, len(relationships), relationships, whole))


def _weight(ways: Ways, path: CheapPath, place: int, known: dict[int, float]) -> float:
    """Return the weight of the path's relationship at index ``place``, caching it in ``known``."""
    relationship = path.relationships[place]
    if relationship not in known:
        found = ways.of(path.nodes[place], lambda: iter(()))
        known[relationship] = next(w for end, r, w in found if r == relationship and end == path.nodes[place + 1])
    return known[relationship]
