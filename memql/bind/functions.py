"""Resolve scalar and aggregate function calls and check them against their signatures."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from msgspec.structs import replace

from memoradb.core.caller import Action
from memoradb.core.errors import SemanticError

from ..functions.aggregate import AGGREGATES
from ..functions.registry import TO_STRING_OF_ITEM, instead
from ..plan import expr as b
from ..plan.nodes import Aggregate
from ..plan.properties import is_volatile
from ..syntax import ast_expr as e
from ..syntax.ast_pattern import PathPattern
from ..syntax.suggest import did_you_mean_function
from ..types import Type, is_within, require
from .aggregation import Aggregation, contains_aggregate, is_aggregate
from .iteration import is_local
from .resolved import resolve
from .scope import Scope

if TYPE_CHECKING:
    from .expressions import Bound, ExpressionBinder

_WORD_ARGUMENTS: Final = {"vector": 2, "vector_norm": 1, "vector_distance": 2, "normalize": 1}
"""The position of the argument that may be a bare word, as in ``vector([1, 2], 2, FLOAT32)``."""


class FunctionBinder:
    """Binds the function calls of one statement."""

    def __init__(self, expressions: ExpressionBinder) -> None:
        self._expressions = expressions

    def call(self, expr: e.FunctionCall, scope: Scope, aggregation: Aggregation | None, predicate: bool) -> Bound:
        name = expr.name.lower()
        if is_aggregate(name):
            return self.aggregate(expr, name, aggregation)
        if name == "coalesce" and expr.arguments:
            bound = [self._expressions.bind(a, scope, aggregation) for a in expr.arguments]
            kind = Type(0)
            for _, k in bound:
                kind |= k
            return b.Coalesce(tuple(x for x, _ in bound)), kind
        definition = self._expressions.catalog.function(name)
        if definition is None or " " in name or not name[0].isalpha():
            hint = instead(name) or did_you_mean_function(expr.name, self._expressions.catalog.function_names())
            hint = hint or "SHOW FUNCTIONS lists what there is."
            raise SemanticError(
                f"Unknown function `{expr.name}`.",
                span=expr.span,
                hint=hint,
                detail="UnknownFunction",
            )
        count = len(expr.arguments)
        most = len(definition.parameters)
        if expr.star or count < definition.required or (count > most and not definition.variadic):
            raise SemanticError(
                f"{definition.name}() takes {arity(definition.required, most)}, not {count}.",
                span=expr.span,
                hint=f"Its signature is {definition.signature}.",
                detail="InvalidNumberOfArguments",
            )
        if expr.distinct:
            raise SemanticError(
                f"DISTINCT stands in aggregates only, and {definition.name}() is none.",
                span=expr.span,
                detail="InvalidArgumentPassingMode",
            )
        arguments = []
        may_mismatch = False
        for i, argument in enumerate(expr.arguments):
            if (pattern := counted_pattern(expr)) is not None:
                assert self._expressions.patterns is not None
                matches = self._expressions.patterns.exists(pattern, scope)
                return replace(matches, kind=e.SubqueryKind.COUNT), Type.INTEGER
            if _WORD_ARGUMENTS.get(name) == i and isinstance(argument, e.Variable) and scope.get(argument.name) is None:
                argument = e.Literal(argument.name.upper(), span=argument.span)
            bound, kind = self._expressions.bind(argument, scope, aggregation, name == "exists")
            if name == "exists" and isinstance(argument, e.PatternExpression):
                return bound, Type.BOOLEAN
            allowed = definition.parameters[min(i, most - 1)]
            require(kind, allowed, f"be an argument of {definition.name}()", argument.span)
            may_mismatch |= not is_within(kind, allowed)
            arguments.append(bound)
            if name == "tostring" and isinstance(argument, e.Variable) and is_local(scope, argument.name):
                name = TO_STRING_OF_ITEM
        if name.startswith("apoc.cypher."):  # its statement may call procedures, so the caller must not be restarted
            self._expressions.actions = frozenset((Action.READ,))
        self._expressions.calls_external |= definition.external
        return b.Call(name, tuple(arguments), expr.span, may_mismatch=may_mismatch), definition.result

    def aggregate(self, expr: e.FunctionCall, name: str, aggregation: Aggregation | None) -> Bound:
        if aggregation is None:
            raise SemanticError(
                f"The aggregate {expr.name}() cannot stand here.",
                span=expr.span,
                hint="Aggregates stand in the items of WITH and RETURN.",
                detail="InvalidAggregation",
            )
        if any(contains_aggregate(a) for a in expr.arguments):
            raise SemanticError("An aggregate cannot hold another.", span=expr.span, detail="NestedAggregation")
        definition = self._expressions.catalog.function(name)
        assert definition is not None
        if expr.star and name != "count":
            raise SemanticError(f"Only count takes *, not {expr.name}.", span=expr.span)
        if not expr.star and not definition.required <= len(expr.arguments) <= len(definition.parameters):
            raise SemanticError(
                f"{definition.name}() takes {arity(definition.required, len(definition.parameters))}.",
                span=expr.span,
                detail="InvalidNumberOfArguments",
            )
        arguments = []
        for argument, allowed in zip(expr.arguments, definition.parameters, strict=False):
            bound, kind = self._expressions.bind(argument, aggregation.rows)
            require(kind, allowed, f"be an argument of {definition.name}()", argument.span)
            if isinstance(bound, b.Call) and bound.function in ("rand", "randomuuid"):
                raise SemanticError(
                    "An aggregate of random values has no meaning.", span=expr.span, detail="NonConstantExpression"
                )
            arguments.append(bound)
        if name not in AGGREGATES:  # a family's aggregate is a function of its collected arguments
            rows = self._aggregated("collect", (b.ListOf(tuple(arguments)),), expr, aggregation)
            call = b.Call(name, (rows,), expr.span)
            if not definition.volatile:
                return call, definition.result
            aggregation.effects[rows.name + name] = call
            self._expressions.actions = frozenset((Action.READ,))
            return b.Variable(rows.name + name), definition.result
        result = Type.INTEGER if name == "count" else Type.LIST if name == "collect" else definition.result
        return self._aggregated(name, tuple(arguments), expr, aggregation), result

    def _aggregated(
        self, name: str, arguments: tuple[b.Expr, ...], expr: e.FunctionCall, aggregation: Aggregation
    ) -> b.Variable:
        call = tuple(resolve(expr, aggregation.rows))
        if call in aggregation.found and not aggregation.is_complete and any(map(is_volatile, arguments)):
            call += (len(aggregation.found),)  # each draws its own values
        if call not in aggregation.found:
            column = self._expressions.names.fresh(name)
            aggregation.found[call] = Aggregate(column, name, arguments, expr.distinct, expr.span)
        return b.Variable(aggregation.found[call].variable)


def counted_pattern(expr: e.Expression) -> PathPattern | None:
    """Return the pattern if ``expr`` has the form ``size((a)-->())``."""
    match expr:
        case e.FunctionCall(name, (e.PatternExpression(pattern),)) if name.lower() == "size" and not pattern.selector:
            return pattern
        case _:
            return None


def arity(least: int, most: int) -> str:
    """Format an argument count for messages: "no argument", "1 to 3 arguments"."""
    if least == most:
        return "no argument" if most == 0 else "one argument" if most == 1 else f"{most} arguments"
    return f"{least} to {most} arguments"
