"""Commit-time validation of optimistic transactions: the first committer wins.

``Since`` derives the concurrent writes from data that MVCC keeps anyway: the bitmaps and counts of two snapshots, and
the columns' undo. Commits therefore store nothing extra for validation, and a transaction with no concurrent commit
skips it.

``WriteSet`` defines write-write conflicts. A read in the ``ReadSet`` conflicts if repeating it could give a different
result. Snapshot isolation keeps no read set.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from functools import cached_property
from typing import TYPE_CHECKING, TypeAlias

import numpy as np
from pyroaring import BitMap

from memoradb.core.columnar.columns import BoolArray, IntArray
from memoradb.core.errors import UniqueViolation, WriteConflict
from memoradb.core.numeric.arrays import slots_of
from memoradb.core.semantics import equivalence_key
from memoradb.core.spaces import SPACE
from memoradb.core.values import Value

from ..changeset import Changeset
from ..graph.bitmaps import below, bitmap_of, contained
from ..overlay.read_set import IndexReads, Place, ReadSet, index_key, link_keys
from ..overlay.write_set import WriteSet
from ..properties.undo import UndoLog
from ..source_notes import SOURCE_NOTE, another_import
from ..store.apply import check
from ..store.constraints import claimed_values
from ..store.snapshot import Snapshot
from ..view import Direction, Element, IndexDefinition, LinkShape
from .contention import elements_of

if TYPE_CHECKING:
    from ..properties.column import PropertyColumn
    from ..store.graph_store import GraphStore
    from .transaction import Transaction


Changed: TypeAlias = tuple[list[Value] | None, list[Value] | None]
"""An element's indexed values (before, after). None means that it is not in the index."""


class Since:
    """The writes committed between two snapshots of one store. "Existing" elements are those in ``base``."""

    def __init__(self, base: Snapshot, head: Snapshot, undo: UndoLog) -> None:
        self.base = base
        self.head = head
        self._undo = undo

    def _top(self, element: Element) -> int:
        return self.base.nodes_top if element is Element.NODE else self.base.relationships_top

    @cached_property
    def _written(self) -> dict[tuple[Element, str], BitMap]:
        """The overwritten slots for each (element kind, key), read from the undo log."""
        singles: dict[PropertyColumn, list[int]] = {}
        blocks: dict[PropertyColumn, list[BitMap]] = {}
        for _, column, slots in self._undo.since(self.base.position):
            listed = singles.setdefault(column, [])
            if isinstance(slots, BitMap):
                blocks.setdefault(column, []).append(slots)
            else:
                listed.extend(slots)
        return {
            self._names[column]: BitMap.union(BitMap(slots), *blocks.get(column, ()))
            for column, slots in singles.items()
        }

    @cached_property
    def _names(self) -> dict[PropertyColumn, tuple[Element, str]]:
        by_element = self.base.store.columns.items()
        return {column: (element, key) for element, columns in by_element for key, column in columns.copy().items()}

    def written(self, element: Element, key: str | None = None) -> BitMap:
        """Return the existing elements whose property ``key`` (any property if None) was written."""
        if key is not None:
            found = self._written.get((element, key), _NONE)
        else:
            found = BitMap.union(_NONE, *(slots for (kind, _), slots in self._written.items() if kind is element))
        return below(found, self._top(element))

    @cached_property
    def relabelled(self) -> dict[str, BitMap]:
        """Maps each label to the nodes that gained or lost it, including by creation or deletion."""
        return self.head.label_changes(self.base)

    def relabelled_nodes(self, label: str | None = None) -> BitMap:
        """Return the existing nodes that gained or lost ``label`` (any label if None)."""
        if label is not None:
            found = self.relabelled.get(label, _NONE)
        else:
            found = BitMap.union(_NONE, *self.relabelled.values())
        return below(found, self.base.nodes_top)

    @cached_property
    def _deleted(self) -> dict[Element, BitMap]:
        base, head = self.base, self.head
        return {
            Element.NODE: below(head.deleted_nodes - base.deleted_nodes, base.nodes_top),
            Element.RELATIONSHIP: below(
                head.deleted_relationships - base.deleted_relationships, base.relationships_top
            ),
        }

    def deleted(self, element: Element) -> BitMap:
        """Return the existing elements that were deleted."""
        return self._deleted[element]

    @cached_property
    def created_relationships(self) -> IntArray:
        """Slots of the new relationships that are still live."""
        slots = np.arange(self.base.relationships_top, self.head.relationships_top)
        return slots.compress(~contained(slots, self.head.deleted_relationships))

    @cached_property
    def links(self) -> dict[str, tuple[BitMap, BitMap]]:
        """Maps each type to the existing (start nodes, end nodes) of created or deleted relationships."""
        gone = slots_of(self.deleted(Element.RELATIONSHIP))
        return {
            type: (below(bitmap_of(starts), self.base.nodes_top), below(bitmap_of(ends), self.base.nodes_top))
            for type, starts, ends in self.head.by_type(np.concatenate([gone, self.created_relationships]))
        }

    def write_set(self, with_connected: bool) -> WriteSet:
        """Return the combined write set of these commits. The connected nodes matter only to one who deletes nodes."""
        connected = _NONE
        if with_connected:
            ends = self.head.endpoints(self.created_relationships)
            connected = below(bitmap_of(np.concatenate(ends)), self.base.nodes_top)
        return WriteSet(
            self.written(Element.NODE) | self.relabelled_nodes(),
            self.deleted(Element.NODE),
            connected,
            self.written(Element.RELATIONSHIP) | self.deleted(Element.RELATIONSHIP),
        )

    # --- indexes

    def index_changes(self, place: Place) -> Iterator[Changed]:
        """Yield (old values, new values) for each element whose entry in an index over ``place`` changed."""
        return ((old, new) for _, old, new in self.touched(place) if not _same(old, new))

    def touched(self, place: Place) -> Iterator[tuple[int, list[Value] | None, list[Value] | None]]:
        """Yield (slot, old values, new values) for each element that may have changed within ``place``."""
        element, names, keys = place
        changed = BitMap.union(_NONE, *(self.written(element, key) for key in keys))
        if element is Element.NODE:
            changed = BitMap.union(changed, *(self.relabelled.get(name, _NONE) for name in names))
        else:
            changed = changed | self.deleted(element) | bitmap_of(self.created_relationships)
        slots = slots_of(changed)
        if len(slots):
            old, new = _values(self.base, place, slots), _values(self.head, place, slots)
            yield from zip(slots.tolist(), old, new, strict=True)

    def violates(self, place: Place, values: set[object]) -> bool:
        """Return whether a commit added any of these ``index_key`` values to the index."""
        return any(new is not None and index_key(new) in values for _, new in self.index_changes(place))


def validate(own: WriteSet, reads: ReadSet | None, since: Since) -> None:
    """Validate a transaction's writes and reads against concurrent commits.

    Raises:
        WriteConflict: a concurrent commit changed data that the transaction wrote or read.
    """
    element = own.conflict_with(since.write_set(with_connected=bool(own.deleted)))
    if element is not None:
        raise WriteConflict(
            f"Another transaction changed the same {element.value.lower()} first.", hint="Run the transaction again."
        )
    if reads is not None:
        changed = next((what for what, differs in _CHECKS.items() if differs(reads, since)), None)
        if changed is not None:
            raise WriteConflict(
                f"Another transaction changed what this one had read: {changed}.",
                hint='Run the transaction again; with isolation "snapshot" reads are not checked.',
            )


# --- read validation


def _elements_differ(reads: ReadSet, since: Since) -> bool:
    for element, whole in reads.elements.items():
        if whole.intersect(since.written(element) | since.deleted(element)):
            return True
    for element, seen in reads.seen.items():
        if seen.intersect(since.deleted(element)):
            return True
    for (element, key), slots in reads.properties.items():
        if slots.meets(since.written(element, key)) or slots.meets(since.deleted(element)):
            return True
    return any(ids and _have_come(since, element, ids) for element, ids in reads.absent.items())


def _have_come(since: Since, element: Element, ids: set[int]) -> bool:
    """Return whether any id now refers to a new element. Ids that the transaction deleted do not count."""
    slots = since.head.slots_of_ids(element, np.fromiter(ids, np.int64, len(ids)))
    top = since.base.nodes_top if element is Element.NODE else since.base.relationships_top
    return bool((slots >= top).any())


def _labels_differ(reads: ReadSet, since: Since) -> bool:
    gone = since.deleted(Element.NODE)
    if reads.all_labels and reads.all_labels.intersect(since.relabelled_nodes() | gone):
        return True
    if any(since.relabelled.get(label) for label in reads.scanned_labels):
        return True
    return any(slots.meets(since.relabelled_nodes(label)) or slots.meets(gone) for label, slots in reads.labels.items())


def _scans_differ(reads: ReadSet, since: Since) -> bool:
    if reads.all_nodes and since.head.nodes() != since.base.nodes():
        return True
    types = reads.scanned_types
    return bool(types) and any(None in types or type in types for type in since.links)


def _expansions_differ(reads: ReadSet, since: Since) -> bool:
    gone = since.deleted(Element.NODE)
    for (type, outgoing), nodes in reads.expanded.items():
        if nodes.meets(gone):
            return True
        found = since.links.values() if type is None else (since.links.get(type, (_NONE, _NONE)),)
        if any(nodes.meets(ends[0 if outgoing else 1]) for ends in found):
            return True
    return False


def _links_differ(reads: ReadSet, since: Since) -> bool:
    if not reads.links:
        return False
    if reads.linked.meets(since.deleted(Element.NODE)):
        return True
    gone = slots_of(since.deleted(Element.RELATIONSHIP))
    for view, changed in ((since.head, since.created_relationships), (since.base, gone)):
        starts, ends = view.endpoints(changed)
        for near, far, opposite in ((starts, ends, Direction.IN), (ends, starts, Direction.OUT)):
            # The transaction's own new nodes have the same slots as those of concurrent commits.
            asked = below(reads.linked.among(bitmap_of(near)), since.base.nodes_top)
            if not asked:
                continue
            rows = np.flatnonzero(contained(near, asked))
            for shape, keys in reads.links.items():
                if shape.direction is not opposite:
                    found = _link_keys(shape, view, changed.take(rows), near.take(rows), far.take(rows), since)
                    if not keys.isdisjoint(found):
                        return True
    return False


def _link_keys(
    shape: LinkShape, view: Snapshot, slots: IntArray, near: IntArray, far: IntArray, since: Since
) -> Iterator[tuple[object, ...]]:
    """Return the keys with which a lookup of this shape finds these relationships."""
    fits = np.ones(len(slots), np.bool_)
    if shape.types:
        fits &= _covered(view, Element.RELATIONSHIP, shape.types, slots)
    if shape.has_far:
        fits &= far < since.base.nodes_top
    slots, near, far = slots.compress(fits), near.compress(fits), far.compress(fits)
    values = [view.property(kind, far if kind is Element.NODE else slots, key) for kind, key in shape.properties]
    return link_keys(near, far if shape.has_far else None, values)


def _indexes_differ(reads: ReadSet, since: Since) -> bool:
    return any(_index_differs(since, place, noted) for place, noted in reads.indexes.items())


def _index_differs(since: Since, place: Place, noted: IndexReads) -> bool:
    if noted.nulls and _nulls_differ(since, place):
        return True
    for old, new in since.index_changes(place):
        if noted.everything:
            return True
        for values in (old, new):
            if values is not None:
                if noted.keys and index_key(values) in noted.keys:
                    return True
                if any(test(values) for test in noted.tests):
                    return True
    return False


def _nulls_differ(since: Since, place: Place) -> bool:
    """Return whether other elements than before have the label or type of ``place`` and lack its key."""
    element, names, _ = place
    touched = list(since.touched(place))
    before = np.array([slot for slot, old, _ in touched if old is None], np.int64)
    after = np.array([slot for slot, _, new in touched if new is None], np.int64)
    return not np.array_equal(
        before.compress(_covered(since.base, element, names, before)),
        after.compress(_covered(since.head, element, names, after)),
    )


def _facts_differ(reads: ReadSet, since: Since) -> bool:
    return not all(map(since.head.fact, reads.facts))


def _names_differ(reads: ReadSet, since: Since) -> bool:
    return any(getattr(since.head, name)() != getattr(since.base, name)() for name in reads.names)


def _schema_differs(reads: ReadSet, since: Since) -> bool:
    return reads.schema_read and since.head.schema_version != since.base.schema_version


_CHECKS: dict[str, Callable[[ReadSet, Since], bool]] = {
    "properties of an element": _elements_differ,
    "the labels of nodes": _labels_differ,
    "all nodes or relationships": _scans_differ,
    "the relationships of a node": _expansions_differ,
    "a relationship that it looked for": _links_differ,
    "a place in an index": _indexes_differ,
    "all of a label or type": _facts_differ,
    "the names in use": _names_differ,
    "the schema": _schema_differs,
}
"""The read checks, cheapest first, keyed by their wording in the error message."""


# --- uniqueness --------------------------------------------------------------


def lost_a_race(store: GraphStore, changeset: Changeset, definitions: Sequence[IndexDefinition], since: Since) -> bool:
    """Return whether a concurrent commit inserted a unique value that ``changeset`` also claims.

    Such a violation is retryable: on the next attempt MERGE matches the element, and CREATE fails permanently.
    """
    for definition in definitions:
        wanted = {index_key(values) for values in claimed_values(store, changeset, definition)} - {None}
        if wanted and since.violates((definition.element, definition.labels, definition.keys), wanted):
            return True
    return False


# --- helpers


def _values(view: Snapshot, place: Place, slots: IntArray) -> list[list[Value] | None]:
    """Return each element's indexed values in ``view``, or None for elements that are not indexed."""
    element, names, keys = place
    there = _covered(view, element, names, slots)
    known = slots.compress(there)
    columns = [view.property(element, known, key).values() for key in keys]
    rows = iter(zip(*columns, strict=True))
    found = (list(next(rows)) if covered else None for covered in there.tolist())
    return [None if row is None or all(value is None for value in row) else row for row in found]


def _covered(view: Snapshot, element: Element, names: Sequence[str], slots: IntArray) -> BoolArray:
    there = np.zeros(len(slots), np.bool_)
    if element is Element.NODE:
        asked = bitmap_of(slots)
        for name in names:
            there |= contained(slots, view.nodes_with_label(name) & asked)
        return there
    inside = np.flatnonzero((slots < view.relationships_top) & ~contained(slots, view.deleted_relationships))
    types = view.relationship_type(slots.take(inside))
    there[inside] = [type in names for type in types]
    return there


def _same(old: list[Value] | None, new: list[Value] | None) -> bool:
    if old is None or new is None:
        return old is new
    return list(map(equivalence_key, old)) == list(map(equivalence_key, new))


_NONE = BitMap()


def _schemas_clash(changeset: Changeset, since: Since) -> bool:
    """Return whether the schema has changed, unless the changeset only adds indexes with other names and places."""
    changed = set(since.head.indexes()) ^ set(since.base.indexes())
    return any(
        changeset.drop_indexes
        or any(
            new.name == other.name or (new.element, new.labels, new.keys) == (other.element, other.labels, other.keys)
            for new in changeset.create_indexes
        )
        for other in changed
    )


def check_commit(store: GraphStore, transaction: Transaction, changeset: Changeset) -> None:
    """Check a transaction against concurrent commits, if there were any, and against the constraints.

    Raises:
        WriteConflict: a concurrent commit changed data that the transaction wrote or read.
        UniqueViolation: the transaction violates a constraint regardless of concurrent commits.
    """
    base = transaction.overlay.base
    if base.position == store.position:
        check(store, changeset)
        return
    if base.position < store.undo.horizon:
        raise too_old()
    since = Since(base, store.head().guarded(base.spaces), store.undo)
    try:
        _check_since(store, transaction, changeset, since)
    except WriteConflict as conflict:
        if transaction.contender is not None:
            conflict.turn = transaction.contender.lost(transaction.overlay, elements_of(_clashed(transaction, since)))
        raise


def _clashed(transaction: Transaction, since: Since) -> dict[Element, BitMap]:
    """Return the elements that concurrent commits have changed, and whose properties the transaction relies on."""
    own, theirs = transaction.overlay.write_set().written(), since.write_set(with_connected=False).written()
    found = {element: own[element] & theirs[element] for element in Element}
    if (reads := transaction.reads) is not None:
        for element in Element:
            found[element] |= reads.elements[element] & theirs[element]
        for (element, key), slots in reads.properties.items():
            found[element] |= slots.among(since.written(element, key))
    return found


def _check_since(store: GraphStore, transaction: Transaction, changeset: Changeset, since: Since) -> None:
    base = since.base
    if base.spaces is not None and transaction.reads is not None and base.deleted_nodes - since.head.deleted_nodes:
        raise WriteConflict("Another transaction moved a node into this one's spaces.", hint="Run it again.")
    if transaction.guests is not None and transaction.reads is not None and since.written(Element.NODE, SPACE):
        raise WriteConflict("Another transaction moved a node between spaces.", hint="Run it again.")
    if (changeset.create_indexes or changeset.drop_indexes) and _schemas_clash(changeset, since):
        raise WriteConflict("Another transaction changed the schema first.", hint="Run the transaction again.")
    for name, _ in changeset.notes:
        if name.startswith(SOURCE_NOTE) and base.notes.get(name) != since.head.notes.get(name):
            raise another_import()
    validate(transaction.overlay.write_set(), transaction.reads, since)
    try:
        check(store, changeset)
    except UniqueViolation as violation:
        unique = [d for d in base.indexes() if d.kind.is_unique]
        if not lost_a_race(store, changeset, unique, since):
            raise
        raise WriteConflict(
            f"Another transaction was first: {violation.message}", hint="Run the transaction again."
        ) from violation


def too_old() -> WriteConflict:
    """Return the error of a commit that needs a state which is no longer kept."""
    return WriteConflict("The transaction is too old to be checked.", hint="Run it again.")
