"""Cypher's ``coll.*``. Unlike their namesakes in APOC, they keep nulls, and refuse an index outside the list."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Any

from memoradb.core.concurrency.pieces import paced, paced_sorted
from memoradb.core.errors import ArgumentError, TypeMismatch
from memoradb.core.ram.footprint import step_size
from memoradb.core.scalars.allocation import joined_list
from memoradb.core.semantics import equals, equivalence_key, order_key, type_name
from memoradb.core.values import Value

from ..types import Type
from .lists import as_list
from .registry import function

_L, _I = Type.LIST, Type.INTEGER


def distinct(items: list[Value]) -> list[Value]:
    """The list without repetitions."""
    first: dict[Any, Value] = {}
    for item in paced(items):
        first.setdefault(equivalence_key(item), item)
    return list(first.values())


def ordered(items: list[Value] | None, key: Callable[[Value], Any] = order_key) -> list[Value]:
    """The list in ascending order."""
    return paced_sorted(items, key, step_size(items)) if items else []


def _up_to(number: Value, most: float, name: str) -> int:
    if type(number) is not int:
        raise TypeMismatch(f"{name}() takes an integer, not {type_name(number)}.")
    if not 0 <= number <= most:
        raise ArgumentError(f"{name}() cannot take {number} here.", detail="NumberOutOfRange")
    return number


@function("coll.distinct", (_L,), _L)
def _distinct(items: Value) -> Value:
    """The list without repetitions, in the order of first occurrence."""
    return distinct(as_list(items, "coll.distinct"))


@function("coll.sort", (_L,), _L)
def _sort(items: Value) -> Value:
    """The list in ORDER BY order."""
    return ordered(as_list(items, "coll.sort"))


@function("coll.min", (_L,))
def _min(items: Value) -> Value:
    """The first element in ORDER BY order; null for an empty list."""
    return min(paced(as_list(items, "coll.min")), key=order_key, default=None)


@function("coll.max", (_L,))
def _max(items: Value) -> Value:
    """The last element in ORDER BY order, in which null is the greatest; null for an empty list."""
    return max(paced(as_list(items, "coll.max")), key=order_key, default=None)


@function("coll.indexOf", (_L, Type.ANY), _I)
def _index_of(items: Value, value: Value) -> Value:
    """The index of the first element that equals a value, or -1."""
    numbered = enumerate(paced(as_list(items, "coll.indexOf")))
    return next((index for index, item in numbered if equals(item, value)), -1)


@function("coll.insert", (_L, _I, Type.ANY), _L, null_propagates=False)
def _insert(items: Value, index: Value, value: Value) -> Value:
    """The list with a value, which may be null, inserted at an index."""
    if items is None or index is None:
        return None
    items = as_list(items, "coll.insert")
    index = _up_to(index, len(items), "coll.insert")
    return joined_list((items[:index], [value], items[index:]), "coll.insert()")


@function("coll.remove", (_L, _I), _L)
def _remove(items: Value, index: Value) -> Value:
    """The list without the element at an index."""
    items = as_list(items, "coll.remove")
    index = _up_to(index, len(items) - 1, "coll.remove")
    return joined_list((items[:index], items[index + 1 :]), "coll.remove()")


@function("coll.flatten", (_L, _I), _L, required=1)
def _flatten(items: Value, depth: Value = 1) -> Value:
    """The list with inner lists replaced by their elements, down to a depth; by default 1."""

    def parts(inner: list[Value], left: int) -> Iterator[list[Value]]:
        if not left:
            yield inner
            return
        for item in paced(inner):
            yield from parts(item, left - 1) if type(item) is list else ([item],)

    depth = _up_to(depth, float("inf"), "coll.flatten")
    return joined_list(list(parts(as_list(items, "coll.flatten"), depth)), "coll.flatten()")
