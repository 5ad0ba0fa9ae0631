"""Bind expressions: resolve names, infer static types and report static errors.

Parameters and properties can have any type, so their type errors surface at run time. An expression that can never be
valid is rejected here, even on an empty graph.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from functools import partial
from typing import TYPE_CHECKING, Final

from memoradb.core.caller import Action
from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.errors import AmbiguousAggregation, SemanticError
from memoradb.core.scalars.arithmetic import BETWEEN_HINT
from memoradb.core.values import INTEGER_MAX, INTEGER_MIN

from ..plan import expr as b
from ..plan.properties import is_small, is_volatile
from ..syntax import ast_expr as e
from ..syntax.ast_pattern import LabelExpression
from ..syntax.suggest import instead_of_type
from ..types import WITH_KEYS, Type, is_within, literal_type, require
from .aggregation import Aggregation, contains_aggregate, regrouping_hint
from .catalog import Catalog
from .functions import FunctionBinder
from .iteration import IterationBinder, let
from .labels import label_condition
from .scope import CSV_PLACE, Names, Scope
from .uses import Uses

if TYPE_CHECKING:
    from .patterns import PatternBinder

Bound = tuple[b.Expr, Type]

_OF_PLACE: Final = ("file", "linenumber")


class ExpressionBinder:
    """Binds expressions of one statement."""

    def __init__(
        self,
        catalog: Catalog,
        names: Names,
        parameter_types: Mapping[str, Type],
        subquery: Callable[[e.SubqueryExpression, Scope], Bound],
    ) -> None:
        self.catalog = catalog
        self.names = names
        self.parameters: set[str] = set()
        self.uses = Uses()
        self.patterns: PatternBinder | None = None
        self.calls_external = False
        """Whether the statement calls a function that waits for something outside the database."""
        self.actions: frozenset[Action] = frozenset()
        """Not empty if an aggregate has an effect, so that the statement counts as one that calls a procedure."""
        self._functions = FunctionBinder(self)
        self._iteration = IterationBinder(self)
        self._parameter_types = parameter_types
        self._subquery = subquery
        self._case_subject: b.Expr = b.NULL

    # --- entry points

    def bind(
        self, expr: e.Expression, scope: Scope, aggregation: Aggregation | None = None, predicate: bool = False
    ) -> Bound:
        """Return the bound expression and its static type. ``predicate`` allows a pattern to be used as a boolean."""
        check_cancelled()
        match expr:
            case e.Literal():
                return self._literal(expr)
            case e.Parameter(name):
                self.parameters.add(name)
                return b.Parameter(name), self._parameter_types.get(name, Type.ANY)
            case e.Variable(name):
                variable = scope.need(name, expr.span, is_value=True)
                if aggregation is not None and variable.column not in aggregation.keys:
                    raise AmbiguousAggregation(
                        f"`{name}` is neither a grouping key nor inside an aggregate.",
                        span=expr.span,
                        hint=regrouping_hint(name),
                    )
                return b.Variable(variable.column), variable.type
            case e.Property(subject, key):
                return self._property(expr, subject, key, scope, aggregation)
            case e.Index(subject, index):
                target, kind = self.bind(subject, scope, aggregation)
                key, _ = self.bind(index, scope, aggregation)
                require(kind, Type.LIST | Type.MAP | Type.ELEMENT, "be indexed", expr.span, "TypeError")
                return b.Call("index", (target, key), expr.span), Type.ANY
            case e.Slice(subject, low, high):
                return self._slice(expr, subject, low, high, scope, aggregation)
            case e.ListLiteral(items):
                return b.ListOf(tuple(self.bind(i, scope, aggregation)[0] for i in items)), Type.LIST
            case e.MapLiteral(entries):
                bound = tuple((k, self.bind(v, scope, aggregation)[0]) for k, v in entries)
                return b.MapOf(bound), Type.MAP
            case e.MapProjection():
                return self._map_projection(expr, scope, aggregation)
            case e.Unary(operator, operand):
                return self._unary(expr, operator, operand, scope, aggregation)
            case e.Binary(operator, left, right):
                return self._binary(expr, operator, left, right, scope, aggregation)
            case e.Comparison(operands, operators):
                return self._comparison(expr, operands, operators, scope, aggregation)
            case e.IsNull(operand, negated):
                return b.IsNull(self.bind(operand, scope, aggregation)[0], negated), Type.BOOLEAN
            case e.IsTyped(operand) | e.IsNormalized(operand):
                return _tested(expr, self.bind(operand, scope, aggregation)[0])
            case e.CaseSubject():
                return self._case_subject, Type.ANY
            case e.CaseTests():
                raise AssertionError("its CASE binds it")
            case e.FunctionCall(name, ()) if name.lower() in _OF_PLACE and (place := scope.get(CSV_PLACE)):
                if aggregation is not None:
                    hint = "Project it by itself first, in a WITH."
                    raise AmbiguousAggregation(f"{name}() is outside an aggregate.", span=expr.span, hint=hint)
                return b.Call("index", (b.Variable(place.column), b.Literal(_OF_PLACE.index(name.lower())))), Type.ANY
            case e.HasLabels(operand, labels):
                subject, kind = self.bind(operand, scope, aggregation)
                require(kind, Type.ELEMENT, "have labels", expr.span)
                bind = partial(self.bind, scope=scope, aggregation=aggregation)
                condition = label_condition(subject, labels, bind, expr.span, not is_within(kind, Type.ELEMENT))
                return condition, Type.BOOLEAN | Type.NULL
            case e.FunctionCall():
                return self._functions.call(expr, scope, aggregation, predicate)
            case e.Case(subject, branches, otherwise):
                return self._case(subject, branches, otherwise, scope, aggregation)
            case e.ListComprehension():
                return self._iteration.comprehension(expr, scope, aggregation)
            case e.PatternComprehension():
                assert self.patterns is not None
                return self.patterns.comprehension(expr, scope)
            case e.Quantifier():
                return self._iteration.quantifier(expr, scope, aggregation)
            case e.Reduce():
                return self._iteration.reduce(expr, scope, aggregation)
            case e.PatternExpression(pattern):
                assert self.patterns is not None
                if pattern.selector is not None:
                    return self.patterns.shortest_expression(pattern, scope)
                if not predicate:
                    raise SemanticError(
                        "A pattern is a predicate: it stands in WHERE, or inside exists().",
                        span=expr.span,
                        hint="COUNT { (a)-->(b) } counts its matches, and [(a)-->(b) | b] lists them.",
                        detail="UnexpectedSyntax",
                    )
                return self.patterns.exists(pattern, scope), Type.BOOLEAN
            case e.SubqueryExpression():
                return self._subquery(expr, scope)

    def predicate(self, expr: e.Expression, scope: Scope, what: str = "WHERE") -> b.Expr:
        """Bind a condition, rejecting aggregates and expressions that cannot be boolean."""
        if contains_aggregate(expr):
            raise SemanticError(
                f"{what} cannot hold an aggregate.",
                span=expr.span,
                hint="Aggregate in a WITH before.",
                detail="InvalidAggregation",
            )
        bound, kind = self.bind(expr, scope, None, True)
        require(kind, Type.BOOLEAN, f"stand in {what}", expr.span)
        return bound

    def has_labels(self, column: str, labels: LabelExpression, scope: Scope) -> b.Expr:
        """Bind the condition that the element in ``column`` satisfies a label expression."""
        return label_condition(b.Variable(column), labels, partial(self.bind, scope=scope), labels.span)

    # --- individual expression types

    def _literal(self, expr: e.Literal) -> Bound:
        value = expr.value
        if type(value) is int and not INTEGER_MIN <= value <= INTEGER_MAX:
            raise SemanticError(f"{value} does not fit 64 bits.", span=expr.span, detail="IntegerOverflow")
        return b.Literal(value), literal_type(value)

    def _property(
        self, expr: e.Property, subject: e.Expression, key: str, scope: Scope, aggregation: Aggregation | None
    ) -> Bound:
        if isinstance(subject, e.Variable):
            scope.need(subject.name, subject.span)  # without the advice to quote it: a text has no properties
        target, kind = self.bind(subject, scope, aggregation)
        allowed = Type.ELEMENT | Type.MAP | Type.TEMPORAL | Type.DURATION | Type.POINT
        require(kind, allowed, "have properties", subject.span, "SyntaxError" if kind & Type.PATH else "TypeError")
        self.uses.note_read(expr.span, target, kind)
        return b.Property(target, key, expr.span, may_mismatch=not is_within(kind, WITH_KEYS)), Type.ANY

    def _slice(
        self,
        expr: e.Slice,
        subject: e.Expression,
        low: e.Expression | None,
        high: e.Expression | None,
        scope: Scope,
        aggregation: Aggregation | None,
    ) -> Bound:
        target, kind = self.bind(subject, scope, aggregation)
        if not kind & Type.VECTOR:
            require(kind, Type.LIST, "be sliced", subject.span)
        bounds = [self.bind(x, scope, aggregation)[0] for x in (low, high) if x is not None]
        if not bounds:
            return target, kind
        name = "slice" if len(bounds) == 2 else "slice from" if low is not None else "slice to"
        return b.Call(name, (target, *bounds), expr.span), Type.LIST | Type.NULL

    def _map_projection(self, expr: e.MapProjection, scope: Scope, aggregation: Aggregation | None) -> Bound:
        subject, kind = self.bind(expr.subject, scope, aggregation)
        require(kind, Type.ELEMENT | Type.MAP, "be projected as a map", expr.subject.span)
        may_mismatch = not is_within(kind, Type.ELEMENT | Type.MAP)
        parts: list[b.Expr] = [b.Case(((b.IsNull(subject), b.NULL),), b.MapOf(()))]
        entries: list[tuple[str, b.Expr]] = []
        for item in expr.items:
            match item.kind:
                case e.ProjectionItemKind.ALL:
                    parts.append(b.Case(((b.IsNull(subject), b.MapOf(())),), b.AllProperties(subject, may_mismatch)))
                case e.ProjectionItemKind.PROPERTY:
                    self.uses.note_read(item.span, subject, kind)
                    entries.append((item.key, b.Property(subject, item.key, may_mismatch=may_mismatch)))
                case e.ProjectionItemKind.VARIABLE:
                    entries.append((item.key, self.bind(e.Variable(item.key, span=item.span), scope, aggregation)[0]))
                case e.ProjectionItemKind.LITERAL:
                    assert item.expression is not None
                    entries.append((item.key, self.bind(item.expression, scope, aggregation)[0]))
        if entries:  # last, because a written entry overrides `.*` wherever that stands
            parts.append(b.MapOf(tuple(entries)))
        return b.MergedMap(tuple(parts)), Type.MAP | Type.NULL

    def _unary(
        self,
        expr: e.Unary,
        operator: str,
        operand: e.Expression,
        scope: Scope,
        aggregation: Aggregation | None,
    ) -> Bound:
        bound, kind = self.bind(operand, scope, aggregation, operator == "NOT")
        if operator == "NOT":
            require(kind, Type.BOOLEAN, "be negated by NOT", operand.span)
            return b.Call("NOT", (bound,), expr.span), Type.BOOLEAN | (kind & Type.NULL)
        require(kind, Type.NUMBER | Type.DURATION, f"have a {operator} before it", operand.span)
        return b.Call(f"unary {operator}", (bound,), expr.span), kind & (Type.NUMBER | Type.DURATION | Type.NULL)

    def _binary(
        self,
        expr: e.Binary,
        operator: str,
        left: e.Expression,
        right: e.Expression,
        scope: Scope,
        aggregation: Aggregation | None,
    ) -> Bound:
        if operator in ("AND", "OR", "XOR"):
            operands = []
            for side in (left, right) if operator == "XOR" else _chain(expr):
                bound, kind = self.bind(side, scope, aggregation, True)
                require(kind, Type.BOOLEAN, f"be an operand of {operator}", side.span)
                operands.append(bound)
            if operator == "XOR":
                return b.Call("XOR", tuple(operands), expr.span), Type.BOOLEAN | Type.NULL
            make = b.And if operator == "AND" else b.Or
            flat = tuple(y for x in operands for y in (x.operands if isinstance(x, make) else (x,)))
            return make(flat), Type.BOOLEAN | Type.NULL
        x, kind_x = self.bind(left, scope, aggregation)
        y, kind_y = self.bind(right, scope, aggregation)
        definition = self.catalog.function(operator)
        assert definition is not None, operator
        if operator == "-" and kind_x & Type.TEMPORAL and kind_y & Type.TEMPORAL:
            try:
                require(kind_y, definition.parameters[1], "be an operand of -", right.span)
            except SemanticError as error:
                error.hint = BETWEEN_HINT
                raise
        for kind, allowed, side in (
            (kind_x, definition.parameters[0], left),
            (kind_y, definition.parameters[1], right),
        ):
            require(kind, allowed, f"be an operand of {operator}", side.span)
        result = definition.result
        if operator in ("+", "-", "*", "/", "%") and not (kind_x | kind_y) & ~(Type.NUMBER | Type.NULL):
            integers = not (kind_x | kind_y) & ~(Type.INTEGER | Type.NULL)
            result = Type.INTEGER if integers else Type.NUMBER
            result |= (kind_x | kind_y) & Type.NULL
        return b.Call(operator, (x, y), expr.span), result

    def _comparison(
        self,
        expr: e.Comparison,
        operands: tuple[e.Expression, ...],
        operators: tuple[str, ...],
        scope: Scope,
        aggregation: Aggregation | None,
    ) -> Bound:
        bound = [self.bind(o, scope, aggregation)[0] for o in operands]
        pairs: list[b.Expr] = []  # from right to left
        right = bound[-1]
        definition: tuple[str, b.Expr] | None = None
        for i in reversed(range(len(operators))):
            left, of_left = self._shared(bound[i]) if i else (bound[i], None)
            pairs.append(b.Call(operators[i], (left, right), expr.span))
            if definition is not None:
                pairs = [let(*definition, b.And(tuple(reversed(pairs))))]
            right, definition = left, of_left
        return b.conjunction(tuple(reversed(pairs))), Type.BOOLEAN | Type.NULL

    def _shared(self, value: b.Expr) -> tuple[b.Expr, tuple[str, b.Expr] | None]:
        """Prepare ``value`` for repeated use: return it, or else a variable and its definition for ``let``.

        Copies of copies would make the plan exponentially large, and copies of ``rand()`` would differ.
        """
        if is_small(value) and not is_volatile(value):
            return value, None
        name = self.names.fresh("shared")
        return b.Variable(name), (name, value)

    def _case(
        self,
        subject: e.Expression | None,
        branches: tuple[tuple[e.Expression, e.Expression], ...],
        otherwise: e.Expression | None,
        scope: Scope,
        aggregation: Aggregation | None,
    ) -> Bound:
        tested, definition = (
            (None, None) if subject is None else self._shared(self.bind(subject, scope, aggregation)[0])
        )
        bound = []
        kind = Type.NULL if otherwise is None else Type(0)
        for condition, value in branches:
            if tested is None:
                test, _ = self.bind(condition, scope, aggregation, True)
            elif isinstance(condition, e.CaseTests):
                tests = [self._case_test(tested, one, scope, aggregation) for one in condition.tests]
                test = b.Or(tuple(tests)) if len(tests) > 1 else tests[0]
            else:
                test = b.Call("=", (tested, self.bind(condition, scope, aggregation)[0]), condition.span)
            result, result_kind = self.bind(value, scope, aggregation)
            kind |= result_kind
            bound.append((test, result))
        other, other_kind = (b.NULL, Type.NULL) if otherwise is None else self.bind(otherwise, scope, aggregation)
        case = b.Case(tuple(bound), other)
        return case if definition is None else let(*definition, case), kind | other_kind

    def _case_test(self, subject: b.Expr, test: e.Expression, scope: Scope, aggregation: Aggregation | None) -> b.Expr:
        self._case_subject = subject  # it is the first operand, so it is bound before any inner CASE
        return self.bind(test, scope, aggregation)[0]


def _tested(expr: e.IsTyped | e.IsNormalized, operand: b.Expr) -> Bound:
    if isinstance(expr, e.IsNormalized):
        test = b.Call("is normalized", (operand, b.Literal(expr.form)), expr.span)
    else:
        from memoradb.core.scalars.value_type import predicate_for

        try:
            predicate_for(text := expr.type + " NOT NULL" * expr.not_null)
        except (ValueError, RecursionError) as error:
            hint = instead_of_type(expr.type)
            hint = hint or "INTEGER, FLOAT, STRING, BOOLEAN, DATE, NODE, MAP, LIST<STRING NOT NULL>, ... are types."
            raise SemanticError(f"This is no type: {error}.", span=expr.span, hint=hint) from None
        test = b.Call("is typed", (operand, b.Literal(text)), expr.span)
    return b.Call("NOT", (test,), expr.span) if expr.negated else test, Type.BOOLEAN | Type.NULL


def _chain(expr: e.Binary) -> list[e.Expression]:
    """Flatten a chain such as ``a OR b OR c`` iteratively; generated queries can exceed the recursion limit."""
    operands: list[e.Expression] = []
    at: e.Expression = expr
    while isinstance(at, e.Binary) and at.operator == expr.operator:
        operands.append(at.right)
        at = at.left
    operands.append(at)
    return operands[::-1]
