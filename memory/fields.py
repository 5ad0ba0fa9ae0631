"""Validate the inputs of operations by their Python types, and map those types to MemQL and JSON Schema."""

from __future__ import annotations

import typing
from collections.abc import Callable, Mapping
from contextvars import ContextVar
from functools import cache
from types import UnionType
from typing import TYPE_CHECKING, Any, ClassVar, Final, Self, get_args, get_origin

import msgspec

from memoradb.core.errors import ArgumentError, MemQLError, TypeMismatch
from memoradb.core.semantics import type_name
from memoradb.core.temporal.datetimes import DateTime
from memoradb.core.values import Value
from memoradb.memql.syntax.suggest import did_you_mean

from .local_time import moment_of

if TYPE_CHECKING:
    from .call import Call

READING: Final[ContextVar[Call | None]] = ContextVar("reading", default=None)
"""The call whose inputs are being read. Times in words or without a zone depend on its clock and its store."""


class Choice(str):
    """A case-insensitive string enumeration."""

    NAMES: ClassVar[tuple[str, ...]] = ()

    @classmethod
    def read(cls, value: Value) -> Self:
        """Convert ``value`` to one of ``NAMES``, or raise ``ArgumentError``."""
        name = value.strip().lower() if isinstance(value, str) else None
        if name not in cls.NAMES:
            hint = did_you_mean(name, cls.NAMES) if name else None
            raise ArgumentError(f"It is one of {', '.join(cls.NAMES)}, not {value!r}.", hint=hint)
        return cls(name)


class Level(int):
    """A level from 1 to 5; each has a name."""

    NAMES: ClassVar[tuple[str, ...]] = ()

    @classmethod
    def read(cls, value: Value) -> Self:
        """Convert a number or name to a level, or raise ``ArgumentError``."""
        name = str(value).strip().lower()
        if name in cls.NAMES:
            return cls(cls.NAMES.index(name) + 1)
        if name in map(str, range(1, len(cls.NAMES) + 1)):
            return cls(name)
        raise ArgumentError(
            f"It is a number from 1 to {len(cls.NAMES)} or one of {', '.join(cls.NAMES)}, not {value!r}."
        )


_TYPES: Final[dict[Any, tuple[str, str]]] = {
    str: ("STRING", "string"),
    int: ("INTEGER", "integer"),
    float: ("FLOAT", "number"),
    bool: ("BOOLEAN", "boolean"),
    DateTime: ("DATETIME", "string"),
}
"""MemQL and JSON Schema names of the scalar types."""
_VALUES: Final = frozenset((*_TYPES, type(None)))


def plain(kind: Any) -> tuple[Any, bool]:
    """Strip the annotation and ``None`` from a type. Return the base type and whether it is nullable.

    The base type of a union is its first member. Values are converted to it; the others are accepted input forms.

    >>> plain(typing.Annotated[Level | int | None, "a level"])
    (<class 'memoradb.memory.fields.Level'>, True)
    """
    if get_origin(kind) is typing.Annotated:
        kind = get_args(kind)[0]
    if get_origin(kind) not in (typing.Union, UnionType):
        return kind, False
    parts = get_args(kind)
    return parts[0], type(None) in parts


class Record(msgspec.Struct, frozen=True):
    """The fields of a ``Struct`` or ``TypedDict``."""

    fields: dict[str, Any]
    """Annotated type of each field, by name."""
    required: frozenset[str]
    nullable: frozenset[str]


@cache
def record_of(kind: Any) -> Record | None:
    """Return the fields of a ``Struct`` or ``TypedDict``, or None for any other type."""
    if typing.is_typeddict(kind):
        required = kind.__required_keys__
    elif isinstance(kind, type) and issubclass(kind, msgspec.Struct):
        required = frozenset(field.name for field in msgspec.structs.fields(kind) if field.required)
    else:
        return None
    hints = typing.get_type_hints(kind, include_extras=True)
    fields = {name: hint for name, hint in hints.items() if get_origin(hint) is not ClassVar}
    return Record(fields, required, frozenset(name for name, hint in fields.items() if plain(hint)[1]))


def read(kind: Any, value: Any) -> Any:
    """Convert a value from MemQL or a client to type ``kind``.

    A string is accepted for a one-item list or a number, because language models often send them that way.

    Raises:
        ArgumentError, TypeMismatch: the value is invalid. The caller prefixes the message with the input's name.
    """
    return reader_of(kind)(value)


@cache
def reader_of(kind: Any) -> Callable[[Any], Any]:
    """Build the converter for a type. Cached, so each type is inspected once."""
    forms = get_args(get_args(kind)[0] if get_origin(kind) is typing.Annotated else kind)
    kind, nullable = plain(kind)
    if get_origin(kind) is list:
        read_value = _list_reader(get_args(kind)[0])
    elif kind is str and list[str] in forms:
        read_value = _joined
    elif isinstance(kind, type) and issubclass(kind, (Choice, Level)):
        read_value = kind.read
    elif kind is DateTime:
        read_value = _moment
    elif (record := record_of(kind)) is not None:
        read_value = _record_reader(kind, record)
    else:
        read_value = _plain_reader(kind)
    return (lambda value: None if value is None else read_value(value)) if nullable else read_value


def _plain_reader(kind: Any) -> Callable[[Any], Any]:
    def read_value(value: Any) -> Any:
        if type(value) is kind:
            return value
        try:
            return msgspec.convert(value, kind, strict=False)
        except msgspec.ValidationError:
            raise _mismatch(kind, value) from None

    return read_value


def _joined(value: Any) -> str:
    """Convert a text, or a list of texts, to one with commas."""
    return ", ".join(read(list[str], value)) if isinstance(value, (list, tuple)) else read(str, value)


def _mismatch(kind: Any, value: Any) -> TypeMismatch:
    return TypeMismatch(f"It takes {memql_type(kind).lower()}, not {type_name(value)}.", detail="InvalidArgumentType")


def _list_reader(kind: Any) -> Callable[[Any], Any]:
    read_item, is_record = reader_of(kind), record_of(kind) is not None
    is_text = isinstance(kind, type) and issubclass(kind, str)

    def read_items(value: Any) -> list[Any]:
        if is_text and isinstance(value, str):
            value = [value]
        if not isinstance(value, (list, tuple)):
            raise _mismatch(list, value)
        items: list[Any] = []
        try:
            for item in value:
                items.append(read_item(item))
        except MemQLError as error:
            if is_record:
                error.message = f"In item {len(items) + 1}: {error.message}"
            raise
        return items

    return read_items


def _record_reader(kind: Any, record: Record) -> Callable[[Any], Any]:
    """Build the converter for a record. Null in a non-nullable field counts as omitted."""
    reader_by_name = cache(lambda name: reader_of(record.fields[name]))  # hashing an annotated type is slow

    def read_fields(given: Any) -> Any:
        if not isinstance(given, Mapping):
            raise _mismatch(dict, given)
        found: dict[str, Any] = {}
        for name, value in given.items():
            if name not in record.fields:
                hint = did_you_mean(name, record.fields) or f"There are {', '.join(record.fields)}."
                raise ArgumentError(f"There is no `{name}`.", hint=hint)
            if value is None and name not in record.nullable:
                continue
            try:
                found[name] = reader_by_name(name)(value)
            except MemQLError as error:
                error.message = f"`{name}`: {error.message}"
                raise
        if not record.required <= found.keys():
            raise ArgumentError(f"It needs `{min(record.required - found.keys())}`.")
        return kind(**found)

    return read_fields


def _moment(value: Value) -> DateTime:
    """Convert a temporal value, or a string such as ``2026-03-01 10:30`` or ``yesterday``, to a datetime."""
    if type(value) is DateTime:
        return value
    call = READING.get()
    found = moment_of(value, call and call.now, call and call.zone)
    if found is None:
        raise ArgumentError(f"It is a time such as 2026-03-01T10:30:00Z, yesterday or next Friday, not {value!r}.")
    return found


def to_value(item: Any) -> Any:
    """Convert a validated input or a result to a MemQL value; the inverse of ``read``."""
    if type(item) in _VALUES:
        return item
    if isinstance(item, dict):
        return to_map(item)
    if isinstance(item, str):
        return str(item)
    if isinstance(item, int):
        return int(item)
    if isinstance(item, (list, tuple)):
        return list(map(to_value, item))
    if isinstance(item, msgspec.Struct) and not type(item).__module__.startswith("memoradb.core"):
        return to_map(msgspec.structs.asdict(item))
    return item


def to_map(items: Mapping[str, Any]) -> dict[str, Value]:
    """Apply ``to_value`` to each value of a mapping."""
    found = dict(items)
    for name, item in items.items():
        if type(item) not in _VALUES:
            found[name] = to_value(item)
    return found


def memql_type(kind: Any) -> str:
    """Return the name of a type in a procedure signature.

    >>> memql_type(str | None), memql_type(list[str]), memql_type(float)
    ('STRING?', 'LIST', 'FLOAT')
    """
    kind, nullable = plain(kind)
    name = "ANY"
    if kind in _TYPES:
        name = _TYPES[kind][0]
    elif kind is list or get_origin(kind) is list:
        name = "LIST"
    elif kind is dict or get_origin(kind) is dict or record_of(kind) is not None:
        name = "MAP"
    elif isinstance(kind, type) and issubclass(kind, (Choice, Level)):
        name = "STRING" if issubclass(kind, Choice) else "INTEGER"
    return f"{name}?" if nullable else name


def json_schema(kind: Any, *, of_input: bool) -> dict[str, Any]:
    """Return a type's JSON Schema. Nullable fields become optional, since some clients reject unions with null.

    >>> json_schema(list[str] | None, of_input=True)
    {'type': 'array', 'items': {'type': 'string'}}
    """
    kind, _ = plain(kind)
    if kind in _TYPES:
        return {"type": _TYPES[kind][1]}
    if get_origin(kind) is list:
        return {"type": "array", "items": json_schema(get_args(kind)[0], of_input=of_input)}
    if get_origin(kind) is dict:
        return {"type": "object"}
    if isinstance(kind, type):
        if issubclass(kind, Level) and not of_input:
            return {"type": "integer"}
        if issubclass(kind, (Choice, Level)):
            return {"type": "string", "enum": list(kind.NAMES)}
    record = record_of(kind)
    return {} if record is None else _record_schema(record, of_input)


def _record_schema(record: Record, of_input: bool) -> dict[str, Any]:
    properties: dict[str, Any] = {}
    required: list[str] = []
    for name, hint in record.fields.items():
        properties[name] = json_schema(hint, of_input=of_input) | described(hint)
        # Replies omit null and empty fields.
        if name in record.required if of_input else not _may_be_empty(hint):
            required.append(name)
    return {"type": "object", "properties": properties, "required": required}


def _may_be_empty(hint: Any) -> bool:
    kind, nullable = plain(hint)
    return nullable or get_origin(kind) in (list, dict)


def described(hint: Any) -> dict[str, str]:
    """Return the ``description`` entry for an annotated type's schema, or an empty dict."""
    return {"description": get_args(hint)[1]} if get_origin(hint) is typing.Annotated else {}
