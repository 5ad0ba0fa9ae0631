"""Convert an overlay's buffered writes into a changeset for the log and a write set for validation."""

from __future__ import annotations

import itertools
from collections.abc import Iterable, Mapping, Sequence
from typing import TYPE_CHECKING, Final

import numpy as np
from pyroaring import BitMap

from memoradb.core.arrays import slots_of
from memoradb.core.columns import IntArray, lift, packed, with_packed
from memoradb.core.values import Value

from ..changeset import Changeset, NewNodes, NewRelationships, SetLabels, SetProperties
from ..graph.bitmaps import below, bitmap_of, contained
from ..view import Element
from .patches import patched_slots
from .write_set import WriteSet

if TYPE_CHECKING:
    from .view import OverlayView


_NONE: Final = np.zeros(0, np.int64)


def changeset_of(overlay: OverlayView) -> Changeset:
    """Build the overlay's changeset, translating slots to ids."""
    changes = overlay.changes
    properties: list[SetProperties] = []
    for (element, key), patches in changes.patches.items():
        dead = changes.dead[element]
        if not isinstance(patches, dict):
            block_slots, column = patches.latest()
            if dead:
                living = np.flatnonzero(~contained(block_slots, dead))
                block_slots = block_slots.take(living)
                column = column.take(living)
            if len(block_slots):
                properties.append(SetProperties(element, key, overlay.ids(element, block_slots), packed(column)))
            continue
        slots = [s for s in patches if s not in dead] if dead else list(patches)
        if slots:
            ids = overlay.ids(element, np.array(slots, np.int64))
            values = [patches[s] for s in slots] if dead else list(patches.values())
            column = packed(lift(values)) if len(values) > 1 else with_packed(values)
            properties.append(SetProperties(element, key, ids, column))
    labels: list[SetLabels] = []
    for table, remove in ((changes.labels_added, False), (changes.labels_removed, True)):
        for label, nodes in table.items():
            slots = slots_of(nodes - changes.dead_nodes)
            if len(slots):
                labels.append(SetLabels(label, overlay.ids(Element.NODE, slots), remove))
    dead_nodes, dead_relationships = changes.dead[Element.NODE], changes.dead[Element.RELATIONSHIP]
    deleted = _old_ids(overlay, Element.NODE, dead_nodes) if dead_nodes else _NONE
    notes = _with_deletions(overlay, deleted) if deleted.size else changes.notes
    return Changeset(
        tuple(sorted(changes.dropped_indexes)) if changes.dropped_indexes else (),
        tuple(_new_nodes(overlay)) if changes.nodes.items else (),
        tuple(_new_relationships(overlay)) if changes.relationships.items else (),
        tuple(properties),
        tuple(labels),
        _old_ids(overlay, Element.RELATIONSHIP, dead_relationships) if dead_relationships else _NONE,
        deleted,
        tuple(changes.created_indexes.values()) if changes.created_indexes else (),
        tuple(sorted(notes.items())) if notes else (),
        changes.origin,
    )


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
