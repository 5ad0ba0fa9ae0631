"""Neo4j's procedures for storing embeddings. Most calls are planned as SET, by ``rewrite.vector_setter_to_set``."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

import numpy as np

from memoradb.core.columnar.columns import ListColumn
from memoradb.core.values import Value
from memoradb.storage.view import Element

from ..functions.stored_vectors import stored_vector
from .registry import Rows, procedure

if TYPE_CHECKING:
    from ..exec.runtime.context import Context

_PROPERTY: Final = [("key", "STRING"), ("vector", "VECTOR")]


@procedure("db.create.setNodeVectorProperty", [("node", "NODE"), *_PROPERTY], mode="WRITE")
def set_node_vector(context: Context, node: Value, key: Value, vector: Value) -> Rows:
    """Set a node's property to a list of floats, rounded to 32 bits so that it takes half the space."""
    return _set(context, Element.NODE, node, key, vector)


@procedure("db.create.setRelationshipVectorProperty", [("relationship", "RELATIONSHIP"), *_PROPERTY], mode="WRITE")
def set_relationship_vector(context: Context, relationship: Value, key: Value, vector: Value) -> Rows:
    """Set a relationship's property to a list of floats, rounded to 32 bits so that it takes half the space."""
    return _set(context, Element.RELATIONSHIP, relationship, key, vector)


@procedure("db.create.setVectorProperty", [("node", "NODE"), *_PROPERTY], [("node", "NODE")], mode="WRITE")
def set_vector(context: Context, node: Value, key: Value, vector: Value) -> Rows:
    """The earlier form of db.create.setNodeVectorProperty, which returns the node."""
    yield from _set(context, Element.NODE, node, key, vector)
    yield {"node": node}


def _set(context: Context, element: Element, target: Value, key: str, vector: Value) -> Rows:
    assert context.procedure is not None
    stored = ListColumn([stored_vector(context.procedure.name, target, key, vector)])
    context.writer.set_property(element, np.array([target.slot], np.int64), key, stored)
    yield from ()
