"""Refuse the fields of a request that the server does not know. To ignore one could turn a read into a write.

A route declares its body in ``takes``, and its URL's parameters in ``counts`` and ``texts``; by default it has none.
The wire protocol's decoder finds an unknown field by itself, and only then is the message read again to name it.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator
from difflib import get_close_matches
from functools import cache
from typing import Any, Final, NamedTuple

from msgspec import inspect

from memoradb.core.errors import ArgumentError
from memoradb.memql.syntax.suggest import closest

OPEN: Final[set[Any]] = set()
"""The shapes that are marked with ``takes_any_field``."""


def takes_any_field[T](shape: T) -> T:
    """Mark the shape of an object whose further members are data."""
    OPEN.add(shape)
    return shape


def check_names(given: Iterable[object], known: Collection[str], noun: str = "field") -> None:
    """Raise ``ArgumentError`` for the first name that is not known."""
    for name in given:
        if name not in known:
            raise _unknown(name, known, noun)


def check_fields(shape: Any, given: object) -> None:
    """Raise ``ArgumentError`` for an unknown field at any depth of a decoded ``Struct`` or ``TypedDict``.

    The values are not checked.
    """
    if fields := _fields_of(shape):
        if type(given) is dict and given.keys() <= fields.plain:  # the usual request
            return
        for _, name, known, place in _strays(fields, given, ""):
            raise _unknown(name, known, "field", place)


def drop_unknown_fields(shape: Any, given: object) -> None:
    """Delete the fields that ``check_fields`` refuses. A server of a later release may have sent them."""
    if fields := _fields_of(shape):
        for holder, name, _, _ in list(_strays(fields, given, "")):
            del holder[name]


def _unknown(name: object, known: Collection[str], noun: str, place: str = "") -> ArgumentError:
    shown, where = str(name)[:100].encode("utf-8", "replace").decode(), f" in `{place}`" if place else ""
    listed = f"The {noun}s are `{'`, `'.join(known)}`." if known else f"This request takes no {noun}s."
    # `timeout` is too far from `timeout_ms` for a misspelling, and `params` from `parameters`.
    nearest = closest(shown, known) or next(iter(get_close_matches(shown, known, n=1)), None)
    hint = f"Did you mean `{nearest}`?" if nearest else listed
    return ArgumentError(f"There is no {noun} `{shown}`{where}.", hint=hint)


class _Fields(NamedTuple):
    """The fields of an object, or of each object in a list."""

    inner: dict[str, _Fields | None]
    """By name, the fields of the value, if it has any."""
    plain: frozenset[str]
    """The names whose values have none."""


@cache
def _fields_of(shape: Any) -> _Fields | None:
    return _described(inspect.type_info(shape))


def _described(kind: inspect.Type) -> _Fields | None:
    match kind:
        case inspect.Metadata():
            return _described(kind.type)
        case inspect.ListType():
            return _described(kind.item_type)
        case inspect.UnionType():
            return next(filter(None, map(_described, kind.types)), None)
        case inspect.StructType(array_like=False) | inspect.TypedDictType() if kind.cls not in OPEN:
            inner = {field.encode_name: _described(field.type) for field in kind.fields}
            if isinstance(kind, inspect.StructType) and kind.tag_field:
                inner[kind.tag_field] = None
            return _Fields(inner, frozenset(name for name, fields in inner.items() if fields is None))
        case _:
            return None


def _strays(fields: _Fields, given: object, place: str) -> Iterator[tuple[dict[Any, Any], Any, Collection[str], str]]:
    """Yield each unknown field: its object, its name, the known names, and the path to the object."""
    for holder in given if isinstance(given, list) else (given,):
        if isinstance(holder, dict) and not holder.keys() <= fields.plain:
            for name, value in holder.items():
                if name not in fields.inner:
                    yield holder, name, fields.inner, place
                elif inner := fields.inner[name]:
                    yield from _strays(inner, value, f"{place}.{name}" if place else name)
