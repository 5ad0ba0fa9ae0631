"""Run a selective stretch of a pattern once for each distinct node that it starts from.

    Filter c.day > 3                Apply c
      Expand (b)-->(c)        =>      input
        input                         Memoize by b
                                        Filter c.day > 3
                                          Expand (b)-->(c)

Eager aggregation cannot merge the rows with one ``b`` if a grouping still reads their other columns. This step follows
it, and keeps the order of the rows.
"""

from __future__ import annotations

from collections.abc import Sequence
from math import prod
from typing import Final

from ..exec.paths.expand import Expand, ExpandInto
from ..exec.rows.filter import Filter
from ..exec.runtime.operator import Estimate, Operator
from ..exec.scans.node_scan import ArgumentScan
from ..exec.subqueries.apply import Apply
from ..exec.subqueries.memoize import Memoize
from ..plan.nodes import ApplyKind
from ..syntax.ast_expr import SubqueryKind
from .catalog import PlanningCatalog
from .eager_aggregation.pipeline import Stage, chained, estimate_of, pipeline_of, remaining_ns
from .sharing import WORK_NS_MIN, OuterRows, values_of

WORK_RATIO_MIN: Final = 10.0
"""The hops must cost this many times as much as repeating their rows, which bounds the loss if no node repeats."""

ROWS_PER_VALUE_MIN: Final = 0.1
"""With fewer input rows for each possible argument, repeats are too rare even in a skewed graph."""


def with_shared_hops(planned: Operator, required: frozenset[str], catalog: PlanningCatalog) -> Operator:
    """Return the input of a grouping, with a cache around its first stretch of hops that is worth one.

    The plan is not volatile, and its statement does not write. ``catalog`` is scoped to its columns.
    """
    _, stages = pipeline_of(planned, catalog)
    for start, stage in enumerate(stages):
        if type(stage.operator) is not Expand or not stage.operator.makes_rows:
            continue
        stop = start
        while stop < len(stages) and type(stages[stop].operator) in (Expand, ExpandInto, Filter):
            stop += 1
        for end in range(stop, start + 1, -1):
            later = stages[end:]
            live = required.union(*(item.use.reads | item.use.avoids for item in later))
            if (shared := _shared(stages[start:end], live, catalog)) is not None:
                catalog.use("shared_hops")
                return chained(shared, later)
    return planned


def _shared(stages: Sequence[Stage], live: frozenset[str], catalog: PlanningCatalog) -> Operator | None:
    """Return ``stages`` as the cached inner plan of an Apply over their input, or None if that would not pay."""
    input, costs = stages[0].operator.children[0], catalog.costs
    outer = OuterRows(estimate_of(input).rows, 1.0, input)
    row_ns = remaining_ns(stages, 0.0)
    repeat_ns = costs.apply_row_ns + prod(stage.fan_out for stage in stages) * costs.hash_row_ns
    if outer.count * row_ns < WORK_NS_MIN or row_ns < WORK_RATIO_MIN * repeat_ns or outer.is_one_scan:
        return None
    bound = frozenset[str]().union(*(stage.use.binds for stage in stages))
    arguments = tuple(sorted(frozenset[str]().union(*(s.use.reads | s.use.avoids for s in stages)) - bound))
    values = 1.0
    for name in arguments:
        seen = outer.distinct(frozenset((name,)), catalog)
        values *= seen if seen < outer.count else values_of(name, catalog)
    if outer.count < ROWS_PER_VALUE_MIN * values:
        return None
    variables = tuple(sorted(bound & live))
    hops = chained(ArgumentScan(arguments, estimate=Estimate(1.0)), stages)
    each, whole = estimate_of(hops), estimate_of(stages[-1].operator)
    comparisons = row_ns / costs.apply_row_ns
    inner = Memoize(hops, arguments, variables, SubqueryKind.COLLECT, comparisons, estimate=Estimate(each.rows, row_ns))
    estimate = Estimate(whole.rows, whole.cost)
    return Apply(input, inner, ApplyKind.CROSS, variables, arguments, must_fit=False, estimate=estimate)
