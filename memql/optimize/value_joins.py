"""Plan value joins outside patterns, and decide when a statement that writes may keep a join's table."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from msgspec.structs import replace

from memoradb.core.concurrency.cancellation import check_cancelled

from ..exec.ranges.bounds import Bound
from ..exec.rows.unwind import Unwind
from ..exec.rows.value_join import ValueJoin
from ..exec.runtime.operator import Estimate, Operator
from ..exec.scans.node_scan import ArgumentScan
from ..exec.subqueries.apply import Apply
from ..exec.subqueries.uncorrelated import Once
from ..plan import nodes
from ..plan.expr import Call, Expr, conjuncts, free_variables, subqueries_in
from ..plan.failure import cannot_fail, failing_parts
from ..plan.nodes import ApplyKind, LogicalNode
from ..plan.properties import (
    Effects,
    argument_variables,
    expressions_of,
    is_volatile,
    output_columns,
    own_effects,
    plan_is_volatile,
    writes,
)
from ..plan.transform import children
from .catalog import PlanningCatalog
from .on_demand import join_bounds, range_join
from .patterns import ranges


def join_sides(predicate: Expr, right: frozenset[str]) -> tuple[Expr, Expr] | None:
    """Return the sides of an equality if the first reads only variables outside ``right`` and the second only those."""
    match predicate:
        case Call("=", (one, other)):
            for mine, its in ((one, other), (other, one)):
                reads, found = free_variables(mine), free_variables(its)
                if reads and found and found <= right and not reads & right:
                    return mine, its
        case _:
            pass
    return None


def joined_by_value(
    source: Operator,
    selection: nodes.Selection,
    catalog: PlanningCatalog,
    kept: bool,
    physical_expression: Callable[[Expr], Expr],
) -> Operator:
    """Turn an uncorrelated UNWIND or CALL into a join on the comparisons of the ``selection`` above it."""
    constants: tuple[str, ...] = ()
    match source:
        case Unwind(left, items, variable) if not (subqueries_in(items) or is_volatile(items)):
            constants = tuple(sorted(free_variables(items)))
            right, made = source.with_fields(input=ArgumentScan(constants, estimate=Estimate(1.0))), (variable,)
            assert source.estimate is not None and left.estimate is not None
            right = right.with_fields(estimate=Estimate(source.estimate.rows / max(left.estimate.rows, 1e-9)))
        case Apply(left, Once(right), ApplyKind.CROSS, made):
            pass
        case _:
            return source
    if constants and not _constant_columns(selection.input).issuperset(constants):
        return source
    values: list[tuple[Expr, Expr]] = []
    bounds: list[Bound] = []
    may_sort = (
        catalog.enabled("range_join") and source.estimate is not None and source.estimate.rows >= ranges.PAIRS_MIN
    )
    may_derive = catalog.enabled("derived_bounds")
    failing: list[Expr] = []  # the operands of the differences so far that can fail
    for term in conjuncts(selection.predicate):
        if not failing and (sides := join_sides(term, frozenset(made))) is not None:
            values.append((physical_expression(sides[0]), physical_expression(sides[1])))
        elif may_sort and (found := join_bounds.bounds_of(term, frozenset(made), may_derive, failing)):
            for bound in found:
                value, limit = physical_expression(bound.value), physical_expression(bound.limit)
                bounds.append(replace(bound, value=value, limit=limit))
            if found[0].shift is not None:
                failing += failing_parts(term)
        elif not cannot_fail(term):
            break  # later comparisons would hide its errors
    # Neither join spills: the left side may write, and its constants would be spilled again with each batch.
    if ranges.are_worth_a_join(bounds):
        catalog.use("range_join")
        if not all(bound.is_plain for bound in bounds):
            catalog.use("derived_bounds")
        return range_join.RangeJoin(
            left,
            right,
            (),
            made,
            values=tuple(values),
            kept=kept,
            may_spill=False,
            constants=constants,
            bounds=tuple(bounds),
        )
    if not values or not catalog.enabled("hash_join"):
        return source
    catalog.use("hash_join")
    return ValueJoin(left, right, (), made, values=tuple(values), kept=kept, may_spill=False, constants=constants)


def _constant_columns(node: LogicalNode) -> frozenset[str]:
    """Return columns that have one value in all rows, such as a list that was collected without a grouping key."""
    if argument_variables(node) or plan_is_volatile(node) or writes(node):
        return frozenset()
    chain = [node]
    while not isinstance(chain[-1], nodes.Union) and (below := children(chain[-1])):
        chain.append(below[0])
    found = frozenset[str]()
    for step in reversed(chain):
        match step:
            case nodes.Aggregation(_, keys) if all(free_variables(key) <= found for _, key in keys):
                found = output_columns(step)
            case nodes.Aggregation(_, items) | nodes.Projection(_, items):
                fixed = {name for name, item in items if free_variables(item) <= found}
                found = (found - {name for name, _ in items} | fixed) & output_columns(step)
            case _:
                found &= output_columns(step)
    return found


def stable_matches(root: LogicalNode) -> frozenset[int]:
    """Return the ``id`` of each pattern whose reads the statement cannot change between its first and last use.

    Barriers (``eager``) separate a Match from conflicting writes of other clauses, which leaves the clauses that
    contain it. Equal subqueries share a plan, so those must not conflict with any write.
    """
    found: dict[str, dict[int, tuple[Effects, frozenset[str]]]] = {}
    written: set[str] = set()
    waiting: list[tuple[Any, frozenset[str]]] = [(root, frozenset())]
    while waiting:
        check_cancelled()
        node, around = waiting.pop()
        own = own_effects(node)
        written |= own.writes
        if isinstance(node, nodes.Match):
            uses = found.setdefault(repr(node.graph), {})
            uses[id(node.graph)] = own, around | uses.get(id(node.graph), (own, around))[1]
        below = children(node)
        inside = [*below[1:], *(subquery.plan for subquery in subqueries_in(tuple(expressions_of(node))))]
        waiting += [(child, around) for child in below[:1]] + [(child, around | own.writes) for child in inside]
    anywhere = frozenset(written)
    return frozenset(
        identity
        for uses in found.values()
        for identity, (own, around) in uses.items()
        if not own.conflicts_with(Effects(writes=around if len(uses) == 1 else anywhere))
    )
