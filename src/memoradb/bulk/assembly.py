"""Assemble a file's columns into node or relationship rows according to its header."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

import numpy as np

from memoradb.core.array_sets import difference_of
from memoradb.core.columns import Column, IntArray, Kind, ListColumn, TypedColumn, lift

from .bad_rows import BadRow
from .header import IGNORED, Field, Header, Role
from .ids import IdMap, Keys
from .rows import Choice, Describe, NodeRows, RelationshipRows, without

Choices = Mapping[int, tuple[Sequence[tuple[str, ...]], IntArray]]
"""By column number: the distinct label sets or types, and each row's code. An empty tuple means none."""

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
        self._fields = fields = header.fields
        self._names = header.names
        self._relationships = header.relationships
        self._id_type = id_type or "string"
        self._id_property = id_property
        self._place = {one.role: i for i, one in enumerate(fields) if one.role is not Role.PROPERTY}
        self._key = next((i for i, one in enumerate(fields) if one.key_of is not None), None)
        self._declared = frozenset(one.name or id_property or "" for one in fields if _declares_type(one))
        self._other_keys = {one.other_key_of: one.name for one in fields if one.other_key_of is not None}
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
    ) -> NodeRows | RelationshipRows:
        """Build one part from columns keyed by their position in the header.

        If the reader left out bad rows, ``kept`` has the position in the part of each remaining row.
        """
        numbered = None
        if self._row_key is not None:
            places = np.arange(count) if kept is None else np.asarray(kept, np.int64)
            numbered = self._row_space, Keys(self._row_key + places)
            self._row_key += _PART_ROWS_MAX  # not the count, since each reading of a file may reject other rows
        properties: dict[str, Column] = {}
        for i, column in columns.items():
            name = self._fields[i].name
            properties[name] = merged(properties[name], column) if name in properties else column
        rows: NodeRows | RelationshipRows
        if self._relationships:
            starts, end = numbered or self._starts(keys), self._place[Role.END_ID]
            ends = self._fields[end].space, keys[end]
            rows = RelationshipRows(count, self._types(choices), properties, starts, ends, describe, bytes, bad)
        else:
            rows = NodeRows(count, self._labels(choices), properties, "", None, describe, bytes, bad)
            rows.other_keys = self._other_keys
            if numbered is not None:
                rows.space, rows.keys = numbered
            elif self._key is not None:
                rows.space, rows.keys = self._fields[self._key].key_of or "", Keys.of_column(columns[self._key])
                rows.id_properties = (self._fields[self._key].name,)
            elif (place := self._place.get(Role.ID)) is not None:
                rows.space, rows.keys = self._fields[place].space, keys[place]
        rows.declared, rows.entry = self._declared, self._entry
        if any(one.selects for one in self._fields):
            rows = rows.take(self._selected(keys))
        if isinstance(rows, NodeRows) and rows.keys is not None and numbered is None:
            one = self._fields[self._place[Role.ID]] if self._key is None else IGNORED
            integers = one.options.get("id-type", self._id_type).lower() in INTEGER_IDS
            if kept_as := one.name or self._id_property:
                rows = with_ids(rows, kept_as, integers)
            if self._id_property and self._id_property not in rows.columns:
                rows = with_ids(rows, self._id_property, integers)
        return rows

    def _starts(self, keys: Mapping[int, Keys]) -> tuple[str, Keys]:
        start = self._place[Role.START_ID] if self._key is None else self._key
        return self._fields[start].key_of or self._fields[start].space, keys[start]

    def _selected(self, keys: Mapping[int, Keys]) -> IntArray:
        """Return the rows that have a selecting id. A foreign key counts only in the first row of each node."""
        absent = {i: {None, *self._fields[i].nulls} for i in keys if self._fields[i].selects}
        given = [[key not in nulls for key in keys[i].listed()] for i, nulls in absent.items()]
        rows = np.flatnonzero(np.any(given, axis=0))
        if self._key is not None:
            owners = keys[self._key]
            rows = difference_of(rows, self._owners.repeated(owners))
            self._owners.add(owners, np.zeros(len(owners), np.int64))
        return rows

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
