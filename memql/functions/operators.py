"""Register the operators as functions, under the names that ``plan.expr.Call`` uses."""

from __future__ import annotations

from typing import Any

from memoradb.core import semantics
from memoradb.core.errors import ArgumentError
from memoradb.core.scalars import arithmetic
from memoradb.core.values import Value

from ..types import Type
from .registry import DIVISOR, declare_operator, safe

_ANY, _BOOLEAN, _LIST, _STRING = Type.ANY, Type.BOOLEAN, Type.LIST, Type.STRING
_ADDED = Type.NUMBER | Type.STRING | Type.LIST | Type.TEMPORAL | Type.DURATION | Type.ANY
_SCALED = Type.NUMBER | Type.DURATION
# Integers can overflow, and dates can leave their range.
_ON_FLOATS = safe(Type.FLOAT, Type.NUMBER, result=Type.FLOAT), safe(Type.NUMBER, Type.FLOAT, result=Type.FLOAT)
_ON_DIVISORS = *_ON_FLOATS, safe(Type.NUMBER, DIVISOR, result=Type.NUMBER)
_ON_SEQUENCES = safe(_STRING, _STRING, result=_STRING), safe(_LIST, _LIST, result=_LIST)

for _name, _function in (
    ("=", semantics.equals),
    ("<>", semantics.not_equals),
    ("<", semantics.less),
    ("<=", semantics.less_equal),
    (">", semantics.greater),
    (">=", semantics.greater_equal),
):
    declare_operator(_name, _function, (_ANY, _ANY), _BOOLEAN, True)
for _name, _function in (
    ("STARTS WITH", semantics.starts_with),
    ("ENDS WITH", semantics.ends_with),
    ("CONTAINS", semantics.contains),
):
    declare_operator(_name, _function, (_ANY, _ANY), _BOOLEAN, True)
declare_operator("=~", semantics.matches, (_ANY, _STRING), _BOOLEAN)
declare_operator("NOT", semantics.not_, (_BOOLEAN,), _BOOLEAN, True)
declare_operator("XOR", semantics.xor_, (_BOOLEAN, _BOOLEAN), _BOOLEAN, True)
declare_operator("IN", semantics.in_list, (_ANY, _LIST), _BOOLEAN, True)
declare_operator("+", arithmetic.add, (_ADDED, _ADDED), _ADDED, _ON_SEQUENCES + _ON_FLOATS)
declare_operator(
    "-",
    arithmetic.subtract,
    (_SCALED | Type.TEMPORAL, _SCALED),
    _SCALED | Type.TEMPORAL,
    _ON_FLOATS,
)
declare_operator("*", arithmetic.multiply, (_SCALED, _SCALED), _SCALED, _ON_FLOATS)
declare_operator("/", arithmetic.divide, (_SCALED, Type.NUMBER), _SCALED, _ON_DIVISORS)
declare_operator("%", arithmetic.modulo, (Type.NUMBER, Type.NUMBER), Type.NUMBER, _ON_DIVISORS)
declare_operator("^", arithmetic.power, (Type.NUMBER, Type.NUMBER), Type.FLOAT, True)
declare_operator("||", arithmetic.concatenate, (_STRING | _LIST, _STRING | _LIST), _STRING | _LIST, _ON_SEQUENCES)
declare_operator("unary -", arithmetic.negate, (_SCALED,), _SCALED, (safe(Type.FLOAT, result=Type.FLOAT),))
declare_operator("unary +", arithmetic.plus_sign, (Type.NUMBER,), Type.NUMBER, True)


def _slice_from(subject: Value, low: Value) -> Value:
    return semantics.slice_list(subject, low, None, True, False)


def _slice_to(subject: Value, high: Value) -> Value:
    return semantics.slice_list(subject, None, high, False, True)


declare_operator("slice", semantics.slice_list, (_LIST, Type.INTEGER, Type.INTEGER), _LIST, True)
declare_operator("slice from", _slice_from, (_LIST, Type.INTEGER), _LIST, True)
declare_operator("slice to", _slice_to, (_LIST, Type.INTEGER), _LIST, True)


def _is_typed(value: Value, text: Value) -> Value:
    from memoradb.core.scalars.value_type import predicate_for

    try:
        return predicate_for(text if type(text) is str else "")(value)
    except ValueError as error:
        raise ArgumentError(f"This is no type: {error}.") from None


def _is_normalized(value: Value, form: Any) -> Value:
    from unicodedata import is_normalized

    if type(form) is not str or form not in ("NFC", "NFD", "NFKC", "NFKD"):
        raise ArgumentError("The normal forms are NFC, NFD, NFKC and NFKD.")
    return is_normalized(form, value) if type(value) is str else None


def _as_list(value: Value) -> Value:
    return value if value is None or type(value) is list else [value]


declare_operator("is typed", _is_typed, (_ANY, _STRING), _BOOLEAN)
declare_operator("is normalized", _is_normalized, (_ANY, _ANY), _BOOLEAN)
declare_operator("as list", _as_list, (_ANY,), _LIST, True)
