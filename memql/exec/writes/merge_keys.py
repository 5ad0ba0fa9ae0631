"""The keys by which MERGE groups rows, and the effect of ON CREATE and ON MATCH on them."""

from __future__ import annotations

from collections.abc import Hashable, Sequence
from itertools import repeat
from typing import Any, Final, TypeAlias

import numpy as np

from memoradb.core.columnar.batch import Batch
from memoradb.core.columnar.columns import IntArray
from memoradb.core.ram.footprint import weighed
from memoradb.core.semantics import equals, equivalence_key
from memoradb.core.values import Value

from ...kernels.compile import compile_expression
from ...plan.expr import Variable
from ...plan.nodes import SetPropertiesItem
from ..runtime.context import Context
from .maps import as_maps

Place: TypeAlias = tuple[str, str]
"""A variable of the pattern and a property key."""

KeyColumns: TypeAlias = dict[Place, list[Any]]
"""The ``hashable`` value of each place in each row."""

_OWN_KEYS: Final = frozenset((int, str, type(None)))
"""The types whose values can serve directly as dict keys."""


def missing_in(key: Value) -> str | None:
    """Return ``"null"`` or ``"NaN"`` if a key is or contains that, and so equals nothing."""
    is_equal = equals(key, key)
    return None if is_equal else "null" if is_equal is None else "NaN"


def first_missing(keys: list[Value]) -> str | None:
    """Return the first result of ``missing_in`` among the keys."""
    if {int, str}.issuperset(map(type, keys)):
        return None
    return next(filter(None, map(missing_in, weighed(keys))), None)


def hashable(values: list[Value]) -> list[Any]:
    """Return dict keys that are equal where the values are. A value unequal to itself, such as NaN, gets its own."""
    if _OWN_KEYS.issuperset(map(type, values)):
        return values
    return [
        object() if type(value) in (float, list, dict) and equals(value, value) is not True else equivalence_key(value)
        for value in weighed(values)
    ]


def has_one_spelling(values: list[Value]) -> bool:
    """Return whether equal values among these are also identical, unlike 1 and 1.0."""
    if _OWN_KEYS.issuperset(map(type, values)):
        return True
    keys = hashable(values)
    return len(set(keys)) == len(set(zip(keys, map(repr, weighed(values)), strict=True)))


def zipped(columns: Sequence[list[Any]], length: int) -> list[Hashable]:
    """Combine ``hashable`` columns into one key per row."""
    if len(columns) == 1:
        return columns[0]
    return list(zip(*columns, strict=True)) if columns else [()] * length


def numbered(keys: list[Any]) -> tuple[IntArray, IntArray]:
    """Number keys in order of first appearance; return each key's number and each number's first position."""
    numbers = {key: number for number, key in enumerate(dict.fromkeys(keys))}
    groups = np.fromiter(map(numbers.__getitem__, keys), np.int64, len(keys))
    first = np.empty(len(numbers), np.int64)
    first[groups[::-1]] = np.arange(len(keys) - 1, -1, -1)  # written in reverse, so the first position wins
    return groups, first


class KeyWrites:
    """The items of an ON CREATE or ON MATCH that may write ``places``. They read no variable of the pattern."""

    def __init__(self, items: Sequence[SetPropertiesItem], places: Sequence[Place]) -> None:
        self._items = [(item, compile_expression(item.value)) for item in items]
        self._places = places

    def changes(self, batch: Batch, keys: KeyColumns, context: Context) -> KeyColumns:
        """Predict the values after the items ran, for the places where they may differ from ``keys`` in some row.

        A place outside ``keys`` has an unknown value. Its column tells whether the row writes it.
        """
        after: KeyColumns = {}
        for item, evaluate in self._items:
            maps = as_maps(evaluate(batch, context).values(), context)
            for place in self._places:
                variable, key = place
                if item.target != Variable(variable):
                    continue
                if place not in keys:
                    written = zip(maps, after.get(place, repeat(False)), strict=False)
                    after[place] = [was or not item.merge or key in given for given, was in written]
                    continue
                values = hashable([given.get(key) for given in maps])
                if item.merge and values != (before := after.get(place, keys[place])):
                    values = [
                        new if key in given else old for given, new, old in zip(maps, values, before, strict=True)
                    ]
                after[place] = values
        return {p: values for p, values in after.items() if (values != keys[p] if p in keys else any(values))}
