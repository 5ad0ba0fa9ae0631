"""Read the tables of a snapshot of a database, in batches of bounded size."""

from __future__ import annotations

import re
from collections.abc import Callable, Collection, Iterator, Sequence
from dataclasses import dataclass, field
from functools import cached_property, partial
from itertools import chain
from operator import itemgetter
from typing import Any, Final

from msgspec import msgpack

from memoradb.core.columnar.columns import Column, ListColumn, lift
from memoradb.core.columnar.text_column import TextColumn
from memoradb.core.encoding.codec import digest
from memoradb.core.values import Value

from ...files.addresses import canonical
from ...files.urls import is_url
from ...hints import Use, did_you_mean
from ...values.bad_row import BadRow
from ...values.choices import choice_of, names_in_cell
from ...values.column_types import convert_column
from ...values.columns import named
from ...values.ids import Keys
from ...values.options import ValueOptions
from ...values.text_values import Parser, text_of
from ..table import FIRST_ADDED, WHOLE, Batch, Expectation, Form, NoSuchTable, Reader, Scan, Selection, Table
from .snapshot import Encoded, Fetch, Referred, Snapshot, TableSchema, Undecodable
from .values import column_of, joined, nested_column_of

PART_BYTES: Final = 1 << 23
"""The size of a part's rows as MessagePack, which is denser than the CSV of a 16 MiB block."""
_FETCH_BYTES: Final = 1 << 16
"""The size of the rows that are fetched at once. Only these are held as tuples of Python objects."""
_FETCH_GROWTH: Final = 4
"""The factor by which a fetch may exceed the one before it, since the first rows may be untypically small."""
_BY_DECLARATION: Final = ("date", "datetime", "boolean", "fraction")
"""The conversions in which the two sides of a foreign key may differ, although they store the same."""
_NUMBER: Final = re.compile(r"-?[0-9][0-9.e+-]*")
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

    pieces: dict[str | Referred, list[Column]]
    wrong: dict[int, str] = field(default_factory=dict)
    count: int = 0
    size: int = 0


def open_snapshot(address: str, encoding: str | None = None) -> Snapshot:
    """Connect to a database and begin reading it. The caller closes the result.

    Raises:
        ArgumentError: the database cannot be read.
        MissingExtra: SQLAlchemy or the driver is not installed.
    """
    match address.partition("://")[0].partition("+")[0] if is_url(address) else None:
        case None:
            from .sqlite import SqliteSnapshot

            return SqliteSnapshot(address, encoding)
        case "postgres" | "postgresql":
            from .postgresql import PostgresSnapshot

            return PostgresSnapshot(address)
        case "mysql" | "mariadb":
            from .mysql import MysqlSnapshot

            return MysqlSnapshot(address)
        case _:
            from .alchemy import AlchemySnapshot

            return AlchemySnapshot(address)


class DatabaseReader(Reader):
    """Opens the tables of a snapshot by their names. Open all of them before reading any."""

    def __init__(self, snapshot: Snapshot, address: str, options: ValueOptions) -> None:
        super().__init__(options)
        self._address = canonical(address)
        self.snapshot = snapshot
        self._tables: dict[str, DatabaseTable] = {}
        snapshot.choose(self._tables.keys())
        self._linked_columns: set[tuple[str, str]] = set()
        self._checksum = b""

    def open(self, files: Sequence[Any], expectation: Expectation) -> list[Table]:
        known = [*self.snapshot.tables, *self.snapshot.derived]
        for name in files:
            if name not in known:
                raise NoSuchTable(f"the database has no table `{name}`.", hint=did_you_mean(name, known, "tables"))
            if name not in self._tables:
                schema = self.snapshot.describe(name)
                self._tables[name] = DatabaseTable(self, schema)
                self._linked_columns |= _linked_columns([schema])
        return [self._tables[name] for name in files]

    def files_behind(self, given: Sequence[Any]) -> list[str]:
        return [self._address]

    def encoding_of(self, table: str, column: str) -> Encoded | None:
        """Return how to convert a column. Those on either side of a foreign key are compared as they are stored."""
        encoded = self.snapshot.describe(table).encoded.get(column)
        return None if encoded in _BY_DECLARATION and (table, column) in self._linked_columns else encoded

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

    def __init__(self, reader: DatabaseReader, schema: TableSchema) -> None:
        self._reader = reader
        self._schema = schema
        self._kinds: dict[str, set[str]] = {}
        """The kinds of values that were seen in each column."""
        self.note = reader.note
        self.where = self.at = schema.name
        self.columns = schema.columns
        self._referred: dict[int, Referred] = {}
        """The columns that ``referred_places`` has added."""
        if schema.as_text:
            types = ", ".join(f"`{name}` ({type})" for name, type in schema.as_text.items())
            self.note(f"{schema.name}: stored as text, since no other type holds their values: {types}")
        if schema.left_out:
            self.note(f"{schema.name}: left out {named(schema.left_out)}, which only the file's own program computes")

    @cached_property
    def size(self) -> int:  # pyright: ignore[reportIncompatibleVariableOverride] - it depends on the other tables
        """Its rows, since a database does not tell their bytes."""
        return self._reader.snapshot.count(self._schema.name)

    def referred_places(self, places: Sequence[int], target: Table, target_places: Sequence[int]) -> tuple[int, ...]:
        if not isinstance(target, DatabaseTable) or max(places) >= len(self.columns):
            return ()
        pairs = [(self.columns[own], target.columns[other]) for own, other in zip(places, target_places, strict=True)]
        for reference in self._schema.references:
            declared = set(zip(reference.columns, reference.target_columns, strict=False))
            if reference.table == target.where and declared == set(pairs):
                if self._reader.snapshot.is_spelled_alike(self._schema.name, reference):
                    break
                added = {
                    FIRST_ADDED - len(self._referred) - i: Referred(reference, to) for i, (_, to) in enumerate(pairs)
                }
                self._referred |= added
                return tuple(added)
        return ()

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
        added = {place: self._referred[place] for place in selection if place in self._referred}
        own = {place: wanted for place, wanted in selection.items() if place not in added}
        nested = {self.columns[place] for place, wanted in own.items() if wanted.form in (Form.TREES, Form.IDS)}
        rows_before = 0
        with self._reader.snapshot.select(self._schema.name, [*names, *added.values()]) as fetch:
            for part in self._parts(names, list(added.values()), nested, fetch):
                columns = {name: joined(part.pieces.pop(name)) for name in names}
                batch = self._batch(columns, own, rows_before, part)
                for place, referred in added.items():
                    batch.ids[place] = self._referred_ids(referred, joined(part.pieces[referred]), columns)
                yield batch.without(part.wrong)
                rows_before += part.count

    def _fetched_columns(self, selection: Selection, scan: Scan) -> list[str]:
        """Return the selected columns, and the primary key, by which the report of bad rows names a row."""
        if scan.counts_rows:  # the rows must come in the same order and parts each time
            return list(self.columns)
        used = [name for place, name in enumerate(self.columns) if place in selection or name in self._schema.key]
        return used or list(self.columns)

    def _parts(
        self, names: Sequence[str], added: Sequence[Referred], nested: Collection[str], fetch: Fetch
    ) -> Iterator[_Part]:
        """Yield the rows in parts, whose limits depend only on the rows. The checksum covers what was yielded."""
        fetched = [*names, *added]
        part = _Part({name: [] for name in fetched})
        own = itemgetter(slice(len(names)))
        packing = (lambda rows: _packed(list(map(own, rows)))) if added else _packed
        wanted = 1
        while rows := _gathered(fetch, wanted, packing):
            packed = packing(rows)
            self._reader.add_to_checksum(packed)
            cells = list(chain.from_iterable(rows))
            for place, name in enumerate(fetched):
                column = cells[place :: len(fetched)]
                if self._reader.snapshot.has_undecodable:
                    column = _without_undecodable(name, column, part)
                part.pieces[name].append(self._column(name, column, name in nested))
            part.count += len(rows)
            part.size += len(packed)
            wanted = min(_FETCH_GROWTH * wanted, 1 + _FETCH_BYTES * len(rows) // len(packed))
            if part.size >= PART_BYTES:
                yield part
                part = _Part({name: [] for name in fetched})
        if part.count:
            yield part

    def _column(self, name: str | Referred, cells: list[Any], is_nested: bool) -> Column:
        options = self._reader.options
        if options.cleans:
            cells = list(map(options.cleaned, cells))
        table, column = (self.where, name) if isinstance(name, str) else (name.reference.table, name.column)
        return (nested_column_of if is_nested else column_of)(cells, self._reader.encoding_of(table, column))

    def _referred_ids(self, referred: Referred, found: Column, own: dict[str, Column]) -> Keys:
        """Return the keys that the database has found. Where it found none, the row's value names the missing node."""
        reference = referred.reference
        if found.nulls() is not None:
            values = own[reference.columns[reference.target_columns.index(referred.column)]].values()
            found = lift([value if key is None else key for key, value in zip(found.values(), values, strict=True)])
        return _ids(self._reader.snapshot.describe(reference.table), referred.column, found)

    def _batch(self, columns: dict[str, Column], selection: Selection, rows_before: int, part: _Part) -> Batch:
        def describe(row: int, reason: str) -> BadRow:
            cells = ", ".join(f"{name}: {_shown(column.item(row))}" for name, column in columns.items())
            return BadRow(self.where, rows_before + row + 1, reason, f"{{{cells}}}")

        batch = Batch(part.count, describe, part.count)
        for place, wanted in selection.items():
            name = self.columns[place]
            column = columns[name]
            if wanted.form is Form.IDS or (self._schema.has_alike_keys and name in self._schema.key):
                batch.ids[place] = _ids(self._schema, name, column)
            if wanted.form is Form.IDS:
                continue
            if wanted.form is Form.NAMES:
                batch.names[place] = choice_of([names_in_cell(cell, wanted.separator) for cell in column.values()])
            elif wanted.type.name is None:
                self._kinds.setdefault(name, set()).update(_kinds_in(column))
                batch.values[place] = column
            else:
                parse = wanted.type.parser(self._reader.options.array_delimiter)
                batch.values[place] = convert_column(wanted.name, column, partial(_parsed, parse), part.wrong)
        return batch


def _gathered(fetch: Fetch, count: int, packing: Callable[[Any], bytes]) -> Sequence[tuple[Any, ...]]:
    """Fetch some rows, or fewer if they fill a part. Large rows may follow small ones, as in a column that is new."""
    rows = list(more := fetch(count))
    size = 0
    while more and len(rows) < count and (size := size + len(packing(more))) < PART_BYTES:
        rows += (more := fetch(count - len(rows)))
    return rows


def _without_undecodable(name: str | Referred, cells: list[Any], part: _Part) -> list[Any]:
    """Mark the rows with a text that cannot be decoded as bad. The report shows what is legible of it."""
    for row, cell in enumerate(cells):
        if type(cell) is Undecodable:
            cells[row] = cell.data.decode(errors="backslashreplace")
            if isinstance(name, str):
                part.wrong[part.count + row] = f"column `{name}` is not UTF-8; {Use('encoding')} names another encoding"
    return cells


def _ids(schema: TableSchema, name: str, column: Column) -> Keys:
    """Return the ids in a column. A text is quoted where it must differ from the number that it spells."""
    if schema.has_alike_keys and name in schema.key:
        values = column.values()
        column = lift([repr(value) if type(value) is str and _NUMBER.fullmatch(value) else value for value in values])
    return Keys.of_column(column)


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
