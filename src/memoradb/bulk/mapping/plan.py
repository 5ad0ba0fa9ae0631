"""The plan of an import of tables: which table becomes which label or relationship, and by which keys.

Options, guesses and declared keys make one (``planning``), ``plan_file`` saves and reads it, and ``binding`` finds the
columns that it names. The names of the fields are those of the file.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any, TypeAlias

from msgspec import Struct, field, json
from msgspec.structs import replace

from ..readers.csv.options import AUTO, CsvOptions
from ..readers.formats import Format
from ..values.options import ValueOptions

ColumnName: TypeAlias = str | int
"""A column's name, or its position from 1 if the name does not tell it from another."""
ColumnNames: TypeAlias = ColumnName | tuple[ColumnName, ...]
"""A column, or the columns that are a key together."""
StoredColumns: TypeAlias = list[ColumnName] | dict[str, ColumnName]
"""The columns that become properties. A table has each property's name with its column."""


class Settings(Struct, omit_defaults=True, forbid_unknown_fields=True):
    """How the files are read. These are the arguments of ``Database.import_csv``."""

    format: Format = "csv"
    database: str | None = None
    """A SQLite file or a URL. The ``files`` of the entries are then its tables, and the file calls them ``table``."""
    delimiter: str | None = None
    quote: str = AUTO
    """Empty for no quoting."""
    array_delimiter: str = ";"
    multiline_fields: bool | None = None
    encoding: str | None = None
    guess_types: bool | None = None
    trim: bool | None = None
    skip_lines: int | None = None
    null: list[str] = []
    dates: str | None = None
    vectors: list[str] = []
    id_type: str | None = None
    id_property: str | None = None
    match: dict[str, tuple[str, str] | str] = {}

    @staticmethod
    def of(
        format: Format,
        options: ValueOptions,
        match: Mapping[str, tuple[str, str] | str] | None,
    ) -> Settings:
        """Return the settings that give these options."""
        settings = Settings(
            format,
            array_delimiter=options.array_delimiter,
            encoding=options.encoding,
            guess_types=options.guess_types,
            trim=options.trim,
            null=list(options.nulls),
            dates=options.dates,
            vectors=list(options.vectors),
            id_type=options.id_type,
            id_property=options.id_property,
            match=dict(match or {}),
        )
        if isinstance(options, CsvOptions):
            settings.delimiter, settings.quote = options.delimiter, options.quote or ""
            settings.multiline_fields, settings.skip_lines = options.multiline, options.skip_lines
        return settings

    def options(self) -> ValueOptions:
        """Reverse ``of``. For CSV, the result is a ``CsvOptions``."""
        shared: dict[str, Any] = {
            "array_delimiter": self.array_delimiter,
            "id_type": self.id_type,
            "id_property": self.id_property,
            "guess_types": self.guess_types,
            "trim": self.trim,
            "nulls": tuple(self.null),
            "dates": self.dates,
            "vectors": tuple(self.vectors),
            "encoding": self.encoding,
        }
        if self.format != "csv":
            return ValueOptions(**shared)
        return CsvOptions(
            delimiter=self.delimiter,
            quote=self.quote or None,
            multiline=self.multiline_fields,
            skip_lines=self.skip_lines,
            **shared,
        )


class Entry(Struct, kw_only=True, omit_defaults=True, forbid_unknown_fields=True, eq=False):
    """One line of a plan."""

    at: str = ""
    """Its file and line, for errors. It is empty unless the plan was read from a file."""


class TableEntry(Entry, kw_only=True):
    """An entry that reads files of its own."""

    files: list[Any] = []
    """Paths, or data frames."""
    header: bool = True
    """False for an edge list whose first line is an edge."""
    types: dict[str, str] = {}
    """The types of the columns that are not to be guessed, as a header would have them."""
    each: str | None = None
    """The path of a nested array whose items are read as the rows."""
    columns: StoredColumns | None = None
    """By default all of them, or with ``each`` the members of the items. A key of nodes is always stored."""

    @property
    def name(self) -> str:
        """The label or the type."""
        raise NotImplementedError


class Nodes(TableEntry):
    """A table whose rows are nodes. Without files, each distinct value that refers to the label becomes a node.

    With ``columns`` or ``each``, rows with equal keys are merged. Otherwise all but the first are bad rows.
    """

    label: str = ""
    """Several are joined by colons. It is empty if a column has the labels."""
    key: ColumnNames | None = None
    """The column that identifies a row, unless the header declares one. Without files, the property for the value."""

    @property
    def name(self) -> str:
        return self.label


class Relationships(TableEntry):
    """A table whose rows are relationships. What its header declares is left out here."""

    type: str = ""
    source: str | None = field(default=None, name="from")
    """The label or id space of the start nodes."""
    source_column: ColumnNames | None = field(default=None, name="from_column")
    source_key: ColumnNames | None = field(default=None, name="from_key")
    """The column of the start nodes that has these values, if that is not their key."""
    target: str | None = field(default=None, name="to")
    target_column: ColumnNames | None = field(default=None, name="to_column")
    target_key: ColumnNames | None = field(default=None, name="to_key")
    type_column: ColumnName | None = None
    source_split: str | None = field(default=None, name="from_split")
    """The separator between several start nodes in one text."""
    target_split: str | None = field(default=None, name="to_split")
    skip_unknown: bool = False
    """Whether rows that name no node are expected, so that they are left out without being bad."""

    @property
    def name(self) -> str:
        return self.type


class ForeignKey(Entry):
    """A column of a table of nodes that links each row to the node which it names, or to each in a list."""

    type: str
    source: str = field(name="from")
    column: ColumnNames
    target: str = field(name="to")
    target_key: ColumnNames | None = field(default=None, name="to_key")
    null: list[str] = []
    """The texts that mean no link."""
    split: str | None = None
    """The separator between several keys in one text."""
    each: str | None = None
    """The path of a nested array whose items each make a link."""
    columns: StoredColumns | None = None
    """The properties of the relationships. By default they have none."""
    reverse: bool = False
    """Whether the relationships point from the ``target`` to the ``source``, which still has the column."""
    skip_unknown: bool = False
    """Whether values that name no node are expected, so that they are left out without being bad rows."""


class Doubt(Struct):
    """A link that is not made, with what the data says of it."""

    entry: ForeignKey | Relationships
    evidence: str
    is_clear: bool = False
    """Whether ``guess_links`` would make it."""


class Unlinked(Struct):
    """A column that is named like a key or holds lists, and has neither a link nor a doubt."""

    table: str
    """Its label or type."""
    column: ColumnName
    reason: str
    entry: ForeignKey | None = None
    """The entry that would link it, which may have a placeholder for its target."""
    nodes: Nodes | None = None
    """The entry that its target needs, if that has no table."""


class Plan(Struct):
    """All that an import of tables does."""

    settings: Settings = field(default_factory=Settings)
    index: bool = False
    """Whether each key gets an index."""
    nodes: list[Nodes] = []
    relationships: list[Relationships] = []
    foreign_keys: list[ForeignKey] = []
    doubts: list[Doubt] = []
    unlinked: list[Unlinked] = []

    @property
    def tables(self) -> Sequence[Nodes | Relationships]:
        """The entries that read files, in the order in which they are loaded."""
        return [*(entry for entry in self.nodes if entry.files), *self.relationships]

    def value_properties(self, default: str) -> dict[str, str]:
        """Return, for each label without files, the property that gets the value."""
        return {entry.label: str(entry.key or default) for entry in self.nodes if not entry.files}

    def identity(self) -> str:
        """Describe the entries for resuming, without their files and lines."""
        entries = [*(replace(entry, files=[]) for entry in (*self.nodes, *self.relationships)), *self.foreign_keys]
        return json.encode([replace(entry, at="") for entry in entries]).decode()


def columns_in(names: ColumnNames) -> tuple[ColumnName, ...]:
    """Return the columns of a key, whether it has one or several."""
    return (names,) if isinstance(names, str | int) else tuple(names)


def names_in(joined: str) -> tuple[str, ...]:
    """Split the ``label`` or ``type`` of an entry."""
    return tuple(filter(None, joined.split(":")))
