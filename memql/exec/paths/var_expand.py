"""The operator for a repeated relationship whose paths, or their number, are needed."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import chain, takewhile

import numpy as np

from memoradb.core.columnar.batch import Batch
from memoradb.core.columnar.columns import (
    Column,
    IntArray,
    Kind,
    RaggedColumn,
    TypedColumn,
    node_column,
    relationship_column,
)
from memoradb.storage.view import Direction

from ...kernels.compile import compile_predicate
from ...plan.expr import Expr, Lenient, conjunction, conjuncts, free_variables
from ...plan.pattern import LISTED_HOPS_MAX
from ...plan.properties import is_volatile
from ..runtime.operator import Frame, Operator
from ..runtime.traversal import Predicate, counted_rows, weighted_rows
from . import deep
from .components import within_components
from .hops import Hops
from .meeting import Meeting
from .repetition import Repetition
from .trails import MANY_PATHS_HINT, LengthLimit, LongTrails, Trails, at_least, extensions


class VarLengthExpand(Repetition):
    """Emit every trail: depth-first from ``source``, or from both ends if ``target`` is bound."""

    _ends_pass: Predicate | None = None
    """A test of ``target`` that the filter above repeats. Long trails that fail it are not listed."""

    def below_filter(self, predicate: Expr) -> Operator:
        if self.relationship is None or self.length_only or self.into:
            return self
        # Only leading terms qualify, since the filter must still raise the errors of the terms before them.
        terms = tuple(
            takewhile(lambda t: free_variables(t) == {self.target} and not is_volatile(t), conjuncts(predicate))
        )
        return self.with_fields(_ends_pass=compile_predicate(Lenient(conjunction(terms)))) if terms else self

    def matches(self, hops: Hops, sources: IntArray, targets: IntArray | None, frame: Frame) -> Iterator[Batch]:
        limit = LengthLimit(self.high, hops, frame.demand, self.relationship)
        if limit.high > LISTED_HOPS_MAX:
            hops.context.advise(MANY_PATHS_HINT)
        first = Trails.at(sources)
        is_counted = self.relationship is None and (self.target is None or self.into)
        is_short = 0 < limit.high < deep.LONG_HOPS  # counting reads all relationships of each trail
        counts_last_hop = is_counted and is_short and not (self.into or self.target_labels or hops.is_filtered)
        if counts_last_hop:
            limit.high -= 1
        if targets is None:
            found = chain((first,), extensions(first, hops, limit))
        else:
            hops = within_components(hops, sources, targets, self.high)
            found = Meeting(hops, sources, targets, self.low, limit).trails()
        for trails in found:
            if counts_last_hop:
                for last in at_least(trails, limit.high).chunks():
                    yield weighted_rows(hops.batch, _count_extensions(last, hops))
            trails = at_least(trails, self.low)
            if not trails:
                continue
            for label in self.target_labels:
                trails = trails.where(hops.context.view.has_label(trails.node, label))
            if trails and is_counted:
                yield counted_rows(hops.batch, trails.row)
            elif trails:
                yield from self._listed(hops, trails)

    def _listed(self, hops: Hops, trails: Trails | LongTrails) -> Iterator[Batch]:
        if self.relationship is None:
            yield self._rows(hops.batch, trails, {})
        elif self.length_only:
            yield self._rows(hops.batch, trails, {self.relationship: TypedColumn(Kind.INTEGER, trails.lengths)})
        else:
            if self._ends_pass is not None and isinstance(trails, LongTrails):
                passes = np.zeros(len(trails), np.bool_)
                passes[self._ends_pass(self._rows(hops.batch, trails, {}), hops.context)] = True
                trails = trails.where(passes)
            for chunk in trails.chunks():
                ordered = chunk.relationships[::-1] if self.backwards else chunk.relationships
                lists = RaggedColumn(np.arange(len(chunk) + 1) * chunk.length, relationship_column(ordered.T.ravel()))
                yield self._rows(hops.batch, chunk, {self.relationship: lists})

    def _rows(self, batch: Batch, trails: Trails | LongTrails, columns: dict[str, Column]) -> Batch:
        if self.target is not None and not self.into:
            columns[self.target] = node_column(trails.node)
        return batch.take(trails.row).with_columns(columns)

    @property
    def adjacency(self) -> str:
        return "CSR, trails from both ends" if self.into else "CSR, trails"


def _count_extensions(trails: Trails, hops: Hops) -> IntArray:
    """Count for each row the trails of one more hop: the last node's degree, less its relationships that are used."""
    counts = hops.degrees(trails.node)
    if trails.length:
        shape = trails.relationships.shape
        starts, ends = hops.context.view.endpoints(trails.relationships.ravel())
        is_used = np.zeros(shape, np.bool_)
        if hops.direction is not Direction.IN:
            is_used |= starts.reshape(shape) == trails.node
        if hops.direction is not Direction.OUT:
            is_used |= ends.reshape(shape) == trails.node
        counts = counts - is_used.sum(axis=0)
    return np.bincount(trails.row, counts, hops.batch.length).astype(np.int64)
