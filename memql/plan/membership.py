"""Recognise other spellings of ``x IN list``, so that estimates and index lookups treat them alike."""

from __future__ import annotations

from typing import Final

from memoradb.core.concurrency.pieces import checked

from ..syntax.ast_expr import QuantifierKind
from .expr import Call, Expr, ListComprehension, ListOf, Or, Property, Quantifier, Variable, free_variables
from .failure import is_safe

_OPERATORS: Final = {QuantifierKind.ANY: "=", QuantifierKind.NONE: "=", QuantifierKind.ALL: "<>"}


def as_membership(predicate: Expr, variable: str | None = None) -> Expr:
    """Return ``any(x IN list WHERE n.k = x)`` or ``n.k = 1 OR n.k = 2`` as an IN, and anything else unchanged.

    The left operand is a property or the id of ``variable``, or of any variable if that is None.
    """
    match predicate:
        case Quantifier(QuantifierKind.ANY, name, source, test):
            for subject, item in _equated(test, variable).items():
                if name not in free_variables(subject):
                    items = source if item == Variable(name) else ListComprehension(name, source, None, item)
                    return Call("IN", (subject, items))
        case Or(operands):
            for subject in _equated(operands[0], variable):
                values = [_equated(operand, variable).get(subject) for operand in checked(operands)]
                safe = tuple(value for value in values if value is not None and is_safe(value))
                if len(safe) == len(operands):
                    return Call("IN", (subject, ListOf(safe)))
        case _:
            pass
    return predicate


def _equated(test: Expr, variable: str | None) -> dict[Expr, Expr]:
    """Map each side of an equality that is a property or an id to the other side."""
    found: dict[Expr, Expr] = {}
    if isinstance(test, Call) and test.function == "=":
        for subject, value in (test.arguments, test.arguments[::-1]):
            match subject:
                case Property(Variable(name)) | Call("id" | "elementid", (Variable(name),)) if variable in (None, name):
                    found[subject] = value
                case _:
                    pass
    return found


def quantifier_as_in(expr: Expr, projected: bool = False) -> Expr | None:
    """Return the ``IN`` that can replace ``expr``, or None. ``projected`` also accepts ``v.key = x`` for ``v = x``."""
    match expr:
        case Quantifier(kind, name, source, Call(operator, (a, b), span)) if operator == _OPERATORS.get(kind):
            for item, value in ((a, b), (b, a)):
                fits = item == Variable(name) or (projected and is_safe(item) and free_variables(item) == {name})
                if fits and name not in free_variables(value) and is_safe(value):
                    items = source if item == Variable(name) else ListComprehension(name, source, None, item)
                    found = Call("IN", (value, items), span)
                    return found if kind is QuantifierKind.ANY else Call("NOT", (found,))
            return None
        case _:
            return None
