"""Reads of a snapshot's properties."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Sequence
from weakref import ref

import numpy as np
from pyroaring import BitMap

from memoradb.core.columnar.columns import BoolArray, Column, ConstantColumn, IntArray
from memoradb.core.columnar.name_sets import NameSets
from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.values import Value

from ..graph.bitmaps import below
from ..view import (
    Element,
)
from .names import LISTED_MAX, ListedNames, Names
from .pinned import Pinned


class PropertyReads(Pinned):
    """The part of a snapshot that reads property columns."""

    def property_keys(self) -> Sequence[str]:
        of_nodes, of_relationships, names = self.store.listed_keys
        if of_nodes == self._node_keys and of_relationships == self._relationship_keys:  # keys are never removed
            return names
        if self._node_keys + self._relationship_keys > LISTED_MAX:
            return self._unlisted_keys()
        names = ListedNames(self._unlisted_keys())
        self.store.listed_keys = self._node_keys, self._relationship_keys, names
        return names

    def _unlisted_keys(self) -> Names:
        return Names(
            lambda: (*self.keys_of(Element.NODE), *self.keys_of(Element.RELATIONSHIP)),
            lambda key: self._has_key(Element.NODE, key) or self._has_key(Element.RELATIONSHIP, key),
        )

    def _has_key(self, element: Element, key: str) -> bool:
        columns = self.store.columns[element]
        count = self._node_keys if element is Element.NODE else self._relationship_keys
        return key in columns and (len(columns) == count or key not in list(columns)[count:])

    def keys_of(self, element: Element) -> Sequence[str]:
        """Return the sorted property keys of nodes or relationships."""
        # Columns are in creation order, so those added after this snapshot come last.
        count = self._node_keys if element is Element.NODE else self._relationship_keys
        return sorted(list(self.store.columns[element])[:count])

    def in_key_order(self, element: Element, keys: Collection[str]) -> list[str]:
        """Order keys as an element would list them. Leave out those whose place only their first commit decides."""
        numbers = self.store.key_indexes[element].numbers
        count = self._node_keys if element is Element.NODE else self._relationship_keys
        return sorted([key for key in keys if numbers.get(key, count) < count], key=numbers.__getitem__)

    def property(self, element: Element, slots: IntArray, key: str) -> Column:
        column = self.store.columns[element].get(key)
        if column is None:
            return ConstantColumn(None, len(slots))
        found = column.gather(slots, self.position)
        self.check_undo()
        return found

    def item(self, element: Element, slot: int, key: str) -> Value:
        column = self.store.columns[element].get(key)
        if column is None:
            return None
        value = column.item(slot, self.position)
        if self.position < self.store.undo.horizon:
            self.check_undo()
        return value

    def item_list(self, element: Element, slots: list[int], key: str) -> list[Value]:
        return list(map(self.property_reader(element, key), slots))

    def property_reader(self, element: Element, key: str) -> Callable[[int], Value]:
        column = self.store.columns[element].get(key)
        if column is None:
            return lambda slot: None
        if self.position < self.store.undo.horizon:
            self.check_undo()
        return column.reader(self.position, lambda slot: self.item(element, slot, key))

    def possible_owners(self, element: Element, key: str, among: BitMap | None = None) -> BitMap:
        """Run ``SampledView.possible_owners``."""
        column = self.store.columns[element].get(key)
        if column is None:
            return BitMap()
        is_node = element is Element.NODE
        if among is None:
            owners = column.owners - (self._dead_nodes if is_node else self._dead_relationships)
        else:
            owners = column.owners & among
        return below(owners, self.nodes_top if is_node else self.relationships_top)

    def property_stamp(self, keys: Sequence[str], element: Element = Element.NODE) -> object | None:
        """Return a value that two snapshots share only if their common elements agree in these keys, or None."""
        stamp: list[object] = []
        for column in map(self.store.columns[element].get, keys):
            if column is None:
                stamp.append(None)
            elif (changed := column.last_change) <= self.position:
                stamp += ref(column), changed
            else:
                return None
        return stamp

    def last_change(self, keys: Sequence[str]) -> int:
        """Return the latest log position at which one of these properties of an existing node may have changed."""
        columns = map(self.store.columns[Element.NODE].get, keys)
        return max((column.last_change for column in columns if column is not None), default=0)

    def _gathered(self, element: Element, slots: IntArray) -> Iterator[tuple[str, Column, BoolArray | None]]:
        """Yield each key that any of the elements has, its values, and a mask of its owners (None for all)."""
        columns = self.store.columns[element]
        for key in self.store.key_indexes[element].of_slots(columns, slots):
            values = columns[key].gather(slots, self.position)
            nulls = values.nulls()
            if nulls is None or not nulls.all():
                yield key, values, None if nulls is None else ~nulls
        self.check_undo()

    def all_properties(self, element: Element, slots: IntArray) -> dict[str, Column]:
        return {key: values for key, values, _ in self._gathered(element, slots)}

    def property_maps(self, element: Element, slots: IntArray) -> list[dict[str, Value]]:
        maps: list[dict[str, Value]] = [{} for _ in range(len(slots))]
        for key, values, mask in self._gathered(element, slots):
            check_cancelled()
            owners = maps
            if mask is not None:
                rows = np.flatnonzero(mask)
                owners, values = [maps[row] for row in rows.tolist()], values.take(rows)
            for owner, value in zip(owners, values.values(), strict=True):
                owner[key] = value
        return maps

    def key_sets(self, element: Element, slots: IntArray) -> NameSets:
        return NameSets.of_masks(((key, mask) for key, _, mask in self._gathered(element, slots)), len(slots))

    def properties(self, element: Element, slot: int) -> dict[str, Value]:
        found = {}
        columns = self.store.columns[element]
        for key in self.store.key_indexes[element].of_slot(columns, slot):
            value = columns[key].item(slot, self.position)
            if value is not None:
                found[key] = value
        self.check_undo()
        return found
