"""Functions on nodes, relationships, paths and maps. A virtual element is a ``Node`` or ``Relationship``."""

from __future__ import annotations

from typing import Any

import numpy as np

from memoradb.core.concurrency.pieces import paced
from memoradb.core.errors import EntityNotFound, TypeMismatch
from memoradb.core.scalars.allocation import SHORT_LIST, new_list
from memoradb.core.scalars.spatial import Point
from memoradb.core.semantics import index, type_name
from memoradb.core.temporal.datetimes import Date, DateTime, Duration, LocalDateTime, LocalTime, Time
from memoradb.core.values import Node, NodeRef, Path, PathRef, Relationship, RelationshipRef, Value
from memoradb.storage.view import Element

from ..types import Type
from .registry import function, safe

_N, _R, _P = Type.NODE, Type.RELATIONSHIP, Type.PATH


def _one(slot: int) -> Any:
    return np.array([slot], np.int64)


def _wrong(name: str, what: str, value: Value) -> TypeMismatch:
    return TypeMismatch(f"{name}() takes {what}, not {type_name(value)}.", detail="InvalidArgumentValue")


def element_of(value: Value, name: str) -> tuple[Element, int]:
    """Return the kind and slot of a node or relationship; raise TypeMismatch for other values."""
    if isinstance(value, NodeRef):
        return Element.NODE, value.slot
    if isinstance(value, RelationshipRef):
        return Element.RELATIONSHIP, value.slot
    raise _wrong(name, "a node or a relationship", value)


def check_live(context: Any, element: Element, slot: int) -> None:
    """Raise EntityNotFound if this transaction deleted the element."""
    view = context.view
    live = view.node_is_live(slot) if element is Element.NODE else view.relationship_is_live(slot)
    if not live:
        raise EntityNotFound(f"This {element.value.lower()} was deleted in this transaction.")


@function("id", (_N | _R,), Type.INTEGER, needs_context=True)
def _id(context: Any, x: Value) -> Value:
    """The element's id: an integer, never reused."""
    if isinstance(x, (Node, Relationship)):
        return x.id
    element, slot = element_of(x, "id")
    return context.view.id_of(element, slot)


@function("elementId", (_N | _R,), Type.STRING, needs_context=True)
def _element_id(context: Any, x: Value) -> Value:
    """The element's id with its kind and graph, as a string."""
    if isinstance(x, (Node, Relationship)):
        return x.element_id
    element, slot = element_of(x, "elementId")
    return context.view.element_id(element, slot)


@function("labels", (_N,), Type.LIST, needs_context=True, safe_on=True)
def _labels(context: Any, x: Value) -> Value:
    """A node's labels."""
    if isinstance(x, Node):
        return list(x.labels)
    if not isinstance(x, NodeRef):
        raise _wrong("labels", "a node", x)
    check_live(context, Element.NODE, x.slot)
    return list(context.view.node_labels(x.slot))


@function("type", (_R,), Type.STRING, needs_context=True)
def _type(context: Any, x: Value) -> Value:
    """A relationship's type."""
    if isinstance(x, Relationship):
        return x.type
    if not isinstance(x, RelationshipRef):
        raise _wrong("type", "a relationship", x)
    return context.view.relationship_at(x.slot)[0]


def end_of(context: Any, x: Value, side: int) -> Value:
    """Return the start (0) or end (1) of a relationship. The statement's memo has the virtual ends of virtual ones."""
    if isinstance(x, RelationshipRef):
        return NodeRef(context.view.relationship_at(x.slot)[1 + side])
    if not isinstance(x, Relationship):
        raise _wrong(("startNode", "endNode")[side], "a relationship", x)
    if (identity := (x.start, x.end)[side]) < 0:
        return context.memo.get((Node, identity)) or Node(identity, element_id=str(identity))
    slot = context.view.slot_of_id(Element.NODE, identity)
    return None if slot < 0 else NodeRef(slot)


@function("startNode", (_R,), _N, needs_context=True)
def _start_node(context: Any, x: Value) -> Value:
    """The start node of a relationship."""
    return end_of(context, x, 0)


@function("endNode", (_R,), _N, needs_context=True)
def _end_node(context: Any, x: Value) -> Value:
    """The end node of a relationship."""
    return end_of(context, x, 1)


def properties_of(context: Any, x: Value, name: str = "properties") -> dict[str, Value]:
    """Return the properties of an element; a map is returned unchanged."""
    if type(x) is dict:
        return x
    if isinstance(x, (Node, Relationship)):
        return x.properties
    if not isinstance(x, (NodeRef, RelationshipRef)):
        raise _wrong(name, "a node, a relationship or a map", x)
    element, slot = element_of(x, name)
    check_live(context, element, slot)
    return context.view.properties(element, slot)


@function("properties", (_N | _R | Type.MAP,), Type.MAP, needs_context=True, safe_on=True)
def _properties(context: Any, x: Value) -> Value:
    """All properties as a map."""
    return x if type(x) is dict and len(x) > SHORT_LIST else dict(properties_of(context, x))


@function("keys", (_N | _R | Type.MAP,), Type.LIST, needs_context=True, safe_on=True)
def _keys(context: Any, x: Value) -> Value:
    """The names of all properties."""
    entries = properties_of(context, x, "keys")
    names = new_list(len(entries), "keys()")
    names += paced(entries)
    return names


_ITEMS = safe(Type.LIST, Type.INTEGER, result=Type.ANY), safe(Type.MAP, Type.STRING, result=Type.ANY)


@function("index", (Type.LIST | Type.MAP | _N | _R, Type.ANY), Type.ANY, needs_context=True, safe_on=_ITEMS)
def _index(context: Any, subject: Value, key: Value) -> Value:
    """``subject[key]``: an element of a list, a value of a map, a property by name."""
    if isinstance(subject, (NodeRef, RelationshipRef)):
        if type(key) is not str:
            raise TypeMismatch(
                f"A property is named by a string, not {type_name(key)}.", detail="PropertyAccessByNonString"
            )
        element, slot = element_of(subject, "index")
        return context.view.property(element, _one(slot), key).item(0)
    return index(subject.properties if isinstance(subject, (Node, Relationship)) else subject, key)


@function("nodes", (_P,), Type.LIST)
def _nodes(x: Value) -> Value:
    """The nodes of a path, in order."""
    if isinstance(x, Path):
        return list(x.nodes)
    if not isinstance(x, PathRef):
        raise _wrong("nodes", "a path", x)
    return [NodeRef(n) for n in x.nodes]


@function("relationships", (_P,), Type.LIST, aliases=("rels",))
def _relationships(x: Value) -> Value:
    """The relationships of a path, in order."""
    if isinstance(x, Path):
        return list(x.relationships)
    if not isinstance(x, PathRef):
        raise _wrong("relationships", "a path", x)
    return [RelationshipRef(r) for r in x.relationships]


@function("length", (_P,), Type.INTEGER, aliases=("path_length",))
def _length(x: Value) -> Value:
    """The number of relationships of a path."""
    if not isinstance(x, (PathRef, Path)):
        raise _wrong("length", "a path", x)
    return len(x.relationships)


@function("exists", (Type.ANY,), Type.BOOLEAN, null_propagates=False, safe_on=True)
def _exists(x: Value) -> Value:
    """Whether a property exists, that is, is not null."""
    return x is not None


@function("property", (Type.ANY, Type.STRING), Type.ANY, needs_context=True)
def _property(context: Any, subject: Value, key: Value) -> Value:
    """``subject.key`` with a key that is computed at run time."""
    if isinstance(subject, (dict, Date, LocalTime, Time, LocalDateTime, DateTime, Duration, Point)):
        from memoradb.core.semantics import property_of

        return property_of(subject, key)
    return _index(context, subject, key)
