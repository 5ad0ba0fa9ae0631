"""The base class for reading Parquet files, Arrow IPC data and in-memory tables in parts."""

from __future__ import annotations

import os
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from typing import TYPE_CHECKING, Any, Final

from memoradb.core.columnar.columns import Column
from memoradb.core.errors import ArgumentError

from ...files.text_blocks import open_file
from ...values.columns import named
from ...values.decimals import as_texts, is_rounded, kept_as_text, may_be_rounded

if TYPE_CHECKING:
    import pyarrow

PART_ROWS: Final = 250_000
"""Nodes per transaction; enough to make the per-commit cost of the log and indexes negligible."""

RELATIONSHIP_PART_ROWS: Final = 1_000_000
"""Relationships per transaction. Each commit re-sorts the adjacency lists, so larger parts mean fewer sorts."""


class TableParts(ABC):
    """A table that is read in batches of bounded size."""

    def __init__(self, where: str, schema: pyarrow.Schema, rows: int, bytes: int) -> None:
        self.where = where
        """The table's name in error messages, usually a file path."""
        self.schema = schema
        self.names = names = list(schema.names)
        self.rows = rows
        self.bytes = bytes
        """The table's size in bytes, for progress reporting."""
        doubled = sorted({n for n in names if names.count(n) > 1})
        if doubled:
            raise ArgumentError(f"{where} has several columns `{doubled[0]}`.")

    def require(self, name: str) -> None:
        """Raise ``ArgumentError`` if the table has no column with this name."""
        if name not in self.names:
            raise ArgumentError(f"{self.where} has no column `{name}`; it has {named(self.names)}.")

    @abstractmethod
    def _batches(self, rows: int) -> Iterator[pyarrow.RecordBatch]:
        """Yield batches of ``rows`` rows in order. The last may be shorter."""

    def batches(self, rows: int) -> Iterator[pyarrow.RecordBatch]:
        """Yield Arrow record batches in order. Raise ``ArgumentError`` if the file is damaged."""
        import pyarrow

        batches = self._batches(rows)
        while True:
            try:
                batch = next(batches, None)
            except (pyarrow.ArrowException, OSError) as error:
                fault = "cannot be read by pyarrow" if isinstance(error, NotImplementedError) else "is damaged"
                raise ArgumentError(f"{self.where} {fault}: {error}") from error
            if batch is None:
                return
            yield batch

    def columns(self, names: list[str]) -> Iterator[Any]:
        """Yield batches with at least some of the columns. The table can be read again afterwards."""
        return self.batches(PART_ROWS)

    def parts(self, rows: int) -> Iterator[tuple[dict[str, Column], int]]:
        """Yield (columns by name, row count) for batches of at most ``rows`` rows."""
        from memoradb.storage.arrow import column_of

        for batch in self.batches(rows):
            yield {name: column_of(batch[name], name) for name in batch.schema.names}, batch.num_rows


class Derived(TableParts):
    """A table whose (name, array) columns are computed from each batch of another table."""

    def __init__(self, table: TableParts, columns: Callable[[Any], Iterable[tuple[str, Any]]]) -> None:
        self._table, self._columns = table, columns
        super().__init__(table.where, self._derive(empty_batch(table.schema)).schema, table.rows, table.bytes)

    def _derive(self, batch: Any) -> Any:
        import pyarrow

        columns = list(self._columns(batch))
        return pyarrow.record_batch([array for _, array in columns], [name for name, _ in columns])

    def _batches(self, rows: int) -> Iterator[pyarrow.RecordBatch]:
        return map(self._derive, self._table.batches(rows))


def with_exact_decimals(tables: Sequence[TableParts], note: Callable[[str], None]) -> list[TableParts]:
    """Turn a column of decimals into text in all tables, if one of its values would be rounded."""
    rounded: dict[str, None] = {}
    for table in tables:
        names = [field.name for field in table.schema if may_be_rounded(field.type) and field.name not in rounded]
        for batch in table.columns(names) if names else ():
            rounded |= dict.fromkeys(name for name in names if name not in rounded and is_rounded(batch[name]))
    if not rounded:
        return [*tables]
    note(kept_as_text(named(rounded)))

    def columns(batch: Any) -> Iterator[tuple[str, Any]]:
        for name, array in zip(batch.schema.names, batch.columns, strict=True):
            yield name, as_texts(array) if name in rounded else array

    return [Derived(table, columns) for table in tables]


class Chained(TableParts):
    """The rows of several tables, one after another. Its schema has the columns common to all."""

    def __init__(self, tables: Sequence[TableParts]) -> None:
        import pyarrow

        self._tables = tables
        schema = pyarrow.schema([one for one in tables[0].schema if all(one.name in table.names for table in tables)])
        super().__init__(
            tables[0].where, schema, sum(table.rows for table in tables), sum(table.bytes for table in tables)
        )

    def _batches(self, rows: int) -> Iterator[pyarrow.RecordBatch]:
        return (batch for table in self._tables for batch in table.batches(rows))


def arrow_file(path: str, mapped: bool = False) -> Any:
    """Open a file for pyarrow's random access. A member of an archive is read into memory."""
    import pyarrow

    if os.path.isfile(path):
        return pyarrow.memory_map(path) if mapped else pyarrow.OSFile(path)
    with open_file(path) as file:
        return pyarrow.BufferReader(file.read())


def empty_batch(schema: pyarrow.Schema) -> Any:
    """Return a record batch without rows."""
    import pyarrow

    return pyarrow.record_batch([pyarrow.nulls(0, kind) for kind in schema.types], schema.names)


@contextmanager
def opening(path: str, form: str) -> Iterator[None]:
    """Translate errors from opening a file into ``ArgumentError``."""
    import pyarrow

    try:
        yield
    except FileNotFoundError as error:
        raise ArgumentError(f"There is no file {path}.") from error
    except (pyarrow.ArrowException, OSError) as error:
        raise ArgumentError(f"{path} cannot be read as {form}: {error}") from error
