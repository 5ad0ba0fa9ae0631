"""Decide by cost whether a Top, ``min`` or ``max`` reads its input in the order of a range index.

The input must start with a MATCH that binds the indexed element, and continue with operators that treat each row on
its own. Nothing in it may write or fail for some rows, because most rows are never computed.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Final, TypeAlias

from msgspec import Struct
from msgspec.structs import replace

from memoradb.storage.view import Element, IndexDefinition

from ..cost.scope import Scope
from ..cost.selectivity import RANGE_OPERATORS
from ..exec.runtime.operator import Estimate, Operator
from ..exec.scans.index_order import IndexOrder, Nulls, covered_count
from ..exec.scans.key_bounds import compile_bounds
from ..exec.scans.ordered_scan import OrderedIndexScan
from ..kernels.compile import compile_expression
from ..plan import expr as e
from ..plan import nodes
from ..plan.failure import failing_parts, is_safe, plan_is_safe
from ..plan.nodes import LogicalNode
from ..plan.pattern import PatternGraph
from ..plan.properties import expressions_of, is_volatile, plan_is_volatile
from ..rewrite.substitution import below
from .catalog import PlanningCatalog

SWITCH: Final = "ordered_index_scan"

START_OPERATORS: Final = 80
"""The cost of finding and sorting the first page of an index, in units of ``Costs.operator_ns``.

A Top over a label scan measures as fast at 2,000 to 10,000 nodes, depending on the key's type; this gives 4,000.
"""

Plan: TypeAlias = Callable[[LogicalNode, PlanningCatalog, float | None], Operator]
"""Plans a variant of the input. The number is that of the scanned elements, if they are its argument."""


class _Wanted(Struct, frozen=True):
    """The rows that a consumer needs, in the terms of ``OrderedIndexScan``, and its cost for each input row."""

    key: e.Expr
    descending: Sequence[bool]
    nulls: Nulls
    counts: tuple[e.Expr, ...]
    with_ties: bool
    row_ns: float


class _Source(Struct, frozen=True):
    """The first pattern of an input, the sort key in its terms, and the expressions of the input that may fail."""

    graph: PatternGraph
    key: e.Expr
    failing: list[e.Expr]


def for_top(top: nodes.Top, unordered: Operator, catalog: PlanningCatalog, plan: Plan) -> Operator:
    """Return an ordered scan for the input of ``top`` if that is cheaper than its plan ``unordered``."""
    keys = list(top.keys)
    counts = (top.limit,) if top.skip is None else (top.limit, top.skip)
    if not all(is_safe(key.expression) for key in keys) or any(map(is_volatile, counts)) or e.subqueries_in(counts):
        return unordered
    nulls = "first" if keys[0].descending else "last"
    if len(keys) > 1 and keys[0].expression == e.IsNull(keys[1].expression):  # NULLS FIRST or NULLS LAST
        keys = keys[1:]
    wanted = _Wanted(keys[0].expression, [keys[0].descending], nulls, counts, len(keys) > 1, catalog.costs.top_row_ns)
    return _cheaper(top.input, wanted, unordered, catalog, plan)


def for_extremes(
    input: LogicalNode, extremes: Sequence[nodes.Aggregate], unordered: Operator, catalog: PlanningCatalog, plan: Plan
) -> Operator:
    """Return an ordered scan for ``min`` and ``max`` of one property if that is cheaper than ``unordered``."""
    if any(extreme.arguments != extremes[0].arguments for extreme in extremes):
        return unordered
    descending = sorted({extreme.function == "max" for extreme in extremes})
    key = extremes[0].arguments[0]
    wanted = _Wanted(key, descending, "skipped", (e.Literal(1),), False, catalog.costs.group_row_ns)
    return _cheaper(input, wanted, unordered, catalog, plan)


def _cheaper(
    input: LogicalNode, wanted: _Wanted, unordered: Operator, catalog: PlanningCatalog, plan: Plan
) -> Operator:
    source = _source(input, wanted.key) if catalog.enabled(SWITCH) else None
    if source is None or (indexed := _indexed(source, catalog)) is None:
        return unordered
    if any(map(e.free_variables, source.failing)) or e.subqueries_in(tuple(source.failing)) or plan_is_volatile(input):
        return unordered
    (variable, index), costs, graph = indexed, catalog.costs, source.graph
    other = _without_ranges(input, source, catalog, plan) or unordered
    whole = _estimate(other)
    unordered_ns = whole.cost + whole.rows * wanted.row_ns
    start_ns = START_OPERATORS * costs.operator_ns * len(wanted.descending)
    if unordered_ns <= start_ns:
        return unordered

    rows = min(whole.rows, max(1, sum(map(_least_count, wanted.counts))))
    scanned = max(1.0, covered_count(catalog.statistics, index) * rows / max(whole.rows, 1e-9))
    trial = catalog.trial()
    trial.scope = Scope({n.variable: n.labels for n in graph.nodes if n.variable == variable})
    inner = plan(_starting_with(input, _given(graph, variable, index)), trial, scanned)
    element_ns = costs.call_ns + costs.range_row_ns + _estimate(inner).cost / scanned
    estimate = Estimate(rows, start_ns + scanned * element_ns)
    if estimate.cost + rows * wanted.row_ns >= unordered_ns:
        return unordered

    # An estimate expects EXISTS to stop at an early match. The budget is for runs in which the estimates are wrong, so
    # it charges subqueries in full. The scan repeats them for each element, where the other plan may run them once.
    subqueries_ns = _subqueries_ns(inner)
    scanned_max = (unordered_ns + _subqueries_ns(other)) / (element_ns + subqueries_ns / scanned)
    catalog.adopt(trial)
    catalog.use(SWITCH)
    return OrderedIndexScan(
        inner,
        unordered,
        variable,
        tuple(IndexOrder(index, descending, wanted.nulls) for descending in wanted.descending),
        wanted.counts,
        wanted.with_ties,
        compile_bounds(e.And(graph.predicates), source.key) if graph.predicates else None,
        tuple(map(compile_expression, source.failing)),
        scanned_max,
        has_subqueries=subqueries_ns > 0,
        estimate=estimate,
    )


def _estimate(operator: Operator) -> Estimate:
    return operator.estimate or Estimate(1.0)


def _subqueries_ns(operator: Operator) -> float:
    """Estimate the cost of running a plan's subqueries to their end, once for each row that their operator keeps."""
    plans = [subquery.plan for subquery in operator.subqueries]
    row_ns = sum(_estimate(plan).cost for plan in plans if isinstance(plan, Operator))
    return _estimate(operator).rows * row_ns + sum(map(_subqueries_ns, operator.children))


def _least_count(count: e.Expr) -> int:
    """Return a literal SKIP or LIMIT, or else 0: each run compares its own count with ``scanned_max``."""
    return count.value if isinstance(count, e.Literal) and type(count.value) is int else 0


def _source(node: LogicalNode, key: e.Expr | None) -> _Source | None:
    """Follow the sort key down to the first pattern; return None if an operator on the way does not qualify."""
    failing: list[e.Expr] = []
    while key is not None:
        match node:
            case nodes.Match(_, graph) if any(r.length is not None for r in graph.relationships):
                break  # the other plan may search by reachability, where this one would list trails
            case nodes.Match() | nodes.Selection():
                failing += [part for predicate in expressions_of(node) for part in failing_parts(predicate)]
                if isinstance(node, nodes.Match) and node.input == nodes.Argument(()):
                    return _Source(node.graph, key, failing)
                node = node.input
            case nodes.Projection(input, items):
                failing += [item for _, item in items if not is_safe(item)]
                node, key = input, below(key, dict(items))
            case nodes.Apply(outer, inner) if plan_is_safe(inner):
                node = outer
            case _:
                break
    return None


def _indexed(source: _Source, catalog: PlanningCatalog) -> tuple[str, IndexDefinition] | None:
    """Return the variable whose property is the sort key, and an index that covers all its matches."""
    key, graph = source.key, source.graph
    if not isinstance(key, e.Property) or not isinstance(key.subject, e.Variable):
        return None
    variable = key.subject.name
    places = [(Element.NODE, (label,)) for n in graph.nodes if n.variable == variable for label in n.labels]
    places += [(Element.RELATIONSHIP, r.types) for r in graph.relationships if r.variable == variable]
    for index in catalog.indexes():
        if index.kind.is_ordered and index.keys == (key.key,) and (index.element, index.labels) in places:
            return variable, index
    return None


def _without_ranges(input: LogicalNode, source: _Source, catalog: PlanningCatalog, plan: Plan) -> Operator | None:
    """Plan the input without the ranges on the sort key; return None if it has none.

    A cached plan serves all pages of a keyset pagination, so its choice must not depend on the first run's cursor.
    """
    graph = source.graph
    others = tuple(p for p in graph.predicates if not (_has_range(p) and compile_bounds(p, source.key)))
    if len(others) == len(graph.predicates):
        return None
    first = nodes.Match(nodes.Argument(()), replace(graph, predicates=others))
    return plan(_starting_with(input, first), catalog.trial(), None)


def _has_range(predicate: e.Expr) -> bool:
    if isinstance(predicate, e.Call):
        return predicate.function in RANGE_OPERATORS or predicate.function == "STARTS WITH"
    return any(map(_has_range, e.children(predicate)))


def _given(graph: PatternGraph, variable: str, index: IndexDefinition) -> nodes.Match:
    """Return the pattern with ``variable`` as its argument, without the label that the index guarantees."""
    pattern_nodes = tuple(
        replace(n, labels=tuple(x for x in n.labels if x not in index.labels)) if n.variable == variable else n
        for n in graph.nodes
    )
    given = replace(graph, nodes=pattern_nodes, arguments=frozenset((variable,)))
    return nodes.Match(nodes.Argument((variable,)), given)


def _starting_with(node: LogicalNode, first: nodes.Match) -> LogicalNode:
    """Replace the first pattern of an input that ``_source`` has accepted."""
    if isinstance(node, nodes.Apply):
        return replace(node, outer=_starting_with(node.outer, first))
    assert isinstance(node, nodes.Match | nodes.Selection | nodes.Projection)
    return first if isinstance(node.input, nodes.Argument) else replace(node, input=_starting_with(node.input, first))
