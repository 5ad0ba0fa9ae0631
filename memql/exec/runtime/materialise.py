"""Late materialisation: convert the element references in a query's result into client values.

Values leave the engine here, as results or as the arguments of a user's procedure. Every list and map is copied, since
storage, a transaction or a cached plan may hold the original.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from itertools import chain, islice, repeat
from operator import attrgetter
from sys import getsizeof
from typing import Any, Final

import numpy as np
from msgspec import structs

from memoradb.core.columnar.columns import (
    REPEATED_ROWS_MIN,
    SHARED_ITEMS_MIN,
    CodedLists,
    Column,
    ConstantColumn,
    ElementIds,
    FinishedColumn,
    Kind,
    ListColumn,
    MapColumn,
    PathColumn,
    RaggedColumn,
    RepeatedColumn,
    StringColumn,
    TypedColumn,
    maps_of,
)
from memoradb.core.columnar.detached_strings import DetachedStrings
from memoradb.core.columnar.vector_columns import VectorColumn
from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.concurrency.pieces import slices
from memoradb.core.encoding.packed_vectors import PACKABLE
from memoradb.core.ram.footprint import NUMBER_BYTES, items_bytes, value_bytes
from memoradb.core.temporal.columns import TemporalColumn
from memoradb.core.values import Node, NodeRef, Path, PathRef, Relationship, RelationshipRef, Value, unshare_properties
from memoradb.storage.view import Element, GraphView

from ...kernels.per_string import ConvertedColumn

SHOWN_ROWS_MIN: Final = 1_024
"""The minimum number of rows for a result column to stay an array until the client reads it."""

PATHS_MIN: Final = 16
"""The minimum number of paths for columnar reads; used only on snapshots, where nothing can be deleted."""

ELEMENTS_MIN: Final = 16
"""The minimum number of nodes or relationships for columnar reads."""

_STEP_BYTES: Final = 1 << 20
"""The size of the elements that are built in one step, as judged by those before them."""

_PLAIN = frozenset((type(None), bool, int, float, str, bytes))

_CHARGED_BYTES: Final = 64 << 10
"""The bytes of values built between checks of the statement's limits; about a hundred nodes."""

_ELEMENT_BYTES: Final = 400
"""The size of a node or relationship with its id, labels and map, excluding property values."""

_COPIED_ITEMS: Final = 16_384
"""The number of list items copied in one step."""


class Meter:
    """Counts the bytes of the values built. At intervals it charges them with ``hold`` and checks for cancellation."""

    __slots__ = ("_bytes", "_hold")

    def __init__(self, hold: Callable[[int], None] | None = None) -> None:
        self._hold = hold
        self._bytes = 0

    def add(self, bytes: int) -> None:
        """Count ``bytes`` more."""
        self._bytes += bytes
        if self._bytes > _CHARGED_BYTES:
            check_cancelled()
            if self._hold is not None:
                self._hold(self._bytes)
            self._bytes = 0

    def counted(self, element: Node | Relationship) -> Value:
        """Count ``element`` and return it."""
        self.add(_ELEMENT_BYTES + _properties_bytes(element.properties.values()))
        return element


def _properties_bytes(values: Iterable[Value]) -> int:
    size = 0
    for value in values:
        size += value_bytes(value, stored=True) if value.__class__ in PACKABLE else getsizeof(value)
    return size


def node_value(slot: int, view: GraphView) -> Node:
    """Materialise the node at ``slot``. A deleted node keeps only its id."""
    identity, element_id = view.id_of(Element.NODE, slot), view.element_id(Element.NODE, slot)
    if not view.node_is_live(slot):
        return Node(identity, (), {}, element_id)
    properties = view.properties(Element.NODE, slot)
    unshare_properties((properties,))
    return Node(identity, tuple(view.node_labels(slot)), properties, element_id)


def relationship_value(slot: int, view: GraphView) -> Relationship:
    """Materialise the relationship at ``slot``. A deleted one keeps its id, type and endpoints."""
    type, start, end = view.relationship_at(slot)
    properties = view.properties(Element.RELATIONSHIP, slot) if view.relationship_is_live(slot) else {}
    unshare_properties((properties,))
    return Relationship(
        view.id_of(Element.RELATIONSHIP, slot),
        type,
        view.id_of(Element.NODE, start),
        view.id_of(Element.NODE, end),
        properties,
        view.element_id(Element.RELATIONSHIP, slot),
    )


def _element_values(element: Element, slots: list[int], view: GraphView) -> list[Any]:
    """Return ``node_value`` or ``relationship_value`` of each slot."""
    is_node, array = element is Element.NODE, np.array(slots, np.int64)
    if len(slots) < ELEMENTS_MIN or (view.slots_of_ids(element, ids := view.ids(element, array)) < 0).any():
        return list(map(node_value if is_node else relationship_value, slots, repeat(view)))
    prefix = view.element_id(element, slots[0]).rstrip("0123456789")
    maps = view.property_maps(element, array)
    unshare_properties(maps)
    rest: tuple[list[Any], list[Any]] = maps, ElementIds(prefix, ids).items
    if is_node:
        return list(map(Node, ids.tolist(), view.labels_of(array).rows(), *rest))
    starts, ends = (view.ids(Element.NODE, nodes).tolist() for nodes in view.endpoints(array))
    return list(map(Relationship, ids.tolist(), view.relationship_type(array), starts, ends, *rest))


def _elements(column: TypedColumn, view: GraphView, meter: Meter) -> list[Value]:
    """Convert a column of nodes or relationships, in steps. Each distinct one is read once."""
    element = Element.NODE if column.kind == Kind.NODE else Element.RELATIONSHIP
    rows = (column.data if column.mask is None else np.where(column.mask, -1, column.data)).tolist()
    known: dict[int, Value] = dict.fromkeys(rows)
    slots, count = filter((-1).__ne__, list(known)), ELEMENTS_MIN
    while some := list(islice(slots, count)):
        known.update(zip(some, made := _element_values(element, some, view), strict=True))
        values = chain.from_iterable(map(dict.values, map(attrgetter("properties"), made)))
        meter.add(size := _ELEMENT_BYTES * len(made) + _properties_bytes(values))
        count = max(1, min(4 * count, count * _STEP_BYTES // size))
    return list(map(known.__getitem__, rows))


def value_of(value: Value, view: GraphView, meter: Meter | None = None) -> Value:
    """Return a deep copy of ``value``, with all node, relationship and path references materialised."""
    kind = type(value)
    if kind in _PLAIN:
        return value
    meter = meter or Meter()
    if kind is list:
        if len(value) > _COPIED_ITEMS:
            out: list[Value] = []
            for some in slices(value, _COPIED_ITEMS):
                out += value_of(some, view, meter)
            return out
        meter.add(56 + 8 * len(value))
        return [v if type(v) in _PLAIN else value_of(v, view, meter) for v in value]
    if kind is dict:
        meter.add(64 + 32 * len(value))
        return {k: v if type(v) in _PLAIN else value_of(v, view, meter) for k, v in value.items()}
    if kind is NodeRef:
        return meter.counted(node_value(value.slot, view))
    if kind is RelationshipRef:
        return meter.counted(relationship_value(value.slot, view))
    if kind is PathRef:
        return Path(
            tuple(meter.counted(node_value(n, view)) for n in value.nodes),
            tuple(meter.counted(relationship_value(r, view)) for r in value.relationships),
        )
    if kind is Node or kind is Relationship:  # a virtual one, whose properties may be any values
        return structs.replace(value, properties=value_of(value.properties, view, meter))
    if kind is Path:  # stored nodes joined by virtual relationships
        return Path(
            tuple(value_of(node, view, meter) for node in value.nodes),
            tuple(value_of(relationship, view, meter) for relationship in value.relationships),
        )
    return value


def materialise(column: Column, view: GraphView, meter: Meter | None = None) -> list[Value]:
    """Convert a column to client values. A node or relationship column reads each distinct element once."""
    if type(column) in (ListColumn, RepeatedColumn) and _PLAIN.issuperset(map(type, items := column.values())):
        return list(items)
    if isinstance(column, TypedColumn):
        if column.kind not in (Kind.NODE, Kind.RELATIONSHIP):
            return column.values()
        return _elements(column, view, meter or Meter())
    if isinstance(column, (StringColumn, TemporalColumn, ElementIds)):
        return column.values()
    if isinstance(column, PathColumn) and len(column) >= PATHS_MIN and not view.is_writable:
        from .path_values import path_values

        return path_values(column, view)
    if isinstance(column, ConstantColumn) and type(column.value) not in (list, dict):  # clients may modify those
        return [value_of(column.value, view, meter)] * column.length
    meter = meter or Meter()
    if isinstance(column, VectorColumn):
        out = [value_of(value, view, meter) for value in column.other_values()]
        for block, positions, rows in column.by_block():
            for position, row in zip(positions.tolist(), rows.tolist(), strict=True):
                meter.add((8 + NUMBER_BYTES) * block.layout.dimensions)
                out[position] = block.value(row)
        return out
    if isinstance(column, MapColumn):
        meter.add((64 + 32 * len(column.entries)) * len(column))
        return maps_of(list(column.entries), [materialise(values, view, meter) for values in column.entries.values()])
    if isinstance(column, RaggedColumn):
        items, _, lengths = column.spans()
        meter.add(NUMBER_BYTES * (count := int(lengths.sum())))
        is_copied = isinstance(column, CodedLists) and count > SHARED_ITEMS_MIN * len(column)
        if not is_copied and (count >= REPEATED_ROWS_MIN or isinstance(items, VectorColumn)):
            return RaggedColumn(column.offsets, _materialised(column.child, view, meter), column.mask).values()
    return [v if type(v) in _PLAIN else value_of(v, view, meter) for v in column.values()]


def _materialised(column: Column, view: GraphView, meter: Meter) -> Column:
    """Materialise a column of any length in steps."""
    items: list[Value] = []
    for start in range(0, len(column), _COPIED_ITEMS):
        check_cancelled()
        items += materialise(column.slice(start, start + _COPIED_ITEMS), view, meter)
    return ListColumn(items)


def shown(column: Column, view: GraphView, meter: Meter) -> Column | list[Value]:
    """Prepare a result column: keep long columns of scalars as arrays that read no file, and materialise the rest."""
    if type(column) is FinishedColumn:
        return column.items if column.copy is None else list(map(column.copy, column.items))
    if len(column) >= SHOWN_ROWS_MIN:
        if isinstance(column, TypedColumn) and column.kind not in (Kind.NODE, Kind.RELATIONSHIP):
            return column
        if isinstance(column, TemporalColumn):
            return column
        if isinstance(column, ConvertedColumn) and (trimmed := column.trimmed_values()) is not None:
            meter.add(items_bytes(trimmed))
            return trimmed
        if isinstance(column, StringColumn):
            return DetachedStrings.of(column)
    return materialise(column, view, meter)
