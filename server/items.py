"""The simple API: nodes, edges and vectors addressed by caller-chosen integer ids.

The data is an ordinary graph that MemQL can query. Each node has the extra label ``Item`` and a unique ``id`` property.
An edge's type is its kind in upper case. A node's vector is its ``embedding`` property, indexed by ``item_vectors``.
Each write is one transaction. Posting a node again merges into it; posting an edge again creates a second edge.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Any, Final

from memoradb.core.cancellation import check_cancelled
from memoradb.core.errors import ArgumentError, EntityNotFound
from memoradb.core.semantics import order_key
from memoradb.result import plain

from .session import Access

KINDS: Final = ("owns", "links", "related", "child_of", "similar_to")
DIMENSIONS: Final = 128
"""Dimensions of the vector index created on first use. An existing ``item_vectors`` index takes precedence."""
VECTORS: Final = "item_vectors"
DEPTH_MAX: Final = 10
TOP_MAX: Final = 1_000
BATCH_MAX: Final = 100_000
_LABEL = re.compile(r"[^\W\d]\w{0,63}")

SCHEMA: Final = (
    "CREATE CONSTRAINT item_id IF NOT EXISTS FOR (n:Item) REQUIRE n.id IS UNIQUE",
    f"CREATE VECTOR INDEX {VECTORS} IF NOT EXISTS FOR (n:Item) ON (n.embedding) "
    f"OPTIONS {{indexConfig: {{`vector.dimensions`: {DIMENSIONS}, `vector.similarity_function`: 'cosine'}}}}",
)

_SHOWN: Final = "labels(m), m {.*, embedding: m.embedding IS NOT NULL}"
"""The arguments of ``Items._shown``; copying the vectors would take most of a query's time."""
_RELATED: Final = f"UNWIND $ids AS id MATCH (:Item {{id: id}})--(m:Item) WITH DISTINCT m RETURN {_SHOWN}"
_SIMILAR: Final = (
    f"MATCH (n:Item {{id: $id}}) MATCH (m) SEARCH m IN (VECTOR INDEX {VECTORS} FOR n.embedding LIMIT $k) "
    f"SCORE AS score RETURN {_SHOWN}, score"
)


def _integer(value: Any, name: str, low: int = 0, high: int = 2**63 - 1) -> int:
    if type(value) is not int or not low <= value <= high:
        raise ArgumentError(f"`{name}` must be a whole number from {low} to {high}.")
    return value


class Items:
    """The simple API for one request."""

    def __init__(self, access: Access) -> None:
        self._access = access

    def _prepare(self) -> None:
        names = {index.name for index in self._access.snapshot().indexes()}
        if not {"item_id", VECTORS} <= names and not self._access.session.read_only:
            for statement in SCHEMA:
                self._access.execute(statement)

    # --- writing

    def insert_node(self, node: dict[str, Any]) -> dict[str, Any]:
        """Upsert a node such as ``{"id": 100, "label": "UserPreference"}``. Other members become properties."""
        counts = self.batch({"nodes": [node]})
        return {"id": node["id"], "label": node.get("label", "Node"), **counts}

    def insert_edge(self, edge: dict[str, Any]) -> dict[str, Any]:
        """Create an edge such as ``{"from": 1, "to": 2, "kind": "related"}``."""
        counts = self.batch({"edges": [edge]})
        return {"from": edge["from"], "to": edge["to"], "kind": edge.get("kind", "related"), **counts}

    def insert_vector(self, vector: dict[str, Any]) -> dict[str, Any]:
        """Set or replace a node's vector, given as ``{"id": 1, "dims": [128 floats]}``."""
        counts = self.batch({"vectors": [vector]})
        return {"id": vector["id"], "dimensions": len(vector["dims"]), **counts}

    def batch(self, parts: dict[str, Any]) -> dict[str, Any]:
        """Write ``{"nodes": [...], "edges": [...], "vectors": [...]}`` in one transaction and return the counts.

        Raises:
            ArgumentError: an item is malformed.
            EntityNotFound: an edge or vector refers to a missing node. Nothing is written.
        """
        self._access.session.check_writable()
        self._prepare()
        nodes = [self._node(n) for n in self._list(parts, "nodes")]
        edges = [self._edge(e) for e in self._list(parts, "edges")]
        vectors = [self._vector(v) for v in self._list(parts, "vectors")]

        def work(transaction: Access) -> None:
            for label in sorted({n["label"] for n in nodes}):
                rows = [n for n in nodes if n["label"] == label]
                transaction.execute(
                    f"UNWIND $rows AS row MERGE (n:Item {{id: row.id}}) SET n:`{label}`, n += row.properties",
                    {"rows": rows},
                )
            for kind in sorted({e["kind"] for e in edges}):
                rows = [e for e in edges if e["kind"] == kind]
                self._ends_exist(transaction, rows)
                transaction.execute(
                    "UNWIND $rows AS row MATCH (a:Item {id: row.from}), (b:Item {id: row.to}) "
                    f"CREATE (a)-[:`{kind.upper()}`]->(b)",
                    {"rows": rows},
                )
            if vectors:
                self._ends_exist(transaction, [{"from": v["id"], "to": v["id"]} for v in vectors])
                transaction.execute(
                    "UNWIND $rows AS row MATCH (n:Item {id: row.id}) SET n.embedding = row.dims", {"rows": vectors}
                )

        self._access.transaction(work)
        return {"status": "ok", "nodes": len(nodes), "edges": len(edges), "vectors": len(vectors)}

    def _dimensions(self) -> int:
        for index in self._access.snapshot().indexes():
            if index.name == VECTORS:
                return int(dict(index.options).get("dimensions", DIMENSIONS))
        return DIMENSIONS

    def _list(self, parts: dict[str, Any], name: str) -> Iterator[Any]:
        items = parts.get(name, [])
        if not isinstance(items, list) or len(items) > BATCH_MAX or not all(isinstance(i, dict) for i in items):
            raise ArgumentError(f"`{name}` must be a list of at most {BATCH_MAX} objects.")
        for item in items:
            check_cancelled()
            yield item

    def _node(self, node: dict[str, Any]) -> dict[str, Any]:
        label = node.get("label", "Node")
        if not isinstance(label, str) or not _LABEL.fullmatch(label):
            raise ArgumentError("`label` must be a word of at most 64 characters.")
        properties = {k: v for k, v in node.items() if k not in ("id", "label")}
        return {"id": _integer(node.get("id"), "id"), "label": label, "properties": properties}

    def _edge(self, edge: dict[str, Any]) -> dict[str, Any]:
        kind = edge.get("kind", "related")
        if kind not in KINDS:
            raise ArgumentError(f"`kind` must be one of {', '.join(KINDS)}.")
        return {"from": _integer(edge.get("from"), "from"), "to": _integer(edge.get("to"), "to"), "kind": kind}

    def _vector(self, vector: dict[str, Any]) -> dict[str, Any]:
        dims = vector.get("dims")
        size = self._dimensions()
        numbers = isinstance(dims, list) and all(type(d) in (int, float) for d in dims)
        if not isinstance(dims, list) or not numbers or len(dims) != size:
            raise ArgumentError(f"`dims` must be a list of {size} numbers.")
        return {"id": _integer(vector.get("id"), "id"), "dims": [float(d) for d in dims]}

    def _ends_exist(self, transaction: Access, rows: list[dict[str, Any]]) -> None:
        wanted = sorted({row[end] for row in rows for end in ("from", "to")})
        found = transaction.execute("UNWIND $ids AS id MATCH (n:Item {id: id}) RETURN n.id", {"ids": wanted})
        missing = set(wanted) - {row[0] for row in found}
        if missing:
            raise EntityNotFound(f"There is no node {min(missing)}.", detail="NodeNotFound")

    # --- reading

    def node(self, identity: int) -> dict[str, Any]:
        """Return a node's labels and properties, or raise ``EntityNotFound``."""
        rows = self._access.execute(f"MATCH (m:Item {{id: $id}}) RETURN {_SHOWN}", {"id": identity}).rows
        if not rows:
            raise EntityNotFound(f"There is no node {identity}.", detail="NodeNotFound")
        return self._shown(*rows[0])

    def _shown(self, labels: list[str], properties: dict[str, Any]) -> dict[str, Any]:
        check_cancelled()
        labels = [x for x in labels if x != "Item"]
        return {
            "id": properties["id"],
            "label": labels[0] if labels else "Node",
            "labels": labels,
            "properties": {k: plain(v) for k, v in properties.items() if k not in ("id", "embedding")},
            "has_vector": properties["embedding"],
        }

    def query_related(self, identity: int, depth: int = 1) -> dict[str, Any]:
        """Return the nodes within ``depth`` hops in either direction, nearest first."""
        depth = _integer(depth, "depth", 1, DEPTH_MAX)
        seen = {identity}
        frontier = [identity]
        related: list[dict[str, Any]] = []
        for distance in range(1, depth + 1):
            rows = self._access.execute(_RELATED, {"ids": frontier}).rows
            fresh = [{**self._shown(*row), "distance": distance} for row in rows if row[1]["id"] not in seen]
            frontier = [node["id"] for node in fresh]
            seen.update(frontier)
            related += fresh
            if not frontier:
                break
        if not related:
            self.node(identity)  # raises if it is missing
        return {"id": identity, "depth": depth, "count": len(related), "related": related}

    def query_similar(self, identity: int, top_k: int = 10) -> dict[str, Any]:
        """Return the nodes whose vectors are most similar to this node's."""
        top_k = _integer(top_k, "top_k", 1, TOP_MAX)
        if all(index.name != VECTORS for index in self._access.snapshot().indexes()):
            if not self.node(identity)["has_vector"]:
                return {"id": identity, "top_k": top_k, "count": 0, "similar": []}
            self._prepare()
        rows = self._access.execute(_SIMILAR, {"id": identity, "k": top_k + 1}).rows
        if not rows:
            self.node(identity)  # raises if it is missing
        others = [row for row in rows if row[1].get("id") not in (identity, None)]
        others.sort(key=lambda row: (-row[2], order_key(row[1]["id"])))
        similar = [{**self._shown(labels, properties), "score": score} for labels, properties, score in others[:top_k]]
        return {"id": identity, "top_k": top_k, "count": len(similar), "similar": similar}

    def query_hybrid(self, identity: int, depth: int = 2, top_k: int = 5) -> dict[str, Any]:
        """Merge the related and the similar nodes, ranking those in both sets first."""
        related = self.query_related(identity, depth)["related"]
        similar = self.query_similar(identity, top_k)["similar"]
        merged: dict[int, dict[str, Any]] = {n["id"]: dict(n) for n in related}
        for node in similar:
            merged.setdefault(node["id"], dict(node))["score"] = node["score"]
        results = sorted(
            merged.values(),
            key=lambda n: (-("score" in n and "distance" in n), n.get("distance", 99), -n.get("score", 0)),
        )
        return {
            "node_id": identity,
            "depth": depth,
            "top_k": top_k,
            "count": len(results),
            "related_count": len(related),
            "similar_count": len(similar),
            "results": results,
        }
