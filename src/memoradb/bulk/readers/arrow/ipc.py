"""Read in-memory Arrow tables, data frames, and Arrow IPC files or streams. Feather 2 is the IPC file format."""

from __future__ import annotations

import os
from collections.abc import Iterable, Iterator
from typing import TYPE_CHECKING, Any, Final

from memoradb.core.errors import ArgumentError

from ...files.text_blocks import size_of
from ...values.frames import is_pandas, require_pyarrow, table_of
from .tables import TableParts, arrow_file, opening

if TYPE_CHECKING:
    import pyarrow

_FILE_MAGIC: Final = b"ARROW1"


class ArrowParts(TableParts):
    """Reads an Arrow table, record batch or reader, or the IPC file or stream at a path."""

    def __init__(self, origin: Any) -> None:
        arrow = require_pyarrow("Reading Arrow")
        self._reader: Any = None
        self._path: str | None = None
        rows = size = 0
        if is_pandas(origin):
            origin = table_of(origin)
        if isinstance(origin, (str, os.PathLike)):
            self._path = where = os.fspath(origin)
            with opening(where, "Arrow IPC"):
                size = size_of(where)
                schema = self._open().schema
        elif isinstance(origin, (arrow.Table, arrow.RecordBatch)):
            where, schema, rows, size = "the table", origin.schema, origin.num_rows, origin.get_total_buffer_size()
            table = origin if isinstance(origin, arrow.Table) else arrow.Table.from_batches([origin])
            self._reader = table.to_batches()
        elif hasattr(origin, "__arrow_c_stream__"):  # a reader, or a table of another library
            self._reader = arrow.RecordBatchReader.from_stream(origin)
            where, schema = "the stream", self._reader.schema
        else:
            raise ArgumentError(
                f"Arrow data is a table, a record batch, a reader or a path, not a Python {type(origin).__name__}."
            )
        super().__init__(where, schema, rows, size)

    def _open(self) -> Any:
        import pyarrow

        assert self._path is not None
        source = arrow_file(self._path, mapped=True)
        if source.read(len(_FILE_MAGIC)) == _FILE_MAGIC:
            return pyarrow.ipc.open_file(source)
        source.seek(0)
        return pyarrow.ipc.open_stream(source)

    def columns(self, names: list[str]) -> Iterator[Any]:
        if self._path is None:
            self._reader = list(self._reader)  # a stream can be read only once
        return super().columns(names)

    def _record_batches(self) -> Iterable[pyarrow.RecordBatch]:
        if self._path is None:
            return self._reader
        reader = self._open()
        if hasattr(reader, "num_record_batches"):
            return (reader.get_batch(i) for i in range(reader.num_record_batches))
        return reader

    def _batches(self, rows: int) -> Iterator[pyarrow.RecordBatch]:
        """Rechunk the input into equal batches, so that part boundaries do not depend on how it was written."""
        import pyarrow

        waiting: list[Any] = []
        waits = 0
        for batch in self._record_batches():
            start = 0
            while start < batch.num_rows:
                piece = batch.slice(start, rows - waits)
                waiting.append(piece)
                start += piece.num_rows
                waits += piece.num_rows
                if waits == rows:
                    yield pyarrow.concat_batches(waiting)
                    waiting, waits = [], 0
        if waiting:
            yield pyarrow.concat_batches(waiting)
