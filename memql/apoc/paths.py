"""``apoc.path.*``, ``apoc.neighbors.*`` and the path searches of ``apoc.algo``."""

from __future__ import annotations

import math
from collections import deque
from collections.abc import Callable, Iterable, Iterator
from itertools import islice
from typing import Final

import numpy as np

from memoradb.core.errors import ArgumentError
from memoradb.core.values import NodeRef, PathRef, RelationshipRef, Value
from memoradb.storage.view import Element

from ..exec.runtime.context import Context
from ..functions.graph import check_live, end_of
from ..procedures.paths import k_cheapest_paths
from .declare import Map, choice, first_option, function, option, procedure
from .elements import around, between, path_elements, real, resolved, slots
from .filters import label_filter, split, steps

_UNIQUENESS: Final = {
    f"{what}_{scope}": (what, scope) for what in ("node", "relationship") for scope in ("global", "level", "path")
} | {"none": ("", ""), "node_recent": ("node", "global"), "relationship_recent": ("relationship", "global")}
_NODE_OPTIONS: Final = (
    ("endNodes",),
    ("terminatorNodes",),
    ("allowlistNodes", "whitelistNodes"),
    ("denylistNodes", "blacklistNodes"),
)
"""The names of each option that lists nodes, the newer first."""
_TRAIL_BYTES: Final = 160
"""The memory of a waiting path: a tuple, and its place in the queue and among the visited."""

_Trail = tuple[int, int, int, "_Trail | None"]
"""A path as its last node, last relationship, length and the path before, so that paths share their beginnings."""


def _backwards(trail: _Trail | None) -> Iterator[_Trail]:
    while trail is not None:
        yield trail
        trail = trail[3]


def _path(trail: _Trail) -> PathRef:
    nodes, relationships, *_ = zip(*[*_backwards(trail)][::-1], strict=True)
    return PathRef(nodes, relationships[1:])


class _Traversal:
    """The walk that a configuration describes."""

    def __init__(self, context: Context, config: Map | None) -> None:
        self._context = context
        labels, types = (split(option(config, f"{x}Filter", "STRING", ""), ",") for x in ("label", "relationship"))
        self._is_shifted = not option(config, "beginSequenceAtStart", "BOOLEAN", True)
        if sequence := option(config, "sequence", "STRING", "").strip():
            parts = split(sequence, ",")
            labels, types = parts[self._is_shifted :: 2], parts[not self._is_shifted :: 2]
        self._labels, self._steps = [*map(label_filter, labels or [""])], [*map(steps, types or [""])]
        self._has_ends = any(one[">"] or one["/"] for one in self._labels)
        self._filters_start = option(config, "filterStartNode", "BOOLEAN", False)
        self._least, most = (option(config, name, "INTEGER", -1) for name in ("minLevel", "maxLevel"))
        self._most = math.inf if most < 0 else most
        self._is_wide = option(config, "bfs", "BOOLEAN", True)
        self._unique = choice(option(config, "uniqueness", "STRING", "relationship_path"), _UNIQUENESS, "uniqueness")
        self._ends, self._stops, self._allowed, self._denied = (
            {node.slot for node in resolved(context, first_option(config, names, "ANY"))} for names in _NODE_OPTIONS
        )

    def _judged(self, node: int, depth: int) -> tuple[bool, bool]:
        """Return whether the path to a node is a result, and whether the walk goes on from there."""
        is_deep, is_free = depth >= self._least, depth == 0 and not self._filters_start
        is_result, goes_on = is_deep and not self._has_ends, True
        rule = self._labels[(depth - self._is_shifted) % len(self._labels)]
        if any(rule.values()) and not is_free and depth >= self._is_shifted:
            own = {*self._context.view.node_labels(node)}
            fits = {sign for sign, sets in rule.items() if any(labels <= own for labels in sets)}
            if "-" in fits or (rule["+"] and not fits):
                return False, False
            is_result, goes_on = is_result or (is_deep and bool(fits - {"+"})), not (is_deep and "/" in fits)
        is_listed = node in self._ends or node in self._stops
        if not is_free and (node in self._denied or (self._allowed and node not in self._allowed and not is_listed)):
            return False, False
        if self._ends or self._stops:
            is_result &= is_listed and not is_free
            goes_on &= is_free or not is_deep or node not in self._stops
        return is_result, goes_on and depth < self._most

    def trails(self, starts: list[NodeRef]) -> Iterator[_Trail]:
        """Yield the paths that are results, breadth first or depth first."""
        context, (what, scope), seen = self._context, self._unique, set[Value]()
        place = int(what == "relationship")

        def is_new(trail: _Trail) -> bool:
            if scope in ("path", "") or trail[place] == -1:
                return not scope or all(before[place] != trail[place] for before in _backwards(trail[3]))
            key = trail[place] if scope == "global" else (trail[place], trail[2])
            return key not in seen and not seen.add(key)

        def longer(trail: _Trail) -> Iterator[_Trail]:
            node, _, depth, _ = trail
            shift = self._is_shifted and depth > 0 and len(self._steps) > 1  # the first step does not repeat
            ways = self._steps[shift + (depth - shift) % (len(self._steps) - shift)]
            for link, end in around(context, node, ways).items():
                yield end, link, depth + 1, trail

        waiting: deque[Iterator[_Trail]] = deque([((node.slot, -1, 0, None) for node in starts)])
        with context.held() as memory:
            while waiting:
                context.check()
                if (trail := next(waiting[0], None)) is None:
                    waiting.popleft()
                elif is_new(trail):
                    memory.keep_only(_TRAIL_BYTES * (4 * len(waiting) + len(seen)))
                    is_result, goes_on = self._judged(trail[0], trail[2])
                    if is_result:
                        yield trail
                    if goes_on:
                        (waiting.append if self._is_wide else waiting.appendleft)(longer(trail))


def _walk(context: Context, start: Value, config: Map | None, shown: Callable[[_Trail], Value]) -> Iterator[Value]:
    limit, is_empty = option(config, "limit", "INTEGER", -1), True
    for trail in islice(_Traversal(context, config).trails(resolved(context, start)), None if limit < 0 else limit):
        is_empty = False
        yield shown(trail)
    if is_empty and option(config, "optional", "BOOLEAN"):
        yield None


def _once(config: Map | None) -> Map:
    if option(config, "minLevel", "INTEGER", 0) > 1:
        raise ArgumentError("`minLevel` can only be 0 or 1 where each node is visited once.")
    return (config or {}) | {"uniqueness": "node_global"}


@procedure("path.expandConfig(startNode ANY?, config MAP?) path PATH?")
def _expand(context: Context, start: Value, config: Map | None) -> Iterator[Value]:
    """Find the paths from some nodes that a configuration allows."""
    with context.held() as memory:  # they grow longer, so the first rows do not tell their size
        for path in _walk(context, start, config, _path):
            memory.add(16 * len(path.nodes) if path else 0)
            yield path


@procedure("path.subgraphNodes(startNode ANY?, config MAP?) node NODE?")
def _subgraph_nodes(context: Context, start: Value, config: Map | None) -> Iterator[Value]:
    """Find the nodes that can be reached from some nodes."""
    return _walk(context, start, _once(config), lambda trail: NodeRef(trail[0]))


@procedure("path.subgraphAll(startNode ANY?, config MAP?) nodes LIST, relationships LIST")
def _subgraph(context: Context, start: Value, config: Map | None) -> Iterator[Value]:
    """Find the nodes that can be reached from some nodes, and all relationships among them."""
    nodes = [*filter(None, _subgraph_nodes(context, start, config))]
    yield nodes, between(context, nodes)


procedure(
    "path.spanningTree(startNode ANY?, config MAP?) path PATH?",
    "Find one path to each node that can be reached from some nodes.",
    lambda context, start, config: _expand(context, start, _once(config)),
)
procedure(
    "path.expand(startNode ANY?, relFilter STRING?, labelFilter STRING?, minDepth INTEGER, maxDepth INTEGER) path PATH",
    "Find the paths from some nodes that fit filters and lengths.",
    lambda context, start, *given: _expand(
        context, start, dict(zip(("relationshipFilter", "labelFilter", "minLevel", "maxLevel"), given, strict=True))
    ),
)
procedure(
    "algo.allSimplePaths(startNode NODE, endNode NODE, relTypesAndDirections STRING?, maxNodes INTEGER) path PATH",
    "Find the paths between two nodes that repeat no node, up to a length.",
    lambda context, start, end, types, most: _expand(
        context,
        start,
        {"relationshipFilter": types, "maxLevel": most, "terminatorNodes": [end], "uniqueness": "node_path"},
    ),
)


@procedure(
    "algo.dijkstra(startNode NODE, endNode NODE, relTypesAndDirections STRING?, weightPropertyName STRING, "
    "defaultWeight FLOAT, numberOfWantedPaths INTEGER) path PATH, weight FLOAT"
)
def _dijkstra(
    context: Context, start: Value, end: Value, text: str | None, weight: str, default: float = math.nan, count: int = 1
) -> Iterator[Value]:
    """Find the cheapest paths between two nodes, as `db.path.kCheapest` does."""
    names, directions = zip(*steps(text), strict=True)
    if len({*directions}) > 1:
        raise ArgumentError("All types of a weighted search must have the same direction.")
    types = None if None in names else [name for (name,) in names]
    options = {
        "types": types,
        "direction": directions[0].name,
        "defaultWeight": None if math.isnan(default) else default,
    }
    return (
        (row["path"], row["weight"])
        for row in k_cheapest_paths(context, real(start), real(end), count, weight, options)
    )


procedure(
    "algo.aStar(startNode NODE, endNode NODE, relTypesAndDirections STRING?, weightPropertyName STRING, "
    "latPropertyName STRING, lonPropertyName STRING) path PATH, weight FLOAT",
    "Find the cheapest path between two nodes. The search does not need their places.",
    lambda context, *given: _dijkstra(context, *given[:4]),
)

function("path.elements(PATH) LIST")(path_elements)


@function("path.create(NODE, LIST<RELATIONSHIP?>?) PATH")
def _create(context: Context, start: NodeRef, links: Iterable[RelationshipRef] | None = ()) -> PathRef:
    """The path from a node along relationships, leaving out nulls."""
    nodes, links = [real(start)], [link for link in links or () if link is not None]
    for link in links:
        ends = [end_of(context, real(link), side) for side in (0, 1)]
        if nodes[-1] not in ends:
            raise ArgumentError("Each relationship of a path must touch the node before it.")
        nodes.append(ends[ends[0] == nodes[-1]])
    return PathRef(tuple(node.slot for node in nodes), tuple(link.slot for link in links))


@function("path.slice(PATH, INTEGER, INTEGER) PATH")
def _slice(path: PathRef, offset: int = 0, length: int = -1) -> PathRef:
    """The part of a path from an offset, optionally limited in length."""
    start = min(max(offset, 0), len(path.relationships))
    stop = len(path.relationships) if length < 0 else start + length
    return PathRef(path.nodes[start : stop + 1], path.relationships[start:stop])


@function("path.combine(PATH?, PATH?) PATH")
def _combine(first: PathRef | None, second: PathRef | None) -> PathRef | None:
    """One path followed by another."""
    if first is None or second is None:
        return first or second
    if first.nodes[-1] != second.nodes[0]:
        raise ArgumentError("The second path must start where the first ends.")
    return PathRef(first.nodes + second.nodes[1:], first.relationships + second.relationships)


def _hops(context: Context, node: NodeRef, text: str | None, distance: int) -> list[list[NodeRef]]:
    """Return the nodes at each distance from 1 on, up to the last at which there are any."""
    check_live(context, Element.NODE, real(node).slot)
    levels, seen = [], slots([node.slot])
    frontier = seen
    while text and len(levels) < distance and len(frontier):
        context.check()
        frontier = np.setdiff1d(np.concatenate([context.view.far_ends(frontier, *step) for step in steps(text)]), seen)
        seen = np.concatenate([seen, frontier])
        levels.append([*map(NodeRef, frontier.tolist())])
    return levels


def _declare_neighbours(name: str, what: str, output: str, pick: Callable[[list[list[NodeRef]], int], Value]) -> None:
    inputs, is_nested = "(node NODE, relTypes STRING?, distance INTEGER)", name == "byhop"

    def found(context: Context, node: NodeRef, text: str | None = "", distance: int = 1) -> Value:
        return pick(_hops(context, node, text, distance), distance)

    def count(context: Context, node: NodeRef, text: str | None = "", distance: int = 1) -> Value:
        rows = found(context, node, text, distance)
        return [[*map(len, rows)] if is_nested else len(rows)]

    procedure(f"neighbors.{name}{inputs} {output}", f"Find the nodes {what}.", found)
    procedure(
        f"neighbors.{name}.count{inputs} value {'LIST' if is_nested else 'INTEGER'}", f"Count the nodes {what}.", count
    )


_declare_neighbours("tohop", "up to a distance", "node NODE", lambda levels, _: [n for level in levels for n in level])
_declare_neighbours("athop", "at a distance", "node NODE", lambda levels, n: levels[-1] if 0 < n == len(levels) else [])
_declare_neighbours("byhop", "at each distance", "nodes LIST", lambda levels, _: levels)
