"""The projections of one database in this process, and the procedures that list, read and drop them.

A projection belongs to the user or token that made it, with the spaces that it had then. Every use looks its nodes up
in the caller's view, so those that were deleted or hidden since are left out. The catalogue is not transactional, but
a statement that fails takes its changes back, which also lets the engine run it again.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, Any, Final, TypeAlias

import numpy as np

from memoradb.core import limits
from memoradb.core.columnar.columns import Column, Kind, TypedColumn, concat
from memoradb.core.concurrency.locks import SectionLock
from memoradb.core.errors import ArgumentError, LimitError
from memoradb.core.spaces import Spaces
from memoradb.core.temporal.datetimes import at_instant
from memoradb.core.values import Value
from memoradb.storage.erasure.scope import Scope
from memoradb.storage.view import Element

from ..functions.registry import function
from ..notifications import NotificationKind
from ..procedures.history import past_of
from ..procedures.registry import Rows, Table, procedure
from ..types import Type
from .matrices import Array
from .options import checked, named
from .projection import Graph, Projection, column_of, distribution

if TYPE_CHECKING:
    from ..exec.runtime.context import Context
    from ..past import Past

_Owner: TypeAlias = tuple[object, Spaces | None]
_Key: TypeAlias = tuple[_Owner, str]
"""A projection's owner and name."""

_ENTRY_BYTES: Final = 16 << 10
"""What each projection is charged on top of its arrays, so that the limit also bounds their number."""


def fields(text: str) -> list[tuple[str, str]]:
    """Read a procedure's inputs or outputs. Those without a type are integers.

    >>> fields("nodeId score:FLOAT")
    [('nodeId', 'INTEGER'), ('score', 'FLOAT')]
    """
    return [(name, type or "INTEGER") for name, _, type in (one.partition(":") for one in text.split())]


class Catalogue:
    """The projections by owner and name, least recently used first. Thread-safe."""

    def __init__(self, past: Past) -> None:
        self._past = past
        self._entries: dict[_Key, Projection] = {}
        self._lock = SectionLock()
        self._purges = 0
        self._purged_at = 0
        """The log position at the latest purge. Earlier snapshots may still show what was erased."""
        past.purger.listeners.append(self._clear)

    def _clear(self) -> None:
        with self._lock:
            scope = Scope(self._past.snapshot().notes, self._past.purger.purged)
            for owner, name in list(self._entries):
                spaces = owner[1]
                if spaces is None or scope.touches(spaces.read):
                    del self._entries[owner, name]
            self._purges, self._purged_at = self._purges + 1, self._past.position

    def own(self, context: Context) -> dict[str, Projection]:
        """Return the caller's projections by name."""
        with self._lock:
            return {name: one for (owner, name), one in self._entries.items() if owner == owner_of(context)}

    def get(self, context: Context, name: str) -> Projection:
        """Return one of the caller's projections; raise ArgumentError if there is none of that name."""
        with self._lock:
            if (found := self._entries.pop((owner_of(context), name), None)) is None:
                raise ArgumentError(
                    f"Graph with name `{name}` does not exist.",  # clients search for these words
                    hint="Make it with gds.graph.project; as an aggregate, that needs a row. "
                    "Only its maker sees a projection, on the server that made "
                    "it, until a restart or an erasure. In a cluster, connect to the leader if you will write.",
                )
            self._entries[owner_of(context), name] = found
            return found

    def check_unused(self, context: Context, name: Value) -> None:
        """Raise ArgumentError unless the caller may give a new projection this name."""
        if type(name) is not str or not name.strip():
            raise ArgumentError("The name of a projection is a string that is not blank.")
        if (owner_of(context), name) in self._entries:
            raise ArgumentError(f"A graph with name `{name}` already exists.", hint="gds.graph.drop removes it.")

    def add(self, context: Context, new: Projection) -> None:
        """Keep a new projection."""
        with self._lock:
            self.check_unused(context, new.name)
            if context.position < self._purged_at and not context.is_past:
                raise ArgumentError("An erasure has ended since this transaction began.", hint="Project in a new one.")
            self.put(context, new.name, new)

    def change(self, context: Context, read: Projection, changed: Callable[[Projection], Projection]) -> None:
        """Replace a projection by a function of its latest version, which another statement may have made."""
        with self._lock:
            latest = self.get(context, read.name)
            if latest.ids is not read.ids:
                raise ArgumentError(f"The projection `{read.name}` was replaced while this statement used it.")
            self.put(context, read.name, replace(changed(latest), modified_ns=context.now_ns))

    def put(self, context: Context, name: str, new: Projection | None) -> None:
        """Set or remove an entry. To make room, drop the least recently used projections of other owners."""
        key, limit = (owner_of(context), name), limits.PROJECTIONS_BYTES
        with self._lock:
            if new is not None:
                sizes = {other: _ENTRY_BYTES + one.bytes for other, one in (self._entries | {key: new}).items()}
                if sum(size for other, size in sizes.items() if other[0] == key[0]) > limit:
                    message, hint = f"Your projections would need more than {limit:,} bytes.", "Drop some of them."
                    raise LimitError(message, limit="PROJECTIONS_BYTES", value=limit, hint=hint)
                total = sum(sizes.values())
                for other, size in sizes.items():
                    if total > limit and other[0] != key[0]:
                        total -= size
                        del self._entries[other]
            assert context.engine is not None
            context.engine.on_failure(partial(self._swap, key, new, self._entries.get(key), self._purges))
            self._swap(key, self._entries.get(key), new, self._purges)

    def _swap(self, key: _Key, old: Projection | None, new: Projection | None, purges: int) -> None:
        with self._lock:
            if self._entries.get(key) is old and purges == self._purges:
                self._entries.pop(key, None)
                if new is not None:
                    self._entries[key] = new


def owner_of(context: Context) -> _Owner:
    """Return what tells the callers apart who may not see each other's projections."""
    caller = context.caller  # of a forwarded one, the leader learns only the name
    return (caller.user, caller.token, caller.name if caller.is_forwarded else None), context.view.spaces


def catalogue_of(context: Context) -> Catalogue:
    """Return the catalogue of the statement's database."""
    kept = context.procedures.kept
    return kept.get("gds") or kept.setdefault("gds", Catalogue(past_of(context)))


def opened(context: Context, name: str) -> tuple[Projection, Array]:
    """Return a projection, and the mask of its nodes that the caller still sees."""
    projection = catalogue_of(context).get(context, name)
    visible = context.view.slots_of_ids(Element.NODE, projection.ids) >= 0
    if gone := len(visible) - np.count_nonzero(visible):
        text = f"Of the nodes of `{name}`, {gone:,} no longer exist and are left out. Project it again."
        context.notify(NotificationKind.OUTDATED_PROJECTION, text)
    return projection, visible


def write_nodes(context: Context, ids: Array, key: str, values: Column) -> None:
    """Set a property of stored nodes."""
    slots = context.view.slots_of_ids(Element.NODE, ids)
    for start in range(0, len(slots), context.rows_max):
        context.check()
        stop = min(start + context.rows_max, len(slots))
        context.writer.set_property(Element.NODE, slots[start:stop], key, values.slice(start, stop))


def write_relationships(
    context: Context, type: str, source: Array, target: Array, values: Mapping[str, Column]
) -> None:
    """Create stored relationships between the nodes with these ids."""
    if len(source):
        sources, targets = (context.view.slots_of_ids(Element.NODE, ids) for ids in (source, target))
        context.writer.create_relationships(type, sources, targets, values)


def millis_since(context: Context, started_ns: int) -> int:
    """Return the milliseconds since a reading of the monotonic clock."""
    return (context.clock.monotonic_ns() - started_ns) // 1_000_000


def size_text(bytes: int) -> str:
    """Format an amount of memory.

    >>> size_text(900), size_text(5 << 20)
    ('900 Bytes', '5 MiB')
    """
    unit = min(3, max(0, bytes.bit_length() - 1) // 10)
    return f"{bytes >> 10 * unit} {('Bytes', 'KiB', 'MiB', 'GiB')[unit]}"


# --- list and drop

_ENTRY: Final = (
    "graphName:STRING database:STRING databaseLocation:STRING configuration:MAP nodeCount relationshipCount schema:MAP "
    "schemaWithOrientation:MAP density:FLOAT creationTime:DATETIME modificationTime:DATETIME sizeInBytes "
    "memoryUsage:STRING"
)


def _type_of(column: Column) -> str:
    if isinstance(column, TypedColumn):
        return "Integer" if column.kind is Kind.INTEGER else "Float"
    return "Float" if any(type(one) is float for one in column.slice(0, min(len(column), 64)).values()) else "List"


def _entry(context: Context, one: Projection) -> dict[str, Value]:
    size, count = len(one.ids), one.relationship_count
    nodes: dict[str, Value] = {label: {} for label in one.labels}
    for key, column in one.properties.items():
        nulls = column.nulls()
        for label, mask in one.labels.items():
            if nulls is None or not nulls[mask].all():
                nodes[label][key] = _type_of(column)
    types = {type: dict.fromkeys(edges.properties, "Float") for type, edges in one.edges.items()}
    oriented = {
        type: {"direction": "UNDIRECTED" if edges.is_undirected else "DIRECTED", "properties": types[type]}
        for type, edges in one.edges.items()
    }
    return {
        "graphName": one.name,
        "database": context.engine and context.engine.name,
        "databaseLocation": "local",
        "configuration": one.configuration,
        "nodeCount": size,
        "relationshipCount": count,
        "schema": {"nodes": nodes, "relationships": types, "graphProperties": {}},
        "schemaWithOrientation": {"nodes": nodes, "relationships": oriented, "graphProperties": {}},
        "density": count / (size * (size - 1)) if size > 1 else 0.0,
        "creationTime": at_instant(one.created_ns, 0),
        "modificationTime": at_instant(one.modified_ns, 0),
        "sizeInBytes": one.bytes,
        "memoryUsage": size_text(one.bytes),
    }


@procedure("gds.graph.list", fields("graphName:STRING?"), fields(f"{_ENTRY} degreeDistribution:MAP"), optional=1)
def _list(context: Context, name: str | None = None) -> Rows:
    """Describe your projections, or the one with this name, as they were made."""
    for _, one in sorted(catalogue_of(context).own(context).items()):
        if name in (None, one.name):
            degrees = np.zeros(len(one.ids), np.int64)
            for edges in one.edges.values():
                degrees += np.bincount(edges.source, minlength=len(degrees))
            yield _entry(context, one) | {"degreeDistribution": distribution(degrees)}


@procedure("gds.graph.drop", fields("graphName:ANY failIfMissing:BOOLEAN? dbName:STRING?"), fields(_ENTRY), optional=2)
def _drop(context: Context, names: Value, must_exist: bool | None = None, database: str | None = None) -> Rows:
    """Remove a projection, or a list of them. `dbName` is empty, or names the statement's database."""
    assert context.engine is not None
    if database and database != context.engine.name:
        raise ArgumentError(f"This is the database `{context.engine.name}`, not `{database}`.", hint="Leave it out.")
    catalogue = catalogue_of(context)
    for name in named(names, "projections"):
        if must_exist is not False or name in catalogue.own(context):
            yield _entry(context, catalogue.get(context, name))
            catalogue.put(context, name, None)


@function("gds.graph.exists", (Type.STRING,), Type.BOOLEAN, needs_context=True, volatile=True)
def _has(context: Context, name: str) -> bool:
    """Whether you have a projection of this name."""
    return name in catalogue_of(context).own(context)


@procedure("gds.graph.exists", fields("graphName:STRING"), fields("graphName:STRING exists:BOOLEAN"))
def _exists(context: Context, name: str) -> Rows:
    """Say whether you have a projection of this name."""
    yield {"graphName": name, "exists": _has(context, name)}


# --- properties and relationships


def _table(parts: list[Mapping[str, Any]]) -> Table:
    """Join groups of rows. In each, the first column is an array, and a string stands for a column that repeats it."""
    lengths = [len(next(iter(part.values()))) for part in parts]

    def column(name: str) -> Column:
        values = (part[name] for part in parts)
        return concat([column_of([v] * n if type(v) is str else v) for v, n in zip(values, lengths, strict=True)])

    return Table(sum(lengths), column)


def _present(projection: Projection, graph: Graph, key: str) -> tuple[Array, Column]:
    """Return the numbers of the graph's nodes that have a property, and its values."""
    column = projection.column(key)
    nulls = column.nulls()
    positions = graph.positions if nulls is None else graph.positions[~nulls[graph.positions]]
    return positions, column.take(positions)


_OF_NODES: Final = fields("graphName:STRING nodeProperties:ANY nodeLabels:ANY? configuration:MAP?")


@procedure("gds.graph.nodeProperty.stream", _OF_NODES, fields("nodeId propertyValue:ANY nodeLabels:LIST"), optional=2)
@procedure(
    "gds.graph.nodeProperties.stream",
    _OF_NODES,
    fields("nodeId nodeProperty:STRING propertyValue:ANY nodeLabels:LIST"),
    optional=2,
)
def _stream_properties(context: Context, name: str, keys: Value, labels: Value = None, given: Value = None) -> Table:
    """Return the values of node properties of a projection."""
    projection, visible = opened(context, name)
    shown = projection.labels if checked(given, {"listNodeLabels": False})["listNodeLabels"] else {}
    graph, parts = projection.graph(visible, labels or "*", []), []
    for key in projection.chosen("node property", keys, projection.properties):
        positions, values = _present(projection, graph, key)
        names = [[n for n, mask in shown.items() if mask[i]] for i in positions] if shown else [[]] * len(positions)
        ids = projection.ids[positions]
        parts.append({"nodeId": ids, "nodeProperty": key, "propertyValue": values, "nodeLabels": names})
    return _table(parts)


@procedure(
    "gds.graph.nodeProperties.write",
    _OF_NODES,
    fields("writeMillis propertiesWritten graphName:STRING nodeProperties:LIST configuration:MAP"),
    optional=2,
    mode="WRITE",
)
def _write_properties(context: Context, name: str, keys: Value, labels: Value = None, given: Value = None) -> Rows:
    """Store node properties of a projection in the database. A map renames them."""
    started, options, count = context.clock.monotonic_ns(), checked(given, {}), 0
    projection, visible = opened(context, name)
    graph = projection.graph(visible, labels or "*", [])
    renamed = {key: stored or key for key, stored in named(keys, "properties").items()}
    for key, stored in renamed.items():
        positions, values = _present(projection, graph, key)
        write_nodes(
            context, projection.ids[positions], checked({"property": stored}, {"property": ""})["property"], values
        )
        count += len(positions)
    yield {
        "writeMillis": millis_since(context, started),
        "propertiesWritten": count,
        "graphName": name,
        "nodeProperties": sorted(renamed.values()),
        "configuration": options,
    }


@procedure(
    "gds.graph.nodeProperties.drop",
    fields("graphName:STRING nodeProperties:ANY configuration:MAP?"),
    fields("graphName:STRING nodeProperties:LIST propertiesRemoved"),
    optional=1,
)
def _drop_properties(context: Context, name: str, keys: Value, given: Value = None) -> Rows:
    """Remove node properties from a projection."""
    projection, visible = opened(context, name)
    if not checked(given, {"failIfMissing": True})["failIfMissing"]:
        keys = [key for key in named(keys, "properties") if key in projection.properties]
    keys, graph = projection.chosen("node property", keys, projection.properties), projection.graph(visible, "*", [])

    def without(old: Projection) -> Projection:
        return replace(old, properties={key: column for key, column in old.properties.items() if key not in keys})

    catalogue_of(context).change(context, projection, without)
    count = sum(len(_present(projection, graph, key)[0]) for key in keys)
    yield {"graphName": name, "nodeProperties": sorted(keys), "propertiesRemoved": count}


def _relationships(context: Context, name: str, types: Value, key: str | None, given: Value) -> list[Mapping[str, Any]]:
    checked(given, {})
    projection, visible = opened(context, name)
    parts: list[Mapping[str, Any]] = []
    for type in projection.chosen("relationship type", types or "*", projection.edges):
        edges = projection.edges[type]
        if key is not None and key not in edges.properties:
            projection.check("relationship property", key, () if type == types else projection.relationship_keys)
            continue
        edges = edges.take(visible[edges.source] & visible[edges.target])
        ends = {"sourceNodeId": projection.ids[edges.source], "targetNodeId": projection.ids[edges.target]}
        parts.append({**ends, "relationshipType": type, "propertyValue": edges.properties.get(key or "")})
    return parts


@procedure(
    "gds.graph.relationships.stream",
    fields("graphName:STRING relationshipTypes:ANY? configuration:MAP?"),
    fields("sourceNodeId targetNodeId relationshipType:STRING"),
    optional=2,
)
def _stream_relationships(context: Context, name: str, types: Value = None, given: Value = None) -> Table:
    """Return the relationships of a projection."""
    return _table(_relationships(context, name, types, None, given))


@procedure(
    "gds.graph.relationshipProperty.stream",
    fields("graphName:STRING relationshipProperty:STRING relationshipTypes:ANY? configuration:MAP?"),
    fields("sourceNodeId targetNodeId relationshipType:STRING propertyValue:FLOAT"),
    optional=2,
)
def _stream_weights(context: Context, name: str, key: str, types: Value = None, given: Value = None) -> Table:
    """Return the relationships of a projection with one of their properties."""
    return _table(_relationships(context, name, types, key, given))


@procedure(
    "gds.graph.relationship.write",
    fields("graphName:STRING relationshipType:STRING relationshipProperty:STRING? configuration:MAP?"),
    fields(
        "writeMillis graphName:STRING relationshipType:STRING relationshipsWritten relationshipProperty:STRING? "
        "propertiesWritten configuration:MAP"
    ),
    optional=2,
    mode="WRITE",
)
def _store_relationships(context: Context, name: str, type: str, key: str | None = None, given: Value = None) -> Rows:
    """Create the relationships of one type of a projection in the database."""
    started, count = context.clock.monotonic_ns(), 0
    for part in _relationships(context, name, type, key or None, given):
        values = {key: TypedColumn(Kind.FLOAT, part["propertyValue"], np.isnan(part["propertyValue"]))} if key else {}
        write_relationships(context, part["relationshipType"], part["sourceNodeId"], part["targetNodeId"], values)
        count += len(part["sourceNodeId"])
    yield {
        "writeMillis": millis_since(context, started),
        "graphName": name,
        "relationshipType": type,
        "relationshipsWritten": count,
        "relationshipProperty": key,
        "propertiesWritten": count if key else 0,
        "configuration": checked(given, {}),
    }
