"""The header conventions of Neo4j's import tool, applied to CSV files and tables.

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
``name:type{key:value, ...}``          options: ``timezone`` for times, ``crs`` for points, ``id-type`` for ids
=====================================  ==============================================================================

Several columns may share a property name if their types differ. Each row then fills one of them.
"""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from enum import Enum
from typing import Final, TypeAlias

from memoradb.core.columns import Kind
from memoradb.core.errors import ArgumentError

from .storable import key_fault
from .text_values import BLANK_TYPES, TYPES, Parser, list_parser, parser_of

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


_ROLES: Final = {role.value: role for role in Role if role is not Role.PROPERTY}
_KEPT: Final = frozenset((Role.PROPERTY, Role.ID))
"""Roles whose column names become property keys."""
_OF_NODES: Final = frozenset((Role.ID, Role.LABEL))
_OF_RELATIONSHIPS: Final = frozenset((Role.START_ID, Role.END_ID, Role.TYPE))
_FIELD: Final = re.compile(
    r"(?P<name>.*?)(?::(?P<type>[A-Za-z_]+)(?P<array>\[\])?(?:\((?P<space>[^()]*)\))?(?:\{(?P<options>[^{}]*)\})?)?",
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
        return Field(name, role, None, space=space or "", options=parsed)
    kind = type.lower()
    if kind not in TYPES or space is not None:
        raise ArgumentError(f"{where}: `{text}` has an unknown type `{type}`.", hint=f"Types are {', '.join(TYPES)}.")
    if not name:
        raise ArgumentError(f"{where}: a column of type `{type}` has no name.")
    return Field(name, Role.PROPERTY, kind, bool(array), options=parsed)


_OPTIONS: Final = {"time": ("timezone",), "datetime": ("timezone",), "point": ("crs",)}
_OPTIONS_OF_IDS: Final = ("id-type",)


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


def parse_header(names: Sequence[str | None], where: str, relationships: bool) -> list[Field]:
    """Parse and validate the header of a node or relationship file.

    Raises:
        ArgumentError: a column has an unknown type, or is missing, duplicated or not allowed in this kind of file.
    """
    fields = [parse_field(name or "", f"{where}, column {i}") for i, name in enumerate(names, 1)]
    wrong = _OF_NODES if relationships else _OF_RELATIONSHIPS
    for number, one in enumerate(fields, 1):
        if one.role in wrong:
            kind = "relationships" if relationships else "nodes"
            raise ArgumentError(f"{where}, column {number}: a file of {kind} has no column :{one.role.value}.")
        fault = key_fault(one.name) if one.name and one.role in _KEPT else None
        if fault is not None:
            raise ArgumentError(f"{where}, column {number}: {fault}.")
    for role in (Role.ID, Role.START_ID, Role.END_ID, Role.TYPE, Role.LABEL):
        count = sum(one.role is role for one in fields)
        if count > 1:
            raise ArgumentError(f"{where}: there are {count} columns :{role.value}; there can be one.")
        if not count and role in (Role.START_ID, Role.END_ID) and relationships:
            raise ArgumentError(
                f"{where}: a file of relationships has a column :{role.value}.",
                hint="The first line of the first file names its columns.",
            )
    seen: set[tuple[str, str | None, bool]] = set()
    for one in fields:
        if one.role is Role.PROPERTY:
            if (one.name, one.type, one.array) in seen:
                raise ArgumentError(f"{where}: the column `{one.name}` is there twice.")
            seen.add((one.name, one.type, one.array))
    return fields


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
    return lambda text: parser(text) if text.strip(" \t") else None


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
