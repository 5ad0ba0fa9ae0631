"""Bind the entries of a plan to the columns of their tables, and refuse a plan that does not fit. Nothing is guessed.

Values are read only to find the members of the objects in a nested array.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Final, NamedTuple

from msgspec import to_builtins

from memoradb.core.errors import ArgumentError

from ..hints import did_you_mean
from ..readers.table import Form, Reader, Table, Wanted
from ..values.ids import ANY_SPACE
from .column_names import find_in_table, find_place, find_places, misfit
from .header import ENDS, IGNORED, Field, Header, Role, check_header, parse_field, without_rereads
from .mappings import Endpoint, KeyColumns, Mapping, NodeMapping, RelationshipMapping, RowNumbers
from .nested_arrays import MEMBERS_MAX, NestedArray, is_within
from .plan import ColumnNames, Entry, ForeignKey, Nodes, Plan, Relationships, TableEntry, columns_in, names_in

type Tables = dict[TableEntry, list[Header]]
"""What the column names of each entry's tables say."""

_NAME_THE_ENDS: Final = "Name both endpoints with `from`, `from_column`, `to` and `to_column`."


class _Side(NamedTuple):
    """What an entry says of the start or the end of its relationships."""

    role: Role
    nodes: str | None = None
    column: ColumnNames | None = None
    key: ColumnNames | None = None
    split: str | None = None


def bind(plan: Plan, tables: Tables, reader: Reader) -> list[Mapping]:
    """Return a mapping for each entry and table, in the order of loading.

    Raises:
        ArgumentError: the plan does not fit the files.
    """
    binder = _Binder(plan, reader)
    headers = set(without_rereads([header for entry in plan.tables for header in tables[entry]]))
    pairs = [(entry, header) for entry in plan.tables for header in tables[entry] if header in headers]
    # Nodes come first, since endpoints refer to them.
    begun = [binder.begin(entry, header, tables[entry]) for entry, header in pairs]
    mappings: list[Mapping] = [
        mapping if isinstance(mapping, NodeMapping) else binder.relationships(mapping) for mapping in begun
    ]
    for mapping in mappings:
        if isinstance(mapping, NodeMapping):
            _check(mapping)
    for entry in plan.foreign_keys:
        mappings += binder.foreign_key(entry)
    for mapping in mappings:
        mapping.select(plan.settings.array_delimiter)
    return mappings


class _Binder:
    def __init__(self, plan: Plan, reader: Reader) -> None:
        self._settings = plan.settings
        self._reader = reader
        self._nodes: list[NodeMapping] = []
        self._new_labels: list[str] = []
        """The labels without files."""
        self._members: dict[tuple[Table, str], list[str]] = {}
        """By table and path, the members of a nested array."""
        for entry in plan.nodes:
            if entry.files:
                continue
            if to_builtins(entry).keys() - {"label", "key", "at"} or not isinstance(entry.key, str | int | None):
                problem = "a label without files has one property, for the value that refers to it."
                raise misfit(entry, problem, "To take its key and `columns` from a table, name that in `files`.")
            self._new_labels.append(entry.label)

    # --- one table alone

    def begin(self, entry: Nodes | Relationships, header: Header, siblings: Sequence[Header]) -> Mapping:
        """Bind all but the endpoints. ``siblings`` are the headers of all of the entry's tables."""
        header = replace(header, fields=list(header.fields))
        if header.is_reread:  # the relationships in a file of APOC
            return Mapping(entry=entry, header=header)
        mapping = (NodeMapping if isinstance(entry, Nodes) else Mapping)(entry=entry, header=header)
        if entry.each is not None:
            self._add_members(mapping, entry.each, siblings)
        for name, type in entry.types.items():
            self._set_type(mapping, find_place(entry, mapping, name), type)
        if isinstance(entry, Relationships):
            _set_types(entry, mapping)
        elif isinstance(mapping, NodeMapping):
            self._bind_nodes(entry, mapping)
        return mapping

    def _bind_nodes(self, entry: Nodes, mapping: NodeMapping) -> None:
        header, settings = mapping.header, self._settings
        header.names = tuple(dict.fromkeys((*names_in(entry.label), *header.declared_labels)))
        declared = header.place(Role.ID)
        if entry.key is not None and declared is not None:
            raise misfit(entry, "the header declares the ids.", "Leave out `key`.")
        places = () if entry.key is None else find_places(entry, mapping, entry.key)
        _choose_columns(entry, mapping, places)
        if len(places) == 1 and header.fields[places[0]].role is not Role.PROPERTY:
            header.fields[places[0]] = Field("", Role.ID, space=header.id_space)
        if places := places or (() if declared is None else (declared,)):
            mapping.identity = KeyColumns(header.id_space, places)
            mapping.merges = mapping.has_chosen_columns
        # A member of JSON is never replaced by the id.
        is_taken = settings.format == "jsonl" and settings.id_property in header.table.columns
        mapping.id_property = None if is_taken else settings.id_property
        if self._reader.types_ids and settings.id_type:
            mapping.id_type = settings.id_type
        self._nodes.append(mapping)

    def _set_type(self, mapping: Mapping, place: int, type: str) -> None:
        entry, fields = mapping.entry, mapping.header.fields
        if type.lower() == "ignore":
            fields[place] = IGNORED
            return
        if self._settings.format == "jsonl" or place in mapping.members:
            raise misfit(entry, "JSON has its own types.", "Use `guess_types`, `dates` or `vectors`.")
        field = parse_field(f"{fields[place].name}:{type}", entry.at)
        if field.role is not Role.PROPERTY or field.type is None:
            raise misfit(entry, f"`{type}` is no type.", 'Write one such as "string", "long", "date" or "ignore".')
        fields[place] = field

    # --- nested arrays

    def _add_members(self, mapping: Mapping, path: str, siblings: Sequence[Header]) -> None:
        """Add a column for each member that the items of an array have in any of the ``siblings``."""
        entry, header = mapping.entry, mapping.header
        array = self._array(entry, path, header)
        found: dict[str, None] = {}
        for sibling in siblings:
            if (sibling.table, path) not in self._members:
                self._members[sibling.table, path] = _read_members(self._array(entry, path, sibling), sibling)
            found |= dict.fromkeys(self._members[sibling.table, path])
        inner = [member for member in found if is_within(member, path)]
        if not inner:
            hint = "`each` names a column of arrays, or of their JSON text. For a text with separators, use `split`."
            raise misfit(entry, f"no row of {header.where} has an array with items in `{path}`.", hint)
        if isinstance(entry, TableEntry) and entry.columns is None and len(inner) > MEMBERS_MAX:
            problem = f"the objects in `{path}` have more than {MEMBERS_MAX:,} different members."
            raise misfit(entry, problem, "List those that you want in `columns`.")
        mapping.array = array
        mapping.members = dict(enumerate(found, len(header.fields)))
        header.fields[array.place] = _array_field(header.fields[array.place])
        header.fields += (Field(member.removeprefix(f"{path}.")) for member in found)
        header.columns = [*header.columns, *found]

    def _array(self, entry: Entry, path: str, header: Header) -> NestedArray:
        around = [column for column in header.table.columns if is_within(path, column)]
        name = max(around, key=len, default=path)
        place = find_in_table(entry, header, name)
        return NestedArray(place, name, path, self._settings.options(), holds_nodes=isinstance(entry, Nodes))

    # --- tables of relationships

    def relationships(self, mapping: Mapping) -> RelationshipMapping:
        """Let both endpoints of a table refer to their nodes, and choose its properties from the other columns."""
        entry = mapping.entry
        if not isinstance(entry, Relationships):  # a file of APOC says it all
            start, end = (_declared_endpoint(mapping.header, role) for role in ENDS)
        else:
            stored = _stored_places(entry, mapping)
            sides = (
                _Side(Role.START_ID, entry.source, entry.source_column, entry.source_key, entry.source_split),
                _Side(Role.END_ID, entry.target, entry.target_column, entry.target_key, entry.target_split),
            )
            start, end = (self._bind_side(entry, mapping, side, stored) for side in sides)
            for place in (place for endpoint in (start, end) if endpoint for place in endpoint.places):
                if place not in stored:
                    _leave_out(mapping.header, place)
            _choose_columns(entry, mapping, ())
        _check(mapping, start, end)
        assert start is not None and end is not None, "the header was checked"
        return RelationshipMapping(**vars(mapping), start=start, end=end)

    def _bind_side(
        self, entry: Relationships, mapping: Mapping, side: _Side, stored: dict[int, str]
    ) -> Endpoint | None:
        """Return the endpoint that the entry or else the header names. A column that is only that gets its role."""
        header = mapping.header
        if side.column is None:
            if (endpoint := _declared_endpoint(header, side.role)) is None:
                return None
            endpoint = replace(endpoint, split=side.split or "", skips_unknown=entry.skip_unknown)
            if side.nodes is not None:
                endpoint = self._refer(entry, header, endpoint, side)
            (place,) = endpoint.places
            header.fields[place] = replace(header.fields[place], space=endpoint.space)
            return endpoint
        places = find_places(entry, mapping, side.column)
        if len(places) == 1 and header.fields[places[0]].role in ENDS:
            raise misfit(entry, f"`{header.columns[places[0]]}` is an endpoint already.", _NAME_THE_ENDS)
        endpoint = self._endpoint(entry, header, side, places)
        if len(places) == 1 and places[0] not in stored:
            header.fields[places[0]] = Field(endpoint.name, side.role, space=endpoint.space)
        return endpoint

    def _endpoint(
        self, entry: Relationships | ForeignKey, header: Header, side: _Side, places: tuple[int, ...]
    ) -> Endpoint:
        """Return the endpoint that some columns name."""
        if side.split is not None and (not side.split or len(places) > 1):
            raise misfit(entry, "a split needs one column and a separator.", 'Write it like split = ",".')
        split = side.split or ""
        if not split and len(places) == 1 and header.fields[places[0]].array:
            split = self._settings.array_delimiter
        name = " + ".join(header.fields[place].name or header.columns[place] for place in places)
        endpoint = Endpoint(name=name, space="", places=places, split=split, skips_unknown=entry.skip_unknown)
        return self._refer(entry, header, endpoint, side)

    # --- foreign keys

    def foreign_key(self, entry: ForeignKey) -> Iterator[RelationshipMapping]:
        """Yield the mappings that read a foreign key's tables again, as relationships."""
        if not (tables := self._labelled(entry.source)):
            raise self._unknown_label(entry, entry.source)
        if not entry.type:
            raise misfit(entry, "`type` is empty.", "Give the relationships a type, such as BELONGS_TO.")
        # Merged nodes may take their properties from several tables, of which only some have this link.
        tables = [nodes for nodes in tables if not nodes.merges or self._has_column(entry, nodes)] or tables
        for nodes in tables:
            if nodes.identity is None:
                # Far from real ids and from those of other files, since an end of any label is sought in all.
                first = -(1 << 62) + (self._nodes.index(nodes) << 46)
                nodes.identity = RowNumbers(f"the rows of {nodes.header.at}", first)
            yield self._foreign_key_of(entry, nodes, [other.header for other in tables])

    def _foreign_key_of(self, entry: ForeignKey, nodes: NodeMapping, siblings: Sequence[Header]) -> RelationshipMapping:
        assert nodes.identity is not None
        header = replace(nodes.header, fields=list(nodes.header.fields))
        mapping = Mapping(entry=entry, header=header, array=nodes.array, members=nodes.members, merges=nodes.merges)
        if entry.each is not None and nodes.array is None:
            self._add_members(mapping, entry.each, siblings)
        elif nodes.array is not None and entry.each not in (None, nodes.array.path):
            problem = f"the nodes of `{entry.source}` are the items of another array."
            raise misfit(entry, problem, f"Read `{entry.each}` with an entry of `relationships`.")
        side = _Side(Role.END_ID, entry.target, entry.column, entry.target_key, entry.split)
        end = self._endpoint(entry, header, side, self._foreign_key_places(entry, mapping))
        end = replace(end, is_optional=True, nulls=frozenset(entry.null))

        fields = [IGNORED] * len(header.fields)
        if len(end.places) == 1:
            fields[end.places[0]] = Field(end.name, Role.END_ID, space=end.space)
        if mapping.array is not None:
            fields[mapping.array.place] = header.fields[mapping.array.place]
        for place, name in _stored_places(entry, mapping).items():
            if (place,) == nodes.identity.places:
                problem = f"`{header.columns[place]}` is the key of the nodes."
                raise misfit(entry, problem, "Leave it out of `columns`.")
            fields[place] = replace(header.fields[place], name=name, role=Role.PROPERTY)
        mapping.header = replace(header, fields=fields, names=(entry.type,), relationships=True, is_reread=True)
        return RelationshipMapping(**vars(mapping), start=nodes.identity, end=end, is_reversed=entry.reverse)

    def _has_column(self, entry: ForeignKey, nodes: NodeMapping) -> bool:
        try:
            if entry.each is None:
                find_places(entry, nodes, entry.column)
            else:
                self._array(entry, entry.each, nodes.header)
        except ArgumentError:
            return False
        return True

    def _foreign_key_places(self, entry: ForeignKey, mapping: Mapping) -> tuple[int, ...]:
        try:
            return find_places(entry, mapping, entry.column)
        except ArgumentError as error:
            named, columns = set(columns_in(entry.column)), mapping.header.columns
            is_in_target = any(named <= set(other.header.columns) for other in self._labelled(entry.target))
            if is_in_target and not any(is_within(str(name), column) for name in named for column in columns):
                error.hint = "`from` is the label whose table has the column. `reverse = true` turns the links around."
            raise

    # --- the nodes that endpoints refer to

    def _labelled(self, label: str) -> list[NodeMapping]:
        def names_of(header: Header) -> tuple[str, ...]:
            return *header.names, ":".join(header.names), header.id_space

        return [nodes for nodes in self._nodes if label in names_of(nodes.header)]

    def _refer(self, entry: Entry, header: Header, endpoint: Endpoint, side: _Side) -> Endpoint:
        """Let an endpoint refer to some nodes, by their key or by other columns."""
        label = side.nodes or ""
        tables = [nodes for nodes in self._nodes if nodes.header.id_space == label]
        key_widths = {1}
        if label == ANY_SPACE or (not tables and label in self._settings.match):
            endpoint = replace(endpoint, space=label)
        elif not (tables := tables or self._labelled(label)):
            if label not in self._new_labels:
                raise self._unknown_label(entry, label)
            endpoint = replace(endpoint, space=label, creates_nodes=True)
        elif side.key is not None:
            endpoint = replace(endpoint, space=_add_other_key(entry, tables, side.key))
            key_widths = {len(columns_in(side.key))}
        else:
            endpoint = replace(endpoint, space=tables[0].header.id_space)
            key_widths = {len(_key_places(nodes)) for nodes in tables if nodes.header.id_space == endpoint.space}
        if 0 in key_widths:
            hint = "Give its entry a `key`, or name its column here with `to_key` or `from_key`."
            raise misfit(entry, f"`{label}` has no key to refer to.", hint)
        width = len(endpoint.places)
        if others := key_widths - {width}:
            problem = f"this link names `{label}` by {width} of its columns, but their key has {min(others)}."
            raise misfit(entry, problem, "List a column for each of the key's, in the same order.")
        if tables and label != ANY_SPACE and not endpoint.split:
            target = tables[0]
            key = _key_places(target) if side.key is None else find_places(entry, target, side.key)
            if max(key) < len(target.table.columns):
                endpoint = replace(
                    endpoint, referred_places=header.table.referred_places(endpoint.places, target.table, key)
                )
        return endpoint

    def _unknown_label(self, entry: Entry, label: str) -> ArgumentError:
        if not label:
            return misfit(entry, "an endpoint has no label.", _NAME_THE_ENDS)
        known = [name for nodes in self._nodes for name in (*nodes.header.names, nodes.header.id_space) if name]
        hint = did_you_mean(label, [*known, *self._new_labels, *self._settings.match], "labels")
        hint += " To make nodes of the values, add the label to `nodes`, without files."
        return misfit(entry, f"no entry of `nodes` has the label `{label}`.", hint)


def _set_types(entry: Relationships, mapping: Mapping) -> None:
    header = mapping.header
    header.relationships = True
    header.names = names_in(entry.type)
    if entry.type_column is not None:
        place = find_place(entry, mapping, entry.type_column)
        if place in mapping.members:
            raise misfit(entry, "`type_column` is a column of the table, and not a member of `each`.", None)
        header.fields[place] = Field(header.fields[place].name, Role.TYPE)


def _declared_endpoint(header: Header, role: Role) -> Endpoint | None:
    if (place := header.place(role)) is None:
        return None
    field = header.fields[place]
    return Endpoint(name=field.name, space=field.space, places=(place,), is_optional=field.selects)


def _check(mapping: Mapping, *endpoints: Endpoint | None) -> None:
    """Check a mapping's header, with a further column for each endpoint that has none of its own."""
    fields = list(mapping.header.fields)
    for role, endpoint in zip(ENDS, endpoints, strict=False):
        if endpoint is not None and [fields[place].role for place in endpoint.places] != [role]:
            fields.append(Field(endpoint.name, role))
    try:
        check_header(replace(mapping.header, fields=fields), _NAME_THE_ENDS)
    except ArgumentError as error:
        raise misfit(mapping.entry, error.message, error.hint) from None


def _key_places(nodes: NodeMapping) -> tuple[int, ...]:
    return nodes.identity.places if nodes.identity else ()


def _add_other_key(entry: Entry, tables: Sequence[NodeMapping], key: ColumnNames) -> str:
    """Let columns identify some nodes besides their key, and return the id space of their values."""
    first = tables[0].header
    names = [first.columns[place] for place in find_places(entry, tables[0], key)]
    space = f"{first.id_space}.{'+'.join(names)}"
    for nodes in tables:
        places = find_places(entry, nodes, key)
        if places == _key_places(nodes):
            return nodes.header.id_space
        for place in places:
            if nodes.header.fields[place].role is not Role.PROPERTY:
                raise misfit(entry, f"`{nodes.header.columns[place]}` is not stored, so nothing can refer to it.", None)
        nodes.other_keys[space] = places
    return space


def _array_field(field: Field) -> Field:
    """Return the field that reads a column of arrays. Unless its type is a list, its texts stay as they are."""
    return replace(field, role=Role.PROPERTY) if field.array else Field(field.name or "array", type="string")


def _read_members(array: NestedArray, header: Header) -> list[str]:
    field = _array_field(header.fields[array.place])
    members: dict[str, None] = {}
    for batch in header.table.read({array.place: Wanted(Form.TREES, field.name, field.column_type)}):
        members |= dict.fromkeys(array.member_names(batch.values[array.place]))
    return list(members)


# --- properties


def _stored_places(entry: TableEntry | ForeignKey, mapping: Mapping) -> dict[int, str]:
    """Return the positions of an entry's ``columns``, each with the name of its property."""
    header = mapping.header
    if not isinstance(entry.columns, dict):
        places = [find_place(entry, mapping, column) for column in entry.columns or ()]
        return {place: header.fields[place].name or header.columns[place] for place in places}
    stored: dict[int, str] = {}
    for name, column in entry.columns.items():
        if stored.setdefault(find_place(entry, mapping, column), name) != name:
            raise misfit(entry, f"`columns` has `{column}` twice.", "A column becomes one property.")
    return stored


def _choose_columns(entry: TableEntry, mapping: Mapping, key: Sequence[int]) -> None:
    """Leave out the properties that an entry with ``columns`` or ``each`` does not store, and name the others."""
    header, array = mapping.header, mapping.array
    stored = {place: header.fields[place].name for place in key}
    if entry.columns is not None:
        stored |= _stored_places(entry, mapping)
    elif array is not None:
        inner = (place for place, path in mapping.members.items() if is_within(path, array.path))
        stored |= {place: header.fields[place].name for place in inner}
    else:
        return
    names = list(stored.values())
    for place, field in enumerate(header.fields):
        if array is not None and place == array.place:
            continue
        if place not in stored:
            _leave_out(header, place)
        elif place in mapping.members and names.count(stored[place]) > 1:  # such as `id` and `cast.id`
            header.fields[place] = replace(field, name=mapping.members[place])
        else:
            header.fields[place] = replace(field, name=stored[place])
    mapping.has_chosen_columns = True


def _leave_out(header: Header, place: int) -> None:
    """Do not store a column. It keeps its name and type, since a link may still read it."""
    if header.fields[place].role is Role.PROPERTY:
        header.fields[place] = replace(header.fields[place], role=Role.IGNORE)
