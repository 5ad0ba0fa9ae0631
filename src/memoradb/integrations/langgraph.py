"""LangGraph's long-term store, ``BaseStore``, on MemoraDB.

An item is a ``:LangGraphItem`` node with its value as JSON text, and a ``:LangGraphVector`` for each indexed field.
Namespaces are selected and vectors ranked by the database. Filters on the values run in this process.

``$gt`` and its like compare as numbers if both sides are numbers or spell them, and otherwise as texts. A batch runs
its reads first, and then all its writes in one transaction.
"""

# pyright: reportMissingImports=false

from __future__ import annotations

import asyncio
import json
import operator
import os
from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from datetime import UTC, datetime, timedelta
from typing import Any, Final, Self

import msgspec

import memoradb
from memoradb.core.clock import Clock, SystemClock
from memoradb.core.extras import extra_hint

try:
    from langgraph.store import base
except ModuleNotFoundError as error:
    error.add_note(extra_hint("langgraph"))
    raise

_MINUTE_US: Final = 60_000_000
_SCHEMA: Final = {
    "langgraph_id": "CREATE CONSTRAINT langgraph_id IF NOT EXISTS FOR (i:LangGraphItem) REQUIRE i.id IS UNIQUE",
    "langgraph_namespace": "CREATE INDEX langgraph_namespace IF NOT EXISTS FOR (i:LangGraphItem) ON (i.namespace)",
    "langgraph_expiry": "CREATE INDEX langgraph_expiry IF NOT EXISTS FOR (i:LangGraphItem) ON (i.expires_us)",
}
_ALIVE: Final = "(i.expires_us IS NULL OR i.expires_us > $now)"
_BELOW: Final = f"MATCH (i:LangGraphItem) WHERE i.namespace STARTS WITH $prefix AND {_ALIVE}"
_ITEM: Final = "i {.id, .namespace, .key, .value, .created_us, .updated_us, .ttl_us}"
_GET: Final = f"MATCH (i:LangGraphItem {{id: $id}}) WHERE {_ALIVE} RETURN {_ITEM}"
_NAMESPACES: Final = f"{_BELOW} RETURN DISTINCT i.namespace"
_NEWEST: Final = f"{_BELOW} WITH i ORDER BY i.updated_us DESC, i.id SKIP $skip LIMIT $limit RETURN {_ITEM}, null"
_NEAREST: Final = f"""\
{_BELOW}
OPTIONAL MATCH (i)-[:EMBEDDED_AS]->(v)
WITH i, max(vector.similarity.cosine(v.embedding, $query)) AS similarity
ORDER BY coalesce(similarity, -1.0) DESC, i.updated_us DESC, i.id SKIP $skip LIMIT $limit
RETURN {_ITEM}, 2 * similarity - 1"""
_DROP_VECTORS: Final = "CALL (i) { MATCH (i)-[:EMBEDDED_AS]->(v) DETACH DELETE v }"
_WRITE: Final = f"""\
CALL () {{ UNWIND $deleted AS id MATCH (i:LangGraphItem {{id: id}}) {_DROP_VECTORS} DETACH DELETE i }}
UNWIND $items AS item
MERGE (i:LangGraphItem {{id: item.id}})
SET i.created_us = CASE WHEN {_ALIVE} THEN coalesce(i.created_us, $now) ELSE $now END
SET i.namespace = item.namespace, i.key = item.key, i.value = item.value, i.updated_us = $now,
  i.ttl_us = item.ttl_us, i.expires_us = $now + item.ttl_us
WITH i, item
{_DROP_VECTORS}
UNWIND item.vectors AS numbers
CREATE (i)-[:EMBEDDED_AS]->(:LangGraphVector {{embedding: vector(numbers, size(numbers), FLOAT32)}})"""
_REFRESH: Final = "UNWIND $ids AS id MATCH (i:LangGraphItem {id: id}) SET i.expires_us = $now + i.ttl_us"
_SWEEP: Final = f"MATCH (i:LangGraphItem) WHERE i.expires_us <= $now {_DROP_VECTORS} DETACH DELETE i RETURN count(*)"
_OPERATORS: Final = {
    "$eq": operator.eq,
    "$ne": operator.ne,
    "$gt": operator.gt,
    "$gte": operator.ge,
    "$lt": operator.lt,
    "$lte": operator.le,
}


class _Batch:
    """Validated operations, and the texts that must be embedded before they run."""

    def __init__(self, ops: Iterable[base.Op], index: base.IndexConfig | None) -> None:
        self.ops = list(ops)
        for op in self.ops:
            base.validate_op_namespace(op)
        self.puts = {_id(op): op for op in self.ops if isinstance(op, base.PutOp)}
        """The last write of each item, by id."""
        self.texts: dict[str, list[str]] = {}
        """The indexed texts of each item, by id."""
        for id, op in self.puts.items():
            if index and op.value is not None and op.index is not False:
                paths = (index.get("fields") or ["$"]) if op.index is None else op.index
                self.texts[id] = [text for path in paths for text in base.get_text_at_path(dict(op.value), path)]
        self.documents = list(dict.fromkeys(text for texts in self.texts.values() for text in texts))
        self.queries = list({op.query for op in self.ops if index and isinstance(op, base.SearchOp) and op.query})


class MemoraDBStore(base.BaseStore):
    """A store for synchronous and asynchronous graphs, which threads and processes can share.

    Args:
        database: a directory, None for a store in memory, or an open database or client, which ``close`` leaves open.
        index: LangGraph's settings for semantic search.
        ttl: LangGraph's settings for expiry. Expired items are never returned.
        clock: the source of timestamps and expiry times.
    """

    supports_ttl = True

    def __init__(
        self,
        database: str | os.PathLike[str] | memoradb.Database | None = None,
        *,
        index: base.IndexConfig | None = None,
        ttl: base.TTLConfig | None = None,
        clock: Clock | None = None,
    ) -> None:
        self.index_config, self.ttl_config = index, ttl
        self.embeddings = base.ensure_embeddings(index.get("embed")) if index else None
        self.db = memoradb.open(database) if database is None or isinstance(database, (str, os.PathLike)) else database
        self._owns_db = self.db is not database
        self._clock = clock or SystemClock()
        self._next_sweep_us = 0
        existing = {name for (name,) in self._rows("SHOW INDEXES YIELD name")}
        for name in sorted(_SCHEMA.keys() - existing):  # a client with a read-only token may not run these
            self._rows(_SCHEMA[name])

    def batch(self, ops: Iterable[base.Op]) -> list[base.Result]:
        """Run the reads, then all writes in one transaction."""
        batch, model = _Batch(ops, self.index_config), self.embeddings
        documents = model.embed_documents(batch.documents) if model and batch.documents else []
        queries = [model.embed_query(query) for query in batch.queries] if model else []
        return self._run(batch, documents, queries)

    async def abatch(self, ops: Iterable[base.Op]) -> list[base.Result]:
        """Run a batch without blocking the event loop."""
        batch, model = _Batch(ops, self.index_config), self.embeddings
        documents = await model.aembed_documents(batch.documents) if model and batch.documents else []
        queries = await asyncio.gather(*map(model.aembed_query, batch.queries)) if model else []
        return await asyncio.to_thread(self._run, batch, documents, queries)

    def sweep_ttl(self) -> int:
        """Delete the expired items and return their number. Writes do this every ``sweep_interval_minutes``."""
        minutes = (self.ttl_config or {}).get("sweep_interval_minutes") or 1
        self._next_sweep_us = self._now_us() + minutes * _MINUTE_US
        return self._rows(_SWEEP)[0][0]

    def close(self) -> None:
        """Close the database if the store opened it."""
        if self._owns_db:
            self.db.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def _now_us(self) -> int:
        return self._clock.now_ns() // 1_000

    def _rows(self, statement: str, **parameters: Any) -> Sequence[Any]:
        return self.db.execute(statement, {"now": self._now_us(), **parameters}).rows

    def _run(self, batch: _Batch, documents: list[list[float]], queries: list[list[float]]) -> list[base.Result]:
        query_vectors = self._vectors(batch.queries, queries)
        results: list[base.Result] = []
        for op in batch.ops:
            if isinstance(op, base.GetOp):
                results.append(self._get(op))
            elif isinstance(op, base.SearchOp):
                results.append(self._search(op, query_vectors.get(op.query or "")))
            elif isinstance(op, base.ListNamespacesOp):
                results.append(self._namespaces(op))
            elif isinstance(op, base.PutOp):
                results.append(None)
            else:
                raise ValueError(f"Unknown operation: {op!r}.")
        if batch.puts:
            self._write(batch, self._vectors(batch.documents, documents))
        return results

    def _vectors(self, texts: list[str], vectors: list[list[float]]) -> dict[str, list[float]]:
        """Check the model's answer and key it by text. Zero vectors have no direction and are left out."""
        dims = (self.index_config or {}).get("dims")
        if len(vectors) != len(texts) or any(dims not in (None, len(vector)) for vector in vectors):
            raise ValueError(f"The embedding model must return one vector of {dims} numbers for each text.")
        return {text: list(map(float, vector)) for text, vector in zip(texts, vectors, strict=True) if any(vector)}

    def _write(self, batch: _Batch, vectors: Mapping[str, list[float]]) -> None:
        items = [
            {
                "id": id,
                "namespace": _joined(op.namespace),
                "key": op.key,
                "value": json.dumps(dict(op.value), ensure_ascii=False, default=msgspec.to_builtins),
                "ttl_us": None if op.ttl is None else round(op.ttl * _MINUTE_US),
                "vectors": [vectors[text] for text in batch.texts.get(id, ()) if text in vectors],
            }
            for id, op in batch.puts.items()
            if op.value is not None
        ]
        if self._now_us() >= self._next_sweep_us:
            self.sweep_ttl()
        self._rows(_WRITE, items=items, deleted=[id for id, op in batch.puts.items() if op.value is None])

    def _get(self, op: base.GetOp) -> base.Item | None:
        nodes = [node for (node,) in self._rows(_GET, id=_id(op))]
        self._refresh(op, nodes)
        return base.Item(**_arguments(nodes[0])) if nodes else None

    def _search(self, op: base.SearchOp, query: list[float] | None) -> list[base.SearchItem]:
        def ranked(skip: int, limit: int) -> Sequence[Any]:
            statement = _NEWEST if query is None else _NEAREST
            return self._rows(statement, prefix=_joined(op.namespace_prefix), query=query, skip=skip, limit=limit)

        if op.filter:
            end = limit = op.offset + op.limit
            while True:  # each attempt starts at the top, so that the answer comes from one snapshot
                limit *= 16
                rows = ranked(0, limit)
                found = [row for row in rows if _satisfies(json.loads(row[0]["value"]), op.filter)]
                if len(found) >= end or len(rows) < limit:
                    break
            found = found[op.offset : end]
        else:
            found = ranked(op.offset, op.limit)
        self._refresh(op, [node for node, _ in found])
        return [base.SearchItem(**_arguments(node), score=score) for node, score in found]

    def _refresh(self, op: base.GetOp | base.SearchOp, nodes: list[dict[str, Any]]) -> None:
        if op.refresh_ttl and (ids := [node["id"] for node in nodes if node["ttl_us"] is not None]):
            self._rows(_REFRESH, ids=ids)

    def _namespaces(self, op: base.ListNamespacesOp) -> list[tuple[str, ...]]:
        conditions = op.match_conditions or ()
        prefix = next((c.path for c in conditions if c.match_type == "prefix" and "*" not in c.path), ())
        namespaces = (_split(text) for (text,) in self._rows(_NAMESPACES, prefix=_joined(prefix)))
        found = {labels[: op.max_depth] for labels in namespaces if all(_matches(labels, c) for c in conditions)}
        return sorted(found)[op.offset : op.offset + op.limit]


def _joined(namespace: Iterable[str]) -> str:
    """End each label with a full stop, which labels cannot contain, so that prefixes match whole labels."""
    return "".join(f"{label}." for label in namespace)


def _split(namespace: str) -> tuple[str, ...]:
    return tuple(namespace.split(".")[:-1])


def _id(op: base.GetOp | base.PutOp) -> str:
    return f"{_joined(op.namespace)}.{op.key}"


def _arguments(node: Mapping[str, Any]) -> dict[str, Any]:
    """Convert the properties of a node to the arguments of ``Item``."""
    epoch = datetime(1970, 1, 1, tzinfo=UTC)
    times = {f"{name}_at": epoch + timedelta(microseconds=node[f"{name}_us"]) for name in ("created", "updated")}
    return {"namespace": _split(node["namespace"]), "key": node["key"], "value": json.loads(node["value"]), **times}


def _matches(namespace: tuple[str, ...], condition: base.MatchCondition) -> bool:
    spare = len(namespace) - len(condition.path)
    labels = namespace if condition.match_type == "prefix" else namespace[spare:]
    return spare >= 0 and all(wanted in ("*", label) for wanted, label in zip(condition.path, labels, strict=False))


def _satisfies(value: Any, wanted: Any) -> bool:
    """Return whether a JSON value passes a filter."""
    if isinstance(wanted, Mapping):
        return all(_passes(value, *test) for test in wanted.items()) if wanted else isinstance(value, dict)
    if isinstance(wanted, (list, tuple)):
        return isinstance(value, list) and len(value) == len(wanted) and all(map(_satisfies, value, wanted))
    return value == wanted


def _number(value: Any) -> float:
    """Convert an operand as LangGraph's own stores do, but keep a large integer exact."""
    return value if isinstance(value, int) else float(value)


def _passes(value: Any, name: str, wanted: Any) -> bool:
    """Test one entry of a filter: an operator, a field, or a dotted path of fields."""
    if name in _OPERATORS:
        if name not in ("$eq", "$ne"):
            with suppress(TypeError, ValueError, OverflowError):  # what is no number, such as a date, compares as it is
                value, wanted = _number(value), _number(wanted)
        try:
            return _OPERATORS[name](value, wanted)
        except TypeError:  # the field is missing or of another type
            return False
    if name.startswith("$"):
        raise ValueError(f"Unsupported operator: {name}. There are {', '.join(_OPERATORS)}.")
    if not isinstance(value, dict):
        return False
    first, _, rest = name.partition(".")
    if rest and name not in value:
        return _passes(value.get(first), rest, wanted)
    return _satisfies(value.get(name), wanted)
