"""Read the items of a nested array as rows, and the members of its objects as columns.

A member is named by its path, as ``flattening`` names those of an object: the array ``cast`` has the column
``cast.name``. Items that are no objects make a column with the array's own name.
"""

from __future__ import annotations

import ast
import warnings
from collections.abc import Callable, Collection, Iterator
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from itertools import accumulate, chain, compress, repeat
from operator import is_, is_not, methodcaller
from types import NoneType
from typing import Any, Final

import msgspec
import numpy as np

from memoradb.core.columnar.columns import Column, IntArray

from ..values.flattening import with_values
from ..values.ids import lifted
from ..values.options import ValueOptions
from ..values.typed_json import dumps, loads

MEMBERS_MAX: Final = 1_000
"""The most members of an array that an entry may store. Each takes a cell in every row."""
_STARTS_ARRAY: Final = methodcaller("startswith", "[")

type _Members = Callable[[str, list[Any]], dict[str, list[Any]]]
"""Turns a name and the items of an array into a column for each member."""


@dataclass(frozen=True, slots=True)
class Items:
    """The items of the arrays in one part."""

    rows: IntArray
    """The row of each item, in ascending order."""
    members: dict[str, list[Any]]
    wrong: dict[int, str]
    """Why some rows have no items."""


@dataclass(frozen=True, slots=True)
class NestedArray:
    """The array that ``each`` names. It is the column ``name`` at ``place``, or lies within that column's items."""

    place: int
    name: str
    path: str
    options: ValueOptions
    holds_nodes: bool
    """Whether each item is a node. Otherwise the items belong to the node or the relationship of their row."""

    def items(self, column: Column, paths: Collection[str]) -> Items:
        """Return the items at ``path``, with the members at some paths, which the objects around them may have too."""
        prefixes = {prefix for path in (self.path, *paths) for prefix in _prefixes(path)}
        return self._items_at_path(column, partial(_members, prefixes))

    def member_names(self, column: Column) -> list[str]:
        """Return the path of every member of the items and of the objects around them, in linear time."""
        return list(self._items_at_path(column, partial(_member_names, set(_prefixes(self.path)))).members)

    def _items_at_path(self, column: Column, members_of: _Members) -> Items:
        items = _items(self.name, column.values(), members_of)
        name = self.name
        while name != self.path:
            inner_names = [inner for inner in items.members if inner != name and is_within(self.path, inner)]
            name = max(inner_names, key=len, default=self.path)
            inner = _items(name, items.members.pop(name, []), members_of)
            positions = inner.rows.tolist()
            outer = {key: values and list(map(values.__getitem__, positions)) for key, values in items.members.items()}
            wrong = {int(items.rows[item]): reason for item, reason in inner.wrong.items()}
            items = Items(items.rows.take(inner.rows), outer | inner.members, items.wrong | wrong)
        return items

    def column(self, items: Items, member: str) -> Column:
        """Return the values of a member, after the options ``null`` and ``trim``."""
        values = items.members.get(member) or [None] * len(items.rows)
        return lifted(list(map(self.options.cleaned, values)) if self.options.cleans else values)


def is_within(path: str, name: str) -> bool:
    """Return whether a path is a column or leads into it.

    >>> is_within("cast.name", "cast"), is_within("cast", "cast"), is_within("casting", "cast")
    (True, True, False)
    """
    return f"{path}.".startswith(f"{name}.")


def _prefixes(path: str) -> Iterator[str]:
    return accumulate(path.split("."), "{}.{}".format)


def _items(name: str, cells: list[Any], members_of: _Members) -> Items:
    types = set(map(type, cells))
    if types == {str}:
        with suppress(ValueError, RecursionError):  # some are no plain JSON, so each gets a closer look
            cells = list(map(msgspec.json.decode, cells)) if all(map(_STARTS_ARRAY, cells)) else cells
            types = set(map(type, cells))
    arrays, wrong = (cells, {}) if types == {list} else _arrays(name, cells)
    values = list(chain.from_iterable(arrays))
    rows = np.repeat(np.arange(len(arrays)), np.fromiter(map(len, arrays), np.int64, len(arrays)))
    if NoneType in set(map(type, values)):
        is_given = list(map(is_not, values, repeat(None)))
        values = list(compress(values, is_given))
        rows = rows.compress(is_given)
    return Items(rows, members_of(name, values), wrong)


def _arrays(name: str, cells: list[Any]) -> tuple[list[list[Any]], dict[int, str]]:
    """Return the items of each cell, and why some have none."""
    wrong: dict[int, str] = {}
    arrays: list[list[Any]] = []
    for row, cell in enumerate(cells):
        if type(cell) is str:
            cell = _parsed(cell) if cell.strip() else None
        if type(cell) is list:
            arrays.append(cell)
        elif type(cell) is dict:  # converters from XML write an array of one object like this
            arrays.append([cell])
        else:
            arrays.append([])
            if cell is not None:
                wrong[row] = f"`{name}` is no array; for a text with separators, use `split` and not `each`"
    return arrays, wrong


def _parsed(text: str) -> Any:
    """Parse a cell as JSON, or as the Python literal that pandas writes to CSV. Return other texts as they are."""
    try:
        return loads(text, allow_nan=True)
    except ValueError:
        pass
    try:
        with warnings.catch_warnings(action="ignore"):  # about escapes in the text
            return loads(dumps(ast.literal_eval(text.strip())))
    except ValueError, SyntaxError, TypeError, OverflowError, MemoryError, RecursionError:
        return text


def _members(wanted: Collection[str], name: str, values: list[Any]) -> dict[str, list[Any]]:
    """Return the values as a column, or a column for each ``wanted`` member if they are objects, or both."""
    values, types, keys = _examine(values)
    if dict not in types:
        return {name: values} if values else {}
    members = {} if types <= {dict, NoneType} else {name: values}
    objects = values if len(types) == 1 else [value if type(value) is dict else {} for value in values]
    for key in keys:
        if (path := f"{name}.{key}") in wanted:
            members |= _members(wanted, path, list(map(dict.get, objects, repeat(key))))
    return members


def _member_names(wanted: Collection[str], name: str, values: list[Any]) -> dict[str, list[Any]]:
    """Like ``_members``, but list every member. Only the ``wanted`` ones get their values, and the others none."""
    values, types, keys = _examine(values)
    own = values if name in wanted else []
    if dict not in types:
        return {name: own} if values else {}
    members = {} if types <= {dict, NoneType} else {name: own}
    objects = values if len(types) == 1 else [value if type(value) is dict else {} for value in values]
    # A cell for each object and key would be quadratic if the keys are data, such as the names of users.
    present: dict[str, list[Any]] = {key: [] for key in keys}
    for key, value in chain.from_iterable(map(dict.items, objects)):
        present[key].append(value)
    for key in keys:
        path = f"{name}.{key}"
        inner = list(map(dict.get, objects, repeat(key))) if path in wanted else present[key]
        members |= _member_names(wanted, path, inner)
    return members


def _examine(values: list[Any]) -> tuple[list[Any], set[type], Collection[str]]:
    """Decode the objects that stand for a value, such as a date. Return the values, their types, and all keys."""
    types = set(map(type, values))
    if dict not in types:
        return values, types, ()
    objects = values if len(types) == 1 else (value for value in values if type(value) is dict)
    keys = dict.fromkeys(chain.from_iterable(objects))
    if "$type" in keys or "crs" in keys:
        decoded = with_values(values)
        if not all(map(is_, decoded, values)):
            return _examine(decoded)
    return values, types, keys
