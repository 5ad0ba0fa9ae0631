"""Derive from a predicate an interval outside of which a property makes it false or null."""

from __future__ import annotations

from collections.abc import Callable
from functools import reduce
from operator import and_, or_
from typing import TypeAlias

from memoradb.core.columnar.batch import Batch
from memoradb.core.values import Value
from memoradb.storage.index.interval import EVERYTHING, NOT_NULL, NOTHING, Interval
from memoradb.storage.view import RangeBound

from ...kernels.compile import compile_expression
from ...plan.expr import MIRRORED, And, Call, Expr, IsNull, Or, free_variables, subqueries_in
from ..runtime.context import Context

Bounds: TypeAlias = Callable[[Context], Interval]
"""Computes the interval from the parameters of a run."""


def compile_bounds(predicate: Expr, key: Expr) -> Bounds | None:
    """Compile the interval of the property ``key``; return None if the predicate does not restrict it."""
    match predicate:
        case _ if not free_variables(predicate):
            return _from_value(predicate, lambda value: EVERYTHING if value is True else NOTHING)
        case And(operands) | Or(operands):
            parts = [part for operand in operands if (part := compile_bounds(operand, key))]
            if not parts or (isinstance(predicate, Or) and len(parts) < len(operands)):
                return None
            combine = or_ if isinstance(predicate, Or) else and_
            return lambda context: reduce(combine, [part(context) for part in parts])
        case IsNull(operand, True) if operand == key:
            return lambda context: NOT_NULL
        case Call("STARTS WITH", (left, right)) if left == key:
            return _from_value(right, lambda value: Interval.starting_with(value) if type(value) is str else NOTHING)
        case Call(operator, (left, right)) if operator in MIRRORED and left == key:
            return _from_value(right, lambda value: compared(operator, value))
        case Call(operator, (left, right)) if operator in MIRRORED and right == key:
            return _from_value(left, lambda value: compared(MIRRORED[operator], value))
        case _:
            return None


def _from_value(operand: Expr, interval_of: Callable[[Value], Interval]) -> Bounds | None:
    if free_variables(operand) or subqueries_in((operand,)):
        return None
    evaluate = compile_expression(operand)
    return lambda context: interval_of(evaluate(Batch({}, 1), context).item(0))


def compared(operator: str, value: Value) -> Interval:
    """Enclose the values ``x`` for which ``x operator value`` may be true."""
    bound = RangeBound(value, "=" in operator)
    return Interval.between(None if "<" in operator else bound, None if ">" in operator else bound)
