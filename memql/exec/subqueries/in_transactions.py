"""The operator for CALL { } IN TRANSACTIONS."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from memoradb.core.columnar.batch import Batch
from memoradb.core.errors import MemQLError

from ...plan.nodes import Batching
from ...plan.printer import show_batching
from ..runtime.context import Context
from ..runtime.operator import Frame, Operator

STAGE_OUTPUT: Final = "stage output"
"""The key in ``Context.memo`` of the function that replays the rows of the last finished stage."""


class InTransactions(Operator):
    """A boundary between stages. ``memql.batched`` runs its children first, and the operator replays their output.

    ``inner`` takes the input columns ``carried`` as its argument. The output has the columns ``passed`` from the input
    and ``variables`` from the subquery.
    """

    input: Operator
    inner: Operator
    batching: Batching
    carried: tuple[str, ...]
    passed: tuple[str, ...]
    variables: tuple[str, ...]

    def run(self, frame: Frame, context: Context) -> Iterator[Batch]:
        replay = context.memo.get(STAGE_OUTPUT)
        if replay is None:
            raise MemQLError(
                # LangChain and LlamaIndex run the statement again by itself if they find "in an implicit transaction".
                "CALL { } IN TRANSACTIONS cannot run inside an explicit transaction or a procedure, "
                "only in an implicit transaction.",
                hint="Run it as a statement of its own, because it commits as it goes.",
                code="Neo.DatabaseError.Transaction.TransactionStartFailed",
            )
        yield from replay()

    def describe(self) -> str:
        return show_batching(self.batching)
