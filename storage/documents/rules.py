"""What the entries of the document index are made from, and so which of them a change outdates.

The rules are stored with the index. So recovery and followers keep it right without the layer that has made it.
"""

from __future__ import annotations

from collections.abc import Iterable
from itertools import compress
from typing import TYPE_CHECKING, Final

import numpy as np
from msgspec import Struct
from pyroaring import BitMap

from memoradb.core.columnar.columns import Column, IntArray

from ..graph.bitmaps import bitmap_of
from ..view import Direction, Element

if TYPE_CHECKING:
    from ..changeset import Changeset
    from ..changeset.batch import Merged
    from ..store.graph_store import GraphStore

COMPARED_MAX: Final = 64
"""Up to this many new values of a ``copied`` key are compared with the old ones."""


class Rules(Struct, frozen=True):
    """An entry depends on its node's labels, and on nothing else than what is listed here."""

    origin: str
    """Differs whenever the same data would give other entries."""
    label: str
    """The label of the nodes that have entries."""
    columns: tuple[tuple[str, str], ...]
    """The name and NumPy type of each doc value."""
    keys: tuple[str, ...]
    """The node's own properties."""
    types: tuple[str, ...]
    """The types of its relationships, in both directions."""
    copied: dict[str, str]
    """Properties of other nodes, each with the type of the outgoing relationship that leads to them."""

    def outdated_by(self, store: GraphStore, changes: Changeset) -> BitMap:
        """Return the nodes whose entries a changeset outdates, before it is applied."""
        assigned = [(one.key, one.ids, one.values) for one in changes.properties if one.element is Element.NODE]
        linked = [new for new in changes.new_relationships if new.type in self.types]
        ends = [ids for new in linked for ids in (new.sources, new.targets)]
        relabelled = [change.ids for change in changes.labels]
        return self._outdated(store, assigned, relabelled, [*ends, changes.delete_nodes], changes.delete_relationships)

    def outdated_by_batch(self, store: GraphStore, batch: Merged) -> BitMap:
        """Return the same for a batch of replayed changesets."""
        assigned = [(key, one.ids, one.values) for (kind, key), one in batch.assigned.items() if kind is Element.NODE]
        new = batch.relationships
        linked = [rows for type in self.types for rows in new.names.get(type, ())]
        ends = [ids.take(rows) for rows in linked for ids in (new.sources, new.targets)]
        relabelled = [ids for change in batch.labelled.values() for ids in (change.added, change.removed)]
        return self._outdated(store, assigned, relabelled, [*ends, batch.delete_nodes], batch.delete_relationships)

    def _outdated(
        self,
        store: GraphStore,
        assigned: list[tuple[str, IntArray, Column]],
        relabelled: list[IntArray],
        touched: list[IntArray],
        deleted_relationships: IntArray,
    ) -> BitMap:
        """All arguments have ids. The elements that the change itself creates have no slots yet, and no entries."""
        found = _existing(store, [*touched, *(ids for key, ids, _ in assigned if key in self.keys)])
        for key, ids, values in assigned:
            if key in self.copied and len(changed := _with_other_values(store, key, ids, values)):
                found |= bitmap_of(store.head().far_ends(changed, (self.copied[key],), Direction.IN))
        if len(deleted_relationships):
            slots = store.relationships.slots_of(deleted_relationships)
            for type, starts, ends in store.head().by_type(slots.compress(slots >= 0)):
                if type in self.types:
                    found |= bitmap_of(starts) | bitmap_of(ends)
        if found:
            found &= store.labels.get(self.label, BitMap())
        return found | _existing(store, relabelled) if relabelled else found


def _existing(store: GraphStore, ids: Iterable[IntArray]) -> BitMap:
    if not (parts := list(filter(len, ids))):
        return BitMap()
    slots = store.nodes.slots_of(np.concatenate(parts))
    return bitmap_of(slots.compress(slots >= 0))


def _with_other_values(store: GraphStore, key: str, ids: IntArray, values: Column) -> IntArray:
    """Return the slots that get another value. Writing a hub's value again must not outdate all its neighbours."""
    slots, column = store.nodes.slots_of(ids), store.columns[Element.NODE].get(key)
    differs = slots >= 0
    if column is not None and len(slots) <= COMPARED_MAX:
        for place, slot, value in compress(
            zip(range(len(slots)), slots.tolist(), values.values(), strict=True), differs
        ):
            differs[place] = repr(column.newest(slot)) != repr(value)
    return slots.compress(differs)
