"""Syntax tree nodes for statements and clauses."""

from __future__ import annotations

from enum import Enum
from typing import Literal, TypeAlias

from .ast_expr import Expression, Parameter, Syntax, Variable
from .ast_pattern import LabelExpression, MatchMode, PathPattern

# --- projections -------------------------------------------------------------


class ProjectionItem(Syntax, frozen=True):
    """``expression [AS alias]``.

    Without an alias, ``text`` is the column name: the variable's name, or else the exact source text. With an alias it
    is empty.
    """

    expression: Expression
    alias: Variable | None
    text: str


class SortItem(Syntax, frozen=True):
    """``expression [ASC|DESC] [NULLS FIRST|LAST]``. ``nulls_first`` is None if the order leaves that open."""

    expression: Expression
    descending: bool = False
    nulls_first: bool | None = None


class Projection(Syntax, frozen=True):
    """The body of a WITH or RETURN clause; ``star`` is set if it includes ``*``.

    ``group_by`` has the keys of GROUP BY, or "ALL". Without that subclause it is None, and grouping is implicit.
    """

    items: tuple[ProjectionItem, ...]
    star: bool = False
    distinct: bool = False
    order_by: tuple[SortItem, ...] = ()
    skip: Expression | None = None
    limit: Expression | None = None
    group_by: tuple[Expression, ...] | Literal["ALL"] | None = None


# --- reading clauses ---------------------------------------------------------


class SearchKind(Enum):
    """The kind of index that SEARCH queries."""

    VECTOR = "VECTOR"
    FULLTEXT = "FULLTEXT"


class SearchArm(Syntax, frozen=True):
    """``FULLTEXT INDEX i FOR $q [PLAIN | SYNTAX | EXACT] [EFFORT e] [WEIGHT w]``: one index of a SEARCH."""

    kind: SearchKind
    index: str | Parameter
    query: Expression
    mode: str | None
    weight: Expression | None
    effort: Expression | None = None


class SearchOutput(Syntax, frozen=True):
    """``SCORE AS s``, ``PARTS AS p`` or ``PASSAGE AS p``."""

    keyword: str
    variable: Variable


class Search(Syntax, frozen=True):
    """``SEARCH n IN (arms [FUSE BY RANK | SCORE | RELATIVE SCORE] [WHERE ...] [LIMIT 5]) [outputs]``."""

    variable: Variable
    arms: tuple[SearchArm, ...]
    fusion: str | None
    where: Expression | None
    limit: Expression | None
    outputs: tuple[SearchOutput, ...]


class Match(Syntax, frozen=True):
    """``[OPTIONAL] MATCH patterns [SEARCH ...] [WHERE ...]``. SEARCH may also follow WHERE, with the same meaning."""

    patterns: tuple[PathPattern, ...]
    where: Expression | None = None
    optional: bool = False
    mode: MatchMode | None = None
    search: Search | None = None


class Unwind(Syntax, frozen=True):
    """``UNWIND list AS x``, and ``FOR x IN list``."""

    source: Expression
    variable: Variable


class With(Syntax, frozen=True):
    """``WITH ... [WHERE ...]``."""

    projection: Projection
    where: Expression | None = None


class Return(Syntax, frozen=True):
    """``RETURN ...``."""

    projection: Projection


class YieldItem(Syntax, frozen=True):
    """``field [AS alias]``."""

    field: str
    alias: Variable | None = None


class Call(Syntax, frozen=True):
    """``[OPTIONAL] CALL name(arguments) [YIELD items [WHERE ...]]``.

    ``arguments`` is None if the parentheses are omitted; the values then come from parameters. ``yields`` is None
    without YIELD, and ``yield_star`` is set for ``YIELD *``.
    """

    procedure: str
    arguments: tuple[Expression, ...] | None
    yields: tuple[YieldItem, ...] | None = None
    yield_star: bool = False
    where: Expression | None = None
    optional: bool = False


class InTransactions(Syntax, frozen=True):
    """``IN [n CONCURRENT] TRANSACTIONS [OF k ROWS] [ON ERROR ...] [REPORT STATUS AS s]``."""

    concurrency: Expression | None = None
    rows: Expression | None = None
    on_error: str | None = None
    report: Variable | None = None


class CallSubquery(Syntax, frozen=True):
    """``[OPTIONAL] CALL (a, b) { query } [IN TRANSACTIONS ...]``; ``imports`` is None if the list is omitted."""

    query: Query
    imports: tuple[Variable, ...] | None = None
    import_star: bool = False
    in_transactions: InTransactions | None = None
    optional: bool = False


class LoadCsv(Syntax, frozen=True):
    """``LOAD CSV [WITH HEADERS] FROM url AS row [FIELDTERMINATOR c]``."""

    source: Expression
    variable: Variable
    headers: bool = False
    terminator: str | None = None


class Let(Syntax, frozen=True):
    """``LET x = expression, ...``."""

    items: tuple[tuple[Variable, Expression], ...]


class Filter(Syntax, frozen=True):
    """``FILTER [WHERE] predicate``."""

    predicate: Expression


class OrderAndPage(Syntax, frozen=True):
    """A standalone ORDER BY, SKIP/OFFSET or LIMIT."""

    order_by: tuple[SortItem, ...] = ()
    skip: Expression | None = None
    limit: Expression | None = None


class Finish(Syntax, frozen=True):
    """``FINISH``, which ends a query without returning rows."""


# --- updating clauses --------------------------------------------------------


class Create(Syntax, frozen=True):
    """``CREATE patterns``, and ``INSERT``."""

    patterns: tuple[PathPattern, ...]


class SetProperty(Syntax, frozen=True):
    """``SET subject.key = value``; ``target`` is a Property, or an Index for a dynamic key."""

    target: Expression
    value: Expression


class SetProperties(Syntax, frozen=True):
    """``SET n = value``, or ``SET n += value`` if ``merge`` is set."""

    variable: Variable
    value: Expression
    merge: bool


class SetLabels(Syntax, frozen=True):
    """``SET n:A:B`` (LabelAnd or LabelName, dynamic ones allowed)."""

    variable: Variable
    labels: LabelExpression


SetItem: TypeAlias = SetProperty | SetProperties | SetLabels


class Set(Syntax, frozen=True):
    """``SET items``."""

    items: tuple[SetItem, ...]


class RemoveProperty(Syntax, frozen=True):
    """``REMOVE subject.key``."""

    target: Expression


class RemoveLabels(Syntax, frozen=True):
    """``REMOVE n:A:B``."""

    variable: Variable
    labels: LabelExpression


RemoveItem: TypeAlias = RemoveProperty | RemoveLabels


class Remove(Syntax, frozen=True):
    """``REMOVE items``."""

    items: tuple[RemoveItem, ...]


class Delete(Syntax, frozen=True):
    """``[DETACH] DELETE expressions``."""

    expressions: tuple[Expression, ...]
    detach: bool = False


class Merge(Syntax, frozen=True):
    """``MERGE pattern [ON CREATE SET ...] [ON MATCH SET ...]``."""

    pattern: PathPattern
    on_create: tuple[SetItem, ...] = ()
    on_match: tuple[SetItem, ...] = ()


class Foreach(Syntax, frozen=True):
    """``FOREACH (x IN list | updates)``."""

    variable: Variable
    source: Expression
    updates: tuple[Clause, ...]


class When(Syntax, frozen=True):
    """``WHEN test THEN query ... [ELSE query]``, which runs at most one query for each row, and ends its own.

    Without ``branches``, it stands for the braces around a UNION that is part of another.
    """

    branches: tuple[tuple[Expression, Query], ...]
    otherwise: Query | None = None

    @property
    def queries(self) -> tuple[Query, ...]:
        """The queries of all branches, that of ELSE last."""
        chosen = tuple(query for _, query in self.branches)
        return chosen if self.otherwise is None else (*chosen, self.otherwise)


Clause: TypeAlias = (
    Match
    | Unwind
    | With
    | Return
    | Call
    | CallSubquery
    | LoadCsv
    | Let
    | Filter
    | OrderAndPage
    | Finish
    | Create
    | Set
    | Remove
    | Delete
    | Merge
    | Foreach
    | When
)

# --- queries -----------------------------------------------------------------


class SingleQuery(Syntax, frozen=True):
    """A sequence of clauses without UNION."""

    clauses: tuple[Clause, ...]


class Union(Syntax, frozen=True):
    """``left UNION [ALL] right``, left-deep."""

    left: Query
    right: SingleQuery
    all: bool


Query: TypeAlias = SingleQuery | Union

# --- schema ------------------------------------------------------------------


class IndexKindName(Enum):
    """The index kind keyword of CREATE INDEX."""

    RANGE = "RANGE"
    TEXT = "TEXT"
    POINT = "POINT"
    FULLTEXT = "FULLTEXT"
    VECTOR = "VECTOR"
    LOOKUP = "LOOKUP"


class CreateIndex(Syntax, frozen=True):
    """``CREATE [kind] INDEX [name] [IF NOT EXISTS] FOR (n:L) ON (n.k) [OPTIONS {...}]``; ``ON EACH [..]`` for text."""

    kind: IndexKindName
    name: str | Parameter | None
    if_not_exists: bool
    variable: Variable
    labels: tuple[str, ...]
    on_relationships: bool
    properties: tuple[Expression, ...]
    options: Expression | None = None


class DropIndex(Syntax, frozen=True):
    """``DROP INDEX name [IF EXISTS]``. The older form, with ON, gives the definition in place of the name."""

    name: str | Parameter | CreateIndex
    if_exists: bool


class ConstraintKind(Enum):
    """Kinds of constraint as written after REQUIRE."""

    UNIQUE = "IS UNIQUE"
    KEY = "IS KEY"
    NOT_NULL = "IS NOT NULL"
    TYPED = "IS ::"


class CreateConstraint(Syntax, frozen=True):
    """``CREATE CONSTRAINT [name] [IF NOT EXISTS] FOR (n:L) REQUIRE n.k IS UNIQUE``."""

    kind: ConstraintKind
    name: str | Parameter | None
    if_not_exists: bool
    variable: Variable
    label: str
    on_relationship: bool
    properties: tuple[Expression, ...]
    type: str | None = None
    options: Expression | None = None


class DropConstraint(Syntax, frozen=True):
    """``DROP CONSTRAINT name [IF EXISTS]``. The older form, with ON, gives the definition in place of the name."""

    name: str | Parameter | CreateConstraint
    if_exists: bool


class Show(Syntax, frozen=True):
    """``SHOW what [YIELD ...] [WHERE ...] [RETURN ...]``; ``what`` is upper case, such as INDEXES."""

    what: str
    kind: str | None = None
    yields: tuple[YieldItem, ...] | None = None
    yield_star: bool = False
    where: Expression | None = None
    order: OrderAndPage | None = None
    returns: Return | None = None
    ids: tuple[Expression, ...] = ()
    """The ids after TRANSACTIONS."""
    verb: str = "SHOW"
    """SHOW, or TERMINATE, which has the same form."""


SchemaCommand: TypeAlias = CreateIndex | DropIndex | CreateConstraint | DropConstraint | Show


class StatementMode(Enum):
    """Whether a statement is executed, explained or profiled."""

    EXECUTE = ""
    EXPLAIN = "EXPLAIN"
    PROFILE = "PROFILE"


class AsOf(Syntax, frozen=True):
    """``AS OF moment``, or ``AS OF TRANSACTION number`` (a literal or parameter) if ``transaction`` is set."""

    moment: Expression
    transaction: bool = False


class Statement(Syntax, frozen=True):
    """A query or schema command with its optional EXPLAIN, PROFILE, VERBOSE and AS OF prefixes."""

    body: Query | SchemaCommand
    mode: StatementMode = StatementMode.EXECUTE
    as_of: AsOf | None = None
    verbose: bool = False
