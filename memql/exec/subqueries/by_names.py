"""Match a pattern whose labels or types differ from row to row, with one plan for each combination of names."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Final, TypeAlias

import numpy as np
from msgspec import field

from memoradb.core.columnar.batch import Batch
from memoradb.core.concurrency.pieces import checked
from memoradb.core.errors import MemQLError

from ...kernels.compile import Evaluator, compile_expression
from ...plan.expr import Expr
from ...plan.printer import show
from ..runtime.context import Context
from ..runtime.operator import Frame, Operator, argument_frame
from ..runtime.reads import ONLY_ITS_ROWS, Reads

Names: TypeAlias = tuple[tuple[str, ...], ...]
"""The labels or types of one row, for each ``$(...)`` of a pattern."""

PLANS_MAX: Final = 1_024
"""The number of plans that an operator keeps between statements. It starts again when they are full."""


class ByNames(Operator):
    """Group the argument rows by their ``names``, and run the plan that ``planned`` makes for each group.

    Such a plan can use the bitmaps, adjacency lists and indexes of its names. ``general`` tests the names of every
    element instead. It runs if a name is invalid, since that is an error only once there is an element to test.
    """

    general: Operator
    names: tuple[Expr, ...]
    arguments: tuple[str, ...]
    variables: tuple[str, ...]
    planned: Callable[[Names, Context], Operator]
    _names: list[Evaluator] = field(default_factory=list)
    _plans: dict[Names, Operator] = field(default_factory=dict)

    def __post_init__(self) -> None:
        self._names = [compile_expression(names) for names in self.names]

    @property
    def reads(self) -> Reads:
        return ONLY_ITS_ROWS

    def run(self, frame: Frame, context: Context) -> Iterator[Batch]:
        try:
            groups = self._groups(frame.argument, context)
        except MemQLError:
            yield from context.batches(self.general, frame)
            return
        for names, rows in groups.items():
            plan = self._plan(names, context)
            if len(groups) == 1:
                yield from context.batches(plan, frame)
                return
            positions = np.array(rows, np.int64)
            for batch in context.batches(plan, argument_frame(frame.argument.take(positions), self.arguments)):
                columns = {name: batch.columns[name] for name in self.variables}  # each plan has others besides
                yield Batch(columns, batch.length, positions.take(batch.rows()), batch.weight)

    def _groups(self, batch: Batch, context: Context) -> dict[Names, list[int]]:
        columns = [map(tuple, evaluate(batch, context).values()) for evaluate in self._names]
        groups: dict[Names, list[int]] = {}
        for row, names in enumerate(checked(list(zip(*columns, strict=True)))):
            groups.setdefault(names, []).append(row)
        return groups

    def _plan(self, names: Names, context: Context) -> Operator:
        # The statement holds on to its plans, because it keeps the state of operators by their ids.
        if (plan := context.memo.get((id(self), names)) or self._plans.get(names)) is None:
            if len(self._plans) >= PLANS_MAX:
                self._plans.clear()
            plan = self._plans[names] = self.planned(names, context)
        context.memo[id(self), names] = plan
        return plan

    def describe(self) -> str:
        return ", ".join(map(show, self.names))
