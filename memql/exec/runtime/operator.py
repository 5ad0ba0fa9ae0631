"""The operator protocol: an operator takes a frame and yields batches.

A physical plan is an immutable tree of operators, shared by all runs of a cached plan. Per-run state lives in the
generator that ``run`` returns, or in the context. A *frame* is one activation of a plan: the top level, with a single
argument row, or one slice of an Apply's outer rows. ``Batch.row`` maps each row to its argument row, so the same LIMIT,
DISTINCT, aggregation and sort serve both the top level and correlated subqueries.

Every operator keeps these rules:

- Order is guaranteed only among the rows of the same argument row.
- An aggregation without keys yields one row for each of the frame's ``n`` argument rows.
- Argument rows enter with weight 1.
- On an error, an operator yields the rows before the failing one and then raises.
- Batches are never empty and hold at most ``context.batch_rows`` rows.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from copy import copy
from typing import TYPE_CHECKING, Self

import numpy as np
from msgspec import Struct, field
from msgspec.structs import force_setattr

from memoradb.core.columnar.batch import Batch
from memoradb.core.columnar.columns import BoolArray, IntArray

from ...plan.expr import Expr, Subquery, subqueries_in

if TYPE_CHECKING:
    from .context import Context
    from .reads import Reads


class Alternative(Struct, frozen=True):
    """A plan that the optimizer rejected, kept for EXPLAIN.

    ``cost`` is cumulative, in nanoseconds. ``joins`` is true if the rejected step was a hash join.
    """

    description: str
    rows: float
    cost: float
    joins: bool = False


class Estimate(Struct, frozen=True):
    """An operator's estimated output rows and cumulative cost in nanoseconds.

    ``alternatives`` lists the rejected plans, cheapest first. ``parts`` names the estimates to correct if the row count
    proves wrong (``cost.corrections``).
    """

    rows: float
    cost: float = 0.0
    alternatives: tuple[Alternative, ...] = ()
    parts: tuple[str, ...] = ()


class ColumnUse(Struct, frozen=True):
    """The input columns that an operator ``reads``, and the columns that it ``binds``.

    An operator that follows one relationship lists under ``avoids`` the columns from which that must differ.
    """

    reads: frozenset[str]
    binds: frozenset[str]
    avoids: frozenset[str]

    @staticmethod
    def of(reads: Iterable[str | None], binds: Iterable[str | None] = (), avoids: Iterable[str] = ()) -> ColumnUse:
        """Create one from names, among which None stands for a column that is left out."""
        read = frozenset(name for name in reads if name is not None)
        return ColumnUse(read, frozenset(name for name in binds if name is not None), frozenset(avoids))


DEMAND_GROWTH = 8
"""The factor by which a source enlarges each successive batch under a ``Demand``."""


class Demand(Struct):
    """A hint from a consumer that may stop early, such as LIMIT or EXISTS.

    Sources start with ``rows`` rows and grow each further batch by ``DEMAND_GROWTH``. They skip the argument rows that
    are marked ``satisfied``.
    """

    satisfied: BoolArray
    rows: int
    longest: dict[str, IntArray] = field(default_factory=dict)
    """For some repeated relationships, the greatest length that each argument row still wants."""

    @staticmethod
    def of(argument_rows: int, rows: int) -> Demand:
        """Create a demand for about ``rows`` rows, with no argument row satisfied yet."""
        return Demand(np.zeros(argument_rows, np.bool_), max(1, rows))

    def open(self, batch: Batch) -> Batch:
        """Return the rows of ``batch`` whose argument row is not satisfied yet."""
        if len(self.satisfied) == 1:
            return batch.slice(0, 0) if self.satisfied[0] else batch
        wanting = np.flatnonzero(~self.satisfied.take(batch.rows()))
        return batch if len(wanting) == batch.length else batch.take(wanting)


class Frame(Struct):
    """One activation of a plan for ``n`` unweighted argument rows.

    ``argument.row`` is ``arange(n)``, or None if ``n`` is 1. Without a ``demand``, all rows are needed. Streaming
    operators pass the demand on to their input; blocking operators remove it with ``whole()``.
    """

    argument: Batch
    n: int
    demand: Demand | None = None
    scan_rows: int | None = None
    """The batch size that a filter requests from the label scan directly below it."""
    outer_rows: IntArray | None = None
    """For each argument row, the argument row of the enclosing frame that it belongs to, if that has several."""

    def whole(self) -> Frame:
        """Return this frame without a demand."""
        return self if self.demand is None else Frame(self.argument, self.n, outer_rows=self.outer_rows)

    def asked(self, rows: int) -> Frame:
        """Return this frame with an initial demand of about ``rows`` rows per argument row."""
        return Frame(self.argument, self.n, Demand.of(self.n, rows), outer_rows=self.outer_rows)

    @staticmethod
    def top() -> Frame:
        """Return the top-level frame of a statement: one row without columns."""
        return Frame(Batch({}, 1), 1)


def argument_frame(batch: Batch, names: tuple[str, ...]) -> Frame:
    """Build a frame from the named columns of ``batch``, with one argument row per batch row."""
    row = None if batch.length == 1 else np.arange(batch.length)
    return Frame(Batch({n: batch.columns[n] for n in names}, batch.length, row), batch.length, outer_rows=batch.row)


class Operator(Struct, eq=False, kw_only=True):
    """An immutable physical operator. The fields that hold operators are its children."""

    estimate: Estimate | None = None
    _assigned: frozenset[str] = frozenset()

    def __setattr__(self, name: str, value: object) -> None:
        # Unlike ``frozen=True``, this lets ``__post_init__`` assign each private field once.
        if not name.startswith("_") or name in self._assigned:
            raise AttributeError(f"{self.name}.{name} is immutable: all runs of a cached plan share the operator.")
        force_setattr(self, name, value)
        force_setattr(self, "_assigned", self._assigned | {name})

    def below_filter(self, predicate: Expr) -> Operator:
        """Return an operator that may leave out rows which the filter above it rejects."""
        return self

    def with_fields(self, **fields: object) -> Self:
        """Return a copy with other inputs, estimate or hints; it shares the compiled expressions of the original."""
        other = copy(self)
        for name, value in fields.items():
            force_setattr(other, name, value)
        return other

    def run(self, frame: Frame, context: Context) -> Iterator[Batch]:
        """Yield the operator's rows for this frame, in non-empty batches."""
        raise NotImplementedError

    @property
    def makes_rows(self) -> bool:
        """Whether the operator can output more rows than it receives, ignoring weights."""
        return True

    @property
    def column_use(self) -> ColumnUse | None:
        """The columns used, if the output for each row of the first child depends on these alone; otherwise None.

        Eager aggregation merges rows that differ only in other columns, so none may be missing.
        """
        return None

    @property
    def reads(self) -> Reads | None:
        """What it reads from the graph. With None, a subquery that writes and has this operator runs row by row."""
        return None

    @property
    def row_expressions(self) -> tuple[Expr, ...] | None:
        """Its expressions, if it only projects, filters or passes on rows, so that ``lookahead`` may run it twice."""
        return None

    @property
    def is_first_scan(self) -> bool:
        """Whether this is a label scan that starts its plan. Only such an operator may be given ``Frame.scan_rows``."""
        return False

    @property
    def grows(self) -> bool:
        """Whether this subtree can output more rows than its argument has."""
        return self.makes_rows or any(child.grows for child in self.children)

    @property
    def children(self) -> tuple[Operator, ...]:
        """The operators that feed this one, outer side first."""
        found: list[Operator] = []
        for name in self.__struct_fields__:
            value = getattr(self, name)
            if isinstance(value, Operator):
                found.append(value)
            elif isinstance(value, tuple):
                found.extend(v for v in value if type(v) is not str and isinstance(v, Operator))
        return tuple(found)

    @property
    def subqueries(self) -> tuple[Subquery, ...]:
        """The subqueries in the operator's own expressions, whose plans it runs."""
        fields = [getattr(self, name) for name in self.__struct_fields__ if name[0] != "_" and name != "estimate"]
        return tuple(subqueries_in(tuple(fields)))

    def walk(self) -> Iterator[Operator]:
        """Yield this operator and all below it, also those of subqueries."""
        waiting: list[Operator] = [self]
        while waiting:
            yield (operator := waiting.pop())
            waiting += operator.children
            waiting += (subquery.plan for subquery in operator.subqueries if isinstance(subquery.plan, Operator))

    @property
    def name(self) -> str:
        """The operator's name in EXPLAIN."""
        return type(self).__name__

    @property
    def adjacency(self) -> str:
        """A short description of how the operator reads relationships; empty if it reads none."""
        return ""

    @property
    def switches(self) -> tuple[str, ...]:
        """The names of the optimizer switches (``rewrite.switches``) that enabled this operator."""
        return ()

    def describe(self) -> str:
        """Return the details that EXPLAIN prints after the name."""
        return ""
