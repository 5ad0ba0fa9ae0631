"""The description of a graph that is stored as Parquet tables.

A node stands in the table of each of its labels; the nodes without labels have a table with the name ``""``. A
relationship stands in one table of its type. The lowering trusts the description: ids are unique and not null, both
ends of every relationship exist unless its table says otherwise, and a flag that is false is false for every row.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Final, Self

from msgspec import Struct
from msgspec.structs import replace

from memoradb.core.semantics import type_name
from memoradb.core.temporal.calendar import DAY_NS, DAY_SECONDS, SECOND_NS
from memoradb.core.temporal.datetimes import Date, DateTime, LocalDateTime
from memoradb.core.temporal.duration import MONTH_DAYS, Duration
from memoradb.core.values import Value

ENCODED: Final = "ENCODED"
"""The type of a binary column that holds ``serde.encode(value)``, for values that no other column can hold."""

PARTS: Final = {
    "DATE": (),
    "LOCAL DATETIME": ("nanos",),
    "ZONED DATETIME": ("nanos", "offset", "zone"),
    "DURATION": ("months", "days", "nanos"),
}
"""For each type of time, what stands in columns beside its own; see ``split_time``."""

PLAIN: Final = ("BOOLEAN", "INTEGER", "FLOAT", "STRING")

LISTED: Final = (*PLAIN, *PARTS)
"""The types of which a column can hold lists."""

EXACT_MAX: Final = 1 << 53
"""The magnitude up to which every integer is a float."""

DAYS: Final = range(-719_162, 2_932_897)
"""The days since 1970 that a column of dates or timestamps holds: the years 1 to 9999, as in Python."""

SECOND_US: Final = 1_000_000

MONTH_SECONDS: Final = int(MONTH_DAYS * DAY_SECONDS)
"""The mean length of a month, by which durations are sorted and divided."""


class Column(Struct, frozen=True, omit_defaults=True):
    """The values of one property key that have one type. A row has a value in at most one column of a key.

    ``type`` is a result of ``column_type``. The column is cast when it is read, so it may be narrower in the files.
    """

    name: str
    key: str
    type: str
    nan: bool = False
    """Whether a float, or a float in a list, may be NaN."""
    large: bool = False
    """Whether an integer, or an integer in a list, may be beyond ``EXACT_MAX``."""
    parts: dict[str, str] = {}
    """The name of the column for each of the ``PARTS`` that some value has. Beside lists, it has lists."""
    zones: tuple[str, ...] = ()
    """The names in the column of zones."""


class Id(Struct, frozen=True, omit_defaults=True):
    """How a column gives ids: its integer plus ``offset``, which keeps apart the keys of different tables.

    With ``salt`` the column holds strings, and the integer is the first 15 hexadecimal digits of the MD5 of
    ``salt + value``.
    """

    column: str
    offset: int = 0
    salt: str | None = None


class File(Struct, frozen=True, omit_defaults=True):
    """A Parquet file. ``path`` is absolute, a URL, or relative to ``Schema.location``."""

    path: str
    rows: int = 0
    fixed: dict[str, str | int | None] = {}
    """The table's columns that the file lacks, each with its value in all rows: null, or a partition's value.

    A datetime with a zone is given in microseconds. The name of that zone can stand here too, as one of its ``parts``.
    """
    types: dict[str, str] = {}
    """The stored type of each column that has several in the table. An engine would give all files that of one."""
    long_decimals: tuple[str, ...] = ()
    """The columns with decimals of more digits than a float has, which engines round correctly only from text."""
    has_uuids: bool = False
    """Whether a column has Parquet's type for UUIDs, which keeps Spark from reading the file."""


class Table(Struct, frozen=True, kw_only=True, omit_defaults=True):
    """What the tables of nodes and of relationships share. ``name`` is the label or type."""

    name: str
    files: tuple[File, ...] = ()
    columns: tuple[Column, ...] = ()

    @property
    def rows(self) -> int:
        """The number of rows."""
        return sum(file.rows for file in self.files)

    def relocated(self, address: Callable[[str], str]) -> Self:
        """Return the table with the ``address`` of each file in place of its path."""
        return replace(self, files=tuple(replace(file, path=address(file.path)) for file in self.files))


class NodeTable(Table, frozen=True, kw_only=True, omit_defaults=True):
    """All nodes with one label."""

    id: Id = Id("_id")
    labels: str | None = "_labels"
    """The column with the list of all labels of a node; None if no node has another label."""
    home: str | None = "_home"
    """The column that is true in exactly one of a node's tables; None if it would be true in all rows."""


class RelationshipTable(Table, frozen=True, kw_only=True, omit_defaults=True):
    """Relationships of one type; a type may have several tables."""

    id: Id | None = Id("_id")
    """Without a column of ids, a relationship's id is ``first_id`` plus its position in the table's files."""
    first_id: int = 0
    start: Id = Id("_src")
    end: Id = Id("_dst")
    start_labels: tuple[str, ...] = ()
    """Labels that every start node has. Each saves a join in patterns that ask for it."""
    end_labels: tuple[str, ...] = ()
    has_null_ends: bool = False
    """Whether an end is null in some rows. These are no relationships."""
    start_among: tuple[str, ...] = ()
    """If some start nodes do not exist, the tables of nodes to look in. Rows without a node are no relationships."""
    end_among: tuple[str, ...] = ()


class VectorIndex(Struct, frozen=True, omit_defaults=True):
    """A vector index by its declaration; a search compares all vectors. ``label`` may be a relationship type."""

    name: str
    label: str
    key: str
    dimensions: int
    similarity: str = "cosine"
    on_relationships: bool = False


class Schema(Struct, frozen=True, omit_defaults=True):
    """A set of tables. ``uuid`` is the part of an element id that names the database."""

    nodes: tuple[NodeTable, ...] = ()
    relationships: tuple[RelationshipTable, ...] = ()
    vector_indexes: tuple[VectorIndex, ...] = ()
    uuid: str = ""
    location: str = ""
    """The folder or URL at which the engine finds the files."""

    def relocated(self, address: Callable[[str], str]) -> Schema:
        """Return the schema with the ``address`` of each path or URL in its place."""
        return replace(
            self,
            nodes=tuple(table.relocated(address) for table in self.nodes),
            relationships=tuple(table.relocated(address) for table in self.relationships),
            location=address(self.location),
        )


def column_type(value: Value) -> str:
    """Return the type of the column that holds a property's value.

    DATE is Parquet's date; LOCAL DATETIME and ZONED DATETIME are its timestamps in microseconds, the second adjusted to
    UTC. DURATION is an integer. VECTOR is a list of float32. Lists have no nulls. An empty list may stand in any of the
    key's columns of lists.

    >>> column_type(1), column_type(["a"]), column_type([]), column_type([1, 0.5])
    ('INTEGER', 'LIST<STRING>', 'LIST<>', 'ENCODED')
    """
    match value:
        case list():
            kinds = set(map(column_type, value))
            return f"LIST<{''.join(kinds)}>" if len(kinds) <= 1 and kinds.issubset(LISTED) else ENCODED
        case Date() | LocalDateTime():
            fits = value.days in DAYS
        case DateTime():
            fits = value.utc_ns() // DAY_NS in DAYS
        case str():
            fits = value.isascii() or not any("\ud800" <= character <= "\udfff" for character in value)
        case _:
            fits = type_name(value) in (*LISTED, "BYTES", "VECTOR")
    return type_name(value) if fits else ENCODED


def split_time(time: Date | LocalDateTime | DateTime | Duration) -> tuple[int, dict[str, int | str | None]]:
    """Return the number in a time's own column, and its ``PARTS``.

    The number counts days or microseconds since 1970, or a duration's seconds. ``nanos`` are the nanoseconds beyond
    it, ``offset`` is in seconds east of UTC, and ``zone`` is an IANA name or None.

    >>> split_time(DateTime(0, 1_002, -1))
    (1000001, {'nanos': 2, 'offset': -1, 'zone': None})
    """
    match time:
        case Date():
            return time.days, {}
        case LocalDateTime():
            return (time.days * DAY_NS + time.ns) // 1000, {"nanos": time.ns % 1000}
        case DateTime():
            return time.utc_ns() // 1000, {"nanos": time.ns % 1000, "offset": time.offset, "zone": time.zone or None}
        case Duration():
            return time.seconds, {"months": time.months, "days": time.days, "nanos": time.nanoseconds}


def joined_time(type: str, number: int, parts: Mapping[str, Value]) -> Value:
    """Undo ``split_time``. A part that is null counts as 0."""
    nanos, offset = parts.get("nanos") or 0, parts.get("offset") or 0
    if type == "DATE":
        return Date(number)
    if type == "DURATION":
        return Duration(parts["months"] or 0, parts["days"] or 0, number, nanos)
    days, ns = divmod(number * 1000 + nanos + offset * SECOND_NS, DAY_NS)
    return LocalDateTime(days, ns) if type == "LOCAL DATETIME" else DateTime(days, ns, offset, parts["zone"])


def part_suffix(type: str, part: str) -> str:
    """Return what the name of a column adds to that of its property. The part of a value's own column is ``""``."""
    if part:
        return f"_{part}"
    return "_seconds" if "DURATION" in type else ""
