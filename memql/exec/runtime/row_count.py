"""Evaluation of the counts of SKIP and LIMIT."""

from __future__ import annotations

from memoradb.core.columnar.batch import Batch
from memoradb.core.errors import MemQLSyntaxError
from memoradb.core.semantics import type_name

from ...kernels.compile import compile_expression
from ...plan.expr import Expr, Literal, Parameter
from .context import Context
from .operator import Frame


def row_count(expr: Expr, frame: Frame, context: Context, clause: str) -> int:
    """Evaluate a SKIP or LIMIT count; raise MemQLSyntaxError unless it is a non-negative integer."""
    if isinstance(expr, Literal):
        value = expr.value
    elif isinstance(expr, Parameter):
        value = context.parameters[expr.name]
    else:
        value = compile_expression(expr)(Batch({}, 1), context).item(0)
    if type(value) is not int:
        raise MemQLSyntaxError(
            f"{clause} takes a whole number, not {type_name(value)}.",
            phase="runtime",
            detail="InvalidArgumentType",
        )
    if value < 0:
        raise MemQLSyntaxError(
            f"{clause} takes 0 or more, not {value}.", phase="runtime", detail="NegativeIntegerArgument"
        )
    return value
