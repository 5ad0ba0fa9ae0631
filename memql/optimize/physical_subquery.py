"""Alternatives to running a subquery once per outer row.

An uncorrelated subquery runs only once. An EXISTS whose whole pattern folds into one bound node becomes a semijoin.
"""

from __future__ import annotations

from collections.abc import Callable

from ..exec.runtime.operator import Estimate, Operator
from ..exec.scans.node_scan import ArgumentScan
from ..exec.subqueries.uncorrelated import Once
from ..exec.trees.semijoin import Semijoin
from ..plan import nodes
from ..plan.expr import Expr
from ..plan.nodes import LogicalNode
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
    for folding in foldings(graph, frozenset(), catalog):
        left, (root, *others) = folding.graph, folding.trees
        if left.relationships or others or root.variable != source or any(node.pairs for node in root.nodes()):
            continue
        catalog.adopt(folding.catalog)
        catalog.use("semijoin_exists")
        argument = ArgumentScan(variables, estimate=Estimate(1.0))
        available = frozenset(variables)
        tested = plan_match(left, argument, catalog, frozenset((source,)), available, physical_expression)
        return Semijoin(tested, search, root, estimate=search.estimate)
    return search
