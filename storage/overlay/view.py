"""The read side of an overlay: snapshot reads merged with the transaction's uncommitted changes."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from functools import partial
from itertools import chain
from typing import TYPE_CHECKING, Any

import numpy as np
from numpy.typing import NDArray
from pyroaring import BitMap

from memoradb.core.columnar.columns import (
    BoolArray,
    Column,
    ConstantColumn,
    IntArray,
    ListColumn,
    concat,
    lift,
)
from memoradb.core.columnar.name_sets import NameSets
from memoradb.core.concurrency.pieces import checked
from memoradb.core.encoding.packed_vectors import unpacked
from memoradb.core.errors import EntityNotFound
from memoradb.core.numeric.arrays import distinct, slots_of
from memoradb.core.spaces import Spaces
from memoradb.core.values import Value

from ..graph.adjacency import FEW_EDGES
from ..graph.bitmaps import bitmap_of, contained
from ..graph.links import link_reader
from ..graph.neighbour_sets import changed, incident, set_of, set_of_few
from ..index.condition import Condition
from ..index.interval import Interval
from ..store.names import Names
from ..store.neighbour_reads import CACHED_DEGREE_MIN
from ..store.search_indexes import TextSearches, VectorSearches, links
from ..store.snapshot import Snapshot
from ..store.statistics import ViewStatistics
from ..view import (
    ONLINE,
    Counters,
    Direction,
    Element,
    Fact,
    HopReader,
    Hops,
    IndexDefinition,
    IndexState,
    LinkReader,
    Neighbours,
    NeighbourSet,
    Number,
    RangeBound,
    Statistics,
    VectorHits,
    has_type,
    part_of,
    schema_number,
    sums_of,
)
from .adjacency import OwnAdjacency
from .changes import Changes, copied
from .indexes import OwnIndexes, dirty_slots
from .name_order import ordered_by_key, ordered_labels
from .patches import are_patched, patched

if TYPE_CHECKING:
    from ..text.reader import TextReader


class OverlayView(TextSearches, VectorSearches):
    """The ``GraphView`` methods of ``Overlay``. Not thread-safe."""

    is_writable = True

    _own_adjacency: OwnAdjacency | None = None
    _own_indexes: OwnIndexes | None = None

    def __init__(self, snapshot: Snapshot) -> None:
        self.base = snapshot
        self.changes = Changes(snapshot.nodes_top, snapshot.relationships_top)

    @property
    def _adjacency(self) -> OwnAdjacency:
        if self._own_adjacency is None:
            self._own_adjacency = OwnAdjacency(self.changes)
        return self._own_adjacency

    @property
    def _indexes(self) -> OwnIndexes:
        if self._own_indexes is None:
            self._own_indexes = OwnIndexes()
        return self._own_indexes

    @property
    def counters(self) -> Counters:
        """The transaction's running update counters."""
        return self.changes.counters

    def statement_counters(self, before: Counters | None = None) -> Counters:
        """Return a copy of the update counters, minus ``before`` if given."""
        return copied(self.changes.counters, before)

    # --- names and counts

    @property
    def schema_version(self) -> int:
        changes = self.changes
        if not changes.created_indexes and not changes.dropped_indexes:
            return self.base.schema_version
        return schema_number(self.indexes())

    @property
    def spaces(self) -> Spaces | None:
        return self.base.spaces

    @property
    def generation(self) -> int:
        return self.base.generation

    @property
    def statistics(self) -> Statistics:
        return self.base.statistics

    def measured(self) -> Statistics:
        return ViewStatistics(self)

    def labels(self) -> Sequence[str]:
        own = (*self.changes.created_with, *self.changes.labels_added)
        return Names(lambda: chain(self.base.labels(), own), self.nodes_with_label)

    def relationship_types(self) -> Sequence[str]:
        stored, created = self.base.relationship_types(), self.changes.relationships
        return Names(
            lambda: chain(stored, created.by_name()),
            lambda name: name in stored or not created.with_name(name).issubset(self.changes.dead_relationships),
        )

    def property_keys(self) -> Sequence[str]:
        stored, changes = self.base.property_keys(), self.changes

        def candidates() -> Iterable[str]:
            patched_keys = [key for _, key in changes.patches]
            return chain(stored, changes.nodes.by_key(), changes.relationships.by_key(), patched_keys)

        return Names(candidates, lambda key: key in stored or changes.has_written(key))

    # --- nodes

    @property
    def nodes_top(self) -> int:
        return self.changes.nodes.top

    def node_count(self) -> int:
        return len(self.nodes())

    def nodes(self) -> BitMap:
        live = self.base.nodes()
        if self.changes.nodes:
            live = live | BitMap(range(self.changes.nodes.base, self.changes.nodes.top))
        return live - self.changes.dead_nodes if len(self.changes.dead_nodes) else live

    def nodes_with_label(self, label: str) -> BitMap:
        changes = self.changes
        found = self.base.nodes_with_label(label)
        for more in (changes.created_with.get(label), changes.labels_added.get(label)):
            if more:
                found = found | more
        for less in (changes.labels_removed.get(label), changes.dead_nodes):
            if less:
                found = found - less
        return found

    def has_label(self, slots: IntArray, label: str) -> BoolArray:
        changes = self.changes
        self._check_live(Element.NODE, slots)
        if not changes.nodes:
            found = self.base.has_label(slots, label)
        else:
            found = contained(slots, changes.created_with.get(label, _NONE))
            old = np.flatnonzero(slots < changes.nodes.base)
            found[old] = self.base.has_label(slots.take(old), label)
        if label in changes.labels_added:
            found = found | contained(slots, changes.labels_added[label])
        if label in changes.labels_removed:
            found = found & ~contained(slots, changes.labels_removed[label])
        return found

    def _check_live(self, element: Element, slots: IntArray) -> None:
        dead = self.changes.dead[element]
        if len(dead) and bitmap_of(slots).intersect(dead):
            raise EntityNotFound(f"A {element.value.lower()} was deleted in this transaction.")

    def node_labels(self, slot: int) -> tuple[str, ...]:
        own = slot >= self.changes.nodes.base
        if not (own or self.changes.labels_added or self.changes.labels_removed):
            return self.base.node_labels(slot)
        names = list(self.changes.nodes.at(slot).labels if own else self.base.node_labels(slot))
        names += [n for n, nodes in self.changes.labels_added.items() if slot in nodes and n not in names]
        kept = [n for n in names if slot not in self.changes.labels_removed.get(n, _NONE)]
        return ordered_labels(kept, self.base, self.changes)

    def node_is_live(self, slot: int) -> bool:
        return self._is_live(Element.NODE, slot)

    def _is_live(self, element: Element, slot: int) -> bool:
        if slot in self.changes.dead[element]:
            return False
        if slot >= self.changes.chunks(element).base:
            return True
        base = self.base
        return base.node_is_live(slot) if element is Element.NODE else base.relationship_is_live(slot)

    # --- relationships

    def relationship_count(self) -> int:
        dead = self.changes.dead_relationships
        new = self.changes.relationships.top - self.changes.relationships.base
        return self.base.relationship_count() + new - len(dead)

    def relationships(self, types: Sequence[str] | None = None) -> IntArray:
        parts = [self.base.relationships(types)]
        for chunk in self.changes.relationships.items:
            if types is None or chunk.type in types:
                parts.append(np.arange(chunk.start, chunk.start + chunk.count))
        slots = np.concatenate(parts)
        return slots.compress(~contained(slots, self.changes.dead_relationships))

    def relationship_type(self, slots: IntArray) -> list[str]:
        chunks = self.changes.relationships
        if not chunks:
            return self.base.relationship_type(slots)
        old = slots < chunks.base
        known = iter(self.base.relationship_type(slots.compress(old)))
        return [
            next(known) if is_old else chunks.at(slot).type
            for slot, is_old in zip(slots.tolist(), old.tolist(), strict=True)
        ]

    def coded_types(self, slots: IntArray) -> tuple[NDArray[Any], Sequence[str]]:
        chunks = self.changes.relationships
        new = slots >= chunks.base
        if not new.any():
            return self.base.coded_types(slots)
        codes = np.empty(len(slots), np.int64)
        codes[~new], names = self.base.coded_types(slots.compress(~new))
        own = slots.compress(new)
        only = chunks.only(own)
        types = self.relationship_type(own) if only is None else [only.type]
        numbers = {name: code for code, name in enumerate(dict.fromkeys(types), len(names))}
        codes[new] = list(map(numbers.__getitem__, types))
        return codes, [*names, *numbers]

    def endpoints(self, slots: IntArray) -> tuple[IntArray, IntArray]:
        chunks = self.changes.relationships
        if not chunks:
            return self.base.endpoints(slots)
        starts, ends = np.empty(len(slots), np.int64), np.empty(len(slots), np.int64)
        old = slots < chunks.base
        starts[old], ends[old] = self.base.endpoints(slots.compress(old))
        for i in np.flatnonzero(~old).tolist():
            slot = int(slots[i])
            chunk = chunks.at(slot)
            starts[i], ends[i] = chunk.sources[slot - chunk.start], chunk.targets[slot - chunk.start]
        return starts, ends

    def may_connect(self, source: str, type: str, target: str) -> bool:
        """Run ``SampledView.may_connect``."""
        changes = self.changes
        if changes.relationships.with_name(type) or source in changes.labels_added or target in changes.labels_added:
            return True
        return self.base.may_connect(source, type, target)

    def relationship_is_live(self, slot: int) -> bool:
        return self._is_live(Element.RELATIONSHIP, slot)

    # --- adjacency

    def expand(self, sources: IntArray, types: Sequence[str] | None, direction: Direction) -> Neighbours:
        if self._has_base_adjacency:
            return self.base.expand(sources, types, direction)
        return self._merged(self.base.expand, sources, types, direction)

    def _merged(
        self, read: Callable[..., Neighbours], sources: IntArray, types: Sequence[str] | None, direction: Direction
    ) -> Neighbours:
        """Return what ``read`` finds in the base, with the transaction's new relationships and without its deleted."""
        known = np.flatnonzero(sources < self.changes.nodes.base)
        whole = len(known) == len(sources)
        found = read(sources if whole else sources.take(known), types, direction)
        positions = found.source_position if whole else known.take(found.source_position)
        nodes, relationships = found.node, found.relationship
        if self.changes.relationships:
            more = self._adjacency.follow(sources, types, direction)
            if len(more[0]):
                old = (positions, nodes, relationships)
                positions, nodes, relationships = (np.concatenate(pair) for pair in zip(old, more, strict=True))
                order = np.lexsort((relationships, positions))
                positions, nodes, relationships = positions.take(order), nodes.take(order), relationships.take(order)
        if len(self.changes.dead_relationships) and len(relationships):
            kept = np.flatnonzero(~contained(relationships, self.changes.dead_relationships))
            positions, nodes, relationships = positions.take(kept), nodes.take(kept), relationships.take(kept)
        return Neighbours(positions, nodes, relationships)

    def far_ends(self, sources: IntArray, types: Sequence[str] | None, direction: Direction) -> IntArray:
        if self._has_base_adjacency:
            return self.base.far_ends(sources, types, direction)
        if self.changes.dead_relationships:
            return self.expand(sources, types, direction).node
        stored = self.base.far_ends(sources.compress(sources < self.changes.nodes.base), types, direction)
        return np.concatenate([stored, self._adjacency.follow(sources, types, direction)[1]])

    def expand_part(
        self, sources: IntArray, types: Sequence[str] | None, direction: Direction, first: int, stop: int
    ) -> Neighbours:
        if self._has_base_adjacency:
            return self.base.expand_part(sources, types, direction, first, stop)
        # New relationships follow the stored ones, and each deleted one moves the part by at most one place.
        read = partial(self.base.expand_part, first=0, stop=stop + len(self.changes.dead_relationships))
        return part_of(self._merged(read, sources, types, direction), first, stop)

    def neighbour_sums(
        self, sources: IntArray, values: NDArray[Number], types: Sequence[str] | None, direction: Direction
    ) -> NDArray[Number]:
        if self._has_base_adjacency:
            return self.base.neighbour_sums(sources, values, types, direction)
        return sums_of(self.expand(sources, types, direction), values, len(sources))

    @property
    def _has_base_adjacency(self) -> bool:
        changes = self.changes
        return not changes.relationships and not len(changes.dead_relationships) and not changes.nodes

    def fact(self, fact: Fact) -> bool:
        return not self.counters.contains_updates and self.base.fact(fact)

    def degrees(self, sources: IntArray, types: Sequence[str] | None, direction: Direction) -> IntArray:
        if self._has_base_adjacency:
            return self.base.degrees(sources, types, direction)
        counts = self._adjacency.degrees(sources, types, direction)
        known = np.flatnonzero(sources < self.changes.nodes.base)
        if len(known):
            counts[known] += self.base.degrees(sources.take(known), types, direction)
        if not self.changes.dead_relationships:
            return counts
        if len(self.changes.dead_relationships) < counts.sum():  # read whichever are fewer
            ends = np.sort(self._deleted_ends(types, direction))
            return counts - (ends.searchsorted(sources, "right") - ends.searchsorted(sources, "left"))
        nodes = distinct(sources)  # a hub can occur in every row
        found = self.expand(nodes, types, direction)
        return np.bincount(found.source_position, minlength=len(nodes)).take(nodes.searchsorted(sources))

    def _deleted_endpoints(self, types: Sequence[str] | None) -> tuple[IntArray, IntArray]:
        """Return the start and end nodes of the relationships of ``types`` that were deleted here."""
        slots = slots_of(self.changes.dead_relationships)
        if types is not None:
            slots = slots.compress(has_type(self, slots, types))
        return self.endpoints(slots)

    def _deleted_ends(self, types: Sequence[str] | None, direction: Direction) -> IntArray:
        """Return a node for each time that an expansion from it would find a relationship that was deleted here."""
        starts, ends = self._deleted_endpoints(types)
        if direction is Direction.BOTH:
            return np.concatenate([starts, ends.compress(starts != ends)])
        return starts if direction is Direction.OUT else ends

    def loop_candidates(self, sources: IntArray, types: Sequence[str] | None) -> IntArray:
        if self._has_base_adjacency:
            return self.base.loop_candidates(sources, types)
        found = self._adjacency.has_loop(sources, types)
        found[self.base.loop_candidates(sources, types)] = True
        return np.flatnonzero(found)

    def degree_max(self, types: Sequence[str] | None, direction: Direction) -> int | None:
        return self.base.degree_max(types, direction) if self._has_base_adjacency else None

    def neighbours(self, slot: int, types: Sequence[str] | None, direction: Direction) -> BitMap:
        return self.neighbour_set(slot, types, direction).nodes

    def neighbour_set(self, slot: int, types: Sequence[str] | None, direction: Direction) -> NeighbourSet:
        if self._has_base_adjacency:
            return self.base.neighbour_set(slot, types, direction)
        source = np.array([slot], np.int64)
        degree = self.base.stored_degree(slot, types, direction)
        if degree < max(CACHED_DEGREE_MIN, len(self.changes.dead_relationships)):  # read whichever are fewer
            ends = self.expand(source, types and list(dict.fromkeys(types)), direction).node
            return set_of_few(ends.tolist()) if len(ends) <= FEW_EDGES else set_of(ends)
        _, added, _ = self._adjacency.follow(source, types, direction)
        _, removed = incident(slot, direction, *self._deleted_endpoints(types))
        return changed(self.base.neighbour_set(slot, types, direction), added, removed)

    def neighbour_set_work(self, slot: int, types: Sequence[str] | None, direction: Direction, forgone: int = 0) -> int:
        work = self.base.neighbour_set_work(slot, types, direction, forgone)
        if self._has_base_adjacency:
            return work
        added = self._adjacency.degrees(np.array([slot], np.int64), types, direction).item()
        return work + added + len(self.changes.dead_relationships)

    # --- properties

    def property(self, element: Element, slots: IntArray, key: str) -> Column:
        self._check_live(element, slots)
        patches = self.changes.patches.get((element, key))
        created = self.changes.chunks(element)
        new = slots >= created.base if created else None
        if new is None or not new.any():
            column = self.base.property(element, slots, key)
            return patched(column, slots, patches) if patches else column
        if new.all():
            column = self._own_values(element, slots, key)
        else:
            old, own = np.flatnonzero(~new), np.flatnonzero(new)
            both = [self.base.property(element, slots.take(old), key), self._own_values(element, slots.take(own), key)]
            column = concat(both).take(np.concatenate([old, own]).argsort(kind="stable"))
            column = lift(column.items) if isinstance(column, ListColumn) else column
        return patched(column, slots, patches) if patches else column

    def _own_values(self, element: Element, slots: IntArray, key: str) -> Column:
        """Return the initial values of a property for elements created in this transaction."""
        chunks = self.changes.chunks(element)
        only = chunks.only(slots)
        if only is not None:
            column = only.properties.get(key)
            return ConstantColumn(None, len(slots)) if column is None else column.take(slots - only.start)
        items: list[Value] = []
        for slot in slots.tolist():
            chunk = chunks.at(slot)
            column = chunk.properties.get(key)
            items.append(None if column is None else column.item(slot - chunk.start))
        return lift(items)

    def item(self, element: Element, slot: int, key: str) -> Value:
        changes = self.changes
        if slot < changes.chunks(element).base and not changes.dead[element] and (element, key) not in changes.patches:
            return self.base.item(element, slot, key)
        patches = changes.patches.get((element, key))
        if patches is not None and slot in patches and slot not in changes.dead[element]:
            return unpacked(patches[slot])
        return self.property(element, np.array([slot], np.int64), key).item(0)

    def possible_owners(self, element: Element, key: str, among: BitMap | None = None) -> BitMap:
        """Run ``SampledView.possible_owners``."""
        owners = self.base.possible_owners(element, key, among) | self.changes.written(element, key)
        return owners - self.changes.dead[element] if among is None else owners & among

    def property_stamp(self, keys: Sequence[str], element: Element = Element.NODE) -> object | None:
        """Run ``SampledView.property_stamp``."""
        if any(self.changes.written(element, key) for key in keys):
            return None
        return self.base.property_stamp(keys, element)

    def all_properties(self, element: Element, slots: IntArray) -> dict[str, Column]:
        chunks = self.changes.chunks(element)
        if len(slots) < 8 or contained(slots, self.changes.dead[element]).any():
            rows = [self.properties(element, slot) for slot in slots.tolist()]
            found = {key: lift([row.get(key) for row in rows]) for key in dict.fromkeys(chain.from_iterable(rows))}
            return ordered_by_key(found, element, self.base, self.changes)
        old, own = slots.compress(slots < chunks.base), slots.compress(slots >= chunks.base)
        stored = self.base.all_properties(element, old) if len(old) else {}
        changed: list[str] = []
        if len(own):
            only = chunks.only(own)
            changed += only.properties if only else (k for slot in own.tolist() for k in chunks.at(slot).properties)
            changed += stored
        changed += (key for kind, key in self.changes.patches if kind is element)
        columns = stored | {key: self.property(element, slots, key) for key in dict.fromkeys(changed)}
        found = {key: column for key, column in columns.items() if (nulls := column.nulls()) is None or not nulls.all()}
        return ordered_by_key(found, element, self.base, self.changes)

    def property_maps(self, element: Element, slots: IntArray) -> list[dict[str, Value]]:
        written = self._with_own_properties(element, slots)
        stored = iter(self.base.property_maps(element, slots.compress(~written)))
        rows = zip(checked(slots.tolist()), written.tolist(), strict=True)
        return [self.properties(element, slot) if is_written else next(stored) for slot, is_written in rows]

    def key_sets(self, element: Element, slots: IntArray) -> NameSets:
        written = self._with_own_properties(element, slots)
        own = (tuple(self.properties(element, slot)) for slot in checked(slots.compress(written).tolist()))
        return self.base.key_sets(element, slots.compress(~written)).interleaved(written, own)

    def _with_own_properties(self, element: Element, slots: IntArray) -> BoolArray:
        """Return a mask of the elements that this transaction created or updated. Raise if it deleted any."""
        self._check_live(element, slots)
        written = slots >= self.changes.chunks(element).base
        for (kind, _), patches in self.changes.patches.items():
            if kind is element:
                written |= are_patched(slots, patches)
        return written

    def labels_of(self, slots: IntArray) -> NameSets:
        self._check_live(Element.NODE, slots)
        changes = self.changes
        written = slots >= changes.nodes.base
        for nodes in (*changes.labels_added.values(), *changes.labels_removed.values()):
            written |= contained(slots, nodes)
        own = map(self.node_labels, checked(slots.compress(written).tolist()))
        return self.base.labels_of(slots.compress(~written)).interleaved(written, own)

    def properties(self, element: Element, slot: int) -> dict[str, Value]:
        chunks = self.changes.chunks(element)
        if slot < chunks.base:
            found = self.base.properties(element, slot)
        else:
            chunk = chunks.at(slot)
            values = ((key, column.item(slot - chunk.start)) for key, column in chunk.properties.items())
            found = {key: value for key, value in values if value is not None}
        for (kind, key), patches in self.changes.patches.items():
            if kind is element and slot in patches:
                value = unpacked(patches[slot])
                if value is None:
                    found.pop(key, None)
                else:
                    found[key] = value
        return ordered_by_key(found, element, self.base, self.changes)

    # --- scalar readers. They look at the changes with each call, since a statement writes between its reads.

    def item_list(self, element: Element, slots: list[int], key: str) -> list[Value]:
        view = self.base if self.changes.is_untouched else self
        return list(map(view.property_reader(element, key), slots))

    def property_reader(self, element: Element, key: str) -> Callable[[int], Value]:
        changes, stored = self.changes, self.base.property_reader(element, key)
        top = changes.chunks(element).base

        def read(slot: int) -> Value:
            if slot < top and slot not in changes.dead[element] and slot not in changes.patches.get((element, key), ()):
                return stored(slot)
            return self.item(element, slot, key)

        return read

    def label_reader(self, label: str) -> Callable[[int], bool]:
        changes, stored = self.changes, self.base.label_reader(label)

        def has_label(slot: int) -> bool:
            is_relabelled = label in changes.labels_added or label in changes.labels_removed
            if slot < changes.nodes.base and slot not in changes.dead_nodes and not is_relabelled:
                return stored(slot)
            return self.has_label(np.array([slot], np.int64), label).item(0)

        return has_label

    def hop_reader(self, types: Sequence[str] | None, direction: Direction) -> HopReader:
        changes, stored = self.changes, self.base.hop_reader(types, direction)

        def follow(node: int, most: int) -> Hops | None:
            hops = stored(node, most) if node < changes.nodes.base else ([], [])
            if hops is None or not (changes.relationships.items or changes.dead[Element.RELATIONSHIP]):
                return hops
            pairs = list(zip(hops[1], hops[0], strict=True))
            if changes.relationships:  # their slots follow the stored ones
                _, nodes, relationships = self._adjacency.follow(np.array([node], np.int64), types, direction)
                if len(pairs) + len(nodes) > most:
                    return None
                pairs += sorted(zip(relationships.tolist(), nodes.tolist(), strict=True))
            pairs = [pair for pair in pairs if pair[0] not in changes.dead_relationships]
            return [end for _, end in pairs], [relationship for relationship, _ in pairs]

        return follow

    def link_reader(self, types: Sequence[str] | None, direction: Direction) -> LinkReader:
        return link_reader(self, types, direction)

    def relationship_at(self, slot: int) -> tuple[str, int, int]:
        chunks = self.changes.relationships
        if slot < chunks.base:
            return self.base.relationship_at(slot)
        chunk = chunks.at(slot)
        return chunk.type, chunk.sources.item(slot - chunk.start), chunk.targets.item(slot - chunk.start)

    # --- identity

    def id_of(self, element: Element, slot: int) -> int:
        chunks = self.changes.chunks(element)
        if slot < chunks.base:
            return self.base.id_of(element, slot)
        chunk = chunks.at(slot)
        return chunk.first_id + int(slot) - chunk.start

    def ids(self, element: Element, slots: IntArray) -> IntArray:
        chunks = self.changes.chunks(element)
        if not chunks.items:
            return self.base.ids(element, slots)
        if len(slots) == 1:  # the common case in writes
            slot = slots.item(0)
            if slot < chunks.base:
                return self.base.ids(element, slots)
            return np.array([self.id_of(element, slot)], np.int64)
        new = slots >= chunks.base
        if (count := np.count_nonzero(new)) == len(slots):
            return chunks.ids(slots)
        if not count:
            return self.base.ids(element, slots)
        ids = np.empty(len(slots), np.int64)
        ids[~new] = self.base.ids(element, slots.compress(~new))
        ids[new] = chunks.ids(slots.compress(new))
        return ids

    def slot_of_id(self, element: Element, identity: int) -> int:
        slot = self.changes.chunks(element).slot_of(identity)
        if slot < 0:
            slot = self.base.slot_of_id(element, identity)
        return -1 if slot < 0 or slot in self.changes.dead[element] else slot

    def slots_of_ids(self, element: Element, ids: IntArray) -> IntArray:
        slots = self.changes.chunks(element).slots_of(ids, self.base.slots_of_ids(element, ids))
        dead = self.changes.dead[element]
        return np.where(contained(slots, dead), -1, slots) if len(dead) else slots

    def element_id(self, element: Element, slot: int) -> str:
        kind = "n" if element is Element.NODE else "r"
        return f"{kind}:{self.base.store.uuid}:{self.id_of(element, slot)}"

    # --- indexes

    def index_definition(self, name: str) -> IndexDefinition | None:
        """Return the definition of an index, if it exists for this transaction."""
        changes = self.changes
        if name in changes.created_indexes:
            return changes.created_indexes[name]
        return None if name in changes.dropped_indexes else self.base.index_definition(name)

    def indexes(self) -> Sequence[IndexDefinition]:
        if not self.changes.created_indexes and not self.changes.dropped_indexes:
            return self.base.indexes()
        known = {d.name: d for d in self.base.indexes() if d.name not in self.changes.dropped_indexes}
        return [definition for _, definition in sorted({**known, **self.changes.created_indexes}.items())]

    def index_seek(self, name: str, values: Sequence[Value]) -> tuple[IntArray, IntArray]:
        return self._indexes.seek(self, name, values)

    def index_seek_rows(self, name: str, columns: Sequence[Sequence[Value]]) -> tuple[IntArray, IntArray]:
        return self._indexes.seek_rows(self, name, columns)

    def index_find(self, name: str, value: Value) -> Sequence[int]:
        if self.changes.is_untouched:
            return self.base.index_find(name, value)
        return self._indexes.seek(self, name, (value,))[1].tolist()

    def index_range(self, name: str, low: RangeBound | None, high: RangeBound | None) -> IntArray:
        return self._indexes.range(self, name, low, high)

    def index_prefix(self, name: str, prefix: str) -> IntArray:
        return self._indexes.prefix(self, name, prefix)

    def index_holders(self, name: str, values: Sequence[Value]) -> BitMap:
        return self._indexes.holders(self, name, values)

    def index_value_after(self, name: str, interval: Interval, descending: bool, count: int) -> Value:
        return self._indexes.value_after(self, name, interval, descending, count)

    def index_search(self, name: str, condition: Condition) -> IntArray:
        return self._indexes.search(self, name, condition)

    def index_state(self, name: str) -> IndexState:
        return ONLINE if name in self.changes.created_indexes else self.base.index_state(name)

    def index_size(self, name: str) -> tuple[int, int]:
        return (0, 0) if name in self.changes.created_indexes else self.base.index_size(name)

    def vector_searches(
        self, name: str, queries: Sequence[Sequence[float]], k: int, candidates: BitMap | None, effort: float
    ) -> list[VectorHits]:
        return self._indexes.vector_searches(self, name, queries, k, candidates, effort)

    def text_graph(self) -> links.Graph:
        """Return the relationships along which full-text indexes find neighbours."""
        changes = self.changes
        return links.Graph(
            self, changes.relationships.top, self.base.deleted_relationships | changes.dead_relationships
        )

    def changed_for(self, definition: IndexDefinition) -> BitMap:
        """Return the slots of the new elements, and of those whose entries in an index may have changed."""
        own = self.changes.chunks(definition.element)
        return dirty_slots(self, definition) | BitMap(range(own.base, own.top))

    def text_reader(self, name: str) -> TextReader:
        return self._indexes.text_reader(self, name)


_NONE = BitMap()
