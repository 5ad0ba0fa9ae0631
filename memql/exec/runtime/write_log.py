"""The rows of the clauses that write while a subquery runs speculatively (``writes.speculation``)."""

from __future__ import annotations

from msgspec import Struct, field

from memoradb.core.columnar.batch import Batch
from memoradb.core.columnar.columns import Column

from .context import Context, Held, batch_bytes
from .operator import Operator


class WriteLog(Struct, eq=False):
    """An operator that has a log records its rows there, and does not apply its SET items.

    SET and MERGE record their output. A nested FOREACH or CALL records the rows for which it is about to run its body.
    """

    memory: Held
    arguments: tuple[str, ...]
    """The columns of the outer rows, whose values the speculating operator holds anyway."""
    parent: WriteLog | None
    """The log of the enclosing FOREACH or CALL, if that is nested."""
    batches: list[Batch] = field(default_factory=list)
    """Their ``row`` is a position among all rows of ``parent``, or else among the outer rows."""
    created: list[Column] = field(default_factory=list)
    """The last element of each pattern that a MERGE has created."""
    length: int = 0

    def record(self, batch: Batch) -> None:
        """Keep ``batch``, and charge its memory to the statement."""
        self.memory.add(batch_bytes(batch, self.arguments))
        start = 0 if self.parent is None else self.parent.length - self.parent.batches[-1].length
        self.batches.append(Batch(batch.columns, batch.length, batch.rows() + start))
        self.length += batch.length


def log_of(operator: Operator, context: Context) -> WriteLog | None:
    """Return the log of ``operator``, or None if it runs as usual."""
    return context.memo.get((WriteLog, operator))
