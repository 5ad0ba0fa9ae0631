"""The ``export_*`` methods of ``Database``. Each imports its implementation lazily."""

from __future__ import annotations

import os
from collections.abc import Callable, Iterable, Mapping
from typing import TYPE_CHECKING, Any, TypeAlias, cast

from memoradb.core.concurrency import sections
from memoradb.core.errors import ArgumentError, ConfigurationError
from memoradb.core.extras import import_extra
from memoradb.core.values import Value

from .imports import forwarded

if TYPE_CHECKING:
    from memoradb.storage.engine import Engine

    from .export.graph_export import Exported, Selection

PathLike: TypeAlias = "str | os.PathLike[str]"
Report: TypeAlias = "Callable[[str, float], None] | None"


class Exports:
    """Mixin that provides the export methods of ``Database``."""

    @property
    def _storage(self) -> Engine:
        """The storage engine."""
        raise NotImplementedError

    @property
    def path(self) -> str | None:
        """The data directory."""
        raise NotImplementedError

    def _check_open(self) -> None:
        raise NotImplementedError

    def _run(
        self, query: str, parameters: Mapping[str, Any] | None = None, *, read_only: bool = False
    ) -> Iterable[Iterable[Value]]:
        """Run a statement; see ``Database.execute``."""
        raise NotImplementedError

    @sections.enters
    @forwarded
    def export_csv(
        self,
        directory: PathLike,
        *,
        query: str | None = None,
        parameters: Mapping[str, Any] | None = None,
        transaction: int | None = None,
        progress: Report = None,
    ) -> Exported:
        """Write the graph as CSV files that ``import_csv`` and Neo4j's import tool can read.

        Args:
            directory: an empty or new directory. It receives ``nodes-LABELS.csv`` for each label combination and
                ``relationships-TYPE.csv`` for each type.
            query: export only the nodes, relationships and paths it returns, plus the relationships' endpoints.
            parameters: the query's parameters.
            transaction: export the graph as of the end of this transaction.
            progress: called with the current phase and the fraction complete.

        Raises:
            ArgumentError: the directory is not empty or cannot be created, or a string is not valid Unicode.
            ForeignDirectory: the directory is inside the database directory.
            HistoryUnavailable: the transaction is no longer retained.

        >>> import memoradb, tempfile
        >>> db, copy = memoradb.open(None), memoradb.open(None)
        >>> _ = db.execute("CREATE (:Person {name: 'Ana', born: date('1990-05-01')})-[:KNOWS]->(:Person {name: 'Bo'})")
        >>> with tempfile.TemporaryDirectory() as folder:
        ...     written = db.export_csv(folder)
        ...     loaded = copy.import_csv(folder)
        >>> loaded.nodes, copy.execute("MATCH (a)-[:KNOWS]->(b) RETURN a.born.year, b.name").rows
        (2, [(1990, 'Bo')])
        """
        self._check_open()
        from .export.csv_export import CsvExport

        return CsvExport(self._selection(query, parameters, transaction), progress).write(self._outside(directory))

    @sections.enters
    @forwarded
    def export_parquet(
        self,
        directory: PathLike,
        *,
        query: str | None = None,
        parameters: Mapping[str, Any] | None = None,
        transaction: int | None = None,
        progress: Report = None,
    ) -> Exported:
        """Write the graph as Parquet files that ``import_tables`` reads; arguments as ``export_csv``."""
        self._check_open()
        from .export.table_export import TableExport

        selection = self._selection(query, parameters, transaction)
        return TableExport(selection, progress, "parquet").write(self._outside(directory))

    @sections.enters
    @forwarded
    def export_arrow(
        self,
        directory: PathLike,
        *,
        query: str | None = None,
        parameters: Mapping[str, Any] | None = None,
        transaction: int | None = None,
        progress: Report = None,
    ) -> Exported:
        """Write the graph as Arrow IPC (Feather) files that ``import_tables`` reads; arguments as ``export_csv``."""
        self._check_open()
        from .export.table_export import TableExport

        selection = self._selection(query, parameters, transaction)
        return TableExport(selection, progress, "arrow").write(self._outside(directory))

    @sections.enters
    @forwarded
    def export_jsonl(
        self,
        path: PathLike,
        *,
        query: str | None = None,
        parameters: Mapping[str, Any] | None = None,
        transaction: int | None = None,
        progress: Report = None,
        replace: bool = True,
    ) -> Exported:
        """Write the graph as JSON lines that ``import_jsonl`` reads; arguments as ``export_csv``, but one file.

        An existing file is replaced once the export is complete. With ``replace=False`` it is an ``ArgumentError``.
        """
        self._check_open()
        from .export.jsonl_export import export_jsonl

        return export_jsonl(self._selection(query, parameters, transaction), self._outside(path, replace), progress)

    @sections.enters
    @forwarded
    def export_graphml(
        self,
        path: PathLike,
        *,
        query: str | None = None,
        parameters: Mapping[str, Any] | None = None,
        transaction: int | None = None,
        progress: Report = None,
        replace: bool = True,
    ) -> Exported:
        """Write the graph as GraphML that ``import_graphml`` reads; arguments as ``export_jsonl``.

        Raises:
            ArgumentError: text with characters that XML cannot hold; and as ``export_csv``.
        """
        self._check_open()
        from .export.graphml_export import export_graphml

        return export_graphml(self._selection(query, parameters, transaction), self._outside(path, replace), progress)

    @sections.enters
    @forwarded
    def export_tables(
        self, directory: PathLike, *, spaces: str | Iterable[str] | None = None, progress: Report = None
    ) -> Exported:
        """Write the graph as Parquet tables with Iceberg's metadata, one for each label and relationship type.

        A further export to the same place writes only the files whose rows have changed, and deletes those that it
        supersedes. The result's ``files`` are the data files that were written. They are never encrypted.

        Args:
            directory: a folder, or a URL such as ``s3://bucket/prefix``, that is empty or holds an earlier export.
            spaces: export only what a caller with these spaces sees. ``""`` is the default space.
            progress: called with the current phase and the fraction complete.

        Raises:
            ForeignDirectory: the directory holds other files, or an export of another database or of other spaces.
            TablesChanged: another export to the directory finished first.
        """
        self._check_open()
        for module in ("pyarrow", "pyiceberg"):
            import_extra(module, "tables", "An export of tables")
        from memoradb.backup.location import locate
        from memoradb.core.spaces import restriction
        from memoradb.storage.erasure.receipts import latest
        from memoradb.storage.erasure.register import Copy, Kind

        from .open_tables.export import export_tables

        if os.path.isabs(location := locate(directory)):
            self._outside(location)
        scope = None if spaces is None else restriction(spaces)
        now_ms = cast("Any", self).backend.clock.now_ns() // 1_000_000
        view = self._storage.snapshot()
        register = self._storage.purger.register
        copy = Copy(Kind.TABLES, location, latest(view.notes), now_ms * 1000)

        def announce() -> None:  # an export that is interrupted leaves files too
            register.record(register.get(copy))

        exported = export_tables(view, location, scope, progress, now_ms, before_writing=announce)
        register.record(copy)
        return exported

    def _outside(self, target: PathLike, replace: bool = True) -> str:
        """Return the target path after checking that it is outside the database directory and may be written."""
        from memoradb.storage.opening.directory import refuse_inside

        if self._storage.path is not None:
            refuse_inside(self._storage.path, os.fspath(target), named=self.path)
        if not replace and os.path.lexists(target):
            raise ArgumentError(f"{os.fspath(target)} exists.", hint="Choose another name, or delete it first.")
        return os.fspath(target)

    def _selection(self, query: str | None, parameters: Mapping[str, Any] | None, transaction: int | None) -> Selection:
        """Return the elements to export: the current graph, a past state or a query's results."""
        from .export.graph_export import Selection, selected

        if query is None:
            if parameters is not None:
                raise ConfigurationError("Parameters are those of a query: give one.")
            if transaction is None:
                return Selection(self._storage.snapshot())
            history = self._storage.history
            return Selection(history.at(history.position_of_transaction(transaction)))
        if transaction is not None:
            raise ConfigurationError("Give `query` or `transaction`, not both.")
        result = self._run(query, parameters, read_only=True)
        return selected(self._storage.snapshot(), (value for row in result for value in row))
