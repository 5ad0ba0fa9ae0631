"""Split the end of a pipeline into independent branches, whose rows are added up instead of multiplied.

    Aggregation(a.id; count(x), max(y.v))        Aggregation(a.id; count(x), max(y.v))
      OptionalApply (a)<--(y)                      Apply
        OptionalApply (a)-->(x)            =>        input
          input                                      ZipBranches
                                                       OptionalApply (a)-->(x)
                                                       OptionalApply (a)<--(y)

Stages belong to one branch if one reads what the other binds, or an aggregate reads both. No key may read a branch.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from math import prod

from msgspec.structs import replace

from ...exec.rows.filter import Filter
from ...exec.rows.project import Project
from ...exec.runtime.operator import Estimate
from ...exec.scans.node_scan import ArgumentScan
from ...exec.subqueries.apply import Apply
from ...exec.trees.zip_branches import ZipBranches
from ...plan.nodes import ApplyKind
from ..catalog import PlanningCatalog
from .merges import with_merges
from .pipeline import Consumer, Stage, chained, remaining_ns


def with_branches(stages: list[Stage], rows: float, consumer: Consumer, catalog: PlanningCatalog) -> list[Stage]:
    """Return ``stages``, which get ``rows`` rows, with their end replaced by zipped branches if that is cheaper."""
    least_ns = remaining_ns(stages, consumer.row_ns)
    best: tuple[int, list[Stage]] | None = None
    for start, tail in _tails(stages, consumer):
        branches = _branches(tail, consumer)
        if sum(any(stage.fan_out > 1.0 for stage in branch) for branch in branches) < 2:
            continue
        zipped_ns = _zip_ns(branches, catalog) + _zipped_rows(branches) * consumer.row_ns
        if (total_ns := remaining_ns(stages[:start], zipped_ns)) < least_ns:
            least_ns, best = total_ns, (start, tail)
    if best is None:
        return stages
    start, tail = best
    runs = consumer.runs * rows * _fan_out(stages[:start])
    return [*stages[:start], _zipped(tail, replace(consumer, runs=runs), catalog)]


def _tails(stages: Sequence[Stage], consumer: Consumer) -> Iterator[tuple[int, list[Stage]]]:
    """Yield each position at which branches could start, with the stages from there on."""
    tail: list[Stage] = []
    for start in reversed(range(len(stages))):
        operator, use = stages[start].operator, stages[start].use
        if isinstance(operator, Project) and not operator.keep:
            if use.binds:
                return
            continue  # it only drops columns
        is_rebound = not _bound(tail).isdisjoint(use.reads | use.binds) or not use.binds.isdisjoint(use.reads)
        # A lenient filter must run before the filter that repeats it.
        if is_rebound or use.binds & consumer.keys or (isinstance(operator, Filter) and operator.lenient):
            return
        tail = [stages[start], *tail]
        yield start, tail


def _branches(tail: Sequence[Stage], consumer: Consumer) -> list[list[Stage]]:
    """Return the connected components of ``tail``, each in the order of execution."""
    binder = {name: position for position, stage in enumerate(tail) for name in stage.use.binds}
    links = [{binder[name] for name in names if name in binder} for names in consumer.aggregates]
    for position, stage in enumerate(tail):
        links.append({position} | {binder[name] for name in stage.use.reads | stage.use.avoids if name in binder})
    components: list[set[int]] = []
    for link in filter(None, links):
        joined = link.union(*(component for component in components if component & link))
        components = [component for component in components if not component & link] + [joined]
    return [[tail[position] for position in sorted(component)] for component in sorted(components, key=min)]


def _zipped(tail: Sequence[Stage], consumer: Consumer, catalog: PlanningCatalog) -> Stage:
    catalog.use("eager_aggregation")
    branches = _branches(tail, consumer)
    variables = tuple(tuple(sorted(_bound(branch) & consumer.reads)) for branch in branches)
    plans = tuple(
        with_merges(_start(branch), branch, replace(consumer, keys=frozenset(names), aggregates=()), catalog)[0]
        for branch, names in zip(branches, variables, strict=True)
    )
    start, rows, row_ns = _start(tail), _zipped_rows(branches), _zip_ns(branches, catalog)
    inner = ZipBranches(plans, variables, consumer.as_set, chained(start, tail).run, estimate=Estimate(rows, row_ns))
    operator = Apply(start, inner, ApplyKind.CROSS, tuple(sorted(_bound(tail) & consumer.reads)), _arguments(tail))
    use = operator.column_use
    assert use is not None
    return Stage(operator, use, rows if consumer.as_set else prod(stage.matches for stage in tail), rows, row_ns)


def _start(stages: Sequence[Stage]) -> ArgumentScan:
    return ArgumentScan(_arguments(stages), estimate=Estimate(1.0))


def _arguments(stages: Sequence[Stage]) -> tuple[str, ...]:
    read = frozenset().union(*(stage.use.reads | stage.use.avoids for stage in stages))
    return tuple(sorted(read - _bound(stages)))


def _bound(stages: Sequence[Stage]) -> frozenset[str]:
    return frozenset().union(*(stage.use.binds for stage in stages))


def _fan_out(stages: Sequence[Stage]) -> float:
    return prod(stage.fan_out for stage in stages)


def _zipped_rows(branches: Sequence[Sequence[Stage]]) -> float:
    """Estimate the output rows for one input row. Every row of a branch but its first adds at most one."""
    sizes = list(map(_fan_out, branches))
    return prod(min(size, 1.0) for size in sizes) * (1.0 + sum(max(size - 1.0, 0.0) for size in sizes))


def _zip_ns(branches: Sequence[Sequence[Stage]], catalog: PlanningCatalog) -> float:
    return sum(remaining_ns(branch, catalog.costs.hash_row_ns) for branch in branches)
