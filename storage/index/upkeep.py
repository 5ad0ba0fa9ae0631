"""Index maintenance while a changeset is applied.

The writer calls these functions between its own steps. Each visits only the indexes that the change can affect. An
index is updated once for all properties and labels of a changeset: by a batch, unless only a few elements change.

Before a commit takes the writer lock, it forecasts the new entries and analyses their texts. If a concurrent commit
makes the forecast wrong, they are analysed again under the lock. A range index keeps a removed batch for older readers,
and the first of them sorts it. That batch counts towards the budget for undo.
"""

from __future__ import annotations

import operator
from collections.abc import Iterable, Mapping, Sequence
from typing import TYPE_CHECKING, Final

import numpy as np
from msgspec import Struct

from memoradb.core.columnar.columns import Column, ConstantColumn, IntArray
from memoradb.core.numeric.arrays import distinct
from memoradb.core.semantics import equivalence_key
from memoradb.core.values import Value

from ..changeset import Changeset
from ..properties.blocks import BLOCK_ROWS_MIN
from ..properties.undo import block_bytes
from ..view import Element, IndexDefinition, IndexKind
from .effects import Effect, State, coverage, joined_ids, latest_values, updated_ids
from .entries import Entries, without_unchanged
from .index import Index
from .populating import PopulatingIndex
from .range_index import RangeIndex

if TYPE_CHECKING:
    from ..store.graph_store import GraphStore

TOGETHER_MIN: Final = 16
"""Minimum number of elements for which values are read and updated in bulk."""

_ANALYSING: Final = (IndexKind.FULLTEXT, IndexKind.TEXT)
"""The kinds of index that work ahead on the entries that a large update will add."""

Row = list[Value] | None
"""An element's indexed values in key order, or None if it is not indexed."""


class Update(Struct, frozen=True, gc=False):
    """Elements whose entries in an index may change, and those entries before the change."""

    index: Index
    slots: IntArray
    old: Entries | list[Row]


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


def concerned(store: GraphStore, element: Element) -> list[Index]:
    """Return the indexes that have entries for this kind of element."""
    if not store.indexes:
        return []
    return [index for index in store.indexes.values() if index.definition.element is element and index.definition.keys]


def prepare(store: GraphStore, indexes: Iterable[Index], changeset: Changeset) -> None:
    """Let indexes work ahead on a changeset, before the writer lock is taken."""
    for index in indexes:
        is_analysing = index.definition.kind in _ANALYSING
        index.prepare(changeset, _forecast(store, changeset, index.definition) if is_analysing else None)


def _forecast(store: GraphStore, changeset: Changeset, definition: IndexDefinition) -> Entries | None:
    """Return the batch that ``finish`` will add unless another commit interferes, or None if there is no batch."""
    parts = updated_ids(changeset, definition)
    if sum(map(len, parts)) < TOGETHER_MIN or len(ids := joined_ids(parts)) < TOGETHER_MIN:
        return None
    effect = Effect(store, changeset, definition, ids)
    # New elements get the next slots in the order of their ids, and only the order matters here.
    slots = np.where(effect.slots >= 0, effect.slots, store.table(definition.element).count + np.arange(len(ids)))
    order = slots.argsort(kind="stable")

    def entries(state: State) -> Entries:
        return Entries(slots, state.columns).take(order.compress(state.covered.take(order))).with_values()

    return without_unchanged(entries(effect.before()), entries(effect.after()))[1]


def begin_updates(store: GraphStore, changeset: Changeset) -> list[Update]:
    """Read the entries that the properties and labels of a changeset may change. Call ``finish`` after those."""
    updates: list[Update] = []
    for index in store.indexes.values():
        definition = index.definition
        if definition.keys and (parts := updated_ids(changeset, definition)):
            slots = store.table(definition.element).slots_of(parts[0] if len(parts) == 1 else np.concatenate(parts))
            updates.append(begin(store, index, slots if len(slots) == 1 else distinct(slots)))
    return updates


def begin(store: GraphStore, index: Index, slots: IntArray) -> Update:
    """Read the entries of distinct, ascending slots before their elements change."""
    definition = index.definition
    # Only a batch leaves vectors packed.
    if len(slots) >= TOGETHER_MIN or definition.kind is IndexKind.VECTOR:
        return Update(index, slots, _entries_of(store, definition, slots))
    return Update(index, slots, [row_of(store, definition, slot) for slot in slots.tolist()])


def finish(store: GraphStore, update: Update, position: int) -> None:
    """Update an index after its elements have changed."""
    index = update.index
    if isinstance(update.old, Entries):
        new = _entries_of(store, index.definition, update.slots)
        _replace_all(store, index, *without_unchanged(update.old, new), position)
        return
    for slot, old in zip(update.slots.tolist(), update.old, strict=True):
        row = row_of(store, index.definition, slot)
        if _differ(old, row):
            index.replace(slot, old, row, position)


def left(store: GraphStore, element: Element, slots: IntArray, position: int) -> None:
    """Remove elements from all indexes. Call this before deleting them from the store."""
    indexes = concerned(store, element)
    if len(slots) >= TOGETHER_MIN and indexes:
        slots = distinct(slots)
        for index in indexes:
            old = _entries_of(store, index.definition, slots)
            _replace_all(store, index, old, old.slice(0, 0), position)
        return
    for index in indexes:
        for slot in slots.tolist():
            if (row := row_of(store, index.definition, slot)) is not None:
                index.replace(slot, row, None, position)


def _replace_all(store: GraphStore, index: Index, old: Entries, new: Entries, position: int) -> None:
    if isinstance(index, RangeIndex) and len(old) >= BLOCK_ROWS_MIN:
        # It keeps the block for older readers, and the first of them sorts a copy.
        store.undo.note_index_entries(2 * block_bytes(old.values[0]), position)
    if len(old) or len(new):
        index.replace_all(old, new, position)


def _entries_of(store: GraphStore, definition: IndexDefinition, slots: IntArray) -> Entries:
    """Return the current entries of those elements that an index has."""
    covered = slots.compress(coverage(store, definition, slots))
    values = [latest_values(store, definition.element, key, covered) for key in definition.keys]
    return Entries(covered, values).with_values()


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


def _differ(old: Row, new: Row) -> bool:
    """Return whether two rows have different index keys. Python's ``==`` would equate ``True`` and ``1``."""
    if old is None or new is None:
        return old is not new
    if all(map(operator.is_, old, new)):
        return False
    return list(map(equivalence_key, old)) != list(map(equivalence_key, new))
