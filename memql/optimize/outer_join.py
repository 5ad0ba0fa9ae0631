"""OPTIONAL MATCH as an outer hash join: what it finds is found once, for all rows together.

    OptionalApply                        OptionalApply
      outer                                outer
      Match((a)-->(b {id: 5}))    =>       HashJoin on a; kept
        Argument a                           Argument a
                                             Match((a)-->(b {id: 5}))      reads nothing of the row

The rows come back by ``Apply`` as always, misses as nulls: that makes an outer join of it, in the order of the outer
rows. Which nodes they share, or which of their values must be equal, is what the join is on; other predicates over both
sides are tested on its rows, before anything counts as a miss.

Holds where no predicate can fail (it is evaluated on matches that no row asks for), and nothing that is found reads the
row but by nodes and values. Pays where many rows ask and few matches are there, or where each row would have to look
for a value that no index knows.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Final

from msgspec.structs import replace

from ..cost.scope import EMPTY
from ..exec.rows.filter import Filter
from ..exec.rows.hash_join import HashJoin
from ..exec.runtime.operator import Alternative, Estimate, Operator
from ..exec.scans.node_scan import ArgumentScan
from ..plan.expr import Call, Expr, conjunction, free_variables, subqueries_in
from ..plan.failure import cannot_fail
from ..plan.nodes import LogicalNode, Projection, Selection
from ..plan.pattern import PatternGraph
from .catalog import PlanningCatalog
from .patterns.joins import BUILD_ROWS_MAX
from .physical_match import plan_match

SAVED_NS_MIN: Final = 1e5
"""What a join must be expected to save: less is not worth planning the match a second time."""


def match_of(node: LogicalNode) -> LogicalNode:
    """The match of a plan that does no more than match, filter and project."""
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
    """``search``, the plan of ``graph`` for one row, or the cheaper plan for ``rows`` of them.

    ``available``: the columns of the row. The result has at least the columns of ``required``.
    """
    assert search.estimate is not None
    operators = sum(not isinstance(operator, ArgumentScan) for operator in _all(search))
    # What a row costs beside others: an operator is begun once for many.
    alone = rows * max(search.estimate.cost - operators * catalog.costs.operator_ns, 0.0)
    if alone < SAVED_NS_MIN or not catalog.enabled("outer_join") or not _may_be_found_apart(graph):
        return search
    own = frozenset(n.variable for n in graph.nodes) | frozenset(r.variable for r in graph.relationships)
    across = tuple(p for p in graph.predicates if not free_variables(p) <= own)
    values = tuple(pair for p in across if (pair := _equality(p, own, available)) is not None)
    keys = tuple(sorted(graph.arguments))
    if not keys and not values:
        return search
    inside = tuple(p for p in graph.predicates if free_variables(p) <= own)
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
    # Equal values are tested again: their hashes may be the same by chance.
    return Filter(join, physical_expression(conjunction(across)), live=required, estimate=estimate)


def _all(operator: Operator) -> Iterator[Operator]:
    yield operator
    for child in operator.children:
        yield from _all(child)


def _may_be_found_apart(graph: PatternGraph) -> bool:
    """Whether all matches may be found although nobody may ask for some, and none needs what the row has."""
    for relationship in graph.relationships:
        if relationship.variable in graph.arguments or relationship.shortest or relationship.hop_predicate is not None:
            return False
    return all(cannot_fail(p) and not subqueries_in(p) for p in graph.predicates)


def _equality(predicate: Expr, own: frozenset[str], available: frozenset[str]) -> tuple[Expr, Expr] | None:
    """(a value of the row, one of the match) that ``predicate`` says are equal."""
    match predicate:
        case Call("=", (one, other)):
            for mine, its in ((one, other), (other, one)):
                reads, found = free_variables(mine), free_variables(its)
                if reads and found and reads <= available and found <= own and not found & available:
                    return mine, its
        case _:
            pass
    return None
