"""Decide which expressions can never raise an error, so that the optimizer may evaluate them anywhere.

Errors must occur as if rows were pulled lazily and in order. For example, a MATCH predicate must not raise an error for
a partial match that is never completed. What depends on types is read from the marks of ``rewrite.mark_safe``.
"""

from __future__ import annotations

from typing import Final

from memoradb.core.concurrency.cancellation import check_cancelled

from ..syntax.ast_expr import SubqueryKind
from ..types import Type
from . import expr as e
from . import nodes
from .memo import remembered
from .properties import expressions_of
from .transform import children, is_logical

COMPARISONS: Final = frozenset(("=", "<>", "<", "<=", ">", ">=", "STARTS WITH", "ENDS WITH", "CONTAINS"))
OF_ELEMENTS: Final = {"id": Type.INTEGER, "elementid": Type.STRING, "type": Type.STRING}
"""The functions that cannot fail on the elements that they take, with their results."""
SAFE_AGGREGATES: Final = frozenset(("count", "collect", "min", "max"))
"""The aggregates that accept values of any type."""

_PASSING_FILTERS: Final = frozenset(
    (
        *(nodes.Argument, nodes.Match, nodes.Selection, nodes.Projection, nodes.Aggregation),
        *(nodes.Distinct, nodes.Sort, nodes.Unwind, nodes.Union, nodes.Apply),
    )
)
"""The nodes into or below which rules push conditions."""


def cannot_fail(predicate: e.Expr) -> bool:
    """Return whether ``predicate`` evaluates to true, false or null on every row, without an error."""
    match predicate:
        case e.Literal(value):
            return value is None or isinstance(value, bool)
        case e.Call(operator, arguments) if operator in COMPARISONS:
            return all(map(is_safe, arguments))
        case e.Call("IN", (item, e.ListOf(items))):
            return is_safe(item) and all(map(is_safe, items))
        case e.Call(safe_type=Type.BOOLEAN) | e.Property(safe_type=Type.BOOLEAN):
            return all(map(is_safe, e.children(predicate)))
        case e.Call("NOT" | "XOR", operands) | e.And(operands) | e.Or(operands) | e.Coalesce(operands):
            return all(map(cannot_fail, operands))
        case e.Quantifier(_, _, source, test, has_list):
            return has_list and is_safe(source) and cannot_fail(test)
        case e.Case(branches, otherwise):
            return cannot_fail(otherwise) and all(cannot_fail(test) and cannot_fail(then) for test, then in branches)
        case e.IsNull(operand):
            return is_safe(operand)
        case e.HasLabels(e.Variable(), may_mismatch=False) | e.Lenient():
            return True
        case e.Subquery(SubqueryKind.EXISTS, plan) if is_logical(plan):
            return plan_is_safe(plan)  # pyright: ignore[reportArgumentType]
        case _:
            return False


def is_safe(value: e.Expr) -> bool:
    """Return whether ``value`` evaluates without an error."""
    check_cancelled()
    match value:
        case e.Literal() | e.Parameter() | e.Variable() | e.PathOf():
            return True
        case e.Property(e.Variable(), may_mismatch=False) | e.AllProperties(e.Variable(), may_mismatch=False):
            return True
        case e.Call() | e.Property() if value.safe_type is not None:
            return all(map(is_safe, e.children(value)))
        case e.Call(function, (e.Variable(),), may_mismatch=False) if function in OF_ELEMENTS:
            return True
        case e.ListOf(items) | e.Coalesce(items) | e.MergedMap(items):
            return all(map(is_safe, items))
        case e.ListComprehension(_, source, test, item, has_list):
            return has_list and is_safe(source) and cannot_fail(test or e.TRUE) and is_safe(item or e.NULL)
        case e.Case(branches, otherwise):
            return is_safe(otherwise) and all(cannot_fail(test) and is_safe(then) for test, then in branches)
        case e.Subquery(_, plan) if is_logical(plan):
            return plan_is_safe(plan)  # pyright: ignore[reportArgumentType]
        case e.MapOf(entries):
            return all(is_safe(item) for _, item in entries)
        case _:
            return cannot_fail(value)


def without_errors(predicate: e.Expr) -> e.Expr:
    """Return a form of ``predicate`` that may run before its guards. If that is another one, the caller repeats it."""
    return predicate if cannot_fail(predicate) else e.Lenient(predicate)


def failing_parts(predicate: e.Expr) -> list[e.Expr]:
    """Return small expressions of which at least one fails on any row on which ``predicate`` does."""
    match predicate:
        case e.Call("NOT" | "XOR", operands) | e.And(operands) | e.Or(operands):
            return [part for operand in operands for part in failing_parts(operand)]
        case e.Call(operator, arguments) if operator in COMPARISONS:
            parts = arguments
        case e.Call("IN", (item, e.ListOf(items))):
            parts = (item, *items)
        case e.Call(safe_type=Type.BOOLEAN) | e.Property(safe_type=Type.BOOLEAN):
            parts = e.children(predicate)
        case e.Call("IN", (item, items)):
            parts = (item, e.Call("IN", (e.Literal(None), items)))
        case _:
            parts = (e.Call("NOT", (predicate,)),)  # also fails if it is no boolean
    return [part for part in parts if not is_safe(part)]


@remembered
def plan_is_safe(plan: nodes.LogicalNode) -> bool:
    """Return whether ``plan`` only reads and none of its expressions can fail."""
    return _node_is_safe(plan) and all(map(plan_is_safe, children(plan)))


@remembered
def may_filter_early(plan: nodes.LogicalNode) -> bool:
    """Return whether a condition on the rows of ``plan`` would hide no error, however far it were pushed down."""
    if type(plan) not in _PASSING_FILTERS:
        return True
    return _node_is_safe(plan) and all(map(may_filter_early, children(plan)))


def _node_is_safe(node: nodes.LogicalNode) -> bool:
    match node:
        case nodes.Match() | nodes.Selection():
            return all(map(cannot_fail, expressions_of(node)))
        case nodes.Limit(_, e.Literal()) | nodes.Skip(_, e.Literal()):
            return True
        case nodes.Aggregation(_, _, aggregates) if not all(a.function in SAFE_AGGREGATES for a in aggregates):
            return False
        case nodes.Top(_, _, e.Literal(), None | e.Literal()):
            return all(map(is_safe, expressions_of(node)))
        case _:
            return type(node) in _PASSING_FILTERS and all(map(is_safe, expressions_of(node)))
