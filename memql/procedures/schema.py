"""The ``db.schema`` procedures, which describe the graph's labels, types and properties."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from functools import cache, partial
from typing import TYPE_CHECKING, Final

from pyroaring import BitMap

from memoradb.core.errors import ArgumentError, ConfigurationError, TypeMismatch
from memoradb.core.numeric.arrays import slots_of
from memoradb.core.semantics import type_name
from memoradb.core.values import Node, Relationship, Value
from memoradb.storage.view import Element, GraphView

from ..plan.schema_rows import create_statement
from .census import ANY_LABEL, Group, Labels, TypeNamer, by_labels, by_type, census, label_pairs, per_label
from .registry import Rows, procedure

if TYPE_CHECKING:
    from ..exec.runtime.context import Context

NAMES_MAX: Final = 100
"""The labels, and the keys of each, in an outline with examples. A thousand of both outlast a model's time limit."""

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


@procedure("db.schema.outline", inputs=[("options", "MAP?")], outputs=[("line", "STRING")], optional=1)
def _outline(context: Context, options: Value = None) -> Rows:
    """Describe the labels, relationship types, properties and indexes in lines of text.

    `{examples: true}` adds a `SEARCH` for each full-text and vector index, and a few values of each property.
    """
    from .outline import schema_lines

    view = context.view
    if _wants_examples(options or {}):
        lines = _lines_with_examples(context)
    else:
        lines = schema_lines(view, _of_each_label(view), _of_each_type(view, type_name))
    return ({"line": line} for line in lines)


def _lines_with_examples(context: Context) -> Iterator[str]:
    from .examples import Examples
    from .outline import schema_lines

    view = context.view
    labels = sorted(view.labels(), key=lambda label: -len(view.nodes_with_label(label)))
    if len(labels) > NAMES_MAX:
        yield f"These are the {NAMES_MAX} largest of {len(labels):,} labels. CALL db.schema.outline() has all."
        nodes = _of_labels(view, labels[:NAMES_MAX])
    else:
        nodes = _of_each_label(view)
    relationships, examples = _of_each_type(view, type_name), Examples(view, context.procedures.disclosure)
    yield from schema_lines(view, nodes, relationships, NAMES_MAX)
    yield from examples.search_lines(cache(partial(_model_dimensions, context)))
    yield from examples.value_lines(nodes, relationships)


def _wants_examples(options: dict[str, Value]) -> bool:
    if unknown := sorted(options.keys() - {"examples"}):
        raise ArgumentError(f"`db.schema.outline` has no option `{unknown[0]}`.", hint="Its only option is `examples`.")
    wanted = options.get("examples")
    if wanted is not None and type(wanted) is not bool:
        raise TypeMismatch(f"`examples` is true or false, not {type_name(wanted)}.")
    return bool(wanted)


def _model_dimensions(context: Context) -> int | None:
    """Return the length of the vectors that ``ai.embedding`` gives, or None if there is no model that works."""
    try:
        return context.execute("RETURN size(ai.embedding('a question', 'question'))").values[0][0]
    except ConfigurationError:
        return None


@procedure(
    "db.schema.patterns", outputs=[("source", "STRING"), ("type", "STRING"), ("target", "STRING"), ("count", "INTEGER")]
)
def _patterns(context: Context) -> Rows:
    """List which labels each relationship type connects, and how often."""
    for type, pairs in label_pairs(context.view).items():
        for (source, target), count in sorted(pairs.items()):
            if ANY_LABEL not in (source, target):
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
    """List every property in use for each label, with its types. `nodeLabels` is empty for nodes without a label.

    Over Bolt, the rows are those of Neo4j 5: for each set of labels, and with types such as `Long` and `StringArray`.
    """
    view = context.view
    groups = _of_each_label_set(view, java_class) if context.caller.protocol == "bolt" else _of_each_label(view)
    for labels, group in groups.items():
        for row in _property_rows(group):
            yield {"nodeType": "".join(f":`{label}`" for label in labels), "nodeLabels": [*labels], **row}


@procedure("db.schema.relTypeProperties", outputs=[("relType", "STRING"), *_PROPERTY])
def _relationship_types(context: Context) -> Rows:
    """List every property in use for each relationship type, with its types. Over Bolt, as in Neo4j 5."""
    name_type = java_class if context.caller.protocol == "bolt" else type_name
    for type, group in _of_each_type(context.view, name_type).items():
        for row in _property_rows(group):
            yield {"relType": f":`{type}`", **row}


def _of_each_label_set(view: GraphView, name_type: TypeNamer) -> dict[Labels, Group]:
    return dict(sorted(census(view, Element.NODE, slots_of(view.nodes()), by_labels(view), name_type).items()))


def _of_each_label(view: GraphView) -> dict[Labels, Group]:
    """Take the census of each single label, and last of the nodes without one if they have properties."""
    of_sets = _of_each_label_set(view, type_name)
    groups: dict[Labels, Group] = {(label,): group for label, group in sorted(per_label(of_sets).items())}
    if () in of_sets and of_sets[()].properties:
        groups[()] = of_sets[()]
    return groups


def _of_labels(view: GraphView, labels: Sequence[str]) -> dict[Labels, Group]:
    """Take the census of some labels, without reading other nodes."""
    slots = slots_of(BitMap().union(*map(view.nodes_with_label, labels)))
    groups = per_label(census(view, Element.NODE, slots, by_labels(view), type_name))
    return {(label,): groups[label] for label in sorted(labels)}


def _of_each_type(view: GraphView, name_type: TypeNamer) -> dict[str, Group]:
    return dict(sorted(census(view, Element.RELATIONSHIP, view.relationships(), by_type(view), name_type).items()))


def _property_rows(group: Group) -> Rows:
    """Describe the properties of some elements. One is mandatory if all have it."""
    for key, types in sorted(group.properties.items()):
        yield {"propertyName": key, "propertyTypes": sorted(types), "mandatory": types.total() == group.count}
    if not group.properties:
        yield {"propertyName": None, "propertyTypes": None, "mandatory": False}
