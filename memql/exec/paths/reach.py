"""Reachability: find the distinct endpoints of a repeated relationship without enumerating its trails.

Multiplicities are lost, so the consumer must be insensitive to duplicates (``optimize.distinct_rows``), or ask for one
shortest path. Searches from several nodes advance together, in ``groups``.
"""

from __future__ import annotations

from collections.abc import Iterator

import numpy as np

from memoradb.core.columnar.batch import Batch
from memoradb.core.columnar.columns import BoolArray, IntArray, Kind, TypedColumn, node_column, ragged_positions
from memoradb.core.numeric.arrays import distinct, run_starts, slots_of
from memoradb.core.values import INTEGER_MAX
from memoradb.storage.view import Direction

from ...plan.expr import TRUE
from ...plan.nodes import PathHop, PathStep
from ...plan.pattern import Length, hop_ends
from ..runtime.context import Context
from ..runtime.operator import ColumnUse, Frame
from ..runtime.sparse_array import SparseArray
from ..runtime.traversal import labelled
from .bidirectional import Bidirectional, shared_work
from .breadth_first import BreadthFirst, Found, Searches, some_found
from .components import within_components
from .gathering import growing
from .groups import Group, groups
from .hops import Hops
from .path_search import least_lengths
from .repetition import Repetition
from .witnessed import Witnessed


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
        if self.into or self.drops_input:
            return growing(batches, context, starts_small=frame.demand is not None)
        return batches

    def matches(self, hops: Hops, sources: IntArray, targets: IntArray | None, frame: Frame) -> Iterator[Batch]:
        if self.target is None:
            return iter((hops.batch.take(self._with_any_end(hops, sources)),))
        if targets is None:
            return self._reached(hops, sources, frame)
        return self._between(within_components(hops, sources, targets, self.high), sources, targets)

    def _with_lengths(self, batch: Batch, lengths: IntArray | int) -> Batch:
        if self.relationship is None:
            return batch
        column = TypedColumn(Kind.INTEGER, np.full(batch.length, lengths, np.int64))
        return batch.with_columns({self.relationship: column})

    # --- the searches

    def _searches(self, hops: Hops, group: Group, starts: IntArray, leaders: IntArray) -> Searches:
        """Set up one search for each of the rows ``leaders``."""
        hops, starts = hops.of_rows(leaders), starts.take(leaders)
        # ``closed_trails``, on which ``BreadthFirst`` relies, assumes that each hop is allowed both ways.
        is_one_way = self.direction is Direction.BOTH and self._test is not None and self._test.reads_ends
        if self.each_length or self.low > 1 or (self.low == 1 and is_one_way):
            return Witnessed(hops, group, starts, Length(self.low, self.high), self.each_length, self._least_lengths)
        return BreadthFirst(hops, group, starts, self.low, self.high)

    def _least_lengths(self, hops: Hops, length: Length, starts: IntArray, ends: IntArray) -> IntArray:
        names = hop_ends(self.hop_variable)
        hop = PathHop(self.hop_variable, self.types, hops.direction)
        step = PathStep(names[::-1] if hops.backwards else names, (hop,), length, self.hop_predicate or TRUE)
        return least_lengths(self.input, step, hops, starts, ends)

    # --- to any node

    def _reached(self, hops: Hops, sources: IntArray, frame: Frame) -> Iterator[Batch]:
        batch, context = hops.batch, hops.context
        if self.drops_input and frame.n == 1 and len(sources) > 1 and self._walks_suffice and hops.is_shared:
            for found in self._from_all(hops, distinct(sources)):
                yield from self._rows_of(hops, np.arange(1), np.arange(2), self._labelled(found, context))
            return
        satisfied = None if frame.demand is None or frame.n == 1 else frame.demand.satisfied
        all_rows, all_offsets = _shared(sources, apart=satisfied is not None or not hops.is_shared)
        emitted = _Emitted(self.each_length)
        for group in groups(len(all_offsets) - 1, context):
            rows, offsets = _served_by(group, all_rows, all_offsets)
            with group:
                search = self._searches(hops, group, sources, rows.take(offsets[:-1]))
                for found in search.found():
                    yield from self._rows_of(hops, rows, offsets, emitted.new(group, self._labelled(found, context)))
                    if satisfied is not None:
                        search.finish(np.flatnonzero(satisfied.take(batch.rows().take(rows))))
            emitted.end(group)

    def _with_any_end(self, hops: Hops, sources: IntArray) -> IntArray:
        """Return the rows from which a trail leads to any node with the labels."""
        context = hops.context
        if self.low == 1 and not self.target_labels and not hops.is_filtered:
            return np.flatnonzero(hops.degrees(sources))
        looks = context.kept(self, Looks) if self._may_be_set() else None
        all_rows, all_offsets = _shared(sources, apart=not hops.is_shared)
        has_end = np.zeros(len(all_offsets) - 1, np.bool_)
        for group in groups(len(has_end), context):
            rows, offsets = _served_by(group, all_rows, all_offsets)
            with group:
                search = self._searches(hops, group, sources, rows.take(offsets[:-1]))
                for found in search.found():
                    if looks is not None and (members := looks.set_for(self, hops, search.looked_at)) is not None:
                        return np.flatnonzero(members.take(sources))
                    number, _, _ = self._labelled(found, context)
                    has_end[group.first + number] = True
                    search.finish(number)
                if looks is not None:
                    looks.relationships += search.looked_at
        return np.sort(all_rows.compress(has_end.repeat(np.diff(all_offsets))))

    def _from_all(self, hops: Hops, nodes: IntArray) -> Iterator[Found]:
        """Run a single search from all of the distinct ``nodes``."""
        with Group(0, 1, hops.context) as group:
            yield from BreadthFirst(hops, group, np.zeros(1, np.int64), self.low, self.high).found_from_all(nodes)

    def _labelled(self, found: Found, context: Context) -> Found:
        for label in self.target_labels:
            found = some_found(found, np.flatnonzero(context.view.has_label(found[1], label)))
        return found

    def _rows_of(self, hops: Hops, rows: IntArray, offsets: IntArray, found: Found) -> Iterator[Batch]:
        """Join search results to the input rows that they serve, in batches of bounded size."""
        assert self.target is not None
        number, nodes, lengths = found
        if len(rows) >= len(offsets):  # some rows share a search
            repeats, number = ragged_positions(offsets, number)
            nodes = np.repeat(nodes, np.diff(repeats))
            if not isinstance(lengths, int):
                lengths = np.repeat(lengths, np.diff(repeats))
        size = hops.context.rows_max
        for start in range(0, len(number), size):
            out = hops.batch.take(rows.take(number[start : start + size]))
            out = out.with_columns({self.target: node_column(nodes[start : start + size])})
            yield self._with_lengths(out, lengths if isinstance(lengths, int) else lengths[start : start + size])

    @property
    def _walks_suffice(self) -> bool:
        """Whether every shortest walk is a trail, so that a search need not know where it began."""
        return self.low == 0 or (self.low == 1 and self.direction is not Direction.BOTH)

    def _may_be_set(self) -> bool:
        """Return whether one backward search from all labelled targets can replace the searches from the sources."""
        reads_row = self._test is not None and bool(self._test.reads)
        return bool(self.target_labels) and not reads_row and self._walks_suffice

    def sources(self, hops: Hops) -> SparseArray:
        """Return the set of nodes that reach a labelled target, using one backward search."""
        view = hops.context.view
        members = SparseArray(view.nodes_top)
        for _, nodes, _ in self._from_all(hops.reversed(), slots_of(labelled(self.target_labels, view))):
            members.put(nodes, 1)
        return members

    # --- to a bound node

    def _between(self, hops: Hops, sources: IntArray, targets: IntArray) -> Iterator[Batch]:
        """Search from both ends of each pair, and from the side with fewer nodes for the pairs that are left."""
        lengths = np.full(len(sources), -1, np.int64)
        is_open = np.ones(len(sources), np.bool_)
        if hops.components is not None and self.low:
            is_open = _has_hop(hops, sources)
            if (self.low, self.high) == (1, None) and self._test is None and self.relationship is None:
                yield hops.batch.take(np.flatnonzero(is_open))  # each hop within a component lies on a cycle
                return
        if not self.each_length and len(pairs := np.flatnonzero(sources != targets)):
            work = shared_work(hops, (sources, targets) if hops.is_shared else ())
            search = Bidirectional(
                hops.of_rows(pairs), sources.take(pairs), targets.take(pairs), self.high, work, "length"
            )
            for met in search.meetings():
                lengths[pairs.take(met.rows)] = met.length
            pairs = pairs[: search.done]
            is_open[pairs] = (lengths.take(pairs) > 0) & (lengths.take(pairs) < self.low)
            lengths[is_open] = -1
        for rows, length in self._from_one_end(hops, sources, targets, np.flatnonzero(is_open)):
            if self.each_length:
                yield self._with_lengths(hops.batch.take(rows), length)
            else:
                lengths[rows] = length
        rows = np.flatnonzero(lengths >= 0)
        yield self._with_lengths(hops.batch.take(rows), lengths.take(rows))

    def _from_one_end(
        self, hops: Hops, sources: IntArray, targets: IntArray, left: IntArray
    ) -> Iterator[tuple[IntArray, IntArray | int]]:
        """Yield those of the rows ``left`` that have a trail, with its length."""
        if not len(left):
            return
        if len(distinct(targets.take(left))) < len(distinct(sources.take(left))):
            hops, sources, targets = hops.reversed(), targets, sources
        positions, all_offsets = _shared(sources.take(left), apart=not hops.is_shared)
        all_rows = left.take(positions)
        for group in groups(len(all_offsets) - 1, hops.context):
            rows, offsets = _served_by(group, all_rows, all_offsets)
            search = self._searches(hops, group, sources, rows.take(offsets[:-1]))
            with group:
                keys = group.keys(np.arange(group.count).repeat(np.diff(offsets)), targets.take(rows))
                found = list(_arrivals(search, group, keys, stops_early=not self.each_length))
                yield from ((rows.take(places), length) for places, length in found)

    @property
    def adjacency(self) -> str:
        return "CSR, bit frontier"

    @property
    def switches(self) -> tuple[str, ...]:
        return ("reachability",)

    def describe(self) -> str:
        return f"{super().describe()}  bits"


def _has_hop(hops: Hops, nodes: IntArray) -> BoolArray:
    """Return a mask of the rows whose node has an allowed hop."""
    has_hop = np.zeros(len(nodes), np.bool_)
    for moves in hops.moves(nodes, np.arange(len(nodes))):
        has_hop[moves.source_position] = True
    return has_hop


def _arrivals(
    search: Searches, group: Group, keys: IntArray, stops_early: bool
) -> Iterator[tuple[IntArray, IntArray | int]]:
    """Yield the positions of the ``keys`` that ``search`` reaches, with the length of the trails."""
    order = keys.argsort()
    starts = run_starts(keys.take(order))
    different, offsets = keys.take(order.take(starts)), np.append(starts, len(keys))
    missing = np.bincount(different // group.top, minlength=group.count)
    wanted = group.array()
    wanted.put(different, 1)
    search.is_wanted = wanted.take
    for number, nodes, length in search.found():
        met = group.keys(number, nodes)
        if len(hits := np.flatnonzero(wanted.take(met))):
            met = met.take(hits)
            repeats, places = ragged_positions(offsets, different.searchsorted(met))
            yield order.take(places), length if isinstance(length, int) else length.take(hits).repeat(np.diff(repeats))
            if stops_early:
                missing -= np.bincount(met // group.top, minlength=group.count)
                search.finish(np.flatnonzero(missing == 0))


def _shared(sources: IntArray, apart: bool) -> tuple[IntArray, IntArray]:
    """Assign rows to searches, and return (rows, offsets): search i serves ``rows[offsets[i]:offsets[i+1]]``.

    Rows with the same source share a search unless ``apart`` is set.
    """
    if apart or len(sources) == 1:
        return np.arange(len(sources)), np.arange(len(sources) + 1)
    order = np.argsort(sources, kind="stable")
    return order, np.append(run_starts(sources.take(order)), len(sources))


def _served_by(group: Group, rows: IntArray, offsets: IntArray) -> tuple[IntArray, IntArray]:
    """Return a group's part of what ``_shared`` has returned."""
    own = offsets[group.first : group.stop + 1]
    return rows[own[0] : own[-1]], own - own[0]


class _Emitted:
    """Remembers the ends that abandoned groups have emitted, so that their searches do not emit them again.

    Holding the ends back instead would keep the consumer from stopping a search early.
    """

    def __init__(self, each_length: bool) -> None:
        self._each_length = each_length
        self._abandoned: dict[int, SparseArray] = {}
        """By length if each counts, the ends: the number of the search among all, and then the node."""
        self._recent: list[tuple[IntArray, IntArray, int]] = []

    def new(self, group: Group, found: Found) -> Found:
        """Return those of the ends that are to be emitted now."""
        number, nodes, lengths = found
        length = int(lengths) if self._each_length else 0
        if length in self._abandoned:
            is_new = self._abandoned[length].take((number + group.first) << 32 | nodes) == 0
            number, nodes, lengths = some_found(found, np.flatnonzero(is_new))
        if not group.is_confirmed:
            group.hold(2 * nodes.nbytes)
            self._recent.append((number, nodes, length))
        return number, nodes, lengths

    def end(self, group: Group) -> None:
        """Note that a group has finished, or was abandoned."""
        for number, nodes, length in self._recent if group.is_abandoned else ():
            keys = self._abandoned.setdefault(length, SparseArray(INTEGER_MAX))
            keys.put((number + group.first) << 32 | nodes, 1)
        self._recent = []


class Looks:
    """Tracks the cost of per-source searches and switches to a precomputed set of qualifying sources.

    Searches are cheap if targets are nearby, but a source that reaches no target explores everything within range. The
    set is built once the searches have examined as many relationships as their types have, so it costs no more than the
    work already done.
    """

    __slots__ = ("members", "relationships")

    def __init__(self) -> None:
        self.relationships = 0
        self.members: SparseArray | None = None

    def set_for(self, plan: Reach, hops: Hops, more: int) -> SparseArray | None:
        """Return the set of qualifying sources, or None while the searches, with ``more`` work, are cheaper."""
        if self.members is None and self.relationships + more > hops.relationship_count():
            self.members = plan.sources(hops)
        return self.members
