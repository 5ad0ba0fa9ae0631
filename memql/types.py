"""Static types, represented as the set of runtime types that an expression may have.

The system is deliberately coarse: enough for openCypher's compile-time errors and for choosing kernels. Parameters and
properties are ``ANY``, so their type errors surface at run time. ``|`` is union and ``&`` is intersection. An
expression is rejected when its type and the expected type are disjoint.
"""

from __future__ import annotations

from enum import Flag, auto
from functools import cache
from math import isfinite
from typing import TYPE_CHECKING, Final

from msgspec import Struct

from memoradb.core.errors import SemanticError
from memoradb.core.scalars.spatial import Point
from memoradb.core.scalars.vectors import NONZERO_MIN, Vector
from memoradb.core.spans import Span
from memoradb.core.temporal.datetimes import Date, DateTime, Duration, LocalDateTime, LocalTime, Time
from memoradb.core.values import Value


class Type(Flag):
    """A set of possible runtime types."""

    NULL = auto()
    BOOLEAN = auto()
    INTEGER = auto()
    FLOAT = auto()
    STRING = auto()
    BYTES = auto()
    LIST = auto()
    MAP = auto()
    NODE = auto()
    RELATIONSHIP = auto()
    PATH = auto()
    DATE = auto()
    LOCAL_TIME = auto()
    TIME = auto()
    LOCAL_DATETIME = auto()
    DATETIME = auto()
    DURATION = auto()
    POINT = auto()
    VECTOR = auto()

    NUMBER = INTEGER | FLOAT
    ELEMENT = NODE | RELATIONSHIP
    TEMPORAL = DATE | LOCAL_TIME | TIME | LOCAL_DATETIME | DATETIME
    ANY = NULL | BOOLEAN | NUMBER | STRING | BYTES | LIST | MAP | ELEMENT | PATH | TEMPORAL | DURATION | POINT | VECTOR

    if not TYPE_CHECKING:  # Flag's own operators make several Python calls each
        __hash__ = object.__hash__
        __or__, __and__ = cache(Flag.__or__), cache(Flag.__and__)


WITH_KEYS: Final = Type.ELEMENT | Type.MAP | Type.TEMPORAL | Type.POINT
"""What has no ``.key`` that fails. A component of a duration can overflow."""

TYPES: Final[dict[type, Type]] = {
    type(None): Type.NULL,
    bool: Type.BOOLEAN,
    int: Type.INTEGER,
    float: Type.FLOAT,
    str: Type.STRING,
    bytes: Type.BYTES,
    list: Type.LIST,
    dict: Type.MAP,
    Date: Type.DATE,
    LocalTime: Type.LOCAL_TIME,
    Time: Type.TIME,
    LocalDateTime: Type.LOCAL_DATETIME,
    DateTime: Type.DATETIME,
    Duration: Type.DURATION,
    Point: Type.POINT,
    Vector: Type.VECTOR,
}


def literal_type(value: Value) -> Type:
    """Return the static type of a literal value."""
    return TYPES.get(type(value), Type.NULL)


def type_of(value: Value) -> Type:
    """Return the static type of a value, or ANY for an element or a path."""
    return TYPES.get(type(value), Type.ANY)


@cache
def classes_of(kind: Type) -> frozenset[type]:
    """Return the Python classes of the values of a type, without elements and paths."""
    return frozenset(of for of, own in TYPES.items() if own & kind)


class Domain(Struct, frozen=True):
    """Null and the values of a type, perhaps only some of them."""

    type: Type
    least: int | None = None
    """A lower bound for integers."""
    dimensions: int | None = None
    """If given, only vectors and lists of that many finite numbers that are not all zero."""
    items: Type | None = None
    """If given, only lists whose items are null or of this type."""

    def includes(self, kind: Type) -> bool:
        """Return whether every value of a type is in the domain."""
        if kind is Type.NULL:
            return True
        return self.least is None and self.dimensions is None and self.items is None and is_within(kind, self.type)

    def __contains__(self, value: Value) -> bool:
        if value is None:
            return True
        if type(value) not in classes_of(self.type):
            return self.type is Type.ANY
        if self.dimensions is not None:
            return len(value) == self.dimensions and _has_direction(value)
        if self.items is not None:
            return set(map(type, value)).issubset((*classes_of(self.items), type(None)))
        return self.least is None or value >= self.least


def is_within(kind: Type, allowed: Type) -> bool:
    """Return whether every value of ``kind`` is null or of a type in ``allowed``."""
    return not kind._value_ & ~(allowed | Type.NULL)._value_


def _has_direction(numbers: Value) -> bool:
    if not {int, float}.issuperset(map(type, numbers)):
        return False
    size = sum(map(abs, numbers))
    return isfinite(size) and size > NONZERO_MIN * len(numbers)


def require(kind: Type, allowed: Type, what: str, span: Span, error: str = "SyntaxError") -> None:
    """Raise InvalidArgumentType if ``kind`` and ``allowed`` share no non-null type. A plain null always passes.

    Args:
        kind: the static type of the expression.
        allowed: the types accepted in its position.
        what: completes the message "... cannot <what>", for example "be negated by NOT".
        span: the location of the expression.
        error: the openCypher error kind.
    """
    possible = kind._value_ & ~Type.NULL._value_  # operators on flags are slow
    if possible and not possible & allowed._value_:
        wanted = type_text(allowed)
        raise SemanticError(
            f"{type_text(kind).capitalize()} cannot {what}.",
            span=span,
            hint=f"Expected {wanted}." if wanted != "a value" else None,
            kind=error,
            detail="InvalidArgumentType",
        )


_TEXTS = {
    Type.NUMBER: "a number",
    Type.BOOLEAN: "a boolean",
    Type.INTEGER: "an integer",
    Type.FLOAT: "a float",
    Type.STRING: "a string",
    Type.BYTES: "bytes",
    Type.LIST: "a list",
    Type.MAP: "a map",
    Type.NODE: "a node",
    Type.RELATIONSHIP: "a relationship",
    Type.PATH: "a path",
    Type.TEMPORAL: "a date or time",
    Type.DATE: "a date",
    Type.LOCAL_TIME: "a local time",
    Type.TIME: "a time",
    Type.LOCAL_DATETIME: "a local datetime",
    Type.DATETIME: "a datetime",
    Type.DURATION: "a duration",
    Type.POINT: "a point",
    Type.VECTOR: "a vector",
}


def type_text(kind: Type) -> str:
    """Describe a static type for an error message; very broad types become "a value".

    >>> type_text(Type.LIST | Type.STRING | Type.NULL), type_text(Type.NUMBER), type_text(Type.ANY)
    ('a string or a list', 'a number', 'a value')
    """
    rest = kind & ~Type.NULL
    words = []
    for part, text in _TEXTS.items():
        if part in rest and rest:
            words.append(text)
            rest &= ~part
    if not words or len(words) > 5:
        return "a value"
    return words[0] if len(words) == 1 else f"{', '.join(words[:-1])} or {words[-1]}"
