"""What the results of all memory operations have in common."""

from __future__ import annotations

from typing import Any, cast

from msgspec import Struct, structs

from memoradb.core.scalars.python_values import python_value
from memoradb.core.scalars.serializable import SerializableStruct


class OperationResult(SerializableStruct):
    """A mixin for the struct that an operation returns, and for those inside it. ``dict(result)`` gives its fields."""

    __slots__ = ()


def with_python_values(value: Any) -> Any:
    """Give the results in a value Python's own dates and times. The results themselves keep their classes."""
    if isinstance(value, OperationResult):
        fields = {name: with_python_values(field) for name, field in dict(value).items()}
        return structs.replace(cast(Struct, value), **fields)
    if type(value) is list:
        return list(map(with_python_values, value))
    return python_value(value)
