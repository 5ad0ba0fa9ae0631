"""Plan SEARCH: choose its partition, plan its candidates, and cost the ways to filter it."""

from __future__ import annotations

from collections.abc import Callable

from msgspec.structs import replace

from memoradb.storage.vector_costs import index_costs
from memoradb.storage.view import Element, IndexKind

from ..cost.evaluation import evaluation_ns
from ..exec.runtime.operator import Alternative, Estimate, Operator
from ..exec.scans.fusion import FUSED_HITS_MIN
from ..exec.scans.search import KINDS, Search, SearchAmong
from ..exec.scans.search_filter import MATCHING_GUESS, Condition, SearchCosts
from ..kernels.compile import compile_predicate
from ..plan import expr as e
from ..plan import nodes
from ..plan.failure import is_safe
from ..plan.nodes import LogicalNode, Ranking, SearchArm
from ..plan.pattern import PatternGraph, PatternNode, PatternRelationship
from ..plan.properties import expressions_of
from ..rewrite.driver import rewrite
from .catalog import PlanningCatalog

HITS_GUESS = 10
"""The assumed value of a computed LIMIT."""


def plan_search(
    node: nodes.Search,
    input: Operator,
    catalog: PlanningCatalog,
    physical_ranking: Callable[[Ranking], Ranking],
    physical_expression: Callable[[e.Expr], e.Expr],
    physical_plan: Callable[[LogicalNode], Operator],
) -> Operator:
    """Plan ``node`` over ``input``. The scope of ``catalog`` includes the searched element."""
    node = _partitioned(node)
    ranking, before = physical_ranking(node.ranking), input.estimate or Estimate(1.0)
    costs, limit = _index_costs(ranking, catalog), _limit(ranking, catalog)
    count = limit and max(limit, FUSED_HITS_MIN) if ranking.fusion else limit
    is_filtered = bool(e.conjuncts(node.predicate))
    share = catalog.selectivity_of(catalog.scope).of(catalog.scope.resolved(node.predicate)) if is_filtered else 1.0
    rows = before.rows * max(1.0, _hits(costs.rows * share, limit))

    def total(way: Callable[[IndexKind, float | None, float], float]) -> float:
        return before.cost + before.rows * sum(way(arm.index.kind, count, share) for arm in ranking.arms)

    if not is_filtered:
        return Search(input, node.variable, ranking, estimate=Estimate(rows, total(costs.of_checking)))
    reads = tuple(sorted(e.free_variables(node.predicate) - {node.variable}))
    candidates = physical_plan(rewrite(_candidates(node, reads), catalog, catalog.disabled)[0])
    assert candidates.estimate is not None
    test_ns = evaluation_ns(node.predicate, catalog.costs)
    costs = replace(costs, test_ns=test_ns, candidates_ns=min(candidates.estimate.cost, costs.rows * test_ns))
    ways = (total(costs.of_checking), "checking hits"), (total(costs.of_bitmap), "bitmap")
    (cost, way), (other_cost, other) = sorted(ways)
    predicate = physical_expression(node.predicate)
    sampled = ranking.labels if ranking.element is Element.NODE else ()
    positions = compile_predicate(predicate)
    condition = Condition(node.variable, KINDS[ranking.element], reads, positions, costs, share, sampled)
    estimate = Estimate(rows, cost, (Alternative(other, rows, other_cost),))
    return Search(input, node.variable, ranking, predicate, condition, candidates, way, estimate=estimate)


def plan_search_among(element: e.Expr, ranking: Ranking, input: Operator, catalog: PlanningCatalog) -> Operator:
    """Plan a search among the elements that ``input`` binds."""
    costs, limit, before = _index_costs(ranking, catalog), _limit(ranking, catalog), input.estimate or Estimate(1.0)
    share = min(1.0, before.rows / max(costs.rows, 1.0))
    cost = before.cost + sum(costs.of_bitmap(arm.index.kind, limit, share) for arm in ranking.arms)
    keys = tuple(sorted({name for expr in expressions_of(ranking) for name in e.free_variables(expr)}))
    return SearchAmong(input, element, ranking, keys, estimate=Estimate(max(1.0, _hits(before.rows, limit)), cost))


def _hits(candidates: float, limit: int | None) -> float:
    return candidates * MATCHING_GUESS if limit is None else min(candidates, limit)


def _limit(ranking: Ranking, catalog: PlanningCatalog) -> int | None:
    """Return the expected value of the search's LIMIT."""
    match ranking.limit:
        case None:
            return None
        case e.Literal(int(value)):
            return max(value, 0)
        case e.Parameter(name) if type(value := catalog.parameters.get(name)) is int:
            return max(value, 0)
        case _:
            return HITS_GUESS


def _index_costs(ranking: Ranking, catalog: PlanningCatalog) -> SearchCosts:
    costs, statistics = catalog.costs, catalog.statistics
    size = statistics.nodes_with_label if ranking.element is Element.NODE else statistics.relationships
    online = [arm.index for arm in ranking.arms if arm.index in catalog.indexes()]  # others may have invalid options
    dimensions = max((int(dict(index.options).get("dimensions", 0)) for index in online), default=0)
    rows = sum(map(size, ranking.labels))
    index_ns = {
        IndexKind.VECTOR: index_costs(rows, dimensions),
        IndexKind.FULLTEXT: (costs.fulltext_hit_ns, costs.fulltext_hit_ns),
    }
    return SearchCosts(rows, index_ns, bitmap_row_ns=costs.bitmap_row_ns)


def _candidates(node: nodes.Search, reads: tuple[str, ...]) -> LogicalNode:
    """Return a plan for the elements that satisfy the predicate. The indexes ignore those that they do not hold."""
    name, labels, terms = node.variable, node.ranking.labels, e.conjuncts(node.predicate)
    if node.ranking.element is Element.NODE:
        graph = PatternGraph((PatternNode(name, labels if len(labels) == 1 else ()),), (), terms)
    else:
        relationship = PatternRelationship(name, f" {name}_start", f" {name}_end", labels)
        ends = PatternNode(relationship.source), PatternNode(relationship.target)
        graph = PatternGraph(ends, (relationship,), terms)
    return nodes.Match(nodes.Argument(reads), graph)


def _partitioned(node: nodes.Search) -> nodes.Search:
    """Give each arm the partition that an equality selects. An equality that all arms apply needs no test."""
    arms, rest = node.ranking.arms, list[e.Expr]()
    for term in e.conjuncts(node.predicate):
        values = [_partition(arm, node.variable, term) for arm in arms]
        arms = tuple(arm if v is None else replace(arm, partition=v) for arm, v in zip(arms, values, strict=True))
        if None in values:
            rest.append(term)
    return replace(node, ranking=replace(node.ranking, arms=arms), predicate=e.conjunction(tuple(rest)))


def _partition(arm: SearchArm, variable: str, term: e.Expr) -> e.Expr | None:
    """Return the value that ``term`` demands of the partition property of an arm that has no partition yet."""
    key = dict(arm.index.options).get("partition")
    if key is not None and arm.partition is None and isinstance(term, e.Call) and term.function == "=":
        for own, value in (term.arguments, term.arguments[::-1]):
            if own == e.Property(e.Variable(variable), key) and variable not in e.free_variables(value):
                return value if is_safe(value) else None
    return None
