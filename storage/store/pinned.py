"""What a snapshot keeps of the store, so that later commits do not change what it reads."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from pyroaring import BitMap

from memoradb.core.columnar.columns import BoolArray, IntArray
from memoradb.core.errors import SnapshotTooOld

from ..graph.bitmaps import contained, looked_up, mask_of
from ..view import (
    Element,
    Fact,
)
from .graph_store import GraphStore

if TYPE_CHECKING:
    from .pinned_dict import LabelSets
    from .visible import VisibleLabels

MASK_SLOTS_PER_LOOKUP: Final = 50
"""Looking a slot up in a bitmap takes 180 ns, and building the mask of a dense one 3.4 ns for each slot."""

MASK_SLOTS_PER_ELEMENT: Final = 16
"""Slots for each live element up to which masks are built. Beyond, they would follow the deleted elements."""


class Pinned:
    """The slot counts, bitmaps and adjacency of a store at one log position."""

    def __init__(self, store: GraphStore) -> None:
        self.store = store
        self.position = store.position
        self.nodes_top = store.nodes.count
        self.relationships_top = store.relationships.count
        self._labels: LabelSets | VisibleLabels = store.labels.pinned()
        self._dead_nodes = store.nodes.dead
        self._dead_relationships = store.relationships.dead
        self._unguarded_dead_relationships = self._dead_relationships
        """The same until a guard adds the relationships that it hides."""
        self._adjacency = store.adjacency_states()
        self._indexes = store.indexes
        self.schema_version = store.schema_version
        self.generation = store.generation
        self.notes = store.notes
        self.counts_by_type = store.live_by_type.pinned()
        """Number of live relationships per type. Do not modify."""
        columns = store.columns
        self._node_keys, self._relationship_keys = len(columns[Element.NODE]), len(columns[Element.RELATIONSHIP])
        self._masks: dict[str | None, BoolArray] = {}
        """Cached per-slot masks for batch reads: one per label, and deleted relationships under None."""
        self._lookups: dict[str | None, int] = {}
        """The slots that were looked up in each bitmap that has no mask yet."""
        self._facts: dict[Fact, bool] = {}

    def check_undo(self) -> None:
        """Raise SnapshotTooOld if needed undo was dropped. Call it after a read, as pruning is concurrent."""
        if self.position < self.store.undo.horizon:
            raise SnapshotTooOld(
                f"The state at position {self.position} is no longer kept: too much was changed since.",
                hint="Run it again; it will read the newest state.",
            )

    def mask_size(self, element: Element) -> int:
        """Return the length of a mask by slot, or 0 if too few of the slots are alive to be worth one."""
        table = self.store.table(element)  # its latest state, in which nothing is hidden
        if table.count > MASK_SLOTS_PER_ELEMENT * (table.count - len(table.dead)):
            return 0
        return self.nodes_top if element is Element.NODE else self.relationships_top

    def _members(self, name: str | None, bitmap: BitMap, element: Element, slots: IntArray) -> BoolArray:
        """Return which ``slots`` are in a bitmap. Its mask is built only once the lookups have cost as much."""
        mask = self._masks.get(name)
        if mask is None:
            if not (size := self.mask_size(element)):
                return contained(slots, bitmap)
            lookups = self._lookups[name] = self._lookups.get(name, 0) + len(slots)
            if lookups * MASK_SLOTS_PER_LOOKUP < size:
                return looked_up(slots, bitmap)
            mask = self._masks[name] = mask_of(bitmap, size)
        return mask.take(slots)

    @property
    def deleted_nodes(self) -> BitMap:
        """Slots of the nodes deleted as of this snapshot. Do not modify."""
        return self._dead_nodes

    @property
    def deleted_relationships(self) -> BitMap:
        """Slots of the relationships deleted as of this snapshot. Do not modify."""
        return self._dead_relationships
