"""Give the headers of some files the roles that a plan says. Nothing is guessed here, and no value is read."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Final

from memoradb.core.errors import ArgumentError

from .header import IGNORED, Field, Header, Role, check_header, parse_field
from .ids import ANY_SPACE
from .links import ENDS, foreign_key_header, id_space, key_place, number_rows, set_key, without_rereads
from .names import plain_name
from .plan import ColumnName, Entry, ForeignKey, Nodes, Plan, Relationships, TableEntry, names_in
from .wording import did_you_mean

Tables = Mapping[TableEntry, Sequence[Header]]
"""The headers of the files of each entry, as their reader has parsed them."""

_NAME_THE_ENDS: Final = "Name both endpoints with `from`, `from_column`, `to` and `to_column`."


def apply(plan: Plan, tables: Tables) -> list[Header]:
    """Complete the headers in place, and return them with one more for each foreign key.

    Raises:
        ArgumentError: the plan does not fit the files.
    """
    applier = _Applier(plan, tables)
    for entry in plan.tables:
        for header in tables[entry]:
            applier.complete(entry, header)
    for entry in plan.relationships:
        for header in tables[entry]:
            applier.set_ends(entry, header)
    headers = without_rereads([header for entry in plan.tables for header in tables[entry]])
    for header in headers:
        try:
            check_header(header, _NAME_THE_ENDS)
        except ArgumentError as error:
            raise _error(header.entry, error.message, error.hint) from None
    return [*headers, *(header for entry in plan.foreign_keys for header in applier.foreign_key(entry))]


def indexed_keys(
    headers: Sequence[Header], value_properties: Mapping[str, str], id_property: str | None
) -> list[tuple[str, str]]:
    """Return the label and property of each key that completed headers store."""
    keys: dict[tuple[str, str], None] = {}
    for header in headers:
        for field in header.fields:
            if field.creates_nodes:
                keys[field.space, value_properties[field.space]] = None
            elif header.names and not header.relationships and (field.role is Role.ID or field.is_key):
                if name := field.name or id_property:
                    keys[header.names[0], name] = None
    return list(keys)


class _Applier:
    def __init__(self, plan: Plan, tables: Tables) -> None:
        self._plan = plan
        self._nodes = [header for entry in plan.nodes for header in tables.get(entry, ()) if not header.relationships]
        self._new = [entry.label for entry in plan.nodes if not entry.files]

    def complete(self, entry: Nodes | Relationships, header: Header) -> None:
        """Set what concerns one table alone."""
        header.entry = entry
        if header.is_reread:  # the relationships in a file of APOC
            return
        for name, type in entry.types.items():
            self._set_type(entry, header, _place(entry, header, name), type)
        if isinstance(entry, Nodes):
            header.names = tuple(dict.fromkeys((*names_in(entry.label), *header.declared_labels)))
            if entry.key is not None and header.place(Role.ID) is not None:
                raise _error(entry, "the header declares the ids.", "Leave out `key`.")
            if entry.key is not None:
                set_key(header, _place(entry, header, entry.key))
        else:
            header.relationships, header.names = True, names_in(entry.type)
            if entry.type_column is not None:
                place = _place(entry, header, entry.type_column)
                header.fields[place] = Field(header.fields[place].name, Role.TYPE)

    def _set_type(self, entry: Entry, header: Header, place: int, type: str) -> None:
        if type.lower() == "ignore":
            header.fields[place] = IGNORED
            return
        if self._plan.settings.format == "jsonl":
            raise _error(entry, "JSON has its own types.", "Use `guess_types`, `dates` or `vectors`.")
        field = parse_field(f"{header.fields[place].name}:{type}", entry.at)
        if field.role is not Role.PROPERTY or field.type is None:
            raise _error(entry, f"`{type}` is no type.", 'Write one such as "string", "long", "date" or "ignore".')
        header.fields[place] = field

    def set_ends(self, entry: Relationships, header: Header) -> None:
        """Let both endpoints of a table refer to their nodes."""
        sides = (
            (entry.source, entry.source_column, entry.source_key),
            (entry.target, entry.target_column, entry.target_key),
        )
        for role, (nodes, column, key) in zip(ENDS, sides, strict=True):
            if column is not None:
                place = _place(entry, header, column)
                if header.fields[place].role in ENDS:
                    raise _error(entry, f"`{column}` is an endpoint already.", _NAME_THE_ENDS)
                end = Field(header.fields[place].name, role)
                header.fields[place] = self._referring(entry, end, nodes or "", key)
            elif nodes is not None and (place := header.place(role)) is not None:
                header.fields[place] = self._referring(entry, header.fields[place], nodes, key)

    def foreign_key(self, entry: ForeignKey) -> Iterator[Header]:
        """Yield the headers that read a foreign key's tables again, as relationships."""
        if not (tables := self._labelled(entry.source)):
            raise self._unknown_label(entry, entry.source)
        if not entry.type:
            raise _error(entry, "`type` is empty.", "Give the relationships a type, such as BELONGS_TO.")
        for header in tables:
            place = _place(entry, header, entry.column)
            end = Field(header.columns[place], Role.END_ID, selects=True, nulls=frozenset(entry.null))
            end = self._referring(entry, end, entry.target, entry.target_key)
            if key_place(header) is None:
                number_rows(header, self._nodes.index(header))
            yield replace(foreign_key_header(header, entry.type, place, end), entry=entry)

    def _labelled(self, label: str) -> list[Header]:
        return [header for header in self._nodes if label in (*header.names, ":".join(header.names), id_space(header))]

    def _referring(self, entry: Entry, end: Field, nodes: str, key: ColumnName | None) -> Field:
        """Return an endpoint that refers to the nodes with a label or id space, by their key or by another column."""
        if nodes == ANY_SPACE:
            return replace(end, space=nodes)
        tables = [header for header in self._nodes if id_space(header) == nodes]
        if not tables and nodes in self._plan.settings.match:
            return replace(end, space=nodes)
        if not (tables := tables or self._labelled(nodes)):
            if nodes not in self._new:
                raise self._unknown_label(entry, nodes)
            return replace(end, space=nodes, creates_nodes=True)
        if key is not None:
            return replace(end, space=_by_other_key(entry, tables, key))
        space = id_space(tables[0])
        if any(key_place(header) is None for header in tables if id_space(header) == space):
            hint = "Give its entry a `key`, or name its column here with `to_key` or `from_key`."
            raise _error(entry, f"`{nodes}` has no key to refer to.", hint)
        return replace(end, space=space)

    def _unknown_label(self, entry: Entry, label: str) -> ArgumentError:
        if not label:
            return _error(entry, "an endpoint has no label.", _NAME_THE_ENDS)
        known = [name for header in self._nodes for name in (*header.names, id_space(header)) if name]
        hint = did_you_mean(label, [*known, *self._new, *self._plan.settings.match], "labels")
        hint += " To make nodes of the values, add the label to `nodes`, without files."
        return _error(entry, f"no entry of `nodes` has the label `{label}`.", hint)


def _by_other_key(entry: Entry, tables: Sequence[Header], key: ColumnName) -> str:
    """Let a column identify some nodes besides their key, and return the id space of its values."""
    space = f"{id_space(tables[0])}.{tables[0].columns[_place(entry, tables[0], key)]}"
    for header in tables:
        place = _place(entry, header, key)
        if place == key_place(header):
            return id_space(header)
        if header.fields[place].role is not Role.PROPERTY:
            raise _error(entry, f"`{key}` is not stored, so nothing can refer to it.", None)
        header.fields[place] = replace(header.fields[place], other_key_of=space)
    return space


def _place(entry: Entry, header: Header, column: ColumnName) -> int:
    """Return the position of a column. The files of one table may spell its name in different ways."""
    if isinstance(column, int):
        if 1 <= column <= len(header.columns):
            return column - 1
    else:
        names = [field.name for field in header.fields]
        for spellings in (header.columns, names):
            if column in spellings:
                return spellings.index(column)
        if plain_name(column) and plain_name(column) in (plain_names := list(map(plain_name, names))):
            return plain_names.index(plain_name(column))
    raise _error(entry, f"{header.where} has no column `{column}`.", did_you_mean(column, header.columns, "columns"))


def _error(entry: Entry, problem: str, hint: str | None) -> ArgumentError:
    return ArgumentError(f"{entry.at}: {problem}" if entry.at else problem, hint=hint)
