"""Advance deep searches in a plain loop.

A level of a batched search costs dozens of NumPy calls however few nodes it has, and copies every path that it extends.
So a search that is deep and narrow takes a *stride*: it crosses many levels hop by hop, and gets them as one batch.
A stride at most doubles the depth, which bounds the work that is wasted if the consumer stops early.

There are two loops: ``levels`` visits each node once, and ``descend`` lists paths. Both give way to the batched search
at a hub, and at a hop whose condition fails, so that an error is raised only if the search really needs that hop.

Very long paths stay in the loop however many they are, and share their beginnings. Conditions on hops are evaluated on
nodes that are read ahead, so a transaction may depend on nodes beyond the point where the search stops. The switch is
``kernel deep paths``.

Time is still quadratic if a statement needs the path to each node of a chain, as when it sorts the paths, or when
another relationship of the same MATCH must differ from theirs.
"""

from __future__ import annotations

from array import array
from collections.abc import Callable, Iterable, Iterator, Sequence
from enum import IntEnum
from typing import Any, Final, TypeAlias

import numpy as np
from msgspec import Struct
from pyroaring import BitMap

from memoradb.core.columnar.columns import IntArray
from memoradb.core.errors import MemQLError
from memoradb.core.numeric.arrays import run_starts
from memoradb.storage.view import HopReader

from ...kernels.paths import DEEP_PATHS
from ..runtime.context import Context

DEPTH_MIN: Final = 16
"""The depth from which a search takes strides. Setting one up costs as much as two batched levels."""

FRONTIER_MAX: Final = 8
"""The most nodes or paths in a narrow level. A hop in the loop costs about a tenth of a batched level."""

LONG_HOPS: Final = 1_024
"""The length from which paths are listed in the loop however many they are, since a copy costs more than a hop."""

HUB_HOPS: Final = 64
"""The most relationships that a stride reads at one node."""

STRIDE_HOPS: Final = 4_096
"""The most hops between two checks for cancellation, which is also the most nodes that are read ahead."""

READ_AHEAD_GROWTH: Final = 4
"""``ReadAhead`` reads this many times as many nodes as were needed of an average earlier read."""

STEP_BYTES: Final = 160
"""The memory of a ``Step``: a tuple and its integers."""

NODE_MASK: Final = (1 << 32) - 1
"""A *visit* is one integer with the number of a search above these bits, and the slot of a node in them."""


Follow: TypeAlias = Callable[[int, int], Iterable[tuple[int, int]] | None]
"""Takes a visit and a number. Returns each hop's node and relationship, or None if they are more or a test fails."""


def is_enabled(context: Context) -> bool:
    """Return whether the statement may use the loops."""
    return DEEP_PATHS not in context.kernels_off


def is_narrow(depth: int, width: int, context: Context) -> bool:
    """Return whether a search with ``width`` nodes or paths at ``depth`` should take a stride."""
    return depth >= DEPTH_MIN and width <= FRONTIER_MAX and is_enabled(context)


def stride_end(before: int, length: int, width: int, context: Context) -> int | None:
    """Return the length to which the loop should extend ``width`` paths that have just grown from ``before`` hops.

    None means that the next hop is batched, and 0 that the loop lists all extensions. A stride that proves too wide is
    discarded, so one is tried only when the length passes a power of two.
    """
    if length < DEPTH_MIN or not is_enabled(context):
        return None
    if length >= LONG_HOPS:
        return 0
    if width <= FRONTIER_MAX and length.bit_length() > before.bit_length():
        return 1 << length.bit_length()
    return None


class ReadAhead[T]:
    """Gives a loop the moves of single visits, although their condition is evaluated in batches.

    ``moves`` takes nodes and their rows, and yields chunks of moves with the position of each one's node. It is called
    for a visit together with the nodes that lie ahead of it, according to ``readers``.
    """

    def __init__(
        self,
        readers: Sequence[HopReader],
        moves: Callable[[IntArray, IntArray], Iterator[tuple[IntArray, Iterable[T]]]],
    ) -> None:
        self._readers = readers
        self._moves = moves
        self._known: dict[int, list[T]] = {}
        self._lookups = 0
        self._reads = 0

    def follow(self, visit: int, most: int) -> list[T] | None:
        """Return the moves of a visit, or None if they are more than ``most``, or their condition fails."""
        self._lookups += 1
        found = self._known.get(visit)
        if found is not None:
            return found
        if len(self._known) > FRONTIER_MAX * STRIDE_HOPS:
            self._known.clear()
        self._reads += 1
        nodes = self._ahead(visit & NODE_MASK, min(STRIDE_HOPS, READ_AHEAD_GROWTH * self._lookups // self._reads))
        if len(nodes) > 1 and not self._read(visit >> 32, nodes, HUB_HOPS * len(nodes)):
            self._lookups = 0  # the obstacle may lie further ahead, so approach it in shorter reads
            self._reads = 0
        if visit not in self._known:
            self._read(visit >> 32, [visit & NODE_MASK], most)
        return self._known.get(visit)

    def _ahead(self, start: int, count: int) -> list[int]:
        """Return about ``count`` nodes, nearest first and without hubs."""
        nodes: list[int] = []
        waiting = [start]
        seen = {start}
        for node in waiting:
            for reader in self._readers:
                hops = reader(node, HUB_HOPS)
                if hops is None:
                    return nodes
                for end in hops[0]:
                    if end not in seen:
                        seen.add(end)
                        waiting.append(end)
            nodes.append(node)
            if len(nodes) >= count:
                break
        return nodes

    def _read(self, row: int, nodes: list[int], most: int) -> bool:
        found: list[list[T]] = [[] for _ in nodes]
        try:
            for positions, moves in self._moves(np.array(nodes, np.int64), np.full(len(nodes), row, np.int64)):
                most -= len(positions)
                if most < 0:
                    return False
                for position, move in zip(positions.tolist(), moves, strict=True):
                    found[position].append(move)
        except MemQLError:
            return False
        self._known.update(zip((row << 32 | node for node in nodes), found, strict=True))
        return True


# --- breadth-first


class Levels(Struct, frozen=True):
    """The hops of a stride that lead to new visits, ordered by ``depth``, which starts at 1, and then by visit."""

    depth: IntArray
    visit: IntArray
    origin: IntArray
    relationship: IntArray
    count: int
    """The number of levels that were crossed. The last has no hops if the search is over."""
    examined: int

    def firsts(self) -> Levels:
        """Keep one hop to each visit."""
        kept = run_starts(self.visit)
        hops = (column.take(kept) for column in (self.depth, self.visit, self.origin, self.relationship))
        return Levels(*hops, count=self.count, examined=self.examined)

    @property
    def last(self) -> slice:
        """The hops of the last level."""
        return slice(int(self.depth.searchsorted(self.count)), None)

    def roots(self, frontier: IntArray) -> IntArray:
        """Return for each of the ``firsts`` the position of the visit in ``frontier`` from which it descends."""
        root = {visit: position for position, visit in enumerate(frontier.tolist())}
        for visit, origin in zip(self.visit.tolist(), self.origin.tolist(), strict=True):
            root[visit] = root[origin]
        return np.fromiter(root.values(), np.int64)[len(frontier) :]


def visits_of(numbers: IntArray, nodes: IntArray) -> IntArray:
    """Pack the numbers of searches and their nodes."""
    return numbers << 32 | nodes


def unpacked(visits: IntArray) -> tuple[IntArray, IntArray]:
    """Return the search numbers and the nodes of some visits."""
    return visits >> 32, visits & NODE_MASK


def levels(
    follow: Follow,
    frontier: IntArray,
    is_visited: Callable[[int], int],
    depth: int,
    high: int | None,
    is_goal: Callable[[int], int] | None = None,
) -> Levels | None:
    """Take a stride from the visits ``frontier`` at ``depth``, or return None if the next level must be batched.

    It ends at the depth ``high``, and with the first level that is wide or has a goal.
    """
    count_max = depth if high is None else min(depth, high - depth)
    visits: list[int] = frontier.tolist()
    seen: set[int] = set()
    hops: list[int] = []
    count = 0
    examined = 0
    while count < count_max and 0 < len(visits) <= FRONTIER_MAX and examined < STRIDE_HOPS:
        level_start = len(hops)
        reached: list[int] = []
        for origin in visits:
            found = follow(origin, HUB_HOPS)
            if found is None:
                del hops[level_start:]
                return _levels(hops, count, examined)
            search = origin & ~NODE_MASK
            for node, relationship in found:
                examined += 1
                visit = search | node
                if visit not in seen and not is_visited(visit):
                    reached.append(visit)
                    hops += (count + 1, visit, origin, relationship)
        count += 1
        seen.update(reached)
        visits = sorted(set(reached)) if len(reached) > 1 else reached
        if is_goal is not None and any(map(is_goal, visits)):
            break
    return _levels(hops, count, examined)


def _levels(hops: list[int], count: int, examined: int) -> Levels | None:
    if not count:
        return None
    columns = np.array(hops, np.int64).reshape(-1, 4).T
    depth, visit, origin, relationship = columns.take(np.lexsort((columns[1], columns[0])), axis=1)
    return Levels(depth, visit, origin, relationship, count, examined)


# --- depth-first

Step: TypeAlias = tuple[int, int, int, Any]
"""A path, as its length, its last node, its last relationship, and the search's own state.

Its parent is the latest step that is one hop shorter, so a step of the same length only changes the state.
"""

Successors: TypeAlias = Callable[[Step, int | None], list[Step] | None]
"""Takes a step and a number, and answers like ``Follow``. Without a number, it returns all steps or raises."""


class Unique(IntEnum):
    """The field of a ``Step`` that a path must not repeat. No path repeats a length."""

    NOTHING = 0
    NODE = 1
    RELATIONSHIP = 2


class Start(Struct, frozen=True):
    """A path to extend: its last step, and the relationships and ``Unique`` values of the hops before that."""

    step: Step
    relationships: IntArray
    used: IntArray


class Descent:
    """The steps of a depth-first search in the order in which it took them."""

    def __init__(self) -> None:
        self.steps: list[Step] = []
        self.is_last = False
        self._firsts: list[int] = []
        self._stems: list[array[int]] = []

    def begin(self, stem: array[int]) -> None:
        """Note the relationships of the path from which the next steps go on."""
        self._firsts.append(len(self.steps))
        self._stems.append(stem[:])

    def close(self) -> Descent:
        """Build the columns of the steps."""
        # `zip(*steps)` would keep an iterator for each step alive, which sets off full garbage collections.
        self.length = np.array([step[0] for step in self.steps], np.int64)
        self.node = np.array([step[1] for step in self.steps], np.int64)
        self._relationship = np.array([step[2] for step in self.steps], np.int64)
        self.states = [step[3] for step in self.steps]
        return self

    def relationships(self, positions: Sequence[int]) -> IntArray:
        """Return a matrix with the relationships of each of some paths of equal length."""
        matrix = np.empty((len(positions), self.length[positions[0]]), np.int64)
        parts = np.searchsorted(self._firsts, positions, "right") - 1
        for path, position, part in zip(matrix, positions, parts.tolist(), strict=True):
            first = self._firsts[part]
            # The ancestors are the steps that no later step has taken back.
            least = np.minimum.accumulate(self.length[first : position + 1][::-1])
            ancestors = position - run_starts(least)[::-1]
            shared = len(path) - len(ancestors)
            path[:shared] = np.frombuffer(self._stems[part], np.int64)[:shared]
            path[shared:] = self._relationship.take(ancestors)
        return matrix


def descend(
    starts: Iterable[Start], successors: Successors, unique: Unique, end: int, context: Context
) -> Iterator[Descent] | None:
    """List the ``starts`` and their extensions, up to the ``stride_end``. Return None if that stride is too wide."""
    if not end:
        return _descents(starts, successors, unique, NODE_MASK, STRIDE_HOPS, context.expand_rows_max, context)
    descent = next(_descents(starts, successors, unique, end, FRONTIER_MAX * end, HUB_HOPS, context))
    return iter((descent,)) if descent.is_last else None


def _descents(
    starts: Iterable[Start], successors: Successors, unique: Unique, end: int, size: int, most: int, context: Context
) -> Iterator[Descent]:
    """Yield the steps in parts of at most ``size``. A part also ends before hops that must be read as a batch."""
    field = int(unique)
    descent = Descent()
    left = size
    with context.held() as memory:
        for start in starts:
            path = array("q", start.relationships.tobytes())
            marks = array("I", start.used.astype(np.uint32).tobytes())
            used = BitMap(marks)
            stack = [start.step]
            descent.begin(path)
            while stack:
                step = stack.pop()
                length = step[0]
                while len(path) >= length:
                    path.pop()
                    used.discard(marks.pop())
                mark = step[field]
                if mark in used or len(path) + 1 < length:  # in the second case, its parent was a repetition
                    continue
                path.append(step[2])
                marks.append(mark)
                used.add(mark)
                descent.steps.append(step)
                following = successors(step, most) if length < end else []
                left -= 1 if following is None else len(following) or 1
                if following is None or left < 0:
                    memory.keep_only(STEP_BYTES * (len(stack) + len(following or ())) + 3 * path.itemsize * length)
                    yield descent.close()
                    context.check()
                    descent = Descent()
                    descent.begin(path)
                    left = size
                    if following is None:
                        following = successors(step, None) or []
                stack += following[::-1]
    descent.is_last = True
    yield descent.close()
