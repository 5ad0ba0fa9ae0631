"""The protocol of an engine that runs SQL."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING, Literal, Protocol

from memoradb.core.errors import MemoraDBError

if TYPE_CHECKING:
    import pyarrow


class Engine(Protocol):
    """Runs one statement at a time. Only ``share`` and ``interrupt`` are called from other threads meanwhile."""

    name: str
    dialect: Literal["duckdb", "spark"]

    def address(self, location: str) -> str:
        """Return a path or a URL in the engine's spelling."""
        ...

    def prepare(self, reads_objects: bool, settings: Mapping[str, str]) -> None:
        """Get ready for SQL that needs some settings, and perhaps files in an object store."""
        ...

    def read(self, sql: str) -> Iterator[pyarrow.RecordBatch]:
        """Yield the rows of a query in order."""
        ...

    def write(self, sql: str, path: str) -> int:
        """Store the rows of a query as Parquet at a new path, and return their number."""
        ...

    def share(self) -> float:
        """Estimate how much of the statement is done, from 0 to 1."""
        ...

    def interrupt(self, insists: bool) -> None:
        """Ask the statement to stop. If the caller ``insists``, give it up without waiting for a server."""
        ...

    def translated(self, error: Exception) -> MemoraDBError | None:
        """Return our error for one of the engine's, or None if it is not the engine's."""
        ...

    def close(self) -> None: ...


def failed(engine: str, message: str) -> MemoraDBError:
    """Return the error for a failure that has no better kind."""
    hint = "Check that the tables' files are unchanged, and readable at the same path wherever the engine runs."
    return MemoraDBError(f"{engine} failed: {message.strip().partition(chr(10))[0][:500]}", hint=hint)
