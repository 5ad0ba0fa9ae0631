"""Let Pydantic and FastAPI write the classes of results as JSON. Neither library is imported until it asks."""

from __future__ import annotations

import sys
from functools import cache
from typing import Any, ClassVar, Final

NOT_JSON: Final = object()
"""An attribute with this value makes FastAPI refuse an object. It would otherwise write all of its ``vars``."""


class _PydanticSerializer:
    """Pydantic looks for this attribute on a value whose type it does not know."""

    def __get__(self, value: object, owner: type) -> Any:
        return self if value is None else _serializer()


class Serializable:
    """A mixin for the classes that a result can hold."""

    __slots__ = ()
    _JSON_TYPE: ClassVar[str] = "object"
    """The type of ``_for_json`` in a JSON Schema."""
    __pydantic_serializer__ = _PydanticSerializer()

    def _for_json(self) -> Any:
        """Return a string, list or dictionary for this value. Its items may need converting in turn."""
        raise NotImplementedError

    @classmethod
    def __get_pydantic_core_schema__(cls, source: type, handler: object) -> Any:
        """Allow the class as the type of a model's field, or of an endpoint's result."""
        from pydantic_core import core_schema

        return core_schema.is_instance_schema(cls, serialization=_serialization())

    @classmethod
    def __get_pydantic_json_schema__(cls, schema: object, handler: object) -> dict[str, Any]:
        if cls._JSON_TYPE == "array":
            return {"type": "array", "items": {}}  # generators of clients need the items
        return {"type": cls._JSON_TYPE}


class SerializableStruct(Serializable):
    """A mixin for a struct that a public call returns. ``dict(value)`` gives its fields, which FastAPI relies on."""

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


def is_read_by_pydantic() -> bool:
    """Return whether Pydantic asks for the attribute that the calling ``__get__`` or ``__getattr__`` provides.

    To validate a response, it reads each field as an attribute, and takes the field's default if there is none. It has
    no protocol for other objects than mappings, and ``logging`` and pandas would mistake a row that claimed to be one.
    """
    reader = sys._getframe(1).f_back  # pyright: ignore[reportPrivateUsage]
    return reader is not None and reader.f_globals.get("__name__", "").startswith("pydantic.")


def for_json(value: Serializable) -> Any:
    """Convert the outermost level of a value to the types of JSON."""
    return value._for_json()  # pyright: ignore[reportPrivateUsage]


def _serialization() -> Any:
    from pydantic_core import core_schema

    return core_schema.plain_serializer_function_ser_schema(for_json)


@cache
def _serializer() -> Any:
    from pydantic_core import SchemaSerializer, core_schema

    return SchemaSerializer(core_schema.any_schema(serialization=_serialization()))


def register_with_fastapi(*kinds: type[Serializable]) -> bool:
    """Add classes to FastAPI's table of encoders, if the program has loaded it. Return whether it has.

    An endpoint without a declared result bypasses Pydantic. FastAPI then tries this table, and at last ``dict(value)``.
    """
    encoders: Any = sys.modules.get("fastapi.encoders")
    if not hasattr(encoders, "jsonable_encoder"):  # also while another thread is importing it
        return False

    def encode(value: Serializable) -> Any:
        return encoders.jsonable_encoder(for_json(value), sqlalchemy_safe=False)

    for kind in kinds:
        encoders.ENCODERS_BY_TYPE.setdefault(kind, encode)
    return True
