"""Find the nodes to which any path leads from a start, if nothing else is read of the paths.

Listing all paths suits chains and trees, where paths share their beginnings and few lead to the same node. Searching
for one path to each node suits dense graphs, but takes quadratic time on a chain. So the paths are listed until they
multiply. The distances then show which ends are still open, and the listing goes on for a part of what a search for
each of them would cost.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Final, TypeAlias

import numpy as np

from memoradb.core.columnar.columns import IntArray

from ...plan.expr import TRUE
from ...plan.nodes import SearchedPath
from ...syntax.ast_pattern import PathMode
from ..runtime.sparse_array import SparseArray
from . import deep
from .automaton import Walks
from .distances import Distances

REPEATED_SHARE: Final = 16
"""Paths multiply once one walk in this many has come to a node in a state in which another has been there."""

STRIDE_WALKS_PER_END: Final = 4
"""Strides show no such repeats, so they may extend this many walks for each end, after one stride without any."""

SPARE_WALKS: Final = 256
"""The listing may then extend this many walks, which take less time than the rounds of a search for one open end."""

HOPS_PER_WALK: Final = 16
"""It may extend one more for this many hops to the open ends, which their searches would take in the same time."""

Watch: TypeAlias = Callable[[Walks | None], None]
"""Takes the walks that a listing is about to extend, or None for a single one in a stride."""


class _Stopped(Exception):
    """Ends a listing from within."""


class AnyPath:
    """The searches of one group, which start at the ``ends`` of ``distances``."""

    def __init__(self, path: SearchedPath, distances: Distances) -> None:
        self._path = path
        self._distances = distances
        self._group = distances.group
        self._is_found = self._group.array()
        self._found = [np.zeros(0, np.int64)]
        self._found_count = 0
        self._visited: dict[int, SparseArray] = {}
        """The keys that walks have been extended from, by state."""
        self._extended = 0
        self._in_strides = 0
        self._repeated = 0
        self._candidates: IntArray | None = None
        """Once the distances are known, the keys that were open then."""
        self._open_count = 0
        self._allowed = 0
        """The value of ``_extended`` at which the listing stops."""

    def ends(self, listing: Callable[[Watch], Iterator[Walks]]) -> tuple[IntArray, IntArray]:
        """Return the keys to which a path leads, and those that need a search of their own."""
        undecided = np.zeros(0, np.int64)
        try:
            for walks in listing(self._extend):
                self._arrive(self._group.keys(walks.origin, walks.nodes[:, -1]))
        except _Stopped:
            assert self._candidates is not None
            undecided = self._open(self._candidates)
        return np.concatenate(self._found), undecided

    def _arrive(self, keys: IntArray) -> None:
        new = keys.take(self._is_found.claim(keys))
        self._group.hold(new.nbytes)
        self._found.append(new)
        self._found_count += len(new)
        self._repeated += len(keys) - len(new)
        self._open_count -= len(new)

    def _extend(self, walks: Walks | None) -> None:
        self._extended += 1 if walks is None else len(walks)
        if self._candidates is None:
            if not self._multiply(walks):
                return
            self._measure()
        if not self._open_count or self._extended > self._allowed:
            raise _Stopped

    def _multiply(self, walks: Walks | None) -> bool:
        """Record the visits of ``walks``, and return whether the paths have begun to multiply."""
        if walks is None:
            self._in_strides += 1
            if self._in_strides > STRIDE_WALKS_PER_END * self._found_count + deep.STRIDE_HOPS:
                return True
        elif walks.length:
            if walks.state not in self._visited:
                self._visited[walks.state] = self._group.array()
            keys = self._group.keys(walks.origin, walks.nodes[:, -1])
            self._repeated += len(keys) - len(self._visited[walks.state].claim(keys))
        return self._repeated * REPEATED_SHARE > self._extended

    def _measure(self) -> None:
        """Find the keys that a walk reaches, and settle those for which that is enough."""
        keys = self._open(self._distances.starts())
        searches, nodes = self._group.visits(keys)
        is_start = nodes == self._distances.ends.take(searches)
        if _are_shortest_walks_paths(self._path):
            self._arrive(keys.compress(~is_start))
        if self._path.mode is PathMode.ACYCLIC:
            keys = keys.compress(~is_start | (self._distances.of(0, keys) == 0))
        self._candidates = self._open(keys)
        self._open_count = len(self._candidates)
        hops = int(self._distances.of(0, self._candidates).sum())
        self._allowed = self._extended + SPARE_WALKS + hops // HOPS_PER_WALK

    def _open(self, keys: IntArray) -> IntArray:
        return keys.compress(self._is_found.take(keys) == 0)


def _are_shortest_walks_paths(path: SearchedPath) -> bool:
    """Return whether a shortest walk of the pattern between different nodes repeats nothing, and so is a match."""
    if len(path.steps) != 3 or path.predicate != TRUE:
        return False
    step = path.steps[1]
    return len(step.hops) == 1 and step.length is not None and step.length.low <= 1
