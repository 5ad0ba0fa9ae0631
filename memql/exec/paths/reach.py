"""Reachability: find the distinct endpoints of a variable-length pattern without enumerating its trails.

A trail repeats no relationship; a walk may. If ``low`` is 0 or 1 and the hop predicate depends only on the hop and the
input row, trails and walks of ``low`` to ``high`` hops have the same endpoints:

- Every trail is a walk.
- Removing the cycles from a walk of at most k hops to another node leaves a path of 1 to k hops, which is a trail.
- A directed walk back to its start reduces in the same way to a simple cycle, which is a trail of at least one hop. An
  undirected walk, however, can leave and return over one relationship. For undirected patterns with ``low`` 1, the
  start is therefore an endpoint only if it lies on a cycle, which ``closed_trails`` checks separately.

The equivalence fails if ``low`` is 2 or more: the walk a-b-a-b has no corresponding trail of two or three hops. It also
fails if the trail must avoid other relationships of the pattern. ``is_reachability`` tests these conditions.
Multiplicities are lost, so the consumer must be insensitive to duplicates (``optimize.distinct_rows``).

Breadth-first searches from several nodes run together as long as their shared visited set stays small. Each step
expands a bounded number of relationships, so that the statement can be cancelled.
"""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial
from typing import Final

import numpy as np

from memoradb.core.arrays import distinct, run_starts, slots_of
from memoradb.core.batch import Batch
from memoradb.core.columns import BoolArray, IntArray, node_column, ragged_positions
from memoradb.storage.view import Direction

from ...plan.expr import Expr
from ..runtime.context import Context
from ..runtime.operator import Frame, Operator
from ..runtime.scratch import Scratch
from ..runtime.traversal import HopTest, arrow, hop_test, labelled, with_nodes
from .bidirectional import Bidirectional
from .breadth_first import BreadthFirst
from .closed_trails import Allowed
from .var_expand import gathered

MARK_BYTES: Final = 1 << 24
"""The maximum size of a shared visited set, in bytes; larger arrays gain little from CPU caches."""

SEARCHES_MAX: Final = 4_096
"""The maximum number of searches that run together."""

TWO_SIDED_NODES_MIN: Final = 4_096
"""The minimum graph size, in nodes, for bidirectional search; smaller graphs are cheap to search in full."""

TWO_SIDED_ROWS_MAX: Final = 64
"""The maximum pairs per shared endpoint for bidirectional search: a pair takes 0.2 ms, a full search 20 ms."""


def is_reachability(low: int, high: int | None, list_is_read: bool, apart: bool) -> bool:
    """Return whether breadth-first search finds exactly the distinct endpoints of a variable-length pattern.

    Args:
        low: the minimum number of hops.
        high: the maximum number of hops, or None if unbounded.
        list_is_read: whether the query reads the list of relationships.
        apart: whether those relationships must differ from others in the pattern.
    """
    return low in (0, 1) and (high is None or high >= low) and not list_is_read and not apart


class Reach(Operator):
    """Emit, for each input row, the distinct nodes that are ``low`` to ``high`` hops away from ``source``.

    If ``target`` is None, keep the rows that reach any node. If ``into`` is set, ``target`` is already bound and the
    rows that reach it are kept.
    """

    input: Operator
    source: str
    target: str | None
    types: tuple[str, ...]
    direction: Direction
    low: int
    high: int | None
    hop_variable: str | None = None
    hop_predicate: Expr | None = None
    target_labels: tuple[str, ...] = ()
    into: bool = False
    _allowed: HopTest | None = None
    _reads: tuple[str, ...] = ()

    def __post_init__(self) -> None:
        self._allowed, self._reads = hop_test(self.hop_predicate, self.hop_variable)

    @property
    def makes_rows(self) -> bool:
        return not self.into and self.target is not None

    def run(self, frame: Frame, context: Context) -> Iterator[Batch]:
        for batch in context.batches(self.input, frame):
            bound = (self.target,) if self.into and self.target is not None else ()
            batch, (sources, *ends) = with_nodes(batch, self.source, *bound)
            targets = ends[0] if ends else None
            if not batch.length:
                continue
            found = (
                self._reached(batch, sources, frame, context)
                if targets is None
                else self._pairs(batch, sources, targets, context)
            )
            yield from gathered(found, context.rows_max)

    def _reached(self, batch: Batch, sources: IntArray, frame: Frame, context: Context) -> Iterator[Batch]:
        satisfied = None if frame.demand is None or frame.n == 1 else frame.demand.satisfied
        most = _side_by_side(context)
        looks = context.kept(self, Looks) if self._may_be_set() else None
        first = most if looks is None else 1
        for rows in _shared(sources, most, bool(self._reads) or satisfied is not None, first):
            if looks is not None and (members := looks.set_for(self, context)) is not None:
                hits = rows[0].compress(members.take(sources.take(rows[0])))
                if len(hits):
                    yield batch.take(hits)
                continue
            group = _Group(self, self.direction, batch, sources, rows, satisfied, context)
            with context.held() as memory:
                memory.add(context.view.nodes_top * group.searches)
                yield from group.batches(looks)

    def _may_be_set(self) -> bool:
        """Return whether one backward search from all labelled targets can replace the searches from the sources.

        The result must depend only on the source. Undirected patterns with ``low`` 1 are excluded, because the backward
        walk could leave and return over one relationship, which is not a trail.
        """
        backwards_too = self.direction is not Direction.BOTH or self.low == 0
        return self.target is None and bool(self.target_labels) and not self._reads and backwards_too

    def sources(self, context: Context) -> BoolArray:
        """Return a mask, by slot, of the nodes that reach a labelled target, using one backward search."""
        view = context.view
        ends = slots_of(labelled(self.target_labels, view))
        allowed = self.allowed_on(Batch({}, 1), context)
        members = np.zeros(view.nodes_top, np.bool_)
        one, hops = np.zeros(1, np.int64), (self.low, self.high)
        search = BreadthFirst(self.types, self.direction.reversed, hops, one, allowed, lambda _: None, context)
        for _, nodes in search.found_from(np.zeros(len(ends), np.int64), ends):
            members[nodes] = True
        return members

    def _pairs(self, batch: Batch, sources: IntArray, targets: IntArray, context: Context) -> Iterator[Batch]:
        """Yield the rows whose target is reachable, searching bidirectionally or from the smaller side."""
        starts, ends, direction = sources, targets, self.direction
        from_sources, from_targets = len(distinct(sources)), len(distinct(targets))
        if from_targets < from_sources:
            starts, ends, direction = targets, sources, direction.reversed
        rows = np.arange(batch.length)
        searches = min(from_sources, from_targets)
        if context.view.nodes_top >= TWO_SIDED_NODES_MIN and len(rows) <= TWO_SIDED_ROWS_MAX * searches:
            apart = np.flatnonzero(sources != targets)
            yield from self._two_sided(batch, sources, targets, apart, context)
            rows = np.flatnonzero(sources == targets)
            batch, starts, ends = batch.take(rows), starts.take(rows), ends.take(rows)
        for some in _shared(starts, _side_by_side(context), bool(self._reads)):
            group = _Group(self, direction, batch, starts, some, None, context)
            with context.held() as memory:
                memory.add(2 * context.view.nodes_top * group.searches)
                yield from group.into(ends)

    def _two_sided(
        self, batch: Batch, sources: IntArray, targets: IntArray, rows: IntArray, context: Context
    ) -> Iterator[Batch]:
        if not len(rows):
            return
        search = Bidirectional(self.types, self.direction, context)
        with context.held() as memory:
            memory.add(search.bytes)
            for row in rows.tolist():
                context.check()
                allowed = self.allowed_on(batch, context)
                here = None if allowed is None else partial(_on_row, allowed, row)
                if search.reaches(int(sources[row]), int(targets[row]), self.high, here):
                    yield batch.slice(row, row + 1)

    def allowed_on(self, batch: Batch, context: Context) -> Allowed | None:
        """Bind the hop predicate to the rows of ``batch``; return None if there is no predicate."""
        test = self._allowed
        if test is None:
            return None
        return lambda relationships, rows: test(batch, relationships, rows, context)

    @property
    def adjacency(self) -> str:
        return "CSR, bit frontier"

    @property
    def switches(self) -> tuple[str, ...]:
        return ("reachability",)

    def describe(self) -> str:
        high = "" if self.high is None else self.high
        length = f"*{self.low}..{high}"
        return arrow(self.source, None, self.target, self.types, self.direction, self.target_labels, length) + "  bits"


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


def _on_row(allowed: Allowed, row: int, relationships: IntArray) -> IntArray:
    return allowed(relationships, np.full(len(relationships), row, np.int64))


def _side_by_side(context: Context) -> int:
    """Return the number of searches that may share one visited set."""
    return max(1, min(MARK_BYTES // max(context.view.nodes_top, 1), SEARCHES_MAX, context.rows_max))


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

    def set_for(self, plan: Reach, context: Context) -> BoolArray | None:
        """Return the mask of qualifying sources, or None while individual searches are still cheaper."""
        if self.members is None and self.relationships > context.view.statistics.relationships():
            self.members = plan.sources(context)
        return self.members


class _Group:
    """A group of searches that run together, and the input rows that each one serves."""

    def __init__(
        self,
        plan: Reach,
        direction: Direction,
        batch: Batch,
        starts: IntArray,
        rows: tuple[IntArray, IntArray],
        satisfied: BoolArray | None,
        context: Context,
    ) -> None:
        """Take each row's start node in ``starts`` and one result of ``_shared`` in ``rows``."""
        self._plan = plan
        self._direction = direction
        self._batch = batch
        self._rows, self._offsets = rows
        self.searches = len(self._offsets) - 1
        self._starts = starts.take(self._rows.take(self._offsets[:-1]))
        self._satisfied = satisfied
        self._context = context

    def batches(self, looks: Looks | None) -> Iterator[Batch]:
        """Run the searches and yield their output rows."""
        plan, context = self._plan, self._context
        if plan.target is None and plan.low == 1 and not plan.target_labels and plan.hop_predicate is None:
            degrees = context.view.degrees(self._starts, plan.types or None, self._direction)
            yield from self._rows_of(np.flatnonzero(degrees), None)
            return
        search = self._search()
        for number, nodes in search.found():
            for label in plan.target_labels:
                kept = np.flatnonzero(context.view.has_label(nodes, label))
                number, nodes = number.take(kept), nodes.take(kept)
            if plan.target is None:
                number = search.finish(number)
            if len(number):
                yield from self._rows_of(number, None if plan.target is None else nodes)
        if looks is not None:
            looks.relationships += search.looked_at

    def into(self, ends: IntArray) -> Iterator[Batch]:
        """Yield the rows that reach their node in ``ends``. A search stops once all its rows are answered."""
        top = self._context.view.nodes_top
        number = np.repeat(np.arange(self.searches), np.diff(self._offsets))
        keys = number * top + ends.take(self._rows)
        order = np.argsort(keys, kind="stable")
        keys, rows = keys.take(order), self._rows.take(order)
        wanted = Scratch(self.searches * top, np.bool_)
        wanted.put(keys, True)
        # Rows can share an endpoint, so count the distinct endpoints that each search has yet to find.
        left = np.bincount(distinct(keys) // top, minlength=self.searches)
        search = self._search()
        for found_by, nodes in search.found():
            met = found_by * top + nodes
            met = met.compress(wanted.array.take(met))
            if not len(met):
                continue
            left -= np.bincount(met // top, minlength=self.searches)
            search.finish(np.flatnonzero(left == 0))
            first = np.searchsorted(keys, met, "left")
            counts = np.searchsorted(keys, met, "right") - first
            total = np.cumsum(counts)
            places = np.repeat(first - (total - counts), counts) + np.arange(int(total[-1]))
            hits = rows.take(places)
            for start in range(0, len(hits), self._context.rows_max):
                yield self._batch.take(hits[start : start + self._context.rows_max])

    def _search(self) -> BreadthFirst:
        allowed = self._plan.allowed_on(self._batch, self._context)

        def of_search(relationships: IntArray, number: IntArray) -> IntArray:
            assert allowed is not None
            return allowed(relationships, self._rows.take(self._offsets.take(number)))

        plan = self._plan
        return BreadthFirst(
            plan.types,
            self._direction,
            (plan.low, plan.high),
            self._starts,
            None if allowed is None else of_search,
            self._wanting,
            self._context,
        )

    def _rows_of(self, number: IntArray, nodes: IntArray | None) -> Iterator[Batch]:
        """Join search results to their input rows and yield batches of bounded size."""
        size = self._context.rows_max
        if len(self._rows) == self.searches:
            rows = self._rows.take(number)
        else:
            offsets, inner = ragged_positions(self._offsets, number)
            rows = self._rows.take(inner)
            nodes = None if nodes is None else np.repeat(nodes, np.diff(offsets))
        for start in range(0, len(rows), size):
            out = self._batch.take(rows[start : start + size])
            if nodes is not None and self._plan.target is not None:
                out = out.with_columns({self._plan.target: node_column(nodes[start : start + size])})
            yield out

    def _wanting(self, number: IntArray) -> IntArray | None:
        """Return the positions of the searches whose argument row needs more results, or None for all."""
        if self._satisfied is None:
            return None
        return np.flatnonzero(~self._satisfied.take(self._batch.rows().take(self._rows.take(number))))
