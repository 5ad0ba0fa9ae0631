"""Plan OPTIONAL MATCH as an outer hash join, which evaluates the pattern once for all outer rows.

    OptionalApply                        OptionalApply
      outer                                outer
      Match((a)-->(b {id: 5}))    =>       HashJoin on a; kept
        Argument a                           Argument a
                                             Match((a)-->(b {id: 5}))      uncorrelated

``Apply`` still pads misses with nulls and keeps the order of the outer rows. The join keys are shared nodes and value
equalities. Other predicates over both sides filter the join's output before a row counts as a miss.

The build side also finds matches that join no outer row. So a predicate that can fail is lenient there, and is tested
again after the join. The join pays off for many outer rows and few matches. A pattern that shares no node with the
outer row is left to ``exec.rows.value_join``.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Final

from msgspec.structs import replace

from ..cost.constants import Costs
from ..cost.scope import EMPTY
from ..exec.rows.aggregate import Aggregation
from ..exec.rows.filter import Filter
from ..exec.rows.hash_join import HashJoin
from ..exec.runtime.operator import Alternative, Estimate, Operator
from ..exec.scans.node_scan import ArgumentScan
from ..plan.expr import Expr, conjunction, conjuncts, free_variables, subqueries_in
from ..plan.failure import cannot_fail, without_errors
from ..plan.nodes import LogicalNode, Projection, Selection
from ..plan.pattern import PatternGraph
from ..plan.properties import asserts, is_volatile
from .catalog import PlanningCatalog
from .patterns.joins import BUILD_ROWS_MAX
from .physical_match import plan_match
from .value_joins import join_sides

SAVED_NS_MIN: Final = 1e5
"""The minimum estimated saving, in nanoseconds, that justifies planning the pattern a second time."""


def match_of(node: LogicalNode) -> LogicalNode:
    """Return the first node below any projections and selections."""
    while isinstance(node, (Projection, Selection)):
        node = node.input
    return node


def outer_join(
    graph: PatternGraph,
    search: Operator,
    rows: float,
    catalog: PlanningCatalog,
    required: frozenset[str],
    available: frozenset[str],
    physical_expression: Callable[[Expr], Expr],
) -> Operator:
    """Return a hash join if it is cheaper for ``rows`` outer rows than the correlated plan ``search``.

    The outer rows have the columns ``available``. The result has at least the columns ``required``.
    """
    if not graph.arguments:
        return search
    assert search.estimate is not None
    alone = rows * cost_per_row(search, catalog.costs)
    if alone < SAVED_NS_MIN or not catalog.enabled("outer_join") or not _may_be_found_apart(graph):
        return search
    own = frozenset(n.variable for n in graph.nodes) | frozenset(r.variable for r in graph.relationships)
    inside, across = split_predicates(graph, own)
    compared = across if all(map(cannot_fail, across)) else ()  # a join by value would hide errors
    values = tuple(pair for p in compared if (pair := join_sides(p, own - available)) is not None)
    keys = tuple(sorted(graph.arguments))
    shown = (required | frozenset().union(*map(free_variables, across), frozenset())) & own - graph.arguments
    wanted = shown | graph.arguments | frozenset().union(*(free_variables(its) for _, its in values), frozenset())
    trial = catalog.trial().scoped(EMPTY)
    apart = replace(graph, predicates=inside, arguments=frozenset())
    start = ArgumentScan(estimate=Estimate(1.0))
    found = plan_match(apart, start, trial, wanted, frozenset(), physical_expression)
    assert found.estimate is not None
    each_value = len(values) * catalog.costs.value_hash_ns
    cost = found.estimate.cost + found.estimate.rows * (catalog.costs.hash_build_ns + each_value)
    cost += rows * (catalog.costs.hash_probe_ns + each_value + search.estimate.rows * catalog.costs.hash_row_ns)
    if alone - cost < SAVED_NS_MIN or found.estimate.rows > BUILD_ROWS_MAX:
        return search
    catalog.adopt(trial)
    catalog.use("outer_join")
    others = (Alternative("found for each row", search.estimate.rows, search.estimate.cost),)
    estimate = Estimate(search.estimate.rows, cost / max(rows, 1.0), others)
    argument = ArgumentScan(tuple(sorted(available)), estimate=Estimate(1.0))
    pairs = tuple((physical_expression(mine), physical_expression(its)) for mine, its in values)
    join = HashJoin(argument, found, keys, tuple(sorted(shown)), (), False, pairs, True, estimate=estimate)
    if not across:
        return join
    # Recheck the value equalities, because hashes can collide.
    return Filter(join, physical_expression(conjunction(across)), live=required, estimate=estimate)


def split_predicates(graph: PatternGraph, bound: frozenset[str]) -> tuple[tuple[Expr, ...], tuple[Expr, ...]]:
    """Return the predicates for a build side that has the variables ``bound``, and those to test after the join."""
    early: list[Expr] = []
    late: list[Expr] = []
    for term in graph.predicates:
        is_early = free_variables(term) <= bound and not subqueries_in(term)
        if is_early:
            early.append(without_errors(term))
        if not is_early or not cannot_fail(term):
            late.append(term)
    return tuple(early), tuple(late)


def cost_per_row(inner: Operator, costs: Costs) -> float:
    """Estimate the nanoseconds of an inner plan per outer row, without operator start-up, which is paid per batch."""
    starts = sum(_starts(operator, costs) for operator in _all(inner))
    return max(_cost(inner) - starts * costs.operator_ns, 0.0)


def _starts(operator: Operator, costs: Costs) -> int:
    """Return the number of start-ups in an operator's own cost: one for each step of a pattern, and none otherwise."""
    own_ns = _cost(operator) - sum(map(_cost, operator.children))
    steps = len(conjuncts(operator.predicate)) if isinstance(operator, Filter) else 1
    if isinstance(operator, Aggregation) or own_ns + 1.0 < steps * costs.operator_ns:  # with room for rounding
        return 0
    return steps


def _cost(operator: Operator) -> float:
    return 0.0 if operator.estimate is None else operator.estimate.cost


def _all(operator: Operator) -> Iterator[Operator]:
    yield operator
    for child in operator.children:
        yield from _all(child)


def _may_be_found_apart(graph: PatternGraph) -> bool:
    """Return whether the pattern can be evaluated eagerly, independent of the outer row."""
    for relationship in graph.relationships:
        if relationship.variable in graph.arguments or relationship.shortest or relationship.hop_predicate is not None:
            return False
    return not any(is_volatile(p) or asserts(p) or subqueries_in(p) for p in graph.predicates)
