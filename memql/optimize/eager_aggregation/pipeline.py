"""A pipeline is a chain of operators that each handle every input row on its own (``Operator.column_use``)."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from msgspec import Struct
from msgspec.structs import replace

from ...exec.paths.expand import Expand
from ...exec.rows.weights import ApplyWeights
from ...exec.runtime.operator import ColumnUse, Estimate, Operator
from ...exec.subqueries.apply import Apply
from ...exec.subqueries.memoize import Memoize
from ...plan.nodes import ApplyKind
from ..catalog import PlanningCatalog
from ..outer_join import cost_per_row

STAGES_MAX: Final = 64
"""The most operators of a pipeline. Planning takes more than quadratic time in their number."""


class Consumer(Struct, frozen=True):
    """The grouping that reads a pipeline."""

    keys: frozenset[str]
    """The columns that its keys read."""
    aggregates: tuple[frozenset[str], ...]
    """The columns that each aggregate reads."""
    as_set: bool
    """Duplicates cannot affect the result."""
    row_ns: float
    """Its cost for one row."""
    runs: float = 1.0
    """The estimated number of argument rows. All other estimates are for one of them."""

    @property
    def reads(self) -> frozenset[str]:
        """All columns that it reads."""
        return self.keys.union(*self.aggregates)


class Stage(Struct, frozen=True):
    """An operator of a pipeline, with its estimates for one input row."""

    operator: Operator
    use: ColumnUse
    matches: float
    """The output rows, counting weights."""
    fan_out: float
    """The output rows, ignoring weights."""
    row_ns: float

    def over(self, input: Operator, rows: float) -> Operator:
        """Return the operator with another input, which has ``rows`` rows if weights are ignored."""
        below = estimate_of(input)
        cost = below.cost + rows * self.row_ns
        estimate = replace(estimate_of(self.operator), rows=below.rows * self.matches, cost=cost)
        field = "outer" if isinstance(self.operator, Apply) else "input"
        return self.operator.with_fields(**{field: input}, estimate=estimate)


def pipeline_of(operator: Operator, catalog: PlanningCatalog) -> tuple[Operator, list[Stage]]:
    """Return the source of the pipeline that ends with ``operator``, and its stages in the order of execution."""
    stages: list[Stage] = []
    costs = catalog.costs
    while len(stages) < STAGES_MAX and (use := operator.column_use) is not None:
        input = operator.children[0]
        own, below = estimate_of(operator), estimate_of(input)
        rows = below.rows or 1.0
        matches, row_ns = own.rows / rows, max(own.cost - below.cost, 0.0) / rows
        if isinstance(operator, Apply):
            row_ns = max(cost_per_row(operator.inner, costs), costs.apply_row_ns)
        elif isinstance(operator, Expand) and not operator.makes_rows:
            row_ns = costs.expand_source_ns
        stages.append(Stage(operator, use, matches, _fan_out(operator, matches, catalog), row_ns))
        operator = input
    return operator, stages[::-1]


def inner_plan(operator: Apply) -> Operator:
    """Return the inner plan of an Apply, without the cache of its results."""
    return operator.inner.input if isinstance(operator.inner, Memoize) else operator.inner


def _fan_out(operator: Operator, matches: float, catalog: PlanningCatalog) -> float:
    if not (operator.inner.grows if isinstance(operator, Apply) else operator.makes_rows):
        return min(matches, 1.0)
    if isinstance(operator, Apply) and operator.kind is ApplyKind.OPTIONAL and _is_to_many(operator.inner, catalog):
        return 1.0 + estimate_of(operator.inner).rows  # a few hubs may have all matches, and the others are padded
    return matches


def _is_to_many(operator: Operator, catalog: PlanningCatalog) -> bool:
    if isinstance(operator, Expand):
        most = catalog.view.degree_max(operator.types or None, operator.direction)
        if most is None or most > 1:
            return True
    return any(_is_to_many(child, catalog) for child in operator.children)


def source_rows(source: Operator) -> float:
    """Estimate the rows of a pipeline's source, ignoring weights."""
    return estimate_of(source.input if isinstance(source, ApplyWeights) else source).rows


def chained(source: Operator, stages: Sequence[Stage]) -> Operator:
    """Return the operators of ``stages`` over ``source``."""
    rows = source_rows(source)
    for stage in stages:
        source = stage.over(source, rows)
        rows *= stage.fan_out
    return source


def remaining_ns(stages: Sequence[Stage], last_ns: float) -> float:
    """Estimate the time that one input row causes in ``stages``, if each of their output rows costs ``last_ns``."""
    for stage in reversed(stages):
        last_ns = stage.row_ns + stage.fan_out * last_ns
    return last_ns


def estimate_of(operator: Operator) -> Estimate:
    """Return the estimate of ``operator``, which is one row at no cost if it has none."""
    return operator.estimate or Estimate(1.0)
