"""A few made-up items with edges and vectors, so that the simple API has something to answer with."""

from __future__ import annotations

from typing import Final

from memoradb.database import Database
from memoradb.memory.embed.hashed import embed_many

ITEMS: Final = {
    1: ("User", "Ada drinks green tea and rides a bicycle"),
    2: ("UserPreference", "Green tea, without sugar"),
    3: ("UserPreference", "A bicycle for short trips"),
    4: ("Product", "Sencha, a green tea from Japan"),
    5: ("Product", "A teapot of cast iron"),
    6: ("Product", "Lights for a bicycle"),
    7: ("Category", "Tea and coffee"),
    8: ("User", "Bo drinks black tea"),
}
"""Each label and text, by id. Item 8 is similar to item 1, but not within two hops of it."""
EDGES: Final = (
    (1, "OWNS", 2),
    (1, "OWNS", 3),
    (2, "RELATED", 4),
    (3, "RELATED", 6),
    (4, "LINKS", 5),
    (4, "CHILD_OF", 7),
    (5, "CHILD_OF", 7),
    (8, "OWNS", 5),
)

_CREATE: Final = """\
UNWIND $items AS item
CREATE (:Item:$(item.label) {id: item.id, text: item.text, embedding: item.vector})
WITH count(*) AS created
UNWIND $edges AS edge
MATCH (start:Item {id: edge[0]}), (end:Item {id: edge[2]})
CREATE (start)-[:$(edge[1])]->(end)"""


def load(database: Database, dimensions: int) -> None:
    """Store the items, with vectors of a length that divides that of ``ai.embed``."""
    hashed = embed_many([text for _, text in ITEMS.values()])
    vectors = hashed.reshape(len(ITEMS), -1, dimensions).sum(axis=1)  # the same as hashing into fewer dimensions
    items = [
        {"id": identity, "label": label, "text": text, "vector": vector}
        for (identity, (label, text)), vector in zip(ITEMS.items(), vectors.tolist(), strict=True)
    ]
    database.execute(_CREATE, {"items": items, "edges": EDGES})
