"""Convert an overlay's buffered writes into a changeset for the log and a write set for validation."""

from __future__ import annotations

import itertools
from collections.abc import Iterable, Mapping, Sequence
from typing import TYPE_CHECKING, Final

import numpy as np
from msgspec.structs import replace
from pyroaring import BitMap

from memoradb.core.columnar.columns import BoolArray, Column, IntArray, ListColumn, lift, packed, with_packed
from memoradb.core.columnar.vector_columns import VectorColumn
from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.encoding.packed_vectors import Packed
from memoradb.core.numeric.arrays import slots_of
from memoradb.core.scalars.stored_equality import are_same, is_same
from memoradb.core.values import Value

from ..changeset import Changeset, NewNodes, NewRelationships, SetLabels, SetProperties
from ..graph.bitmaps import below, bitmap_of, contained
from ..view import Element, GraphView
from .patches import Patches, patched_slots
from .write_set import WriteSet

if TYPE_CHECKING:
    from .view import OverlayView


COMPARED_SINGLY_MAX: Final = 16
"""Rows up to which comparing each value is quicker than comparing columns."""

COMPARED_MAX: Final = 1 << 16
VECTORS_COMPARED_MAX: Final = 1 << 9
"""Rows whose old and new values are compared in one step."""

_NONE: Final = np.zeros(0, np.int64)


def changeset_of(overlay: OverlayView) -> Changeset:
    """Build the overlay's changeset, translating slots to ids."""
    changes = overlay.changes
    dead_nodes, dead_relationships = changes.dead[Element.NODE], changes.dead[Element.RELATIONSHIP]
    deleted = _old_ids(overlay, Element.NODE, dead_nodes) if dead_nodes else _NONE
    notes = _with_deletions(overlay, deleted) if deleted.size else changes.notes
    return Changeset(
        tuple(sorted(changes.dropped_indexes)) if changes.dropped_indexes else (),
        tuple(_new_nodes(overlay)) if changes.nodes.items else (),
        tuple(_new_relationships(overlay)) if changes.relationships.items else (),
        _properties(overlay) if changes.patches else (),
        _labels(overlay) if changes.labels_added or changes.labels_removed else (),
        _old_ids(overlay, Element.RELATIONSHIP, dead_relationships) if dead_relationships else _NONE,
        deleted,
        tuple(changes.created_indexes.values()) if changes.created_indexes else (),
        tuple(sorted(notes.items())) if notes else (),
        changes.origin,
    )


def _properties(overlay: OverlayView) -> tuple[SetProperties, ...]:
    """Return the updates of properties, with those that change nothing marked and last."""
    changes, before = overlay.changes, overlay.base.plain
    changed: list[SetProperties] = []
    unchanged: list[SetProperties] = []
    for (element, key), patches in changes.patches.items():
        dead, top = changes.dead[element], changes.chunks(element).base
        if isinstance(patches, dict) and len(patches) == 1:  # the usual small write needs no arrays to compare
            ((slot, value),) = patches.items()
            if slot not in dead and type(value) is not Packed:
                is_old = slot < top and is_same(before.item(element, slot, key), value)
                ids = overlay.ids(element, np.array([slot], np.int64))
                (unchanged if is_old else changed).append(SetProperties(element, key, ids, ListColumn([value]), is_old))
                continue
        slots, values = _latest(patches, dead)
        if not len(slots):
            continue
        write = SetProperties(element, key, overlay.ids(element, slots), values)
        same = _are_unchanged(before, write, slots, top)
        if not (count := np.count_nonzero(same)):
            changed.append(write)
        elif count == len(slots):
            unchanged.append(replace(write, is_unchanged=True))
        else:
            changed.append(_rows(write, ~same, is_unchanged=False))
            unchanged.append(_rows(write, same, is_unchanged=True))
    return (*changed, *unchanged)


def _latest(patches: Patches, dead: BitMap) -> tuple[IntArray, Column]:
    """Return the slots of the living elements that have a new value, and those values."""
    if isinstance(patches, dict):
        slots = [s for s in patches if s not in dead] if dead else list(patches)
        values = [patches[s] for s in slots] if dead else list(patches.values())
        return np.array(slots, np.int64), packed(lift(values)) if len(values) > 1 else with_packed(values)
    block_slots, column = patches.latest()
    if dead:
        living = np.flatnonzero(~contained(block_slots, dead))
        block_slots, column = block_slots.take(living), column.take(living)
    return block_slots, packed(column)


def _are_unchanged(before: GraphView, write: SetProperties, slots: IntArray, top: int) -> BoolArray:
    """Return a mask of the slots that had the written values. Those from ``top`` on are new, and never count."""
    element, key, values = write.element, write.key, write.values
    has_vectors = isinstance(values, VectorColumn)
    if len(slots) <= COMPARED_SINGLY_MAX and not has_vectors:
        rows = zip(slots.tolist(), values.values(), strict=True)
        return np.array([slot < top and is_same(before.item(element, slot, key), value) for slot, value in rows])
    same = slots < top
    step = VECTORS_COMPARED_MAX if has_vectors else COMPARED_MAX
    for start in range(0, len(slots), step):
        check_cancelled()
        is_old, some, new = same[start : start + step], slots[start : start + step], values.slice(start, start + step)
        if is_old.all():
            is_old[:] = are_same(before.property(element, some, key), new)
        elif len(old := np.flatnonzero(is_old)):
            is_old[old] = are_same(before.property(element, some[old], key), new.take(old))
    return same


def _rows(write: SetProperties, mask: BoolArray, is_unchanged: bool) -> SetProperties:
    rows = np.flatnonzero(mask)
    return SetProperties(write.element, write.key, write.ids[rows], write.values.take(rows), is_unchanged)


def _labels(overlay: OverlayView) -> tuple[SetLabels, ...]:
    """Return the updates of labels, with those that only put back what a node had marked and last."""
    changes, before = overlay.changes, overlay.base.plain
    changed: list[SetLabels] = []
    unchanged: list[SetLabels] = []
    for table, remove in ((changes.labels_added, False), (changes.labels_removed, True)):
        for label, nodes in table.items():
            living, had = nodes - changes.dead_nodes, before.nodes_with_label(label)
            same = below(living, changes.nodes.base) - had if remove else living & had
            for found, some in ((changed, living - same), (unchanged, same)):
                if some:
                    found.append(SetLabels(label, overlay.ids(Element.NODE, slots_of(some)), remove, some is same))
    return (*changed, *unchanged)


def _with_deletions(overlay: OverlayView, deleted: IntArray) -> Mapping[str, Value]:
    """Return the transaction's notes, and those that record from which further spaces it deletes memories."""
    from ..erasure.deletions import LABEL, notes_for  # not needed to open a database

    before, written = overlay.base.plain, overlay.changes.notes
    if LABEL not in before.labels():
        return written
    new = [name for name in notes_for(before, deleted, written) if name not in before.notes]
    return {**written, **dict.fromkeys(new, True)}


def _old_ids(overlay: OverlayView, element: Element, slots: BitMap) -> IntArray:
    """Return the ids of those ``slots`` that existed before the transaction."""
    return overlay.base.ids(element, slots_of(below(slots, overlay.changes.chunks(element).base)))


def _new_nodes(overlay: OverlayView) -> Sequence[NewNodes]:
    dead, chunks = overlay.changes.dead[Element.NODE], overlay.changes.nodes.items
    if not dead:
        return [NewNodes(c.first_id, c.count, c.labels, c.properties) for c in chunks if c.count]
    found: list[NewNodes] = []
    for chunk in chunks:
        for a, b in _living(chunk.start, chunk.count, dead):
            columns = {key: column.slice(a, b) for key, column in chunk.properties.items()}
            found.append(NewNodes(chunk.first_id + a, b - a, chunk.labels, columns))
    return found


def _new_relationships(overlay: OverlayView) -> Iterable[NewRelationships]:
    dead = overlay.changes.dead[Element.RELATIONSHIP]
    for chunk in overlay.changes.relationships.items:
        sources, targets = overlay.ids(Element.NODE, chunk.sources), overlay.ids(Element.NODE, chunk.targets)
        if not dead:
            if len(sources):
                yield NewRelationships(chunk.first_id, chunk.type, sources, targets, chunk.properties)
            continue
        for a, b in _living(chunk.start, chunk.count, dead):
            columns = {key: column.slice(a, b) for key, column in chunk.properties.items()}
            yield NewRelationships(chunk.first_id + a, chunk.type, sources[a:b], targets[a:b], columns)


def _living(start: int, count: int, dead: BitMap) -> list[tuple[int, int]]:
    """Return the half-open ranges of a chunk that are not deleted, relative to its start."""
    gone = [s - start for s in dead & BitMap(range(start, start + count))]
    return [(a + 1, b) for a, b in itertools.pairwise((-1, *gone, count)) if a + 1 < b]


def write_set_of(overlay: OverlayView) -> WriteSet:
    """Collect the slots of the existing elements that the transaction wrote."""
    changes = overlay.changes
    changed = {Element.NODE: BitMap(), Element.RELATIONSHIP: BitMap()}
    for (element, _), patches in changes.patches.items():
        changed[element] |= patched_slots(patches)
    nodes = changed[Element.NODE] | changes.relabelled
    ends = [part for chunk in changes.relationships.items for part in (chunk.sources, chunk.targets)]
    top, relationships_top = changes.nodes.base, changes.relationships.base
    return WriteSet(
        below(nodes, top),
        below(changes.dead_nodes, top),
        below(bitmap_of(np.concatenate(ends)), top) if ends else BitMap(),
        below(changed[Element.RELATIONSHIP] | changes.dead_relationships, relationships_top),
    )
