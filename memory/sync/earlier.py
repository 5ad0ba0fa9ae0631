"""Read from the history what no record tells: the names that nodes have lost, and the earlier values of memories."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterable, Mapping
from contextlib import suppress
from typing import Any

import numpy as np

from memoradb.core.columnar.columns import Column
from memoradb.core.concurrency.pieces import checked
from memoradb.core.encoding.serde import encode
from memoradb.core.errors import HistoryUnavailable
from memoradb.storage.changeset import Changeset
from memoradb.storage.erasure.reused import ErasedIds
from memoradb.storage.view import Element, GraphView

from ..call import Call
from ..graph.said import said
from ..model.deleted import deleted_by
from ..schema import BOOKKEEPING
from ..upgrading import is_upgrade
from .field_merge import members_in, with_changes
from .nodes import KINDS, NAMED, name_of
from .records import Name
from .versions import Replaced, fingerprint, merged


class Earlier:
    """Replays the retained history of the nodes that have changed, apart from the erased ones."""

    def __init__(self, call: Call) -> None:
        assert call.context.past is not None, "memories are in a database"
        history = call.context.past.history
        self.lost_names: set[Name] = set()
        """Of the nodes that were deleted, or have moved to another space. What a rule deleted last is left out."""
        self._replaced = defaultdict[int, Counter[int]](Counter)
        self._unrecorded = defaultdict[int, Counter[int]](Counter)
        """The values that were replaced after a node's record was last written."""
        self._stamps: dict[int, Replaced] = {}
        """Those of ``field_merge``, for the edits of metadata after a node's record was last written."""
        self._unlinked = defaultdict[int, list[tuple[str, int]]](list)
        self._labels: dict[int, set[str]] = {}
        self._values: dict[int, dict[str, Any]] = {}
        self._links: dict[int, tuple[int, str, int]] = {}
        self._changed: set[int] = set()
        self._deleted_links: set[int] = set()
        horizon = history.horizon
        with suppress(HistoryUnavailable):
            erased = ErasedIds(history, call.state.engine.storage.snapshot())
            for commit in history.changes(horizon, call.context.position):
                call.context.check()
                erased.follow(commit.changeset)
                if not is_upgrade(commit.changeset):  # it replaces nothing that was said
                    self._changed |= _changed_by(commit.changeset)
                self._deleted_links.update(commit.changeset.delete_relationships.tolist())
            self._changed -= erased.nodes
            if not (self._changed or self._deleted_links):
                return
            if horizon:
                with suppress(HistoryUnavailable):  # a database in memory keeps changes, but no state before them
                    self._read(history.at(horizon))
            for commit in history.changes(horizon, call.context.position):
                call.context.check()
                self._apply(commit.changeset, commit.time_us)

    def replaced(self, node: int, recorded: Replaced, names: Mapping[int, Name]) -> Replaced:
        """Count the values and links that a node has lost. ``names`` has those of the nodes that exist.

        ``recorded`` are the counts of an earlier group, which may know edits that this history never had.
        """
        if node not in self._replaced and node not in self._unlinked:
            return {}
        links = (fingerprint((type, names[end]), b"") for type, end in self._unlinked[node] if end in names)
        counts = merged(Counter(recorded) + self._unrecorded[node], self._replaced[node] + Counter(links))
        return merged(counts, self._stamps.get(node, {}))

    def unlinked_ends(self, nodes: Iterable[int]) -> list[int]:
        """Return the nodes to which some nodes have lost a link."""
        return [end for node in nodes for _, end in self._unlinked.get(node, ())]

    def _read(self, view: GraphView) -> None:
        slots = view.slots_of_ids(Element.NODE, np.array(sorted(self._changed), np.int64))
        slots = slots[slots >= 0]
        ids = view.ids(Element.NODE, slots).tolist()
        for id, slot in zip(ids, checked(slots.tolist()), strict=True):
            self._begin([id], view.node_labels(slot))
        self._put(ids, view.all_properties(Element.NODE, slots))
        slots = view.slots_of_ids(Element.RELATIONSHIP, np.array(sorted(self._deleted_links), np.int64))
        slots = slots[slots >= 0]
        starts, ends = (view.ids(Element.NODE, nodes).tolist() for nodes in view.endpoints(slots))
        links = zip(starts, view.relationship_type(slots), ends, strict=True)
        self._links.update(zip(view.ids(Element.RELATIONSHIP, slots).tolist(), links, strict=True))

    def _begin(self, ids: Iterable[int], labels: tuple[str, ...]) -> None:
        if any(label in KINDS and label not in NAMED for label in labels):
            for id in self._changed.intersection(ids):
                self._labels[id] = set(labels)
                self._values[id] = {}

    def _put(self, ids: list[int] | range, columns: Mapping[str, Column]) -> None:
        if self._values.keys().isdisjoint(ids):
            return
        for key in columns.keys() - BOOKKEEPING:
            for id, value in zip(ids, columns[key].values(), strict=True):
                if id in self._values:
                    self._values[id][key] = value

    def _apply(self, changes: Changeset, time_us: int) -> None:
        before = {id: (self._name(id), self._fingerprints(id)) for id in _changed_by(changes) if id in self._values}
        metadata = {id: self._values[id].get("metadata") for id in before}
        for new in changes.new_nodes:
            ids = range(new.first_id, new.first_id + new.count)
            self._begin(ids, new.labels)
            self._put(ids, new.properties)
        for put in changes.properties:
            if put.element is Element.NODE:
                self._put(put.ids.tolist(), {put.key: put.values})
        for put in changes.labels:
            for id in self._labels.keys() & put.ids.tolist():
                (self._labels[id].discard if put.remove else self._labels[id].add)(put.label)
        deleted = set(changes.delete_nodes.tolist())
        if deleted_by(changes) is not None:  # a rule of retention applies only to this store
            self.lost_names -= {name for id, (name, _) in before.items() if id in deleted}
            return
        self._apply_links(changes)
        for id, (name, fingerprints) in checked(before.items()):
            if name and (id in deleted or name != self._name(id)):
                self.lost_names.add(name)
            lost = sorted(fingerprints - self._fingerprints(id))
            self._replaced[id].update(lost)
            self._unrecorded[id].update(lost)
            if (now := self._values[id].get("metadata")) != metadata[id]:
                stamps = self._stamps.get(id, {})
                self._stamps[id] = with_changes(stamps, members_in(metadata[id]), members_in(now), time_us)
        for put in changes.properties:
            if put.element is Element.NODE and put.key == "synced":
                for id in put.ids.tolist():
                    self._unrecorded.pop(id, None)
                    self._stamps.pop(id, None)

    def _apply_links(self, changes: Changeset) -> None:
        for new in changes.new_relationships:
            for id in self._deleted_links.intersection(range(new.first_id, new.first_id + new.count)):
                self._links[id] = int(new.sources[id - new.first_id]), new.type, int(new.targets[id - new.first_id])
        for id in self._links.keys() & changes.delete_relationships.tolist():
            start, type, end = self._links[id]
            if type != "NEXT":
                self._unlinked[start].append((type, end))

    def _name(self, id: int) -> Name:
        values = self._values[id]
        label = next((label for label in KINDS if label in self._labels[id]), None)
        if label is None or any(values.get(key) is None for key in KINDS[label]):
            return b""
        return name_of(label, str(values.get("id")), str(values.get("space") or ""))

    def _fingerprints(self, id: int) -> set[int]:
        labels, values = self._labels[id], self._values[id]
        cells = list(said(labels, values).items())
        if values.get("ended_by"):
            # If the successor was deleted, an old copy's first round makes this end its own. That is no edit.
            cells += said(labels, values | {"ended_by": None, "own_valid_to": None}).items()
        return {fingerprint((field, b""), encode(value)) for field, value in cells}


def _changed_by(changes: Changeset) -> set[int]:
    ids = set(changes.delete_nodes.tolist())
    for put in changes.properties:
        if put.element is Element.NODE and put.key not in BOOKKEEPING:
            ids.update(put.ids.tolist())
    for put in changes.labels:
        ids.update(put.ids.tolist())
    return ids
