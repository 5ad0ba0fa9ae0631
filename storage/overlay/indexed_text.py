"""How much text a commit would hand to text and full-text indexes, whose work grows with each character."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from pyroaring import BitMap

from memoradb.core.values import Value

from ..store.snapshot import Snapshot
from ..view import Element, IndexDefinition, IndexKind
from .changes import Changes
from .view import OverlayView

_KINDS: Final = (IndexKind.TEXT, IndexKind.FULLTEXT)


def indexes_more_than(overlay: OverlayView, characters: int) -> bool:
    """Return whether the commit would index more text than this. It reads one element at a time, so must be small."""
    for index in overlay.base.store.indexes.values():
        if index.definition.kind in _KINDS:
            for value in _values(overlay, index.definition):
                characters -= _length(value)
                if characters < 0:
                    return True
    return False


def _values(overlay: OverlayView, index: IndexDefinition) -> Iterator[Value]:
    changes, element = overlay.changes, index.element
    for slot in _touched(changes, index):
        if slot not in changes.dead[element] and _covers(overlay, index, slot):
            for key in index.keys:
                yield _new_value(overlay, element, slot, key)
        # A full-text index removes a document without reading it.
        if index.kind is IndexKind.TEXT and slot < changes.chunks(element).base and _covers(overlay.base, index, slot):
            yield overlay.base.item(element, slot, index.keys[0])


def _touched(changes: Changes, index: IndexDefinition) -> BitMap:
    slots = changes.dead[index.element].copy()
    for key in index.keys:
        if patches := changes.patches.get((index.element, key)):
            slots.update(patches)
    for label in index.labels:
        slots |= changes.chunks(index.element).with_name(label)
        for relabelled in (changes.labels_added, changes.labels_removed):
            if label in relabelled and index.element is Element.NODE:
                slots |= relabelled[label]
    return slots


def _covers(view: OverlayView | Snapshot, index: IndexDefinition, slot: int) -> bool:
    if index.element is Element.NODE:
        return not set(index.labels).isdisjoint(view.node_labels(slot))
    return view.relationship_at(slot)[0] in index.labels


def _new_value(overlay: OverlayView, element: Element, slot: int, key: str) -> Value:
    """Read a value as it is buffered. ``overlay.item`` builds a column for it, which would slow a short commit."""
    patches, chunks = overlay.changes.patches.get((element, key)), overlay.changes.chunks(element)
    if patches and slot in patches:
        return patches[slot]
    if slot < chunks.base:
        return overlay.base.item(element, slot, key)
    chunk = chunks.at(slot)
    return chunk.properties[key].item(slot - chunk.start) if key in chunk.properties else None


def _length(value: Value) -> int:
    if isinstance(value, list):
        return sum(map(_length, value))
    return len(value) if isinstance(value, str) else 0
