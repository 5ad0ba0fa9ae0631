"""Read the entries of memories in one view: from the index where it has them, and otherwise from the graph.

A reader may not use an entry in these cases:

- Its node has changed since the reader's snapshot. The index remembers the last 256 commits that outdated an entry.
- Its node is linked to one that is hidden from the reader, of which the entry would tell.
- The reader is a transaction that has written, or a serializable one, whose reads must be recorded. The latter does use
  the index to scan a whole corpus, and then counts as having read all that the rules name.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, Final, TypeAlias
from weakref import ref

import numpy as np
from numpy.typing import NDArray
from pyroaring import BitMap

from memoradb.core.columnar.columns import BoolArray, IntArray
from memoradb.core.numeric.arrays import slots_of
from memoradb.core.version import __version__
from memoradb.storage.documents.index import DocumentIndex
from memoradb.storage.documents.rules import Rules
from memoradb.storage.documents.values import Records
from memoradb.storage.graph.bitmaps import bitmap_of, contained
from memoradb.storage.guard import Guarded
from memoradb.storage.overlay.recorder import Recorder
from memoradb.storage.text.analyzer import origin_of_words
from memoradb.storage.text.settings import LAYOUT
from memoradb.storage.view import Direction, Element, GraphView

from ..cache import note_reads, snapshot_of
from ..model.change_keys import OF_CHANGES
from .fields import KEYS, MARKS, Properties, Said, Shown, Stored, decode, decode_said, decode_shown, said_of, shown_of
from .values import COLUMNS, VALUE_KEYS, Computed

REVISION: Final = 1
"""Increase this when the same graph gives other entries. Each release makes its own anyway."""

RULES: Final = Rules(
    origin=f"{__version__}, revision {REVISION}, passages {LAYOUT}, {origin_of_words('conversation')}",
    label="Memory",
    columns=(*((name, type) for name, (type, _) in COLUMNS.items()), *((name, "?") for name in (*MARKS, "is_long"))),
    keys=tuple(dict.fromkeys((*KEYS, *VALUE_KEYS, *OF_CHANGES))),
    types=("IN_SESSION", "ANSWERS", "NEXT", "FROM"),
    copied={"id": "IN_SESSION", "kind": "IN_SESSION", "at": "FROM"},
)
"""The ``MARKS`` among the doc values are those of the first passage, and ``is_long`` tells whether there are more."""
_NONE: Final = BitMap()

Stamp: TypeAlias = "tuple[ref[DocumentIndex], int]"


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


class Documents(dict[int, Stored | None]):
    """Maps a slot to the node's stored fields, or to None if the index lacks them.

    It serves one statement. A transaction uses the index until it writes, unless its reads must be recorded.
    """

    _index: DocumentIndex | None = None
    _border: BitMap = _NONE
    """The nodes next to hidden ones, of which their entries would tell."""
    _position = 0

    def __init__(self, view: GraphView) -> None:
        self.view, self._snapshot = view, (snapshot := snapshot_of(view))
        if snapshot is not None:
            index, self._position = snapshot.store.documents, snapshot.position
            if index.rules is not RULES:
                index.adopt(RULES)
            if type(view) is not Recorder:
                self._index = index
            if type(snapshot) is Guarded:
                self._border = snapshot.hidden.border

    def __missing__(self, slot: int) -> Stored | None:
        found = None
        if (index := self._index) is not None and slot >= 0 and (data := index.fields(slot)) is not None:
            changed = _NONE if index.changed_at <= self._position else index.changed_since(self._position)
            if changed is not None and slot not in changed and slot not in self._border:
                found = decode(data)
        self[slot] = found
        return found

    def is_behind(self) -> bool:
        """Return whether the view could use entries that the index lacks."""
        index = self._index
        return index is not None and not self.view.nodes_with_label(RULES.label) <= index.values.slots

    def may_have(self, *names: str) -> bool:
        """Return False if the index shows that some boolean doc values are false for all memories."""
        if (snapshot := self._snapshot) is None or self._border:
            return True
        values = (index := snapshot.store.documents).values
        if not snapshot.nodes_with_label(RULES.label) <= values.slots:
            return True
        return any(map(values.flagged.__getitem__, names)) or index.changed_at > self._position

    def having(self, name: str) -> BitMap:
        """Return the memories of which a boolean doc value is true. A transaction may record none of these reads."""
        if not self.may_have(name):
            return _NONE
        flagged, unknown = _NONE, (memories := self.view.nodes_with_label(RULES.label))
        if self._snapshot is not None:
            values = (index := self._snapshot.store.documents).values
            lacking, known = memories - values.slots, memories & values.flagged[name]
            if (changed := index.changed_since(self._position)) is not None:
                unknown = lacking | (memories & (changed | self._border))
                flagged = known - unknown
        if not unknown:
            return flagged
        slots = slots_of(unknown)
        return flagged | bitmap_of(slots.compress(Computed(self.view, slots)[name]))

    @property
    def stamp(self) -> Stamp | None:
        """What identifies the view for ``are_as_at``; None if it has changes of its own."""
        return self._snapshot and (ref(self._snapshot.store.documents), self._position)

    def are_as_at(self, stamp: Stamp | None, memories: BitMap) -> bool:
        """Return True if some memories have the same properties here as in another view, of those in ``RULES``."""
        if self._snapshot is None or stamp is None or stamp[0]() is not self._snapshot.store.documents:
            return False
        changed = self._snapshot.store.documents.changed_since(min(stamp[1], self._position))
        return changed is not None and not changed.intersect(memories)

    def doc_values(self, slots: IntArray) -> DocValues:
        """Return the doc values of some nodes. The slot -1 stands for no node."""
        if (index := self._index) is None or not len(slots):
            return Computed(self.view, slots)
        values = index.values
        rows = values.rows.take(slots)
        records, signs = values.records.take(rows), rows | slots
        if (changed := index.changed_since(self._position)) is None:
            return Computed(self.view, slots)
        if signs.item(signs.argmin()) >= 0 and not (changed or self._border):
            return records
        is_lacking = signs < 0
        for unusable in filter(None, (changed, self._border)):
            is_lacking |= contained(slots, unusable)
        if not np.count_nonzero(is_lacking):
            return records
        return Completed(records, is_lacking, Computed(self.view, slots.compress(is_lacking)))

    def scan(self, slots: IntArray) -> DocValues:
        """Return the ``doc_values`` of a whole corpus, which a serializable transaction must not compute either.

        It counts as having read all that the entries are made from.
        """
        if type(view := self.view) is not Recorder or self._snapshot is None:
            return self.doc_values(slots)
        view.reads.label_sets(slots)
        view.reads.expansion(slots, RULES.types, Direction.BOTH)
        note_reads(view, RULES.keys, slots)
        for key, link in RULES.copied.items():
            view.reads.property(Element.NODE, view.far_ends(slots, (link,), Direction.OUT), key)
        return Documents(self._snapshot).doc_values(slots)

    def shown(self, slots: Sequence[int]) -> list[Shown]:
        """Return the fields of some memories' results that no question affects."""
        each = list(map(self.__getitem__, slots))
        if None not in each:
            return [decode_shown(one.encoded_shown) for one in each if one]
        made = iter(shown_of(*self._lacking(slots, each)))
        return [decode_shown(one.encoded_shown) if one else next(made) for one in each]

    def said(self, slots: Sequence[int], since: tuple[int, ...] = ()) -> list[Said]:
        """Return those of some memories that can be in a pair, and whose ``Said.time`` is not before ``since``."""
        each = list(map(self.__getitem__, slots))
        made = iter(said_of(*self._lacking(slots, each)) if None in each else ())
        found: list[Said] = []
        for slot, one in zip(slots, each, strict=True):
            if one is None:
                if (said := next(made)) and said.time >= since:
                    found.append(said)
            elif one.said_at and one.said_at >= since:
                found.append(said := decode_said(one.encoded_said))
                said.slot, said.text = slot, one.text or str(self.view.item(Element.NODE, slot, "content"))
        return found

    def _lacking(self, slots: Sequence[int], each: Sequence[Stored | None]) -> tuple[Properties, list[int]]:
        """Return the properties and the sessions of the nodes without stored fields."""
        lacking = [slot for slot, one in zip(slots, each, strict=True) if one is None]
        return Properties(self.view, lacking), Computed(self.view, np.array(lacking))["session"].tolist()
