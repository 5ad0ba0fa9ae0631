"""The ``Graph`` of a database whose engine is in this process. It needs no statement and no object for each row."""

from __future__ import annotations

from collections.abc import Callable, Generator, Mapping, Sequence
from contextlib import contextmanager
from typing import Final

import numpy as np

from memoradb.core.columnar.columns import BoolArray, Column, IntArray, take_or_null
from memoradb.core.concurrency import sections
from memoradb.core.errors import HistoryUnavailable
from memoradb.core.numeric.arrays import distinct, slots_of
from memoradb.core.origin import PROGRAM, Origin
from memoradb.core.scalars.vectors import Vector
from memoradb.core.values import Value
from memoradb.storage.engine import Engine
from memoradb.storage.history.edits import Edit, edits_since
from memoradb.storage.source_notes import another_import
from memoradb.storage.transactions.transaction import Transaction
from memoradb.storage.view import Direction, Element, GraphView, IndexDefinition, IndexKind

from .endpoint_keys import NodeKey
from .fitting import Fitting, MemoryFitting
from .graph import MissingElement, Writer
from .keys import KeyLookup

_INDEX_SECONDS: Final = 3_600.0
"""How long an import waits for its indexes. A longer build goes on in the background."""


class EngineGraph:
    """Reads snapshots, and writes in exclusive transactions."""

    def __init__(self, engine: Engine) -> None:
        self._engine = engine

    def notes(self) -> Mapping[str, Value]:
        return self._engine.snapshot().notes

    def node_count(self) -> int:
        return self._engine.snapshot().node_count()

    def exist(self, element: Element, ids: IntArray) -> BoolArray:
        return self._engine.snapshot().slots_of_ids(element, ids) >= 0

    def labelled(self, label: str) -> IntArray:
        view = self._engine.snapshot()
        return view.ids(Element.NODE, slots_of(view.nodes_with_label(label)))

    def have_label(self, ids: IntArray, label: str) -> BoolArray:
        view = self._engine.snapshot()
        slots = view.slots_of_ids(Element.NODE, ids)
        found = slots >= 0
        found[found] = view.has_label(slots[found], label)
        return found

    def typed(self, type: str) -> IntArray:
        view = self._engine.snapshot()
        return view.ids(Element.RELATIONSHIP, view.relationships([type]))

    def ends(self, ids: IntArray) -> tuple[IntArray, IntArray, IntArray]:
        view = self._engine.snapshot()
        slots = view.slots_of_ids(Element.RELATIONSHIP, ids)
        starts, ends = view.endpoints(slots[slots >= 0])
        return ids[slots >= 0], view.ids(Element.NODE, starts), view.ids(Element.NODE, ends)

    def attached(self, ids: IntArray) -> IntArray:
        view = self._engine.snapshot()
        found = view.expand(_existing(view, Element.NODE, ids), None, Direction.BOTH)
        return view.ids(Element.RELATIONSHIP, distinct(found.relationship))

    def values(self, element: Element, ids: IntArray, key: str) -> Column:
        view = self._engine.snapshot()
        slots = view.slots_of_ids(element, ids)
        if (exists := slots >= 0).all():
            return view.property(element, slots, key)
        return take_or_null(view.property(element, slots[exists], key), np.where(exists, exists.cumsum() - 1, -1))

    def vector_counts(self, ids: IntArray) -> dict[str, int]:
        view = self._engine.snapshot()
        counts: dict[str, int] = {}
        for key, column in view.all_properties(Element.NODE, _existing(view, Element.NODE, ids)).items():
            nulls = column.nulls()
            first = column.item(0 if nulls is None else int(nulls.argmin()))
            if isinstance(first, Vector) or (isinstance(first, list) and set(map(type, first)) == {float}):
                counts[key] = len(column) - (0 if nulls is None else int(nulls.sum()))
        return counts

    def lookup(self, key: NodeKey, wanted: Sequence[Column] | None) -> KeyLookup:
        ids = self.labelled(key.label)
        return KeyLookup(key, self.values(Element.NODE, ids, key.key), ids)

    def edits(self, since: int, source: str) -> list[Edit] | None:
        try:
            return edits_since(self._engine.history, since, self._engine.position, source)
        except HistoryUnavailable:
            return None

    def indexes(self) -> Sequence[IndexDefinition]:
        return self._engine.snapshot().indexes()

    def _keys_of(self, is_wanted: Callable[[IndexKind], bool]) -> set[tuple[str, ...]]:
        indexes = (index for index in self.indexes() if index.element is Element.NODE and is_wanted(index.kind))
        return {(*index.labels, *index.keys) for index in indexes}

    def unindexed(self, keys: Sequence[NodeKey]) -> list[NodeKey]:
        known = self._keys_of(lambda kind: kind.is_ordered)
        return [key for key in keys if key not in known]

    def create_indexes(self, keys: Sequence[NodeKey]) -> None:
        with sections.CRITICAL, self._engine.begin(exclusive=True) as transaction:
            taken = {index.name for index in transaction.view.indexes()}
            for label, key in keys:
                name = f"key_{label}_{key}"
                while name in taken:
                    name += "_"
                taken.add(name)
                transaction.view.create_index(IndexDefinition(name, IndexKind.RANGE, Element.NODE, (label,), (key,)))
            transaction.commit()
        self._engine.maintenance.await_indexes(None, _INDEX_SECONDS)

    def create_constraint(self, key: NodeKey) -> str | None:
        if key in self._keys_of(lambda kind: kind.is_unique):
            return None
        name = f"unique_{key.label}_{key.key}"
        with sections.CRITICAL, self._engine.begin(exclusive=True) as transaction:
            transaction.view.create_index(
                IndexDefinition(name, IndexKind.UNIQUE, Element.NODE, (key.label,), (key.key,))
            )
            transaction.commit()
        return name

    @contextmanager
    def begin(self, origin: Origin | None = None) -> Generator[Writer]:
        origin = origin and Origin(PROGRAM.get()).updated(origin)
        with sections.CRITICAL, self._engine.begin(exclusive=True, origin=origin) as transaction:
            yield _EngineWriter(transaction)

    def fitting(self, all_key_bytes: Callable[[], int] = int) -> Fitting:
        return MemoryFitting(self._engine, all_key_bytes)

    def settle(self) -> None:
        self._engine.maintenance.settle()


def _existing(view: GraphView, element: Element, ids: IntArray) -> IntArray:
    """Return the slots of those elements that exist."""
    slots = view.slots_of_ids(element, ids)
    return slots[slots >= 0]


class _EngineWriter:
    def __init__(self, transaction: Transaction) -> None:
        self._transaction = transaction
        self._view = transaction.view
        self.position = transaction.overlay.base.position

    def _slots(self, element: Element, ids: IntArray) -> IntArray:
        slots = self._view.slots_of_ids(element, ids)
        if len(slots) and slots.min() < 0:
            row = int(np.argmax(slots < 0))
            raise MissingElement(row, int(ids[row]))
        return slots

    def create_nodes(self, labels: Sequence[str], count: int, columns: Mapping[str, Column]) -> IntArray:
        return self._view.ids(Element.NODE, self._view.create_nodes(count, labels, columns))

    def create_relationships(
        self, type: str, starts: IntArray, ends: IntArray, columns: Mapping[str, Column]
    ) -> IntArray:
        sources, targets = self._slots(Element.NODE, starts), self._slots(Element.NODE, ends)
        return self._view.ids(Element.RELATIONSHIP, self._view.create_relationships(type, sources, targets, columns))

    def set_values(self, element: Element, ids: IntArray, key: str, values: Column) -> None:
        self._view.set_property(element, self._slots(element, ids), key, values)

    def set_label(self, ids: IntArray, label: str, is_present: bool) -> None:
        change = self._view.add_labels if is_present else self._view.remove_labels
        change(self._slots(Element.NODE, ids), [label])

    def delete(self, element: Element, ids: IntArray) -> None:
        slots = _existing(self._view, element, ids)
        if element is Element.RELATIONSHIP:
            self._view.delete_relationships(slots)
        else:
            self._view.delete_nodes(slots, detach=False)
            self._view.check_deletes()

    def swap_note(self, name: str, before: Value, after: str | None) -> None:
        if self._transaction.overlay.base.notes.get(name) != before:
            raise another_import()
        self._view.put_note(name, after)

    def commit(self) -> None:
        self._transaction.commit()
