"""Provide a recall index for any snapshot: built once, then updated incrementally from the log.

The indexes are never persisted. A transaction's index includes its own uncommitted writes.
"""

from __future__ import annotations

import threading
from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import Final, TypeAlias
from weakref import WeakKeyDictionary

import numpy as np
from msgspec import Struct, field
from pyroaring import BitMap

from memoradb.core.arrays import slots_of
from memoradb.core.cache import Cache, LruPolicy
from memoradb.core.cancellation import check_cancelled
from memoradb.core.columns import IntArray
from memoradb.core.errors import HistoryUnavailable
from memoradb.core.values import Value
from memoradb.memql.past import History
from memoradb.storage.changeset import Changeset
from memoradb.storage.overlay.overlay import Overlay
from memoradb.storage.overlay.recorder import Recorder
from memoradb.storage.store.snapshot import Snapshot
from memoradb.storage.view import Element, GraphView

from ..embed.embedder import Embedder
from .index import RecallIndex
from .reading import IN_SESSION, KEYS, LABEL, NEXT, VECTOR_KEYS, read_memories

Spaces: TypeAlias = Mapping[str | None, RecallIndex]
"""One index per space, so that word frequencies in one space do not affect another."""

_STATES_MAX: Final = 4
"""Number of snapshots whose indexes are cached. Recent snapshots share almost all their data."""
_NOTHING: Final = RecallIndex()
_NO_IDS: Final = np.zeros(0, np.int64)


class RecallIndexes:
    """The recall indexes of one graph. Thread-safe."""

    def __init__(self, history: History, embedder: Embedder | None = None) -> None:
        """Index only the vectors produced by ``embedder``, or no vectors if it is None."""
        self._history = history
        self.embedder = embedder
        self._keys = KEYS if embedder is None else (*KEYS, *VECTOR_KEYS)
        self._states: Cache[int, Spaces] = Cache(LruPolicy(_STATES_MAX))
        """Cached indexes by log position."""
        self._changing = threading.Lock()
        self._written: WeakKeyDictionary[Overlay, _Written] = WeakKeyDictionary()

    def of(self, view: GraphView, space: str | None = None, *, noted: bool = True) -> RecallIndex:
        """Return the index of one space as seen by a view.

        Args:
            view: a snapshot or a transaction's view.
            space: the name of the space, or None for memories without one.
            noted: whether to record the read, so that a serializable transaction conflicts with concurrent inserts and
                deletes of memories. Pass False if slightly stale results are acceptable.
        """
        if isinstance(view, Recorder):
            if noted:
                view.nodes_with_label(LABEL)
            view = view.overlay
        if isinstance(view, Overlay):
            return self._with_own(view).get(space, _NOTHING)
        assert isinstance(view, Snapshot)
        return self._at(view).get(space, _NOTHING)

    def _at(self, view: Snapshot) -> Spaces:
        return self._states.get_or_load(view.position, lambda: (self._made(view), 1), check_cancelled)

    def _made(self, view: Snapshot) -> Spaces:
        """Build a snapshot's indexes from the nearest earlier cached state, or else by scanning the graph."""
        before = max((held for held in self._states.keys() if held < view.position), default=None)  # noqa: SIM118
        known = None if before is None else self._states.peek(before)
        if before is not None and known is not None:
            with suppress(HistoryUnavailable):  # the log since then has expired
                commits = self._history.changes(before, view.position)
                touched = _joined([_touched(commit.changeset, self._keys) for commit in commits])
                return self._brought_up(known, view, touched)
        slots = slots_of(view.nodes_with_label(LABEL))
        found = read_memories(view, slots, self.embedder)
        return {space: RecallIndex().changed(memories) for space, memories in found.items()}

    def _with_own(self, overlay: Overlay) -> Spaces:
        overlay.changes.seal()
        rolled_back = overlay.changes.rollbacks
        known = self._written.pop(overlay, None)
        if known is None or known.rolled_back != rolled_back:
            known = _Written(self._at(overlay.base), rolled_back)
        known.spaces = self._brought_up(known.spaces, overlay, known.touched(overlay, self._keys))
        self._written[overlay] = known
        return known.spaces

    def _brought_up(self, spaces: Spaces, view: GraphView, touched: _Touched) -> Spaces:
        """Return ``spaces`` with the touched memories re-read from ``view``."""
        ids = touched.nodes
        if len(touched.deleted_links):
            unlinked = [index.linked_by(touched.deleted_links) for index in spaces.values()]
            ids = np.unique(np.concatenate([ids, *unlinked]))
        if not len(ids):
            return spaces
        slots = view.slots_of_ids(Element.NODE, ids)
        found = read_memories(view, slots[slots >= 0], self.embedder)
        changed = dict(spaces)
        for space in {*spaces, *found}:
            memories = found.get(space, [])
            index = spaces.get(space) or RecallIndex()
            gone = np.setdiff1d(ids, np.array([memory.id for memory in memories], np.int64))
            if memories or len(index.rows_of(gone)):
                changed[space] = index.changed(memories, gone.tolist(), self._changing)
        return changed


class _Touched(Struct, frozen=True):
    """Elements whose changes may affect the index."""

    nodes: IntArray = _NO_IDS
    """Ids of created, changed or deleted nodes."""
    deleted_links: IntArray = _NO_IDS
    """Ids of deleted relationships."""


def _joined(parts: Sequence[_Touched]) -> _Touched:
    if len(parts) == 1:
        return parts[0]
    nodes = np.concatenate((_NO_IDS, *(part.nodes for part in parts)))
    return _Touched(np.unique(nodes), np.concatenate((_NO_IDS, *(part.deleted_links for part in parts))))


def _touched(changeset: Changeset, keys: Sequence[str]) -> _Touched:
    nodes = [np.arange(new.first_id, new.first_id + new.count) for new in changeset.new_nodes if LABEL in new.labels]
    for made in changeset.new_relationships:
        nodes += [made.sources] if made.type == IN_SESSION else [made.targets] if made.type == NEXT else []
    nodes += [put.ids for put in changeset.properties if put.element is Element.NODE and put.key in keys]
    nodes += [put.ids for put in changeset.labels]
    nodes.append(changeset.delete_nodes)
    return _Touched(np.unique(np.concatenate(nodes)), changeset.delete_relationships)


class _Written(Struct):
    """A transaction's indexes, and which of its writes they already include."""

    spaces: Spaces
    rolled_back: int
    node_chunks: int = 0
    relationship_chunks: int = 0
    patches: dict[str, dict[int, Value]] = field(default_factory=dict)
    labels: dict[tuple[str, bool], BitMap] = field(default_factory=dict)
    dead_nodes: BitMap = field(default_factory=BitMap)
    dead_relationships: BitMap = field(default_factory=BitMap)

    def touched(self, overlay: Overlay, keys: Sequence[str]) -> _Touched:
        """Return the elements that the transaction changed since the last call."""
        changes = overlay.changes
        slots = BitMap()
        for chunk in changes.nodes.items[self.node_chunks :]:
            if LABEL in chunk.labels:
                slots.add_range(chunk.start, chunk.start + chunk.count)
        for made in changes.relationships.items[self.relationship_chunks :]:
            if made.type in (IN_SESSION, NEXT):
                slots |= BitMap((made.sources if made.type == IN_SESSION else made.targets).astype(np.uint32))
        self.node_chunks, self.relationship_chunks = len(changes.nodes.items), len(changes.relationships.items)
        for key in keys:
            patches = changes.patches.get((Element.NODE, key))
            if patches:
                seen = self.patches.get(key, {})
                slots |= BitMap([slot for slot, value in patches.items() if seen.get(slot, seen) is not value])
                self.patches[key] = patches.copy()
        for added, table in ((True, changes.labels_added), (False, changes.labels_removed)):
            for label, nodes in table.items():
                slots |= nodes ^ self.labels.get((label, added), BitMap())
                self.labels[label, added] = nodes
        slots |= changes.dead_nodes - self.dead_nodes
        links = changes.dead_relationships - self.dead_relationships
        self.dead_nodes, self.dead_relationships = changes.dead_nodes, changes.dead_relationships
        return _Touched(
            np.sort(overlay.ids(Element.NODE, slots_of(slots))), overlay.ids(Element.RELATIONSHIP, slots_of(links))
        )
