"""Batch statements in the shapes that frameworks and connectors send, and the rows and graphs that they need."""

from __future__ import annotations

import random
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any, Final, TypeAlias

Row: TypeAlias = dict[str, Any]

DIMENSIONS: Final = 256
LABELS: Final = 8
TYPES: Final = 20
STORED: Final = 1_000
"""The items that exist before a statement runs. Their ids count from 0."""

KEYS: Final = ("Item", "Document", "Tag", "Event", "Version")
"""The labels that have an index on ``id``."""
GRAPH: Final = (
    f"UNWIND range(0, {STORED - 1}) AS i CREATE (:Item {{id: i, version: 5}})",
    "UNWIND range(0, 49) AS i CREATE (:Tag {id: i}), (:Document {id: i})",
    "MATCH (n:Item) MATCH (t:Tag {id: n.id % 50}) CREATE (n)-[:TAGGED]->(t), (n)-[:HAS]->(:Part {weight: n.id % 7})",
    "MATCH (n:Item) CREATE (n)-[:LATEST]->(:Event {id: -1 - n.id})",
)


def half_new(count: int, chance: random.Random) -> list[int]:
    """Return distinct keys, of which half are stored."""
    return chance.sample(range(STORED - count // 2, STORED - count // 2 + count), count)


def distinct(count: int, chance: random.Random) -> list[int]:
    return chance.sample(range(max(count, STORED)), count)


def some_repeats(count: int, chance: random.Random) -> list[int]:
    return [chance.randrange(STORED) for _ in range(count)]


def skewed(count: int, chance: random.Random) -> list[int]:
    """Return keys by Zipf's law: the most frequent one is in about an eighth of the rows."""
    return chance.choices(range(STORED), [1 / rank for rank in range(1, STORED + 1)], k=count)


def one_key(count: int, chance: random.Random) -> list[int]:
    return [7] * count


@dataclass(frozen=True)
class Statement:
    text: str
    keys: Callable[[int, random.Random], list[int]] = half_new
    count: int = 1_000
    has_embeddings: bool = False

    def rows(self, seed: int = 1) -> list[Row]:
        """Return the value of ``$rows``. Every statement gets the same fields, and reads some of them."""
        chance = random.Random(seed)
        rows: list[Row] = []
        for number, key in enumerate(self.keys(self.count, chance)):
            row: Row = {
                "id": key,
                "number": number,
                "other": chance.randrange(STORED),
                "version": chance.randrange(10),
                "label": f"Kind{chance.randrange(LABELS)}",
                "type": f"LINK_{chance.randrange(TYPES)}",
                "tags": chance.sample(range(50), 2),
                "properties": {"name": f"Name {number}", "score": chance.random(), "source": f"page {number // 10}"},
            }
            if self.has_embeddings:
                row["vectors"] = {"embedding": [chance.random() for _ in range(DIMENSIONS)]}
            rows.append(row)
        return rows


_ROWS: Final = "UNWIND $rows AS row "
_UPSERT: Final = _ROWS + "MERGE (n:Item {id: row.id}) SET n += row.properties "
_ENDS: Final = _ROWS + "MERGE (a:Item {id: row.id}) MERGE (b:Item {id: row.other}) WITH a, b, row "
_LABELLED: Final = _UPSERT + "WITH n, row CALL apoc.create.addLabels(n, [row.label]) YIELD node "
_MENTIONED: Final = (
    "WITH n, row WHERE row.properties.source IS NOT NULL "
    "MERGE (d:Document {id: row.number % 100}) MERGE (d)-[:MENTIONS]->(n)"
)

PLAIN: Final = {
    "upsert nodes": Statement(_UPSERT),
    "create nodes": Statement(_ROWS + "CREATE (n:Version {id: row.number}) SET n += row.properties"),
    "upsert with ON CREATE and ON MATCH": Statement(
        _ROWS + "MERGE (n:Item {id: row.id}) ON CREATE SET n.first = row.number ON MATCH SET n.last = row.number"
    ),
    "upsert links": Statement(_ENDS + "MERGE (a)-[r:LINKS]->(b) SET r += row.properties"),
    "upsert nodes and their tags": Statement(
        _UPSERT + "WITH n, row UNWIND row.tags AS tag MERGE (t:Tag {id: tag}) MERGE (n)-[:TAGGED]->(t)"
    ),
    "count on hot keys": Statement(
        _ROWS + "CALL (row) { MERGE (n:Item {id: row.id}) SET n.seen = coalesce(n.seen, 0) + 1 }", skewed
    ),
    "upsert and link hot keys": Statement(
        _ROWS + "CALL (row) { MERGE (a:Item {id: row.id}) SET a += row.properties "
        "MERGE (t:Tag {id: row.number % 50}) SET t.last = row.number MERGE (a)-[:T]->(t) }",
        skewed,
    ),
    "upsert three nodes": Statement(_UPSERT, count=3),
}

PROCEDURES: Final = {
    "upsert nodes, add a label": Statement(_LABELLED + "RETURN DISTINCT 'done'"),
    "upsert nodes, add a label, return ids": Statement(_LABELLED + "RETURN node.id"),
    "upsert nodes, add a label, link their source": Statement(_LABELLED + _MENTIONED),
    "create nodes with a label": Statement(
        _ROWS + "CALL apoc.create.node(['Version', row.label], row.properties) YIELD node RETURN count(node)"
    ),
    "merge nodes by a label": Statement(
        _ROWS + "CALL apoc.merge.node([row.label], {id: row.id}, row.properties, {}) YIELD node RETURN count(node)"
    ),
    "merge links by a type": Statement(
        _ENDS + "CALL apoc.merge.relationship(a, row.type, {}, row.properties, b) YIELD rel RETURN DISTINCT 'done'"
    ),
    "merge links by a type and a key, update them": Statement(
        _ENDS + "CALL apoc.merge.relationship(a, row.type, {start: row.id, end: row.other}, row.properties, b, "
        "row.properties) YIELD rel RETURN count(rel)"
    ),
    "merge ends by a label, and links by a type": Statement(
        _ROWS + "CALL apoc.merge.node([row.label], {id: row.id}, {}, {}) YIELD node AS a "
        "CALL apoc.merge.node([row.label], {id: row.other}, {}, {}) YIELD node AS b "
        "CALL apoc.merge.relationship(a, row.type, {}, row.properties, b) YIELD rel RETURN DISTINCT 'done'"
    ),
    "create links by a type": Statement(
        _ENDS + "CALL apoc.create.relationship(a, row.type, row.properties, b) YIELD rel RETURN count(rel)"
    ),
    "set a computed property": Statement(
        _UPSERT + "WITH n, row CALL apoc.create.setProperty(n, row.label, row.number) YIELD node RETURN count(node)"
    ),
}

_VECTORS: Final = (
    "CALL ({0}, row) {{ WITH {0}, row WHERE row.vectors IS NOT NULL UNWIND keys(row.vectors) AS name "
    "CALL db.create.set{1}VectorProperty({0}, name, row.vectors[name]) RETURN count(*) AS stored }} "
)
EMBEDDINGS: Final = {
    "upsert chunks": Statement(
        _UPSERT + "WITH n, row CALL db.create.setNodeVectorProperty(n, 'embedding', row.vectors.embedding)",
        has_embeddings=True,
    ),
    "upsert chunks, link their source": Statement(
        _UPSERT + "SET n.embedding = row.vectors.embedding " + _MENTIONED, has_embeddings=True
    ),
    "upsert entities with a label and a source": Statement(
        _LABELLED + "WITH n, row CALL (n, row) { WITH n, row WHERE row.vectors IS NOT NULL "
        "CALL db.create.setNodeVectorProperty(n, 'embedding', row.vectors.embedding) RETURN count(*) AS stored } "
        + _MENTIONED,
        has_embeddings=True,
    ),
    "upsert entities with named vectors": Statement(
        _LABELLED + "WITH node AS n, row " + _VECTORS.format("n", "Node") + "RETURN count(n)", has_embeddings=True
    ),
    "merge links with named vectors": Statement(
        _ENDS + "CALL apoc.merge.relationship(a, row.type, {}, row.properties, b, row.properties) YIELD rel "
        "WITH rel, row " + _VECTORS.format("rel", "Relationship") + "RETURN count(rel)",
        has_embeddings=True,
    ),
}

OTHER_PROCEDURES: Final = {
    "change the type of links": Statement(
        _ROWS + "MATCH (:Item {id: row.id})-[r:TAGGED]->() CALL apoc.refactor.setType(r, row.type) YIELD output "
        "RETURN count(output)",
        distinct,
    ),
    "merge duplicate nodes": Statement(
        _ROWS + "MATCH (n:Item {id: row.id})-[:LATEST]->(e) CALL apoc.refactor.mergeNodes([n, e], "
        "{properties: 'discard'}) YIELD node RETURN count(node)",
        distinct,
    ),
    "run a statement for each row": Statement(
        _ROWS + "CALL apoc.cypher.doIt('MERGE (n:Item {id: e.id}) SET n += e.properties RETURN 1 AS done', {e: row}) "
        "YIELD value RETURN count(value)"
    ),
}

_ITEM: Final = "MATCH (n:Item {id: row.id}) "
BODIES: Final = {
    "set if newer": _ITEM + "WHERE n.version < row.version SET n.version = row.version, n.name = row.properties.name",
    "create if new": "WITH row WHERE NOT EXISTS { (:Version {id: row.id}) } CREATE (:Version {id: row.id})",
    "replace links": _ITEM + "OPTIONAL MATCH (n)-[old:TAGGED]->() DELETE old WITH DISTINCT n, row "
    "UNWIND row.tags AS tag MATCH (t:Tag {id: tag}) CREATE (n)-[:TAGGED]->(t)",
    "delete with the parts": _ITEM + "OPTIONAL MATCH (n)-[:HAS]->(part) DETACH DELETE part, n",
    "keep the latest event": _ITEM + "MATCH (n)-[old:LATEST]->(before) "
    "CREATE (n)-[:LATEST]->(:Event {id: row.number})-[:AFTER]->(before) DELETE old",
    "sum up the parts": _ITEM + "MATCH (n)-[:HAS]->(part) WITH n, sum(part.weight) AS total SET n.weight = total",
}
"""Bodies in which a row depends on the earlier rows with its key."""
KEY_DRAWS: Final = {"distinct keys": distinct, "some repeats": some_repeats, "skewed keys": skewed, "one key": one_key}


def _in_transactions(keys: Callable[[int, random.Random], list[int]]) -> dict[str, Statement]:
    return {name: Statement(f"{_ROWS}CALL (row) {{ {body} }} IN TRANSACTIONS", keys) for name, body in BODIES.items()}


GROUPS: Final = {
    "clauses": PLAIN,
    "procedures": PROCEDURES,
    "embeddings": EMBEDDINGS,
    "other procedures": OTHER_PROCEDURES,
    **{f"bodies with {name}": _in_transactions(keys) for name, keys in KEY_DRAWS.items()},
}
STATEMENTS: Final = {
    f"{group}: {name}": statement for group, statements in GROUPS.items() for name, statement in statements.items()
}
