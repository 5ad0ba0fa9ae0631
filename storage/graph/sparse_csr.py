"""Adjacency with rows only for some nodes, for relationship types that are rare among the nodes of the graph.

A plain CSR has an offset for every node, so a thousand types would take a thousand times the node table. This is the
doubly compressed form of Buluç and Gilbert 2008.
"""

from __future__ import annotations

from bisect import bisect_left
from functools import cached_property
from typing import Final

import numpy as np

from memoradb.core.columnar.columns import IntArray
from memoradb.core.numeric.arrays import distinct

from .csr import DENSE_ROWS_MAX, EMPTY_CSR, Building, Csr, Int32Array, fold_csr

RANGE_ROWS_MAX: Final = 4
"""Rows per relationship up to which the gaps between nodes get empty rows. Finding a row is then a subtraction instead
of a binary search. That is the usual case after an import, where the nodes of a label are adjacent."""


class SparseCsr(Csr):
    """A CSR whose row i belongs to the node ``owners[i]``. All other nodes share one empty row at the end."""

    PARTS = (*Csr.PARTS, "owners")

    owners: Int32Array
    """Ascending, and not empty."""

    def __init__(self, rows: Csr, owners: Int32Array) -> None:
        super().__init__(rows.offsets, rows.node, rows.relationship)
        self.owners = owners

    def rows_of(self, nodes: IntArray) -> IntArray:
        owners = self.owners
        first, count = owners.item(0), len(owners)
        span = owners.item(-1) - first + 1
        if span == count or span < DENSE_ROWS_MAX * len(nodes):
            # As unsigned numbers, the nodes before the range are beyond it too.
            places = np.minimum(np.subtract(nodes, first, dtype=np.int64).view(np.uint64), span).view(np.int64)
            if span == count:
                return places
            table = np.full(span + 1, count)  # for so many nodes, this is quicker than searching
            table[owners - first] = np.arange(count)
            return table.take(places)
        rows = owners.searchsorted(nodes.astype(np.int32))  # with another dtype, NumPy would convert all owners
        rows[owners.take(rows, mode="clip") != nodes] = count
        return rows

    def nodes_of(self, rows: IntArray) -> IntArray:
        return self.owners.take(rows).astype(np.int64)

    def row(self, node: int) -> slice:
        row = bisect_left(self.owners.data, node)
        return super().row(row) if row < len(self.owners) and self.owners.item(row) == node else slice(0, 0)

    def count_in(self, nodes: range) -> int:
        owners = self.owners.data
        return super().count_in(range(bisect_left(owners, nodes.start), bisect_left(owners, nodes.stop)))

    @property
    def neighbours_top(self) -> int:
        return self._highest_neighbour + 1

    @cached_property
    def _highest_neighbour(self) -> int:
        return int(self.node.max())


def build_sparse(keys: Int32Array, nodes: Int32Array, relationships: Int32Array) -> Building:
    """Build a CSR with rows for the nodes in ``keys``."""
    if not len(keys):
        return EMPTY_CSR
    first, last = int(keys.min()), int(keys.max())
    if last - first < RANGE_ROWS_MAX * len(keys):
        owners, rows = np.arange(first, last + 1, dtype=np.int32), keys - first
    else:
        owners = distinct(keys)
        rows = owners.searchsorted(keys).astype(np.int32)
    csr = yield from fold_csr(EMPTY_CSR, rows, nodes, relationships, len(owners) + 1)
    return SparseCsr(csr, owners)
