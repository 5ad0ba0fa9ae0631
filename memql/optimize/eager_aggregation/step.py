"""Apply eager aggregation to the planned input of an aggregation or DISTINCT."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Final

from msgspec import Struct

from ...exec.rows.hash_join import HashJoin
from ...exec.rows.weights import ApplyWeights
from ...exec.runtime.operator import Operator
from ...exec.subqueries.apply import Apply
from ...plan import nodes
from ...plan.expr import free_variables
from ..catalog import PlanningCatalog
from .branches import with_branches
from .merges import with_merges
from .pipeline import Consumer, estimate_of, inner_plan, pipeline_of, source_rows

NAME: Final = "eager_aggregation"


class _Candidate(Struct, frozen=True):
    """A revised pipeline from ``source`` to ``operator``. Its ``cost`` includes the grouping."""

    source: Operator
    operator: Operator
    cost: float
    catalog: PlanningCatalog


def shrunk(
    planned: Operator,
    keys: frozenset[str],
    aggregates: Sequence[nodes.Aggregate],
    runs: float,
    catalog: PlanningCatalog,
    plan: Callable[[PlanningCatalog], Operator],
) -> tuple[Operator, float] | None:
    """Return a cheaper input than ``planned`` for a grouping, and the cost of both; None if there is none.

    Args:
        planned: the input, which neither writes nor is volatile.
        keys: the columns that the grouping keys read.
        aggregates: the aggregates that are computed.
        runs: the estimated number of argument rows.
        catalog: scoped to the columns of the input.
        plan: plans the input again with another catalog.
    """
    consumer = _consumer(keys, aggregates, runs, catalog)
    if consumer is None or not _follows_relationships(planned):
        return None
    best = _candidate(planned, consumer, catalog.trial())
    if catalog.enabled("hash_join") and _joins_or_subtracts(planned, catalog):
        # These were chosen over a chain of hops whose rows did not merge.
        trial = catalog.trial()
        trial.disabled = (*catalog.disabled, "hash_join", "count_by_subtraction")
        hops = plan(trial)
        chain = _candidate(hops, consumer, trial)
        # Both have the same matches, so the join must not win merely because it expects fewer.
        scale = max(1.0, estimate_of(hops).rows / max(estimate_of(planned).rows, 1.0))
        source_ns = estimate_of(best.source).cost
        if NAME in trial.used and chain.cost < source_ns + scale * (best.cost - source_ns):
            best = chain
    if NAME not in best.catalog.used:
        return None
    catalog.adopt(best.catalog)
    return best.operator, best.cost


def _follows_relationships(operator: Operator) -> bool:
    """Return whether rows come from the graph. Programs use a product of ranges to test their own time limits."""
    return bool(operator.adjacency) or any(map(_follows_relationships, operator.children))


def _joins_or_subtracts(operator: Operator, catalog: PlanningCatalog) -> bool:
    source, stages = pipeline_of(operator, catalog)
    inner_plans = (inner_plan(stage.operator) for stage in stages if isinstance(stage.operator, Apply))
    return type(source) in (HashJoin, ApplyWeights) or any(_joins_or_subtracts(inner, catalog) for inner in inner_plans)


def _candidate(planned: Operator, consumer: Consumer, trial: PlanningCatalog) -> _Candidate:
    source, stages = pipeline_of(planned, trial)
    stages = with_branches(stages, source_rows(source), consumer, trial)
    operator, rows = with_merges(source, stages, consumer, trial)
    return _Candidate(source, operator, estimate_of(operator).cost + rows * consumer.row_ns, trial)


def _consumer(
    keys: frozenset[str],
    aggregates: Sequence[nodes.Aggregate],
    runs: float,
    catalog: PlanningCatalog,
) -> Consumer | None:
    """Describe a grouping, or return None if it keeps every row's value anyway, in order, as ``collect`` does."""
    counting = [item for item in aggregates if not item.ignores_duplicates]
    if any(item.function not in ("count", "sum", "avg") for item in counting):
        return None
    if any(len(item.arguments) > 1 for item in aggregates):  # a percentile takes its fraction from the last row
        return None
    reads = tuple(free_variables(argument) for item in aggregates for argument in item.arguments)
    return Consumer(keys, reads, not counting, catalog.costs.group_row_ns, runs)
