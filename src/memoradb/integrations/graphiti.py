"""An embedded graph driver for Graphiti.

It runs the statements that Graphiti writes for Neo4j, unchanged. Those use no vector index, so ``_Search`` has
a statement of its own.

A search with a ``SearchFilters`` condition compares every candidate, as on Neo4j. Graphiti's breadth-first searches
name no label for their starting nodes, so each scans for them once.
"""

# pyright: reportMissingImports=false

from __future__ import annotations

import os
from asyncio import to_thread
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager
from typing import Any, Final, NamedTuple

import memoradb
from memoradb.core.extras import extra_hint
from memoradb.core.temporal.python import PythonLike
from memoradb.storage.text.tokens import tokens

try:
    import tenacity
    from graphiti_core import edges, nodes
    from graphiti_core.driver.driver import GraphDriver, GraphDriverSession, GraphProvider
    from graphiti_core.driver.neo4j import operations
    from graphiti_core.driver.neo4j.operations.graph_ops import Neo4jGraphMaintenanceOperations
    from graphiti_core.driver.operations.search_ops import SearchOperations
    from graphiti_core.driver.query_executor import Transaction
    from graphiti_core.graph_queries import get_fulltext_indices, get_range_indices
    from graphiti_core.models.edges.edge_db_queries import get_entity_edge_return_query
    from graphiti_core.models.nodes.node_db_queries import get_entity_node_return_query
except ModuleNotFoundError as error:
    error.add_note(extra_hint("graphiti"))
    raise

# Neo4j's default. Graphiti searches for names and group ids, which may be stop words.
_ANALYZER: Final = " OPTIONS {indexConfig: {`fulltext.analyzer`: 'standard-no-stop-words'}}"
_INDEXES: Final = {
    statement.partition(" INDEX ")[2].split()[0]: statement
    for statement in get_range_indices(GraphProvider.NEO4J)
    + [fulltext + _ANALYZER for fulltext in get_fulltext_indices(GraphProvider.NEO4J)]
}
"""The statements that create Graphiti's indexes, by index name."""
_VECTOR_INDEXES: Final = {
    "graphiti_names": "(n:Entity) ON (n.name_embedding)",
    "graphiti_facts": "()-[e:RELATES_TO]-() ON (e.fact_embedding)",
}


class Answer(NamedTuple):
    """A statement's result, in the shape of the Neo4j driver's ``EagerResult``."""

    records: list[dict[str, Any]]
    summary: Any
    keys: list[str]


class MemoraDBDriver(GraphDriver):
    """A driver for a graph that tasks and processes can share. It creates the indexes that are missing.

    Args:
        database: a directory, None for a graph in memory, or an open database or client, which ``close`` leaves open.
        dimensions: the length of the embedder's vectors. If given, searches by similarity use vector indexes.
    """

    provider = GraphProvider.NEO4J
    _database = "memoradb"

    entity_node_ops = operations.Neo4jEntityNodeOperations()
    episode_node_ops = operations.Neo4jEpisodeNodeOperations()
    community_node_ops = operations.Neo4jCommunityNodeOperations()
    saga_node_ops = operations.Neo4jSagaNodeOperations()
    entity_edge_ops = operations.Neo4jEntityEdgeOperations()
    episodic_edge_ops = operations.Neo4jEpisodicEdgeOperations()
    community_edge_ops = operations.Neo4jCommunityEdgeOperations()
    has_episode_edge_ops = operations.Neo4jHasEpisodeEdgeOperations()
    next_episode_edge_ops = operations.Neo4jNextEpisodeEdgeOperations()
    graph_ops = Neo4jGraphMaintenanceOperations()

    def __init__(
        self,
        database: str | os.PathLike[str] | memoradb.Database | None = None,
        *,
        dimensions: int | None = None,
    ) -> None:
        self.db = memoradb.open(database) if database is None or isinstance(database, (str, os.PathLike)) else database
        self._owns_db = self.db is not database
        self._indexes = dict(_INDEXES)
        self._search = _Search(has_vector_indexes=dimensions is not None)
        if dimensions is not None:
            options = f"OPTIONS {{indexConfig: {{`vector.dimensions`: {dimensions:d}}}}}"
            for name, target in _VECTOR_INDEXES.items():
                self._indexes[name] = f"CREATE VECTOR INDEX {name} IF NOT EXISTS FOR {target} {options}"
        self._create_indexes()

    @property
    def search_ops(self) -> SearchOperations:
        return self._search

    async def execute_query(self, cypher_query_: str, **kwargs: Any) -> Answer:
        return await to_thread(_run, self.db.execute, cypher_query_, kwargs)

    def session(self, database: str | None = None) -> GraphDriverSession:
        return _Session(self)

    @asynccontextmanager
    async def transaction(self) -> AsyncIterator[Transaction]:
        """Commit at the end of the block, or roll back on an exception."""
        transaction = await to_thread(self.db.begin)
        try:
            yield _Transaction(transaction.execute)
        except BaseException:
            await to_thread(transaction.rollback)
            raise
        await to_thread(transaction.commit)

    async def build_indices_and_constraints(self, delete_existing: bool = False) -> None:
        if delete_existing:
            await self.delete_all_indexes()
        await to_thread(self._create_indexes)

    async def delete_all_indexes(self) -> None:
        """Drop Graphiti's indexes and keep all others."""
        for name in _INDEXES | _VECTOR_INDEXES:
            await self.execute_query(f"DROP INDEX {name} IF EXISTS")

    async def close(self) -> None:
        """Close the database if the driver opened it."""
        if self._owns_db:
            await to_thread(self.db.close)

    def _create_indexes(self) -> None:
        online = {name for name, state in self.db.execute("SHOW INDEXES YIELD name, state").rows if state == "ONLINE"}
        for name in sorted(self._indexes.keys() - online):  # a client with a read-only token may not run these
            self.db.execute(self._indexes[name])
            self.db.execute("CALL db.awaitIndex($name)", {"name": name})


class _Search(SearchOperations):
    """Searches vector indexes if groups are the only filter, and leaves all other searches to Graphiti.

    A full-text search without a word finds nothing, since Graphiti's clause for the group alone would match it all.
    """

    def __init__(self, *, has_vector_indexes: bool) -> None:
        self._has_vector_indexes = has_vector_indexes

    async def node_similarity_search(self, driver: Any, vector: list[float], filters: Any, *scope: Any) -> list[Any]:
        if not self._has_vector_indexes or filters.model_dump(exclude_none=True):
            return await super().node_similarity_search(driver, vector, filters, *scope)
        columns = get_entity_node_return_query(driver.provider)
        found = await _nearest(driver, "(n:Entity)", "n", "graphiti_names", columns, vector, *scope)
        return list(map(nodes.get_entity_node_from_record, found))

    async def edge_similarity_search(self, driver: Any, vector: list[float], filters: Any, *scope: Any) -> list[Any]:
        if not self._has_vector_indexes or filters.model_dump(exclude_none=True):
            return await super().edge_similarity_search(driver, vector, filters, *scope)
        pattern, columns = "(n:Entity)-[e:RELATES_TO]->(m:Entity)", get_entity_edge_return_query(driver.provider)
        found = await _nearest(driver, pattern, "e", "graphiti_facts", columns, vector, *scope)
        return list(map(edges.get_entity_edge_from_record, found))

    async def node_fulltext_search(self, driver: Any, text: str, *scope: Any) -> list[Any]:
        return await super().node_fulltext_search(driver, text, *scope) if tokens(text) else []

    async def edge_fulltext_search(self, driver: Any, text: str, *scope: Any) -> list[Any]:
        return await super().edge_fulltext_search(driver, text, *scope) if tokens(text) else []

    async def episode_fulltext_search(self, driver: Any, text: str, *scope: Any) -> list[Any]:
        return await super().episode_fulltext_search(driver, text, *scope) if tokens(text) else []

    async def community_fulltext_search(self, driver: Any, text: str, *scope: Any) -> list[Any]:
        return await super().community_fulltext_search(driver, text, *scope) if tokens(text) else []


async def _nearest(
    driver: GraphDriver, pattern: str, variable: str, index: str, columns: str, vector: list[float], *scope: Any
) -> list[dict[str, Any]]:
    groups, limit, min_score = scope
    where = f"WHERE {variable}.group_id IN $groups"
    statement = f"""\
MATCH {pattern} SEARCH {variable} IN (VECTOR INDEX {index} FOR $vector {where} LIMIT $limit) SCORE AS score
WHERE score > $min_score RETURN {columns} ORDER BY score DESC"""
    answer = await driver.execute_query(statement, vector=vector, groups=groups, limit=limit, min_score=min_score)
    return answer.records


class _Transaction(Transaction):
    def __init__(self, execute: Callable[..., Any]) -> None:
        self._execute = execute

    async def run(self, query: str, **kwargs: Any) -> Answer:
        return await to_thread(_run, self._execute, query, kwargs)


class _Session(GraphDriverSession):
    provider = GraphProvider.NEO4J

    def __init__(self, driver: MemoraDBDriver) -> None:
        self._driver = driver

    async def run(self, query: str, **kwargs: Any) -> Answer:
        return await self._driver.execute_query(query, **kwargs)

    @tenacity.retry(
        retry=tenacity.retry_if_exception(lambda error: isinstance(error, memoradb.MemoraDBError) and error.retryable),
        wait=tenacity.wait_random_exponential(0.01, max=1),
        stop=tenacity.stop_after_attempt(50),
        reraise=True,
    )
    async def execute_write(self, func: Callable[..., Awaitable[Any]], *args: Any, **kwargs: Any) -> Any:
        """Run ``func`` in a transaction, and again after a conflict or the holder's exit."""
        async with self._driver.transaction() as transaction:
            return await func(transaction, *args, **kwargs)

    async def close(self) -> None:
        """A session holds no resources."""

    async def __aexit__(self, *_: object) -> None:
        await self.close()


def _run(execute: Callable[..., Any], statement: str, arguments: dict[str, Any]) -> Answer:
    """Run a statement. Options of the Neo4j driver, such as ``routing_``, become unused parameters."""
    result = execute(statement, (arguments.pop("params", None) or {}) | arguments)
    keys = list(result.columns)
    return Answer([dict(zip(keys, map(_native, row), strict=True)) for row in result.rows], result.summary, keys)


def _native(value: Any) -> Any:
    """Convert temporal values, also in maps and lists, to Python's."""
    if isinstance(value, dict):
        return {key: _native(item) for key, item in value.items()}
    if isinstance(value, list) and set(map(type, value)) != {float}:  # embeddings are long
        return list(map(_native, value))
    return value.to_python() if isinstance(value, PythonLike) else value
