"""Let a range join find only the matches that a Top, ``min``, ``max`` or EXISTS needs.

    Top 1 by r.lo DESC                       Top 1 by r.lo DESC
      Filter r.lo <= e.t            =>         Filter r.lo <= e.t
        RangeJoin on r.lo <= e.t                 RangeJoin on r.lo <= e.t; nearest 1

The first rows of the whole result are among the first matches of each left row. If the order leads away from a bound,
those are the nearest to it, and the join finds them by a search. This is the *as-of join* of time series databases. The
consumer stays as it is. Nothing between the two may fail, because most pairs are never formed.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from msgspec import Struct
from msgspec.structs import replace

from ..exec.ranges.bounds import Bound
from ..exec.ranges.range_join import Nearest, RangeJoin
from ..exec.rows.filter import Filter
from ..exec.rows.project import Project
from ..exec.runtime.operator import Estimate, Operator
from ..exec.scans.index_lookup import Lookup
from ..exec.scans.index_order import IndexOrder
from ..exec.scans.node_scan import NodeScan
from ..exec.subqueries.apply import Apply
from ..exec.subqueries.memoize import Memoize
from ..plan import expr as e
from ..plan import nodes
from ..plan.failure import cannot_fail, is_safe
from ..plan.nodes import ApplyKind
from ..plan.properties import is_volatile, writes
from ..rewrite.substitution import below
from .catalog import PlanningCatalog

SWITCH: Final = "nearest_join"
_ONE: Final = (e.Literal(1),)


class _Wanted(Struct, frozen=True):
    """A consumer needs the first rows by ``key``, or any rows if that is None, for each value of ``groups``."""

    key: e.Expr | None
    descending: bool
    counts: tuple[e.Expr, ...]
    with_ties: bool = False
    groups: tuple[e.Expr, ...] = ()


def for_top(top: nodes.Top, source: Operator, catalog: PlanningCatalog) -> Operator:
    """Return ``source``, the plan of the input of ``top``, with fewer rows if it ends in a suitable join."""
    counts = (top.limit,) if top.skip is None else (top.limit, top.skip)
    if not all(is_safe(key.expression) for key in top.keys) or any(map(is_volatile, counts)):
        return source
    if e.subqueries_in(counts) or any(map(e.free_variables, counts)):
        return source
    first = top.keys[0]
    return _shortened(source, _Wanted(first.expression, first.descending, counts, len(top.keys) > 1), catalog)


def for_extremes(
    keys: Sequence[e.Expr], extremes: Sequence[nodes.Aggregate], source: Operator, catalog: PlanningCatalog
) -> Operator:
    """Do the same for a grouping by ``keys`` whose aggregates are all one ``min`` or one ``max``."""
    first = extremes[0]
    if any((other.function, other.arguments) != (first.function, first.arguments) for other in extremes):
        return source
    if any(map(is_volatile, keys)):
        return source
    return _shortened(source, _Wanted(first.arguments[0], first.function == "max", _ONE, groups=tuple(keys)), catalog)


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
        case Project(input=source, items=items) if all(is_safe(item) for _, item in items):
            made = dict(items)
            key = wanted.key and below(wanted.key, made)
            groups = tuple(found for group in wanted.groups if (found := below(group, made)) is not None)
            if (key is None) != (wanted.key is None) or len(groups) < len(wanted.groups):
                return None
            return _over(operator, "input", _below(source, replace(wanted, key=key, groups=groups), catalog))
        case Memoize(input=source):
            return _over(operator, "input", _below(source, wanted, catalog))
        case Apply(inner=inner, kind=ApplyKind.CROSS | ApplyKind.OPTIONAL, updating=False):
            if wanted.key is None or not e.free_variables(wanted.key) <= set(operator.variables):
                return None
            return _over(operator, "inner", _below(inner, wanted, catalog))
        case _:
            return None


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
    if not isinstance(source, RangeJoin) or source.apart:
        return None
    terms = tuple(dict.fromkeys(term for step in reversed(filters) for term in e.conjuncts(step.predicate)))
    if not all(cannot_fail(term) or _is_condition(term, source) for term in terms):
        return None
    join = source if _may_lead(source, wanted) else _swapped(source, catalog)
    if join is None or not _may_lead(join, wanted):
        return None

    bounds = tuple(sorted(join.bounds, key=lambda bound: not _leads(bound, wanted)))
    nearest = Nearest(
        counts=wanted.counts,
        test=e.conjunction(terms),
        tests_more=not all(_is_condition(term, join) for term in terms),
        with_ties=wanted.with_ties,
        order=_index_order(join, bounds[0], catalog),
    )
    shorter: Operator | None = join.with_nearest(bounds, nearest)
    shorter = shorter.with_fields(estimate=_estimate(join, catalog))
    for step in reversed(filters):
        shorter = _over(step, "input", shorter)
    return shorter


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
