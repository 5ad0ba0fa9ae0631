"""Run an ``Automaton`` in the loops of ``deep``."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator
from functools import partial
from typing import TypeAlias

import numpy as np
from msgspec.structs import replace

from memoradb.core.columnar.batch import Batch
from memoradb.core.columnar.columns import IntArray

from ..runtime.context import Context
from . import deep
from .automaton import Automaton, Transition, Walks
from .trails import chunk_rows

Move: TypeAlias = tuple[list[int], list[int]]
"""The nodes that one match of a transition passes, including the first, and its relationships."""

Admits: TypeAlias = Callable[[int, int, int, int], bool]
"""Takes the origin, the state, the last node and the length of a walk, and tells whether the search wants it."""

_State: TypeAlias = tuple[int, int, int, tuple[int, ...]]
"""The position of the walk that a step extends, then ``state``, ``loops`` and ``entered``. None within a move."""


class SingleMoves:
    """The form of ``Transition.moves`` for single visits, whose searches are the rows of ``batch``."""

    def __init__(self, automaton: Automaton, batch: Batch, context: Context, backwards: bool = False) -> None:
        self.automaton = automaton
        self.context = context
        self._moves = partial(_listed_moves, batch, context, backwards)
        self._backwards = backwards
        self._ahead: dict[Transition, deep.ReadAhead[Move]] = {}

    def of(self, transition: Transition, visit: int, most: int | None) -> list[Move] | None:
        """Return the moves of a visit. With a number, answer like ``deep.Follow``."""
        if transition.is_trivial:
            return [([visit & deep.NODE_MASK], [])]
        if most is None:
            rows, nodes = deep.unpacked(np.array([visit]))
            return [move for _, moves in self._moves(transition, nodes, rows) for move in moves]
        if transition not in self._ahead:
            readers = [self.context.view.hop_reader(*way) for way in self.automaton.ways(self._backwards)]
            self._ahead[transition] = deep.ReadAhead(readers, partial(self._moves, transition))
        return self._ahead[transition].follow(visit, most)


def _listed_moves(
    batch: Batch, context: Context, backwards: bool, transition: Transition, nodes: IntArray, rows: IntArray
) -> Iterator[tuple[IntArray, Iterable[Move]]]:
    for moves in transition.moves(nodes, batch, rows, context, backwards):
        yield moves.origin, zip(moves.nodes.tolist(), moves.relationships.tolist(), strict=True)


class LongWalks:
    """Extends the deep walks of ``depth_first``. ``searches`` has the row of ``moves`` for each origin.

    If ``is_abridged``, a whole walk is given as one hop between its ends, so that its length costs nothing.
    """

    def __init__(self, moves: SingleMoves, searches: IntArray, admits: Admits, is_abridged: bool = False) -> None:
        self._moves = moves
        self._automaton = moves.automaton
        self._searches = searches
        self._admits = admits
        self._is_abridged = is_abridged

    def extended(self, walks: Walks, before: int) -> Iterator[Walks] | None:
        """Return the whole walks of a stride and those at its end, or None if the next move must be batched."""
        automaton, context = self._automaton, self._moves.context
        end = deep.stride_end(before, walks.length, len(walks), context)
        # After two hops, a walk with distinct nodes cannot repeat a relationship.
        if end is None or walks.length < 2:
            return None
        if automaton.distinct_nodes:
            unique, used = deep.Unique.NODE, walks.nodes[:, 1:-1]
        elif automaton.trail:
            unique, used = deep.Unique.RELATIONSHIP, walks.relationships[:, :-1]
        else:
            unique, used = deep.Unique.NOTHING, np.tile(np.arange(1, walks.length), (len(walks), 1))
        starts: list[deep.Start] = []
        for i, path in enumerate(walks.relationships):
            step = walks.length, walks.nodes.item(i, -1), path.item(-1), (i, walks.state, walks.loops, walks.entered)
            starts.append(deep.Start(step, path[:-1], used[i]))
        descents = deep.descend(starts, self._successors(walks), unique, end, context)
        return None if descents is None else self._listed(walks, descents, end)

    def _successors(self, walks: Walks) -> deep.Successors:
        automaton = self._automaton
        origins = walks.origin.tolist()
        searches = (self._searches.take(walks.origin) << 32).tolist()
        first_nodes = walks.nodes[:, 0].tolist()

        def successors(step: deep.Step, most: int | None) -> list[deep.Step] | None:
            length, node, relationship, own = step
            steps: list[deep.Step] = []
            if own is None:
                return steps
            position, state, loops, entered = own
            for transition, following in automaton.exits(state, loops):
                moves = self._moves.of(transition, searches[position] | node, most)
                if moves is None:
                    return None
                for nodes, relationships in moves:
                    if relationships and automaton.distinct_nodes:
                        barred = nodes[:-1] if automaton.may_close else nodes
                        if first_nodes[position] in barred:
                            continue
                    if not self._admits(origins[position], following, nodes[-1], length + len(relationships)):
                        continue
                    if not relationships:
                        steps.append((length, node, relationship, (position, following, 0, (*entered, length))))
                        continue
                    for i in range(1, len(relationships)):
                        steps.append((length + i, nodes[i], relationships[i - 1], None))
                    longer = position, following, loops + 1 if following == state else 0, entered
                    steps.append((length + len(relationships), nodes[-1], relationships[-1], longer))
            return steps

        return successors

    def _listed(self, first: Walks, descents: Iterator[deep.Descent], end: int) -> Iterator[Walks]:
        final, context = self._automaton.final, self._moves.context
        for descent in descents:
            whole: list[int] = []
            alike: dict[tuple[int, int, int, tuple[int, ...]], list[int]] = defaultdict(list)
            for place, (length, _, _, own) in enumerate(descent.steps):
                if own is None:
                    continue
                if own[1] == final and self._is_abridged:
                    whole.append(place)
                elif own[1] == final or 0 < end <= length:
                    alike[length, *own[1:]].append(place)
            if whole:
                yield self._abridged(first, descent, whole)
            for (length, state, loops, entered), places in sorted(alike.items()):
                size = chunk_rows(length, context)
                for start in range(0, len(places), size):
                    some = places[start : start + size]
                    extended = _positions(descent, some)
                    hops = descent.relationships(some)
                    walks = Walks.along(first.origin.take(extended), first.nodes[extended, 0], hops, context)
                    yield replace(walks, state=state, loops=loops, entered=entered)

    def _abridged(self, first: Walks, descent: deep.Descent, places: list[int]) -> Walks:
        places.sort(key=descent.length.item)  # the order of the batched search
        extended = _positions(descent, places)
        ends = np.column_stack((first.nodes[extended, 0], descent.node.take(places)))
        _, state, loops, entered = descent.states[places[0]]
        at_ends = (0,) * (len(entered) - 1) + (1,)
        return Walks(first.origin.take(extended), ends, np.zeros((len(places), 1), np.int64), state, loops, at_ends)


def _positions(descent: deep.Descent, places: list[int]) -> IntArray:
    """Return the position of the walk that each of some steps extends."""
    states: list[_State] = [descent.states[place] for place in places]
    return np.array([state[0] for state in states], np.int64)
