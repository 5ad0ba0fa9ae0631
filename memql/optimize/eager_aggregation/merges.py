"""Choose the places in a pipeline at which rows merge, because a variable that told them apart is no longer read.

A relationship that later hops must avoid tells rows apart like any other column, with two exceptions. ``MergedExpand``
needs no key for those that only its own hop must avoid. In a set, ``MergeRows`` keeps a few alternatives instead.

Rows do not merge for a DISTINCT directly under a LIMIT, inputs that write or are volatile, or aggregates that keep
every row, such as ``collect`` without DISTINCT.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from math import comb
from typing import Final

from msgspec import Struct
from msgspec.structs import asdict, replace

from memoradb.core.concurrency.cancellation import check_cancelled

from ...cost.cardinality import relationship_rows
from ...exec.paths.expand import Expand
from ...exec.rows.aggregate import Aggregation
from ...exec.rows.distinct import Distinct
from ...exec.rows.filter import BoundNodes, Filter
from ...exec.rows.merge_rows import MergeRows, Merging
from ...exec.rows.project import Project
from ...exec.runtime.attempt import Attempt
from ...exec.runtime.operator import Estimate, Operator
from ...exec.subqueries.apply import Apply
from ...exec.trees.merged_expand import MergedExpand
from ...plan.expr import Variable
from ...plan.nodes import ApplyKind
from ..catalog import PlanningCatalog
from ..group_keys import combinations_max
from .pipeline import Consumer, Stage, chained, estimate_of, inner_plan, pipeline_of, remaining_ns, source_rows

DUPLICATES_MIN: Final = 0.1
"""The least share of duplicates that is assumed once a variable is dropped. Hubs and clusters cause many that the
statistics do not show. If there are none, the merge costs at most this share of the work after it."""

SEARCHES_MAX: Final = 2_000
"""The largest search tree for the alternatives of a set. It suffices for every hop of a chain of nine."""

_UNREAD: Final = " unread"
"""Stands for the variables that the source of a pipeline has dropped."""


class _Merge(Struct, frozen=True):
    """A way to merge the input of a stage. ``used`` and ``hops`` are those of ``MergeRows``."""

    keys: frozenset[str]
    used: frozenset[str] = frozenset()
    hops: int = 0
    in_expand: bool = False

    @property
    def searches(self) -> int:
        return sum(len(self.used) ** depth for depth in range(1, self.hops + 1))


def with_merges(
    source: Operator, stages: Sequence[Stage], consumer: Consumer, catalog: PlanningCatalog
) -> tuple[Operator, float]:
    """Return the operators of ``stages`` over ``source``, with the merges that pay, and their rows without weights."""
    return _Merges(source, stages, consumer, catalog).plan()


class _Merges:
    """Builds a pipeline from its source upwards, and merges wherever that saves time in the remaining stages."""

    def __init__(self, source: Operator, stages: Sequence[Stage], consumer: Consumer, catalog: PlanningCatalog) -> None:
        self._source = source
        self._stages = stages
        self._consumer = consumer
        self._catalog = catalog
        self._selectivity = catalog.selectivity_of(catalog.scope)
        self._expands = [stage.operator for stage in stages if isinstance(stage.operator, Expand)]
        self._live = [consumer.reads]
        """The columns whose values are read from each position on."""
        self._avoided: list[list[frozenset[str]]] = [[]]
        """For each position and each later hop, the relationships from before that position which the hop avoids."""
        for position, stage in reversed(list(enumerate(stages))):
            self._live.insert(0, (self._live[0] - stage.use.binds) | self._reads(position))
            avoided = [stage.use.avoids, *(names - stage.use.binds for names in self._avoided[0])]
            self._avoided.insert(0, list(filter(None, avoided)))

    def plan(self) -> tuple[Operator, float]:
        operator, rows = self._source, source_rows(self._source)
        telling = self._live[0]  # the columns that may be needed to tell the rows apart
        if not operator.is_first_scan and not self._is_grouped_by(telling):
            telling |= {_UNREAD}
        for position, stage in enumerate(self._stages):
            check_cancelled()
            if (chosen := self._best(position, rows, telling)) is not None:
                merge, rows, cost = chosen
                operator, stage = self._merged(operator, position, merge, rows, cost)
                telling = merge.keys | (telling if merge.hops else frozenset())
            stage = self._with_inner_merges(stage, position, rows)
            operator = stage.over(operator, rows)
            rows *= stage.fan_out
            telling |= stage.use.binds
        return operator, rows

    def _is_grouped_by(self, names: frozenset[str]) -> bool:
        if isinstance(self._source, Aggregation):
            return names.issuperset(name for name, _ in self._source.keys)
        return isinstance(self._source, Distinct) and names.issuperset(self._source.columns)

    def _reads(self, position: int) -> frozenset[str]:
        """Return what a stage reads, unless it only repeats lenient attempts (see ``Merging``)."""
        stage = self._stages[position]
        return frozenset() if _repeated([stage]) else stage.use.reads

    def _best(self, position: int, rows: float, telling: frozenset[str]) -> tuple[_Merge, float, float] | None:
        """Return the merge that saves most before a stage, if any does, with the rows that it leaves and its cost."""
        operator, costs = self._stages[position].operator, self._catalog.costs
        if rows <= 1.0 or (isinstance(operator, (Filter, Project, BoundNodes)) and not operator.subqueries):
            return None  # such a stage costs about as much as a merge, and more rows are equal after it
        input = chained(self._source, self._stages[:position])
        row_ns = remaining_ns(self._stages[position:], self._consumer.row_ns)
        best, least_ns = None, rows * row_ns
        for merge in self._candidates(position):
            dropped = telling - self._implied(merge.keys)
            # No operator binds the unread variables, so `combinations_max` would take them for a constant.
            differs_unread = _UNREAD in dropped and source_rows(self._source) > 1.0
            if not differs_unread and combinations_max(input, dropped, self._values) <= 1.0:
                continue
            groups = combinations_max(input, merge.keys, self._values)
            left = min(groups * comb(len(merge.used) + merge.hops, merge.hops), rows * (1.0 - DUPLICATES_MIN))
            cost = rows * costs.hash_probe_ns * (1 + len(merge.keys))
            cost += rows * len(merge.used) * (costs.hash_build_ns + merge.searches * costs.comparison_ns)
            cost += costs.operator_ns * (1 + merge.searches) / max(self._consumer.runs, 1.0)
            if cost + left * row_ns < least_ns:
                best, least_ns = (merge, left, cost), cost + left * row_ns
        return best

    def _candidates(self, position: int) -> Iterator[_Merge]:
        stage, live, avoided = self._stages[position], self._live[position], self._avoided[position]
        everything = live.union(*avoided)
        yield _Merge(everything)
        if everything == live:
            return
        if type(stage.operator) is Expand and stage.operator.makes_rows:
            if stage.use.avoids and (keys := live.union(*avoided[1:])) != everything:
                yield _Merge(keys, stage.use.avoids, in_expand=True)
        if self._consumer.as_set:
            # Alternatives must come from one MATCH, as the relationships of hops that avoid a common one do.
            used = avoided[0]
            for names in avoided[1:]:
                if names & used:
                    used |= names
            used -= live
            merge = _Merge(everything - used, used, sum(1 for names in avoided if names & used))
            if used and merge.searches <= SEARCHES_MAX:
                yield merge

    def _implied(self, keys: frozenset[str]) -> frozenset[str]:
        """Return the columns that hardly differ among rows with equal ``keys``: a hop and its ends imply each other."""
        known: set[str | None] = set(keys)
        for expand in self._expands:
            if expand.relationship in keys:
                known |= {expand.source, expand.target}
        known |= {expand.relationship for expand in self._expands if expand.target is not None}
        return frozenset(filter(None, known))

    def _values(self, name: str) -> float | None:
        values = self._selectivity.distinct(Variable(name))
        if values is None and any(expand.target == name for expand in self._expands):
            return self._catalog.statistics.nodes()
        return values

    def _merged(
        self, input: Operator, position: int, merge: _Merge, rows: float, cost: float
    ) -> tuple[Operator, Stage]:
        """Return the input of a stage and the stage, one of which now merges."""
        self._catalog.use("eager_aggregation")
        stage, below = self._stages[position], estimate_of(input)
        if isinstance(hop := stage.operator, Expand) and not merge.hops:
            # Hubs no longer count more often than other nodes: a relationship is followed once per value of the rest.
            most = relationship_rows(self._catalog.statistics, None, hop.types, None, hop.direction)
            most *= combinations_max(input, merge.keys - {hop.source}, self._values)
            if most < rows * stage.fan_out:
                stage = replace(stage, fan_out=most / rows, row_ns=stage.row_ns * most / (rows * stage.fan_out))
        attempts = _repeated(self._stages[position:])
        merging = Merging(tuple(sorted(merge.keys)), self._consumer.as_set, attempts)
        if merge.in_expand:
            expand = MergedExpand(**asdict(stage.operator), merging=merging)
            if merging.as_set:  # feedback must not take the dropped duplicates for a wrong estimate of the hop
                expand = expand.with_fields(estimate=replace(estimate_of(expand), parts=()))
            return input, replace(stage, operator=expand, row_ns=stage.row_ns + cost / rows)
        estimate = Estimate(rows if merging.as_set else below.rows, below.cost + cost)
        return MergeRows(input, merging, tuple(sorted(merge.used)), merge.hops, estimate=estimate), stage

    def _with_inner_merges(self, stage: Stage, position: int, rows: float) -> Stage:
        """Merge within the inner plan of an OPTIONAL MATCH or CALL too."""
        operator = stage.operator
        if not isinstance(operator, Apply) or operator.kind not in (ApplyKind.CROSS, ApplyKind.OPTIONAL):
            return stage
        row_ns = remaining_ns(self._stages[position + 1 :], self._consumer.row_ns)
        runs = self._consumer.runs * rows
        consumer = replace(self._consumer, keys=stage.use.binds, aggregates=(), row_ns=row_ns, runs=runs)
        trial = self._catalog.trial()
        inner, inner_rows = with_merges(*pipeline_of(inner_plan(operator), trial), consumer, trial)
        if not trial.used:
            return stage
        self._catalog.adopt(trial)
        if inner_plan(operator) is not operator.inner:
            inner = operator.inner.with_fields(input=inner, estimate=replace(estimate_of(inner), parts=()))
        fan_out, row_ns = min(stage.fan_out, max(inner_rows, 1.0)), min(stage.row_ns, estimate_of(inner).cost)
        return replace(stage, operator=operator.with_fields(inner=inner), fan_out=fan_out, row_ns=row_ns)


def _repeated(stages: Sequence[Stage]) -> tuple[Attempt, ...]:
    filters = (stage.operator for stage in stages if isinstance(stage.operator, Filter))
    return tuple(attempt for filter in filters for attempt in filter.repeats)
