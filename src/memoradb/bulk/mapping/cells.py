"""The values that a reader has parsed from one part of a table, and the columns that a plan derives from them."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Final

import numpy as np

from memoradb.core.columns import Column, IntArray, ListColumn

from ..loading.bad_rows import BadRow
from ..values.flattening import flat_column
from ..values.ids import Keys, combined
from .header import Header, Role
from .rows import Describe, described

Choices = Mapping[int, tuple[Sequence[tuple[str, ...]], IntArray]]
"""By column number: the distinct label sets or types, and each row's code. An empty tuple means none."""

ROW_ID: Final = -1
"""The position among the ``keys`` of the ids that identify rows by their number."""


@dataclass(frozen=True, slots=True)
class Cells:
    """One part, by the positions of the columns in ``Header.all_fields``."""

    header: Header
    count: int
    columns: Mapping[int, Column]
    keys: Mapping[int, Keys]
    choices: Choices
    unlisted: Mapping[str, Column]
    """The properties that the header does not list, which JSON can have."""
    describe: Describe
    bad: list[BadRow]

    def take(self, rows: IntArray) -> Cells:
        """Return the given rows."""
        return replace(
            self,
            count=len(rows),
            columns={place: column.take(rows) for place, column in self.columns.items()},
            keys={place: keys.take(rows) for place, keys in self.keys.items()},
            choices={place: (options, codes.take(rows)) for place, (options, codes) in self.choices.items()},
            unlisted={name: column.take(rows) for name, column in self.unlisted.items()},
            describe=described(self.describe, rows),
        )

    def keys_at(self, place: int) -> Keys:
        """Return the values of a column as ids, whatever its role."""
        if place in self.keys:
            return self.keys[place]
        if parts := self.header.mapping.combinations.get(place):
            return combined([self.keys_at(part) for part in parts], self.header.all_fields[place].nulls)
        if place in self.columns:
            return Keys.of_column(self.columns[place])
        return Keys.of_texts([None] * self.count)  # no object of this part has the member

    def unnested(self) -> Cells:
        """Return a row for each item of the array that the header names, with the members as further columns."""
        mapping = self.header.mapping
        array = mapping.array
        assert array is not None
        columns = dict(self.columns)
        items = array.items(columns.pop(array.place, ListColumn([])))
        bad = self.bad
        if not (array.holds_nodes and self.header.is_reread):  # otherwise they are reported with the nodes
            bad = [*bad, *(self.describe(row, reason) for row, reason in items.wrong.items())]
        cells = replace(self, columns=columns, bad=bad).take(items.rows)
        columns = dict(cells.columns)
        keys = dict(cells.keys)
        fields = self.header.all_fields
        for place, member in mapping.members.items():
            field = fields[place]
            if field.role is Role.IGNORE:
                continue
            column = array.column(items, member)
            if field.role is Role.PROPERTY:
                columns[place] = flat_column(column)
            if field.role is not Role.PROPERTY or field.is_key:
                keys[place] = Keys.of_column(column)
        if array.holds_nodes and ROW_ID in keys:
            positions_in_array = np.arange(cells.count) - items.rows.searchsorted(items.rows)
            keys[ROW_ID] = combined([keys[ROW_ID], Keys(positions_in_array)])
        return replace(cells, columns=columns, keys=keys)
