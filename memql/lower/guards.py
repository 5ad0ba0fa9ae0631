"""Find the conditions under which an expression evaluates each of its subqueries.

SQL computes a subquery in a join, before the expression that holds it. AND, OR, CASE and coalesce therefore do not
protect it from the rows that they decide without it.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import TypeAlias

from ..plan import expr as e

Guards: TypeAlias = tuple[e.Expr, ...]
"""Conditions that are tested in order."""


def guarded_subqueries(expr: e.Expr, guards: Guards = ()) -> Iterator[tuple[e.Subquery, Guards]]:
    """Yield the outermost subqueries in the order of evaluation, each with what is true for a row that reaches it."""
    match expr:
        case e.Subquery():
            yield expr, guards
        case e.And(operands):
            for operand in operands:
                yield from guarded_subqueries(operand, guards)
                guards += (e.Coalesce((operand, e.TRUE)),)  # AND goes on after a null
        case e.Or(operands):
            for operand in operands:
                yield from guarded_subqueries(operand, guards)
                guards += (_is_not_true(operand),)
        case e.Coalesce(operands):
            for operand in operands:
                yield from guarded_subqueries(operand, guards)
                guards += (e.IsNull(operand),)
        case e.Case(branches, otherwise):
            for test, value in branches:
                yield from guarded_subqueries(test, guards)
                yield from guarded_subqueries(value, (*guards, test))
                guards += (_is_not_true(test),)
            yield from guarded_subqueries(otherwise, guards)
        case _:
            for child in e.children(expr):
                yield from guarded_subqueries(child, guards)


def _is_not_true(test: e.Expr) -> e.Expr:
    return e.Coalesce((e.Call("NOT", (test,)), e.TRUE))
