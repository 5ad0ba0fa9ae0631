"""The simple API: nodes, edges and vectors addressed by caller-chosen integer ids.

The data is an ordinary graph that MemQL can query. Each node has the extra label ``Item`` and an ``id`` property.
An edge's type is its kind in upper case. A node's vector is its ``embedding`` property, indexed by ``item_vectors``.
Each write is one transaction. Posting a node again merges into it; posting an edge again creates a second edge.

An id is unique within the spaces of whoever wrote it. A constraint would tell a restricted caller which ids others use,
so only an unrestricted one creates it. Without it, a request fails if its caller sees two nodes with one of its ids.

A single item is written by a statement of its own. A batch, which costs a worker and a larger plan, covers the rest.
A search returns ids. Their properties come from the statement's snapshot, without copying any vector.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from functools import partial
from operator import itemgetter
from typing import Any, Final

import numpy as np

from memoradb.core.caller import Action, authorize
from memoradb.core.columnar.columns import ConstantColumn
from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.errors import ArgumentError, EntityNotFound, SchemaError, UniqueViolation
from memoradb.core.semantics import order_key
from memoradb.memql.result import StatementResult
from memoradb.result import plain
from memoradb.storage.view import Element, GraphView, IndexDefinition

from .formats.http_values import json_bytes, json_payload
from .request import Request
from .session import Access, Session
from .transport.runs import is_light
from .transport.traffic import Payload

Object = dict[str, Any]
Statement = tuple[Request, Callable[[StatementResult], Payload | None]]
"""A route's request, and the encoding of its result, which is None if a node is missing."""

KINDS: Final = ("owns", "links", "related", "child_of", "similar_to")
DIMENSIONS: Final = 128
"""Dimensions of the vector index created on first use. An existing ``item_vectors`` index takes precedence."""
VECTORS: Final = "item_vectors"
DEPTH_MAX: Final = 10
TOP_MAX: Final = 1_000
BATCH_MAX: Final = 100_000
_LABEL = re.compile(r"[^\W\d]\w{0,63}")

_ID_CONSTRAINT: Final = "CREATE CONSTRAINT item_id IF NOT EXISTS FOR (n:Item) REQUIRE n.id IS UNIQUE"
_ID_INDEX: Final = "CREATE INDEX item_ids IF NOT EXISTS FOR (n:Item) ON (n.id)"
_VECTOR_INDEX: Final = (
    f"CREATE VECTOR INDEX {VECTORS} IF NOT EXISTS FOR (n:Item) ON (n.embedding) "
    f"OPTIONS {{indexConfig: {{`vector.dimensions`: {DIMENSIONS}, `vector.similarity_function`: 'cosine'}}}}"
)
SCHEMA: Final = (_ID_CONSTRAINT, _VECTOR_INDEX)
"""What an unrestricted caller's first write creates."""

_MISSING: Final = """\
UNWIND $wanted AS id OPTIONAL MATCH (n:Item {id: id}) WITH min(CASE WHEN n IS NULL THEN id END) AS missing
"""
_REPEATED: Final = """\
CALL () {
    UNWIND $named AS id MATCH (n:Item {id: id}) WITH id, count(*) AS nodes WHERE nodes > 1 RETURN min(id) AS repeated
}
WITH coalesce(missing, repeated) AS missing
"""
"""Without the constraint, an id of several nodes stops a batch as a missing one does."""
_STEP: Final = "CALL (missing) {{ UNWIND CASE WHEN missing IS NULL THEN ${} ELSE [] END AS row {} }}\n"
_EDGE: Final = "MATCH (a:Item {{id: row.from}}), (b:Item {{id: row.to}}) CREATE (a)-[:{}]->(b)"
_WRITES: Final = {
    "nodes": "MERGE (n:Item {id: row.id}) SET n:$(row.label), n += row.properties",
    **{kind: _EDGE.format(kind.upper()) for kind in KINDS},
    "vectors": "MATCH (n:Item {id: row.id}) SET n.embedding = row.dims",
}
"""The parts of a batch. They make one statement, so that the batch is atomic and can be sent again like any write."""

_NODE: Final = "MATCH (n:Item {id: $id}) RETURN n"
_START: Final = "MATCH (start:Item {id: $id}) WITH start LIMIT 2"
_ITSELF: Final = f"{_START} RETURN id(start) AS node, 0 AS distance, null AS score"
_RELATED: Final = (
    f"{_START} MATCH path = ANY SHORTEST (start) (()--(:Item)){{0,%d}} (n) "
    "RETURN id(n) AS node, length(path) AS distance, null AS score"
)
_SIMILAR: Final = (
    f"{_START} WHERE start.embedding IS NOT NULL CALL db.index.vector.queryNodes('{VECTORS}', $k, start.embedding) "
    "YIELD node AS n, score RETURN id(n) AS node, null AS distance, score"
)

_STEP_NODES: Final = 256
"""Nodes read between cancellation checks."""


def no_node(identity: object) -> EntityNotFound:
    """Return the error for a missing node."""
    return EntityNotFound(f"There is no node {identity}.", detail="NodeNotFound")


def _repeated_id(identity: object) -> UniqueViolation:
    return UniqueViolation(
        f"Several nodes have the id {identity}, as when callers in different spaces have each used it.",
        hint="Name one of those spaces in the header Memoradb-Spaces, or change an id with a statement.",
    )


def _is_on_ids(index: IndexDefinition) -> bool:
    return index.kind.is_ordered and (index.element, index.labels, index.keys) == (Element.NODE, ("Item",), ("id",))


def _integer(value: Any, name: str, low: int = 0, high: int = 2**63 - 1) -> int:
    if type(value) is not int or not low <= value <= high:
        raise ArgumentError(f"`{name}` must be a whole number from {low} to {high}.")
    return value


def _shown(all_labels: Sequence[str], identity: Any, properties: Object, has_vector: bool) -> Object:
    labels = [label for label in all_labels if label != "Item"]
    label = labels[0] if labels else "Node"
    return {"id": identity, "label": label, "labels": labels, "properties": properties, "has_vector": has_vector}


def _found(view: GraphView, result: StatementResult) -> Iterator[Object]:
    """Yield the nodes of a search, each with its distance or its score."""
    found, distances, scores = result.values
    for start in range(0, len(found), _STEP_NODES):
        check_cancelled()
        slots = view.slots_of_ids(Element.NODE, np.array(found[start : start + _STEP_NODES], np.int64))
        (rows,) = (slots >= 0).nonzero()  # all, unless another member has run the statement
        columns, missing = view.all_properties(Element.NODE, slots[rows]), ConstantColumn(None, len(rows))
        ids, no_vector = columns.pop("id", missing).values(), columns.pop("embedding", missing).nulls()
        labels = view.labels_of(slots[rows]).rows()
        nodes = [_shown(labels[i], ids[i], {}, no_vector is None or not no_vector[i]) for i in range(len(rows))]
        for key, column in columns.items():
            check_cancelled()
            for node, value in zip(nodes, column.values(), strict=True):
                if type(value) in (str, int, float):
                    node["properties"][key] = value
                elif value is not None:
                    check_cancelled()
                    node["properties"][key] = plain(value)
        for node, row in zip(nodes, (start + rows).tolist(), strict=True):
            yield node | ({"score": scores[row]} if distances[row] is None else {"distance": distances[row]})


def _listed(head: Object, name: str, nodes: list[Object]) -> Payload:
    """Encode an object that ends in a list of nodes. Only long values and NaN need the slower, general way."""
    payload = Payload((json_bytes(head | {name: []}).removesuffix(b"]}"),))
    for start in range(0, len(nodes), _STEP_NODES):
        check_cancelled()
        some = nodes[start : start + _STEP_NODES]
        values = [value for node in some for value in node["properties"].values()]
        if not is_light(values) or b"null" in (piece := json_bytes(some)[1:-1]):
            payload.close()
            return json_payload(head | {name: nodes})
        payload.add(b"," + piece if start else piece)
    payload.add(b"]}")
    return payload


def _hybrid(head: Object, related: list[Object], similar: list[Object]) -> Payload:
    merged = {node["id"]: node for node in related}
    for node in similar:
        merged.setdefault(node["id"], node)["score"] = node["score"]
    results = sorted(
        merged.values(),
        key=lambda n: (-("score" in n and "distance" in n), n.get("distance", 99), -n.get("score", 0)),
    )
    counts = {"count": len(results), "related_count": len(related), "similar_count": len(similar)}
    return _listed(head | counts, "results", results)


def inserted(part: str, item: Object) -> Payload:
    """Return the answer to the write of one item."""
    counts = {"status": "ok", "nodes": 0, "edges": 0, "vectors": 0, part: 1}
    if part == "nodes":
        return json_payload({"id": item["id"], "label": item.get("label", "Node"), **counts})
    if part == "edges":
        return json_payload({"from": item["from"], "to": item["to"], "kind": item.get("kind", "related"), **counts})
    return json_payload({"id": item["id"], "dimensions": len(item["dims"]), **counts})


class Items:
    """The simple API for one request."""

    def __init__(self, session: Session) -> None:
        self._session = session

    def has_vector_index(self) -> bool:
        """Return whether the vector index exists."""
        return any(index.name == VECTORS for index in self._session.indexes())

    def _has_constraint(self) -> bool:
        return any(index.kind.is_unique and _is_on_ids(index) for index in self._session.indexes())

    def create_schema(self, access: Access) -> None:
        """Create the indexes that are missing, if the caller may write. It needs no right to change the schema."""
        session = self._session
        if not session.may(Action.WRITE):
            return
        if not any(map(_is_on_ids, session.indexes())) and not (session.spaces and session.spaces.is_partial):
            with suppress(UniqueViolation, SchemaError):  # an id is in use twice, or another request came first
                access.change_schema(_ID_CONSTRAINT)
        if not any(map(_is_on_ids, session.indexes())):
            access.change_schema(_ID_INDEX)
        if not self.has_vector_index():
            access.change_schema(_VECTOR_INDEX)

    # --- writing

    def insert(self, part: str, item: Object) -> Statement | None:
        """Return the statement that writes one of the ``nodes``, ``edges`` or ``vectors``, unless it needs a batch."""
        authorize(self._session.caller, Action.WRITE)
        # An idempotency key holds for one text, so each attempt must use the same statement.
        if self._session.options.key or not is_light(item) or not (self._has_constraint() and self.has_vector_index()):
            return None
        row = {"nodes": self._node, "edges": self._edge, "vectors": self._vector}[part](item)
        request = Request(f"WITH $row AS row {_WRITES[row.get('kind', part)]} RETURN true", {"row": row})
        return request, lambda result: inserted(part, item) if result.row_count else None

    async def batch(self, parts: Object) -> Object:
        """Write ``{"nodes": [...], "edges": [...], "vectors": [...]}`` in one transaction and return the counts.

        Raises:
            ArgumentError: an item is malformed.
            EntityNotFound: an edge or vector refers to a missing node. Nothing is written.
            UniqueViolation: several nodes have one of the ids. Nothing is written.
        """
        return await self._session.perform(partial(self._write_batch, parts))

    def _write_batch(self, parts: Object, access: Access) -> Object:
        authorize(self._session.caller, Action.WRITE)
        self.create_schema(access)
        nodes = [self._node(n) for n in self._list(parts, "nodes")]
        edges = [self._edge(e) for e in self._list(parts, "edges")]
        vectors = [self._vector(v) for v in self._list(parts, "vectors")]

        given = {kind: rows for kind in KINDS if (rows := [edge for edge in edges if edge["kind"] == kind])}
        given = {name: rows for name, rows in {"nodes": nodes, **given, "vectors": vectors}.items() if rows}
        wanted = {*(edge[end] for edge in edges for end in ("from", "to")), *(vector["id"] for vector in vectors)}
        steps = "".join(_STEP.format(name, _WRITES[name]) for name in given)
        posted = {node["id"] for node in nodes}
        checks, parameters = _MISSING, given | {"wanted": list(wanted - posted)}
        if not self._has_constraint():
            checks, parameters = checks + _REPEATED, parameters | {"named": list(wanted | posted)}
        stopping = access.execute(f"{checks}{steps}RETURN missing", parameters, has_key=True).value()
        if stopping is not None:
            is_repeated = len(access.execute(_ITSELF, {"id": stopping})) > 1
            raise _repeated_id(stopping) if is_repeated else no_node(stopping)
        return {"status": "ok", "nodes": len(nodes), "edges": len(edges), "vectors": len(vectors)}

    def _list(self, parts: Object, name: str) -> Iterator[Any]:
        items = parts.get(name, [])
        if not isinstance(items, list) or len(items) > BATCH_MAX or not all(isinstance(i, dict) for i in items):
            raise ArgumentError(f"`{name}` must be a list of at most {BATCH_MAX} objects.")
        for item in items:
            check_cancelled()
            yield item

    def _node(self, node: Object) -> Object:
        label = node.get("label", "Node")
        if not isinstance(label, str) or not _LABEL.fullmatch(label):
            raise ArgumentError("`label` must be a word of at most 64 characters.")
        properties = {k: v for k, v in node.items() if k not in ("id", "label")}
        return {"id": _integer(node.get("id"), "id"), "label": label, "properties": properties}

    def _edge(self, edge: Object) -> Object:
        kind = edge.get("kind", "related")
        if kind not in KINDS:
            raise ArgumentError(f"`kind` must be one of {', '.join(KINDS)}.")
        return {"from": _integer(edge.get("from"), "from"), "to": _integer(edge.get("to"), "to"), "kind": kind}

    def _vector(self, vector: Object) -> Object:
        dims = vector.get("dims")
        options = next((dict(index.options) for index in self._session.indexes() if index.name == VECTORS), {})
        size = int(options.get("dimensions", DIMENSIONS))
        if not isinstance(dims, list) or len(dims) != size or not set(map(type, dims)) <= {int, float}:
            raise ArgumentError(f"`dims` must be a list of {size} numbers.")
        return {"id": _integer(vector.get("id"), "id"), "dims": list(map(float, dims))}

    # --- reading

    def node(self, identity: int) -> Statement:
        """Read a node's labels and properties."""

        def answer(result: StatementResult) -> Payload | None:
            if not result.row_count:
                return None
            if result.row_count > 1:
                raise _repeated_id(identity)
            node: Any = result.values[0][0]
            own = {key: plain(value) for key, value in node.properties.items() if key not in ("id", "embedding")}
            return json_payload(_shown(node.labels, node.properties["id"], own, "embedding" in node.properties))

        return Request(_NODE, {"id": identity}, read_only=True), answer

    def search(self, identity: int, **limits: Any) -> Statement:
        """Find the nodes within ``depth`` hops in either direction, the ``top_k`` most similar ones, or both."""
        depth = _integer(limits["depth"], "depth", 1, DEPTH_MAX) if "depth" in limits else 0
        top_k = _integer(limits["top_k"], "top_k", 1, TOP_MAX) if "top_k" in limits else 0

        def answer(result: StatementResult) -> Payload | None:
            if not result.row_count:
                return None
            if result.values[1].count(0) > 1:  # only a start has the distance 0
                raise _repeated_id(identity)
            nodes = list(_found(result.view or self._session.snapshot(), result))
            related = sorted((node for node in nodes if node.get("distance")), key=itemgetter("distance"))
            if not top_k:
                return _listed({"id": identity, **limits, "count": len(related)}, "related", related)
            others = [node for node in nodes if "score" in node and node["id"] not in (identity, None)]
            similar = sorted(others, key=lambda node: (-node["score"], order_key(node["id"])))[:top_k]
            if not depth:
                return _listed({"id": identity, **limits, "count": len(similar)}, "similar", similar)
            return _hybrid({"node_id": identity, **limits}, related, similar)

        text = (_RELATED % depth if depth else _ITSELF) + (f" UNION ALL {_SIMILAR}" if top_k else "")
        return Request(text, {"id": identity, "k": top_k + 1}, read_only=True, keeps_view=True), answer
