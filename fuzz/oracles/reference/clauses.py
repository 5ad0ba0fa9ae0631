"""Executes a query as a pipeline of clauses, each of which maps a table of rows to the next.

Reading clauses are lazy iterators, so errors arise only in rows that are pulled: ``UNWIND [1, 0] AS x RETURN 1 / x
LIMIT 1`` succeeds. An updating clause consumes its whole input before it writes, and finishes before the next clause
starts.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from itertools import chain
from typing import Any

from memoradb.core.errors import ArgumentError, UnsupportedFeature
from memoradb.core.semantics import equivalence_key
from memoradb.memql.syntax import ast as a
from memoradb.memql.syntax import ast_expr as e

from .calls import call_procedure, calls_writer
from .loading import csv_rows
from .matching import variables_of
from .projection import let, paged, project
from .run import Row, Run, read, settled
from .updates import UPDATES, Updates


@dataclass(slots=True)
class Table:
    """A query result. ``columns`` is None without RETURN; ``keys`` holds each row's sort key after ORDER BY."""

    columns: tuple[str, ...] | None
    rows: Iterable[Row]
    keys: list[Any] | None = field(default=None)


def updates_in(query: a.Query) -> bool:
    """Return whether a query or one of its subqueries writes."""
    if isinstance(query, a.Union):
        return updates_in(query.left) or updates_in(query.right)
    return any(map(_updates, query.clauses))


def _updates(clause: a.Clause) -> bool:
    return isinstance(clause, UPDATES) or calls_writer(clause) or any(map(updates_in, _inner(clause)))


def _inner(clause: a.Clause) -> tuple[a.Query, ...]:
    if isinstance(clause, a.When):
        return clause.queries
    return (clause.query,) if isinstance(clause, a.CallSubquery) else ()


class Clauses:
    """Executes the clauses of one statement."""

    def __init__(self, run: Run) -> None:
        self._run = run
        self._updates = Updates(run)

    def query(self, query: a.Query, imported: Row, first: Row | None = None) -> Table:
        """Execute ``query`` once, from the row ``first``. The variables ``imported`` are visible in all its clauses."""
        if isinstance(query, a.SingleQuery):
            return self.single(query, [imported if first is None else first], imported)
        left, right = self.query(query.left, imported, first), self.query(query.right, imported, first)
        together = _chained(left.rows, right.rows)
        return Table(left.columns, together if query.all else _distinct(together))

    def single(self, query: a.SingleQuery, rows: Iterable[Row], imported: Row) -> Table:
        """Execute a query without UNION."""
        clauses = query.clauses
        if len(clauses) == 1 and isinstance(clauses[0], a.Call):
            columns, found = call_procedure(self._run, clauses[0], rows, standalone=True)
            return Table(columns or None, found)
        for clause in clauses:
            match clause:
                case a.Return():
                    projected = project(self._run, clause.projection, rows, imported)
                    return Table(projected.columns, projected.rows, projected.keys)
                case a.With():
                    projected = project(self._run, clause.projection, rows, imported, clause.where)
                    rows = ({**imported, **row} for row in projected.rows)
                case a.Let():
                    rows = let(self._run, clause, rows)
                case a.Filter():
                    rows = self._filter(clause, rows)
                case a.OrderAndPage():
                    rows = paged(self._run, clause, rows)
                case a.Finish():
                    pass
                case a.When():
                    return self._when(clause, rows, imported)
                case a.Match():
                    rows = self._match(clause, rows)
                    if self._run.shuffle is not None:
                        rows = self._run.in_some_order(list(rows))
                case a.Unwind():
                    rows = self._unwind(clause, rows)
                case a.LoadCsv():
                    rows = self._load(clause, rows)
                case a.Call() if calls_writer(clause):
                    rows = list(call_procedure(self._run, clause, settled(rows))[1])
                case a.Call():
                    rows = call_procedure(self._run, clause, rows)[1]
                case a.CallSubquery():
                    rows = self._call(clause, rows)
                case a.Create() | a.Merge() | a.Set() | a.Remove() | a.Delete() | a.Foreach():
                    rows = self._updates.clause(clause, settled(rows))
                case _:
                    raise UnsupportedFeature(f"{type(clause).__name__} is not supported.", span=clause.span)
        return Table(None, rows)

    def _when(self, clause: a.When, rows: Iterable[Row], imported: Row) -> Table:
        def found() -> Iterator[Row]:
            for row in settled(rows) if writes else rows:
                if (query := self._chosen(clause, row)) is not None:
                    yield from _chained(self.query(query, imported, row).rows)

        writes = any(map(updates_in, clause.queries))
        return Table(self._run.columns[id(clause)] or None, list(found()) if writes else found())

    def _chosen(self, clause: a.When, row: Row) -> a.Query | None:
        passing = (query for test, query in clause.branches if self._run.expressions.passes(test, row))
        return next(passing, clause.otherwise)

    def _filter(self, clause: a.Filter, rows: Iterable[Row]) -> Iterator[Row]:
        return (row for row in rows if self._run.expressions.passes(clause.predicate, row))

    def _match(self, clause: a.Match, rows: Iterable[Row]) -> Iterator[Row]:
        new = variables_of(clause.patterns)
        for row in rows:
            found = False
            for matched in self._run.matcher.match(clause.patterns, row, clause.where, clause.mode):
                found = True
                yield matched
            if clause.optional and not found:
                yield {**dict.fromkeys(new), **row}

    def _unwind(self, clause: a.Unwind, rows: Iterable[Row]) -> Iterator[Row]:
        for row in rows:
            source = self._run.expressions.evaluate(clause.source, row)
            if source is None:
                continue
            for item in source if type(source) is list else [source]:
                yield {**row, clause.variable.name: item}

    def counted(self, query: a.Query, imported: Row) -> Iterable[Row]:
        """Return the rows of the query inside EXISTS or COUNT. It may lack RETURN, and has no rows after FINISH."""
        if isinstance(query, a.SingleQuery) and isinstance(first := query.clauses[0], a.When):
            chosen = self._chosen(first, imported)
            return () if chosen is None else self.counted(chosen, imported)
        if isinstance(query, a.SingleQuery):
            return () if isinstance(query.clauses[-1], a.Finish) else self.query(query, imported).rows
        if isinstance(query.right.clauses[-1], a.Return):
            return self.query(query, imported).rows
        return chain(self.counted(query.left, imported), self.counted(query.right, imported))

    def _load(self, clause: a.LoadCsv, rows: Iterable[Row]) -> Iterator[Row]:
        for row in rows:
            for record in csv_rows(clause, self._run.expressions.evaluate(clause.source, row)):
                yield {**row, clause.variable.name: record}

    # --- CALL { }

    def _call(self, clause: a.CallSubquery, rows: Iterable[Row]) -> Iterable[Row]:
        """Run a subquery for each row. A writing subquery runs eagerly, before the next clause starts."""
        if clause.in_transactions is not None:
            return self._in_batches(clause, clause.in_transactions.rows, settled(rows))
        if updates_in(clause.query):
            return [made for row in settled(rows) for made in self._called(clause, row)]
        return (made for row in rows for made in self._called(clause, row))

    def _in_batches(self, clause: a.CallSubquery, size: e.Expression | None, rows: list[Row]) -> list[Row]:
        """Run a subquery IN TRANSACTIONS. Without other writers, a commit shows only in its check of deletions."""
        count = 1_000 if size is None else self._run.expressions.evaluate(size, {})
        if type(count) is not int or count < 1:
            raise ArgumentError("OF n ROWS takes a positive integer.")
        found: list[Row] = []
        for start in range(0, len(rows), count):
            for row in rows[start : start + count]:
                found += settled(self._called(clause, row))
            self._run.graph.check_deletes()
        return found

    def _called(self, clause: a.CallSubquery, row: Row) -> Iterator[Row]:
        if clause.import_star:
            inner = self.query(clause.query, dict(row))
        elif clause.imports is not None:
            inner = self.query(clause.query, {v.name: row[v.name] for v in clause.imports})
        else:
            inner = self._imported(clause.query, row)
        if inner.columns is None:
            for _ in inner.rows:
                pass
            yield row
            return
        missed = True
        for found in inner.rows:
            missed = False
            yield {**row, **found}
        if missed and clause.optional:
            yield {**row, **dict.fromkeys(inner.columns)}

    def _imported(self, query: a.Query, row: Row) -> Table:
        """Run a subquery in the older syntax, where each branch sees only the variables of its leading WITH."""
        if isinstance(query, a.Union):
            left, right = self._imported(query.left, row), self._imported(query.right, row)
            together = _chained(left.rows, right.rows)
            return Table(left.columns, together if query.all else _distinct(together))
        return self.single(query, [dict(row) if importing(query) else {}], {})


def importing(query: a.SingleQuery) -> bool:
    """Return whether a query begins with a WITH of plain variables, which imports them into a CALL subquery."""
    first = query.clauses[0]
    if not isinstance(first, a.With) or len(query.clauses) < 2:
        return False
    projection = first.projection
    plain = all(isinstance(i.expression, e.Variable) and i.alias is None for i in projection.items)
    return plain or projection.star


def _chained(*parts: Iterable[Row]) -> Iterator[Row]:
    """Concatenate the branches of a UNION, forcing the evaluation of every column."""
    for part in parts:
        for row in part:
            yield {name: read(row, name) for name in row}


def _distinct(rows: Iterable[Row]) -> Iterator[Row]:
    seen: set[Any] = set()
    for row in rows:
        key = tuple(equivalence_key(read(row, name)) for name in sorted(row))
        if key not in seen:
            seen.add(key)
            yield row
