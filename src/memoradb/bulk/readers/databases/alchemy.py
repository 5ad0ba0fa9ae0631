"""Read the default schema of a database server through SQLAlchemy."""

from __future__ import annotations

import warnings
from collections.abc import Generator, Sequence
from contextlib import ExitStack, contextmanager, suppress
from typing import Any, Final

from memoradb.core.errors import ArgumentError, MissingExtra
from memoradb.core.extras import extra_hint, import_extra

from ...files.urls import masked, without_password
from ...hints import Use
from ...values.columns import named
from .snapshot import Encoded, Fetch, Reference, TableSchema

sqlalchemy: Any = import_extra("sqlalchemy", "sql", "Importing from a database server")

_POSTGRESQL: Final = "postgresql+psycopg"
"""The driver of the extra, which SQLAlchemy 2.0 does not choose by itself."""
_REPEATABLE: Final = "SET TRANSACTION ISOLATION LEVEL REPEATABLE READ, READ ONLY"
_BEGINNINGS: Final = {
    # A scan of a large table may otherwise start in the middle, and give the rows in another order each time.
    "postgresql": (_REPEATABLE, "SET LOCAL synchronize_seqscans = off"),
    "mysql": (_REPEATABLE,),
    "mariadb": (_REPEATABLE,),
    "oracle": ("SET TRANSACTION READ ONLY",),
}
"""The statements that make a transaction read one snapshot. Other dialects get the level SERIALIZABLE."""
_FAMILIES: Final = """
    SELECT relname, relispartition FROM pg_class
    WHERE pg_table_is_visible(oid) AND (relispartition OR (relkind = 'r' AND relhassubclass))
"""
"""Finds the tables of PostgreSQL that would give some rows twice: partitions, and tables that others inherit from."""


class AlchemySnapshot:
    """The ``Snapshot`` of a database that a URL names."""

    def __init__(self, url: str) -> None:
        self._url = url
        self._shown = without_password(url)
        self._inherited: set[str] = set()
        self._partitions: set[str] = set()
        self.notes: list[str] = []
        with self._explained(), ExitStack() as stack:
            self._connection = stack.enter_context(self._engine().connect())
            self._begin()
            self._inspector = sqlalchemy.inspect(self._connection)
            self.tables: list[str] = sorted(set(self._inspector.get_table_names()) - self._partitions)
            self.derived: list[str] = sorted(self._inspector.get_view_names())
            if self._connection.dialect.name == "postgresql":
                self._list_postgresql_extras()
            stack.pop_all()

    def _engine(self) -> Any:
        url = sqlalchemy.make_url(self._url)
        if url.drivername in ("postgres", "postgresql"):
            url = url.set(drivername=_POSTGRESQL)
        try:
            return sqlalchemy.create_engine(url, poolclass=sqlalchemy.NullPool)
        except ImportError as error:
            hint = extra_hint("sql") if url.drivername == _POSTGRESQL else "Install it beside MemoraDB."
            raise MissingExtra(f"Reading {self._shown} needs the driver {error.name}.", hint=hint) from None

    def _begin(self) -> None:
        connection = self._connection
        if connection.dialect.name not in _BEGINNINGS:
            connection.execution_options(isolation_level="SERIALIZABLE")
        for statement in _BEGINNINGS.get(connection.dialect.name, ()):
            connection.exec_driver_sql(statement)
        if connection.dialect.name == "postgresql":
            for name, is_partition in connection.exec_driver_sql(_FAMILIES):
                (self._partitions if is_partition else self._inherited).add(name)

    def _list_postgresql_extras(self) -> None:
        inspector = self._inspector
        self.derived += sorted((*inspector.get_materialized_view_names(), *inspector.get_foreign_table_names()))
        others = set(inspector.get_schema_names()) - {inspector.default_schema_name, "information_schema"}
        if others := sorted(schema for schema in others if inspector.get_table_names(schema)):
            way = "to import one, add ?options=-csearch_path=NAME to the URL"
            self.notes.append(f"left out the schemas {named(others)}; {way}")

    def describe(self, name: str) -> TableSchema:
        with self._explained(name), warnings.catch_warnings():
            # It warns of each type that it does not know, but we take the values as the driver gives them.
            warnings.simplefilter("ignore", sqlalchemy.exc.SAWarning)
            types = {column["name"]: column["type"] for column in self._inspector.get_columns(name)}
            columns = tuple(types)
            key: tuple[str, ...] = ()
            declared: list[Any] = []
            if name not in self.derived:
                key = tuple(self._inspector.get_pk_constraint(name)["constrained_columns"])
                declared = self._inspector.get_foreign_keys(name)
        references: list[Reference] = []
        for one in declared:
            target = one["referred_table"]
            if one["referred_schema"] not in (None, self._inspector.default_schema_name):
                target = f"{one['referred_schema']}.{target}"
            if target not in self._partitions:  # PostgreSQL repeats a foreign key for each partition of its target
                references.append(Reference(tuple(one["constrained_columns"]), target, tuple(one["referred_columns"])))
        arrays = tuple(column for column in columns if isinstance(types[column], sqlalchemy.ARRAY))
        encoded: dict[str, Encoded] = {
            column: "fraction" for column in columns if column not in key and _allows_fractions(types[column])
        }
        return TableSchema(name, columns, key, tuple(references), encoded, arrays)

    def count(self, table: str, null_in: Sequence[str] = ()) -> int:
        statement = self._from(table, sqlalchemy.func.count())
        if null_in:
            statement = statement.where(sqlalchemy.or_(*(sqlalchemy.column(name).is_(None) for name in null_in)))
        with self._explained(table):
            return self._connection.scalar(statement)

    @contextmanager
    def select(self, table: str, columns: Sequence[str]) -> Generator[Fetch]:
        statement = self._from(table, *map(sqlalchemy.column, columns))
        with self._explained(table):
            result = self._connection.execute(statement.execution_options(stream_results=True))

        def fetch(count: int) -> list[tuple[Any, ...]]:
            with self._explained(table):
                return list(map(tuple, result.fetchmany(count)))

        try:
            yield fetch
        finally:
            with suppress(sqlalchemy.exc.SQLAlchemyError):
                result.close()

    def _from(self, name: str, *selected: Any) -> Any:
        table = sqlalchemy.table(name)
        statement = sqlalchemy.select(*selected).select_from(table)
        return statement.with_hint(table, "ONLY", "postgresql") if name in self._inherited else statement

    def close(self) -> None:
        with suppress(sqlalchemy.exc.SQLAlchemyError):  # the rollback fails on a broken connection
            self._connection.close()

    @contextmanager
    def _explained(self, table: str | None = None) -> Generator[None]:
        try:
            yield
        except (sqlalchemy.exc.SQLAlchemyError, ValueError, TypeError) as error:  # the last two for a malformed URL
            what = self._shown if table is None else f"The table `{table}` of {self._shown}"
            cause = " ".join(masked(str(getattr(error, "orig", None) or error), self._url).split()).rstrip(".")
            hint = None
            if getattr(error, "connection_invalidated", False):
                cause = f"the connection broke ({cause})"
                hint = f"What was loaded is kept. Run the import again with {Use('resume', True)}."
            # The original error is not chained, since a driver may quote the password.
            raise ArgumentError(f"{what} cannot be read: {cause}.", hint=hint) from None


def _allows_fractions(type: Any) -> bool:
    """Return whether a column's type is a decimal with a scale, or without any limit, as in ``numeric``."""
    return isinstance(type, sqlalchemy.Numeric) and (type.precision is None or (type.scale or 0) > 0)
