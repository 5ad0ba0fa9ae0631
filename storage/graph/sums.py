"""Degrees and sums over neighbours, computed without materializing the neighbours.

A sum over neighbours, one step of message passing, is the product of the adjacency matrix and a per-node vector. Rows
are processed in bounded parts to keep each call short. SciPy multiplies the CSR arrays directly: 3 ms for 2.4M
relationships, against 7 ms for a numpy gather and 15 ms for prefix sums.
"""

from __future__ import annotations

from functools import cache
from typing import TYPE_CHECKING, Any, Final

import numpy as np
from numpy.typing import NDArray

from memoradb.core.columnar.columns import IntArray
from memoradb.core.numeric.arrays import distinct, is_run
from memoradb.core.numeric.sparse import sparse_routine

from ..view import Number
from .csr import DENSE_ROWS_MAX, Csr

if TYPE_CHECKING:
    from .adjacency import AdjacencyState

PART_EDGES: Final = 1 << 17
"""Number of relationships summed per call, which takes about 0.5 ms."""

MANY: Final = 1_024
"""Minimum number of sources for which the dense-range path is considered."""

RUN_SHARE: Final = 3
"""Process a whole range of rows if the sources account for more than 1/RUN_SHARE of it."""


def base_degrees(csr: Csr, sources: IntArray) -> IntArray:
    """Return the degree of each source in the base."""
    sources = csr.rows_of(sources)
    rows, count = csr.rows, len(sources)
    if count < MANY or not rows or not count:
        return csr.row_lengths(sources)
    run = _run(sources)
    first, last = (run.start, run.stop - 1) if run is not None else (int(sources.min()), int(sources.max()))
    if last >= rows or count * RUN_SHARE < last - first:
        return csr.row_lengths(sources)
    # The sources are dense, so one sequential pass over the range's offsets is cheaper.
    offsets = csr.offsets[first : last + 2]
    degrees = offsets[1:] - offsets[:-1]
    if run is not None:
        return degrees.astype(np.int64)
    return degrees.take(sources if not first else sources - first).astype(np.int64)


def base_sums(csr: Csr, sources: IntArray, values: NDArray[Number]) -> NDArray[Number]:
    """Sum ``values``, indexed by node slot, over each source's neighbours in the base."""
    rows = csr.rows
    if not rows or not len(sources):
        return np.zeros(len(sources), values.dtype)
    sources = csr.rows_of(sources)
    if len(values) < csr.neighbours_top:  # deleted nodes that relationships still refer to contribute zero
        values = np.concatenate([values, np.zeros(csr.neighbours_top - len(values), values.dtype)])
    run = _run(sources)
    if run is not None:
        found = np.zeros(len(sources), values.dtype)
        stop = min(run.stop, rows)
        if run.start < stop:
            found[: stop - run.start] = _row_sums(csr.offsets, csr.node, values, run.start, stop)
        return found
    inside = sources if int(sources.max()) < rows else sources.compress(sources < rows)
    if not len(inside):
        return np.zeros(len(sources), values.dtype)
    first, stop = int(inside.min()), int(inside.max()) + 1
    degrees = csr.row_lengths(inside)
    if int(degrees.sum()) * RUN_SHARE > int(csr.offsets[stop] - csr.offsets[first]):
        sums = _row_sums(csr.offsets, csr.node, values, first, stop).take(inside - first)
    else:
        offsets = np.zeros(len(inside) + 1, np.int64)
        np.cumsum(degrees, out=offsets[1:])
        sums = np.zeros(len(inside), values.dtype)
        starts = csr.offsets.take(inside).astype(np.int64)
        for a, b in _parts(offsets, 0, len(inside)):
            edges = np.repeat(starts[a:b] - offsets[a:b], degrees[a:b])
            edges += np.arange(offsets[a], offsets[b])
            sums[a:b] = _product(offsets[a : b + 1] - offsets[a], csr.node.take(edges), values)
    if len(inside) == len(sources):
        return sums
    found = np.zeros(len(sources), values.dtype)
    found[np.flatnonzero(sources < rows)] = sums
    return found


def neighbour_sums(
    state: AdjacencyState, sources: IntArray, outgoing: bool, values: NDArray[Any] | None, top: int
) -> NDArray[Any]:
    """Sum over base and delta relationships below ``top``, even deleted ones. Without ``values``, count."""
    csr = state.outgoing if outgoing else state.incoming
    sums = base_degrees(csr, sources) if values is None else base_sums(csr, sources, values)
    delta = state.delta
    if not delta.count:
        return sums
    if values is None and (degrees := delta.degrees(sources, outgoing, top)) is not None:
        return sums + degrees
    if len(sources) * 2 < delta.count:
        positions, nodes, relationships = delta.walk(sources, outgoing)
        kept = np.flatnonzero(relationships < top)
        positions, nodes = positions.take(kept), nodes.take(kept)
        if values is None:
            return sums + np.bincount(positions, minlength=len(sources))
        known = np.flatnonzero(nodes < len(values))
        np.add.at(sums, positions.take(known), values.take(nodes.take(known)))
        return sums
    # With this many sources, scanning the whole delta is cheaper than following its lists.
    count = delta.count_below(top)
    starts, ends = delta.source[:count], delta.target[:count]
    near, far = (starts, ends) if outgoing else (ends, starts)
    return sums + listed_sums(near, far, sources, values)


def listed_sums(near: NDArray[Any], far: NDArray[Any], sources: IntArray, values: NDArray[Any] | None) -> NDArray[Any]:
    """For each source, sum ``values`` over the ``far`` ends of the edges whose ``near`` end it is, or count those."""
    if values is not None:
        known = np.flatnonzero(far < len(values))
        near, far = near.take(known), far.take(known)
    size = int(max(near.max(initial=0), sources.max(initial=0))) + 1
    if size > DENSE_ROWS_MAX * (len(near) + len(sources)):  # number the few nodes, to need no array over all
        nodes = distinct(np.concatenate([near, sources]))
        near, sources, size = nodes.searchsorted(near), nodes.searchsorted(sources), len(nodes)
    if values is None:
        return np.bincount(near, minlength=size).take(sources)
    sums = np.zeros(size, values.dtype)
    np.add.at(sums, near, values.take(far))
    return sums.take(sources)


def _run(sources: IntArray) -> range | None:
    """Return the sources as a range if they are consecutive, otherwise None."""
    return range(sources.item(0), sources.item(-1) + 1) if is_run(sources) else None


def _parts(offsets: NDArray[Any], first: int, stop: int) -> list[tuple[int, int]]:
    """Split rows into ranges of at most ``PART_EDGES`` relationships, but at least one row each."""
    parts: list[tuple[int, int]] = []
    while first < stop:
        end = int(np.searchsorted(offsets[: stop + 1], int(offsets[first]) + PART_EDGES, "right")) - 1
        end = min(max(end, first + 1), stop)
        parts.append((first, end))
        first = end
    return parts


def _row_sums(
    offsets: NDArray[Any], node: NDArray[np.int32], values: NDArray[Number], first: int, stop: int
) -> NDArray[Number]:
    out = np.empty(stop - first, values.dtype)
    for a, b in _parts(offsets, first, stop):
        start = offsets[a]
        out[a - first : b - first] = _product(offsets[a : b + 1] - start, node[start : offsets[b]], values)
    return out


def _product(offsets: NDArray[Any], node: NDArray[np.int32], values: NDArray[Number]) -> NDArray[Number]:
    """Sum ``values`` over the nodes of each row. ``offsets`` must start at 0."""
    out = np.zeros(len(offsets) - 1, values.dtype)
    count = len(node)
    if not count:
        return out
    ones = _ones(values.dtype.char)[:count]
    if len(ones) < count:  # the routine checks no bounds
        ones = np.ones(count, values.dtype)
    product = sparse_routine("csr_matvec")
    product(len(out), len(values), offsets.astype(np.int32, copy=False), node, ones, values, out)
    return out


@cache
def _ones(kind: str) -> NDArray[Any]:
    return np.ones(PART_EDGES, np.dtype(kind))
