"""Assemble a file's columns into node or relationship rows according to its header."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace

import numpy as np

from memoradb.core.columns import Column, IntArray, Kind, ListColumn, TypedColumn, lift

from ..loading.bad_rows import BadRow
from ..values.ids import IdMap, Keys, NestedKeys
from .cells import ROW_ID, Cells, Choices
from .header import IGNORED, Field, Header, Role
from .rows import Choice, Describe, NodeRows, RelationshipRows, without

INTEGER_IDS = frozenset(("integer", "int", "long"))
_PART_ROWS_MAX = 1 << 27
"""More rows than any part has."""


class Assembly:
    """Builds the parts for one file."""

    def __init__(self, header: Header, id_type: str | None = None, id_property: str | None = None) -> None:
        """Prepare for a file.

        Args:
            header: the completed header.
            id_type: ``string`` or ``integer``, for ids stored as properties. The id column's own option overrides it.
            id_property: the property in which to store ids, besides that of their column's name.
        """
        self._header = header
        self._mapping = header.mapping
        self._fields = fields = header.all_fields
        self._names = header.names
        self._relationships = header.relationships
        self._id_type = id_type or "string"
        self._id_property = id_property
        self._place = {one.role: i for i, one in enumerate(fields) if one.role is not Role.PROPERTY}
        self._key = next((i for i, one in enumerate(fields) if one.key_of is not None), None)
        self._declared = frozenset(one.name or id_property or "" for one in fields if _declares_type(one))
        self._other_keys: dict[str, tuple[str, ...]] = {}
        for space, places in header.mapping.other_keys.items():
            self._other_keys[space] = tuple(fields[place].name for place in places)
        self._entry, self._owners = header.entry, IdMap()
        self._row_key, self._row_space = header.first_row_key, f"the rows of {header.at}"

    def rows(
        self,
        count: int,
        columns: Mapping[int, Column],
        keys: Mapping[int, Keys],
        choices: Choices,
        describe: Describe,
        bytes: int,
        bad: list[BadRow],
        kept: Sequence[int] | IntArray | None = None,
        unlisted: Mapping[str, Column] | None = None,
    ) -> NodeRows | RelationshipRows:
        """Build one part from columns keyed by their position in the header.

        If the reader left out bad rows, ``kept`` has the position in the part of each remaining row. ``unlisted`` has
        the properties that are not in the header.
        """
        if self._row_key is not None:
            places = np.arange(count) if kept is None else np.asarray(kept, np.int64)
            keys = {**keys, ROW_ID: Keys(self._row_key + places)}
            self._row_key += _PART_ROWS_MAX  # not the count, since each reading of a file may reject other rows
        if unlisted is None or self._mapping.has_chosen_columns:
            unlisted = {}
        cells = Cells(self._header, count, columns, keys, choices, unlisted, describe, bad)
        if self._relationships and self._key is not None and not self._mapping.merges:
            cells = self._first_of_each_node(cells, self._key)
        if self._mapping.array is not None:
            cells = cells.unnested()
        rows = self._relationship_rows(cells) if self._relationships else self._node_rows(cells)
        rows.bytes = bytes
        rows.declared = self._declared
        rows.entry = self._entry
        return rows

    def _first_of_each_node(self, cells: Cells, key: int) -> Cells:
        """Leave out the rows that repeat a key. They are no nodes, so their foreign keys do not count."""
        owners = cells.keys_at(key)
        repeated = self._owners.repeated(owners)
        self._owners.add(owners, np.zeros(len(owners), np.int64))
        cells = replace(cells, keys={**cells.keys, key: owners})
        return cells.take(np.delete(np.arange(cells.count), repeated)) if len(repeated) else cells

    def _properties(self, cells: Cells) -> dict[str, Column]:
        properties: dict[str, Column] = {}
        for i, column in cells.columns.items():
            name = self._fields[i].name
            properties[name] = merged(properties[name], column) if name in properties else column
        return properties | dict(cells.unlisted)

    def _node_rows(self, cells: Cells) -> NodeRows:
        labels = self._labels(cells.choices)
        rows = NodeRows(cells.count, labels, self._properties(cells), "", None, cells.describe, bad=cells.bad)
        rows.other_keys = self._other_keys
        if ROW_ID in cells.keys:
            rows.space = self._row_space
            rows.keys = cells.keys[ROW_ID]
            return rows
        place = self._place.get(Role.ID) if self._key is None else self._key
        if place is None:
            return rows
        key = self._fields[place]
        rows.space = key.key_of or key.space
        rows.keys = keys = cells.keys_at(place)
        if isinstance(keys, NestedKeys):
            reason = "the key holds a list or a map; choose another key, or read the items with `each` in a plan"
            rows = without(rows, dict.fromkeys(np.flatnonzero(keys.is_nested()).tolist(), reason))
        if place in self._mapping.combinations:
            return rows
        if self._key is not None:
            rows.id_properties = (key.name,)
        assert rows.keys is not None
        rows = _selected(rows, [(key, rows.keys)])
        declared = key if self._key is None else IGNORED
        integers = declared.options.get("id-type", self._id_type).lower() in INTEGER_IDS
        if kept_as := declared.name or self._id_property:
            rows = with_ids(rows, kept_as, integers)
        if self._id_property and self._id_property not in rows.columns:
            rows = with_ids(rows, self._id_property, integers)
        return rows

    def _relationship_rows(self, cells: Cells) -> RelationshipRows:
        end = self._fields[self._place[Role.END_ID]]
        ends = end.space, cells.keys_at(self._place[Role.END_ID])
        start = IGNORED  # a foreign key starts at the node of its row
        if ROW_ID in cells.keys:
            starts = self._row_space, cells.keys[ROW_ID]
        elif self._key is not None:
            starts = self._fields[self._key].key_of or "", cells.keys_at(self._key)
        else:
            start = self._fields[self._place[Role.START_ID]]
            starts = start.space, cells.keys_at(self._place[Role.START_ID])
        types = self._types(cells.choices)
        rows = RelationshipRows(cells.count, types, self._properties(cells), starts, ends, cells.describe)
        rows.bad = cells.bad
        rows.skips_unknown = start.skips_unknown, end.skips_unknown
        rows = _one_for_each_end(rows, end)
        if start is not IGNORED:
            rows = _one_for_each_end(rows.reversed(), start).reversed()
        rows = _selected(rows, [(start, rows.starts[1]), (end, rows.ends[1])])
        return rows.reversed() if self._mapping.is_reversed else rows

    def _types(self, choices: Choices) -> Choice:
        if Role.TYPE not in self._place:
            return Choice([self._names])
        options, codes = choices[self._place[Role.TYPE]]
        return Choice([option or self._names for option in options], codes)

    def _labels(self, choices: Choices) -> Choice:
        if Role.LABEL not in self._place:
            return Choice([self._names])
        options, codes = choices[self._place[Role.LABEL]]
        return Choice([tuple(dict.fromkeys((*self._names, *labels))) for labels in options], codes)


def _one_for_each_end(rows: RelationshipRows, end: Field) -> RelationshipRows:
    """Return a relationship for each id in the lists that name the ends."""
    space, keys = rows.ends
    if end.split:
        keys = keys.split(end.split)
    if not isinstance(keys, NestedKeys):
        return rows
    reason = f"`{end.name or end.role.value}` holds a map or a nested list, which is no key; `each` in a plan reads it"
    bad = [*rows.bad, *(rows.describe(row, reason) for row in np.flatnonzero(keys.is_refused).tolist())]
    without_lists = replace(
        rows, ends=(space, Keys(np.arange(rows.count)))
    )  # repeating them would take quadratic space
    return replace(without_lists.take(keys.rows_of_members()), ends=(space, keys.members), bad=bad)


def _selected[R: (NodeRows, RelationshipRows)](rows: R, ids: Sequence[tuple[Field, Keys]]) -> R:
    """Return the rows that have one of the selecting ids, or all if no id selects."""
    missing = [keys.missing(field.nulls) for field, keys in ids if field.selects]
    if not missing or not (is_absent := np.all(missing, axis=0)).any():
        return rows
    return rows.take(np.flatnonzero(~is_absent))


def _declares_type(field: Field) -> bool:
    return (field.type is not None and not field.is_guessed) or "id-type" in field.options


def with_ids(rows: NodeRows, name: str, integers: bool) -> NodeRows:
    """Add the external ids as property ``name``. With ``integers``, reject rows whose id is not an integer."""
    keys = rows.keys
    assert keys is not None
    rows.id_properties += (name,)
    if not integers:
        rows.columns[name] = ListColumn(list(keys.texts()))
        return rows
    if keys.numbers is not None:
        rows.columns[name] = TypedColumn(Kind.INTEGER, keys.numbers)
        return rows
    items = keys.listed()
    rows.columns[name] = lift([key if type(key) is int else None for key in items])
    wrong = {i: f"the id {key!r} is not an integer" for i, key in enumerate(items) if type(key) is str}
    return without(rows, wrong)


def merged(first: Column, second: Column) -> Column:
    """Coalesce two differently typed columns of the same property."""
    if first.nulls() is None:
        return first
    pairs = zip(first.values(), second.values(), strict=True)
    return lift([b if a is None else a for a, b in pairs])
