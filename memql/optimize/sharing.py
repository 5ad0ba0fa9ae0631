"""Compute once what many outer rows of a subquery or an OPTIONAL MATCH share.

``memoized`` runs a whole inner plan once for each distinct argument. ``shared_join`` serves a pattern of which only
some arguments have few values. It matches the pattern from those alone, and joins on the other bound nodes:

    Match((u)-->(v)-->(t))               SharedJoin on u; once for each t
      Argument t, u               =>       Argument t, u
                                           Match((u)-->(v)-->(t))
                                             Argument t

This is the dependent join on a set of distinct values of Neumann and Kemper (2015). Predicates that can fail are
handled as in ``outer_join``.

Volatile expressions, writes and rows under a small LIMIT share nothing. Full unnesting would group by all outer
columns, where the number of the outer row already suffices.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from math import ceil, inf, prod
from typing import Final

from msgspec import Struct
from msgspec.structs import replace

from memoradb.core import limits

from ..exec.rows.filter import Filter
from ..exec.rows.shared_join import SharedJoin
from ..exec.runtime.operator import Alternative, Estimate, Operator
from ..exec.scans.node_scan import ArgumentScan
from ..exec.subqueries.memoize import Memoize
from ..exec.subqueries.output_slices import SLICE_ROWS
from ..exec.trees.fold import Fold
from ..exec.trees.semijoin import Semijoin
from ..plan.expr import Expr, Variable, conjunction, free_variables
from ..plan.pattern import PatternGraph
from ..plan.properties import asserts, graph_variables, is_volatile
from ..syntax.ast_expr import SubqueryKind
from .catalog import PlanningCatalog
from .group_keys import combinations_max
from .outer_join import cost_per_row, split_predicates
from .patterns.joins import BUILD_ROWS_MAX
from .physical_match import plan_match

WORK_NS_MIN: Final = 1e6
"""The least estimated nanoseconds of an inner plan, for all outer rows, for which sharing is worth planning."""

MARGIN: Final = 2.0
"""Sharing must promise to be this many times faster, since it buffers rows and relies on more estimates."""

SHARED_MAX: Final = 4
"""The most arguments that a join shares. The pattern is planned once more for each."""


class OuterRows(Struct, frozen=True):
    """The rows for which an inner plan runs: an estimated ``count`` in each of ``runs`` runs of the outer plan."""

    count: float
    runs: float
    source: Operator
    """Produces them, or the input of the pattern that does."""
    matched: frozenset[str] = frozenset()
    """The variables that this pattern adds."""

    def distinct(self, names: frozenset[str], catalog: PlanningCatalog) -> float:
        """Estimate an upper bound for the distinct combinations of some columns in one run."""
        values = partial(values_of, catalog=catalog)
        passed = combinations_max(self.source, names - self.matched, values)
        most = min(passed * prod(map(values, sorted(names & self.matched))), prod(map(values, sorted(names))))
        return max(1.0, min(self.count, most))

    @property
    def is_one_scan(self) -> bool:
        """Whether each row is another node of a scan, so that no argument repeats."""
        source = self.source.input if isinstance(self.source, Filter) else self.source
        if self.matched:
            return self.runs <= 1.0 and len(self.matched) == 1 and isinstance(source, ArgumentScan)
        return self.runs <= 1.0 and source.is_first_scan


def values_of(name: str, catalog: PlanningCatalog) -> float:
    """Estimate how many values a column of the catalog's scope can have at all; infinite if that is unknown."""
    return catalog.selectivity_of(catalog.scope).distinct(catalog.scope.resolved(Variable(name))) or inf


def memoized(
    plan: Operator,
    arguments: tuple[str, ...],
    variables: tuple[str, ...],
    kind: SubqueryKind,
    outer: OuterRows,
    catalog: PlanningCatalog,
) -> Operator:
    """Wrap a plan that is not volatile in Memoize, if repeating its result is cheaper than computing it.

    Skew makes the number of distinct arguments hard to estimate, so the operator counts them itself.
    """
    if not arguments or plan.estimate is None or outer.is_one_scan or not catalog.enabled("memoize"):
        return plan
    if isinstance(plan, (Semijoin, SharedJoin)) or (isinstance(plan, Fold) and not plan.grows):
        return plan  # these share their work themselves
    costs, rows = catalog.costs, outer.runs * outer.count
    row_ns, repeat_ns = _row_ns(plan, kind is SubqueryKind.EXISTS, catalog), costs.apply_row_ns
    if kind is SubqueryKind.COLLECT:
        repeat_ns += plan.estimate.rows * costs.hash_row_ns
    if rows < MARGIN or rows * row_ns < WORK_NS_MIN or row_ns < MARGIN * repeat_ns:
        return plan
    catalog.use("memoize")
    estimate = Estimate(plan.estimate.rows, plan.estimate.cost + costs.operator_ns)
    return Memoize(plan, arguments, variables, kind, row_ns / costs.apply_row_ns, estimate=estimate)


def shared_join(
    graph: PatternGraph,
    search: Operator,
    outer: OuterRows,
    existential: bool,
    catalog: PlanningCatalog,
    required: frozenset[str],
    available: frozenset[str],
    physical_expression: Callable[[Expr], Expr],
) -> Operator:
    """Return a join if it is cheaper than the plan ``search``, which matches ``graph`` for each outer row.

    The outer rows have the columns ``available``. The result has at least the columns ``required``.
    """
    row_ns = _row_ns(search, existential, catalog)
    if outer.runs * outer.count * row_ns < WORK_NS_MIN or not catalog.enabled("shared_join"):
        return search
    if not _may_be_shared(graph, catalog):
        return search
    read = graph.arguments.union(*map(free_variables, graph.predicates)) & available
    ranked = sorted(read, key=lambda name: (outer.distinct(frozenset((name,)), catalog), name))
    best, best_ns, chosen = search, inf, None
    for size in range(1, min(len(ranked), SHARED_MAX + 1)):
        shared = frozenset(ranked[:size])
        if graph.arguments <= shared or MARGIN * outer.distinct(shared, catalog) > outer.count:
            break
        trial = catalog.trial()
        join, join_ns = _join(graph, shared, search, outer, trial, required, available, physical_expression)
        if join_ns < best_ns and MARGIN * join_ns <= row_ns:
            best, best_ns, chosen = join, join_ns, trial
    if chosen is not None:
        catalog.adopt(chosen)
        catalog.use("shared_join")
    return best


def _join(
    graph: PatternGraph,
    shared: frozenset[str],
    search: Operator,
    outer: OuterRows,
    catalog: PlanningCatalog,
    required: frozenset[str],
    available: frozenset[str],
    physical_expression: Callable[[Expr], Expr],
) -> tuple[Operator, float]:
    """Plan the join that shares the arguments ``shared``; also return its nanoseconds per outer row."""
    own, keys, names = graph_variables(graph), graph.arguments - shared, tuple(sorted(shared))
    early, late = split_predicates(graph, own | shared)
    shown = (required.union(*map(free_variables, late)) & own) - available
    part = replace(graph, predicates=early, arguments=graph.arguments & shared)
    start = ArgumentScan(names, estimate=Estimate(1.0))
    found = plan_match(part, start, catalog, shown | keys, shared, physical_expression)
    assert found.estimate is not None and search.estimate is not None

    costs, matches, groups = catalog.costs, search.estimate.rows, outer.distinct(shared, catalog)
    if groups * found.estimate.rows > BUILD_ROWS_MAX:
        return search, inf
    # At worst each slice of outer rows has a new value, and builds the table again.
    slices = ceil(outer.count * max(1 / SLICE_ROWS, matches / limits.EXPAND_ROWS_MAX))
    builds = min(outer.count, 1.0 + (groups - 1.0) * slices)
    build_ns = cost_per_row(found, costs) + found.estimate.rows * costs.hash_build_ns
    row_ns = builds * build_ns / max(outer.count, 1.0) + len(shared | keys) * costs.hash_probe_ns
    row_ns += matches * (costs.hash_row_ns + len(late) * costs.filter_row_ns)

    others = (Alternative("found for each row", matches, search.estimate.cost),)
    estimate = Estimate(matches, row_ns, others)
    argument = ArgumentScan(tuple(sorted(available)), estimate=Estimate(1.0))
    join = SharedJoin(argument, found, tuple(sorted(keys)), tuple(sorted(shown)), shared=names, estimate=estimate)
    if not late:
        return join, row_ns
    return Filter(join, physical_expression(conjunction(late)), live=required, estimate=estimate), row_ns


def _row_ns(plan: Operator, existential: bool, catalog: PlanningCatalog) -> float:
    """Estimate the nanoseconds of an inner plan for one outer row; if ``existential``, up to its first row."""
    row_ns = cost_per_row(plan, catalog.costs)
    return row_ns / max(1.0, plan.estimate.rows) if existential and plan.estimate is not None else row_ns


def _may_be_shared(graph: PatternGraph, catalog: PlanningCatalog) -> bool:
    """Return whether the pattern has single hops only, and all that the outer row binds in it is known to be a node."""
    if any(r.length is not None or r.shortest for r in graph.relationships):
        return False  # a search from the other end can be larger by orders of magnitude
    if any(is_volatile(term) or asserts(term) for term in graph.predicates):
        return False
    return bool(graph.arguments) and graph.arguments <= catalog.scope.labels.keys()
