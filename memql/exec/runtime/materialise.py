"""Late materialisation: convert the element references in a query's result into client values."""

from __future__ import annotations

from typing import Final

import numpy as np

from memoradb.core.columns import Column, ConstantColumn, Kind, PathColumn, StringColumn, TypedColumn
from memoradb.core.temporal_columns import TemporalColumn
from memoradb.core.values import Node, NodeRef, Path, PathRef, Relationship, RelationshipRef, Value
from memoradb.storage.view import Element, GraphView

SHOWN_ROWS_MIN: Final = 1_024
"""The minimum number of rows for a result column to stay an array until the client reads it."""

PATHS_MIN: Final = 16
"""The minimum number of paths for columnar reads; used only on snapshots, where nothing can be deleted."""

_PLAIN = frozenset((type(None), bool, int, float, str, bytes))


def node_value(slot: int, view: GraphView) -> Node:
    """Materialise the node at ``slot``. A deleted node keeps only its id."""
    slots = np.array([slot], np.int64)
    identity = int(view.ids(Element.NODE, slots)[0])
    element_id = view.element_id(Element.NODE, slot)
    if not view.node_is_live(slot):
        return Node(identity, (), {}, element_id)
    return Node(identity, tuple(view.node_labels(slot)), view.properties(Element.NODE, slot), element_id)


def relationship_value(slot: int, view: GraphView) -> Relationship:
    """Materialise the relationship at ``slot``. A deleted one keeps its id, type and endpoints."""
    slots = np.array([slot], np.int64)
    starts, ends = view.endpoints(slots)
    live = view.relationship_is_live(slot)
    return Relationship(
        int(view.ids(Element.RELATIONSHIP, slots)[0]),
        view.relationship_type(slots)[0],
        int(view.ids(Element.NODE, starts)[0]),
        int(view.ids(Element.NODE, ends)[0]),
        view.properties(Element.RELATIONSHIP, slot) if live else {},
        view.element_id(Element.RELATIONSHIP, slot),
    )


def value_of(value: Value, view: GraphView) -> Value:
    """Return ``value`` with all node, relationship and path references materialised, recursively."""
    kind = type(value)
    if kind in _PLAIN:
        return value
    if kind is list:
        return [value_of(v, view) for v in value]
    if kind is dict:
        return {k: value_of(v, view) for k, v in value.items()}
    if kind is NodeRef:
        return node_value(value.slot, view)
    if kind is RelationshipRef:
        return relationship_value(value.slot, view)
    if kind is PathRef:
        return Path(
            tuple(node_value(n, view) for n in value.nodes),
            tuple(relationship_value(r, view) for r in value.relationships),
        )
    return value


def materialise(column: Column, view: GraphView) -> list[Value]:
    """Convert a column to client values. A node or relationship column reads each distinct element once."""
    if isinstance(column, TypedColumn):
        if column.kind not in (Kind.NODE, Kind.RELATIONSHIP):
            return column.values()
        read = node_value if column.kind == Kind.NODE else relationship_value
        known: dict[int, Value] = {}
        out: list[Value] = []
        for slot in column.data.tolist():
            value = known.get(slot)
            if value is None:
                value = known[slot] = read(slot, view)
            out.append(value)
        if column.mask is not None:
            for i in np.flatnonzero(column.mask).tolist():
                out[i] = None
        return out
    if isinstance(column, (StringColumn, TemporalColumn)):
        return column.values()
    if isinstance(column, PathColumn) and len(column) >= PATHS_MIN and not view.is_writable:
        from .path_values import path_values

        return path_values(column, view)
    if isinstance(column, ConstantColumn):
        return [value_of(column.value, view)] * column.length
    return [v if type(v) in _PLAIN else value_of(v, view) for v in column.values()]


def shown(column: Column, view: GraphView) -> Column | list[Value]:
    """Prepare a result column: return long columns of stable scalars unchanged and materialise the rest."""
    if len(column) >= SHOWN_ROWS_MIN:
        if isinstance(column, TypedColumn) and column.kind not in (Kind.NODE, Kind.RELATIONSHIP):
            return column
        if isinstance(column, StringColumn) and isinstance(column.dictionary.strings(), list):
            return column
    return materialise(column, view)
