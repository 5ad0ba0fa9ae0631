"""The latest graph, updated in place by ``apply`` and read through snapshots.

Elements occupy slots: dense numbers assigned in apply order. A ``Snapshot`` reads an older log position through its
pinned bitmaps, the columns' undo records and its slot counts, since higher slots did not exist yet.

The store can be ahead of the commit position. A changeset is applied as soon as it is appended to the log, so that the
next writer can build on it and share its sync. That state is the *head*. Readers get the *published* snapshot, which
contains only committed changes.
"""

from __future__ import annotations

import threading
import weakref
from collections import deque
from collections.abc import Callable, Iterable
from functools import cache, partial
from operator import attrgetter
from typing import TYPE_CHECKING, Any

import numpy as np
from pyroaring import BitMap

from memoradb.core.columnar.columns import Column, ConstantColumn, IntArray
from memoradb.core.concurrency.builds import await_build
from memoradb.core.concurrency.cancellation import CURRENT
from memoradb.core.errors import StorageError, TransactionError
from memoradb.core.limits import DELTA_EDGES_MAX
from memoradb.core.numeric.array_sets import is_in
from memoradb.core.numeric.arrays import slots_of
from memoradb.core.ram.footprint import bitmap_bytes
from memoradb.core.values import Value

from ..documents.index import DocumentIndex
from ..graph.adjacency import UNUSED, Adjacency, AdjacencyState
from ..graph.bitmaps import bitmap_of, slots_except
from ..graph.combined import CombinedAdjacency
from ..graph.deletions import RecentDeletions
from ..graph.slots import ElementTable, RelationshipTable
from ..index.composite_index import CompositeIndex
from ..index.declared import Declared, Postponed, failed
from ..index.index import Index
from ..index.point_index import PointIndex
from ..index.populating import ONLINE_ROWS_MIN, POSTPONED_TEXTS_MIN
from ..index.range_index import RangeIndex
from ..index.rebuilt import RebuiltIndex
from ..index.segments import Segments, Source
from ..index.text_index import TextIndex
from ..properties.column import PropertyColumn
from ..properties.key_index import KeyIndex
from ..properties.pieced import decoded_cache
from ..properties.undo import UndoLog
from ..view import Element, IndexDefinition, IndexKind
from .hub_cache import HubCache
from .names import ListedNames
from .pinned_dict import LabelSets, PinnedDict
from .requests import RequestTable
from .search_indexes import fulltext, mixed, vector_index
from .statistics import Measured

if TYPE_CHECKING:
    from ..view import Statistics
    from .hidden import Lineage
    from .index_builder import IndexBuilder
    from .snapshot import Snapshot

PRUNE_CHANGES = 1_024
"""Minimum number of changed elements between two passes that prune undo."""

RENEW_CHANGES = 512
"""Number of changed elements between two checks for vector graphs to build."""

NAME_BYTES, COLUMN_BYTES, ADJACENCY_BYTES = 200, 2_300, 3_400
"""The fixed memory of a label, type or key, and what the objects of a key and a type add while they are in use."""

Rows = tuple[IntArray, list[Column]]
"""Slots and their indexed values, one column per key."""


@cache
def _snapshot_class() -> type[Snapshot]:
    from .snapshot import Snapshot

    return Snapshot


_is_settled = attrgetter("is_settled")

_NEWEST = 1 << 62
"""A log position beyond any commit. Reads the latest values, including a partly applied changeset."""


class GraphStore:
    """All in-memory data of one graph. It has a single writer; readers use snapshots."""

    def __init__(self, uuid: str, postpones: bool = False) -> None:
        self.uuid = uuid
        self.position = 0
        """Log position of the newest changeset that was applied."""
        self.lineage: Callable[[], Lineage | None] = lambda: None
        """Returns what the guard hides along with a node. A function, since most databases never load it."""
        self.nodes = ElementTable()
        self.relationships = RelationshipTable()
        self.labels = LabelSets()
        self.types: list[str] = []
        self.type_codes: dict[str, int] = {}
        self.adjacency: dict[str, Adjacency] = {}
        self.combined = CombinedAdjacency(self.relationships)
        self.deletions = RecentDeletions()
        self.hubs = HubCache()
        self.live_by_type: PinnedDict[int] = PinnedDict()
        self.undo = UndoLog()
        self.decoded = decoded_cache()
        """Cache of decoded values from file-backed columns."""
        self.columns: dict[Element, dict[str, PropertyColumn]] = {Element.NODE: {}, Element.RELATIONSHIP: {}}
        self.unused_column = PropertyColumn(self.undo)
        """Stands for each key that no element has any more. Nothing writes to it."""
        self.listed_keys, self.listed_types = (0, 0, ListedNames(())), ListedNames(())
        """The names that a snapshot has last listed; the keys with their numbers for nodes and relationships."""
        self.key_indexes = {element: KeyIndex() for element in Element}
        self.indexes: dict[str, Index] = {}
        self.documents = DocumentIndex()
        self.notes: dict[str, Value] = {}
        """Transactional metadata hidden from queries, such as the progress of an import. Copy-on-write."""
        self.requests: RequestTable | None = None
        self.builder: IndexBuilder | None = None
        """Builds large indexes in the background. If None, they are built synchronously."""
        self.postpones = postpones
        """Whether the store will get a builder after recovery, so that large builds can wait for it."""
        self.schema_version = 0
        self.generation = 0
        self.folds_elsewhere = False
        """Whether a background thread merges adjacency deltas. If so, the writer merges only if it lags."""
        self.is_fold_due = False
        """Whether the writer has left a merge to that thread."""
        self._states: dict[str, AdjacencyState] | None = None
        self._changes = self._all_changes = 0
        self._snapshots: list[weakref.ref[Snapshot]] = []
        """Weak references to all snapshots. Dead ones are removed periodically."""
        self._unpublished: deque[Snapshot] = deque()
        self._publishing = threading.Lock()
        """Keeps a committer from publishing a snapshot that ``refresh`` is replacing."""
        self._published: Snapshot | None = None
        self._head: Snapshot | None = None
        self._prune_due = PRUNE_CHANGES
        self._renew_due = 0
        self._snapshots_due = 2 * PRUNE_CHANGES
        self.measured = Measured()
        """The statistics cache shared by all snapshots."""

    @property
    def statistics(self) -> Statistics:
        """Statistics of the latest applied state. Writer only."""
        return self.pin().statistics

    def keep_requests(self) -> None:
        """Keep a request table from this position on, or continue the checkpoint's. Call this before replay."""
        self.requests = self.requests or RequestTable(self.position)

    def succeed(self, old: GraphStore) -> None:
        """Take version numbers that ``old`` never had, so that nothing cached for it matches this store."""
        self.schema_version, self.generation = old.schema_version + 1, old.generation + 2
        self.undo.clock = old.undo.clock
        self.refresh()
        self.publish(self.position)

    def without_graph(self) -> GraphStore:
        """Return a store with only the published position, notes and requests, which keeps no file mapped."""
        empty, published = GraphStore(self.uuid), self.snapshot()
        empty.position, empty.notes, empty.requests = published.position, dict(published.notes), self.requests
        return empty

    # --- ids

    def table(self, element: Element) -> ElementTable:
        """Return the node table or the relationship table."""
        return self.nodes if element is Element.NODE else self.relationships

    def reserve(self, element: Element, count: int) -> int:
        """Reserve ``count`` consecutive ids and return the first. Ids are never reused."""
        return self.table(element).reserve(count)

    def retire_ids_of(self, old: GraphStore) -> None:
        """Never reserve an id that another store of this database has. The log lacks those that were not committed."""
        for element in Element:
            self.table(element).retire(old.table(element).next_id - 1)

    def retire_erased_ids(self, notes: Iterable[tuple[str, Value]]) -> None:
        """Never reserve an id that one of these receipts names. The log lacks an element that was erased at once."""
        from ..erasure.receipts import recorded_in  # most databases have erased nothing

        for erasure in recorded_in(notes):
            self.nodes.retire(int(erasure.nodes.max(initial=-1)))
            self.relationships.retire(int(erasure.relationships.max(initial=-1)))

    # --- snapshots

    def snapshot(self) -> Snapshot:
        """Return the published snapshot, which readers share until the next one is published."""
        if self._published is None:
            self._published = self.pin()
        return self._published

    def head(self) -> Snapshot:
        """Return the latest applied state, which may not be committed yet. Writer only."""
        return self._head or self.snapshot()

    def pin(self) -> Snapshot:
        """Create a new snapshot of the latest applied state. Writer only."""
        pinned = _snapshot_class()(self)
        self._snapshots.append(weakref.ref(pinned))
        if len(self._snapshots) > self._snapshots_due:
            self._living()
        return pinned

    def _living(self) -> list[Snapshot]:
        """Return the snapshots that are still referenced and forget the rest. Writer only."""
        living = [found for held in self._snapshots if (found := held()) is not None]
        self._snapshots = [weakref.ref(snapshot) for snapshot in living]
        self._snapshots_due = 2 * max(PRUNE_CHANGES, len(living))
        return living

    def unreadable(self, element: Element) -> BitMap:
        """Return the slots that are deleted in every snapshot whose properties can still be read. Writer only."""
        readable = [snapshot for snapshot in self._living() if snapshot.position >= self.undo.horizon]
        dead = [s.deleted_nodes if element is Element.NODE else s.deleted_relationships for s in readable]
        return min(dead, key=len, default=self.table(element).dead)

    def applied(self, position: int, changed: int) -> None:
        """Advance the head after applying ``changed`` elements, and queue it for publishing. Writer only."""
        self.position = position
        self._changes += changed
        self._all_changes += changed
        self._prune_due -= changed
        if self._changes * 5 > self.nodes.count + self.relationships.count + 100:
            # A sudden change skips a generation, because plans of the previous one may serve a little longer.
            self.generation += 2 if 2 * changed > self._changes else 1
            self._changes = 0
        self._head = self.pin()
        self._unpublished.append(self._head)
        self._renew_due -= changed
        if self._renew_due <= 0 and self.builder is not None:
            self._renew_due = RENEW_CHANGES
            self.builder.renew()

    @property
    def losses(self) -> int:
        """A number that grows by one with each deletion and each change to an existing element."""
        return self._all_changes - self.nodes.count - self.relationships.count

    def publish(self, position: int) -> None:
        """Show new readers the committed changes up to ``position``. Callers must serialize calls."""
        waiting = self._unpublished
        with self._publishing:
            while waiting and waiting[0].position <= position:
                self._published = waiting.popleft()
        if self._published is not None:
            self.undo.published = self._published.position

    def adjacency_states(self) -> dict[str, AdjacencyState]:
        """Return the adjacency of every type. The dict is shared until a type is added or a base replaced."""
        found = self._states
        if found is None:
            found = self._states = {type: adjacency.state for type, adjacency in self.adjacency.items()}
        return found

    def refresh(self) -> None:
        """Republish the same data so that readers pick up new adjacency bases and indexes. Writer only."""
        self._states = None
        with self._publishing:
            if not self._unpublished:
                self._head = self._published = self.pin()
            elif self._unpublished[-1].position == self.position:  # readers get them together with that commit
                self._head = self._unpublished[-1] = self.pin()

    def prune_if_due(self) -> None:
        """Periodically drop old versions that no snapshot needs. The writer calls this before each write."""
        if self._prune_due <= 0:
            self.prune()

    def prune(self) -> int:
        """Drop the old versions that no snapshot needs, and return the oldest readable position. Writer only."""
        oldest = min((snapshot.position for snapshot in self._living()), default=None)
        self.undo.prune(oldest)
        if oldest is not None:
            oldest = max(oldest, self.undo.horizon)  # snapshots below the horizon are already unreadable
        for index in self.indexes.values():
            index.prune(oldest)
        self._prune_due = max(PRUNE_CHANGES, len(self.undo))
        return self.position if oldest is None else oldest

    @property
    def memory_bytes(self) -> int:
        """Estimated memory use of the graph, summed from per-structure totals without visiting elements."""
        parts: list[Any] = [self.nodes, self.relationships, self.combined, self.deletions, self.hubs, self.documents]
        parts += self.indexes.values()
        states = [adjacency.state for adjacency in self.adjacency.values() if adjacency.state is not UNUSED]
        columns = [column for element in Element for _, column in self.used_columns(element)]
        names = len(self.labels) + len(self.types) + sum(map(len, self.columns.values()))
        fixed = NAME_BYTES * names + ADJACENCY_BYTES * len(states) + COLUMN_BYTES * len(columns)
        size = sum(part.memory_bytes for part in (*parts, *states, *columns))
        return fixed + size + sum(map(bitmap_bytes, self.labels.values())) + self.undo.bytes

    # --- relationships

    def add_relationships(self, type: str, ids: IntArray, sources: IntArray, targets: IntArray) -> IntArray:
        """Add relationships of one type between node slots, and return their slots."""
        slots = self.relationships.extend(ids, self.type_code(type), sources, targets)
        self.link(type, sources, targets, slots)
        return slots

    def add_relationship(self, type: str, id: int, source: int, target: int) -> None:
        """Add a single relationship between two node slots."""
        slot = self.relationships.extend_one(id, self.type_code(type), source, target)
        self.adjacency[type].append_one(source, target, slot)
        self._linked(type, 1)

    def attached(self, nodes: IntArray, top: int) -> IntArray:
        """Return the ids of all relationships that the nodes with these ids ever had, among the first ``top`` slots."""
        slots, table = self.nodes.slots_of(nodes), self.relationships
        return table.ids_of(np.flatnonzero(is_in(table.source[:top], slots) | is_in(table.target[:top], slots)))

    def type_code(self, type: str) -> int:
        """Return the code of a relationship type, assigning one on first use."""
        code = self.type_codes.get(type)
        if code is None:
            code = len(self.types)
            self.types.append(type)
            self.type_codes[type] = code
            self.adjacency[type] = Adjacency()
            self.live_by_type[type] = 0
        return code

    def link(self, type: str, sources: IntArray, targets: IntArray, slots: IntArray) -> None:
        """Add relationships that already have slots to the adjacency of their type."""
        self.adjacency[type].append(sources, targets, slots, self.nodes.count)
        self._linked(type, len(slots))

    def unlink(self, slots: IntArray) -> None:
        """Tell the adjacency and the counts of relationships that have just been deleted."""
        self.deletions.append(slots, len(self.relationships.dead))
        for code, of_type in self.relationships.by_type_code(slots):
            self.adjacency[self.types[code]].delete(of_type)
            self._linked(self.types[code], -len(of_type))

    def _linked(self, type: str, count: int) -> None:
        adjacency = self.adjacency[type]
        self.live_by_type[type] += count
        if adjacency.is_due():
            if self.folds_elsewhere and adjacency.state.delta.count <= 4 * DELTA_EDGES_MAX:
                self.is_fold_due = True
            else:
                adjacency.fold(self.nodes.count)
        if self._states is not None and self._states.get(type) is not adjacency.state:
            self._states = None

    def fold(self) -> None:
        """Merge every adjacency delta into its base, for example after a bulk load."""
        for adjacency in self.adjacency.values():
            adjacency.fold(self.nodes.count)
        self.refresh()

    def compact_topology(self) -> None:
        """Free the adjacency of the types without relationships, and compress the sets of dead slots. Writer only."""
        has_changed = False
        for type, adjacency in self.adjacency.items():
            if not self.live_by_type[type]:
                has_changed |= adjacency.release()
        self.combined.release_if_wasteful(len(self.relationships.dead))
        for table in (self.nodes, self.relationships):
            if table.dead and (dead := table.dead.copy()).run_optimize():  # a copy, since readers may iterate over it
                table.dead = dead
        if has_changed:
            self.refresh()

    # --- properties

    def column(self, element: Element, key: str) -> PropertyColumn:
        """Return the column of a property key, creating it on first use."""
        columns = self.columns[element]
        found = columns.get(key)
        if found is None or found is self.unused_column:
            index = self.key_indexes[element]
            new = PropertyColumn(self.undo, partial(index.add, index.numbers.get(key, len(columns))))
            if found is not None:
                new.last_change = found.last_change
            columns[key] = new
            if found is None:
                index.numbers[key] = len(index.keys)
                index.keys.append(key)
            return new
        return found

    def used_columns(self, element: Element) -> list[tuple[str, PropertyColumn]]:
        """Return the keys that have a column of their own, with it. Any thread may call this."""
        return [item for item in self.columns[element].copy().items() if item[1] is not self.unused_column]

    def release_column(self, element: Element, key: str) -> None:
        """Keep only the name of a key if no snapshot can read a value of it. Writer only."""
        column, unused = self.columns[element][key], self.unused_column
        if column.is_surveyed and not column.owners and not column.overwrites:
            # Caches compare this position with their own, so it must not fall.
            unused.last_change = max(unused.last_change, column.last_change)
            self.columns[element][key] = unused

    # --- indexes

    def make_index(self, definition: IndexDefinition) -> Index:
        """Create an empty index, or a ``FAILED`` placeholder if that raises.

        The definition is already in the log, possibly from another version, so raising would keep the database from
        opening. Constraints do raise, because without their index writes would go unchecked.
        """
        try:
            return self._empty_index(definition)
        except Exception as error:
            if definition.kind.is_constraint:
                raise
            return failed(definition, error)

    @staticmethod
    def _empty_index(definition: IndexDefinition) -> Index:
        match definition.kind:
            case IndexKind.VECTOR if "dimensions" not in dict(definition.options):
                return mixed.MixedVectorIndex(definition)
            case IndexKind.VECTOR:
                return vector_index.VectorIndex(definition)
            case IndexKind.FULLTEXT:
                return fulltext.FulltextIndex(definition)
            case IndexKind.TEXT:
                return TextIndex(definition)
            case IndexKind.POINT:
                return PointIndex(definition)
            case IndexKind.RANGE | IndexKind.UNIQUE | IndexKind.KEY:
                return RangeIndex(definition) if len(definition.keys) == 1 else CompositeIndex(definition)
            case IndexKind.LOOKUP | IndexKind.EXISTENCE | IndexKind.TYPE:
                return Declared(definition)

    def postponed(self, definition: IndexDefinition) -> Postponed | None:
        """Return a placeholder if recovery should not build this index."""
        if not self.postpones or self.builder is not None or definition.kind.is_constraint or not definition.keys:
            return None
        is_on_nodes = definition.element is Element.NODE
        sizes = (len(self.labels.get(n, ())) if is_on_nodes else self.live_by_type.get(n, 0) for n in definition.labels)
        rows_min = POSTPONED_TEXTS_MIN if definition.kind is IndexKind.FULLTEXT else ONLINE_ROWS_MIN
        if sum(sizes) < rows_min or not self.make_index(definition).state.is_online:
            return None
        return Postponed(definition)

    def refill_later(self, definition: IndexDefinition, segments: Segments | None = None) -> RebuiltIndex:
        """Replace an index with one that is loaded on first use, from ``segments`` and the columns.

        Only valid for range, text and point indexes, and if no reader needs an older state.
        """
        index = self.make_index(definition)
        assert isinstance(index, RebuiltIndex)
        index.segments = segments or Segments()
        index.fill_later(partial(self._add_bulk, index), self.run_build)
        self.indexes = {**self.indexes, definition.name: index}
        return index

    def _add_bulk(self, index: RebuiltIndex) -> Rows:
        """Load the bulk of an index, and return the remaining rows. If much was not stored, ask for a checkpoint."""
        source = Source(self, index.definition, self.covered(index.definition), _NEWEST)
        total = len(source.pending)
        for _ in index.add_bulk(source):
            pass
        if self.builder is not None and index.lacks_files(source, total):
            self.builder.on_rebuilt()
        slots = slots_of(source.pending)
        return slots, source.gather(slots)

    @property
    def is_settled(self) -> bool:
        """Whether no index has a deferred build, for which even a point statement might wait long."""
        return all(map(_is_settled, self.indexes.values()))

    def run_build(self, build: Callable[[], None]) -> None:
        """Run the deferred build of an index. With background threads, the wait for it can be cancelled."""
        if self.builder is None or CURRENT.get() is None:
            build()
        else:
            await_build(build)

    def filled_index(self, definition: IndexDefinition, position: int, rows: Rows | None = None) -> Index:
        """Build a complete index. Failures are handled as in ``make_index``."""
        index = self.make_index(definition)
        try:
            self.fill_index(index, position, rows)
            index.seal()
        except StorageError, OSError, TransactionError:
            raise  # neither unreadable data nor cancellation is a failure of the index
        except Exception as error:
            if definition.kind.is_constraint:
                raise
            return failed(definition, error)
        return index

    def fill_index(self, index: Index, position: int, rows: Rows | None = None) -> None:
        """Add ``rows``, by default all covered live elements, to a new index."""
        slots, values = rows or self.indexed_values(index.definition)
        if len(slots):
            index.add(slots, values, position)

    def covered(self, definition: IndexDefinition) -> BitMap:
        """Return the live elements with any of an index's labels or types."""
        if definition.element is Element.RELATIONSHIP:
            return bitmap_of(self.covered_slots(definition))
        return BitMap().union(*(self.labels.get(label, BitMap()) for label in definition.labels))

    def covered_slots(self, definition: IndexDefinition) -> IntArray:
        """Return the same as sorted slots."""
        if definition.element is Element.NODE:
            return slots_of(self.covered(definition))
        table = self.relationships
        codes = [self.type_codes[type] for type in definition.labels if type in self.type_codes]
        slots = slots_except(table.dead, 0, table.count)
        return slots.compress(is_in(table.type_code.take(slots), codes))

    def indexed_values(self, definition: IndexDefinition) -> Rows:
        """Return the slots that an index covers and their latest values, one column per key."""
        slots = self.covered_slots(definition)
        columns, null = self.columns[definition.element], ConstantColumn(None, len(slots))
        held = (columns.get(key) for key in definition.keys)
        return slots, [null if column is None else column.gather(slots, _NEWEST) for column in held]

    # --- state hash

    def state_hash(self) -> bytes:
        """Hash the graph's logical contents. Equal logs give equal hashes, whatever the physical layout."""
        return self.head().state_hash()
