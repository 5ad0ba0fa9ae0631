"""Building and changing a ``NeighbourSet``. No function modifies its arguments."""

from __future__ import annotations

from typing import Any, Final

import numpy as np
from numpy.typing import NDArray
from pyroaring import BitMap

from memoradb.core.columnar.columns import IntArray
from memoradb.core.numeric.array_sets import union_of
from memoradb.core.numeric.arrays import is_ascending, run_starts

from ..view import Direction, NeighbourSet
from .bitmaps import bitmap_of, contained

_NONE: Final = np.zeros(0, np.int64)

NO_NEIGHBOURS: Final = NeighbourSet(BitMap(), _NONE, _NONE)


def set_of(ends: NDArray[Any]) -> NeighbourSet:
    """Build a set from the far end of each relationship.

    >>> set_of(np.array([7, 2, 7]))
    NeighbourSet(nodes=BitMap([2, 7]), repeated=array([7]), counts=array([2]))
    """
    ordered = ends.astype(np.uint32)
    if not is_ascending(ordered):
        ordered.sort()  # a bitmap is also built three times faster from sorted values
    nodes = bitmap_of(ordered)
    if len(nodes) == len(ordered):
        return NeighbourSet(nodes, _NONE, _NONE)
    repeats = ordered[1:].compress(ordered[1:] == ordered[:-1])
    starts = run_starts(repeats)
    return NeighbourSet(nodes, repeats.take(starts).astype(np.int64), np.diff(starts, append=len(repeats)) + 1)


def set_of_few(ends: list[int]) -> NeighbourSet:
    """Run ``set_of`` on a short list."""
    nodes = BitMap(ends)
    return NeighbourSet(nodes, _NONE, _NONE) if len(nodes) == len(ends) else set_of(np.array(ends))


def changed(known: NeighbourSet, added: NDArray[Any], removed: NDArray[Any]) -> NeighbourSet:
    """Add some relationships to a set and then remove some. Each is given by its far end."""
    if not len(added) and not len(removed):
        return known
    touched = union_of(added, removed).astype(np.int64)
    places = known.repeated.searchsorted(touched)
    was_repeated = known.repeated.searchsorted(touched, "right") > places
    outdated = places.compress(was_repeated)

    totals = contained(touched, known.nodes).astype(np.int64)
    totals[was_repeated] = known.counts.take(outdated)
    totals += np.bincount(touched.searchsorted(added), minlength=len(touched))
    totals -= np.bincount(touched.searchsorted(removed), minlength=len(touched))

    nodes = known.nodes | bitmap_of(touched)
    nodes -= bitmap_of(touched.compress(totals == 0))
    repeated, counts = known.repeated, known.counts
    if len(outdated):
        repeated, counts = np.delete(repeated, outdated), np.delete(counts, outdated)
    if len(several := np.flatnonzero(totals > 1)):
        places = repeated.searchsorted(touched.take(several))
        repeated = np.insert(repeated, places, touched.take(several))
        counts = np.insert(counts, places, totals.take(several))
    return NeighbourSet(nodes, repeated, counts)


def without_nodes(known: NeighbourSet, nodes: BitMap) -> NeighbourSet:
    """Remove all relationships to some nodes from a set."""
    if not known.nodes.intersect(nodes):
        return known
    kept = ~contained(known.repeated, nodes)
    return NeighbourSet(known.nodes - nodes, known.repeated.compress(kept), known.counts.compress(kept))


def incident(node: int, direction: Direction, starts: NDArray[Any], ends: NDArray[Any]) -> tuple[IntArray, IntArray]:
    """Return the positions and far ends of those relationships that an expansion from ``node`` follows."""
    if direction is Direction.BOTH:
        positions = ((starts == node) | (ends == node)).nonzero()[0]
    else:
        positions = ((starts if direction is Direction.OUT else ends) == node).nonzero()[0]
    starts, ends = starts.take(positions), ends.take(positions)
    return positions, np.where(starts == node, ends, starts)
