"""Variable-length expansion: enumerate trails as arrays of relationship slots.

Chunks of trails are extended depth-first, which bounds memory by depth times chunk size. A trail repeats no
relationship, so each new hop is compared with every earlier one.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

import numpy as np
from msgspec import Struct

from memoradb.core.batch import Batch, concat_batches
from memoradb.core.columns import IntArray, RaggedColumn, node_column, relationship_column
from memoradb.core.limits import BATCH_ROWS
from memoradb.core.pieces import fair_step
from memoradb.storage.view import Direction

from ...plan.expr import Expr
from ..runtime.context import Context, batch_bytes
from ..runtime.operator import Demand, Frame, Operator
from ..runtime.traversal import (
    HopTest,
    arrow,
    counted_rows,
    degree_slices,
    hop_test,
    relationship_conflicts,
    with_nodes,
)

GROWN_ROWS_MAX: Final = 1 << 20
"""The most rows that ``growing`` joins into one batch."""

CHUNK_HOPS: Final = 1 << 18
"""The maximum number of hops in a chunk, so that longer trails come in smaller chunks."""


class _Chunk(Struct):
    """Trails of equal length: the input row and last node of each, and a (trails, hops) relationship matrix."""

    origin: IntArray
    node: IntArray
    hops: IntArray

    def take(self, positions: IntArray) -> _Chunk:
        """Return the trails at ``positions``."""
        return _Chunk(self.origin.take(positions), self.node.take(positions), self.hops.take(positions, axis=0))


class VarLengthExpand(Operator):
    """Emit every trail of ``low`` to ``high`` hops from ``source``.

    If ``into`` is set, trails must end at the already bound ``target``. ``backwards`` means that the pattern is
    traversed against its written order, so the relationship list is reversed.
    """

    input: Operator
    source: str
    relationship: str | None
    target: str | None
    types: tuple[str, ...]
    direction: Direction
    low: int
    high: int | None
    hop_variable: str | None = None
    hop_predicate: Expr | None = None
    unique: tuple[str, ...] = ()
    target_labels: tuple[str, ...] = ()
    into: bool = False
    backwards: bool = False
    _allowed: HopTest | None = None

    def __post_init__(self) -> None:
        self._allowed, _ = hop_test(self.hop_predicate, self.hop_variable)

    def run(self, frame: Frame, context: Context) -> Iterator[Batch]:
        for batch in context.batches(self.input, frame):
            bound = (self.target,) if self.into and self.target is not None else ()
            batch, (sources, *ends) = with_nodes(batch, self.source, *bound)
            targets = ends[0] if ends else None
            if not batch.length:
                continue
            demand = frame.demand if frame.n > 1 else None
            for found in gathered(self._found(batch, sources, targets, demand, context), context.rows_max):
                for start in range(0, found.length, context.rows_max):
                    yield found.slice(start, start + context.rows_max)

    def _found(
        self, batch: Batch, sources: IntArray, targets: IntArray | None, demand: Demand | None, context: Context
    ) -> Iterator[Batch]:
        for chunk in self._chunks(batch, sources, demand, context):
            found = self._emit(batch, chunk, targets, context)
            if found is not None:
                yield found

    def _chunks(self, batch: Batch, sources: IntArray, demand: Demand | None, context: Context) -> Iterator[_Chunk]:
        """Yield the trails of an allowed length. Chunks are built lazily to bound memory."""
        count = len(sources)
        first = _Chunk(np.arange(count), sources, np.zeros((count, 0), np.int64))
        stack: list[Iterator[_Chunk]] = [iter((first,))]
        while stack:
            context.check()
            chunk = next(stack[-1], None)
            if chunk is None:
                stack.pop()
                continue
            if demand is not None:
                open_trails = np.flatnonzero(~demand.satisfied.take(batch.rows().take(chunk.origin)))
                if len(open_trails) < len(chunk.origin):
                    chunk = chunk.take(open_trails)
                if not len(chunk.origin):
                    continue
            length = chunk.hops.shape[1]
            if length >= self.low and (self.high is None or length <= self.high):
                yield chunk
            if self.high is None or length < self.high:
                stack.append(self._longer(batch, chunk, context))

    def _longer(self, batch: Batch, chunk: _Chunk, context: Context) -> Iterator[_Chunk]:
        degrees = context.view.degrees(chunk.node, self.types or None, self.direction)
        size = fair_step(max(1, min(context.expand_rows_max, CHUNK_HOPS // (chunk.hops.shape[1] + 1))))
        with context.held() as memory:
            memory.add(chunk.hops.nbytes)
            for start, stop in degree_slices(degrees, size):
                context.check()
                found = context.view.expand(chunk.node[start:stop], self.types or None, self.direction)
                positions = found.source_position + start
                for first in range(0, len(positions), size):  # only a single high-degree node needs several chunks
                    piece = slice(first, first + size)
                    step = self._step(
                        batch, chunk, positions[piece], found.node[piece], found.relationship[piece], context
                    )
                    if step is not None:
                        yield step

    def _step(
        self,
        batch: Batch,
        chunk: _Chunk,
        positions: IntArray,
        nodes: IntArray,
        relationships: IntArray,
        context: Context,
    ) -> _Chunk | None:
        """Extend the trails at ``positions`` by one hop, subject to uniqueness and the hop predicate."""
        hops = chunk.hops.take(positions, axis=0)
        keep = np.ones(len(positions), np.bool_)
        for column in range(hops.shape[1]):
            keep &= hops[:, column] != relationships
        origin = chunk.origin.take(positions)
        for name in self.unique:
            keep &= ~relationship_conflicts(batch, name, relationships, origin)
        if not keep.all():
            kept = np.flatnonzero(keep)
            origin, nodes, relationships, hops = (
                origin.take(kept),
                nodes.take(kept),
                relationships.take(kept),
                hops.take(kept, axis=0),
            )
        if self._allowed is not None and len(origin):
            kept = self._allowed(batch, relationships, origin, context)
            origin, nodes, relationships, hops = (
                origin.take(kept),
                nodes.take(kept),
                relationships.take(kept),
                hops.take(kept, axis=0),
            )
        if not len(origin):
            return None
        return _Chunk(origin, nodes, np.concatenate([hops, relationships[:, None]], axis=1))

    def _emit(self, batch: Batch, chunk: _Chunk, targets: IntArray | None, context: Context) -> Batch | None:
        keep = None
        if targets is not None:
            keep = chunk.node == targets.take(chunk.origin)
        for label in self.target_labels:
            has = context.view.has_label(chunk.node, label)
            keep = has if keep is None else keep & has
        origin, node, hops = chunk.origin, chunk.node, chunk.hops
        if keep is not None:
            kept = np.flatnonzero(keep)
            origin, node, hops = origin.take(kept), node.take(kept), hops.take(kept, axis=0)
        if not len(origin):
            return None
        if self.relationship is None and (self.target is None or self.into):
            return counted_rows(batch, origin)
        out = batch.take(origin)
        columns = dict(out.columns)
        if self.relationship is not None:
            ordered = hops[:, ::-1] if self.backwards else hops
            offsets = np.arange(len(origin) + 1) * hops.shape[1]
            columns[self.relationship] = RaggedColumn(offsets, relationship_column(ordered.reshape(-1)))
        if self.target is not None and not self.into:
            columns[self.target] = node_column(node)
        return Batch(columns, out.length, out.row, out.weight)

    @property
    def adjacency(self) -> str:
        return "CSR, trails"

    def describe(self) -> str:
        high = "" if self.high is None else self.high
        return arrow(
            self.source,
            self.relationship,
            self.target,
            self.types,
            self.direction,
            self.target_labels,
            f"*{self.low}..{high}",
        )


def gathered(batches: Iterator[Batch], rows_max: int) -> Iterator[Batch]:
    """Coalesce small batches to amortise the per-batch overhead of later operators."""
    held: list[Batch] = []
    rows = hops = 0
    for batch in batches:
        if held and (rows + batch.length > rows_max or 4 * batch.length > rows_max or hops > CHUNK_HOPS):
            yield concat_batches(held)
            held, rows, hops = [], 0, 0
        held.append(batch)
        rows += batch.length
        hops += sum(len(c.child) for c in batch.columns.values() if isinstance(c, RaggedColumn))
    if held:
        yield concat_batches(held)


def growing(batches: Iterator[Batch], context: Context) -> Iterator[Batch]:
    """Join full batches into ever larger ones, for an operator that repeats work which the rows of a batch share."""
    held: list[Batch] = []
    rows = done = 0
    with context.held() as memory:
        for batch in batches:
            held.append(batch)
            rows += batch.length
            memory.add(batch_bytes(batch))
            if done < BATCH_ROWS or rows >= min(3 * done, GROWN_ROWS_MAX) or memory.crowded:
                yield concat_batches(held)
                held, rows, done = [], 0, done + rows
                memory.keep_only(0)
        if held:
            yield concat_batches(held)
