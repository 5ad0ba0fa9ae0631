"""Read the default schema of a database server through SQLAlchemy. ``postgresql`` and ``mysql`` refine this."""

from __future__ import annotations

import warnings
from collections.abc import Collection, Generator, Sequence
from contextlib import ExitStack, closing, contextmanager, suppress
from dataclasses import replace
from itertools import chain
from typing import Any, Final

from memoradb.core.errors import ArgumentError, MissingExtra
from memoradb.core.extras import extra_hint

from ...files.urls import masked, without_password
from .readings import PLAIN, Declared, Reading, decimal_reading, sqlalchemy
from .snapshot import STEP_ROWS, Fetch, Reference, Referred, TableSchema

_POSTGRESQL: Final = "postgresql+psycopg"
"""The driver of the extra, which SQLAlchemy 2.0 does not choose by itself."""
_MALFORMED_URL: Final = (ValueError, TypeError)


class AlchemySnapshot:
    """The ``Snapshot`` of a database that a URL names."""

    has_undecodable = False

    def __init__(self, url: str) -> None:
        self._url = url
        self._shown = without_password(url)
        self._schemas: dict[str, TableSchema] = {}
        self._columns: dict[str, dict[str, Declared]] = {}
        """The columns of each described table, with the readings that fit their values."""
        self.notes: list[str] = []
        with self._explained(), ExitStack() as stack:
            self._connection = stack.enter_context(self._engine().connect())
            self._begin()
            self._inspector = sqlalchemy.inspect(self._connection)
            self.tables: list[str] = sorted(self._inspector.get_table_names())
            self.derived: list[str] = sorted(self._inspector.get_view_names())
            self._correct_listing()
            stack.pop_all()

    def _engine(self) -> Any:
        url = sqlalchemy.make_url(self._url)
        if url.drivername in ("postgres", "postgresql"):
            url = url.set(drivername=_POSTGRESQL)
        if url.drivername == _POSTGRESQL:  # the server then converts its texts, and SQL_ASCII gives no bytes
            url = url.update_query_dict({"client_encoding": "utf8", **url.query})
        try:
            return sqlalchemy.create_engine(url, poolclass=sqlalchemy.NullPool)
        except ImportError as error:
            hint = extra_hint("sql") if url.drivername == _POSTGRESQL else "Install it beside MemoraDB."
            raise MissingExtra(f"Reading {self._shown} needs the driver {error.name}.", hint=hint) from None

    # --- what a dialect may refine

    def _begin(self) -> None:
        """Start a transaction that reads one snapshot."""
        if self._connection.dialect.name == "oracle":
            self._connection.exec_driver_sql("SET TRANSACTION READ ONLY")
        else:
            self._connection.execution_options(isolation_level="SERIALIZABLE")

    def _correct_listing(self) -> None:
        """Change ``tables``, ``derived`` and ``notes`` where SQLAlchemy's lists are not those of an import."""

    def _declared(self, table: str) -> dict[str, Declared]:
        declared: dict[str, Declared] = {}
        for column in self._inspector.get_columns(table):
            type = column["type"]
            is_decimal = isinstance(type, sqlalchemy.Numeric) and not isinstance(type, sqlalchemy.Float)
            reading = decimal_reading(type.precision, type.scale) if is_decimal else PLAIN
            declared[column["name"]] = Declared(type.__class__.__name__.lower(), reading)
        return declared

    def _constraints(self, table: str) -> TableSchema:
        """Return a table's keys, without its columns."""
        references: list[Reference] = []
        for one in self._inspector.get_foreign_keys(table):
            target = one["referred_table"]
            if one["referred_schema"] not in (None, self._inspector.default_schema_name):
                target = f"{one['referred_schema']}.{target}"
            references.append(Reference(tuple(one["constrained_columns"]), target, tuple(one["referred_columns"])))
        key = tuple(self._inspector.get_pk_constraint(table)["constrained_columns"])
        return TableSchema(table, (), key, tuple(references))

    def _source(self, table: str, alias: str) -> Any:
        """Return the table that has a name's rows."""
        return sqlalchemy.table(table, *map(sqlalchemy.column, self._columns[table])).alias(alias)

    def _select(self, table: str, source: Any, *selected: Any) -> Any:
        """Return the statement that gives the rows which are imported as a table."""
        return sqlalchemy.select(*selected).select_from(source)

    def _finding(self, table: str, source: Any, reference: Reference, target: Any, *selected: Any) -> Any:
        """Return the subquery for the row that a foreign key names."""
        pairs = zip(reference.columns, reference.target_columns, strict=True)
        conditions = (target.c[other] == source.c[own] for own, other in pairs)
        return sqlalchemy.select(*selected).select_from(target).where(*conditions).correlate(source)

    def _exactly(self, value: Any) -> Any:
        """Return a value in a form that is compared without a collation, or None if there is none."""
        return None

    def _rows_at_once(self, table: str, columns: Collection[str | Referred]) -> int:
        return STEP_ROWS

    def _hint_for(self, error: Any) -> str | None:
        return None

    # --- the schema

    def describe(self, name: str) -> TableSchema:
        if name in self._schemas:
            return self._schemas[name]
        with self._explained(name), warnings.catch_warnings():
            # It warns of each type that it does not know, but we take the values as the driver gives them.
            warnings.simplefilter("ignore", sqlalchemy.exc.SAWarning)
            schema = TableSchema(name, ()) if name in self.derived else self._constraints(name)
            columns = self._columns[name] = self._declared(name)
            for column, declared in columns.items():
                columns[column] = declared._replace(reading=self._fitting(name, column))
        encoded = {column: declared.reading.encoded for column, declared in columns.items()}
        self._schemas[name] = replace(
            schema,
            columns=tuple(columns),
            encoded={
                column: kind
                for column, kind in encoded.items()
                if kind and (kind != "fraction" or column not in schema.key)
            },
            arrays=tuple(column for column, declared in columns.items() if declared.is_array),
            as_text={column: declared.type for column, declared in columns.items() if declared.reading.is_text},
        )
        return self._schemas[name]

    def _fitting(self, table: str, name: str) -> Reading:
        """Return the reading that holds all values of a column."""
        _, reading, is_array = self._columns[table][name]
        if (misfit := reading.unless) is None:
            return reading
        source = self._source(table, "own")
        value = source.c[name]
        if is_array:
            items = sqlalchemy.select(sqlalchemy.func.unnest(value).label("item")).select_from(source).subquery()
            source, value = items, items.c.item
        statement = sqlalchemy.select(misfit.instead.selected(value)).select_from(source).where(misfit.suspected(value))
        with closing(self._connection.execute(statement.execution_options(stream_results=True))) as suspects:
            return misfit.instead if any(map(misfit.is_confirmed, chain.from_iterable(suspects))) else reading

    def is_spelled_alike(self, table: str, reference: Reference) -> bool:
        self.describe(reference.table)
        source, target = self._source(table, "own"), self._source(reference.table, "referred")
        differences: list[Any] = []
        for own, other in zip(reference.columns, reference.target_columns, strict=True):
            ours, theirs = self._columns[table][own].reading, self._columns[reference.table][other].reading
            if ours.encoded != theirs.encoded:
                return False
            if not ours.comparison or ours.comparison != theirs.comparison:
                if (value := self._exactly(ours.selected(source.c[own]))) is None:
                    return False
                differences.append(value != self._exactly(theirs.selected(target.c[other])))
        if not differences:
            return True
        found = self._finding(table, source, reference, target, 1).where(sqlalchemy.or_(*differences))
        with self._explained(table):
            return self._connection.scalar(self._select(table, source, 1).where(found.exists()).limit(1)) is None

    # --- rows

    def choose(self, tables: Collection[str]) -> None:
        pass

    def count(self, table: str, null_in: Sequence[str] = ()) -> int:
        source = self._source(table, "own")
        statement = self._select(table, source, sqlalchemy.func.count())
        if null_in:
            statement = statement.where(sqlalchemy.or_(*(source.c[name].is_(None) for name in null_in)))
        with self._explained(table):
            return self._connection.scalar(statement)

    @contextmanager
    def select(self, table: str, columns: Sequence[str | Referred]) -> Generator[Fetch]:
        source = self._source(table, "own")
        selected = (self._selected(table, source, column).label(f"c{number}") for number, column in enumerate(columns))
        with self._explained(table):
            most = self._rows_at_once(table, columns)
            result = self._connection.execute(
                self._select(table, source, *selected).execution_options(stream_results=True, max_row_buffer=1)
            )

        def fetch(count: int) -> list[tuple[Any, ...]]:
            with self._explained(table):
                return list(map(tuple, result.fetchmany(min(count, most))))

        try:
            yield fetch
        finally:
            with suppress(sqlalchemy.exc.SQLAlchemyError):
                result.close()

    def _selected(self, table: str, source: Any, column: str | Referred) -> Any:
        if isinstance(column, Referred):
            reference = column.reference
            target = self._source(reference.table, "referred")
            value = self._selected(reference.table, target, column.column)
            return self._finding(table, source, reference, target, value).limit(1).scalar_subquery()
        return self._value(self._columns[table][column], source.c[column])

    def _value(self, declared: Declared, column: Any) -> Any:
        return declared.reading.selected(column)

    def close(self) -> None:
        with suppress(sqlalchemy.exc.SQLAlchemyError):  # the rollback fails on a broken connection
            self._connection.close()

    @contextmanager
    def _explained(self, table: str | None = None) -> Generator[None]:
        try:
            yield
        except (sqlalchemy.exc.SQLAlchemyError, *_MALFORMED_URL) as error:
            what = self._shown if table is None else f"The table `{table}` of {self._shown}"
            original = getattr(error, "orig", None) or error
            cause = " ".join(masked(str(original), self._url).split()).rstrip(".")
            hint = self._hint_for(original)
            if getattr(error, "connection_invalidated", False):
                cause = f"the connection broke ({cause})"
                hint = "Run the import again."
            # The original error is not chained, since a driver may quote the password.
            raise ArgumentError(f"{what} cannot be read: {cause}.", hint=hint) from None
