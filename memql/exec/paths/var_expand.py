"""The operator for a repeated relationship whose paths, or their number, are needed."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import chain

import numpy as np

from memoradb.core.batch import Batch
from memoradb.core.columns import Column, IntArray, Kind, RaggedColumn, TypedColumn, node_column, relationship_column
from memoradb.storage.view import Direction

from ...plan.pattern import LISTED_HOPS_MAX
from ..runtime.operator import Frame
from ..runtime.traversal import counted_rows, weighted_rows
from .components import within_components
from .hops import Hops
from .meeting import Meeting
from .repetition import Repetition
from .trails import MANY_PATHS_HINT, LengthLimit, Trails, extensions


class VarLengthExpand(Repetition):
    """Emit every trail: depth-first from ``source``, or from both ends if ``target`` is bound."""

    def matches(self, hops: Hops, sources: IntArray, targets: IntArray | None, frame: Frame) -> Iterator[Batch]:
        limit = LengthLimit(self.high, hops, frame.demand, self.relationship)
        if limit.high > LISTED_HOPS_MAX:
            hops.context.advise(MANY_PATHS_HINT)
        first = Trails.at(sources)
        is_counted = self.relationship is None and (self.target is None or self.into)
        counts_last_hop = is_counted and bool(self.high) and not (self.into or self.target_labels or hops.is_filtered)
        if counts_last_hop:
            limit.high -= 1
        if targets is None:
            found = chain((first,), extensions(first, hops, limit))
        else:
            hops = within_components(hops, sources, targets, self.high)
            found = Meeting(hops, sources, targets, self.low, limit).trails()
        for trails in found:
            if counts_last_hop and trails.length == limit.high:
                yield weighted_rows(hops.batch, _count_extensions(trails, hops))
            if trails.length < self.low:
                continue
            for label in self.target_labels:
                trails = trails.where(hops.context.view.has_label(trails.node, label))
            if trails:
                yield counted_rows(hops.batch, trails.row) if is_counted else self._rows(hops.batch, trails)

    def _rows(self, batch: Batch, trails: Trails) -> Batch:
        columns: dict[str, Column] = {}
        if self.relationship is not None and self.length_only:
            columns[self.relationship] = TypedColumn(Kind.INTEGER, np.full(len(trails), trails.length, np.int64))
        elif self.relationship is not None:
            ordered = trails.relationships[::-1] if self.backwards else trails.relationships
            offsets = np.arange(len(trails) + 1) * trails.length
            columns[self.relationship] = RaggedColumn(offsets, relationship_column(ordered.T.ravel()))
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
