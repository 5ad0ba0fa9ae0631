"""The graph that is left of a checkpoint that has lost files, for a salvage that has no whole state as recent.

The rows of the relationships and their adjacency hold the same facts, so either replaces the other. Nothing else is
stored twice. Lost names become placeholders, lost ids new ones, and lost values null. If it is no longer known which
elements were deleted, only those stay that are certain to exist, so that no deleted data comes back.
"""

from __future__ import annotations

from collections.abc import Collection
from typing import Final

import numpy as np
from msgspec.structs import replace
from pyroaring import BitMap

from memoradb.core.columnar.columns import IntArray
from memoradb.core.errors import CorruptionError
from memoradb.core.numeric.arrays import slots_of

from ..disk.derived import is_derived
from ..disk.section import chunk_slice
from ..disk.vfs import Vfs
from ..graph.bitmaps import bitmap_of, slots_except
from ..graph.slots import ENDS, ElementTable
from ..index.declared import Postponed
from ..properties.reclaim import purge
from ..properties.remains import patch_columns
from ..store.apply import bury_nodes, bury_relationships
from ..store.graph_store import GraphStore
from ..view import Element, definition_from_value
from .adjacency import UNRECLAIMED, stored_edges
from .contents import FOLDERS, ROWS, Pin, dump, load
from .files import open_checkpoint
from .manifest import DENSE_FORMAT, Manifest

_KEPT: Final = ("/keys", "/propert", "/labels", "/notes", "/requests")
"""What the names of those sections contain that are loaded as they are. The topology is built again."""


class Remains:
    """A private store with all that the intact files hold. Replay the log if ``has_ids``, and then call ``finish``."""

    def __init__(self, vfs: Vfs, directory: str, manifest: Manifest, damaged: Collection[str]) -> None:
        """Load a checkpoint without the files whose paths are ``damaged``.

        Raises:
            CorruptionError: too much is lost.
        """
        files = [file for file in manifest.files if not is_derived(file.path)]
        intact = replace(manifest, files=[file for file in files if file.path not in damaged])
        self._manifest = manifest
        self._sections = dict(open_checkpoint(vfs, directory, intact))
        self._lost = {file.section for file in files} - self._sections.keys()
        self.losses: list[str] = []
        """What is gone, as noun phrases."""
        self.has_ids = True
        """Whether the elements have the ids by which the log refers to them."""
        self.store = self._load()
        self._nodes_top = self.store.nodes.count

    def _has_lost(self, prefix: str) -> bool:
        return any(name.startswith(prefix) for name in self._lost)

    def _load(self) -> GraphStore:
        topology = GraphStore(self._manifest.database)
        self._add_nodes(topology)
        self._add_relationships(topology)
        sections = {name: section for name, section in self._sections.items() if any(part in name for part in _KEPT)}
        if self._has_lost("nodes/requests"):  # a retry then gets ``OutcomeUnknown``
            sections.pop("nodes/requests", None)
        for folder in FOLDERS.values():
            self.losses += patch_columns(folder, sections, self._lost)
        store = load({section.name: section for section in dump(Pin(topology))} | sections)
        store.position = self._manifest.position
        store.keep_requests()
        if "nodes/indexes" in self._lost:
            self.losses.append("the indexes and constraints")
        else:
            definitions = map(definition_from_value, self._sections["nodes/indexes"].metadata["definitions"])
            store.indexes = {definition.name: Postponed(definition) for definition in definitions}
        if "nodes/labels" in self._lost:
            self.losses.append("the labels")
        return store

    # --- topology

    def _state(self, folder: str) -> tuple[int, BitMap] | None:
        """Return the next id and the deleted slots of the nodes or relationships, unless they are lost."""
        if (state := self._sections.get(f"{folder}/state")) is None:
            return None
        return state.metadata["next_id"], BitMap.deserialize(state.arrays["dead"].tobytes())

    def _ids(self, folder: str, count_max: int, next_id: int) -> IntArray:
        """Return the id of each slot. If they are lost, return ``count_max`` that no element has ever had."""
        if self._has_lost(f"{folder}/elements"):
            self.has_ids = False
            self.losses.append(f"the ids of {folder}, which have new ones")
            return next_id + np.arange(count_max)
        table = ElementTable()
        table.load(self._sections, f"{folder}/elements", next_id, BitMap())
        return table.ids_of(np.arange(table.count))

    def _add_nodes(self, store: GraphStore) -> None:
        state = self._state("nodes")
        if state is None and self._has_lost("nodes/elements"):
            raise CorruptionError("No file tells how many nodes there are.")
        next_id, dead = state or (0, BitMap())
        store.nodes.append(self._ids("nodes", next_id, next_id))  # each slot has taken an id
        store.nodes.retire(next_id - 1)
        store.nodes.dead = dead

    def _add_relationships(self, store: GraphStore) -> None:
        count = sum(file.rows for file in self._manifest.files if file.section.startswith(f"{ROWS}-"))
        rows = {name: np.zeros(count, np.int64) for name in ENDS}
        known, adjacent = BitMap(), BitMap()
        for name, section in self._sections.items():
            if name.startswith(f"{ROWS}-"):
                chunk = chunk_slice(int(name.removeprefix(f"{ROWS}-")), count)
                known.add_range(chunk.start, chunk.stop)
                for column in ENDS:
                    rows[column][chunk] = section.arrays[column]
        for code, sources, targets, slots in stored_edges(self._sections, store.nodes.count):
            adjacent |= bitmap_of(slots)
            for column, values in zip(ENDS, (code, sources, targets), strict=True):
                rows[column][slots] = values
        everything = BitMap(range(count))
        next_id, dead = self._state("edges") or (count, everything - self._certain(adjacent))
        if unknown := everything - known - adjacent - dead:
            self.losses.append(f"{len(unknown):,} relationships")
        for type in self._types(int(rows["type_code"].max(initial=-1)) + 1):
            store.type_code(type)
        table = store.relationships
        if count:
            table.extend(self._ids("edges", count, next_id), len(store.types) - 1, rows["source"], rows["target"])
            table.type_code[:count] = rows["type_code"]
        table.retire(next_id - 1)
        for code, slots in table.by_type_code(np.arange(count)):
            store.link(store.types[code], rows["source"].take(slots), rows["target"].take(slots), slots)
        bury_relationships(store, slots_of(dead | unknown))
        store.fold()

    def _certain(self, adjacent: BitMap) -> BitMap:
        """Return the relationships that exist according to the adjacency alone."""
        can_tell = self._manifest.format > DENSE_FORMAT and UNRECLAIMED not in self._lost
        if not can_tell or any(map(self._has_lost, ("edges/adjacency", "edges/fresh", "edges/rare"))):
            self.losses.append("the relationships that cannot be told from deleted ones")
        if not can_tell:
            return BitMap()
        deleted = self._sections.get(UNRECLAIMED)
        return adjacent if deleted is None else adjacent - bitmap_of(deleted.arrays["slots"].astype(np.int64))

    def _types(self, count: int) -> list[str]:
        """Return the names of the relationship types. If they are lost, return ``count`` placeholders."""
        if "edges/types" in self._sections:
            return self._sections["edges/types"].metadata["types"]
        if count:
            self.losses.append(f"the relationship types, which are now `LOST_0` to `LOST_{count - 1}`")
        return [f"LOST_{code}" for code in range(count)]

    # --- after the replay

    def finish(self) -> Pin:
        """Return the store for its checkpoint. It has no index contents, and no value that is not in use."""
        store = self.store
        if "nodes/state" in self._lost or self._has_lost("nodes/elements"):
            self._bury_doubtful_nodes()
        if "nodes/notes" in self._lost:
            store.notes = {}  # the later ones build on them
            self.losses.append("the store's own settings, its users and their rights, and the receipts of erasures")
        store.indexes = {name: Postponed(index.definition) for name, index in store.indexes.items()}
        store.undo.prune(None)
        for element, columns in store.columns.items():
            for column in columns.values():
                purge(column, store.table(element).dead, lambda: None)
        store.refresh()
        return Pin(store)

    def _bury_doubtful_nodes(self) -> None:
        """Delete the slots of the checkpoint that may be those of deleted nodes, or of none."""
        store, table = self.store, self.store.relationships
        living = slots_except(table.dead, 0, table.count)
        ends = np.concatenate([table.source.take(living), table.target.take(living)]).astype(np.int64)
        certain = bitmap_of(ends).union(*store.labels.values())
        if "nodes/state" in self._lost:  # a deleted node loses its labels at once, but its values only later
            what = "a label or a relationship"
        else:
            what = "a label, a property or a relationship"
            certain = certain.union(*(column.owners for column in store.columns[Element.NODE].values()))
        if doubtful := BitMap(range(self._nodes_top)) - certain - store.nodes.dead:
            bury_nodes(store, slots_of(doubtful))
            self.losses.append(f"any nodes without {what}")
