"""Read the stored properties of a memory as the fields of a result. Plain MemQL may have written any value."""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import suppress
from functools import cache
from types import NoneType
from typing import Any, Final, NamedTuple

from msgspec import Struct, structs

from memoradb.core.errors import MemQLError

from ..fields import plain, read
from ..schema import level_of

_LEVELS: Final = frozenset(("importance", "confidence", "trust"))


def as_fields_of(result: type[Struct], stored: Mapping[str, Any]) -> dict[str, Any]:
    """Convert values to the types of a result's fields. Leave out the null ones, and those that are of no such type.

    >>> from memoradb.memory.outputs import Remembered
    >>> as_fields_of(Remembered, {"speaker": 7, "role": "person", "trust": 4.0, "at": None})
    {'role': 'person', 'trust': 4}
    """
    converted = ((name, _converted(result, name, value)) for name, value in stored.items() if value is not None)
    return {name: value for name, value in converted if value is not None}


def as_field_of(result: type[Struct], name: str, stored: list[Any]) -> list[Any]:
    """Convert the values of one field likewise. Its default stands for those that are left out."""
    field, kinds = _fields_of(result)[name], set(map(type, stored))
    if kinds == {NoneType}:
        return [field.default] * len(stored)
    if name in _LEVELS or not kinds <= {field.type, NoneType}:
        stored = [None if value is None else _converted(result, name, value) for value in stored]
    return stored if field.default is None else [field.default if value is None else value for value in stored]


def _converted(result: type[Struct], name: str, value: Any) -> Any:
    if name in _LEVELS:
        return level_of(value)
    if type(value) is (kind := _fields_of(result)[name].type):
        return value
    with suppress(MemQLError):
        return read(kind, value)
    return None


class _Field(NamedTuple):
    type: Any
    default: Any


@cache
def _fields_of(result: type[Struct]) -> dict[str, _Field]:
    return {field.name: _Field(plain(field.type)[0], field.default) for field in structs.fields(result)}
