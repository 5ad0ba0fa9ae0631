"""Type conversion functions and ``valueType``.

``toInteger`` and ``toFloat`` read a string as a number literal, and also binary numbers such as "0b101". Leading zeros
are decimal, and surrounding spaces are ignored. ``toFloat`` also reads "NaN", "Infinity" and Java's forms "1.5f" and
"0x1p3". Any other string gives null, as does an integer beyond 64 bits.
"""

from __future__ import annotations

from collections.abc import Callable

from memoradb.core.concurrency.pieces import ITEMS, paced, rows_per_check, slices
from memoradb.core.errors import ArgumentError, TypeMismatch
from memoradb.core.limits import STRING_LENGTH_MAX
from memoradb.core.scalars import coercion
from memoradb.core.scalars.allocation import new_list
from memoradb.core.scalars.vectors import Vector
from memoradb.core.semantics import type_name
from memoradb.core.values import Value

from ..types import Type
from .registry import TO_STRING_OF_ITEM, declare_operator, function, safe


def _written(value: Value) -> Value:
    """Convert a value to a string, a list or map with what it holds. Strings in those have no quotes."""
    if type(value) is list:
        text = f"[{', '.join(map(_part, paced(value)))}]"
    elif type(value) is dict:
        text = "{" + ", ".join(f"{key}: {_part(value[key])}" for key in paced(sorted(value))) + "}"
    else:
        return coercion.to_string(value)
    if len(text) > STRING_LENGTH_MAX:
        raise ArgumentError(f"toString() would make a string longer than {STRING_LENGTH_MAX} characters.")
    return text


def _part(value: Value) -> str:
    return "null" if value is None else str(_written(value))


_CONVERTIBLE = {
    Type.INTEGER: Type.NUMBER | Type.STRING | Type.BOOLEAN,
    Type.FLOAT: Type.NUMBER | Type.STRING,
    Type.STRING: Type.NUMBER | Type.STRING | Type.BOOLEAN | Type.TEMPORAL | Type.DURATION,
    Type.BOOLEAN: Type.INTEGER | Type.STRING | Type.BOOLEAN,
}
"""For each type, those that are converted to it without an error."""

for _name, _convert, _result, _text in (
    ("toInteger", coercion.to_integer, Type.INTEGER, "The value as an integer; null for an unparsable string."),
    ("toFloat", coercion.to_float, Type.FLOAT, "The value as a float; null for an unparsable string."),
    ("toString", coercion.to_string, Type.STRING, "The value as a string."),
    ("toBoolean", coercion.to_boolean, Type.BOOLEAN, "The value as a boolean; null for an unparsable string."),
):

    def _declare(name: str, convert: Callable[[Value], Value], result: Type, text: str) -> None:
        def plain(x: Value) -> Value:
            return _written(x) if result is Type.STRING else convert(x)

        def or_null(x: Value) -> Value:
            try:
                return convert(x)
            except TypeMismatch:
                return None

        def each(x: Value) -> Value:
            if type(x) is Vector and result & Type.NUMBER:
                x = list(x)
            if type(x) is not list:
                raise TypeMismatch(f"{name}List() takes a list, not {type_name(x)}.")
            made = new_list(len(x), f"{name}List()", item_bytes=56 if result is Type.STRING else 32)
            for some in slices(x, rows_per_check((x,), ITEMS)):
                made += map(or_null, some)
            return made

        plain.__doc__ = text
        or_null.__doc__ = text + " Null also for types that cannot be converted."
        each.__doc__ = f"The list with every element converted by {name}OrNull."
        function(name, (Type.ANY,), result, safe_on=(safe(_CONVERTIBLE[result], result=result),))(plain)
        function(f"{name}OrNull", (Type.ANY,), result, safe_on=True)(or_null)
        function(f"{name}List", (Type.LIST | Type.VECTOR if result & Type.NUMBER else Type.LIST,), Type.LIST)(each)

    _declare(_name, _convert, _result, _text)


def _item_to_string(value: Value) -> Value:
    """Evaluate ``toString`` of a loop's variable."""
    try:
        return coercion.to_string(value)
    except TypeMismatch as error:
        if type(value) in (list, dict):
            error.hint = "UNWIND the list first: outside a loop, toString() converts lists and maps."
        raise


# openCypher's kit demands an error for a list or map that a loop meets among other values.
declare_operator(TO_STRING_OF_ITEM, _item_to_string, (Type.ANY,), Type.STRING)

_TYPE_ORDER = (
    "BOOLEAN",
    "STRING",
    "INTEGER",
    "FLOAT",
    "DATE",
    "LOCAL TIME",
    "ZONED TIME",
    "LOCAL DATETIME",
    "ZONED DATETIME",
    "DURATION",
    "POINT",
    "NODE",
    "RELATIONSHIP",
    "VECTOR",
    "BYTES",
    "MAP",
)


@function("valueType", (Type.ANY,), Type.STRING, null_propagates=False)
def _value_type(x: Value) -> Value:
    """The name of a value's type."""
    if x is None:
        return "NULL"
    if type(x) is not list:
        return f"{type_name(x)} NOT NULL"
    inner = sorted({str(_value_type(v)) for v in paced(x) if v is not None}, key=_rank)
    if any(v is None for v in paced(x)):
        inner = [t.removesuffix(" NOT NULL") for t in inner] or ["NULL"]
    return f"LIST<{' | '.join(inner) or 'NOTHING'}> NOT NULL"


def _rank(shown: str) -> tuple[int, str]:
    """Return a sort key for a type name: the standard's type order, then alphabetical for list types."""
    plain = shown.removesuffix(" NOT NULL")
    return (_TYPE_ORDER.index(plain) if plain in _TYPE_ORDER else len(_TYPE_ORDER), shown)
