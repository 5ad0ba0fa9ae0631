"""Write values in Cypher's short form, such as ``(:Person {name: 'Ada'})``."""

from __future__ import annotations

import math
from typing import Final

from memoradb.core.scalars.vectors import Vector
from memoradb.core.temporal.python import PythonLike
from memoradb.core.text.printable import printable
from memoradb.core.values import Node, Path, Relationship, Value
from memoradb.memql.syntax.print_expressions import print_map_key, print_string

NUMBERS_MAX: Final = 16
"""A property with more floats than this is taken for an embedding, and shown by its length."""


def cell(value: Value) -> str:
    """Return a value's text for a table. Strings and temporal values need no quotes there."""
    return printable(str(value) if isinstance(value, (str, PythonLike)) else notation(value))


def notation(value: Value) -> str:
    """Return a value as Cypher writes it.

    >>> notation([Node(1, ("Person",), {"name": "Ada", "is in": True}), None])
    "[(:Person {name: 'Ada', `is in`: true}), null]"
    """
    match value:
        case None:
            return "null"
        case bool():
            return "true" if value else "false"
        case str():
            return print_string(value)
        case float() if not math.isfinite(value):
            return "NaN" if math.isnan(value) else "Infinity" if value > 0 else "-Infinity"
        case bytes():
            return f"0x{value.hex()}"
        case list():
            return f"[{', '.join(map(notation, value))}]"
        case dict():
            return _map({key: notation(item) for key, item in value.items()})
        case Node():
            return f"({_element(value.labels, value.properties)})"
        case Relationship():
            return f"[{_element((value.type,), value.properties)}]"
        case Path():
            return notation(value.nodes[0]) + "".join(map(_step, value.relationships, value.nodes[1:]))
        case _:
            return repr(value) if isinstance(value, PythonLike) else str(value)


def _map(entries: dict[str, str]) -> str:
    return "{" + ", ".join(f"{print_map_key(key)}: {text}" for key, text in entries.items()) + "}"


def _element(labels: tuple[str, ...], properties: dict[str, Value]) -> str:
    names = "".join(f":{print_map_key(label)}" for label in labels)
    shown = {key: property_notation(value, key) for key, value in properties.items()}
    return f"{names} {_map(shown)}".lstrip() if shown else names


def property_notation(value: Value, key: str = "") -> str:
    """Return a value like ``notation``, but only the length of an embedding or of the bookkeeping of sync."""
    if key == "synced" and isinstance(value, bytes):
        return f"<{len(value)} bytes>"
    items = value.elements if isinstance(value, Vector) else value
    if isinstance(items, (list, tuple)) and len(items) > NUMBERS_MAX and set(map(type, items)) == {float}:
        return f"<{len(items)} floats>"
    return notation(value)


def _step(relationship: Relationship, node: Node) -> str:
    arrow = "-{}->{}" if relationship.end == node.id else "<-{}-{}"
    return arrow.format(notation(relationship), notation(node))
