"""The hops that a repeated relationship may take. All searches read the graph through ``Hops``."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator
from functools import cached_property

import numpy as np
from msgspec import Struct
from msgspec.structs import replace

from memoradb.core.columnar.batch import Batch
from memoradb.core.columnar.columns import (
    Column,
    ConstantColumn,
    IntArray,
    Kind,
    TypedColumn,
    node_column,
    relationship_column,
)
from memoradb.storage.view import Direction, GraphView, Neighbours

from ...kernels.compile import compile_predicate
from ...plan.expr import Expr, Lenient, free_variables
from ..runtime.context import Context
from ..runtime.sparse_array import SparseArray
from ..runtime.traversal import degree_slices, relationship_conflicts
from .deep import NODE_MASK, Follow, ReadAhead


class HopTest:
    """A compiled condition on the relationship ``variable`` and its ``ends``, which are in written order."""

    def __init__(self, predicate: Expr, variable: str, ends: tuple[str, ...]) -> None:
        self._predicate = predicate
        self.variable = variable
        self.ends = ends
        self.holds = compile_predicate(predicate)
        names = free_variables(predicate)
        self.reads_ends = not names.isdisjoint(ends)
        self.reads = tuple(sorted(names - {variable, *ends}))
        """The columns of the input row that the condition reads."""

    @cached_property
    def lenient(self) -> HopTest:
        """The same test, except that a hop on which it fails passes."""
        return HopTest(Lenient(self._predicate), self.variable, self.ends)


class Hops(Struct, frozen=True, dict=True):
    """The subgraph in which each row of ``batch`` searches."""

    types: tuple[str, ...] | None
    direction: Direction
    batch: Batch
    context: Context
    test: HopTest | None = None
    backwards: bool = False
    """The search runs against the written order of the pattern."""
    avoided: tuple[str, ...] = ()
    """The columns with relationships that the row has used already."""
    components: SparseArray | None = None
    """If given, a number for each node slot. A hop must stay within one number."""

    @property
    def is_filtered(self) -> bool:
        """Whether anything but types and direction restricts the hops."""
        return self.test is not None or bool(self.avoided) or self.components is not None

    @property
    def is_shared(self) -> bool:
        """Whether all rows have the same subgraph."""
        reads = self.avoided if self.test is None else self.avoided + self.test.reads
        return not reads or all(is_uniform(self.batch.columns[name]) for name in reads)

    def reversed(self) -> Hops:
        """Return the same hops, seen from their far ends."""
        return replace(self, direction=self.direction.reversed, backwards=not self.backwards)

    def of_rows(self, rows: IntArray) -> Hops:
        """Return the hops of some rows, which are numbered from 0 again."""
        return replace(self, batch=self.batch.take(rows)) if self.is_filtered else self

    def relaxed(self) -> Hops:
        """Return one subgraph that contains those of all rows. It never fails, so it may be searched for pruning."""
        if not self.is_shared:
            return replace(self, test=None, avoided=())
        return self if self.test is None else replace(self, test=self.test.lenient)

    def relationship_count(self) -> int:
        """Count the relationships that one search can examine, as of the last commit."""
        count = relationships_with(self.types, self.context.view)
        return 2 * count if self.direction is Direction.BOTH else count

    def degrees(self, nodes: IntArray) -> IntArray:
        """Count the relationships that expanding each node examines."""
        return self.context.view.degrees(nodes, self.types, self.direction)

    def fit_one_step(self, node_count: int) -> bool:
        """Return whether any nodes of this number can be expanded at once. That saves reading their ``degrees``."""
        most = self.context.view.degree_max(self.types, self.direction)
        return most is not None and most * node_count <= self.context.expand_rows_max

    def moves(self, nodes: IntArray, rows: IntArray, size: int | None = None) -> Iterator[Neighbours]:
        """Yield the allowed hops from ``nodes``, which belong to ``rows``, in non-empty chunks of at most ``size``."""
        size = size or self.context.expand_rows_max
        for start, stop in [(0, 1)] if len(nodes) == 1 else degree_slices(self.degrees(nodes), size):
            yield from self.moves_of_slice(nodes, rows, start, stop, size)

    @cached_property
    def follow(self) -> Follow:
        """The form of ``moves`` for single visits."""
        read = self.context.view.hop_reader(self.types, self.direction)
        if self.is_filtered:
            return ReadAhead((read,), replace(self).listed_moves).follow  # a copy, to avoid a reference cycle

        def follow(visit: int, most: int) -> Iterable[tuple[int, int]] | None:
            hops = read(visit & NODE_MASK, most)
            return None if hops is None else zip(*hops)  # noqa: B905 (the keyword costs a tenth of a hop)

        return follow

    def listed_moves(self, nodes: IntArray, rows: IntArray) -> Iterator[tuple[IntArray, Iterable[tuple[int, int]]]]:
        """Yield chunks of ``moves`` as their source positions, and pairs of node and relationship."""
        for moves in self.moves(nodes, rows):
            yield moves.source_position, zip(moves.node.tolist(), moves.relationship.tolist(), strict=True)

    def moves_of_slice(self, nodes: IntArray, rows: IntArray, start: int, stop: int, size: int) -> Iterator[Neighbours]:
        """Implement ``moves`` for one of the ``degree_slices`` of ``nodes``."""
        found = self.context.view.expand(nodes[start:stop], self.types, self.direction)
        positions = found.source_position + start if start else found.source_position
        for first in range(0, len(positions), size):  # only a single high-degree node needs several chunks
            self.context.check()
            piece = slice(first, first + size)
            moves = Neighbours(positions[piece], found.node[piece], found.relationship[piece])
            if self.is_filtered:
                moves = self.allowed(moves, nodes, rows)
            if len(moves.node):
                yield moves

    def allowed(self, moves: Neighbours, nodes: IntArray, rows: IntArray) -> Neighbours:
        """Filter the expansion of ``nodes``, which belong to ``rows``."""
        if self.components is not None:
            own = self.components.take(nodes.take(moves.source_position))
            moves = some_moves(moves, np.flatnonzero(own == self.components.take(moves.node)))
        for name in self.avoided:
            used = relationship_conflicts(self.batch, name, moves.relationship, rows.take(moves.source_position))
            moves = some_moves(moves, np.flatnonzero(~used))
        test = self.test
        if test is None or not len(moves.node):
            return moves
        columns = {name: self.batch.columns[name].take(rows.take(moves.source_position)) for name in test.reads}
        columns[test.variable] = relationship_column(moves.relationship)
        if test.reads_ends:
            near, far = reversed(test.ends) if self.backwards else test.ends
            columns[near] = node_column(nodes.take(moves.source_position))
            columns[far] = node_column(moves.node)
        return some_moves(moves, test.holds(Batch(columns, len(moves.node)), self.context))


def relationships_with(types: Collection[str] | None, view: GraphView) -> int:
    """Count the relationships of some types, or of all if none is given, as of the last commit."""
    return sum(map(view.statistics.relationships, types or (None,)))


def some_moves(moves: Neighbours, kept: IntArray) -> Neighbours:
    """Return the moves at the ascending positions ``kept``."""
    if len(kept) == len(moves.node):
        return moves
    return Neighbours(moves.source_position.take(kept), moves.node.take(kept), moves.relationship.take(kept))


def is_uniform(column: Column) -> bool:
    """Return whether all rows are known to have the very same value."""
    if isinstance(column, TypedColumn):
        return column.kind != Kind.FLOAT and column.mask is None and bool((column.data == column.data[0]).all())
    return isinstance(column, ConstantColumn) or len(set(map(id, column.values()))) == 1
