"""Numeric functions: rounding, logarithms, trigonometry and random values."""

from __future__ import annotations

import math
import reprlib
from collections.abc import Callable
from decimal import (
    ROUND_CEILING,
    ROUND_DOWN,
    ROUND_FLOOR,
    ROUND_HALF_DOWN,
    ROUND_HALF_EVEN,
    ROUND_HALF_UP,
    ROUND_UP,
    Context,
    Decimal,
)
from typing import Any, Final

from memoradb.core.errors import ArgumentError, TypeMismatch
from memoradb.core.rng import uuid4
from memoradb.core.scalars.arithmetic import checked
from memoradb.core.semantics import type_name
from memoradb.core.values import Value

from ..types import Type
from .registry import COUNT, function, safe

_N, _F = Type.NUMBER, Type.FLOAT


def number(value: Value, name: str) -> float:
    """Return ``value`` if it is a number; otherwise raise TypeMismatch."""
    if type(value) is int or type(value) is float:
        return value
    raise TypeMismatch(f"{name}() takes a number, not {type_name(value)}.")


@function("abs", (_N,), _N, safe_on=(safe(_F, result=_F),))
def _abs(x: Value) -> Value:
    """The absolute value."""
    n = number(x, "abs")
    return checked(abs(n)) if isinstance(n, int) else abs(n)


@function("sign", (_N,), Type.INTEGER, safe_on=True)
def _sign(x: Value) -> Value:
    """The sign of a number: -1, 0 or 1."""
    n = number(x, "sign")
    return (n > 0) - (n < 0)


def _whole(rounding: Callable[[float], int], name: str) -> Callable[[Value], Value]:
    def rounded(x: Value) -> Value:
        n = float(number(x, name))
        return float(rounding(n)) if math.isfinite(n) else n

    return rounded


_ceil = _whole(math.ceil, "ceil")
_ceil.__doc__ = "The number rounded up to a whole number, as a float."
function("ceil", (_N,), _F, aliases=("ceiling",), safe_on=True)(_ceil)
_floor = _whole(math.floor, "floor")
_floor.__doc__ = "The number rounded down to a whole number, as a float."
function("floor", (_N,), _F, safe_on=True)(_floor)

_DECIMALS_MAX: Final = 324
"""The most decimals in the shortest text of any float. Rounding to more changes nothing."""

_ROUNDING: Final = Context(prec=700)
"""Decimal context with enough digits for the largest float (309) plus ``_DECIMALS_MAX``."""

_MODES: Final = {
    "UP": ROUND_UP,
    "DOWN": ROUND_DOWN,
    "CEILING": ROUND_CEILING,
    "FLOOR": ROUND_FLOOR,
    "HALF_UP": ROUND_HALF_UP,
    "HALF_DOWN": ROUND_HALF_DOWN,
    "HALF_EVEN": ROUND_HALF_EVEN,
}


@function("round", (_N, _N, Type.STRING), _F, required=1, safe_on=(safe(_N, COUNT, result=_F),))
def _round(x: Value, precision: Value = None, mode: Value = None) -> Value:
    """The number rounded to optional decimals; without a mode, ties go up at 0 decimals, else away from 0."""
    n = float(number(x, "round"))
    if not math.isfinite(n):
        return n
    if type(precision) is float and precision.is_integer():
        precision = int(precision)
    if precision is not None and (type(precision) is not int or precision < 0):
        raise ArgumentError("round() takes a precision of 0 or more.")
    if not precision and mode is None:
        return float(math.floor(n) + (n - math.floor(n) >= 0.5))  # n + 0.5 could round by itself
    chosen = "HALF_UP" if mode is None else mode
    if type(chosen) is not str or chosen not in _MODES:
        raise ArgumentError(f"round() knows no mode {reprlib.repr(chosen)}; it knows {', '.join(_MODES)}.")
    exact = Decimal(repr(n))
    return (
        float(exact.quantize(Decimal(1).scaleb(-min(precision or 0, _DECIMALS_MAX)), _MODES[chosen], _ROUNDING)) + 0.0
    )


@function("isNaN", (_N,), Type.BOOLEAN, safe_on=True)
def _isnan(x: Value) -> Value:
    """Whether the number is NaN."""
    return math.isnan(number(x, "isNaN"))


def _real(name: str, compute: Callable[[float], float], description: str, aliases: tuple[str, ...] = ()) -> None:
    def evaluate(x: Value) -> Value:
        n = float(number(x, name))
        try:
            return compute(n)
        except ValueError:
            return math.nan
        except OverflowError:
            return math.inf

    evaluate.__doc__ = description
    function(name, (_N,), _F, aliases=aliases, safe_on=True)(evaluate)


def _logarithm(base: Callable[[float], float]) -> Callable[[float], float]:
    return lambda n: -math.inf if n == 0 else base(n)


for _name, _compute, _text in (
    ("sqrt", math.sqrt, "The square root."),
    ("exp", math.exp, "e to the power of the number."),
    ("log", _logarithm(math.log), "The natural logarithm."),
    ("log10", _logarithm(math.log10), "The logarithm to base 10."),
    ("sin", math.sin, "The sine of an angle in radians."),
    ("cos", math.cos, "The cosine of an angle in radians."),
    ("tan", math.tan, "The tangent of an angle in radians."),
    ("cot", lambda n: math.inf if n == 0 else 1.0 / math.tan(n), "The cotangent of an angle in radians."),
    ("coth", lambda n: math.nan if n == 0 else 1.0 / math.tanh(n), "The hyperbolic cotangent."),
    ("asin", math.asin, "The arc sine in radians."),
    ("acos", math.acos, "The arc cosine in radians."),
    ("atan", math.atan, "The arc tangent in radians."),
    ("sinh", math.sinh, "The hyperbolic sine."),
    ("cosh", math.cosh, "The hyperbolic cosine."),
    ("tanh", math.tanh, "The hyperbolic tangent."),
    ("degrees", math.degrees, "An angle converted from radians to degrees."),
    ("radians", math.radians, "An angle converted from degrees to radians."),
    ("haversin", lambda n: (1.0 - math.cos(n)) / 2.0, "Half the versine of an angle in radians."),
):
    _real(_name, _compute, _text, ("ln",) if _name == "log" else ())


@function("atan2", (_N, _N), _F, safe_on=True)
def _atan2(y: Value, x: Value) -> Value:
    """The angle of the point (x, y) in radians; y is the first argument."""
    return math.atan2(number(y, "atan2"), number(x, "atan2"))


@function("pi", (), _F, safe_on=True)
def _pi() -> Value:
    """The ratio of a circle's circumference to its diameter."""
    return math.pi


@function("e", (), _F, safe_on=True)
def _e() -> Value:
    """The base of natural logarithms."""
    return math.e


@function("rand", (), _F, needs_context=True, volatile=True)
def _rand(context: Any) -> Value:
    """A random number in [0, 1)."""
    return context.random.random()


@function("randomUUID", (), Type.STRING, needs_context=True, volatile=True)
def _random_uuid(context: Any) -> Value:
    """A random UUID."""
    return uuid4(context.random)
