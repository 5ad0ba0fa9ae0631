"""``apoc.refactor.*``. Each call is part of the caller's transaction, and fails as a whole."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import Final

from memoradb.core.errors import ArgumentError
from memoradb.core.pieces import paced
from memoradb.core.semantics import in_list, matches
from memoradb.core.values import NodeRef, PathRef, RelationshipRef, Value
from memoradb.storage.view import Direction, Element

from ..exec.runtime.context import Context
from ..functions.graph import end_of, properties_of
from ..functions.labels import label_names
from ..kernels.compile import property_value
from ..syntax.print_expressions import print_name
from .create import new_node, new_relationship, set_properties
from .declare import Map, checked, choice, option, procedure
from .elements import around, between, built_in, real, resolved, slots
from .lists import distinct, flatten
from .statements import OUTCOME, outcome, run
from .text import java_text

_NODE, _RELATIONSHIP = Element.NODE, Element.RELATIONSHIP
_WAYS: Final = {"overwrite": "overwrite", "override": "overwrite", "discard": "discard", "combine": "combine"}
_NEW_NODE: Final = "input INTEGER, output NODE, error STRING?"
_NEW_RELATIONSHIP: Final = "input INTEGER, output RELATIONSHIP?, error STRING?"


def _links(context: Context, node: NodeRef, direction: Direction = Direction.BOTH) -> list[RelationshipRef]:
    return [*map(RelationshipRef, sorted(around(context, node.slot, [(None, direction)])))]


def _parts(context: Context, link: RelationshipRef) -> Map:
    """Return a relationship as the arguments of ``new_relationship``."""
    ends = {"start": end_of(context, real(link), 0), "end": end_of(context, link, 1)}
    return {"type": built_in(context, "type", link), "properties": properties_of(context, link), **ends}


def _delete(context: Context, element: NodeRef | RelationshipRef) -> None:
    if type(element) is NodeRef:
        context.writer.delete_nodes(slots([element.slot]), True)
    else:
        context.writer.delete_relationships(slots([element.slot]))


def _replaced(context: Context, link: RelationshipRef, **changes: Value) -> tuple[int, RelationshipRef, None]:
    identity, parts = built_in(context, "id", link), _parts(context, link)
    _delete(context, link)
    return identity, new_relationship(context, **parts | changes), None


def _absorb(context: Context, kept: Value, other: Value, config: Map | None, default: str = "overwrite") -> None:
    """Delete an element, and give its properties to another by the rules under ``properties``."""
    rules = option(config, "properties", "ANY", default)
    rules = {".*": rules} if type(rules) is str else checked(rules, "MAP", "properties")
    own, theirs = properties_of(context, kept), properties_of(context, other)
    _delete(context, other)
    for key, value in theirs.items():
        fitting = (way for pattern, way in rules.items() if matches(key, pattern))
        way = choice(checked(rules.get(key) or next(fitting, default), "STRING", key), _WAYS, "way to merge properties")
        if key in own and way == "combine":
            value = distinct(flatten([own[key], value]))
            value = value if len({*map(type, value)}) < 2 else [*map(java_text, value)]
            value = value[0] if len(value) == 1 and not option(config, "singleElementAsArray", "BOOLEAN") else value
        if key not in own or way != "discard":
            set_properties(context, kept, {key: value})


@procedure("refactor.mergeNodes(nodes LIST<NODE>?, config MAP?) node NODE", mode="WRITE")
def _merge_nodes(context: Context, nodes: list[NodeRef] | None, config: Map | None = None) -> list[NodeRef]:
    """Merge nodes into the first, with their labels, properties and relationships."""
    if not nodes:
        return []
    kept, *others = distinct(resolved(context, nodes))
    makes_loops = option(config, "produceSelfRel", "BOOLEAN", True)
    loops = set(between(context, [kept]) if option(config, "preserveExistingSelfRels", "BOOLEAN", True) else ())
    for other in others:
        context.check()
        if not context.view.node_is_live(other.slot):  # an earlier row has merged it
            continue
        for link in paced(_links(context, other)):
            ends = [kept if (end := end_of(context, link, side)) == other else end for side in (0, 1)]
            if makes_loops or ends[0] != ends[1]:
                _replaced(context, link, start=ends[0], end=ends[1])
        labels = context.view.node_labels(other.slot)
        _absorb(context, kept, other, config)
        context.writer.add_labels(slots([kept.slot]), labels)
    if others and option(config, "mergeRels", "BOOLEAN"):
        first: dict[Value, RelationshipRef] = {}
        for link in paced([link for link in _links(context, kept) if link not in loops]):
            start, end = end_of(context, link, 0), end_of(context, link, 1)
            if start == end and not makes_loops:
                _delete(context, link)
            elif (same := first.setdefault((start, built_in(context, "type", link), end), link)) != link:
                _absorb(context, same, link, config, "combine")
    return [kept]


@procedure("refactor.mergeRelationships(rels LIST<RELATIONSHIP>?, config MAP?) rel RELATIONSHIP", mode="WRITE")
def _merge_relationships(context: Context, links: Value, config: Map | None = None) -> list[RelationshipRef]:
    """Merge relationships between the same nodes into the first."""
    links = distinct(resolved(context, links, _RELATIONSHIP))
    if len({(end_of(context, link, 0), end_of(context, link, 1)) for link in links}) > 1:
        raise ArgumentError("Relationships that are merged must have the same start and the same end.")
    for other in paced(links[1:]):
        _absorb(context, links[0], other, config, "combine")
    return links[:1]


for _signature, _text, _body in (
    ("from(rel RELATIONSHIP, newNode NODE", "Give a relationship another start", lambda _, node: {"start": node}),
    ("to(rel RELATIONSHIP, endNode NODE", "Give a relationship another end", lambda _, node: {"end": node}),
    ("setType(rel RELATIONSHIP, newType STRING", "Give a relationship another type", lambda _, name: {"type": name}),
    ("invert(rel RELATIONSHIP", "Reverse a relationship", lambda was: {"start": was["end"], "end": was["start"]}),
):
    procedure(
        f"refactor.{_signature}) {_NEW_RELATIONSHIP}",
        f"{_text}; it gets a new id.",
        (lambda new: lambda context, link, *x: [_replaced(context, link, **new(_parts(context, link), *x))])(_body),
        mode="WRITE",
    )


def _without(properties: Map, skipped: Iterable[str]) -> Map:
    return {key: value for key, value in properties.items() if key not in skipped}


def _clone(context: Context, node: NodeRef, skipped: Iterable[str]) -> NodeRef:
    return new_node(context, built_in(context, "labels", node), _without(properties_of(context, node), skipped))


@procedure(
    f"refactor.cloneNodes(nodes LIST<NODE>?, withRelationships BOOLEAN, skipProperties LIST<STRING>) {_NEW_NODE}",
    mode="WRITE",
)
def _clone_nodes(context: Context, nodes: Value, linked: bool = False, skipped: Iterable[str] = ()) -> Iterator[Value]:
    """Copy nodes, optionally with their relationships."""
    for node in resolved(context, nodes):
        copy = _clone(context, node, skipped)
        for link in paced(_links(context, node) if linked else []):
            parts = _parts(context, link)
            parts.update({side: copy for side in ("start", "end") if parts[side] == node})
            new_relationship(context, **parts)
        yield built_in(context, "id", node), copy, None


@procedure(f"refactor.cloneSubgraph(nodes LIST<NODE>, rels LIST<RELATIONSHIP>?, config MAP?) {_NEW_NODE}", mode="WRITE")
def _clone_subgraph(context: Context, nodes: Value, links: Value = None, config: Map | None = None) -> Iterator[Value]:
    """Copy nodes and the relationships among them; `standinNodes` pairs nodes with those that replace their copies."""
    nodes, skipped = distinct(resolved(context, nodes)), option(config, "skipProperties", "LIST<STRING>", ())
    links, copies = links or between(context, nodes), dict(option(config, "standinNodes", "LIST<LIST<NODE>>", ()))
    for node in nodes:
        if node not in copies:
            copies[node] = _clone(context, node, skipped)
            yield built_in(context, "id", node), copies[node], None
    for link in paced(links):
        parts = _parts(context, link)
        if (start := copies.get(parts["start"])) and (end := copies.get(parts["end"])):
            new_relationship(context, start, parts["type"], _without(parts["properties"], skipped), end)


@procedure(f"refactor.cloneSubgraphFromPaths(paths LIST<PATH>, config MAP?) {_NEW_NODE}", mode="WRITE")
def _clone_paths(context: Context, paths: list[PathRef], config: Map | None = None) -> Iterator[Value]:
    """Copy the nodes and relationships of paths."""
    links = distinct([RelationshipRef(slot) for path in paths for slot in path.relationships])
    return _clone_subgraph(context, [NodeRef(slot) for path in paths for slot in path.nodes], links, config)


@procedure(f"refactor.extractNode(rels ANY?, labels LIST, outType STRING, inType STRING) {_NEW_NODE}", mode="WRITE")
def _extract(context: Context, links: Value, labels: Value, outgoing: str, incoming: str) -> Iterator[Value]:
    """Replace each relationship by a node with its properties, and two relationships."""
    for link in resolved(context, links, _RELATIONSHIP):
        identity, parts = built_in(context, "id", link), _parts(context, link)
        _delete(context, link)
        node = new_node(context, labels, parts["properties"])
        new_relationship(context, node, outgoing, None, parts["end"])
        new_relationship(context, parts["start"], incoming, None, node)
        yield identity, node, None


@procedure(f"refactor.collapseNode(nodes ANY?, relType STRING) {_NEW_RELATIONSHIP}", mode="WRITE")
def _collapse(context: Context, nodes: Value, type: str) -> Iterator[Value]:
    """Replace each node that has one incoming and one outgoing relationship by a relationship."""
    for node in resolved(context, nodes):
        identity = built_in(context, "id", node)
        sides = [_links(context, node, direction) for direction in (Direction.IN, Direction.OUT)]
        if [*map(len, sides)] != [1, 1] or sides[0] == sides[1]:
            yield identity, None, f"Node {identity} needs exactly one incoming and one outgoing relationship."
            continue
        before, after = (_parts(context, links[0]) for links in sides)
        properties = after["properties"] | before["properties"] | properties_of(context, node)
        _delete(context, node)
        yield identity, new_relationship(context, before["start"], type, properties, after["end"]), None


@procedure(
    "refactor.deleteAndReconnect(path PATH, nodes LIST<NODE>, config MAP?) nodes LIST, relationships LIST", mode="WRITE"
)
def _reconnect(context: Context, path: PathRef, unwanted: Value, config: Map | None = None) -> Iterator[Value]:
    """Delete nodes of a path, and join their neighbours."""
    way = option(config, "relationshipSelectionStrategy", "STRING", "incoming")
    way = choice(way, {name: name for name in ("incoming", "outgoing", "merge")}, "strategy")
    nodes, links = [*map(NodeRef, path.nodes)], [*map(RelationshipRef, path.relationships)]
    for node in distinct(resolved(context, unwanted)):
        at = nodes.index(node)
        del nodes[at]
        sides, joining = links[max(at - 1, 0) : at + 1], []
        if len(sides) == 2:
            before, after = (_parts(context, link) for link in sides)
            ends = nodes[at - 1], nodes[at]
            if before["end"] != node:  # the path runs against its relationships
                sides, ends, before, after = sides[::-1], ends[::-1], after, before
            model = after if way == "outgoing" else before
            type = f"{before['type']}_{after['type']}" if way == "merge" else model["type"]
            joining = [new_relationship(context, ends[0], type, model["properties"], ends[1])]
            if way == "merge":
                _absorb(context, joining[0], sides[1], config, "combine")
        links[max(at - 1, 0) : at + 1] = joining
        _delete(context, node)
    yield nodes, links


@procedure(
    "refactor.normalizeAsBoolean(entity ANY?, propertyKey STRING, trueValues LIST, falseValues LIST)", mode="WRITE"
)
def _normalize(context: Context, element: Value, key: str, true: list[Value], false: list[Value]) -> None:
    """Replace a property by true or false, or remove it if neither list has its value."""
    if (value := property_value(element, key, context)) is not None:
        set_properties(context, element, {key: in_list(value, true) or (False if in_list(value, false) else None)})


@procedure(
    "refactor.categorize(sourceKey STRING, type STRING, outgoing BOOLEAN, label STRING, targetKey STRING, "
    "copiedKeys LIST<STRING>, batchSize INTEGER)",
    mode="WRITE",
)
def _categorize(context: Context, key: str, type: str, outgoing: bool, label: str, target: str, *rest: Value) -> None:
    """Replace a property of all nodes by a relationship to one node for each of its values."""
    key, type, label, target, *moved = map(print_name, (key, type, label, target, *rest[0]))
    run(
        context,
        f"MATCH (n) WHERE n.{key} IS NOT NULL MERGE (c:{label} {{{target}: n.{key}}}) "
        f"CREATE ({'n' if outgoing else 'c'})-[:{type}]->({'c' if outgoing else 'n'}) "
        + "".join(f"SET c.{one} = coalesce(c.{one}, n.{one}) REMOVE n.{one} " for one in moved)
        + f"REMOVE n.{key}",
    )


# --- renaming


def _rename(name: str, element: Element, pattern: str, change: str) -> None:
    """Declare a renaming by its pattern for ``x`` and its update, in which ``OLD`` and ``NEW`` are the names."""

    @procedure(
        f"refactor.rename.{name}(oldName STRING, newName STRING, elements LIST<{element.value}>?, config MAP?) "
        f"{OUTCOME}, constraints LIST, indexes LIST",
        "Rename it everywhere, or in some elements. `constraints` and `indexes` still have the old name.",
        mode="WRITE",
    )
    def _(context: Context, old: str, new: str, elements: Value = None, _config: Value = None) -> Iterator[Value]:
        source = "UNWIND $elements AS x " if elements else ""
        text = f"{source}MATCH {pattern} {change if old != new else ''} RETURN count(*)"
        names = {"OLD": print_name(label_names(old)[0]), "NEW": print_name(label_names(new)[0])}
        (count,) = run(context, text.format_map(names), {"elements": resolved(context, elements, element)}).values[0]
        stale = [
            x
            for x in context.view.indexes()
            if x.element is element and old in (x.keys if "Prop" in name else x.labels)
        ]
        listed = ([x.name for x in stale if x.kind.is_constraint is wanted] for wanted in (True, False))
        yield *outcome([count] if count else [], []), *listed


_MOVE: Final = "SET x.{NEW} = x.{OLD} REMOVE x.{OLD}"
_rename("label", _NODE, "(x:{OLD})", "SET x:{NEW} REMOVE x:{OLD}")
_rename("type", _RELATIONSHIP, "(a)-[x:{OLD}]->(b)", "CREATE (a)-[y:{NEW}]->(b) SET y = properties(x) DELETE x")
_rename("nodeProperty", _NODE, "(x) WHERE x.{OLD} IS NOT NULL", _MOVE)
_rename("typeProperty", _RELATIONSHIP, "()-[x]->() WHERE x.{OLD} IS NOT NULL", _MOVE)
