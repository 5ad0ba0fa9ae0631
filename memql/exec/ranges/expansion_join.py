"""An expansion of which only the matches nearest to a bound are needed, as for the latest price of each trade's stock.

If the rows of a batch share their starts, each start is expanded once, into a range table that is grouped by the start.
Other batches are expanded row by row. No condition can fail here, and the statement does not write.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

import numpy as np

from memoradb.core.columnar.batch import Batch
from memoradb.core.columnar.columns import IntArray, TypedColumn, node_column
from memoradb.core.numeric.arrays import all_true, distinct
from memoradb.core.ram.footprint import batch_bytes

from ...plan.printer import show_variable
from ..paths.expand import Expand
from ..rows.hash_join import Kept
from ..runtime.context import Context
from ..runtime.operator import Frame, argument_frame
from ..runtime.traversal import with_nodes
from .range_join import RangeHalf, RangeJoin

REUSE_MIN: Final = 12
"""A table is built if the expansion would have this many times as many rows as the table and its probes together.

At 8, the table halves the time for nodes of degree 200, but adds a third for nodes of degree 8.
"""

EXPANDED_MIN: Final = 16_384
"""The fewest rows of an expansion for which a table is built. At a quarter of this, both take the same time."""


class _KeptTable(Kept):
    """The last table, and the sorted starts that it has."""

    __slots__ = ("starts", "too_large")

    def __init__(self) -> None:
        super().__init__()
        self.starts: IntArray = np.zeros(0, np.int64)
        self.too_large = False

    def covers(self, starts: IntArray) -> bool:
        if self.half is None:
            return False
        return all_true(self.starts.take(self.starts.searchsorted(starts), mode="clip") == starts)


class ExpansionJoin(RangeJoin):
    """A range join whose right side is an ``Expand`` from a node of the left row."""

    @property
    def _expand(self) -> Expand:
        assert isinstance(self.right, Expand)
        return self.right

    def run(self, frame: Frame, context: Context) -> Iterator[Batch]:
        expand = self._expand
        table = context.memo.setdefault(id(self), _KeptTable())
        for batch in context.batches(self.left, frame):
            batch, (starts,) = with_nodes(batch, expand.source)
            if not batch.length:
                continue
            batch = batch.with_columns({expand.source: node_column(starts)})
            half = table.half if table.covers(starts) or self._builds(table, starts, context) else None
            if half is None:
                yield from expand.expanded(iter([batch]), frame, context)
                continue
            for probes in self._hashed(iter([batch]), 0, context):
                for pairs in self._probed(probes, half, None, context):
                    yield pairs.narrowed(expand.live)

    def _builds(self, table: _KeptTable, starts: IntArray, context: Context) -> bool:
        """Replace the table with one for ``starts``, if that pays and fits. Return whether there is one now."""
        expand = self._expand
        if table.too_large or len(starts) < REUSE_MIN:
            return False
        types = expand.types or None
        expanded = int(context.view.degrees(starts, types, expand.direction).sum())
        if expanded < max(EXPANDED_MIN, REUSE_MIN * len(starts)):
            return False
        nodes = distinct(starts)
        if expanded < REUSE_MIN * (len(starts) + int(context.view.degrees(nodes, types, expand.direction).sum())):
            return False

        table.drop(context)
        frame = argument_frame(Batch({expand.source: node_column(nodes)}, len(nodes)), (expand.source,))
        with context.held() as memory:
            held: list[Batch] = []
            for batch in self._hashed(context.batches(expand, frame), 1, context):
                columns = {**batch.columns, expand.source: node_column(nodes.take(batch.rows()))}
                held.append(Batch(columns, batch.length, None, batch.weight))
                memory.add(batch_bytes(held[-1]))
                if memory.crowded:
                    table.too_large = True
                    return False
            half = self._half(held, False, memory, context)
            if held and not isinstance(half, RangeHalf):
                table.too_large = True
                return False
            table.half = half
            table.starts = nodes
            table.bytes = memory.passed_on()
        context.hold(table.bytes)
        return True

    def _hashes(self, batch: Batch) -> IntArray:
        """Group by the start itself, so that no filter has to reject collisions."""
        starts = batch.columns[self._expand.source]
        assert isinstance(starts, TypedColumn)
        return starts.data

    @property
    def switches(self) -> tuple[str, ...]:
        return (*super().switches, "nearest_expansion")

    def describe(self) -> str:
        return f"{super().describe()}; for each {show_variable(self._expand.source)}"
