"""Read Parquet, Arrow IPC and Feather files as an import source. Columns are named as in CSV."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from itertools import chain
from typing import TYPE_CHECKING, Any, Final, TypeVar

import numpy as np

from memoradb.core.columns import Column, IntArray, ListColumn, lift
from memoradb.core.errors import ArgumentError, MemoraDBError
from memoradb.core.packed_vectors import FLOAT32_LIST, VECTOR, Layout
from memoradb.core.vector_columns import Block, VectorColumn
from memoradb.core.vectors import Vector, as_floats
from memoradb.storage.arrow import column_of

from . import tables
from .arrow import ArrowParts
from .assembly import Assembly
from .bad_rows import BadRow
from .blocks import open_file
from .header import ARRAY_DELIMITER, Field, Role, parse_header, reader_of
from .identity import file_identity
from .ids import Keys
from .parquet import ParquetParts
from .rows import NodeRows, RelationshipRows, choice_of
from .tables import TableParts, require_pyarrow
from .text_values import parser_of

if TYPE_CHECKING:
    import pyarrow

T = TypeVar("T")
_PARQUET_MAGIC: Final = b"PAR1"


def table_at(path: str) -> TableParts:
    """Open a file as Parquet or Arrow, according to its magic number."""
    with open_file(path) as file:
        magic = file.read(len(_PARQUET_MAGIC))
    return ParquetParts(path) if magic == _PARQUET_MAGIC else ArrowParts(path)


@dataclass(frozen=True)
class TableGroup:
    """A group of node or relationship files. ``names`` holds the labels or type common to all rows."""

    files: Sequence[str]
    names: tuple[str, ...]
    relationships: bool
    id_property: str | None

    def tables(self) -> Iterator[tuple[TableParts, list[Field]]]:
        """Yield each file's table with its validated header."""
        for path in self.files:
            table = table_at(path)
            fields = parse_header(table.names, path, self.relationships)
            if self.relationships and not self.names and not any(f.role is Role.TYPE for f in fields):
                raise ArgumentError(
                    f"{path}: nothing says the type of the relationships.",
                    hint="Give one with the files, as TYPE=FILE, or a column :TYPE.",
                )
            for field, column in zip(fields, table.schema, strict=True):
                if field.role not in (Role.IGNORE, Role.LABEL, Role.TYPE):
                    _check_type(column, path)
            yield table, fields

    def parts(self) -> Iterator[NodeRows | RelationshipRows]:
        """Yield the parts of all files."""
        for table, fields in self.tables():
            assembly = Assembly(fields, self.names, self.relationships, "string", self.id_property)
            done, sent = 0, 0
            rows = tables.RELATIONSHIP_PART_ROWS if self.relationships else tables.PART_ROWS
            for batch in table.batches(rows):
                last = done + batch.num_rows >= table.rows
                share = table.bytes - sent if last else table.bytes * batch.num_rows // max(1, table.rows)
                yield _part(table.where, fields, batch, done, assembly, share)
                done += batch.num_rows
                sent += share


def _check_type(column: pyarrow.Field, path: str) -> None:
    """Raise ``ArgumentError`` if the column's Arrow type cannot be stored as a property."""
    import pyarrow

    try:
        column_of(pyarrow.nulls(0, column.type), column.name)
    except MemoraDBError as error:
        raise ArgumentError(f"{path}: {error.message}", hint="`name:IGNORE` leaves a column out.") from error


def _part(
    path: str, fields: Sequence[Field], batch: pyarrow.RecordBatch, done: int, assembly: Assembly, bytes: int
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
            choices[i] = _choice(array, field.role)
        elif field.role is not Role.PROPERTY:
            keys[i] = _readable(Keys.of_arrow, array, field, wrong)
        else:
            columns[i] = _property(field, array, wrong)

    def describe(row: int, reason: str) -> BadRow:
        cells = (f"{name}: {_shown(batch.column(i), row)}" for i, name in enumerate(batch.schema.names))
        return BadRow(path, done + row + 1, reason, f"{{{', '.join(cells)}}}")

    bad: list[BadRow] = []
    count = batch.num_rows
    if not wrong:
        return assembly.rows(count, columns, keys, choices, describe, bytes, bad)
    good = np.setdiff1d(np.arange(count), np.fromiter(wrong, np.int64, len(wrong)))
    bad += (describe(row, reason) for row, reason in sorted(wrong.items()))
    return assembly.rows(
        len(good),
        {i: column.take(good) for i, column in columns.items()},
        {i: key.take(good) for i, key in keys.items()},
        {i: (options, codes.take(good)) for i, (options, codes) in choices.items()},
        lambda row, reason: describe(int(good[row]), reason),
        bytes,
        bad,
    )


def _property(field: Field, array: Any, wrong: dict[int, str]) -> Column:
    """Convert a property column. If its header declares a type, parse strings as in CSV."""
    column = _readable(lambda part: column_of(part, field.name), array, field, wrong)
    is_vector = field.type == "vector" and not field.array
    if is_vector and isinstance(column, VectorColumn):
        if column.others is None and all(layout.tag == FLOAT32_LIST for layout in column.layouts()):
            blocks = {n: Block(Layout(VECTOR, b.layout.dimensions), b.matrix) for n, b in column.blocks.items()}
            return VectorColumn(blocks, column.references)
        column = ListColumn(column.values())
    if not isinstance(column, ListColumn) or field.type is None or (field.type == "string" and not field.array):
        return column
    read, read_item = reader_of(field, ARRAY_DELIMITER), parser_of(field.type, field.options)
    found = list(column.items)
    for row, value in enumerate(found):
        try:
            if type(value) is str:
                found[row] = read(value)
            elif type(value) is list and is_vector:
                found[row] = Vector(tuple(as_floats(value, "A vector")))
            elif type(value) is list and field.array and field.type != "string":
                found[row] = [read_item(item) if type(item) is str else item for item in value]
        except (MemoraDBError, ValueError) as problem:
            reason = problem.message if isinstance(problem, MemoraDBError) else str(problem)
            wrong[row] = f"column `{field.name}`: {reason.removesuffix('.')}"
            found[row] = None
    return lift(found)


def _readable(read: Callable[[Any], T], array: Any, field: Field, wrong: dict[int, str]) -> T:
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


def _choice(array: Any, role: Role) -> tuple[list[tuple[str, ...]], IntArray]:
    """Dictionary-encode a column of types, or of labels given as lists or semicolon-separated strings."""
    choice = choice_of([_names(value, role) for value in array.to_pylist()])
    assert choice.codes is not None
    return list(choice.options), choice.codes


def _names(value: Any, role: Role) -> tuple[str, ...]:
    if isinstance(value, list):
        return tuple(str(name) for name in value if name)
    if not value:
        return ()
    return (str(value),) if role is Role.TYPE else tuple(filter(None, str(value).split(ARRAY_DELIMITER)))


class TableSource:
    """The import ``Source`` for groups of Parquet and Arrow files."""

    def __init__(self, nodes: Sequence[TableGroup], relationships: Sequence[TableGroup]) -> None:
        require_pyarrow("Reading Parquet and Arrow")
        self._nodes = nodes
        self._relationships = relationships
        # Summing the sizes also validates every header before anything is loaded.
        self.files = [file for group in (*nodes, *relationships) for file in group.files]
        self.bytes = sum(t.bytes for g in (*nodes, *relationships) for t, _ in g.tables())

    def identity(self) -> list[object]:
        groups = [
            [g.relationships, list(g.names), g.id_property or "", [file_identity(f) for f in g.files]]
            for g in (*self._nodes, *self._relationships)
        ]
        return ["tables", tables.PART_ROWS, tables.RELATIONSHIP_PART_ROWS, *groups]

    def nodes(self) -> Iterator[NodeRows]:
        return chain.from_iterable(group.parts() for group in self._nodes)  # pyright: ignore[reportReturnType]

    def relationships(self) -> Iterator[RelationshipRows]:
        return chain.from_iterable(group.parts() for group in self._relationships)  # pyright: ignore[reportReturnType]
