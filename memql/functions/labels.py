"""The internal functions that dynamic labels and types, ``$(expression)``, are bound to.

Like operators they have no docstring, which keeps them out of SHOW FUNCTIONS.
"""

from __future__ import annotations

from typing import Any

from memoradb.core.concurrency.pieces import checked
from memoradb.core.errors import ArgumentError, TypeMismatch
from memoradb.core.semantics import type_name
from memoradb.core.values import RelationshipRef, Value

from ..types import Type
from .registry import function, lookup


@function("label names", (Type.ANY,), Type.LIST, variadic=True, null_propagates=False)
def label_names(*values: Value) -> Value:  # noqa: D103 (a docstring would list it)
    # The distinct names in some strings and lists of strings.
    if len(values) == 1 and type(values[0]) is str and values[0]:  # the usual case, once for each row
        return [values[0]]
    names: dict[str, None] = {}
    for value in values:
        for name in checked(value) if type(value) is list else (value,):
            if type(name) is not str:
                raise TypeMismatch(f"A dynamic label or type is a string or a list of strings, not {type_name(name)}.")
            if not name:
                raise ArgumentError("A dynamic label or type cannot be the empty string.")
            names[name] = None
    return list(names)


@function("single type", (Type.ANY,), Type.LIST, null_propagates=False)
def _single(value: Value) -> Value:
    # The given names, of which there must be exactly one.
    if len(names := label_names(value)) != 1:
        raise ArgumentError(f"A relationship needs exactly one type, not {len(names)}.")
    return names


@function(
    "has labels", (Type.ELEMENT, Type.LIST, Type.BOOLEAN), Type.BOOLEAN, null_propagates=False, needs_context=True
)
def _has(context: Any, element: Value, names: Value, any_of: Value) -> Value:
    # Whether an element has all, or any, of the given labels or types.
    names = label_names(names)
    if element is None:
        return None
    is_relationship = type(element) is RelationshipRef
    definition = lookup("type" if is_relationship else "labels")
    assert definition is not None
    found = definition.evaluate(context, element)
    own = {found} if is_relationship else set(found)
    return not own.isdisjoint(names) if any_of is True else own.issuperset(names)
