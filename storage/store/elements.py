"""Reads of nodes, relationships and properties at a log position. ``Snapshot`` adds index lookups."""

from __future__ import annotations

from collections.abc import Sequence

import numpy as np
from pyroaring import BitMap

from memoradb.core.columnar.columns import IntArray

from ..graph.bitmaps import contained
from ..view import (
    Element,
    Fact,
    IndexDefinition,
)
from .facts import holds
from .label_reads import LabelReads
from .neighbour_reads import NeighbourReads
from .property_reads import PropertyReads


class Elements(LabelReads, PropertyReads, NeighbourReads):
    """An immutable view of nodes and relationships. Several readers may share it."""

    _nodes: BitMap | None = None

    def is_by_id(self, element: Element) -> bool:
        """Return whether slot order equals id order."""
        return self.store.table(element).runs.is_by_id

    def node_count(self) -> int:
        return self.nodes_top - len(self._dead_nodes)

    def nodes(self) -> BitMap:
        found = self._nodes
        if found is None:
            found = self._nodes = BitMap(range(self.nodes_top)) - self._dead_nodes
        return found

    def node_is_live(self, slot: int) -> bool:
        return 0 <= slot < self.nodes_top and slot not in self._dead_nodes

    def index_definition(self, name: str) -> IndexDefinition | None:
        """Return the definition of an index, if it exists."""
        index = self._indexes.get(name)
        return None if index is None else index.definition

    def indexes(self) -> Sequence[IndexDefinition]:
        return [self._indexes[n].definition for n in sorted(self._indexes)]

    def fact(self, fact: Fact) -> bool:
        known = self._facts.get(fact)
        if known is None:
            known = self._facts[fact] = holds(fact, self)
        return known

    def ids(self, element: Element, slots: IntArray) -> IntArray:
        return self.store.table(element).runs.ids_of(slots)

    def id_of(self, element: Element, slot: int) -> int:
        return self.store.table(element).runs.id_of(int(slot))

    def slot_of_id(self, element: Element, identity: int) -> int:
        node = element is Element.NODE
        slot = self.store.table(element).slot_of(identity)
        top = self.nodes_top if node else self.relationships_top
        dead = self._dead_nodes if node else self._dead_relationships
        return slot if 0 <= slot < top and slot not in dead else -1

    def slots_of_ids(self, element: Element, ids: IntArray) -> IntArray:
        node = element is Element.NODE
        slots = self.store.table(element).slots_of(ids)
        top = self.nodes_top if node else self.relationships_top
        dead = self._dead_nodes if node else self._dead_relationships
        slots = np.where(slots < top, slots, -1)
        return np.where(contained(slots, dead), -1, slots) if len(dead) else slots

    def deleted_ids(self, element: Element, ids: IntArray) -> IntArray:
        """Return the ids of elements that once existed and are deleted."""
        dead = self._dead_nodes if element is Element.NODE else self._dead_relationships
        ids = ids[self.store.table(element).slots_of(ids) >= 0]
        return ids[contained(self.store.table(element).slots_of(ids), dead)]

    def element_id(self, element: Element, slot: int) -> str:
        kind = "n" if element is Element.NODE else "r"
        return f"{kind}:{self.store.uuid}:{self.id_of(element, slot)}"
