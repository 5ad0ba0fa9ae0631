"""Alternatives to running a subquery once per outer row.

An uncorrelated subquery runs only once. An EXISTS becomes a semijoin if its whole pattern folds into one bound node, or
if it asks whether that node reaches certain others.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence

from msgspec.structs import replace

from ..cost.cardinality import degree, label_rows
from ..cost.evaluation import filter_ns
from ..exec.runtime.operator import Estimate, Operator
from ..exec.scans.node_scan import ArgumentScan
from ..exec.subqueries.uncorrelated import Once
from ..exec.trees.semijoin import Semijoin
from ..plan import nodes
from ..plan.expr import TRUE, Expr, free_variables
from ..plan.failure import cannot_fail, plan_is_safe
from ..plan.hop_errors import is_rechecked
from ..plan.nodes import LogicalNode
from ..plan.pattern import PatternGraph
from ..plan.properties import graph_variables
from ..plan.tree import TreeNode
from .catalog import PlanningCatalog
from .folding import foldings
from .physical_match import plan_match


def once(plan: Operator, arguments: tuple[str, ...], catalog: PlanningCatalog) -> Operator:
    """Wrap ``plan`` in Once if it reads no outer column. The plan must be neither volatile nor writing."""
    if arguments or not catalog.enabled("run_once") or isinstance(plan, ArgumentScan):
        return plan
    catalog.use("run_once")
    return Once(plan, estimate=plan.estimate)


def semijoin(
    logical: LogicalNode, search: Operator, catalog: PlanningCatalog, physical_expression: Callable[[Expr], Expr]
) -> Operator:
    """Wrap ``search``, the correlated plan of an EXISTS, in a Semijoin if its pattern qualifies."""
    match logical:
        case nodes.Match(nodes.Argument(variables), graph) if len(graph.arguments) == 1 and graph.relationships:
            (source,) = graph.arguments
        case _:
            return search
    if not catalog.enabled("semijoin_exists") or source not in {n.variable for n in graph.nodes}:
        return search
    if _leads_to_anchor(graph, source) and plan_is_safe(logical):
        catalog.use("semijoin_exists")
        start, wanted = ArgumentScan((), estimate=Estimate(1.0)), frozenset((source,))
        free = replace(graph, arguments=frozenset())
        whole = plan_match(free, start, catalog, wanted, frozenset(), physical_expression, as_set=True)
        argument = ArgumentScan(variables, estimate=Estimate(1.0))
        return Semijoin(argument, search, TreeNode(source), whole, estimate=search.estimate)
    for folding in foldings(graph, frozenset(), catalog):
        left, (root, *others) = folding.graph, folding.trees
        if left.relationships or others or root.variable != source or any(node.pairs for node in root.nodes()):
            continue
        if not all(map(cannot_fail, left.predicates)):
            continue  # they would also run for nodes without a match
        catalog.adopt(folding.catalog)
        catalog.use("semijoin_exists")
        argument, labels = ArgumentScan(variables, estimate=Estimate(1.0)), catalog.labels(graph)
        available = frozenset(variables)
        tested = plan_match(left, argument, catalog, frozenset((source,)), available, physical_expression)
        return Semijoin(tested, search, root, None, _probes_min(root, labels, catalog), estimate=search.estimate)
    return search


def _probes_min(node: TreeNode, labels: Mapping[str, Sequence[str]], catalog: PlanningCatalog) -> float:
    """Estimate how many searches from ``node`` meet an expensive predicate as often as a scan of its label does."""
    most, statistics = 0.0, catalog.statistics
    for edge in node.edges:
        reached = _probes_min(edge.node, labels, catalog)
        if filter_ns(edge.node.predicate or TRUE, catalog.costs) > catalog.costs.filter_row_ns:
            reached = max(reached, label_rows(statistics, labels.get(edge.node.variable, ())))
        if reached:
            each = degree(statistics, labels.get(node.variable, ()), edge.types, (), edge.direction)
            most = max(most, reached / max(1.0, each))
    return most


def _leads_to_anchor(graph: PatternGraph, source: str) -> bool:
    """Return whether a breadth-first search from the nodes that the predicates select finds all matching sources."""
    repeated = [r for r in graph.relationships if r.length is not None]
    if not repeated or any(graph.rivals(r) or r.hop_reads or is_rechecked(r) or r.shortest for r in repeated):
        return False
    reads = frozenset[str]().union(*map(free_variables, graph.predicates))
    return bool(reads - {source}) and reads <= graph_variables(graph) - {r.variable for r in repeated}
