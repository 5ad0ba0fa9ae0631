"""The Eager barrier, which keeps a later write from affecting an earlier read (the Halloween problem)."""

from __future__ import annotations

from collections.abc import Iterator

from memoradb.core.batch import Batch
from memoradb.core.garbage import GradualList

from ..runtime.context import Context, batch_bytes
from ..runtime.operator import Frame, Operator
from ..runtime.spill import Place


class Eager(Operator):
    """Consume the whole input before emitting any row, spilling what exceeds the operator's share of memory."""

    input: Operator

    @property
    def row_expressions(self) -> tuple[()]:
        return ()

    def run(self, frame: Frame, context: Context) -> Iterator[Batch]:
        held: list[Batch] = GradualList()
        rest: list[Place] = []
        with context.held() as memory, context.spill() as spill:
            for batch in context.batches(self.input, frame.whole()):
                if memory.crowded:
                    rest.append(spill.write(batch))
                    continue
                memory.add(batch_bytes(batch, shared=frame.argument.columns))
                held.append(batch)
            yield from held
            yield from spill.read_all(rest)
