"""Members with equal codes share one code, and one node of the graph.

HNSW links a node to its nearest neighbours. Many copies of a vector, such as a repeated footer, would be linked only to
each other, and a search that reached them could not leave.
"""

from __future__ import annotations

from typing import Any

import numpy as np
from numpy.typing import NDArray

from memoradb.core.columnar.columns import IntArray
from memoradb.core.numeric.arrays import first_places, largest
from memoradb.core.ram.footprint import array_bytes
from memoradb.core.rng import SeededRandom

from .quantiser import STEP_BYTES, pieces


class Copies:
    """Maps the members of a segment to their codes and back. ``code_of`` has the number of each member's code."""

    def __init__(self, code_of: IntArray) -> None:
        self.code_of = code_of
        self._members = code_of.argsort(kind="stable")
        self._counts = np.bincount(code_of)
        self._stops = self._counts.cumsum()
        self.first_members = self._members[self._stops - self._counts]
        """The first member that has each code."""

    @property
    def memory_bytes(self) -> int:
        """Memory use in bytes."""
        return array_bytes(self.code_of, self._members, self._counts, self._stops, self.first_members)

    def expanded(self, numbers: IntArray, values: NDArray[Any]) -> tuple[IntArray, NDArray[Any]]:
        """Return the members that have the codes ``numbers``, in that order, each with the value of its code.

        >>> Copies(np.array([0, 1, 0, 2])).expanded(np.array([2, 0]), np.array([5, 7]))
        (array([3, 0, 2]), array([5, 7, 7]))
        """
        counts = self._counts[numbers]
        if not len(counts) or largest(counts) == 1:
            return self.first_members[numbers], values
        offsets = (self._stops[numbers] - counts.cumsum()).repeat(counts)
        return self._members[offsets + np.arange(len(offsets))], values.repeat(counts)


def originals(codes: NDArray[Any]) -> IntArray:
    """Return for each code the position of the first one that equals it.

    >>> originals(np.array([[1, 2], [2, 1], [1, 2]], np.int8))
    array([0, 1, 0])
    """
    octets = codes.view(np.uint8)
    step = STEP_BYTES // octets.shape[1]
    weights = np.frombuffer(SeededRandom(0).bytes(4 * octets.shape[1]), "<u4").astype(np.int64)
    hashes = np.concatenate([np.einsum("ij,j->i", piece, weights) for piece in pieces(octets, step)])
    distinct, places = first_places(hashes)
    first = places[distinct.searchsorted(hashes)]
    for later in pieces(np.flatnonzero(first != np.arange(len(first))), step):
        colliding = later[(octets[later] != octets[first[later]]).any(axis=1)]
        first[colliding] = colliding
    return first
