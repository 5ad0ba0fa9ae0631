"""The functions ``gds.util.*`` and ``gds.similarity.*``, and the version."""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Callable
from typing import TYPE_CHECKING, Final

import numpy as np

from memoradb.core.errors import ArgumentError, TypeMismatch
from memoradb.core.scalars.vectors import Vector
from memoradb.core.semantics import type_name
from memoradb.core.values import NodeRef, Value
from memoradb.storage.view import Element

from ..functions.registry import function
from ..procedures.registry import Rows, procedure
from ..types import Type
from .catalogue import catalogue_of, fields

if TYPE_CHECKING:
    from ..exec.runtime.context import Context

VERSION: Final = "2.13.0"
"""The release of GDS whose names and columns are followed. Clients choose their statements by it."""

_NODE: Final = Type.INTEGER | Type.NODE


@function("gds.version", (), Type.STRING)
def _version() -> str:
    """The release of GDS whose names are followed."""
    return VERSION


@procedure("gds.version", outputs=fields("gdsVersion:STRING"))
def _version_row(context: Context) -> Rows:
    """Return the release of GDS whose names are followed."""
    yield {"gdsVersion": VERSION}


@procedure("gds.debug.arrow", outputs=fields("running:BOOLEAN enabled:BOOLEAN listenAddress:STRING versions:LIST"))
def _arrow(context: Context) -> Rows:
    """Say that there is no Arrow server, so that clients use statements."""
    yield {"running": False, "enabled": False, "listenAddress": "", "versions": []}


@procedure(
    "gds.list",
    fields("name:STRING?"),
    fields("name:STRING description:STRING signature:STRING type:STRING"),
    optional=1,
)
def _list(context: Context, part: str | None = None) -> Rows:
    """List the procedures and functions of GDS, or those whose name contains a text."""
    for type, declared in (("procedure", context.procedures), ("function", context.functions)):
        for one in declared:
            if one.name.startswith("gds.") and (part or "") in one.name:
                yield {"name": one.name, "description": one.description, "signature": one.signature, "type": type}


@function("gds.util.asNode", (_NODE,), Type.NODE, needs_context=True)
def _as_node(context: Context, id: Value) -> NodeRef | None:
    """The node with this id, or null."""
    if id is None or type(id) is NodeRef:
        return id
    if type(id) is not int:
        raise TypeMismatch(f"A node's id is an integer, not {type_name(id)}.")
    slot = context.view.slot_of_id(Element.NODE, id)
    return None if slot < 0 else NodeRef(slot)


@function("gds.util.asNodes", (Type.LIST,), Type.LIST, needs_context=True)
def _as_nodes(context: Context, ids: Value) -> Value:
    """The nodes with these ids, without those that do not exist."""
    if type(ids) is not list:
        raise TypeMismatch(f"gds.util.asNodes() takes a list, not {type_name(ids)}.")
    return [node for id in ids if (node := _as_node(context, id)) is not None]


@function(
    "gds.util.nodeProperty",
    (Type.STRING, _NODE, Type.STRING, Type.STRING),
    required=3,
    needs_context=True,
    volatile=True,
)
def _node_property(context: Context, name: Value, id: Value, key: Value, label: Value = "*") -> Value:
    """A node's property in a projection, given that one's name, the node or its id, the key and optionally a label."""
    projection, node = catalogue_of(context).get(context, str(name)), _as_node(context, id)
    column = projection.column(str(key))
    labels = projection.chosen("node label", label, projection.labels)
    if node is None or not context.view.node_is_live(node.slot):
        return None
    id = context.view.ids(Element.NODE, np.array([node.slot]))[0]
    position = int(np.searchsorted(projection.ids, id))
    if id not in projection.ids[position : position + 1]:
        return None
    return column.item(position) if label == "*" or projection.labels[labels[0]][position] else None


@function("gds.util.isFinite", (Type.NUMBER,), Type.BOOLEAN, null_propagates=False)
def _is_finite(number: Value) -> bool:
    """Whether a number is neither infinite, NaN nor null."""
    return type(number) in (int, float) and math.isfinite(number)


@function("gds.util.isInfinite", (Type.NUMBER,), Type.BOOLEAN, null_propagates=False)
def _is_infinite(number: Value) -> bool:
    """The opposite of gds.util.isFinite()."""
    return not _is_finite(number)


@function("gds.util.NaN", (), Type.FLOAT)
def _nan() -> float:
    """The float that is not a number."""
    return math.nan


@function("gds.util.infinity", (), Type.FLOAT)
def _infinity() -> float:
    """Positive infinity."""
    return math.inf


def _numbers(value: Value) -> list[Value]:
    items = list(value.elements) if type(value) is Vector else value
    if type(items) is not list or not {int, float, type(None)}.issuperset(map(type, items)):
        raise TypeMismatch("A similarity is computed from two lists of numbers.")
    return items


def _similarity(name: str, text: str, measure: Callable[..., float], of_sets: bool = False) -> None:
    """Declare a measure of two arrays, in which null is 0, or of the sizes of an intersection and of two lists."""

    def evaluate(*given: Value) -> float:
        left, right = map(_numbers, given)
        if of_sets:
            a, b = (Counter(item for item in items if item is not None) for items in (left, right))
            return measure((a & b).total(), a.total(), b.total())
        if len(left) != len(right) or not left:
            raise ArgumentError(f"gds.similarity.{name}() takes two lists of the same length, which is not 0.")
        with np.errstate(all="ignore"):
            return float(measure(*(np.array([item or 0 for item in items], np.float64) for items in (left, right))))

    evaluate.__doc__ = text
    function(f"gds.similarity.{name}", (Type.LIST | Type.VECTOR,) * 2, Type.FLOAT)(evaluate)


def _cosine(a: np.ndarray, b: np.ndarray) -> float:
    return float(a @ b) / (math.sqrt((a @ a) * (b @ b)) or 1.0)


_similarity("cosine", "The cosine of the angle between two vectors, from -1 to 1.", _cosine)
_similarity("pearson", "The correlation of two lists, from -1 to 1.", lambda a, b: _cosine(a - a.mean(), b - b.mean()))
_similarity("euclideanDistance", "The distance between two vectors.", math.dist)
_similarity("euclidean", "1 / (1 + the distance between two vectors).", lambda a, b: 1 / (1 + math.dist(a, b)))
_similarity(
    "jaccard", "The shared items divided by all items.", lambda s, a, b: s / (a + b - s) if a + b else 1.0, True
)
_similarity("overlap", "The shared items divided by the shorter length.", lambda s, a, b: s / (min(a, b) or 1), True)
