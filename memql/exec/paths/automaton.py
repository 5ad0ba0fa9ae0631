"""A path pattern as a linear automaton, and batched moves through its product with the graph.

Transition ``i`` leads from state ``i`` to ``i + 1``. A step with the quantifier ``{2,5}`` becomes two transitions and a
loop that may be taken three times. One move matches a whole step, so its predicate sees all variables of the step.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from itertools import chain
from math import inf

import numpy as np
from msgspec import Struct
from msgspec.structs import replace

from memoradb.core.columnar.batch import Batch
from memoradb.core.columnar.columns import IntArray, node_column, relationship_column
from memoradb.storage.view import Direction

from ...kernels.compile import compile_predicate
from ...plan.expr import TRUE, free_variables
from ...plan.nodes import PathStep
from ...syntax.ast_pattern import PathMode
from ..runtime.context import Context
from ..runtime.traversal import degree_slices
from . import deep
from .trails import chunk_rows


class Walks(Struct, frozen=True):
    """Walks of equal length, one per matrix row. ``origin`` is the position of the node at which each one began."""

    origin: IntArray
    nodes: IntArray
    relationships: IntArray
    state: int = 0
    loops: int = 0
    """How often the loop of ``state`` was taken."""
    entered: tuple[int, ...] = ()
    """The length at each node step so far, which divides the walks among the steps."""

    @staticmethod
    def at(nodes: IntArray, origin: IntArray | None = None) -> Walks:
        """Create an empty walk at each node."""
        origin = np.arange(len(nodes)) if origin is None else origin
        return Walks(origin, nodes[:, None], np.zeros((len(nodes), 0), np.int64))

    @staticmethod
    def along(origin: IntArray, starts: IntArray, relationships: IntArray, context: Context) -> Walks:
        """Find the nodes of paths. Each hop leads to the one of its two endpoints that it does not come from."""
        both = np.bitwise_xor(*context.view.endpoints(relationships.reshape(-1))).reshape(relationships.shape)
        nodes = np.bitwise_xor.accumulate(np.column_stack((starts, both)), 1)
        return Walks(origin, nodes, relationships, entered=(0, relationships.shape[1]))

    def __len__(self) -> int:
        return len(self.origin)

    @property
    def length(self) -> int:
        """The number of relationships in each walk."""
        return self.relationships.shape[1]

    @property
    def bytes(self) -> int:
        """The approximate size in memory."""
        return 2 * self.nodes.nbytes + 512

    def take(self, positions: IntArray) -> Walks:
        """Return the walks at ``positions``."""
        nodes, relationships = self.nodes.take(positions, 0), self.relationships.take(positions, 0)
        return Walks(self.origin.take(positions), nodes, relationships, self.state, self.loops, self.entered)

    def pieces(self, context: Context) -> Iterator[Walks]:
        """Split into non-empty chunks of bounded size."""
        size = chunk_rows(self.length, context)
        for start in range(0, len(self), size):
            yield self if len(self) <= size else self.take(np.arange(start, min(len(self), start + size)))


class Transition:
    """Matches one repetition of a step; ``flipped`` means from right to left."""

    def __init__(self, step: PathStep, flipped: bool) -> None:
        self.length = len(step.hops)
        self.reads = free_variables(step.predicate) - step.variables
        self._step = step
        self._flipped = flipped
        self._holds = None if step.predicate == TRUE else compile_predicate(step.predicate)
        self.is_trivial = not step.hops and self._holds is None
        """Whether every node matches, without a hop."""

    def ways(self, backwards: bool) -> list[tuple[tuple[str, ...] | None, Direction]]:
        """Return the types and the direction of each hop, in the order in which a search takes them."""
        if backwards == self._flipped:
            return [(hop.types or None, hop.direction) for hop in self._step.hops]
        return [(hop.types or None, hop.direction.reversed) for hop in reversed(self._step.hops)]

    def moves(
        self, nodes: IntArray, batch: Batch, rows: IntArray, context: Context, backwards: bool = False
    ) -> Iterator[Walks]:
        """Yield the matches that start at ``nodes``, each of which belongs to one of the ``rows`` of ``batch``."""
        order = -1 if backwards != self._flipped else 1
        names, hops = self._step.nodes[::order], self._step.hops[::order]
        ways = self.ways(backwards)

        def longer(walks: Walks) -> Iterator[Walks]:
            ends = np.ascontiguousarray(walks.nodes[:, -1])
            types, direction = ways[walks.length]
            for start, stop in degree_slices(context.view.degrees(ends, types, direction), context.expand_rows_max):
                context.check()
                found = context.view.expand(ends[start:stop], types, direction)
                if len(found.node):
                    before = walks.take(found.source_position + start)
                    relationships = np.column_stack((before.relationships, found.relationship))
                    yield Walks(before.origin, np.column_stack((before.nodes, found.node)), relationships)

        for walks in depth_first(Walks.at(nodes), longer, lambda w: w.length == self.length, context):
            if self._holds is None:
                yield walks
                continue
            columns = {name: batch.columns[name].take(rows.take(walks.origin)) for name in self.reads}
            for i, name in enumerate(names):
                columns[name] = node_column(walks.nodes[:, i].copy())
            for i, hop in enumerate(hops):
                columns[hop.variable] = relationship_column(walks.relationships[:, i].copy())
            if kept := walks.take(self._holds(Batch(columns, len(walks)), context)):
                yield kept


def depth_first(
    first: Walks,
    longer: Callable[[Walks], Iterator[Walks]],
    is_whole: Callable[[Walks], bool],
    context: Context,
    in_loop: Callable[[Walks, int], Iterator[Walks] | None] | None = None,
) -> Iterator[Walks]:
    """Extend chunks of walks until they are whole. Memory is bounded by depth times chunk size.

    ``in_loop`` may replace ``longer``. It also gets the length from which the walks were extended.
    """
    stack = [(first.pieces(context), 0, 0)]
    with context.held() as memory:
        while stack:
            context.check()
            chunks, held, before = stack[-1]
            walks = next(chunks, None)
            if walks is None:
                stack.pop()
            elif is_whole(walks):
                yield walks
            else:
                extensions = None if in_loop is None else in_loop(walks, before)
                if walks.length >= deep.DEPTH_MIN:
                    # If each level of a deep search stayed on the stack, memory would be quadratic.
                    following = next(chunks, None)
                    stack.pop()
                    if following is None:
                        held = stack[-1][1] if stack else 0
                    else:
                        stack.append((chain((following,), chunks), held, before))
                memory.keep_only(held + walks.bytes)
                stack.append((extensions or longer(walks), held + walks.bytes, walks.length))


class Automaton:
    """The states of a path pattern. ``trail`` forbids repeated relationships, and ``mode`` may forbid nodes."""

    def __init__(self, steps: tuple[PathStep, ...], flipped: bool, trail: bool, mode: PathMode) -> None:
        self.flipped = flipped
        self.trail = trail
        self.may_close = mode is PathMode.SIMPLE
        self.distinct_nodes = self.may_close or mode is PathMode.ACYCLIC
        self.transitions: list[Transition] = []
        self.loops: dict[int, tuple[Transition, float]] = {}
        """The loop of each state that has one, and how often it may be taken."""
        self.longest: float = 0
        """The greatest length of a match; negative if the bounds of a step allow none."""
        self.reads = frozenset[str]()
        for step in reversed(steps) if flipped else steps:
            transition = Transition(step, flipped)
            low, high = (1, 1) if step.length is None else (step.length.low, step.length.high)
            high = inf if high is None else high
            self.transitions += [transition] * low
            if high > low:
                self.loops[len(self.transitions)] = (transition, high - low)
            self.longest = -1 if high < low or self.longest < 0 else self.longest + high * transition.length
            self.reads |= transition.reads
        self.final = len(self.transitions)

    def ways(self, backwards: bool) -> set[tuple[tuple[str, ...] | None, Direction]]:
        """Return the types and the direction of the hops of all loops."""
        return {way for transition, _ in self.loops.values() for way in transition.ways(backwards)}

    def accepts(self, walks: Walks) -> bool:
        """Return whether the walks have matched all steps."""
        return walks.state == self.final

    def exits(self, state: int, loops: int, backwards: bool = False) -> Iterator[tuple[Transition, int]]:
        """Yield the transitions that leave ``state`` after ``loops`` loops, each with the state that it leads to."""
        following = state - 1 if backwards else state + 1
        if 0 <= following <= self.final:
            yield self.transitions[min(state, following)], following
        if state in self.loops and loops < self.loops[state][1]:
            yield self.loops[state][0], state

    def joined(self, walks: Walks, moves: Walks, state: int) -> Walks:
        """Append one move to each walk, and drop the walks that then repeat what they must not."""
        if not moves.length:
            return replace(walks, state=state, loops=0, entered=(*walks.entered, walks.length))
        nodes = np.concatenate((walks.nodes, moves.nodes[:, 1:]), 1)
        hops = np.concatenate((walks.relationships, moves.relationships), 1)
        keep = np.ones(len(walks), np.bool_)
        for i in range(walks.length, hops.shape[1]):
            if self.trail:
                keep &= (hops[:, :i] != hops[:, i, None]).all(1)
            if self.distinct_nodes:
                keep &= (nodes[:, int(self.may_close) : i + 1] != nodes[:, i + 1, None]).all(1)
            if self.may_close and i:
                keep &= nodes[:, i] != nodes[:, 0]
        found = Walks(walks.origin, nodes, hops, state, walks.loops + 1 if state == walks.state else 0, walks.entered)
        return found if keep.all() else found.take(np.flatnonzero(keep))

    def longer(self, walks: Walks, batch: Batch, rows: IntArray, context: Context) -> Iterator[Walks]:
        """Yield all extensions by one move. ``rows`` holds the row of ``batch`` for each walk."""
        for transition, state in self.exits(walks.state, walks.loops):
            for moves in transition.moves(walks.nodes[:, -1], batch, rows, context):
                size = chunk_rows(walks.length + moves.length, context)
                for start in range(0, len(moves), size):
                    some = moves.take(np.arange(start, min(len(moves), start + size)))
                    if found := self.joined(walks.take(some.origin), some, state):
                        yield found
