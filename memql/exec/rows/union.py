"""UNION and UNION ALL."""

from __future__ import annotations

from collections.abc import Iterator

from memoradb.core.columnar.batch import Batch

from ..runtime.context import Context
from ..runtime.operator import Frame, Operator
from ..runtime.reads import ONLY_ITS_ROWS, Reads
from .distinct import distinct_rows


class Union(Operator):
    """Concatenate the inputs, removing duplicates unless ``all`` is set."""

    inputs: tuple[Operator, ...]
    columns: tuple[str, ...]
    all: bool

    @property
    def reads(self) -> Reads:
        return ONLY_ITS_ROWS

    def run(self, frame: Frame, context: Context) -> Iterator[Batch]:
        batches = (batch.only(self.columns) for operator in self.inputs for batch in context.batches(operator, frame))
        return batches if self.all else distinct_rows(batches, self.columns, frame, context)

    def describe(self) -> str:
        return "ALL" if self.all else "DISTINCT"
