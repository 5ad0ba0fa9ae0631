"""List functions, some of which also accept strings and maps."""

from __future__ import annotations

from memoradb.core.errors import ArgumentError, TypeMismatch
from memoradb.core.scalars import strings
from memoradb.core.scalars.allocation import SHORT_LIST, check_list_length, joined_list, sliced_list
from memoradb.core.scalars.vectors import Vector
from memoradb.core.semantics import equals, type_name
from memoradb.core.values import Value

from ..types import Type
from .registry import function, safe

_L, _I, _S = Type.LIST, Type.INTEGER, Type.STRING


def as_list(value: Value, name: str) -> list[Value]:
    """Return ``value`` if it is a list; otherwise raise TypeMismatch."""
    if type(value) is list:
        return value
    raise TypeMismatch(f"{name}() takes a list, not {type_name(value)}.")


@function("size", (_L | _S | Type.VECTOR,), _I, safe_on=True)
def _size(x: Value) -> Value:
    """The number of elements in a list or vector, or of characters in a string."""
    if type(x) is list or type(x) is str or type(x) is Vector:
        return len(x)
    raise TypeMismatch(f"size() takes a list or a string, not {type_name(x)}.")


@function("head", (_L,), Type.ANY, safe_on=True)
def _head(x: Value) -> Value:
    """The first element of a list, or null if it is empty."""
    items = as_list(x, "head")
    return items[0] if items else None


@function("last", (_L,), Type.ANY, safe_on=True)
def _last(x: Value) -> Value:
    """The last element of a list, or null if it is empty."""
    items = as_list(x, "last")
    return items[-1] if items else None


@function("tail", (_L,), _L, safe_on=True)
def _tail(x: Value) -> Value:
    """The list without its first element."""
    return sliced_list(as_list(x, "tail"), slice(1, None))


@function("reverse", (_L | _S,), _L | _S, safe_on=(safe(_L, result=_L), safe(_S, result=_S)))
def _reverse(x: Value) -> Value:
    """The list or string in reverse order."""
    if type(x) is list:
        return sliced_list(x, slice(None, None, -1))
    if type(x) is str:
        return strings.reverse(x)
    raise TypeMismatch(f"reverse() takes a list or a string, not {type_name(x)}.")


# The openCypher TCK expects range() to raise type errors at run time, so the binder accepts any type.
@function("range", (Type.ANY, Type.ANY, Type.ANY), _L, required=2)
def _range(start: Value, end: Value, step: Value = 1) -> Value:
    """The integers from start to end inclusive, with an optional step."""
    for value in (start, end, step):
        if type(value) is not int:
            raise ArgumentError(f"range() takes integers, not {type_name(value)}.", detail="InvalidArgumentType")
    if step == 0:
        raise ArgumentError("range() takes a step other than 0.", detail="NumberOutOfRange")
    count = max(0, (end - start) // step + 1)
    numbers = range(start, start + count * step, step)
    if count <= SHORT_LIST:
        return list(numbers)
    check_list_length(count, "range()")
    return joined_list((numbers,), "range()", item_bytes=32)


@function("isEmpty", (_L | _S | Type.MAP,), Type.BOOLEAN, safe_on=True)
def _is_empty(x: Value) -> Value:
    """Whether a list, map or string is empty."""
    if type(x) in (list, str, dict):
        return not x
    raise TypeMismatch(f"isEmpty() takes a list, a map or a string, not {type_name(x)}.")


@function("nullIf", (Type.ANY, Type.ANY), Type.ANY, null_propagates=False, safe_on=True)
def _null_if(a: Value, b: Value) -> Value:
    """Null if the two arguments are equal, otherwise the first argument."""
    return None if equals(a, b) is True else a
