"""The VECTOR value type, and similarity and distance functions."""

# Narrowing a Value to list or dict leaves its element type unknown, which strict mode would report at every use.
# pyright: reportUnknownVariableType=false, reportUnknownArgumentType=false, reportUnknownMemberType=false
# pyright: reportUnnecessaryIsInstance=false

from __future__ import annotations

import math
import reprlib
import struct
from collections.abc import Callable, Iterator, Sequence
from copy import copy
from operator import countOf, mul, ne, sub

from msgspec import Struct
from msgspec.structs import force_setattr

from ..concurrency.pieces import paced, slices, spend
from ..errors import ArgumentError, TypeMismatch
from ..limits import VECTOR_DIMENSIONS_MAX
from ..values import Value
from .allocation import new_list
from .serializable import Serializable
from .strings import split

SQUARES_MIN = 1e-250
"""The sum of squares below which a length could lose digits to underflow."""

NONZERO_MIN = 1e-50
"""A vector with an element of this size has a direction: the product of two such lengths does not underflow."""


class Vector(Serializable, Struct, frozen=True, gc=False):
    """A vector of fixed dimension whose elements are rounded to float32 on construction.

    Raises:
        ArgumentError: there are no elements or too many, or one is not a finite float32.

    >>> Vector((1, 0.1)).elements
    (1.0, 0.10000000149011612)
    """

    _JSON_TYPE = "array"

    elements: tuple[float, ...]

    def __post_init__(self) -> None:
        count = len(self.elements)
        if not 1 <= count <= VECTOR_DIMENSIONS_MAX:
            raise ArgumentError(f"A vector has 1 to {VECTOR_DIMENSIONS_MAX} dimensions, not {count}.")
        try:
            # Round now rather than on write, so that a vector is unchanged by a round trip to disk.
            rounded = struct.unpack(f"<{count}f", struct.pack(f"<{count}f", *self.elements))
        except OverflowError:
            raise ArgumentError("An element of a vector does not fit 32 bits.") from None
        if not all(map(math.isfinite, rounded)):
            raise ArgumentError("The elements of a vector are finite numbers.")
        force_setattr(self, "elements", rounded)

    def __len__(self) -> int:
        return len(self.elements)

    def __iter__(self) -> Iterator[float]:
        return iter(self.elements)

    def _for_json(self) -> list[float]:
        return list(self.elements)

    def __str__(self) -> str:
        return f"vector([{', '.join(map(str, self.elements))}], {len(self.elements)}, FLOAT32)"


_BLANK = Vector((0.0,))


def rounded_vector(elements: Sequence[float]) -> Vector:
    """Make a vector of elements that are known to be finite float32, without checking them again."""
    made = copy(_BLANK)
    force_setattr(made, "elements", tuple(elements))
    return made


def as_floats(value: Value, what: str) -> Sequence[float]:
    """Convert a vector or a list of numbers to floats, perhaps without a copy; raise TypeMismatch otherwise."""
    items = value.elements if isinstance(value, Vector) else value
    if type(items) is list and VECTOR_DIMENSIONS_MAX >= len(items) == countOf(map(type, items), float):
        spend(len(items) + 4)
        return items
    kinds = set(map(type, paced(items))) if isinstance(items, (list, tuple)) else None
    if kinds is None or not all(issubclass(kind, (int, float)) and kind is not bool for kind in kinds):
        hint = "To compare a text by its meaning, write ai.embedding(text)." if isinstance(value, str) else None
        raise TypeMismatch(f"{what} takes lists of numbers.", hint=hint)
    floats = [] if len(items) <= VECTOR_DIMENSIONS_MAX else new_list(len(items), what, 24)
    floats += paced(items) if kinds == {float} else map(float, paced(items))
    return floats


def parse_elements(text: str) -> list[float]:
    """Parse a list of numbers such as ``"[1, 2.5]"``; raise ArgumentError if it is malformed.

    >>> parse_elements("[1, -2.5e3]")
    [1.0, -2500.0]
    """
    inner = text.strip()
    if not (inner.startswith("[") and inner.endswith("]")) or not inner[1:-1].strip():
        raise ArgumentError(f"{text[:40]!r} is not a list of numbers in brackets.")
    try:
        return [float(part) for part in paced(split(inner[1:-1], ","))]
    except ValueError:
        raise ArgumentError(f"{text[:40]!r} is not a list of numbers in brackets.") from None


def _pair(a: Value, b: Value, what: str) -> tuple[Sequence[float], Sequence[float]]:
    x, y = as_floats(a, what), as_floats(b, what)
    if len(x) != len(y) or not x:
        raise ArgumentError(f"{what} takes two vectors of the same dimension, not {len(x)} and {len(y)}.")
    return x, y


def _sum(term: Callable[..., float], x: Sequence[float], *more: Sequence[float]) -> float:
    """Return the exactly rounded sum of ``term`` over the elements. Overflow gives infinity or NaN, as with ``+``."""
    try:
        return math.fsum(map(term, paced(x), *more))
    except OverflowError, ValueError:
        return sum(map(term, paced(x), *more))


def _difference(x: Sequence[float], y: Sequence[float]) -> list[float]:
    made = [] if len(x) <= VECTOR_DIMENSIONS_MAX else new_list(len(x), "A distance", 24)
    made += map(sub, paced(x), y)
    return made


def _squares(x: Sequence[float]) -> float:
    return _sum(mul, x, x)


def _length(x: Sequence[float]) -> float:
    if SQUARES_MIN < (squares := _squares(x)) < math.inf:
        return math.sqrt(squares)
    return math.hypot(*(math.hypot(*some) for some in slices(x)))


def cosine_similarity(a: Value, b: Value) -> float:
    """Return (1 + cosine) / 2, a score between 0 and 1 as in Neo4j.

    >>> cosine_similarity([1, 0], [0, 1])
    0.5
    """
    x, y = _pair(a, b, "vector.similarity.cosine()")
    norm = math.sqrt(_squares(x)) * math.sqrt(_squares(y))
    if norm == 0.0:
        raise ArgumentError("vector.similarity.cosine() of a zero vector has no value.")
    return (1.0 + _sum(mul, x, y) / norm) / 2.0


def euclidean_similarity(a: Value, b: Value) -> float:
    """Return 1 / (1 + squared Euclidean distance).

    >>> euclidean_similarity([0, 0], [1, 0])
    0.5
    """
    x, y = _pair(a, b, "vector.similarity.euclidean()")
    return 1.0 / (1.0 + _squares(_difference(x, y)))


def norm(a: Value, metric: Value = "EUCLIDEAN") -> float:
    """Return the Euclidean or Manhattan norm of a vector.

    >>> norm([3, -4]), norm([3, -4], "MANHATTAN")
    (5.0, 7.0)
    """
    x = as_floats(a, "vector_norm()")
    if metric == "EUCLIDEAN":
        return _length(x)
    if metric == "MANHATTAN":
        return _sum(math.fabs, x)
    raise ArgumentError(f"vector_norm() knows EUCLIDEAN and MANHATTAN, not {reprlib.repr(metric)}.")


def distance(a: Value, b: Value, metric: Value = "EUCLIDEAN") -> float:
    """Return the distance between two vectors. Smaller means nearer, so DOT is negated.

    >>> distance([0, 0], [3, 4]), distance([1, 2], [3, 4], "DOT"), distance([1, 0], [0, 1], "COSINE")
    (5.0, -11.0, 1.0)
    """
    x, y = _pair(a, b, "vector_distance()")
    match metric:
        case "EUCLIDEAN":
            return _length(_difference(x, y))
        case "EUCLIDEAN_SQUARED":
            return _squares(_difference(x, y))
        case "MANHATTAN":
            return _sum(math.fabs, _difference(x, y))
        case "COSINE":
            return 2.0 - 2.0 * cosine_similarity(a, b)
        case "DOT":
            return -_sum(mul, x, y)
        case "HAMMING":
            return _sum(ne, x, y)
        case _:
            raise ArgumentError(
                "vector_distance() knows EUCLIDEAN, EUCLIDEAN_SQUARED, MANHATTAN, COSINE, DOT and HAMMING, "
                f"not {reprlib.repr(metric)}."
            )
