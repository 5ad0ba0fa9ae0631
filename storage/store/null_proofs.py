"""Proofs that every node with a label has a property, which later snapshots extend instead of repeating.

A node that is known to have a value can lose it only by a write of null. The writer notes those, so a later snapshot
reads just these nodes, and those that were not known yet.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from msgspec import Struct
from pyroaring import BitMap

from memoradb.core.columnar.columns import Column, IntArray
from memoradb.core.numeric.arrays import slots_of

from ..graph.bitmaps import bitmap_of
from ..view import Element

if TYPE_CHECKING:
    from .elements import Elements
    from .graph_store import GraphStore

PROOFS_MAX: Final = 4_096
"""Maximum number of proofs that a store keeps. A full cache is cleared."""


class _Nodes(Struct, frozen=True):
    """A set of nodes as of a log position."""

    position: int
    slots: BitMap


_NOTHING: Final = _Nodes(-1, BitMap())


class NullProofs:
    """The proofs of one store. Entries are replaced, never mutated, so readers need no lock."""

    def __init__(self) -> None:
        self._with_value: dict[tuple[str, str], _Nodes] = {}
        """By label and key, the nodes that are known to have a value."""
        self._removed: dict[str, _Nodes] = {}
        """By key, the nodes whose value was ever removed, with the position of the latest removal."""

    def note_removed(self, key: str, slots: IntArray, position: int) -> None:
        """Record that nodes lose a property. Writer only."""
        self._removed[key] = _Nodes(position, self._removed.get(key, _NOTHING).slots | bitmap_of(slots))

    def is_proven(self, snapshot: Elements, label: str, key: str) -> bool:
        """Return whether the last proof covers ``snapshot`` as it is, so that no value needs to be read."""
        proof = self._with_value.get((label, key), _NOTHING)
        return self._still_known(snapshot, key, proof) is snapshot.nodes_with_label(label)

    def all_have(self, snapshot: Elements, label: str, key: str) -> bool:
        """Return whether every node with ``label`` has the property ``key``."""
        members, proof = snapshot.nodes_with_label(label), self._with_value.get((label, key), _NOTHING)
        doubtful = members - self._still_known(snapshot, key, proof)
        # While the answer is no, the first of these usually proves it.
        if doubtful and snapshot.item(Element.NODE, doubtful.min(), key) is None:
            return False
        slots = slots_of(doubtful)
        nulls = snapshot.property(Element.NODE, slots, key).nulls() if doubtful else None
        with_value = members if nulls is None else members - bitmap_of(slots.compress(nulls))
        if snapshot.position >= proof.position:
            if len(self._with_value) >= PROOFS_MAX:
                self._with_value.clear()
            self._with_value[label, key] = _Nodes(snapshot.position, with_value)
        return len(with_value) == len(members)

    def _still_known(self, snapshot: Elements, key: str, proof: _Nodes) -> BitMap:
        """Return the nodes of a proof that certainly have their value in ``snapshot`` too."""
        if snapshot.position >= proof.position:
            removed = self._removed.get(key, _NOTHING)
            return proof.slots if removed.position <= proof.position else proof.slots - removed.slots
        # The proof is newer, so some nodes may have got their value in between.
        column = snapshot.store.columns[Element.NODE].get(key)
        if column is None or column.last_change <= snapshot.position:
            return proof.slots
        written = column.overwrites.since(snapshot.position)
        snapshot.check_undo()
        return proof.slots - bitmap_of(written)


def note_removals(store: GraphStore, element: Element, key: str, ids: IntArray, values: Column, position: int) -> None:
    """Tell the store's proofs of the nulls among the ``values`` that are about to be written."""
    if element is Element.NODE and (nulls := values.nulls()) is not None:
        store.measured.null_proofs.note_removed(key, store.nodes.slots_of(ids.compress(nulls)), position)
