"""Evaluates expressions on a single row, with one method per kind of syntax node."""

from __future__ import annotations

import unicodedata
from collections.abc import Callable
from contextlib import suppress
from typing import Any

from memoradb.core.errors import MemoraDBError, TypeMismatch
from memoradb.core.scalars.value_type import predicate_for
from memoradb.core.semantics import and_, equals, index, or_, property_of, slice_list, truth, type_name
from memoradb.core.values import NodeRef, RelationshipRef, Value
from memoradb.memql.bind.aggregation import is_aggregate
from memoradb.memql.functions.registry import TO_STRING_OF_ITEM
from memoradb.memql.syntax import ast_expr as e
from memoradb.memql.syntax import ast_pattern as p

from .aggregates import aggregate
from .elements import FUNCTIONS, properties_of
from .graph import checked_names
from .run import Row, Run, read

_SUBJECT = " subject"
_LOOPING = " looping"
"""The name under which a row holds the subject of a CASE, for tests such as ``WHEN > 5``."""


def elements_of(value: Value, what: str) -> list[Value]:
    """Return ``value`` if it is a list, and raise TypeMismatch otherwise."""
    if type(value) is not list:
        raise TypeMismatch(f"{what} takes a list, not {type_name(value)}.")
    return value


def dynamic_names(label: p.DynamicLabel, run: Run, row: Row) -> list[str]:
    """Return the distinct names that ``$(expression)`` stands for."""
    value = run.expressions.evaluate(label.expression, row)
    return checked_names(value if type(value) is list else [value])


def labels_hold(labels: p.LabelExpression, held: Any, run: Run, row: Row) -> bool:
    """Return whether a set of labels, or a relationship's type, satisfies a label expression."""
    match labels:
        case p.LabelName(name):
            return name in held
        case p.LabelWildcard():
            return bool(held)
        case p.LabelNot(operand):
            return not labels_hold(operand, held, run, row)
        case p.LabelAnd(operands):
            return all(labels_hold(o, held, run, row) for o in operands)
        case p.LabelOr(operands):
            return any(labels_hold(o, held, run, row) for o in operands)
        case p.DynamicLabel(_, any_of):
            try:
                return (any if any_of else all)(name in held for name in dynamic_names(labels, run, row))
            except MemoraDBError:
                if run.in_doubt is None:
                    raise
                return run.in_doubt


class Expressions:
    """Evaluates the expressions of one statement."""

    def __init__(self, run: Run) -> None:
        self._run = run
        self._stops_at_null = run.shuffle is not None and run.shuffle.random() < 0.5
        """Whether a filter skips the conditions after a null one. It may, since the row is dropped either way."""
        self._methods: dict[type, Callable[[Any, Row, list[Row] | None], Value]] = {
            e.Literal: lambda expr, row, group: expr.value,
            e.Parameter: lambda expr, row, group: run.parameters[expr.name],
            e.Variable: lambda expr, row, group: read(row, expr.name),
            e.Property: self._property,
            e.Index: self._index,
            e.Slice: self._slice,
            e.ListLiteral: lambda expr, row, group: [self.evaluate(i, row, group) for i in expr.items],
            e.MapLiteral: lambda expr, row, group: {k: self.evaluate(v, row, group) for k, v in expr.entries},
            e.MapProjection: self._map_projection,
            e.Unary: self._unary,
            e.Binary: self._binary,
            e.Comparison: self._comparison,
            e.IsNull: lambda expr, row, group: (self.evaluate(expr.operand, row, group) is None) != expr.negated,
            e.IsTyped: self._is_typed,
            e.IsNormalized: self._is_normalized,
            e.CaseSubject: lambda expr, row, group: row[_SUBJECT],
            e.HasLabels: self._has_labels,
            e.FunctionCall: self._function,
            e.Case: self._case,
            e.ListComprehension: self._list_comprehension,
            e.PatternComprehension: self._pattern_comprehension,
            e.Quantifier: self._quantifier,
            e.Reduce: self._reduce,
            e.PatternExpression: self._pattern,
            e.SubqueryExpression: self._subquery,
        }

    def evaluate(self, expr: e.Expression, row: Row, group: list[Row] | None = None) -> Value:
        """Evaluate ``expr`` on ``row``. Aggregates range over the rows in ``group``."""
        try:
            return self._methods[type(expr)](expr, row, group)
        except MemoraDBError:
            if not self._run.stand_in:
                raise
            return self._run.stand_in[0]

    def holds(self, expr: e.Expression | None, row: Row) -> bool:
        """Return whether a predicate is true. A missing predicate counts as true."""
        if self._stops_at_null and isinstance(expr, e.Binary) and expr.operator == "AND":
            return self.holds(expr.left, row) and self.holds(expr.right, row)
        return expr is None or truth(self.evaluate(expr, row)) is True

    def passes(self, expr: e.Expression | None, row: Row) -> bool:
        """Return whether a row passes a clause's WHERE. A condition that fails counts as ``Run.in_doubt``, if set."""
        if self._run.in_doubt is None:
            return self.holds(expr, row)
        if isinstance(expr, e.Binary) and expr.operator == "AND":
            return self.passes(expr.left, row) and self.passes(expr.right, row)
        try:
            return self.holds(expr, row)
        except MemoraDBError:
            return self._run.in_doubt and not self._an_item_rules_out(expr, row)

    def _an_item_rules_out(self, expr: e.Expression | None, row: Row) -> bool:
        """Return whether one item keeps all(), none() or NOT any() from being true, as one operand of AND would."""
        match expr:
            case e.Quantifier(kind=e.QuantifierKind.ALL | e.QuantifierKind.NONE) as quantifier:
                needed = quantifier.kind is e.QuantifierKind.ALL
            case e.Unary(operator="NOT", operand=e.Quantifier(kind=e.QuantifierKind.ANY) as quantifier):
                needed = False
            case _:
                return False
        assert quantifier.predicate is not None
        with suppress(MemoraDBError):  # the list itself may be what fails
            for item in elements_of(self.evaluate(quantifier.source, row), f"{quantifier.kind.value}()"):
                scope = _looping(row, {quantifier.variable.name: item})
                with suppress(MemoraDBError):
                    if truth(self.evaluate(quantifier.predicate, scope)) is not needed:
                        return True
        return False

    # --- access

    def _property(self, expr: e.Property, row: Row, group: list[Row] | None) -> Value:
        return self.property(self.evaluate(expr.subject, row, group), expr.key)

    def property(self, subject: Value, key: str) -> Value:
        """Evaluate ``subject.key`` for a subject of any type."""
        if isinstance(subject, (NodeRef, RelationshipRef)):
            self._run.reads.add((subject, key))
            return self._run.graph.properties(subject).get(key)
        return property_of(subject, key)

    def _index(self, expr: e.Index, row: Row, group: list[Row] | None) -> Value:
        subject = self.evaluate(expr.subject, row, group)
        key = self.evaluate(expr.index, row, group)
        if key is not None and isinstance(subject, (NodeRef, RelationshipRef)):
            if type(key) is not str:
                raise TypeMismatch(
                    f"A property is named by a string, not {type_name(key)}.", detail="PropertyAccessByNonString"
                )
            return self.property(subject, key)
        return index(subject, key)

    def _slice(self, expr: e.Slice, row: Row, group: list[Row] | None) -> Value:
        subject = self.evaluate(expr.subject, row, group)
        if expr.low is None and expr.high is None:
            return subject
        low = None if expr.low is None else self.evaluate(expr.low, row, group)
        high = None if expr.high is None else self.evaluate(expr.high, row, group)
        return slice_list(subject, low, high, expr.low is not None, expr.high is not None)

    def _map_projection(self, expr: e.MapProjection, row: Row, group: list[Row] | None) -> Value:
        subject = self.evaluate(expr.subject, row, group)
        if subject is None:
            return None
        copied: dict[str, Value] = {}
        written: dict[str, Value] = {}
        for item in expr.items:
            match item.kind:
                case e.ProjectionItemKind.ALL:
                    copied.update(properties_of(self._run.graph, subject, "properties"))
                case e.ProjectionItemKind.PROPERTY:
                    written[item.key] = self.property(subject, item.key)
                case e.ProjectionItemKind.VARIABLE:
                    written[item.key] = read(row, item.key)
                case e.ProjectionItemKind.LITERAL:
                    assert item.expression is not None
                    written[item.key] = self.evaluate(item.expression, row, group)
        return copied | written

    def _has_labels(self, expr: e.HasLabels, row: Row, group: list[Row] | None) -> Value:
        subject = self.evaluate(expr.operand, row, group)
        match subject:
            case None:
                return None
            case NodeRef():
                return labels_hold(expr.labels, self._run.graph.node(subject).labels, self._run, row)
            case RelationshipRef():
                return labels_hold(expr.labels, {self._run.graph.relationship(subject, dead=True).type}, self._run, row)
            case _:
                raise TypeMismatch(f"{type_name(subject)} has no labels.")

    # --- operators

    def _operator(self, name: str, *operands: Value) -> Value:
        definition = self._run.functions.lookup(name)
        assert definition is not None, name
        return definition.evaluate(*operands)

    def _unary(self, expr: e.Unary, row: Row, group: list[Row] | None) -> Value:
        name = "NOT" if expr.operator == "NOT" else f"unary {expr.operator}"
        return self._operator(name, self.evaluate(expr.operand, row, group))

    def _binary(self, expr: e.Binary, row: Row, group: list[Row] | None) -> Value:
        left = self.evaluate(expr.left, row, group)
        if expr.operator == "AND":
            if truth(left) is False:
                return False
            return and_(left, self.evaluate(expr.right, row, group))
        if expr.operator == "OR":
            if truth(left) is True:
                return True
            return or_(left, self.evaluate(expr.right, row, group))
        return self._operator(expr.operator, left, self.evaluate(expr.right, row, group))

    def _comparison(self, expr: e.Comparison, row: Row, group: list[Row] | None) -> Value:
        """Evaluate a chained comparison: ``a < b = c`` means ``a < b AND b = c``."""
        verdict: Value = True
        left = self.evaluate(expr.operands[0], row, group)
        for operator, operand in zip(expr.operators, expr.operands[1:], strict=True):
            right = self.evaluate(operand, row, group)
            verdict = and_(verdict, self._operator(operator, left, right))
            if verdict is False:
                return False
            left = right
        return verdict

    def _is_typed(self, expr: e.IsTyped, row: Row, group: list[Row] | None) -> Value:
        value = self.evaluate(expr.operand, row, group)
        fits = not (value is None and expr.not_null) and predicate_for(expr.type)(value)
        return fits != expr.negated

    def _is_normalized(self, expr: e.IsNormalized, row: Row, group: list[Row] | None) -> Value:
        text = self.evaluate(expr.operand, row, group)
        if type(text) is not str:
            return None
        return unicodedata.is_normalized(expr.form, text) != expr.negated  # pyright: ignore[reportArgumentType]

    def _case(self, expr: e.Case, row: Row, group: list[Row] | None) -> Value:
        subject = None if expr.subject is None else self.evaluate(expr.subject, row, group)
        for condition, value in expr.branches:
            if isinstance(condition, e.CaseTests):
                verdict = any(
                    self.evaluate(test, {**row, _SUBJECT: subject}, group) is True for test in condition.tests
                )
            else:
                tested = self.evaluate(condition, row, group)
                verdict = truth(tested) if expr.subject is None else equals(subject, tested)
            if verdict is True:
                return self.evaluate(value, row, group)
        return None if expr.otherwise is None else self.evaluate(expr.otherwise, row, group)

    # --- functions

    def _function(self, expr: e.FunctionCall, row: Row, group: list[Row] | None) -> Value:
        name = expr.name.lower()
        if is_aggregate(name):
            assert group is not None, "the checks allow aggregates in projections only"
            return self._aggregate(expr, name, group)
        if name == "coalesce":
            for argument in expr.arguments:
                value = self.evaluate(argument, row, group)
                if value is not None:
                    return value
            return None
        if name == "size" and isinstance(only := expr.arguments[0], e.PatternExpression) and not only.pattern.selector:
            return sum(1 for _ in self._run.matcher.match((only.pattern,), row))
        given = list(expr.arguments)
        if name in ("vector", "vector_norm", "vector_distance", "normalize"):
            if isinstance(word := given[-1], e.Variable) and word.name not in row:
                given[-1] = e.Literal(word.name.upper())
        arguments = [self.evaluate(a, row, group) for a in given]
        if name == "exists":
            # exists() tests a pattern for a match, and any other argument for being non-null.
            pattern = isinstance(expr.arguments[0], e.PatternExpression)
            return arguments[0] if pattern else arguments[0] is not None
        if name == "tostring" and isinstance(given[0], e.Variable) and given[0].name in row.get(_LOOPING, ()):
            name = TO_STRING_OF_ITEM
        own = FUNCTIONS.get(name)
        if own is not None:
            return None if arguments[0] is None else own(self._run, *arguments)
        definition = self._run.functions.lookup(name)
        assert definition is not None, name
        if definition.null_propagates and any(a is None for a in arguments):
            return None
        return (
            definition.evaluate(self._run, *arguments) if definition.needs_context else definition.evaluate(*arguments)
        )

    def _aggregate(self, expr: e.FunctionCall, name: str, group: list[Row]) -> Value:
        if expr.star:
            return len(group)
        arguments = [[self.evaluate(a, row) for a in expr.arguments] for row in group]
        return aggregate(name, arguments, expr.distinct)

    # --- expressions that bind a variable

    def _list_comprehension(self, expr: e.ListComprehension, row: Row, group: list[Row] | None) -> Value:
        source = self.evaluate(expr.source, row, group)
        if source is None:
            return None
        out = []
        for item in elements_of(source, "A list comprehension"):
            inner = _looping(row, {expr.variable.name: item})
            if self.holds(expr.predicate, inner):
                out.append(item if expr.projection is None else self.evaluate(expr.projection, inner))
        return out

    def _quantifier(self, expr: e.Quantifier, row: Row, group: list[Row] | None) -> Value:
        source = self.evaluate(expr.source, row, group)
        if source is None:
            return None
        if isinstance(expr.source, e.Property) and type(source) is not list:
            source = [source]
        assert expr.predicate is not None
        deciding = expr.kind is not e.QuantifierKind.ALL
        verdicts = []
        for item in elements_of(source, f"{expr.kind.value}()"):
            verdict = truth(self.evaluate(expr.predicate, _looping(row, {expr.variable.name: item})))
            verdicts.append(verdict)
            if verdict is deciding and expr.kind is not e.QuantifierKind.SINGLE:
                return expr.kind is e.QuantifierKind.ANY
        if expr.kind is e.QuantifierKind.SINGLE and verdicts.count(True) > 1:
            return False
        if None in verdicts:
            return None
        match expr.kind:
            case e.QuantifierKind.ANY:
                return False
            case e.QuantifierKind.SINGLE:
                return verdicts.count(True) == 1
            case _:
                return True

    def _reduce(self, expr: e.Reduce, row: Row, group: list[Row] | None) -> Value:
        accumulated = self.evaluate(expr.initial, row, group)
        source = self.evaluate(expr.source, row, group)
        if source is None:
            return None
        verdict: Value = True
        for item in elements_of(source, "reduce()"):
            inner = _looping(row, {expr.accumulator.name: accumulated, expr.variable.name: item})
            accumulated = self.evaluate(expr.step, inner)
            if expr.predicate is not None:
                verdict = and_(verdict, self.evaluate(expr.predicate, {**inner, expr.accumulator.name: accumulated}))
                if verdict is False:
                    break
        return accumulated if expr.predicate is None else verdict

    # --- patterns and subqueries

    def _pattern(self, expr: e.PatternExpression, row: Row, group: list[Row] | None) -> Value:
        selector = expr.pattern.selector
        if selector is None:
            return next(self._run.matcher.match((expr.pattern,), row), None) is not None
        name = " path"
        named = p.PathPattern(expr.pattern.elements, e.Variable(name), selector)
        found = [read(r, name) for r in self._run.matcher.match((named,), row)]
        if selector.kind is p.SelectorKind.ALL_SHORTEST_PATHS:
            return found
        return found[0] if found else None

    def _pattern_comprehension(self, expr: e.PatternComprehension, row: Row, group: list[Row] | None) -> Value:
        matches = self._run.matcher.match((expr.pattern,), row, expr.predicate)
        return [self.evaluate(expr.projection, m) for m in matches]

    def _subquery(self, expr: e.SubqueryExpression, row: Row, group: list[Row] | None) -> Value:
        if expr.query is None:
            found = self._run.matcher.match(expr.patterns, row, expr.where)
        elif expr.kind is e.SubqueryKind.COLLECT:
            table = self._run.clauses.query(expr.query, row)
            assert table.columns is not None
            return [read(r, table.columns[0]) for r in table.rows]
        else:
            found = iter(self._run.clauses.counted(expr.query, row))
        if expr.kind is e.SubqueryKind.EXISTS:
            return next(found, None) is not None
        return sum(1 for _ in found)


def _looping(row: Row, variables: Row) -> Row:
    """Return a row with the variables of a loop, and their names."""
    return {**row, **variables, _LOOPING: [*row.get(_LOOPING, ()), *variables]}
