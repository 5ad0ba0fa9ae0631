"""Snapshots: consistent read-only views of the graph and its indexes at a log position."""

from __future__ import annotations

import weakref
from bisect import bisect_left
from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING, overload

import numpy as np
from pyroaring import BitMap

from memoradb.core.columnar.columns import BoolArray, IntArray
from memoradb.core.errors import EntityNotFound
from memoradb.core.numeric.array_sets import is_in
from memoradb.core.numeric.arrays import distinct_pairs, slots_of
from memoradb.core.semantics import equals, equivalence_key
from memoradb.core.spaces import Spaces
from memoradb.core.values import Value

from ..graph.bitmaps import below, bitmap_of
from ..graph.links import link_reader
from ..index.composite_index import CompositeIndex, key_of, with_changes
from ..index.condition import Condition
from ..index.index import Index
from ..index.interval import Interval
from ..index.populating import PopulatingIndex
from ..index.range_index import RangeIndex, between
from ..index.rebuilt import RebuiltIndex
from ..view import (
    Direction,
    Element,
    IndexDefinition,
    IndexState,
    LinkReader,
    RangeBound,
    Statistics,
    VectorHits,
)
from .elements import Elements
from .search_indexes import TextSearches, VectorSearches, fulltext, is_fulltext, is_vector, links, vector_index
from .statistics import SnapshotStatistics

if TYPE_CHECKING:
    from ..guard import Guarded
    from ..text.reader import TextReader


class Snapshot(Elements, TextSearches, VectorSearches):
    """An immutable ``GraphView``, created by ``GraphStore``. Readers may share it."""

    is_writable = False
    spaces: Spaces | None = None

    _statistics: weakref.ref[SnapshotStatistics] | None = None
    """Weak, because statistics refer back to the snapshot and a cycle would delay releasing its undo."""

    @property
    def plain(self) -> Snapshot:
        """The same state without a guard."""
        return self

    @overload
    def guarded(self, spaces: Spaces) -> Guarded: ...
    @overload
    def guarded(self, spaces: None) -> Snapshot: ...
    def guarded(self, spaces: Spaces | None) -> Snapshot:
        """Return this state as a caller with these spaces sees it; see ``storage.guard``."""
        if spaces is None:
            return self
        from ..guard import guarded

        return guarded(self.plain, spaces, self.store.lineage())

    @property
    def statistics(self) -> Statistics:
        found = None if self._statistics is None else self._statistics()
        if found is None:
            found = SnapshotStatistics(self)
            self._statistics = weakref.ref(found)
        return found

    def may_connect(self, source: str, type: str, target: str) -> bool:
        """Run ``SampledView.may_connect``."""
        # The whole store keeps its counts up to date, whereas a guarded view counts again after each commit.
        return all(view.statistics.relationships_between(source, type, target) for view in (self.plain, self))

    def measured(self) -> Statistics:
        return SnapshotStatistics(self, shares=False)

    def link_reader(self, types: Sequence[str] | None, direction: Direction) -> LinkReader:
        return link_reader(self, types, direction)

    def state_hash(self, rest: Callable[[], None] | None = None) -> bytes:
        """Return a hash of the graph's logical contents; see ``store.state_hash``."""
        from .state_hash import state_hash  # opening a store does not need it

        return state_hash(self, rest)

    # --- indexes: they return candidates that may need rechecking, see ``storage.index``

    def _index(self, name: str) -> Index:
        found = self._indexes.get(name)
        if found is None:
            raise EntityNotFound(f"There is no index `{name}`.", detail="IndexNotFound")
        return found

    def _search_index(self, name: str) -> Index:
        """Return a vector or full-text index, waiting for it if its build was resumed after opening."""
        found = self._index(name)
        return found.awaited(self.position) if isinstance(found, PopulatingIndex) and found.is_resumed else found

    def _range_index(self, name: str) -> RangeIndex:
        found = self._indexes.get(name)
        if not isinstance(found, RangeIndex):
            self._index(name)  # raises if there is none at all
            raise EntityNotFound(f"`{name}` is no range index.", detail="IndexNotFound")
        return found

    def index_seek(self, name: str, values: Sequence[Value]) -> tuple[IntArray, IntArray]:
        if len(values) == 1:
            found = self.index_find(name, values[0])
            return np.zeros(len(found), np.int64), np.array(found, np.int64)
        return self._seek_all(name, values)

    def _seek_all(self, name: str, values: Sequence[Value]) -> tuple[IntArray, IntArray]:
        index = self._range_index(name)
        owners, slots = index.seek_all(values, self.position)
        if index.last_change > self.position:  # check after the seek, because the writer runs concurrently
            kept = self._right(index, slots, lambda i, value: equals(value, values[owners[i]]) is True)
            return owners.take(kept), slots.take(kept)
        top = self.nodes_top if index.definition.element is Element.NODE else self.relationships_top
        if len(slots) and int(slots.max()) >= top:  # drop elements created after this snapshot
            kept = np.flatnonzero(slots < top)
            return owners.take(kept), slots.take(kept)
        return owners, slots

    def index_seek_rows(self, name: str, columns: Sequence[Sequence[Value]]) -> tuple[IntArray, IntArray]:
        index = self._index(name)
        if not isinstance(index, CompositeIndex):
            raise EntityNotFound(f"`{name}` is no composite index.", detail="IndexNotFound")
        definition = index.definition
        owners, slots = index.seek_all(columns)
        inside = self._inside(definition, slots)
        found = owners.compress(inside), slots.compress(inside)
        if index.last_change <= self.position:  # check after the lookup, because the writer runs concurrently
            return distinct_pairs(*found)
        changed = index.changed_since(self.position)
        slots = slots_of(changed)
        slots = slots.compress(self._inside(definition, slots))
        slots = slots.compress(self._covered(definition, slots))
        earlier = CompositeIndex(definition)
        earlier.add(slots, [self.property(definition.element, slots, key) for key in definition.keys], 0)
        return with_changes(found, changed, earlier.seek_all(columns))

    def index_find(self, name: str, value: Value) -> Sequence[int]:
        index, position = self._range_index(name), self.position
        found = index.seek(value, position)
        if index.last_change > position:
            return self._seek_all(name, (value,))[1].tolist()
        top = self.nodes_top if index.definition.element is Element.NODE else self.relationships_top
        return found[: bisect_left(found, top)] if found and found[-1] >= top else found

    def index_range(self, name: str, low: RangeBound | None, high: RangeBound | None) -> IntArray:
        index = self._range_index(name)
        slots = index.range(low, high, self.position)
        return slots.take(self._right(index, slots, lambda _, value: between(value, low, high)))

    def index_prefix(self, name: str, prefix: str) -> IntArray:
        index = self._range_index(name)
        slots = index.prefix(prefix, self.position)
        return slots.take(self._right(index, slots, lambda _, v: type(v) is str and v.startswith(prefix)))

    def index_holders(self, name: str, values: Sequence[Value]) -> BitMap:
        index = self._index(name)
        if not isinstance(index, RangeIndex | CompositeIndex):
            raise EntityNotFound(f"`{name}` is no range index.", detail="IndexNotFound")
        definition = index.definition
        top = self.nodes_top if definition.element is Element.NODE else self.relationships_top
        if values[0] is None:
            found = self._without_entry(self._range_index(name))
        else:
            found = below(index.holders(values), top)
        if index.last_change <= self.position:  # check after the lookup, because the writer runs concurrently
            return found
        changed = below(index.changed_since(self.position), top)
        slots = slots_of(changed)
        slots = slots.compress(self._covered(definition, slots))
        columns = [self.property(definition.element, slots, key).values() for key in definition.keys]
        wanted = tuple(map(equivalence_key, values))
        right = np.fromiter((key_of(row) == wanted for row in zip(*columns, strict=True)), np.bool_, len(slots))
        return (found - changed) | bitmap_of(slots.compress(right))

    def _without_entry(self, index: RangeIndex) -> BitMap:
        """Return the elements with the index's label or type that its latest state lacks."""
        (name,), members = index.definition.labels, index.members()
        if index.definition.element is Element.NODE:
            return self.nodes_with_label(name) - members
        indexed = members.range_cardinality(0, self.relationships_top)
        if index.last_change <= self.position and indexed == self.counts_by_type.get(name, 0):
            return BitMap()  # a type has no bitmap, and listing it reads all its relationships
        return bitmap_of(self.relationships((name,))) - members

    def index_value_after(self, name: str, interval: Interval, descending: bool, count: int) -> Value:
        return self._range_index(name).value_after(interval, descending, count)

    def _right(self, index: RangeIndex, slots: IntArray, test: Callable[[int, Value], bool]) -> IntArray:
        """Return the positions of the candidates that really match in this snapshot.

        Newer elements are excluded by slot. Values are rechecked only if existing index entries have changed since.
        """
        inside = self._inside(index.definition, slots)
        if index.last_change <= self.position:
            return np.flatnonzero(inside)
        safe = np.where(inside, slots, 0)
        covered = self._covered(index.definition, safe)
        held = self.property(index.definition.element, safe, index.definition.keys[0]).values()
        right = np.fromiter((test(i, value) for i, value in enumerate(held)), np.bool_, len(slots))
        return np.flatnonzero(inside & covered & right)

    def _inside(self, definition: IndexDefinition, slots: IntArray) -> BoolArray:
        return slots < (self.nodes_top if definition.element is Element.NODE else self.relationships_top)

    def _covered(self, definition: IndexDefinition, slots: IntArray) -> BoolArray:
        """Return a mask of the elements with one of the index's labels or types in this snapshot."""
        if definition.element is Element.RELATIONSHIP:
            codes = [self.store.type_codes[t] for t in definition.labels if t in self._adjacency]
            return is_in(self.store.relationships.type_code.take(slots), codes) & self._alive(slots)
        covered = np.zeros(len(slots), np.bool_)
        for label in definition.labels:
            covered |= self.has_label(slots, label)
        return covered

    def index_search(self, name: str, condition: Condition) -> IntArray:
        index = self._index(name)
        if not isinstance(index, RebuiltIndex):
            raise EntityNotFound(f"`{name}` is no index to search like this.", detail="IndexNotFound")
        slots = index.candidates(condition, self.position)
        definition = index.definition
        slots = slots.compress(self._inside(definition, slots))
        if index.last_change <= self.position and index.is_exact(condition):
            return slots
        slots = slots.compress(self._covered(definition, slots))  # candidates may include stale entries
        columns = [self.property(definition.element, slots, key).values() for key in definition.keys]
        right = (condition.holds(row) for row in zip(*columns, strict=True))
        return slots.compress(np.fromiter(right, np.bool_, len(slots)))

    def has_index(self, index: Index) -> bool:
        """Return whether this snapshot uses exactly this index object."""
        return self._indexes.get(index.definition.name) is index

    def index_state(self, name: str) -> IndexState:
        return self._index(name).state

    def index_size(self, name: str) -> tuple[int, int]:
        index = self._index(name)
        return index.size if isinstance(index, RangeIndex | CompositeIndex) else (0, 0)

    def vector_searches(
        self, name: str, queries: Sequence[Sequence[float]], k: int, candidates: BitMap | None, effort: float
    ) -> list[VectorHits]:
        index = self._search_index(name)
        if not is_vector(index):
            raise EntityNotFound(f"`{name}` is no vector index.", detail="IndexNotFound")
        found = index.searches(queries, k, vector_index.Source(self.property, self.position), candidates, effort)
        self.check_undo()
        return found

    def _fulltext_index(self, name: str) -> fulltext.FulltextIndex:
        index = self._search_index(name)
        if not is_fulltext(index):
            raise EntityNotFound(f"`{name}` is no full-text index.", detail="IndexNotFound")
        return index

    def text_graph(self) -> links.Graph:
        """Return the relationships along which full-text indexes find neighbours."""
        return links.Graph(self, self.relationships_top, self.deleted_relationships)

    def text_reader(self, name: str) -> TextReader:
        reader = self._fulltext_index(name).reader(self.position, self.text_graph())
        self.check_undo()
        return reader

    def guard_text(self, name: str, reader: TextReader) -> TextReader:
        """Return a reader of a ``text_fork`` without what this snapshot hides."""
        return reader

    def text_fork(self, name: str) -> fulltext.FulltextIndex:
        """Return a private copy of a full-text index, for a transaction to change."""
        fork = self._fulltext_index(name).forked(self.position, self.text_graph())
        self.check_undo()
        return fork
