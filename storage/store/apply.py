"""Apply a changeset to the store deterministically, so that equal logs produce equal states.

``check`` rejects invalid changesets beforehand; ``apply`` is not expected to fail. Concurrent readers are safe because
undo is recorded before each column write, bitmaps are copy-on-write, and the new snapshot is published last.
"""

from __future__ import annotations

from collections.abc import Mapping

import numpy as np
from pyroaring import BitMap

from memoradb.core.columnar.columns import Column, IntArray
from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.errors import LimitError, WriteConflict
from memoradb.core.limits import SLOTS_MAX
from memoradb.core.numeric.array_sets import is_in
from memoradb.core.numeric.arrays import slots_of

from ..changeset import Changeset, NewNodes, NewRelationships
from ..graph.bitmaps import bitmap_of
from ..index import upkeep
from ..index.index import Index
from ..view import ERASURES, Direction, Element
from .constraints import check as check_constraints
from .graph_store import GraphStore
from .null_proofs import note_removals

ENDS_ONE_BY_ONE = 8
"""Maximum number of relationship endpoints checked in a Python loop rather than with numpy."""

DELETED_IN_SET_MAX = 256
"""Maximum number of deleted relationships looked up in a set rather than with numpy."""

SCAN_PART = 4
"""If more than one in this many relationships is deleted, scanning the rest is faster than expanding the nodes."""

PUT_TOGETHER_MIN = 16
"""Minimum number of values for which a property update is vectorized."""


def apply(store: GraphStore, changeset: Changeset, position: int, built: Mapping[str, Index] | None = None) -> None:
    """Apply ``changeset`` at log position ``position``. Readers see it only after it is published.

    ``built`` holds new indexes that are already filled, by name. Cancellation leaves the store partly changed, so
    commits suspend it.
    """
    store.prune_if_due()
    settle_indexes(store, changeset)
    store.documents.position = position
    if (rules := store.documents.rules) is not None:
        store.documents.outdate(rules.outdated_by(store, changeset))
    for name in changeset.drop_indexes:
        store.indexes = {n: i for n, i in store.indexes.items() if n != name}
        store.schema_version += 1
    for new in changeset.new_nodes:
        if new.count == 1:
            _add_node(store, new, position)
        else:
            _add_nodes(store, new, position)
    for new in changeset.new_relationships:
        if new.count == 1:
            _add_relationship(store, new, position)
            continue
        check_cancelled()
        ids = np.arange(new.first_id, new.first_id + new.count)
        sources, targets = store.nodes.slots_of(new.sources), store.nodes.slots_of(new.targets)
        start = store.relationships.count
        for key, column in sorted(new.properties.items()):
            store.column(Element.RELATIONSHIP, key).append(start, column)
        store.add_relationships(new.type, ids, sources, targets)
        if new.properties:
            upkeep.created(store, Element.RELATIONSHIP, start, new.count, (new.type,), new.properties, position)
    updates = ()
    if store.indexes and (changeset.properties or changeset.labels):
        updates = upkeep.begin_updates(store, changeset)
    for change in changeset.properties:
        _set_properties(store, change.element, change.key, change.ids, change.values, position)
    for change in changeset.labels:
        _set_labels(store, change.label, store.nodes.slots_of(change.ids), change.remove)
    for update in updates:
        upkeep.finish(store, update, position)
    if len(changeset.delete_relationships):
        _delete_relationships(store, store.relationships.slots_of(changeset.delete_relationships), position)
    if len(changeset.delete_nodes):
        _delete_nodes(store, store.nodes.slots_of(changeset.delete_nodes), position)
    created = changeset.create_indexes
    building = [upkeep.declare(store, d, position, (built or {}).get(d.name)) for d in created] if created else ()
    if changeset.notes:
        store.notes = {n: v for n, v in (store.notes | dict(changeset.notes)).items() if v is not None}
        if ERASURES in dict(changeset.notes):
            store.retire_erased_ids(changeset.notes)
    store.applied(position, changeset.size)
    if created and store.builder is not None:
        for index in filter(None, building):
            store.builder.start(index, store.head())
        store.builder.renew()


def settle_indexes(store: GraphStore, changeset: Changeset) -> None:
    """Finish the deferred builds of the indexes that ``changeset`` may affect."""
    for index in store.indexes.values():
        if not index.is_settled and upkeep.touches(changeset, index.definition):
            index.settle()


def _add_nodes(store: GraphStore, new: NewNodes, position: int) -> None:
    check_cancelled()
    start = store.nodes.count
    # Sort the keys as the log does, so that replay creates the columns in the same order.
    for key, column in sorted(new.properties.items()):
        store.column(Element.NODE, key).append(start, column)
    store.nodes.append(np.arange(new.first_id, new.first_id + new.count))
    fresh = BitMap(range(start, start + new.count))
    for label in new.labels:
        known = store.labels.get(label)
        store.labels[label] = fresh if known is None else known | fresh
    upkeep.created(store, Element.NODE, start, new.count, new.labels, new.properties, position)


def _add_node(store: GraphStore, new: NewNodes, position: int) -> None:
    """Add a single node. Fast path for the common case."""
    slot = store.nodes.count
    properties = new.properties
    columns, unused = store.columns[Element.NODE], store.unused_column
    for key in sorted(properties) if len(properties) > 1 else properties:
        if (column := columns.get(key, unused)) is unused:
            column = store.column(Element.NODE, key)
        column.append_one(slot, properties[key].item(0))
    store.nodes.append_one(new.first_id)
    labels = store.labels
    for label in new.labels:
        fresh, known = BitMap((slot,)), labels.get(label)
        labels[label] = fresh if known is None else known | fresh
    if store.indexes:
        upkeep.created(store, Element.NODE, slot, 1, new.labels, properties, position)


def _add_relationship(store: GraphStore, new: NewRelationships, position: int) -> None:
    nodes, slot = store.nodes, store.relationships.count
    for key, column in sorted(new.properties.items()):
        store.column(Element.RELATIONSHIP, key).append_one(slot, column.item(0))
    source, target = nodes.slot_of(new.sources.item(0)), nodes.slot_of(new.targets.item(0))
    store.add_relationship(new.type, new.first_id, source, target)
    if new.properties and store.indexes:
        upkeep.created(store, Element.RELATIONSHIP, slot, 1, (new.type,), new.properties, position)


def _set_properties(
    store: GraphStore, element: Element, key: str, ids: IntArray, values: Column, position: int
) -> None:
    table = store.table(element)
    column = store.column(element, key)
    note_removals(store, element, key, ids, values, position)
    if len(ids) == 1:
        column.put(table.slot_of(ids.item(0)), values.item(0), position)
        return
    slots = table.slots_of(ids)
    if len(slots) >= PUT_TOGETHER_MIN and len(bitmap_of(slots)) == len(slots):
        column.put_all(slots, values, position)
        return
    for slot, value in zip(slots.tolist(), values.values(), strict=True):
        column.put(slot, value, position)


def _set_labels(store: GraphStore, label: str, slots: IntArray, remove: bool) -> None:
    known = store.labels.get(label, BitMap())
    change = bitmap_of(slots)
    store.labels[label] = known - change if remove else known | change


def _delete_relationships(store: GraphStore, slots: IntArray, position: int) -> None:
    if upkeep.concerned(store, Element.RELATIONSHIP):
        gone = bitmap_of(slots) - store.relationships.dead
        upkeep.left(store, Element.RELATIONSHIP, slots_of(gone), position)
    bury_relationships(store, slots)


def bury_relationships(store: GraphStore, slots: IntArray) -> None:
    """Mark relationships as deleted, ignoring those that already are. The caller updates the indexes."""
    gone = bitmap_of(slots) - store.relationships.dead
    store.relationships.dead = store.relationships.dead | gone
    store.unlink(slots if len(gone) == len(slots) else slots_of(gone))


def _delete_nodes(store: GraphStore, slots: IntArray, position: int) -> None:
    upkeep.left(store, Element.NODE, slots, position)
    bury_nodes(store, slots)


def bury_nodes(store: GraphStore, slots: IntArray) -> None:
    """Mark nodes as deleted and remove their labels. The caller updates the indexes."""
    gone = bitmap_of(slots)
    store.nodes.dead = store.nodes.dead | gone
    for label, bitmap in store.labels.among(gone).items():
        store.labels[label] = bitmap - gone


# --- validation


def check(store: GraphStore, changeset: Changeset) -> None:
    """Check that ``changeset`` can be applied to the latest state.

    Raises:
        ConstraintError: it violates a constraint.
        WriteConflict: a concurrent commit deleted an endpoint, or connected a node that is being deleted.
        LimitError: the slots are used up.
    """
    if store.nodes.next_id > SLOTS_MAX or store.relationships.next_id > SLOTS_MAX:  # each slot has reserved an id
        _check_slots("nodes", store.nodes.count, sum(new.count for new in changeset.new_nodes))
        _check_slots("relationships", store.relationships.count, sum(new.count for new in changeset.new_relationships))
    if changeset.new_relationships or len(changeset.delete_nodes):
        _check_ends(store, changeset)
    check_constraints(store, changeset)


def _check_slots(what: str, used: int, wanted: int) -> None:
    """Refuse slots beyond the limit. Endpoints and adjacency hold them as int32, which would wrap around at 2**31.

    The room between the two is for the provisional slots of open transactions.
    """
    if wanted and used + wanted > SLOTS_MAX:
        raise LimitError(
            f"This database has created {used:,} {what}, including deleted ones, and cannot create {wanted:,} more.",
            limit="SLOTS_MAX",
            value=SLOTS_MAX,
            hint="Export the graph and import it into a new database, where deleted elements no longer count.",
        )


def _end_is_gone() -> WriteConflict:
    return WriteConflict("A node that a new relationship needs was deleted meanwhile.")


def _check_ends(store: GraphStore, changeset: Changeset) -> None:
    ends: list[IntArray] = []
    for new in changeset.new_relationships:
        ends += (new.sources, new.targets)
    if sum(map(len, ends)) <= ENDS_ONE_BY_ONE:
        table = store.nodes
        for ids in ends:
            for id in ids.tolist():
                slot = table.slot_of(id)
                if (slot < 0 or slot in table.dead) and not _creates_node(changeset, id):
                    raise _end_is_gone()
    else:
        # Check all ids in one pass: a statement with many clauses produces many small chunks.
        ids = np.concatenate(ends)
        fresh = sorted((n.first_id, n.first_id + n.count) for n in changeset.new_nodes)
        if fresh:
            lows, highs = np.array(fresh, np.int64).T
            place = np.searchsorted(lows, ids, side="right") - 1
            ids = ids.compress((place < 0) | (ids >= highs.take(place, mode="clip")))
        slots = store.nodes.slots_of(ids)
        dead = store.nodes.dead
        if len(slots) and (int(slots.min()) < 0 or (len(dead) and bitmap_of(slots).intersect(dead))):
            raise _end_is_gone()
    if len(changeset.delete_nodes) and _leaves_dangling(store, changeset):
        raise WriteConflict("A node to be deleted got a relationship meanwhile.")


def _creates_node(changeset: Changeset, id: int) -> bool:
    return any(new.first_id <= id < new.first_id + new.count for new in changeset.new_nodes)


def _leaves_dangling(store: GraphStore, changeset: Changeset) -> bool:
    """Return whether a deleted node has a relationship that is not deleted."""
    head, table, gone = store.head(), store.relationships, changeset.delete_relationships
    nodes = store.nodes.slots_of(changeset.delete_nodes)
    nodes = nodes.compress(nodes >= 0)
    if len(gone) * SCAN_PART > table.count:
        slots = table.slots_of(gone)
        stays = np.ones(table.count, np.bool_)
        stays[slots.compress(slots >= 0)] = stays[slots_of(table.dead)] = False
        return any(is_in(ends, nodes).any() for ends in head.endpoints(np.flatnonzero(stays)))
    found = table.ids_of(head.expand(nodes, None, Direction.BOTH).relationship)
    if len(gone) <= DELETED_IN_SET_MAX:
        return not set(gone.tolist()).issuperset(found.tolist())
    return not is_in(found, gone).all()
