"""Compare graphs by content, ignoring their ids."""

from __future__ import annotations

from collections import Counter
from typing import Any

from memoradb import Database
from memoradb.core.encoding.serde import encode


def content(database: Database) -> tuple[Counter[Any], Counter[Any]]:
    """Return multisets of the nodes (labels and properties) and of the relationships with their endpoints.

    If all nodes are distinct, equal results imply equal graphs.
    """
    nodes = {n.id: (n.labels, encode(n.properties)) for n in database.execute("MATCH (n) RETURN n").column("n")}
    relationships = database.execute("MATCH ()-[r]->() RETURN r").column("r")
    return (
        Counter((frozenset(labels), properties) for labels, properties in nodes.values()),
        Counter((nodes[r.start][1], r.type, encode(r.properties), nodes[r.end][1]) for r in relationships),
    )
