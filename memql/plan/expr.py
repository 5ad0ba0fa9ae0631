"""Bound expressions, in which variables are resolved and operators and functions have canonical names.

Each variable names a batch column and is unique within its statement. The binder keeps the user's names where it can;
generated names start with a space, which users cannot write unquoted.

Strict operators and functions are all ``Call`` nodes, defined by the function registry. Expressions that evaluate
operands conditionally or introduce a variable have their own classes.
"""

from __future__ import annotations

from collections.abc import Callable, Collection
from enum import Enum
from functools import cache
from operator import is_
from typing import TYPE_CHECKING, Any, ClassVar, Final, TypeAlias

from msgspec import Struct
from msgspec.structs import replace

from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.concurrency.pieces import checked
from memoradb.core.spans import NOWHERE, Located, Span
from memoradb.core.values import Value

from ..syntax.ast_expr import QuantifierKind, SubqueryKind
from ..types import Type

if TYPE_CHECKING:
    from ..exec.runtime.operator import Operator
    from .nodes import LogicalNode

MIRRORED: Final = {"<": ">", "<=": ">=", ">": "<", ">=": "<=", "=": "="}
"""The comparison that holds with its operands swapped."""


class Literal(Struct, frozen=True):
    """A constant. Compare with care: ``Literal(1) == Literal(1.0) == Literal(True)`` in Python."""

    value: Value


class Parameter(Struct, frozen=True):
    """A parameter's value, read when the statement runs."""

    name: str


class Variable(Struct, frozen=True):
    """A column of the batch."""

    name: str


class Property(Located, frozen=True):
    """``subject.key`` of a node, relationship, map, temporal value or point."""

    IGNORED: ClassVar[int] = 3

    subject: Expr
    key: str
    span: Span = NOWHERE
    safe_type: Type | None = None
    """As in ``Call``."""
    may_mismatch: bool = False
    """The subject is not known to have properties. The binder sets this, and ``rewrite.mark_safe`` may clear it."""


class Call(Located, frozen=True):
    """A strict operator or function, by canonical name.

    Operators: ``= <> < <= > >= + - * / % ^ || IN =~ NOT XOR``, ``STARTS WITH``, ``ENDS WITH``, ``CONTAINS``,
    ``unary -``, ``unary +``, ``index`` (``a[b]``), ``slice`` (``a[b..c]``, missing bounds are Literal(None)
    with ``slice from`` / ``slice to`` as names where one bound is absent). Functions by lower-case name:
    ``tolower``, ``vector.similarity.cosine``.
    """

    IGNORED: ClassVar[int] = 3

    function: str
    arguments: tuple[Expr, ...]
    span: Span = NOWHERE
    safe_type: Type | None = None
    """The type of the result, once ``rewrite.mark_safe`` has shown that the call succeeds if its arguments do."""
    may_mismatch: bool = False
    """As in ``Property``: an argument is not known to have a type that the function takes."""


class And(Struct, frozen=True):
    """Three-valued AND. An operand is evaluated only for rows on which no earlier one is false."""

    operands: tuple[Expr, ...]


class Or(Struct, frozen=True):
    """Three-valued OR. An operand is evaluated only for rows on which no earlier one is true."""

    operands: tuple[Expr, ...]


class IsNull(Struct, frozen=True):
    """``IS NULL``, or ``IS NOT NULL`` if ``negated``."""

    operand: Expr
    negated: bool = False


class Lenient(Struct, frozen=True):
    """True where ``predicate`` is true or raises an error, and otherwise false. Searches prune with it."""

    predicate: Expr


class Coalesce(Struct, frozen=True):
    """The first non-null operand; later operands are evaluated only if needed."""

    operands: tuple[Expr, ...]


class Case(Struct, frozen=True):
    """A searched CASE. The binder rewrites a simple CASE into this form."""

    branches: tuple[tuple[Expr, Expr], ...]
    otherwise: Expr


class LabelOperator(Enum):
    """How a label test combines its operands."""

    NAME = "name"
    AND = "&"
    OR = "|"
    NOT = "!"
    ANY = "%"


class LabelTest(Struct, frozen=True):
    """A label (or type) expression: ``name`` for NAME, else ``operands``."""

    operator: LabelOperator
    name: str = ""
    operands: tuple[LabelTest, ...] = ()


class HasLabels(Located, frozen=True):
    """Tests a node's labels or a relationship's type; a null operand gives null."""

    IGNORED: ClassVar[int] = 2

    operand: Expr
    test: LabelTest
    span: Span = NOWHERE
    may_mismatch: bool = False
    """As in ``Property``: the operand is not known to be an element."""


class ListOf(Struct, frozen=True):
    """A list constructor: ``[a, b]``."""

    items: tuple[Expr, ...]


class MapOf(Struct, frozen=True):
    """A map constructor: ``{a: 1}``."""

    entries: tuple[tuple[str, Expr], ...]


class AllProperties(Struct, frozen=True):
    """All properties of a node, relationship or map, as a map: ``n {.*}`` and ``properties(n)``."""

    subject: Expr
    may_mismatch: bool = False
    """As in ``Property``."""


class MergedMap(Struct, frozen=True):
    """The union of several maps, in which later keys win; used for map projections."""

    parts: tuple[Expr, ...]


class ListComprehension(Struct, frozen=True):
    """``[variable IN source WHERE predicate | projection]``, evaluated once over the flattened lists of a batch."""

    variable: str
    source: Expr
    predicate: Expr | None
    projection: Expr | None
    has_list: bool = False
    """Whether ``source`` is known to be a list or null."""


class Quantifier(Struct, frozen=True):
    """The list predicates ``all``, ``any``, ``none`` and ``single``, with three-valued logic."""

    kind: QuantifierKind
    variable: str
    source: Expr
    predicate: Expr
    has_list: bool = False
    """Whether ``source`` is known to be a list or null."""


class Reduce(Struct, frozen=True):
    """A left fold: ``reduce(accumulator = initial, variable IN source | step)``."""

    accumulator: str
    initial: Expr
    variable: str
    source: Expr
    step: Expr


class PathOf(Struct, frozen=True):
    """A path from columns in order: node, then relationship (or list of relationships), node, ...

    A relationship column that holds a list (a variable-length step) contributes all of its hops.
    """

    elements: tuple[str, ...]


class Subquery(Struct, frozen=True):
    """A correlated subquery as a value; pattern predicates are EXISTS, pattern comprehensions COLLECT.

    ``plan`` is logical after building and physical after planning. It starts from an Argument of ``arguments``;
    COLLECT gathers its column ``result``.
    """

    kind: SubqueryKind
    plan: LogicalNode | Operator
    arguments: tuple[str, ...]
    result: str | None = None


Expr: TypeAlias = (
    Literal
    | Parameter
    | Variable
    | Property
    | Call
    | And
    | Or
    | IsNull
    | Lenient
    | Coalesce
    | Case
    | HasLabels
    | ListOf
    | MapOf
    | AllProperties
    | MergedMap
    | ListComprehension
    | Quantifier
    | Reduce
    | PathOf
    | Subquery
)

TRUE = Literal(True)
NULL = Literal(None)
ONE = Literal(1)

EXPRESSION_CLASSES: tuple[type, ...] = (
    Literal,
    Parameter,
    Variable,
    Property,
    Call,
    And,
    Or,
    IsNull,
    Lenient,
    Coalesce,
    Case,
    HasLabels,
    ListOf,
    MapOf,
    AllProperties,
    MergedMap,
    ListComprehension,
    Quantifier,
    Reduce,
    PathOf,
    Subquery,
)


_EXPRESSIONS: Final = frozenset(EXPRESSION_CLASSES)
_CHILDLESS: Final = frozenset((Literal, Parameter, Variable, PathOf, Subquery))
_NODES_MODULE: Final = __name__.replace(".expr", ".nodes")


@cache
def field_names(kind: type[Struct]) -> tuple[str, ...]:
    """Return the fields of a class that may hold expressions or plans; cached because rewriting calls it often."""
    return tuple(name for name in kind.__struct_fields__ if name not in ("span", "safe_type", "has_list"))


def is_expression(value: object) -> bool:
    """Return whether ``value`` is an expression. An exact type test suffices, as there are no subclasses."""
    return type(value) in _EXPRESSIONS


def _map_field(value: object, rule: Callable[[Expr], Expr]) -> object:
    if type(value) in _EXPRESSIONS:
        return rule(value)  # pyright: ignore[reportArgumentType]
    if type(value) is tuple:
        mapped = [rule(v) if type(v) in _EXPRESSIONS else _map_field(v, rule) for v in checked(value)]
        return value if all(map(is_, value, mapped)) else tuple(mapped)
    return value


def map_children(expr: Expr, rule: Callable[[Expr], Expr]) -> Expr:
    """Apply ``rule`` to each direct child, but not to subquery plans; return ``expr`` itself if none changes."""
    if type(expr) in _CHILDLESS:
        return expr
    if type(expr) is Property:
        subject = rule(expr.subject)
        return expr if subject is expr.subject else replace(expr, subject=subject)
    check_cancelled()
    if type(expr) is Call:
        arguments = [rule(argument) for argument in expr.arguments]
        return expr if all(map(is_, arguments, expr.arguments)) else replace(expr, arguments=tuple(arguments))
    changes = {}
    for name in field_names(type(expr)):
        value = getattr(expr, name)
        mapped = _map_field(value, rule)
        if mapped is not value:
            changes[name] = mapped
    return replace(expr, **changes) if changes else expr


def children(expr: Expr) -> list[Expr]:
    """Return the direct children of ``expr`` in order."""
    if type(expr) is Property:
        return [expr.subject]
    found: list[Expr] = []
    if type(expr) not in _CHILDLESS:
        check_cancelled()
        if type(expr) is Call:
            return list(expr.arguments)
        for name in field_names(type(expr)):
            _gather(getattr(expr, name), found)
    return found


def _gather(value: object, found: list[Expr]) -> None:
    if type(value) in _EXPRESSIONS:
        found.append(value)  # pyright: ignore[reportArgumentType]
    elif type(value) is tuple:
        for item in value:
            _gather(item, found)


def subqueries_in(value: object) -> list[Subquery]:
    """Return the outermost subqueries in an expression, or in tuples and plan items that hold expressions."""
    found: list[Subquery] = []
    _gather_subqueries((value,), found)
    return found


def _gather_subqueries(values: Collection[Any], found: list[Subquery]) -> None:
    for value in checked(values):
        kind = type(value)
        if kind is Subquery:
            found.append(value)
        elif kind in _EXPRESSIONS:
            if kind not in _CHILDLESS:
                _gather_subqueries(children(value), found)
        elif isinstance(value, tuple):
            _gather_subqueries(value, found)
        elif kind.__module__ == _NODES_MODULE and isinstance(value, Struct):
            _gather_subqueries([getattr(value, name) for name in field_names(kind)], found)


def rewrite_up(expr: Expr, rule: Callable[[Expr], Expr]) -> Expr:
    """Apply ``rule`` to every subexpression, innermost first."""
    return rule(expr if type(expr) in _CHILDLESS else map_children(expr, lambda child: rewrite_up(child, rule)))


def free_variables(expr: Expr) -> frozenset[str]:
    """Return the columns that ``expr`` reads."""
    while type(expr) is Property:  # for the commonest classes, type tests are faster than patterns
        expr = expr.subject
    if type(expr) is Variable:
        return frozenset((expr.name,))
    if type(expr) is Literal or type(expr) is Parameter:
        return frozenset()
    if type(expr) is Call:
        return frozenset().union(*map(free_variables, children(expr)))
    match expr:
        case PathOf(elements):
            return frozenset(elements)
        case Subquery():
            return frozenset(expr.arguments)
        case ListComprehension() | Quantifier():
            inner = [expr.predicate] if expr.predicate is not None else []
            if isinstance(expr, ListComprehension) and expr.projection is not None:
                inner.append(expr.projection)
            within = frozenset().union(*map(free_variables, inner)) - {expr.variable}
            return free_variables(expr.source) | within
        case Reduce():
            step = free_variables(expr.step) - {expr.accumulator, expr.variable}
            return free_variables(expr.initial) | free_variables(expr.source) | step
        case _:
            return frozenset().union(*map(free_variables, checked(children(expr))))


def conjuncts(expr: Expr | None) -> tuple[Expr, ...]:
    """Split a conjunction into its terms; None and TRUE have no terms."""
    if expr is None or (isinstance(expr, Literal) and expr.value is True):
        return ()
    if isinstance(expr, And):
        return tuple(term for operand in expr.operands for term in conjuncts(operand))
    return (expr,)


def conjunction(terms: tuple[Expr, ...]) -> Expr:
    """Combine ``terms`` with AND; the inverse of ``conjuncts``."""
    return TRUE if not terms else terms[0] if len(terms) == 1 else And(terms)
