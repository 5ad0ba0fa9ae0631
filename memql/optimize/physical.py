"""Translate a logical plan into physical operators, with one method per logical node.

The required columns and a ``PlanContext`` flow down, so unused values are never computed; estimates flow up.

To add an operator, subclass ``Operator`` in ``exec`` and return it from the method of its logical node, with an
``Estimate`` computed from ``Costs``. A new logical node also needs an entry in ``PhysicalPlanner.METHODS``.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from functools import partial
from typing import TYPE_CHECKING, Any, ClassVar, TypeVar

from msgspec import Struct
from msgspec.structs import replace

from memoradb.core.concurrency.cancellation import check_cancelled

from ..cost.cardinality import group_rows, list_rows
from ..cost.corrections import part_of_list
from ..cost.inner import pattern_rows
from ..cost.scope import EMPTY, Scope, scope_of
from ..cost.selectivity import RANGE_OPERATORS
from ..cost.written import with_writes
from ..exec.rows import aggregate, eager, limit, project
from ..exec.rows.filter import Filter
from ..exec.rows.results import ProduceResults
from ..exec.rows.weights import ExpandWeights
from ..exec.runtime.operator import Alternative, Estimate, Operator
from ..exec.scans.node_scan import ArgumentScan
from ..exec.writes import update as write
from ..plan import nodes
from ..plan.expr import (
    Call,
    Expr,
    Literal,
    Property,
    Subquery,
    Variable,
    conjunction,
    free_variables,
    is_expression,
    map_children,
    subqueries_in,
)
from ..plan.hop_errors import with_lenient_steps
from ..plan.nodes import ApplyKind, LogicalNode
from ..plan.pattern import LISTED_HOPS_MAX, PatternGraph
from ..plan.properties import (
    ANY,
    Effects,
    argument_variables,
    effects,
    expressions_of,
    graph_variables,
    is_volatile,
    output_columns,
    own_effects,
    plan_is_volatile,
    writes,
)
from ..plan.transform import children
from ..rewrite.repetitions import sorted_length
from ..syntax.ast_expr import SubqueryKind
from .catalog import PlanningCatalog
from .distinct_rows import matches_as_sets
from .eager import read_conflict, reads_what_it_writes, update_conflict
from .factorising import bound_by_top, factorised
from .on_demand import (
    apply,
    bounded_scores,
    by_names,
    distinct,
    eager_aggregation,
    group_keys,
    in_transactions,
    index_ordering,
    list_lengths,
    load_csv,
    merge,
    merging,
    nearest_rows,
    outer_join,
    physical_paths,
    physical_search,
    physical_subquery,
    procedure,
    row_names,
    schema,
    search_start,
    set_planning,
    shared_expressions,
    shared_hops,
    sharing,
    sort,
    subtracting,
    union,
    unwind,
    update_bodies,
    value_joins,
)
from .physical_match import plan_match
from .sets import sites

if TYPE_CHECKING:
    from ..exec.runtime.context import Context
    from ..exec.subqueries.by_names import Names
    from .row_names import NameTest
    from .sets.planning import Leaf
    from .sharing import OuterRows
    from .update_bodies import Body

GROUPS_GUESS = 0.1
"""The assumed fraction of distinct rows if a grouping key has no statistics."""


FILE_ROWS_GUESS = 10_000.0
"""The assumed number of rows in a CSV file."""


PATHS_GUESS = 50.0
"""The assumed number of paths that a path search finds from one node."""


FEW_ROWS = 10_000.0
"""Under a LIMIT of at most this many rows, prefer plans that produce their first rows early."""


EAGER_NS_MIN = 1e6
"""The least estimated cost of a grouping, in nanoseconds, for which eager aggregation is worth planning."""


CARRIED_NS_MIN = 1e5
"""The same for carrying keys. It is lower because estimates leave out the time for comparing lists."""


_Item = TypeVar("_Item", bound=Struct)


class PlanContext(Struct, frozen=True):
    """What the ancestors of a logical node imply for its physical plan."""

    outer: Scope = EMPTY
    """The columns of the argument that an inner plan starts from."""
    limited: bool = False
    """A LIMIT above stops after a few rows, and no blocking operator lies between."""
    existential: bool = False
    """The consumer needs only the first row, as EXISTS does."""
    optional: tuple[LogicalNode, float] | None = None
    """The Match of the enclosing OPTIONAL MATCH, and the estimated number of outer rows."""
    subtracted: bool = False
    """The node is part of a term of ``subtracting``, whose estimated rows are mostly weights."""
    argument_rows: float = 1.0
    """The estimated rows of the argument, for the inner plan of an ordered index scan."""
    runs: float = 1.0
    """The estimated number of outer rows for which the inner plan of an Apply runs."""
    outer_rows: OuterRows | None = None
    """The rows for which this inner plan runs, if they may share its work."""
    evaluated_for: Callable[[], OuterRows] | None = None
    """In the context of an expression, estimates the ``outer_rows`` of its subqueries."""

    def blocking(self) -> PlanContext:
        """Return the context below an operator that consumes all of its input."""
        return replace(self, limited=False)


class PhysicalPlanner:
    """Plans one statement against the statistics, indexes and facts of one view.

    The planners of mere candidates look for no sets. In a plan by sets, ``leaf`` supplies the first operator.
    """

    def __init__(
        self, catalog: PlanningCatalog, root: LogicalNode, finds_sets: bool = False, leaf: Leaf | None = None
    ) -> None:
        self._catalog = catalog
        self._costs = catalog.costs
        self._read_only = not writes(root)
        self._root = root
        self._stable: frozenset[int] | None = None
        self._subqueries: dict[str, Subquery] = {}
        self._finds_sets = finds_sets and self._read_only
        self._leaf = leaf
        self._has_bounded_hop = False
        """Whether a pattern so far has a relationship, and an inequality between variables."""
        self._sites: dict[int, sites.MatchUse] = {}
        """The sites that are being planned, by the ``id`` of their Match."""

    def plan(self, node: LogicalNode, required: frozenset[str], context: PlanContext) -> Operator:
        """Return the physical plan of ``node``; its output has at least the columns ``required``."""
        check_cancelled()
        if self._leaf is not None and node is self._leaf[0]:
            return self._leaf[1](required)
        if self._finds_sets and (match := sites.match_of(node)) and self._is_new_site(match, context):
            return self._site(node, match, required, context)
        operator = self.METHODS[type(node)](self, node, required, context)
        if (use := self._sites.get(id(node))) is not None:
            use.columns, use.rows = required, _rows(operator)
        if operator.estimate is not None:
            return operator
        inputs = operator.children
        rows = _rows(inputs[0]) if inputs else 1.0
        return operator.with_fields(estimate=Estimate(rows, sum(map(_cost, inputs)) + rows * self._costs.other_row_ns))

    # --- sets of nodes

    def _is_new_site(self, match: nodes.Match, context: PlanContext) -> bool:
        """Return whether a Match belongs to no site yet, runs for a single argument row, and may involve hubs."""
        runs = context.runs if context.outer_rows is None else context.outer_rows.count
        if id(match) in self._sites or context.existential or runs >= 2:
            return False
        return sites.may_meet_hubs(match, self._catalog)

    def _site(self, node: LogicalNode, match: nodes.Match, required: frozenset[str], context: PlanContext) -> Operator:
        use = self._sites[id(match)] = sites.MatchUse(match)
        self._finds_sets = not set_planning.covers_input(match)
        ordinary = self.plan(node, required, context)
        self._finds_sets = True
        del self._sites[id(match)]
        if context.limited and isinstance(node, nodes.Match | nodes.Distinct):
            return ordinary  # it stops after a few rows
        scope = replace(scope_of(match, context.outer), met_by={})  # anchors are looked up, not met by a hop

        def plan(
            node: LogicalNode, required: frozenset[str], catalog: PlanningCatalog, leaf: Leaf | None = None
        ) -> Operator:
            return PhysicalPlanner(catalog, self._root, leaf=leaf).plan(node, required, PlanContext(scope))

        as_set = id(match) in matches_as_sets(self._root)
        return set_planning.with_sets(node, required, ordinary, use, as_set, self._catalog, plan)

    # --- reading

    def _is_set(self, node: nodes.Match) -> bool:
        """Return whether ``node`` may have a repeated relationship, and its duplicates cannot affect the result."""
        relationships = node.graph.relationships
        may_repeat = len(relationships) > LISTED_HOPS_MAX or any(r.length is not None for r in relationships)
        return may_repeat and id(node) in matches_as_sets(self._root)

    def _argument(self, node: nodes.Argument, required: frozenset[str], context: PlanContext) -> Operator:
        return ArgumentScan(node.variables, estimate=Estimate(context.argument_rows))

    def _match(self, node: nodes.Match, required: frozenset[str], context: PlanContext) -> Operator:
        graph, available = node.graph, output_columns(node.input)
        below = required | graph.arguments | _read(graph.predicates)
        below |= _read(r.hop_predicate for r in graph.relationships)
        source = self.plan(node.input, below & available, context)
        if any(type(term) is Call and term.function == "has labels" for term in graph.predicates):
            if (tests := row_names.name_tests(graph, available)) and self._catalog.enabled("plan_by_names"):
                return self._match_by_names(node, tests, source, required, context)
        matched = self._pattern(node, graph, source, required, context)
        self._has_bounded_hop |= bool(graph.relationships) and any(map(_is_inequality_of_variables, graph.predicates))
        if self._has_range_join and not writes(node.input):
            matched = nearest_rows.for_no_later(graph, matched, self._catalog)
        if self._may_subtract(node, context):
            plan = partial(self._plan_with, context=PlanContext(context.outer, subtracted=True))
            return subtracting.subtracted(graph, required, matched, self._catalog.scoped(context.outer), plan)
        if not isinstance(node.input, nodes.Argument) or (context.optional is None and context.outer_rows is None):
            return matched
        catalog = self._catalog.scoped(scope_of(node.input, context.outer))
        expression = partial(self._expression, context=PlanContext(scope_of(node, context.outer)))
        if context.outer_rows is not None and not context.limited:
            outer, existential = context.outer_rows, context.existential
            matched = sharing.shared_join(graph, matched, outer, existential, catalog, required, available, expression)
        if context.optional is None or context.optional[0] is not node:
            return matched
        return outer_join.outer_join(graph, matched, context.optional[1], catalog, required, available, expression)

    def _may_subtract(self, node: nodes.Match, context: PlanContext) -> bool:
        """Return whether all matches of a pattern are needed, and it has no input but may have a negated condition."""
        is_alone = node.input == nodes.Argument(()) and self._read_only
        if not is_alone or context.limited or context.existential or context.optional is not None:
            return False
        is_negated = any(type(term) is Call and term.function in ("NOT", "<>") for term in node.graph.predicates)
        return is_negated and self._catalog.enabled("count_by_subtraction")

    def _plan_with(
        self, node: LogicalNode, required: frozenset[str], catalog: PlanningCatalog, context: PlanContext
    ) -> Operator:
        """Plan a candidate with a catalog of its own, whose facts count only if the candidate is chosen."""
        return PhysicalPlanner(catalog, self._root).plan(node, required, context)

    def _plan_for_order(
        self, required: frozenset[str], node: LogicalNode, catalog: PlanningCatalog, scanned: float | None
    ) -> Operator:
        """Implement ``index_ordering.Plan``."""
        context = PlanContext(catalog.scope, limited=scanned is not None, argument_rows=scanned or 1.0)
        return self._plan_with(node, required, catalog, context)

    def _pattern(
        self, node: nodes.Match, graph: PatternGraph, source: Operator, required: frozenset[str], context: PlanContext
    ) -> Operator:
        """Plan the pattern of ``node``, or an equivalent ``graph``, over the planned input ``source``."""
        available = output_columns(node.input)
        catalog = self._catalog.scoped(scope_of(node.input, context.outer))

        def matches() -> OuterRows:
            plain = replace(graph, predicates=tuple(term for term in graph.predicates if not subqueries_in(term)))
            each, _ = pattern_rows(plain, catalog.scope.labels, catalog.statistics, catalog.selectivity(graph))
            return sharing.OuterRows(_rows(source) * each, context.runs, source, graph_variables(graph) - available)

        inside = PlanContext(scope_of(node, context.outer), evaluated_for=matches if self._may_share(context) else None)
        expression = partial(self._expression, context=inside)
        fold, as_set, joins = not context.existential, self._is_set(node), not context.limited
        is_stable = partial(self._is_stable, node)
        return plan_match(graph, source, catalog, required, available, expression, fold, as_set, joins, is_stable)

    def _match_by_names(
        self, node: nodes.Match, tests: list[NameTest], source: Operator, required: frozenset[str], context: PlanContext
    ) -> Operator:
        """Leave the planning of a pattern to the run, which knows each row's labels and types."""
        self._catalog.use("plan_by_names")
        available = output_columns(node.input)
        arguments = tuple(sorted((node.graph.arguments | _read(expressions_of(node))) & available))
        made = (required - available) & graph_variables(node.graph)
        start = ArgumentScan(arguments, estimate=Estimate(1.0))
        root, catalog_for = self._root, self._catalog.for_later()

        def planned(names: Names, running: Context) -> Operator:
            # Planning on the overlay keeps statistics out of the transaction's read set.
            planner = PhysicalPlanner(catalog_for(running.overlay or running.view, running.parameters), root)
            return planner._pattern(node, row_names.with_names(node.graph, tests, names), start, made, context)

        general = self._pattern(node, node.graph, start, made, context)
        names, variables = tuple(test.names for test in tests), tuple(sorted(made))
        inner = by_names.ByNames(general, names, arguments, variables, planned, estimate=general.estimate)
        estimate = Estimate(_rows(source) * _rows(general), _cost(source) + _rows(source) * _cost(general))
        return apply.Apply(source, inner, ApplyKind.CROSS, variables, arguments, estimate=estimate)

    def _is_stable(self, node: nodes.Match) -> bool:
        if self._read_only:
            return True
        if self._stable is None:
            self._stable = value_joins.stable_matches(self._root)
        return id(node.graph) in self._stable

    def _path_search(self, node: nodes.PathSearch, required: frozenset[str], context: PlanContext) -> Operator:
        as_set = id(node) in matches_as_sets(self._root)
        node = search_start.from_smaller_end(node, self._catalog)
        expressions = expressions_of(node)
        below = ((required | _read(expressions)) - node.path.variables).union(node.path.bound)
        source = _unweighted_for(expressions, self.plan(node.input, below, context))
        path, rechecks = with_lenient_steps(node.path)
        (path,) = self._items((replace(path, steps=self._items(path.steps, context)),), context)
        if as_set:
            path = physical_paths.for_distinct_ends(path, required, _rows(source), self._catalog)
        walked = _rows(source) * PATHS_GUESS
        rows = _rows(source) if len(path.bound) == 2 else walked
        estimate = Estimate(rows, _cost(source) + walked * self._costs.var_expand_row_ns)
        live = required | _read(rechecks)
        search = physical_paths.path_search(source, path, live, self._catalog).with_fields(estimate=estimate)
        if not rechecks:
            return search
        return Filter(search, self._expression(conjunction(rechecks), context), estimate=estimate)

    def _search(self, node: nodes.Search, required: frozenset[str], context: PlanContext) -> Operator:
        expressions = expressions_of(node)
        below = (required | _read(expressions)) & output_columns(node.input)
        source = _unweighted_for(expressions, self.plan(node.input, below, context))
        inside = PlanContext(scope_of(node, context.outer))
        return physical_search.plan_search(
            node,
            source,
            self._catalog.scoped(inside.outer),
            partial(self._ranking, required=required, context=context),
            partial(self._expression, context=inside),
            partial(self.plan, required=frozenset((node.variable,)), context=inside),
        )

    def _search_among(self, node: nodes.SearchAmong, required: frozenset[str], context: PlanContext) -> Operator:
        below = (required | _read(expressions_of(node))) - node.ranking.outputs
        source = self.plan(node.input, below, PlanContext(context.outer))
        return physical_search.plan_search_among(
            node.element, self._ranking(node.ranking, required, context), source, self._catalog
        )

    def _ranking(self, ranking: nodes.Ranking, required: frozenset[str], context: PlanContext) -> nodes.Ranking:
        """Plan the subqueries of ``ranking`` and drop its unused outputs."""
        unused = {name: None for name in ("score", "parts", "passage") if getattr(ranking, name) not in required}
        return self._items((replace(ranking, arms=self._items(ranking.arms, context), **unused),), context)[0]

    def _procedure_call(self, node: nodes.ProcedureCall, required: frozenset[str], context: PlanContext) -> Operator:
        below = (required - {variable for _, variable in node.yields}) | _read(node.arguments)
        source = self.plan(node.input, below, context)
        arguments = self._expressions(node.arguments, context)
        conflict = read_conflict(node.arguments, frozenset(() if node.writes is False else (ANY,)))
        subjects = tuple(sorted(conflict.subjects))
        return procedure.ProcedureCall(
            source, node.procedure, arguments, node.yields, bool(node.writes), conflict.always, subjects
        )

    # --- relational operators

    @property
    def _has_range_join(self) -> bool:
        """Whether one has been planned so far. Other statements need not import ``nearest_rows``."""
        return "range_join" in self._catalog.used

    def _may_find_nearest(self, input: LogicalNode) -> bool:
        """Return whether the plan of ``input`` may have a join or an expansion that ``nearest_rows`` can shorten."""
        return (self._has_range_join or self._has_bounded_hop) and not writes(input)

    def _consumer(self, context: PlanContext) -> nearest_rows.Consumer:
        outer = context.outer_rows
        return nearest_rows.Consumer(self._root, context.runs if outer is None else outer.runs * outer.count)

    def _selection(self, node: nodes.Selection, required: frozenset[str], context: PlanContext) -> Operator:
        predicate = node.predicate
        source = _unweighted_for((predicate,), self.plan(node.input, required | free_variables(predicate), context))
        scope = scope_of(node.input, context.outer)
        selectivity, resolved = self._catalog.selectivity_of(scope), scope.resolved(predicate)
        cost = _cost(source) + _rows(source) * self._costs.filter_row_ns
        estimate = Estimate(_rows(source) * selectivity.of(resolved), cost, parts=(selectivity.part(resolved),))
        expression = partial(self._expression, context=self._over(node, source, context))
        joined = value_joins.joined_by_value(source, node, self._catalog, self._read_only, expression)
        if joined is not source:
            estimate = Estimate(estimate.rows, _cost(source))
            source = joined.with_fields(estimate=estimate)
        test = expression(predicate)
        return Filter(source.below_filter(test), test, live=required, estimate=estimate)

    def _projection(self, node: nodes.Projection, required: frozenset[str], context: PlanContext) -> Operator:
        # Unused items are never evaluated, even if they would fail: `WITH 1 / 0 AS x RETURN 1` succeeds.
        wanted = tuple((n, e) for n, e in node.items if n in required)
        is_computed = any(type(e) not in (Variable, Property) for _, e in wanted)
        if is_computed and self._catalog.enabled("shared_expressions"):
            if shared := shared_expressions.with_shared_expression(node, required, self._costs):
                self._catalog.use("shared_expressions")
                return self._projection(shared, required, context)
        below = _read(e for _, e in wanted)
        if node.keep:
            below |= required - {n for n, _ in wanted}
            if not wanted:
                return self.plan(node.input, below, context)
        source = _unweighted_for((e for _, e in wanted), self.plan(node.input, below, context))
        inside = self._over(node, source, context)
        return project.Project(source, tuple((n, self._expression(e, inside)) for n, e in wanted), node.keep)

    def _aggregation(self, node: nodes.Aggregation, required: frozenset[str], context: PlanContext) -> Operator:
        aggregates = tuple(a for a in node.aggregates if a.variable in required)
        keys = [e for _, e in node.keys]
        evaluated = keys + [e for a in aggregates for e in a.arguments]
        source = _unweighted_for(evaluated, self.plan(node.input, _read(evaluated), context.blocking()))
        if aggregates and all(a.function in ("min", "max") for a in aggregates):
            if self._may_find_nearest(node.input):
                source = nearest_rows.for_extremes(keys, aggregates, source, self._consumer(context), self._catalog)
            if not keys:
                plan = partial(self._plan_for_order, _read(evaluated))
                source = index_ordering.for_extremes(node.input, aggregates, source, self._catalog, plan)
        elif aggregates and all(a.function == "collect" for a in aggregates) and self._may_find_nearest(node.input):
            source = nearest_rows.for_collected(keys, aggregates, source, self._consumer(context), self._catalog)
        groups = self._groups(keys, node.input, source, context) if keys else 1.0
        grouping_ns = _rows(source) * self._costs.group_row_ns
        if context.subtracted:  # weights cost nothing, and grouping the real rows about as much as making them
            grouping_ns = min(grouping_ns, groups * self._costs.group_row_ns + _cost(source) / 2)
        inside = self._over(node, source, context.blocking())
        by_rows = aggregate.Aggregation(
            source,
            tuple((name, self._expression(e, inside)) for name, e in node.keys),
            tuple(replace(a, arguments=self._expressions(a.arguments, inside)) for a in aggregates),
            estimate=Estimate(groups, _cost(source) + grouping_ns),
        )
        chosen = factorised(node, aggregates, by_rows, self._catalog.scoped(context.outer))
        if chosen is not by_rows:
            return chosen
        if self._may_shrink(node, by_rows, CARRIED_NS_MIN, context):
            chosen = self._with_carried_keys(node, by_rows)
            if self._may_shrink(node, chosen, EAGER_NS_MIN, context):
                chosen = self._shrunk(chosen, node.input, _read(keys), aggregates, context)
        return self._with_shared_hops(chosen, node.input, _read(evaluated), context)

    def _with_shared_hops(
        self, grouping: Operator, input: LogicalNode, required: frozenset[str], context: PlanContext
    ) -> Operator:
        """Return ``grouping``, with a cache around hops of its ``input`` that many rows repeat."""
        if _cost(grouping) < EAGER_NS_MIN or context.subtracted or not self._catalog.enabled("shared_hops"):
            return grouping
        if not self._read_only or plan_is_volatile(input):
            return grouping
        catalog = self._catalog.scoped(scope_of(outer_join.match_of(input), context.outer))
        return grouping.with_fields(input=shared_hops.with_shared_hops(grouping.children[0], required, catalog))

    def _may_shrink(self, node: LogicalNode, grouping: Operator, least_ns: float, context: PlanContext) -> bool:
        """Return whether eager aggregation is valid for a grouping, and the grouping costs at least ``least_ns``."""
        is_cheap = _cost(grouping) * context.runs < least_ns
        if is_cheap or context.subtracted or not self._catalog.enabled("eager_aggregation"):
            return False
        return not writes(node) and not plan_is_volatile(node)

    def _with_carried_keys(self, node: nodes.Aggregation, grouping: aggregate.Aggregation) -> Operator:
        """Carry the keys that other keys decide, instead of comparing them."""
        decided = group_keys.decided_keys(node)
        if not decided:
            return grouping
        self._catalog.use("eager_aggregation")
        keys = tuple((name, e) for name, e in grouping.keys if name not in decided)
        carried = tuple(nodes.Aggregate(name, "carried", (e,)) for name, e in grouping.keys if name in decided)
        return aggregate.Aggregation(grouping.input, keys, carried + grouping.aggregates, estimate=grouping.estimate)

    def _shrunk(
        self,
        grouping: Operator,
        input: LogicalNode,
        keys: frozenset[str],
        aggregates: Sequence[nodes.Aggregate],
        context: PlanContext,
    ) -> Operator:
        """Return ``grouping``, with eager aggregation in the plan of its ``input`` if that is cheaper."""
        required = keys | _read(e for a in aggregates for e in a.arguments)
        plan = partial(self._plan_with, input, required, context=context.blocking())
        catalog = self._catalog.scoped(scope_of(input, context.outer))
        found = eager_aggregation.shrunk(grouping.children[0], keys, aggregates, context.runs, catalog, plan)
        if found is None:
            return grouping
        source, cost = found
        late = Alternative("rows merged only at the end", _rows(grouping), _cost(grouping))
        estimate = Estimate(_rows(grouping), cost, (late,))
        return grouping.with_fields(input=source, estimate=estimate)

    def _distinct(self, node: nodes.Distinct, required: frozenset[str], context: PlanContext) -> Operator:
        source = self.plan(node.input, frozenset(node.columns), context.blocking())
        groups = self._groups([Variable(name) for name in node.columns], node.input, source, context)
        estimate = Estimate(groups, _cost(source) + _rows(source) * self._costs.group_row_ns)
        operator = distinct.Distinct(source, node.columns, estimate=estimate)
        if context.limited or context.existential:
            return operator
        if self._may_shrink(node, operator, EAGER_NS_MIN, context):
            operator = self._shrunk(operator, node.input, frozenset(node.columns), (), context)
        return self._with_shared_hops(operator, node.input, frozenset(node.columns), context)

    def _sort(self, node: nodes.Sort, required: frozenset[str], context: PlanContext) -> Operator:
        keys = [key.expression for key in node.keys]
        source = _unweighted_for(keys, self.plan(node.input, required | _read(keys), context.blocking()))
        return sort.Sort(source, self._items(node.keys, self._over(node, source, context.blocking())))

    def _top(self, node: nodes.Top, required: frozenset[str], context: PlanContext) -> Operator:
        keys = [key.expression for key in node.keys]
        by_length = sorted_length(node) if self._catalog.enabled("length_bound") else None
        inside = replace(context, limited=by_length is not None)
        source = _unweighted_for(keys, self.plan(node.input, required | _read(keys), inside))
        if by_length is not None:
            self._catalog.use("length_bound")
            source = physical_paths.bounded_by(node, *by_length, source)
        skip = None if node.skip is None else self._expression(node.skip, context)
        count = self._expression(node.limit, context)
        plan = partial(self._plan_for_order, required | _read(keys))
        if self._may_find_nearest(node.input):
            source = nearest_rows.for_top(node, source, self._consumer(context), self._catalog)
        source = index_ordering.for_top(node, source, self._catalog, plan)
        source = bound_by_top(source, node.keys, count, skip, self._catalog)
        estimate = Estimate(_limited(count, _rows(source)), _cost(source) + _rows(source) * self._costs.top_row_ns)
        planned_keys = self._items(node.keys, self._over(node, source, inside))
        top = sort.Top(source, planned_keys, count, skip, writes(node.input), estimate=estimate)
        return bounded_scores.with_bounded_scores(top, self._catalog)

    def _skip(self, node: nodes.Skip, required: frozenset[str], context: PlanContext) -> Operator:
        return limit.Skip(self.plan(node.input, required, context), self._expression(node.count, context))

    def _limit(self, node: nodes.Limit, required: frozenset[str], context: PlanContext) -> Operator:
        few = not isinstance(node.count, Literal) or _limited(node.count, FEW_ROWS + 1.0) <= FEW_ROWS
        source = self.plan(node.input, required, replace(context, limited=few))
        estimate = Estimate(_limited(node.count, _rows(source)), _cost(source))
        return limit.Limit(source, self._expression(node.count, context), writes(node.input), estimate=estimate)

    def _unwind(self, node: nodes.Unwind, required: frozenset[str], context: PlanContext) -> Operator:
        below = (required - {node.variable}) | free_variables(node.source)
        source = _unweighted_for((node.source,), self.plan(node.input, below, context))
        items = self._expression(node.source, self._over(node, source, context))
        outer = None if context.outer_rows is None else context.outer_rows.source
        rows, parts = _rows(source) * list_lengths.list_length(items, source, outer, self._catalog.parameters), ()
        if free_variables(node.source):  # otherwise its length does not depend on the graph
            parts = (part_of_list(node.variable),)
            rows *= self._catalog.corrections.factor(parts[0])
        estimate = Estimate(rows, _cost(source) + rows * self._costs.other_row_ns, parts=parts)
        return unwind.Unwind(source, items, node.variable, estimate=estimate)

    def _union(self, node: nodes.Union, required: frozenset[str], context: PlanContext) -> Operator:
        inputs = tuple(self.plan(input, frozenset(node.columns), context) for input in node.inputs)
        estimate = Estimate(sum(map(_rows, inputs)), sum(map(_cost, inputs)))
        return union.Union(inputs, node.columns, node.all, estimate=estimate)

    def _apply(self, node: nodes.Apply, required: frozenset[str], context: PlanContext) -> Operator:
        kind, arguments = node.kind, argument_variables(node.inner)
        outer = self.plan(node.outer, (required - frozenset(node.variables)) | frozenset(arguments), context)
        shown = tuple(v for v in node.variables if v in required)
        volatile, updates = plan_is_volatile(node.inner), writes(node.inner)
        if volatile:
            outer = ExpandWeights(outer, estimate=outer.estimate)
        may_join = kind is ApplyKind.OPTIONAL and not context.limited and self._read_only
        inside = PlanContext(
            scope_of(node.outer, context.outer),
            existential=kind in (ApplyKind.SEMI, ApplyKind.ANTI),
            optional=(outer_join.match_of(node.inner), _rows(outer)) if may_join else None,
            runs=context.runs * _rows(outer),
            outer_rows=sharing.OuterRows(_rows(outer), context.runs, outer) if self._may_share(context) else None,
        )
        if updates:
            body = self._body(node.inner, frozenset(shown), inside)
            inner, independence, speculator = body.plan, body.independence, body.speculator
        else:
            inner, independence, speculator = self.plan(node.inner, frozenset(shown), inside), None, None
        if inside.existential and self._has_range_join:
            inner = nearest_rows.for_exists(inner, self._catalog)
        repeated = not isinstance(node.outer, nodes.Argument) and kind in (ApplyKind.CROSS, ApplyKind.OPTIONAL)
        if repeated and not updates and not volatile:
            inner = physical_subquery.once(inner, arguments, self._catalog)
        if inside.outer_rows is not None and not volatile and kind is not ApplyKind.UNIT:
            need = SubqueryKind.EXISTS if inside.existential else SubqueryKind.COLLECT
            inner = sharing.memoized(inner, arguments, shown, need, inside.outer_rows, self._catalog)
        rows = _rows(outer) * (max(_rows(inner), 1.0) if kind is ApplyKind.OPTIONAL else _rows(inner))
        if kind in (ApplyKind.SEMI, ApplyKind.ANTI, ApplyKind.UNIT):
            rows = _rows(outer)
        cost = _cost(outer) + _rows(outer) * max(_cost(inner), self._costs.apply_row_ns)
        return apply.Apply(
            outer, inner, kind, shown, arguments, updates, independence, speculator, estimate=Estimate(rows, cost)
        )

    def _in_transactions(self, node: nodes.InTransactions, required: frozenset[str], context: PlanContext) -> Operator:
        passed = required & output_columns(node.input)
        shown = tuple(v for v in node.variables if v in required - passed)
        carried = tuple(sorted(passed.union(argument_variables(node.inner))))
        source = self.plan(node.input, frozenset(carried), context.blocking())
        call = nodes.Apply(nodes.Argument(carried), node.inner, node.kind, shown)
        self._expect(effects(node.inner), _rows(source))
        inner = self.plan(call, passed.union(shown), PlanContext(scope_of(node.input, context.outer)))
        batching = node.batching if node.batching.status in required else replace(node.batching, status=None)
        return in_transactions.InTransactions(source, inner, batching, carried, tuple(sorted(passed)), shown)

    def _load_csv(self, node: nodes.LoadCsv, required: frozenset[str], context: PlanContext) -> Operator:
        source = self.plan(node.input, (required - {node.variable, node.place}) | free_variables(node.source), context)
        rows = _rows(source) * FILE_ROWS_GUESS
        estimate = Estimate(rows, _cost(source) + rows * self._costs.other_row_ns)
        url = self._expression(node.source, context)
        return load_csv.LoadCsv(
            source, url, node.variable, node.headers, node.terminator, node.place, estimate=estimate
        )

    def _eager(self, node: nodes.Eager, required: frozenset[str], context: PlanContext) -> Operator:
        return eager.Eager(self.plan(node.input, required, context.blocking()))

    def _produce_results(self, node: nodes.ProduceResults, required: frozenset[str], context: PlanContext) -> Operator:
        return ProduceResults(self.plan(node.input, frozenset(v for _, v in node.columns), context), node.columns)

    # --- writing

    def _expect(self, made: Effects, rows: float) -> None:
        """Count the writes of ``rows`` rows in the estimates of all that is planned, and so runs, after them."""
        self._catalog.statistics = with_writes(self._catalog.statistics, made.writes, rows)

    def _create(self, node: nodes.Create, required: frozenset[str], context: PlanContext) -> Operator:
        below = required | (_creation_reads(node) - {n.variable for n in node.nodes})
        source = self.plan(node.input, below & output_columns(node.input), context)
        elements = self._items(node.nodes, context), self._items(node.relationships, context)
        self._expect(own_effects(node), context.runs * _rows(source))
        return write.Create(source, *elements, reads_what_it_writes(node))

    def _update(self, node: nodes.Update, required: frozenset[str], context: PlanContext) -> Operator:
        source = self.plan(node.input, (required | _item_reads(node.items)) & output_columns(node.input), context)
        self._expect(own_effects(node), context.runs * _rows(source))
        conflict = update_conflict(node.items)
        return write.Update(source, self._items(node.items, context), conflict.always, tuple(sorted(conflict.subjects)))

    def _delete(self, node: nodes.Delete, required: frozenset[str], context: PlanContext) -> Operator:
        source = self.plan(node.input, (required | _read(node.targets)) & output_columns(node.input), context)
        return write.Delete(source, self._expressions(node.targets, context), node.detach)

    def _merge(self, node: nodes.Merge, required: frozenset[str], context: PlanContext) -> Operator:
        below = required | set(node.arguments) | _creation_reads(node) | _item_reads(node.on_create + node.on_match)
        below |= _read(e for e, _ in node.non_null)
        conflict = merging.merge_conflict(node)
        plan = partial(self.plan, required=frozenset(node.variables), context=context)
        source = self.plan(node.input, below & output_columns(node.input), context)
        self._expect(own_effects(node), context.runs * _rows(source))
        match = plan(node.match)
        return merge.Merge(
            source,
            match,
            self._items(node.nodes, context),
            self._items(node.relationships, context),
            self._items(node.on_create, context),
            self._items(node.on_match, context),
            node.arguments,
            node.variables,
            tuple((self._expression(e, context), v) for e, v in node.non_null),
            conflict.always,
            tuple(sorted(conflict.subjects)),
            tuple(sorted(update_conflict(node.on_match).subjects)),
            () if conflict.always else merging.key_writes(node),
            merging.joints(node),
            node.undirected,
            *merging.other_matches(node, match, not conflict.always, self._catalog, plan),
        )

    def _foreach(self, node: nodes.Foreach, required: frozenset[str], context: PlanContext) -> Operator:
        arguments = argument_variables(node.inner)
        below = required | free_variables(node.source) | (frozenset(arguments) - {node.variable})
        source = self.plan(node.input, below, context)
        runs = context.runs * _rows(source) * list_rows(node.source, self._catalog.parameters)
        body = self._body(node.inner, frozenset(), replace(context, runs=runs))
        conflict = read_conflict((node.source,), effects(node.inner).writes)
        items, subjects = self._expression(node.source, context), tuple(sorted(conflict.subjects))
        return apply.Foreach(
            input=source,
            variable=node.variable,
            source=items,
            inner=body.plan,
            arguments=arguments,
            independence=body.independence,
            speculator=body.speculator,
            per_row=conflict.always,
            subjects=subjects,
        )

    def _body(self, body: LogicalNode, required: frozenset[str], context: PlanContext) -> Body:
        """Plan an inner plan that writes."""
        self._expect(effects(body), context.runs)  # each run sees what the earlier ones wrote
        plan = partial(self.plan, required=required, context=context)
        return update_bodies.plan_body(body, required, self._catalog, plan)

    # --- schema

    def _create_index(self, node: nodes.CreateIndex, required: frozenset[str], context: PlanContext) -> Operator:
        return schema.CreateIndex(node.definition, node.if_not_exists, estimate=Estimate(0.0))

    def _drop_index(self, node: nodes.DropIndex, required: frozenset[str], context: PlanContext) -> Operator:
        return schema.DropIndex(node.name, node.if_exists, node.constraint, estimate=Estimate(0.0))

    def _computed_change(
        self, node: nodes.ComputedSchemaChange, required: frozenset[str], context: PlanContext
    ) -> Operator:
        return schema.ComputedSchemaChange(node.values, node.resolve, estimate=Estimate(0.0))

    def _show_indexes(self, node: nodes.ShowIndexes, required: frozenset[str], context: PlanContext) -> Operator:
        return schema.ShowIndexes(node.columns, node.constraints, estimate=Estimate(10.0))

    METHODS: ClassVar[Mapping[type, Callable[[Any, Any, frozenset[str], PlanContext], Operator]]] = {
        nodes.Aggregation: _aggregation,
        nodes.Apply: _apply,
        nodes.Argument: _argument,
        nodes.Create: _create,
        nodes.CreateIndex: _create_index,
        nodes.Delete: _delete,
        nodes.Distinct: _distinct,
        nodes.DropIndex: _drop_index,
        nodes.ComputedSchemaChange: _computed_change,
        nodes.Eager: _eager,
        nodes.Foreach: _foreach,
        nodes.InTransactions: _in_transactions,
        nodes.Limit: _limit,
        nodes.LoadCsv: _load_csv,
        nodes.Match: _match,
        nodes.Merge: _merge,
        nodes.PathSearch: _path_search,
        nodes.ProcedureCall: _procedure_call,
        nodes.ProduceResults: _produce_results,
        nodes.Projection: _projection,
        nodes.Search: _search,
        nodes.SearchAmong: _search_among,
        nodes.Selection: _selection,
        nodes.ShowIndexes: _show_indexes,
        nodes.Skip: _skip,
        nodes.Sort: _sort,
        nodes.Top: _top,
        nodes.Union: _union,
        nodes.Unwind: _unwind,
        nodes.Update: _update,
    }
    """The method that plans each class of logical node."""

    # --- expressions

    def _may_share(self, context: PlanContext) -> bool:
        """Return whether the graph stays the same for all outer rows of an inner plan, and all of them are needed."""
        return self._read_only and not context.limited and not context.existential

    def _over(self, node: LogicalNode, source: Operator, context: PlanContext) -> PlanContext:
        """Return the context for the expressions of ``node``, whose input has the plan ``source``."""
        if not self._may_share(context) or not subqueries_in(tuple(expressions_of(node))):
            return context
        rows = partial(sharing.OuterRows, _rows(source), context.runs, source)
        return PlanContext(scope_of(children(node)[0], context.outer), evaluated_for=rows)

    def _expression(self, expr: Expr, context: PlanContext) -> Expr:
        """Return ``expr`` with physical plans in its subqueries."""
        check_cancelled()
        if isinstance(expr, Subquery):
            return self._subquery(expr, context)
        return map_children(expr, partial(self._expression, context=context))

    def _subquery(self, subquery: Subquery, context: PlanContext) -> Subquery:
        logical = subquery.plan
        if isinstance(logical, Operator):
            return subquery
        key = repr(subquery)
        if key in self._subqueries:
            return self._subqueries[key]
        exists = subquery.kind is SubqueryKind.EXISTS
        required = frozenset() if subquery.result is None else frozenset((subquery.result,))
        outer = None if context.evaluated_for is None else context.evaluated_for()
        plan = self.plan(logical, required, PlanContext(context.outer, existential=exists, outer_rows=outer))
        if exists:
            if self._has_range_join:
                plan = nearest_rows.for_exists(plan, self._catalog)
            expression = partial(self._expression, context=context)
            plan = physical_subquery.semijoin(logical, plan, self._catalog.scoped(context.outer), expression)
        if plan_is_volatile(logical):
            return replace(subquery, plan=plan)
        if outer is not None:
            plan = sharing.memoized(plan, subquery.arguments, tuple(required), subquery.kind, outer, self._catalog)
        # Equal subqueries share one plan, and with it their results.
        self._subqueries[key] = replace(subquery, plan=physical_subquery.once(plan, subquery.arguments, self._catalog))
        return self._subqueries[key]

    def _expressions(self, items: Iterable[Expr], context: PlanContext) -> tuple[Expr, ...]:
        return tuple(self._expression(e, context) for e in items)

    def _items(self, items: tuple[_Item, ...], context: PlanContext) -> tuple[_Item, ...]:
        """Plan the subqueries in sort keys, new elements or update items."""
        return tuple(
            replace(item, **{name: self._expression(e, context) for name, e in _expression_fields(item)})
            for item in items
        )

    def _groups(self, keys: Sequence[Expr], input: LogicalNode, source: Operator, context: PlanContext) -> float:
        """Estimate the number of distinct ``keys`` among the rows of ``input``, whose plan is ``source``."""
        scope = scope_of(input, context.outer)
        selectivity = self._catalog.selectivity_of(scope)
        groups = group_rows(_rows(source), (selectivity.distinct(scope.resolved(key)) for key in keys), GROUPS_GUESS)
        if groups > 1.0 and not any(map(is_volatile, keys)):
            most = group_keys.combinations_max(source, _read(keys), lambda name: selectivity.distinct(Variable(name)))
            groups = min(groups, most)
        return max(1.0, groups)


def plan_physical(root: LogicalNode, catalog: PlanningCatalog) -> Operator:
    """Return the physical plan of a whole statement."""
    stored = catalog.statistics
    planned = PhysicalPlanner(catalog, root, catalog.enabled(sites.SWITCH)).plan(root, frozenset(), PlanContext())
    catalog.statistics = stored  # probes compare with the stored graph, without the statement's writes
    return planned


def _unweighted_for(expressions: Iterable[Expr], source: Operator) -> Operator:
    """Expand the weights of ``source`` into rows if a volatile expression must be evaluated once per row."""
    if not any(map(is_volatile, expressions)) or isinstance(source, ExpandWeights):
        return source
    return ExpandWeights(source, estimate=source.estimate)


def _is_inequality_of_variables(term: Expr) -> bool:
    return type(term) is Call and term.function in RANGE_OPERATORS and len(free_variables(term)) > 1


def _rows(operator: Operator) -> float:
    return 1.0 if operator.estimate is None else operator.estimate.rows


def _cost(operator: Operator) -> float:
    return 0.0 if operator.estimate is None else operator.estimate.cost


def _read(items: Iterable[Expr | None]) -> frozenset[str]:
    return frozenset().union(*(free_variables(e) for e in items if e is not None))


def _limited(count: Expr, rows: float) -> float:
    return min(rows, float(count.value)) if isinstance(count, Literal) and isinstance(count.value, int) else rows


def _expression_fields(item: Struct) -> list[tuple[str, Expr]]:
    return [(name, value) for name in item.__struct_fields__ if is_expression(value := getattr(item, name))]


def _item_reads(items: Iterable[Struct]) -> frozenset[str]:
    return _read(e for item in items for _, e in _expression_fields(item))


def _creation_reads(node: nodes.Create | nodes.Merge) -> frozenset[str]:
    """Return the variables that new elements read: in their properties, and as endpoints."""
    return _item_reads(node.nodes + node.relationships) | {v for r in node.relationships for v in (r.source, r.target)}
