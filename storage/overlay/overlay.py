"""The write side of an overlay. Changes stay private until the transaction commits."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from typing import TYPE_CHECKING, Final

import numpy as np
from msgspec.structs import replace
from pyroaring import BitMap

from memoradb.core.columnar.columns import (
    Column,
    ConstantColumn,
    IntArray,
    Kind,
    ListColumn,
    StringColumn,
    TypedColumn,
    lift,
    packed,
    packed_values,
)
from memoradb.core.columnar.list_columns import TYPED_ROWS_MIN, typed_lists
from memoradb.core.columnar.text_column import TextColumn
from memoradb.core.columnar.vector_columns import VectorColumn
from memoradb.core.errors import DeleteConnectedNode, EntityNotFound, SchemaError, TypeMismatch
from memoradb.core.limits import PROPERTY_KEY_MAX
from memoradb.core.numeric.array_sets import union_of
from memoradb.core.numeric.arrays import slots_of
from memoradb.core.origin import Origin
from memoradb.core.ram.footprint import value_bytes
from memoradb.core.semantics import check_storable, is_property_key
from memoradb.core.temporal.columns import TemporalColumn
from memoradb.core.values import Value

from ..changeset import Changeset
from ..graph.bitmaps import bitmap_of
from ..memory_limit import BLOCK_PATCH_BYTES, NODE_BYTES, PATCH_BYTES, RELATIONSHIP_BYTES, VALUE_BYTES, MemoryShare
from ..properties.blocks import BLOCK_ROWS_MIN
from ..store.constraints import check_view
from ..view import Direction, Element, IndexDefinition
from .changes import NodeChunk, RelationshipChunk, Savepoint
from .resolve import changeset_of, write_set_of
from .view import OverlayView
from .write_set import WriteSet

if TYPE_CHECKING:
    from ..erasure.receipts import Erasure
    from ..view import Erased


class Overlay(OverlayView):
    """A ``GraphWriter`` that buffers changes over a snapshot. Not thread-safe."""

    memory: MemoryShare | None = None
    """The reservation that writes are charged to. None disables accounting."""

    # --- creating

    def create_node(self, labels: Sequence[str], properties: Mapping[str, Value]) -> int:
        columns = self._reserved_row(NODE_BYTES, properties)
        return self._add_nodes(1, labels, columns, len(columns))

    def _reserved_row(self, size: int, properties: Mapping[str, Value]) -> dict[str, Column]:
        """Check the values of a new element, reserve their memory and ``size`` bytes, and return those not null."""
        columns: dict[str, Column] = {}
        for key, value in properties.items():
            size += _checked_bytes(key, value)
            if value is not None:
                columns[key] = ConstantColumn(value, 1)
        if self.memory is not None:
            self.memory.take(size)
        return columns

    def create_nodes(self, count: int, labels: Sequence[str], properties: Mapping[str, Column]) -> IntArray:
        columns = _checked_columns(properties)
        if self.memory is not None:
            self.memory.take_elements(count, NODE_BYTES, columns)
        start = self._add_nodes(count, labels, columns, _count_properties(columns))
        return np.arange(start, start + count)

    def _add_nodes(self, count: int, labels: Sequence[str], columns: Mapping[str, Column], values: int) -> int:
        """Append a node chunk with ``values`` non-null properties in total, and return its first slot."""
        changes = self.changes
        start = changes.nodes.top
        first_id = self.base.store.nodes.reserve(count)
        distinct = tuple(labels) if len(labels) < 2 else tuple(dict.fromkeys(labels))
        changes.nodes.append(NodeChunk(start, first_id, count, distinct, columns))
        counters = changes.counters
        counters.nodes_created += count
        counters.labels_added += count * len(distinct)
        counters.properties_set += values
        return start

    def create_relationship(self, type: str, source: int, target: int, properties: Mapping[str, Value]) -> int:
        columns = self._reserved_row(RELATIONSHIP_BYTES, properties)
        sources, targets = np.array([source], np.int64), np.array([target], np.int64)
        return self._add_relationships(type, sources, targets, columns, len(columns))

    def create_relationships(
        self, type: str, sources: IntArray, targets: IntArray, properties: Mapping[str, Column]
    ) -> IntArray:
        columns = _checked_columns(properties)
        if self.memory is not None:
            self.memory.take_elements(len(sources), RELATIONSHIP_BYTES, columns)
        start = self._add_relationships(type, sources, targets, columns, _count_properties(columns))
        return np.arange(start, start + len(sources))

    def _add_relationships(
        self, type: str, sources: IntArray, targets: IntArray, columns: Mapping[str, Column], values: int
    ) -> int:
        """Append a relationship chunk with ``values`` non-null properties in total, and return its first slot."""
        changes = self.changes
        dead = changes.dead[Element.NODE]
        if dead and (bitmap_of(sources).intersect(dead) or bitmap_of(targets).intersect(dead)):
            raise EntityNotFound("A relationship cannot be created: its node was deleted in this transaction.")
        start, count = changes.relationships.top, len(sources)
        first_id = self.base.store.reserve(Element.RELATIONSHIP, count)
        changes.relationships.append(RelationshipChunk(start, first_id, type, sources, targets, columns))
        changes.counters.relationships_created += count
        changes.counters.properties_set += values
        return start

    # --- properties

    def set_item(self, element: Element, slot: int, key: str, value: Value) -> None:
        changes = self.changes
        if value is None or slot >= changes.chunks(element).base or slot in changes.dead[element]:
            self.set_property(element, np.array([slot], np.int64), key, ConstantColumn(value, 1))
            return
        size = PATCH_BYTES + _checked_bytes(key, value)
        if self.memory is not None:
            self.memory.take(size)
        changes.counters.properties_set += 1
        changes.patch(element, key, (slot,), (value,))

    def set_property(self, element: Element, slots: IntArray, key: str, values: Column) -> None:
        columns = _checked_columns({key: values})
        values = columns.get(key, values)
        self._check_live(element, slots)
        if self.memory is not None:
            each = BLOCK_PATCH_BYTES if _is_block(values) else PATCH_BYTES
            self.memory.take_elements(len(slots) if columns else 0, each, columns)
        if values.item(0) is None if len(slots) == 1 else values.nulls() is not None:
            self.counters.properties_set += self._count_with_removals(element, slots, key, values)
        else:
            self.counters.properties_set += len(slots)
        changes, chunks = self.changes, self.changes.chunks(element)
        if columns and len(slots) and len(chunks.items) > chunks.sealed and (last := int(slots.max())) >= chunks.base:
            new = slots >= chunks.at(last).start  # after a MERGE, the other elements were matched
            if new.all():
                if changes.initialise(element, key, slots, values):
                    return
            elif changes.initialise(element, key, slots.compress(new), values.take(np.flatnonzero(new))):
                slots, values = slots.compress(~new), values.take(np.flatnonzero(~new))
        if _is_block(values):
            changes.patch_block(element, key, slots, values)
        else:
            changes.patch(element, key, slots.tolist(), packed_values(values))

    def _count_with_removals(self, element: Element, slots: IntArray, key: str, values: Column) -> int:
        """Count the properties that an update sets. Removing an absent one does not count."""
        before = self.property(element, slots, key)
        if _is_block(values) and len(bitmap_of(slots)) == len(slots):
            was_null = before.nulls()
            is_null = values.nulls()
            return len(slots) - (0 if was_null is None or is_null is None else int((was_null & is_null).sum()))
        held = dict(zip(slots.tolist(), packed_values(before), strict=True))
        count = 0
        for slot, value in zip(slots.tolist(), packed_values(values), strict=True):
            count += value is not None or held[slot] is not None
            held[slot] = value
        return count

    def replace_properties(self, element: Element, slot: int, properties: Mapping[str, Value]) -> None:
        one = np.array([slot], np.int64)
        for key in self.properties(element, slot):
            if properties.get(key) is None:
                self.set_property(element, one, key, ListColumn([None]))
        for key, value in properties.items():
            if value is not None:
                self.set_property(element, one, key, ListColumn([value]))

    # --- labels

    def add_labels(self, slots: IntArray, labels: Sequence[str]) -> None:
        self._check_live(Element.NODE, slots)
        changes, wanted = self.changes, bitmap_of(slots)
        changes.relabelled = changes.relabelled | wanted
        for label in dict.fromkeys(labels):
            fresh = wanted - self.nodes_with_label(label)
            if not len(fresh):
                continue
            self.counters.labels_added += len(fresh)
            changes.put(changes.labels_added, label, changes.labels_added.get(label, BitMap()) | fresh)
            if label in changes.labels_removed:
                changes.put(changes.labels_removed, label, changes.labels_removed[label] - fresh)

    def remove_labels(self, slots: IntArray, labels: Sequence[str]) -> None:
        self._check_live(Element.NODE, slots)
        changes, wanted = self.changes, bitmap_of(slots)
        changes.relabelled = changes.relabelled | wanted
        for label in dict.fromkeys(labels):
            gone = wanted & self.nodes_with_label(label)
            if not len(gone):
                continue
            self.counters.labels_removed += len(gone)
            changes.put(changes.labels_removed, label, changes.labels_removed.get(label, BitMap()) | gone)
            if label in changes.labels_added:
                changes.put(changes.labels_added, label, changes.labels_added[label] - gone)

    # --- deleting

    def delete_relationships(self, slots: IntArray) -> None:
        known = self.changes.dead_relationships
        fresh = bitmap_of(slots) - known
        if len(fresh):
            self.changes.bury(Element.RELATIONSHIP, known | fresh)
            self.counters.relationships_deleted += len(fresh)

    def delete_nodes(self, slots: IntArray, detach: bool) -> None:
        known = self.changes.dead_nodes
        fresh = bitmap_of(slots) - known
        if not len(fresh):
            return
        if detach:
            self.delete_relationships(self.expand(slots_of(fresh), None, Direction.BOTH).relationship)
        else:
            self.changes.undetached = self.changes.undetached | fresh
        self.changes.bury(Element.NODE, known | fresh)
        self.counters.nodes_deleted += len(fresh)

    def check_deletes(self) -> None:
        undetached = self.changes.undetached
        if not len(undetached):
            return
        self.changes.undetached = BitMap()
        if len(self.expand(slots_of(undetached), None, Direction.BOTH).relationship):
            raise DeleteConnectedNode(
                "Cannot delete a node that still has relationships.",
                hint="DETACH DELETE deletes them too.",
            )

    # --- schema

    def create_index(self, definition: IndexDefinition, if_not_exists: bool = False) -> bool:
        definition = replace(definition, name=definition.name or default_index_name(definition))
        for known in sorted(self.indexes(), key=lambda known: known.is_provisional):  # refuse before dropping
            same = _kind_and_place(known) == _kind_and_place(definition)
            if (known.name == definition.name or same) and known.is_provisional:
                self.changes.drop_index(known.name)
            elif known.name == definition.name or same:
                is_equivalent = known.name == definition.name or known.kind is definition.kind
                if if_not_exists and is_equivalent:
                    return False
                called = f"called `{known.name}`" if known.name == definition.name else None
                what = "a constraint" if known.kind.is_constraint else "an index"
                raise SchemaError(
                    f"There already exists {what} {called or f'of that kind on the same properties: `{known.name}`'}.",
                    hint="IF NOT EXISTS makes this no error." if is_equivalent else f"Drop `{known.name}` first.",
                    code="Neo.ClientError.Schema.EquivalentSchemaRuleAlreadyExists",
                )
        if definition.kind.is_constraint:
            check_view(self, definition)
            self.counters.constraints_added += 1
        else:
            self.counters.indexes_added += 1
        self.changes.put_index(definition)
        return True

    def drop_index(self, name: str, if_exists: bool = False) -> bool:
        found = next((d for d in self.indexes() if d.name == name), None)
        if found is None:
            if if_exists:
                return False
            raise SchemaError(f"There is no index or constraint `{name}`.", hint="SHOW INDEXES lists them.")
        self.changes.drop_index(name)
        if found.kind.is_constraint:
            self.counters.constraints_removed += 1
        else:
            self.counters.indexes_removed += 1
        return True

    def record_erasure(self, erasure: Erasure, reused: Erased | None = None) -> Erasure | None:
        """See ``GraphWriter.record_erasure``."""
        from ..erasure.receipts import NONE_ERASED, receipt

        attached = self.base.store.attached(erasure.nodes, self.base.relationships_top)
        erasure = replace(erasure, relationships=union_of(erasure.relationships, attached))
        if (found := receipt(self.base.notes | self.changes.notes, erasure, reused or NONE_ERASED)) is None:
            return None
        for name, note in found[1].items():
            self.put_note(name, note)
        return found[0]

    def expunge(self, nodes: IntArray) -> None:
        """See ``GraphWriter.expunge``."""
        from ..expunged import appending, spaces_note

        # A node that this transaction has also created never enters the log, and its id may be given out again.
        nodes = np.concatenate(self.deleted_ids(Element.NODE, nodes))
        self.put_note(*spaces_note(self.base, nodes, self.changes.notes))
        for name, note in appending(self.base.notes | self.changes.notes, nodes).items():
            self.put_note(name, note)

    def deleted_ids(self, element: Element, ids: IntArray) -> tuple[IntArray, IntArray]:
        """See ``GraphWriter.deleted_ids``."""
        is_here = (self.base.slots_of_ids(element, ids) >= 0) & (self.slots_of_ids(element, ids) < 0)
        return ids[is_here], self.base.plain.deleted_ids(element, ids)

    def principal(self) -> str | None:
        """The principal that the commit will record."""
        return self.changes.origin and self.changes.origin.principal

    def put_note(self, name: str, note: Value) -> None:
        """Set an entry of ``GraphStore.notes`` at commit. None deletes the entry."""
        self.changes.put_note(name, note)

    def put_origin(self, origin: Origin) -> None:
        self.changes.put_origin(origin)

    # --- savepoints and commit

    def savepoint(self) -> Savepoint:
        return self.changes.savepoint(0 if self.memory is None else self.memory.written)

    def rollback_to(self, mark: object) -> None:
        assert isinstance(mark, Savepoint)
        self.changes.roll_back(mark)
        if self.memory is not None:
            self.memory.return_to(mark.written)

    @contextmanager
    def nested(self) -> Iterator[None]:
        changes, mark = self.changes, self.savepoint()
        # Set aside the outer statement's deleted nodes: it may still delete their relationships later.
        undetached, changes.undetached = changes.undetached, BitMap()
        try:
            yield
        except BaseException:
            self.rollback_to(mark)
            raise
        finally:
            changes.undetached = undetached

    def changeset(self) -> Changeset:
        """Build the changeset. Elements that were created and then deleted only use up their ids."""
        return changeset_of(self)

    def write_set(self) -> WriteSet:
        """Return the existing elements that the transaction wrote, for conflict detection."""
        return write_set_of(self)


def _checked_bytes(key: str, value: Value) -> int:
    """Return the bytes that storing one value takes. Raises TypeMismatch for a bad key or value."""
    if not is_property_key(key):
        raise _no_key()
    if value is None:
        return 0
    if value.__class__ is int:
        return VALUE_BYTES
    if value.__class__ is not str:
        check_storable(value, key)
    return VALUE_BYTES + value_bytes(value, stored=True)


def _is_block(values: Column) -> bool:
    """Return whether an update is buffered as a block. A vector is large enough to pay for its own object."""
    return len(values) >= BLOCK_ROWS_MIN and not isinstance(values, VectorColumn)


def _checked_columns(properties: Mapping[str, Column]) -> dict[str, Column]:
    """Validate property columns and drop constant nulls. Raises TypeMismatch for bad keys or values."""
    out: dict[str, Column] = {}
    for key, column in properties.items():
        if not is_property_key(key):
            raise _no_key()
        if isinstance(column, ConstantColumn):
            value = column.value
            if value is None:
                continue
            if value.__class__ is not str and value.__class__ is not int:
                check_storable(value, key)
        elif isinstance(column, TypedColumn) and column.kind not in _REFERENCES:
            pass  # numbers and booleans are always storable
        elif not isinstance(column, (StringColumn, TextColumn, TemporalColumn)):
            column = _checked(column, key)
        out[key] = column
    return out


def _checked(column: Column, key: str) -> Column:
    """Check that all values are storable, and convert them to a packed or typed column if possible."""
    if len(column) >= TYPED_ROWS_MIN and (lists := typed_lists(column)) is not None:
        return lists
    values = column.other_values() if isinstance(column, VectorColumn) else column.values()
    if len(values) == 1:
        check_storable(values[0], key)
        return column
    if not set(map(type, values)) <= _SCALARS:
        column = packed(column)
        for value in column.other_values() if isinstance(column, VectorColumn) else values:
            check_storable(value, key)
    elif len(values) >= LIFTED_MIN and isinstance(column, ListColumn):
        return lift(column.items)
    return column


def _no_key() -> TypeMismatch:
    return TypeMismatch(f"A property key has 1 to {PROPERTY_KEY_MAX} bytes.")


LIFTED_MIN: Final = 16
"""Minimum number of values worth converting to an array for bulk checking, writing and indexing."""

_SCALARS: Final = frozenset((type(None), bool, int, float, str, bytes))

_REFERENCES = (Kind.NODE, Kind.RELATIONSHIP)


def _count_properties(columns: Mapping[str, Column]) -> int:
    total = 0
    for column in columns.values():
        if isinstance(column, ConstantColumn):  # constant nulls were dropped earlier
            total += column.length
            continue
        if len(column) == 1:
            total += column.item(0) is not None
            continue
        mask = column.nulls()
        total += len(column) - (0 if mask is None else int(mask.sum()))
    return total


def _kind_and_place(definition: IndexDefinition) -> object:
    """Return the key that identifies duplicate definitions. KEY and UNIQUE count as the same kind."""
    kind = "UNIQUE" if definition.kind.is_unique else definition.kind.value
    return kind, definition.element, definition.labels, definition.keys


def default_index_name(definition: IndexDefinition) -> str:
    """Derive a deterministic name for an unnamed index."""
    element = () if definition.element is Element.NODE else ("rel",)
    parts = [definition.kind.value.lower(), *element, *definition.labels, *definition.keys]
    return "_".join("".join(ch if ch.isalnum() else "_" for ch in part) for part in parts)
