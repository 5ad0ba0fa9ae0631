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
    ConstantColumn,
    IntArray,
    Kind,
    PathColumn,
    RaggedColumn,
    TypedColumn,
    node_column,
    relationship_column,
)
from memoradb.core.errors import ArgumentError

from ...kernels.compile import compile_expression, compile_predicate
from ...plan.expr import TRUE, Literal, free_variables
from ...plan.nodes import SearchedPath
from ...plan.printer import show_path
from ..runtime.context import Context
from ..runtime.operator import Demand, Frame, Operator
from ..runtime.traversal import HopTest, Predicate, hop_test, with_nodes
from .automaton import Automaton, Walks, depth_first
from .bidirectional import Bidirectional
from .distances import Distances
from .selection import Selection
from .var_expand import gathered, growing

DISTANCES_MAX: Final = 1 << 21
"""Searches run together while their states times the graph's nodes stay below this number."""

PAIRS_MANY: Final = 16
"""Below this many pairs of nodes, each gets a bidirectional search."""

PAIR_ELEMENTS: Final = 8_000
"""A shared search visits about this many nodes and relationships in the time of one bidirectional search."""

COUNT_MAX: Final = 1 << 40
"""A selector's count is clipped to this, which no result reaches, so that multiples of it fit in 64 bits."""


def suits_bidirectional(path: SearchedPath) -> bool:
    """Return whether the path is one quantified relationship between bound nodes, with no condition on others."""
    if path.count is None or len(path.bound) != 2 or len(path.steps) != 3 or path.predicate != TRUE:
        return False
    first, step, last = path.steps
    if step.length is None or step.length.low > 1 or len(step.hops) != 1:
        return False
    if isinstance(path.count, Literal) and path.count.value != 1:
        return False
    return first.predicate == last.predicate == TRUE and free_variables(step.predicate).isdisjoint(step.nodes)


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
    _allowed: HopTest | None = None

    def __post_init__(self) -> None:
        path = self.path
        flipped = (path.bound[0] == path.ends[0]) == (path.count is not None)
        self._compiled = Automaton(path.steps, flipped, path.trail, path.mode)
        self._turned = cache(partial(PathSearch, self.input, replace(path, bound=path.bound[::-1]), self.live))
        self._holds = None if path.predicate == TRUE else compile_predicate(path.predicate)
        if self.bidirectional and path.steps[1].predicate != TRUE:
            self._allowed, _ = hop_test(path.steps[1].predicate, path.steps[1].hops[0].variable)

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
            else:
                found = self.selected(batch, ends, count, context)
            for out in gathered(found, context.rows_max) if frame.demand is None else found:
                for start in range(0, out.length, context.rows_max):
                    yield out.slice(start, start + context.rows_max)

    def shareable(self, batch: Batch, ends: list[IntArray]) -> list[IntArray]:
        """Return those of ``ends`` at which rows with the same node can share a search."""
        varying = {name for name in self._automaton.reads if not _is_uniform(batch.columns[name])}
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
        count = compile_expression(self.path.count)(Batch({}, 1), context).item(0)
        if type(count) is not int or count < 1:
            raise ArgumentError("The count of a path selector is an integer of 1 or more.")
        return min(count, COUNT_MAX)

    def _all(self, batch: Batch, ends: list[IntArray], demand: Demand | None, context: Context) -> Iterator[Batch]:
        def longer(walks: Walks) -> Iterator[Walks]:
            if demand is not None:
                walks = walks.take(np.flatnonzero(~demand.satisfied.take(batch.rows().take(walks.origin))))
            return self._automaton.longer(walks, batch, walks.origin, context)

        for walks in depth_first(Walks.at(ends[0]), longer, self._automaton.accepts, context):
            if len(ends) == 2:
                walks = walks.take(np.flatnonzero(walks.nodes[:, -1] == ends[1].take(walks.origin)))
            if walks := self._accepted(batch, context, walks):
                yield self._rows(batch, walks, self.live)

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
        step, test = self.path.steps[1], self._allowed
        assert step.length is not None
        hop = step.hops[0]
        search = Bidirectional(hop.types, hop.direction.reversed if self._automaton.flipped else hop.direction, context)
        with context.held() as memory:
            memory.add(search.bytes)
            for row in np.flatnonzero(ends[0] != ends[1]).tolist():
                source, target = int(ends[1][row]), int(ends[0][row])
                allowed = test and (lambda slots, row=row: test(batch, slots, np.full(len(slots), row), context))
                with closing(search.paths(source, target, step.length.high, allowed, self.path.groups)) as found:
                    for hops in found:
                        # Each hop leads to the one of its two endpoints that it does not come from.
                        both = np.bitwise_xor(*context.view.endpoints(hops.reshape(-1))).reshape(hops.shape)
                        nodes = np.bitwise_xor.accumulate(np.column_stack((np.full(len(hops), source), both)), 1)
                        walks = Walks(np.full(len(hops), row), nodes, hops, entered=(0, hops.shape[1]))
                        yield self._rows(batch, walks, self.live)
        if len(closed := np.flatnonzero(ends[0] == ends[1])):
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


def _is_uniform(column: Column) -> bool:
    """Return whether all rows are known to have the very same value."""
    if isinstance(column, TypedColumn):
        return column.kind != Kind.FLOAT and column.mask is None and bool((column.data == column.data[0]).all())
    return isinstance(column, ConstantColumn) or len(set(map(id, column.values()))) == 1
