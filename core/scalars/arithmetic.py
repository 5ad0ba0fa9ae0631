"""Arithmetic on values: 64-bit integers that never wrap silently, IEEE floats, lists, strings, temporal values."""

# Narrowing a Value to list or dict leaves its element type unknown, which strict mode would report at every use.
# pyright: reportUnknownVariableType=false, reportUnknownArgumentType=false, reportUnknownMemberType=false

from __future__ import annotations

import math
from typing import NoReturn

from ..errors import ArithmeticOverflow, DivisionByZero, TypeMismatch
from ..semantics import type_name
from ..temporal.datetimes import Date, DateTime, Duration, LocalDateTime, LocalTime, Time
from ..values import INTEGER_MAX, INTEGER_MIN, Value
from .allocation import SHORT_LIST, SHORT_TEXT, joined_list
from .coercion import to_string
from .strings import concatenated

_TEMPORALS = (Date, LocalTime, Time, LocalDateTime, DateTime)

BETWEEN_HINT = "Write duration.between(earlier, later), or duration.inDays(earlier, later).days for a number of days."
"""What to write instead of subtracting one date or time from another."""


def _wrong(operator: str, a: Value, b: Value) -> NoReturn:
    is_difference = operator == "-" and isinstance(a, _TEMPORALS) and isinstance(b, _TEMPORALS)
    hint = BETWEEN_HINT if is_difference else None
    raise TypeMismatch(f"Cannot apply {operator} to {type_name(a)} and {type_name(b)}.", hint=hint)


def checked(value: int) -> int:
    """Return ``value``; raise ArithmeticOverflow if it does not fit in 64 bits."""
    if INTEGER_MIN <= value <= INTEGER_MAX:
        return value
    raise ArithmeticOverflow(f"The result {value} does not fit 64 bits.")


def add(a: Value, b: Value) -> Value:
    """Return ``a + b`` for numbers, strings, lists, maps, durations, or a temporal value and a duration."""
    if a is None or b is None:
        return None
    ta, tb = type(a), type(b)
    if ta is int and tb is int:
        return checked(a + b)
    if ta is str and tb is str:
        return a + b if len(a) + len(b) <= SHORT_TEXT else concatenated(a, b)
    if ta is list or tb is list:
        a, b = a if ta is list else [a], b if tb is list else [b]
        return a + b if len(a) + len(b) <= SHORT_LIST else joined_list((a, b), "Concatenation")
    if (ta is int or ta is float) and (tb is int or tb is float):
        return a + b
    if ta is str and (tb is int or tb is float or tb is bool or tb is Duration or isinstance(b, _TEMPORALS)):
        return concatenated(a, to_string(b))
    if tb is str and (ta is int or ta is float or ta is bool or ta is Duration or isinstance(a, _TEMPORALS)):
        return concatenated(to_string(a), b)
    if ta is Duration:
        if tb is Duration:
            return a.plus(b)
        if isinstance(b, _TEMPORALS):
            return b.plus(a)
    if tb is Duration and isinstance(a, _TEMPORALS):
        return a.plus(b)
    if ta is dict and tb is dict:
        return a | b
    _wrong("+", a, b)


def subtract(a: Value, b: Value) -> Value:
    """Return ``a - b`` for numbers, or subtract a duration from a duration or temporal value."""
    if a is None or b is None:
        return None
    ta, tb = type(a), type(b)
    if ta is int and tb is int:
        return checked(a - b)
    if (ta is int or ta is float) and (tb is int or tb is float):
        return a - b
    if tb is Duration:
        if ta is Duration or isinstance(a, _TEMPORALS):
            return a.plus(b.negated())
    _wrong("-", a, b)


def multiply(a: Value, b: Value) -> Value:
    """Return ``a * b`` for two numbers, or for a duration and a number."""
    if a is None or b is None:
        return None
    ta, tb = type(a), type(b)
    if ta is int and tb is int:
        return checked(a * b)
    if (ta is int or ta is float) and (tb is int or tb is float):
        return a * b
    if ta is Duration and (tb is int or tb is float):
        return a.times(b)
    if tb is Duration and (ta is int or ta is float):
        return b.times(a)
    _wrong("*", a, b)


def divide(a: Value, b: Value) -> Value:
    """Return ``a / b``. Integer division truncates towards zero; floats follow IEEE 754.

    >>> divide(-7, 2), divide(7.0, 2)
    (-3, 3.5)
    """
    if a is None or b is None:
        return None
    ta, tb = type(a), type(b)
    if ta is int and tb is int:
        if b == 0:
            raise DivisionByZero("Division by zero.")
        quotient = abs(a) // abs(b)
        return checked(quotient if (a < 0) == (b < 0) else -quotient)
    if (ta is int or ta is float) and (tb is int or tb is float):
        if b == 0:
            if a == 0 or a != a:
                return math.nan
            return math.copysign(math.inf, a) * math.copysign(1.0, b)
        return a / b
    if ta is Duration and (tb is int or tb is float):
        if b == 0:
            raise DivisionByZero("Division of a duration by zero.")
        return a.divided(b)
    _wrong("/", a, b)


def modulo(a: Value, b: Value) -> Value:
    """Return ``a % b``, which has the sign of ``a``.

    >>> modulo(-7, 3), modulo(7.5, 2)
    (-1, 1.5)
    """
    if a is None or b is None:
        return None
    ta, tb = type(a), type(b)
    if ta is int and tb is int:
        if b == 0:
            raise DivisionByZero("Modulo by zero.")
        rest = abs(a) % abs(b)
        return -rest if a < 0 else rest
    if (ta is int or ta is float) and (tb is int or tb is float):
        return math.nan if b == 0 or math.isinf(a) else math.fmod(a, b)
    _wrong("%", a, b)


def power(a: Value, b: Value) -> Value:
    """Return ``a ^ b``, always as a float."""
    if a is None or b is None:
        return None
    if type(a) in (int, float) and type(b) in (int, float):
        try:
            result = math.pow(a, b)
        except ValueError:
            return math.inf if a == 0 else math.nan
        except OverflowError:
            odd = float(b).is_integer() and int(b) % 2 == 1
            return -math.inf if a < 0 and odd else math.inf
        return result
    _wrong("^", a, b)


def negate(a: Value) -> Value:
    """Return ``-a`` for a number or duration."""
    if a is None:
        return None
    if type(a) is int:
        return checked(-a)
    if type(a) is float:
        return -a
    if type(a) is Duration:
        return a.negated()
    raise TypeMismatch(f"Cannot negate {type_name(a)}.")


def plus_sign(a: Value) -> Value:
    """Return ``+a``, which only checks that ``a`` is a number or null."""
    if a is None or type(a) in (int, float):
        return a
    raise TypeMismatch(f"Cannot apply + to {type_name(a)}.")


def concatenate(a: Value, b: Value) -> Value:
    """Return ``a || b`` for two strings or two lists."""
    if a is None or b is None:
        return None
    if type(a) is type(b) and type(a) in (str, list):
        return add(a, b)
    _wrong("||", a, b)
