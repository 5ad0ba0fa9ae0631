"""Make temporal values compare and print like those of Python's ``datetime`` module."""

from __future__ import annotations

import operator
from collections.abc import Callable
from typing import Any, ClassVar

from msgspec import Struct
from msgspec.structs import astuple

from ..scalars.serializable import Serializable


class PythonLike(Serializable, Struct, frozen=True, gc=False):
    """A value that equals and hashes like its Python counterpart, if converting it loses nothing.

    Two values of the same class compare as in MemQL, where one instant in two zones is two different values.
    """

    _COUNTERPART: ClassVar[type]
    _JSON_TYPE = "string"

    def sort_key(self) -> tuple[Any, ...]:
        raise NotImplementedError

    def to_python(self) -> Any:
        raise NotImplementedError

    def _magnitude(self) -> int:
        """Return the place on the time line, or the length, in nanoseconds."""
        raise NotImplementedError

    def _adopted(self, other: Any) -> Any:
        """Convert a Python value to this class, or return None if it is of another kind."""
        raise NotImplementedError

    def _for_json(self) -> str:
        return str(self)

    def _exact(self) -> Any:
        """Return the Python counterpart, or None if it cannot hold this value."""
        try:
            return None if self._magnitude() % 1000 else self.to_python()
        except OverflowError, ValueError:
            return None

    def __eq__(self, other: object) -> bool:
        if type(other) is type(self):
            return Struct.__eq__(self, other)
        return self._exact() == other if isinstance(other, self._COUNTERPART) else NotImplemented

    __ne__ = object.__ne__  # Struct's own would ignore __eq__

    def __hash__(self) -> int:
        exact = self._exact()
        return hash(astuple(self) if exact is None else exact)

    def _compare(self, holds: Callable[[Any, Any], bool], other: Any) -> bool:
        if type(other) is type(self):
            return holds(self.sort_key(), other.sort_key())
        own = self._adopted(other)
        return NotImplemented if own is None else holds(self._magnitude(), own._magnitude())

    def __lt__(self, other: Any) -> bool:
        return self._compare(operator.lt, other)

    def __le__(self, other: Any) -> bool:
        return self._compare(operator.le, other)

    def __gt__(self, other: Any) -> bool:
        return self._compare(operator.gt, other)

    def __ge__(self, other: Any) -> bool:
        return self._compare(operator.ge, other)

    def __repr__(self) -> str:
        return f"{type(self).__name__.lower()}('{self}')"
