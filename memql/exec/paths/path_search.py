"""The operator for path patterns with a selector, a path mode or a quantified part."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from functools import cache, partial
from typing import Final

import numpy as np
from msgspec.structs import replace

from memoradb.core.columnar.batch import Batch
from memoradb.core.columnar.columns import (
    Column,
    IntArray,
    PathColumn,
    RaggedColumn,
    node_column,
    relationship_column,
)
from memoradb.core.errors import ArgumentError
from memoradb.core.numeric.arrays import distinct, first_places
from memoradb.storage.view import GraphView

from ...kernels.compile import compile_expression, compile_predicate
from ...plan.expr import TRUE, Lenient, Literal, free_variables
from ...plan.nodes import PathStep, SearchedPath
from ...plan.pattern import LISTED_HOPS_MAX
from ...plan.printer import show_path
from ..runtime.context import Context, batch_bytes
from ..runtime.operator import Demand, Frame, Operator
from ..runtime.traversal import Predicate, with_nodes
from .any_path import AnyPath, Watch
from .automaton import Automaton, Walks, depth_first
from .bidirectional import Bidirectional, shared_work
from .distances import Distances
from .gathering import coalesced, gathered, growing
from .groups import FIRST_SEARCHES, Group, groups
from .hops import Hops, HopTest, is_uniform, relationships_with
from .long_walks import LongWalks, SingleMoves
from .selection import Selection
from .trails import MANY_PATHS_HINT, UNREACHABLE

DISTANCES_MAX: Final = 1 << 21
"""The most distances that are measured for all rows at once, if they only serve to list fewer paths."""

SHARED_COST: Final = 2
"""A search that is guided by distances takes this many times as long for a relationship as a bidirectional one."""

COUNT_MAX: Final = 1 << 40
"""A selector's count is clipped to this, which no result reaches, so that multiples of it fit in 64 bits."""


def suits_bidirectional(path: SearchedPath) -> bool:
    """Return whether the path is one quantified relationship between bound nodes, of which the shortest is wanted."""
    if path.count is None or len(path.bound) != 2 or len(path.steps) != 3:
        return False
    first, step, last = path.steps
    if step.length is None or len(step.hops) != 1 or (isinstance(path.count, Literal) and path.count.value != 1):
        return False
    return first.predicate == last.predicate == TRUE


def nodes_in_reach(path: SearchedPath, view: GraphView) -> int:
    """Bound the nodes that one search visits. Nodes without a relationship of the path's types do not count."""
    hops = [hop for step in path.steps for hop in step.hops]
    types = {type for hop in hops for type in hop.types} if all(hop.types for hop in hops) else None
    return min(view.nodes_top, relationships_with(types, view) + 1)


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
    _unselected: Callable[[], PathSearch] | None = None
    _holds: Predicate | None = None
    _test: HopTest | None = None

    def __post_init__(self) -> None:
        path = self.path
        flipped = (path.bound[0] == path.ends[0]) == (path.count is not None)
        self._compiled = Automaton(path.steps, flipped, path.trail, path.mode)
        self._turned = cache(partial(PathSearch, self.input, replace(path, bound=path.bound[::-1]), self.live))
        self._unselected = cache(partial(PathSearch, self.input, replace(path, count=None), self.live))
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
        if count is not None and len(self.path.bound) == 2:
            batches = growing(batches, context, starts_small=frame.demand is not None)
        for batch in batches:
            batch, ends = with_nodes(batch, *self.path.bound)
            if not batch.length or self._automaton.longest < 0:
                continue
            if count is None:
                found = self._all(batch, ends, frame.demand if frame.n > 1 else None, context)
            else:
                search = self._from_both_ends if count == 1 and self.bidirectional else partial(self.selected, count)
                if count == 1 and len(ends) == 2 and not self.path.groups and batch.length > 1:
                    found = _in_row_order(search, batch, ends, context)
                else:
                    found = search(batch, ends, context)
            yield from gathered(found, frame, context)

    def shareable(self, batch: Batch, ends: list[IntArray]) -> list[IntArray]:
        """Return those of ``ends`` at which rows with the same node can share a search."""
        varying = {name for name in self._automaton.reads if not is_uniform(batch.columns[name])}
        return [nodes for name, nodes in zip(self.path.bound, ends, strict=True) if varying <= {name}]

    def selected(self, count: int, batch: Batch, ends: list[IntArray], context: Context) -> Iterator[Batch]:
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

    @property
    def _reads_only_ends(self) -> bool:
        inner = {self.path.variable, *self.path.variables} - set(self.path.ends)
        return inner.isdisjoint(self.live | free_variables(self.path.predicate))

    def _all(self, batch: Batch, ends: list[IntArray], demand: Demand | None, context: Context) -> Iterator[Batch]:
        if self._automaton.longest > LISTED_HOPS_MAX:
            context.advise(MANY_PATHS_HINT)
        return (self._rows(batch, walks, self.live) for walks in self._listed(batch, ends, demand, context))

    def _listed(
        self,
        batch: Batch,
        ends: list[IntArray],
        demand: Demand | None,
        context: Context,
        watch: Watch | None = None,
    ) -> Iterator[Walks]:
        """Yield all paths. ``watch`` sees each walk before it is extended."""
        automaton = self._automaton
        distances: Distances | None = None
        count, visits_max = 0, batch.length * nodes_in_reach(self.path, context.view)
        may_prune = len(ends) == 2 and (batch.length == 1 or visits_max * automaton.final <= DISTANCES_MAX)
        longest = min(automaton.longest, UNREACHABLE - 1)
        arguments = batch.rows()
        distance_of: Callable[[int, int], int] | None = None

        def count_walks(walks: int) -> None:
            nonlocal count, distances, distance_of
            count += walks
            # Measuring distances pays once the walks outnumber the nodes that it may have to visit.
            if distances is None and may_prune and count > visits_max:
                distances = self._distances_for_pruning(batch, ends[1], context, group)
                distance_of = distances.reader()

        def admits(row: int, state: int, node: int, length: int) -> bool:
            if state == automaton.final:
                return len(ends) == 1 or node == ends[1].item(row)
            if demand is not None and demand.satisfied.item(arguments.item(row)):
                return False
            count_walks(1)
            if watch is not None:
                watch(None)
            return distance_of is None or length + distance_of(state, row << 32 | node) <= longest

        def longer(walks: Walks) -> Iterator[Walks]:
            if demand is not None:
                walks = walks.take(np.flatnonzero(~demand.satisfied.take(arguments.take(walks.origin))))
            count_walks(len(walks))
            if watch is not None:
                watch(walks)
            if distances is not None:
                left = distances.of(walks.state, group.keys(walks.origin, walks.nodes[:, -1]))
                walks = walks.take(np.flatnonzero(left + walks.length <= longest))
            return automaton.longer(walks, batch, walks.origin, context)

        moves = SingleMoves(automaton, batch, context)
        in_loop = LongWalks(moves, np.arange(batch.length), admits, self._reads_only_ends).extended
        with Group.whole(batch.length, context) as group:
            for walks in depth_first(Walks.at(ends[0]), longer, automaton.accepts, context, in_loop):
                if len(ends) == 2:
                    walks = walks.take(np.flatnonzero(walks.nodes[:, -1] == ends[1].take(walks.origin)))
                if walks := self._accepted(batch, context, walks):
                    yield walks

    def _distances_for_pruning(self, batch: Batch, ends: IntArray, context: Context, group: Group) -> Distances:
        """Measure the distances to ``ends``. That visits nodes which no match has, so it must not fail."""
        path, automaton = self.path, self._automaton
        steps = tuple(s if s.predicate == TRUE else replace(s, predicate=Lenient(s.predicate)) for s in path.steps)
        distances = Distances(Automaton(steps, automaton.flipped, path.trail, path.mode), batch, ends, context, group)
        distances.grow(UNREACHABLE)
        return distances

    def _selected(
        self, batch: Batch, ends: list[IntArray], shared: bool, count: int, context: Context
    ) -> Iterator[Batch]:
        leaders = search_of = np.arange(batch.length)
        if shared:
            anchors, leaders = first_places(ends[0])  # rows that begin at the same node share a search
            search_of = anchors.searchsorted(ends[0])
        for group in groups(len(leaders), context, FIRST_SEARCHES):
            with group:
                some = leaders[group.first : group.stop]
                distances = Distances(self._automaton, batch.take(some), ends[0].take(some), context, group)
                if len(ends) == 2:
                    rows = np.flatnonzero((search_of >= group.first) & (search_of < group.stop))
                    keys = group.keys(search_of.take(rows) - group.first, ends[1].take(rows))
                else:
                    if count == 1 and not self.path.groups and self._reads_only_ends:
                        reached, keys = self._any_path_ends(distances, context)
                        group.confirm()
                        yield from self._end_rows(distances, reached, context)
                    else:
                        keys = distances.starts()
                        group.confirm()  # all distances are known
                    rows = some.take(keys // group.top)
                yield from group.when_confirmed(self._chosen(batch, rows, distances, keys, count, context))

    def _any_path_ends(self, distances: Distances, context: Context) -> tuple[IntArray, IntArray]:
        """Return the keys to which a path leads, and those that are undecided, whose distances are then known."""
        assert self._unselected is not None
        listing = partial(self._unselected()._listed, distances.batch, [distances.ends], None, context)
        return AnyPath(self.path, distances).ends(listing)

    def _end_rows(self, distances: Distances, keys: IntArray, context: Context) -> Iterator[Batch]:
        """Return the row of each key's search, extended by its node."""
        first, last = self.path.ends
        free_end = last if self.path.bound[0] == first else first
        for start in range(0, len(keys), context.rows_max):
            searches, nodes = distances.group.visits(keys[start : start + context.rows_max])
            rows = distances.batch.take(searches)
            yield rows.with_columns({free_end: node_column(nodes)}) if free_end in self.live else rows

    def _chosen(
        self, batch: Batch, rows: IntArray, distances: Distances, keys: IntArray, count: int, context: Context
    ) -> Iterator[Batch]:
        """Extend each of ``rows`` by the selected paths from its key."""
        size = context.rows_max
        for start in range(0, len(keys), size):
            pairs = batch.take(rows[start : start + size])
            accepted = partial(self._accepted, pairs, context)
            chosen = Selection(distances, keys[start : start + size], count, self.path.groups, accepted, context)
            yield from (self._rows(pairs, walks, self.live) for walks in chosen.paths() if walks)

    def _from_both_ends(self, batch: Batch, ends: list[IntArray], context: Context) -> Iterator[Batch]:
        """Search from both ends. A shortest walk between different nodes repeats nothing, so it suits every mode.

        Only the pairs whose shortest walk is too short, or fails the condition on whole paths, need the general search.
        """
        step, (targets, sources) = self.path.steps[1], ends
        assert step.length is not None
        is_open = sources == targets
        if not step.length.low and len(rows := np.flatnonzero(is_open)):
            empty = self._accepted(batch, context, replace(Walks.at(sources.take(rows), rows), entered=(0, 0)))
            is_open[empty.origin] = False
            yield self._rows(batch, empty, self.live)
        pairs = np.flatnonzero(sources != targets)
        hops = Hops(step.hops[0].types or None, step.hops[0].direction, batch, context, self._test).of_rows(pairs)
        search = Bidirectional(
            hops.reversed() if self._automaton.flipped else hops,
            sources.take(pairs),
            targets.take(pairs),
            step.length.high,
            SHARED_COST * shared_work(hops, self.shareable(batch, ends)),
            "all" if self.path.groups else "one",
        )
        for met in search.meetings():
            is_open[pairs.take(met.rows)] = True
            for rows, relationships in met.paths(context) if met.length >= step.length.low else ():
                rows = pairs.take(rows)
                walks = self._accepted(batch, context, Walks.along(rows, sources.take(rows), relationships, context))
                is_open[walks.origin] = False
                yield self._rows(batch, walks, self.live)
        is_open[pairs[search.done :]] = True
        if len(rows := np.flatnonzero(is_open)):
            yield from self.selected(1, batch.take(rows), [end.take(rows) for end in ends], context)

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


def _in_row_order(
    search: Callable[[Batch, list[IntArray], Context], Iterator[Batch]],
    batch: Batch,
    ends: list[IntArray],
    context: Context,
) -> Iterator[Batch]:
    """Find one path for each pair, and keep the order of the rows however the searches are grouped."""
    numbered = Batch(batch.columns, batch.length, np.arange(batch.length), batch.weight)
    with context.held() as memory:
        for paths in coalesced(search(numbered, ends, context), 4 * batch.length):
            memory.keep_only(batch_bytes(paths))
            paths = paths.take(paths.rows().argsort(kind="stable"))
            rows = None if batch.row is None else batch.row.take(paths.rows())
            yield Batch(paths.columns, paths.length, rows, paths.weight)


def least_lengths(input: Operator, step: PathStep, hops: Hops, starts: IntArray, ends: IntArray) -> IntArray:
    """Return for each row of ``hops`` the length of a shortest trail of a repeated ``step``, or 0 if there is none."""
    variable = step.hops[0].variable
    path = SearchedPath.shortest(" path", " start", step, " end", groups=False)
    reads = () if hops.test is None else hops.test.reads
    pairs = Batch({name: hops.batch.columns[name] for name in reads}, len(starts), np.arange(len(starts)))
    lengths = np.zeros(len(starts), np.int64)
    for found in PathSearch(input, path, frozenset((variable,))).selected(1, pairs, [starts, ends], hops.context):
        lists = found.columns[variable]
        assert isinstance(lists, RaggedColumn)
        lengths[found.rows()] = np.diff(lists.offsets)
    return lengths
