"""Index maintenance while a changeset is applied.

The writer calls these functions between its own steps. Each visits only the indexes that the change can affect.
"""

from __future__ import annotations

import operator
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Final

import numpy as np

from memoradb.core.array_sets import is_in
from memoradb.core.columns import BoolArray, Column, ConstantColumn, IntArray, packed_values
from memoradb.core.packed_vectors import Packed
from memoradb.core.semantics import equivalence_key
from memoradb.core.values import Value
from memoradb.core.vector_columns import VectorColumn

from ..changeset import Changeset
from ..graph.bitmaps import contained
from ..view import ONLINE, Element, IndexDefinition, IndexKind
from .index import Index
from .populating import PopulatingIndex
from .range_index import RangeIndex

if TYPE_CHECKING:
    from ..store.graph_store import GraphStore

TOGETHER_MIN: Final = 16
"""Minimum number of elements for which values are read and updated in bulk."""

_NEWEST: Final = 1 << 62
"""A position beyond every commit, used to read a column's latest values."""

Row = list[Value] | None
"""An element's indexed values in key order, or None if it is not indexed. A vector index may get ``Packed``."""


def declare(
    store: GraphStore, definition: IndexDefinition, position: int, built: Index | None = None
) -> PopulatingIndex | None:
    """Add an index to the store. Return a placeholder if it needs a background build."""
    building = None
    if built is None:
        built = store.postponed(definition)
    if built is None and store.builder is not None and not definition.kind.is_constraint and definition.keys:
        if store.builder.takes(len(store.covered_slots(definition))):
            index = store.make_index(definition)
            building = PopulatingIndex(index) if index.state.is_online else None
    index = built if built is not None else building or store.filled_index(definition, position)
    store.indexes = {**store.indexes, definition.name: index}
    store.schema_version += 1
    return building


def touches(changeset: Changeset, definition: IndexDefinition) -> bool:
    """Return whether a changeset may affect the index with this definition."""
    labels = definition.labels
    for change in changeset.properties:
        if change.element is definition.element and change.key in definition.keys:
            return True
    if definition.element is Element.RELATIONSHIP:
        return any(new.type in labels for new in changeset.new_relationships) or len(changeset.delete_relationships) > 0
    for new in changeset.new_nodes:
        if not set(labels).isdisjoint(new.labels):
            return True
    if changeset.labels and any(change.label in labels for change in changeset.labels):
        return True
    return len(changeset.delete_nodes) > 0


def created(
    store: GraphStore,
    element: Element,
    start: int,
    count: int,
    labels: Sequence[str],
    properties: Mapping[str, Column],
    position: int,
) -> None:
    """Index ``count`` new elements at consecutive slots that share the same labels or type."""
    names = set(labels)
    for index in store.indexes.values():
        definition = index.definition
        if definition.element is not element or names.isdisjoint(definition.labels):
            continue
        if properties.keys().isdisjoint(definition.keys):
            continue
        if count == 1 and isinstance(index, RangeIndex):
            index.add_one(start, properties[definition.keys[0]].item(0))
            continue
        null = ConstantColumn(None, count)
        columns = [properties.get(key, null) for key in definition.keys]
        index.add(np.arange(start, start + count), columns, position)


def concerned(store: GraphStore, element: Element, *, key: str | None = None, label: str | None = None) -> list[Index]:
    """Return the indexes on this kind of element, optionally only those that cover ``key`` or ``label``."""
    if not store.indexes:
        return []
    return [
        index
        for index in store.indexes.values()
        if (definition := index.definition).element is element
        and (key is None or key in definition.keys)
        and (label is None or label in definition.labels)
        and definition.keys
    ]


def row_of(store: GraphStore, definition: IndexDefinition, slot: int) -> Row:
    """Return an element's current values for an index, or None if the index does not cover it."""
    if definition.element is Element.NODE:
        covered = any(slot in store.labels.get(label, ()) for label in definition.labels)
    else:
        covered = store.types[store.relationships.type_code[slot]] in definition.labels
        covered = covered and slot not in store.relationships.dead
    if not covered:
        return None
    columns = store.columns[definition.element]
    found = [columns[k].newest(slot) if k in columns else None for k in definition.keys]
    return None if all(v is None for v in found) else found


def rows_of(store: GraphStore, definition: IndexDefinition, slots: IntArray) -> list[Row]:
    """Return each element's current values for an index, with None for those it does not cover."""
    if len(slots) < TOGETHER_MIN:
        return [row_of(store, definition, slot) for slot in slots.tolist()]
    covered = _coverage(store, definition, slots)
    columns, null = store.columns[definition.element], [None] * len(slots)
    read = packed_values if definition.kind is IndexKind.VECTOR else operator.methodcaller("values")
    held = [read(columns[k].gather(slots, _NEWEST)) if k in columns else null for k in definition.keys]
    rows = zip(covered.tolist(), map(list, zip(*held, strict=True)), strict=True)
    return [row if there and row.count(None) < len(row) else None for there, row in rows]


def _coverage(store: GraphStore, definition: IndexDefinition, slots: IntArray) -> BoolArray:
    """Return which elements are live and have one of the index's labels or types."""
    covered = np.zeros(len(slots), np.bool_)
    if definition.element is Element.NODE:
        for label in definition.labels:
            if label in store.labels:
                covered |= contained(slots, store.labels[label])
    else:
        codes = [store.type_codes[t] for t in definition.labels if t in store.type_codes]
        covered = is_in(store.relationships.type_code.take(slots), codes)
        covered &= ~contained(slots, store.relationships.dead)
    return covered


def changing(store: GraphStore, element: Element, key: str, slots: IntArray, values: Column) -> IntArray:
    """Return the positions at which ``values`` may differ from the stored ones. Upserts often rewrite their key."""
    column = store.columns[element].get(key)
    differs = np.ones(len(slots), np.bool_)
    if column is not None and not isinstance(values, VectorColumn) and len(known := np.flatnonzero(slots >= 0)):
        old, new = packed_values(column.gather(slots.take(known), _NEWEST)), values.take(known).values()
        if {*map(type, old), *map(type, new)} <= {int, str, type(None)}:
            differs[known] = list(map(operator.ne, old, new))
    return np.flatnonzero(differs)


def replaced(
    store: GraphStore, indexes: Sequence[Index], slots: IntArray, before: Sequence[Sequence[Row]], position: int
) -> None:
    """Update ``indexes`` for changed elements; ``before`` holds their previous values for each index."""
    for index, held in zip(indexes, before, strict=True):
        definition = index.definition
        takes_vectors = definition.kind is IndexKind.VECTOR and index.state is ONLINE
        if takes_vectors and all(row is None or row[0] is None for row in held):
            # First vectors, as from an embedder, are added together and stay packed.
            column = store.columns[definition.element].get(definition.keys[0])
            if column is not None and len(mine := slots.compress(_coverage(store, definition, slots))):
                index.add(mine, [column.gather(mine, _NEWEST)], position)
            continue
        rows = zip(slots.tolist(), held, rows_of(store, index.definition, slots), strict=True)
        _replace(index, [change for change in rows if _differ(change[1], change[2])], position)


def _replace(index: Index, changes: Sequence[tuple[int, Row, Row]], position: int) -> None:
    """Apply (slot, old, new) updates to an index. Each slot may appear only once."""
    if isinstance(index, RangeIndex) and len(changes) >= TOGETHER_MIN:
        index.replace_all(changes, position)
        return
    for slot, old, new in changes:
        index.replace(slot, old, new, position)


def left(store: GraphStore, element: Element, slots: IntArray, position: int) -> None:
    """Remove elements from all indexes. Call this before deleting them from the store."""
    for index in concerned(store, element):
        if isinstance(index, RangeIndex) and len(slots) >= TOGETHER_MIN:
            mine = slots.compress(_coverage(store, index.definition, slots))
            column = store.columns[element].get(index.definition.keys[0])
            if column is not None and len(mine):
                index.remove_all(mine.tolist(), column.gather(mine, _NEWEST).values(), position)
            continue
        mine = covered_of(store, index.definition, slots)
        rows = zip(mine.tolist(), rows_of(store, index.definition, mine), strict=True)
        _replace(index, [(slot, old, None) for slot, old in rows if old is not None], position)


def covered_of(store: GraphStore, definition: IndexDefinition, slots: IntArray) -> IntArray:
    """Filter relationship slots by the index's types. Node slots are returned as is and checked later."""
    if definition.element is Element.NODE:
        return slots
    codes = [store.type_codes[t] for t in definition.labels if t in store.type_codes]
    return slots.compress(is_in(store.relationships.type_code.take(slots), codes))


def _differ(old: Row, new: Row) -> bool:
    """Return whether two rows have different index keys. Python's ``==`` would equate ``True`` and ``1``."""
    if old is None or new is None:
        return old is not new
    if all(map(operator.is_, old, new)):
        return False
    if type(old[0]) is Packed or type(new[0]) is Packed:
        return type(old[0]) is not type(new[0]) or old != new
    return list(map(equivalence_key, old)) != list(map(equivalence_key, new))
