"""Resolve relationship endpoints by the value of a key property."""

from __future__ import annotations

import math
from typing import Any, Final

import numpy as np

from memoradb.core.columnar.columns import Column, IntArray, Kind, TypedColumn
from memoradb.core.errors import ArgumentError, EntityNotFound, MemoraDBError
from memoradb.core.semantics import equivalence_key

from ..hints import counted_rows
from .endpoint_keys import NodeKey

TABLE_SPREAD: Final = 8
"""Maximum array entries per key for direct lookup. Sparser integer keys use binary search."""


def blank_rows(keys: Column) -> IntArray:
    """Return the rows whose key is NaN or an empty string. These are values, but often stand for a missing one."""
    if isinstance(keys, TypedColumn):
        return np.flatnonzero(keys.data != keys.data)
    return np.flatnonzero([key == "" or (type(key) is float and math.isnan(key)) for key in keys.values()])


def require_keys(keys: Column, what: str, first_row: int) -> None:
    """Raise ``ArgumentError`` if a key is null, counting the blank ones too. ``what`` names the column."""
    if (nulls := keys.nulls()) is None:
        return
    missing = nulls.copy()
    missing[blank_rows(keys)] = True
    raise ArgumentError(
        f"Row {first_row + int(np.argmax(nulls))}: {what} is null. It is missing (None, NaN, NaT, NA or an empty "
        f"string) in {counted_rows(int(missing.sum()))} of {len(keys):,}.",
        hint="Give these rows a key, or leave them out.",
    )


class KeyLookup:
    """Maps the values of one property to node ids, for the nodes with one label."""

    def __init__(self, key: NodeKey, values: Column, ids: IntArray) -> None:
        self._what = str(key)
        self._numbers: IntArray | None = None
        """The sorted keys, parallel to ``_ids``, if all keys are integers."""
        self._table: IntArray | None = None
        """Node ids indexed by ``key - _low``, with -1 for gaps, if the keys are dense."""
        self._low = 0
        self._by_value: dict[Any, int] | None = None
        nulls = values.nulls()
        if nulls is not None:
            present = np.flatnonzero(~nulls)
            values, ids = values.take(present), ids.take(present)
        self._ids = ids
        if isinstance(values, TypedColumn) and values.kind == Kind.INTEGER and len(ids):
            self._by_number(values.data)
        else:
            self._values = values.values()
            if len(self._map()) < len(self._values):
                pairs = zip(self._values, ids.tolist(), strict=True)
                raise self._ambiguous(next(value for value, id in pairs if self._map()[equivalence_key(value)] != id))

    def _by_number(self, numbers: IntArray) -> None:
        low, high = int(numbers.min()), int(numbers.max())
        if high - low < TABLE_SPREAD * len(numbers):
            self._low, self._table = low, np.full(high - low + 1, -1, np.int64)
            self._table[numbers - low] = self._ids
        order = np.argsort(numbers, kind="stable")
        self._numbers, self._ids = numbers.take(order), self._ids.take(order)
        if (repeats := self._numbers[1:] == self._numbers[:-1]).any():
            raise self._ambiguous(self._numbers.item(repeats.argmax()))

    def _map(self) -> dict[Any, int]:
        if self._by_value is None:
            keys = self._values if self._numbers is None else self._numbers.tolist()
            pairs = zip(keys, self._ids.tolist(), strict=True)
            self._by_value = {equivalence_key(v): i for v, i in pairs}
        return self._by_value

    def ids(self, keys: Column, name: str, first_row: int) -> IntArray:
        """Return the node id for each key. Errors name the first row whose key is null or unknown."""
        require_keys(keys, f"`{name}`", first_row)
        if isinstance(keys, TypedColumn) and keys.kind == Kind.INTEGER and self._numbers is not None:
            found = self._by_table(keys.data) if self._table is not None else self._by_search(keys.data)
        else:
            known = self._map()
            found = np.fromiter((known.get(equivalence_key(v), -1) for v in keys.values()), np.int64, len(keys))
        if len(found) and int(found.min()) < 0:
            row = int(np.argmax(found < 0))
            raise EntityNotFound(
                f"Row {first_row + row}: there is no node {self._what} for `{name}` = {keys.item(row)!r}.",
                detail="NodeNotFound",
            )
        return found

    def _by_table(self, keys: IntArray) -> IntArray:
        assert self._table is not None
        inside = (keys >= self._low) & (keys < self._low + len(self._table))
        if inside.all():
            return self._table.take(keys - self._low)
        return np.where(inside, self._table.take(np.where(inside, keys - self._low, 0)), -1)

    def _by_search(self, keys: IntArray) -> IntArray:
        assert self._numbers is not None
        places = np.searchsorted(self._numbers, keys)
        places[places == len(self._numbers)] = 0
        return np.where(self._numbers.take(places) == keys, self._ids.take(places), -1)

    def _ambiguous(self, value: object) -> MemoraDBError:
        return ArgumentError(
            f"Several nodes {self._what} have the same value {value!r}, so it does not say which one is meant.",
            hint="Use a key that is unique.",
        )
