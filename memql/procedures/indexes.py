"""Procedures that wait for indexes to come online and search them by name."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, Final

import numpy as np

from memoradb.core.caller import Action
from memoradb.core.columnar.columns import Kind, TypedColumn
from memoradb.core.errors import ArgumentError, DeadlineExceeded, SchemaError, TypeMismatch
from memoradb.core.scalars.vectors import as_floats
from memoradb.core.semantics import type_name
from memoradb.core.values import NodeRef, RelationshipRef, Value
from memoradb.storage.samples import untracked
from memoradb.storage.view import Element, IndexKind, Scored, TextQuery

from ..exec.runtime.calls import Answers
from ..syntax.print_expressions import print_name
from .registry import Rows, Table, procedure

if TYPE_CHECKING:
    from ..exec.runtime.context import Context


WAIT_SECONDS: Final = 300
"""The default timeout for waiting on indexes, in seconds."""

_SLICE_SECONDS: Final = 0.1
"""The interval between cancellation checks while waiting, in seconds."""


@procedure("db.awaitIndexes", inputs=[("timeOutSeconds", "INTEGER?")], optional=1)
def await_indexes(context: Context, seconds: Value = None) -> Rows:
    """Wait until all indexes are online. The default timeout is 300 seconds."""
    return _await(context, None, seconds)


@procedure("db.awaitIndex", inputs=[("indexName", "STRING"), ("timeOutSeconds", "INTEGER?")], optional=1)
def await_index(context: Context, name: Value, seconds: Value = None) -> Rows:
    """Wait until an index is online. The default timeout is 300 seconds."""
    if name not in [definition.name for definition in context.view.indexes()]:
        raise SchemaError(f"There is no index `{name}`.", detail="IndexNotFound", hint="SHOW INDEXES lists them.")
    return _await(context, name, seconds)


def _await(context: Context, name: str | None, seconds: Value) -> Rows:
    left = float(WAIT_SECONDS if seconds is None else seconds)
    if left < 0:
        raise ArgumentError(f"The time to wait is 0 seconds or more, not {seconds}.")
    wait = context.procedures.await_indexes
    while wait is not None and not wait(name, min(max(left, 0), _SLICE_SECONDS)):
        context.check()
        _check_failures(context, name)
        left -= _SLICE_SECONDS
        if left <= 0 and not wait(name, 0):  # an unfinished vector graph is no error
            what = "Some indexes are" if name is None else f"The index `{name}` is"
            raise DeadlineExceeded(f"{what} still being built.", hint="SHOW INDEXES tells how far.")
    yield from ()


def _check_failures(context: Context, name: str | None) -> None:
    """Raise SchemaError if an awaited index has failed to build."""
    from ..exec.scans.search_request import index_failed

    view = context.view
    for definition in view.indexes():
        state = view.index_state(definition.name)
        if state.failure and name in (None, definition.name):
            raise index_failed(definition, state)


@procedure(
    "db.index.vector.createNodeIndex",
    inputs=[
        *((name, "STRING") for name in ("indexName", "label", "propertyKey")),
        ("vectorDimension", "INTEGER"),
        ("vectorSimilarityFunction", "STRING"),
    ],
    mode="WRITE",
    action=Action.CHANGE_SCHEMA,
)
def create_vector_index(context: Context, index: str, label: str, key: str, dimensions: int, similarity: str) -> Rows:
    """The earlier form of CREATE VECTOR INDEX."""
    from ..exec.scans.index_contents import check_new_index
    from ..exec.scans.search_request import find_index

    context.execute(
        f"CREATE VECTOR INDEX $index FOR (n:{print_name(label)}) ON n.{print_name(key)} "
        "OPTIONS {indexConfig: {`vector.dimensions`: $dimensions, `vector.similarity_function`: $similarity}}",
        {"index": index, "dimensions": dimensions, "similarity": similarity},
    )
    check_new_index(context, find_index(untracked(context.view), index, IndexKind.VECTOR))
    yield from ()


class _VectorQueries:
    """The ``Batching`` of the procedures that search a vector index. ``name`` is the output that has the elements."""

    def __init__(self, name: str) -> None:
        self._name = name

    def pieces(self, arguments: Sequence[Sequence[Value]]) -> Iterator[Sequence[Sequence[Value]]]:
        from ..exec.runtime.operator import DEMAND_GROWTH
        from ..exec.scans.search_request import QUERIES_MAX, queries_together

        start = 0
        while start < len(arguments):
            stop = min(DEMAND_GROWTH * start + 1, start + QUERIES_MAX)  # a LIMIT may want only the first
            some = arguments[start:stop]
            size = queries_together([count for _, count, _ in some])
            yield some[:size]
            start += size

    def call(self, context: Context, piece: Sequence[Sequence[Value]]) -> Answers | None:
        index, count, _ = piece[0]
        for other_index, other_count, _ in piece:
            if (type(other_index), type(other_count), other_index, other_count) != (str, int, index, count):
                return None
        found = _nearest(context, index, count, [vector for _, _, vector in piece], self._name)
        owners = np.arange(len(found)).repeat([len(hits.slots) for hits in found])
        slots, scores = np.concatenate([hits.slots for hits in found]), np.concatenate([hits.scores for hits in found])
        return Answers(owners, _hits(Scored(slots, scores), self._name))


def _nearest(context: Context, index: Value, count: Value, vectors: list[Value], name: str) -> Sequence[Scored]:
    """Return the hits for each of ``vectors``."""
    from ..exec.scans.index_contents import explain_no_hits
    from ..exec.scans.search_request import find_index, note_ways, wanted

    definition = find_index(context.view, index, IndexKind.VECTOR)
    _check_element(definition.element, name, index)
    queries = [as_floats(vector, "A vector search") for vector in vectors]
    found = context.view.vector_searches(index, queries, wanted(count, "The number of neighbours"), None, 1)
    for query, hits in zip(queries, found, strict=True):
        note_ways(hits, context)
        if not len(hits.slots):
            explain_no_hits(context, definition, query)
    return found


@procedure(
    "db.index.vector.queryNodes",
    inputs=[("indexName", "STRING"), ("numberOfNearestNeighbours", "INTEGER"), ("query", "VECTOR")],
    outputs=[("node", "NODE"), ("score", "FLOAT")],
    can_restart=True,
    is_vector_search=True,
    batching=_VectorQueries("node"),
)
def query_vector(context: Context, index: Value, count: Value, vector: Value, name: str = "node") -> Table:
    """Find the nodes most similar to a vector."""
    return _hits(_nearest(context, index, count, [vector], name)[0], name)


@procedure(
    "db.index.vector.queryRelationships",
    inputs=[("indexName", "STRING"), ("numberOfNearestNeighbours", "INTEGER"), ("query", "VECTOR")],
    outputs=[("relationship", "RELATIONSHIP"), ("score", "FLOAT")],
    can_restart=True,
    is_vector_search=True,
    batching=_VectorQueries("relationship"),
)
def query_vector_relationships(context: Context, index: Value, count: Value, vector: Value) -> Table:
    """Find the relationships most similar to a vector."""
    return query_vector(context, index, count, vector, "relationship")


@procedure(
    "db.index.fulltext.queryNodes",
    inputs=[("indexName", "STRING"), ("queryString", "STRING"), ("options", "MAP?")],
    outputs=[("node", "NODE"), ("score", "FLOAT")],
    can_restart=True,
    optional=1,
)
def query_text(context: Context, index: Value, text: Value, options: Value = None, name: str = "node") -> Table:
    """Find the nodes that match a full-text query. The options are `skip` and `limit`."""
    from ..exec.scans.search_request import find_index, text_hits, wanted
    from .text_syntax import explain_syntax

    definition = find_index(context.view, index, IndexKind.FULLTEXT)
    _check_element(definition.element, name, index)

    def count(key: str) -> int | None:
        given = (options or {}).get(key)
        is_whole = type(given) is float and given.is_integer()  # JavaScript sends every number as a float
        return None if given is None else wanted(int(given) if is_whole else given, f"`{key}`")

    skip, limit = count("skip") or 0, count("limit")
    query = TextQuery(text)
    explain_syntax(context, definition, query)
    hits = text_hits(context, definition, query, limit and skip + limit)
    return _hits(Scored(hits.slots[skip:], hits.scores[skip:]), name)


@procedure(
    "db.index.fulltext.queryRelationships",
    inputs=[("indexName", "STRING"), ("queryString", "STRING"), ("options", "MAP?")],
    outputs=[("relationship", "RELATIONSHIP"), ("score", "FLOAT")],
    can_restart=True,
    optional=1,
)
def query_text_relationships(context: Context, index: Value, text: Value, options: Value = None) -> Table:
    """Find the relationships that match a full-text query."""
    return query_text(context, index, text, options, "relationship")


@procedure(
    "db.index.fulltext.terms",
    inputs=[("indexName", "STRING"), ("element", "ANY?")],
    outputs=[("term", "STRING"), ("documents", "INTEGER"), ("occurrences", "INTEGER")],
    optional=1,
)
def text_terms(context: Context, index: Value, element: Value = None) -> Rows:
    """List the terms of a full-text index, or of one node or relationship in it, with their frequencies."""
    from ..exec.scans.search_request import find_index

    indexed = find_index(context.view, index, IndexKind.FULLTEXT).element
    if element is not None and type(element) is not (NodeRef if indexed is Element.NODE else RelationshipRef):
        raise TypeMismatch(f"`{index}` has the terms of a {indexed.value.lower()}, not of {type_name(element)}.")
    for found in context.view.text_terms(index, None if element is None else element.slot):
        yield {"term": found.term, "documents": found.documents, "occurrences": found.occurrences}


@procedure(
    "db.index.fulltext.listAvailableAnalyzers",
    outputs=[("analyzer", "STRING"), ("description", "STRING"), ("stopwords", "LIST")],
)
def list_analyzers(context: Context) -> Rows:
    """List the analyzers that a full-text index can have, with their stop words."""
    from memoradb.storage.text.analyzer import ANALYZERS, analyzer

    for name, recipe in sorted(ANALYZERS.items()):
        yield {"analyzer": name, "description": recipe.description, "stopwords": sorted(analyzer(name).stop_words)}


def _check_element(element: Element, name: str, index: Value) -> None:
    if element.value.lower() != name:
        raise SchemaError(
            f"`{index}` is an index on {element.value.lower()}s.",
            hint=f"Call the procedure that is called ...{'Nodes' if element is Element.NODE else 'Relationships'}.",
        )


def _hits(hits: Scored, name: str) -> Table:
    kind = Kind.NODE if name == "node" else Kind.RELATIONSHIP
    columns = {name: TypedColumn(kind, hits.slots), "score": TypedColumn(Kind.FLOAT, hits.scores)}
    return Table(len(hits.slots), columns.__getitem__)
