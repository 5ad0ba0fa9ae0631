"""The adjacency of one relationship type: an immutable CSR base, an append-only delta and cached neighbour sets.

Each node's relationships are in slot order in the base. A snapshot sees a relationship if its slot is below the
snapshot's slot count and it was not deleted by then. ``fold`` merges the delta into a new base, while readers keep the
state they started with.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

import numpy as np
from msgspec import Struct, field
from msgspec.structs import replace
from numpy.typing import NDArray
from pyroaring import BitMap

from memoradb.core.columns import IntArray
from memoradb.core.limits import DELTA_EDGES_MAX

from ..disk.section import Section
from .bitmaps import bitmap_of
from .csr import EMPTY_CSR, Csr, fold_csr
from .delta import Delta

SET_BYTES: Final = 400
"""Fixed overhead of a cached neighbour set."""


class NeighbourSet(Struct, frozen=True):
    """One node's neighbours in the base, and the relationships that lead to them."""

    nodes: BitMap
    relationships: BitMap


class AdjacencyState(Struct):
    """A base and its delta. ``fold`` replaces both atomically."""

    outgoing: Csr = EMPTY_CSR
    incoming: Csr = EMPTY_CSR
    delta: Delta = field(default_factory=Delta)
    top: int = 0
    """One above the highest relationship slot in the base."""
    size: int = 0
    """Number of relationships in the base."""
    sets: dict[tuple[int, bool], NeighbourSet] = field(default_factory=dict)
    """Cached neighbour sets of the base, keyed by (node, outgoing)."""
    facts: dict[object, object] = field(default_factory=dict)
    """Results about the base cached by ``store.facts`` and ``store.statistics``."""

    @property
    def memory_bytes(self) -> int:
        """Memory used by base, delta and neighbour sets, the last estimated from the mean degree."""
        of_set = SET_BYTES + 8 * self.size // max(1, self.outgoing.rows if self.sets else 1)
        csr = self.outgoing.memory_bytes + self.incoming.memory_bytes
        return csr + self.delta.memory_bytes + of_set * len(self.sets)

    def follow(self, sources: IntArray, outgoing: bool) -> tuple[IntArray, IntArray, IntArray]:
        """Return ordered (source position, neighbour, relationship) arrays, including deleted ones."""
        found = (self.outgoing if outgoing else self.incoming).follow(sources)
        if not self.delta.count:
            return found
        more = self.delta.walk(sources, outgoing)
        if not len(more[0]):
            return found
        positions, nodes, relationships = (np.concatenate(pair) for pair in zip(found, more, strict=True))
        order = (positions << 32 | relationships).argsort(kind="stable")  # fast on sorted runs
        return positions.take(order), nodes.take(order), relationships.take(order)

    def neighbours(self, node: int, outgoing: bool, top: int, dead: BitMap) -> BitMap | None:
        """Return a node's distinct neighbours over relationships below ``top`` that are not in ``dead``.

        The base's part is cached. Return None if the cache does not apply, because the snapshot is older than the base
        or some of the node's base relationships are deleted.
        """
        if self.top > top:
            return None
        known = self.sets.get((node, outgoing))
        if known is None:
            csr = self.outgoing if outgoing else self.incoming
            row = csr.row(node)
            known = NeighbourSet(bitmap_of(csr.node[row]), bitmap_of(csr.relationship[row]))
            self.sets[node, outgoing] = known
        if known.relationships.intersect(dead):
            return None
        if not self.delta.count:
            return known.nodes
        _, nodes, relationships = self.delta.walk(np.array([node], np.int64), outgoing)
        keep = [n for n, r in zip(nodes.tolist(), relationships.tolist(), strict=True) if r < top and r not in dead]
        return known.nodes | BitMap(keep) if keep else known.nodes


class Adjacency:
    """The adjacency of one relationship type. Supports one writer and concurrent readers."""

    def __init__(self) -> None:
        self.state = AdjacencyState()
        self._origin: Section | None = None
        """The checkpoint section that stores the base, if any."""

    def append(self, sources: IntArray, targets: IntArray, relationships: IntArray, nodes: int = 0) -> None:
        """Add relationships in slot order. Large batches go directly into a new base with ``nodes`` rows."""
        new = (sources.astype(np.int32), targets.astype(np.int32), relationships.astype(np.int32))
        if len(relationships) <= DELTA_EDGES_MAX:
            self.state.delta.append(*new)
            return
        *_, made = _merged(self.state, _joined(self.state.delta.edges(), new), nodes)
        assert made is not None
        self.state, self._origin = made, None

    def append_one(self, source: int, target: int, relationship: int) -> None:
        """Add a single relationship to the delta."""
        self.state.delta.append_one(source, target, relationship)

    def is_due(self, at_rest: bool = False) -> bool:
        """Return whether the delta is large enough to merge. ``at_rest`` (idle) lowers the threshold."""
        state = self.state
        count = state.delta.count
        return count > DELTA_EDGES_MAX or (at_rest and count * 8 > state.size)

    def fold(self, nodes: int) -> None:
        """Merge the delta into a new base with ``nodes`` rows. Writer only."""
        *_, made = self.folded(nodes)
        if made is not None:
            self.install(made)

    def folded(self, nodes: int) -> Iterator[AdjacencyState | None]:
        """Merge the delta incrementally, yielding None after each step and finally the new state.

        The writer may run concurrently. If the delta is empty, only None is yielded.
        """
        state = self.state
        yield None
        if state.delta.count:
            yield from _merged(state, state.delta.edges(), nodes)

    def install(self, state: AdjacencyState) -> None:
        """Switch to a merged state, carrying over the relationships added during the merge. Writer only."""
        delta = self.state.delta
        done = int(np.searchsorted(delta.relationship[: delta.count], state.top))
        rest = slice(done, delta.count)
        state.delta.append(delta.source[rest], delta.target[rest], delta.relationship[rest])
        self.state = state
        self._origin = None

    # --- dump and load

    def dump(self, name: str, state: AdjacencyState) -> Section:
        """Return the checkpoint section for the base of ``state``, reusing the previous one if unchanged."""
        origin = self._origin
        if origin is not None and origin.name == name and origin.metadata["top"] == state.top:
            return origin
        arrays = {**state.outgoing.arrays("out_"), **state.incoming.arrays("in_")}
        return Section(name, arrays, {"top": state.top, "count": state.size})

    def installed(self, state: AdjacencyState, section: Section) -> None:
        """Map the base from its new checkpoint file, unless it has been replaced since. Writer only."""
        now = self.state
        if self._origin is section or now.top != state.top:
            return
        csr = (Csr.mapped(section.arrays, "out_"), Csr.mapped(section.arrays, "in_"))
        self.state = replace(now, outgoing=csr[0], incoming=csr[1])
        self._origin = section

    def load(self, section: Section, fresh: Section | None) -> None:
        """Restore the base lazily from ``section``, and the delta from ``fresh``."""
        arrays, self._origin = section.arrays, section
        csr = (Csr.mapped(arrays, "out_"), Csr.mapped(arrays, "in_"))
        self.state = AdjacencyState(*csr, Delta(), section.metadata["top"], section.metadata["count"])
        if fresh is not None:
            self.state.delta.append(*(fresh.arrays[name] for name in FRESH))


Triple = tuple[NDArray[np.int32], NDArray[np.int32], NDArray[np.int32]]

FRESH = ("source", "target", "relationship")
"""Names of the delta's arrays in a checkpoint."""


def fresh_section(name: str, state: AdjacencyState, top: int) -> Section | None:
    """Return a checkpoint section for the delta's relationships below ``top``, or None if there are none."""
    edges = state.delta.edges()
    count = int(np.searchsorted(edges[2], top))
    return Section(name, {n: a[:count] for n, a in zip(FRESH, edges, strict=True)}) if count else None


def _merged(state: AdjacencyState, new: Triple, nodes: int) -> Iterator[AdjacencyState | None]:
    sources, targets, slots = new
    rows = max(nodes, int(sources.max()) + 1, int(targets.max()) + 1)
    outgoing = incoming = None
    for step in fold_csr(state.outgoing, sources, targets, slots, rows):
        outgoing = step
        yield None
    for step in fold_csr(state.incoming, targets, sources, slots, rows):
        incoming = step
        yield None
    assert outgoing is not None and incoming is not None
    yield AdjacencyState(outgoing, incoming, Delta(), int(slots[-1]) + 1, state.size + len(slots))


def _joined(first: Triple, second: Triple) -> Triple:
    a, b, c = (np.concatenate(pair) for pair in zip(first, second, strict=True))
    return a, b, c
