"""Read the tables of a snapshot of a database, in batches of bounded size."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass
from functools import partial
from itertools import chain
from typing import Any, Final

from msgspec import msgpack

from memoradb.core.codec import digest
from memoradb.core.columns import Column, ListColumn
from memoradb.core.text_column import TextColumn
from memoradb.core.values import Value

from ...files.addresses import canonical
from ...files.urls import is_url
from ...hints import did_you_mean
from ...values.bad_row import BadRow
from ...values.choices import choice_of, names_in_cell
from ...values.column_types import convert_column
from ...values.columns import named
from ...values.ids import Keys
from ...values.options import ValueOptions
from ...values.text_values import Parser, text_of
from ..table import WHOLE, Batch, Expectation, Form, NoSuchTable, Reader, Scan, Selection, Table
from .snapshot import Fetch, Snapshot, TableSchema
from .values import column_of, joined, nested_column_of

PART_BYTES: Final = 1 << 23
"""The size of a part's rows as MessagePack, which is denser than the CSV of a 16 MiB block."""
_FETCH_BYTES: Final = 1 << 16
"""The size of the rows that are fetched at once. Only these are held as tuples of Python objects."""
_FETCH_GROWTH: Final = 4
"""The factor by which a fetch may exceed the one before it, since the first rows may be untypically small."""
_KINDS: Final = {
    int: "integers",
    float: "floats",
    str: "texts",
    bytes: "bytes",
    bool: "booleans",
    list: "lists",
    dict: "maps",
}


@dataclass
class _Part:
    """The rows of one part, as the pieces of each column."""

    pieces: dict[str, list[Column]]
    count: int = 0
    size: int = 0


def open_snapshot(address: str) -> Snapshot:
    """Connect to a database and begin reading it. The caller closes the result.

    Raises:
        ArgumentError: the database cannot be read.
        MissingExtra: SQLAlchemy or the driver is not installed.
    """
    if is_url(address):
        from .alchemy import AlchemySnapshot

        return AlchemySnapshot(address)
    from .sqlite import SqliteSnapshot

    return SqliteSnapshot(address)


class DatabaseReader(Reader):
    """Opens the tables of a snapshot by their names. Open all of them before reading any."""

    def __init__(self, snapshot: Snapshot, address: str, options: ValueOptions) -> None:
        super().__init__(options)
        self._address = canonical(address)
        self.snapshot = snapshot
        self._tables: dict[str, DatabaseTable] = {}
        self._linked_columns: set[tuple[str, str]] = set()
        self._checksum = b""

    def open(self, files: Sequence[Any], expectation: Expectation) -> list[Table]:
        known = [*self.snapshot.tables, *self.snapshot.derived]
        for name in files:
            if name not in known:
                raise NoSuchTable(f"the database has no table `{name}`.", hint=did_you_mean(name, known, "tables"))
            if name not in self._tables:
                schema = self.snapshot.describe(name)
                self._tables[name] = DatabaseTable(self, schema, self.snapshot.count(name))
                self._linked_columns |= _linked_columns([schema])
        return [self._tables[name] for name in files]

    def files_behind(self, given: Sequence[Any]) -> list[str]:
        return [self._address]

    def is_linked(self, table: str, column: str) -> bool:
        """Return whether a column is on either side of a foreign key of the open tables."""
        return (table, column) in self._linked_columns

    @property
    def notes(self) -> list[str]:
        notes = super().notes
        for table in self._tables.values():
            for kinds, columns in table.mixed_columns().items():
                verb = "mixes" if len(columns) == 1 else "mix"
                notes.append(f"{table.where}: {named(columns)} {verb} {kinds}; each value keeps its type")
        return notes

    def checksum(self) -> str:
        return self._checksum.hex()

    def restart_checksum(self) -> None:
        self._checksum = digest()

    def add_to_checksum(self, packed: bytes) -> None:
        """Let the checksum cover some rows."""
        self._checksum = digest(self._checksum, packed)


class DatabaseTable(Table):
    """A table or view. The database picks the selected columns, so each selection is read by itself."""

    def __init__(self, reader: DatabaseReader, schema: TableSchema, count: int) -> None:
        self._reader = reader
        self._schema = schema
        self._kinds: dict[str, set[str]] = {}
        """The kinds of values that were seen in each column."""
        self.note = reader.note
        self.where = self.at = schema.name
        self.columns = schema.columns
        self.size = count  # a database does not tell the bytes of its rows

    def mixed_columns(self) -> dict[str, list[str]]:
        """Return the columns in which the rows so far have values of several kinds, by those kinds."""
        by_kinds: dict[str, list[str]] = {}
        for column, kinds in self._kinds.items():
            if len(kinds) > 1:
                by_kinds.setdefault(" and ".join(sorted(kinds)), []).append(column)
        return by_kinds

    def read(self, selection: Selection, scan: Scan = WHOLE) -> Iterator[Batch]:
        names = self._fetched_columns(selection, scan)
        if not names:  # PostgreSQL allows such a table
            return
        nested = {self.columns[place] for place, wanted in selection.items() if wanted.form in (Form.TREES, Form.IDS)}
        rows_before = 0
        with self._reader.snapshot.select(self._schema.name, names) as fetch:
            for part in self._parts(names, nested, fetch):
                columns = {name: joined(part.pieces.pop(name)) for name in names}
                yield self._batch(columns, selection, rows_before, part.count)
                rows_before += part.count

    def _fetched_columns(self, selection: Selection, scan: Scan) -> list[str]:
        """Return the selected columns, and the primary key, by which the report of bad rows names a row."""
        if scan.counts_rows:  # the rows must come in the same order and parts each time
            return list(self.columns)
        used = [name for place, name in enumerate(self.columns) if place in selection or name in self._schema.key]
        return used or list(self.columns)

    def _parts(self, names: Sequence[str], nested: Collection[str], fetch: Fetch) -> Iterator[_Part]:
        """Yield the rows in parts, whose limits depend only on the rows. The checksum covers what was yielded."""
        part = _Part({name: [] for name in names})
        wanted = 1
        while rows := fetch(wanted):
            packed = _packed(rows)
            self._reader.add_to_checksum(packed)
            cells = list(chain.from_iterable(rows))
            for place, name in enumerate(names):
                part.pieces[name].append(self._column(name, cells[place :: len(names)], name in nested))
            part.count += len(rows)
            part.size += len(packed)
            wanted = min(_FETCH_GROWTH * wanted, 1 + _FETCH_BYTES * len(rows) // len(packed))
            if part.size >= PART_BYTES:
                yield part
                part = _Part({name: [] for name in names})
        if part.count:
            yield part

    def _column(self, name: str, cells: list[Any], is_nested: bool) -> Column:
        options = self._reader.options
        if options.cleans:
            cells = list(map(options.cleaned, cells))
        # The two sides of a foreign key may declare different types, so they are compared as they are stored.
        encoded = None if self._reader.is_linked(self._schema.name, name) else self._schema.encoded.get(name)
        return (nested_column_of if is_nested else column_of)(cells, encoded)

    def _batch(self, columns: dict[str, Column], selection: Selection, rows_before: int, count: int) -> Batch:
        def describe(row: int, reason: str) -> BadRow:
            cells = ", ".join(f"{name}: {_shown(column.item(row))}" for name, column in columns.items())
            return BadRow(self.where, rows_before + row + 1, reason, f"{{{cells}}}")

        batch = Batch(count, describe, count)
        wrong: dict[int, str] = {}
        for place, wanted in selection.items():
            name = self.columns[place]
            column = columns[name]
            if wanted.form is Form.IDS:
                batch.ids[place] = Keys.of_column(column)
            elif wanted.form is Form.NAMES:
                batch.names[place] = choice_of([names_in_cell(cell, wanted.separator) for cell in column.values()])
            elif wanted.type.name is None:
                self._kinds.setdefault(name, set()).update(_kinds_in(column))
                batch.values[place] = column
            else:
                parse = wanted.type.parser(self._reader.options.array_delimiter)
                batch.values[place] = convert_column(wanted.name, column, partial(_parsed, parse), wrong)
        return batch.without(wrong)


def _linked_columns(tables: Collection[TableSchema]) -> set[tuple[str, str]]:
    """Return the table and name of each column on either side of a foreign key."""
    linked: set[tuple[str, str]] = set()
    for table in tables:
        for reference in table.references:
            linked.update((table.name, column) for column in reference.columns)
            linked.update((reference.table, column) for column in reference.target_columns)
    return linked


def _packed(rows: Sequence[tuple[Any, ...]]) -> bytes:
    """Serialise rows, to measure and hash them."""
    try:
        return msgpack.encode(rows, enc_hook=repr)
    except OverflowError, TypeError, ValueError:  # such as a long number in JSON
        return ascii(rows).encode()


def _kinds_in(column: Column) -> set[str]:
    if isinstance(column, TextColumn):
        types: set[type] = {str}
    elif isinstance(column, ListColumn):
        types = set(map(type, column.items))
    else:
        nulls = column.nulls()
        types = {type(column.item(0 if nulls is None else int(nulls.argmin())))}
    return {_KINDS.get(one, "dates") for one in types - {type(None)}}


def _parsed(parse: Parser, value: Value) -> Value:
    """Give a value the type that the plan says, by way of its text."""
    return value if isinstance(value, list) else parse(text_of(value))


def _shown(value: Value) -> str:
    return "null" if value is None else repr(value) if isinstance(value, str | list) else text_of(value)
