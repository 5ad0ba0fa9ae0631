"""Give the headers of some files the roles that a plan says. Nothing is guessed here.

Values are read only to find the members of the objects in a nested array.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Any, Final, NamedTuple

from memoradb.core.errors import ArgumentError

from ..hints import did_you_mean
from ..planning.links import ENDS, foreign_key_header, id_space, key_place, number_rows, set_key, without_rereads
from ..values.ids import ANY_SPACE
from ..values.names import plain_name
from .header import IGNORED, NO_MAPPING, Field, Header, Role, check_header, parse_field
from .nested_arrays import NestedArray, is_within
from .plan import (
    ColumnName,
    ColumnNames,
    Entry,
    ForeignKey,
    Nodes,
    Plan,
    Relationships,
    TableEntry,
    columns_in,
    names_in,
)

Tables = Mapping[TableEntry, Sequence[Header]]
"""The headers of the files of each entry, as their reader has parsed them."""

_NAME_THE_ENDS: Final = "Name both endpoints with `from`, `from_column`, `to` and `to_column`."


class _Endpoint(NamedTuple):
    """What an entry says of the start or the end of its relationships."""

    role: Role
    nodes: str | None
    column: ColumnNames | None
    key: ColumnNames | None
    split: str | None


def apply(plan: Plan, tables: Tables, read: Callable[[Header], Iterator[Any]]) -> list[Header]:
    """Return the completed headers, with one more for each foreign key. ``read`` yields the parts of a file.

    Raises:
        ArgumentError: the plan does not fit the files.
    """
    applier = _Applier(plan, tables, read)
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
    for entry in plan.foreign_keys:
        headers += applier.foreign_key(entry)
    return list(map(_for_reading, headers))


def indexed_keys(
    headers: Sequence[Header], value_properties: Mapping[str, str], id_property: str | None
) -> list[tuple[str, str]]:
    """Return the label and property of each key that completed headers store."""
    keys: dict[tuple[str, str], None] = {}
    for header in headers:
        for field in header.all_fields:
            if field.creates_nodes:
                keys[field.space, value_properties[field.space]] = None
            elif header.names and not header.relationships and _is_stored_key(header, field):
                if name := field.name or id_property:
                    keys[header.names[0], name] = None
    return list(keys)


def _is_stored_key(header: Header, field: Field) -> bool:
    array = header.mapping.array
    if array is not None and field is header.fields[array.place]:
        return False
    return field.role is Role.ID or (field.role is Role.PROPERTY and field.is_key)


class _Applier:
    def __init__(self, plan: Plan, tables: Tables, read: Callable[[Header], Iterator[Any]]) -> None:
        self._plan = plan
        self._tables = tables
        self._read = read
        self._nodes = [header for entry in plan.nodes for header in tables.get(entry, ()) if not header.relationships]
        self._new: list[str] = []
        """The labels without files."""
        self._members: dict[tuple[str, str], list[str]] = {}
        """By file and path, the members of a nested array."""
        for entry in plan.nodes:
            if entry.files:
                continue
            if entry.columns is not None or entry.each is not None or not isinstance(entry.key, str | int | None):
                problem = "a label without files has one property, for the value that refers to it."
                raise _error(entry, problem, "To take its key and `columns` from a table, name that in `files`.")
            self._new.append(entry.label)

    def complete(self, entry: Nodes | Relationships, header: Header) -> None:
        """Set what concerns one table alone."""
        header.entry = entry
        if header.is_reread:  # the relationships in a file of APOC
            return
        if entry.each is not None:
            self._add_members(entry, entry.each, header, self._tables[entry])
        for name, type in entry.types.items():
            self._set_type(entry, header, _place(entry, header, name), type)
        if isinstance(entry, Nodes):
            header.names = tuple(dict.fromkeys((*names_in(entry.label), *header.declared_labels)))
            if entry.key is not None and header.place(Role.ID) is not None:
                raise _error(entry, "the header declares the ids.", "Leave out `key`.")
            places = [] if entry.key is None else _places(entry, header, entry.key)
            _choose_columns(entry, header, places)
            if len(places) == 1:
                set_key(header, places[0])
            elif places:
                _add_combination(header, places, replace(IGNORED, key_of=id_space(header)))
            merges = header.mapping.has_chosen_columns and key_place(header) is not None
            header.mapping = replace(header.mapping, merges=merges)
        else:
            header.relationships, header.names = True, names_in(entry.type)
            if entry.type_column is not None:
                place = _place(entry, header, entry.type_column)
                if place in header.mapping.members:
                    raise _error(entry, "`type_column` is a column of the table, and not a member of `each`.", None)
                header.fields[place] = Field(header.fields[place].name, Role.TYPE)

    def _add_members(self, entry: Entry, path: str, header: Header, tables: Sequence[Header]) -> None:
        """Add a column for each member that the items of an array have in any of the ``tables``."""
        array = self._array(entry, path, header)
        found: dict[str, None] = {}
        for table in tables:
            if (table.at, path) not in self._members:
                self._members[table.at, path] = self._read_members(self._array(entry, path, table), table)
            found |= dict.fromkeys(self._members[table.at, path])
        if not any(is_within(member, path) for member in found):
            hint = "`each` names a column of arrays, or of their JSON text. For a text with separators, use `split`."
            raise _error(entry, f"no row of {header.where} has an array with items in `{path}`.", hint)
        members = dict(enumerate(found, len(header.fields)))
        header.fields[array.place] = _array_field(header.fields[array.place])
        header.fields += (Field(member.removeprefix(f"{path}.")) for member in found)
        header.columns = [*header.columns, *found]
        header.mapping = replace(header.mapping, array=array, members=members)

    def _array(self, entry: Entry, path: str, header: Header) -> NestedArray:
        around = [column for column in header.columns if is_within(path, column)]
        name = max(around, key=len, default=path)
        options = self._plan.settings.options()
        return NestedArray(
            _place_in_header(entry, header, name), name, path, options, holds_nodes=isinstance(entry, Nodes)
        )

    def _read_members(self, array: NestedArray, header: Header) -> list[str]:
        width = _width(header)
        fields = [IGNORED] * width
        fields[array.place] = _array_field(header.fields[array.place])
        alone = replace(header, columns=header.columns[:width], fields=fields, mapping=NO_MAPPING)
        members: dict[str, None] = {}
        for rows in self._read(replace(alone, relationships=False, is_reread=True, first_row_key=None)):
            for column in rows.columns.values():
                members |= dict.fromkeys(array.items(column).members)
        return list(members)

    def _set_type(self, entry: Entry, header: Header, place: int, type: str) -> None:
        if type.lower() == "ignore":
            header.fields[place] = IGNORED
            return
        if self._plan.settings.format == "jsonl" or place in header.mapping.members:
            raise _error(entry, "JSON has its own types.", "Use `guess_types`, `dates` or `vectors`.")
        field = parse_field(f"{header.fields[place].name}:{type}", entry.at)
        if field.role is not Role.PROPERTY or field.type is None:
            raise _error(entry, f"`{type}` is no type.", 'Write one such as "string", "long", "date" or "ignore".')
        header.fields[place] = field

    def set_ends(self, entry: Relationships, header: Header) -> None:
        """Let both endpoints of a table refer to their nodes, and choose its properties from the other columns."""
        stored = _stored_places(entry, header)
        in_ends: list[int] = []
        for side in (
            _Endpoint(Role.START_ID, entry.source, entry.source_column, entry.source_key, entry.source_split),
            _Endpoint(Role.END_ID, entry.target, entry.target_column, entry.target_key, entry.target_split),
        ):
            if side.column is not None:
                places = _places(entry, header, side.column)
                if len(places) == 1 and header.fields[places[0]].role in ENDS:
                    raise _error(entry, f"`{header.columns[places[0]]}` is an endpoint already.", _NAME_THE_ENDS)
                end = self._endpoint(entry, header, side, places)
                if len(places) == 1 and places[0] not in stored:
                    header.fields[places[0]] = end
                else:
                    _add_combination(header, places, end)
                in_ends += places
            elif (place := header.place(side.role)) is not None:
                end = replace(header.fields[place], split=side.split or "", skips_unknown=entry.skip_unknown)
                header.fields[place] = end if side.nodes is None else self._referring(entry, end, side, 1)
        for place in in_ends:
            if place not in stored:
                _leave_out(header, place)
        _choose_columns(entry, header, ())

    def _endpoint(self, entry: Relationships | ForeignKey, header: Header, side: _Endpoint, places: list[int]) -> Field:
        """Return the field of an endpoint that some columns name."""
        if side.split is not None and (not side.split or len(places) > 1):
            raise _error(entry, "a split needs one column and a separator.", 'Write it like split = ",".')
        split = side.split or ""
        if not split and len(places) == 1 and header.fields[places[0]].array:
            split = self._plan.settings.array_delimiter
        name = " + ".join(header.fields[place].name or header.columns[place] for place in places)
        end = Field(name, side.role, split=split, skips_unknown=entry.skip_unknown)
        return self._referring(entry, end, side, len(places))

    def foreign_key(self, entry: ForeignKey) -> Iterator[Header]:
        """Yield the headers that read a foreign key's tables again, as relationships."""
        if not (tables := self._labelled(entry.source)):
            raise self._unknown_label(entry, entry.source)
        if not entry.type:
            raise _error(entry, "`type` is empty.", "Give the relationships a type, such as BELONGS_TO.")
        side = _Endpoint(Role.END_ID, entry.target, entry.column, entry.target_key, entry.split)
        # Merged nodes may take their properties from several tables, of which only some have this link.
        tables = [table for table in tables if not table.mapping.merges or self._has_column(entry, table)] or tables
        for nodes in tables:
            if key_place(nodes) is None:
                number_rows(nodes, self._nodes.index(nodes))
            table = replace(nodes, fields=list(nodes.fields))
            if entry.each is not None and table.mapping.array is None:
                self._add_members(entry, entry.each, table, tables)
            elif table.mapping.array is not None and entry.each not in (None, table.mapping.array.path):
                problem = f"the nodes of `{entry.source}` are the items of another array."
                raise _error(entry, problem, f"Read `{entry.each}` with an entry of `relationships`.")
            places = self._foreign_key_places(entry, table)
            end = replace(self._endpoint(entry, table, side, places), selects=True, nulls=frozenset(entry.null))
            stored = _stored_places(entry, table)
            place = places[0]
            if len(places) > 1 or place in stored:
                place = _add_combination(table, places, IGNORED)
            header = foreign_key_header(table, entry.type, place, end)
            header.entry = entry
            header.mapping = replace(table.mapping, other_keys={}, is_reversed=entry.reverse)
            if (array := table.mapping.array) is not None:
                header.fields[array.place] = table.fields[array.place]
            for place, name in stored.items():
                if header.fields[place].role is not Role.IGNORE:
                    raise _error(
                        entry, f"`{table.columns[place]}` is the key of the nodes.", "Leave it out of `columns`."
                    )
                header.fields[place] = replace(table.fields[place], name=name, role=Role.PROPERTY)
            yield header

    def _has_column(self, entry: ForeignKey, table: Header) -> bool:
        try:
            if entry.each is None:
                _places(entry, table, entry.column)
            else:
                self._array(entry, entry.each, table)
        except ArgumentError:
            return False
        return True

    def _foreign_key_places(self, entry: ForeignKey, table: Header) -> list[int]:
        try:
            return _places(entry, table, entry.column)
        except ArgumentError as error:
            named = set(columns_in(entry.column))
            is_in_target = any(named <= set(other.columns) for other in self._labelled(entry.target))
            if is_in_target and not any(is_within(str(name), column) for name in named for column in table.columns):
                error.hint = "`from` is the label whose table has the column. `reverse = true` turns the links around."
            raise

    def _labelled(self, label: str) -> list[Header]:
        return [header for header in self._nodes if label in (*header.names, ":".join(header.names), id_space(header))]

    def _referring(self, entry: Entry, end: Field, side: _Endpoint, width: int) -> Field:
        """Return an endpoint of ``width`` columns that refers to some nodes, by their key or by other columns."""
        nodes = side.nodes or ""
        tables = [header for header in self._nodes if id_space(header) == nodes]
        key_widths = {1}
        if nodes == ANY_SPACE or (not tables and nodes in self._plan.settings.match):
            end = replace(end, space=nodes)
        elif not (tables := tables or self._labelled(nodes)):
            if nodes not in self._new:
                raise self._unknown_label(entry, nodes)
            end = replace(end, space=nodes, creates_nodes=True)
        elif side.key is not None:
            end = replace(end, space=_by_other_key(entry, tables, side.key))
            key_widths = {len(columns_in(side.key))}
        else:
            end = replace(end, space=id_space(tables[0]))
            key_widths = {len(_key_places(header)) for header in tables if id_space(header) == end.space}
        if 0 in key_widths:
            hint = "Give its entry a `key`, or name its column here with `to_key` or `from_key`."
            raise _error(entry, f"`{nodes}` has no key to refer to.", hint)
        if others := key_widths - {width}:
            problem = f"this link names `{nodes}` by {width} of its columns, but their key has {min(others)}."
            raise _error(entry, problem, "List a column for each of the key's, in the same order.")
        return end

    def _unknown_label(self, entry: Entry, label: str) -> ArgumentError:
        if not label:
            return _error(entry, "an endpoint has no label.", _NAME_THE_ENDS)
        known = [name for header in self._nodes for name in (*header.names, id_space(header)) if name]
        hint = did_you_mean(label, [*known, *self._new, *self._plan.settings.match], "labels")
        hint += " To make nodes of the values, add the label to `nodes`, without files."
        return _error(entry, f"no entry of `nodes` has the label `{label}`.", hint)


def _by_other_key(entry: Entry, tables: Sequence[Header], key: ColumnNames) -> str:
    """Let columns identify some nodes besides their key, and return the id space of their values."""
    names = [tables[0].columns[place] for place in _places(entry, tables[0], key)]
    space = f"{id_space(tables[0])}.{'+'.join(names)}"
    for header in tables:
        places = _places(entry, header, key)
        if places == _key_places(header):
            return id_space(header)
        for place in places:
            if header.fields[place].role is not Role.PROPERTY:
                raise _error(entry, f"`{header.columns[place]}` is not stored, so nothing can refer to it.", None)
            header.fields[place] = replace(header.fields[place], is_other_key=True)
        header.mapping = replace(header.mapping, other_keys={**header.mapping.other_keys, space: tuple(places)})
    return space


def _key_places(header: Header) -> list[int]:
    """Return the columns that identify the nodes. There may be none."""
    place = key_place(header)
    return [] if place is None else list(header.mapping.combinations.get(place, (place,)))


# --- properties


def _stored_places(entry: TableEntry | ForeignKey, header: Header) -> dict[int, str]:
    """Return the positions of an entry's ``columns``, each with the name of its property."""
    if not isinstance(entry.columns, dict):
        places = [_place(entry, header, column) for column in entry.columns or ()]
        return {place: header.fields[place].name or header.columns[place] for place in places}
    stored: dict[int, str] = {}
    for name, column in entry.columns.items():
        if stored.setdefault(_place(entry, header, column), name) != name:
            raise _error(entry, f"`columns` has `{column}` twice.", "A column becomes one property.")
    return stored


def _choose_columns(entry: TableEntry, header: Header, key: Sequence[int]) -> None:
    """Leave out the properties that an entry with ``columns`` or ``each`` does not store, and name the others."""
    array = header.mapping.array
    stored = {place: header.fields[place].name for place in key}
    if entry.columns is not None:
        stored |= _stored_places(entry, header)
    elif array is not None:
        stored |= {
            i: header.fields[i].name for i, path in header.mapping.members.items() if is_within(path, array.path)
        }
    else:
        return
    names = list(stored.values())
    for place, field in enumerate(header.fields):
        if array is not None and place == array.place:
            continue
        if place not in stored:
            _leave_out(header, place)
        elif place in header.mapping.members and names.count(stored[place]) > 1:  # such as `id` and `cast.id`
            header.fields[place] = replace(field, name=header.mapping.members[place])
        else:
            header.fields[place] = replace(field, name=stored[place])
    header.mapping = replace(header.mapping, has_chosen_columns=True)


def _leave_out(header: Header, place: int) -> None:
    """Do not store a column. It keeps its name and type, since a link may still read it."""
    if header.fields[place].role is Role.PROPERTY:
        header.fields[place] = replace(header.fields[place], role=Role.IGNORE)


# --- derived columns


def _array_field(field: Field) -> Field:
    """Return the field that reads a column of arrays. Unless its type is a list, its texts stay as they are."""
    if field.array:
        return replace(field, role=Role.PROPERTY, is_input=True)
    return Field(field.name or "array", type="string", is_input=True)


def _add_combination(header: Header, places: Sequence[int], field: Field) -> int:
    """Add a derived column with the id that other columns make together, and return its position."""
    place = len(header.fields)
    header.fields.append(field)
    header.columns = [*header.columns, ""]
    header.mapping = replace(header.mapping, combinations={**header.mapping.combinations, place: tuple(places)})
    return place


def _width(header: Header) -> int:
    """Return the number of columns that are not derived."""
    return len(header.fields) - len(header.mapping.members) - len(header.mapping.combinations)


def _for_reading(header: Header) -> Header:
    """Return a header that reads the parts of its combined keys, and lists only the columns of its file."""
    fields = list(header.fields)
    for places in header.mapping.combinations.values():
        for place in places:
            role = Role.KEY_PART if fields[place].role is Role.IGNORE else fields[place].role
            fields[place] = replace(fields[place], role=role, is_input=True)
    width = _width(header)
    mapping = replace(header.mapping, fields=fields[width:])
    return replace(header, columns=header.columns[:width], fields=fields[:width], mapping=mapping)


# --- names of columns


def _places(entry: Entry, header: Header, names: ColumnNames) -> list[int]:
    places = [_place(entry, header, column) for column in columns_in(names)]
    if not places:
        raise _error(entry, "a key needs at least one column.", None)
    return places


def _place(entry: Entry, header: Header, column: ColumnName) -> int:
    """Return the position of a column. The files of one table may spell its name in different ways."""
    for place, path in header.mapping.members.items():
        if path == column:  # items that are no objects have the name of their array
            return place
    place = _place_in_header(entry, header, column)
    if header.mapping.array is not None and place == header.mapping.array.place:
        members = ", ".join(f"`{path}`" for path in header.mapping.members.values())
        raise _error(entry, f"`{column}` holds objects.", f"Name one of their members: {members[:500]}.")
    return place


def _place_in_header(entry: Entry, header: Header, column: ColumnName) -> int:
    if isinstance(column, int):
        if 1 <= column <= _width(header):
            return column - 1
    else:
        names = [field.name for field in header.fields]
        for spellings in (header.columns, names):
            if column in spellings:
                return spellings.index(column)
        if plain_name(column) and plain_name(column) in (plain_names := list(map(plain_name, names))):
            return plain_names.index(plain_name(column))
        if member := next((name for name in header.columns if is_within(name, column)), None):
            hint = "A plan reads values and arrays. To link by the names of members, use keys() in MemQL afterwards."
            raise _error(entry, f"`{column}` is an object, whose members are columns such as `{member}`.", hint)
    hint = did_you_mean(column, list(filter(None, header.columns)), "columns")
    array = next((name for name in header.columns if name and is_within(str(column), name)), None)
    if array is not None and header.mapping.array is None:
        hint = f'If `{array}` holds arrays of objects, add each = "{array}".'
    raise _error(entry, f"{header.where} has no column `{column}`.", hint)


def _error(entry: Entry, problem: str, hint: str | None) -> ArgumentError:
    return ArgumentError(f"{entry.at}: {problem}" if entry.at else problem, hint=hint)
