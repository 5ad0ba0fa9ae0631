"""The shapes of graph, and the variants of each that should not change what a search costs.

A shape consists of ``(:N {id, far, age})-[:R]->(:N)``. In a tree, relationships lead away from the root, node 0.
``far`` is the id of a node up to three hops ahead. For a node without relationships it is one that cannot be reached.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from random import Random
from typing import Final

import memoradb

CHAINS: Final = 20
"""The number of chains. In a larger graph they are longer."""

Pairs = list[tuple[int, int]]


def tree(count: int) -> Pairs:
    return [((node - 1) // 8, node) for node in range(1, count)]


def hierarchy(count: int) -> Pairs:
    """Return a tree whose relationships lead to the root."""
    return [(child, parent) for parent, child in tree(count)]


def forest(count: int) -> Pairs:
    """Return binary trees of 15 nodes."""
    return [(node - node % 15 + (node % 15 - 1) // 2, node) for node in range(count) if node % 15]


def chains(count: int) -> Pairs:
    return [(node - 1, node) for node in range(count) if node % (count // CHAINS)]


def chain(count: int) -> Pairs:
    """Return a single linked list."""
    return [(node - 1, node) for node in range(1, count)]


def components(count: int) -> Pairs:
    """Return triangles, each with a fourth node that hangs from it."""
    pairs = []
    for first in range(0, count - 3, 4):
        pairs += [(first, first + 1), (first + 1, first + 2), (first + 2, first), (first + 2, first + 3)]
    return pairs


def threads(count: int) -> Pairs:
    """Return paths of three nodes that lead to a root, like replies to a post."""
    return [(node, node - 1) for node in range(count) if node % 3]


def dense(count: int) -> Pairs:
    """Return ten random relationships from each node, without self-loops."""
    random = Random(0)
    pairs = []
    for node in range(count):
        pairs += [(node, (node + step) % count) for step in random.sample(range(1, count), 10)]
    return pairs


@dataclass(frozen=True)
class Graph:
    shape: Callable[[int], Pairs]
    nodes: int
    unrelated: int = 0
    """The number of further nodes, which have no relationships."""
    loops: int = 0

    @property
    def name(self) -> str:
        return f"{self.shape.__name__}-{self.nodes}-{self.unrelated}-{self.loops}"

    def write(self, folder: Path) -> None:
        with memoradb.open(folder, durability="relaxed") as database:
            self.fill(database)
            database.checkpoint()

    def fill(self, database: memoradb.Database) -> None:
        pairs = self.shape(self.nodes)
        successors = dict(pairs)
        far = []
        for node in range(self.nodes):
            end = node
            for _ in range(3):
                if successors.get(end, node) != node:
                    end = successors[end]
            far.append(node - 1 if end == node else end)
        looping = [self.nodes // 2 + 1 + number * (self.nodes // 11) for number in range(self.loops)]
        pairs += [(node, node) for node in looping]

        # The unrelated nodes come first, so that the others have high slots.
        database.execute("UNWIND range(1, $count) AS i CREATE (:Other)", {"count": self.unrelated})
        database.execute(
            "UNWIND range(0, size($far) - 1) AS i CREATE (:N {id: i, far: $far[i], age: i % 10})", {"far": far}
        )
        if self.shape is threads:
            database.execute("MATCH (n:N) WHERE n.id % 3 = 0 SET n:Root")
        database.execute("CREATE INDEX FOR (n:N) ON (n.id)")
        database.execute("CALL db.awaitIndexes()")
        database.execute(
            "UNWIND $pairs AS pair MATCH (a:N {id: pair[0]}), (b:N {id: pair[1]}) CREATE (a)-[:R]->(b)",
            {"pairs": [list(pair) for pair in pairs]},
        )
