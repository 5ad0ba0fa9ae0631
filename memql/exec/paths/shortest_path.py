"""The shortest-path operator. The search itself is in ``bidirectional``."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import closing

import numpy as np

from memoradb.core.batch import Batch
from memoradb.core.columns import IntArray, RaggedColumn, relationship_column
from memoradb.storage.view import Direction

from ...plan.expr import Expr
from ..runtime.context import Context
from ..runtime.operator import Frame, Operator
from ..runtime.traversal import HopTest, arrow, hop_test, with_nodes
from .bidirectional import Allowed, Bidirectional
from .var_expand import gathered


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

    def __post_init__(self) -> None:
        self._allowed, _ = hop_test(self.hop_predicate, self.hop_variable)

    def run(self, frame: Frame, context: Context) -> Iterator[Batch]:
        for batch in context.batches(self.input, frame):
            batch, (sources, targets) = with_nodes(batch, self.source, self.target)
            if not batch.length:
                continue
            search = Bidirectional(self.types, self.direction, context)
            with context.held() as memory:
                memory.add(search.bytes)
                yield from gathered(self._found(batch, sources, targets, search, context), context.rows_max)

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
