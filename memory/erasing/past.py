"""Every version of the memory graph that the history retains, held in memory for one erasure."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence
from typing import Any, Final

import numpy as np
from msgspec import Struct
from pyroaring import BitMap

from memoradb.core.arrays import slots_of
from memoradb.core.columns import Column, IntArray
from memoradb.core.errors import HistoryUnavailable
from memoradb.core.pieces import checked
from memoradb.storage.changeset import Changeset
from memoradb.storage.erasure.receipts import erasures, ids_of
from memoradb.storage.erasure.reused import ErasedIds
from memoradb.storage.view import Element, GraphView

from ..call import Call
from ..model.former import FORMER, former_in
from ..schema import BOOKKEEPING, REQUIRED

_CODES: Final = frozenset(
    (
        *("id", "key", "keys", "left_out", "digests", "job", "last", "turn", "status", "source", "role", "client"),
        *("ended_by", "replaces", "checked", "revision", "retracted_text", "retracted_fact", "distilled", "judged"),
        *("refers_to", "own_refers_to", "imported_from", "copy_of", "holds_with", "sources", "removed"),
        *("message", "excluded", "follows", "kind", "inferred", "corrects", "own_voice"),
    )
)
"""The properties that hold ids, hashes and fixed words, which a search for a text would match by chance."""
_HASH: Final = re.compile(r"[0-9a-f]{16,}|^(?:split|import):|^(?=.*[a-z])(?=.+[A-Z])[\w-]{16}$", re.ASCII)
"""Finds the keys that the memory layer makes itself."""


class Node(Struct, eq=False):
    """A node with all values that its properties have had, oldest first."""

    id: int
    labels: tuple[str, ...]
    kind: str
    values: dict[str, list[Any]] = {}
    links: list[tuple[str, bool, Node]] = []
    """The type, whether it is outgoing, and the other end of each relationship that it has ever had."""
    is_deleted: bool = False
    is_shared: bool = False
    """Whether it has been linked to a node of another program, or to one that the caller may not write."""

    def first(self, key: str) -> Any:
        """Return the first value of a property."""
        return self.values.get(key, (None,))[0]

    def last(self, key: str) -> Any:
        """Return the latest value of a property."""
        return self.values.get(key, (None,))[-1]

    @property
    def space(self) -> str:
        """The name of its space; empty for the default one."""
        return str(self.last("space") or "")

    @property
    def is_protected(self) -> bool:
        """Whether it is locked or on hold."""
        return bool(self.last("locked") or self.last("held"))

    def texts(self, *keys: str) -> list[str]:
        """Return the strings in all versions of some properties, or of all that hold words."""
        found: list[str] = []
        if not keys and self.kind == "Memory":  # a program may have chosen the key
            found += (key for key in self.texts("key") if not _HASH.search(key))
        for key in keys or (self.values.keys() - _CODES) | ({"id"} if self.kind == "Session" else set()):
            for value in self.values.get(key, ()):
                if isinstance(value, str):
                    found.append(value)
                elif key == FORMER:
                    found += former_in(value).texts
                elif isinstance(value, list):
                    found += (one for one in value if isinstance(one, str))
        return found

    def ends(self, *types: str, outgoing: bool) -> list[Node]:
        """Return the nodes that relationships of these types have ever linked it to."""
        return [end for type, is_out, end in self.links if is_out == outgoing and type in types]


class Past:
    """The memory layer's nodes in the spaces that the caller may write, apart from those already erased."""

    def __init__(self, call: Call) -> None:
        assert call.context.past is not None, "memories are in a database"
        history, rights = call.context.past.history.with_expired(), call.context.caller.spaces
        self._nodes: dict[int, Node] = {}
        self._links: list[tuple[str, int, int]] = []
        self.reasons: list[tuple[int, str, set[int]]] = []
        """The number, the reason and the written nodes of each transaction that has a reason."""
        latest = call.state.engine.storage.snapshot()
        erased = ErasedIds(history, latest)
        # If a receipt has the id of a live node, an earlier release may have purged its creation from the log.
        named, _ = ids_of(erasures(latest.notes))
        slots = latest.slots_of_ids(Element.NODE, named)
        self._read_nodes(latest, BitMap(slots[slots >= 0].tolist()))
        reused = list(self._nodes)
        present = None
        if horizon := history.horizon:
            try:
                self._read(history.at(horizon))
            except HistoryUnavailable:  # a database in memory keeps the latest changes, but no state before them
                self._read(present := history.at(call.context.position))
        for commit in history.changes(horizon, call.context.position):
            call.context.check()
            erased.follow(commit.changeset)
            written = self._apply(commit.changeset)
            if (origin := commit.changeset.origin) and origin.reason:
                self.reasons.append((commit.transaction, origin.reason, written))
        if present is not None:  # again, so that these values are the last
            self._read(present)
        for id in reused:
            self._nodes[id].is_deleted = False
        gone = erased.nodes
        self.reasons = [one for one in self.reasons if not any(id in gone for id in one[2])]
        self._nodes = {
            id: node
            for id, node in self._nodes.items()
            if id not in gone and all(key in node.values for key in REQUIRED[node.kind])
            if rights is None or node.space in rights.write
        }
        for type, source, target in checked(self._links):
            start, end = self._nodes.get(source), self._nodes.get(target)
            if start and end:
                start.links.append((type, True, end))
                end.links.append((type, False, start))
            elif (own := start or end) and source not in gone and target not in gone:
                own.is_shared = True
        self._kinds = defaultdict[str, list[Node]](list)
        for node in self._nodes.values():
            if node.kind != "Session" or node.links or "last" in node.values:
                self._kinds[node.kind].append(node)

    def of(self, *kinds: str) -> list[Node]:
        """Return the nodes of some kinds, or all."""
        return [node for kind in kinds or REQUIRED for node in self._kinds[kind]]

    def _read_nodes(self, view: GraphView, only: BitMap | None = None) -> None:
        for label in REQUIRED:
            labelled = view.nodes_with_label(label)
            slots = slots_of(labelled if only is None else labelled & only)
            ids = view.ids(Element.NODE, slots)
            for slot, id in zip(slots.tolist(), ids.tolist(), strict=True):
                self._nodes.setdefault(id, Node(id, view.node_labels(slot), label))
            self._put(ids, view.all_properties(Element.NODE, slots))

    def _read(self, view: GraphView) -> None:
        self._read_nodes(view)
        slots = view.relationships()
        sources, targets = (view.ids(Element.NODE, ends).tolist() for ends in view.endpoints(slots))
        self._link(view.relationship_type(slots), sources, targets)

    def _apply(self, changes: Changeset) -> set[int]:
        written: set[int] = set()
        for new in changes.new_nodes:
            if kind := next((label for label in REQUIRED if label in new.labels), None):
                ids = range(new.first_id, new.first_id + new.count)
                self._nodes.update((id, Node(id, new.labels, kind)) for id in ids)
                self._put(np.array(ids), new.properties)
                written.update(ids)
        for put in changes.properties:
            if put.element is Element.NODE:
                self._put(put.ids, {put.key: put.values})
                written.update(put.ids.tolist())
        for links in changes.new_relationships:
            sources, targets = links.sources.tolist(), links.targets.tolist()
            self._link([links.type] * links.count, sources, targets)
            written.update(sources, targets)
        for id in changes.delete_nodes.tolist():
            written.add(id)
            if id in self._nodes:
                self._nodes[id].is_deleted = True
        return written

    def _put(self, ids: IntArray, columns: Mapping[str, Column]) -> None:
        nodes = list(map(self._nodes.get, ids.tolist()))
        for key in columns.keys() - BOOKKEEPING if any(nodes) else ():
            for node, value in zip(nodes, columns[key].values(), strict=True):
                if node and (value is not None or key in node.values):
                    node.values.setdefault(key, []).append(value)

    def _link(self, types: Collection[str], sources: Sequence[int], targets: Sequence[int]) -> None:
        links = zip(types, sources, targets, strict=True)
        self._links += (link for link in links if link[1] in self._nodes or link[2] in self._nodes)
