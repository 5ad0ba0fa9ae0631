"""Divide a selection into rounds, so that changing each round at once equals changing one memory after another."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Hashable, Iterable, Iterator, Mapping
from typing import Any

from memoradb.core.concurrency.pieces import checked
from memoradb.core.values import Element

from ..call import Call
from ..model.changing import topic_of


class Ties:
    """Which of some selected memories affect each other. Those that ``SUPERSEDES`` connects always do."""

    def __init__(self, call: Call, memories: Mapping[int, Mapping[str, Any]]) -> None:
        """``memories`` has the properties of each node, in the order of the selection."""
        self._memories = memories
        self._parents: dict[Hashable, Hashable] = {}
        for node, other in _successions(call, list(memories)) if len(memories) > 1 else ():
            self.tie(node, other)
        self._linked = {node for node in memories if node in self._parents}

    def _root(self, member: Hashable) -> Hashable:
        parents = self._parents
        while (parent := parents.setdefault(member, member)) != member:
            parents[member] = member = parents[parent]
        return member

    def tie(self, node: int, to: Hashable) -> None:
        """Tie a memory to another node, or to anything that several memories share."""
        self._parents[self._root(node)] = self._root(to)

    def tie_topics(self, is_in_force: Callable[[Mapping[str, Any]], bool] = lambda _: False) -> None:
        """Tie the facts of each topic in which one is linked or passes a test. Other topics can be settled at once."""
        topics = {node: topic for node, memory in self._memories.items() if (topic := topic_of(memory))}
        ordered = {topic for node, topic in topics.items() if node in self._linked or is_in_force(self._memories[node])}
        for node, topic in topics.items():
            if topic in ordered:
                self.tie(node, topic)

    def rounds(self) -> list[list[str]]:
        """Return the ids of each round. It has the next memory of each group that is tied together."""
        rounds, taken = list[list[str]](), Counter[Hashable]()
        for node, memory in checked(list(self._memories.items())):
            if taken[root := self._root(node)] == len(rounds):
                rounds.append([])
            rounds[taken[root]].append(memory["id"])
            taken[root] += 1
        return rounds


def _successions(call: Call, nodes: Iterable[int]) -> Iterator[tuple[int, int]]:
    """Yield the ends of each ``SUPERSEDES`` that can be reached from some nodes."""
    import numpy as np  # imported lazily: code that only reads the declarations does not need it

    from memoradb.storage.view import Direction

    view, frontier = call.context.view, list(nodes)
    reached = set(frontier)
    while frontier:
        sources = np.array(frontier, np.int64)
        links = view.expand(view.slots_of_ids(Element.NODE, sources), ("SUPERSEDES",), Direction.BOTH)
        others = view.ids(Element.NODE, links.node).tolist()
        yield from zip(sources.take(links.source_position).tolist(), others, strict=True)
        frontier = sorted(set(others) - reached)
        reached.update(frontier)
