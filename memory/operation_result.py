"""What the results of all memory operations have in common."""

from __future__ import annotations

from typing import Any, ClassVar, cast

from msgspec import Struct, structs

from memoradb.core.python_values import python_value
from memoradb.core.serializable import Serializable


class OperationResult(Serializable):
    """A mixin for the struct that an operation returns, and for those inside it. ``dict(result)`` gives its fields."""

    __slots__ = ()
    __struct_fields__: ClassVar[tuple[str, ...]]

    __iter__ = None  # Python would otherwise iterate by calling ``__getitem__`` with numbers

    def keys(self) -> tuple[str, ...]:
        """Return the names of the fields."""
        return self.__struct_fields__

    def __getitem__(self, name: str) -> Any:
        if name not in self:
            raise KeyError(name)
        return getattr(self, name)

    def __contains__(self, name: object) -> bool:
        return name in self.__struct_fields__

    def _for_json(self) -> dict[str, Any]:
        return dict(self)


def with_python_values(value: Any) -> Any:
    """Give the results in a value Python's own dates and times. The results themselves keep their classes."""
    if isinstance(value, OperationResult):
        fields = {name: with_python_values(field) for name, field in dict(value).items()}
        return structs.replace(cast(Struct, value), **fields)
    if type(value) is list:
        return list(map(with_python_values, value))
    return python_value(value)
