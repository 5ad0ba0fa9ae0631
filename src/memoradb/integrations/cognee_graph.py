"""The part of Cognee's graph interface that needs no Cognee, including every statement.

The layout follows Cognee's default store: ``(:Node {id, name, type, properties})`` and
``[:EDGE {relationship_name, properties}]``, where ``properties`` is JSON text. Public methods without a docstring are
specified by Cognee's ``GraphDBInterface``.
"""

from __future__ import annotations

import asyncio
import json
import os
import threading
from collections.abc import AsyncIterator, Callable, Iterable, Mapping
from functools import partial
from typing import TYPE_CHECKING, Any, Final, NamedTuple, TypeVar

import msgspec

import memoradb
from memoradb.core.values import Node, Path, Relationship

from .cognee_metrics import graph_metrics

if TYPE_CHECKING:
    from memoradb.database import Transaction

T = TypeVar("T")
Properties = dict[str, Any]
Key = Any
"""A node's id, or an edge's tuple of source id, target id and relationship name."""
Subgraph = tuple[list[tuple[str, Properties]], list[tuple[str, str, str, Properties]]]

_BATCH_ROWS: Final = 500
"""Rows per write statement, so that a joined process stays below the wire protocol's frame size."""
_ATTEMPTS: Final = 100
"""Runs of a transaction. Pipelines in different processes keep writing the same entity types."""
_LEARNED: Final = ("feedback_weight", "truth_alignment", "truth_epoch")
"""Properties that come from feedback, which an upsert must not reset."""
_SCHEMA: Final = {
    "cognee_id": "CREATE CONSTRAINT cognee_id IF NOT EXISTS FOR (n:Node) REQUIRE n.id IS UNIQUE",
    "cognee_type": "CREATE INDEX cognee_type IF NOT EXISTS FOR (n:Node) ON (n.type)",
    "cognee_edge": "CREATE INDEX cognee_edge IF NOT EXISTS FOR ()-[r:EDGE]-() ON (r.edge_object_id)",
}


class Element(msgspec.Struct):
    """A node's or edge's properties, with the documents and pipeline runs that it comes from."""

    properties: Properties = {}
    source_ref_keys: list[str] = []
    source_run_refs: list[str] = []

    def replace(self, properties: Properties) -> None:
        """Replace all properties except the learned ones."""
        self.properties = properties | {name: self.properties[name] for name in _LEARNED if name in self.properties}


class Kind(NamedTuple):
    """The clauses in which nodes and edges differ. Each calls the element ``x``."""

    scan: str
    lookup: str
    merge: str
    key: str
    columns: tuple[str, ...]
    """Properties that are stored beside the JSON text too, for statements to use."""

    def read(self, tx: Transaction, match: str, **parameters: Any) -> dict[Key, Element]:
        """Return the elements that the clauses ``match`` find."""
        rows = tx.execute(f"{match} RETURN {self.key}, properties(x)", parameters)
        return {
            tuple(key) if isinstance(key, list) else key: Element(
                {name: x[name] for name in self.columns if name in x} | json.loads(x.get("properties", "{}")),
                list(x.get("source_ref_keys", ())),
                list(x.get("source_run_refs", ())),
            )
            for key, x in rows
        }

    def get(self, tx: Transaction, keys: Iterable[Key]) -> dict[Key, Element]:
        """Return the elements that exist, in the order of ``keys``."""
        keys = list(keys)
        found = self.read(tx, self.lookup, keys=keys)
        return {key: found[key] for key in keys if key in found}

    def write(self, tx: Transaction, elements: Mapping[Key, Element]) -> None:
        """Upsert elements. Edges with a missing endpoint are skipped."""
        rows = []
        for key, x in elements.items():
            values = {name: None if (v := x.properties.get(name)) is None else str(v) for name in self.columns}
            text = json.dumps(x.properties, default=msgspec.to_builtins)
            rows.append({"key": key, "values": values | msgspec.structs.asdict(x) | {"properties": text}})
        statement = (
            f"UNWIND $rows AS row WITH row, row.key AS key {self.merge} "
            "ON CREATE SET x.created_at = datetime() SET x += row.values, x.updated_at = datetime()"
        )
        for start in range(0, len(rows), _BATCH_ROWS):
            tx.execute(statement, {"rows": rows[start : start + _BATCH_ROWS]})


_ENDS: Final = "MATCH (a:Node {id: key[0]}), (b:Node {id: key[1]})"
NODES: Final = Kind(
    scan="MATCH (x:Node)",
    lookup="UNWIND $keys AS key MATCH (x:Node {id: key})",
    merge="MERGE (x:Node {id: key})",
    key="x.id",
    columns=("name", "type"),
)
EDGES: Final = Kind(
    scan="MATCH (a:Node)-[x:EDGE]->(b:Node)",
    lookup=f"UNWIND $keys AS key {_ENDS} MATCH (a)-[x:EDGE {{relationship_name: key[2]}}]->(b)",
    merge=f"{_ENDS} MERGE (a)-[x:EDGE {{relationship_name: key[2]}}]->(b)",
    key="[a.id, b.id, x.relationship_name]",
    columns=("edge_object_id",),
)
_INCIDENT: Final = """\
MATCH (n:Node)-[x:EDGE]-(:Node) WHERE n.id IN $ids WITH DISTINCT x WITH x, startNode(x) AS a, endNode(x) AS b"""
_NEIGHBOURS: Final = """\
MATCH (n:Node)-[x:EDGE]-(m:Node) WHERE n.id IN $ids AND ($names = [] OR x.relationship_name IN $names)
RETURN n.id, collect(DISTINCT m.id)"""
_BY_OBJECT_ID: Final = f"{EDGES.scan} WHERE x.edge_object_id IN $ids"
_PART_OF, _CONTAINS, _IS_A, _MADE_FROM = (
    f"[:EDGE {{relationship_name: '{name}'}}]" for name in ("is_part_of", "contains", "is_a", "made_from")
)
_CHUNKS: Final = f"MATCH (d:Node {{id: $id}})<-{_PART_OF}-(c {{type: 'DocumentChunk'}})"
_ELSEWHERE: Final = f"<-{_CONTAINS}-()-{_PART_OF}->(other) WHERE other <> d"
_DOCUMENT_PARTS: Final = {
    "document": "MATCH (x:Node {id: $id})",
    "chunks": f"{_CHUNKS} WITH c AS x",
    "made_from_nodes": f"{_CHUNKS}<-{_MADE_FROM}-(x {{type: 'TextSummary'}})",
    "orphan_entities": f"{_CHUNKS}-{_CONTAINS}->(x {{type: 'Entity'}}) WHERE NOT EXISTS {{ (x){_ELSEWHERE} }}",
    "orphan_types": f"""\
{_CHUNKS}-{_CONTAINS}->()-{_IS_A}->(x {{type: 'EntityType'}}) WHERE NOT EXISTS {{ (x)<-{_IS_A}-(){_ELSEWHERE} }}""",
}


class Graph:
    """A graph in the directory ``path``, or in memory, opened on first use. Each write is one transaction."""

    def __init__(self, path: str | os.PathLike[str] | None) -> None:
        self._path = path
        self._db: memoradb.Database | None = None
        self._is_closed = False
        self._lock = threading.Lock()
        """Guards opening and closing, and keeps this object's transactions from conflicting with each other."""

    def _open(self) -> memoradb.Database:
        if self._is_closed:
            raise RuntimeError("The graph store is closed.")
        if self._db is None:
            # Cognee runs statements from its users and from models, which must not read files.
            self._db = memoradb.open(self._path, import_directory=None)
        return self._db

    async def _in_thread(self, work: Callable[[], T]) -> T:
        def locked() -> T:
            with self._lock:
                return work()

        return await asyncio.to_thread(locked)

    async def _run(self, work: Callable[[Transaction], T]) -> T:
        return await self._in_thread(lambda: self._open().transaction(work, attempts=_ATTEMPTS))

    async def initialize(self) -> None:
        """Create the missing indexes. Cognee calls this before it uses the store."""
        existing = await self.query("SHOW INDEXES YIELD name")
        for name, statement in _SCHEMA.items():
            if (name,) not in existing:
                await self.query(statement)

    async def close(self) -> None:
        """Close the database; idempotent."""
        self._is_closed = True
        await self._in_thread(lambda: self._db and self._db.close())

    async def query(self, query: str, params: Properties | None = None) -> list[tuple[Any, ...]]:
        db = await self._in_thread(self._open)
        return await asyncio.to_thread(lambda: [tuple(map(_plain, row)) for row in db.execute(query, params)])

    # --- nodes and edges alike ---

    async def elements(self, kind: Kind, keys: list[Key]) -> dict[Key, Element]:
        """Return the elements that exist."""
        return await self._run(lambda tx: kind.get(tx, keys))

    async def change(
        self, kind: Kind, keys: list[Key], edit: Callable[[Key, Element], None], create: bool = False
    ) -> dict[Key, bool]:
        """Apply ``edit`` to elements atomically, and return which existed. With ``create``, the others start empty."""

        def work(tx: Transaction) -> dict[Key, bool]:
            found = kind.get(tx, keys)
            edited = {key: found.get(key) or Element() for key in keys} if create else found
            for key, element in edited.items():
                edit(key, element)
            kind.write(tx, edited)
            return {key: key in found for key in keys}

        return await self._run(work)

    async def delete(self, kind: Kind, keys: list[Key]) -> None:
        """Delete the elements that exist, and the edges of deleted nodes."""
        await self.query(f"{kind.lookup} DETACH DELETE x", {"keys": keys})

    async def references(self, kind: Kind, field: str, text: str) -> list[tuple[Key, str]]:
        """Return the entries of the provenance list ``field`` that contain ``text``, each after its element's key."""
        statement = f"{kind.scan} UNWIND x[$field] AS ref WITH * WHERE ref CONTAINS $text RETURN {kind.key}, ref"
        return await self.query(statement, {"field": field, "text": text})

    # --- nodes ---

    async def _nodes(self, match: str, **parameters: Any) -> list[Properties]:
        return _with_ids(await self._run(lambda tx: NODES.read(tx, match, **parameters)))

    async def _update_nodes(self, values: Mapping[str, Properties]) -> dict[str, bool]:
        return await self.change(NODES, list(values), lambda id, x: x.properties.update(values[id]))

    async def get_nodes(self, node_ids: Iterable[object]) -> list[Properties]:
        return _with_ids(await self.elements(NODES, strings(node_ids)))

    async def get_node(self, node_id: object) -> Properties | None:
        return next(iter(await self.get_nodes([node_id])), None)

    extract_node = get_node

    async def has_node(self, node_id: object) -> bool:
        """Return whether the node exists."""
        return bool(await self.get_nodes([node_id]))

    async def get_neighbors(self, node_id: object) -> list[Properties]:
        return await self._nodes("MATCH (:Node {id: $id})-[:EDGE]-(x:Node)", id=str(node_id))

    async def get_degree_one_nodes(self, node_type: str) -> list[Properties]:
        """Return the nodes of a type that have exactly one edge."""
        return await self._nodes("MATCH (x:Node {type: $type}) WHERE COUNT { (x)--() } = 1", type=node_type)

    async def get_top_degree_node_ids(self, top_k: int) -> list[str]:
        if top_k < 1:
            raise ValueError("top_k must be >= 1.")
        statement = "MATCH (x:Node) WITH x, COUNT { (x)--() } AS n ORDER BY n DESC, x.id LIMIT $k RETURN x.id"
        return [id for (id,) in await self.query(statement, {"k": top_k})]

    async def update_node(self, node_id: object, values: Properties) -> bool:
        return all((await self._update_nodes({str(node_id): values})).values())

    async def update_chunk_index(self, chunk_indexes: Mapping[str, int]) -> None:
        await self._update_nodes({id: {"chunk_index": index} for id, index in chunk_indexes.items()})

    async def remove_belongs_to_set_tags(self, tags: list[str], node_ids: Iterable[object] | None = None) -> None:
        def remove(_: str, x: Element) -> None:
            x.properties["belongs_to_set"] = [t for t in x.properties.get("belongs_to_set") or () if t not in tags]

        nodes = await (self._nodes(NODES.scan) if node_ids is None else self.get_nodes(node_ids))
        tagged = [node["id"] for node in nodes if any(tag in tags for tag in node.get("belongs_to_set") or ())]
        await self.change(NODES, tagged, remove)

    async def delete_nodes(self, node_ids: Iterable[object]) -> None:
        await self.delete(NODES, strings(node_ids))

    async def delete_node(self, node_id: object) -> None:
        await self.delete_nodes([node_id])

    # --- edges ---

    async def has_edges(self, edges: Iterable[tuple[Any, ...]]) -> list[tuple[str, str, str]]:
        return list(await self.elements(EDGES, [tuple(strings(edge[:3])) for edge in edges]))

    async def has_edge(self, source_id: object, target_id: object, relationship_name: str) -> bool:
        return bool(await self.has_edges([(source_id, target_id, relationship_name)]))

    async def get_edges(self, node_id: object) -> list[tuple[str, str, str, Properties]]:
        return (await self.get_id_filtered_graph_data([node_id]))[1]

    async def get_connections(self, node_id: object) -> list[tuple[Properties, Properties, Properties]]:
        return _triplets(await self.get_id_filtered_graph_data([node_id]))

    async def get_triplets_batch(self, offset: int, limit: int) -> list[dict[str, Properties]]:
        if offset < 0 or limit < 0:
            raise ValueError("The offset and the limit must be non-negative.")
        page = f"{EDGES.scan} WITH * ORDER BY a.id, b.id, x.relationship_name SKIP $offset LIMIT $limit"
        found = await self._run(lambda tx: _with_endpoints(tx, EDGES.read(tx, page, offset=offset, limit=limit)))
        return [{"start_node": a, "relationship_properties": x, "end_node": b} for a, x, b in _triplets(found)]

    # --- feedback ---

    async def get_node_feedback_weights(self, node_ids: list[str]) -> dict[str, float]:
        return {node["id"]: _weight(node) for node in await self.get_nodes(node_ids)}

    async def set_node_feedback_weights(self, node_feedback_weights: Mapping[str, float]) -> dict[str, bool]:
        return await self._update_nodes({id: {"feedback_weight": float(w)} for id, w in node_feedback_weights.items()})

    async def get_edge_feedback_weights(self, edge_object_ids: list[str]) -> dict[str, float]:
        edges = await self._run(lambda tx: EDGES.read(tx, _BY_OBJECT_ID, ids=strings(edge_object_ids)))
        return {x.properties["edge_object_id"]: _weight(x.properties) for x in edges.values()}

    async def set_edge_feedback_weights(self, edge_feedback_weights: Mapping[str, float]) -> dict[str, bool]:
        def work(tx: Transaction) -> dict[str, bool]:
            edges = EDGES.read(tx, _BY_OBJECT_ID, ids=list(edge_feedback_weights))
            for x in edges.values():
                x.properties["feedback_weight"] = float(edge_feedback_weights[x.properties["edge_object_id"]])
            EDGES.write(tx, edges)
            return {x.properties["edge_object_id"]: True for x in edges.values()}

        return dict.fromkeys(edge_feedback_weights, False) | await self._run(work)

    async def get_node_truth_state(self, node_ids: list[str]) -> dict[str, Properties]:
        return {
            node["id"]: {"truth_alignment": node.get("truth_alignment") or [], "truth_epoch": node.get("truth_epoch")}
            for node in await self.get_nodes(node_ids)
        }

    async def set_node_truth_state(self, node_truth_state: Mapping[str, Properties]) -> dict[str, bool]:
        given = {id: {k: v for k, v in state.items() if v is not None} for id, state in node_truth_state.items()}
        return await self._update_nodes({id: {"truth_alignment": []} | state for id, state in given.items()})

    # --- subgraphs ---

    async def get_id_filtered_graph_data(self, target_ids: list[Any]) -> Subgraph:
        """Return the edges of the given nodes, and their endpoints."""
        return await self._run(lambda tx: _with_endpoints(tx, EDGES.read(tx, _INCIDENT, ids=strings(target_ids))))

    async def get_filtered_graph_data(
        self, attribute_filters: list[dict[str, list[Any]]], *, include_edges: bool = True
    ) -> Subgraph:
        match, parameters = f"{NODES.scan} WHERE true", {}
        for number, (name, values) in enumerate(item for group in attribute_filters for item in group.items()):
            if name not in ("id", *NODES.columns):
                raise ValueError(f"Invalid filter attribute {name!r}: use id, name or type.")
            match += f" AND x.{name} IN $values{number}"
            parameters[f"values{number}"] = strings(values)

        def work(tx: Transaction) -> Subgraph:
            nodes = NODES.read(tx, match, **parameters)
            return _induced(tx, nodes) if include_edges else _subgraph(nodes, {})

        return await self._run(work)

    async def get_nodeset_subgraph(
        self, node_type: type, node_name: list[str], node_name_filter_operator: str = "OR"
    ) -> Subgraph:
        if node_name_filter_operator not in ("OR", "AND"):
            raise ValueError("The operator must be 'OR' or 'AND'.")
        named = "MATCH (x:Node {type: $type}) WHERE x.name IN $names"
        members = "MATCH (s:Node)-[:EDGE]-(x:Node) WHERE s.id IN $ids WITH x, count(DISTINCT s) AS n WHERE n >= $least"

        def work(tx: Transaction) -> Subgraph:
            sets = NODES.read(tx, named, type=node_type.__name__, names=node_name)
            least = len(sets) if node_name_filter_operator == "AND" else 1
            return _induced(tx, sets | NODES.read(tx, members, ids=list(sets), least=least))

        nodes, edges = await self._run(work)
        return [(id, properties | {"id": id}) for id, properties in nodes], edges

    async def get_neighborhood(
        self, node_ids: list[Any], depth: int = 1, edge_types: list[str] | None = None
    ) -> Subgraph:
        if depth < 0:
            raise ValueError("The depth must be non-negative.")
        return await self._run(lambda tx: _induced(tx, NODES.get(tx, _reach(tx, node_ids, depth, edge_types or []))))

    async def iter_bounded_neighborhood(
        self,
        node_ids: list[Any],
        depth: int,
        max_nodes: int,
        chunk_size: int = 2000,
        property_keys: list[str] | None = None,
    ) -> AsyncIterator[Subgraph]:
        if min(depth, max_nodes, chunk_size) < 1:
            raise ValueError("depth, max_nodes and chunk_size must be >= 1.")
        members = await self._run(lambda tx: _reach(tx, node_ids, depth, [], max_nodes))
        match, sent = f"{_INCIDENT} WHERE a.id IN $sent AND b.id IN $sent", []
        for start in range(0, len(members), chunk_size):
            nodes = await self.elements(NODES, members[start : start + chunk_size])
            sent += nodes
            edges = await self._run(partial(EDGES.read, match=match, ids=list(nodes), sent=sent))
            if property_keys is not None:
                for x in nodes.values():
                    x.properties = {k: x.properties[k] for k in (*NODES.columns, *property_keys) if k in x.properties}
            if nodes:
                yield _subgraph(nodes, edges)

    async def get_document_subgraph(self, data_id: object) -> dict[str, list[Properties]] | None:
        """Return the nodes that belong to this document alone, for deleting data that has no provenance."""
        parts = {part: await self._nodes(match, id=str(data_id)) for part, match in _DOCUMENT_PARTS.items()}
        return parts if parts["document"] else None

    # --- the whole graph ---

    async def is_empty(self) -> bool:
        return not await self.query(f"{NODES.scan} RETURN 1 LIMIT 1")

    async def get_graph_data(self) -> Subgraph:
        return await self._run(lambda tx: _subgraph(NODES.read(tx, NODES.scan), EDGES.read(tx, EDGES.scan)))

    async def get_graph_counts(self) -> tuple[int, int]:
        return (await self.query(f"RETURN COUNT {{ {NODES.scan} }}, COUNT {{ {EDGES.scan} }}"))[0]

    async def get_graph_metrics(self, include_optional: bool = False) -> Properties:
        rows = await self.query("MATCH (a:Node) RETURN a.id, [(a)-[:EDGE]->(b:Node) | b.id]")
        return await asyncio.to_thread(graph_metrics, dict(rows), include_optional)

    async def get_graph_metadata(self) -> dict[str, str]:
        return dict(await self.query("MATCH (m:GraphMetadata) RETURN m.key, m.value"))

    async def set_graph_metadata(self, metadata: Mapping[str, str]) -> None:
        statement = "UNWIND $items AS item MERGE (m:GraphMetadata {key: item[0]}) SET m.value = item[1]"
        await self.query(statement, {"items": [strings(item) for item in metadata.items()]})

    async def delete_graph(self) -> None:
        await self.query("MATCH (x:Node|GraphMetadata) DETACH DELETE x")


def strings(values: Iterable[object]) -> list[str]:
    """Convert ids, which Cognee passes as strings or UUIDs."""
    return [str(value) for value in values]


def _reach(tx: Transaction, seeds: list[Any], depth: int, names: list[str], limit: int | None = None) -> list[str]:
    """Return up to ``limit`` ids breadth first. The frontier's nodes take turns, so no hub uses up the limit."""
    reached = frontier = list(NODES.get(tx, strings(seeds)))[:limit]
    for _ in range(depth):
        if not frontier or len(reached) == limit:
            break
        neighbours = {id: sorted(ids) for id, ids in tx.execute(_NEIGHBOURS, {"ids": frontier, "names": names})}
        turns = sorted((turn, n, id) for n, at in enumerate(frontier) for turn, id in enumerate(neighbours.get(at, ())))
        extended = list(dict.fromkeys(reached + [id for _, _, id in turns]))[:limit]
        reached, frontier = extended, extended[len(reached) :]
    return reached


def _subgraph(nodes: Mapping[Key, Element], edges: Mapping[Key, Element]) -> Subgraph:
    return [(id, x.properties) for id, x in nodes.items()], [(*key, x.properties) for key, x in edges.items()]


def _induced(tx: Transaction, nodes: Mapping[Key, Element]) -> Subgraph:
    return _subgraph(nodes, EDGES.read(tx, f"{EDGES.scan} WHERE a.id IN $ids AND b.id IN $ids", ids=list(nodes)))


def _with_endpoints(tx: Transaction, edges: Mapping[Key, Element]) -> Subgraph:
    return _subgraph(NODES.get(tx, dict.fromkeys(id for key in edges for id in key[:2])), edges)


def _with_ids(nodes: Mapping[Key, Element]) -> list[Properties]:
    return [x.properties | {"id": id} for id, x in nodes.items()]


def _triplets(subgraph: Subgraph) -> list[tuple[Properties, Properties, Properties]]:
    nodes = {id: properties | {"id": id} for id, properties in subgraph[0]}
    return [(nodes[a], properties | {"relationship_name": name}, nodes[b]) for a, b, name, properties in subgraph[1]]


def _weight(properties: Properties) -> float:
    weight = properties.get("feedback_weight")
    return 0.5 if weight is None else weight


def _plain(value: Any) -> Any:
    """Convert a result value to built-in types, which Cognee can serialise."""
    match value:
        case None | str() | int() | float() | bytes():
            return value
        case Node() | Relationship():
            return _plain(value.properties)
        case Path():
            return _plain({"nodes": value.nodes, "relationships": value.relationships})
        case Mapping():
            return {key: _plain(item) for key, item in value.items()}
        case list() | tuple():
            return [_plain(item) for item in value]
    return str(value)
