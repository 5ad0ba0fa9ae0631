"""Estimate the fraction of rows that satisfy a predicate.

Equality, ranges and IN use the property's value summary. Other predicates on one property are evaluated on the
summary's frequent values and histogram bounds. Without statistics, fixed guesses apply (Selinger et al. 1979).
Estimates use the values of parameters, and note each ``Condition`` that does; the plan stays correct for all values.

Terms on the same variable are usually correlated, so a conjunction uses exponential back-off: the most selective term
counts fully, the next by its square root, and so on.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from functools import partial
from typing import Any, Final, TypeAlias

from msgspec import Struct

from memoradb.core import semantics
from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.concurrency.pieces import checked
from memoradb.core.errors import Cancelled, DeadlineExceeded, MemoraDBError
from memoradb.core.values import Value
from memoradb.storage.index.condition import tightest
from memoradb.storage.view import Element, Follows, RangeBound, Statistics, ValueSummary

from ..plan import nodes
from ..plan.expr import (
    MIRRORED,
    And,
    Call,
    Expr,
    HasLabels,
    IsNull,
    LabelTest,
    Lenient,
    ListComprehension,
    ListOf,
    Literal,
    Or,
    Parameter,
    Property,
    Quantifier,
    Reduce,
    Subquery,
    Variable,
    children,
    free_variables,
)
from ..plan.expr import LabelOperator as Op
from ..plan.membership import as_membership
from ..plan.memo import remembered
from ..syntax.ast_expr import SubqueryKind
from .constants import Costs
from .corrections import Applied, part_of_predicate
from .evaluation import evaluation_ns
from .inner import exists_share, visited_rows

EQUALITY_GUESS: Final = 0.1
RANGE_GUESS: Final = 1 / 3
TEXT_GUESS: Final = 0.1
POINT_GUESS: Final = 0.05
OTHER_GUESS: Final = 0.5
LIST_GUESS: Final = 10
"""The assumed length of a list whose value is unknown."""
LIST_SAMPLE: Final = 256
"""The maximum number of items of an IN list that are estimated."""

RANGE_OPERATORS: Final = frozenset(("<", "<=", ">", ">="))

_TESTS: Final[dict[str, Callable[..., Any]]] = {
    "=": semantics.equals,
    "<>": semantics.not_equals,
    "IN": semantics.in_list,
    "STARTS WITH": semantics.starts_with,
    "ENDS WITH": semantics.ends_with,
    "CONTAINS": semantics.contains,
    "=~": semantics.matches,
    "<": lambda a, b: _ordered(a, b, -1, False),
    "<=": lambda a, b: _ordered(a, b, -1, True),
    ">": lambda a, b: _ordered(a, b, 1, False),
    ">=": lambda a, b: _ordered(a, b, 1, True),
    "lower": lambda a: _lower(a),
    "tolower": lambda a: _lower(a),
    "upper": lambda a: _upper(a),
    "toupper": lambda a: _upper(a),
    "size": lambda a: len(a) if isinstance(a, (str, list)) else None,
    "trim": lambda a: a.strip() if isinstance(a, str) else None,
    "left": lambda a, n: a[:n] if isinstance(a, str) else None,
    "substring": lambda a, *n: a[n[0] : n[0] + n[1]] if len(n) == 2 else a[n[0] :],
    "%": lambda a, b: a % b if isinstance(a, (int, float)) else None,
    "+": lambda a, b: a + b,
    "-": lambda a, b: a - b,
    "*": lambda a, b: a * b if isinstance(a, (int, float)) and isinstance(b, (int, float)) else None,
    "/": lambda a, b: a / b,
}
"""The functions that the estimator can evaluate. They only approximate MemQL semantics."""


def _lower(a: Value) -> Value:
    return a.lower() if isinstance(a, str) else None


def _upper(a: Value) -> Value:
    return a.upper() if isinstance(a, str) else None


def _ordered(a: Value, b: Value, sign: int, inclusive: bool) -> bool | None:
    order = semantics.compare(a, b)
    return None if order is None else order == sign or (inclusive and order == 0)


class Unknown(Exception):
    """The estimator cannot evaluate an expression."""


class Condition(Struct, frozen=True):
    """A predicate on one property, or the bounds of one range, whose estimate depends on ``parameters``."""

    subject: Property
    terms: tuple[Expr, ...]
    parameters: frozenset[str]
    summary: ValueSummary
    is_weighted: bool
    """Whether ``summary`` counts each node once per relationship."""


Conditions: TypeAlias = dict[object, Condition]


class Selectivity:
    """Estimates predicates over the variables of one pattern graph.

    Args:
        statistics: the statistics of the view that is being planned for.
        labels: the labels of each node variable.
        types: the types of each relationship variable.
        parameters: the known parameter values.
        corrections: the factors learned from earlier runs.
        met_by: the relationship through which each node was reached, as seen from the node; weights it by degree.
        conditions: receives the conditions that are estimated from parameters.
    """

    def __init__(
        self,
        statistics: Statistics,
        labels: Mapping[str, tuple[str, ...]],
        types: Mapping[str, tuple[str, ...]] | None = None,
        parameters: Mapping[str, Value] | None = None,
        corrections: Applied | None = None,
        met_by: Mapping[str, Follows] | None = None,
        conditions: Conditions | None = None,
    ) -> None:
        self._conditions = {} if conditions is None else conditions
        self._statistics = statistics
        self._labels = labels
        self._types = types or {}
        self._parameters = parameters or {}
        self._corrections = corrections
        self._met_by = met_by or {}
        self._known: dict[int, tuple[Expr, float]] = {}
        self._parts: dict[int, tuple[Expr, str]] = {}

    def where(self, met_by: Mapping[str, Follows]) -> Selectivity:
        """Return an estimator for nodes that were reached through the relationships ``met_by``."""
        known = (self._statistics, self._labels, self._types, self._parameters, self._corrections)
        other = Selectivity(*known, {**self._met_by, **met_by}, self._conditions)
        other._parts = self._parts
        return other

    def length(self, items: Expr) -> int:
        """Estimate the length of a list."""
        try:
            value = self._value(items)
        except Unknown:
            return len(items.items) if isinstance(items, ListOf) else LIST_GUESS
        return len(value) if isinstance(value, list) else 0

    def of(self, predicate: Expr) -> float:
        """Estimate the fraction of rows for which ``predicate`` is true, between 0 and 1."""
        known = self._known.get(id(predicate))
        if known is not None:
            return known[1]
        share = self._share(predicate)
        if self._corrections:
            share *= self._corrections.factor(self.part(predicate))
        share = min(1.0, max(0.0, share))
        self._known[id(predicate)] = (predicate, share)
        return share

    def together(self, predicates: Sequence[Expr]) -> float:
        """Estimate the selectivity of the conjunction of ``predicates``."""
        if len(predicates) == 1:
            return self.of(predicates[0])
        share = 1.0
        by_subject: dict[frozenset[str], list[Expr]] = {}
        for predicate in predicates:
            by_subject.setdefault(free_variables(predicate), []).append(predicate)
        for terms in by_subject.values():
            share *= self._damped(terms)
        return share

    def given(self, predicate: Expr, before: Sequence[Expr]) -> float:
        """Estimate the selectivity of ``predicate`` among the rows that satisfy ``before``."""
        reads = free_variables(predicate)
        same = [term for term in before if free_variables(term) == reads]
        if not same:
            return self.of(predicate)
        share = self._damped(same)
        return min(1.0, self._damped([*same, predicate]) / share) if share else 0.0

    def work_ns(self, expr: Expr, costs: Costs) -> float:
        """Estimate the nanoseconds for one row, given the lengths of stored values and the sizes of subqueries."""
        match expr:
            case Subquery(_, nodes.Match(nodes.Argument(), graph)):
                row_ns = costs.expand_row_ns + sum(evaluation_ns(predicate, costs) for predicate in graph.predicates)
                return costs.apply_row_ns + visited_rows(graph, self._labels, self._statistics) * row_ns
            case Property():
                return costs.property_ns + self._mean_length(expr) * costs.character_ns
            case Reduce(source=source) | Quantifier(source=source) | ListComprehension(source=source):
                item_ns = sum(evaluation_ns(part, costs) for part in children(expr) if part is not source)
                length = self._mean_length(source) or self.length(source)
                return self.work_ns(source, costs) + length * (costs.call_ns + item_ns)
            case _:
                parts = children(expr)
                own = evaluation_ns(expr, costs) - sum(evaluation_ns(part, costs) for part in parts)
                return own + sum(self.work_ns(part, costs) for part in parts)

    def _mean_length(self, expr: Expr) -> float:
        """Estimate the length of a stored text or list; return 0 for anything else."""
        match expr:
            case Property(Variable(name), key) if (summary := self._summary(name, key)) is not None:
                return summary.mean_length()
            case _:
                return 0.0

    def part(self, predicate: Expr) -> str:
        """Return the name under which corrections for ``predicate`` are stored."""
        check_cancelled()
        if id(predicate) not in self._parts:
            self._parts[id(predicate)] = predicate, part_of_predicate(predicate, {**self._labels, **self._types})
        return self._parts[id(predicate)][1]

    def distinct(self, expr: Expr) -> float | None:
        """Estimate the number of distinct values of ``expr``, or return None if it is unknown."""
        match expr:
            case Literal() | Parameter():
                return 1.0
            case Variable(name) if name in self._types:
                return float(sum(self._statistics.relationships(t) for t in self._types[name] or (None,)))
            case Variable(name) if name in self._labels:
                return float(self._statistics.nodes_with_labels(self._labels[name]))
            case Property(Variable(name), key) if name in self._labels or name in self._types:
                found = self._summary(name, key)
                return None if found is None else found.distinct + (1.0 if found.null_share else 0.0)
            case Call("tolower" | "toupper" | "lower" | "upper" | "trim", (argument,)):
                return self.distinct(argument)
            case IsNull() | HasLabels():
                return 2.0
            case Call(operator, _) if operator in RANGE_OPERATORS or operator in ("=", "<>", "NOT", "IN", "CONTAINS"):
                return 2.0
            case Call("id" | "elementid", (Variable() as subject,)):
                return self.distinct(subject)
            case _:
                return None

    def _note(self, *terms: Expr) -> None:
        """Record ``terms`` as a condition if they read one property and any parameter."""
        properties = _properties(terms[0])
        if len(properties) != 1 or not (parameters := _parameters_in(terms)):
            return
        subject = properties.pop()
        assert isinstance(subject.subject, Variable)
        variable = subject.subject.name
        if (summary := self._summary(variable, subject.key)) is not None:
            condition = Condition(subject, terms, parameters, summary, variable in self._met_by)
            self._conditions[id(summary), condition.is_weighted, *map(id, terms)] = condition

    # --- conjunctions

    def _damped(self, terms: Sequence[Expr]) -> float:
        """Combine terms on the same variables by exponential back-off; both bounds of a range count as one term."""
        shares: list[float] = []
        bounds: dict[tuple[str, str], list[tuple[str, Value, Expr]]] = {}
        for term in terms:
            found = self._bound(term)
            if found is None:
                shares.append(self.of(term))
            else:
                bounds.setdefault(found[:2], []).append((*found[2:], term))
        for (name, key), found in bounds.items():
            summary = self._summary(name, key)
            if len(found) == 1 or summary is None:
                shares.extend(self.of(term) for _, _, term in found)
                continue
            self._note(*(term for _, _, term in found))
            share = share_between(summary, [(operator, value) for operator, value, _ in found])
            if self._corrections:
                for _, _, term in found:
                    share *= self._corrections.factor(self.part(term))
            shares.append(min(1.0, share))
        together, root = 1.0, 1.0
        for share in sorted(shares):
            together *= share**root
            root /= 2.0
        return together

    def _bound(self, term: Expr) -> tuple[str, str, str, Value] | None:
        """Return (variable, key, operator, value) if ``term`` is a range bound with a known value."""
        match term:
            case Call(operator, (left, right)) if operator in RANGE_OPERATORS:
                for subject, other, read in ((left, right, operator), (right, left, MIRRORED[operator])):
                    if isinstance(subject, Property) and isinstance(subject.subject, Variable):
                        try:
                            return subject.subject.name, subject.key, read, self._value(other)
                        except Unknown:
                            return None
            case _:
                pass
        return None

    # --- single predicates

    def _share(self, predicate: Expr) -> float:
        check_cancelled()
        if isinstance(predicate, Call):
            self._note(predicate)
        match predicate:
            case Literal(value):
                return 1.0 if value is True else 0.0
            case Lenient(test):
                return self.of(test)
            case And(operands):
                return self.together(operands)
            case Or(operands):
                missing = 1.0
                for operand in operands:
                    missing *= 1.0 - self.of(operand)
                return 1.0 - missing
            case IsNull(operand, negated):
                null = self._null_share(operand)
                return 1.0 - null if negated else null
            case HasLabels(Variable(name), test):
                return self._label_share(name, test)
            case Call("NOT", (operand,)):
                return 1.0 - self.of(operand)
            case Call("=", (_, _)):
                return self._equality(predicate)
            case Call("<>", (left, right)):
                equal = self._equality(Call("=", (left, right)))
                return max(0.0, 1.0 - equal - self._null_share(left) - self._null_share(right))
            case Call("IN", (left, right)):
                return self._membership(predicate, left, right)
            case Call(operator, (left, right)) if operator in RANGE_OPERATORS:
                return self._range(predicate, operator, left, right)
            case Quantifier() if (membership := as_membership(predicate)) is not predicate:
                return self._share(membership)
            case Call("point.withinbbox"):
                return POINT_GUESS
            case Call("STARTS WITH" | "ENDS WITH" | "CONTAINS" | "=~"):
                return self._tried(predicate, TEXT_GUESS)
            case Property():
                return self._tried(predicate, OTHER_GUESS)
            case Subquery(SubqueryKind.EXISTS, plan, _):
                return self._exists(plan)
            case _:
                return OTHER_GUESS

    def _exists(self, plan: object) -> float:
        match plan:
            case nodes.Match(nodes.Argument(), graph):
                labels = {**self._labels, **{n.variable: n.labels for n in graph.nodes if n.labels}}
                types = {**self._types, **{r.variable: r.types for r in graph.relationships if r.length is None}}
                inner = Selectivity(
                    self._statistics, labels, types, self._parameters, self._corrections, None, self._conditions
                )
                return exists_share(graph, self._labels, self._statistics, inner)
            case _:
                return OTHER_GUESS

    def _label_share(self, name: str, test: LabelTest) -> float:
        check_cancelled()
        labels = self._labels.get(name, ())
        match test.operator:
            case Op.NAME:
                total = self._statistics.nodes_with_labels(labels)
                both = self._statistics.nodes_with_labels(tuple(dict.fromkeys((*labels, test.name))))
                return min(1.0, both / total) if total else 0.0
            case Op.NOT:
                return 1.0 - self._label_share(name, test.operands[0])
            case Op.AND:
                shares = [self._label_share(name, operand) for operand in test.operands]
                return min(shares, default=1.0)
            case Op.OR:
                missing = 1.0
                for operand in test.operands:
                    missing *= 1.0 - self._label_share(name, operand)
                return 1.0 - missing
            case _:
                return 1.0

    def _summary(self, variable: str, key: str) -> ValueSummary | None:
        """Return a property's value summary for the variable's rarest label or only type; None for non-elements."""
        statistics = self._statistics
        if variable in self._types:
            types = self._types[variable]
            return statistics.values(types[0] if len(types) == 1 else None, key, Element.RELATIONSHIP)
        labels = self._labels.get(variable)
        if labels is None:
            return None
        label = min(labels, key=statistics.nodes_with_label, default=None)
        met_by = self._met_by.get(variable)
        if met_by is None or len(met_by.types) != 1:
            return statistics.values(label, key)
        found = statistics.values(label, key, Element.NODE, met_by)
        return found if found.rows else statistics.values(label, key)

    def _null_share(self, operand: Expr) -> float:
        match operand:
            case Literal(value):
                return 1.0 if value is None else 0.0
            case Property(Variable(name), key):
                found = self._summary(name, key)
                return EQUALITY_GUESS if found is None else found.null_share
            case Call(_, (Property() as argument,)):
                return self._null_share(argument)
            case Variable() | Parameter():
                return 0.0
            case _:
                return EQUALITY_GUESS if isinstance(operand, Property) else 0.0

    def _equality(self, predicate: Call) -> float:
        check_cancelled()
        left, right = predicate.arguments
        for subject, other in ((left, right), (right, left)):
            match subject:
                case Property(Variable(name), key):
                    found = self._summary(name, key)
                    if found is None:
                        continue
                    try:
                        return found.equal_share(self._value(other))
                    except Unknown:
                        pass
                case _:
                    pass
        tried = self._tried(predicate, None)
        if tried is not None:
            return tried
        # The value is unknown, or both sides vary: assume uniformity on the side with more distinct values.
        counts = [n for side in (left, right) if free_variables(side) and (n := self.distinct(side)) is not None]
        return 1.0 / max(1.0, *counts) if counts else EQUALITY_GUESS

    def _membership(self, predicate: Expr, left: Expr, right: Expr) -> float:
        try:
            items = self._value(right)
            if not isinstance(items, list):
                raise Unknown
            stride = len(items) // LIST_SAMPLE + 1
            sample = dict.fromkeys(items[::stride])
            return min(1.0, stride * sum(self._equality(Call("=", (left, Literal(item)))) for item in sample))
        except Unknown, TypeError:
            count = len(right.items) if isinstance(right, ListOf) else LIST_GUESS
        return min(1.0, count * self._equality(Call("=", (left, Parameter(" any")))))

    def _range(self, predicate: Expr, operator: str, left: Expr, right: Expr) -> float:
        match left, right:
            case (Call("point.distance" | "distance"), _) | (_, Call("point.distance" | "distance")):
                return POINT_GUESS
            case _:
                pass
        bound = self._bound(predicate)
        if bound is not None:
            name, key, read, value = bound
            found = self._summary(name, key)
            if found is not None and value is not None:
                return share_between(found, [(read, value)])
        return self._tried(predicate, RANGE_GUESS)

    # --- evaluating predicates on sampled values

    def _tried(self, predicate: Expr, guess: Any) -> Any:
        """Estimate a single-property predicate by evaluating it on the summary's values; fall back to ``guess``."""
        properties = _properties(predicate)
        if len(properties) != 1:
            return guess
        subject = next(iter(properties))
        assert isinstance(subject.subject, Variable)
        found = self._summary(subject.subject.name, subject.key)
        if found is None or not found.distinct:
            return guess
        try:
            evaluate = evaluator(predicate, subject, self._parameters)
        except Unknown:
            return guess
        tried = tried_shares(predicate, found)
        if not tried:
            tried.append(found.matching_share(lambda value: evaluate(value) is True))
        return tried[0]

    def _value(self, expr: Expr) -> Value:
        """Evaluate a constant expression; raise Unknown if it is not supported."""
        return evaluator(expr, None, self._parameters)(None)


def evaluator(expr: Expr, subject: Property | None, parameters: Mapping[str, Value]) -> Callable[[Value], Value]:
    """Return ``expr`` as a function of the value of ``subject``; raise Unknown if it is not supported."""
    check_cancelled()
    match expr:
        case Literal(constant):
            return lambda _: constant
        case Parameter(name) if name in parameters:
            return lambda _: parameters[name]
        case Property() if expr == subject:
            return lambda value: value
        case Call(name, arguments) if name in _TESTS:
            return partial(_called, _TESTS[name], [evaluator(argument, subject, parameters) for argument in arguments])
        case ListOf(items):
            parts = [evaluator(item, subject, parameters) for item in items]
            return lambda value: [part(value) for part in checked(parts)]
        case _:
            raise Unknown


def share_between(summary: ValueSummary, bounds: Sequence[tuple[str, Value]]) -> float:
    """Estimate the selectivity of a range, given as pairs of an operator and a value."""
    low: list[RangeBound] = []
    high: list[RangeBound] = []
    for operator, value in bounds:
        side = low if operator in (">", ">=") else high
        side.append(RangeBound(value, operator in ("<=", ">=")))
    return summary.range_share(tightest(low, 1)[0] if low else None, tightest(high, -1)[0] if high else None)


def _parameters_in(terms: Sequence[Expr]) -> frozenset[str]:
    parts = list(terms)
    for part in parts:
        parts += children(part)
    return frozenset(part.name for part in parts if isinstance(part, Parameter))


@remembered
def tried_shares(predicate: Expr, summary: ValueSummary) -> list[float]:
    """Return the list in which all estimators of one statement note the result of trying ``predicate``."""
    return []


def _called(function: Callable[..., Value], arguments: list[Callable[[Value], Value]], value: Value) -> Value:
    """Call ``function`` with ``arguments`` evaluated on a sampled value. Nulls and errors give null."""
    check_cancelled()
    given = [argument(value) for argument in arguments]
    try:
        return None if None in given else function(*given)
    except Cancelled, DeadlineExceeded:
        raise
    except MemoraDBError, ArithmeticError, TypeError, ValueError, IndexError:
        return None


def _properties(expr: Expr) -> set[Property]:
    """Return the properties that ``expr`` reads, or an empty set if it uses a variable in any other way."""
    found: set[Property] = set()

    def visit(inner: Expr) -> bool:
        match inner:
            case Property(Variable(), _):
                found.add(inner)
                return True
            case Literal() | Parameter():
                return True
            case ListOf(items):
                return all(map(visit, items))
            case Call(_, arguments):
                return all(map(visit, arguments))
            case _:
                return False

    return found if visit(expr) else set()


def is_row_independent(expr: Expr) -> bool:
    """Whether ``expr`` is a literal or a parameter: the same on every row."""
    return isinstance(expr, (Literal, Parameter))
