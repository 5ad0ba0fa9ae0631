"""Columns that keep a compact encoding, and build the fields of their base class only if a reader uses them."""

# pyright: reportIncompatibleVariableOverride=false, reportMissingSuperCall=false

from __future__ import annotations

from itertools import repeat

import numpy as np

from .arrays import is_run
from .attributes import cached_property
from .columns import Column, IntArray, ListColumn, RaggedColumn, ragged_positions
from .values import Value

_TWO_DIGITS = [f"{number:02}" for number in range(100)]


class CodedLists(RaggedColumn):
    """Lists with few distinct values, such as label sets. Row i is ``entries[codes[i]]``."""

    def __init__(self, codes: IntArray, entries: RaggedColumn) -> None:
        self.codes = codes
        self.entries = entries
        self.mask = None if entries.mask is None else entries.mask.take(codes)

    @cached_property
    def _expanded(self) -> tuple[IntArray, Column]:
        if len(self.entries.child) == len(self.entries) and np.diff(self.entries.offsets).all():
            return np.arange(len(self) + 1), self.entries.child.take(self.codes)  # one item per list
        offsets, inner = ragged_positions(self.entries.offsets, self.codes)
        return offsets, self.entries.child.take(inner)

    @property
    def offsets(self) -> IntArray:
        return self._expanded[0]

    @property
    def child(self) -> Column:
        return self._expanded[1]

    def __len__(self) -> int:
        return len(self.codes)

    def values(self) -> list[Value]:
        return list(map(self.entries.values().__getitem__, self.codes.tolist()))

    def take(self, positions: IntArray) -> Column:
        return CodedLists(self.codes.take(positions), self.entries)

    def slice(self, start: int, stop: int) -> Column:
        return CodedLists(self.codes[start:stop], self.entries)


class MapColumn(ListColumn):
    """Maps with the same keys, of which there is at least one. ``entries`` has a column for each."""

    def __init__(self, entries: dict[str, Column]) -> None:
        self.entries = entries

    @cached_property
    def items(self) -> list[Value]:
        rows = zip(*(column.values() for column in self.entries.values()), strict=True)
        return list(map(dict, map(zip, repeat(list(self.entries)), rows)))

    def __len__(self) -> int:
        return len(next(iter(self.entries.values())))

    def take(self, positions: IntArray) -> Column:
        return MapColumn({key: column.take(positions) for key, column in self.entries.items()})

    def nulls(self) -> None:
        return None


class ElementIds(ListColumn):
    """Element ids without nulls. Row i is ``prefix`` followed by the digits of ``ids[i]``."""

    def __init__(self, prefix: str, ids: IntArray) -> None:
        self.prefix = prefix
        self.ids = ids

    @cached_property
    def items(self) -> list[Value]:
        prefix, ids = self.prefix, self.ids
        if len(ids) < 1_000 or not is_run(ids):
            return [f"{prefix}{number}" for number in ids.tolist()]
        # Concatenating is much faster than formatting, and consecutive ids share all but their last digits.
        first, last = ids.item(0), ids.item(-1)
        heads = [f"{prefix}{hundreds}" for hundreds in range(first // 100, last // 100 + 1)]
        made: list[Value] = [head + tail for head in heads for tail in _TWO_DIGITS]
        if first < 100:
            made[:100] = [f"{prefix}{number}" for number in range(100)]
        del made[first % 100 + len(ids) :], made[: first % 100]
        return made

    def __len__(self) -> int:
        return len(self.ids)

    def take(self, positions: IntArray) -> Column:
        return ElementIds(self.prefix, self.ids.take(positions))

    def slice(self, start: int, stop: int) -> Column:
        return ElementIds(self.prefix, self.ids[start:stop])

    def nulls(self) -> None:
        return None
