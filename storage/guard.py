"""The guard: a snapshot in which all that a caller may not see counts as deleted.

Operators already skip deleted elements, so only indexes, names and statistics need more. A node is visible if its space
is, and a relationship if both of its ends are. Plans must not depend on hidden data either, since they decide the order
of rows, and EXPLAIN shows them. ``overlay.guarded`` checks the writes.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Any, Final

import numpy as np
from pyroaring import BitMap

from memoradb.core.columnar.columns import BoolArray, Column, IntArray
from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.limits import BATCH_ROWS
from memoradb.core.numeric.arrays import slots_of
from memoradb.core.ram.footprint import bitmap_bytes
from memoradb.core.spaces import Spaces, SpaceSet
from memoradb.core.values import Value

from .graph.bitmaps import bitmap_of, contained
from .graph.neighbour_sets import NO_NEIGHBOURS, without_nodes
from .index.condition import Condition
from .store.hidden import Hidden, Lineage, hidden_in
from .store.names import Names
from .store.neighbour_reads import hub_of
from .store.snapshot import Snapshot
from .store.statistics import ViewStatistics
from .store.visible import Visible, VisibleLabels
from .view import Direction, Element, Fact, NeighbourSet, RangeBound, Statistics, VectorHits

if TYPE_CHECKING:
    from .text.reader import TextReader

STATE_BYTES: Final = 4_000
"""The size of a guard's state without its bitmaps and masks."""


def guarded(plain: Snapshot, spaces: Spaces, lineage: Lineage | None) -> Guarded:
    """Run ``Snapshot.guarded``."""
    known, key = plain.store.measured.by_spaces, (Guarded, (spaces.read, spaces.hides_withheld))
    position, state = known.get(key) or (-1, None)
    if state is None or position != plain.position:
        state = _state(plain, hidden_in(plain, spaces, lineage, state["hidden"] if state else None))
        if plain.position > position:
            known.put(key, (plain.position, state), _state_bytes(plain, state))
        else:  # the searches of a later state may have passed over elements that still have a key here
            state["hidden"].users.clear()
    return Guarded(plain, spaces, state)


def guarded_past(past: Snapshot, present: Snapshot, spaces: Spaces) -> Snapshot:
    """Guard an earlier state. What is withheld now is hidden there too."""
    lineage = present.store.lineage()
    if not spaces.hides_withheld or past is present:
        return guarded(past, spaces, lineage)
    now = guarded(present, Spaces(hides_withheld=True), lineage).hidden
    withheld = now.nodes & present.nodes()
    ids = present.ids(Element.NODE, slots_of(withheld))
    slots = past.slots_of_ids(Element.NODE, ids if now.denial is None else np.concatenate((ids, now.denial.deleted)))
    hidden = hidden_in(past, spaces, lineage, None, bitmap_of(slots.compress(slots >= 0)), now.denial)
    return Guarded(past, spaces, _state(past, hidden))


def _state(plain: Snapshot, hidden: Hidden) -> dict[str, Any]:
    """Return the attributes that differ from the plain snapshot's. They do not refer to it, which would keep undo."""
    dead_nodes = plain.deleted_nodes | hidden.nodes
    nodes, relationships = plain.nodes_top - len(dead_nodes), plain.relationship_count() - len(hidden.relationships)
    return {
        "hidden": hidden,
        "_nodes": BitMap(range(plain.nodes_top)) - dead_nodes,
        "_labels": VisibleLabels(plain.label_sets, hidden.nodes),
        "counts_by_type": Visible(plain.counts_by_type, hidden.counts.__getitem__),
        "_dead_nodes": dead_nodes,
        "_dead_relationships": plain.deleted_relationships | hidden.relationships,
        "generation": nodes.bit_length() << 8 | relationships.bit_length(),
        "_masks": {},
        "_lookups": {},
        "_all_labels": None,
        "_labels_read": 0,
        "_made": {},
    }


def _state_bytes(plain: Snapshot, state: dict[str, Any]) -> int:
    """Estimate the size of a state, with the masks and label sets that its readers will add."""
    hidden: Hidden = state["hidden"]
    bitmaps = [hidden.foreign, hidden.flagged, hidden.nodes, hidden.relationships, hidden.border]
    bitmaps += [state[name] for name in ("_nodes", "_dead_nodes", "_dead_relationships")]
    return STATE_BYTES + sum(map(bitmap_bytes, bitmaps)) + sum(map(plain.mask_size, Element))


class Guarded(Snapshot):
    """A snapshot without its ``hidden`` elements. Get one from ``guarded``."""

    hidden: Hidden
    _made: dict[object, Any]
    """The names and statistics that were computed for this state."""

    def __init__(self, plain: Snapshot, spaces: Spaces, state: dict[str, Any]) -> None:
        self.__dict__ |= plain.__dict__ | state
        self._plain, self.spaces = plain, spaces

    @property
    def plain(self) -> Snapshot:
        return self._plain

    def remembered(self, key: object, make: Callable[[], Any]) -> Any:
        """Return what ``make`` gives, which is computed once for this state."""
        if key not in self._made:
            self._made[key] = make()
        return self._made[key]

    def denies(self, properties: Mapping[str, Value], spaces: SpaceSet) -> bool:
        """Return whether values from the history are kept from a model that reads some spaces."""
        return self.hidden.denial is not None and self.hidden.denial.denies(properties, spaces)

    def denies_deleted(self, node_id: int) -> bool:
        """Return whether a node that no longer exists is kept from models in the history."""
        if self.hidden.denial is None:
            return False
        ids = self.hidden.denial.deleted
        return bool(ids.searchsorted(node_id) < ids.searchsorted(node_id, "right"))

    # --- what the planner knows

    @property
    def statistics(self) -> Statistics:
        return _Statistics(self)

    def measured(self) -> Statistics:
        return _Statistics(self)

    def fact(self, fact: Fact) -> bool:
        return False  # facts are proven on all relationships, including hidden ones

    def degree_max(self, types: Sequence[str] | None, direction: Direction) -> int | None:
        return None

    def index_size(self, name: str) -> tuple[int, int]:
        return 0, 0

    # --- neighbour sets

    def neighbour_set(self, slot: int, types: Sequence[str] | None, direction: Direction) -> NeighbourSet:
        if slot in self.hidden.nodes:
            return NO_NEIGHBOURS
        return without_nodes(self._plain.neighbour_set(slot, types, direction), self.hidden.nodes)

    def neighbour_set_work(self, slot: int, types: Sequence[str] | None, direction: Direction, forgone: int = 0) -> int:
        # Whether a set is cached depends on hidden relationships and on other callers. So the answer comes from the
        # visible degree and from a credit of these spaces alone. The set counts as cached once that has paid for it.
        assert self.spaces is not None
        key = hub_of(slot, types, direction), self.spaces.read, self.spaces.hides_withheld
        credit = self.store.hubs.credit(key, forgone)
        if credit == math.inf:
            return 0
        degree = self.degrees(np.array([slot], np.int64), types, direction).item()
        if credit < degree:
            return int(degree - credit)
        self.store.hubs.credit(key, math.inf)
        return 0

    # --- names

    def property_keys(self) -> Sequence[str]:
        return self._unlisted_keys()

    def relationship_types(self) -> Sequence[str]:
        return Names(self.counts_by_type.keys, self.counts_by_type.__contains__)

    def keys_of(self, element: Element) -> Sequence[str]:
        return [key for key in self._plain.keys_of(element) if self._has_key(element, key)]

    def _has_key(self, element: Element, key: str) -> bool:
        return super()._has_key(element, key) and self.remembered((element, key), lambda: self._is_used(element, key))

    def _is_used(self, element: Element, key: str) -> bool:
        """Return whether a visible element has a property. The search goes on where an earlier state's stopped."""
        top = self.nodes_top if element is Element.NODE else self.relationships_top
        dead = self.deleted_nodes if element is Element.NODE else self.deleted_relationships
        changed = self.store.columns[element][key].last_change
        start, stamp, was_found = self.hidden.users.get((element, key), (0, changed, False))
        if was_found and stamp == changed <= self.position and start not in dead:
            return True
        rest = BitMap(range(start if stamp == changed else 0, top)) - dead
        first, size, found = 0, 1, False
        while first < len(rest) and not found:
            check_cancelled()
            some, first, size = slots_of(rest[first : first + size]), first + size, min(16 * size, BATCH_ROWS)
            nulls = self.property(element, some, key).nulls()
            found = nulls is None or not nulls.all()
            start = some.item(-1) + 1 if not found else some.item(0 if nulls is None else int(nulls.argmin()))
        if rest and changed <= self.position:
            self.hidden.users[element, key] = start, changed, found
        return found

    def in_key_order(self, element: Element, keys: Collection[str]) -> list[str]:
        return sorted(keys)

    def _gathered(self, element: Element, slots: IntArray) -> Iterator[tuple[str, Column, BoolArray | None]]:
        return iter(sorted(super()._gathered(element, slots), key=lambda found: found[0]))

    def properties(self, element: Element, slot: int) -> dict[str, Value]:
        return dict(sorted(super().properties(element, slot).items()))

    # --- indexes

    def _hidden_in(self, name: str) -> BitMap:
        is_node = self._index(name).definition.element is Element.NODE
        return self.hidden.nodes if is_node else self.hidden.relationships

    def _visible(self, name: str, slots: IntArray) -> IntArray:
        return slots.compress(~contained(slots, self._hidden_in(name)))

    def index_seek(self, name: str, values: Sequence[Value]) -> tuple[IntArray, IntArray]:
        return self._visible_pairs(name, *self._plain.index_seek(name, values))

    def index_seek_rows(self, name: str, columns: Sequence[Sequence[Value]]) -> tuple[IntArray, IntArray]:
        return self._visible_pairs(name, *self._plain.index_seek_rows(name, columns))

    def _visible_pairs(self, name: str, owners: IntArray, slots: IntArray) -> tuple[IntArray, IntArray]:
        kept = ~contained(slots, self._hidden_in(name))
        return owners.compress(kept), slots.compress(kept)

    def index_find(self, name: str, value: Value) -> Sequence[int]:
        found, hidden = self._plain.index_find(name, value), self._hidden_in(name)
        return [slot for slot in found if slot not in hidden]

    def index_range(self, name: str, low: RangeBound | None, high: RangeBound | None) -> IntArray:
        return self._visible(name, self._plain.index_range(name, low, high))

    def index_prefix(self, name: str, prefix: str) -> IntArray:
        return self._visible(name, self._plain.index_prefix(name, prefix))

    def index_holders(self, name: str, values: Sequence[Value]) -> BitMap:
        return self._plain.index_holders(name, values) - self._hidden_in(name)

    def index_search(self, name: str, condition: Condition) -> IntArray:
        return self._visible(name, self._plain.index_search(name, condition))

    def vector_searches(
        self, name: str, queries: Sequence[Sequence[float]], k: int, candidates: BitMap | None, effort: float
    ) -> list[VectorHits]:
        if hidden := self._hidden_in(name):
            if candidates is not None:
                candidates = candidates - hidden
            elif hidden is self.hidden.nodes:
                candidates = self.nodes()
            else:
                candidates = self.deleted_relationships.flip(0, self.relationships_top)
        return self._plain.vector_searches(name, queries, k, candidates, effort)

    def text_reader(self, name: str) -> TextReader:
        return self._plain.text_reader(name).without(self._hidden_in(name), self.hidden.family, self.text_graph())

    def text_fork(self, name: str) -> Any:
        return self._plain.text_fork(name)

    def guard_text(self, name: str, reader: TextReader) -> TextReader:
        return reader.without(self._hidden_in(name), self.hidden.family) if name in self._indexes else reader


class _Statistics(ViewStatistics):
    """Statistics of the visible elements. Those of the store, which snapshots share, count hidden ones too."""

    def __init__(self, view: Guarded) -> None:
        self._view = self._guarded = view

    def generation(self) -> int:
        return self._guarded.generation

    def relationships(self, type: str | None = None) -> int:
        return self._guarded.relationship_count() if type is None else self._guarded.counts_by_type.get(type, 0)

    def _once(self, method: Callable[..., Any], *arguments: object) -> Any:
        return self._guarded.remembered((method.__name__, repr(arguments)), lambda: method(self, *arguments))

    def relationships_between(self, source: str | None, type: str | None, target: str | None) -> int:
        return self._once(ViewStatistics.relationships_between, source, type, target)

    def degrees(self, label: str | None, type: str | None, direction: Direction) -> Any:
        return self._once(ViewStatistics.degrees, label, type, direction)

    def degree_after(self, labels: Sequence[str], before: Any, then: Any) -> float:
        return self._once(ViewStatistics.degree_after, labels, before, then)

    def values(self, label: str | None, key: str, element: Element = Element.NODE, met_by: Any = None) -> Any:
        return self._once(ViewStatistics.values, label, key, element, met_by)
