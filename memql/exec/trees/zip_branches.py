"""Put the rows of independent branches side by side, instead of combining each with each.

An aggregate that reads one branch only sees how often each of that branch's rows occurs in the product. A few rows of
the product, suitably weighted, give the same totals (the north-west corner rule of the transportation problem):

    x1, x2  times  y1, y2, y3    =>    (x1, y1) * 2,  (x1, y2) * 1,  (x2, y2) * 1,  (x2, y3) * 2

The aggregation above needs no change, so its groups may span several outer rows.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator

import numpy as np

from memoradb.core.columnar.batch import Batch, concat_batches
from memoradb.core.columnar.columns import Column, IntArray
from memoradb.core.columnar.weights import SATURATED, product, summed, widened
from memoradb.core.errors import MemQLError
from memoradb.core.numeric.arrays import distinct

from ..runtime.context import Context, Held, batch_bytes
from ..runtime.operator import Frame, Operator

_Alignment = tuple[list[IntArray], IntArray | None]
"""For each output row, its row in each branch, and its weight."""


class ZipBranches(Operator):
    """Zip the rows that ``branches`` have for each argument row. ``variables`` has the columns of each branch.

    ``multiplied`` gives the full product instead if the branches do not fit in memory, or weights overflow. It also
    decides about errors, since one branch may fail for an argument row that another would have dropped.
    """

    branches: tuple[Operator, ...]
    variables: tuple[tuple[str, ...], ...]
    as_set: bool
    multiplied: Callable[[Frame, Context], Iterator[Batch]]

    def run(self, frame: Frame, context: Context) -> Iterator[Batch]:
        with context.held() as memory:
            try:
                sides = self._sides(frame, context, memory)
            except MemQLError:
                sides = None
            if sides == []:
                return
            align = _aligned_sets if self.as_set else _aligned_bags
            if sides is not None and (alignment := align(sides, frame.n)) is not None:
                yield from _zipped(sides, alignment, context)
                return
        for batch in self.multiplied(frame, context):
            yield batch.only([name for names in self.variables for name in names])

    def _sides(self, frame: Frame, context: Context, memory: Held) -> list[Batch] | None:
        """Return each branch's rows, sorted by argument row: [] if one has none, None if they are too many."""
        sides: list[Batch] = []
        for branch, names in zip(self.branches, self.variables, strict=True):
            held: list[Batch] = []
            for batch in context.batches(branch, frame):
                held.append(batch.only(names))
                if not memory.add_if_spare(batch_bytes(held[-1]) + 8 * batch.length * len(self.branches)):
                    return None
            if not held:
                return []
            side = concat_batches(held, context.check)
            if side.row is not None and bool((side.row[1:] < side.row[:-1]).any()):
                side = side.take(np.argsort(side.row, kind="stable"))
            sides.append(side)
        return sides

    @property
    def switches(self) -> tuple[str, ...]:
        return ("eager_aggregation",)


def _aligned_sets(sides: list[Batch], arguments: int) -> _Alignment:
    """Pair the rows in order. A shorter branch repeats its last row."""
    counts = np.stack([np.bincount(side.rows(), minlength=arguments) for side in sides])
    lengths = np.where(counts.all(axis=0), counts.max(axis=0), 0)
    steps = np.arange(lengths.sum()) - (lengths.cumsum() - lengths).repeat(lengths)
    positions: list[IntArray] = []
    for count in counts:
        ends = count.cumsum()
        positions.append(np.minimum((ends - count).repeat(lengths) + steps, (ends - 1).repeat(lengths)))
    return positions, None


def _aligned_bags(sides: list[Batch], arguments: int) -> _Alignment | None:
    """Give each row an interval as long as its share of the product, and cut wherever any interval ends."""
    totals = [summed(side.weights(), side.rows(), arguments) for side in sides]
    whole = totals[0]
    for total in totals[1:]:
        whole = product(whole, total)
    if int(widened(whole).sum()) >= SATURATED:
        return None
    ends: list[IntArray] = []
    for side, total in zip(sides, totals, strict=True):
        others = whole // np.maximum(total, 1)
        ends.append((side.weights() * others.take(side.rows())).cumsum())
    cuts = distinct(np.concatenate(ends))
    cuts = cuts.compress(cuts > 0)
    return [own.searchsorted(cuts) for own in ends], np.diff(cuts, prepend=0)


def _zipped(sides: list[Batch], alignment: _Alignment, context: Context) -> Iterator[Batch]:
    positions, weights = alignment
    for start in range(0, len(positions[0]), context.rows_max):
        piece = slice(start, start + context.rows_max)
        columns: dict[str, Column] = {}
        for side, own in zip(sides, positions, strict=True):
            columns |= {name: column.take(own[piece]) for name, column in side.columns.items()}
        leading = positions[0][piece]
        row = None if sides[0].row is None else sides[0].row.take(leading)
        yield Batch(columns, len(leading), row, None if weights is None else weights[piece])
