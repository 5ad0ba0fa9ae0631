"""Log replay that applies consecutive changesets in batches.

A log consists mostly of small, similar changesets. Applied singly, each pays for decoding, bitmap and array updates,
and a snapshot. Merged by ``changeset.batch``, thousands share those costs. The final state is identical, including
slots and the order of names, but intermediate states are not readable. Range, text and point indexes only note the
changed elements, and read their values on first use.
"""

from __future__ import annotations

import contextlib
from typing import Final

import numpy as np
from pyroaring import BitMap

from memoradb.core.columnar.columns import Column, ListColumn
from memoradb.core.columnar.columns import IntArray as Ints
from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.errors import CorruptionError
from memoradb.core.numeric.arrays import distinct

from ..changeset import Changeset, decode
from ..changeset.batch import Batch, Created, Merged, Values, can_merge, column_of
from ..changeset.compact import shape_of
from ..changeset.origin import request_of, split
from ..graph.bitmaps import bitmap_of
from ..index import upkeep
from ..index.declared import Postponed
from ..index.index import Index
from ..index.rebuilt import RebuiltIndex
from ..index.segments import Segments
from ..properties.column import PropertyColumn
from ..properties.forms import Form
from ..view import Element
from .apply import apply, bury_nodes, bury_relationships
from .graph_store import GraphStore
from .null_proofs import note_removals

BATCH_RECORDS: Final = 32_768
"""Maximum number of changesets per batch."""
BATCH_BYTES: Final = 8 << 20
"""Encoded size at which a batch is flushed."""


class Unreadable(CorruptionError):
    """A changeset cannot be decoded. The error carries its log position."""

    def __init__(self, position: int, message: str) -> None:
        super().__init__(message)
        self.position_in_log = position


class Replay:
    """Replays changesets into a store. Call ``flush`` to apply the last batch. Single writer."""

    def __init__(self, store: GraphStore, keep_undo: bool = False) -> None:
        """Set ``keep_undo`` if readers still hold older snapshots of the store."""
        self._store = store
        self._keep_undo = keep_undo
        self._batch = Batch()
        self._pending: list[tuple[int, bytes]] = []

    def add(self, position: int, payload: bytes | Changeset) -> None:
        """Queue or apply the next changeset.

        Raises:
            Unreadable: this or a queued changeset cannot be decoded. The store stops before that changeset.
        """
        check_cancelled()
        if isinstance(payload, bytes):
            try:
                origin, payload = split(payload)
                if origin and (table := self._store.requests) and (request := request_of(origin)) is not None:
                    table.add(request, position)
                shape = shape_of(payload)
                changeset = None if shape is not None else decode(payload)
            except CorruptionError as error:
                self.flush()
                raise Unreadable(position, error.message) from error
            batch = self._batch
            if shape is not None:
                batch.add(payload, shape)
            elif changeset is not None and can_merge(changeset):
                batch.add_large(changeset, len(payload))
            else:
                self.flush()
                self._apply(position, changeset or payload)
                return
            self._pending.append((position, payload))
            if batch.count >= BATCH_RECORDS or batch.bytes >= BATCH_BYTES:
                self.flush()
            return
        self.flush()
        self._apply(position, payload)

    def flush(self) -> None:
        """Apply all queued changesets.

        Raises:
            Unreadable: a changeset cannot be decoded.
        """
        batch, pending = self._batch, self._pending
        if not pending:
            return
        self._batch, self._pending = Batch(), []
        merged = None
        if batch.is_worth_merging:
            with contextlib.suppress(CorruptionError):  # the fallback below identifies the damaged changeset
                merged = batch.merge()
        if merged is None:
            for position, payload in pending:
                self._apply(position, payload)
            return
        position = pending[-1][0]
        apply_merged(self._store, merged, position, self._keep_undo)
        self._store.publish(position)

    def _apply(self, position: int, payload: bytes | Changeset) -> None:
        check_cancelled()
        try:
            changeset = payload if isinstance(payload, Changeset) else decode(payload)
        except CorruptionError as error:
            raise Unreadable(position, error.message) from error
        apply(self._store, changeset, position)
        self._store.publish(position)


def apply_merged(store: GraphStore, merged: Merged, position: int, keep_undo: bool = False) -> None:
    """Apply a merged batch. ``position`` is the log position of its last changeset."""
    store.prune_if_due()
    store.documents.position = position
    if (rules := store.documents.rules) is not None:
        store.documents.outdate(rules.outdated_by_batch(store, merged))
    _introduce(store, merged)
    follow = _Follow(store, merged, keep_undo)
    _create_nodes(store, merged.nodes)
    _create_relationships(store, merged.relationships)
    for (element, key), assigned in merged.assigned.items():
        check_cancelled()
        column, slots = store.column(element, key), store.table(element).slots_of(assigned.ids)
        note_removals(store, element, key, assigned.ids, assigned.values, position)
        if keep_undo:
            column.put_all(slots, assigned.values, position)
        else:
            column.overwrite(slots, assigned.values)
    for label, change in merged.labelled.items():
        added, removed = (bitmap_of(store.nodes.slots_of(ids)) for ids in (change.added, change.removed))
        store.labels[label] = (store.labels[label] - removed) | added
    if len(merged.delete_relationships):
        bury_relationships(store, store.relationships.slots_of(merged.delete_relationships))
    if len(merged.delete_nodes):
        bury_nodes(store, store.nodes.slots_of(merged.delete_nodes))
    follow.finish(position)
    store.applied(position, merged.count)


def _introduce(store: GraphStore, merged: Merged) -> None:
    """Register labels, types and keys in the order in which the changesets first use them."""
    for step in merged.names:
        match step.action:
            case "node":
                for key, _ in step.values:
                    store.column(Element.NODE, key)
                for label in step.names:
                    _meet_label(store, label)
            case "relationship":
                for key, _ in step.values:
                    store.column(Element.RELATIONSHIP, key)
                store.type_code(step.names[0])
            case "set node":
                store.column(Element.NODE, step.names[0])
            case "set relationship":
                store.column(Element.RELATIONSHIP, step.names[0])
            case "label" | "unlabel":
                _meet_label(store, step.names[0])
            case _:
                pass


def _meet_label(store: GraphStore, label: str) -> None:
    if label not in store.labels:
        store.labels[label] = BitMap()


def _create_nodes(store: GraphStore, new: Created) -> None:
    count = len(new.ids)
    if not count:
        return
    start = store.nodes.count
    _create_values(store, Element.NODE, start, new)
    store.nodes.append(new.ids)
    for label, rows in new.names.items():
        store.labels[label] = store.labels[label] | bitmap_of(start + _joined(rows))


def _create_relationships(store: GraphStore, new: Created) -> None:
    count = len(new.ids)
    if not count:
        return
    start = store.relationships.count
    _create_values(store, Element.RELATIONSHIP, start, new)
    sources, targets = store.nodes.slots_of(new.sources), store.nodes.slots_of(new.targets)
    if len(new.names) == 1:
        (type,) = new.names
        store.add_relationships(type, new.ids, sources, targets)
        return
    rows = {type: np.sort(_joined(found)) for type, found in new.names.items()}
    codes = np.zeros(count, np.int32)
    for type, found in rows.items():
        codes[found] = store.type_code(type)
    slots = store.relationships.extend(new.ids, int(codes.max()), sources, targets)
    store.relationships.type_code[slots] = codes
    for type, found in rows.items():
        store.link(type, sources.take(found), targets.take(found), slots.take(found))


def _joined(parts: list[Ints]) -> Ints:
    return parts[0] if len(parts) == 1 else np.concatenate(parts)


def _create_values(store: GraphStore, element: Element, start: int, new: Created) -> None:
    for key, pieces in new.values.items():
        check_cancelled()
        there = [piece for piece in pieces if piece.code != "-"]
        if there:
            low = min(int(piece.rows[0]) for piece in there)
            high = max(int(piece.rows[-1]) for piece in there) + 1
            moved = [Values(piece.rows - low, piece.code, piece.data) for piece in there] if low else there
            _append(store.column(element, key), start + low, column_of(moved, high - low))


def _append(column: PropertyColumn, start: int, values: Column) -> None:
    """Append values. As in unbatched replay, the first value decides the form of an empty column."""
    if column.form is Form.EMPTY and isinstance(values, ListColumn):
        first = next(i for i, value in enumerate(values.items) if value is not None)
        if any(type(value) is not type(values.items[first]) for value in values.items[first:] if value is not None):
            column.append(start + first, ListColumn([values.items[first]]))
    column.append(start, values)


# --- indexes -----------------------------------------------------------------


class _Follow:
    """Maintains indexes across a batch by comparing the indexed values before and after it."""

    def __init__(self, store: GraphStore, merged: Merged, keep_undo: bool) -> None:
        self._store = store
        self._tops = {element: store.table(element).count for element in Element}
        self._updates: list[upkeep.Update] = []
        for index in list(store.indexes.values()):
            if not _concerns(merged, index):
                continue
            slots = self._changed(merged, index)
            if isinstance(index, Postponed):
                index.segments.changed.update(bitmap_of(slots))
                continue
            if isinstance(index, RebuiltIndex) and not keep_undo:
                segments = Segments(
                    index.segments.parts, index.segments.changed | bitmap_of(slots), index.segments.runs
                )
                store.refill_later(index.definition, segments)
                continue
            index.settle()
            self._updates.append(upkeep.begin(store, index, slots))

    def _changed(self, merged: Merged, index: Index) -> Ints:
        """Return the slots of existing elements whose index entries the batch may change."""
        definition = index.definition
        element = definition.element
        ids = [found.ids for (e, key), found in merged.assigned.items() if e is element and key in definition.keys]
        if element is Element.NODE:
            ids.append(merged.delete_nodes)
            for label, change in merged.labelled.items():
                if label in definition.labels:
                    ids += (change.added, change.removed)
        else:
            ids.append(merged.delete_relationships)
        slots = self._store.table(element).slots_of(distinct(np.concatenate(ids))) if ids else np.zeros(0, np.int64)
        return np.sort(slots.compress((slots >= 0) & (slots < self._tops[element])))

    def finish(self, position: int) -> None:
        """Update the indexes after the batch has been written to columns and bitmaps."""
        store = self._store
        for update in self._updates:
            upkeep.finish(store, update, position)
            index = update.index
            definition = index.definition
            top = self._tops[definition.element]
            covered = store.covered_slots(definition)
            slots = covered[int(np.searchsorted(covered, top)) :]
            if not len(slots):
                continue
            columns = store.columns[definition.element]
            held = [columns[key].gather(slots, position) for key in definition.keys if key in columns]
            missing = [found.nulls() for found in held]
            if len(held) < len(definition.keys) or not held:
                held = [
                    columns[key].gather(slots, position) if key in columns else ListColumn([None] * len(slots))
                    for key in definition.keys
                ]
            if missing and all(mask is not None for mask in missing):
                there = np.flatnonzero(~np.logical_and.reduce([m for m in missing if m is not None]))
                slots, held = slots.take(there), [found.take(there) for found in held]
            if len(slots) and missing:
                index.add(slots, held, position)


def _concerns(merged: Merged, index: Index) -> bool:
    definition = index.definition
    if not definition.keys:
        return False
    if any(element is definition.element and key in definition.keys for element, key in merged.assigned):
        return True
    names = set(definition.labels)
    if definition.element is Element.RELATIONSHIP:
        return not names.isdisjoint(merged.relationships.names) or len(merged.delete_relationships) > 0
    return (
        not names.isdisjoint(merged.nodes.names)
        or not names.isdisjoint(merged.labelled)
        or len(merged.delete_nodes) > 0
    )
