"""Count the common neighbours of many pairs of nodes as a masked sparse product.

The counts are the entries of A Bᵀ at the given pairs, where A and B hold the adjacency lists of the two sides (Azad,
Buluç and Gilbert 2015). One side's lists are scattered into a dense table, a block at a time. Each pair then multiplies
its other list with its row of that table, so no neighbour becomes a row of a batch. A pair scans its shorter list.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

import numpy as np
from msgspec import Struct
from numpy.typing import NDArray

from memoradb.core.columnar.columns import IntArray
from memoradb.core.numeric.sparse import sparse_routine

from ..runtime.context import Context
from ..runtime.traversal import degree_slices
from .connecting_relationships import ranked
from .neighbour_lists import STEP_NEIGHBOURS, Lists

CELLS: Final = 1 << 20
"""The number of four-byte cells in the table. Pairs are sorted by its rows, so the cache needs only one row."""

SCANNED_MIN: Final = 1_000
"""The fewest neighbours to scan for each filling of the table, for it to be worth its fixed cost."""

LISTED_BYTES: Final = 48
"""The memory for each entry of an adjacency list, in bytes."""

_COUNT_MAX: Final = (1 << 31) - 1


class Side(Struct, frozen=True):
    """One node of each pair, and the relationships to follow from it."""

    nodes: IntArray
    """The distinct nodes."""
    which: IntArray
    """For each pair, the index of its node in ``nodes``."""
    degrees: IntArray
    """The degree of each of ``nodes``."""
    lists: Lists


class _Lists(Struct, frozen=True):
    """The adjacency lists of a side's nodes as compressed sparse rows, with the neighbours numbered from 0."""

    offsets: NDArray[np.int32]
    columns: NDArray[np.int32]
    lengths: IntArray
    which: IntArray


def has_room(size: int, context: Context) -> bool:
    """Return whether ``size`` bytes may be spent on speed alone."""
    return size * 4 < context.memory_limit - context.held_bytes


def pays_off(sides: Sequence[Side], scanned: int, context: Context) -> bool:
    """Return whether a product may suit pairs whose shorter lists have ``scanned`` entries in all."""
    listed = sum(int(side.degrees.sum()) for side in sides)
    # Parallel relationships multiply, so a count can reach the product of two degrees.
    fits = int(sides[0].degrees.max()) * int(sides[1].degrees.max()) <= _COUNT_MAX and listed <= _COUNT_MAX
    return fits and has_room(LISTED_BYTES * listed, context) and scanned >= max(listed, SCANNED_MIN)


def common_neighbours(sides: Sequence[Side], labels: Sequence[str], context: Context) -> IntArray | None:
    """Count for each pair the ways to reach one node with all ``labels`` from both of its sides.

    Return None if the lists lead to so many different nodes that the table would have to be filled too often.
    """
    with context.held() as memory:
        memory.add(LISTED_BYTES * sum(int(side.degrees.sum()) for side in sides))
        first, second, width = _lists(sides, labels, context)
        counts = np.zeros(len(first.which), np.int64)
        own, other = first.lengths.take(first.which), second.lengths.take(second.which)
        refills = (len(first.lengths) + len(second.lengths)) * min(width, CELLS) // CELLS
        if int(np.minimum(own, other).sum()) < SCANNED_MIN * refills:
            return None
        for scanned, marked, is_shorter in ((first, second, own <= other), (second, first, other < own)):
            pairs = np.flatnonzero(is_shorter & (own > 0) & (other > 0))
            if len(pairs):
                _multiply(scanned, marked, pairs, width, counts, context)
        return counts


def _lists(sides: Sequence[Side], labels: Sequence[str], context: Context) -> tuple[_Lists, _Lists, int]:
    """Return the lists of both sides with only the neighbours that can be common, and how many those are."""
    (first_owners, first_ends), (second_owners, second_ends) = (_expanded(side, context) for side in sides)
    neighbours, numbers = ranked(np.concatenate((first_ends, second_ends)))
    first_numbers, second_numbers = numbers[: len(first_ends)], numbers[len(first_ends) :]
    is_first, is_useful = np.zeros((2, len(neighbours)), np.bool_)
    is_first[first_numbers] = is_useful[second_numbers] = True
    is_useful &= is_first
    for label in labels:
        is_useful &= context.view.has_label(neighbours, label)
    columns = (is_useful.cumsum() - 1).astype(np.int32)

    def lists(side: Side, owners: IntArray, numbers: IntArray) -> _Lists:
        kept = is_useful.take(numbers)
        lengths = np.bincount(owners.compress(kept), minlength=len(side.nodes))
        offsets = np.append(0, lengths.cumsum()).astype(np.int32)
        return _Lists(offsets, columns.take(numbers.compress(kept)), lengths, side.which)

    width = int(is_useful.sum())
    return lists(sides[0], first_owners, first_numbers), lists(sides[1], second_owners, second_numbers), width


def _expanded(side: Side, context: Context) -> tuple[IntArray, IntArray]:
    """Return for each relationship of a side the index of its node, in ascending order, and its far end."""
    owners: list[IntArray] = []
    ends: list[IntArray] = []
    for start, stop in degree_slices(side.degrees, STEP_NEIGHBOURS):
        context.check()
        found = side.lists.expand(side.nodes[start:stop])
        owners.append(found.source_position + start)
        ends.append(found.node)
    return np.concatenate(owners), np.concatenate(ends)


def _multiply(scanned: _Lists, marked: _Lists, pairs: IntArray, width: int, counts: IntArray, context: Context) -> None:
    """Write the counts of ``pairs``, with ``marked`` in the table."""
    height = min(max(1, CELLS // width), len(marked.lengths))
    rows = marked.which.take(pairs)
    order = rows.astype(np.min_scalar_type(len(marked.lengths))).argsort(kind="stable")  # small types sort by radix
    pairs, rows = pairs.take(order), rows.take(order)
    lists = scanned.which.take(pairs).astype(np.int32)
    lengths, row_starts = scanned.lengths.take(lists), (rows % height * width).astype(np.int32)
    table, ones = np.zeros(height * width, np.int32), np.ones(len(scanned.columns), np.int32)
    for first in range(0, len(marked.lengths), height):
        last = min(first + height, len(marked.lengths))
        cells = (np.arange(last - first) * width).repeat(marked.lengths[first:last])
        cells += marked.columns[marked.offsets[first] : marked.offsets[last]]
        np.add.at(table, cells, np.int32(1))
        low, high = rows.searchsorted((first, last))
        for start, stop in degree_slices(lengths[low:high], STEP_NEIGHBOURS):
            context.check()
            part = slice(low + start, low + stop)
            offsets = np.append(0, lengths[part].cumsum()).astype(np.int32)
            wanted, factors = np.empty((2, offsets[-1]), np.int32)
            gather, sums = sparse_routine("csr_row_index"), np.zeros(stop - start, np.int32)
            gather(len(sums), lists[part], scanned.offsets, scanned.columns, ones, wanted, factors)
            wanted += row_starts[part].repeat(lengths[part])
            sparse_routine("csr_matvec")(len(sums), len(table), offsets, wanted, factors, table, sums)
            counts[pairs[part]] = sums
        table[cells] = 0
