"""Read the entries of memories in one view: from the index where it has them, and otherwise from the graph."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, Final, TypeAlias

import numpy as np
from numpy.typing import NDArray

from memoradb.core.columns import BoolArray, IntArray
from memoradb.core.version import __version__
from memoradb.storage.documents.rules import Rules
from memoradb.storage.documents.values import Records
from memoradb.storage.graph.bitmaps import contained
from memoradb.storage.guard import Guarded
from memoradb.storage.overlay.recorder import Recorder
from memoradb.storage.store.graph_store import GraphStore
from memoradb.storage.text.analyzer import origin_of_words
from memoradb.storage.text.settings import LAYOUT
from memoradb.storage.view import Element, GraphView

from ..cache import snapshot_of
from .fields import KEYS, MARKS, Properties, Said, Shown, Stored, decode, decode_said, said_of, shown_of
from .values import COLUMNS, Computed

REVISION: Final = 1
"""Increase this when the same graph gives other entries. Each release makes its own anyway."""

RULES: Final = Rules(
    origin=f"{__version__}, revision {REVISION}, passages {LAYOUT}, {origin_of_words('conversation')}",
    label="Memory",
    columns=(*((name, type) for name, (type, _) in COLUMNS.items()), *((name, "?") for name in (*MARKS, "is_long"))),
    keys=(*KEYS, "kind", "excluded", "importance", "pinned", "held"),
    types=("IN_SESSION", "ANSWERS", "NEXT", "FROM"),
    copied={"id": "IN_SESSION", "kind": "IN_SESSION", "at": "FROM"},
)
"""The ``MARKS`` among the doc values are those of the first passage, and ``is_long`` tells whether there are more."""


class Completed(dict[str, NDArray[Any]]):
    """The doc values of some nodes of which the index lacks some. Those are computed on first use."""

    def __init__(self, records: Records, is_lacking: BoolArray, computed: Computed) -> None:
        self.records, self.is_lacking, self._computed = records, is_lacking, computed

    def __missing__(self, name: str) -> NDArray[Any]:
        found = self[name] = self.records[name].copy()
        found[self.is_lacking] = self._computed[name]
        return found


DocValues: TypeAlias = "Records | Completed | Computed"
"""Has an array for each name in ``values.COLUMNS``. Do not modify them."""


class Documents:
    """Serves one statement. A transaction uses the index until it writes, unless its reads must be recorded."""

    def __init__(self, view: GraphView) -> None:
        self.view, self._snapshot = view, (snapshot := snapshot_of(view))
        self._index = None if snapshot is None or type(view) is Recorder else snapshot.store.documents
        self._stored: dict[int, Stored | None] = {}
        # The entry of a node next to a hidden one tells of that.
        self._border = snapshot.hidden.border if type(snapshot) is Guarded else ()
        self._position = snapshot.position if snapshot else 0
        if snapshot is not None and snapshot.store.documents.rules is not RULES:
            snapshot.store.documents.adopt(RULES)

    @property
    def is_complete(self) -> bool:
        """Whether the index has every memory of the view, as it is there."""
        if (snapshot := self._snapshot) is None:
            return False
        index = snapshot.store.documents
        has_all = snapshot.plain.nodes_with_label(RULES.label) <= index.values.slots
        return has_all and index.changed_at <= self._position

    def is_behind(self, store: GraphStore) -> bool:
        """Return whether the view is a state of this store, and could use entries that the index lacks."""
        return self._index is store.documents and not self.is_complete

    def may_have(self, *flags: str) -> bool:
        """Return False if these boolean doc values are false for all memories. It only saves time."""
        if self._snapshot is None:
            return True
        values = self._snapshot.store.documents.values
        return not (self.is_complete and values.flags.isdisjoint(flags)) or bool(self._border and "is_coding" in flags)

    def values(self, slots: IntArray) -> DocValues:
        """Return the doc values of some nodes. The slot -1 stands for no node."""
        if (index := self._index) is None or not len(slots):
            return Computed(self.view, slots)
        values = index.values
        rows = values.rows.take(slots)
        signs = rows | slots
        records = values.records.take(rows) if len(values.records) else None
        changed = index.changed_since(self._position)
        if records is None or changed is None:
            return Computed(self.view, slots)
        if signs.item(signs.argmin()) >= 0 and not (changed or self._border):
            return records
        is_lacking = signs < 0
        for unusable in filter(None, (changed, self._border)):
            is_lacking |= contained(slots, unusable)
        if not np.count_nonzero(is_lacking):
            return records
        return Completed(records, is_lacking, Computed(self.view, slots.compress(is_lacking)))

    def stored(self, slot: int) -> Stored | None:
        """Return a node's stored fields if the index has them."""
        if slot in self._stored:
            return self._stored[slot]
        found = None
        if (index := self._index) is not None and slot >= 0 and (data := index.fields(slot)) is not None:
            changed = () if index.changed_at <= self._position else index.changed_since(self._position)
            if changed is not None and slot not in changed and slot not in self._border:
                found = decode(data)
        self._stored[slot] = found
        return found

    def shown(self, slots: Sequence[int]) -> list[Shown]:
        """Return the fields of some memories' results that no question affects."""
        each = list(map(self.stored, slots))
        if None not in each:
            return [one.shown for one in each if one]
        made = iter(shown_of(*self._lacking(slots, each)))
        return [one.shown if one else next(made) for one in each]

    def said(self, slots: Sequence[int]) -> list[Said | None]:
        """Return each memory as a ``Said``, or None if it can be in no pair."""
        each = list(map(self.stored, slots))
        made = iter(said_of(*self._lacking(slots, each)) if None in each else ())
        found: list[Said | None] = []
        for slot, one in zip(slots, each, strict=True):
            if one is None:
                found.append(next(made))
            elif fields := decode_said(one.encoded_said):
                found.append(Said(slot, one.text or str(self.view.item(Element.NODE, slot, "content")), *fields))
            else:
                found.append(None)
        return found

    def _lacking(self, slots: Sequence[int], each: Sequence[Stored | None]) -> tuple[Properties, list[int]]:
        """Return the properties and the sessions of the nodes without stored fields."""
        lacking = [slot for slot, one in zip(slots, each, strict=True) if one is None]
        return Properties(self.view, lacking), Computed(self.view, np.array(lacking))["session"].tolist()
