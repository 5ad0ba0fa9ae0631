"""The Eager barrier, which keeps a later write from affecting an earlier read (the Halloween problem)."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from memoradb.core import limits
from memoradb.core.columnar.batch import Batch, concat_batches
from memoradb.core.ram.garbage import GradualList

from ..runtime.context import Context, batch_bytes
from ..runtime.operator import Frame, Operator
from ..runtime.reads import ONLY_ITS_ROWS, Reads
from ..runtime.spill import Place


class Eager(Operator):
    """Consume the whole input before emitting any row, spilling what exceeds the operator's share of memory.

    A procedure, or a clause that runs row by row, yields a batch for each row. The barrier joins those batches, so
    that the later clauses do not run row by row too.
    """

    input: Operator

    @property
    def row_expressions(self) -> tuple[()]:
        return ()

    @property
    def reads(self) -> Reads:
        return ONLY_ITS_ROWS

    def run(self, frame: Frame, context: Context) -> Iterator[Batch]:
        held: list[Batch] = GradualList()
        rest: list[Place] = []
        shared = context.parameter_columns.union(frame.argument.columns)
        with context.held() as memory, context.spill() as spill:
            for batch in context.batches(self.input, frame.whole()):
                if memory.crowded:
                    rest.append(spill.write(batch))
                    continue
                memory.add(batch_bytes(batch, shared))
                held.append(batch)
            # A consumer that may stop early must not make procedures run for rows that it will never ask for.
            yield from _joined(held, context.rows_max) if frame.demand is None else held
            yield from spill.read_all(rest)


def _joined(batches: Iterable[Batch], rows_max: int) -> Iterator[Batch]:
    """Join neighbouring batches that are too short for the kernels, up to ``rows_max`` rows."""
    waiting: list[Batch] = []
    waiting_rows = 0
    for batch in batches:
        is_short = batch.length < limits.GROUPING_ROWS_MIN
        fits = is_short and waiting_rows + batch.length <= rows_max
        if waiting and not (fits and batch.columns.keys() == waiting[0].columns.keys()):
            yield concat_batches(waiting)
            waiting = []
            waiting_rows = 0
        if is_short:
            waiting.append(batch)
            waiting_rows += batch.length
        else:
            yield batch
    if waiting:
        yield concat_batches(waiting)
