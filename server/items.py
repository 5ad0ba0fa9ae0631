"""The simple API: nodes, edges and vectors addressed by caller-chosen integer ids.

The data is an ordinary graph that MemQL can query. Each node has the extra label ``Item`` and a unique ``id`` property.
An edge's type is its kind in upper case. A node's vector is its ``embedding`` property, indexed by ``item_vectors``.
Each write is one transaction. Posting a node again merges into it; posting an edge again creates a second edge.

A single item is written by a statement of its own. A batch, which costs a worker and a larger plan, covers the rest.

A read finds its start node with a statement and the rest directly in one snapshot, without copying any vector.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator
from functools import partial
from typing import Any, Final, TypeVar

import numpy as np

from memoradb.core.caller import Action, authorize
from memoradb.core.cancellation import before_wait, check_cancelled
from memoradb.core.columns import ConstantColumn, IntArray
from memoradb.core.errors import ArgumentError, EntityNotFound, SchemaError
from memoradb.core.semantics import order_key
from memoradb.core.vectors import as_floats
from memoradb.memql.exec.scans.search_request import find_index
from memoradb.memql.result import StatementResult
from memoradb.result import plain
from memoradb.storage.view import Direction, Element, GraphView, IndexKind

from .request import Request
from .session import Access, Session
from .transport.runs import is_light

T = TypeVar("T")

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

_MISSING: Final = """\
UNWIND $wanted AS id OPTIONAL MATCH (n:Item {id: id}) WITH min(CASE WHEN n IS NULL THEN id END) AS missing
"""
_STEP: Final = "CALL (missing) {{ UNWIND CASE WHEN missing IS NULL THEN ${} ELSE [] END AS row {} }}\n"
_EDGE: Final = "MATCH (a:Item {{id: row.from}}), (b:Item {{id: row.to}}) CREATE (a)-[:{}]->(b)"
_WRITES: Final = {
    "nodes": "MERGE (n:Item {id: row.id}) SET n:$(row.label), n += row.properties",
    **{kind: _EDGE.format(kind.upper()) for kind in KINDS},
    "vectors": "MATCH (n:Item {id: row.id}) SET n.embedding = row.dims",
}
"""The parts of a batch. They make one statement, so that the batch is atomic and can be sent again like any write."""

_ONE_EDGE: Final = "MATCH (a:Item {{id: $from}}), (b:Item {{id: $to}}) CREATE (a)-[:{}]->(b) RETURN true"
_SINGLE_WRITES: Final = {
    "nodes": "MERGE (n:Item {id: $id}) SET n:$($label), n += $properties",
    **{kind: _ONE_EDGE.format(kind.upper()) for kind in KINDS},
    "vectors": "MATCH (n:Item {id: $id}) SET n.embedding = $dims RETURN true",
}
"""The same for one item. Those that need existing nodes return a row if they have found them."""

_START: Final = "MATCH (n:Item {id: $id}) RETURN id(n)"

_STEP_NODES: Final = 256
"""Nodes read between cancellation checks."""


def _integer(value: Any, name: str, low: int = 0, high: int = 2**63 - 1) -> int:
    if type(value) is not int or not low <= value <= high:
        raise ArgumentError(f"`{name}` must be a whole number from {low} to {high}.")
    return value


def _steps(slots: IntArray) -> Iterator[IntArray]:
    for start in range(0, len(slots), _STEP_NODES):
        check_cancelled()
        yield slots[start : start + _STEP_NODES]


def _shown(view: GraphView, slots: IntArray) -> Iterator[dict[str, Any]]:
    """Yield the nodes as the API shows them."""
    for some in _steps(slots):
        columns = view.all_properties(Element.NODE, some)
        missing = ConstantColumn(None, len(some))
        ids, no_vector = columns.pop("id", missing).values(), columns.pop("embedding", missing).nulls()
        properties = [(key, column.values()) for key, column in columns.items()]
        codes, label_sets = view.labels_of(some)
        for i, code in enumerate(codes.tolist()):
            check_cancelled()
            labels = [label for label in label_sets[code] if label != "Item"]
            yield {
                "id": ids[i],
                "label": labels[0] if labels else "Node",
                "labels": labels,
                "properties": {key: plain(values[i]) for key, values in properties if values[i] is not None},
                "has_vector": no_vector is None or not no_vector[i],
            }


def _related(view: GraphView, start: IntArray, depth: int) -> list[dict[str, Any]]:
    """Return the nodes within ``depth`` hops in either direction, nearest first."""
    frontier, distances = start, {start.item(): 0}
    for distance in range(1, depth + 1):
        fresh: list[int] = []
        for sources in _steps(frontier):
            for ends in _steps(view.expand(sources, None, Direction.BOTH).node):
                for slot in ends[view.has_label(ends, "Item")].tolist():
                    if slot not in distances:
                        distances[slot] = distance
                        fresh.append(slot)
        if len(distances) > _STEP_NODES:
            before_wait()  # too many for the event loop
        frontier = np.array(fresh, np.int64)
    nodes = zip(_shown(view, np.fromiter(distances, np.int64)), distances.values(), strict=True)
    return [{**node, "distance": distance} for node, distance in nodes if distance]


def _similar(view: GraphView, start: IntArray, identity: int, top_k: int) -> list[dict[str, Any]]:
    """Return the other nodes whose vectors are most similar to this node's."""
    vector = view.item(Element.NODE, start.item(), "embedding")
    if vector is None:
        return []
    find_index(view, VECTORS, IndexKind.VECTOR)
    hits = view.vector_search(VECTORS, as_floats(vector, "A vector search"), top_k + 1)
    nodes = zip(_shown(view, hits.slots), hits.scores.tolist(), strict=True)
    others = [{**node, "score": score} for node, score in nodes if node["id"] not in (identity, None)]
    return sorted(others, key=lambda node: (-node["score"], order_key(node["id"])))[:top_k]


def _hybrid(view: GraphView, start: IntArray, identity: int, depth: int, top_k: int) -> dict[str, Any]:
    related, similar = _related(view, start, depth), _similar(view, start, identity, top_k)
    merged = {node["id"]: node for node in related}
    for node in similar:
        merged.setdefault(node["id"], node)["score"] = node["score"]
    results = sorted(
        merged.values(),
        key=lambda n: (-("score" in n and "distance" in n), n.get("distance", 99), -n.get("score", 0)),
    )
    return {"count": len(results), "related_count": len(related), "similar_count": len(similar), "results": results}


class Items:
    """The simple API for one request."""

    def __init__(self, session: Session) -> None:
        self._session = session

    def _has_schema(self) -> bool:
        return {"item_id", VECTORS} <= {index.name for index in self._session.indexes()}

    def _prepare(self, access: Access) -> None:
        if not self._has_schema() and self._session.may(Action.CHANGE_SCHEMA):
            for statement in SCHEMA:
                access.execute(statement)

    # --- writing

    async def insert_node(self, node: dict[str, Any]) -> dict[str, Any]:
        """Upsert a node such as ``{"id": 100, "label": "UserPreference"}``. Other members become properties."""
        counts = await self._insert("nodes", node, self._node)
        return {"id": node["id"], "label": node.get("label", "Node"), **counts}

    async def insert_edge(self, edge: dict[str, Any]) -> dict[str, Any]:
        """Create an edge such as ``{"from": 1, "to": 2, "kind": "related"}``."""
        counts = await self._insert("edges", edge, self._edge)
        return {"from": edge["from"], "to": edge["to"], "kind": edge.get("kind", "related"), **counts}

    async def insert_vector(self, vector: dict[str, Any]) -> dict[str, Any]:
        """Set or replace a node's vector, given as ``{"id": 1, "dims": [128 floats]}``."""
        counts = await self._insert("vectors", vector, self._vector)
        return {"id": vector["id"], "dimensions": len(vector["dims"]), **counts}

    async def _insert(
        self, part: str, item: dict[str, Any], validate: Callable[[dict[str, Any]], dict[str, Any]]
    ) -> dict[str, Any]:
        """Write one item like ``batch``, which takes over to create the schema or to name a missing node."""
        session = self._session
        authorize(session.caller, Action.WRITE)
        # An idempotency key holds for one text, so each attempt must use the same statement.
        if not session.options.key and is_light(item) and self._has_schema():
            row = validate(item)
            request = Request(_SINGLE_WRITES[row.get("kind", part)], row)
            if await session.run(request, lambda result: not result.columns or result.row_count > 0):
                return {"status": "ok", "nodes": 0, "edges": 0, "vectors": 0, part: 1}
        return await self.batch({part: [item]})

    async def batch(self, parts: dict[str, Any]) -> dict[str, Any]:
        """Write ``{"nodes": [...], "edges": [...], "vectors": [...]}`` in one transaction and return the counts.

        Raises:
            ArgumentError: an item is malformed.
            EntityNotFound: an edge or vector refers to a missing node. Nothing is written.
        """
        return await self._session.perform(partial(self._write_batch, parts))

    def _write_batch(self, parts: dict[str, Any], access: Access) -> dict[str, Any]:
        authorize(self._session.caller, Action.WRITE)
        self._prepare(access)
        nodes = [self._node(n) for n in self._list(parts, "nodes")]
        edges = [self._edge(e) for e in self._list(parts, "edges")]
        vectors = [self._vector(v) for v in self._list(parts, "vectors")]

        given = {kind: rows for kind in KINDS if (rows := [edge for edge in edges if edge["kind"] == kind])}
        given = {name: rows for name, rows in {"nodes": nodes, **given, "vectors": vectors}.items() if rows}
        wanted = {*(edge[end] for edge in edges for end in ("from", "to")), *(vector["id"] for vector in vectors)}
        steps = "".join(_STEP.format(name, _WRITES[name]) for name in given)
        parameters = given | {"wanted": list(wanted.difference(node["id"] for node in nodes))}
        missing = access.execute(f"{_MISSING}{steps}RETURN missing", parameters, has_key=True).value()
        if missing is not None:
            raise EntityNotFound(f"There is no node {missing}.", detail="NodeNotFound")
        return {"status": "ok", "nodes": len(nodes), "edges": len(edges), "vectors": len(vectors)}

    def _dimensions(self) -> int:
        for index in self._session.indexes():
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
        if not isinstance(dims, list) or len(dims) != size or not set(map(type, dims)) <= {int, float}:
            raise ArgumentError(f"`dims` must be a list of {size} numbers.")
        return {"id": _integer(vector.get("id"), "id"), "dims": list(map(float, dims))}

    # --- reading

    async def _read(self, identity: int, read: Callable[[GraphView, IntArray], T]) -> T:
        """Return ``read`` of a snapshot and the node's slot in it, as an array. It may be stopped and run again."""

        def present(result: StatementResult) -> T | None:
            view = self._session.snapshot()
            if not result.row_count or (slot := view.slot_of_id(Element.NODE, result.values[0][0])) < 0:
                return None
            return read(view, np.array([slot], np.int64))

        request = Request(_START, {"id": identity}, read_only=True)
        try:
            found = await self._session.run(request, present)
        except SchemaError:
            if self._has_schema():
                raise
            await self._session.perform(self._prepare)
            found = await self._session.run(request, present)
        if found is None:
            raise EntityNotFound(f"There is no node {identity}.", detail="NodeNotFound")
        return found

    async def node(self, identity: int) -> dict[str, Any]:
        """Return a node's labels and properties, or raise ``EntityNotFound``."""
        return await self._read(identity, lambda view, start: next(_shown(view, start)))

    async def query_related(self, identity: int, depth: int = 1) -> dict[str, Any]:
        """Return the nodes within ``depth`` hops in either direction, nearest first."""
        depth = _integer(depth, "depth", 1, DEPTH_MAX)
        related = await self._read(identity, partial(_related, depth=depth))
        return {"id": identity, "depth": depth, "count": len(related), "related": related}

    async def query_similar(self, identity: int, top_k: int = 10) -> dict[str, Any]:
        """Return the nodes whose vectors are most similar to this node's."""
        top_k = _integer(top_k, "top_k", 1, TOP_MAX)
        similar = await self._read(identity, partial(_similar, identity=identity, top_k=top_k))
        return {"id": identity, "top_k": top_k, "count": len(similar), "similar": similar}

    async def query_hybrid(self, identity: int, depth: int = 2, top_k: int = 5) -> dict[str, Any]:
        """Merge the related and the similar nodes, ranking those in both sets first."""
        depth, top_k = _integer(depth, "depth", 1, DEPTH_MAX), _integer(top_k, "top_k", 1, TOP_MAX)
        merged = await self._read(identity, partial(_hybrid, identity=identity, depth=depth, top_k=top_k))
        return {"node_id": identity, "depth": depth, "top_k": top_k, **merged}
