"""Batches of index entries, and the comparison that leaves out those that a commit does not change."""

from __future__ import annotations

import operator
from collections.abc import Sequence
from types import NoneType
from typing import Final

import numpy as np
from msgspec import Struct

from memoradb.core.columnar.columns import (
    BoolArray,
    Column,
    FloatArray,
    IntArray,
    StringColumn,
    TypedColumn,
    packed_values,
)
from memoradb.core.columnar.vector_columns import VectorColumn
from memoradb.core.encoding.packed_vectors import Packed
from memoradb.core.numeric.array_sets import is_in
from memoradb.core.semantics import equivalence_key
from memoradb.core.temporal.columns import TemporalColumn
from memoradb.core.values import Value

_PLAIN: Final = frozenset((int, str, NoneType, Packed))
"""Types whose values have the same index key if Python finds them equal."""


class Entries(Struct, frozen=True):
    """Elements in ascending order of their slots, with a column for each key of an index."""

    slots: IntArray
    values: Sequence[Column]

    def __len__(self) -> int:
        return len(self.slots)

    def where(self, is_kept: BoolArray) -> Entries:
        """Return the entries that a mask selects."""
        return self if is_kept.all() else self.take(np.flatnonzero(is_kept))

    def take(self, rows: IntArray) -> Entries:
        """Return the entries at some positions."""
        return Entries(self.slots.take(rows), [column.take(rows) for column in self.values])

    def slice(self, start: int, stop: int) -> Entries:
        """Return the entries from ``start`` up to ``stop``."""
        return Entries(self.slots[start:stop], [column.slice(start, stop) for column in self.values])

    def with_values(self, keys: int | None = None) -> Entries:
        """Return the entries that have a value for one of the first ``keys`` keys, by default for any."""
        is_empty = np.ones(len(self), np.bool_)
        for column in self.values[:keys]:
            if (nulls := column.nulls()) is None:
                return self
            is_empty &= nulls
        return self.where(~is_empty)


def without_unchanged(old: Entries, new: Entries) -> tuple[Entries, Entries]:
    """Drop the entries that both batches have. Upserts often rewrite their key."""
    if not len(old) or not len(new):
        return old, new
    if np.array_equal(old.slots, new.slots):
        old_stays = new_stays = np.ones(len(old), np.bool_)
    else:
        old_stays = is_in(old.slots, new.slots)
        new_stays = is_in(new.slots, old.slots)
    pairs = zip(old.where(old_stays).values, new.where(new_stays).values, strict=True)
    is_changed = np.logical_or.reduce([differing(before, after) for before, after in pairs])
    old_kept = ~old_stays
    old_kept[old_stays] = is_changed
    new_kept = ~new_stays
    new_kept[new_stays] = is_changed
    return old.where(old_kept), new.where(new_kept)


def differing(old: Column, new: Column) -> BoolArray:
    """Return a mask of the rows whose index keys may differ. The others are certain to be the same.

    >>> from memoradb.core.columnar.columns import lift
    >>> differing(lift([1, 1, None, "a"]), lift([1, True, None, "b"])).tolist()
    [False, True, False, True]
    """
    if isinstance(old, StringColumn) and isinstance(new, StringColumn) and old.dictionary is new.dictionary:
        return old.codes != new.codes
    if isinstance(old, TypedColumn) and isinstance(new, TypedColumn) and old.kind == new.kind:
        return _with_nulls(old.data != new.data, old.mask, new.mask)
    if isinstance(old, TemporalColumn) and isinstance(new, TemporalColumn):
        if old.kind == new.kind and old.zones is new.zones:
            return _with_nulls(np.logical_or.reduce(list(map(operator.ne, old.arrays, new.arrays))), old.mask, new.mask)
    if isinstance(old, VectorColumn) and isinstance(new, VectorColumn):
        # New embeddings nearly always differ in their first number, which spares packing each of them.
        was = _first_numbers(old)
        now = _first_numbers(new)
        differs = (was < now) | (was > now)
        alike = np.flatnonzero(~differs)
        differs[alike] = _differing_values(old.take(alike), new.take(alike))
        return differs
    return _differing_values(old, new)


def _first_numbers(column: VectorColumn) -> FloatArray:
    """Return the first number of each vector, and NaN for other values."""
    numbers = np.full(len(column), np.nan)
    for block, positions, rows in column.by_block():
        numbers[positions] = block.matrix[rows, 0]
    return numbers


def _differing_values(old: Column, new: Column) -> BoolArray:
    before = packed_values(old)
    after = packed_values(new)
    differs = np.fromiter(map(operator.ne, before, after), np.bool_, len(before))
    if not differs.all() and not {*map(type, before), *map(type, after)} <= _PLAIN:
        for row in np.flatnonzero(~differs).tolist():
            differs[row] = not _is_same_key(before[row], after[row])
    return differs


def _with_nulls(differs: BoolArray, was_null: BoolArray | None, is_null: BoolArray | None) -> BoolArray:
    """Correct a comparison of arrays, whose numbers mean nothing where a value is null."""
    if was_null is not None:
        differs |= was_null
    if is_null is not None:
        differs |= is_null
    if was_null is not None and is_null is not None:
        differs &= ~(was_null & is_null)
    return differs


def _is_same_key(old: Value, new: Value) -> bool:
    """Compare two values that Python finds equal, as it does ``True`` and ``1``."""
    if type(old) is Packed or type(new) is Packed:
        return type(old) is type(new)
    return old is new or equivalence_key(old) == equivalence_key(new)
