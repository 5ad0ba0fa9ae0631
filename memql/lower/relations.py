"""Relations: SELECTs that are still open to joins and filters, and the common table expressions that they become."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from functools import partial
from itertools import chain, islice
from typing import Final, Self

from msgspec import Struct, field
from msgspec.structs import replace
from sqlglot import exp

from . import sql as s
from .comparison import equal, sort_keys, truth
from .expressions import Expressions
from .schema import Schema
from .sql import Dialect, Sql
from .terms import ELEMENTS, Origin, Term, common, converted, integer

Order = tuple[tuple[Term, bool], ...]
"""The terms by which rows are sorted, each with whether it descends."""

_PASSED: Final = " passed"


class Relation(Struct, frozen=True):
    """Rows with a term for each variable. Without ``source`` it has one row, or none.

    The names of SQL columns are unique in a statement. In a subquery, ``domain`` holds the keys of the arguments that
    a row belongs to. ``order`` is remembered and applied where it matters, since SQL keeps none between its steps.
    """

    columns: dict[str, Term] = {}
    source: Sql = None
    joins: tuple[Sql, ...] = ()
    conditions: tuple[Sql, ...] = ()
    domain: tuple[Term, ...] = ()
    order: Order = ()

    def filtered(self, *conditions: Sql) -> Self:
        return replace(self, conditions=self.conditions + conditions)

    def with_columns(self, columns: dict[str, Term]) -> Self:
        return replace(self, columns=self.columns | columns)

    def joined(self, other: Relation, on: Iterable[Sql] = (), kind: str = "INNER") -> Self:
        """Join a closed relation, without taking over its variables. ``kind`` may be LEFT, SEMI or ANTI."""
        on = list(on)
        if self.source is None and kind == "INNER":
            return replace(self, source=other.source).filtered(*on)
        how = {"side" if kind == "LEFT" else "kind": kind}
        join = exp.Join(this=other.source, on=s.all_of(on), **how)
        return replace(self, source=self.source or _one_row(), joins=(*self.joins, join))

    @property
    def has_product(self) -> bool:
        """Whether a join has no condition of its own, so that the engine must find one in WHERE."""
        return any(join.args["on"] == exp.true() for join in self.joins)

    @property
    def is_restricted(self) -> bool:
        """Whether a condition, or that of a join, may exclude rows."""
        return bool(self.conditions) or any(join.args["on"] != exp.true() for join in self.joins)

    def select(self, items: Iterable[Sql], **clauses: Sql) -> Sql:
        """Return the SELECT of ``items`` from these rows."""
        return exp.Select(
            expressions=list(items) or [exp.Alias(this=s.node(True), alias=s.fresh("c"))],
            from_=exp.From(this=self.source or _one_row()),
            joins=list(self.joins),
            where=exp.Where(this=s.all_of(self.conditions)) if self.conditions else None,
            **clauses,
        )

    def terms(self) -> list[Term]:
        return [*self.columns.values(), *self.domain, *(term for term, _ in self.order)]

    def with_terms(self, terms: Iterable[Term], source: Sql) -> Relation:
        """Return a closed relation with the same variables, domain and order; ``terms`` is laid out as ``terms()``."""
        terms = iter(terms)
        columns = {name: next(terms) for name in self.columns}
        domain = tuple(next(terms) for _ in self.domain)
        return Relation(columns, source, domain=domain, order=tuple((next(terms), down) for _, down in self.order))

    def order_before(self, inner: Order) -> Order:
        """Return the order after each row has become several, in the order ``inner``, that stay together."""
        ids = [(integer(term.sql), False) for term in self.columns.values() if term.kind in ELEMENTS]
        return (*self.order, *(ids if inner else ()), *inner)


def keys_of(order: Order) -> list[tuple[Sql, bool]]:
    """Return the SQL keys of an order."""
    return [(key, down) for term, down in order for key in sort_keys(term)]


def _tried(key: Term) -> Term:
    return key.mapped(lambda leaf: s.tried(leaf.sql) if s.can_raise(leaf.sql) else leaf.sql)


def _one_row() -> Sql:
    row = exp.Select(expressions=[exp.Alias(this=s.node(True), alias=s.fresh("c"))])
    return exp.Subquery(this=row, alias=exp.TableAlias(this=s.fresh("t")))


class Builder(Struct):
    """The state of one attempt to lower a statement. ``origins`` lasts from one attempt to the next."""

    schema: Schema
    dialect: Dialect
    expressions: Expressions
    origins: dict[object, Origin]
    tables_read: set[str] = field(default_factory=set)
    """The labels and types whose files are read."""
    tables: list[Sql] = field(default_factory=list)
    """The common table expressions so far."""
    files: dict[object, Sql] = field(default_factory=dict)
    """The names of those that read files, for Spark."""
    has_choices: bool = False
    """Whether a step so far leaves the engine a choice of rows or of their order."""
    reads_files: bool = False
    is_reduced: bool = False
    """Whether a step so far groups or limits rows."""
    has_product: bool = False
    """Whether a pattern so far has parts that no relationship connects."""
    failing_columns: set[str] = field(default_factory=set)
    """The names of the columns whose computation may fail. An engine copies it into a filter that it pushes down."""

    def may_fail(self, value: Sql) -> bool:
        """Return whether an expression may raise an error, in itself or in a column that it reads."""
        return s.can_raise(value) or self._reads_failing_column(value)

    def _reads_failing_column(self, value: Sql) -> bool:
        if not self.failing_columns:
            return False
        parts = islice(value.walk(), s.NODES_MAX)
        return any(type(part) is exp.Column and part.name in self.failing_columns for part in parts)

    def prefiltered(self, rows: Relation, test: Sql) -> Relation:
        """Drop the rows for which a test that may fail is false, where the engine can find them without an error.

        The engine may push this filter below the joins.
        """
        if self.dialect != "duckdb" or not rows.joins or self._reads_failing_column(test):
            return rows
        return rows.filtered(s.coalesce(s.tried(test), True))

    def prejoined(self, rows: Relation, equalities: Sequence[tuple[Term, Term]]) -> Relation:
        """Keep the rows in which all pairs of keys are equal, and those in which a key fails, without an error.

        With an OR of these cases DuckDB would list all pairs of rows, so each case is a part of a union.
        """
        self.require_repeatable()
        for table in self.tables:
            if not table.args["materialized"]:  # DuckDB would store a table that is read twice, and filter it later
                table.set("materialized", False)
        parts = []
        for key in chain.from_iterable(equalities):
            failing = [leaf.sql for leaf in key.leaves() if s.can_raise(leaf.sql)]
            if failing:  # a list of one value is null only if that value fails
                has_failed = s.any_of(s.is_null(s.tried(s.array([value]))) for value in failing)
                parts.append(rows.filtered(has_failed))
                rows = rows.filtered(s.negated(has_failed))
        for left, right in equalities:
            rows = rows.filtered(truth(equal(_tried(left), _tried(right))))
        return self.united([*parts, rows])

    def filtered_last(self, rows: Relation, test: Sql) -> Relation:
        """Filter by a test that may fail, and evaluate it only on rows that have passed all joins and conditions.

        The engines reorder conditions, and push them below joins and into common table expressions. They cannot push
        one below the UNNEST that makes its column. Unlike a LIMIT or a materialized table, that step streams.
        """
        passed = s.call("unnest", s.array([s.cast(test, "BOOLEAN")]))
        rows = self.closed(rows.with_columns({_PASSED: Term("BOOLEAN", passed)}))
        columns = dict(rows.columns)
        condition = columns.pop(_PASSED).sql
        return replace(rows, columns=columns).filtered(condition)

    def origin(self, name: object) -> Origin:
        return self.origins.setdefault(name, Origin())

    def named(self, query: Sql, materialized: bool = False) -> Sql:
        """Add a common table expression, and return the reference to it."""
        name = s.fresh("t")
        self.tables.append(exp.CTE(this=query, alias=exp.TableAlias(this=name), materialized=materialized or None))
        return exp.Table(this=name)

    def closed(self, rows: Relation, materialized: bool = False, **clauses: Sql) -> Relation:
        """Compute the terms of a relation into columns."""
        items: dict[int, Sql] = {}

        def column(leaf: Term) -> Sql:
            if id(leaf.sql) not in items:
                alias = exp.Alias(this=leaf.sql, alias=s.fresh("c"))
                items[id(leaf.sql)] = alias, s.column(alias.args["alias"])
                if self.may_fail(leaf.sql):
                    self.failing_columns.add(alias.alias)
            return items[id(leaf.sql)][1]

        terms = [replace(term.mapped(column), value=term.value, matched=term.matched) for term in rows.terms()]
        query = rows.select((alias for alias, _ in items.values()), **clauses)
        return rows.with_terms(terms, self.named(query, materialized))

    def grouping_key(self, term: Term) -> Term:
        """Return what a SELECT shows of a term by whose leaves it groups. Spark would show -0.0 as 0.0."""

        def has_floats(leaf: Term) -> bool:
            return leaf.kind == "FLOAT" or any(map(has_floats, leaf.items.leaves()))

        if self.dialect != "spark" or not any(map(has_floats, term.leaves())):
            return term
        return term.mapped(lambda leaf: s.call("first", leaf.sql) if has_floats(leaf) else leaf.sql)

    def united(self, parts: Sequence[Relation]) -> Relation:
        """Concatenate relations that have the same variables, domain and directions of order."""
        shapes = [common(terms) for terms in zip(*(part.terms() for part in parts), strict=True)]
        shapes = [shape.mapped(lambda _: s.column(s.fresh("c"))) for shape in shapes]
        names = [leaf.sql.this for shape in shapes for leaf in shape.leaves()]
        queries = []
        for part in parts:
            terms = map(converted, part.terms(), shapes)
            leaves = list(zip((leaf for term in terms for leaf in term.leaves()), names, strict=True))
            self.failing_columns.update(name.name for leaf, name in leaves if self.may_fail(leaf.sql))
            queries.append(part.select(exp.Alias(this=leaf.sql, alias=name) for leaf, name in leaves))
        query = queries[0]
        for other in queries[1:]:
            query = exp.Union(this=query, expression=other, distinct=False)
        return parts[0].with_terms(shapes, self.named(query))

    @property
    def is_repeatable(self) -> bool:
        """Whether choices must be made by the values, because the engine may evaluate a step twice."""
        return bool(self.origin(None).wanted)

    def require_repeatable(self) -> None:
        """Note that the rows so far are read twice."""
        if self.has_choices and not self.is_repeatable:
            self.origins[None] = Origin({"repeatable"}, missed=True)

    def ordering(self, rows: Relation, first: Order = ()) -> list[tuple[Sql, bool]]:
        """Return the sort keys of a step that chooses among closed rows."""
        self.has_choices = True
        keys = keys_of(first + rows.order)
        if self.is_repeatable:
            keys += ((leaf.sql, False) for term in rows.columns.values() for leaf in term.leaves())
        return keys

    def ranked(
        self, rows: Relation, name: str, within: Sequence[Sql], first: Order = (), function: str = "row_number"
    ) -> Relation:
        """Add each closed row's position, from 1, among those that agree on the domain and on ``within``."""
        order = self.ordering(rows, first) if function == "row_number" else keys_of(first)
        rows, window = self.window(rows, name, within, order or [(s.cast(0, "BIGINT"), False)])
        return self.closed(rows.with_columns({name: integer(window(this=s.call(function)))}))

    def window(
        self, rows: Relation, name: str, within: Sequence[Sql], order: Sequence[tuple[Sql, bool]] = ()
    ) -> tuple[Relation, Callable[..., Sql]]:
        """Return closed rows, and what puts a call over those that agree on the domain and on ``within``."""
        keys = [*within, *(key for key, _ in order)]
        if not all(isinstance(key, exp.Column) for key in keys):  # DuckDB allows no guard in a window
            names = [f" key {name} {i}" for i in range(len(keys))]
            rows = self.closed(rows.with_columns({n: Term("INTEGER", key) for n, key in zip(names, keys, strict=True)}))
            keys = [rows.columns[n].sql for n in names]
            rows = replace(rows, columns={n: term for n, term in rows.columns.items() if n not in names})
        partition = [*(key.sql for key in rows.domain), *keys[: len(within)]]
        by = s.ordered(zip(keys[len(within) :], (down for _, down in order), strict=True)) if order else None
        return rows, partial(exp.Window, partition_by=partition, order=by, over="OVER")
