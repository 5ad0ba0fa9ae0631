"""Apply the rewrite rules bottom-up until none fires, including inside subquery expressions.

At each node, rules are tried in the order of ``RULES``. Any rule can be disabled by name, which lets tests check that
it does not change results.
"""

from __future__ import annotations

from collections.abc import Collection
from typing import Final, NamedTuple

from msgspec.structs import replace

from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.concurrency.pieces import checked

from ..plan import expr as e
from ..plan.nodes import LogicalNode
from ..plan.properties import expressions_of
from ..plan.transform import children, is_logical, map_children
from .aggregate_to_count import aggregate_to_count
from .apoc_creation_to_clause import apoc_creation_to_clause
from .apoc_update_to_set import apoc_update_to_set
from .call_to_count import call_to_count
from .conditions_to_hops import conditions_to_hops
from .count_distinct_element import count_distinct_element
from .count_never_null import count_never_null
from .count_optional_hits import count_optional_hits
from .count_to_exists import count_to_exists
from .drop_existing_not_null import drop_existing_not_null
from .drop_unused_names import drop_unused_names
from .endpoints_to_pattern import endpoints_to_pattern
from .expressions import map_expressions
from .fetch_after_top import fetch_after_top
from .fold_constants import fold_constants
from .group_by_element import group_by_element
from .label_tests_to_pattern import label_tests_to_pattern
from .length_to_bounds import length_to_bounds
from .lift_names import lift_names
from .mark_safe import mark_safe
from .merge_matches import merge_matches
from .merge_projections import merge_projections
from .min_length_to_shortest import min_length_to_shortest
from .name_tests_to_pattern import name_tests_to_pattern
from .optional_to_exists import optional_to_exists
from .optional_to_match import optional_to_match
from .order_by_distance_to_knn import order_by_distance_to_knn
from .order_by_limit_to_top import order_by_limit_to_top
from .order_terms import order_terms
from .path_to_length import path_to_length
from .push_filter_below_grouping import push_filter_below_grouping
from .push_filter_below_match import push_filter_below_match
from .push_filter_below_rows import push_filter_below_rows
from .push_filter_down import push_filter_down
from .push_filter_into_union import push_filter_into_union
from .push_filter_past_apply import push_filter_past_apply
from .push_limit_down import push_limit_down
from .push_top_down import push_top_down
from .quantifier_to_in import quantifier_to_in
from .remove_redundant_distinct import remove_redundant_distinct
from .rule import Rule, RuleCatalog
from .search_to_pattern import search_to_pattern
from .simplify_exists import simplify_exists
from .simplify_predicates import simplify_predicates
from .size_to_count import size_to_count
from .transitive_equalities import transitive_equalities
from .unnest_apply import unnest_apply
from .unwind_before_match import unwind_before_match
from .vector_setter_to_set import vector_setter_to_set

RULES: Final[tuple[Rule, ...]] = (
    search_to_pattern,
    fold_constants,
    simplify_predicates,
    vector_setter_to_set,
    apoc_update_to_set,
    apoc_creation_to_clause,
    mark_safe,
    quantifier_to_in,
    size_to_count,
    aggregate_to_count,
    call_to_count,
    count_to_exists,
    simplify_exists,
    push_filter_below_grouping,
    push_filter_below_rows,
    unwind_before_match,
    push_filter_into_union,
    optional_to_match,
    optional_to_exists,
    push_filter_past_apply,
    unnest_apply,
    push_filter_down,
    lift_names,
    push_filter_below_match,
    endpoints_to_pattern,
    name_tests_to_pattern,
    label_tests_to_pattern,
    merge_matches,
    length_to_bounds,
    conditions_to_hops,
    transitive_equalities,
    drop_existing_not_null,
    remove_redundant_distinct,
    count_never_null,
    path_to_length,
    min_length_to_shortest,
    count_distinct_element,
    count_optional_hits,
    group_by_element,
    order_by_limit_to_top,
    order_by_distance_to_knn,
    fetch_after_top,
    push_top_down,
    push_limit_down,
    merge_projections,
    order_terms,
    drop_unused_names,
)

PASSES_MAX: Final = 10
"""Maximum number of passes over the plan. Rules reduce or push down, so plans converge in about three passes."""


class Firing(NamedTuple):
    """One application of a rule, with the subplan before and after it."""

    rule: Rule
    before: LogicalNode
    after: LogicalNode


def rewrite(
    root: LogicalNode, catalog: RuleCatalog, disabled: Collection[str] = (), firings: list[Firing] | None = None
) -> tuple[LogicalNode, tuple[str, ...]]:
    """Return the rewritten plan and the names of the rules that fired; append details to ``firings`` if given."""
    rewriting = _Rewriting(catalog, disabled, firings)
    for _ in range(PASSES_MAX):
        before = root
        root = rewriting.everywhere(root)
        if root is before:
            break
    return root, tuple(rewriting.fired)


class _Rewriting:
    def __init__(self, catalog: RuleCatalog, disabled: Collection[str], firings: list[Firing] | None) -> None:
        self.fired: list[str] = []
        self._firings = firings
        self._catalog = catalog
        self._rules = [rule for rule in RULES if rule.__name__ not in disabled]
        self._settled: dict[int, LogicalNode] = {}
        """Subquery-free subplans at their fixpoint, by id. Rules never look upwards, so later passes skip these."""

    def everywhere(self, node: LogicalNode) -> LogicalNode:
        """Make one pass: rewrite the children, then the subqueries in the node's expressions, then the node."""
        if id(node) in self._settled:
            return node
        node = map_children(node, self.everywhere)
        kinds = _kinds(node)
        has_subquery = e.Subquery in kinds
        if has_subquery:
            node = map_expressions(node, lambda expr: e.rewrite_up(expr, self._inside))
        while True:
            before = node
            for rule in self._rules:
                if rule.on.isdisjoint(kinds):
                    continue
                check_cancelled()
                after = rule.apply(node, self._catalog)
                if after is not node:
                    self.fired.append(rule.__name__)
                    if self._firings is not None:
                        self._firings.append(Firing(rule, node, after))
                    node, kinds = after, _kinds(after)
                    if type(node) is not type(before):
                        break  # earlier rules may match the new class of node
            else:
                if node is before and not has_subquery and all(id(child) in self._settled for child in children(node)):
                    self._settled[id(node)] = node
                return node

    def _inside(self, expr: e.Expr) -> e.Expr:
        if not isinstance(expr, e.Subquery) or not is_logical(expr.plan):
            return expr
        plan = self.everywhere(expr.plan)  # pyright: ignore[reportArgumentType]
        return expr if plan is expr.plan else replace(expr, plan=plan)


def _kinds(node: LogicalNode) -> set[type | str]:
    """Return the class of ``node``, and the classes and call names of all its expressions and subexpressions."""
    kinds: set[type | str] = {type(node)}
    level = expressions_of(node)
    while level:
        below: list[e.Expr] = []
        for expr in checked(level):
            kinds.add(type(expr))
            if type(expr) is e.Call:
                kinds.add(expr.function)
                below += expr.arguments
            elif type(expr) is not e.Variable:
                below += e.children(expr)
        level = below
    return kinds
