"""Convert the values of a result to Python's own types, for ``values="python"``.

Python's times end at microseconds, so nanoseconds are cut off. A duration with months, and a date outside the years 1
to 9999, have no counterpart and stay as they are.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Iterable
from itertools import chain, repeat
from operator import attrgetter, itemgetter, methodcaller, setitem
from typing import Any, Final, cast

from ..temporal.datetimes import Date, DateTime, LocalDateTime
from ..temporal.python import PythonLike
from ..values import Node, Relationship, Value
from .serializable import Serializable, for_json

COLUMN_ROWS_MIN: Final = 256
"""The length from which a list is converted by column, whose fixed cost is that of some dozens of values."""

_PLAIN: Final = frozenset((type(None), bool, int, float, str, bytes))


def python_value(value: Value) -> Any:
    """Convert one value, with all that it contains.

    >>> from memoradb.core.temporal.datetimes import Date, Duration
    >>> python_value([Node(1, ("Task",), {"due": Date(20_148)}), Duration(days=2), Duration(months=1)])
    [{'due': datetime.date(2025, 3, 1)}, datetime.timedelta(days=2), duration('P1M')]
    """
    kind = cast("type[object]", type(value))
    if kind in _PLAIN:
        return value
    if kind is list:
        return python_values(value)
    if kind is dict:
        return value if _are_plain(value.values()) else {key: python_value(item) for key, item in value.items()}
    if isinstance(value, PythonLike):
        try:
            return value.to_python()
        except OverflowError, ValueError:
            return value
    return python_value(for_json(value)) if isinstance(value, Serializable) else value


def python_values(values: list[Value]) -> list[Any]:
    """Convert a column or list. Return the same list if it holds only plain values."""
    kinds = set(map(type, values))
    if kinds <= _PLAIN:
        return values
    if kinds <= {Node, Relationship}:
        values, kinds = list(map(attrgetter("properties"), values)), {dict}
    # Most columns of lists and maps hold nothing to convert, which one pass over all their items shows.
    if kinds == {dict} and _are_plain(chain.from_iterable(map(methodcaller("values"), values))):
        return values
    if kinds == {list} and _are_plain(chain.from_iterable(values)):
        return values
    if len(values) >= COLUMN_ROWS_MIN:
        if kinds == {dict} and all(map(values[0].keys().__eq__, map(methodcaller("keys"), values))):
            return _by_key(values)
        kinds.discard(type(None))
        if kinds in ({Date}, {LocalDateTime}, {DateTime}):
            from ..columnar.python_columns import python_moments  # a client loads NumPy only for a long result

            return python_moments(kinds.pop(), values)
    return one_by_one(values)


def one_by_one(values: list[Value]) -> list[Any]:
    """Convert each value by itself."""
    return list(map(python_value, values))


def _by_key(maps: list[dict[str, Value]]) -> list[dict[str, Any]]:
    """Convert maps with the same keys, as a column for each key."""
    copies = list(map(methodcaller("copy"), maps))
    for key in maps[0]:
        column = list(map(itemgetter(key), maps))
        if (converted := python_values(column)) is not column:
            deque(map(setitem, copies, repeat(key), converted), maxlen=0)  # runs the assignments
    return copies


def _are_plain(values: Iterable[Value]) -> bool:
    return _PLAIN.issuperset(map(type, values))
