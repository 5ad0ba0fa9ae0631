"""Minimises a failing case by simplifying its query and removing parts of its graph.

As in Hypothesis (MacIver and Donaldson 2020), the shrinker edits the generator's sequence of decisions rather than the
text. Fewer or smaller decisions give a simpler query, and always one that the generator could have produced.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from typing import Any, Final

from .strategies.drawing import Draw, ReplayDraw
from .strategies.graphs import GraphSpec
from .strategies.queries import Query

Fails = Callable[[GraphSpec, Query], bool]


ATTEMPTS: Final = 1_500
"""Maximum candidates per finding, about 30 s of work. A count, unlike a time limit, keeps shrinking deterministic."""


@dataclass
class _Budget:
    left: int

    def spent(self) -> bool:
        """Consume one attempt, and return True if none was left."""
        self.left -= 1
        return self.left < 0


def shrink(
    graph: GraphSpec, decisions: Sequence[int], fails: Fails, attempts: int, generate: Callable[[Draw], Query]
) -> tuple[GraphSpec, Query]:
    """Return the smallest failing graph and query found within ``attempts`` tries. ``generate`` made the query."""
    budget = _Budget(attempts)
    query = generate(ReplayDraw(decisions))
    while budget.left > 0:
        smaller = _shrink_graph(graph, lambda g, q=query: fails(g, q), budget)
        fewer = _shrink_decisions(list(decisions), generate, lambda q, g=smaller: fails(g, q), budget)
        done = smaller == graph and list(fewer) == list(decisions)
        graph, decisions = smaller, fewer
        query = generate(ReplayDraw(decisions))
        if done:
            break
    return graph, query


def _shrink_decisions(
    decisions: list[int], generate: Callable[[Draw], Query], fails: Callable[[Query], bool], budget: _Budget
) -> list[int]:
    tried: set[str] = set()

    def still(candidate: list[int]) -> bool:
        query = generate(ReplayDraw(candidate))
        if query.text in tried or budget.spent():
            return False
        tried.add(query.text)
        return fails(query)

    draw = ReplayDraw(decisions)
    tried.add(generate(draw).text)
    decisions = decisions[: draw.used]
    size = max(len(decisions) // 2, 1)
    while size:
        at = len(decisions) - size
        while at >= 0:
            candidate = decisions[:at] + decisions[at + size :]
            if still(candidate):
                decisions = candidate
            at -= size
        size //= 2
    for at in range(len(decisions)):
        for lower in dict.fromkeys((0, decisions[at] // 2, decisions[at] - 1)):
            if 0 <= lower < decisions[at]:
                candidate = [*decisions[:at], lower, *decisions[at + 1 :]]
                if still(candidate):
                    decisions = candidate
                    break
    return decisions


def _shrink_graph(graph: GraphSpec, fails: Callable[[GraphSpec], bool], budget: _Budget) -> GraphSpec:
    def still(candidate: GraphSpec) -> bool:
        return not budget.spent() and fails(candidate)

    if graph.relationships and still(replace(graph, relationships=())):
        graph = replace(graph, relationships=())
    for i in reversed(range(len(graph.nodes))):
        candidate = graph.without_node(i)
        if still(candidate):
            graph = candidate
    for i in reversed(range(len(graph.relationships))):
        candidate = replace(graph, relationships=graph.relationships[:i] + graph.relationships[i + 1 :])
        if still(candidate):
            graph = candidate
    for i, (labels, properties) in enumerate(graph.nodes):
        for kept in _fewer(properties):
            candidate = replace(graph, nodes=_put(graph.nodes, i, (labels, kept)))
            if still(candidate):
                graph, properties = candidate, kept
        if labels:
            candidate = replace(graph, nodes=_put(graph.nodes, i, ((), properties)))
            if still(candidate):
                graph = candidate
    for i, (source, target, type, properties) in enumerate(graph.relationships):
        for kept in _fewer(properties):
            candidate = replace(graph, relationships=_put(graph.relationships, i, (source, target, type, kept)))
            if still(candidate):
                graph, properties = candidate, kept
    return graph


def _fewer(properties: dict[str, Any]) -> list[dict[str, Any]]:
    """Return the empty map, followed by each map that lacks one of the properties."""
    if not properties:
        return []
    return [{}, *({k: v for k, v in properties.items() if k != gone} for gone in properties)]


def _put(items: tuple[Any, ...], at: int, item: Any) -> tuple[Any, ...]:
    return (*items[:at], item, *items[at + 1 :])
