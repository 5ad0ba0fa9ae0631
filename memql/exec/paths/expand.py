"""Single-hop expansion operators.

The input is sliced by cumulative degree, so each step produces a bounded number of rows. If no later operator reads the
relationship or the target, row weights are multiplied by degrees instead of expanding.
"""

from __future__ import annotations

from collections.abc import Iterator

import numpy as np

from memoradb.core.columnar.batch import Batch
from memoradb.core.columnar.columns import IntArray, TypedColumn, node_column, ragged_positions, relationship_column
from memoradb.core.columnar.weights import multiplied
from memoradb.core.concurrency.pieces import spend
from memoradb.core.numeric.arrays import distinct, is_run
from memoradb.core.values import NodeRef, RelationshipRef, Value
from memoradb.storage.view import Direction, Neighbours, has_type

from ...plan.pattern import Length
from ..runtime.context import Context
from ..runtime.operator import DEMAND_GROWTH, ColumnUse, Demand, Frame, Operator
from ..runtime.reads import Connection, LabelCheck, Neighbourhood, Reads
from ..runtime.traversal import (
    LabelledDegrees,
    arrow,
    counted_rows,
    degree_slices,
    expansion_rounds,
    is_plain,
    relationship_conflicts,
    weighted_rows,
    with_nodes,
)
from .connecting_relationships import between, ranked

REPEATS_FROM = 64
"""The number of sources from which looking for repeated ones pays off."""

FIRST_PART_MIN = 32
"""The fewest relationships of a node that are read under a limit. Fewer would save nothing of the fixed cost."""

WIDE_COLUMNS = 16
"""From this many columns on, chunks have fewer rows, which bounds their time and memory."""


class Expand(Operator):
    """Emit one row per relationship of ``source``, or only a weight if relationship and target are unused.

    ``live`` names the columns that later operators read; None keeps all columns.
    """

    input: Operator
    source: str
    relationship: str | None
    target: str | None
    types: tuple[str, ...]
    direction: Direction
    target_labels: tuple[str, ...] = ()
    unique: tuple[str, ...] = ()
    live: frozenset[str] | None = None

    @property
    def makes_rows(self) -> bool:
        return self.relationship is not None or self.target is not None

    @property
    def column_use(self) -> ColumnUse:
        return ColumnUse.of((self.source,), (self.relationship, self.target), self.unique)

    @property
    def reads(self) -> Reads:
        neighbourhood = Neighbourhood(self.source, self.types, self.direction)
        return Reads(self.input, (neighbourhood, LabelCheck(self.target_labels)))

    def run(self, frame: Frame, context: Context) -> Iterator[Batch]:
        yield from self.expanded(context.batches(self.input, frame), frame, context)

    def expanded(self, batches: Iterator[Batch], frame: Frame, context: Context) -> Iterator[Batch]:
        """Yield the output for the input rows ``batches``."""
        types = self.types or None
        dead = self.relationship is None and self.target is None
        # A child operator may write between batches, so counts are cached only on snapshots.
        changing = context.view.is_writable
        labelled = LabelledDegrees(self.types, self.direction, self.target_labels) if self.target_labels else None
        for batch in batches:
            batch, (sources,) = with_nodes(batch, self.source)
            if not batch.length:
                continue
            # If the consumer stops at the first match, counting pays only when a plain degree gives the count.
            counting = dead and not (labelled is not None and frame.demand is not None and frame.n > 1)
            if counting and all(is_plain(batch.columns[name]) for name in self.unique):
                if labelled is None:
                    degrees = context.view.degrees(sources, types, self.direction)
                else:
                    if changing:
                        labelled = LabelledDegrees(self.types, self.direction, self.target_labels)
                    degrees = labelled.of(sources, context)
                if self.unique:
                    degrees = degrees - self._taken(batch, sources, context)
                kept = np.flatnonzero(degrees)
                if len(kept):
                    out = batch.narrowed(self.live)
                    out = out if len(kept) == out.length else out.take(kept)
                    weight = multiplied(out.weight, degrees.take(kept))
                    yield Batch(out.columns, out.length, out.row, weight)
                continue
            demand = frame.demand
            if batch.length == 1 or (demand is None and self._is_bounded(batch.length, context)):
                yield from self._expand(batch, sources, demand, context)
                continue
            degrees = context.view.degrees(sources, types, self.direction)
            if demand is not None and frame.n > 1:
                yield from self._in_rounds(batch, sources, degrees, demand, context)
                continue
            first = None if demand is None else demand.rows
            for start, stop in degree_slices(degrees, context.expand_rows_max, first):
                yield from self._expand(batch.slice(start, stop), sources[start:stop], demand, context)

    def _is_bounded(self, sources: int, context: Context) -> bool:
        """Return whether expanding any ``sources`` nodes is certain to stay within the row limit of one step."""
        most = context.view.degree_max(self.types or None, self.direction)
        return most is not None and sources * most <= context.expand_rows_max

    def _taken(self, batch: Batch, sources: IntArray, context: Context) -> IntArray:
        """Count, per row, the distinct relationships in ``unique`` that this expansion would traverse again.

        Subtracting this count from the degree enforces relationship uniqueness without producing rows.
        """
        view = context.view
        taken = np.zeros(batch.length, np.int64)
        before: list[IntArray] = []
        for name in self.unique:
            column = batch.columns[name]
            assert isinstance(column, TypedColumn)
            slots = column.data
            starts, ends = view.endpoints(slots)
            far = ends if self.direction is Direction.OUT else starts
            if self.direction is Direction.BOTH:
                far = np.where(starts == sources, ends, starts)
                counts = (starts == sources) | (ends == sources)
            else:
                counts = (starts if self.direction is Direction.OUT else ends) == sources
            if self.types:
                counts &= has_type(context.view, slots, self.types)
            for label in self.target_labels:
                counts &= view.has_label(far, label)
            spend(len(slots) * len(before) >> 8)
            for other in before:
                counts &= other != slots
            before.append(slots)
            taken += counts
        return taken

    def _in_rounds(
        self, batch: Batch, sources: IntArray, degrees: IntArray, demand: Demand, context: Context
    ) -> Iterator[Batch]:
        rows = batch.rows()

        def wanting(positions: IntArray) -> IntArray:
            return positions.compress(~demand.satisfied.take(rows.take(positions)))

        for positions, first, stop in expansion_rounds(degrees, wanting, context.expand_rows_max):
            context.check()
            some = batch.take(positions)
            found = context.view.expand_part(sources.take(positions), self.types or None, self.direction, first, stop)
            yield from self._chunks(some, some.narrowed(self.live), found, context)

    def _expand(self, batch: Batch, sources: IntArray, demand: Demand | None, context: Context) -> Iterator[Batch]:
        context.check()
        rest = batch.narrowed(self.live)
        if demand is not None and batch.length == 1:
            return self._in_growing_parts(batch, rest, sources, demand, context)
        # ``far_ends`` lists a transaction's own relationships last, which is not the order of the sources.
        if self._shows_ends(rest) and not (context.overlay and context.overlay.counters.relationships_created):
            return self._ends(context.view.far_ends(sources, self.types, self.direction), context)
        return self._chunks(batch, rest, self._neighbours(sources, context), context)

    def _in_growing_parts(
        self, batch: Batch, rest: Batch, source: IntArray, demand: Demand, context: Context
    ) -> Iterator[Batch]:
        """Expand one node, which may be a hub, only as far as the consumer asks."""
        first, stop = 0, max(demand.rows, FIRST_PART_MIN)
        while True:
            found = context.view.expand_part(source, self.types or None, self.direction, first, stop)
            yield from self._chunks(batch, rest, found, context)
            if len(found.node) < stop - first or not demand.open(batch).length:
                return
            context.check()
            first, stop = stop, stop * DEMAND_GROWTH

    def _chunks(self, batch: Batch, rest: Batch, found: Neighbours, context: Context) -> Iterator[Batch]:
        size = max(1, context.expand_rows_max // (1 + len(batch.columns) // WIDE_COLUMNS))
        for start in range(0, len(found.node), size):  # several chunks only for a high-degree node or wide rows
            if start:
                context.check()
            piece = slice(start, start + size)
            positions, nodes = found.source_position[piece], found.node[piece]
            yield from self._reached(batch, rest, positions, nodes, found.relationship[piece], context)

    def _neighbours(self, sources: IntArray, context: Context) -> Neighbours:
        """Expand ``sources``. If several adjacency lists must be merged, do so once per distinct node."""
        if len(sources) >= REPEATS_FROM and (self.direction is Direction.BOTH or len(self.types) > 1):
            different, which = ranked(sources)
            if 4 * len(different) <= len(sources):
                found = context.view.expand(different, self.types or None, self.direction)
                offsets = np.searchsorted(found.source_position, np.arange(len(different) + 1))
                offsets, inner = ragged_positions(offsets, which)
                positions = np.repeat(np.arange(len(sources)), np.diff(offsets))
                return Neighbours(positions, found.node.take(inner), found.relationship.take(inner))
        return context.view.expand(sources, self.types or None, self.direction)

    def _reached(
        self, batch: Batch, rest: Batch, positions: IntArray, nodes: IntArray, relationships: IntArray, context: Context
    ) -> Iterator[Batch]:
        """Yield the output rows for one chunk of an expansion. ``rest`` holds the live columns of ``batch``."""
        keep = None
        for name in self.unique:
            fresh = ~relationship_conflicts(batch, name, relationships, positions)
            keep = fresh if keep is None else keep & fresh
        for label in self.target_labels:
            has = context.view.has_label(nodes, label)
            keep = has if keep is None else keep & has
        if keep is not None and not keep.all():
            kept = np.flatnonzero(keep)
            positions, nodes, relationships = positions.take(kept), nodes.take(kept), relationships.take(kept)
        if not len(positions):
            return
        if self.relationship is None and self.target is None:
            yield counted_rows(rest, positions)
            return
        out = rest if _are_rows(positions, rest) else rest.take(positions)
        columns = dict(out.columns)
        if self.relationship is not None:
            columns[self.relationship] = relationship_column(relationships)
        if self.target is not None:
            columns[self.target] = node_column(nodes)
        yield Batch(columns, out.length, out.row, out.weight)

    @property
    def can_use_far_ends(self) -> bool:
        """Whether ``far_ends`` gives the target column of the output, before its labels are checked."""
        if len(self.types) != 1:
            return False  # the order of far_ends would depend on how the types are stored
        plain = self.relationship is None and self.target is not None and not self.unique
        return plain and self.direction is not Direction.BOTH  # far_ends would report a self-loop twice

    def _shows_ends(self, batch: Batch) -> bool:
        """Return whether the output consists of the target column alone."""
        return not batch.columns and batch.row is batch.weight is None and self.can_use_far_ends

    def _ends(self, nodes: IntArray, context: Context) -> Iterator[Batch]:
        assert self.target is not None
        for label in self.target_labels:
            nodes = nodes.compress(context.view.has_label(nodes, label))
        size = context.expand_rows_max
        for start in range(0, len(nodes), size):
            piece = nodes[start : start + size]
            yield Batch({self.target: node_column(piece)}, len(piece))

    @property
    def adjacency(self) -> str:
        return "CSR" if self.makes_rows else "CSR degrees"

    def describe(self) -> str:
        return arrow(self.source, self.relationship, self.target, self.types, self.direction, self.target_labels)


def _are_rows(positions: IntArray, batch: Batch) -> bool:
    """Return whether the non-decreasing ``positions`` select every row exactly once."""
    return len(positions) == batch.length and (positions.item(-1) == batch.length - 1) and is_run(positions)


class ExpandInto(Operator):
    """Find the relationships between two nodes that are already bound."""

    input: Operator
    source: str
    relationship: str | None
    target: str
    types: tuple[str, ...]
    direction: Direction
    unique: tuple[str, ...] = ()

    @property
    def makes_rows(self) -> bool:
        return self.relationship is not None

    @property
    def column_use(self) -> ColumnUse:
        return ColumnUse.of((self.source, self.target), (self.relationship,), self.unique)

    @property
    def reads(self) -> Reads:
        return Reads(self.input, (Connection(self.source, self.target),))

    def run(self, frame: Frame, context: Context) -> Iterator[Batch]:
        for batch in context.batches(self.input, frame):
            batch, (sources, targets) = with_nodes(batch, self.source, self.target)
            if batch.length:
                yield from self._into(batch, sources, targets, context)

    def _into(self, batch: Batch, sources: IntArray, targets: IntArray, context: Context) -> Iterator[Batch]:
        if self.relationship is None and not self.unique:
            counts = np.zeros(len(sources), np.int64)
            for pairs, _ in between(sources, targets, self.types, self.direction, context):
                np.add.at(counts, pairs, 1)
            if counts.any():
                yield weighted_rows(batch, counts)
            return
        found = list(between(sources, targets, self.types, self.direction, context))
        if not found:
            return
        positions = found[0][0] if len(found) == 1 else np.concatenate([pairs for pairs, _ in found])
        relationships = found[0][1] if len(found) == 1 else np.concatenate([r for _, r in found])
        for name in self.unique:
            fresh = np.flatnonzero(~relationship_conflicts(batch, name, relationships, positions))
            positions, relationships = positions.take(fresh), relationships.take(fresh)
        if not len(positions):
            return
        if self.relationship is None:
            yield counted_rows(batch, positions)
            return
        order = np.lexsort((relationships, positions))
        positions, relationships = positions.take(order), relationships.take(order)
        size = context.expand_rows_max
        for begin in range(0, len(positions), size):
            out = batch.take(positions[begin : begin + size])
            yield out.with_columns({self.relationship: relationship_column(relationships[begin : begin + size])})

    @property
    def adjacency(self) -> str:
        return "CSR, pairs by marks"

    @property
    def switches(self) -> tuple[str, ...]:
        return ("expand_into",)

    def describe(self) -> str:
        return arrow(self.source, self.relationship, self.target, self.types, self.direction)


class ProjectEndpoints(Operator):
    """Bind the endpoints of an already bound relationship or list, or check them if they are bound too.

    A list has a ``length``, and runs from target to source if ``reversed``. It shares no relationship with the columns
    ``unique``.
    """

    input: Operator
    relationship: str
    source: str
    target: str
    types: tuple[str, ...]
    direction: Direction
    length: Length | None = None
    reversed: bool = False
    unique: tuple[str, ...] = ()

    @property
    def reads(self) -> Reads | None:
        # A path over a list of relationships has nodes that are in no column.
        return Reads(self.input) if self.length is None else None

    def run(self, frame: Frame, context: Context) -> Iterator[Batch]:
        for batch in context.batches(self.input, frame):
            values = batch.columns[self.relationship].values()
            sources = batch.columns[self.source].values() if self.source in batch.columns else None
            targets = batch.columns[self.target].values() if self.target in batch.columns else None
            others = [batch.columns[name].values() for name in self.unique]
            positions: list[int] = []
            starts: list[int] = []
            ends: list[int] = []
            for i, value in enumerate(values):
                context.check()
                for start, end in self._ends(value, [other[i] for other in others], context):
                    if sources is not None and sources[i] != NodeRef(start):
                        continue
                    if targets is not None and targets[i] != NodeRef(end):
                        continue
                    if self.source == self.target and start != end:
                        continue
                    positions.append(i)
                    starts.append(start)
                    ends.append(end)
            if positions:
                out = batch.take(np.array(positions, np.int64))
                yield out.with_columns(
                    {
                        self.source: node_column(np.array(starts, np.int64)),
                        self.target: node_column(np.array(ends, np.int64)),
                    }
                )

    def _ends(self, value: Value, others: list[Value], context: Context) -> list[tuple[int, int]]:
        """Return the (source, target) slot pairs that match a relationship or a list of relationships."""
        view = context.view
        hops, length = value if isinstance(value, list) else [value], self.length or Length(1, 1)
        if isinstance(value, list) == (self.length is None) or any(not isinstance(h, RelationshipRef) for h in hops):
            return []
        if not hops or len(hops) < length.low or (length.high is not None and len(hops) > length.high):
            return []
        slots = np.array([h.slot for h in (hops[::-1] if self.reversed else hops)], np.int64)
        used = (r for other in others for r in (other if isinstance(other, list) else [other]))
        if len(distinct(slots)) < len(slots) or any(r in hops for r in used):
            return []  # a trail uses no relationship twice
        if self.types and any(t not in self.types for t in view.relationship_type(slots)):
            return []
        starts, ends = (a.tolist() for a in view.endpoints(slots))
        found = _walk(list(zip(starts, ends, strict=True)), self.direction is Direction.BOTH)
        return list(dict.fromkeys(found))

    def describe(self) -> str:
        return arrow(self.source, self.relationship, self.target, self.types, self.direction)


def _walk(pairs: list[tuple[int, int]], both: bool) -> list[tuple[int, int]]:
    """Return the first and last node of each walk that follows the edges in ``pairs`` in order."""
    walks = [pairs[0]] + ([(pairs[0][1], pairs[0][0])] if both else [])
    for start, end in pairs[1:]:
        following = []
        for first, last in walks:
            if last == start:
                following.append((first, end))
            if both and last == end and start != end:
                following.append((first, start))
        walks = following
    return walks
