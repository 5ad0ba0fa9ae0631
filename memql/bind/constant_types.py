"""The type of an expression as far as its text tells, for remarks on comparisons."""

from __future__ import annotations

from ..functions.registry import lookup
from ..syntax import ast_expr as e
from ..syntax.fingerprint import lifted_type
from ..types import TYPES, Type, literal_type

_SHIFTS = ("+", "-")


def constant_type(given: e.Expression) -> Type:
    """Return the type of the values of ``given`` other than null, or ANY if it depends on data or parameters."""
    operations: list[e.Binary] = []
    while isinstance(given, e.Binary):  # a long chain must not exhaust the stack
        operations.append(given)
        given = given.left
    kind = _of_operand(given)
    for operation in reversed(operations):
        kind = _of_operation(operation.operator, kind, constant_type(operation.right))
    return kind


def _of_operand(given: e.Expression) -> Type:
    match given:
        case e.Literal(value) if value is not None:
            return literal_type(value)
        case e.Parameter(name):
            return TYPES.get(lifted_type(name) or object, Type.ANY)
        case e.FunctionCall(name) if (function := lookup(name)) is not None:
            return function.result & ~Type.NULL
        case _:
            return Type.ANY


def _of_operation(operator: str, left: Type, right: Type) -> Type:
    if left in Type.NUMBER and right in Type.NUMBER and operator in (*_SHIFTS, "*", "/", "%", "^"):
        return Type.NUMBER
    if left in Type.TEMPORAL | Type.DURATION and operator in _SHIFTS and right is Type.DURATION:
        return left
    if Type.DURATION in (left, right) and operator in ("*", "/"):
        return Type.DURATION
    if operator == "-" and left in Type.TEMPORAL | Type.NUMBER:  # anything else that it could subtract is an error
        return Type.NUMBER if left in Type.NUMBER else left
    return Type.ANY
