"""Read Parquet files in batches, restoring the values that pyarrow leaves as bytes, overflows or omits.

Spark's INT96 timestamps become local datetimes in UTC, unless a Delta or Iceberg table declares a zone. They are cut
to microseconds in a part with years outside 1677 to 2262, which nanoseconds cannot hold.
"""

from __future__ import annotations

import io
import os
import re
import struct
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import PurePath
from typing import TYPE_CHECKING, Any, Final

from memoradb.core.errors import ArgumentError

from ...files.text_blocks import open_file, size_of
from ...files.versioned.stores import file_stamp
from ...files.versioned.table_files import TableFile, unsupported
from ...values.frames import period_texts, require_pyarrow
from . import tables
from .tables import TableParts, arrow_file, empty_batch, opening

if TYPE_CHECKING:
    import pyarrow

MAGIC: Final = b"PAR1"
PANDAS_INDEX: Final = "__index_level_0__"
"""What pandas calls an index without a name."""

_SERIAL: Final = re.compile(rb"(\x15\x04\x25[\x00\x02]\x18.[^\x00]*?\x25)\x2c\x00", re.DOTALL)
"""In Thrift: an INT64 column, its repetition and name, and converted type 22, which Kuzu invented for SERIAL."""
_ICEBERG_NAME: Final = re.compile(r"\d{5}-\d+-[0-9a-f-]{36}[-\d]*\.parquet")


class ParquetParts(TableParts):
    """A Parquet file, read row group by row group. It is open only while it is read."""

    def __init__(self, path: str | os.PathLike[str], remote: Callable[[], Any] | None = None) -> None:
        """``remote`` opens a file that is not on this machine; ``path`` then only names it."""
        require_pyarrow("Reading Parquet")
        from pyarrow import parquet

        self.where = where = str(os.fspath(path))
        self.table_file = path if isinstance(path, TableFile) else None
        """The file as the metadata of a Delta or Iceberg table describes it."""
        self._stamp = file_stamp(where)
        self._source = remote or partial(arrow_file, where)
        with opening(where, "Parquet"):
            self._metadata = parquet.read_metadata(remote()) if remote else _metadata(where)
            size = remote().seek(0, os.SEEK_END) if remote else size_of(where)
            with self._open("us") as file:
                schema, leaves = file.schema_arrow, list(file.schema)
        if self.table_file is None and _is_of_iceberg(where, schema):
            raise unsupported(os.path.dirname(where), "data files of Iceberg whose metadata lies elsewhere")
        current: dict[str, str] = {name: name for name in schema.names}
        if self.table_file:
            current = self.table_file.current_columns(schema)
        self.stored_names = {name: stored for stored, name in current.items()}
        """The name that the file has for each column."""
        self._logical_types = [str(leaf.logical_type).upper() for leaf in leaves]
        self.uuids = [current.get(leaf.path, leaf.path) for leaf in leaves if str(leaf.logical_type).upper() == "UUID"]
        """The paths of the columns that have Parquet's type for UUIDs."""
        stored_int96: Iterator[str] = (leaf.path.partition(".")[0] for leaf in leaves if leaf.physical_type == "INT96")
        self.int96: list[str] = [current[name] for name in stored_int96 if name in current]
        """The columns with Spark's old kind of timestamp, which does not say that it is in UTC."""
        rows = self._metadata.num_rows
        pandas = {} if self.table_file else schema.pandas_metadata or {}
        kinds = {one.get("field_name"): str(one.get("numpy_type")) for one in pandas.get("columns", ())}
        self._periods = {name: kinds[name] for name in schema.names if kinds.get(name, "").startswith("period[")}
        # pandas stores an index of evenly spaced integers, such as ids, only as metadata.
        self._ranges = {
            str(PANDAS_INDEX if index["name"] is None else index["name"]): numbers
            for index in pandas.get("index_columns", ())
            if isinstance(index, dict) and index["name"] not in schema.names
            if len(numbers := range(index["start"], index["stop"], index["step"])) == rows
            if index["name"] is not None or (rows and numbers not in (range(rows), range(1, rows + 1)))
        }
        self.restored = {*self._periods, *self._ranges}
        """The columns that need pandas' metadata."""
        super().__init__(where, self._restored(empty_batch(schema), 0).schema, rows, size)

    def _open(self, int96_unit: str) -> Any:
        from pyarrow import parquet

        # With `pre_buffer`, pyarrow would keep all that it has read of the file in memory.
        return parquet.ParquetFile(
            self._source(), metadata=self._metadata, coerce_int96_timestamp_unit=int96_unit, pre_buffer=False
        )

    def stored_columns(self, names: list[str], rows: int) -> Iterator[Any]:
        """Yield batches of some columns as pyarrow reads them, without reading the others."""
        stored = [self.stored_names[name] for name in names]
        return (batch.select(stored).rename_columns(names) for batch in self._read(rows, "us", stored))

    def columns(self, names: list[str]) -> Iterator[Any]:
        with opening(self.where, "Parquet"):
            is_stored = self.restored.isdisjoint(names)
            yield from self.stored_columns(names, tables.PART_ROWS) if is_stored else super().columns(names)

    def _read(self, rows: int, int96_unit: str, names: list[str] | None = None) -> Iterator[Any]:
        try:
            with self._open(int96_unit) as file:
                if self.rows:  # pyarrow 19 fails on a file without row groups
                    for batch in file.iter_batches(batch_size=rows, columns=names):
                        self._require_unchanged()
                        yield batch
        except Exception:
            self._require_unchanged()
            raise

    def _require_unchanged(self) -> None:
        """The footer was read earlier, and would give wrong rows for a file that was written again."""
        stamp = file_stamp(self.where)
        if stamp != self._stamp:
            change = "removed" if stamp is None else "written again"
            hint = "Run it again when no other program changes the files."
            raise ArgumentError(f"{self.where} was {change} while it was read.", hint=hint)

    def _batches(self, rows: int) -> Iterator[pyarrow.RecordBatch]:
        batches = self._read(rows, "us")
        if self.int96:
            batches = map(_finest, batches, self._read(rows, "ns"))
        done = 0
        for batch in batches:
            yield self._restored(batch, done)
            done += batch.num_rows

    def _restored(self, batch: Any, first_row: int) -> Any:
        import pyarrow

        if not {"UUID", "INTERVAL"}.isdisjoint(self._logical_types):
            leaves = iter(self._logical_types)
            batch = pyarrow.record_batch([_typed(array, leaves) for array in batch.columns], batch.schema.names)
        if file := self.table_file:
            arrays = {name: file.with_current_members(batch[stored]) for name, stored in self.stored_names.items()}
            for name in filter(file.is_instant, self.int96):
                arrays[name] = arrays[name].cast(pyarrow.timestamp(arrays[name].type.unit, "UTC"))
            batch = pyarrow.record_batch([*arrays.values()], [*arrays]) if arrays else batch.select([])
        for name, kind in self._periods.items():
            batch = batch.set_column(batch.schema.get_field_index(name), name, period_texts(batch[name], kind))
        for name, numbers in self._ranges.items():
            batch = batch.append_column(name, pyarrow.array(numbers[first_row:][: batch.num_rows], pyarrow.int64()))
        return batch


def _is_of_iceberg(path: str, schema: Any) -> bool:
    """Return whether Iceberg wrote a file into a table's folder. Only the metadata says if its rows still count."""
    *folders, name = PurePath(path).parts
    is_marked = b"iceberg.schema" in (schema.metadata or {}) or _ICEBERG_NAME.fullmatch(name) is not None
    return is_marked and "data" in folders and all(b"PARQUET:field_id" in (one.metadata or {}) for one in schema)


def _metadata(path: str) -> Any:
    """Read a file's footer. If pyarrow rejects it, try again with Kuzu's SERIAL columns declared as INT_64."""
    from pyarrow import parquet

    try:
        return parquet.read_metadata(arrow_file(path))
    except OSError as error:
        if "cannot be applied" not in str(error):
            raise
        with open_file(path) as file:
            file.seek(-8, os.SEEK_END)
            file.seek(-4 - int.from_bytes(file.read(4), "little"), os.SEEK_CUR)
            footer = _SERIAL.sub(b"\\1\x24\x00", file.read())
        return parquet.read_metadata(io.BytesIO(MAGIC + footer))


def _finest(microseconds: Any, nanoseconds: Any) -> Any:
    """Take each column in nanoseconds, unless it has a time outside 1677 to 2262, where they overflow."""
    import pyarrow

    columns: list[Any] = []
    for coarse, fine in zip(microseconds.columns, nanoseconds.columns, strict=True):
        try:
            coarse.cast(fine.type)
            columns.append(fine)
        except pyarrow.ArrowInvalid:
            columns.append(coarse)
    return pyarrow.record_batch(columns, microseconds.schema.names)


def _typed(array: Any, leaves: Iterator[str]) -> Any:
    """Give UUIDs and intervals their Arrow types. ``leaves`` yields the Parquet type of each leaf, depth first."""
    import pyarrow

    array = getattr(array, "storage", array)
    kind = array.type
    if pyarrow.types.is_struct(kind):
        members = [_typed(member, leaves) for member in array.flatten()]
        return pyarrow.StructArray.from_arrays(members, [field.name for field in kind], mask=array.is_null())
    if pyarrow.types.is_nested(kind):
        values = _typed(array.values, leaves)
        if values.type == array.values.type or not hasattr(array, "offsets"):
            return array
        children = values.flatten() if pyarrow.types.is_map(kind) else [values]
        return type(array).from_arrays(array.offsets, *children, mask=array.is_null())
    match next(leaves):
        case "UUID":
            return pyarrow.ExtensionArray.from_storage(pyarrow.uuid(), array)
        case "INTERVAL":
            spans = (raw and struct.unpack("<iiI", raw) for raw in array.to_pylist())  # months, days, milliseconds
            return pyarrow.array(
                [s and (s[0], s[1], s[2] * 1_000_000) for s in spans], pyarrow.month_day_nano_interval()
            )
        case _:
            return array
