"""Selection operators."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Final

from memoradb.core.columnar.batch import Batch
from memoradb.core.columnar.columns import IntArray

from ...kernels.boolean import kept_or_failing
from ...kernels.compile import compile_count, compile_predicate
from ...plan.expr import Call, Expr, Literal, Parameter, Property, Subquery, Variable, conjuncts, free_variables
from ...plan.printer import show, show_variable
from ..runtime.attempt import Attempt
from ..runtime.context import Context
from ..runtime.deferred_errors import prefixed
from ..runtime.operator import ColumnUse, Frame, Operator
from ..runtime.reads import ONLY_ITS_ROWS, Reads
from ..runtime.traversal import with_nodes

SCAN_BATCHES: Final = 4
"""The number of batches that cheap comparisons read from a label scan at once, to spread the cost of each call."""

_COMPARISONS: Final = frozenset(("=", "<>", "<", "<=", ">", ">=", "CONTAINS", "STARTS WITH", "ENDS WITH"))


def _compares_property(test: Expr) -> bool:
    match test:
        case Call(name, (Property(Variable() | Call("properties", (Variable(),))), Literal() | Parameter())):
            return name in _COMPARISONS
        case Call(name, (Call("index", (Variable(), Literal() | Parameter())), Literal() | Parameter())):
            return name in _COMPARISONS
        case _:
            return False


class Filter(Operator):
    """Keep the rows for which ``predicate`` is true.

    A ``lenient`` filter also keeps rows whose evaluation raises, and records that under ``attempt``. A later filter
    ``repeats`` such attempts, and evaluates nothing unless one has failed. ``live`` names the columns that later
    operators read; None keeps all columns.
    """

    input: Operator
    predicate: Expr
    lenient: bool = False
    live: frozenset[str] | None = None
    attempt: Attempt | None = None
    repeats: tuple[Attempt, ...] = ()
    _positions: Callable[[Batch, Context], IntArray] | None = None
    _count: Callable[[Batch, Context], int] | None = None
    _is_cheap: bool = False

    @property
    def makes_rows(self) -> bool:
        return False

    def __post_init__(self) -> None:
        self._positions = compile_predicate(self.predicate)
        if self.input.is_first_scan:
            self._is_cheap = all(map(_compares_property, conjuncts(self.predicate)))
        if self.live is not None and not self.live and not self.lenient:
            self._count = compile_count(self.predicate)

    @property
    def column_use(self) -> ColumnUse:
        return ColumnUse.of(free_variables(self.predicate))

    @property
    def row_expressions(self) -> tuple[Expr, ...]:
        return (self.predicate,)

    @property
    def subqueries(self) -> tuple[Subquery, ...]:
        """None in a repetition, which shares the plans of its attempts. Nested, they would double at each level."""
        return () if self.repeats else super().subqueries

    @property
    def reads(self) -> Reads:
        return ONLY_ITS_ROWS

    def run(self, frame: Frame, context: Context) -> Iterator[Batch]:
        if self.attempt is not None:
            self.attempt.begin(context)

        def kept(batch: Batch) -> Batch | None:
            if self.repeats and all(attempt.is_conclusive(context) for attempt in self.repeats):
                return batch.narrowed(self.live)
            positions, count = self._positions, self._count
            assert positions is not None
            if count is not None and batch.row is None and batch.weight is None:
                rows = count(batch, context)  # no column is live, so only the row count matters
                return Batch({}, rows) if rows else None
            found = self._found(batch, context) if self.lenient else positions(batch, context)
            if not len(found):
                return None
            batch = batch.narrowed(self.live)
            return batch if len(found) == batch.length else batch.take(found)

        if not (self._is_cheap and self._scans_all(frame) and context.batch_rows is None):
            for batch in context.batches(self.input, frame):
                yield from prefixed(batch, kept)
            return
        size = context.rows_max
        for batch in context.batches(self.input, Frame(frame.argument, 1, scan_rows=SCAN_BATCHES * size)):
            for out in prefixed(batch, kept):
                for start in range(0, out.length, size):
                    yield out.slice(start, start + size)

    def _scans_all(self, frame: Frame) -> bool:
        """Return whether the input is a single label scan without other columns, all of which is needed."""
        return self.input.is_first_scan and frame.n == 1 and frame.demand is None and not frame.argument.columns

    def _found(self, batch: Batch, context: Context) -> IntArray:
        """Return the positions of the rows for which the predicate is true or raises."""
        assert self._positions is not None
        found, has_failed = kept_or_failing(self._positions, batch, context)
        if has_failed and self.attempt is not None:
            self.attempt.fail(context)
        return found

    def describe(self) -> str:
        if self.repeats:
            return f"{show(self.predicate)} (if it has failed)"
        return show(self.predicate) + (" (or fails)" if self.lenient else "")


class BoundNodes(Operator):
    """Check that the already bound variables of a pattern hold nodes.

    Rows with a null are dropped. Any other value that is not a node raises TypeMismatch.
    """

    input: Operator
    variables: tuple[str, ...]

    @property
    def makes_rows(self) -> bool:
        return False

    @property
    def column_use(self) -> ColumnUse:
        return ColumnUse.of(self.variables)

    @property
    def reads(self) -> Reads:
        return ONLY_ITS_ROWS

    def run(self, frame: Frame, context: Context) -> Iterator[Batch]:
        def kept(batch: Batch) -> Batch | None:
            batch, _ = with_nodes(batch, *self.variables)
            return batch if batch.length else None

        for batch in context.batches(self.input, frame):
            yield from prefixed(batch, kept)

    def describe(self) -> str:
        return ", ".join(map(show_variable, self.variables))
