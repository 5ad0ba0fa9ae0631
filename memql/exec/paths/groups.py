"""Divide many searches into groups that advance together and share their state.

A step costs about the same for one node as for a thousand, so small searches belong in large groups. Large searches
need small groups, whose state fits in memory and in the processor's caches. Each group is sized by what the one before
it did. One that outgrows its memory all the same is abandoned, and its searches start again in smaller groups.

Searches that keep to a small part of the graph visit the same few nodes again and again. If the first group shows that,
the later ones renumber those nodes, so that their state can be dense however large the rest of the graph is.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from itertools import chain
from typing import Final

import numpy as np
from numpy.typing import DTypeLike, NDArray

from memoradb.core.columnar.batch import Batch
from memoradb.core.columnar.columns import IntArray
from memoradb.core.numeric.arrays import distinct

from ..runtime.context import Context, batch_bytes
from ..runtime.sparse_array import SparseArray
from .deep import NODE_MASK

GROUP_BYTES: Final = 1 << 26
"""The most memory of a group, which also gets at most a quarter of the statement's."""

DENSE_SHARE: Final = 4
"""One dense array may take 1/4 of a group's memory; larger ones gain little from the processor's caches."""

FIRST_SEARCHES: Final = 16
"""The least size of the first group, which shows how large the searches are."""

STEP_SHARE: Final = 2
"""Groups grow until an average step handles half of the most relationships that a step may."""

SHRINKING: Final = 8
"""An abandoned group is followed by one that is this many times smaller."""

VISITS_PER_NODE: Final = 16
"""Nodes are renumbered if the first group has come to each of them this often on average. Searches towards the root of
a tree come to each node about four times, and yet every one of them starts at a new node."""

SAMPLED_KEYS_MAX: Final = 1 << 18
"""The visits of the first group that decide that. Longer searches soon pay for arrays of the whole graph."""

SPARE_NUMBERS: Final = 4
"""There are this many new numbers for each node of the first group."""


class _Outgrown(Exception):
    """The state of a group no longer fits in its memory."""


class _Numbering:
    """Consecutive numbers below ``top`` for the nodes that the searches come to."""

    def __init__(self, top: int, nodes_top: int) -> None:
        self.top = top
        self.is_full = False
        self.nodes = np.zeros(top, np.int64)
        """The slot of each number. No node has the number 0."""
        self._numbers = np.zeros(nodes_top, np.int32)
        self._count = 1

    def of_one(self, node: int) -> int:
        """Return the number of a node, or 0."""
        return self._numbers.item(node)

    def of(self, nodes: IntArray, may_add: bool) -> NDArray[np.int32]:
        """Return the number of each node, or 0. If there are too many to add, set ``is_full``."""
        numbers = self._numbers.take(nodes)
        if not may_add or np.count_nonzero(numbers) == len(nodes):
            return numbers
        new = distinct(nodes.compress(numbers == 0))
        first, self._count = self._count, self._count + len(new)
        self.is_full = self._count > self.top
        if not self.is_full:
            self.nodes[first : self._count] = new
            self._numbers[new] = np.arange(first, self._count)
        return self._numbers.take(nodes)


class Group:
    """The searches ``first`` to ``stop``, numbered from 0. Each has ``top`` consecutive *keys*, one for each node.

    Run them inside ``with group``. That block ends early if the group is abandoned, which may happen whenever its state
    grows, until ``confirm`` is called.
    """

    def __init__(self, first: int, stop: int, context: Context, numbering: _Numbering | None = None) -> None:
        self.first, self.stop, self.count = first, stop, stop - first
        self._numbering = numbering if self.count > 1 else None
        self.top = max(context.view.nodes_top, 1) if self._numbering is None else self._numbering.top
        self.nodes_met: list[IntArray] | None = None
        """If a list, it collects the nodes of the visits."""
        self.is_confirmed = self.count == 1
        self.is_abandoned = False
        self.keys_handled = 0
        self._context = context
        self._memory = context.held()
        self._bytes_max = _group_bytes(context)
        self._bytes = self._peak_bytes = self._steps = 0

    @staticmethod
    def whole(count: int, context: Context) -> Group:
        """Create a group that is never abandoned."""
        group = Group(0, count, context)
        group.is_confirmed = True
        return group

    def __enter__(self) -> Group:
        return self

    def __exit__(self, kind: object, error: object, traceback: object) -> bool:
        self._memory.__exit__()
        self.is_abandoned = isinstance(error, _Outgrown) and error.args[0] is self
        return self.is_abandoned

    def confirm(self) -> None:
        """Declare that the searches are complete, and their state is only read from now on."""
        self.is_confirmed = True

    def when_confirmed(self, batches: Iterator[Batch]) -> Iterator[Batch]:
        """Pass on the output of the searches, but hold it back for as long as they may have to start again."""
        held: list[Batch] = []
        for batch in () if self.is_confirmed else batches:
            self.hold(batch_bytes(batch))
            held.append(batch)
        return chain(held, batches)

    def array(self, dtype: DTypeLike = np.uint8) -> SparseArray:
        """Create an array with an entry for each key."""
        return SparseArray(self.count * self.top, dtype, self)

    def keys(self, numbers: IntArray, nodes: IntArray) -> IntArray:
        """Return the keys of some visits."""
        if self.count == 1:
            return nodes
        if self._numbering is not None:
            keys = numbers * self.top + self._numbering.of(nodes, may_add=not self.is_confirmed)
            if self._numbering.is_full:
                raise _Outgrown(self)
            return keys
        if self.nodes_met is not None and self.keys_handled < SAMPLED_KEYS_MAX:
            self.nodes_met.append(nodes)
        return numbers * self.top + nodes

    def visits(self, keys: IntArray) -> tuple[IntArray, IntArray]:
        """Return the search numbers and the nodes of some keys."""
        if self.count == 1:
            return np.zeros(len(keys), np.int64), keys
        numbers = keys // self.top
        nodes = keys - numbers * self.top
        return numbers, nodes if self._numbering is None else self._numbering.nodes.take(nodes)

    def reader(self, array: SparseArray) -> Callable[[int], int]:
        """Return a ``SparseArray.reader`` that takes the visits of ``deep`` instead of keys."""
        read = array.reader()
        if self.count == 1:
            return read
        top = self.top
        number_of = int if self._numbering is None else self._numbering.of_one
        return lambda visit: read((visit >> 32) * top + number_of(visit & NODE_MASK))

    def hold(self, bytes: int) -> None:
        """Account for more memory, or for less."""
        self._bytes += bytes
        if self._bytes > self._peak_bytes:
            self._peak_bytes = self._bytes
            if self._bytes > self._bytes_max and not self.is_confirmed:
                raise _Outgrown(self)
        self._memory.add(bytes)

    def has_room(self, bytes: int) -> bool:
        """Return whether this much more memory may be used to save time."""
        return bytes <= max(0, min(self._bytes_max // DENSE_SHARE, self._bytes_max // 2 - self._bytes))

    def note_step(self, keys: int) -> None:
        """Count one operation on the state."""
        self._steps += 1
        self.keys_handled += keys

    def next_size(self) -> int:
        """Return how many searches like these should advance together."""
        if self.is_abandoned:
            return max(1, self.count // SHRINKING)
        for_full_steps = self._context.expand_rows_max * max(self._steps, 1) / (STEP_SHARE * max(self.keys_handled, 1))
        return max(1, min(int(self.count * for_full_steps), self.most_in_memory()))

    def most_in_memory(self) -> int:
        """Return how many searches like these would fill half of a group's memory."""
        return max(1, self.count * self._bytes_max // (2 * max(self._peak_bytes, 1)))


def groups(count: int, context: Context, size: int | None = None) -> Iterator[Group]:
    """Yield groups until all ``count`` searches have finished. ``size`` overrides that of the first group."""
    size = size or _dense_searches(context.view.nodes_top, context)
    first, numbering = 0, None
    while first < count:
        group = Group(first, min(first + min(size, context.rows_max), count), context, numbering)
        if not first and group.stop < count:
            group.nodes_met = []
        yield group
        size = group.next_size()
        if group.is_abandoned:
            numbering = None
            continue
        first = group.stop
        if group.nodes_met and (numbering := _numbering_for(group.nodes_met, group.top)):
            size = min(_dense_searches(numbering.top, context), group.most_in_memory())


def _dense_searches(top: int, context: Context) -> int:
    """Return how many searches fit in a group even if each visits all ``top`` nodes."""
    return max(FIRST_SEARCHES, _group_bytes(context) // DENSE_SHARE // max(top, 1))


def _numbering_for(nodes_met: list[IntArray], nodes_top: int) -> _Numbering | None:
    visits = np.concatenate(nodes_met)
    count = len(distinct(visits))
    is_overlapping = count * VISITS_PER_NODE <= len(visits)
    is_small_part = 2 * SPARE_NUMBERS * count < nodes_top
    return _Numbering(SPARE_NUMBERS * count + 1, nodes_top) if is_overlapping and is_small_part else None


def _group_bytes(context: Context) -> int:
    return min(GROUP_BYTES, context.memory_limit // 4)
