"""Conversions between types: toInteger, toFloat, toString, toBoolean."""

# Narrowing a Value to list or dict leaves its element type unknown, which strict mode would report at every use.
# pyright: reportUnknownVariableType=false, reportUnknownArgumentType=false, reportUnknownMemberType=false

from __future__ import annotations

import math
from decimal import Decimal
from typing import Final

from ..concurrency.pieces import CHARACTERS
from ..errors import TypeMismatch
from ..semantics import type_name
from ..temporal.datetimes import Date, DateTime, Duration, LocalDateTime, LocalTime, Time
from ..text.lazy_patterns import lazy_pattern
from ..values import INTEGER_MAX, INTEGER_MIN, Value
from .spatial import Point
from .strings import trimmed

_DIGITS: Final = r"\d++(?:_\d++)*+"
_DECIMAL: Final = lazy_pattern(rf"[+-]?(?:{_DIGITS}(?:\.(?:{_DIGITS})?)?|\.{_DIGITS})(?:[eE][+-]?{_DIGITS})?")
_PREFIXED: Final = lazy_pattern(r"[+-]?0(?:[xX](?:_?[0-9a-fA-F])++|o(?:_?[0-7])++|b(?:_?[01])++)")
_JAVA_FLOAT: Final = lazy_pattern(
    r"[+-]?(?:NaN|Infinity)|([+-]?(?:\d++\.?\d*+|\.\d++)(?:[eE][+-]?\d++)?)[fFdD]"
    r"|([+-]?0[xX](?:[0-9a-fA-F]++\.?[0-9a-fA-F]*+|\.[0-9a-fA-F]++)[pP][+-]?[0-9]++)[fFdD]?"
)
"""The further forms that Java reads as floats. The groups hold a decimal or a hexadecimal one without its suffix."""

_TEXT_MAX: Final = 1 << 21
"""Maximum characters in a number. A longer text cannot be parsed in one short step, and converts to null."""


def _stripped(text: str) -> str:
    text = trimmed(text, None, left=True, right=True)
    return text if len(text) <= _TEXT_MAX else ""


def _refuse(function: str, value: Value) -> TypeMismatch:
    return TypeMismatch(f"{function}() cannot convert {type_name(value)}.", detail="InvalidArgumentValue")


def to_integer(value: Value) -> Value:
    """Evaluate ``toInteger(value)``. A string that is not a number gives null.

    >>> to_integer("12"), to_integer("1.9"), to_integer(-1.9), to_integer("0x2A"), to_integer("x")
    (12, 1, -1, 42, None)
    """
    if value is None or type(value) is int:
        return value
    if type(value) is bool:
        return int(value)
    if type(value) is float:
        if not math.isfinite(value):
            return None
        return min(max(int(value), INTEGER_MIN), INTEGER_MAX)
    if type(value) is str:
        text = value.strip() if len(value) <= CHARACTERS else _stripped(value)
        if len(text) < 19 and text.isdecimal():
            return int(text)
        if _PREFIXED.fullmatch(text):
            number = int(text, 0)
        elif _DECIMAL.fullmatch(text) and (size := abs(float(text))) < 1e19:
            number = int(Decimal(text)) if size >= 1 else 0  # a float would lose digits
        else:
            return None
        return number if INTEGER_MIN <= number <= INTEGER_MAX else None
    raise _refuse("toInteger", value)


def to_float(value: Value) -> Value:
    """Evaluate ``toFloat(value)``. A string that is not a number gives null."""
    if value is None or type(value) is float:
        return value
    if type(value) is int:
        return float(value)
    if type(value) is str:
        text = value.strip() if len(value) <= CHARACTERS else _stripped(value)
        if _DECIMAL.fullmatch(text):
            return float(text)
        if found := _JAVA_FLOAT.fullmatch(text):
            return _hexadecimal(found[2]) if found[2] else float(found[1] or text)
        return to_float(to_integer(text))
    raise _refuse("toFloat", value)


def _hexadecimal(text: str) -> float:
    try:
        return float.fromhex(text)
    except OverflowError:
        return -math.inf if text[0] == "-" else math.inf


def format_float(value: float) -> str:
    """Format a float as openCypher does, always with a decimal point or an exponent.

    >>> format_float(1.0), format_float(1e21), format_float(float("nan"))
    ('1.0', '1.0E21', 'NaN')
    """
    if value != value:
        return "NaN"
    if math.isinf(value):
        return "Infinity" if value > 0 else "-Infinity"
    text = repr(value)
    if "e" in text:
        mantissa, exponent = text.split("e")
        if "." not in mantissa:
            mantissa += ".0"
        return f"{mantissa}E{int(exponent)}"
    return text


def to_string(value: Value) -> Value:
    """Evaluate ``toString(value)``."""
    kind = type(value)
    if value is None or kind is str:
        return value
    if kind is bool:
        return "true" if value else "false"
    if kind is int:
        return str(value)
    if kind is float:
        return format_float(value)
    if isinstance(value, (Date, LocalTime, Time, LocalDateTime, DateTime)):
        return value.text()
    if isinstance(value, (Duration, Point)):
        return str(value)
    raise _refuse("toString", value)


def to_boolean(value: Value) -> Value:
    """Evaluate ``toBoolean(value)``. Strings are matched ignoring case, and non-zero integers are true."""
    if value is None or type(value) is bool:
        return value
    if type(value) is str:
        text = value.strip() if len(value) <= CHARACTERS else _stripped(value)
        return {"true": True, "false": False}.get(text.lower())
    if type(value) is int:
        return value != 0
    raise _refuse("toBoolean", value)
