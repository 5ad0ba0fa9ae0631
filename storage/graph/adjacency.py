"""The adjacency of one relationship type: an immutable CSR base and an append-only delta.

Each node's relationships are in slot order in the base. A snapshot sees a relationship if its slot is below the
snapshot's slot count and it was not deleted by then. ``fold`` builds a new base with the delta's relationships and
without the deleted ones. Only later snapshots get it, while readers keep the state they started with.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Any, Final, TypeAlias

import numpy as np
from msgspec import Struct, field
from msgspec.structs import replace
from numpy.typing import NDArray
from pyroaring import BitMap

from memoradb.core.columnar.columns import IntArray
from memoradb.core.limits import DELTA_EDGES_MAX

from ..disk.section import Section
from .bitmaps import bitmap_of, contained
from .csr import DENSE_ROWS_MAX, EMPTY_CSR, Building, Csr, Int32Array, fold_csr, without
from .delta import Delta
from .sparse_csr import SparseCsr, build_sparse

Triple: TypeAlias = tuple[Int32Array, Int32Array, Int32Array]
"""One end, the other end and the slot of some relationships."""

Listed: TypeAlias = tuple[list[int], list[int], list[int]]
"""The source position, the neighbour and the slot of a few relationships."""

FEW_SOURCES: Final = 16
FEW_EDGES: Final = 192
"""Up to this many sources and relationships, merging base and delta is faster with lists than with arrays."""

EARLY_FOLD_MIN: Final = 1_024
"""The fewest deletions, or additions at one node, that bring a merge forward. Fewer slow no read down noticeably."""

FOLD_SHARE: Final = 8
"""A merge rewrites the whole base, and so waits until one in this many of its relationships has changed."""


def list_hops(sources: IntArray, follow: Callable[[int, int], tuple[list[int], list[int]] | None]) -> Listed | None:
    """Join what a reader like ``follow_one`` gives for each source, or return None if arrays would be faster."""
    if len(sources) > FEW_SOURCES:
        return None
    positions: list[int] = []
    nodes: list[int] = []
    relationships: list[int] = []
    for position, source in enumerate(sources.tolist()):
        hops = follow(source, FEW_EDGES - len(nodes))
        if hops is None:
            return None
        positions += [position] * len(hops[0])
        nodes += hops[0]
        relationships += hops[1]
    return positions, nodes, relationships


class AdjacencyState(Struct):
    """A base and its delta. ``fold`` replaces both atomically."""

    outgoing: Csr = EMPTY_CSR
    incoming: Csr = EMPTY_CSR
    delta: Delta = field(default_factory=Delta)
    top: int = 0
    """One above the highest relationship slot that was merged into the base."""
    size: int = 0
    """Number of relationships in the base."""
    facts: dict[object, Any] = field(default_factory=dict)
    """Results about the base cached by ``store.facts`` and ``store.statistics``."""

    @property
    def memory_bytes(self) -> int:
        """Memory used by base and delta."""
        return self.outgoing.memory_bytes + self.incoming.memory_bytes + self.delta.memory_bytes

    @property
    def is_sparse(self) -> bool:
        """Whether the base has rows only for some nodes."""
        return isinstance(self.outgoing, SparseCsr)

    def count_below(self, top: int) -> int:
        """Count the relationships, even deleted ones, below a slot that is at least ``self.top``."""
        return self.size + self.delta.count_below(top)

    def follow(self, sources: IntArray, outgoing: bool) -> tuple[IntArray, IntArray, IntArray]:
        """Return ordered (source position, neighbour, relationship) arrays, including deleted ones."""
        found = (self.outgoing if outgoing else self.incoming).follow(sources)
        if not self.delta.count:
            return found
        more = self.delta.walk(sources, outgoing)
        if not len(more[0]):
            return found
        if len(sources) == 1:  # the base's relationships are sorted and come first
            order = more[2].argsort()
            nodes = np.concatenate([found[1], more[1].take(order)])
            return np.zeros(len(nodes), np.int64), nodes, np.concatenate([found[2], more[2].take(order)])
        positions, nodes, relationships = (np.concatenate(pair) for pair in zip(found, more, strict=True))
        order = (positions << 32 | relationships).argsort(kind="stable")  # fast on sorted runs
        return positions.take(order), nodes.take(order), relationships.take(order)

    def follow_one(self, node: int, outgoing: bool, most: int) -> tuple[list[int], list[int]] | None:
        """Return a node's neighbours and relationships in slot order, or None if there are more than ``most``."""
        delta = self.delta
        csr, chains = (self.outgoing, delta.outgoing) if outgoing else (self.incoming, delta.incoming)
        row = csr.row(node)
        count = row.stop - row.start
        most -= count
        if most < 0:
            return None
        if count == 1:  # the usual case in a linked list, where slicing would take twice as long
            nodes = [csr.node.item(row.start)]
            relationships = [csr.relationship.item(row.start)]
        else:
            nodes = csr.node[row].tolist()
            relationships = csr.relationship[row].tolist()
        if chains.longest and (newest := chains.newest_of(node)) >= 0:
            if chains.length.item(newest) > most:
                return None
            added = chains.edges_up_to(newest)
            ends = delta.target if outgoing else delta.source  # read after the chains, so that it has all their edges
            nodes += map(ends.item, added)
            relationships += map(delta.relationship.item, added)
        return nodes, relationships

    def degree(self, node: int, outgoing: bool) -> int:
        """Count a node's relationships, including deleted ones."""
        csr, chains = (self.outgoing, self.delta.outgoing) if outgoing else (self.incoming, self.delta.incoming)
        row, newest = csr.row(node), chains.newest_of(node)
        return row.stop - row.start + (chains.length.item(newest) if newest >= 0 else 0)


UNUSED: Final = AdjacencyState()
"""The state of each type that has no relationships any more. Nothing is added to it."""


class Merge(Struct, frozen=True):
    """A new state, with the delta that it replaces and the deleted relationships that it has left out."""

    state: AdjacencyState
    replaced: Delta
    reclaimed: BitMap


class Adjacency:
    """The adjacency of one relationship type. Supports one writer and concurrent readers."""

    __slots__ = ("_origin", "state")

    def __init__(self) -> None:
        self.state = AdjacencyState()
        self._origin: Section | None = None
        """The checkpoint section that stores the base, if any."""

    def append(self, sources: NDArray[Any], targets: NDArray[Any], relationships: IntArray, nodes: int = 0) -> None:
        """Add relationships in slot order. Large batches go directly into a new base for ``nodes`` nodes."""
        if self.state is UNUSED:
            self.state = AdjacencyState()
        new = (sources.astype(np.int32), targets.astype(np.int32), relationships.astype(np.int32))
        if len(relationships) <= DELTA_EDGES_MAX:
            self.state.delta.append(*new)
            return
        *_, made = merged(self.state, _joined(self.state.delta.edges(), new), nodes, BitMap())
        assert made is not None
        made.delta.deleted = self.state.delta.deleted
        self.state, self._origin = made, None

    def append_one(self, source: int, target: int, relationship: int) -> None:
        """Add a single relationship to the delta."""
        if self.state is UNUSED:
            self.state = AdjacencyState()
        self.state.delta.append_one(source, target, relationship)

    def release(self) -> bool:
        """Free the arrays of a type whose relationships are all deleted, and return whether it had any."""
        old, self.state, self._origin = self.state, UNUSED, None
        return old is not UNUSED

    def delete(self, relationships: IntArray) -> None:
        """Note deleted relationships, which the next base will leave out."""
        delta = self.state.delta
        delta.deleted = delta.deleted | bitmap_of(relationships)

    def is_due(self, at_rest: bool = False) -> bool:
        """Return whether the delta is large enough to merge. ``at_rest`` (idle) lowers the threshold."""
        state = self.state
        delta, changes = state.delta, state.delta.changes
        if changes > DELTA_EDGES_MAX or (at_rest and changes * FOLD_SHARE > state.size):
            return True
        # Readers must skip each deleted relationship, and cannot read just the beginning of a hub's list.
        burden = max(changes - delta.count, delta.outgoing.longest, delta.incoming.longest)
        return burden > EARLY_FOLD_MIN and burden * FOLD_SHARE > state.size + delta.count

    def is_wasteful(self, nodes: int) -> bool:
        """Return whether the base has a row for each node although the type is rare, as earlier formats have it."""
        return not self.state.is_sparse and 0 < 2 * DENSE_ROWS_MAX * self.state.size < nodes

    def fold(self, nodes: int) -> None:
        """Merge the delta into a new base for ``nodes`` nodes. Writer only."""
        *_, merge = self.folded(nodes)
        if merge is not None:
            self.install(merge)

    def folded(self, nodes: int) -> Iterator[Merge | None]:
        """Merge the delta incrementally, yielding None after each step and finally the result.

        The writer may run concurrently. If there is nothing to gain, only None is yielded.
        """
        state = self.state
        yield None
        if state.delta.changes or self.is_wasteful(nodes):
            deleted = state.delta.deleted  # read first, so that the edges include all of these
            for step in merged(state, state.delta.edges(), nodes, deleted):
                yield None if step is None else Merge(step, state.delta, deleted)

    def install(self, merge: Merge) -> None:
        """Switch to a merged state, carrying over the changes made during the merge. Writer only."""
        state, delta = merge.state, self.state.delta
        if delta is not merge.replaced:
            return  # the writer has built a newer base meanwhile, with relationships that this one lacks
        rest = slice(delta.count_below(state.top), delta.count)
        state.delta.append(delta.source[rest], delta.target[rest], delta.relationship[rest])
        state.delta.deleted = delta.deleted - merge.reclaimed
        self.state = state
        self._origin = None

    # --- dump and load

    def dump(self, name: str, state: AdjacencyState) -> Section:
        """Return the checkpoint section for the base of ``state``, reusing the previous one if unchanged."""
        origin = self._origin
        if origin is not None and origin.name == name and origin.metadata == _metadata(state):
            return origin
        return Section(name, {**state.outgoing.arrays("out_"), **state.incoming.arrays("in_")}, _metadata(state))

    def installed(self, state: AdjacencyState, section: Section) -> None:
        """Map the base from its new checkpoint file, unless it has been replaced since. Writer only."""
        now = self.state
        if (
            now is UNUSED
            or self._origin is section
            or now.delta is not state.delta
            or section.metadata != _metadata(now)
        ):
            return
        outgoing, incoming = _mapped(section)
        self.state = replace(now, outgoing=outgoing, incoming=incoming)
        self._origin = section

    def load(self, section: Section, fresh: Section | None) -> None:
        """Restore the base lazily from ``section``, and the delta from ``fresh``."""
        top, size = section.metadata["top"], section.metadata["count"]
        if not size and fresh is None:
            self.release()
            return
        self.state, self._origin = AdjacencyState(*_mapped(section), Delta(size), top, size), section
        if fresh is not None:
            self.state.delta.append(*(fresh.arrays[name] for name in FRESH))


def _metadata(state: AdjacencyState) -> dict[str, int]:
    """Return what tells the bases of one type apart."""
    metadata = {"top": state.top, "count": state.size}
    if state.is_sparse:
        metadata["sparse"] = True
    return metadata


def _mapped(section: Section) -> tuple[Csr, Csr]:
    kind = SparseCsr if section.metadata.get("sparse") else Csr
    return kind.mapped(section.arrays, "out_"), kind.mapped(section.arrays, "in_")


FRESH = ("source", "target", "relationship")
"""Names of the delta's arrays in a checkpoint."""


def fresh_section(name: str, state: AdjacencyState, top: int) -> Section | None:
    """Return a checkpoint section for the delta's relationships below ``top``, or None if there are none."""
    edges = state.delta.edges()
    count = state.delta.count_below(top)
    return Section(name, {n: a[:count] for n, a in zip(FRESH, edges, strict=True)}) if count else None


def merged(state: AdjacencyState, new: Triple, nodes: int, deleted: BitMap) -> Iterator[AdjacencyState | None]:
    """Add ``new`` to the base and remove ``deleted``, yielding None after each step and finally the new state."""
    top = int(new[2][-1]) + 1 if len(new[2]) else state.top
    size = state.size + len(new[2]) - len(deleted)
    sources, targets, slots = _living(new, deleted)
    rows = max(nodes, int(sources.max(initial=0)) + 1, int(targets.max(initial=0)) + 1)
    rows = max(rows, state.outgoing.neighbours_top, state.incoming.neighbours_top)
    dense_rows = rows if rows <= DENSE_ROWS_MAX * size else None
    outgoing = yield from _merged_csr(state.outgoing, (sources, targets, slots), deleted, dense_rows)
    incoming = yield from _merged_csr(state.incoming, (targets, sources, slots), deleted, dense_rows)
    assert len(outgoing.node) == len(incoming.node) == size, "the delta lists only deletions of what the state has"
    yield AdjacencyState(outgoing, incoming, Delta(size), top, size)


def _merged_csr(base: Csr, new: Triple, deleted: BitMap, dense_rows: int | None) -> Building:
    """Merge one direction, into a sparse CSR if ``dense_rows`` is None."""
    if dense_rows is None or isinstance(base, SparseCsr):  # the rows get other numbers, so start from nothing
        base, new = EMPTY_CSR, _joined(_living((base.keys(), base.node, base.relationship), deleted), new)
    elif deleted:
        base = yield from without(base, deleted)
    if dense_rows is None:
        return (yield from build_sparse(*new))
    return (yield from fold_csr(base, *new, dense_rows))


def _living(edges: Triple, deleted: BitMap) -> Triple:
    if not deleted:
        return edges
    near, far, slots = edges
    kept = np.flatnonzero(~contained(slots.astype(np.int64), deleted))
    return near.take(kept), far.take(kept), slots.take(kept)


def _joined(first: Triple, second: Triple) -> Triple:
    a, b, c = (np.concatenate(pair) for pair in zip(first, second, strict=True))
    return a, b, c
