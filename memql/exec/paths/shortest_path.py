"""The shortest-path operator. It searches with ``bidirectional``, or with ``path_search`` for many pairs."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import closing
from functools import cache

import numpy as np

from memoradb.core.batch import Batch
from memoradb.core.columns import IntArray, RaggedColumn, relationship_column
from memoradb.storage.view import Direction

from ...plan.expr import TRUE, Expr, Literal
from ...plan.nodes import PathHop, PathStep, SearchedPath
from ...plan.pattern import Length
from ...syntax.ast_pattern import PathMode
from ..runtime.context import Context, batch_bytes
from ..runtime.operator import Frame, Operator
from ..runtime.traversal import HopTest, arrow, hop_test, with_nodes
from .bidirectional import Allowed, Bidirectional
from .path_search import PathSearch, pays_to_share
from .var_expand import gathered, growing


class ShortestPath(Operator):
    """Find one shortest path, or ``all`` of them, between two bound nodes; drop rows that have none.

    ``reversed`` means that the pattern was written with ``<-``, so relationships are listed from target to source.
    """

    input: Operator
    source: str
    target: str
    relationship: str
    types: tuple[str, ...]
    direction: Direction
    low: int
    high: int | None
    all: bool = False
    hop_variable: str | None = None
    hop_predicate: Expr | None = None
    reversed: bool = False
    _allowed: HopTest | None = None
    _shared: Callable[[], PathSearch] | None = None

    def __post_init__(self) -> None:
        self._allowed, _ = hop_test(self.hop_predicate, self.hop_variable)
        self._shared = cache(self._as_search)

    def _as_search(self) -> PathSearch:
        first, last = ends = (self.target, self.source) if self.reversed else (self.source, self.target)
        hop = PathHop(self._hop, self.types, self.direction.reversed if self.reversed else self.direction)
        step = PathStep((" before", " after"), (hop,), Length(0, self.high), self.hop_predicate or TRUE)
        # A shortest walk repeats nothing, so it need not be checked for being a trail.
        steps = (PathStep((first,)), step, PathStep((last,)))
        path = SearchedPath(" path", steps, TRUE, PathMode.WALK, False, Literal(1), self.all, ends)
        return PathSearch(self.input, path, frozenset((self._hop,)))

    @property
    def _hop(self) -> str:
        return self.hop_variable or self.relationship

    def run(self, frame: Frame, context: Context) -> Iterator[Batch]:
        for batch in growing(context.batches(self.input, frame), context):
            batch, (sources, targets) = with_nodes(batch, self.source, self.target)
            if not batch.length:
                continue
            if self.low <= 1 and self._shares(batch, [sources, targets], context):
                yield from self._together(batch, sources, targets, context)
                continue
            search = Bidirectional(self.types, self.direction, context)
            with context.held() as memory:
                memory.add(search.bytes)
                yield from gathered(self._found(batch, sources, targets, search, context), context.rows_max)

    def _shares(self, batch: Batch, ends: list[IntArray], context: Context) -> bool:
        assert self._shared is not None
        return pays_to_share(ends, context) and pays_to_share(
            self._shared().shareable(batch, ends[:: -1 if self.reversed else 1]), context
        )

    def _together(self, batch: Batch, sources: IntArray, targets: IntArray, context: Context) -> Iterator[Batch]:
        """Search once from each node of the smaller side. Single paths keep the order of their rows."""
        assert self._shared is not None
        rows = np.flatnonzero(sources != targets) if self.low else np.arange(batch.length)
        if not len(rows):
            return
        ends = [nodes.take(rows) for nodes in ((targets, sources) if self.reversed else (sources, targets))]
        pairs = Batch(batch.columns, batch.length, np.arange(batch.length)).take(rows)
        found = (
            Batch({self._hop: x.columns[self._hop]}, x.length, x.row)
            for x in self._shared().selected(pairs, ends, 1, context)
        )
        with context.held() as memory:
            for paths in gathered(found, context.rows_max if self.all else 4 * batch.length):
                memory.keep_only(batch_bytes(paths))
                order = paths.rows().argsort(kind="stable")
                for start in range(0, paths.length, context.rows_max):
                    some = paths.take(order[start : start + context.rows_max])
                    yield batch.take(some.rows()).with_columns({self.relationship: some.columns[self._hop]})

    def _found(
        self, batch: Batch, sources: IntArray, targets: IntArray, search: Bidirectional, context: Context
    ) -> Iterator[Batch]:
        for row, (source, target) in enumerate(zip(sources.tolist(), targets.tolist(), strict=True)):
            context.check()
            if source == target:
                if self.low == 0:
                    yield self._with_paths(batch, row, np.zeros((1, 0), np.int64))
                continue
            allowed = self._filter(batch, row, context)
            with closing(search.paths(source, target, self.high, allowed, self.all)) as found:
                for paths in found:
                    if paths.shape[1] < self.low:
                        break  # the shortest paths are below the minimum length, so nothing matches
                    for start in range(0, len(paths), context.rows_max):
                        yield self._with_paths(batch, row, paths[start : start + context.rows_max])

    def _with_paths(self, batch: Batch, row: int, paths: IntArray) -> Batch:
        """Repeat one input row for each of its paths."""
        count, hops = paths.shape
        if self.reversed:
            paths = paths[:, ::-1]
        column = RaggedColumn(np.arange(count + 1) * hops, relationship_column(paths.reshape(-1)))
        return batch.take(np.full(count, row, np.int64)).with_columns({self.relationship: column})

    def _filter(self, batch: Batch, row: int, context: Context) -> Allowed | None:
        test = self._allowed
        if test is None:
            return None
        return lambda relationships: test(batch, relationships, np.full(len(relationships), row, np.int64), context)

    @property
    def adjacency(self) -> str:
        return "CSR, bit frontiers from both ends"

    def describe(self) -> str:
        high = "" if self.high is None else self.high
        kind = "all shortest" if self.all else "shortest"
        length = f"*{self.low}..{high}"
        return f"{kind} {arrow(self.source, self.relationship, self.target, self.types, self.direction, (), length)}"
