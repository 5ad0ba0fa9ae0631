"""Ordinary batches of writes, each without a wrapper and in the wrappers that programs put around it."""

from __future__ import annotations

from typing import Final, NamedTuple

from ..strategies.drawing import Draw
from ..strategies.queries import Query
from .conditions import PLAIN

STORED: Final = 200
SETUP: Final = (
    "CREATE CONSTRAINT FOR (n:Item) REQUIRE n.id IS UNIQUE",
    "CREATE CONSTRAINT FOR (n:Owner) REQUIRE n.id IS UNIQUE",
    f"UNWIND range(0, {STORED - 1}) AS i CREATE (:Owner {{id: i}})<-[:OF]-(:Item {{id: i, marks: [i % 7]}})",
)
"""The graph to which a load is applied."""


class Body(NamedTuple):
    """The clauses for one row. No row depends on another, so every wrapper gives the same graph."""

    text: str
    only_updates: bool = True
    """Whether FOREACH can hold it."""


_MERGED: Final = "MERGE (n:Item {id: row.id})"
_FOUND: Final = "MATCH (n:Item {id: row.id})"
_OWNED: Final = "MERGE (o:Owner {id: row.owner}) MERGE (n)-[:OF]->(o)"
BODIES: Final = (
    Body("CREATE (n:Log) SET n = row.values"),
    Body(f"{_MERGED} SET n += row.values"),
    Body(f"{_MERGED} ON CREATE SET n.seen = 1 ON MATCH SET n.seen = coalesce(n.seen, 0) + 1"),
    Body(f"{_MERGED} SET n.name = toLower(row.values.name) {_OWNED}"),
    Body(f"{_MERGED} SET n.embedding = row.embedding"),
    Body(f"{_MERGED} FOREACH (owner IN row.owners | MERGE (o:Owner {{id: owner}}) MERGE (n)-[:OF]->(o))"),
    Body("MATCH (n:Item {id: row.id}), (o:Owner {id: row.owner}) CREATE (n)-[:SOLD]->(o)", only_updates=False),
    Body(f"{_FOUND} DETACH DELETE n", only_updates=False),
    Body(f"{_MERGED} SET n.marks = [mark IN n.marks WHERE mark <> row.owner] + row.owner {_OWNED}"),
    Body(
        f"{_MERGED} WITH n, row CALL db.create.setNodeVectorProperty(n, 'embedding', row.embedding) "
        "SET n += row.values",
        only_updates=False,
    ),
    Body(
        f"{_MERGED} WITH n, row CALL apoc.create.addLabels(n, [row.label]) YIELD node SET n.seen = 1",
        only_updates=False,
    ),
    Body(f"{_FOUND} WHERE coalesce(n.price, 0) < row.values.price SET n.price = row.values.price", only_updates=False),
    Body("WITH row WHERE NOT EXISTS { (:Item {id: row.id}) } CREATE (:Item {id: row.id})", only_updates=False),
    Body(f"{_FOUND} MATCH (n)-[old:OF]->(o) DELETE old CREATE (n)-[:WAS_OF]->(o)", only_updates=False),
    Body(f"{_FOUND} MATCH (n)-[:OF]->(o) WITH n, sum(o.id) AS total SET n.total = total", only_updates=False),
)


def load_spellings(draw: Draw, scale: float = 1.0) -> dict[str, Query]:
    """Return the equivalent statements of a load by name, the plain one first."""
    body, count = draw.choice(BODIES), max(2, round(draw.choice((300, 1_000)) * scale))
    texts = {
        "in CALL": f"UNWIND $rows AS row CALL (row) {{ {body.text} }}",
        "in CALL with WITH": f"UNWIND $rows AS row CALL {{ WITH row {body.text} }}",
        "in transactions": f"UNWIND $rows AS row CALL (row) {{ {body.text} }} IN TRANSACTIONS OF 500 ROWS",
    }
    if body.only_updates:
        texts["in FOREACH"] = f"FOREACH (row IN $rows | {body.text})"
    rows = [_row(draw, number) for number in range(count)]
    texts = {PLAIN: f"UNWIND $rows AS row {body.text}", **texts}
    return {name: Query(text, {"rows": rows}, writes=True) for name, text in texts.items()}


def _row(draw: Draw, number: int) -> dict[str, object]:
    owner = draw.integer(0, 2 * STORED)
    return {
        "id": number,
        "owner": owner,
        "label": f"Kind{number % 5}",
        "owners": [owner, owner + 1],
        "values": {"name": f"Item {number}", "price": draw.integer(1, 99)},
        "embedding": [draw.integer(1, 64) / 64 for _ in range(16)],
    }
