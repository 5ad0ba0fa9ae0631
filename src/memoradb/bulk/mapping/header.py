"""The header conventions of Neo4j's import tool, applied to CSV files and tables.

The names of Neptune (``~id``) and APOC (``_labels``) are translated to these. ``links`` completes plain headers.

=====================================  ==============================================================================
Column name                            Meaning
=====================================  ==============================================================================
``name``, ``name:type``                a property; the default type is string in CSV, and the column's in a table
``name:type[]``                        a list; in CSV its items are separated by the array delimiter
``:ID``, ``:ID(Space)``                the id by which relationships refer to the node, unique within the space
``name:ID(Space)``                     an id that is also stored as the property ``name``
``:LABEL``                             the node's labels, separated by the array delimiter
``:START_ID(Space)``, ``:END_ID(..)``  the endpoints of a relationship
``:TYPE``                              the type of a relationship
``:IGNORE``, ``name:IGNORE``           a column to skip
``name:type{key:value, ...}``          options: ``timezone`` for times, ``crs`` for points, ``id-type`` and
                                       ``label`` for ids, ``dimensions`` and ``coordinateType`` for vectors
=====================================  ==============================================================================

Several columns may share a property name if their types differ. Each row then fills one of them.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from enum import Enum
from typing import TYPE_CHECKING, Any, Final, TypeAlias

from memoradb.core.columns import Kind
from memoradb.core.errors import ArgumentError

from ..loading.storable import key_fault
from ..values.spellings import Spelling
from ..values.text_values import BLANK_TYPES, TYPES, Parser, list_parser, parser_of

if TYPE_CHECKING:
    from .nested_arrays import NestedArray

PREVIEW_ROWS: Final = 1_000
"""Rows in the preview of a table."""
ARRAY_DELIMITER: Final = ";"
"""The default separator of list items and labels."""


class Role(Enum):
    """The role of a column in an import."""

    PROPERTY = "property"
    ID = "ID"
    LABEL = "LABEL"
    START_ID = "START_ID"
    END_ID = "END_ID"
    TYPE = "TYPE"
    IGNORE = "IGNORE"
    KEY_PART = "KEY_PART"
    """It is read only to make a key together with other columns. No header can declare this."""


_ROLES: Final = {role.value: role for role in Role if role not in (Role.PROPERTY, Role.KEY_PART)}
ID_ROLES: Final = frozenset((Role.ID, Role.START_ID, Role.END_ID, Role.KEY_PART))
"""Roles whose values are read as ids."""
_KEPT: Final = frozenset((Role.PROPERTY, Role.ID))
"""Roles whose column names become property keys."""
_OF_NODES: Final = frozenset((Role.ID, Role.LABEL))
_OF_RELATIONSHIPS: Final = frozenset((Role.START_ID, Role.END_ID, Role.TYPE))
_FIELD: Final = re.compile(
    r"(?P<name>.*?)(?::(?P<type>[A-Za-z_]+)(?P<array>\[\])?(?:\((?P<space>[^()]*)\))?(?:\{(?P<options>[^{}]*)\})?\s*)?",
    re.DOTALL,
)


@dataclass(frozen=True, slots=True)
class Field:
    """A parsed column header: its role and, for a property, its name and type."""

    name: str
    role: Role = Role.PROPERTY
    type: str | None = None
    """One of ``text_values.TYPES``, or None if the header declares no type."""
    array: bool = False
    space: str = ""
    options: Mapping[str, str] = field(default_factory=dict)
    is_guessed: bool = False
    """Whether a CSV reader takes the type from the values."""
    spelling: Spelling | None = None
    """How the values are written, if not in the standard way."""
    key_of: str | None = None
    """The id space in which this column, besides its role, identifies the row's node."""
    is_other_key: bool = False
    """Whether it is one of the header's ``other_keys``."""
    is_input: bool = False
    """Whether a column of the header's ``mapping`` is derived from it."""
    split: str = ""
    """For an endpoint, the separator between several ids in one text."""
    skips_unknown: bool = False
    """For an endpoint, whether rows that name no node are left out without being bad."""
    selects: bool = False
    """Whether rows without this id belong to something else, rather than being bad."""
    nulls: frozenset[str] = frozenset()
    """With ``selects``, the texts that count as no id."""
    creates_nodes: bool = False
    """Whether this endpoint's id space has no table, so that its distinct values become the nodes."""
    is_fallback: bool = False
    """Whether this endpoint got its id space without an option or a header that names it."""

    @property
    def is_key(self) -> bool:
        """Whether this property identifies the row's node in some id space."""
        return self.key_of is not None or self.is_other_key or self.is_input

    @property
    def early_split(self) -> str:
        """The ``split``, unless another key needs the whole text. A reader may apply it if that is faster."""
        return "" if self.is_key else self.split

    @property
    def keeps_nesting(self) -> bool:
        """Whether a reader must pass on lists and maps as they are, since their JSON text could pass for an id."""
        return self.role in ID_ROLES or self.key_of is not None or self.is_input


IGNORED: Final = Field("", Role.IGNORE)


@dataclass(frozen=True, slots=True)
class RowMapping:
    """What a plan does to a file's rows before they become elements. Positions are those of ``Header.all_fields``."""

    array: NestedArray | None = None
    """The array whose items take the place of the rows."""
    members: Mapping[int, str] = field(default_factory=dict)
    """The derived columns that are members of those items, with their paths."""
    combinations: Mapping[int, tuple[int, ...]] = field(default_factory=dict)
    """The derived columns that are keys, with the columns that they combine."""
    fields: Sequence[Field] = ()
    """The fields of the derived columns. Until a plan is applied in full, they are at the end of the header's own."""
    other_keys: Mapping[str, tuple[int, ...]] = field(default_factory=dict)
    """The further id spaces of the nodes, each with the columns of its ids. Unlike a key, they may be missing."""
    has_chosen_columns: bool = False
    merges: bool = False
    """Whether rows with equal keys are one node. For a foreign key, this is said of its table."""
    is_reversed: bool = False
    """Whether the start and the end of the relationships are exchanged."""


NO_MAPPING: Final = RowMapping()


@dataclass(slots=True, eq=False)
class Header:
    """How to read one file as nodes or as relationships."""

    origin: Any
    """The reader's own object for the file."""
    where: str
    """The first file of the group, for notes."""
    columns: Sequence[str]
    fields: list[Field]
    names: tuple[str, ...]
    """The labels or the type common to all rows."""
    relationships: bool
    at: str
    """The file and line of the header, for errors."""
    is_reread: bool = False
    """Whether the same rows are also read as nodes."""
    first_row_key: int | None = None
    """If the rows are identified by their positions rather than by a column, the id of the first."""
    sample_rows: int | None = None
    """If given, a reader may keep only the ``spread`` of so many rows of each part."""
    is_preview: bool = False
    """Whether the caller needs only the first rows, so that the first part may be short."""
    files: Sequence[Any] = ()
    """All files of its group. The headers of one group have the same object."""
    has_header_line: bool = True
    other_label: str = ""
    """The label with or without the prefix that all tables share, whichever ``names`` does not have."""
    entry: Any = None
    """The entry of the plan that has completed it."""
    mapping: RowMapping = NO_MAPPING

    @property
    def all_fields(self) -> list[Field]:
        """The fields of the file's columns, followed by those of the derived columns."""
        return [*self.fields, *self.mapping.fields]

    @property
    def declared_labels(self) -> list[str]:
        """The labels in the options of its id column."""
        return [one.options["label"] for one in self.fields if one.options.get("label")]

    def place(self, role: Role) -> int | None:
        """Return the position of the column with a role."""
        return next((i for i, one in enumerate(self.fields) if one.role is role), None)

    @property
    def shown(self) -> str:
        """The column names, for messages."""
        return ", ".join(f"`{name}`" for name in self.columns)[:500]


_NEPTUNE: Final = {"~id": ":ID", "~label": ":LABEL", "~from": ":START_ID", "~to": ":END_ID"}
_NEPTUNE_EDGES: Final = _NEPTUNE | {"~id": ":IGNORE", "~label": ":TYPE"}
_APOC: Final = {
    "_id": Field("", Role.ID, selects=True),
    "_labels": Field("", Role.LABEL, options={"separator": ":"}),
    "_start": Field("", Role.START_ID, selects=True),
    "_end": Field("", Role.END_ID, selects=True),
    "_type": Field("", Role.TYPE),
}
_ALIASES: Final = {"bool": "boolean", "integer": "long"}


def is_annotated(columns: Sequence[str]) -> bool:
    """Return whether any column declares a role or a type."""
    types = {(found["type"] or "").lower() for name in columns if (found := _FIELD.fullmatch(name.strip()))}
    return any(t in TYPES or t in _ALIASES or t.upper() in _ROLES for t in types) or any(c in _NEPTUNE for c in columns)


def is_apoc(columns: Sequence[str]) -> bool:
    """Return whether ``apoc.export.csv`` wrote the header. Exports may have properties with the same names."""
    names = {name.partition(":")[0] for name in columns}
    return "" not in names and (names >= {"_id", "_labels"} or names >= {"_start", "_end", "_type"})


def parse_field(text: str, where: str) -> Field:
    """Parse one column header. ``where`` prefixes error messages.

    Raises:
        ArgumentError: the type is unknown or the header is malformed.

    >>> parse_field(":ID(Person)", "f").space, parse_field("a:b:double[]", "f").name
    ('Person', 'a:b')
    """
    found = _FIELD.fullmatch(text)
    assert found is not None
    name, type, array, space, options = found.group("name", "type", "array", "space", "options")
    if type is None:
        if not name:
            raise ArgumentError(f"{where}: a column has no name.", hint="`:IGNORE` leaves a column out.")
        return Field(name)
    role = _ROLES.get(type.upper())
    parsed = _options(options or "", where, _OPTIONS_OF_IDS if role is Role.ID else _OPTIONS.get(type.lower(), ()))
    if role is not None:
        if array or (space and role in (Role.LABEL, Role.TYPE, Role.IGNORE)):
            raise ArgumentError(f"{where}: `{text}` is no column that there can be.")
        return Field(name.strip(), role, None, space=space or "", options=parsed)
    kind = _ALIASES.get(type.lower(), type.lower())
    if kind not in TYPES or space not in (None, "single", "set"):
        raise ArgumentError(
            f"{where}: `{text}` has an unknown type `{type}`.",
            hint=f"Types are {', '.join(TYPES)}. If the colon is part of the name, write `{text}:string`.",
        )
    if not name:
        raise ArgumentError(f"{where}: a column of type `{type}` has no name.")
    if kind == "vector":
        _check_vector_options(parsed, where)
    return Field(name, Role.PROPERTY, kind, bool(array), options=parsed)


_OPTIONS: Final = {
    "time": ("timezone",),
    "datetime": ("timezone",),
    "point": ("crs",),
    "vector": ("coordinatetype", "dimensions"),
}
_COORDINATE_TYPES: Final = ("byte", "short", "int", "long", "float", "double")
_OPTIONS_OF_IDS: Final = ("id-type", "label")


def _options(text: str, where: str, known: Sequence[str]) -> dict[str, str]:
    found: dict[str, str] = {}
    for part in text.split(","):
        if part.strip():
            key, mark, value = part.partition(":")
            if not mark:
                raise ArgumentError(f"{where}: an option is written {{name:value}}, not {{{text}}}.")
            name = key.strip().lower()
            if name not in known:
                offered = f"there is {', '.join(known)}" if known else "such a column has none"
                raise ArgumentError(f"{where}: there is no option `{name}` here; {offered}.")
            found[name] = value.strip().strip("'\"")
    return found


def _check_vector_options(options: Mapping[str, str], where: str) -> None:
    if not re.fullmatch(r"[1-9][0-9]{0,8}", dimensions := options.get("dimensions", "1")):
        raise ArgumentError(f"{where}: `dimensions` must be a positive integer, not `{dimensions}`.")
    if (coordinates := options.get("coordinatetype", "float")).lower() not in _COORDINATE_TYPES:
        raise ArgumentError(
            f"{where}: there is no coordinate type `{coordinates}`.", hint=f"Types are {', '.join(_COORDINATE_TYPES)}."
        )
    if coordinates.lower() in ("int", "long", "double"):
        raise ArgumentError(
            f"{where}: vectors have 32-bit floats, which cannot hold every `{coordinates}`.",
            hint=f"Write `coordinateType:float` to round them, or the type `{coordinates.lower()}[]` to keep them.",
        )


def parse_headers(
    origin: object,
    where: str,
    columns: Sequence[str],
    names: tuple[str, ...],
    relationships: bool,
    note: Callable[[str], None],
    at: str,
) -> list[Header]:
    """Parse a file's column names. A file of APOC has two headers, one for nodes and one for relationships.

    Raises:
        ArgumentError: a column is malformed, or has an unknown type although others declare theirs.
    """
    is_plain, from_apoc = not is_annotated(columns), is_apoc(columns)
    from_neptune = any(c in _NEPTUNE for c in columns) and not any(c.startswith(":") for c in columns)
    fields: list[Field] = []
    with_colons: list[str] = []
    for number, name in enumerate(columns, 1):
        place = f"{at}, column {number}"
        if from_apoc and name.partition(":")[0] in _APOC:
            one = _APOC[name.partition(":")[0]]
        elif from_neptune:
            name = (_NEPTUNE_EDGES if relationships else _NEPTUNE).get(name, name)
            one = parse_field(name.replace("(set)[]", "[]").replace("\\:", ":"), place)
            if one.type == "date" and not one.array:  # Neptune's Date may have a time
                one = Field(one.name, is_guessed=True)
        elif is_plain and (found := _FIELD.fullmatch(name)) and found["name"] and found["type"]:
            one = Field(name, is_guessed=True)
            with_colons.append(name)
        else:
            one = replace(parse_field(name, place), is_guessed=is_plain)
        if relationships and name == ":ID" and any(c.startswith(":START_ID") for c in columns):
            one = IGNORED  # Neptune's openCypher form
            note(f"{where}: the ids of relationships are not stored")
        if re.search(r"(?i):vector\{[^}]*$", name):
            note(
                f"{place}: the header `{name}` ends inside its braces; if it contains a comma, put it in double quotes"
            )
        if label := one.options.get("label"):
            names = tuple(dict.fromkeys((*names, label)))
        fields.append(one)
    if with_colons:  # the note shows a misspelt type
        note(f"{where}: a colon that no known type follows is part of the name, as in `{with_colons[0]}`")
    header = Header(origin, where, columns, fields, names, relationships, at)
    if from_apoc or from_neptune:
        ids = "" if relationships else " unless you pass --id-property NAME"
        note(f"{where}: the header is {'APOC' if from_apoc else 'Neptune'}'s; its ids are not stored{ids}")
    start = header.place(Role.START_ID)
    if not from_apoc or start is None or header.place(Role.ID) is None:
        return [header]
    edges = replace(header, fields=[IGNORED] * start + fields[start:], relationships=True)
    header.fields[start:] = [IGNORED] * (len(fields) - start)
    return [edges] if relationships else [header, replace(edges, names=(), is_reread=True)]


def check_header(header: Header, ends_hint: str) -> None:
    """Raise ``ArgumentError`` if a column is missing, duplicated or not allowed in this kind of file."""
    fields, where, relationships = header.fields, header.at, header.relationships
    wrong = _OF_NODES if relationships else _OF_RELATIONSHIPS
    for number, one in enumerate(fields, 1):
        if one.role in wrong:
            kind = "relationships" if relationships else "nodes"
            raise ArgumentError(
                f"{where}, column {number}: a file of {kind} has no column :{one.role.value}.",
                hint=f"Pass the file as {'--nodes' if relationships else '--relationships'}.",
            )
        fault = key_fault(one.name) if one.name and one.role in _KEPT else None
        if fault is not None:
            raise ArgumentError(f"{where}, column {number}: {fault}.")
    for role in (Role.ID, Role.START_ID, Role.END_ID, Role.TYPE, Role.LABEL):
        count = sum(one.role is role for one in fields)
        if count > 1:
            raise ArgumentError(f"{where}: there are {count} columns :{role.value}; there can be one.")
        if not count and role in (Role.START_ID, Role.END_ID) and relationships:
            raise ArgumentError(
                f"{where}: a file of relationships needs a column :{role.value}; found {header.shown}.",
                hint=ends_hint,
            )
    if relationships and not header.names and header.place(Role.TYPE) is None:
        raise ArgumentError(
            f"{where}: nothing says the type of the relationships.",
            hint="Give one with the files, as TYPE=FILE, or a column :TYPE.",
        )
    seen: set[tuple[str, str | None, bool]] = set()
    for one in fields:
        if one.role is Role.PROPERTY:
            if (one.name, one.type, one.array) in seen:
                raise ArgumentError(
                    f"{where}: the column `{one.name}` is there twice.", hint="Rename one, or add :IGNORE to it."
                )
            seen.add((one.name, one.type, one.array))


def reader_of(field: Field, array_delimiter: str) -> Parser:
    """Return the parser for a column's cells. Blank cells are null, except in string, bytes and list columns.

    >>> reader_of(Field("age", type="int"), ";")(" "), reader_of(Field("ages", type="int", array=True), ";")("1;2")
    (None, [1, 2])
    """
    parser = parser_of(field.type or "string", field.options)
    if field.array:
        return list_parser(parser, array_delimiter)
    if field.type in BLANK_TYPES:
        return parser
    standard = field.spelling.standard if field.spelling else str
    return lambda text: parser(standard(text)) if text.strip(" \t") else None


# --- writing -----------------------------------------------------------------

Slot: TypeAlias = tuple[str, str, bool]
"""An exported column: (property key, type, is list)."""

COLUMN_TYPES: Final = {Kind.INTEGER: "long", Kind.FLOAT: "double", Kind.BOOLEAN: "boolean"}
"""The header type for each kind of ``TypedColumn``."""


def slot_name(slot: Slot) -> str:
    """Return the header of an exported column.

    >>> slot_name(("born", "date", False)), slot_name(("tags", "string", True))
    ('born:date', 'tags:string[]')
    """
    key, type, is_list = slot
    return f"{key}:{type}{'[]' if is_list else ''}"


def spread(count: int, most: int) -> range:
    """Return the positions of at most so many of ``count`` rows, evenly spaced.

    >>> list(spread(7, 3)), list(spread(3, 3))
    ([0, 3, 6], [0, 1, 2])
    """
    return range(0, count, max(1, -(-count // most)))
