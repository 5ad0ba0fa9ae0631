"""Builds a transaction's new indexes before its commit, where the work can be cancelled and blocks no writer."""

from __future__ import annotations

from msgspec.structs import replace

from memoradb.core.numeric.arrays import slots_of

from ..changeset import Changeset
from ..index.index import Index
from ..index.populating import covered_in
from ..store.snapshot import Snapshot
from .validation import Since


class NewIndexes:
    """The indexes of a changeset that changes no elements, except those left to a background build."""

    def __init__(self, base: Snapshot, changeset: Changeset) -> None:
        self._base, self._changeset = base, changeset
        self.built: dict[str, Index] = {}
        builder = base.store.builder
        for definition in changeset.create_indexes:
            if not definition.keys:
                continue
            slots = slots_of(covered_in(base, definition))
            if definition.kind.is_constraint or builder is None or not builder.takes(len(slots)):
                values = [base.property(definition.element, slots, key) for key in definition.keys]
                self.built[definition.name] = base.store.filled_index(definition, base.position, (slots, values))

    def catch_up(self) -> Changeset:
        """Apply the commits since the snapshot, and return the changeset that remains to be checked. Writer only.

        The statement has checked its constraints, so they need no second check unless their data has changed.
        """
        base, store = self._base, self._base.store
        if base.position < store.undo.horizon or store.head().indexes() != base.indexes():
            self.built = {}
        since, unchanged = Since(base, store.head(), store.undo), set(self.built)
        for name, index in self.built.items():
            place = index.definition.element, index.definition.labels, index.definition.keys
            for slot, old, new in since.touched(place):
                unchanged.discard(name)
                index.replace(slot, old, new, store.position)
        rest = tuple(definition for definition in self._changeset.create_indexes if definition.name not in unchanged)
        return replace(self._changeset, create_indexes=rest)
