"""Read a range index in the order of ORDER BY, without reading far beyond what the consumer takes."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Literal, TypeAlias

import numpy as np
from msgspec import Struct

from memoradb.core.columnar.columns import IntArray
from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.numeric.arrays import slots_of
from memoradb.core.semantics import order_key
from memoradb.storage.index.interval import NOT_NULL, Interval
from memoradb.storage.view import Element, GraphView, IndexDefinition, Statistics

from ...kernels.grouping import sort_positions
from ..runtime.operator import DEMAND_GROWTH
from .node_scan import growing

Nulls: TypeAlias = Literal["first", "last", "skipped"]


def covered_count(statistics: Statistics, index: IndexDefinition) -> int:
    """Count the elements that have the label or type of a range index."""
    count = statistics.nodes_with_label if index.element is Element.NODE else statistics.relationships
    return count(index.labels[0])


class IndexOrder(Struct, frozen=True):
    """An order of the elements that an index on one key covers. Ties ascend by slot, as in a stable sort."""

    index: IndexDefinition
    descending: bool
    nulls: Nulls

    def pages(self, view: GraphView, interval: Interval, rows: int, rows_max: int) -> Iterator[IntArray]:
        """Yield the slots in ``interval`` in order, in pages that grow from ``rows`` to ``rows_max``.

        All pages but the last are full, so their sizes tell nothing about entries that the view hides.
        """
        rows = min(rows, rows_max)
        waiting = np.zeros(0, np.int64)
        for slots in self._slots(view, interval, rows, rows_max):
            check_cancelled()
            waiting = np.concatenate([waiting, slots])
            while len(waiting) >= rows:
                yield waiting[:rows]
                waiting, rows = waiting[rows:], min(rows * DEMAND_GROWTH, rows_max)
        if len(waiting):
            yield waiting

    def ties_after(self, view: GraphView, slot: int, rows_max: int) -> Iterator[IntArray]:
        """Yield the slots that follow ``slot`` and have the same value."""
        value = view.item(self.index.element, slot, self.index.keys[0])
        ties = view.index_holders(self.index.name, (value,))
        return growing(ties, rows_max, rows_max, start=ties.rank(slot))

    def _slots(self, view: GraphView, interval: Interval, rows: int, rows_max: int) -> Iterator[IntArray]:
        nulls = self.nulls if interval.holds((None,)) else "skipped"
        if nulls == "first":
            yield from growing(view.index_holders(self.index.name, (None,)), rows, rows_max)
        yield from self._with_values(view, interval & NOT_NULL, rows, rows_max)
        if nulls == "last":
            yield from growing(view.index_holders(self.index.name, (None,)), rows, rows_max)

    def _with_values(self, view: GraphView, rest: Interval, rows: int, rows_max: int) -> Iterator[IntArray]:
        """Alternate between a short interval, which is sorted, and the value after it, which may be a common one."""
        name, passed = self.index.name, 0
        while (value := view.index_value_after(name, rest, self.descending, rows)) is not None:
            before, rest = rest.split(value, self.descending)
            yield self._sorted(view, view.index_search(name, before))
            yield from growing(view.index_holders(name, (value,)), rows, rows_max)
            passed, rows = passed + rows, min(rows * DEMAND_GROWTH, rows_max)
            if view.spaces is not None and passed > covered_count(view.statistics, self.index):
                yield self._sorted(view, self._visible(view, rest))
                return
        yield self._sorted(view, view.index_search(name, rest))

    def _visible(self, view: GraphView, interval: Interval) -> IntArray:
        """Find the elements in ``interval`` without the index, most of whose entries a guard hides."""
        index = self.index
        is_node = index.element is Element.NODE
        slots = slots_of(view.nodes_with_label(index.labels[0])) if is_node else view.relationships(index.labels)
        values = view.property(index.element, slots, index.keys[0])
        rows = sort_positions([(values, False)], None)
        start, stop = (
            cut.place(rows.data, lambda row: order_key(values.item(row))) for cut in (interval.low, interval.high)
        )
        return slots.take(rows[start:stop])

    def _sorted(self, view: GraphView, slots: IntArray) -> IntArray:
        if len(slots) < 2:
            return slots
        values = view.property(self.index.element, slots, self.index.keys[0])
        return slots.take(sort_positions([(values, self.descending)], None))
