"""Read the tables of a plan from a snapshot of a database, in parts of bounded size."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass, field
from functools import partial
from itertools import chain
from typing import Any, Final

import numpy as np
from msgspec import msgpack

from memoradb.core.array_sets import difference_of
from memoradb.core.codec import digest
from memoradb.core.columns import Column, ListColumn
from memoradb.core.errors import ArgumentError
from memoradb.core.text_column import TextColumn
from memoradb.core.values import Value

from ...files.addresses import canonical
from ...hints import did_you_mean
from ...loading.bad_rows import BadRow
from ...mapping.conversion import mapped
from ...mapping.header import Field, Header, Role, reader_of
from ...mapping.mapper import Assembly
from ...mapping.plan import Nodes, Plan, Relationships, names_in
from ...mapping.rows import NodeRows, RelationshipRows, choice_of
from ...planning.links import Links
from ...sources.tables import LinkedSource
from ...values.columns import named
from ...values.ids import Keys
from ...values.options import ValueOptions
from ...values.text_values import Parser, text_of
from .snapshot import Fetch, Snapshot, Table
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


@dataclass(frozen=True)
class _Origin:
    """A table, with what is known of its rows."""

    table: Table
    count: int
    kinds: dict[str, set[str]] = field(default_factory=dict)
    """The kinds of values that were seen in each column."""


class DatabaseSource(LinkedSource):
    """The import ``Source`` for a database. The ``files`` of the plan's entries are names of tables."""

    def __init__(self, snapshot: Snapshot, address: str, plan: Plan, options: ValueOptions) -> None:
        """Prepare to read an open snapshot.

        Raises:
            ArgumentError: the plan does not fit the database.
        """
        self._snapshot = snapshot
        self._address = canonical(address)
        self._options = options
        self._origins: dict[str, _Origin] = {}
        self._notes: list[str] = []
        self._checksum = b""
        self.files = [self._address]
        headers = [self._header(entry, name) for entry in plan.tables for name in entry.files]
        self._linked_columns = _linked_columns([origin.table for origin in self._origins.values()])
        super().__init__(headers, Links(plan=plan), self._notes.append, options)
        self.bytes = sum(header.origin.count for header in self._headers)
        """Progress is measured in rows, since a database does not tell their size."""

    def _header(self, entry: Nodes | Relationships, name: str) -> Header:
        if name not in self._origins:
            known = [*self._snapshot.tables, *self._snapshot.derived]
            if name not in known:
                hint = did_you_mean(name, known, "tables")
                raise ArgumentError(f"{entry.at}: the database has no table `{name}`.", hint=hint)
            self._origins[name] = _Origin(self._snapshot.describe(name), self._snapshot.count(name))
        origin = self._origins[name]
        columns = origin.table.columns
        fields = [Field(column) for column in columns]  # no name is parsed: `a:int` is a name here
        is_relationships = isinstance(entry, Relationships)
        names = names_in(entry.type if is_relationships else entry.label)
        return Header(origin, name, columns, fields, names, is_relationships, name, files=entry.files)

    @property
    def notes(self) -> list[str]:
        mixed: list[str] = []
        for name, origin in self._origins.items():
            by_kinds: dict[str, list[str]] = {}
            for column, kinds in origin.kinds.items():
                if len(kinds) > 1:
                    by_kinds.setdefault(" and ".join(sorted(kinds)), []).append(column)
            for kinds, columns in by_kinds.items():
                verb = "mixes" if len(columns) == 1 else "mix"
                mixed.append(f"{name}: {named(columns)} {verb} {kinds}; each value keeps its type")
        return [*self._notes, *mixed]

    def identity(self) -> list[object]:
        tables = [[header.where, list(header.columns)] for header in self._headers]
        return ["database", self._address, PART_BYTES, tables, self._options.id_property or "", *self._linking]

    def checksum(self) -> str:
        return self._checksum.hex()

    def nodes(self) -> Iterator[NodeRows]:
        self._checksum = digest()
        return super().nodes()

    def _parts(self, header: Header) -> Iterator[NodeRows | RelationshipRows]:
        table: Table = header.origin.table
        assembly = Assembly(header, id_property=self._options.id_property)
        names = _needed_columns(header)
        if not names:  # PostgreSQL allows such a table
            return
        done = 0
        with self._snapshot.select(table.name, names) as fetch:
            for part in self._read(header, names, fetch):
                columns = {name: joined(part.pieces.pop(name)) for name in names}
                _see_kinds(header, columns)
                yield self._assembled(header, assembly, columns, done, part.count)
                done += part.count

    def _read(self, header: Header, names: Sequence[str], fetch: Fetch) -> Iterator[_Part]:
        """Yield the rows in parts, whose limits depend only on the rows. The checksum covers what was yielded."""
        part = _Part({name: [] for name in names})
        wanted = 1
        while rows := fetch(wanted):
            packed = _packed(rows)
            self._checksum = digest(self._checksum, packed)
            cells = list(chain.from_iterable(rows))
            for place, name in enumerate(names):
                part.pieces[name].append(self._column(header, name, cells[place :: len(names)]))
            part.count += len(rows)
            part.size += len(packed)
            wanted = min(_FETCH_GROWTH * wanted, 1 + _FETCH_BYTES * len(rows) // len(packed))
            if part.size >= PART_BYTES:
                yield part
                part = _Part({name: [] for name in names})
        if part.count:
            yield part

    def _column(self, header: Header, name: str, cells: list[Any]) -> Column:
        table: Table = header.origin.table
        if self._options.cleans:
            cells = list(map(self._options.cleaned, cells))
        # The two sides of a foreign key may declare different types, so they are compared as they are stored.
        is_linked = (table.name, name) in self._linked_columns
        convert = nested_column_of if header.fields[table.columns.index(name)].keeps_nesting else column_of
        return convert(cells, None if is_linked else table.encoded.get(name))

    def _assembled(
        self, header: Header, assembly: Assembly, read: dict[str, Column], done: int, count: int
    ) -> NodeRows | RelationshipRows:
        """Give the columns of a part the roles of a header. ``done`` is the number of rows before it."""
        used = {
            place: read[header.columns[place]] for place, one in enumerate(header.fields) if one.role is not Role.IGNORE
        }
        wrong: dict[int, str] = {}
        for place, column in used.items():
            one = header.fields[place]
            if one.role is Role.PROPERTY and one.type is not None:
                parse = reader_of(one, self._options.array_delimiter)
                used[place] = mapped(one.name, column, partial(_parsed, parse), wrong)
        good = difference_of(np.arange(count), np.fromiter(wrong, np.int64, len(wrong))) if wrong else None

        def describe_read(row: int, reason: str) -> BadRow:
            cells = ", ".join(f"{name}: {_shown(column.item(row))}" for name, column in read.items())
            return BadRow(header.where, done + row + 1, reason, f"{{{cells}}}")

        def describe(row: int, reason: str) -> BadRow:
            return describe_read(row if good is None else int(good[row]), reason)

        columns: dict[int, Column] = {}
        keys: dict[int, Keys] = {}
        choices: dict[int, Any] = {}
        for place, column in used.items():
            kept = column if good is None else column.take(good)
            role = header.fields[place].role
            if role is Role.PROPERTY:
                columns[place] = kept
            elif role is Role.TYPE:
                types = choice_of([(str(type),) if type else () for type in kept.values()])
                choices[place] = types.options, types.codes
            else:
                keys[place] = Keys.of_column(kept)
        bad = [describe_read(row, reason) for row, reason in sorted(wrong.items())]
        return assembly.rows(count - len(wrong), columns, keys, choices, describe, count, bad, good)


def _needed_columns(header: Header) -> list[str]:
    """Return the columns that a header uses, and the primary key, by which the report of bad rows names a row."""
    # Rows that are identified by their position must come in the same order and parts each time.
    if header.first_row_key is not None:
        return list(header.columns)
    pairs = zip(header.columns, header.fields, strict=True)
    used = [name for name, one in pairs if one.role is not Role.IGNORE or name in header.origin.table.key]
    return used or list(header.columns)


def _linked_columns(tables: Collection[Table]) -> set[tuple[str, str]]:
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


def _see_kinds(header: Header, columns: dict[str, Column]) -> None:
    """Record the kinds of values in the stored columns of a part, for the note on those that mix them."""
    for name, one in zip(header.columns, header.fields, strict=True):
        if one.role is not Role.PROPERTY or one.type is not None:
            continue
        column = columns[name]
        if isinstance(column, TextColumn):
            types: set[type] = {str}
        elif isinstance(column, ListColumn):
            types = set(map(type, column.items))
        else:
            nulls = column.nulls()
            types = {type(column.item(0 if nulls is None else int(nulls.argmin())))}
        kinds = header.origin.kinds.setdefault(name, set())
        kinds.update(_KINDS.get(one, "dates") for one in types - {type(None)})


def _parsed(parse: Parser, value: Value) -> Value:
    """Give a value the type that the plan says, by way of its text."""
    return value if isinstance(value, list) else parse(text_of(value))


def _shown(value: Value) -> str:
    return "null" if value is None else repr(value) if isinstance(value, str | list) else text_of(value)
