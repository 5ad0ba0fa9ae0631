"""Give a site a second plan, which starts from a set of nodes.

Each run chooses between the two (``exec.sets.evaluation``). It assumes that the ordinary plan starts at an anchor or
scans the centres, and that anchors are cheap to find. Where either is false, the site keeps only its ordinary plan.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from functools import partial
from typing import Final, Protocol

from msgspec.structs import replace

from ...exec.paths.expand import Expand
from ...exec.runtime.operator import Estimate, Operator
from ...exec.scans.node_scan import NodeScan
from ...exec.sets.evaluation import WASTED_SHARE, SetCosts, SetQuery
from ...exec.sets.expression import SetExpression, Star, stars_in
from ...exec.sets.operators import NodeSet, SetChoice
from ...plan import expr as e
from ...plan import nodes
from ...plan.failure import cannot_fail, is_safe
from ...plan.nodes import LogicalNode, Match
from ...plan.pattern import PatternGraph
from ...plan.properties import expressions_of, graph_variables, output_columns, plan_is_volatile
from ...plan.transform import children
from ...rewrite.merge_matches import MERGED_MAX, mergeable, merged_graph
from ...syntax.ast_expr import SubqueryKind
from ..catalog import PlanningCatalog
from .anchors import plan_anchors
from .sites import SWITCH, MatchUse, has_hubs
from .stars import Split, Translator, reads_of, split_at

ANCHORS_NS: Final = 150_000
"""The estimated cost that finding the anchors may always have: that of three scans of 2,000 tags without an index."""

FURTHER_HOPS_NS_MIN: Final = 5e6
"""The least estimated cost of a site whose further hops are planned again, which takes about a millisecond."""

TERM_OPERATORS: Final = 4
"""Preparing and evaluating one operand takes about as long as starting this many operators."""

ANCHOR_ROW_OPERATORS: Final = 16
"""The same for the rest of each further row of anchors. A row of a hub and a small anchor takes 50 to 90 µs in all."""

Leaf = tuple[LogicalNode, Callable[[frozenset[str]], Operator]]
"""A node that stands for a set, and the maker of its operator for the required columns."""


class Plan(Protocol):
    """Plans a node without looking for sites."""

    def __call__(
        self, node: LogicalNode, required: frozenset[str], catalog: PlanningCatalog, leaf: Leaf | None = None
    ) -> Operator: ...


def with_sets(
    site: LogicalNode,
    required: frozenset[str],
    ordinary: Operator,
    use: MatchUse,
    as_set: bool,
    catalog: PlanningCatalog,
    plan: Plan,
) -> Operator:
    """Return a choice between the ``ordinary`` plan of ``site`` and one by sets, or only the former.

    ``as_set`` tells that the duplicates of its Match cannot affect the result.
    """
    read = use.columns
    whole = _as_one_pattern(use.match)
    starts = dict(_starts(ordinary))
    split = _best_split(whole, read, starts)
    if split is None or not _is_repeatable(whole.input) or plan_is_volatile(site):
        return ordinary
    if _has_choice(ordinary):
        return ordinary  # finding the anchors would repeat an earlier question about hubs, without its sets
    known, centre = _estimate(ordinary), split.centre.variable
    goes_on = bool(split.rest.relationships) or len(split.rest.nodes) > 1
    if goes_on and known.cost < FURTHER_HOPS_NS_MIN:
        return ordinary
    if "factorised_aggregation" in ordinary.switches and (goes_on or getattr(site, "keys", ())):
        return ordinary  # message passing lists no rows either, and a Top above may bound it
    if any("ordered_index_scan" in child.switches for child in ordinary.children):
        return ordinary  # min and max read only a few rows
    trial = catalog.trial()
    trial.conditions, trial.patterns = {}, []  # these estimates need no probes
    translator = Translator(centre, partial(plan_anchors, trial, partial(plan, catalog=trial)))
    conditions, others = _conditions(split, translator)
    before = output_columns(whole.input) | graph_variables(split.anchored)
    columns = tuple(sorted((read | reads_of(others)) & before))
    is_distinct = as_set and not columns
    # The neighbours of one hop are only worth a set if that spares removing duplicates, or a search takes it.
    is_combined = len(split.hops) > 1 or any(any(stars_in(condition)) for condition in conditions)
    takes_set = isinstance(site, nodes.SearchAmong) or (is_distinct and _removes_duplicates(site, centre))
    if not is_combined and not (split.hops and takes_set and not goes_on):
        return ordinary
    star = translator.star(split, whole.input, conditions, read | reads_of(split.rest.predicates), is_distinct)
    if not _has_cheap_anchors(star, known, catalog):
        return ordinary
    costs = _costs(split, ordinary, is_combined, others, trial)
    query = SetQuery(star, centre, columns, is_distinct, costs, _walked(split, starts))

    def node_set(needed: frozenset[str]) -> Operator:
        estimate = Estimate(use.rows, sum(_estimate(part.anchors).cost for part in stars_in(star)))
        return NodeSet(query, centre not in needed, estimate=estimate)

    leaf = source = nodes.Eager(nodes.Argument((centre, *columns)))  # no planning step looks through a barrier
    if goes_on:
        source = Match(leaf, replace(split.rest, predicates=others))
    elif others:
        source = nodes.Selection(leaf, e.conjunction(others))
    above, _ = _over(site, source, centre if is_distinct and not goes_on else None)
    by_sets = plan(above, required, trial, (leaf, node_set))
    catalog.adopt(trial)
    catalog.use(SWITCH)
    return SetChoice(ordinary, by_sets, query, estimate=Estimate(known.rows, known.cost))


def covers_input(match: Match) -> bool:
    """Return whether the site of ``match`` includes the clause before it, which then needs no site of its own."""
    return _as_one_pattern(match) is not match


def _as_one_pattern(match: Match) -> Match:
    """Merge the clauses that ``merge_matches`` must leave apart."""
    below = _unprojected(match.input)
    first = _unprojected(below.input) if isinstance(below, nodes.Distinct) else below
    if not isinstance(first, Match):
        return match
    first = _as_one_pattern(first)
    if not all(map(cannot_fail, first.graph.predicates)):
        return match
    graph = first.graph
    if isinstance(below, nodes.Distinct):
        # The distinct nodes of a pattern are those for which it exists.
        kept = tuple(node for node in graph.nodes if (node.variable,) == below.columns)
        if not kept or first.input != nodes.Argument(()) or kept[0].variable not in match.graph.arguments:
            return match
        inner = Match(nodes.Argument(below.columns), replace(graph, arguments=frozenset(below.columns)))
        graph = PatternGraph(kept, (), (e.Subquery(SubqueryKind.EXISTS, inner, below.columns),))
    is_shadowed = (graph_variables(match.graph) - match.graph.arguments) & output_columns(first)
    if is_shadowed or not mergeable(replace(graph, predicates=()), match.graph):
        return match
    return Match(first.input, merged_graph(graph, match.graph))


def _unprojected(node: LogicalNode) -> LogicalNode:
    """Skip the projections that only drop columns."""
    while isinstance(node, nodes.Projection) and all(item == e.Variable(name) for name, item in node.items):
        node = node.input
    return node


def _best_split(match: Match, read: frozenset[str], starts: dict[str | None, bool]) -> Split | None:
    """Split a pattern at the node that has the most operands."""
    graph = match.graph
    if len(graph.nodes) > MERGED_MAX:
        return None
    tested = [e.free_variables(term) for term in graph.predicates if e.subqueries_in(term)]
    best, best_rank = None, (0, True)
    for node in graph.nodes:
        name = node.variable
        if name in graph.arguments or starts.get(name) or (split := split_at(graph, node)) is None:
            continue
        starts_elsewhere = not (graph_variables(split.rest) - {name}).isdisjoint(starts)
        if starts_elsewhere or any(hop.variable in read for hop in split.hops):
            continue
        rank = len(split.hops) + sum(name in variables for variables in tested), name in read
        if rank > best_rank:
            best, best_rank = split, rank
    return best


def _starts(operator: Operator) -> Iterator[tuple[str | None, bool]]:
    """Yield the variables at which a plan starts, each with whether a lookup finds it instead of a scan."""
    if operator.name.startswith(("NodeIndex", "NodeById", "NodeScan", "Relationship")):
        for field in ("variable", "source", "target"):
            yield getattr(operator, field, None), not isinstance(operator, NodeScan)
    for child in operator.children:
        yield from _starts(child)


def _has_choice(operator: Operator) -> bool:
    return isinstance(operator, SetChoice) or any(map(_has_choice, operator.children))


def _walked(split: Split, starts: dict[str | None, bool]) -> tuple[int, ...]:
    """Return the hops by which the ordinary plan may reach the centre. It finds the other anchors from there."""
    anchors = [hop.other_end(split.centre.variable) for hop in split.hops]
    first = [number for number, name in enumerate(anchors) if name in starts or name in split.anchored.arguments]
    return tuple(first if first and not split.anchored.relationships else range(len(anchors)))


def _is_repeatable(node: LogicalNode) -> bool:
    """Return whether both plans may run ``node``: it has no effects, and its estimate covers its work."""
    if isinstance(node, nodes.Projection | nodes.Aggregation | nodes.Selection | nodes.Top):
        if not all(map(is_safe, expressions_of(node))):
            return False
    elif not isinstance(node, nodes.Argument | Match | nodes.Unwind | nodes.Apply | nodes.Distinct | nodes.Limit):
        return False
    return all(map(_is_repeatable, children(node)))


def _conditions(split: Split, translator: Translator) -> tuple[list[SetExpression], tuple[e.Expr, ...]]:
    """Divide the predicates of the rest into set expressions and others."""
    unknown = graph_variables(split.rest) - {split.centre.variable}
    conditions: list[SetExpression] = []
    others: list[e.Expr] = []
    for term in split.rest.predicates:
        found = translator.condition(term) if unknown.isdisjoint(e.free_variables(term)) else None
        if found is None:
            others.append(term)
        else:
            conditions.append(found)
    return conditions, tuple(others)


def _has_cheap_anchors(star: Star, ordinary: Estimate, catalog: PlanningCatalog) -> bool:
    """Return whether the anchors may be hubs, and finding them in vain would cost little."""
    parts = list(stars_in(star))
    if not any(has_hubs(hop.follows.types, hop.follows.direction, catalog) for part in parts for hop in part.hops):
        return False
    # A hub on the way to the anchors would defeat the estimate. The run only notices one in the last step.
    if any(_may_walk_hub(step, catalog) for part in parts for step in part.anchors.children):
        return False
    return _estimate(star.anchors).cost <= ANCHORS_NS + WASTED_SHARE * ordinary.cost


def _may_walk_hub(operator: Operator, catalog: PlanningCatalog) -> bool:
    if isinstance(operator, Expand):
        most = catalog.view.degree_max(operator.types or None, operator.direction)
        if most is not None and most * catalog.costs.expand_row_ns > ANCHORS_NS:
            return True
    return any(_may_walk_hub(child, catalog) for child in operator.children)


def _costs(
    split: Split, ordinary: Operator, is_combined: bool, others: tuple[e.Expr, ...], catalog: PlanningCatalog
) -> SetCosts:
    costs = catalog.costs
    row_ns = costs.expand_row_ns + (costs.into_row_ns if is_combined else costs.filter_row_ns)
    row_ns += _fan_out(ordinary, split) * (costs.expand_row_ns + costs.hash_probe_ns)
    if others:  # the ordinary plan can apply these predicates first, and then tests fewer candidates
        share = catalog.selectivity(split.whole).of(e.conjunction(others))
        row_ns = (costs.expand_row_ns if split.hops else costs.scan_row_ns) + share * row_ns
    return SetCosts(
        row_ns=row_ns,
        fixed_ns=_estimate(ordinary).cost if "factorised_aggregation" in ordinary.switches else 0.0,
        member_ns=costs.expand_row_ns if others else 0.0,
        term_ns=TERM_OPERATORS * costs.operator_ns,
        anchor_row_ns=ANCHOR_ROW_OPERATORS * costs.operator_ns,
        build_ns=costs.bitmap_row_ns,
        list_ns=costs.expand_row_ns + costs.bitmap_row_ns,
    )


def _fan_out(operator: Operator, split: Split) -> float:
    """Return the relationships that a plan lists for each centre to find the anchors that it has not started from."""
    if isinstance(operator, Expand) and operator.source == split.centre.variable:
        if any(hop.other_end(operator.source) == operator.target for hop in split.hops):
            return _estimate(operator).rows / max(1.0, _estimate(operator.input).rows) + _fan_out(operator.input, split)
    return _fan_out(operator.children[0], split) if operator.children else 0.0


def _removes_duplicates(node: LogicalNode, centre: str) -> bool:
    match node:
        case Match():
            return False
        case nodes.Distinct(_, columns) if columns == (centre,):
            return True
        case nodes.Aggregation(_, _, aggregates) if any(_is_of_distinct(item, centre) for item in aggregates):
            return True
        case _:
            return _removes_duplicates(children(node)[0], centre)


def _is_of_distinct(aggregate: nodes.Aggregate, centre: str) -> bool:
    return aggregate.distinct and aggregate.arguments == (e.Variable(centre),)


def _over(node: LogicalNode, source: LogicalNode, unique: str | None) -> tuple[LogicalNode, str | None]:
    """Put a site on ``source`` instead of its Match, without removing duplicates from the column ``unique``.

    Also return that column if the result still has it.
    """
    node = _unprojected(node)
    if isinstance(node, Match):
        return source, unique
    input, unique = _over(children(node)[0], source, unique)
    if isinstance(node, nodes.Distinct) and unique in node.columns:
        return input, unique
    if isinstance(node, nodes.Aggregation) and unique is not None:
        node = replace(node, aggregates=tuple(_of_unique(item, unique) for item in node.aggregates))
    return replace(node, input=input), unique if isinstance(node, nodes.Selection) else None


def _of_unique(aggregate: nodes.Aggregate, unique: str) -> nodes.Aggregate:
    if aggregate.arguments != (e.Variable(unique),):
        return aggregate
    return replace(aggregate, distinct=False, arguments=() if aggregate.function == "count" else aggregate.arguments)


def _estimate(operator: Operator) -> Estimate:
    return operator.estimate or Estimate(1.0)
