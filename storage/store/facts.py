"""Evaluation of facts: exact invariants of a snapshot that let a plan skip checks.

The planner may omit a null check, a label check or a relationship uniqueness check if a fact proves that it always
passes. Such a plan runs only on views where the fact holds. Each snapshot caches its results. Results that need a scan
of all relationships are cached on the immutable adjacency base or on the store, so later snapshots reuse them.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

import numpy as np
from pyroaring import BitMap

from memoradb.core.arrays import run_of, slots_of

from ..graph.bitmaps import bitmap_of
from ..view import Element, EndsLabelled, Fact, IndexDefinition, IndexKind, LoopFree, NeverNull, OnlyTypes

if TYPE_CHECKING:
    from ..graph.adjacency import AdjacencyState
    from .elements import Elements
    from .pinned import Pinned

LOOP_PART = 1 << 20
"""Number of relationships scanned per step when searching for self-loops."""


def holds(fact: Fact, snapshot: Elements) -> bool:
    """Return whether ``fact`` holds in ``snapshot``. Deleted relationships are conservatively included."""
    match fact:
        case NeverNull(label, key):
            if any(_requires(definition, label, key) for definition in snapshot.indexes()):
                return True
            slots = slots_of(snapshot.nodes_with_label(label))
            return snapshot.property(Element.NODE, slots, key).nulls() is None
        case EndsLabelled(type, outgoing, label):
            # Allow deleted nodes: only deleted relationships can have them as endpoints.
            allowed = snapshot.nodes_with_label(label) | snapshot.deleted_nodes
            return _ends_labelled(type, outgoing, allowed, snapshot)
        case OnlyTypes(types):
            return set(snapshot.relationship_types()) <= set(types)
        case LoopFree(type):
            return _loop_free(type, snapshot)


def _requires(definition: IndexDefinition, label: str, key: str) -> bool:
    """Return whether ``definition`` requires every node with the label to have the property."""
    kinds = (IndexKind.EXISTENCE, IndexKind.KEY)
    node = definition.element is Element.NODE and definition.kind in kinds
    return node and definition.labels == (label,) and key in definition.keys


def _ends_labelled(type: str, outgoing: bool, allowed: BitMap, snapshot: Elements) -> bool:
    state = snapshot.adjacency_state(type)
    if state is None or allowed.contains_range(0, snapshot.nodes_top):
        return True  # no such relationships, or every node is allowed
    delta = state.delta
    new = (delta.target if outgoing else delta.source)[: delta.count]
    if len(new) and not bitmap_of(new) <= allowed:
        return False
    if not state.size:
        return True
    if (run := run_of(allowed)) is None:
        return ends_of(state, outgoing) <= allowed
    # One run, as after an import. An array is verified whole when first read, so read the shorter of two.
    if 2 * state.size < snapshot.nodes_top:
        ends = (state.outgoing if outgoing else state.incoming).node
        return run.start <= int(ends.min()) and int(ends.max()) < run.stop
    offsets = (state.incoming if outgoing else state.outgoing).offsets
    first, stop = offsets.take((run.start, run.stop), mode="clip").tolist()  # they tell whether other rows are empty
    return stop - first == int(offsets[-1])


def ends_of(state: AdjacencyState, outgoing: bool) -> BitMap:
    """Return the cached end (``outgoing``) or start nodes of the base's relationships, even deleted ones."""
    known: dict[object, object] = state.facts
    ends = known.get(("ends", outgoing))
    if not isinstance(ends, BitMap):
        # The endpoints are the nodes with a non-empty row in the opposite direction.
        offsets = (state.incoming if outgoing else state.outgoing).offsets
        without = offsets[1:] == offsets[:-1]
        rows = len(without)
        if 2 * int(np.count_nonzero(without)) < rows:  # dense: subtracting from a full range is faster
            ends = BitMap(range(rows)) - bitmap_of(np.flatnonzero(without))
        else:
            ends = bitmap_of(np.flatnonzero(~without))
        known["ends", outgoing] = ends
    return ends


def _loop_free(type: str, snapshot: Elements) -> bool:
    return not len(loops_of(type, snapshot))


def loops_of(type: str, snapshot: Pinned) -> BitMap:
    """Return the self-loops of a relationship type, including deleted ones.

    One scan covers all types and is cached. Later calls scan only the relationships added since.
    """
    table, top, measured = snapshot.store.relationships, snapshot.relationships_top, snapshot.store.measured
    known, found = measured.loops
    if known < top:
        parts = [found]
        for first in range(known, top, LOOP_PART):
            part = slice(first, min(first + LOOP_PART, top))
            parts.append(np.flatnonzero(table.source[part] == table.target[part]) + first)
        found = np.concatenate(parts)
        measured.loops = (top, found)
    found = found[: int(np.searchsorted(found, top))]
    code = snapshot.store.type_codes.get(type, -1)
    return bitmap_of(found.compress(table.type_code.take(found) == code))
