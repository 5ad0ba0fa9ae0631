"""Find the subtrees of a pattern that can be folded: counted instead of enumerated, because nothing reads them.

A leaf can be removed if neither it nor its single-hop relationship is read, and its predicates pass ``fits_tree``. This
may expose further leaves. Two relationships that could coincide (``uniqueness``) are folded only as siblings, where
inclusion-exclusion corrects the count, or if they coincide only at self-loops (``exec.trees.loops``); otherwise they
stay in the pattern.
"""

from __future__ import annotations

from collections.abc import Sequence

from msgspec import Struct
from msgspec.structs import replace

from memoradb.storage.view import Follows

from ..cost.cardinality import degree, degree_of_reached, relationship_rows
from ..cost.evaluation import filter_ns
from ..cost.scope import Scope
from ..plan.expr import free_variables
from ..plan.pattern import PatternGraph, PatternRelationship
from ..plan.tree import TreeNode
from .catalog import PlanningCatalog
from .pattern_tree import TreeBuilder, fits_tree
from .patterns.steps import Costed, Count, Test, relationships_of
from .uniqueness import Uniqueness, needs_loop

_Peeled = dict[str, PatternRelationship]
"""The removed nodes, leaves first, each with the relationship to its parent."""


class Folding(Struct, frozen=True):
    """A pattern split into the remaining ``graph`` and the folded ``trees`` rooted at its nodes."""

    graph: PatternGraph
    trees: tuple[TreeNode, ...]
    catalog: PlanningCatalog
    """The trial catalog with the facts that this folding depends on."""


def foldings(graph: PatternGraph, required: frozenset[str], catalog: PlanningCatalog) -> list[Folding]:
    """Return the ways to fold ``graph`` but keep ``required``: at most one, or one per root if no node must stay."""
    if not graph.relationships:
        return []
    core = set(required | graph.arguments)
    for predicate in graph.predicates:
        if not fits_tree(predicate):
            core |= free_variables(predicate)
    core &= {n.variable for n in graph.nodes} | {r.variable for r in graph.relationships}
    for relationship in graph.relationships:
        if relationship.length is not None or relationship.variable in graph.arguments:
            core |= {relationship.source, relationship.target}
        core |= relationship.hop_reads
    nodes = {n.variable for n in graph.nodes}
    roots = [frozenset(core)] if core & nodes else [frozenset(core | {n}) for n in sorted(nodes)]
    read = core.union(*map(free_variables, graph.predicates))
    single = (r for r in graph.relationships if r.length is None and r.shortest is None and r.source != r.target)
    foldable = frozenset(r.variable for r in single) - read
    uniqueness = Uniqueness(graph, catalog)
    found: list[Folding] = []
    for root in roots:
        allowed = foldable
        while peeled := _peel(graph, root, allowed):
            trial = catalog.trial()
            builder = _builder(graph, peeled, uniqueness, trial)
            if not isinstance(builder, str):
                found.append(_folding(graph, peeled, builder))
                break
            allowed -= {builder}
    return found


def _peel(graph: PatternGraph, core: frozenset[str], foldable: frozenset[str]) -> _Peeled:
    """Repeatedly remove leaves outside ``core`` whose only relationship is in ``foldable``."""
    left = {r.variable: r for r in graph.relationships}
    nodes = {n.variable for n in graph.nodes} - core
    peeled: _Peeled = {}
    while True:
        before = len(peeled)
        for node in sorted(nodes - peeled.keys()):
            incident = [r.variable for r in left.values() if node in (r.source, r.target)]
            if len(incident) == 1 and incident[0] in foldable:
                peeled[node] = left.pop(incident[0])
        if len(peeled) == before:
            return peeled


def _builder(
    graph: PatternGraph, peeled: _Peeled, uniqueness: Uniqueness, catalog: PlanningCatalog
) -> TreeBuilder | str:
    """Return a builder that knows the pairs to correct, or the name of a relationship that must not be folded."""
    parents = {r.variable: r.other_end(leaf) for leaf, r in peeled.items()}
    partners: dict[str, str] = {}
    seen: set[str] = set()
    bound: dict[str, PatternRelationship] = {}
    checks_loops = False
    for a in peeled.values():
        seen.add(a.variable)
        for b in graph.relationships:
            if b.variable in seen or not uniqueness.may_be_same(a, b, catalog):
                continue
            if b.variable not in parents:
                root = parents[a.variable]
                is_hop_at_root = b.length is None and b.variable not in graph.arguments and root in (b.source, b.target)
                if not is_hop_at_root or not needs_loop(a, b, ()) or bound.setdefault(root, b) is not b:
                    return a.variable
                checks_loops = True
                continue
            # A loop between the two is seen from its upper end, so both must hang below that node.
            tops = {parents[a.variable], parents[b.variable]}
            if needs_loop(a, b, [r for r in peeled.values() if {r.source, r.target} == tops]):
                checks_loops = True
                continue
            if parents[a.variable] != parents[b.variable] or a.variable in partners or b.variable in partners:
                return b.variable
            partners |= {a.variable: b.variable, b.variable: a.variable}
    return TreeBuilder(graph, tuple(peeled.values()), partners, catalog, checks_loops=checks_loops, bound=bound)


def _folding(graph: PatternGraph, peeled: _Peeled, builder: TreeBuilder) -> Folding:
    folded = {r.variable for r in peeled.values()}
    rest = replace(
        graph,
        nodes=tuple(n for n in graph.nodes if n.variable not in peeled),
        relationships=tuple(r for r in graph.relationships if r.variable not in folded),
        predicates=tuple(p for p in graph.predicates if free_variables(p).isdisjoint(peeled)),
        uniqueness=tuple(group - folded for group in graph.uniqueness),
    )
    parents = {r.other_end(leaf) for leaf, r in peeled.items()}
    trees = (builder.rooted(n.variable) for n in rest.nodes if n.variable in parents)
    # The remaining pattern tests the labels and predicates of the roots.
    return Folding(rest, tuple(replace(tree, labels=(), predicate=None) for tree in trees), builder.catalog)


def with_counts(steps: Sequence[Costed], folding: Folding, catalog: PlanningCatalog, rows: float) -> list[Costed]:
    """Insert a Count step for each folded tree as soon as what it reads is bound and filtered."""
    labels = catalog.labels(folding.graph)
    waiting = {tree.variable: tree for tree in folding.trees}
    bound: set[str] = set(folding.graph.arguments)
    out: list[Costed] = []
    extra, factor, reached = 0.0, 1.0, rows

    def count() -> None:
        nonlocal extra, factor
        for source in [s for s, tree in waiting.items() if bound.issuperset(tree.reads)]:
            tree = waiting.pop(source)
            ways, cost = _estimated(tree, labels[source], reached, catalog, _reached_by(folding, source))
            extra += catalog.costs.operator_ns + cost
            factor *= ways
            before = out[-1].cost if out else 0.0
            out.append(Costed(Count(tree), reached * factor, before + catalog.costs.operator_ns + cost))

    for item in steps:
        if not isinstance(item.step, Test):
            count()
        others = tuple(replace(o, rows=o.rows * factor, cost=o.cost + extra) for o in item.alternatives)
        out.append(Costed(item.step, item.rows * factor, item.cost + extra, others))
        reached = item.rows
        bound |= item.step.binds | relationships_of((item,))
    count()
    assert not waiting, "each folded part hangs from a node of the rest"
    return out


def _reached_by(folding: Folding, root: str) -> list[Follows]:
    """Return the remaining single-hop relationships at ``root``, directed towards it."""
    incident = (r for r in folding.graph.relationships if root in (r.source, r.target) and r.length is None)
    return [Follows(r.types, r.direction_from(r.other_end(root))) for r in incident]


def _estimated(
    tree: TreeNode, labels: Sequence[str], rows: float, catalog: PlanningCatalog, reached_by: Sequence[Follows] = ()
) -> tuple[float, float]:
    """Estimate the matches of ``tree`` per row, and the nanoseconds to count them for ``rows`` rows.

    The relationships ``reached_by`` and each edge already counted bias the root towards high-degree nodes.
    """
    statistics = catalog.statistics
    rows = min(rows, float(max(1, statistics.nodes())))
    ways, cost = 1.0, 0.0
    before = list(reached_by)
    for edge in tree.edges:
        mean = degree(statistics, labels, edge.types, (), edge.direction)
        node = edge.node
        each = degree(statistics, labels, edge.types, edge.labels, edge.direction)
        for led in before:
            met = degree_of_reached(statistics, labels, led, edge.types, edge.labels, edge.direction)
            each = max(each, met)
        ways *= each
        before.append(Follows(edge.types, edge.direction.reversed))
        cost += rows * catalog.costs.expand_source_ns
        if edge.is_plain:
            continue
        listed = rows * mean
        if not labels and each > mean:  # the mean is over all nodes of the graph, not those that are reached
            listed = min(rows * each, relationship_rows(statistics, None, edge.types, None, edge.direction))
        cost += listed * catalog.costs.expand_row_ns
        leaves = min(listed, float(statistics.nodes()))
        if node.predicate is not None:
            about = Scope(
                {node.variable: edge.labels}, met_by={node.variable: Follows(edge.types, edge.direction.reversed)}
            )
            kept = catalog.selectivity_of(about).of(node.predicate)
            ways, cost = ways * kept, cost + leaves * filter_ns(node.predicate, catalog.costs)
        if node.edges:
            onward = Follows(edge.types, edge.direction)
            more, below = _estimated(node, edge.labels, leaves, catalog, [onward])
            ways, cost = ways * more, cost + below
    return ways, cost
