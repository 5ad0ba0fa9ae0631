"""Count the relationships between many node pairs with an adjacency matrix that lasts for one statement.

A start node gets a row when it is first requested, and its neighbours get columns. This suits dense relationships among
few nodes, which ``connecting_relationships`` would expand again for every batch. A matrix that overflows is dropped.
"""

from __future__ import annotations

from typing import Final

import numpy as np
from numpy.typing import NDArray

from memoradb.core.arrays import distinct
from memoradb.core.columns import IntArray
from memoradb.core.limits import SPILL_SHARE
from memoradb.storage.view import Direction

from ..runtime.context import Context
from ..runtime.traversal import degree_slices
from .connecting_relationships import SAMPLE_PAIRS, SCAN_DEGREE, between

SIDE: Final = 4_000
"""The number of rows and of columns. A cell has one byte, and unused rows are never touched."""

PAIRS_MIN: Final = 24_576
"""The number of requested pairs from which a matrix is used. An attempt that overflows wastes milliseconds."""


class _Numbers:
    """Numbers nodes from 1 in the order they are added. All other nodes have the number 0."""

    def __init__(self) -> None:
        self._by_slot = np.zeros(1, np.int32)
        self._count = 1

    def of(self, nodes: IntArray) -> NDArray[np.int32]:
        return self._by_slot.take(nodes, mode="clip")

    def missing(self, nodes: IntArray) -> IntArray:
        return distinct(nodes.compress(self.of(nodes) == 0))

    def add(self, nodes: IntArray) -> bool:
        """Number the result of ``missing``; return False if it does not fit."""
        first, self._count = self._count, self._count + len(nodes)
        if len(nodes) and self._count <= SIDE:
            if nodes[-1] + 1 >= len(self._by_slot):
                self._by_slot = np.pad(self._by_slot, (0, int(nodes[-1]) + 2 - len(self._by_slot)))
            self._by_slot[nodes] = np.arange(first, self._count)
        return self._count <= SIDE


class PairCounts:
    """The number of relationships of ``types`` from one node to another."""

    def __init__(self, types: tuple[str, ...], direction: Direction) -> None:
        self._types = types
        self._direction = direction
        self._asked = self._bytes = 0
        self._fits = True
        self._rows, self._columns = _Numbers(), _Numbers()
        self._cells: NDArray[np.uint8] | None = None

    def of(self, starts: IntArray, ends: IntArray, context: Context) -> NDArray[np.integer]:
        """Return the count for each pair."""
        self._asked += len(starts)
        if self._fits and self._asked >= PAIRS_MIN and context.unchanging:
            rows = self._rows.of(starts)
            if not rows.all():
                self._fits = self._pays(starts, context) and self._fill(self._rows.missing(starts), context)
                rows = self._rows.of(starts)
            if not self._fits:
                self._cells = None
                context.release(self._bytes)
            elif self._cells is not None and rows.all():
                return self._cells.take(rows * SIDE + self._columns.of(ends))
        counts = np.zeros(len(starts), np.int64)
        for pairs, _ in between(starts, ends, self._types, self._direction, context):
            np.add.at(counts, pairs, 1)
        return counts

    def _pays(self, starts: IntArray, context: Context) -> bool:
        """Return False if ``starts`` have so few neighbours that comparing them is as quick as a matrix."""
        sample = starts[:: 1 + len(starts) // SAMPLE_PAIRS].copy()
        degrees = context.view.degrees(sample, self._types or None, self._direction)
        return self._cells is not None or len(starts) < SIDE or int(degrees.sum()) > 2 * len(sample)

    def _fill(self, nodes: IntArray, context: Context) -> bool:
        """Add rows for ``nodes``, unless too few requests justify that yet. Return False if they do not fit."""
        degrees = context.view.degrees(nodes, self._types or None, self._direction)
        if int(degrees.sum()) > SCAN_DEGREE * self._asked:
            return len(nodes) < SIDE
        if int(degrees.max()) >= SIDE or not self._rows.add(nodes):
            return False
        more = len(nodes) * SIDE
        if (self._bytes + more) * SPILL_SHARE > context.memory_limit - context.held_bytes:
            return False
        self._bytes += more
        context.hold(more)
        if self._cells is None:
            self._cells = np.zeros(SIDE * SIDE, np.uint8)
        for start, stop in degree_slices(degrees, context.expand_rows_max):
            context.check()
            found = context.view.expand(nodes[start:stop], self._types or None, self._direction)
            if not self._columns.add(self._columns.missing(found.node)):
                return False
            rows = self._rows.of(nodes[start:stop]).take(found.source_position)
            keys, counts = np.unique(rows * SIDE + self._columns.of(found.node), return_counts=True)
            if counts.max(initial=0) > np.iinfo(np.uint8).max:
                return False
            self._cells[keys] = counts
        return True
