"""The root operator of a plan."""

from __future__ import annotations

from collections.abc import Iterator

from memoradb.core.columnar.batch import Batch

from ..runtime.context import Context
from ..runtime.operator import Frame, Operator


class ProduceResults(Operator):
    """Emit the result columns in order. If there are none, drain the input for its side effects."""

    input: Operator
    columns: tuple[tuple[str, str], ...]
    _variables: tuple[tuple[str, str], ...] = ()

    def __post_init__(self) -> None:
        # Key the columns by position, because two of them can refer to the same variable.
        self._variables = tuple((str(place), variable) for place, (_, variable) in enumerate(self.columns))

    def run(self, frame: Frame, context: Context) -> Iterator[Batch]:
        for batch in context.batches(self.input, frame):
            if self.columns:
                columns = {place: batch.columns[variable] for place, variable in self._variables}
                yield Batch(columns, batch.length, batch.row, batch.weight)

    def describe(self) -> str:
        return ", ".join(name for name, _ in self.columns)
