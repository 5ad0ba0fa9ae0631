"""The data and the operations of the mixed workload, in Cypher and SQL."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from itertools import count, cycle
from random import Random
from typing import Any, Final, NamedTuple

import numpy as np

DIMENSIONS: Final = 128
FRIENDS: Final = 10
QUERY_VECTORS: Final = 500
BATCH_ROWS: Final = 2_000
LABELS: Final = ("Person", "Post", "Doc")

PERSON: Final = "MATCH (p:Person {id: $a})"
TWO_HOPS: Final = "FROM knows x JOIN knows y ON y.a = x.b WHERE x.a = $a"


class Operation(NamedTuple):
    percent: int
    cypher: str
    sql: str = ""


Parameters = dict[str, Any]
Client = Callable[[Operation, Parameters], Sequence[Sequence[Any]]]
"""Runs an operation on one connection, and returns its rows."""

READS: Final = {
    "point": Operation(25, f"{PERSON} RETURN p.name, p.age", "SELECT name, age FROM person WHERE id = $a"),
    "friends": Operation(
        20,
        f"{PERSON}-[:KNOWS]->(f:Person) RETURN f.id, f.name",
        "SELECT id, name FROM knows JOIN person ON id = b WHERE a = $a",
    ),
    "feed": Operation(
        10,
        f"{PERSON}-[:KNOWS]->(:Person)-[:WROTE]->(m:Post) RETURN m.id, m.text ORDER BY m.id DESC LIMIT 5",
        "SELECT id, text FROM knows JOIN post ON author = b WHERE a = $a ORDER BY id DESC LIMIT 5",
    ),
    "two hops": Operation(
        10,
        f"{PERSON}-[:KNOWS]->()-[:KNOWS]->(f:Person) RETURN count(DISTINCT f.id)",
        f"SELECT count(DISTINCT y.b) {TWO_HOPS}",
    ),
    "suggest": Operation(
        5,
        f"{PERSON}-[:KNOWS]->(v)-[:KNOWS]->(f:Person) RETURN f.id, count(v) AS c ORDER BY c DESC, f.id LIMIT 5",
        f"SELECT y.b, count(*) AS c {TWO_HOPS} GROUP BY y.b ORDER BY c DESC, y.b LIMIT 5",
    ),
    "vector": Operation(
        10,
        "CALL db.index.vector.queryNodes('meaning', 10, $v) YIELD node RETURN node.id",
        "SELECT id FROM doc ORDER BY v <=> $v::vector LIMIT 10",
    ),
}
WRITES: Final = {
    "set": Operation(7, f"{PERSON} SET p.seen = p.seen + 1", "UPDATE person SET seen = seen + 1 WHERE id = $a"),
    "post": Operation(
        5,
        f"{PERSON} CREATE (p)-[:WROTE]->(:Post {{id: $n, text: 'new'}})",
        "INSERT INTO post SELECT $n, id, 'new' FROM person WHERE id = $a",
    ),
    "follow": Operation(
        4,
        f"{PERSON}, (q:Person {{id: $b}}) MERGE (p)-[:KNOWS]->(q)",
        "INSERT INTO knows VALUES ($a, $b) ON CONFLICT DO NOTHING",
    ),
    "unfollow": Operation(
        2,
        f"{PERSON}-[k:KNOWS]->() WITH k LIMIT 1 DELETE k",
        "DELETE FROM knows WHERE a = $a AND b = (SELECT min(b) FROM knows WHERE a = $a)",
    ),
    "add vector": Operation(2, "CREATE (:Doc {id: $n, v: $v})", "INSERT INTO doc VALUES ($n, $v::vector)"),
}
OPERATIONS: Final = READS | WRITES
_AGES: Final = "MATCH (p:Person)-[:KNOWS]->(f:Person) WHERE p.age < 25"
_AGES_SQL: Final = "FROM person p JOIN knows k ON k.a = p.id JOIN person f ON f.id = k.b WHERE p.age < 25"
REPORTS: Final = {
    "medium": Operation(
        4,
        f"{_AGES} RETURN f.age, count(DISTINCT p.id) AS n ORDER BY n DESC, f.age LIMIT 5",
        f"SELECT f.age, count(DISTINCT p.id) AS n {_AGES_SQL} GROUP BY f.age ORDER BY n DESC, f.age LIMIT 5",
    ),
    "long": Operation(
        1,
        "MATCH (p:Person)-[:KNOWS]->(f:Person)-[:KNOWS]->(g:Person) WHERE p.age < 20 AND g.age > p.age "
        "RETURN g.age, count(DISTINCT p.id) AS n ORDER BY n DESC, g.age LIMIT 5",
        "SELECT g.age, count(DISTINCT p.id) AS n FROM person p JOIN knows x ON x.a = p.id JOIN knows y ON y.a = x.b "
        "JOIN person g ON g.id = y.b WHERE p.age < 20 AND g.age > p.age GROUP BY g.age ORDER BY n DESC, g.age LIMIT 5",
    ),
}
"""Statements that take MemoraDB about 10 and 100 ms."""
WITH_REPORTS: Final = {
    "lookups": READS["point"]._replace(percent=80),
    "writes": WRITES["set"]._replace(percent=15),
    **REPORTS,
}
COUNTER: Final = Operation(0, f"{PERSON} RETURN p.seen", "SELECT seen FROM person WHERE id = $a")


def clustered_vectors(rows: int, rng: np.random.Generator) -> np.ndarray:
    """Return unit vectors in 50 clusters. Like embeddings, they vary in fewer directions than they have dimensions."""
    centres = rng.normal(size=(50, 16))[rng.integers(50, size=rows)]
    points = (centres + rng.normal(size=centres.shape) / 2) @ rng.normal(size=(16, DIMENSIONS))
    return (points / np.linalg.norm(points, axis=1, keepdims=True)).round(4)


class Graph:
    """Persons with a post each and skewed numbers of followers, and a third as many documents with vectors."""

    def __init__(self, persons: int) -> None:
        rng, documents = np.random.default_rng(1), persons // 3
        self.persons = persons
        starts = np.arange(persons).repeat(FRIENDS)
        ends = (rng.random(len(starts)) ** 2 * persons).astype(np.int64)
        self.knows = np.unique(np.column_stack([starts, ends])[starts != ends], axis=0)
        points = clustered_vectors(documents + QUERY_VECTORS, rng)
        self.vectors, self._queries = points[:documents], points[documents:].tolist()
        self._new_ids = count(persons)

    def parameters(self, operation: Operation, rng: Random) -> Parameters:
        a, b = rng.sample(range(self.persons), 2)
        values = {"a": a, "b": b, "n": next(self._new_ids), "v": rng.choice(self._queries)}
        return {name: value for name, value in values.items() if f"${name}" in operation.cypher}

    def request(self, rng: Random) -> tuple[Operation, Parameters]:
        """Draw an operation by its share, with its parameters."""
        operations = list(OPERATIONS.values())
        (operation,) = rng.choices(operations, [operation.percent for operation in operations])
        return operation, self.parameters(operation, rng)

    def dealt_requests(self, operations: Iterable[Operation]) -> Callable[[Random], tuple[Operation, Parameters]]:
        """Return a function like ``request`` with exact shares, so that rare long operations add no noise."""
        deck = [operation for operation in operations for _ in range(operation.percent)]
        Random(1).shuffle(deck)
        dealt = cycle(deck)
        return lambda rng: (operation := next(dealt), self.parameters(operation, rng))

    def statements(self, vector_function: str) -> Iterator[tuple[Operation, Parameters]]:
        """Yield the Cypher statements that load the graph."""
        person = "(:Person {id: row, name: 'person ' + toString(row), age: row % 80, seen: 0})"
        post = "(:Post {id: row, text: 'post ' + toString(row)})"
        pair = "MATCH (p:Person {id: row[0]}) MATCH (q:Person {id: row[1]})"
        documents = list(map(list, enumerate(self.vectors.tolist())))
        for clauses, rows in (
            (f"CREATE {person}-[:WROTE]->{post}", list(range(self.persons))),
            (f"{pair} CREATE (p)-[:KNOWS]->(q)", self.knows.tolist()),
            (f"CREATE (:Doc {{id: row[0], v: {vector_function}(row[1])}})", documents),
        ):
            for first in range(0, len(rows), BATCH_ROWS):
                yield Operation(0, f"UNWIND $rows AS row {clauses}"), {"rows": rows[first : first + BATCH_ROWS]}
