"""The projection operator."""

from __future__ import annotations

from collections.abc import Iterator

from memoradb.core.columnar.batch import Batch

from ...kernels.compile import Evaluator, compile_all
from ...plan.expr import Expr, Variable, free_variables
from ...plan.printer import show, show_variable
from ..runtime.context import Context
from ..runtime.deferred_errors import prefixed
from ..runtime.operator import ColumnUse, Frame, Operator
from ..runtime.reads import ONLY_ITS_ROWS, Reads


class Project(Operator):
    """Evaluate ``items`` into columns. With ``keep``, retain the input columns too."""

    input: Operator
    items: tuple[tuple[str, Expr], ...]
    keep: bool = False
    bounded: frozenset[str] = frozenset()
    """The items that may be passed on as bounds."""
    _compiled: tuple[tuple[str, Evaluator], ...] = ()

    @property
    def makes_rows(self) -> bool:
        return False

    def __post_init__(self) -> None:
        bounded = [expr for name, expr in self.items if name in self.bounded]
        evaluators = compile_all([expr for _, expr in self.items], bounded)
        self._compiled = tuple(zip((name for name, _ in self.items), evaluators, strict=True))

    @property
    def column_use(self) -> ColumnUse:
        reads = frozenset().union(*(free_variables(expr) for _, expr in self.items))
        return ColumnUse.of(reads, (name for name, expr in self.items if expr != Variable(name)))

    @property
    def row_expressions(self) -> tuple[Expr, ...]:
        return tuple(expr for _, expr in self.items)

    @property
    def reads(self) -> Reads:
        return ONLY_ITS_ROWS

    def run(self, frame: Frame, context: Context) -> Iterator[Batch]:
        compiled, keep = self._compiled, self.keep

        def projected(batch: Batch) -> Batch:
            columns = {name: evaluate(batch, context) for name, evaluate in compiled}
            if keep:
                columns = {**batch.columns, **columns}
            return Batch(columns, batch.length, batch.row, batch.weight)

        for batch in context.batches(self.input, frame):
            yield from prefixed(batch, projected)

    def describe(self) -> str:
        parts = []
        for name, expr in self.items:
            same = isinstance(expr, Variable) and expr.name == name
            parts.append(show(expr) if same else f"{show(expr)} AS {show_variable(name)}")
        return ("+ " if self.keep else "") + ", ".join(parts)
