"""Index lookups that see a transaction's uncommitted changes.

A lookup merges the snapshot's still-valid hits with those of a private index, which holds the elements that the
transaction created or modified. An index created in the transaction is entirely private. Each lookup first applies
the writes since the previous one to the private index; a rollback rebuilds it. A private full-text index begins as a
copy-on-write fork of the snapshot's and answers alone, so its scores are those that the commit will give.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from typing import TYPE_CHECKING

import numpy as np
from msgspec import Struct, field
from pyroaring import BitMap

from memoradb.core.columnar.columns import Column, IntArray, ListColumn
from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.concurrency.pieces import ITEMS, checked
from memoradb.core.errors import EntityNotFound
from memoradb.core.numeric.array_sets import union_of
from memoradb.core.numeric.arrays import slots_of
from memoradb.core.values import Value

from ..graph.bitmaps import below, bitmap_of, contained
from ..index.composite_index import CompositeIndex, with_changes
from ..index.condition import Condition
from ..index.entries import Entries
from ..index.index import Index
from ..index.interval import Interval, earliest
from ..index.range_index import RangeIndex
from ..index.rebuilt import RebuiltIndex
from ..index.upkeep import TOGETHER_MIN
from ..store.constraints import not_unique
from ..store.search_indexes import is_fulltext, is_vector, vector_index
from ..view import Element, IndexDefinition, IndexKind, RangeBound, VectorHits
from .patches import patched_slots

if TYPE_CHECKING:
    from ..text.reader import TextReader
    from .view import OverlayView

_NONE = np.zeros(0, np.int64)


class _Private(Struct):
    """A private index and the state needed to keep it up to date."""

    index: Index
    rollbacks: int
    dirty: BitMap
    """Existing elements whose entries in the snapshot's index are stale."""
    top: int
    """New elements below this slot are already indexed."""
    stale: BitMap = field(default_factory=BitMap)
    """Elements written since the last lookup."""
    rows: dict[int, tuple[Value, ...]] = field(default_factory=dict)
    """The indexed values by slot, which the index needs to remove an entry. Excludes ``added``."""
    added: list[tuple[IntArray, list[Column]]] = field(default_factory=list)
    """Batches of entries that move to ``rows`` on the next update."""
    count: int = 0
    """The number of entries in ``rows`` and ``added``."""

    def add(self, view: OverlayView, slots: IntArray) -> None:
        """Index elements that have no entry yet."""
        slots, columns = _entries(view, self.index.definition, slots)
        if len(slots):
            self.index.add(slots, columns, 0)
            self.added.append((slots, columns))
            self.count += len(slots)

    def update(self, view: OverlayView, stale: BitMap) -> None:
        """Replace the entries of ``stale`` with the current values."""
        index, rows, is_fork = self.index, self.rows, is_fulltext(self.index)
        while self.added:
            check_cancelled()
            rows.update(_rows(*self.added.pop()))
        for slots in np.array_split(slots_of(stale), 1 + len(stale) // ITEMS):
            check_cancelled()
            covered, columns = _entries(view, index.definition, slots)
            current = _rows(covered, columns)
            # A fork also has the entries of the snapshot, and needs no values to remove them.
            before = {slot: rows.pop(slot, None) for slot in slots.tolist() if is_fork or slot in rows}
            rows.update(current)
            if len(slots) >= TOGETHER_MIN:
                old = _as_entries(before, len(index.definition.keys))
                new = Entries(covered, columns).with_values() if len(covered) else old.slice(0, 0)
                index.replace_all(old if is_fork else old.with_values(), new, 0)
                continue
            for slot in sorted(before.keys() | current.keys()):
                index.replace(slot, before.get(slot), current.get(slot), 0)
        index.prune(None)
        self.count = len(rows)
        self.dirty |= below(stale, view.changes.chunks(index.definition.element).base)


class OwnIndexes:
    """The private indexes of one overlay.

    Each method takes the overlay as an argument. Storing it would create a reference cycle that keeps the snapshot and
    its undo alive until the next garbage collection.
    """

    def __init__(self) -> None:
        self._private: dict[str, _Private] = {}

    def _own(self, view: OverlayView, name: str) -> _Private:
        """Return the private index ``name``, building or extending it as needed."""
        definition = _definition(view, name)
        changes = view.changes
        chunks = changes.chunks(definition.element)
        found = self._private.pop(name, None)  # an interrupted update must not leave a partial index behind
        if found is None or found.rollbacks != changes.rollbacks or found.index.definition != definition:
            found = _built(view, definition)
        elif found.stale:
            stale = below(found.stale, found.top)
            if len(stale) > found.count + len(found.dirty) // 2:  # a bulk build is cheaper
                found = _built(view, definition)
            elif stale:
                found.update(view, stale)
            found.stale.clear()
        if found.top < chunks.top:
            found.add(view, np.arange(found.top, chunks.top))
            found.top = chunks.top
        self._private[name] = found
        return found

    # --- lookups

    def _range_index(self, view: OverlayView, name: str) -> tuple[_Private, RangeIndex]:
        private = self._own(view, name)
        if not isinstance(private.index, RangeIndex):
            raise EntityNotFound(f"`{name}` is no range index.", detail="IndexNotFound")
        return private, private.index

    def seek(self, view: OverlayView, name: str, values: Sequence[Value]) -> tuple[IntArray, IntArray]:
        """Run ``GraphView.index_seek``, including uncommitted changes."""
        if view.changes.is_untouched:
            return view.base.index_seek(name, values)
        private, index = self._range_index(view, name)
        known = (_NONE, _NONE) if _is_own(view, name) else view.base.index_seek(name, values)
        return with_changes(known, private.dirty, index.seek_all(values, 0))

    def seek_rows(self, view: OverlayView, name: str, columns: Sequence[Sequence[Value]]) -> tuple[IntArray, IntArray]:
        """Run ``GraphView.index_seek_rows``, including uncommitted changes."""
        if view.changes.is_untouched:
            return view.base.index_seek_rows(name, columns)
        private = self._own(view, name)
        if not isinstance(private.index, CompositeIndex):
            raise EntityNotFound(f"`{name}` is no composite index.", detail="IndexNotFound")
        known = (_NONE, _NONE) if _is_own(view, name) else view.base.index_seek_rows(name, columns)
        return with_changes(known, private.dirty, private.index.seek_all(columns))

    def range(self, view: OverlayView, name: str, low: RangeBound | None, high: RangeBound | None) -> IntArray:
        """Run ``GraphView.index_range``, including uncommitted changes."""
        if view.changes.is_untouched:
            return view.base.index_range(name, low, high)
        private, index = self._range_index(view, name)
        known = _NONE if _is_own(view, name) else view.base.index_range(name, low, high)
        return _merged(known, private.dirty, index.range(low, high, 0))

    def prefix(self, view: OverlayView, name: str, prefix: str) -> IntArray:
        """Run ``GraphView.index_prefix``, including uncommitted changes."""
        if view.changes.is_untouched:
            return view.base.index_prefix(name, prefix)
        private, index = self._range_index(view, name)
        known = _NONE if _is_own(view, name) else view.base.index_prefix(name, prefix)
        return _merged(known, private.dirty, index.prefix(prefix, 0))

    def holders(self, view: OverlayView, name: str, values: Sequence[Value]) -> BitMap:
        """Run ``GraphView.index_holders``, including uncommitted changes."""
        if view.changes.is_untouched:
            return view.base.index_holders(name, values)
        private = self._own(view, name)
        index = private.index
        if not isinstance(index, RangeIndex | CompositeIndex):
            raise EntityNotFound(f"`{name}` is no range index.", detail="IndexNotFound")
        is_own = _is_own(view, name)
        if values[0] is None and isinstance(index, RangeIndex):
            first = view.changes.chunks(index.definition.element).base
            older = bitmap_of(_older(view, index.definition)) if is_own else private.dirty
            unindexed = (older | BitMap(range(first, private.top))) - index.members()
            own = bitmap_of(_entries(view, index.definition, slots_of(unindexed))[0])
        else:
            own = index.holders(values)
        return own if is_own else (view.base.index_holders(name, values) - private.dirty) | own

    def value_after(self, view: OverlayView, name: str, interval: Interval, descending: bool, count: int) -> Value:
        """Run ``GraphView.index_value_after``, including uncommitted changes."""
        known = None if _is_own(view, name) else view.base.index_value_after(name, interval, descending, count)
        if view.changes.is_untouched:
            return known
        own = self._range_index(view, name)[1].value_after(interval, descending, count)
        return earliest([known, own], descending)

    def search(self, view: OverlayView, name: str, condition: Condition) -> IntArray:
        """Run ``GraphView.index_search``, including uncommitted changes."""
        if view.changes.is_untouched:
            return view.base.index_search(name, condition)
        private = self._own(view, name)
        index = private.index
        if not isinstance(index, RebuiltIndex):
            raise EntityNotFound(f"`{name}` is no index to search like this.", detail="IndexNotFound")
        known = _NONE if _is_own(view, name) else view.base.index_search(name, condition)
        own = index.candidates(condition, 0)
        if not index.is_exact(condition):
            own, columns = _entries(view, index.definition, own)  # candidates may include removed entries
            right = map(condition.holds, _rows(own, columns).values())
            own = own.compress(np.fromiter(right, np.bool_, len(own)))
        return _merged(known, private.dirty, own)

    def vector_searches(
        self,
        view: OverlayView,
        name: str,
        queries: Sequence[Sequence[float]],
        k: int,
        candidates: BitMap | None,
        effort: float,
    ) -> list[VectorHits]:
        """Run ``GraphView.vector_searches``, including uncommitted changes."""
        if view.changes.is_untouched:
            return view.base.vector_searches(name, queries, k, candidates, effort)
        private = self._own(view, name)
        if not is_vector(private.index):
            raise EntityNotFound(f"`{name}` is no vector index.", detail="IndexNotFound")
        own = private.index.searches(queries, k, vector_index.Source(view.property, 0), candidates, effort)
        if _is_own(view, name):
            return own
        if dirty := private.dirty:
            element, base = private.index.definition.element, view.base
            deleted = base.deleted_nodes if element is Element.NODE else base.deleted_relationships
            live = deleted.flip(0, view.changes.chunks(element).base) if candidates is None else candidates
            candidates = live - dirty
        committed = view.base.vector_searches(name, queries, k, candidates, effort)
        return [_best(first, second, k) for first, second in zip(own, committed, strict=True)]

    def text_reader(self, view: OverlayView, name: str) -> TextReader:
        """Run ``GraphView.text_reader``, including uncommitted changes."""
        if view.changes.is_untouched:
            return view.base.text_reader(name)
        index = self._own(view, name).index
        if not is_fulltext(index):
            raise EntityNotFound(f"`{name}` is no full-text index.", detail="IndexNotFound")
        return view.base.guard_text(name, index.reader(0, view.text_graph()))


def _built(view: OverlayView, definition: IndexDefinition) -> _Private:
    """Build a private index of the snapshot's elements, and subscribe it to the writes that affect it."""
    changes, element, dirty = view.changes, definition.element, dirty_slots(view, definition)
    private = _Private(view.base.store.make_index(definition), changes.rollbacks, dirty, changes.chunks(element).base)
    if definition.kind is IndexKind.FULLTEXT and not _is_own(view, definition.name):
        private.index = view.base.text_fork(definition.name)
        for slot in checked(dirty.to_array()):
            private.index.replace(slot, None, None, 0)
    private.add(view, _older(view, definition) if _is_own(view, definition.name) else slots_of(dirty))
    labels = definition.labels if element is Element.NODE else ()
    for subject in (element, *labels, *((element, key) for key in definition.keys)):
        changes.watchers.setdefault(subject, {})[definition.name] = private.stale
    return private


def _definition(view: OverlayView, name: str) -> IndexDefinition:
    for definition in view.indexes():
        if definition.name == name:
            return definition
    raise EntityNotFound(f"There is no index `{name}`.", detail="IndexNotFound")


def _is_own(view: OverlayView, name: str) -> bool:
    return name in view.changes.created_indexes


def _older(view: OverlayView, definition: IndexDefinition) -> IntArray:
    """Return the slots in the snapshot that the index might cover."""
    if definition.element is Element.NODE:
        return slots_of(view.base.nodes())
    return view.base.relationships(definition.labels)


def dirty_slots(view: OverlayView, definition: IndexDefinition) -> BitMap:
    """Return the elements of the snapshot whose entries in an index the transaction may have changed."""
    changes, element = view.changes, definition.element
    dirty = changes.dead[element]
    for key in definition.keys:
        dirty = dirty | patched_slots(changes.patches.get((element, key), {}))
    for label in definition.labels if element is Element.NODE else ():
        for table in (changes.labels_added, changes.labels_removed):
            dirty = dirty | table.get(label, BitMap())
    return dirty & BitMap(range(changes.chunks(element).base))


@contextmanager
def checking_uniqueness(view: OverlayView, with_composite: bool = False) -> Iterator[None]:
    """Raise ``UniqueViolation`` if the block writes a duplicate. By default, composite keys are left to the commit."""
    changes = view.changes
    unique = [definition for definition in view.indexes() if definition.kind.is_unique]
    if not with_composite:
        unique = [definition for definition in unique if len(definition.keys) == 1]
    if not unique:
        yield
        return
    tops, written = {element: changes.chunks(element).top for element in Element}, [BitMap() for _ in unique]
    for definition, slots in zip(unique, written, strict=True):
        labels = definition.labels if definition.element is Element.NODE else ()
        for subject in (*labels, *((definition.element, key) for key in definition.keys)):
            changes.watchers.setdefault(subject, {})[f"\0{definition.name}"] = slots  # apart from its private index
    yield
    for definition, slots in zip(unique, written, strict=True):
        slots.add_range(tops[definition.element], changes.chunks(definition.element).top)
        if not slots or definition not in view.indexes():
            continue
        if len(definition.keys) == 1 and _is_plainly_unique(view, definition, slots):
            continue
        if columns := _entries(view, definition, slots_of(slots))[1]:
            values = [column.values() for column in columns]
            if len(values) == 1:
                positions, found = view.index_seek(definition.name, values[0])
            else:
                positions, found = view.index_seek_rows(definition.name, values)
            for at in np.flatnonzero(positions[1:] == positions[:-1])[:1].tolist():
                holder, id = view.ids(definition.element, found[at : at + 2]).tolist()
                raise not_unique(definition, id, holder, [column[positions[at]] for column in values])


def _is_plainly_unique(view: OverlayView, definition: IndexDefinition, written: BitMap) -> bool:
    """Clear the usual case without a private index: a transaction's only new node, with a value that none has."""
    changes, slot = view.changes, written.min()
    if definition.element is not Element.NODE or not changes.nodes.base == slot == changes.nodes.top - 1:
        return False
    if changes.patches or changes.labels_added or changes.dead_nodes or definition not in view.base.indexes():
        return False
    if definition.labels[0] not in view.node_labels(slot):
        return True
    return not view.base.index_find(definition.name, view.item(Element.NODE, slot, definition.keys[0]))


def _entries(view: OverlayView, definition: IndexDefinition, slots: IntArray) -> tuple[IntArray, list[Column]]:
    """Return those ``slots`` that are live and have one of the index's labels or types, and their values."""
    live = slots.compress(~contained(slots, view.changes.dead[definition.element]))
    covered = np.zeros(len(live), np.bool_)
    if definition.element is Element.NODE:
        for label in definition.labels:
            covered |= view.has_label(live, label)
    elif len(live):
        types = view.relationship_type(live)
        covered = np.fromiter((type in definition.labels for type in types), np.bool_, len(types))
    live = live.compress(covered)
    return live, [view.property(definition.element, live, key) for key in definition.keys] if len(live) else []


def _rows(slots: IntArray, columns: list[Column]) -> dict[int, tuple[Value, ...]]:
    return dict(zip(slots.tolist(), zip(*(column.values() for column in columns), strict=True), strict=True))


def _as_entries(rows: dict[int, tuple[Value, ...] | None], keys: int) -> Entries:
    columns = [ListColumn([row and row[key] for row in rows.values()]) for key in range(keys)]
    return Entries(np.fromiter(rows, np.int64, len(rows)), columns)


def _merged(known: IntArray, dirty: BitMap, own: IntArray) -> IntArray:
    if len(known) and dirty:
        known = known.compress(~contained(known, dirty))
    return union_of(known, own) if len(known) and len(own) else known if len(known) else own


def _best(first: VectorHits, second: VectorHits, k: int) -> VectorHits:
    """Merge two hit lists into the top ``k``, breaking ties by slot."""
    slots = np.concatenate([first.slots, second.slots])
    scores = np.concatenate([first.scores, second.scores])
    order = np.lexsort((slots, -scores))[:k]
    return VectorHits(slots.take(order), scores.take(order), first.ways | second.ways)
