"""Read Parquet, Arrow IPC and Feather files and data frames as an import source. Columns are named as in CSV."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Sequence
from dataclasses import dataclass
from functools import cached_property, partial
from typing import TYPE_CHECKING, Any, Final

import numpy as np

from memoradb.core.array_sets import difference_of
from memoradb.core.columns import Column, IntArray, ListColumn, lift
from memoradb.core.errors import ArgumentError, MemoraDBError
from memoradb.core.packed_vectors import FLOAT32_LIST, VECTOR, Layout
from memoradb.core.vector_columns import Block, VectorColumn
from memoradb.core.vectors import Vector, as_floats
from memoradb.storage.arrow import column_of, decoded

from ...files.blocks import open_file
from ...files.file_groups import paths_of
from ...files.identity import file_identity, table_identity
from ...loading.bad_rows import BadRow
from ...mapping.header import PREVIEW_ROWS, Field, Header, Role, is_annotated, parse_headers, reader_of
from ...mapping.mapper import Assembly
from ...mapping.rows import NodeRows, RelationshipRows, choice_of
from ...planning.links import NO_LINKS, Links
from ...sources.tables import LinkedSource
from ...values.flattening import Note, flat_arrays, flat_lists, stored_as_text, text_columns
from ...values.frames import table_of
from ...values.ids import Keys
from ...values.options import NO_OPTIONS, ValueOptions
from ...values.text_values import parser_of, with_dimensions
from ...values.typed_json import loads
from . import tables
from .ipc import ArrowParts
from .parquet import MAGIC, ParquetParts
from .partitions import with_partitions
from .tables import Chained, Derived, TableParts, require_pyarrow

if TYPE_CHECKING:
    import pyarrow

PANDAS_INDEX: Final = "__index_level_0__"


def table_at(path: Any) -> TableParts:
    """Open a data frame, or a file as Parquet or Arrow according to its magic number."""
    if not isinstance(path, str):
        return ArrowParts(table_of(path))
    with open_file(path) as file:
        magic = file.read(len(MAGIC))
    return ParquetParts(path) if magic == MAGIC else ArrowParts(path)


def one_table(given: Any) -> TableParts:
    """Open a Parquet file, a folder of parts or a data frame as one table."""
    found = [ParquetParts(one) if isinstance(one, str) else table_at(one) for one in paths_of(given, frames=True)]
    return Chained(with_partitions(found))


@dataclass(frozen=True)
class TableGroup:
    """A group of node or relationship files. ``names`` holds the labels or type common to all rows."""

    files: Sequence[Any]
    """Paths or data frames."""
    names: tuple[str, ...]
    relationships: bool
    options: ValueOptions

    @cached_property
    def notes(self) -> list[str]:
        """What was found out about the columns."""
        return []

    @cached_property
    def _json_columns(self) -> set[str]:
        """The columns that have become JSON text. Opening the tables fills it."""
        return set()

    def _note(self, text: str) -> None:
        first = self.files[0]
        if (note := f"{first if isinstance(first, str) else 'the table'}: {text}") not in self.notes:
            self.notes.append(note)

    def _open(self) -> list[TableParts]:
        return with_partitions([table_at(file) for file in self.files], self._note)

    @cached_property
    def _tables(self) -> list[TableParts]:
        return [Derived(table, self._flat) for table in self._open()]

    def _flat(self, batch: Any) -> Iterator[tuple[str, Any]]:
        for name, array in zip(batch.schema.names, batch.columns, strict=True):
            if name == PANDAS_INDEX and array.type == "int64":
                self._note(f"`{name}`, the row number of pandas, is left out")
            elif is_annotated([name]):  # an annotated column means what its header says
                yield name, _cleaned(array, self.options)
            else:
                self._json_columns.update(text_columns(name, array.type))
                for key, flat in flat_arrays(name, array, self._note):
                    yield key, _cleaned(flat, self.options)

    def fingerprints(self) -> list[object]:
        """Return the identity of each file or frame."""
        pairs = zip(self.files, self._tables, strict=True)
        return [file_identity(file) if isinstance(file, str) else table_identity(table) for file, table in pairs]

    def headers(self) -> Iterator[Header]:
        """Yield the headers of each file."""
        where, note = self._tables[0].where, self.notes.append
        for table in self._tables:
            origin = self, table
            for header in parse_headers(origin, where, table.names, self.names, self.relationships, note, table.where):
                header.files = self.files
                yield header

    def parts(self, table: TableParts, header: Header) -> Iterator[NodeRows | RelationshipRows]:
        """Yield the parts of one file."""
        assembly = Assembly(header, id_property=self.options.id_property)
        done, sent, delimiter = 0, 0, self.options.array_delimiter
        part_rows = tables.RELATIONSHIP_PART_ROWS if self.relationships else tables.PART_ROWS
        for batch in table.batches(PREVIEW_ROWS if header.is_preview else part_rows):
            last = done + batch.num_rows >= table.rows
            share = table.bytes - sent if last else table.bytes * batch.num_rows // max(1, table.rows)
            yield _part(
                table.where, header.fields, batch, done, assembly, share, self._note, delimiter, self._json_columns
            )
            done += batch.num_rows
            sent += share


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


def _check_type(column: pyarrow.Field, path: str) -> None:
    """Raise ``ArgumentError`` if the column's Arrow type cannot be stored as a property."""
    import pyarrow

    try:
        column_of(pyarrow.nulls(0, column.type), column.name)
    except MemoraDBError as error:
        raise ArgumentError(f"{path}: {error.message}", hint="`name:IGNORE` leaves a column out.") from error


def _part(
    path: str,
    fields: Sequence[Field],
    batch: pyarrow.RecordBatch,
    done: int,
    assembly: Assembly,
    bytes: int,
    note: Note,
    array_delimiter: str,
    json_columns: Collection[str] = (),
) -> NodeRows | RelationshipRows:
    columns: dict[int, Column] = {}
    keys: dict[int, Keys] = {}
    choices: dict[int, tuple[list[tuple[str, ...]], IntArray]] = {}
    wrong: dict[int, str] = {}
    for i, field in enumerate(fields):
        array: Any = batch.column(i)
        if field.role is Role.IGNORE:
            continue
        if field.role in (Role.LABEL, Role.TYPE):
            choices[i] = _choice(array, field.role, array_delimiter)
        elif field.keeps_nesting and batch.schema.names[i] in json_columns:
            nested = ListColumn([text and loads(text, allow_nan=True) for text in array.to_pylist()])
            if field.role is Role.PROPERTY:
                columns[i] = nested
            else:
                keys[i] = Keys.of_column(nested)
        elif field.role is not Role.PROPERTY:
            keys[i] = _readable(partial(Keys.of_arrow, separator=field.early_split), array, field, wrong)
        else:
            columns[i] = _property(field, array, wrong, array_delimiter)
            if batch.schema.names[i] in json_columns:
                note(stored_as_text(batch.schema.names[i]))
            is_flattened = field.type is None and not field.keeps_nesting
            if is_flattened and hasattr(array, "value_lengths") and array.flatten().null_count:
                columns[i] = ListColumn(flat_lists(field.name, columns[i].values(), note))

    def describe(row: int, reason: str) -> BadRow:
        cells = (f"{name}: {_shown(batch.column(i), row)}" for i, name in enumerate(batch.schema.names))
        return BadRow(path, done + row + 1, reason, f"{{{', '.join(cells)}}}")

    bad: list[BadRow] = []
    count = batch.num_rows
    if not wrong:
        return assembly.rows(count, columns, keys, choices, describe, bytes, bad)
    good = difference_of(np.arange(count), np.fromiter(wrong, np.int64, len(wrong)))
    bad += (describe(row, reason) for row, reason in sorted(wrong.items()))
    return assembly.rows(
        len(good),
        {i: column.take(good) for i, column in columns.items()},
        {i: key.take(good) for i, key in keys.items()},
        {i: (options, codes.take(good)) for i, (options, codes) in choices.items()},
        lambda row, reason: describe(int(good[row]), reason),
        bytes,
        bad,
        good,
    )


def _property(field: Field, array: Any, wrong: dict[int, str], array_delimiter: str) -> Column:
    """Convert a property column. If its header declares a type, parse strings as in CSV."""
    column = _readable(lambda part: column_of(part, field.name), array, field, wrong)
    is_vector = field.type == "vector" and not field.array
    if is_vector and isinstance(column, VectorColumn):
        declared = field.options.get("dimensions")
        fit = (one.tag == FLOAT32_LIST and declared in (None, str(one.dimensions)) for one in column.layouts())
        if column.others is None and all(fit):
            blocks = {n: Block(Layout(VECTOR, b.layout.dimensions), b.matrix) for n, b in column.blocks.items()}
            return VectorColumn(blocks, column.references)
        column = ListColumn(column.values())
    if not isinstance(column, ListColumn) or field.type is None or (field.type == "string" and not field.array):
        return column
    read, read_item = reader_of(field, array_delimiter), parser_of(field.type, field.options)
    found = list(column.items)
    for row, value in enumerate(found):
        try:
            if type(value) is str:
                found[row] = read(value)
            elif type(value) is list and is_vector:
                found[row] = with_dimensions(Vector(tuple(as_floats(value, "A vector"))), field.options)
            elif type(value) is list and field.array and field.type != "string":
                found[row] = [read_item(item) if type(item) is str else item for item in value]
        except (MemoraDBError, ValueError) as problem:
            reason = problem.message if isinstance(problem, MemoraDBError) else str(problem)
            wrong[row] = f"column `{field.name}`: {reason.removesuffix('.')}"
            found[row] = None
    return lift(found)


def _readable[T](read: Callable[[Any], T], array: Any, field: Field, wrong: dict[int, str]) -> T:
    """Apply ``read`` to an array. Values that MemQL cannot represent become null and are added to ``wrong``."""
    try:
        return read(array)
    except MemoraDBError:
        import pyarrow

        beyond = set(_unreadable(read, array))
        name = field.name or f":{field.role.value}"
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


def _choice(array: Any, role: Role, array_delimiter: str) -> tuple[list[tuple[str, ...]], IntArray]:
    """Dictionary-encode a column of types, or of labels given as lists or delimited strings."""
    choice = choice_of([_names(value, role, array_delimiter) for value in array.to_pylist()])
    assert choice.codes is not None
    return list(choice.options), choice.codes


def _names(value: Any, role: Role, array_delimiter: str) -> tuple[str, ...]:
    if isinstance(value, list):
        return tuple(str(name) for name in value if name)
    if not value:
        return ()
    return (str(value),) if role is Role.TYPE else tuple(filter(None, str(value).split(array_delimiter)))


class TableSource(LinkedSource):
    """The import ``Source`` for groups of Parquet and Arrow files."""

    def __init__(
        self,
        nodes: Sequence[TableGroup],
        relationships: Sequence[TableGroup],
        links: Links = NO_LINKS,
        options: ValueOptions = NO_OPTIONS,
    ) -> None:
        require_pyarrow("Reading Parquet and Arrow")
        self._nodes = nodes
        self._relationships = relationships
        self._notes: list[str] = []
        self.files = [file for group in (*nodes, *relationships) for file in group.files if isinstance(file, str)]
        headers = [header for group in (*nodes, *relationships) for header in group.headers()]
        for header in headers:
            _, table = header.origin
            for field, column in zip(header.fields, table.schema, strict=True):
                if field.role not in (Role.IGNORE, Role.LABEL, Role.TYPE):
                    _check_type(column, table.where)
        super().__init__(headers, links, self._notes.append, options)
        self.bytes = sum(header.origin[1].bytes for header in self._headers)

    @property
    def notes(self) -> list[str]:
        return [note for group in (*self._nodes, *self._relationships) for note in group.notes] + self._notes

    def identity(self) -> list[object]:
        groups = [
            [g.relationships, list(g.names), (not g.relationships and g.options.id_property) or "", g.fingerprints()]
            for g in (*self._nodes, *self._relationships)
        ]
        return ["tables", tables.PART_ROWS, tables.RELATIONSHIP_PART_ROWS, *groups, *self._linking]

    def _parts(self, header: Header) -> Iterator[NodeRows | RelationshipRows]:
        group, table = header.origin
        return group.parts(table, header)
