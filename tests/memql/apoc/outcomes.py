"""Runs statements on a small random graph, and returns all that a user can see of them, apart from new ids."""

import random

import memoradb
from memoradb.core.errors import ConstraintError, MemoraDBError
from memoradb.core.values import Node, Relationship

GRAPH = (
    "UNWIND $nodes AS n CREATE (:N:$(n.labels) {i: n.i, k: n.k, space: 'ours'})",
    "UNWIND $links AS l MATCH (a:N {i: l.a}), (b:N {i: l.b}) CREATE (a)-[:$(l.type) {k: l.k}]->(b)",
)
SCHEMAS = (
    "RETURN 1",
    "CREATE INDEX FOR (n:A) ON (n.k)",
    "CREATE INDEX FOR ()-[r:R]-() ON (r.k)",
    "CREATE CONSTRAINT FOR (n:C) REQUIRE n.v IS UNIQUE",
)
NODES = "MATCH (n:N) WITH n ORDER BY n.i WITH collect(n) AS ns "
EACH = "UNWIND $rows AS r WITH r, ns[r.a] AS a, ns[r.b] AS b "
DELETING = "CALL (ns) { WITH ns[3] AS gone DETACH DELETE gone } "


def shown(value):
    if isinstance(value, Node):
        return repr((sorted(value.labels), sorted(value.properties.items())))
    if isinstance(value, Relationship):
        return repr((value.type, sorted(value.properties.items())))
    return repr(value)


def outcome(seed, statements, options=None):
    """Return the rows, counters and warnings or the error of each pair of a text and its ``$rows``, and the graph."""
    chance = random.Random(seed)
    nodes = [{"i": i, "k": chance.randrange(4), "labels": chance.sample("AB", chance.randrange(3))} for i in range(12)]
    links = [
        {"a": chance.randrange(12), "b": chance.randrange(12), "type": chance.choice("RS"), "k": chance.randrange(2)}
        for _ in range(24)
    ]
    seen = []
    with memoradb.open() as db:
        for text in (*GRAPH, chance.choice(SCHEMAS), "CALL db.awaitIndexes()"):
            db.execute(text, {"nodes": nodes, "links": links})
        for text, rows in statements:
            try:
                result = db.execute(text, {"rows": rows}, options=options)
            except ConstraintError as error:
                seen.append((type(error), error.code))  # its message names the violation with the lowest ids
            except MemoraDBError as error:
                seen.append((type(error), error.code, error.message))
            else:
                warnings = sorted(note.description for note in result.summary.notifications)
                seen.append(([list(map(shown, row)) for row in result.rows], result.summary.counters, warnings))
        for text in ("MATCH (n) RETURN n", "MATCH (a)-[r]->(b) RETURN a, r, b"):
            seen.append(sorted(list(map(shown, row)) for row in db.execute(text).rows))
    return seen
