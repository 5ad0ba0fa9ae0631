"""``apoc.path.*``, ``apoc.neighbors.*`` and the path searches of ``apoc.algo``."""

from __future__ import annotations

import math
from collections import deque
from collections.abc import Callable, Iterable, Iterator, Sequence
from itertools import chain, islice
from typing import Final

import numpy as np

from memoradb.core.columnar.columns import BoolArray, IntArray, Kind, TypedColumn
from memoradb.core.errors import ArgumentError
from memoradb.core.numeric.array_sets import difference_of
from memoradb.core.values import NodeRef, PathRef, RelationshipRef, Value
from memoradb.storage.view import Element

from ..exec.runtime.calls import Answers, Table
from ..exec.runtime.context import Context
from ..exec.writes.merge_keys import numbered, zipped
from ..functions.graph import check_live, end_of
from ..procedures.paths import k_cheapest_paths
from .declare import Map, choice, first_option, function, option, procedure
from .elements import all_live, around, between, path_elements, real, resolved, slots
from .filters import Step, label_filter, split, steps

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
_VISIT_BYTES: Final = 100
"""The memory of a visited node in a search by levels."""
_SEARCHES_MAX: Final = 512
"""The number of calls of ``subgraphNodes`` that search together."""
_STEPS_MAX: Final = 1 << 17
"""The number of relationships that are followed at once, and by all calls that search together."""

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

    def _ways(self, depth: int) -> list[Step]:
        """Return the steps that lead on from a depth."""
        shift = self._is_shifted and depth > 0 and len(self._steps) > 1  # the first step does not repeat
        return self._steps[shift + (depth - shift) % (len(self._steps) - shift)]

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
            for link, end in around(context, node, self._ways(depth)).items():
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

    def reached(self, owners: IntArray, nodes: IntArray, count: int, limit: int) -> tuple[IntArray, IntArray] | None:
        """Run ``count`` searches that visit each node once, a level at a time. Each start node has an owner.

        Return the owners and last nodes of what ``trails`` yields, up to ``limit`` for each owner. Return None if a
        search goes depth first or meets a deleted node, or if several searches together grow large.
        """
        if not self._is_wide:
            return None
        context, top = self._context, self._context.view.nodes_top
        room = np.full(count, top if limit < 0 else limit)
        seen, followed = set[int](), 0
        results = [(owners[:0], nodes[:0])]
        waiting: deque[tuple[IntArray, IntArray, int]] = deque()

        def visit(owners: IntArray, nodes: IntArray, depth: int) -> bool:
            new = [pair for pair in dict.fromkeys((owners * top + nodes).tolist()) if pair not in seen]
            if not new:
                return True
            seen.update(new)
            owners, nodes = np.divmod(slots(new), top)
            if not all_live(context, nodes):
                return False
            is_result, goes_on = self._all_judged(nodes, depth)
            if limit >= 0:
                is_result &= _ranks(owners, is_result) < room[owners]
                np.subtract.at(room, owners[is_result], 1)
            results.append((owners[is_result], nodes[is_result]))
            waiting.append((owners[goes_on], nodes[goes_on], depth))
            return True

        with context.held() as memory:
            if not all_live(context, nodes) or not visit(owners, nodes, 0):
                return None
            while waiting:
                context.check()
                memory.keep_only(_VISIT_BYTES * len(seen))
                owners, nodes, depth = waiting.popleft()
                if limit >= 0:
                    is_open = room[owners] > 0
                    owners, nodes = owners[is_open], nodes[is_open]
                if not len(nodes):
                    continue
                ways = self._ways(depth)
                if count > 1 or len(nodes) > 1:
                    size = sum(int(context.view.degrees(nodes, *step).sum()) for step in ways)
                    followed += size
                    if count > 1 and followed > _STEPS_MAX:
                        return None
                    if size > _STEPS_MAX:
                        half = len(nodes) // 2
                        waiting.extendleft([(owners[half:], nodes[half:], depth), (owners[:half], nodes[:half], depth)])
                        continue
                positions, ends = _neighbours(context, nodes, ways)
                if not visit(owners[positions], ends, depth + 1):
                    return None
        return np.concatenate([owners for owners, _ in results]), np.concatenate([nodes for _, nodes in results])

    def _all_judged(self, nodes: IntArray, depth: int) -> tuple[BoolArray, BoolArray]:
        """Apply ``_judged`` to many nodes, by asking it about one of each kind that the filters tell apart."""
        rule = self._labels[(depth - self._is_shifted) % len(self._labels)]
        labels = set[str]().union(*chain.from_iterable(rule.values()))
        traits = [self._context.view.has_label(nodes, label) for label in sorted(labels)]
        for listed in filter(None, (self._ends, self._stops, self._allowed, self._denied)):
            traits.append(np.fromiter(map(listed.__contains__, nodes.tolist()), np.bool_, len(nodes)))
        if traits:
            kinds, first = numbered(zipped([trait.tolist() for trait in traits], len(nodes)))
        else:
            kinds, first = np.zeros(len(nodes), np.int64), [0]
        verdicts = np.array([self._judged(nodes.item(row), depth) for row in first], np.bool_).take(kinds, axis=0)
        return verdicts[:, 0], verdicts[:, 1]


def _ranks(owners: IntArray, is_counted: BoolArray) -> IntArray:
    """Count, for each place, the earlier counted places of the same owner. ``owners`` is sorted."""
    before = np.cumsum(is_counted) - is_counted
    return before - before[owners.searchsorted(owners)]


def _neighbours(context: Context, nodes: IntArray, ways: list[Step]) -> tuple[IntArray, IntArray]:
    """Return the positions of nodes and their neighbours, in the order of ``around`` for one node after another."""
    found = [context.view.expand(nodes, *step) for step in ways]
    if len(found) == 1:
        return found[0].source_position, found[0].node
    positions = np.concatenate([step.source_position for step in found])
    order = np.argsort(positions, kind="stable")
    return positions[order], np.concatenate([step.node for step in found])[order]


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


class _SubgraphBatches:
    """The ``Batching`` of ``subgraphNodes``: neighbouring calls with the same configuration search together."""

    def pieces(self, arguments: Sequence[Sequence[Value]]) -> Iterator[Sequence[Sequence[Value]]]:
        start = 0
        for row, (_, config) in enumerate(arguments):
            first = arguments[start][1]
            # Python's equality would not tell 1 from true.
            if row - start == _SEARCHES_MAX or (config is not first and repr(config) != repr(first)):
                yield arguments[start:row]
                start = row
        yield arguments[start:]

    def call(self, context: Context, piece: Sequence[Sequence[Value]]) -> Answers | None:
        config = piece[0][1]
        if config is not None and type(config) is not dict:
            return None
        starts = [resolved(context, start) for start, _ in piece]
        owners = np.repeat(np.arange(len(piece)), [len(nodes) for nodes in starts])
        nodes = slots(node.slot for node in chain.from_iterable(starts))
        limit = option(config, "limit", "INTEGER", -1)
        found = _Traversal(context, _once(config)).reached(owners, nodes, len(piece), limit)
        if found is None:
            return None
        owners, nodes = found
        if option(config, "optional", "BOOLEAN"):
            empty = difference_of(np.arange(len(piece)), owners)
            owners, nodes = np.concatenate([owners, empty]), np.concatenate([nodes, np.full(len(empty), -1)])
        order = np.argsort(owners, kind="stable")
        is_null = nodes[order] < 0
        column = TypedColumn(Kind.NODE, np.maximum(nodes[order], 0), is_null if is_null.any() else None)
        return Answers(owners[order], Table(len(order), lambda _: column))


@procedure("path.subgraphNodes(startNode ANY?, config MAP?) node NODE?", batching=_SubgraphBatches())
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
        frontier = difference_of(np.concatenate([context.view.far_ends(frontier, *step) for step in steps(text)]), seen)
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
