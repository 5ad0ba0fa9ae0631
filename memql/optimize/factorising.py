"""Plan an aggregation over a tree-shaped MATCH as message passing, if that is valid and cheaper.

The pattern must be a connected tree without bound variables, whose relationships have at most two hops. Each predicate
must read one node and be unable to fail. All grouping keys must read the same node, and each aggregate at most one node
or property. ``Uniqueness.guard`` must be able to enforce relationship uniqueness.
"""

from __future__ import annotations

from collections.abc import Sequence
from math import prod
from typing import Final

from msgspec.structs import replace

from memoradb.storage.view import Direction, Element, Follows, HasTypes, LoopFree

from ..cost.cardinality import degree, label_rows, relationship_rows
from ..cost.constants import Costs
from ..cost.evaluation import evaluation_ns
from ..cost.scope import Scope
from ..exec.rows.project import Project
from ..exec.runtime.operator import Alternative, Estimate, Operator
from ..exec.scans.index_scan import NodeById, NodeIndexSeek
from ..plan import nodes
from ..plan.expr import TRUE, Expr, Property, Variable, free_variables, rewrite_up, subqueries_in
from ..plan.failure import is_safe
from ..plan.pattern import PatternGraph, PatternRelationship
from ..plan.properties import is_volatile
from ..plan.tree import First, TreeNode
from ..types import Type, classes_of
from .catalog import PlanningCatalog
from .on_demand import factorised_tree, message_passing
from .pattern_tree import TreeBuilder, fits_tree, predicates_on
from .uniqueness import Uniqueness

NAME: Final = "factorised_aggregation"

FIRST: Final = "first_nodes"

HOPS_MAX: Final = 2
"""The maximum hops of a variable-length relationship. Two directed hops can only coincide in a self-loop."""

NODES_MAX: Final = 12
"""The maximum number of pattern nodes. Without grouping keys, each is costed as the root."""

_TEMPORAL: Final = classes_of(Type.TEMPORAL)


def factorised(
    node: nodes.Aggregation, aggregates: Sequence[nodes.Aggregate], otherwise: Operator, catalog: PlanningCatalog
) -> Operator:
    """Return a FactorisedAggregation if it is valid and no more costly than the row-based plan ``otherwise``."""
    if not catalog.enabled(NAME) or otherwise.estimate is None:
        return otherwise
    found = _over_match(node, aggregates)
    if found is None:
        return otherwise
    graph, keys, items = found
    roots = _roots(graph, keys, items)
    if not roots or not _is_tree(graph) or not _predicates_fit(graph) or _begins_at_one(otherwise):
        return otherwise
    independent = Uniqueness(graph, catalog).guard()
    if independent is None:
        return otherwise
    guard, partners, checks_loops = independent
    if not message_passing.holds(guard, catalog.view) or (
        partners and any(a.function in ("min", "max") for a in items)
    ):
        return otherwise
    carried, rows = (
        tuple(dict.fromkeys(m for a in items for m in factorised_tree.measures(a))),
        _candidate_rows(graph, catalog),
    )
    if any(_is_temporal(measure.key, catalog) for measure in carried):
        return otherwise  # messages cannot carry such values, so the run would be wasted
    candidates: list[tuple[float, TreeNode, PlanningCatalog]] = []
    for root in roots:
        trial = catalog.trial()
        tree = TreeBuilder(graph, graph.relationships, partners, trial, carried, rows, checks_loops).rooted(root)
        candidates.append((_cost(tree, keys, items, checks_loops, trial), tree, trial))
    cost, tree, trial = min(candidates, key=lambda candidate: candidate[0])
    known = otherwise.estimate
    if cost > known.cost:
        return otherwise
    catalog.adopt(trial)
    catalog.use(NAME)
    estimate = Estimate(known.rows, cost, (Alternative("rows made and aggregated", known.rows, known.cost),))
    return factorised_tree.FactorisedAggregation(otherwise, tree, keys, items, guard, estimate=estimate)


def _begins_at_one(operator: Operator) -> bool:
    """Return whether the plan starts from a lookup of a single node.

    Such a plan reads little. Message passing reads all nodes, so its transaction would conflict with every writer.
    """
    if isinstance(operator, (NodeIndexSeek, NodeById)):
        return operator.estimate is not None and operator.estimate.rows <= 1.0
    return any(map(_begins_at_one, operator.children))


def bound_by_top(
    source: Operator, keys: Sequence[nodes.SortKey], limit: Expr, skip: Expr | None, catalog: PlanningCatalog
) -> Operator:
    """Return ``source`` with a Top's limit pushed into a factorised aggregation, if it sorts by a count or sum.

    The sort keys and the projections in between must be unable to fail, because they will see fewer rows.
    """
    key = keys[0].expression
    if not catalog.enabled(FIRST) or not isinstance(key, Variable) or not all(is_safe(k.expression) for k in keys):
        return source
    return _bounded(source, First(key.name, keys[0].descending, limit, skip), catalog)


def _bounded(operator: Operator, first: First, catalog: PlanningCatalog) -> Operator:
    name = first.variable
    if isinstance(operator, Project):
        items = dict(operator.items)
        below = items.get(name, Variable(name) if operator.keep else None)
        if isinstance(below, Variable) and all(is_safe(e) and not subqueries_in(e) for e in items.values()):
            return operator.with_fields(input=_bounded(operator.input, replace(first, variable=below.name), catalog))
    elif isinstance(operator, factorised_tree.FactorisedAggregation) and operator.is_by_node:
        if any(a.variable == name and a.function in ("count", "sum") for a in operator.aggregates):
            catalog.use(FIRST)
            return operator.with_fields(first=first)
    return operator


_Found = tuple[PatternGraph, tuple[tuple[str, Expr], ...], tuple[nodes.Aggregate, ...]]


def _over_match(node: nodes.Aggregation, aggregates: Sequence[nodes.Aggregate]) -> _Found | None:
    """Return the pattern below an aggregation, with its keys and aggregates rewritten to the pattern's variables."""
    keys, items, below = node.keys, tuple(aggregates), node.input
    while isinstance(below, nodes.Projection):
        named = dict(below.items)
        if any(is_volatile(e) or subqueries_in(e) for e in named.values()):
            return None
        keys = tuple((name, _inlined(e, named)) for name, e in keys)
        items = tuple(replace(a, arguments=tuple(_inlined(e, named) for e in a.arguments)) for a in items)
        below = below.input
    match below:
        case nodes.Match(nodes.Argument(()), graph) if not graph.arguments:
            return graph, keys, items
        case _:
            return None


def _inlined(expr: Expr, named: dict[str, Expr]) -> Expr:
    return rewrite_up(expr, lambda part: named.get(part.name, part) if isinstance(part, Variable) else part)


def _roots(graph: PatternGraph, keys: Sequence[tuple[str, Expr]], items: Sequence[nodes.Aggregate]) -> tuple[str, ...]:
    """Return the possible roots, or none if unsupported. A grouping key or DISTINCT count determines the root."""
    names = tuple(n.variable for n in graph.nodes)
    if len(names) > NODES_MAX:
        return ()
    wanted: set[str] = set()
    for _, expr in keys:
        read = free_variables(expr)
        if len(read) != 1 or not read <= set(names) or not is_safe(expr) or subqueries_in(expr):
            return ()
        wanted |= read
    for item in items:
        match item.arguments:
            case () if item.function == "count":
                pass
            case (Variable(name),) if item.function == "count" and name in names:
                if item.distinct:
                    wanted.add(name)
            case (Property(Variable(name)),) if name in names and item.function in ("count", "sum", "avg"):
                if item.distinct:
                    return ()
            case (Property(Variable(name)),) if name in names and item.function in ("min", "max"):
                pass
            case _:
                return ()
    if len(wanted) > 1:
        return ()
    return tuple(wanted) or names


def _is_tree(graph: PatternGraph) -> bool:
    if not graph.relationships or len(graph.nodes) != len(graph.relationships) + 1:
        return False
    reached = {graph.nodes[0].variable}
    for _ in graph.relationships:
        reached |= {r.other_end(v) for r in graph.relationships for v in (r.source, r.target) if v in reached}
    return reached == {n.variable for n in graph.nodes} and all(map(_is_short, graph.relationships))


def _is_short(relationship: PatternRelationship) -> bool:
    if relationship.shortest is not None or relationship.hop_predicate is not None or relationship.length_only:
        return False
    length = relationship.length
    if length is None:
        return True
    directed = relationship.direction is not Direction.BOTH
    return directed and length.low >= 1 and length.high is not None and length.low <= length.high <= HOPS_MAX


def _predicates_fit(graph: PatternGraph) -> bool:
    names = {n.variable for n in graph.nodes}
    return all(fits_tree(p) and free_variables(p) <= names for p in graph.predicates)


def _candidate_rows(graph: PatternGraph, catalog: PlanningCatalog) -> dict[str, float]:
    """Estimate for each node variable how many nodes satisfy its own labels and predicates."""
    share = catalog.selectivity(graph).of
    return {
        n.variable: prod(map(share, predicates_on(n.variable, graph)), start=label_rows(catalog.statistics, n.labels))
        for n in graph.nodes
    }


def _cost(
    tree: TreeNode,
    keys: Sequence[tuple[str, Expr]],
    items: Sequence[nodes.Aggregate],
    checks_loops: bool,
    catalog: PlanningCatalog,
) -> float:
    """Estimate the nanoseconds for passing messages up ``tree`` and grouping at its root."""
    rows, cost = _node_cost(tree, catalog)
    costs, numbers = catalog.costs, 1 + len(items)
    if keys and not any(e == Variable(tree.variable) for _, e in keys):
        cost += rows * costs.message_group_ns * (len(keys) + len(items)) + costs.operator_ns
    return cost + rows * costs.message_node_ns * numbers + _loop_cost(tree, checks_loops, catalog)


def _loop_cost(node: TreeNode, checks_loops: bool, catalog: PlanningCatalog) -> float:
    """Estimate the corrections at self-loops, which take many small steps however few nodes have one."""
    cost, view = 0.0, catalog.view
    for edge in node.edges if checks_loops else ():
        if not all(view.fact(LoopFree(name)) for name in edge.types or view.relationship_types()):
            cost += edge.high * catalog.costs.message_loops_ns
        cost += _loop_cost(edge.node, checks_loops, catalog)
    return cost


def _is_temporal(key: str, catalog: PlanningCatalog) -> bool:
    """Return whether some node has the property, and all its values are dates or times."""
    only, unused = (HasTypes(Element.NODE, key, classes) for classes in (_TEMPORAL, frozenset()))
    return catalog.view.fact(only) and not catalog.view.fact(unused)


def _test_ns(node: TreeNode, costs: Costs) -> float:
    return max(costs.message_test_ns, evaluation_ns(node.predicate or TRUE, costs))


def _selected_relationships(node: TreeNode, follows: Follows, catalog: PlanningCatalog) -> float:
    """Estimate the relationships of the nodes that a leaf's or root's predicate selects, which may be hubs."""
    if node.predicate is None:
        return 0.0
    about = Scope({node.variable: node.labels}, met_by={node.variable: follows})
    mean = degree(catalog.statistics, node.labels, follows.types, (), follows.direction)
    return label_rows(catalog.statistics, node.labels) * mean * catalog.selectivity_of(about).of(node.predicate)


def _node_cost(node: TreeNode, catalog: PlanningCatalog) -> tuple[float, float]:
    statistics, costs = catalog.statistics, catalog.costs
    rows, cost = label_rows(statistics, node.labels), costs.operator_ns
    cost += rows * costs.message_node_ns / 2
    share = node.rows / rows if rows else 0.0
    tested = node.predicate is None
    for edge in node.edges:
        below, more = (0.0, 0.0) if edge.is_plain else _node_cost(edge.node, catalog)
        if not tested and below * 8 > rows:
            cost += rows * _test_ns(node, costs)
            rows, tested = rows * share, True
        mean = degree(statistics, node.labels, edge.types, (), edge.direction)
        if tested and rows and not edge.is_plain:
            mean = max(mean, _selected_relationships(node, Follows(edge.types, edge.direction), catalog) / rows)
        if edge.is_plain:
            cost += rows * costs.message_degree_ns
            rows *= min(1.0, mean)
            continue
        # A message has a cell for every node of the graph, whatever its label.
        cost += more + costs.operator_ns + statistics.nodes() * costs.message_node_ns / 8
        reached, work = below, 0.0
        everything = relationship_rows(statistics, None, edge.types, None, edge.direction)
        back = edge.direction.reversed
        numbers = 1 + (2 if edge.node.carries else 0)
        labels = edge.node.labels
        selected = _selected_relationships(edge.node, Follows(edge.types, back), catalog)
        for _ in range(edge.high):
            listed = max(selected, reached * degree(statistics, labels, edge.types, (), back))
            pulled = min(everything, rows * mean) if edge.high == 1 else everything
            work += min(listed * costs.message_list_ns, pulled * costs.message_add_ns) * numbers
            reached, labels = min(listed, float(statistics.nodes())), ()
        if edge.back is not None or node.pairs:
            work *= 2
        if edge.high == 1 and rows * mean * 4 < below:
            work = rows * mean * costs.message_list_ns * numbers
        cost += work
        rows = min(rows, max(reached, 1.0))
    if not tested:
        cost += rows * _test_ns(node, costs)
        rows *= share
    return rows, cost + rows * costs.message_node_ns * (len(node.edges) + len(node.measures))
