"""Read the stored properties of a memory as the fields of a result. Plain MemQL may have written any value."""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import suppress
from functools import cache
from typing import Any, Final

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
    types = _types_of(result)
    values: dict[str, Any] = {}
    for name, value in stored.items():
        if value is None:
            continue
        if name in _LEVELS:
            values[name] = level_of(value)
        elif type(value) is types[name]:
            values[name] = value
        else:
            with suppress(MemQLError):
                values[name] = read(types[name], value)
    return values


@cache
def _types_of(result: type[Struct]) -> dict[str, Any]:
    return {field.name: plain(field.type)[0] for field in structs.fields(result)}
