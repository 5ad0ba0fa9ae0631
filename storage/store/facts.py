"""Evaluation of facts: exact invariants of a snapshot that let a plan skip checks.

The planner may omit a null check, a label check or a relationship uniqueness check if a fact proves that it always
passes. Such a plan runs only on views where the fact holds. Each snapshot caches its results. Results that need a scan
of all relationships are cached on the immutable adjacency base or on the store, so later snapshots reuse them.

The types of a property are facts too, which storage knows without reading it. A column of lists, long texts or vectors
from a checkpoint of 0.7.0 has none until it is rebuilt. Restricted callers have no facts, which would depend on hidden
elements.

A serializable transaction checks its facts again at commit, because they stand in for reads that its plans left out.
Types are the exception: they only permit another order of work, and each value is recorded when it is read.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

import numpy as np
from msgspec import Struct
from pyroaring import BitMap

from memoradb.core.errors import CorruptionError
from memoradb.core.numeric.arrays import run_of

from ..graph.bitmaps import below, bitmap_of
from ..view import Element, EndsLabelled, Fact, HasTypes, IndexDefinition, IndexKind, LoopFree, NeverNull, OnlyTypes

if TYPE_CHECKING:
    from ..graph.adjacency import AdjacencyState
    from .elements import Elements
    from .pinned import Pinned

LOOP_PART = 1 << 20
"""Number of relationships scanned per step when searching for self-loops."""

_NO_LOOPS = BitMap()


class _EndsProof(Struct, frozen=True):
    """A base and the first ``count`` relationships of its delta end in these copy-on-write bitmaps."""

    members: BitMap
    deleted: BitMap
    count: int


def holds(fact: Fact, snapshot: Elements) -> bool:
    """Return whether ``fact`` holds in ``snapshot``. Deleted relationships are conservatively included."""
    match fact:
        case EndsLabelled():
            return _ends_labelled(fact, snapshot)
        case NeverNull(label, key):
            if snapshot.store.measured.null_proofs.is_proven(snapshot, label, key):
                return True
            if any(_requires(definition, label, key) for definition in snapshot.indexes()):
                return True
            return snapshot.store.measured.null_proofs.all_have(snapshot, label, key)
        case HasTypes():
            return _has_types(fact, snapshot)
        case OnlyTypes(types):
            return snapshot.counts_by_type.keys() <= set(types)
        case LoopFree(type):
            return not loops_of(type, snapshot)


def _has_types(fact: HasTypes, snapshot: Elements) -> bool:
    column = snapshot.store.columns[fact.element].get(fact.key)
    try:
        return column is None or column.has_only(fact.classes, fact.dimensions, snapshot.position)
    except CorruptionError:  # the statement may never read the column
        return False


def _requires(definition: IndexDefinition, label: str, key: str) -> bool:
    """Return whether ``definition`` requires every node with the label to have the property."""
    kinds = (IndexKind.EXISTENCE, IndexKind.KEY)
    node = definition.element is Element.NODE and definition.kind in kinds
    return node and definition.labels == (label,) and key in definition.keys


def _ends_labelled(fact: EndsLabelled, snapshot: Elements) -> bool:
    """Decide ``fact``. While the nodes are those of the last proof, only newer relationships are checked."""
    state = snapshot.adjacency_state(fact.type)
    if state is None:
        return True
    members, deleted, count = snapshot.nodes_with_label(fact.label), snapshot.deleted_nodes, state.delta.count
    proof: _EndsProof | None = state.facts.get(fact)
    if proof is not None and proof.members is members and proof.deleted is deleted:
        if proof.count >= count:
            return True
        ends = state.delta.target if fact.outgoing else state.delta.source
        if bitmap_of(ends[proof.count : count]) <= members:
            state.facts[fact] = _EndsProof(members, deleted, count)
            return True
    # Allow deleted nodes: only deleted relationships can have them as endpoints.
    allowed = members | deleted if deleted else members
    if allowed.contains_range(0, snapshot.nodes_top):
        return True
    if not _ends_within(state, fact.outgoing, allowed):
        return False
    state.facts[fact] = _EndsProof(members, deleted, count)
    return True


def _ends_within(state: AdjacencyState, outgoing: bool, allowed: BitMap) -> bool:
    if state.delta.count and not _new_ends(state, outgoing) <= allowed:
        return False
    if not state.size:
        return True
    if (run := run_of(allowed)) is None:
        return ends_of(state, outgoing) <= allowed
    # One run, as after an import: the offsets tell whether all other rows are empty.
    return (state.incoming if outgoing else state.outgoing).count_in(run) == state.size


def _new_ends(state: AdjacencyState, outgoing: bool) -> BitMap:
    """Return the end (``outgoing``) or start nodes of the delta, reading only what was added since the last call."""
    delta, count = state.delta, state.delta.count
    known, ends = state.facts.get(("new ends", outgoing)) or (0, BitMap())
    if known < count:
        ends = ends | bitmap_of((delta.target if outgoing else delta.source)[known:count])
        state.facts["new ends", outgoing] = count, ends
    return ends


def ends_of(state: AdjacencyState, outgoing: bool) -> BitMap:
    """Return the cached end (``outgoing``) or start nodes of the base's relationships, even deleted ones."""
    known = state.facts
    ends = known.get(("ends", outgoing))
    if not isinstance(ends, BitMap):
        # The endpoints are the nodes with a non-empty row in the opposite direction.
        csr = state.incoming if outgoing else state.outgoing
        without = csr.offsets[1:] == csr.offsets[:-1]
        rows = len(without)
        if not state.is_sparse and 2 * int(np.count_nonzero(without)) < rows:  # subtracting from a full range is faster
            ends = BitMap(range(rows)) - bitmap_of(np.flatnonzero(without))
        else:
            ends = bitmap_of(csr.nodes_of(np.flatnonzero(~without)))
        known["ends", outgoing] = ends
    return ends


def loops_of(type: str | None, snapshot: Pinned) -> BitMap:
    """Return the self-loops of a relationship type, or of all for None, including deleted ones.

    One scan covers all types and is cached. Later calls scan only the relationships added since.
    """
    table, top, measured = snapshot.store.relationships, snapshot.relationships_top, snapshot.store.measured
    known, found = measured.loops
    if known < top:
        for first in range(known, top, LOOP_PART):
            part = slice(first, min(first + LOOP_PART, top))
            loops = (table.source[part] == table.target[part]).nonzero()[0]
            if len(loops):
                found = found.copy()  # other readers may be using it
                for code, slots in table.by_type_code(loops + first):
                    for name in (snapshot.store.types[code], None):
                        found[name] = found.get(name, _NO_LOOPS) | bitmap_of(slots)
        measured.loops = (top, found)
    return below(found.get(type, _NO_LOOPS), top)
