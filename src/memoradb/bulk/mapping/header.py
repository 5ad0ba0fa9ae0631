"""The header conventions of Neo4j's import tool, applied to CSV files and tables.

The names of Neptune (``~id``) and APOC (``_labels``) are translated to these. A plan completes plain headers.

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
from typing import Any, Final, NamedTuple

from memoradb.core.errors import ArgumentError

from ..hints import Use, Word
from ..readers.table import Table
from ..values.annotations import ANNOTATED_NAME, NEPTUNE_NAMES, TYPE_ALIASES, is_annotated, is_apoc
from ..values.column_types import ColumnType
from ..values.columns import key_fault
from ..values.text_values import TYPES


class Role(Enum):
    """The role of a column in an import."""

    PROPERTY = "property"
    ID = "ID"
    LABEL = "LABEL"
    START_ID = "START_ID"
    END_ID = "END_ID"
    TYPE = "TYPE"
    IGNORE = "IGNORE"


_ROLES: Final = {role.value: role for role in Role if role is not Role.PROPERTY}
ENDS: Final = (Role.START_ID, Role.END_ID)
_KEPT: Final = frozenset((Role.PROPERTY, Role.ID))
"""Roles whose column names become property keys."""
_OF_NODES: Final = frozenset((Role.ID, Role.LABEL))
_OF_RELATIONSHIPS: Final = frozenset((Role.START_ID, Role.END_ID, Role.TYPE))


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
    """Whether the header is plain, so that the column's type and its links may be guessed."""
    selects: bool = False
    """Whether rows without this id belong to something else, rather than being bad, as in a file of APOC."""

    @property
    def column_type(self) -> ColumnType:
        """The type by which its texts are parsed."""
        return ColumnType(self.type, self.array, self.options)


IGNORED: Final = Field("", Role.IGNORE)


class Group(NamedTuple):
    """The files of one table of the user's, and what is known of them before they are opened."""

    files: Sequence[Any]
    """Paths, data frames, or the names of tables in a database."""
    names: tuple[str, ...]
    """The labels or the type common to all rows."""
    relationships: bool
    has_header_line: bool | None = None
    """None unless a plan says it."""


@dataclass(slots=True, eq=False)
class Header[T = Table]:
    """The role of each column of one table, whose rows are nodes or relationships."""

    table: T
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

    @property
    def declared_labels(self) -> list[str]:
        """The labels in the options of its id column."""
        return [one.options["label"] for one in self.fields if one.options.get("label")]

    @property
    def id_space(self) -> str:
        """The id space of a table of nodes. That of a plain table is named after its labels."""
        place = self.place(Role.ID)
        return ":".join(self.names) if place is None else self.fields[place].space

    def place(self, role: Role) -> int | None:
        """Return the position of the column with a role."""
        return next((i for i, one in enumerate(self.fields) if one.role is role), None)

    @property
    def shown(self) -> str:
        """The column names, for messages."""
        return ", ".join(f"`{name}`" for name in self.columns)[:500]


_NEPTUNE_EDGES: Final = NEPTUNE_NAMES | {"~id": ":IGNORE", "~label": ":TYPE"}
_APOC: Final = {
    "_id": Field("", Role.ID, selects=True),
    "_labels": Field("", Role.LABEL, options={"separator": ":"}),
    "_start": Field("", Role.START_ID, selects=True),
    "_end": Field("", Role.END_ID, selects=True),
    "_type": Field("", Role.TYPE),
}


def parse_field(text: str, where: str) -> Field:
    """Parse one column header. ``where`` prefixes error messages.

    Raises:
        ArgumentError: the type is unknown or the header is malformed.

    >>> parse_field(":ID(Person)", "f").space, parse_field("a:b:double[]", "f").name
    ('Person', 'a:b')
    """
    found = ANNOTATED_NAME.fullmatch(text)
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
    kind = TYPE_ALIASES.get(type.lower(), type.lower())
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


def parse_headers[T](
    table: T,
    where: str,
    columns: Sequence[str],
    names: tuple[str, ...],
    relationships: bool,
    note: Callable[[str], None],
    at: str,
) -> list[Header[T]]:
    """Parse a file's column names. A file of APOC has two headers, one for nodes and one for relationships.

    Raises:
        ArgumentError: a column is malformed, or has an unknown type although others declare theirs.
    """
    is_plain, from_apoc = not is_annotated(columns), is_apoc(columns)
    from_neptune = any(c in NEPTUNE_NAMES for c in columns) and not any(c.startswith(":") for c in columns)
    fields: list[Field] = []
    with_colons: list[str] = []
    for number, name in enumerate(columns, 1):
        place = f"{at}, column {number}"
        if from_apoc and name.partition(":")[0] in _APOC:
            one = _APOC[name.partition(":")[0]]
        elif from_neptune:
            name = (_NEPTUNE_EDGES if relationships else NEPTUNE_NAMES).get(name, name)
            one = parse_field(name.replace("(set)[]", "[]").replace("\\:", ":"), place)
            if one.type == "date" and not one.array:  # Neptune's Date may have a time
                one = Field(one.name, is_guessed=True)
        elif is_plain and (found := ANNOTATED_NAME.fullmatch(name)) and found["name"] and found["type"]:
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
    header = Header(table, where, columns, fields, names, relationships, at)
    if from_apoc or from_neptune:
        ids = "" if relationships else f" unless you pass {Use('id_property', Word('NAME'))}"
        note(f"{where}: the header is {'APOC' if from_apoc else 'Neptune'}'s; its ids are not stored{ids}")
    start = header.place(Role.START_ID)
    if not from_apoc or start is None or header.place(Role.ID) is None:
        return [header]
    edges = replace(header, fields=[IGNORED] * start + fields[start:], relationships=True)
    header.fields[start:] = [IGNORED] * (len(fields) - start)
    return [edges] if relationships else [header, replace(edges, names=(), is_reread=True)]


def check_header(header: Header[Any], ends_hint: str) -> None:
    """Raise ``ArgumentError`` if a column is missing, duplicated or not allowed in this kind of file."""
    fields, where, relationships = header.fields, header.at, header.relationships
    wrong = _OF_NODES if relationships else _OF_RELATIONSHIPS
    for number, one in enumerate(fields, 1):
        if one.role in wrong:
            kind = "relationships" if relationships else "nodes"
            raise ArgumentError(
                f"{where}, column {number}: a file of {kind} has no column :{one.role.value}.",
                hint=f"Pass the file as {Use('nodes' if relationships else 'relationships')}.",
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


def headers_of(table: Table, group: Group, *, is_examined: bool = True) -> list[Header]:
    """Return what a table's column names say. Unless it ``is_examined``, nothing will be guessed from plain ones.

    Raises:
        ArgumentError: a name is malformed, or a column that is not ignored has a type that cannot be read.
    """
    columns = table.columns
    if table.has_annotations:
        headers = parse_headers(table, table.where, columns, group.names, group.relationships, table.note, table.at)
    else:
        fields = [Field(name, is_guessed=is_examined) for name in columns]
        headers = [Header(table, table.where, columns, fields, group.names, group.relationships, table.at)]
    for header in headers:
        for place in table.row_numbers:
            header.fields[place] = IGNORED
        for place, one in enumerate(header.fields):
            if one.role not in (Role.IGNORE, Role.LABEL, Role.TYPE):
                table.check(place)
    return headers


def without_rereads[H: Header[Any]](headers: Sequence[H]) -> list[H]:
    """Leave out the relationships of a file of APOC if it is given as relationships too."""
    given_twice = {header.where for header in headers if header.relationships and not header.is_reread}
    return [header for header in headers if not (header.is_reread and header.where in given_twice)]
