"""Read the items of a nested array as rows, and the members of its objects as columns.

A member is named by its path, as ``flattening`` names those of an object: the array ``cast`` has the column
``cast.name``. Items that are no objects make a column with the array's own name.
"""

from __future__ import annotations

import ast
import warnings
from dataclasses import dataclass
from itertools import chain, repeat
from operator import is_
from typing import Any, Final

import numpy as np

from memoradb.core.columns import Column, IntArray
from memoradb.core.errors import ArgumentError

from ..values.flattening import with_values
from ..values.ids import lifted
from ..values.options import ValueOptions
from ..values.typed_json import dumps, loads

MEMBERS_MAX: Final = 1_000
"""The most members that the objects of an array may have. Each takes a cell in every row."""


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

    def items(self, column: Column) -> Items:
        """Return the items at ``path``, with their own members and those of the objects around them."""
        items = _items(self.name, column.values())
        name = self.name
        while name != self.path:
            inner_names = [inner for inner in items.members if inner != name and is_within(self.path, inner)]
            name = max(inner_names, key=len, default=self.path)
            inner = _items(name, items.members.pop(name, []))
            positions = inner.rows.tolist()
            outer = {key: list(map(values.__getitem__, positions)) for key, values in items.members.items()}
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


def _items(name: str, cells: list[Any]) -> Items:
    wrong: dict[int, str] = {}
    arrays: list[list[Any]] = []
    for row, cell in enumerate(cells):
        if type(cell) is str:
            cell = _parsed(cell) if cell.strip() else None
        if type(cell) is list:
            arrays.append(cell if None not in cell else [item for item in cell if item is not None])
        elif type(cell) is dict:  # converters from XML write an array of one object like this
            arrays.append([cell])
        else:
            arrays.append([])
            if cell is not None:
                wrong[row] = f"`{name}` is no array; for a text with separators, use `split` and not `each`"
    lengths = np.fromiter(map(len, arrays), np.int64, len(arrays))
    members = _members(name, list(chain.from_iterable(arrays)))
    return Items(np.repeat(np.arange(len(arrays)), lengths), members, wrong)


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


def _members(name: str, values: list[Any]) -> dict[str, list[Any]]:
    """Return the values as a column, or a column for each member if they are objects, or both if some are."""
    types = set(map(type, values))
    if dict not in types:
        return {name: values} if values else {}
    members = {} if types <= {dict, type(None)} else {name: values}
    objects = values if len(types) == 1 else [value if type(value) is dict else {} for value in values]
    keys = dict.fromkeys(chain.from_iterable(objects))
    if "$type" in keys or "crs" in keys:
        decoded = with_values(values)
        if not all(map(is_, decoded, values)):
            return _members(name, decoded)
    if len(keys) > MEMBERS_MAX:
        raise ArgumentError(f"The objects in `{name}` have more than {MEMBERS_MAX:,} different members.")
    for key in keys:
        members |= _members(f"{name}.{key}", list(map(dict.get, objects, repeat(key))))
    return members
