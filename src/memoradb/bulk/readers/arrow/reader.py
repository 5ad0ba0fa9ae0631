"""Read Parquet, Arrow IPC and Feather files, and data frames."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from functools import cache, partial
from typing import Any

import numpy as np

from memoradb.core.columnar.columns import Column, ListColumn, StringColumn, lift
from memoradb.core.columnar.list_columns import TypedLists
from memoradb.core.columnar.vector_columns import Block, VectorColumn
from memoradb.core.encoding.codec import digest
from memoradb.core.encoding.packed_vectors import FLOAT32_LIST, VECTOR, Layout
from memoradb.core.errors import ArgumentError, MemoraDBError
from memoradb.core.scalars.vectors import Vector, as_floats
from memoradb.storage.arrow import column_of, decoded

from ...files.addresses import TABLE_MAGICS
from ...files.file_groups import FORMATS, ending_of, paths_of
from ...files.text_blocks import open_file
from ...values.annotations import is_annotated
from ...values.bad_row import BadRow, Describe
from ...values.choices import choice_of, names_in_cell
from ...values.column_types import why_unparsable
from ...values.decimals import warn_of_text
from ...values.flattening import flat_arrays, flat_lists, stored_as_text, text_columns
from ...values.frames import require_pyarrow, table_of
from ...values.ids import Keys
from ...values.options import ValueOptions
from ...values.text_values import parser_of, with_dimensions
from ...values.typed_json import loads
from ..counters import Numbered, counts_rows
from ..table import PREVIEW_ROWS, WHOLE, Batch, Expectation, Form, Reader, Scan, Selection, SharingTable, Table, Wanted
from . import tables
from .ipc import ArrowParts
from .parquet import MAGIC, PANDAS_INDEX, ParquetParts
from .partitions import completed
from .tables import Chained, Derived, TableParts, empty_batch


def table_at(path: Any) -> TableParts:
    """Open a data frame, or a file as Parquet or Arrow according to its magic number."""
    if not isinstance(path, str):
        return ArrowParts(table_of(path))
    with open_file(path) as file:
        magic = file.read(len(MAGIC))
    if (format := FORMATS.get(ending_of(path))) in ("csv", "jsonl") and not magic.startswith(TABLE_MAGICS):
        raise ArgumentError(f"{path} is neither Parquet nor Arrow.", hint=f"In Python, read it with import_{format}.")
    return ParquetParts(path) if magic == MAGIC else ArrowParts(path)


def one_table(given: Any) -> TableParts:
    """Open a Parquet file, a folder of parts or a data frame as one table."""
    found = [ParquetParts(one) if isinstance(one, str) else table_at(one) for one in paths_of(given, frames=True)]
    return Chained(completed(found, lambda text: None, warn_of_text))


class ArrowReader(Reader):
    """Opens files and data frames. Nested columns are flattened."""

    def __init__(self, options: ValueOptions) -> None:
        require_pyarrow("Reading Parquet and Arrow")
        super().__init__(options)
        self._groups: list[_Group] = []

    def open(self, files: Sequence[Any], expectation: Expectation) -> list[Table]:
        group = _Group(files[0] if isinstance(files[0], str) else "the table", self.options)
        self._groups.append(group)
        opened = self._open_files(files, group.note_on_first)
        group.is_counted = counts_rows(map(_pandas_index, opened))
        return [ArrowTable(table, opened[0].where, group, expectation) for table in opened]

    def _open_files(self, files: Sequence[Any], note: Callable[[str], None]) -> list[TableParts]:
        return completed([table_at(file) for file in files], note, note)

    @property
    def notes(self) -> list[str]:
        return [*(note for group in self._groups for note in group.notes), *super().notes]


def _pandas_index(table: TableParts) -> Iterator[Numbered]:
    if PANDAS_INDEX not in table.names:  # pandas stores none that counts from 0
        yield Numbered(np.zeros(1, np.int64), table.rows)
        return
    for batch in table.columns([PANDAS_INDEX]):
        index = batch[PANDAS_INDEX]
        yield Numbered(Keys.of_arrow(index).numbers if index.type == "int64" else None, len(index))


class _Group:
    """What the tables that were opened together share."""

    def __init__(self, first: str, options: ValueOptions) -> None:
        self._first = first
        self.options = options
        self.notes: dict[str, None] = {}
        self.is_counted = False
        """Whether the unnamed index of pandas only counts the rows."""
        self.json_columns: set[str] = set()
        """The columns that ``flatten`` has turned into JSON text."""

    def note(self, text: str) -> None:
        self.notes[text] = None

    def note_on_first(self, text: str) -> None:
        self.note(f"{self._first}: {text}")

    def flatten(self, batch: Any) -> Iterator[tuple[str, Any]]:
        """Yield the name and the array of each flat column."""
        for name, array in zip(batch.schema.names, batch.columns, strict=True):
            if name == PANDAS_INDEX and self.is_counted:
                self.note(f"{self._first}: `{name}`, the row number of pandas, is left out")
            elif is_annotated([name]):  # an annotated column means what its name says
                yield name, _cleaned(array, self.options)
            else:
                self.json_columns.update(text_columns(name, array.type))
                for key, flat in flat_arrays(name, array, self.note_on_first):
                    yield key, _cleaned(flat, self.options)


class ArrowTable(SharingTable):
    """One file or data frame."""

    has_annotations = True

    def __init__(self, parts: TableParts, where: str, group: _Group, expectation: Expectation) -> None:
        self._nested = parts
        self._parts = parts = Derived(parts, group.flatten)
        empty = empty_batch(self._nested.schema)
        self._origins = [number for number in range(empty.num_columns) for _ in group.flatten(empty.select([number]))]
        """For each flat column, the position of the column that it comes from."""
        self._group = group
        self._batch_rows = tables.RELATIONSHIP_PART_ROWS if expectation.has_small_rows else tables.PART_ROWS
        self.note = group.note
        self.where = where
        self.at = parts.where
        self.columns = parts.names
        self.size = parts.bytes

    def check(self, place: int) -> None:
        import pyarrow

        column = self._parts.schema.field(place)
        try:
            column_of(pyarrow.nulls(0, column.type), column.name)
        except MemoraDBError as error:
            raise ArgumentError(f"{self.at}: {error.message}", hint="`name:IGNORE` leaves a column out.") from error

    def fingerprint(self) -> list[object]:
        import pyarrow

        hashes: list[object] = []
        for batch in self._parts.batches(tables.PART_ROWS):
            sink = pyarrow.BufferOutputStream()
            with pyarrow.ipc.new_stream(sink, batch.schema) as writer:
                writer.write_batch(batch)
            hashes.append(digest(sink.getvalue().to_pybytes()).hex())
        return hashes

    def read_together(self, selections: Sequence[Selection], scan: Scan = WHOLE) -> Iterator[tuple[int, Batch]]:
        parts = self._nested
        origins = sorted({self._origins[place] for selection in selections for place in selection})
        rows_done = bytes_done = 0
        for arrays in parts.batches(PREVIEW_ROWS if scan.is_preview else self._batch_rows):
            is_last = rows_done + arrays.num_rows >= parts.rows
            size = parts.bytes - bytes_done if is_last else parts.bytes * arrays.num_rows // max(1, parts.rows)
            flat = dict(self._group.flatten(arrays.select(origins)))
            describe = self._describer(arrays, rows_done)
            for number, selection in enumerate(selections):
                yield number, self._fill(Batch(arrays.num_rows, describe, size), flat, selection)
            rows_done += arrays.num_rows
            bytes_done += size

    def _describer(self, arrays: Any, rows_before: int) -> Describe:
        """A bad row shows all its cells, which are flattened only then."""
        flat = cache(lambda: list(self._group.flatten(arrays)))

        def describe(row: int, reason: str) -> BadRow:
            cells = (f"{name}: {_shown(array, row)}" for name, array in flat())
            return BadRow(self.at, rows_before + row + 1, reason, f"{{{', '.join(cells)}}}")

        return describe

    def _fill(self, batch: Batch, flat: dict[str, Any], selection: Selection) -> Batch:
        wrong: dict[int, str] = {}
        for place, wanted in selection.items():
            array = flat[self.columns[place]]
            is_json = self.columns[place] in self._group.json_columns
            if wanted.form is Form.NAMES:
                batch.names[place] = choice_of([names_in_cell(cell, wanted.separator) for cell in array.to_pylist()])
            elif wanted.form is Form.IDS and is_json:
                batch.ids[place] = Keys.of_column(_trees(array))
            elif wanted.form is Form.IDS:
                read = partial(Keys.of_arrow, separator=wanted.separator)
                batch.ids[place] = _readable(read, array, wanted.name, wrong)
            elif wanted.form is Form.TREES and is_json:
                batch.values[place] = _trees(array)
            else:
                batch.values[place] = self._values(place, wanted, array, wrong)
        return batch.without(wrong)

    def _values(self, place: int, wanted: Wanted, array: Any, wrong: dict[int, str]) -> Column:
        note = self._group.note_on_first
        column = _typed(wanted, array, wrong, self._group.options.array_delimiter)
        if self.columns[place] in self._group.json_columns:
            note(stored_as_text(self.columns[place]))
        is_flattened = wanted.form is Form.VALUES and wanted.type.name is None
        if is_flattened and hasattr(array, "value_lengths") and array.flatten().null_count:
            return ListColumn(flat_lists(wanted.name, column.values(), note))
        return column


def _cleaned(array: Any, options: ValueOptions) -> Any:
    """Apply ``ValueOptions.cleaned`` to a whole Arrow array."""
    if not options.cleans:
        return array
    import pyarrow
    import pyarrow.compute

    compute: Any = pyarrow.compute  # its functions are generated at import time, unknown to type checkers
    types = pyarrow.types
    array = decoded(array) if types.is_dictionary(array.type) else array
    if types.is_string(array.type) or types.is_large_string(array.type) or types.is_string_view(array.type):
        array = array.cast(pyarrow.large_string())
        array = compute.utf8_trim(array, " \t") if options.trim else array
        is_missing = compute.is_in(array, pyarrow.array(options.nulls, array.type))
    elif options.null_numbers and (types.is_integer(array.type) or types.is_floating(array.type)):
        numbers = array.cast(pyarrow.float64(), safe=False)
        is_missing = compute.is_in(numbers, pyarrow.array(options.null_numbers, numbers.type))
    else:
        return array
    return compute.if_else(is_missing, pyarrow.scalar(None, array.type), array)


def _trees(texts: Any) -> Column:
    return ListColumn([text and loads(text, allow_nan=True) for text in texts.to_pylist()])


def _typed(wanted: Wanted, array: Any, wrong: dict[int, str], array_delimiter: str) -> Column:
    """Convert an array to a column. If a type is asked for, parse strings as in CSV."""
    column = _readable(lambda part: column_of(part, wanted.name), array, wanted.name, wrong)
    kind = wanted.type
    is_vector = kind.name == "vector" and not kind.is_list
    if is_vector and isinstance(column, VectorColumn):
        declared = kind.options.get("dimensions")
        fit = (one.tag == FLOAT32_LIST and declared in (None, str(one.dimensions)) for one in column.layouts())
        if column.others is None and all(fit):
            blocks = {n: Block(Layout(VECTOR, b.layout.dimensions), b.matrix) for n, b in column.blocks.items()}
            return VectorColumn(blocks, column.references)
        column = ListColumn(column.values())
    if isinstance(column, TypedLists):
        parses_items = kind.is_list and kind.name not in (None, "string") and isinstance(column.child, StringColumn)
        if is_vector or parses_items:
            column = ListColumn(column.values())
    if not isinstance(column, ListColumn) or kind.name is None or (kind.name == "string" and not kind.is_list):
        return column
    parse, parse_item = kind.parser(array_delimiter), parser_of(kind.name, kind.options)
    found = list(column.items)
    for row, value in enumerate(found):
        try:
            if type(value) is str:
                found[row] = parse(value)
            elif type(value) is list and is_vector:
                found[row] = with_dimensions(Vector(tuple(as_floats(value, "A vector"))), kind.options)
            elif type(value) is list and kind.is_list and kind.name != "string":
                found[row] = [parse_item(item) if type(item) is str else item for item in value]
        except (MemoraDBError, ValueError) as problem:
            wrong[row] = f"column `{wanted.name}`: {why_unparsable(problem)}"
            found[row] = None
    return lift(found)


def _readable[T](read: Callable[[Any], T], array: Any, name: str, wrong: dict[int, str]) -> T:
    """Apply ``read`` to an array. Values that MemQL cannot represent become null and are added to ``wrong``."""
    try:
        return read(array)
    except MemoraDBError:
        import pyarrow

        beyond = set(_unreadable(read, array))
        wrong |= {row: f"column `{name}`: {_shown(array, row)} is beyond what MemQL can hold" for row in beyond}
        rows = [None if row in beyond else row for row in range(len(array))]
        return read(array.take(pyarrow.array(rows, pyarrow.int64())))


def _shown(array: Any, row: int) -> str:
    """Format a value with Arrow, since converting it to Python fails for nanosecond times."""
    return array.slice(row, 1).to_string(skip_new_lines=True)[1:-1]


def _unreadable(read: Callable[[Any], object], array: Any, first: int = 0) -> Iterator[int]:
    """Find the rows on which ``read`` fails, by bisection."""
    try:
        read(array)
    except MemoraDBError:
        if len(array) == 1:
            yield first
        else:
            half = len(array) // 2
            yield from _unreadable(read, array[:half], first)
            yield from _unreadable(read, array[half:], first + half)
