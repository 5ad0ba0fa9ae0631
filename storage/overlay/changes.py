"""A transaction's write buffer, with savepoints for partial rollback."""

from __future__ import annotations

import bisect
from collections.abc import Callable, Hashable, Iterable, Mapping, Sequence
from operator import attrgetter, sub
from typing import Any, Final, Protocol, TypeVar

import msgspec
import numpy as np
from msgspec import Struct, field
from msgspec.structs import replace
from pyroaring import BitMap

from memoradb.core.columnar.columns import Column, IntArray, concat, take_or_null
from memoradb.core.errors import EntityNotFound
from memoradb.core.origin import Origin
from memoradb.core.values import Value

from ..graph.bitmaps import bitmap_of
from ..view import Counters, Element, IndexDefinition
from .patches import BlockPatches, Patches, has_any

_NONE: Final = BitMap()
"""The shared initial value of the copy-on-write bitmaps."""

INITIALISED_PART: Final = 8
"""An update becomes a column of a chunk only if it covers at least 1/8 of the chunk."""


class _Chunk(Protocol):
    @property
    def start(self) -> int: ...
    @property
    def first_id(self) -> int: ...
    @property
    def count(self) -> int: ...
    @property
    def properties(self) -> Mapping[str, Column]: ...
    @property
    def names(self) -> tuple[str, ...]: ...


class NodeChunk(msgspec.Struct, frozen=True):
    """Nodes that were created together: consecutive slots and ids, the same labels."""

    start: int
    first_id: int
    count: int
    labels: tuple[str, ...]
    properties: Mapping[str, Column]

    @property
    def names(self) -> tuple[str, ...]:
        """The labels."""
        return self.labels


class RelationshipChunk(msgspec.Struct, frozen=True):
    """Relationships of one type created together, with consecutive slots and ids. Endpoints are slots."""

    start: int
    first_id: int
    type: str
    sources: IntArray
    targets: IntArray
    properties: Mapping[str, Column]

    @property
    def count(self) -> int:
        """The number of relationships."""
        return len(self.sources)

    @property
    def names(self) -> tuple[str, ...]:
        """The type."""
        return (self.type,)


_FIRST_ID: Final = attrgetter("first_id")

K = TypeVar("K")
V = TypeVar("V")


class Chunks[C: _Chunk](Struct):
    """A transaction's new nodes or relationships, which occupy the slots from ``base`` up to ``top``."""

    base: int
    top: int
    what: str
    items: list[C] = field(default_factory=list)
    starts: list[int] = field(default_factory=list)
    """The first slot of each chunk."""
    sealed: int = 0
    """The number of leading chunks whose properties must stay as they are."""
    keys: set[str] = field(default_factory=set)
    """Every key for which a chunk has had a column. Most keys are not among them, which spares ``by_key``."""
    _keyed: dict[str, BitMap] = field(default_factory=dict)
    """For each key, the slots of the chunks that have a column for it, among the first ``_keyed_chunks``."""
    _keyed_chunks: int = 0
    _named: dict[str, BitMap] = field(default_factory=dict)
    """For each label or type, the slots that were created with it, among the first ``_named_chunks``."""
    _named_chunks: int = 0

    def __bool__(self) -> bool:
        return bool(self.items)

    def append(self, chunk: C) -> None:
        """Append a chunk, which must start at ``top``."""
        self.items.append(chunk)
        self.keys.update(chunk.properties)
        self.starts.append(chunk.start)
        self.top += chunk.count

    def cut(self, count: int) -> None:
        """Keep the first ``count`` chunks."""
        del self.items[count:], self.starts[count:]
        self.sealed = count
        top, self.top = self.top, self.items[-1].start + self.items[-1].count if self.items else self.base
        self._keyed_chunks = min(self._keyed_chunks, count)
        self._named_chunks = min(self._named_chunks, count)
        for slots in (*self._keyed.values(), *self._named.values()):
            slots.remove_range(self.top, top)

    def replace_at(self, place: int, chunk: C) -> None:
        """Replace a chunk by one with the same slots and at least the same keys."""
        self.items[place] = chunk
        self.keys.update(chunk.properties)
        if place < self._keyed_chunks:
            self._note_keys(chunk)

    def by_name(self) -> dict[str, BitMap]:
        """Map each label or type to the slots that were created with it. Do not modify the result."""
        if self._named_chunks < len(self.items):
            for chunk in self.items[self._named_chunks :]:
                for name in chunk.names:
                    self._named.setdefault(name, BitMap()).add_range(chunk.start, chunk.start + chunk.count)
            self._named_chunks = len(self.items)
        return self._named

    def with_name(self, name: str) -> BitMap:
        """Return the slots that were created with a label or type. Do not modify the result."""
        return self.by_name().get(name, _NONE)

    def by_key(self) -> dict[str, BitMap]:
        """Map each key to the slots of the chunks that have a column for it. Do not modify the result."""
        for chunk in self.items[self._keyed_chunks :]:
            self._note_keys(chunk)
        self._keyed_chunks = len(self.items)
        return self._keyed

    def with_key(self, key: str) -> BitMap:
        """Return the slots of the chunks that have a column for ``key``. Do not modify the result."""
        return self.by_key().get(key, _NONE)

    def _note_keys(self, chunk: C) -> None:
        for key in chunk.properties:
            self._keyed.setdefault(key, BitMap()).add_range(chunk.start, chunk.start + chunk.count)

    def at(self, slot: int) -> C:
        """Return the chunk that contains ``slot``, or raise EntityNotFound."""
        if not self.base <= slot < self.top:
            raise EntityNotFound(f"There is no such {self.what}.")
        return self.items[bisect.bisect_right(self.starts, slot) - 1]

    def only(self, slots: IntArray) -> C | None:
        """Return the single chunk that contains all ``slots`` (non-empty, all new), or None."""
        chunk = self.at(int(slots.min()))
        return chunk if int(slots.max()) < chunk.start + chunk.count else None

    def ids(self, slots: IntArray) -> IntArray:
        """Map the slots of new elements to ids."""
        if len(slots) < 64 + len(self.items) // 8:
            chunks = ((slot, self.at(slot)) for slot in slots.tolist())
            return np.array([chunk.first_id + slot - chunk.start for slot, chunk in chunks], np.int64)
        starts = np.array(self.starts, np.int64)
        firsts = np.array([chunk.first_id for chunk in self.items], np.int64)
        place = np.searchsorted(starts, slots, "right") - 1
        return firsts.take(place) + slots - starts.take(place)

    def slot_of(self, identity: int) -> int:
        """Return the slot of the new element with an id, or -1."""
        place = bisect.bisect_right(self.items, identity, key=_FIRST_ID) - 1
        if place < 0:
            return -1
        chunk = self.items[place]
        offset = identity - chunk.first_id
        return chunk.start + offset if offset < chunk.count else -1

    def slots_of(self, ids: IntArray, otherwise: IntArray) -> IntArray:
        """Map ids of new elements to slots, using ``otherwise`` for the rest. Chunks are in id order."""
        if not self.items:
            return otherwise
        firsts = np.array([chunk.first_id for chunk in self.items], np.int64)
        counts = np.array([chunk.count for chunk in self.items], np.int64)
        place = np.searchsorted(firsts, ids, "right") - 1
        offset = ids - firsts.take(place, mode="clip")
        mine = (place >= 0) & (offset < counts.take(place, mode="clip"))
        return np.where(mine, offset + np.array(self.starts, np.int64).take(place, mode="clip"), otherwise)


class Savepoint(Struct, frozen=True):
    """A state of the write buffer that the transaction can roll back to."""

    journal: int
    node_chunks: int
    relationship_chunks: int
    counters: Counters
    undetached: BitMap
    written: int = 0
    """The value of ``MemoryShare.written`` at the savepoint."""


class Changes:
    """The buffered writes of one transaction. After the first savepoint, updates are journaled for undo."""

    relabelled = _NONE
    """Nodes targeted by label updates. No-ops count too, so that a concurrent update conflicts."""
    undetached = _NONE
    """Nodes that the current statement deleted without DETACH."""
    dropped_indexes: frozenset[str] = frozenset()
    origin: Origin | None = None
    """The transaction's provenance."""
    rollbacks = 0
    """The number of rollbacks to a savepoint so far."""
    _forgetting: Counters | None = None
    """The counters at the latest ``note_forgetting``."""
    _journal: list[Callable[[], None]] | None = None

    def __init__(self, nodes_top: int, relationships_top: int) -> None:
        self.nodes: Chunks[NodeChunk] = Chunks(nodes_top, nodes_top, "node")
        self.relationships: Chunks[RelationshipChunk] = Chunks(relationships_top, relationships_top, "relationship")
        self.patches: dict[tuple[Element, str], Patches] = {}
        """Property updates of existing and new elements: (element kind, key) -> slot -> value or ``Packed``."""
        self._patched: dict[tuple[Element, str], BitMap] = {}
        """The slots of the small updates in those ``patches`` for which ``written`` was asked."""
        self.labels_added: dict[str, BitMap] = {}
        self.labels_removed: dict[str, BitMap] = {}
        self.dead: dict[Element, BitMap] = {Element.NODE: _NONE, Element.RELATIONSHIP: _NONE}
        self.created_indexes: dict[str, IndexDefinition] = {}
        self.notes: dict[str, Value] = {}
        """Pending updates to ``GraphStore.notes``; None deletes an entry. Copy-on-write."""
        self.counters = Counters()
        self.watchers: dict[Hashable, dict[str, BitMap]] = {}
        """Bitmaps, by index name, that collect the slots written under an (element kind, key), a label, or an element
        kind for deletions."""

    @property
    def created_with(self) -> dict[str, BitMap]:
        """Maps each label to the new nodes that were created with it."""
        return self.nodes.by_name()

    @property
    def only_forgets(self) -> bool:
        """Whether no element has been written, except to forget something; see ``SizeQuota``."""
        return self.counters == (self._forgetting or _NOTHING_YET)

    def note_forgetting(self) -> None:
        """Note that all writes so far only forget something."""
        self._forgetting = copied(self.counters)

    def written(self, element: Element, key: str) -> BitMap:
        """Return the slots whose property this transaction may have written, including deleted ones."""
        written = self.chunks(element).with_key(key)
        patches = self.patches.get((element, key), ())
        if isinstance(patches, BlockPatches):
            written = written | patches.in_blocks
            patches = patches.recent
        patched = self._patched.get((element, key))
        if patched is None:
            patched = self._patched[element, key] = BitMap(patches)
        return patched | written

    def has_written(self, key: str) -> bool:
        """Return whether this transaction may have written a property of an element that it has not deleted."""
        for element, chunks in ((Element.NODE, self.nodes), (Element.RELATIONSHIP, self.relationships)):
            is_possible = key in chunks.keys or (self.patches and (element, key) in self.patches)
            if is_possible and not self.written(element, key).issubset(self.dead[element]):
                return True
        return False

    @property
    def dead_nodes(self) -> BitMap:
        """Slots of the nodes that this transaction deleted."""
        return self.dead[Element.NODE]

    @property
    def dead_relationships(self) -> BitMap:
        """Slots of the relationships that this transaction deleted."""
        return self.dead[Element.RELATIONSHIP]

    def chunks(self, element: Element) -> Chunks[NodeChunk] | Chunks[RelationshipChunk]:
        """Return the new nodes or the new relationships."""
        return self.nodes if element is Element.NODE else self.relationships

    @property
    def is_untouched(self) -> bool:
        """Whether the transaction has made no change that could affect an index."""
        return not (
            self.nodes.items
            or self.relationships.items
            or self.patches
            or self.labels_added
            or self.labels_removed
            or self.created_indexes
            or self.dropped_indexes
            or any(self.dead.values())
        )

    # --- changing

    def patch(self, element: Element, key: str, slots: Sequence[int], values: Sequence[Value]) -> None:
        """Buffer new values for one property key."""
        held = self.patches.setdefault((element, key), {})
        patches = held if isinstance(held, dict) else held.recent
        if self._journal is not None:
            before = {slot: patches[slot] for slot in slots if slot in patches}
            touched, patched = tuple(slots), self._patched

            def take_back() -> None:
                for slot in touched:
                    patches.pop(slot, None)
                patches.update(before)
                if (element, key) in patched:
                    patched[element, key] -= BitMap(touched) - BitMap(before)

            self._journal.append(take_back)
        patches.update(zip(slots, values, strict=True))
        if self._patched and (element, key) in self._patched:
            self._patched[element, key].update(slots)
        self._notify((element, key), slots)

    def patch_block(self, element: Element, key: str, slots: IntArray, values: Column) -> None:
        """Buffer many new values for one property key, without a Python object for each."""
        subject = (element, key)
        patches = self.patches.get(subject, {})
        if isinstance(patches, dict):
            patches = BlockPatches(patches)
            self._put(self.patches, subject, patches)
        take_back_block = patches.add(slots, values)
        patched = self._patched
        patched.pop(subject, None)
        if self._journal is not None:

            def take_back() -> None:
                take_back_block()
                patched.pop(subject, None)

            self._journal.append(take_back)
        if subject in self.watchers:
            self._notify(subject, bitmap_of(slots))

    def initialise(self, element: Element, key: str, slots: IntArray, values: Column) -> bool:
        """Try to store an update of elements of one recent chunk as its column, which is cheaper to commit."""
        chunks: Chunks[Any] = self.chunks(element)
        place = bisect.bisect_right(chunks.starts, slots.item(0)) - 1
        if place < chunks.sealed:
            return False
        chunk = chunks.items[place]
        span = range(chunk.start, chunk.start + chunk.count)
        patches = self.patches.get((element, key))
        if len(slots) * INITIALISED_PART < len(span) or (patches and has_any(patches, span)):
            return False
        if len(slots) != len(span) or (len(span) > 1 and (slots != np.arange(span.start, span.stop)).any()):
            positions = np.full(len(span), -1)
            np.maximum.at(positions, slots - span.start, np.arange(len(slots)))  # the last write wins
            if key in chunk.properties and len(kept := np.flatnonzero(positions < 0)):
                positions[kept] = len(values) + kept
                values = concat([values, chunk.properties[key]])
            values = take_or_null(values, positions)
        chunks.replace_at(place, replace(chunk, properties={**chunk.properties, key: values}))
        self._notify((element, key), span)
        return True

    def seal(self) -> None:
        """Make all later updates of the elements created so far appear in ``patches``."""
        self.nodes.sealed, self.relationships.sealed = len(self.nodes.items), len(self.relationships.items)

    def _notify(self, subject: Hashable, slots: Iterable[int]) -> None:
        if self.watchers and subject in self.watchers:
            written = BitMap(slots)
            for stale in self.watchers[subject].values():
                stale |= written

    def put(self, table: dict[str, BitMap], label: str, nodes: BitMap) -> None:
        """Replace a label's bitmap in ``labels_added`` or ``labels_removed``."""
        self._notify(label, nodes ^ table.get(label, _NONE))
        self._put(table, label, nodes)

    def bury(self, element: Element, slots: BitMap) -> None:
        """Replace the set of deleted elements of a kind."""
        self._notify(element, slots - self.dead[element])
        self._put(self.dead, element, slots)

    def put_index(self, definition: IndexDefinition) -> None:
        """Record the creation of an index."""
        self._put(self.created_indexes, definition.name, definition)

    def drop_index(self, name: str) -> None:
        """Record an index drop, or cancel the creation if this transaction created the index."""
        if name in self.created_indexes:
            self._put(self.created_indexes, name, None)
            return
        before = self.dropped_indexes
        if self._journal is not None:
            self._journal.append(lambda: setattr(self, "dropped_indexes", before))
        self.dropped_indexes = before | {name}

    def put_origin(self, origin: Origin) -> None:
        """Merge the fields set in ``origin`` into the transaction's provenance."""
        before = self.origin
        if self._journal is not None:
            self._journal.append(lambda: setattr(self, "origin", before))
        self.origin = origin if before is None else before.updated(origin)

    def put_note(self, name: str, note: Value) -> None:
        """Buffer an update to the graph's metadata."""
        before = self.notes
        if self._journal is not None:
            self._journal.append(lambda: setattr(self, "notes", before))
        self.notes = {**before, name: note}

    def _put(self, table: dict[K, V], key: K, value: V | None) -> None:
        """Set ``table[key]``, or delete it if ``value`` is None, and journal the change."""
        if self._journal is not None:
            before = table.get(key)
            self._journal.append(lambda: _assign(table, key, before))
        _assign(table, key, value)

    # --- savepoints

    def savepoint(self, written: int = 0) -> Savepoint:
        """Create a savepoint, enabling the journal on first use."""
        if self._journal is None:
            self._journal = []
        self.seal()
        return Savepoint(
            len(self._journal),
            len(self.nodes.items),
            len(self.relationships.items),
            copied(self.counters),
            self.undetached,
            written,
        )

    def roll_back(self, mark: Savepoint) -> None:
        """Undo all changes made since ``mark``."""
        assert self._journal is not None
        while len(self._journal) > mark.journal:
            self._journal.pop()()
        self.nodes.cut(mark.node_chunks)
        self.relationships.cut(mark.relationship_chunks)
        self.undetached = mark.undetached
        self.counters = replace(mark.counters)
        if not self.only_forgets:  # other writes might reach the same counts
            self._forgetting = None
        self.rollbacks += 1


def _assign[K, V](table: dict[K, V], key: K, value: V | None) -> None:
    if value is None:
        table.pop(key, None)
    else:
        table[key] = value


_counts = attrgetter(*Counters.__struct_fields__)
_NOTHING_YET: Final = Counters()
"""Shared all-zero counters. Do not modify."""


def copied(counters: Counters, before: Counters | None = None) -> Counters:
    """Return a copy of ``counters``, minus ``before`` if given."""
    if before is None:
        return _NOTHING_YET if counters == _NOTHING_YET else replace(counters)
    return replace(counters) if before is _NOTHING_YET else Counters(*map(sub, _counts(counters), _counts(before)))
