"""Compressed sparse rows: the immutable base of adjacency, in memory or mapped from a checkpoint."""

from __future__ import annotations

from collections.abc import Generator, Mapping
from functools import partial
from typing import Any, ClassVar, TypeAlias

import numpy as np
from numpy.typing import NDArray
from pyroaring import BitMap

from memoradb.core.columnar.columns import IntArray
from memoradb.core.numeric.arrays import ascending
from memoradb.core.ram.footprint import array_bytes
from memoradb.core.ram.regions import allocate

from ..disk.section import ReadLater, unverified
from .bitmaps import mask_of
from .row_gather import gather_rows, gather_rows_slowly

Int32Array = NDArray[np.int32]

Offsets: TypeAlias = NDArray[np.int32 | np.int64]

NO_SLOTS: Int32Array = np.zeros(0, np.int32)

DENSE_ROWS_MAX = 16
"""Nodes per relationship up to which a type has arrays over all nodes. That bounds them to 64 bytes a relationship."""

FOLD_EDGES = 1 << 17
"""Number of relationships merged per step, which takes a few milliseconds."""

SKIPPED_ROWS_MIN = 1_024
"""The sources from which those without relationships are dropped first, if they are a third or more."""

MOST_ROWS_MAX = 1 << 20
"""Maximum number of rows for which the largest degree is computed (about 1 ms, once per base)."""


class Csr(ReadLater):
    """Adjacency in one direction, as compressed sparse rows.

    ``relationship[offsets[i]:offsets[i + 1]]`` holds node i's relationships in slot order. The same slice of ``node``
    holds its neighbours.
    """

    PARTS: ClassVar[tuple[str, ...]] = ("offsets", "node", "relationship")

    offsets: Offsets
    """Row boundaries, as int32 unless they need 64 bits."""
    node: Int32Array
    relationship: Int32Array
    node_estimate: Int32Array
    """``node`` without checksum verification. It may be corrupt, so use it only for estimates."""
    _most: int | None = None

    def __init__(self, offsets: Offsets, node: Int32Array, relationship: Int32Array) -> None:
        self.offsets = offsets
        self.node = self.node_estimate = node
        self.relationship = relationship

    @classmethod
    def mapped(cls, arrays: Mapping[str, NDArray[Any]], prefix: str) -> Csr:
        """Create a CSR whose arrays are loaded on first use."""
        csr = cls.__new__(cls)
        csr.read_later(
            **{part: partial(arrays.__getitem__, prefix + part) for part in cls.PARTS},
            node_estimate=partial(unverified, arrays, prefix + "node"),
        )
        return csr

    def arrays(self, prefix: str) -> dict[str, NDArray[Any]]:
        """Return the arrays under the names that ``mapped`` expects."""
        return {prefix + part: getattr(self, part) for part in self.PARTS}

    @property
    def memory_bytes(self) -> int:
        """Memory used by the arrays, excluding mapped files."""
        held = (self.__dict__.get(part) for part in self.PARTS)
        return array_bytes(*(array for array in held if array is not None))

    @property
    def rows(self) -> int:
        """The number of rows."""
        return len(self.offsets) - 1

    @property
    def neighbours_top(self) -> int:
        """An exclusive upper bound on the values in ``node``."""
        return self.rows

    def rows_of(self, nodes: IntArray) -> IntArray:
        """Return the row of each node. That of a node without relationships may be beyond the last."""
        return nodes

    def nodes_of(self, rows: IntArray) -> IntArray:
        """Return the node of each row."""
        return rows

    def keys(self) -> Int32Array:
        """Return the node in whose row each relationship is."""
        degrees = np.diff(self.offsets)
        rows = np.flatnonzero(degrees)
        return self.nodes_of(rows).astype(np.int32).repeat(degrees.take(rows))

    def count_in(self, nodes: range) -> int:
        """Return the sum of the degrees of consecutive nodes."""
        first, stop = self.offsets.take((nodes.start, nodes.stop), mode="clip").tolist()
        return stop - first

    def row(self, node: int) -> slice:
        """Return the slice of the arrays that holds a node's relationships."""
        offsets = self.offsets
        return slice(offsets.item(node), offsets.item(node + 1)) if 0 <= node < len(offsets) - 1 else slice(0, 0)

    @property
    def most(self) -> int | None:
        """The largest degree, or None if there are too many rows to compute it cheaply."""
        if self._most is None and self.rows <= MOST_ROWS_MAX:
            self._most = int((self.offsets[1:] - self.offsets[:-1]).max()) if self.rows else 0
        return self._most

    def degrees(self, sources: IntArray) -> IntArray:
        """Return the degree of each source."""
        return self.row_lengths(self.rows_of(sources))

    def row_lengths(self, rows: IntArray) -> IntArray:
        """Return the length of each row; 0 for those beyond the last."""
        return (self.offsets.take(rows + 1, mode="clip") - self.offsets.take(rows, mode="clip")).astype(np.int64)

    def part(self, sources: IntArray, first: int, stop: int) -> tuple[IntArray, IntArray, IntArray]:
        """Return what ``follow`` does, but only the slice ``[first:stop]`` of each source's relationships."""
        if len(sources) == 1:
            row = self.row(sources.item(0))
            return self._of_one_source(slice(row.start + first, min(row.start + stop, row.stop)))
        rows = self.rows_of(sources)
        starts = self.offsets.take(rows, mode="clip").astype(np.int64) + first
        counts = np.maximum(np.minimum(self.offsets.take(rows + 1, mode="clip") - starts, stop - first), 0)
        positions = ascending(0, len(sources)).repeat(counts)
        return positions, *gather_rows_slowly(self.node, self.relationship, starts, counts.cumsum())

    def ends(self, sources: IntArray) -> IntArray:
        """Return only the neighbour array of ``follow``."""
        if len(sources) == 1:
            return self.node[self.row(int(sources[0]))].astype(np.int64)
        sources = self.rows_of(sources)
        if len(sources) and int(sources.max()) >= self.rows:
            sources = sources.compress(sources < self.rows)
        starts = self.offsets.take(sources).astype(np.int64)
        degrees = self.offsets.take(sources + 1) - starts
        total = np.cumsum(degrees)
        places = np.repeat(starts - (total - degrees), degrees)
        places += np.arange(len(places))
        return self.node.take(places).astype(np.int64)

    def follow(self, sources: IntArray) -> tuple[IntArray, IntArray, IntArray]:
        """Return (source position, neighbour, relationship) arrays for the sources, in order."""
        if len(sources) == 1:
            return self._of_one_source(self.row(sources.item(0)))
        sources = self.rows_of(sources)
        if len(sources) and int(sources.max()) >= self.rows:
            inside = np.flatnonzero(sources < self.rows)
            positions, nodes, relationships = self._follow(sources.take(inside))
            return inside.take(positions), nodes, relationships
        return self._follow(sources)

    def _of_one_source(self, row: slice) -> tuple[IntArray, IntArray, IntArray]:
        nodes, relationships = self.node[row].astype(np.int64), self.relationship[row].astype(np.int64)
        return np.zeros(len(nodes), np.int64), nodes, relationships

    def _follow(self, sources: IntArray) -> tuple[IntArray, IntArray, IntArray]:
        starts = self.offsets.take(sources).astype(np.int64)
        degrees = self.offsets.take(sources + 1) - starts
        count = len(sources)
        if count and degrees.max() <= 1:  # as towards an author or a parent
            positions = ascending(0, count) if degrees.all() else (degrees > 0).nonzero()[0]
            places = starts if len(positions) == count else starts.take(positions)
            return positions, self.node.take(places).astype(np.int64), self.relationship.take(places).astype(np.int64)
        positions = ascending(0, count)
        if count >= SKIPPED_ROWS_MIN and 3 * np.count_nonzero(degrees) < 2 * count:
            positions = (degrees > 0).nonzero()[0]
            sources, starts, degrees = sources.take(positions), starts.take(positions), degrees.take(positions)
        found = gather_rows(self.offsets, self.node, self.relationship, sources, starts, degrees.cumsum())
        return positions.repeat(degrees), *found


Building: TypeAlias = Generator[None, None, Csr]
"""A computation that yields after each short step, and returns a CSR."""


def fold_csr(base: Csr, keys: Int32Array, nodes: Int32Array, relationships: Int32Array, rows: int) -> Building:
    """Merge relationships into ``base``, which has a row for each node.

    The new slots must be higher than all slots in ``base``. The merge is stable, and works on one range of rows at a
    time to keep steps short.
    """
    keys, order = sorted_keys(keys)
    yield None
    total = len(base.node) + len(keys)
    offsets = np.empty(rows + 1, np.int32 if total + FOLD_EDGES < 1 << 31 else np.int64)
    for start in range(0, rows + 1, FOLD_EDGES):
        stop = min(start + FOLD_EDGES, rows + 1)
        low, high = keys.searchsorted(np.array([start, stop], keys.dtype)).tolist()
        counts = np.bincount(keys[low:high] - start, minlength=stop - start)
        offsets[start:stop] = base.offsets.take(np.arange(start, stop), mode="clip") + low + counts.cumsum() - counts
        yield None
    node, relationship = allocate(total, np.int32), allocate(total, np.int32)
    first = 0
    while first < rows:
        # Take the rows that fit in FOLD_EDGES, but at least one.
        stop = max(
            first + 1, int(np.searchsorted(offsets, offsets[first] + offsets.dtype.type(FOLD_EDGES), "right")) - 1
        )
        stop = min(stop, rows)
        old = slice(*base.offsets.take([first, stop], mode="clip").tolist())
        new = slice(int(offsets[first]) - old.start, int(offsets[stop]) - old.stop)
        into = slice(int(offsets[first]), int(offsets[stop]))
        picked = order[new]
        if new.start == new.stop:
            node[into], relationship[into] = base.node[old], base.relationship[old]
        elif old.start == old.stop:
            node[into], relationship[into] = nodes.take(picked), relationships.take(picked)
        else:
            # A new relationship follows the old ones up to the end of its row, and the new ones before it.
            places = base.offsets.take(keys[new] + 1, mode="clip") - old.start + np.arange(len(picked))
            is_old = np.ones(into.stop - into.start, np.bool_)
            is_old[places] = False
            kept = np.flatnonzero(is_old)
            node[into][kept], relationship[into][kept] = base.node[old], base.relationship[old]
            node[into][places], relationship[into][places] = nodes.take(picked), relationships.take(picked)
        first = stop
        yield None
    return Csr(offsets, node, relationship)


def without(base: Csr, deleted: BitMap) -> Building:
    """Remove relationships from a CSR with a row for each node."""
    is_deleted = mask_of(deleted, deleted.max() + 2)  # higher slots are clipped to the final False
    node, relationship = allocate(len(base.node), np.int32), allocate(len(base.node), np.int32)
    gaps, count = [np.zeros(0, np.int64)], 0
    for start in range(0, len(base.node), FOLD_EDGES):
        part = slice(start, start + FOLD_EDGES)
        goes = is_deleted.take(base.relationship[part], mode="clip")
        gaps.append(np.flatnonzero(goes) + start)
        into = slice(count, count + len(goes) - len(gaps[-1]))
        node[into], relationship[into] = base.node[part][~goes], base.relationship[part][~goes]
        count = into.stop
        yield None
    offsets = base.offsets - np.concatenate(gaps).searchsorted(base.offsets)
    return Csr(offsets, node[:count], relationship[:count])


def sorted_keys(keys: Int32Array) -> tuple[Int32Array, IntArray]:
    """Sort keys stably, and return them with their former positions.

    Sorting each key with its position in one integer is several times faster than a stable ``argsort``.

    >>> [part.tolist() for part in sorted_keys(np.array([5, 2, 5, 0], np.int32))]
    [[0, 2, 5, 5], [3, 1, 0, 2]]
    """
    if (keys[1:] >= keys[:-1]).all():
        return keys, ascending(0, len(keys))
    pairs = keys.astype(np.int64)
    pairs <<= 32
    pairs |= ascending(0, len(keys))
    pairs.sort()
    ordered = (pairs >> 32).astype(np.int32)
    pairs &= 0xFFFF_FFFF
    return ordered, pairs


EMPTY_CSR = Csr(np.zeros(1, np.int32), NO_SLOTS, NO_SLOTS)
