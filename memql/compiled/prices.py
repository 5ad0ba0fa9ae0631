"""The prices of a compiled function's work, in *steps*. A step is the time of reading one stored number.

Batches have a high fixed cost, and then do most work for a row far more cheaply. The prices only have to find the point
at which they win within a factor of two. ``python -m bench functions --hot`` checks that they do.

The first value at each place in a statement is free, since batches must go through it too. So comparing one node's
embedding stays compiled, while ranking many neighbours by similarity goes to the batch engine's kernel.
"""

from __future__ import annotations

from typing import Final

from memoradb.core.scalars.vectors import Vector
from memoradb.core.temporal.datetimes import Duration
from memoradb.core.values import NodeRef, PathRef, RelationshipRef, Value

from ..functions.registry import FunctionDefinition
from ..types import Type
from ..unknown_parts import TEMPORAL_TYPES

STEPS_MAX: Final = 600
"""The steps that every run may take: about the fixed cost of a lookup, a hop and an aggregate in batches."""

OPERATOR: Final = 1
"""Reading a property, testing a label, an operator, or a key for sorting or grouping."""
FUNCTION: Final = 2
"""A function of numbers or short texts, such as ``abs`` or ``toLower``."""
LOOKUP: Final = 3
"""Finding a node's relationships, or a key in an index."""
TEMPORAL_VALUE: Final = 4
"""Building or comparing a date or a time, which batches keep as numbers."""
VOLATILE_FUNCTION: Final = 7
"""Drawing a random value."""
ARRAY_CALL: Final = 15
"""Work that goes through NumPy for a single row, such as a path or a label expression. Also adding a duration."""
COSTLY_FUNCTION: Final = 25
"""A function of calendars or vectors, such as ``date.truncate``, or one that declares a kernel."""
WHOLE_ELEMENT: Final = 30
"""Reading all properties of a node or relationship."""
SEARCH: Final = 50
"""Searching an index for anything but one key."""

ITEMS_PER_STEP: Final = 2
CHARACTERS_PER_STEP: Final = 64
"""Comparing the items of lists sets the first rate, and ``toLower`` of text that is not ASCII the second."""

FIXED_SIZE: Final = frozenset((type(None), bool, int, float, NodeRef, RelationshipRef))
"""The types whose values add nothing to the price of an operation."""

_CALENDAR: Final = Type.TEMPORAL | Type.DURATION | Type.NULL
_VECTOR: Final = Type.LIST | Type.VECTOR | Type.NULL


def of_function(function: FunctionDefinition) -> int:
    """Return the price of a call, apart from the size of its arguments."""
    if function.name in ("keys", "properties"):
        return WHOLE_ELEMENT
    if function.kernel is not None or function.result in _CALENDAR or _VECTOR in function.parameters:
        return COSTLY_FUNCTION
    return VOLATILE_FUNCTION if function.volatile else FUNCTION


def of_value(value: Value, most: float) -> float:
    """Return the price of going through a value. Counting stops above ``most``, since lists can share their parts.

    >>> of_value([1, 2, {"text": "a" * 640}], 100)
    12.0
    """
    steps, waiting = 0.0, [value]
    while waiting and steps <= most:
        value = waiting.pop()
        kind = type(value)
        if kind is str or kind is bytes:
            steps += len(value) // CHARACTERS_PER_STEP
        elif kind is list or kind is dict:
            steps += len(value) / ITEMS_PER_STEP
            items = value.values() if kind is dict else value
            if steps <= most and not FIXED_SIZE.issuperset(map(type, items)):
                waiting += items
        elif kind is Vector:
            steps += len(value) / ITEMS_PER_STEP
        elif kind is PathRef:
            steps += len(value.nodes)
        elif kind is Duration:
            steps += ARRAY_CALL
        elif kind in TEMPORAL_TYPES:
            steps += TEMPORAL_VALUE
    return steps
