"""Lower a statement: from its text to SQL, and from the engine's rows and errors to MemoraDB's."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from functools import partial
from typing import Any, Final

from msgspec import Struct
from sqlglot import exp

from memoradb.core.clock import Clock, SystemClock
from memoradb.core.errors import (
    ArithmeticOverflow,
    ConfigurationError,
    MemoraDBError,
    MemQLError,
    ParameterMissing,
)
from memoradb.core.spans import Span
from memoradb.core.values import Value
from memoradb.storage.view import Element, IndexDefinition, IndexKind

from ..bind.statement import plan_statement
from ..depth import too_complex
from ..functions.registry import FunctionDefinition, all_functions, lookup
from ..notifications import Notification, placed
from ..optimize.catalog import names_in
from ..plan.nodes import LogicalNode, ProduceResults
from ..syntax import ast as a
from ..syntax import ast_expr, ast_pattern
from ..syntax.parser import parse
from ..syntax.text import statement_text
from ..syntax.walk import walk
from . import sql as s
from . import times
from .comparison import as_float, is_mixed_number, is_plain_column
from .expressions import Expressions
from .operators import Operators
from .patterns import HOPS_MAX
from .relations import Builder, Relation, keys_of
from .scans import with_node
from .schema import PARTS, Schema, part_suffix
from .sql import Dialect, NotLowered, Sql, refusal
from .terms import ELEMENTS, WHOLE, Origin, Term, counted, decoded

__all__ = ["Dialect", "Lowered", "NotLowered", "lower"]

_SETTINGS: Final[dict[Dialect, dict[str, str]]] = {
    "duckdb": {},
    "spark": {"spark.sql.ansi.enabled": "true", "spark.sql.session.timeZone": "UTC"},
}
_OVERFLOW: Final = re.compile(
    r"Out of Range Error: Overflow|Conversion Error: .*(out of range|to type INT64)"
    r"|\[(BINARY_)?ARITHMETIC_OVERFLOW|\[CAST_OVERFLOW"
)


class Lowered(Struct, frozen=True):
    """A statement as one SELECT. The engine's session must have the ``settings``; without them the SELECT fails."""

    sql: str
    columns: tuple[str, ...]
    settings: dict[str, str]
    notifications: list[Notification]
    tables_read: frozenset[str]
    """The labels and types whose files the SELECT reads."""
    _terms: list[Term]
    _errors: list[MemoraDBError]
    _uuid: str

    def decode(self, rows: Iterable[Sequence[Any]]) -> list[list[Value]]:
        """Return MemQL's values for rows of the SELECT, whose cells are Python values in the order of its columns."""
        return [[decoded(term, cells, self._uuid) for term in self._terms] for cells in map(iter, rows)]

    def error(self, message: str) -> MemoraDBError | None:
        """Return the error that an engine's message stands for, or None if it is not about the statement's values."""
        first = message.strip().partition("\n")[0]  # later lines quote the SQL
        if _OVERFLOW.search(first):
            return ArithmeticOverflow("A result does not fit 64 bits.")
        found = re.search(r"(?:Invalid Input Error:|USER_RAISED_EXCEPTION\]) MemoraDB error (\d+)\.", first)
        return self._errors[int(found[1])] if found and int(found[1]) < len(self._errors) else None


def lower(
    text: str,
    parameters: Mapping[str, Value],
    schema: Schema,
    dialect: Dialect,
    *,
    flat: bool = False,
    clock: Clock | None = None,
) -> Lowered:
    """Return the SQL that answers a reading statement on the tables of ``schema``.

    With ``flat``, the SELECT has one column of a plain type for each result column, under its name, and no order.

    Raises:
        NotLowered: SQL cannot give exactly MemoraDB's answer.
        MemQLError: the statement is invalid, or a parameter is missing.
    """
    text = statement_text(text)
    statement = parse(text, lambda name: names_in(parameters.get(name)))
    whole = Span(len(text) - len(text.lstrip()), len(text.rstrip()))
    try:
        with s.placed(whole):
            _check_syntax(statement)
            plan = plan_statement(statement, text, _Catalog(schema))
            sort_places: dict[str, Span] = {}
            for part in walk(statement):
                if isinstance(part, ast_expr.Parameter) and part.name not in parameters:
                    raise ParameterMissing(f"Expected parameter: {part.name}.", span=part.span)
                if isinstance(part, a.SortItem) and isinstance(part.expression, ast_expr.Variable):
                    sort_places.setdefault(part.expression.name, part.span)
            expressions = Expressions(parameters, (clock or SystemClock()).now_ns(), schema.uuid)
            tables_read: set[str] = set()
            new_builder = partial(Builder, schema, dialect, expressions, tables_read=tables_read)
            tree, terms = _repeated(lambda origins: _select(new_builder(origins), plan.root, sort_places, flat))
            sql, errors = s.written(tree, dialect)
    except MemQLError as error:
        raise error.located(text) from None
    except RecursionError:
        raise too_complex(whole).located(text) from None
    notifications, errors = [note for _, note in placed(plan.remarks, text)], [x.located(text) for x in errors]
    return Lowered(
        sql, plan.columns, _SETTINGS[dialect], notifications, frozenset(tables_read), terms, errors, schema.uuid
    )


def _check_syntax(statement: a.Statement) -> None:
    """Refuse what the syntax alone rules out, since the plan's operators have no place in the text."""
    if statement.as_of:
        raise refusal("AS OF", statement.as_of.span)
    if statement.mode is not a.StatementMode.EXECUTE:
        raise refusal(statement.mode.value)
    if not isinstance(statement.body, (a.SingleQuery, a.Union)):
        raise refusal("A statement about indexes or constraints")
    for part in walk(statement):
        match part:
            case a.Create() | a.Merge() | a.Set() | a.Remove() | a.Delete() | a.Foreach():
                raise refusal("A clause that writes", part.span)
            case a.Call() | a.LoadCsv():
                raise refusal("A procedure" if isinstance(part, a.Call) else "LOAD CSV", part.span)
            case ast_pattern.Range() if part.high is None or part.high > HOPS_MAX:
                error = refusal(f"A path without a bound of at most {HOPS_MAX} relationships", part.span)
                error.hint = "Give it an upper bound, as in *1..4."
                raise error
            case ast_pattern.PathPattern() if part.selector and part.selector.kind is not ast_pattern.SelectorKind.ALL:
                raise refusal("A search for shortest or single paths", part.span)
            case ast_pattern.QuantifiedPath():
                raise refusal("A repeated part of a path", part.span)
            case a.SearchArm() if part.kind is not a.SearchKind.VECTOR:
                raise refusal("A full-text search", part.span)
            case _:
                pass


def _repeated(attempt: Callable[[dict[object, Origin]], tuple[Sql, list[Term]]]) -> tuple[Sql, list[Term]]:
    """Lower a plan until every scan reads all the parts that later steps turned out to need."""
    origins: dict[object, Origin] = {}
    while True:
        known = sum(len(origin.wanted) for origin in origins.values())
        for origin in origins.values():
            origin.missed = False
        try:
            found = attempt(origins)
            if not any(origin.missed for origin in origins.values()):
                return found
            error = refusal("Reading a property in this place")
        except NotLowered as refused:
            error = refused
        if known == sum(len(origin.wanted) for origin in origins.values()):
            raise error


def _select(builder: Builder, root: LogicalNode, sort_places: dict[str, Span], flat: bool) -> tuple[Sql, list[Term]]:
    assert isinstance(root, ProduceResults)
    rows = Operators(builder, sort_places).relation(root.input, Relation())
    terms = []
    for _, variable in root.columns:
        term = rows.columns[variable]
        if term.kind == "NODE" and builder.is_reduced and not flat:  # keep the rows narrow until few are left
            rows, term = with_node(builder, rows, term.sql, term.labels, Origin({WHOLE}), "LEFT")
        term.has(lambda inner: inner.kind in ELEMENTS and inner.part(WHOLE) is None)
        terms.append(term)
    if builder.dialect == "spark":  # only in ANSI mode do integers not wrap, and only there is this type a number
        is_ansi = s.op(s.call("typeof", s.coalesce(s.cast(1, "BIGINT"), "1")), "=", "bigint")
        is_set = s.all_of((is_ansi, s.op(s.call("current_timezone"), "=", "UTC")))
        error = ConfigurationError("Spark's session must be in ANSI mode and in the time zone UTC.")
        rows = rows.filtered(s.case((is_set, True), otherwise=s.failure(error)))
    if flat:
        select = rows.select(_plain_columns([name for name, _ in root.columns], terms))
    else:
        keys = keys_of(rows.order)
        items = (exp.Alias(this=leaf.sql, alias=s.fresh("c")) for term in terms for leaf in counted(term).leaves())
        select = rows.select(items, order=s.ordered(keys) if keys else None)
    return exp.Select(with_=exp.With(expressions=builder.tables) if builder.tables else None, **select.args), terms


def _plain_columns(names: list[str], terms: list[Term]) -> Iterator[Sql]:
    columns: list[tuple[str, Sql]] = []
    for name, term in zip(names, terms, strict=True):
        columns += _time_columns(name, term) if term.kind in PARTS else [(name, _plain_column(name, term))]
    if len({name.lower() for name, _ in columns}) < len(columns):
        raise refusal("A file with columns whose names differ only in case")
    return (exp.Alias(this=sql, alias=s.quoted(name)) for name, sql in columns)


def _plain_column(name: str, term: Term) -> Sql:
    if is_mixed_number(term) and term.parts["FLOAT"].summed and not term.parts["INTEGER"].large:
        return s.coalesce(*map(as_float, term.alternatives()))  # the sum of no floats, 0, becomes 0.0
    if term.kind == "VECTOR":
        return s.cast(term.sql, s.data_type("ARRAY", s.data_type("FLOAT")))
    if term.kind == "NULL":
        return s.cast(None, "TEXT")
    item = term.items if term.kind == "LIST" else term
    if item.kind == "NULL" or (is_plain_column(item) and item.kind not in ("ZONED DATETIME", "DURATION")):
        return term.sql
    raise refusal(f"Writing `{name}` to a file, whose columns have one plain type each,")


def _time_columns(name: str, time: Term) -> Iterator[tuple[str, Sql]]:
    """Yield the names and values of the columns that an export would give a time."""
    own = s.call("make_timestamptz", time.sql) if time.kind == "ZONED DATETIME" else time.sql
    yield name + part_suffix(time.kind, ""), own
    for part, term in time.parts.items():
        if term.kind != "NULL":
            value = term.sql if part == "zone" else s.case((time.present(), times.part(time, part).sql))
            yield name + part_suffix(time.kind, part), value


class _Catalog(Struct):
    """The binder's view of a set of tables."""

    schema: Schema

    def function(self, name: str) -> FunctionDefinition | None:
        return lookup(name)

    def function_names(self) -> Sequence[str]:
        return [function.name for function in all_functions()]

    def procedure(self, name: str) -> None:
        return None

    def procedure_names(self) -> Sequence[str]:
        return ()

    def has_user_procedures(self) -> bool:
        return False

    def indexes(self) -> Sequence[IndexDefinition]:
        return [
            IndexDefinition(
                index.name,
                IndexKind.VECTOR,
                Element.RELATIONSHIP if index.on_relationships else Element.NODE,
                (index.label,),
                (index.key,),
                (("dimensions", index.dimensions), ("similarity", index.similarity)),
            )
            for index in self.schema.vector_indexes
        ]

    def labels(self) -> Sequence[str]:
        return sorted({table.name for table in self.schema.nodes})

    def relationship_types(self) -> Sequence[str]:
        return sorted({table.name for table in self.schema.relationships})

    def property_keys(self) -> Sequence[str]:
        return sorted({c.key for table in (*self.schema.nodes, *self.schema.relationships) for c in table.columns})

    def connects(self, source: str, type: str, target: str) -> bool:
        tables = (table for table in self.schema.relationships if table.name == type)
        return any(source in table.start_labels and target in table.end_labels for table in tables)

    def examples(self, element: Element, label: str, key: str) -> list[Value]:
        return []

    def nodes_with_label(self, label: str) -> int:
        return sum(table.rows for table in self.schema.nodes if table.name == label)
