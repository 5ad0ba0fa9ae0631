"""Neo4j's procedures for storing embeddings."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

import numpy as np

from memoradb.core.columns import ListColumn
from memoradb.core.errors import ArgumentError
from memoradb.core.limits import VECTOR_DIMENSIONS_MAX
from memoradb.core.values import Value
from memoradb.core.vectors import as_floats
from memoradb.storage.view import Element

from .registry import Rows, procedure

if TYPE_CHECKING:
    from ..exec.runtime.context import Context

_PROPERTY: Final = [("key", "STRING"), ("vector", "VECTOR")]


@procedure("db.create.setNodeVectorProperty", [("node", "NODE"), *_PROPERTY], mode="WRITE")
def set_node_vector(context: Context, node: Value, key: Value, vector: Value) -> Rows:
    """Set a node's property to a list of floats, rounded to 32 bits so that it takes half the space."""
    return _set(context, Element.NODE, node.slot, key, vector)


@procedure("db.create.setRelationshipVectorProperty", [("relationship", "RELATIONSHIP"), *_PROPERTY], mode="WRITE")
def set_relationship_vector(context: Context, relationship: Value, key: Value, vector: Value) -> Rows:
    """Set a relationship's property to a list of floats, rounded to 32 bits so that it takes half the space."""
    return _set(context, Element.RELATIONSHIP, relationship.slot, key, vector)


@procedure("db.create.setVectorProperty", [("node", "NODE"), *_PROPERTY], [("node", "NODE")], mode="WRITE")
def set_vector(context: Context, node: Value, key: Value, vector: Value) -> Rows:
    """The earlier form of db.create.setNodeVectorProperty, which returns the node."""
    yield from _set(context, Element.NODE, node.slot, key, vector)
    yield {"node": node}


def _set(context: Context, element: Element, slot: int, key: str, vector: Value) -> Rows:
    if not 1 <= len(vector) <= VECTOR_DIMENSIONS_MAX:
        raise ArgumentError(f"A vector has 1 to {VECTOR_DIMENSIONS_MAX:,} numbers, not {len(vector):,}.")
    with np.errstate(over="ignore"):
        numbers = np.array(as_floats(vector, "A vector property"), np.float32)
    if not np.isfinite(numbers).all():
        raise ArgumentError("The numbers of a vector must be finite as 32-bit floats.")
    context.writer.set_property(element, np.array([slot], np.int64), key, ListColumn([numbers.tolist()]))
    yield from ()
