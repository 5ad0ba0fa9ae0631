"""Reads of nodes, relationships and properties at a log position. ``Snapshot`` adds index lookups."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Any, Final
from weakref import ref

import numpy as np
from numpy.typing import NDArray
from pyroaring import BitMap

from memoradb.core.arrays import distinct, is_run
from memoradb.core.cancellation import check_cancelled
from memoradb.core.columns import BoolArray, Column, ConstantColumn, IntArray
from memoradb.core.errors import SnapshotTooOld
from memoradb.core.limits import BATCH_ROWS
from memoradb.core.name_sets import NameSets
from memoradb.core.values import Value

from ..graph.adjacency import AdjacencyState
from ..graph.bitmaps import bitmap_of, contained, mask_of
from ..graph.sums import neighbour_sums
from ..view import (
    Direction,
    Element,
    Fact,
    IndexDefinition,
    LoopFree,
    Neighbours,
    Number,
    part_of,
    sums_of,
)
from .facts import holds
from .graph_store import GraphStore

_NONE = np.zeros(0, np.int64)

SCAN_ROWS_MIN: Final = 256
SCAN_GAP_MAX: Final = 8
"""The fewest slots, and their largest mean distance, for which a column is tested for any value in their range."""

LABELS_AT_ONCE_MIN: Final = 64
"""Minimum number of nodes for which labels are read per label instead of per node."""

LABEL_MASKS_MAX: Final = 60
"""Maximum number of labels in the graph for which reading all labels caches a mask of each."""


class Elements:
    """An immutable view of nodes and relationships. Several readers may share it."""

    _nodes: BitMap | None = None
    _labels_read = 0
    _all_labels: tuple[NDArray[np.uint8], list[tuple[str, ...]]] | None = None
    """The ``NameSets`` of all slots, built once ``_labels_read`` exceeds their number, if there are few sets."""

    def __init__(self, store: GraphStore) -> None:
        self.store = store
        self.position = store.position
        self.nodes_top = store.nodes.count
        self.relationships_top = store.relationships.count
        self._labels = store.labels.pinned()
        self._dead_nodes = store.nodes.dead
        self._dead_relationships = store.relationships.dead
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
        self._facts: dict[Fact, bool] = {}

    # --- names

    def labels(self) -> Sequence[str]:
        return sorted(n for n, b in self._labels.items() if len(b))

    def relationship_types(self) -> Sequence[str]:
        return sorted(self._adjacency)

    def property_keys(self) -> Sequence[str]:
        return sorted({key for element in Element for key in self.keys_of(element)})

    def keys_of(self, element: Element) -> Sequence[str]:
        """Return the sorted property keys of nodes or relationships."""
        # Columns are in creation order, so those added after this snapshot come last.
        count = self._node_keys if element is Element.NODE else self._relationship_keys
        return sorted(list(self.store.columns[element])[:count])

    def is_by_id(self, element: Element) -> bool:
        """Return whether slot order equals id order."""
        return self.store.table(element).runs.order is None

    def type_codes(self, slots: IntArray) -> NDArray[Any]:
        """Return the type code of each relationship."""
        return self.store.relationships.type_code.take(slots)

    def type_names(self, codes: NDArray[Any]) -> dict[str, int]:
        """Return a mapping from type name to code for the given codes."""
        return {self.store.types[code]: code for code in codes.tolist()}

    # --- nodes

    def node_count(self) -> int:
        return self.nodes_top - len(self._dead_nodes)

    def nodes(self) -> BitMap:
        found = self._nodes
        if found is None:
            found = self._nodes = BitMap(range(self.nodes_top)) - self._dead_nodes
        return found

    def nodes_with_label(self, label: str) -> BitMap:
        found = self._labels.get(label)
        return BitMap() if found is None else found

    def has_label(self, slots: IntArray, label: str) -> BoolArray:
        bitmap = self._labels.get(label)
        if bitmap is None:
            return np.zeros(len(slots), np.bool_)
        if len(slots) < 64:
            return contained(slots, bitmap)
        return self._mask(label, bitmap, self.nodes_top).take(slots)

    def _mask(self, name: str | None, bitmap: BitMap, size: int) -> BoolArray:
        mask = self._masks.get(name)
        if mask is None:
            mask = self._masks[name] = mask_of(bitmap, size)
        return mask

    def node_labels(self, slot: int) -> tuple[str, ...]:
        return tuple(n for n, b in self._labels.items() if slot in b)

    def node_is_live(self, slot: int) -> bool:
        return 0 <= slot < self.nodes_top and slot not in self._dead_nodes

    # --- relationships

    def relationship_count(self) -> int:
        return self.relationships_top - len(self._dead_relationships)

    def relationships(self, types: Sequence[str] | None = None) -> IntArray:
        states = [] if types is None else self._states(list(dict.fromkeys(types)))
        if states and 8 * sum(state.size + state.delta.count for state in states) < self.relationships_top:
            parts = [part for state in states for part in (state.outgoing.relationship, state.delta.edges()[2])]
            slots = np.sort(np.concatenate(parts)).astype(np.int64)
            return self._without_dead(slots[: slots.searchsorted(self.relationships_top)])
        slots = np.arange(self.relationships_top)
        if types is not None:
            codes = [self.store.type_codes[t] for t in types if t in self._adjacency]
            slots = slots.compress(np.isin(self.store.relationships.type_code[: self.relationships_top], codes))
        return self._without_dead(slots)

    def _without_dead(self, slots: IntArray) -> IntArray:
        if not len(self._dead_relationships) or not len(slots):
            return slots
        return slots.compress(self._alive(slots))

    def _alive(self, relationships: IntArray) -> BoolArray:
        """Return a mask of the relationships that are not deleted. Slots must exist in this snapshot."""
        dead = self._dead_relationships
        if len(relationships) < 64:
            return ~contained(relationships, dead)
        return ~self._mask(None, dead, self.relationships_top).take(relationships)

    def relationship_type(self, slots: IntArray) -> list[str]:
        types = self.store.types
        return [types[c] for c in self.store.relationships.type_code.take(slots).tolist()]

    def coded_types(self, slots: IntArray) -> tuple[NDArray[Any], Sequence[str]]:
        return self.type_codes(slots), self.store.types[:]

    def endpoints(self, slots: IntArray) -> tuple[IntArray, IntArray]:
        table = self.store.relationships
        return table.source.take(slots).astype(np.int64), table.target.take(slots).astype(np.int64)

    def relationship_is_live(self, slot: int) -> bool:
        return slot < self.relationships_top and slot not in self._dead_relationships

    # --- adjacency

    def _states(self, types: Sequence[str] | None) -> list[AdjacencyState]:
        if types is None:
            return list(self._adjacency.values())
        return [self._adjacency[t] for t in types if t in self._adjacency]

    def _follow(self, state: AdjacencyState, sources: IntArray, outgoing: bool) -> tuple[IntArray, IntArray, IntArray]:
        """Return ordered (source position, neighbour, relationship) arrays visible in this snapshot."""
        found = state.follow(sources, outgoing)
        relationships = found[2]
        if (state.delta.count or state.top > self.relationships_top) and len(relationships):
            found = _kept(found, relationships < self.relationships_top)
        if len(self._dead_relationships) and len(found[2]):
            found = _kept(found, self._alive(found[2]))
        return found

    def expand(self, sources: IntArray, types: Sequence[str] | None, direction: Direction) -> Neighbours:
        parts: list[tuple[IntArray, IntArray, IntArray]] = []
        for state in self._states(types):
            if direction is not Direction.IN:
                parts.append(self._follow(state, sources, True))
            if direction is not Direction.OUT:
                positions, nodes, relationships = self._follow(state, sources, False)
                if direction is Direction.BOTH and len(positions):
                    # The outgoing pass already returned the self-loops.
                    kept = np.flatnonzero(nodes != sources.take(positions))
                    positions, nodes, relationships = (
                        positions.take(kept),
                        nodes.take(kept),
                        relationships.take(kept),
                    )
                parts.append((positions, nodes, relationships))
        parts = [p for p in parts if len(p[0])]
        if not parts:
            return Neighbours(_NONE, _NONE, _NONE)
        if len(parts) == 1:
            return Neighbours(*parts[0])
        positions, nodes, relationships = (np.concatenate(c) for c in zip(*parts, strict=True))
        order = np.argsort(positions << 32 | relationships, kind="stable")  # merges the sorted parts in linear time
        return Neighbours(positions.take(order), nodes.take(order), relationships.take(order))

    def far_ends(self, sources: IntArray, types: Sequence[str] | None, direction: Direction) -> IntArray:
        parts: list[IntArray] = []
        for state in self._states(types):
            whole = not state.delta.count and state.top <= self.relationships_top and not len(self._dead_relationships)
            for outgoing in (True, False):
                if direction is not (Direction.IN if outgoing else Direction.OUT):
                    csr = state.outgoing if outgoing else state.incoming
                    parts.append(csr.ends(sources) if whole else self._follow(state, sources, outgoing)[1])
        if len(parts) == 1:
            return parts[0]
        return np.concatenate(parts) if parts else _NONE

    def expand_part(
        self, sources: IntArray, types: Sequence[str] | None, direction: Direction, first: int, stop: int
    ) -> Neighbours:
        states = self._states(types)
        plain = len(states) == 1 and direction is not Direction.BOTH and not len(self._dead_relationships)
        if not plain or states[0].delta.count or states[0].top > self.relationships_top:
            return part_of(self.expand(sources, types, direction), first, stop)
        csr = states[0].outgoing if direction is Direction.OUT else states[0].incoming
        inside = np.flatnonzero(sources < csr.rows)
        rows = sources.take(inside)
        starts = csr.offsets.take(rows).astype(np.int64) + first
        counts = np.maximum(np.minimum(csr.offsets.take(rows + 1), starts + (stop - first)) - starts, 0)
        ends = np.cumsum(counts)
        edges = np.repeat(starts - (ends - counts), counts) + np.arange(int(ends[-1]) if len(ends) else 0)
        nodes, relationships = csr.node.take(edges).astype(np.int64), csr.relationship.take(edges).astype(np.int64)
        return Neighbours(np.repeat(inside, counts), nodes, relationships)

    def adjacency_state(self, type: str) -> AdjacencyState | None:
        """Return the adjacency pinned for a relationship type, or None if the type is unknown."""
        return self._adjacency.get(type)

    @property
    def deleted_nodes(self) -> BitMap:
        """Slots of the nodes deleted as of this snapshot. Do not modify."""
        return self._dead_nodes

    @property
    def deleted_relationships(self) -> BitMap:
        """Slots of the relationships deleted as of this snapshot. Do not modify."""
        return self._dead_relationships

    def label_changes(self, since: Elements) -> dict[str, BitMap]:
        """Return, for each label, the nodes that gained or lost it since an older snapshot."""
        before, found = since._labels, {}
        for name, nodes in self._labels.items():
            known = before.get(name)
            if known is not nodes:  # bitmaps are copy-on-write, so the same object means no change
                found[name] = nodes if known is None else nodes ^ known
        return found

    def by_type(self, relationships: IntArray) -> Iterator[tuple[str, IntArray, IntArray]]:
        """Group relationships by type and yield (type, start nodes, end nodes)."""
        codes = self.store.relationships.type_code.take(relationships)
        starts, ends = self.endpoints(relationships)
        for code in distinct(codes).tolist():
            kept = np.flatnonzero(codes == code)
            yield self.store.types[code], starts.take(kept), ends.take(kept)

    @property
    def label_sets(self) -> Mapping[str, BitMap]:
        """The node bitmap of every label ever used, in order of first use. Do not modify."""
        return self._labels

    def indexes(self) -> Sequence[IndexDefinition]:
        return [self._indexes[n].definition for n in sorted(self._indexes)]

    def fact(self, fact: Fact) -> bool:
        known = self._facts.get(fact)
        if known is None:
            known = self._facts[fact] = holds(fact, self)
        return known

    def degrees(self, sources: IntArray, types: Sequence[str] | None, direction: Direction) -> IntArray:
        found = self._sums(sources, None, types, direction)
        if found is None:
            nodes = distinct(sources)  # a hub can occur in every row
            neighbours = self.expand(nodes, types, direction)
            return np.bincount(neighbours.source_position, minlength=len(nodes)).take(nodes.searchsorted(sources))
        return found

    def degree_max(self, types: Sequence[str] | None, direction: Direction) -> int | None:
        total = 0
        for state in self._states(types):
            for outgoing in (True, False):
                if direction is not (Direction.IN if outgoing else Direction.OUT):
                    most = (state.outgoing if outgoing else state.incoming).most
                    if most is None:
                        return None
                    total += most + state.delta.count
        return total

    def neighbour_sums(
        self, sources: IntArray, values: NDArray[Number], types: Sequence[str] | None, direction: Direction
    ) -> NDArray[Number]:
        found = self._sums(sources, values, types, direction)
        return sums_of(self.expand(sources, types, direction), values, len(sources)) if found is None else found

    def _sums(
        self, sources: IntArray, values: NDArray[Any] | None, types: Sequence[str] | None, direction: Direction
    ) -> NDArray[Any] | None:
        """Sum over neighbours directly on the adjacency arrays. Return None if the caller must expand."""
        names = [t for t in (self._adjacency if types is None else dict.fromkeys(types)) if t in self._adjacency]
        states = [self._adjacency[t] for t in names]
        if any(s.top > self.relationships_top for s in states) or len(self._dead_relationships) > 8 * len(sources):
            return None
        if len(self._dead_relationships) and values is not None and values.dtype != np.int64:
            return None  # subtracting deleted relationships from a float sum would be inexact
        if direction is Direction.BOTH and not all(self.fact(LoopFree(t)) for t in names):
            return None
        total: NDArray[Any] | None = None
        for outgoing in (True, False):
            if direction is (Direction.IN if outgoing else Direction.OUT):
                continue
            for state in states:
                sums = neighbour_sums(state, sources, outgoing, values, self.relationships_top)
                total = sums if total is None else total + sums
            if len(self._dead_relationships) and total is not None:
                total -= self._dead_sums(names, values, outgoing).take(sources)
        if total is None:
            return np.zeros(len(sources), np.int64 if values is None else values.dtype)
        return total

    def _dead_sums(self, types: Sequence[str], values: NDArray[Any] | None, outgoing: bool) -> IntArray:
        """Return, per node, the contribution of its deleted relationships of ``types``."""
        codes = [self.store.type_codes[t] for t in types]
        slots = np.asarray(self._dead_relationships.to_array(), np.int64)
        slots = slots.compress(np.isin(self.store.relationships.type_code.take(slots), codes))
        starts, ends = self.endpoints(slots)
        near, far = (starts, ends) if outgoing else (ends, starts)
        sums = np.zeros(self.nodes_top, np.int64)
        if values is not None:
            known = np.flatnonzero(far < len(values))
            near, far = near.take(known), far.take(known)
        np.add.at(sums, near, 1 if values is None else values.take(far))
        return sums

    def neighbours(self, slot: int, types: Sequence[str] | None, direction: Direction) -> BitMap:
        found: list[BitMap] = []
        for state in self._states(types):
            for outgoing in (True, False):
                if direction in (Direction.BOTH, Direction.OUT if outgoing else Direction.IN):
                    known = state.neighbours(slot, outgoing, self.relationships_top, self._dead_relationships)
                    if known is None:
                        known = bitmap_of(self._follow(state, np.array([slot], np.int64), outgoing)[1])
                    found.append(known)
        if len(found) == 1:
            return found[0]
        return BitMap.union(*found) if found else BitMap()

    # --- properties

    def property(self, element: Element, slots: IntArray, key: str) -> Column:
        column = self.store.columns[element].get(key)
        if column is None:
            return ConstantColumn(None, len(slots))
        found = column.gather(slots, self.position)
        self.check_undo()
        return found

    def item(self, element: Element, slot: int, key: str) -> Value:
        column = self.store.columns[element].get(key)
        if column is None:
            return None
        value = column.item(slot, self.position)
        if self.position < self.store.undo.horizon:
            self.check_undo()
        return value

    def property_stamp(self, keys: Sequence[str]) -> object | None:
        """Return a value that two snapshots share only if their common nodes agree in these properties, or None."""
        stamp: list[object] = []
        for column in map(self.store.columns[Element.NODE].get, keys):
            if column is None:
                stamp.append(None)
            elif (changed := column.last_change) <= self.position:
                stamp += ref(column), changed
            else:
                return None
        return stamp

    def last_change(self, keys: Sequence[str]) -> int:
        """Return the latest log position at which one of these properties of an existing node may have changed."""
        columns = map(self.store.columns[Element.NODE].get, keys)
        return max((column.last_change for column in columns if column is not None), default=0)

    def check_undo(self) -> None:
        """Raise SnapshotTooOld if needed undo was dropped. Call it after a read, as pruning is concurrent."""
        if self.position < self.store.undo.horizon:
            raise SnapshotTooOld(
                f"The state at position {self.position} is no longer kept: too much was changed since.",
                hint="Run it again; it will read the newest state.",
            )

    def _gathered(self, element: Element, slots: IntArray) -> Iterator[tuple[str, Column, BoolArray | None]]:
        """Yield each key that any of the elements has, its values, and a mask of its owners (None for all)."""
        # Most keys belong to a few labels or types, and so are absent from most batches of a scan.
        start, stop = (int(slots.min()), int(slots.max()) + 1) if len(slots) >= SCAN_ROWS_MIN else (0, 0)
        is_scan = 0 <= start < stop <= start + SCAN_GAP_MAX * len(slots)
        for key, column in self.store.columns[element].copy().items():
            if is_scan and column.is_null_in(start, stop, self.position):
                continue
            values = column.gather(slots, self.position)
            nulls = values.nulls()
            if nulls is None or not nulls.all():
                yield key, values, None if nulls is None else ~nulls
        self.check_undo()

    def all_properties(self, element: Element, slots: IntArray) -> dict[str, Column]:
        return {key: values for key, values, _ in self._gathered(element, slots)}

    def property_maps(self, element: Element, slots: IntArray) -> list[dict[str, Value]]:
        maps: list[dict[str, Value]] = [{} for _ in range(len(slots))]
        for key, values, mask in self._gathered(element, slots):
            check_cancelled()
            owners = maps
            if mask is not None:
                rows = np.flatnonzero(mask)
                owners, values = [maps[row] for row in rows.tolist()], values.take(rows)
            for owner, value in zip(owners, values.values(), strict=True):
                owner[key] = value
        return maps

    def key_sets(self, element: Element, slots: IntArray) -> NameSets:
        return NameSets.of_masks(((key, mask) for key, _, mask in self._gathered(element, slots)), len(slots))

    def labels_of(self, slots: IntArray) -> NameSets:
        if len(slots) < LABELS_AT_ONCE_MIN:
            return NameSets.of_rows(map(self.node_labels, slots.tolist()))
        before = self._labels_read
        self._labels_read += len(slots)
        if before <= self.nodes_top < before + len(slots):
            self._all_labels = self._encode_all_labels()
        if self._all_labels is None:
            return self._label_sets(slots)
        codes, sets = self._all_labels
        found = codes[slots.item(0) : slots.item(-1) + 1] if is_run(slots) else codes.take(slots)
        return NameSets(found.astype(np.int64), sets)

    def _encode_all_labels(self) -> tuple[NDArray[np.uint8], list[tuple[str, ...]]] | None:
        codes, known = np.empty(self.nodes_top, np.uint8), dict[tuple[str, ...], int]()
        for start in range(0, len(codes), BATCH_ROWS):
            stop = min(start + BATCH_ROWS, len(codes))
            part = self._label_sets(np.arange(start, stop))
            numbers = [known.setdefault(names, len(known)) for names in part.sets]
            if len(known) > LABELS_AT_ONCE_MIN:  # a batch must not have more sets than nodes
                return None
            codes[start:stop] = np.take(numbers, part.codes)
        return codes, list(known)

    def _label_sets(self, slots: IntArray) -> NameSets:
        if len(self._labels) <= LABEL_MASKS_MAX:
            span = BitMap(range(int(slots.min()), int(slots.max()) + 1))
            near = ((name, span.issubset(nodes)) for name, nodes in self._labels.items() if nodes.intersect(span))
            masks = ((name, None if covers else self.has_label(slots, name)) for name, covers in near)
        else:
            wanted = bitmap_of(slots)
            masks = ((name, contained(slots, nodes & wanted)) for name, nodes in self._labels.items())
        return NameSets.of_masks(masks, len(slots))

    def properties(self, element: Element, slot: int) -> dict[str, Value]:
        found = {}
        for key, column in self.store.columns[element].copy().items():
            value = column.item(slot, self.position)
            if value is not None:
                found[key] = value
        self.check_undo()
        return found

    # --- identity

    def ids(self, element: Element, slots: IntArray) -> IntArray:
        return self.store.table(element).ids_of(slots)

    def slot_of_id(self, element: Element, identity: int) -> int:
        node = element is Element.NODE
        slot = self.store.table(element).slot_of(identity)
        top = self.nodes_top if node else self.relationships_top
        dead = self._dead_nodes if node else self._dead_relationships
        return slot if 0 <= slot < top and slot not in dead else -1

    def slots_of_ids(self, element: Element, ids: IntArray) -> IntArray:
        node = element is Element.NODE
        slots = self.store.table(element).slots_of(ids)
        top = self.nodes_top if node else self.relationships_top
        dead = self._dead_nodes if node else self._dead_relationships
        slots = np.where(slots < top, slots, -1)
        return np.where(contained(slots, dead), -1, slots) if len(dead) else slots

    def deleted_ids(self, element: Element, ids: IntArray) -> IntArray:
        """Return the ids of elements that once existed and are deleted."""
        dead = self._dead_nodes if element is Element.NODE else self._dead_relationships
        ids = ids[self.store.table(element).slots_of(ids) >= 0]
        return ids[contained(self.store.table(element).slots_of(ids), dead)]

    def element_id(self, element: Element, slot: int) -> str:
        kind = "n" if element is Element.NODE else "r"
        return f"{kind}:{self.store.uuid}:{int(self.ids(element, np.array([slot], np.int64))[0])}"


Followed = tuple[IntArray, IntArray, IntArray]


def _kept(found: Followed, keep: BoolArray) -> Followed:
    """Filter the rows of an expansion by a mask."""
    if keep.all():
        return found
    rows = np.flatnonzero(keep)
    positions, nodes, relationships = found
    return positions.take(rows), nodes.take(rows), relationships.take(rows)
