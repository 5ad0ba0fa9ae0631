"""What a changeset's updates of properties and labels will do to the elements of one index or constraint.

It only reads the store. Under the writer lock the result is exact, and without it a forecast.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, Final

import numpy as np
from msgspec import Struct

from memoradb.core.columnar.columns import BoolArray, Column, ConstantColumn, IntArray
from memoradb.core.numeric.array_sets import is_in
from memoradb.core.numeric.arrays import distinct

from ..changeset import Changeset, NewNodes
from ..graph.bitmaps import contained
from ..properties.blocks import Part, in_slot_order
from ..view import Element, IndexDefinition

if TYPE_CHECKING:
    from ..store.graph_store import GraphStore

_NEWEST: Final = 1 << 62
"""A position beyond every commit, used to read a column's latest values."""


class NewElements(Struct, frozen=True):
    """A run of new elements, and whether the index covers their initial labels or type."""

    first_id: int
    count: int
    is_covered: bool
    columns: Sequence[Column]


class State(Struct, frozen=True):
    """Whether an index covers each of some elements, and their values for each of its keys."""

    covered: BoolArray
    columns: Sequence[Column]


def updated_ids(changeset: Changeset, definition: IndexDefinition) -> list[IntArray]:
    """Return the ids of each update of one of an index's keys or labels."""
    element = definition.element
    found: list[IntArray] = []
    for change in changeset.properties:
        if change.element is element and change.key in definition.keys:
            found.append(change.ids)
    if changeset.labels and element is Element.NODE:
        found += [change.ids for change in changeset.labels if change.label in definition.labels]
    return found


def joined_ids(parts: Sequence[IntArray]) -> IntArray:
    """Return the distinct ids of some updates in ascending order."""
    return parts[0] if len(parts) == 1 and len(parts[0]) == 1 else distinct(np.concatenate(parts))


def new_elements(changeset: Changeset, definition: IndexDefinition) -> Iterator[NewElements]:
    """Yield the runs of new elements of an index's kind."""
    for new in changeset.new_nodes if definition.element is Element.NODE else changeset.new_relationships:
        names = new.labels if isinstance(new, NewNodes) else (new.type,)
        null = ConstantColumn(None, new.count)
        columns = [new.properties.get(key, null) for key in definition.keys]
        yield NewElements(new.first_id, new.count, any(map(definition.labels.__contains__, names)), columns)


def coverage(store: GraphStore, definition: IndexDefinition, slots: IntArray) -> BoolArray:
    """Return which elements are live and have one of the index's labels or types."""
    if definition.element is Element.RELATIONSHIP:
        codes = [store.type_codes[type] for type in definition.labels if type in store.type_codes]
        return is_in(store.relationships.type_code.take(slots), codes) & ~contained(slots, store.relationships.dead)
    covered = np.zeros(len(slots), np.bool_)
    for label in definition.labels:
        if (members := store.labels.get(label)) is not None:
            covered |= contained(slots, members)
    return covered


def latest_values(store: GraphStore, element: Element, key: str, slots: IntArray) -> Column:
    """Return the values of a key, which may not be committed yet."""
    column = store.columns[element].get(key)
    return ConstantColumn(None, len(slots)) if column is None else column.gather(slots, _NEWEST)


class Effect:
    """The updated elements of an index. Those that the changeset also creates start as they were created."""

    def __init__(self, store: GraphStore, changeset: Changeset, definition: IndexDefinition, ids: IntArray) -> None:
        self._store = store
        self._changeset = changeset
        self._definition = definition
        self.ids = ids
        """The ``joined_ids`` of the updates."""
        self.slots = store.table(definition.element).slots_of(ids)
        """The slot of each element, or -1 if it is new."""
        self._stored = np.flatnonzero(self.slots >= 0)
        self._created: list[tuple[IntArray, NewElements]] = []
        """The rows of ``ids`` that belong to each run of new elements."""
        if len(self._stored) < len(ids):
            for new in new_elements(changeset, definition):
                start, stop = ids.searchsorted((new.first_id, new.first_id + new.count)).tolist()
                if start < stop:
                    self._created.append((np.arange(start, stop), new))

    def before(self) -> State:
        """Return the state before the updates."""
        columns = [self._column(self._initial_parts(key)) for key in self._definition.keys]
        return State(self._covered(is_updated=False), columns)

    def after(self) -> State:
        """Return the state after the updates, regardless of deletions."""
        return State(self._covered(is_updated=True), list(map(self._final_values, self._definition.keys)))

    def _covered(self, is_updated: bool) -> BoolArray:
        definition = self._definition
        if definition.element is Element.RELATIONSHIP:
            covered = np.zeros(len(self.ids), np.bool_)
            covered[self._stored] = coverage(self._store, definition, self.slots.take(self._stored))
            for rows, new in self._created:
                covered[rows] = new.is_covered
            return covered
        first, *others = (self._has_label(label, is_updated) for label in definition.labels)
        for mask in others:
            first |= mask
        return first

    def _has_label(self, label: str, is_updated: bool) -> BoolArray:
        members = self._store.labels.get(label)
        has = np.zeros(len(self.ids), np.bool_) if members is None else contained(self.slots, members)
        for new in self._changeset.new_nodes if self._created else ():
            if label in new.labels:
                start, stop = self.ids.searchsorted((new.first_id, new.first_id + new.count)).tolist()
                has[start:stop] = True
        for change in self._changeset.labels if is_updated else ():
            if change.label == label:
                has[self._rows_of(change.ids)] = not change.remove
        return has

    def _final_values(self, key: str) -> Column:
        element = self._definition.element
        changes = [change for change in self._changeset.properties if change.element is element and change.key == key]
        if len(changes) == 1 and len(changes[0].ids) == len(self.ids) and (changes[0].ids == self.ids).all():
            return changes[0].values
        updates = [(self._rows_of(change.ids), change.values) for change in changes]
        return self._column([*self._initial_parts(key), *updates])

    def _initial_parts(self, key: str) -> list[Part]:
        definition = self._definition
        parts = [(self._stored, latest_values(self._store, definition.element, key, self.slots.take(self._stored)))]
        for rows, new in self._created:
            parts.append((rows, new.columns[definition.keys.index(key)].take(self.ids.take(rows) - new.first_id)))
        return parts

    def _column(self, parts: list[Part]) -> Column:
        """Join parts whose slots are rows of ``ids``."""
        if sum(len(rows) for rows, _ in self._created) + len(self._stored) < len(self.ids):
            # A changeset with unknown ids cannot be applied anyway.
            parts = [(np.arange(len(self.ids)), ConstantColumn(None, len(self.ids))), *parts]
        return in_slot_order([part for part in parts if len(part[0])])[1]

    def _rows_of(self, ids: IntArray) -> IntArray:
        return self.ids.searchsorted(ids)
