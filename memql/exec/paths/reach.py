"""Reachability: find the distinct endpoints of a repeated relationship without enumerating its trails.

Multiplicities are lost, so the consumer must be insensitive to duplicates (``optimize.distinct_rows``), or ask for one
shortest path. Searches from several nodes run together as long as their shared visited set stays small.
"""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial
from typing import Final

import numpy as np

from memoradb.core.arrays import distinct, run_starts, slots_of
from memoradb.core.batch import Batch
from memoradb.core.columns import BoolArray, IntArray, Kind, TypedColumn, node_column, ragged_positions
from memoradb.storage.view import Direction

from ...plan.expr import TRUE
from ...plan.nodes import PathHop, PathStep
from ...plan.pattern import Length, hop_ends
from ..runtime.context import Context
from ..runtime.operator import ColumnUse, Frame
from ..runtime.scratch import Scratch
from ..runtime.traversal import labelled
from .bidirectional import Bidirectional
from .breadth_first import BreadthFirst, Searches
from .components import within_components
from .gathering import growing
from .hops import Hops
from .path_search import least_lengths
from .repetition import Repetition
from .witnessed import Witnessed

MARK_BYTES: Final = 1 << 24
"""The maximum size of a shared visited set, in bytes; larger arrays gain little from CPU caches."""

SEARCHES_MAX: Final = 4_096
"""The maximum number of searches that run together."""

TWO_SIDED_NODES_MIN: Final = 4_096
"""The minimum graph size, in nodes, for bidirectional search; smaller graphs are cheap to search in full."""

TWO_SIDED_ROWS_MAX: Final = 64
"""The maximum pairs per shared endpoint for bidirectional search: a pair takes 0.2 ms, a full search 20 ms."""


class Reach(Repetition):
    """Emit, for each input row, the distinct nodes at which a trail ends. ``unique`` must be empty.

    If ``target`` is None, keep the rows that reach any node. With ``into``, keep the rows that reach it, in order.
    ``relationship`` gets the least length, or with ``each_length`` every length up to ``high`` that a trail has.
    """

    each_length: bool = False
    drops_input: bool = False
    """Only the set of targets is read later, so one search from all sources at once may find it."""

    @property
    def makes_rows(self) -> bool:
        return self.each_length or (not self.into and self.target is not None)

    @property
    def column_use(self) -> ColumnUse | None:
        return None if self.drops_input else super().column_use

    def input_batches(self, frame: Frame, context: Context) -> Iterator[Batch]:
        batches = context.batches(self.input, frame)
        return growing(batches, context) if self.into else batches

    def matches(self, hops: Hops, sources: IntArray, targets: IntArray | None, frame: Frame) -> Iterator[Batch]:
        ranges = [Length(self.low, self.high)]
        if self.each_length:
            assert self.high is not None
            ranges = [Length(length, length) for length in range(self.low, self.high + 1)]
        if targets is not None:
            hops = within_components(hops, sources, targets, self.high)
        for length in ranges:
            if targets is None:
                yield from self._reached(hops, sources, length, frame)
            else:
                lengths = self._between(hops, sources, targets, length)
                rows = np.flatnonzero(lengths >= 0)
                yield self._with_lengths(hops.batch.take(rows), lengths.take(rows))

    def _with_lengths(self, batch: Batch, lengths: IntArray | int) -> Batch:
        if self.relationship is None:
            return batch
        column = TypedColumn(Kind.INTEGER, np.full(batch.length, lengths, np.int64))
        return batch.with_columns({self.relationship: column})

    # --- the searches

    def _needs_witnesses(self, length: Length) -> bool:
        """Return whether ``BreadthFirst`` is inexact. ``closed_trails`` assumes that each hop is allowed both ways."""
        is_one_way = self.direction is Direction.BOTH and self._test is not None and self._test.reads_ends
        return length.low > 1 or (length.low == 1 and is_one_way)

    def _side_by_side(self, length: Length, context: Context) -> int:
        """Return the number of searches that may share their arrays."""
        has_wide_marks = length.low > 1 or (length.low == 1 and self.direction is Direction.BOTH)
        search_bytes = max(context.view.nodes_top, 1) * (8 if has_wide_marks else 1)
        return max(1, min(min(MARK_BYTES, context.memory_limit // 4) // search_bytes, SEARCHES_MAX, context.rows_max))

    def _searches(self, hops: Hops, starts: IntArray, leaders: IntArray, length: Length) -> Searches:
        """Set up one search for each of the rows ``leaders``."""
        hops, starts = hops.of_rows(leaders), starts.take(leaders)
        if not self._needs_witnesses(length):
            return BreadthFirst(hops, starts, length.low, length.high)
        ends = hop_ends(self.hop_variable)
        hop = PathHop(self.hop_variable, self.types, hops.direction)
        step = PathStep(ends[::-1] if hops.backwards else ends, (hop,), length, self.hop_predicate or TRUE)
        return Witnessed(hops, starts, length.low, length.high, partial(least_lengths, self.input, step))

    # --- to any node

    def _reached(self, hops: Hops, sources: IntArray, length: Length, frame: Frame) -> Iterator[Batch]:
        batch, context = hops.batch, hops.context
        if self.target is None and length.low == 1 and not self.target_labels and not hops.is_filtered:
            yield batch.take(np.flatnonzero(hops.degrees(sources)))
            return
        if self.drops_input and frame.n == 1 and len(sources) > 1 and self._walks_suffice and hops.is_shared:
            search = BreadthFirst(hops, sources[:1], length.low, length.high)
            for number, nodes, _ in search.found_from_all(distinct(sources)):
                yield from self._rows_of(hops, np.arange(1), np.arange(2), *self._labelled(number, nodes, context))
            return
        satisfied = None if frame.demand is None or frame.n == 1 else frame.demand.satisfied
        most = self._side_by_side(length, context)
        looks = context.kept(self, Looks) if self._may_be_set() else None
        apart = satisfied is not None or not hops.is_shared
        for rows, offsets in _shared(sources, most, apart, most if looks is None else 1):
            if looks is not None and (members := looks.set_for(self, hops)) is not None:
                yield batch.take(rows.compress(members.take(sources.take(rows))))
                continue
            search = self._searches(hops, sources, rows.take(offsets[:-1]), length)
            arguments = None if satisfied is None else batch.rows().take(rows)
            for number, nodes, distance in search.found():
                number, nodes = self._labelled(number, nodes, context)
                if self.target is None:
                    number = search.finish(number)
                for found in self._rows_of(hops, rows, offsets, number, nodes):
                    yield self._with_lengths(found, distance)
                if satisfied is not None and arguments is not None:
                    search.finish(np.flatnonzero(satisfied.take(arguments)))
            if looks is not None:
                looks.relationships += search.looked_at

    def _labelled(self, number: IntArray, nodes: IntArray, context: Context) -> tuple[IntArray, IntArray]:
        for label in self.target_labels:
            kept = np.flatnonzero(context.view.has_label(nodes, label))
            number, nodes = number.take(kept), nodes.take(kept)
        return number, nodes

    def _rows_of(
        self, hops: Hops, rows: IntArray, offsets: IntArray, number: IntArray, nodes: IntArray
    ) -> Iterator[Batch]:
        """Join search results to the input rows that they serve, in batches of bounded size."""
        if len(rows) >= len(offsets):  # some rows share a search
            repeats, number = ragged_positions(offsets, number)
            if self.target is not None:
                nodes = np.repeat(nodes, np.diff(repeats))
        size = hops.context.rows_max
        for start in range(0, len(number), size):
            out = hops.batch.take(rows.take(number[start : start + size]))
            if self.target is not None:
                out = out.with_columns({self.target: node_column(nodes[start : start + size])})
            yield out

    @property
    def _walks_suffice(self) -> bool:
        """Whether every shortest walk is a trail, so that a search need not know where it began."""
        return self.low == 0 or (self.low == 1 and self.direction is not Direction.BOTH)

    def _may_be_set(self) -> bool:
        """Return whether one backward search from all labelled targets can replace the searches from the sources."""
        reads_row = self._test is not None and bool(self._test.reads)
        return self.target is None and bool(self.target_labels) and not reads_row and self._walks_suffice

    def sources(self, hops: Hops) -> BoolArray:
        """Return a mask, by slot, of the nodes that reach a labelled target, using one backward search."""
        view = hops.context.view
        ends = slots_of(labelled(self.target_labels, view))
        members = np.zeros(view.nodes_top, np.bool_)
        search = BreadthFirst(hops.reversed(), np.zeros(1, np.int64), self.low, self.high)
        for _, nodes, _ in search.found_from_all(ends):
            members[nodes] = True
        return members

    # --- to a bound node

    def _between(self, hops: Hops, sources: IntArray, targets: IntArray, length: Length) -> IntArray:
        """Return each row's least length, or -1. Search bidirectionally, or from the side with fewer nodes."""
        context = hops.context
        lengths = np.full(len(sources), -1, np.int64)
        left = np.arange(len(sources))
        if hops.components is not None and length.low:
            left = _with_hops(hops, sources)
            if length == Length(1, None) and self._test is None and self.relationship is None:
                lengths[left] = 1  # each hop within a component lies on a cycle, whose length nothing reads
                return lengths
        from_sources, from_targets = (len(distinct(nodes)) for nodes in (sources, targets))
        apart = not hops.is_shared
        searches = len(sources) if apart else min(from_sources, from_targets)
        is_large = context.view.nodes_top >= TWO_SIDED_NODES_MIN or len(sources) == 1
        if length.low <= 1 and is_large and len(sources) <= TWO_SIDED_ROWS_MAX * searches:
            with context.held() as memory:
                search = Bidirectional(hops, memory)
                for row in np.flatnonzero(sources != targets).tolist():
                    lengths[row] = search.distance(row, int(sources[row]), int(targets[row]), length.high)
            left = left.compress(sources.take(left) == targets.take(left))
        if not len(left):
            return lengths
        if from_targets < from_sources:
            hops, sources, targets = hops.reversed(), targets, sources
        for positions, offsets in _shared(sources.take(left), self._side_by_side(length, context), apart):
            rows = left.take(positions)
            group = self._searches(hops, sources, rows.take(offsets[:-1]), length)
            lengths[rows] = _lengths_to(group, offsets, targets.take(rows), context)
        return lengths

    @property
    def adjacency(self) -> str:
        return "CSR, bit frontier"

    @property
    def switches(self) -> tuple[str, ...]:
        return ("reachability",)

    def describe(self) -> str:
        return f"{super().describe()}  bits"


def _with_hops(hops: Hops, nodes: IntArray) -> IntArray:
    """Return the rows whose node has an allowed hop."""
    has_hop = np.zeros(len(nodes), np.bool_)
    for moves in hops.moves(nodes, np.arange(len(nodes))):
        has_hop[moves.source_position] = True
    return np.flatnonzero(has_hop)


def _lengths_to(search: Searches, offsets: IntArray, ends: IntArray, context: Context) -> IntArray:
    """Return the length to each of ``ends``, or -1. ``offsets`` divides them among the searches, which stop early."""
    top, count = context.view.nodes_top, len(offsets) - 1
    keys = np.repeat(np.arange(count), np.diff(offsets)) * top + ends
    different = distinct(keys)
    lengths = np.full(len(different), -1, np.int64)
    missing = np.bincount(different // top, minlength=count)
    with context.held() as memory:
        memory.add(count * top)
        wanted = Scratch(count * top, np.bool_)
        wanted.put(different, True)
        search.is_wanted = wanted.array.take
        for number, nodes, length in search.found():
            met = number * top + nodes
            if len(met := met.compress(wanted.array.take(met))):
                lengths[different.searchsorted(met)] = length
                missing -= np.bincount(met // top, minlength=count)
                search.finish(np.flatnonzero(missing == 0))
    return lengths.take(different.searchsorted(keys))


def _shared(sources: IntArray, most: int, apart: bool, size: int | None = None) -> Iterator[tuple[IntArray, IntArray]]:
    """Assign rows to searches and yield groups of at most ``most`` searches as (rows, offsets).

    Search i serves ``rows[offsets[i]:offsets[i+1]]``. Rows with the same source share a search unless ``apart`` is set.
    The first group has ``size`` searches, and the size doubles with each group.
    """
    count, first = len(sources), 0
    size = most if size is None else size
    if apart or count == 1:
        while first < count:
            rows = np.arange(first, min(first + size, count))
            yield rows, np.arange(len(rows) + 1)
            first, size = first + size, min(2 * size, most)
        return
    order = np.argsort(sources, kind="stable")
    starts = run_starts(sources.take(order))
    bounds = np.append(starts, count)
    while first < len(starts):
        offsets = bounds[first : first + size + 1]
        yield order[offsets[0] : offsets[-1]], offsets - offsets[0]
        first, size = first + size, min(2 * size, most)


class Looks:
    """Tracks the cost of per-source searches and switches to a precomputed set of qualifying sources.

    Searches are cheap if targets are nearby, but a source that reaches no target explores everything within range. The
    set is built once the searches have examined as many relationships as the graph has, so it costs no more than the
    work already done.
    """

    __slots__ = ("members", "relationships")

    def __init__(self) -> None:
        self.relationships = 0
        self.members: BoolArray | None = None

    def set_for(self, plan: Reach, hops: Hops) -> BoolArray | None:
        """Return the mask of qualifying sources, or None while individual searches are still cheaper."""
        if self.members is None and self.relationships > hops.context.view.statistics.relationships():
            self.members = plan.sources(hops)
        return self.members
