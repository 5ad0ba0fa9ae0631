"""Apply a mapping to the batches of its table, which gives parts of nodes or of relationships.

Neighbouring entries of a plan share the parsing of a table.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import groupby
from typing import Any, Final

import numpy as np

from memoradb.core.columnar.columns import Column, lift

from ..readers.table import Batch, Scan
from ..values.bad_row import BadRow
from ..values.choices import Choice
from ..values.flattening import flat_column
from ..values.ids import IdMap, Keys, NestedKeys, combined
from .header import IGNORED, Role
from .mappings import Endpoint, KeyColumns, Mapping, NodeKey, NodeMapping, RelationshipMapping, RowNumbers
from .rows import INTEGER_IDS, NodeRows, RelationshipRows, with_ids, without

_ROW_NUMBER: Final = -1
"""The position among a batch's ``ids`` of those that identify rows by their number."""
_PART_ROWS_MAX: Final = 1 << 27
"""More rows than any batch has."""


def runs_of[M: Mapping](mappings: Sequence[M]) -> list[list[M]]:
    """Group the neighbouring mappings for which a table is parsed only once."""
    runs = groupby(mappings, lambda mapping: mapping.table if mapping.table.shares_parsing else mapping)
    return [list(run) for _, run in runs]


def map_tables[M: Mapping](mappings: Sequence[M]) -> Iterator[tuple[M, Any]]:
    """Read the tables of some mappings, and yield each part of nodes or relationships with its mapping."""
    for run in runs_of(mappings):
        mappers = [_mapper_for(mapping) for mapping in run]
        scan = Scan(counts_rows=any(isinstance(mapping.key, RowNumbers) for mapping in run))
        for number, batch in run[0].table.read_together([mapping.selection for mapping in run], scan):
            yield run[number], mappers[number].map(batch)


def _mapper_for(mapping: Mapping) -> _Mapper[Any]:
    return _NodeMapper(mapping) if isinstance(mapping, NodeMapping) else _RelationshipMapper(mapping)


class _Mapper[M: Mapping]:
    """Maps the batches of one reading of a table, in their order."""

    def __init__(self, mapping: Any) -> None:
        self._mapping: M = mapping
        self._header = self._mapping.header
        self._properties = dict(self._mapping.properties())
        self._id_places = set(self._mapping.id_places)
        self._batches_done = 0

    def map(self, batch: Batch) -> NodeRows | RelationshipRows:
        """Return the elements of the next batch."""
        mapping = self._mapping
        # Rows that are bad in any case are reported with their nodes.
        bad = [*batch.unparsable] if self._header.is_reread else [*batch.malformed, *batch.unparsable]
        if isinstance(mapping.key, RowNumbers):
            batch.ids[_ROW_NUMBER] = self._row_numbers(batch, mapping.key)
        if mapping.has_chosen_columns or self._header.is_reread:
            batch.unlisted = {}
        batch = self._choose_rows(batch)
        if mapping.array is not None:
            batch = self._unnest(batch, bad)
        rows = self._elements(batch, bad)
        rows.bytes = batch.size
        rows.declared = self._declared_types()
        rows.entry = mapping.entry
        return rows

    def _choose_rows(self, batch: Batch) -> Batch:
        return batch

    def _elements(self, batch: Batch, bad: list[BadRow]) -> NodeRows | RelationshipRows:
        raise NotImplementedError

    def _declared_types(self) -> frozenset[str]:
        return frozenset(one.name for one in self._header.fields if one.type is not None)

    def _row_numbers(self, batch: Batch, key: RowNumbers) -> Keys:
        positions = np.arange(batch.count) if batch.positions is None else batch.positions
        # Not by the count of rows, since each reading of a file may reject other ones.
        first = key.first + self._batches_done * _PART_ROWS_MAX
        self._batches_done += 1
        return Keys(first + positions)

    def _unnest(self, batch: Batch, bad: list[BadRow]) -> Batch:
        """Return a row for each item of the mapping's array, with the members that are used as further columns."""
        array = self._mapping.array
        assert array is not None
        used = self._properties.keys() | self._id_places
        members = {place: path for place, path in self._mapping.members.items() if place in used}
        items = array.items(batch.values.pop(array.place), members.values())
        if not (array.holds_nodes and self._header.is_reread):  # otherwise they are reported with the nodes
            bad += (batch.describe(row, reason) for row, reason in items.wrong.items())
        batch = batch.take(items.rows)
        for place, path in members.items():
            column = array.column(items, path)
            if place in self._properties:
                batch.values[place] = flat_column(column)
            if place in self._id_places:
                batch.ids[place] = Keys.of_column(column)
        if array.holds_nodes and _ROW_NUMBER in batch.ids:
            positions_in_array = np.arange(batch.count) - items.rows.searchsorted(items.rows)
            batch.ids[_ROW_NUMBER] = combined([batch.ids[_ROW_NUMBER], Keys(positions_in_array)])
        return batch

    def _columns(self, batch: Batch) -> dict[str, Column]:
        """Return the properties. Columns of different types may share a name."""
        columns: dict[str, Column] = {}
        for place, column in batch.values.items():
            name = self._properties[place]
            columns[name] = _coalesce(columns[name], column) if name in columns else column
        return columns | batch.unlisted

    def _names(self, batch: Batch, role: Role) -> Choice | None:
        place = self._header.place(role)
        return None if place is None else batch.names[place]


class _NodeMapper(_Mapper[NodeMapping]):
    def _declared_types(self) -> frozenset[str]:
        fallback = self._mapping.id_property or ""
        return super()._declared_types() | {
            one.name or fallback for one in self._header.fields if "id-type" in one.options
        }

    def _elements(self, batch: Batch, bad: list[BadRow]) -> NodeRows:
        key, fields = self._mapping.key, self._header.fields
        rows = NodeRows(batch.count, self._labels(batch), self._columns(batch), "", None, batch.describe, bad=bad)
        other_keys = self._mapping.other_keys.items()
        rows.other_keys = {space: tuple(fields[place].name for place in places) for space, places in other_keys}
        if key is None:
            return rows
        rows.space = key.space
        rows.keys = keys = _key_ids(batch, key)
        if isinstance(key, RowNumbers):
            return rows
        if isinstance(keys, NestedKeys):
            reason = "the key holds a list or a map; choose another key, or read the items with `each` in a plan"
            rows = without(rows, dict.fromkeys(np.flatnonzero(keys.is_nested()).tolist(), reason))
        if len(key.places) == 1:
            return self._store_ids(rows, key.places[0])
        rows.key_parts = tuple(fields[place].name for place in key.places)
        return rows

    def _labels(self, batch: Batch) -> Choice:
        common = self._header.names
        if (own := self._names(batch, Role.LABEL)) is None:
            return Choice([common])
        return Choice([tuple(dict.fromkeys((*common, *labels))) for labels in own.options], own.codes)

    def _store_ids(self, rows: NodeRows, place: int) -> NodeRows:
        """Store the ids under the name that the header declares for them, and under ``id_property``."""
        assert rows.keys is not None
        declared = self._header.fields[place]
        if declared.role is Role.PROPERTY:  # the column is stored like any other
            rows.id_properties = (declared.name,)
            declared = IGNORED
        if declared.selects and (is_absent := rows.keys.missing()).any():
            rows = rows.take(np.flatnonzero(~is_absent))
        id_property = self._mapping.id_property
        are_integers = declared.options.get("id-type", self._mapping.id_type).lower() in INTEGER_IDS
        if name := declared.name or id_property:
            rows = with_ids(rows, name, are_integers)
        if id_property and id_property not in rows.columns:
            rows = with_ids(rows, id_property, are_integers)
        return rows


class _RelationshipMapper(_Mapper[RelationshipMapping]):
    def __init__(self, mapping: Any) -> None:
        super().__init__(mapping)
        self._owners = IdMap()
        """For a foreign key, the keys of the rows so far."""

    def _choose_rows(self, batch: Batch) -> Batch:
        """Leave out the rows that repeat a key. They are no nodes, so their foreign keys do not count."""
        key = self._mapping.key
        if not isinstance(key, KeyColumns) or self._mapping.merges:
            return batch
        owners = _key_ids(batch, key)
        repeated = self._owners.repeated(owners)
        self._owners.add(owners, np.zeros(len(owners), np.int64))
        return batch.take(np.delete(np.arange(batch.count), repeated)) if len(repeated) else batch

    def _elements(self, batch: Batch, bad: list[BadRow]) -> RelationshipRows:
        start, end = self._mapping.start, self._mapping.end
        start_ids = _endpoint_ids(batch, start) if isinstance(start, Endpoint) else _key_ids(batch, start)
        starts, ends = (start.space, start_ids), (end.space, _endpoint_ids(batch, end))
        rows = RelationshipRows(batch.count, self._types(batch), self._columns(batch), starts, ends, batch.describe)
        rows.bad = bad
        rows.skips_unknown = isinstance(start, Endpoint) and start.skips_unknown, end.skips_unknown
        rows = _one_for_each_id(rows, end, "END_ID")
        if isinstance(start, Endpoint):
            rows = _one_for_each_id(rows.reversed(), start, "START_ID").reversed()
        rows = self._without_absent(rows)
        return rows.reversed() if self._mapping.is_reversed else rows

    def _types(self, batch: Batch) -> Choice:
        common = self._header.names
        if (own := self._names(batch, Role.TYPE)) is None:
            return Choice([common])
        return Choice([type or common for type in own.options], own.codes)

    def _without_absent(self, rows: RelationshipRows) -> RelationshipRows:
        """Leave out the rows that lack all of their optional endpoints."""
        missing = [
            keys.missing(side.nulls)
            for side, (_, keys) in ((self._mapping.start, rows.starts), (self._mapping.end, rows.ends))
            if isinstance(side, Endpoint) and side.is_optional
        ]
        if not missing or not (is_absent := np.all(missing, axis=0)).any():
            return rows
        return rows.take(np.flatnonzero(~is_absent))


def _endpoint_ids(batch: Batch, endpoint: Endpoint) -> Keys:
    return _ids(batch, endpoint.referred_places or endpoint.places, endpoint.nulls)


def _key_ids(batch: Batch, key: NodeKey) -> Keys:
    return batch.ids[_ROW_NUMBER] if isinstance(key, RowNumbers) else _ids(batch, key.places)


def _ids(batch: Batch, places: Sequence[int], nulls: frozenset[str] = frozenset()) -> Keys:
    """Return the ids that some columns make together, in whichever form they were read."""
    for place in places:
        if place not in batch.ids:
            column = batch.values.get(place)
            batch.ids[place] = Keys.of_texts([None] * batch.count) if column is None else Keys.of_column(column)
    return combined([batch.ids[place] for place in places], nulls)


def _one_for_each_id(rows: RelationshipRows, end: Endpoint, role: str) -> RelationshipRows:
    """Return a relationship for each id in the lists that name the ends."""
    space, keys = rows.ends
    if end.split:
        keys = keys.split(end.split)
    if not isinstance(keys, NestedKeys):
        return rows
    reason = f"`{end.name or role}` holds a map or a nested list, which is no key; `each` in a plan reads it"
    bad = [*rows.bad, *(rows.describe(row, reason) for row in np.flatnonzero(keys.is_refused).tolist())]
    # Repeating the lists would take quadratic space.
    without_lists = replace(rows, ends=(space, Keys(np.arange(rows.count))))
    return replace(without_lists.take(keys.rows_of_members()), ends=(space, keys.members), bad=bad)


def _coalesce(first: Column, second: Column) -> Column:
    if first.nulls() is None:
        return first
    pairs = zip(first.values(), second.values(), strict=True)
    return lift([b if a is None else a for a, b in pairs])
