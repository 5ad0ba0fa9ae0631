"""DuckDB in this process, which spills to temporary files beyond its memory limit."""

from __future__ import annotations

import os
import tempfile
from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING, Final, Literal

from memoradb.core.errors import ArgumentError, MemoraDBError, QueryMemoryExceeded
from memoradb.core.extras import import_extra
from memoradb.storage.disk.vfs import translate

from .engine import failed

if TYPE_CHECKING:
    import pyarrow

BATCH_ROWS: Final = 16_384


class DuckDB:
    """An ``Engine``. It downloads no extension."""

    name = "DuckDB"
    dialect: Literal["duckdb", "spark"] = "duckdb"

    def __init__(self, memory_bytes: int) -> None:
        self._duckdb, self._memory_bytes = import_extra("duckdb", "tables", "A query on tables"), memory_bytes
        self._spills = tempfile.TemporaryDirectory(prefix="memoradb-tables-")
        self._connect()

    def _connect(self) -> None:
        config = {"memory_limit": f"{self._memory_bytes}B", "temp_directory": self._spills.name}
        off = dict.fromkeys(("autoinstall_known_extensions", "enable_external_file_cache"), False)
        self._connection = self._duckdb.connect(config=config | off)
        self._connection.execute("SET enable_progress_bar = true; SET enable_progress_bar_print = false")

    def address(self, location: str) -> str:
        return location

    def prepare(self, reads_objects: bool, settings: Mapping[str, str]) -> None:
        if reads_objects and not self._connection.filesystem_is_registered("s3"):
            from .objects import Objects  # loads fsspec

            self._connection.register_filesystem(Objects())
        for name, value in settings.items():
            self._connection.execute(f"SET {name} = ?", [value])

    def read(self, sql: str) -> Iterator[pyarrow.RecordBatch]:
        with self._connection.sql(sql).to_arrow_reader(BATCH_ROWS) as reader:
            yield from reader

    def write(self, sql: str, path: str) -> int:
        if "://" in path:
            raise ArgumentError("DuckDB writes a result to a local file.", hint="Give a path, or run it on Spark.")
        try:
            with tempfile.TemporaryDirectory(prefix=".memoradb-", dir=os.path.dirname(path)) as folder:
                unfinished = os.path.join(folder, "rows.parquet")
                copy = f"COPY ({sql}) TO ? (FORMAT parquet, COMPRESSION zstd)"
                (rows,) = self._connection.execute(copy, [unfinished]).fetchone()
                os.replace(unfinished, path)
                return rows
        except OSError as error:
            raise translate(error, path) from error

    def share(self) -> float:
        return max(0.0, self._connection.query_progress() / 100)

    def interrupt(self, insists: bool) -> None:
        self._connection.interrupt()

    def translated(self, error: Exception) -> MemoraDBError | None:
        if not isinstance(error, (self._duckdb.Error, OSError)):  # Arrow's reader turns DuckDB's into OSError
            return None
        if str(error).startswith(("INTERNAL Error", "FATAL Error")):  # the connection would refuse all later statements
            self._connect()
        if "Out of Memory Error" in str(error):
            hint = "Raise the limit, make room in the folder for temporary files, or run it on Spark."
            message = "DuckDB ran out of memory."
            return QueryMemoryExceeded(message, limit="memory_limit", value=self._memory_bytes, hint=hint)
        return failed("DuckDB", str(error))

    def close(self) -> None:
        self._connection.close()
        self._spills.cleanup()
