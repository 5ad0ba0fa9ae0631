"""Functions and procedures that read single nodes and relationships, and the helpers that others share."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from functools import partial
from itertools import chain
from typing import Any

import numpy as np

from memoradb.core.columnar.columns import Column, IntArray, Kind, TypedColumn
from memoradb.core.concurrency.pieces import paced
from memoradb.core.errors import EntityNotFound
from memoradb.core.numeric.array_sets import is_in
from memoradb.core.numeric.arrays import distinct
from memoradb.core.values import INTEGER_MAX, Node, NodeRef, Path, PathRef, Relationship, RelationshipRef, Value
from memoradb.storage.view import Direction, Element

from ..exec.runtime.context import Context
from ..exec.runtime.materialise import value_of
from ..functions.graph import check_live, properties_of
from ..functions.registry import lookup
from .declare import Map, checked, function, procedure
from .filters import Step, steps


def slots(items: Iterable[int]) -> IntArray:
    """Return slots as the array that a view takes."""
    return np.fromiter(items, np.int64)


def around(context: Context, node: int, ways: Iterable[Step]) -> dict[int, int]:
    """Map the slots of a node's relationships to those of their other ends."""
    check_live(context, Element.NODE, node)
    found = (context.view.expand(slots([node]), *step) for step in ways)
    return dict(chain.from_iterable(zip(x.relationship.tolist(), x.node.tolist(), strict=True) for x in found))


def are_connected(context: Context, start: NodeRef, end: NodeRef, ways: Iterable[Step]) -> bool:
    """Return whether two nodes are the same, or one of the steps leads from the first to the second."""
    return start == end or real(end).slot in around(context, real(start).slot, ways).values()


def resolved(context: Context, given: Value, element: Element = Element.NODE) -> list[Any]:
    """Return the elements that a value names: one or a list of elements, ids or element ids."""
    kind, view, found = NodeRef if element is Element.NODE else RelationshipRef, context.view, []
    for one in paced(given if type(given) is list else [] if given is None else [given]):
        if type(one) in (int, str):
            digits = str(one).rpartition(":")[2]
            is_id = digits.isdecimal() and len(digits) < 20 and int(digits) <= INTEGER_MAX
            slot = view.slot_of_id(element, int(digits)) if is_id else -1
            if slot < 0 or (type(one) is str and one != view.element_id(element, slot)):
                raise EntityNotFound(f"There is no {element.value.lower()} with the id {one!r:.100}.")
            one = kind(slot)
        found.append(real(checked(one, element.value, "The procedure")))
    return found


def real(element: Value) -> Any:
    """Return a node or relationship, unless it is virtual."""
    if type(element) in (Node, Relationship):
        raise EntityNotFound("A virtual node or relationship is not in the graph.")
    return element


def between(context: Context, nodes: list[NodeRef]) -> list[RelationshipRef]:
    """Return the relationships with both ends among some nodes."""
    inside = distinct(slots(node.slot for node in nodes))
    found = context.view.expand(inside, None, Direction.OUT)
    return [*map(RelationshipRef, found.relationship[is_in(found.node, inside)].tolist())]


def has_properties(value: Value) -> bool:
    """Return whether a value is a map, a node or a relationship."""
    return type(value) in (dict, NodeRef, RelationshipRef, Node, Relationship)


def path_elements(path: PathRef | Path) -> list[Value]:
    """The nodes and relationships of a path, in turn."""
    if isinstance(path, Path):
        nodes, links = path.nodes, path.relationships
    else:
        nodes, links = [*map(NodeRef, path.nodes)], [*map(RelationshipRef, path.relationships)]
    return [nodes[0], *chain.from_iterable(zip(links, nodes[1:], strict=True))]


def built_in(context: Context, name: str, value: Value) -> Value:
    """Call one of MemQL's functions of an element."""
    definition = lookup(name)
    assert definition is not None
    return definition.evaluate(context, value)


def _degree(context: Context, node: NodeRef, ways: list[Step]) -> int:
    check_live(context, Element.NODE, real(node).slot)
    return sum(int(context.view.degrees(slots([node.slot]), *step)[0]) for step in ways)


def all_live(context: Context, nodes: IntArray) -> bool:
    """Return whether none of the nodes is deleted."""
    return all(map(context.view.node_is_live, nodes.tolist()))


def _degrees(default: Direction, *arguments: Any) -> Column | None:
    """The kernel of ``apoc.node.degree``: count the relationships of all nodes that have the same filter at once."""
    nodes, *filters, context = arguments
    nodes = context.lifted(nodes.values()) if not isinstance(nodes, TypedColumn) else nodes
    if not isinstance(nodes, TypedColumn) or nodes.kind != Kind.NODE:
        return None
    present = np.arange(len(nodes)) if nodes.mask is None else np.flatnonzero(~nodes.mask)
    texts = filters[0].take(present).values() if filters else [""] * len(present)
    if not {str, type(None)}.issuperset(map(type, texts)) or not all_live(context, nodes.data.take(present)):
        return None
    rows_by_text: dict[str | None, list[int]] = {}
    for row, text in zip(present.tolist(), texts, strict=True):
        rows_by_text.setdefault(text, []).append(row)
    degrees = np.zeros(len(nodes), np.int64)
    for text, listed in rows_by_text.items():
        context.check()
        rows = slots(listed)
        for step in steps(text, default):
            degrees[rows] += context.view.degrees(nodes.data.take(rows), *step)
    return TypedColumn(Kind.INTEGER, degrees, nodes.mask)


def _types(context: Context, node: NodeRef, text: str | None = "") -> list[str]:
    return list(dict.fromkeys(context.view.relationship_type(slots(around(context, real(node).slot, steps(text))))))


def _exist(context: Context, node: NodeRef, text: str = "") -> Map:
    if not text:
        return dict.fromkeys(_types(context, node), True)
    found: Map = {}
    for types, direction in steps(text):
        name = types[0] if types else ""
        key = {Direction.IN: f"<{name}", Direction.OUT: f"{name}>"}.get(direction, name)
        found[key] = _degree(context, node, [(types, direction)]) > 0
    return found


def _has_label(context: Context, element: Value, label: str) -> bool:
    if type(element) in (NodeRef, Node):
        return label in built_in(context, "labels", element)
    return type(element) in (RelationshipRef, Relationship) and label == built_in(context, "type", element)


function("node.id(NODE) INTEGER", "A node's id.", lambda context, x: built_in(context, "id", x))
function("node.labels(NODE) LIST", "A node's labels.", lambda context, x: built_in(context, "labels", x))
function("rel.id(RELATIONSHIP) INTEGER", "A relationship's id.", lambda context, x: built_in(context, "id", x))
function("rel.type(RELATIONSHIP) STRING", "A relationship's type.", lambda context, x: built_in(context, "type", x))
function("rel.startNode(RELATIONSHIP) ANY", "The start node.", lambda context, x: built_in(context, "startNode", x))
function("rel.endNode(RELATIONSHIP) ANY", "The end node.", lambda context, x: built_in(context, "endNode", x))
function("label.exists(ANY, STRING) BOOLEAN", "Whether an element has a label or type.", _has_label)
function(
    "any.property(ANY, STRING) ANY",
    "A property of an element or map; null for other values.",
    lambda context, value, key: properties_of(context, value).get(key) if has_properties(value) else None,
)


@function("any.properties(ANY, LIST<STRING?>?) MAP")
def _properties(context: Context, value: Value, keys: list[str | None] | None = None) -> Map | None:
    """All or some properties of an element or map; null for other values."""
    if not has_properties(value):
        return None
    return {key: entry for key, entry in properties_of(context, value).items() if keys is None or key in keys}


for _name, _direction in (("degree", Direction.BOTH), ("degree.in", Direction.IN), ("degree.out", Direction.OUT)):
    function(
        f"node.{_name}(NODE, STRING?) INTEGER",
        "The number of a node's relationships, optionally by a filter.",
        (lambda way: lambda context, node, text="": _degree(context, node, steps(text, way)))(_direction),
        kernel=partial(_degrees, _direction),
    )
function("node.relationship.types(NODE, STRING?) LIST", "The types of a node's relationships.", _types)
function("node.relationships.exist(NODE, STRING) MAP", "Which parts of a filter a node has relationships for.", _exist)
function(
    "node.relationship.exists(NODE, STRING?) BOOLEAN",
    "Whether a node has a relationship that fits a filter.",
    lambda context, node, text="": _degree(context, node, steps(text)) > 0,
)
function(
    "nodes.relationship.types(ANY, STRING?) LIST",
    "A map of `node` and `types` for each node.",
    lambda context, nodes, text="": [{"node": n, "types": _types(context, n, text)} for n in resolved(context, nodes)],
)
function(
    "nodes.relationships.exist(ANY, STRING) LIST",
    "A map of `node` and `exists` for each node.",
    lambda context, nodes, text="": [{"node": n, "exists": _exist(context, n, text)} for n in resolved(context, nodes)],
)


@function("nodes.connected(NODE?, NODE?, STRING?) BOOLEAN")
def _connected(context: Context, start: NodeRef | None, end: NodeRef | None, text: str | None = "") -> bool:
    """Whether two nodes are the same, or a relationship that fits a filter joins them."""
    if start is None or end is None:
        return False
    return are_connected(context, start, end, steps(text))


function(
    "nodes.isDense(NODE) BOOLEAN",
    "Whether a node has 50 relationships or more.",
    lambda context, node: _degree(context, node, steps("")) >= 50,
)
procedure("nodes.get(nodes ANY?) node NODE", "Find nodes by their ids.", lambda context, x: resolved(context, x))
procedure(
    "nodes.rels(rels ANY?) rel RELATIONSHIP",
    "Find relationships by their ids.",
    lambda context, given: resolved(context, given, Element.RELATIONSHIP),
)
procedure(
    "algo.cover(nodes ANY?) rel RELATIONSHIP",
    "Find the relationships among some nodes.",
    lambda context, nodes: between(context, resolved(context, nodes)),
)

# --- virtual elements: the values of results, with negative ids


def _virtual_id(context: Context) -> int:
    return -1 - int(context.random.random() * 2**52)


@function("create.vNode(LIST<STRING?>?, MAP?) ANY")
def virtual_node(context: Context, labels: Value, properties: Map | None = None) -> Node:
    """A node that is returned but not stored."""
    names = tuple(dict.fromkeys(label for label in labels or () if label is not None))
    return Node(identity := _virtual_id(context), names, _plain(context, properties), str(identity))


@function("create.vRelationship(NODE, STRING, MAP?, NODE) ANY")
def virtual_relationship(context: Context, start: Value, type: str, properties: Map | None, end: Value) -> Relationship:
    """A relationship that is returned but not stored."""
    ids = [built_in(context, "id", node) for node in (start, end)]
    context.memo.update({(Node, node.id): node for node in (start, end) if isinstance(node, Node)})  # for `end_of`
    return Relationship(
        identity := _virtual_id(context), type, ids[0], ids[1], _plain(context, properties), str(identity)
    )


def _plain(context: Context, properties: Map | None) -> Map:
    return value_of({key: value for key, value in (properties or {}).items() if value is not None}, context.view)


function(
    "create.virtual.fromNode(NODE, LIST<STRING>) ANY",
    "A virtual node with a node's labels and some of its properties.",
    lambda context, node, keys: virtual_node(
        context, built_in(context, "labels", node), {key: properties_of(context, node).get(key) for key in keys}
    ),
)
procedure(
    "create.vNode(labels LIST<STRING?>?, props MAP?) node ANY",
    "Make a virtual node.",
    lambda context, labels, properties: [virtual_node(context, labels, properties)],
)
procedure(
    "create.vNodes(labels LIST<STRING?>?, props LIST<MAP>) node ANY",
    "Make a virtual node for each map.",
    lambda context, labels, maps: (virtual_node(context, labels, properties) for properties in maps),
)
procedure(
    "create.vRelationship(from NODE, relType STRING, props MAP?, to NODE) rel ANY",
    "Make a virtual relationship.",
    lambda context, *arguments: [virtual_relationship(context, *arguments)],
)


@procedure(
    "create.virtualPath(labelsN LIST<STRING>, n MAP?, arelType STRING, props MAP?, labelsM LIST<STRING>, m MAP?) "
    "from ANY, rel ANY, to ANY"
)
def _virtual_path(context: Context, *given: Value) -> Iterator[tuple[Node, Relationship, Node]]:
    """Make two virtual nodes and a virtual relationship between them."""
    start, end = virtual_node(context, *given[:2]), virtual_node(context, *given[4:])
    yield start, virtual_relationship(context, start, given[2], given[3], end), end
