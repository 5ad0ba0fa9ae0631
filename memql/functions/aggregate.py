"""The aggregate functions. Each is declared once, at the end of this module; ``memql.aggregates`` holds their state."""

from __future__ import annotations

import math
from collections.abc import Callable
from operator import pos
from typing import Final

from memoradb.core.concurrency.pieces import ITEMS, paced_sorted
from memoradb.core.errors import ArgumentError, TypeMismatch
from memoradb.core.ram.footprint import weighed
from memoradb.core.semantics import type_name
from memoradb.core.values import Value

from ..types import Type
from .registry import function

Finish = Callable[[list[Value], Value], Value]
"""Computes an aggregate from the non-null values of a group, and from its second argument or None."""

AGGREGATES: Final[dict[str, Finish | None]] = {}
"""The ``finish`` of each aggregate, by lower-case name."""

_EXACT_INTEGER_MAX: Final = 1 << 53
"""Floats hold every integer up to this."""


def declare_aggregate(
    name: str, parameters: tuple[Type, ...], result: Type, description: str, *, finish: Finish | None
) -> None:
    """Register an aggregate.

    With ``finish`` it is holistic: the engine keeps each group's values, and handles DISTINCT, memory and spilling.
    With None it has a running state of fixed size, and needs an ``Aggregator`` in ``memql.aggregates.factory``.
    """

    def refuse(*_: Value) -> Value:
        raise AssertionError(f"{name} is an aggregate")

    refuse.__doc__ = description
    function(name, parameters, result, null_propagates=False, aggregate=True)(refuse)
    AGGREGATES[name.lower()] = finish


def _numbers(values: list[Value], name: str) -> list[float]:
    for value in weighed(values):
        if type(value) is not int and type(value) is not float:
            raise TypeMismatch(f"{name}() takes numbers, not {type_name(value)}.")
    return values


def _ordered(numbers: list[float]) -> list[float]:
    """Sort numbers, with NaN last."""
    ordered = paced_sorted([n for n in weighed(numbers) if n == n], pos, ITEMS)
    ordered += [math.nan] * (len(numbers) - len(ordered))
    return ordered


def _checked_share(share: Value, name: str) -> float:
    """Return the second argument of the percentile function ``name``, which must be between 0 and 1."""
    if type(share) is not float and type(share) is not int:
        raise TypeMismatch(f"{name}() takes a number between 0 and 1.")
    if not 0.0 <= share <= 1.0:
        raise ArgumentError(f"{name}() takes a number between 0 and 1, not {share}.", detail="NumberOutOfRange")
    return float(share)


def interpolated(values: list[Value], share: Value) -> Value:
    """Compute percentileCont, interpolating linearly between the two nearest values."""
    if not values:
        return None
    ordered = _ordered(_numbers(values, "percentileCont"))
    place = _checked_share(share, "percentileCont") * (len(ordered) - 1)
    below = ordered[math.floor(place)]
    above = ordered[math.ceil(place)]
    fraction = place - math.floor(place)
    distance = above - below
    if math.isfinite(distance):
        return float(below + distance * fraction)
    if below == above:
        return below
    # A weighted mean needs no distance. It is not the usual way because it rounds equal values, and large integers.
    return below * (1 - fraction) + above * fraction


def discrete(values: list[Value], share: Value) -> Value:
    """Compute percentileDisc by the nearest-rank method."""
    if not values:
        return None
    ordered = _ordered(_numbers(values, "percentileDisc"))
    place = _checked_share(share, "percentileDisc")
    return ordered[max(0, math.ceil(place * len(ordered)) - 1)]


def deviation(values: list[Value], population: bool) -> Value:
    """Compute the population or sample standard deviation."""
    numbers = _numbers(values, "stDev")
    count = len(numbers)
    if count < (1 if population else 2):
        return 0.0
    if not all(map(math.isfinite, weighed(numbers))):
        return math.nan  # undefined if any value is infinite or NaN
    largest = max(map(abs, weighed(numbers)))
    if largest > _EXACT_INTEGER_MAX:
        # Such integers lose digits as floats, but their distances from a near origin do not. A float must be able to
        # hold the origin, which is also subtracted from floats.
        origin = int(float(next((n for n in weighed(numbers) if type(n) is int), 0)))
        numbers = [n - origin for n in weighed(numbers)]
    # Scaling by a power of two is exact, and keeps the squares within the range of floats.
    exponent = math.frexp(largest)[1]
    scaled = [math.ldexp(n, -exponent) for n in weighed(numbers)]
    mean = math.fsum(weighed(scaled)) / count
    # The mean is rounded, which matters if the values are large and close together.
    rounding = math.fsum(n - mean for n in weighed(scaled)) / count
    squares = math.fsum((n - mean - rounding) ** 2 for n in weighed(scaled))
    try:
        return math.ldexp(math.sqrt(squares / (count if population else count - 1)), exponent)
    except OverflowError:
        return math.inf


_SUMMED = Type.NUMBER | Type.DURATION

declare_aggregate(
    "count", (Type.ANY,), Type.INTEGER, "The number of non-null values; count(*) counts rows.", finish=None
)
declare_aggregate("sum", (_SUMMED,), _SUMMED, "The sum; 0 for no values.", finish=None)
declare_aggregate("avg", (_SUMMED,), Type.FLOAT | Type.DURATION, "The mean; null for no values.", finish=None)
declare_aggregate("min", (Type.ANY,), Type.ANY, "The smallest value in ORDER BY order.", finish=None)
declare_aggregate("max", (Type.ANY,), Type.ANY, "The largest value in ORDER BY order.", finish=None)
declare_aggregate("collect", (Type.ANY,), Type.LIST, "A list of the non-null values.", finish=lambda values, _: values)
declare_aggregate(
    "percentileCont",
    (Type.NUMBER, Type.NUMBER),
    Type.FLOAT,
    "A percentile, interpolated between values.",
    finish=interpolated,
)
declare_aggregate(
    "percentileDisc", (Type.NUMBER, Type.NUMBER), Type.NUMBER, "A percentile, without interpolation.", finish=discrete
)
declare_aggregate(
    "stDev",
    (Type.NUMBER,),
    Type.FLOAT,
    "The standard deviation of a sample.",
    finish=lambda values, _: deviation(values, population=False),
)
declare_aggregate(
    "stDevP",
    (Type.NUMBER,),
    Type.FLOAT,
    "The standard deviation of a population.",
    finish=lambda values, _: deviation(values, population=True),
)
