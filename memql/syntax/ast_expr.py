"""Syntax tree nodes for expressions. Nodes are frozen and carry source spans, which equality ignores."""

from __future__ import annotations

from enum import Enum
from typing import TYPE_CHECKING, TypeAlias

from memoradb.core.spans import NOWHERE, Located, Span
from memoradb.core.values import Value

if TYPE_CHECKING:
    from .ast import Query
    from .ast_pattern import LabelExpression, PathPattern


class Syntax(Located, frozen=True, kw_only=True):
    """Base class of all syntax nodes; ``span`` is the node's location in the source text."""

    span: Span = NOWHERE


class Literal(Syntax, frozen=True):
    """A null, boolean, number or string literal. The binder, not the parser, rejects integers beyond 64 bits."""

    value: Value


class Parameter(Syntax, frozen=True):
    """``$name``."""

    name: str


class Variable(Syntax, frozen=True):
    """A variable reference or declaration."""

    name: str


class Property(Syntax, frozen=True):
    """``subject.key``."""

    subject: Expression
    key: str


class Index(Syntax, frozen=True):
    """``subject[index]``: list element or dynamic property."""

    subject: Expression
    index: Expression


class Slice(Syntax, frozen=True):
    """``subject[low..high]``."""

    subject: Expression
    low: Expression | None
    high: Expression | None


class ListLiteral(Syntax, frozen=True):
    """``[1, 2]``."""

    items: tuple[Expression, ...]


class MapLiteral(Syntax, frozen=True):
    """``{a: 1}``. Entries are in source order and may repeat a key, in which case the last one wins."""

    entries: tuple[tuple[str, Expression], ...]


class ProjectionItemKind(Enum):
    """The kinds of item in a map projection, ``n {...}``."""

    PROPERTY = ".key"
    ALL = ".*"
    LITERAL = "key: expression"
    VARIABLE = "variable"


class MapProjectionItem(Syntax, frozen=True):
    """One item of a map projection; ``expression`` only for LITERAL."""

    kind: ProjectionItemKind
    key: str
    expression: Expression | None = None


class MapProjection(Syntax, frozen=True):
    """``n {.name, .*, extra: 1, other}``."""

    subject: Variable
    items: tuple[MapProjectionItem, ...]


class Unary(Syntax, frozen=True):
    """``NOT x``, ``-x``, ``+x``: ``operator`` is ``NOT``, ``-`` or ``+``."""

    operator: str
    operand: Expression


class Binary(Syntax, frozen=True):
    """A binary operation other than a comparison.

    ``operator`` is one of ``OR XOR AND + - * / % ^ || IN =~``, ``STARTS WITH``, ``ENDS WITH``, ``CONTAINS``.
    """

    operator: str
    left: Expression
    right: Expression


class Comparison(Syntax, frozen=True):
    """A chain of ``= <> < <= > >=`` comparisons: ``a < b = c`` means ``a < b AND b = c``."""

    operands: tuple[Expression, ...]
    operators: tuple[str, ...]


class IsNull(Syntax, frozen=True):
    """``x IS NULL``, ``x IS NOT NULL``."""

    operand: Expression
    negated: bool


class IsTyped(Syntax, frozen=True):
    """``x IS [NOT] :: TYPE [NOT NULL]``; ``type`` is normalised to upper case with single spaces."""

    operand: Expression
    type: str
    not_null: bool
    negated: bool


class IsNormalized(Syntax, frozen=True):
    """``x IS [NOT] [form] NORMALIZED``."""

    operand: Expression
    form: str
    negated: bool


class HasLabels(Syntax, frozen=True):
    """A label predicate such as ``n:A&!B``; on a relationship it tests the type."""

    operand: Expression
    labels: LabelExpression


class FunctionCall(Syntax, frozen=True):
    """``name(arguments)``. ``name`` keeps its case and dots; ``star`` is set for ``count(*)``."""

    name: str
    arguments: tuple[Expression, ...]
    distinct: bool = False
    star: bool = False


class Case(Syntax, frozen=True):
    """Simple (with ``subject``) or searched CASE."""

    subject: Expression | None
    branches: tuple[tuple[Expression, Expression], ...]
    otherwise: Expression | None


class CaseTests(Syntax, frozen=True):
    """``WHEN 1, > 5, IS NULL`` in a simple CASE. Each test's first operand is the ``CaseSubject``."""

    tests: tuple[Expression, ...]


class CaseSubject(Syntax, frozen=True):
    """The operand that is left out of a test in ``CaseTests``."""


class ListComprehension(Syntax, frozen=True):
    """``[x IN list WHERE predicate | projection]``."""

    variable: Variable
    source: Expression
    predicate: Expression | None
    projection: Expression | None


class PatternComprehension(Syntax, frozen=True):
    """``[p = (a)-->(b) WHERE predicate | projection]``; the path variable is stored in ``pattern``."""

    pattern: PathPattern
    predicate: Expression | None
    projection: Expression


class QuantifierKind(Enum):
    """The list predicate that a ``Quantifier`` applies."""

    ALL = "all"
    ANY = "any"
    NONE = "none"
    SINGLE = "single"


class Quantifier(Syntax, frozen=True):
    """``any(x IN list WHERE predicate)``."""

    kind: QuantifierKind
    variable: Variable
    source: Expression
    predicate: Expression | None


class Reduce(Syntax, frozen=True):
    """``reduce(acc = initial, x IN list | step)``, or ``allReduce``, which tests a ``predicate`` after each step."""

    accumulator: Variable
    initial: Expression
    variable: Variable
    source: Expression
    step: Expression
    predicate: Expression | None = None


class PatternExpression(Syntax, frozen=True):
    """A pattern used as an expression: a WHERE predicate, or the argument of shortestPath(), size() or exists()."""

    pattern: PathPattern


class SubqueryKind(Enum):
    """The keyword that introduces a subquery expression."""

    EXISTS = "EXISTS"
    COUNT = "COUNT"
    COLLECT = "COLLECT"


class SubqueryExpression(Syntax, frozen=True):
    """``EXISTS``, ``COUNT`` or ``COLLECT { ... }`` around a full query, or around patterns with an optional WHERE."""

    kind: SubqueryKind
    query: Query | None
    patterns: tuple[PathPattern, ...] = ()
    where: Expression | None = None


Expression: TypeAlias = (
    Literal
    | Parameter
    | Variable
    | Property
    | Index
    | Slice
    | ListLiteral
    | MapLiteral
    | MapProjection
    | Unary
    | Binary
    | Comparison
    | IsNull
    | IsTyped
    | IsNormalized
    | HasLabels
    | FunctionCall
    | Case
    | CaseTests
    | CaseSubject
    | ListComprehension
    | PatternComprehension
    | Quantifier
    | Reduce
    | PatternExpression
    | SubqueryExpression
)
