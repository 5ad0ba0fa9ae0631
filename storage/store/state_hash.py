"""A hash of a graph's logical contents. Equal logs give equal hashes on any machine and in any physical layout.

Elements are hashed in id order, ``BLOCK`` ids at a time, so a background thread can work in short steps. Each block
contributes its live ids, label and type membership, relationship endpoints, and property values in a canonical
encoding. Names are sorted, and names without elements are skipped.
"""

from __future__ import annotations

import hashlib
from collections.abc import Callable, Iterator
from itertools import chain
from typing import TYPE_CHECKING, Final

import numpy as np
from numpy.typing import NDArray
from pyroaring import BitMap

from memoradb.core.columnar.columns import (
    ConstantColumn,
    IntArray,
    lift,
)
from memoradb.core.columnar.vector_columns import VectorColumn
from memoradb.core.encoding.serde import encode, encode_column
from memoradb.core.numeric.arrays import distinct, slots_of

from ..graph.bitmaps import bitmap_of, contained
from ..view import Element, definition_to_value

if TYPE_CHECKING:
    from .snapshot import Snapshot

BLOCK: Final = 1 << 14


def state_hash(snapshot: Snapshot, rest: Callable[[], None] | None = None) -> bytes:
    """Return the 16-byte hash of a snapshot, calling ``rest`` between steps.

    Raises:
        SnapshotTooOld: the snapshot's undo was dropped during hashing.
    """
    hashed = hashlib.blake2b(digest_size=16)
    for element, parts in ((Element.NODE, _node_parts), (Element.RELATIONSHIP, _relationship_parts)):
        hashed.update(encode(element.name))
        for ids, slots in _blocks(snapshot, element):
            hashed.update(_packed(ids))
            for part in chain(parts(snapshot, ids, slots), _property_parts(snapshot, element, ids, slots)):
                hashed.update(part)
                if rest is not None:
                    rest()
    for definition in snapshot.indexes():
        hashed.update(encode(definition_to_value(definition)))
    if snapshot.notes:
        hashed.update(encode(snapshot.notes))
    return hashed.digest()


def _blocks(snapshot: Snapshot, element: Element) -> Iterator[tuple[IntArray, IntArray]]:
    """Yield (ids, slots) of the live elements of each non-empty block, in id order."""
    top = snapshot.nodes_top if element is Element.NODE else snapshot.relationships_top
    dead = snapshot.deleted_nodes if element is Element.NODE else snapshot.deleted_relationships
    living, ordered = BitMap(range(top)) - dead, None
    if not snapshot.is_by_id(element):
        slots = slots_of(living)
        ordered = slots.take(snapshot.ids(element, slots).argsort(kind="stable"))
    held_ids, held_slots = np.zeros(0, np.int64), np.zeros(0, np.int64)
    for start in range(0, len(living), BLOCK):
        slots = slots_of(living[start : start + BLOCK]) if ordered is None else ordered[start : start + BLOCK]
        ids = snapshot.ids(element, slots)
        held_ids, held_slots = np.concatenate([held_ids, ids]), np.concatenate([held_slots, slots])
        while len(held_ids) and held_ids[0] // BLOCK != held_ids[-1] // BLOCK:
            cut = int(np.searchsorted(held_ids, (held_ids[0] // BLOCK + 1) * BLOCK))
            yield held_ids[:cut], held_slots[:cut]
            held_ids, held_slots = held_ids[cut:], held_slots[cut:]
    if len(held_ids):
        yield held_ids, held_slots


def _node_parts(snapshot: Snapshot, ids: IntArray, slots: IntArray) -> Iterator[bytes]:
    block = bitmap_of(slots)
    for name in snapshot.labels():
        held: BitMap = snapshot.nodes_with_label(name) & block
        if held:
            members = ids if len(held) == len(ids) else ids.compress(contained(slots, held))
            yield encode(name)
            yield _packed(members)


def _relationship_parts(snapshot: Snapshot, ids: IntArray, slots: IntArray) -> Iterator[bytes]:
    codes = snapshot.type_codes(slots)
    sources, targets = (snapshot.ids(Element.NODE, ends) for ends in snapshot.endpoints(slots))
    for name, code in sorted(snapshot.type_names(distinct(codes)).items()):
        of_type = codes == code
        yield encode(name)
        for array in (ids, sources, targets):
            yield _packed(array.compress(of_type))


def _property_parts(snapshot: Snapshot, element: Element, all_ids: IntArray, all_slots: IntArray) -> Iterator[bytes]:
    block, columns = bitmap_of(all_slots), snapshot.store.columns[element]
    for key in snapshot.keys_of(element):
        ids, slots = all_ids, all_slots
        owners = block & columns[key].owners
        if not owners:
            continue
        if len(owners) < len(block):
            ids = np.sort(snapshot.ids(element, slots_of(owners)))
            slots = all_slots.take(all_ids.searchsorted(ids))
        values = snapshot.property(element, slots, key)
        if isinstance(values, ConstantColumn):
            continue
        nulls = values.nulls()
        held = np.arange(len(slots)) if nulls is None else np.flatnonzero(~nulls)
        if len(held):
            yield encode(key)
            yield _packed(ids.take(held))
            values = values.take(held)
            yield encode_column(values if isinstance(values, VectorColumn) else lift(list(values.values())))


def _packed(ids: NDArray[np.int64]) -> bytes:
    """Encode ids with a length prefix, so that adjacent hash inputs are unambiguous."""
    return encode(np.ascontiguousarray(ids, "<i8").tobytes())
