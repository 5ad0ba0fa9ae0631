"""The operator for path patterns with a selector, a path mode or a quantified part."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import closing
from functools import cache, partial
from typing import Final

import numpy as np
from msgspec.structs import replace

from memoradb.core.arrays import distinct, first_places
from memoradb.core.batch import Batch
from memoradb.core.columns import (
    Column,
    IntArray,
    PathColumn,
    RaggedColumn,
    node_column,
    relationship_column,
)
from memoradb.core.errors import ArgumentError

from ...kernels.compile import compile_expression, compile_predicate
from ...plan.expr import TRUE, Lenient, Literal, free_variables
from ...plan.nodes import PathStep, SearchedPath
from ...plan.pattern import LISTED_HOPS_MAX
from ...plan.printer import show_path
from ..runtime.context import Context, Held, batch_bytes
from ..runtime.operator import Demand, Frame, Operator
from ..runtime.traversal import Predicate, with_nodes
from .automaton import Automaton, Walks, depth_first
from .bidirectional import Bidirectional
from .distances import Distances
from .gathering import coalesced, gathered, growing
from .hops import Hops, HopTest, is_uniform
from .selection import Selection
from .trails import MANY_PATHS_HINT, UNREACHABLE

DISTANCES_MAX: Final = 1 << 21
"""Searches run together while their states times the graph's nodes stay below this number."""

PAIRS_MANY: Final = 16
"""Below this many pairs of nodes, each gets a bidirectional search."""

PAIR_ELEMENTS: Final = 8_000
"""A shared search visits about this many nodes and relationships in the time of one bidirectional search."""

COUNT_MAX: Final = 1 << 40
"""A selector's count is clipped to this, which no result reaches, so that multiples of it fit in 64 bits."""


def suits_bidirectional(path: SearchedPath) -> bool:
    """Return whether the path is one quantified relationship between bound nodes, with no other condition."""
    if path.count is None or len(path.bound) != 2 or len(path.steps) != 3 or path.predicate != TRUE:
        return False
    first, step, last = path.steps
    if step.length is None or step.length.low > 1 or len(step.hops) != 1:
        return False
    if isinstance(path.count, Literal) and path.count.value != 1:
        return False
    return first.predicate == last.predicate == TRUE


def pays_to_share(ends: Sequence[IntArray], context: Context) -> bool:
    """Return whether one search from each distinct node of one of the ``ends`` beats a search for each pair."""
    pairs = len(ends[0]) if ends else 0
    if pairs < PAIRS_MANY:
        return False
    elements = context.view.nodes_top + context.view.statistics.relationships()
    return pairs * PAIR_ELEMENTS >= min(len(distinct(nodes)) for nodes in ends) * elements


class PathSearch(Operator):
    """Extend each row with the matches of ``path``, binding those of its variables that are ``live``.

    Without a selector, paths are enumerated from the first bound end. With one, distances are measured from that end,
    and paths are built towards it. If both ends are bound, each batch starts from the one that needs fewer searches.
    """

    input: Operator
    path: SearchedPath
    live: frozenset[str]
    bidirectional: bool = False
    _compiled: Automaton | None = None
    _turned: Callable[[], PathSearch] | None = None
    _holds: Predicate | None = None
    _test: HopTest | None = None

    def __post_init__(self) -> None:
        path = self.path
        flipped = (path.bound[0] == path.ends[0]) == (path.count is not None)
        self._compiled = Automaton(path.steps, flipped, path.trail, path.mode)
        self._turned = cache(partial(PathSearch, self.input, replace(path, bound=path.bound[::-1]), self.live))
        self._holds = None if path.predicate == TRUE else compile_predicate(path.predicate)
        if self.bidirectional and (step := path.steps[1]).predicate != TRUE:
            self._test = HopTest(step.predicate, step.hops[0].variable, step.nodes)

    @property
    def _automaton(self) -> Automaton:
        assert self._compiled is not None
        return self._compiled

    def run(self, frame: Frame, context: Context) -> Iterator[Batch]:
        count = self._count(context)
        batches = context.batches(self.input, frame)
        for batch in batches if count is None or len(self.path.bound) == 1 else growing(batches, context):
            batch, ends = with_nodes(batch, *self.path.bound)
            if not batch.length or self._automaton.longest < 0:
                continue
            if count is None:
                found = self._all(batch, ends, frame.demand if frame.n > 1 else None, context)
            elif count == 1 and self.bidirectional and not pays_to_share(self.shareable(batch, ends), context):
                found = self._from_both_ends(batch, ends, context)
            elif count == 1 and len(ends) == 2 and not self.path.groups:
                found = self._in_row_order(batch, ends, context)
            else:
                found = self.selected(batch, ends, count, context)
            yield from gathered(found, frame, context)

    def _in_row_order(self, batch: Batch, ends: list[IntArray], context: Context) -> Iterator[Batch]:
        """Find one path for each pair. Shared searches must give the same order of rows as separate ones."""
        numbered = Batch(batch.columns, batch.length, np.arange(batch.length), batch.weight)
        with context.held() as memory:
            for paths in coalesced(self.selected(numbered, ends, 1, context), 4 * batch.length):
                memory.keep_only(batch_bytes(paths))
                paths = paths.take(paths.rows().argsort(kind="stable"))
                rows = None if batch.row is None else batch.row.take(paths.rows())
                yield Batch(paths.columns, paths.length, rows, paths.weight)

    def shareable(self, batch: Batch, ends: list[IntArray]) -> list[IntArray]:
        """Return those of ``ends`` at which rows with the same node can share a search."""
        varying = {name for name in self._automaton.reads if not is_uniform(batch.columns[name])}
        return [nodes for name, nodes in zip(self.path.bound, ends, strict=True) if varying <= {name}]

    def selected(self, batch: Batch, ends: list[IntArray], count: int, context: Context) -> Iterator[Batch]:
        """Extend the rows by their ``count`` shortest paths or groups; ``ends`` holds the nodes of ``path.bound``."""
        shareable = self.shareable(batch, ends) if len(ends) == 2 else []
        start = min(shareable, key=lambda nodes: len(distinct(nodes)), default=ends[0])
        if start is ends[0]:
            return self._selected(batch, ends, bool(shareable), count, context)
        assert self._turned is not None
        return self._turned()._selected(batch, ends[::-1], True, count, context)

    def _count(self, context: Context) -> int | None:
        if self.path.count is None:
            return None
        if isinstance(self.path.count, Literal):
            count = self.path.count.value
        else:
            count = compile_expression(self.path.count)(Batch({}, 1), context).item(0)
        if type(count) is not int or count < 1:
            raise ArgumentError("The count of a path selector is an integer of 1 or more.")
        return min(count, COUNT_MAX)

    def _all(self, batch: Batch, ends: list[IntArray], demand: Demand | None, context: Context) -> Iterator[Batch]:
        automaton = self._automaton
        distances: Distances | None = None
        count = 0
        if automaton.longest > LISTED_HOPS_MAX:
            context.advise(MANY_PATHS_HINT)

        def longer(walks: Walks) -> Iterator[Walks]:
            nonlocal count, distances
            if demand is not None:
                walks = walks.take(np.flatnonzero(~demand.satisfied.take(batch.rows().take(walks.origin))))
            count += len(walks)
            # Measuring distances pays once the walks outnumber the nodes that it may have to visit.
            if distances is None and len(ends) == 2 and count > batch.length * context.view.nodes_top:
                distances = self._distances_for_pruning(batch, ends[1], context, memory)
            if distances is not None:
                left = distances.of(walks.state, walks.origin * distances.top + walks.nodes[:, -1])
                walks = walks.take(np.flatnonzero(left + walks.length <= min(automaton.longest, UNREACHABLE - 1)))
            return automaton.longer(walks, batch, walks.origin, context)

        with context.held() as memory:
            for walks in depth_first(Walks.at(ends[0]), longer, automaton.accepts, context):
                if len(ends) == 2:
                    walks = walks.take(np.flatnonzero(walks.nodes[:, -1] == ends[1].take(walks.origin)))
                if walks := self._accepted(batch, context, walks):
                    yield self._rows(batch, walks, self.live)

    def _distances_for_pruning(self, batch: Batch, ends: IntArray, context: Context, memory: Held) -> Distances | None:
        """Measure the distances to ``ends``, if they fit. That visits nodes which no match has, so it must not fail."""
        path, automaton = self.path, self._automaton
        if batch.length > max(1, DISTANCES_MAX // (context.view.nodes_top * automaton.final)):
            return None
        steps = tuple(s if s.predicate == TRUE else replace(s, predicate=Lenient(s.predicate)) for s in path.steps)
        distances = Distances(Automaton(steps, automaton.flipped, path.trail, path.mode), batch, ends, context, memory)
        distances.grow(UNREACHABLE)
        return distances

    def _selected(
        self, batch: Batch, ends: list[IntArray], shared: bool, count: int, context: Context
    ) -> Iterator[Batch]:
        automaton, top = self._automaton, context.view.nodes_top
        leaders = search_of = np.arange(batch.length)
        if shared:
            anchors, leaders = first_places(ends[0])  # rows that begin at the same node share a search
            search_of = anchors.searchsorted(ends[0])
        together = max(1, DISTANCES_MAX // (top * automaton.final))
        for first in range(0, len(leaders), together):
            some = leaders[first : first + together]
            with context.held() as memory:
                distances = Distances(automaton, batch.take(some), ends[0].take(some), context, memory)
                if len(ends) == 2:
                    rows = np.flatnonzero((search_of >= first) & (search_of < first + together))
                    keys = (search_of.take(rows) - first) * top + ends[1].take(rows)
                else:
                    keys = distances.starts()
                    rows = some.take(keys // top)
                size = context.rows_max
                for start in range(0, len(keys), size):
                    pairs = batch.take(rows[start : start + size])
                    accepted = partial(self._accepted, pairs, context)
                    chosen = Selection(
                        distances, keys[start : start + size], count, self.path.groups, accepted, context
                    )
                    yield from (self._rows(pairs, walks, self.live) for walks in chosen.paths() if walks)

    def _from_both_ends(self, batch: Batch, ends: list[IntArray], context: Context) -> Iterator[Batch]:
        """Search from both ends. A shortest walk between different nodes repeats nothing, so it suits every mode."""
        step, flipped = self.path.steps[1], self._automaton.flipped
        assert step.length is not None
        hop = step.hops[0]
        subgraph = Hops(hop.types or None, hop.direction, batch, context, self._test)
        with context.held() as memory:
            search = Bidirectional(subgraph.reversed() if flipped else subgraph, memory)
            for row, (target, source) in enumerate(zip(ends[0].tolist(), ends[1].tolist(), strict=True)):
                if source == target:
                    if not step.length.low:
                        empty = Walks.at(ends[0][row : row + 1], np.array([row]))
                        yield self._rows(batch, replace(empty, entered=(0, 0)), self.live)
                    continue
                with closing(search.paths(row, source, target, step.length.high, self.path.groups)) as found:
                    for hops in found:
                        # Each hop leads to the one of its two endpoints that it does not come from.
                        both = np.bitwise_xor(*context.view.endpoints(hops.reshape(-1))).reshape(hops.shape)
                        nodes = np.bitwise_xor.accumulate(np.column_stack((np.full(len(hops), source), both)), 1)
                        walks = Walks(np.full(len(hops), row), nodes, hops, entered=(0, hops.shape[1]))
                        yield self._rows(batch, walks, self.live)
        if step.length.low and len(closed := np.flatnonzero(ends[0] == ends[1])):
            yield from self.selected(batch.take(closed), [end.take(closed) for end in ends], 1, context)

    def _accepted(self, batch: Batch, context: Context, walks: Walks) -> Walks:
        if self._holds is None or not walks:
            return walks
        rows = self._rows(batch, walks, free_variables(self.path.predicate))
        return walks.take(self._holds(Batch(rows.columns, rows.length), context))

    def _rows(self, batch: Batch, walks: Walks, wanted: frozenset[str]) -> Batch:
        """Return the input row of each path, extended by the ``wanted`` variables."""
        nodes, hops, entered = walks.nodes, walks.relationships, walks.entered
        if self._automaton.flipped:
            nodes, hops, entered = nodes[:, ::-1], hops[:, ::-1], [walks.length - at for at in reversed(entered)]
        offsets = np.arange(len(walks) + 1)
        columns: dict[str, Column] = {}
        if self.path.variable in wanted:
            columns[self.path.variable] = PathColumn(offsets * walks.length, nodes.ravel(), hops.ravel(), None)
        passed = 0
        for step in self.path.steps:
            passed += not step.hops
            relationships = [hop.variable for hop in step.hops]
            for names, slots, make in ((step.nodes, nodes, node_column), (relationships, hops, relationship_column)):
                for i, name in enumerate(names):
                    if name in wanted and step.length is None:
                        columns[name] = make(slots[:, entered[passed - 1] + i].copy())
                    elif name in wanted:
                        each = slots[:, entered[passed - 1] + i : entered[passed] + i : len(step.hops)]
                        columns[name] = RaggedColumn(offsets * each.shape[1], make(each.ravel()))
        return batch.take(walks.origin).with_columns(columns)

    @property
    def adjacency(self) -> str:
        if self.bidirectional:
            return "CSR, bit frontiers from both ends"
        return "CSR, paths" if self.path.count is None else "CSR, paths guided by distances"

    @property
    def switches(self) -> tuple[str, ...]:
        return ("bidirectional_selector",) if self.bidirectional else ()

    def describe(self) -> str:
        return show_path(self.path)


def least_lengths(input: Operator, step: PathStep, hops: Hops, starts: IntArray, ends: IntArray) -> IntArray:
    """Return for each row of ``hops`` the length of a shortest trail of a repeated ``step``, or 0 if there is none."""
    variable = step.hops[0].variable
    path = SearchedPath.shortest(" path", " start", step, " end", groups=False)
    reads = () if hops.test is None else hops.test.reads
    pairs = Batch({name: hops.batch.columns[name] for name in reads}, len(starts), np.arange(len(starts)))
    lengths = np.zeros(len(starts), np.int64)
    for found in PathSearch(input, path, frozenset((variable,))).selected(pairs, [starts, ends], 1, hops.context):
        lists = found.columns[variable]
        assert isinstance(lists, RaggedColumn)
        lengths[found.rows()] = np.diff(lists.offsets)
    return lengths
