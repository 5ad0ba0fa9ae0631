"""What a plan assumes of its parameters. Like its facts about the graph, this is checked before each run."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final, TypeAlias

from msgspec import Struct

from memoradb.core.errors import MemQLError, ParameterMissing
from memoradb.core.semantics import property_of
from memoradb.core.values import Value
from memoradb.storage.view import Fact

from ..functions.registry import lookup
from ..types import Domain
from . import expr as e

_CLOCKS: Final = frozenset(("date", "datetime", "localdatetime", "time", "localtime", "timestamp"))
"""Without arguments, these read the statement's clock."""

_QUICK: Final = _CLOCKS | {"duration", "*", "/", "%", "unary -", "abs", "datetime.fromepochmillis"}
"""The functions that fail for some values of the right types, and are quick enough to be tried before a run."""


class _Clock(Struct, frozen=True):
    """Stands in for the statement's context."""

    now_ns: int


_EARLIEST, _LATEST = _Clock(0), _Clock(2**63 - 1)


class Assumption(Struct, frozen=True):
    """An expression for which ``can_be_tried`` holds raises no error, and has a value in ``domain``."""

    constant: e.Expr
    domain: Domain

    def holds(self, parameters: Mapping[str, Value]) -> bool:
        """Return whether the assumption is true for these parameter values."""
        if type(self.constant) is e.Parameter:
            return self.constant.name in parameters and parameters[self.constant.name] in self.domain
        clocks = (_EARLIEST, _LATEST) if _reads_clock(self.constant) else (_EARLIEST,)
        try:
            return all(value_of(self.constant, parameters, clock) in self.domain for clock in clocks)
        except MemQLError:
            return False


Needs: TypeAlias = frozenset[Fact | Assumption]
"""What must hold for an expression to stay in a domain."""


def can_be_tried(expr: e.Expr) -> bool:
    """Return whether ``expr`` is the same for all rows, and ``value_of`` can evaluate it."""
    match expr:
        case e.Literal() | e.Parameter():
            return True
        case e.Call("+" | "-", operands):  # monotonic, so what succeeds at two moments also does between them
            return all(map(can_be_tried, operands))
        case e.Call(name) if name not in _QUICK:
            return False
        case e.Call() | e.Property() | e.ListOf() | e.MapOf():
            return all(can_be_tried(part) and not _reads_clock(part) for part in e.children(expr))
        case _:
            return False


def has_parameters(expr: e.Expr) -> bool:
    """Return whether ``expr`` reads a parameter outside its subqueries."""
    return type(expr) is e.Parameter or any(map(has_parameters, e.children(expr)))


def _reads_clock(expr: e.Expr) -> bool:
    return (type(expr) is e.Call and not expr.arguments) or any(map(_reads_clock, e.children(expr)))


def value_of(expr: e.Expr, parameters: Mapping[str, Value], clock: _Clock = _EARLIEST) -> Value:
    """Evaluate an expression for which ``can_be_tried`` holds.

    Raises:
        MemQLError: it fails, or a parameter is missing.
    """
    if isinstance(expr, e.Literal):
        return expr.value
    if isinstance(expr, e.Parameter):
        if expr.name not in parameters:
            raise ParameterMissing(f"${expr.name} is missing.")
        return parameters[expr.name]
    values = [value_of(part, parameters, clock) for part in e.children(expr)]
    match expr:
        case e.Property(_, key):
            return property_of(values[0], key)
        case e.MapOf(entries):
            return {key: value for (key, _), value in zip(entries, values, strict=True)}
        case e.Call(name):
            function = lookup(name)
            assert function is not None
            if function.null_propagates and any(value is None for value in values):
                return None
            return function.evaluate(clock, *values) if function.needs_context else function.evaluate(*values)
        case _:
            return values
