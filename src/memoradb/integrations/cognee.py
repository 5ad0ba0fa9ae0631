"""Cognee's graph store on MemoraDB. Call ``register`` before using Cognee.

This module adds to ``cognee_graph`` what depends on Cognee's types: provenance, and a database per dataset.
"""

# pyright: reportMissingImports=false

from __future__ import annotations

import asyncio
import os
import shutil
from collections.abc import Iterable, Mapping
from dataclasses import astuple
from pathlib import Path
from typing import Any, Final

from memoradb.core.errors import ConfigurationError, DatabaseLocked
from memoradb.core.extras import extra_hint
from memoradb.sharing.claim import IDENTITY, Claim

from .cognee_graph import EDGES, NODES, Element, Graph, Key, Kind, Properties, strings

try:
    from cognee.base_config import get_base_config
    from cognee.infrastructure.databases import dataset_database_handler as handlers
    from cognee.infrastructure.databases import provenance
    from cognee.infrastructure.databases.graph import get_graph_config, use_graph_adapter
    from cognee.infrastructure.databases.graph.get_graph_engine import graph_engine_cache
    from cognee.infrastructure.databases.graph.graph_db_interface import GraphDBInterface, timestamp_overlaps
    from cognee.infrastructure.databases.provenance import EdgeIdentity, markers, source_ref_state
    from cognee.modules.graph.utils.prepare_edges_for_storage import get_edge_retrieval_text
except ModuleNotFoundError as error:
    error.add_note(extra_hint("cognee"))
    raise

PROVIDER: Final = "memoradb"
Source = str | Mapping[Key, str] | None
"""The source reference of all rows of a write, or of each row by its key."""


def register(directory: str | os.PathLike[str] | None = None) -> None:
    """Make MemoraDB the graph store of Cognee in this process.

    ``directory`` holds a database per dataset. It defaults to ``databases/memoradb`` in Cognee's system directory.
    """
    use_graph_adapter(PROVIDER, MemoraDBAdapter)
    handlers.use_dataset_database_handler(PROVIDER, MemoraDBDatasetHandler, PROVIDER)
    config = get_graph_config()
    config.graph_database_url = str(_local(os.fspath(directory))) if directory else ""
    config.graph_database_provider = config.graph_dataset_database_handler = PROVIDER


class MemoraDBAdapter(Graph, GraphDBInterface):
    """The graph of one dataset, or of all if access control is off. Cognee's ``get_graph_engine`` creates it."""

    supports_per_row_source_refs = True
    supports_incremental_chunk_updates = True

    def __init__(self, graph_database_url: str = "", database_name: str = "", **_credentials: object) -> None:
        super().__init__(_database_path(graph_database_url, database_name))

    async def initialize(self) -> None:
        await super().initialize()
        # Cognee marks a graph on its first write, but omits provenance if another process writes during its check.
        await markers.mark_graph_provenance_if_empty(self)

    async def add_node(self, node: Any, properties: Properties | None = None) -> None:
        await self.add_nodes([(node, properties or {}) if isinstance(node, str) else node])

    async def add_nodes(
        self, nodes: Iterable[Any], source_ref_key: Source = None, pipeline_run_id: str | None = None
    ) -> None:
        rows = {}
        for node in nodes:
            if isinstance(node, tuple):
                fields = {**node[1], "id": node[0]}
            else:
                fields = node.model_dump() if hasattr(node, "model_dump") else dict(vars(node))
            id = str(fields.pop("id"))
            rows[id] = {"name": "", "type": ""} | fields
        await self._upsert(NODES, rows, source_ref_key, pipeline_run_id)

    async def add_edge(
        self, source_id: object, target_id: object, relationship_name: str, properties: Properties | None = None
    ) -> None:
        await self.add_edges([(source_id, target_id, relationship_name, properties)])

    async def add_edges(
        self, edges: Iterable[Any], source_ref_key: Source = None, pipeline_run_id: str | None = None
    ) -> None:
        rows = {tuple(strings(key)): properties or {} for *key, properties in edges}
        await self._upsert(EDGES, rows, source_ref_key, pipeline_run_id)

    async def _upsert(self, kind: Kind, rows: Mapping[Key, Properties], source: Source, run: str | None) -> None:
        def edit(key: Key, x: Element) -> None:
            x.replace(rows[key])
            if source is not None:
                _attach(x, [source if isinstance(source, str) else source[key]], run)

        await self.change(kind, list(rows), edit, create=True)

    async def delete_edge_triples(self, edges: list[EdgeIdentity]) -> None:
        await self.delete(EDGES, _keys(edges))

    async def get_timestamps_in_range(self, start: int | None, end: int | None) -> list[Properties]:
        nodes, _ = await self.get_filtered_graph_data([{"type": ["Timestamp"]}], include_edges=False)
        return [node | {"id": id} for id, node in nodes if timestamp_overlaps(node, start, end)]

    # --- provenance ---

    async def attach_node_source_refs(
        self, node_ids: list[str], source_ref_keys: list[str], pipeline_run_id: str | None = None
    ) -> None:
        await self.change(NODES, strings(node_ids), lambda _, x: _attach(x, source_ref_keys, pipeline_run_id))

    async def attach_edge_source_refs(
        self, edges: list[EdgeIdentity], source_ref_keys: list[str], pipeline_run_id: str | None = None
    ) -> None:
        await self.change(EDGES, _keys(edges), lambda _, x: _attach(x, source_ref_keys, pipeline_run_id))

    async def remove_node_source_refs(self, node_ids: list[str], source_ref_keys: list[str]) -> None:
        await self.change(NODES, strings(node_ids), lambda _, x: _detach(x, source_ref_keys))

    async def remove_edge_source_refs(self, edges: list[EdgeIdentity], source_ref_keys: list[str]) -> None:
        await self.change(EDGES, _keys(edges), lambda _, x: _detach(x, source_ref_keys))

    async def get_node_delete_data(self, node_ids: list[str]) -> dict[str, provenance.NodeDeleteData]:
        found = {}
        for id, x in (await self.elements(NODES, strings(node_ids))).items():
            node = x.properties | {"id": id}
            indexed = (node.get("metadata") or {}).get("index_fields") or []
            found[id] = provenance.NodeDeleteData(id, node.get("type", ""), indexed, node, **_provenance(x))
        return found

    async def get_edge_delete_data(self, edges: list[EdgeIdentity]) -> dict[EdgeIdentity, provenance.EdgeDeleteData]:
        found = {}
        for key, x in (await self.elements(EDGES, _keys(edges))).items():
            edge = EdgeIdentity(*key)
            text = get_edge_retrieval_text(x.properties.get("edge_text"), edge.relationship_name)
            found[edge] = provenance.EdgeDeleteData(edge, text, x.properties, **_provenance(x))
        return found

    async def find_nodes_by_source_ref(self, source_ref_key: str) -> list[str]:
        return await self._by_source(NODES, source_ref_key)

    async def find_edges_by_source_ref(self, source_ref_key: str) -> list[EdgeIdentity]:
        return await self._by_source(EDGES, source_ref_key)

    async def find_node_source_refs_by_dataset(self, dataset_id: str) -> dict[str, list[str]]:
        return await self._by_dataset(NODES, str(dataset_id))

    async def find_edge_source_refs_by_dataset(self, dataset_id: str) -> dict[EdgeIdentity, list[str]]:
        return await self._by_dataset(EDGES, str(dataset_id))

    async def find_node_source_refs_by_pipeline_run(self, pipeline_run_id: str) -> dict[str, list[str]]:
        return await self._by_run(NODES, str(pipeline_run_id))

    async def find_edge_source_refs_by_pipeline_run(self, pipeline_run_id: str) -> dict[EdgeIdentity, list[str]]:
        return await self._by_run(EDGES, str(pipeline_run_id))

    async def _by_source(self, kind: Kind, source: str) -> list[Any]:
        return list(_grouped(row for row in await self.references(kind, "source_ref_keys", source) if row[1] == source))

    async def _by_dataset(self, kind: Kind, dataset: str) -> dict[Any, list[str]]:
        return _grouped(
            (key, ref)
            for key, ref in await self.references(kind, "source_ref_keys", dataset)
            if str(provenance.get_dataset_id_from_source_ref_key(ref)) == dataset
        )

    async def _by_run(self, kind: Kind, run: str) -> dict[Any, list[str]]:
        return _grouped(
            (key, provenance.get_source_ref_key_from_source_run_ref(ref))
            for key, ref in await self.references(kind, "source_run_refs", run)
            if str(provenance.get_pipeline_run_id_from_source_run_ref(ref)) == run
        )


class MemoraDBDatasetHandler(handlers.DatasetDatabaseHandlerInterface):
    """Gives each dataset its own database, as Cognee's access control requires."""

    @classmethod
    async def create_dataset(cls, dataset_id: object, user: object) -> Properties:
        return {
            "graph_database_provider": PROVIDER,
            "graph_dataset_database_handler": PROVIDER,
            "graph_database_url": get_graph_config().graph_database_url,
            "graph_database_name": str(dataset_id),
            "graph_database_connection_info": {},
        }

    @classmethod
    async def delete_dataset(cls, dataset_database: Any) -> None:
        """Delete the dataset's files, or only its nodes and edges if the database is still open elsewhere."""
        path = _database_path(dataset_database.graph_database_url, dataset_database.graph_database_name)
        await graph_engine_cache.aevict_for_database(dataset_database.graph_database_name)
        try:
            await asyncio.to_thread(_erase, path)
        except DatabaseLocked:
            graph = Graph(path)
            try:
                await graph.delete_graph()
            finally:
                await graph.close()


def _local(directory: str) -> Path:
    if "://" in directory:
        raise ConfigurationError("Cognee's graphs need a local directory, not a URL.", hint="Pass one to register().")
    return Path(directory).expanduser().absolute()


def _database_path(directory: str, name: str) -> Path:
    return _local(directory or f"{get_base_config().system_root_directory}/databases/{PROVIDER}") / (name or "default")


def _erase(path: Path) -> None:
    """Delete a database under its lock. The lock file stays, since another process may be about to lock it."""
    if not (path / IDENTITY).exists():
        return
    claim = Claim(str(path))
    try:
        # The identity goes last, so that an interrupted deletion can be repeated.
        for entry in sorted(path.iterdir(), key=lambda entry: entry.name == IDENTITY):
            if entry.is_dir():
                shutil.rmtree(entry)
            elif entry.name != "lock":
                entry.unlink()
    finally:
        claim.release()


def _keys(edges: Iterable[EdgeIdentity]) -> list[Key]:
    return [tuple(strings(astuple(edge))) for edge in edges]


def _grouped(references: Iterable[tuple[Key, str]]) -> dict[Any, list[str]]:
    """Group references by node id or ``EdgeIdentity``."""
    groups = {}
    for key, ref in references:
        groups.setdefault(key if isinstance(key, str) else EdgeIdentity(*key), []).append(ref)
    return groups


def _attach(x: Element, sources: list[str], run: str | None) -> None:
    after = source_ref_state.provenance_after_attach(x.source_ref_keys, x.source_run_refs, sources, run)
    x.source_ref_keys, x.source_run_refs = after.source_ref_keys, after.source_run_refs


def _detach(x: Element, sources: list[str]) -> None:
    after = source_ref_state.provenance_after_remove(x.source_ref_keys, x.source_run_refs, sources)
    x.source_ref_keys, x.source_run_refs = after.source_ref_keys, after.source_run_refs


def _provenance(x: Element) -> dict[str, list[str]]:
    return {
        "source_ref_keys": x.source_ref_keys,
        "source_dataset_ids": source_ref_state.derive_dataset_ids(x.source_ref_keys),
        "source_run_refs": x.source_run_refs,
        "source_run_ids": source_ref_state.derive_run_ids(x.source_run_refs),
    }
