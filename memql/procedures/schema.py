"""The ``db.schema`` procedures, which describe the graph's labels, types and properties."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator
from typing import TYPE_CHECKING, Any, Final

import numpy as np

from memoradb.core.semantics import type_name
from memoradb.core.values import Node, Relationship, Value
from memoradb.storage.view import Element

from ..kernels.grouping import rows_by_code
from ..plan.schema_rows import create_statement
from .registry import Rows, procedure

if TYPE_CHECKING:
    from ..exec.runtime.context import Context

SAMPLE: Final = 1_000
_PROPERTY: Final = [("propertyName", "STRING?"), ("propertyTypes", "LIST?"), ("mandatory", "BOOLEAN")]
_CLASSES: Final = {
    "INTEGER": "Long",
    "FLOAT": "Double",
    "BYTES": "ByteArray",
    "VECTOR": "FloatArray",
    "ZONED DATETIME": "DateTime",
    "LOCAL DATETIME": "LocalDateTime",
    "ZONED TIME": "Time",
}


def java_class(value: Value) -> str:
    """Return the name of a property's class in Neo4j's Java API.

    >>> java_class([1]), java_class(True)
    ('LongArray', 'Boolean')
    """
    if type(value) is list:
        return f"{java_class(value[0] if value else '')}Array"
    return _CLASSES.get(name := type_name(value)) or name.title().replace(" ", "")


@procedure("db.schema.outline", outputs=[("line", "STRING")])
def _outline(context: Context) -> Rows:
    """Describe the labels, relationship types and indexes in lines of text."""
    from .outline import schema_lines

    return ({"line": line} for line in schema_lines(context.view, _by_label(context)))


@procedure(
    "db.schema.patterns", outputs=[("source", "STRING"), ("type", "STRING"), ("target", "STRING"), ("count", "INTEGER")]
)
def _patterns(context: Context) -> Rows:
    """List which labels each relationship type connects, and how often."""
    from .outline import label_pairs

    counts, labels = context.view.statistics, list(context.view.labels())
    for type in context.view.relationship_types():
        for source, target in label_pairs(counts, type, labels):
            context.check()
            count = counts.relationships_between(source, type, target)
            yield {"source": source, "type": type, "target": target, "count": count}


@procedure("db.schema.visualization", outputs=[("nodes", "LIST"), ("relationships", "LIST")])
def _visualization(context: Context) -> Rows:
    """Return the schema as a graph, with a virtual node for each label."""
    indexes = [index for index in context.view.indexes() if index.element is Element.NODE]
    nodes: dict[str, Node] = {}
    for label in context.view.labels():
        own = [index for index in indexes if label in index.labels]
        keys: Value = [",".join(index.fields) for index in own if not index.kind.is_constraint]
        constraints: Value = [create_statement(index) for index in own if index.kind.is_constraint]
        id = -1 - len(nodes)
        nodes[label] = Node(id, (label,), {"name": label, "indexes": keys, "constraints": constraints}, str(id))
    relationships: list[Value] = []
    for row in _patterns(context):
        id, start, end = -1 - len(nodes) - len(relationships), nodes[row["source"]], nodes[row["target"]]
        relationships.append(Relationship(id, row["type"], start.id, end.id, {"name": row["type"]}, str(id)))
    yield {"nodes": [*nodes.values()], "relationships": relationships}


@procedure("db.schema.nodeTypeProperties", outputs=[("nodeType", "STRING"), ("nodeLabels", "LIST"), *_PROPERTY])
def _node_types(context: Context) -> Rows:
    """List the properties of each label and their types, based on a sample of its nodes.

    Over Bolt, the rows are those of Neo4j 5: for each set of labels, and with types such as `Long` and `StringArray`.
    """
    return _by_set_of_labels(context) if context.caller.protocol == "bolt" else _by_label(context)


def _by_label(context: Context) -> Rows:
    for label in context.view.labels():
        for row in _properties(context, Element.NODE, context.view.nodes_with_label(label), type_name):
            yield {"nodeType": f":`{label}`", "nodeLabels": [label], **row}


def _by_set_of_labels(context: Context) -> Rows:
    nodes = np.asarray(context.view.nodes().to_array(), np.int64)
    codes, sets = context.view.labels_of(nodes).normalised()
    for group in rows_by_code(codes)[0] if len(nodes) else ():
        labels = sets[codes[group[0]]]
        for row in _properties(context, Element.NODE, nodes[group], java_class):
            yield {"nodeType": "".join(f":`{label}`" for label in labels), "nodeLabels": [*labels], **row}


@procedure("db.schema.relTypeProperties", outputs=[("relType", "STRING"), *_PROPERTY])
def _relationship_types(context: Context) -> Rows:
    """List the properties of each relationship type and their types, based on a sample. Over Bolt, as in Neo4j 5."""
    name_of = java_class if context.caller.protocol == "bolt" else type_name
    for type in context.view.relationship_types():
        for row in _properties(context, Element.RELATIONSHIP, context.view.relationships([type]), name_of):
            yield {"relType": f":`{type}`", **row}


def _properties(
    context: Context, element: Element, slots: Any, name_of: Callable[[Value], str]
) -> Iterator[dict[str, Any]]:
    """Describe the properties of some elements. One is mandatory if all were looked at, and all have it."""
    kinds: dict[str, set[str]] = {}
    counts = Counter[str]()
    for slot in list(slots[:SAMPLE]):
        context.check()
        for key, value in context.view.properties(element, int(slot)).items():
            kinds.setdefault(key, set()).add(name_of(value))
            counts[key] += 1
    for key in sorted(kinds):
        yield {"propertyName": key, "propertyTypes": sorted(kinds[key]), "mandatory": counts[key] == len(slots)}
    if len(slots) and not kinds:
        yield {"propertyName": None, "propertyTypes": None, "mandatory": False}
