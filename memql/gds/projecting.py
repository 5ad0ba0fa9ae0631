"""Make projections: from labels and types, from the rows of a statement, or from two statements."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Any, Final

import numpy as np
from pyroaring import BitMap

from memoradb.core.columnar.columns import Column, Kind, TypedColumn, lift
from memoradb.core.columnar.vector_columns import VectorColumn
from memoradb.core.concurrency.pieces import checked as paced
from memoradb.core.errors import ArgumentError, TypeMismatch
from memoradb.core.numeric.arrays import slots_of
from memoradb.core.ram.footprint import column_bytes
from memoradb.core.scalars.vectors import Vector
from memoradb.core.semantics import type_name
from memoradb.core.values import NodeRef, Value
from memoradb.storage.graph.bitmaps import contained
from memoradb.storage.view import Element

from ..as_of import is_timed
from ..exec.runtime.sparse_array import SparseArray
from ..functions.registry import function
from ..options import Options as StatementOptions
from ..procedures.registry import Rows, procedure
from ..types import Type
from .catalogue import catalogue_of, fields, millis_since
from .matrices import STEP_CELLS, Array
from .modes import ESTIMATE, estimate
from .options import Options, checked, listed, named
from .projection import ALL, EDGE_BYTES, NODE_BYTES, Edges, Projection, parallel_runs, positions_in, spread

if TYPE_CHECKING:
    from ..exec.runtime.context import Context, Held

_NUMBERS: Final = (int, float, type(None))
_MERGED: Final = {"SUM": np.add, "COUNT": np.add, "MIN": np.fmin, "MAX": np.fmax}


def _node_values(column: Column, key: str, default: Value = None) -> Column:
    """Fill in the default, and check that a node property holds numbers or lists of them."""
    if default is not None and column.nulls() is not None:
        column = lift([default if value is None else value for value in column.values()])
    if isinstance(column, TypedColumn) and column.kind in (Kind.INTEGER, Kind.FLOAT):
        return column
    for value in paced(column.other_values() if isinstance(column, VectorColumn) else column.values()):
        if type(value) is not Vector and not all(type(one) in _NUMBERS for one in listed(value)):
            hint = "Read other properties from the stored node: gds.util.asNode(nodeId).name."
            raise TypeMismatch(f"`{key}` holds {type_name(value)}; only numbers and their lists fit.", hint=hint)
    return column


def _weights(column: Column, key: str, default: Value = None) -> Array:
    """Convert a relationship property to floats, with NaN where it is missing."""
    is_typed = isinstance(column, TypedColumn) and column.kind in (Kind.INTEGER, Kind.FLOAT)
    values = [] if is_typed else column.values()
    if wrong := [value for value in (default, *values) if type(value) not in _NUMBERS]:
        raise TypeMismatch(f"`{key}` of a projected relationship is a number, not {type_name(wrong[0])}.")
    numbers = np.array(column.data if is_typed and isinstance(column, TypedColumn) else values, np.float64)
    if (nulls := column.nulls()) is not None:
        numbers[nulls] = np.nan if default is None else default
    return numbers


def _kept(context: Context, name: str, parts: tuple[Any, ...], options: Options, started_ns: int) -> dict[str, Value]:
    """Add a projection to the catalogue, and return the columns that all ways of projecting share."""
    ids, labels, properties, edges = parts
    made = Projection(name, ids, labels, properties, edges, options, context.now_ns, context.now_ns)
    catalogue_of(context).add(context, made)
    counts = {"nodeCount": len(ids), "relationshipCount": made.relationship_count}
    return {"graphName": name, **counts, "projectMillis": millis_since(context, started_ns)}


def _check_ends(source: Array, target: Array) -> None:
    if min(source.min(initial=0), target.min(initial=0)) < 0:
        hint = "With `validateRelationships: false`, such relationships are left out."
        raise ArgumentError("A relationship starts or ends at a node that is not projected.", hint=hint)


# --- from labels and types


def _details(given: Value, what: str, key: str, defaults: Options, hints: str = "") -> dict[str, Options]:
    """Read labels, types or properties. Each has a new name, and its stored name under ``key``."""
    return {
        ALL if name == "*" else name: checked({key: one} if type(one) is str else one, {key: name, **defaults}, hints)
        for name, one in named(given, what).items()
    }


def _check_stored(name: str, what: str, known: Collection[str]) -> None:
    if name != "*" and name not in known:
        raise ArgumentError(f"The database has no {what} `{name}` to project.")


class _Native:
    """The arguments of ``gds.graph.project``, in their long form."""

    def __init__(self, context: Context, nodes: Value, relationships: Value, given: Value) -> None:
        self._context, view = context, context.view
        self.options = checked(
            given, {"nodeProperties": [], "relationshipProperties": [], "validateRelationships": False}
        )
        self.labels = _details(nodes, "labels", "label", {"properties": []})
        plain = {"orientation": "NATURAL", "aggregation": "DEFAULT", "properties": []}
        self.types = _details(relationships, "relationship types", "type", plain, "indexInverse")
        if not self.labels:
            raise ArgumentError("A projection needs at least one label, or '*'.")
        for one in self.labels.values():
            _check_stored(one["label"], "label", view.labels())
            self._read_properties(one, self.options["nodeProperties"], {})
        for one in self.types.values():
            _check_stored(one["type"], "relationship type", view.relationship_types())
            self._read_properties(one, self.options["relationshipProperties"], {"aggregation": one["aggregation"]})

    def _read_properties(self, owner: Options, shared: Value, defaults: Options) -> None:
        given = named(shared, "properties") | named(owner["properties"], "properties")
        owner["properties"] = _details(given, "properties", "property", {"defaultValue": None, **defaults})
        for one in owner["properties"].values():
            if one["defaultValue"] is None and one.get("aggregation", "").upper() != "COUNT":
                known = self._context.view.property_keys()
                _check_stored(one["property"].replace("*", "'*'"), "property", known)

    def bound(self) -> tuple[int, int, int]:
        """Return at most how many nodes, relationships and bytes the projection has, if its properties are numbers."""
        counts, nodes, relationships, bytes = self._context.view.measured(), 0, 0, 0
        for one in self.labels.values():
            count = counts.nodes() if one["label"] == "*" else counts.nodes_with_label(one["label"])
            nodes, bytes = nodes + count, bytes + count * (NODE_BYTES + len(self.labels) + 9 * len(one["properties"]))
        for one in self.types.values():
            count = counts.relationships(None if one["type"] == "*" else one["type"])
            count *= 2 if one["orientation"].upper() == "UNDIRECTED" else 1
            relationships, bytes = relationships + count, bytes + count * (EDGE_BYTES + 8 * len(one["properties"]))
        return nodes, relationships, bytes

    def copy(self, memory: Held) -> tuple[Any, ...]:
        """Return the ids, labels, node properties and relationships."""
        view = self._context.view
        members = {
            name: view.nodes() if one["label"] == "*" else view.nodes_with_label(one["label"])
            for name, one in self.labels.items()
        }
        slots = slots_of(BitMap().union(*members.values()))
        ids = view.ids(Element.NODE, slots)
        order = np.argsort(ids, kind="stable")
        slots, numbers = slots[order], SparseArray(view.nodes_top, np.int32)
        numbers.put(slots, np.arange(1, len(slots) + 1))  # 0 is for the nodes that are left out
        labels, parts = {name: contained(slots, nodes) for name, nodes in members.items()}, {}
        for name, label in self.labels.items():
            positions = np.flatnonzero(labels[name])
            for key, one in label["properties"].items():
                self._context.check()
                column = view.property(Element.NODE, slots[positions], one["property"])
                memory.add(column_bytes(column))
                parts.setdefault(key, []).append((positions, _node_values(column, key, one["defaultValue"])))
        properties = {key: spread(some, len(slots)) for key, some in parts.items()}
        return ids[order], labels, properties, {name: self._edges(one, numbers) for name, one in self.types.items()}

    def _edges(self, type: Options, numbers: SparseArray) -> Edges:
        view = self._context.view
        slots = view.relationships(None if type["type"] == "*" else [type["type"]])
        source, target = np.empty((2, len(slots)), np.int32)
        for start in range(0, len(slots), STEP_CELLS):
            self._context.check()
            some = slice(start, start + STEP_CELLS)
            source[some], target[some] = (numbers.take(ends) - 1 for ends in view.endpoints(slots[some]))
        if self.options["validateRelationships"]:
            _check_ends(source, target)
        kept, values, merges = (source >= 0) & (target >= 0), {}, {}
        for key, one in type["properties"].items():
            self._context.check()
            column = view.property(Element.RELATIONSHIP, slots[kept], one["property"])
            merges[key] = one["aggregation"].upper()
            if merges[key] == "COUNT":
                nulls = None if one["property"] == "*" else column.nulls()
                values[key] = np.ones(len(column)) if nulls is None else 1.0 - nulls
            else:
                values[key] = _weights(column, key, one["defaultValue"])
        edges = Edges(source[kept], target[kept], values).oriented(type["orientation"])
        asked = {type["aggregation"].upper(), *merges.values()} - {"DEFAULT"}
        if asked <= {"NONE"} or not kept.any():
            return edges
        if "NONE" in asked:
            raise ArgumentError("The aggregation NONE keeps parallel relationships, so no other can be used with it.")
        order, starts = parallel_runs(edges.source, edges.target)
        merged = edges.take(order[starts])
        for key, how in merges.items():
            if how in _MERGED:
                some = edges.properties[key][order]
                some[np.isnan(some) & (how == "SUM")] = 0
                merged.properties[key] = _MERGED[how].reduceat(some, starts)
        return merged


_NATIVE: Final = "nodeProjection:ANY relationshipProjection:ANY configuration:MAP?"
_PROJECTED: Final = "graphName:STRING nodeCount relationshipCount projectMillis"


@procedure(
    "gds.graph.project",
    fields(f"graphName:STRING {_NATIVE}"),
    fields(f"{_PROJECTED} nodeProjection:MAP relationshipProjection:MAP"),
    optional=1,
)
def _project(context: Context, name: str, nodes: Value, relationships: Value, given: Value = None) -> Rows:
    """Project the nodes with some labels, and the relationships of some types among them. `'*'` means all."""
    started = context.clock.monotonic_ns()
    catalogue_of(context).check_unused(context, name)
    asked = _Native(context, nodes, relationships, given)
    shown = {"nodeProjection": asked.labels, "relationshipProjection": asked.types}
    with context.held() as memory:
        memory.add(asked.bound()[2])
        yield _kept(context, name, asked.copy(memory), asked.options | shown, started) | shown


@procedure("gds.graph.project.estimate", fields(_NATIVE), ESTIMATE, optional=1)
def _estimate(context: Context, nodes: Value, relationships: Value, given: Value = None) -> Rows:
    """Return the memory that `gds.graph.project` reserves. Lists in node properties need more."""
    yield estimate(context, *_Native(context, nodes, relationships, given).bound())


# --- from rows


class _Rows:
    """Collects nodes and relationships that a statement has named by their ids."""

    def __init__(self) -> None:
        self.nodes: dict[int, tuple[Value, Mapping[str, Value]]] = {}
        self.edges: dict[str, list[Any]] = {}
        """Source, target and properties in turn, by type. A tuple for each would keep the garbage collector busy."""

    def parts(self, context: Context, undirected: Sequence[str], validate: bool) -> tuple[Any, ...]:
        """Return the ids, labels, node properties and relationships."""
        ids = np.array(sorted(self.nodes), np.int64)
        if len(unknown := ids[context.view.slots_of_ids(Element.NODE, ids) < 0]):
            raise ArgumentError(f"There is no node with the id {unknown[0]}.")
        nodes, members = [self.nodes[id] for id in ids.tolist()], {}
        for number, (names, _) in enumerate(paced(nodes)):
            for label in listed(names or ALL):
                members.setdefault(_name(label, "A label"), []).append(number)
        labels = {label: np.bincount(some, minlength=len(ids)) > 0 for label, some in members.items()}
        properties = {key: _node_values(column, key) for key, column in _columns([values for _, values in nodes])}
        edges = {}
        for type, rows in self.edges.items():
            sources, targets, maps = rows[0::3], rows[1::3], rows[2::3]
            source, target = (positions_in(ids, np.array(ends)).astype(np.int32) for ends in (sources, targets))
            if validate:
                _check_ends(source, target)
            found = Edges(source, target, {key: _weights(column, key) for key, column in _columns(maps)})
            orientation = "UNDIRECTED" if {"*", type} & {*undirected} else "NATURAL"
            edges[type] = found.take((source >= 0) & (target >= 0)).oriented(orientation)
        return ids, labels, properties, edges


def _name(value: Value, what: str) -> str:
    if type(value) is not str or not value:
        raise TypeMismatch(f"{what} of a projection is a name, not {type_name(value)}.")
    return value


def _columns(maps: Sequence[Mapping[str, Value]]) -> Iterator[tuple[str, Column]]:
    for key in dict.fromkeys(key for one in paced(maps) for key in one):
        yield key, lift([one.get(key) for one in paced(maps)])


def _ids(context: Context, nodes: list[Value]) -> list[Any]:
    """Replace nodes by their ids. Integers and nulls stay."""
    if wrong := [one for one in nodes if type(one) not in (NodeRef, int, type(None))]:
        raise TypeMismatch(f"A projection is made of nodes or their ids, not of {type_name(wrong[0])}.")
    slots = np.array([one.slot for one in nodes if type(one) is NodeRef], np.int64)
    ids = iter(context.view.ids(Element.NODE, slots).tolist())
    return [next(ids) if type(one) is NodeRef else one for one in nodes]


_DATA: Final[Options] = dict.fromkeys(
    "sourceNodeLabels targetNodeLabels sourceNodeProperties targetNodeProperties relationshipType "
    "relationshipProperties".split()
)
_NODE: Final = Type.NODE | Type.INTEGER


@function(
    "gds.graph.project",
    (Type.STRING, _NODE, _NODE, Type.MAP, Type.MAP),
    Type.MAP,
    required=2,
    needs_context=True,
    volatile=True,
    aggregate=True,
)
def _project_rows(context: Context, rows: list[list[Value]]) -> Value:
    """Project the rows, each a graph name, a source, a target or null, their data, and the options. An aggregate."""
    if not rows:
        return None
    started, found = context.clock.monotonic_ns(), _Rows()
    names, sources, targets, maps, given = ([row[i] if i < len(row) else None for row in paced(rows)] for i in range(5))
    catalogue_of(context).check_unused(context, names[0])
    options = checked(given[0], {"undirectedRelationshipTypes": []}, "inverseIndexedRelationshipTypes")
    if None in sources or names.count(names[0]) < len(rows):
        raise ArgumentError("Every row of gds.graph.project() needs a source node, and the same graph name.")
    with context.held() as memory:
        memory.add(300 * len(rows))
        for source, target, data in zip(_ids(context, sources), _ids(context, targets), paced(maps), strict=True):
            if type(data) is not dict or not data.keys() <= _DATA.keys():  # the full check is too slow for every row
                data = _DATA if data is None else checked(data, _DATA)
            if source not in found.nodes:
                found.nodes[source] = data.get("sourceNodeLabels"), _map(data.get("sourceNodeProperties"))
            if target is not None:
                if target not in found.nodes:
                    found.nodes[target] = data.get("targetNodeLabels"), _map(data.get("targetNodeProperties"))
                edges = found.edges.setdefault(_name(data.get("relationshipType") or ALL, "A type"), [])
                edges += source, target, _map(data.get("relationshipProperties"))
        parts = found.parts(context, listed(options["undirectedRelationshipTypes"]), False)
        shown = {"configuration": options, "query": context.engine and context.engine.statement_text()}
        return _kept(context, str(names[0]), parts, options, started) | shown


def _map(value: Value) -> Mapping[str, Value]:
    if value is not None and type(value) is not dict:
        raise TypeMismatch(f"The properties to project are a map, not {type_name(value)}.")
    return value or {}


@procedure(
    "gds.graph.project.cypher",
    fields("graphName:STRING nodeQuery:STRING relationshipQuery:STRING configuration:MAP?"),
    fields(f"{_PROJECTED} nodeQuery:STRING relationshipQuery:STRING"),
    optional=1,
)
def _project_statements(context: Context, name: str, nodes: str, relationships: str, given: Value = None) -> Rows:
    """Project the rows of two statements: `id` and `labels`, then `source`, `target` and `type`.

    `labels` and `type` may be left out. Further columns become properties.
    """
    started, found = context.clock.monotonic_ns(), _Rows()
    catalogue_of(context).check_unused(context, name)
    options = checked(given, {"parameters": {}, "validateRelationships": True})

    def rows(text: str, *ids: str) -> Iterator[dict[str, Value]]:
        assert context.engine is not None
        nested = StatementOptions(is_subquery=not is_timed(text))  # a subquery's parameters may hold nodes
        result = context.engine.execute(text, options["parameters"], options=nested, caller=context)
        memory.add(result.row_count * (300 + 50 * len(result.columns)))
        for values in paced(list(result.rows())):
            row = dict(zip(result.columns, values, strict=True))
            if wrong := [key for key in ids if type(row.get(key)) is not int]:
                raise ArgumentError(f"The statement must return a node's id as `{wrong[0]}`.")
            yield row

    with context.held() as memory:
        for row in rows(nodes, "id"):
            found.nodes.setdefault(row.pop("id"), (row.pop("labels", None), row))
        for row in rows(relationships, "source", "target"):
            edges = found.edges.setdefault(_name(row.pop("type", ALL), "A type"), [])
            edges += row.pop("source"), row.pop("target"), row
        parts, shown = found.parts(context, (), options["validateRelationships"]), {"nodeQuery": nodes}
        shown["relationshipQuery"] = relationships
        yield _kept(context, name, parts, dict(shown), started) | shown
