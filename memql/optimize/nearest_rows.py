"""Let a range join find only the matches that a Top, ``min``, ``max``, EXISTS or a sorted ``collect`` needs.

    Top 1 by r.lo DESC                       Top 1 by r.lo DESC
      Filter r.lo <= e.t            =>         Filter r.lo <= e.t
        RangeJoin on r.lo <= e.t                 RangeJoin on r.lo <= e.t; nearest 1

The first rows of the whole result are among the first matches of each left row. If the order leads away from a bound,
those are the nearest to it, and the join finds them by a search. This is the *as-of join* of time series databases. The
consumer stays as it is. Nothing between the two may fail, because most pairs are never formed.

An expansion below such a consumer becomes a range join too, if many rows expand nodes of a high degree.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from msgspec import Struct
from msgspec.structs import replace

from memoradb.core.values import INTEGER_MAX

from ..exec.paths.expand import Expand
from ..exec.ranges import expansion_join
from ..exec.ranges.bounds import Bound
from ..exec.ranges.expansion_join import ExpansionJoin
from ..exec.ranges.range_join import Nearest, RangeJoin
from ..exec.rows.filter import Filter
from ..exec.rows.project import Project
from ..exec.rows.sort import Sort
from ..exec.runtime.operator import Estimate, Operator
from ..exec.scans.index_lookup import Lookup
from ..exec.scans.index_order import IndexOrder
from ..exec.scans.node_scan import ArgumentScan, NodeScan
from ..exec.subqueries.apply import Apply
from ..exec.subqueries.memoize import Memoize
from ..plan import expr as e
from ..plan import nodes
from ..plan.failure import cannot_fail, is_safe
from ..plan.nodes import ApplyKind
from ..plan.pattern import PatternGraph
from ..plan.properties import is_volatile, writes
from ..rewrite.substitution import below
from .catalog import PlanningCatalog
from .first_items import items_read
from .later_rows import denied_order
from .patterns import ranges
from .patterns.bounds import bounds_of

SWITCH: Final = "nearest_join"
_ONE: Final = (e.Literal(1),)


class Consumer(Struct, frozen=True):
    """Where a consumer stands: in the statement ``root``, and in a plan for an estimated ``runs`` outer rows."""

    root: nodes.LogicalNode
    runs: float


class _Wanted(Struct, frozen=True):
    """A consumer needs the first rows by ``key``, or any rows if that is None, for each value of ``groups``."""

    key: e.Expr | None
    descending: bool
    counts: tuple[e.Expr, ...]
    with_ties: bool = False
    groups: tuple[e.Expr, ...] = ()
    present: tuple[e.Expr, ...] = ()
    """Only the rows count in which none of these values is null."""
    by_subquery: bool = False
    """The consumer is the only subquery of the filter above the join, which compares the keys."""
    consumer: Consumer | None = None
    """None if the consumer gains nothing from sorting the rows of an expansion."""


def for_top(top: nodes.Top, source: Operator, consumer: Consumer, catalog: PlanningCatalog) -> Operator:
    """Return ``source``, the plan of the input of ``top``, with fewer rows if it ends in a suitable join."""
    counts = (top.limit,) if top.skip is None else (top.limit, top.skip)
    if not all(is_safe(key.expression) for key in top.keys) or any(map(is_volatile, counts)):
        return source
    if e.subqueries_in(counts) or any(map(e.free_variables, counts)):
        return source
    first = top.keys[0]
    wanted = _Wanted(first.expression, first.descending, counts, with_ties=len(top.keys) > 1, consumer=consumer)
    return _shortened(source, wanted, catalog)


def for_extremes(
    keys: Sequence[e.Expr],
    extremes: Sequence[nodes.Aggregate],
    source: Operator,
    consumer: Consumer,
    catalog: PlanningCatalog,
) -> Operator:
    """Do the same for a grouping by ``keys`` whose aggregates are all one ``min`` or one ``max``."""
    first = extremes[0]
    if any((other.function, other.arguments) != (first.function, first.arguments) for other in extremes):
        return source
    if any(map(is_volatile, keys)):
        return source
    wanted = _Wanted(first.arguments[0], first.function == "max", _ONE, groups=tuple(keys), consumer=consumer)
    return _shortened(source, wanted, catalog)


def for_collected(
    keys: Sequence[e.Expr],
    collects: Sequence[nodes.Aggregate],
    source: Operator,
    consumer: Consumer,
    catalog: PlanningCatalog,
) -> Operator:
    """Do the same for a grouping of sorted rows into lists, of which the statement reads only the first items.

    The first row of each group stays even if it adds no item, so the groups and their order do not change.
    """
    values = tuple(collect.arguments[0] for collect in collects)
    if not all(map(is_safe, values)) or any(map(is_volatile, (*keys, *values))):
        return source
    wanted = _Wanted(None, False, (), groups=tuple(keys), present=values, consumer=consumer)
    projections: list[Project] = []
    sort = source
    while isinstance(sort, Project) and (lowered := _below_projection(sort, wanted)) is not None:
        projections.append(sort)
        wanted = lowered
        sort = sort.input
    if not isinstance(sort, Sort) or not catalog.enabled("nearest_collect"):
        return source
    if not all(is_safe(key.expression) and not is_volatile(key.expression) for key in sort.keys):
        return source
    deciding = [key for key in sort.keys if not _is_constant_in_group(key.expression, wanted.groups)]
    if not deciding:
        return source

    count = 1
    for collect in collects:
        read = items_read(collect.variable, consumer.root, catalog)
        if read is None or (collect.distinct and read > 1):
            return source
        count = max(count, read)
    first = deciding[0]
    counts = (e.Literal(min(count, INTEGER_MAX)),)
    with_ties = len(deciding) > 1
    wanted = replace(wanted, key=first.expression, descending=first.descending, counts=counts, with_ties=with_ties)
    rows = _shortened(sort.input, wanted, catalog)
    if rows is sort.input:
        return source
    catalog.use("nearest_collect")
    shorter: Operator | None = rows
    for step in (sort, *reversed(projections)):
        shorter = _over(step, "input", shorter)
    return shorter or source


def _is_constant_in_group(key: e.Expr, groups: tuple[e.Expr, ...]) -> bool:
    return key in groups or (isinstance(key, e.Property) and key.subject in groups)


def for_no_later(graph: PatternGraph, source: Operator, catalog: PlanningCatalog) -> Operator:
    """Do the same for the plan of a pattern with a NOT EXISTS of a later match."""
    order = denied_order(graph) if catalog.enabled("nearest_by_denial") else None
    if order is None or not isinstance(source, Filter):
        return source
    wanted = _Wanted(order.expression, order.descending, _ONE, with_ties=True, by_subquery=True)
    shorter = _shortened(source, wanted, catalog)
    if shorter is not source:
        catalog.use("nearest_by_denial")
    return shorter


def for_exists(source: Operator, catalog: PlanningCatalog) -> Operator:
    """Do the same for the plan of an EXISTS."""
    return _shortened(source, _Wanted(None, False, _ONE), catalog)


def _shortened(source: Operator, wanted: _Wanted, catalog: PlanningCatalog) -> Operator:
    found = _below(source, wanted, catalog) if catalog.enabled(SWITCH) else None
    if found is None:
        return source
    catalog.use(SWITCH)
    return found


def _below(operator: Operator, wanted: _Wanted, catalog: PlanningCatalog) -> Operator | None:
    """Follow the sort key down to a join; return None if there is none, or an operator on the way does not qualify."""
    match operator:
        case Filter():
            return _filtered_join(operator, wanted, catalog)
        case Project(input=source):
            lowered = _below_projection(operator, wanted)
            return None if lowered is None else _over(operator, "input", _below(source, lowered, catalog))
        case Memoize(input=source):
            return _over(operator, "input", _below(source, wanted, catalog))
        case Apply(inner=inner, kind=ApplyKind.CROSS | ApplyKind.OPTIONAL, updating=False):
            if wanted.key is None or not e.free_variables(wanted.key) <= set(operator.variables):
                return None
            if wanted.consumer is not None:
                runs = wanted.consumer.runs * _rows(operator.children[0])
                wanted = replace(wanted, consumer=replace(wanted.consumer, runs=runs))
            return _over(operator, "inner", _below(inner, wanted, catalog))
        case _:
            return None


def _below_projection(project: Project, wanted: _Wanted) -> _Wanted | None:
    """Say ``wanted`` in the columns of a projection's input; return None if that is impossible or it may fail."""
    if not all(is_safe(item) for _, item in project.items):
        return None
    made = dict(project.items)
    key = wanted.key and below(wanted.key, made)
    groups = tuple(found for group in wanted.groups if (found := below(group, made)) is not None)
    present = tuple(found for value in wanted.present if (found := below(value, made)) is not None)
    if (key is None) != (wanted.key is None) or len(groups) < len(wanted.groups) or len(present) < len(wanted.present):
        return None
    return replace(wanted, key=key, groups=groups, present=present)


def _rows(operator: Operator) -> float:
    return 1.0 if operator.estimate is None else operator.estimate.rows


def _over(operator: Operator, field: str, shorter: Operator | None) -> Operator | None:
    """Put ``shorter`` in place of the child in ``field``, and reduce the estimate as much."""
    if shorter is None:
        return None
    before, after = getattr(operator, field).estimate, shorter.estimate
    estimate = operator.estimate
    if estimate is not None and before is not None and after is not None:
        # Feedback must not take the missing rows for a wrong selectivity, so the estimate has no parts.
        share = min(1.0, after.rows / max(before.rows, 1e-9))
        estimate = Estimate(estimate.rows * share, max(after.cost, estimate.cost * share))
    return operator.with_fields(**{field: shorter}, estimate=estimate)


def _filtered_join(top: Filter, wanted: _Wanted, catalog: PlanningCatalog) -> Operator | None:
    """Implement ``_below`` for the filters that end a pattern."""
    filters = [top]
    while isinstance(source := filters[-1].input, Filter):
        filters.append(source)
    terms = tuple(dict.fromkeys(term for step in reversed(filters) for term in e.conjuncts(step.predicate)))
    if wanted.by_subquery:
        terms = tuple(term for term in terms if not e.subqueries_in((term,)))
    if isinstance(source, Expand):
        join = _expansion_join(source, terms, wanted, catalog)
    elif isinstance(source, RangeJoin) and not source.apart:
        if not all(cannot_fail(term) or _is_condition(term, source) for term in terms):
            return None
        join = source if _may_lead(source, wanted) else _swapped(source, catalog)
    else:
        return None
    if join is None or not _may_lead(join, wanted):
        return None
    # The subquery compares only rows that agree in all its other variables, so the right side must bind no others.
    if wanted.by_subquery and not _is_label_scan(join.right):
        return None
    for value in wanted.present:
        if isinstance(value, e.ListOf | e.MapOf):
            continue  # never null
        if not e.free_variables(value) <= set(join.shown) or e.subqueries_in((value,)):
            return None
        terms += (e.IsNull(value, negated=True),)

    bounds = tuple(sorted(join.bounds, key=lambda bound: not _leads(bound, wanted)))
    nearest = Nearest(
        counts=wanted.counts,
        test=e.conjunction(terms),
        tests_more=not all(_is_condition(term, join) for term in terms),
        with_ties=wanted.with_ties,
        order=None if wanted.by_subquery else _index_order(join, bounds[0], catalog),
        by_comparison=wanted.by_subquery,
    )
    shorter: Operator | None = join.with_nearest(bounds, nearest)
    if isinstance(join, ExpansionJoin):
        catalog.use("nearest_expansion")  # its estimate stays, since only the run shows whether starts repeat
    else:
        shorter = shorter.with_fields(estimate=_estimate(join, catalog))
    for step in reversed(filters):
        shorter = _over(step, "input", shorter)
    return shorter


def _expansion_join(
    expand: Expand, terms: tuple[e.Expr, ...], wanted: _Wanted, catalog: PlanningCatalog
) -> ExpansionJoin | None:
    """Turn an expansion into a join on the bounds among ``terms``, if its estimate shows that a table may pay."""
    consumer = wanted.consumer
    if consumer is None or wanted.key is None or consumer.runs * _rows(expand) < ranges.PAIRS_MIN:
        return None
    if not catalog.enabled("nearest_expansion") or not catalog.enabled("range_join"):
        return None
    if writes(consumer.root) or not all(map(cannot_fail, terms)):
        return None
    if not e.free_variables(wanted.key) <= _made_by(expand):
        expand = _with_exchanged_hops(expand)
    degree = _rows(expand) / max(_rows(expand.input), 1e-9)
    if expand.unique or expand.estimate is None or degree < expansion_join.REUSE_MIN:
        return None
    made = _made_by(expand)
    bounds = [bound for term in terms for bound in bounds_of(term, made, may_derive=False)]
    bounds.sort(key=lambda bound: not _leads(bound, wanted))
    start = ArgumentScan((expand.source,), estimate=Estimate(1.0))
    return ExpansionJoin(
        left=expand.input,
        right=expand.with_fields(input=start, estimate=Estimate(degree)),
        keys=(),
        shown=tuple(sorted(made)),
        correlated=True,
        bounds=tuple(bounds[: ranges.BOUNDS_MAX]),
        estimate=Estimate(expand.estimate.rows, expand.estimate.cost),
    )


def _is_label_scan(operator: Operator) -> bool:
    while isinstance(operator, Filter):
        operator = operator.input
    return isinstance(operator, NodeScan) and operator.is_first_scan


def _made_by(expand: Expand) -> frozenset[str]:
    return frozenset(name for name in (expand.relationship, expand.target) if name is not None)


def _with_exchanged_hops(last: Expand) -> Expand:
    """Exchange two expansions that do not depend on each other. Join ordering puts the smaller one first."""
    first = last.input
    if not isinstance(first, Expand) or first.unique or last.unique or last.source in _made_by(first):
        return last
    if last.estimate is None or last.live is None or not _made_by(first) <= last.live:
        return last
    rows = _rows(first.input) * _rows(last) / max(_rows(first), 1e-9)
    estimate = Estimate(rows, 0.0 if first.estimate is None else first.estimate.cost)
    earlier = last.with_fields(input=first.input, live=last.live | {first.source}, estimate=estimate)
    return first.with_fields(input=earlier, live=last.live, estimate=last.estimate)


def _is_condition(term: e.Expr, join: RangeJoin) -> bool:
    """Return whether the join itself applies a comparison, and so notices if one of its operands fails."""
    if not isinstance(term, e.Call) or term.function not in e.MIRRORED:
        return False
    conditions = {(mine, "=", its) for mine, its in join.values}
    conditions |= {(bound.value, bound.operator, bound.limit) for bound in join.bounds if bound.is_plain}
    one, other = term.arguments
    return (one, term.function, other) in conditions or (other, e.MIRRORED[term.function], one) in conditions


def _leads(bound: Bound, wanted: _Wanted) -> bool:
    """Return whether the wanted order starts at this bound."""
    if wanted.key is None:
        return True
    return bound.is_plain and bound.value == wanted.key and ("<" in bound.operator) == wanted.descending


def _may_lead(join: RangeJoin, wanted: _Wanted) -> bool:
    """Return whether the order starts at a bound, and all matches of a left row are in the same group."""
    is_one_group = all(e.free_variables(group).isdisjoint(join.shown) for group in wanted.groups)
    return is_one_group and any(_leads(bound, wanted) for bound in join.bounds)


def _swapped(join: RangeJoin, catalog: PlanningCatalog) -> RangeJoin | None:
    """Exchange the sides of a join whose left side is a filtered label scan. Join ordering probes with the smaller."""
    scan = join.left.input if isinstance(join.left, Filter) else join.left
    if not isinstance(scan, NodeScan) or not scan.is_first_scan or scan.variable is None or not join.kept:
        return None
    if isinstance(join.left, Filter) and e.free_variables(join.left.predicate) - {scan.variable}:
        return None  # the right side gets no arguments
    bounds = tuple(mirrored for bound in join.bounds if (mirrored := bound.mirrored()) is not None)
    return RangeJoin(
        left=join.right,
        right=join.left,
        keys=(),
        shown=(scan.variable,),
        values=tuple((its, mine) for mine, its in join.values),
        kept=not writes(catalog.root),  # the scan may be another MATCH, which the writes change
        scans_max=join.scans_max,
        may_spill=join.may_spill,
        bounds=bounds,
        estimate=join.estimate,
    )


def _index_order(join: RangeJoin, bound: Bound, catalog: PlanningCatalog) -> IndexOrder | None:
    """Return the order that leads away from ``bound``, if the join searches an index on just that value."""
    seek = join.seek
    if seek is None or not isinstance(seek.search, Lookup) or not isinstance(bound.value, e.Property):
        return None
    if not bound.is_plain:
        return None
    if bound.value.subject != e.Variable(seek.variable) or seek.search.keys != (bound.value.key,):
        return None
    index = next(index for index in catalog.indexes() if index.name == seek.search.name)
    return IndexOrder(index, "<" in bound.operator, "skipped") if index.kind.is_ordered else None


def _estimate(join: RangeJoin, catalog: PlanningCatalog) -> Estimate | None:
    """Expect about one match for each left row."""
    whole, left = join.estimate, join.left.estimate
    if whole is None or left is None:
        return whole
    rows = min(whole.rows, left.rows)
    return Estimate(rows, max(left.cost, whole.cost - (whole.rows - rows) * catalog.costs.hash_row_ns))
