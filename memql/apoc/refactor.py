"""``apoc.refactor.*``. Each call is part of the caller's transaction, and fails as a whole."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from typing import Final

from msgspec.structs import replace

from memoradb.core.caller import Action
from memoradb.core.concurrency.pieces import paced
from memoradb.core.errors import ArgumentError
from memoradb.core.semantics import in_list, matches
from memoradb.core.values import NodeRef, PathRef, RelationshipRef, Value
from memoradb.storage.view import Direction, Element, IndexDefinition

from ..exec.runtime.context import Context
from ..functions.graph import check_live, end_of, properties_of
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


def _way_to_merge(key: str, rules: Map) -> str:
    """Choose the rule that names a key, or else the first pattern that fits it. `.*` comes last."""
    fitting = (way for pattern, way in rules.items() if pattern != ".*" and matches(key, pattern))
    way = rules.get(key) or next(fitting, None) or rules.get(".*") or "overwrite"
    return choice(checked(way, "STRING", key), _WAYS, "way to merge properties")


def _absorb(context: Context, kept: Value, other: Value, config: Map | None, default: str = "overwrite") -> None:
    """Delete an element, and give its properties to another by the rules under ``properties`` or ``default``."""
    rules = option(config, "properties", "ANY", default)
    rules = {".*": rules} if type(rules) is str else checked(rules, "MAP", "properties")
    own, theirs = properties_of(context, kept), properties_of(context, other)
    _delete(context, other)
    for key, value in theirs.items():
        way = _way_to_merge(key, rules)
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
            start, end = end_of(context, link, 0), end_of(context, link, 1)
            # A relationship between the merged nodes becomes a loop in any case. Only `mergeRels` removes it.
            if makes_loops or start != end:
                _replaced(context, link, start=kept if start == other else start, end=kept if end == other else end)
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


def _declare_change(signature: str, description: str, changes: Callable[..., Map]) -> None:
    """Declare a procedure that replaces a relationship. ``changes`` gets its parts and the other arguments."""

    @procedure(f"refactor.{signature} {_NEW_RELATIONSHIP}", f"{description}; it gets a new id.", mode="WRITE")
    def _(context: Context, link: RelationshipRef | None, *arguments: Value) -> list[Value]:
        if link is None or None in arguments:
            return []
        return [_replaced(context, link, **changes(_parts(context, link), *arguments))]


_declare_change(
    "from(rel RELATIONSHIP?, newNode NODE?)", "Give a relationship another start", lambda _, node: {"start": node}
)
_declare_change(
    "to(rel RELATIONSHIP?, endNode NODE?)", "Give a relationship another end", lambda _, node: {"end": node}
)
_declare_change(
    "setType(rel RELATIONSHIP?, newType STRING)", "Give a relationship another type", lambda _, name: {"type": name}
)
_declare_change(
    "invert(rel RELATIONSHIP?)", "Reverse a relationship", lambda was: {"start": was["end"], "end": was["start"]}
)


def _without(properties: Map, skipped: Iterable[str]) -> Map:
    return {key: value for key, value in properties.items() if key not in skipped}


def _clone(context: Context, node: NodeRef, skipped: Iterable[str]) -> NodeRef:
    return new_node(context, built_in(context, "labels", node), _without(properties_of(context, node), skipped))


@procedure(
    f"refactor.cloneNodes(nodes LIST<NODE>?, withRelationships BOOLEAN, skipProperties LIST<STRING>?) {_NEW_NODE}",
    mode="WRITE",
)
def _clone_nodes(context: Context, nodes: Value, linked: bool = False, skipped: Value = None) -> Iterator[Value]:
    """Copy nodes, optionally with their relationships."""
    for node in resolved(context, nodes):
        copy = _clone(context, node, skipped or ())
        for link in paced(_links(context, node) if linked else []):
            parts = _parts(context, link)
            parts.update({side: copy for side in ("start", "end") if parts[side] == node})
            new_relationship(context, **parts)
        yield built_in(context, "id", node), copy, None


def _stand_ins(config: Map | None) -> dict[NodeRef, NodeRef]:
    pairs = [pair for pair in option(config, "standinNodes", "LIST<LIST<NODE>?>", ()) if pair is not None]
    if any(len(pair) != 2 for pair in pairs):
        raise ArgumentError("Each item of `standinNodes` is a pair: a node, and the node that replaces its copy.")
    return dict(pairs)


@procedure(
    f"refactor.cloneSubgraph(nodes LIST<NODE?>?, rels LIST<RELATIONSHIP?>?, config MAP?) {_NEW_NODE}", mode="WRITE"
)
def _clone_subgraph(context: Context, nodes: Value, links: Value = None, config: Map | None = None) -> Iterator[Value]:
    """Copy nodes and the relationships among them; `standinNodes` pairs nodes with those that replace their copies."""
    if not nodes:
        return
    nodes = distinct(resolved(context, [node for node in nodes if node is not None]))
    links = [link for link in links if link is not None] if links else between(context, nodes)
    skipped, copies = option(config, "skipProperties", "LIST<STRING>", ()), _stand_ins(config)
    for node in nodes:
        if node not in copies:
            copies[node] = _clone(context, node, skipped)
            yield built_in(context, "id", node), copies[node], None
    for link in paced(links):
        parts = _parts(context, link)
        if (start := copies.get(parts["start"])) and (end := copies.get(parts["end"])):
            new_relationship(context, start, parts["type"], _without(parts["properties"], skipped), end)


@procedure(f"refactor.cloneSubgraphFromPaths(paths LIST<PATH>?, config MAP?) {_NEW_NODE}", mode="WRITE")
def _clone_paths(context: Context, paths: list[PathRef] | None, config: Map | None = None) -> Iterator[Value]:
    """Copy the nodes and relationships of paths."""
    paths = paths or []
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


def _bridge(
    context: Context, incoming: RelationshipRef, outgoing: RelationshipRef, way: str, config: Map | None
) -> RelationshipRef:
    """Create the relationship that replaces the two at a node, by the strategy ``way``."""
    before, after = _parts(context, incoming), _parts(context, outgoing)
    model = after if way == "outgoing" else before
    type = f"{before['type']}_{after['type']}" if way == "merge" else model["type"]
    bridge = new_relationship(context, before["start"], type, model["properties"], after["end"])
    if way == "merge":
        _absorb(context, bridge, outgoing, config, "combine")
    return bridge


@procedure(
    "refactor.deleteAndReconnect(path PATH, nodes LIST<NODE>, config MAP?) nodes LIST, relationships LIST", mode="WRITE"
)
def _reconnect(context: Context, path: PathRef, unwanted: Value, config: Map | None = None) -> Iterator[Value]:
    """Delete nodes of a path, and join their neighbours. If the path lacks one of them, do nothing."""
    way = option(config, "relationshipSelectionStrategy", "STRING", "incoming")
    way = choice(way, {name: name for name in ("incoming", "outgoing", "merge")}, "strategy")
    nodes, links = [*map(NodeRef, path.nodes)], [*map(RelationshipRef, path.relationships)]
    unwanted = distinct(resolved(context, unwanted))
    if not set(unwanted) <= set(nodes):
        return
    for link in paced(links):  # if an earlier row has replaced it, its successor would be lost
        check_live(context, _RELATIONSHIP, link.slot)
    remaining = dict.fromkeys(links)
    for node in paced(unwanted):
        incoming = [link for link in _links(context, node, Direction.IN) if link in remaining]
        outgoing = [link for link in _links(context, node, Direction.OUT) if link in remaining]
        loops = set(incoming) & set(outgoing)
        before = next((link for link in incoming if link not in loops), None)
        after = next((link for link in outgoing if link not in loops), None)
        if before is not None and after is not None:
            remaining[_bridge(context, before, after, way, config)] = None
        for link in {*incoming, *outgoing}:
            del remaining[link]
        _delete(context, node)
    yield [node for node in paced(nodes) if context.view.node_is_live(node.slot)], list(remaining)


@procedure(
    "refactor.normalizeAsBoolean(entity ANY?, propertyKey STRING, trueValues LIST, falseValues LIST)", mode="WRITE"
)
def _normalize(context: Context, element: Value, key: str, true: list[Value], false: list[Value]) -> None:
    """Replace a property by true or false, or remove it if neither list has its value."""
    if type(element) not in (NodeRef, RelationshipRef) or (value := property_value(element, key, context)) is None:
        return
    is_true, is_false = in_list(value, true) is True, in_list(value, false) is True
    if is_true != is_false:
        set_properties(context, element, {key: is_true})
    elif not is_true:
        set_properties(context, element, {key: None})


@procedure(
    "refactor.categorize(sourceKey STRING, type STRING, outgoing BOOLEAN, label STRING, targetKey STRING, "
    "copiedKeys LIST<STRING>, batchSize INTEGER)",
    mode="WRITE",
)
def _categorize(context: Context, key: str, type: str, outgoing: bool, label: str, target: str, *rest: Value) -> None:
    """Replace a property of all nodes by a relationship to one node for each of its values."""
    copied = [print_name(name) for name in rest[0] if name != target]
    key, type, label, target = map(print_name, (key, type, label, target))
    # A node keeps a copied property whose value differs from that of its category.
    moves = [
        f"SET c.{name} = coalesce(c.{name}, n.{name}) SET n.{name} = nullIf(n.{name}, c.{name}) " for name in copied
    ]
    run(
        context,
        f"MATCH (n) WHERE n.{key} IS NOT NULL MERGE (c:{label} {{{target}: n.{key}}}) "
        f"MERGE ({'n' if outgoing else 'c'})-[:{type}]->({'c' if outgoing else 'n'}) "
        f"{''.join(moves)}REMOVE n.{key}",
    )


# --- renaming


def _rename(name: str, element: Element, pattern: str, change: str) -> None:
    """Declare a renaming by its pattern for ``x`` and its update, in which ``OLD`` and ``NEW`` are the names."""

    @procedure(
        f"refactor.rename.{name}(oldName STRING, newName STRING, elements LIST<{element.value}>?, config MAP?) "
        f"{OUTCOME}, constraints LIST, indexes LIST",
        "Rename it everywhere, with the `constraints` and `indexes` that have it. Given some elements, it renames only "
        "those, and lists what keeps the old name.",
        mode="WRITE",
    )
    def _(context: Context, old: str, new: str, elements: Value = None, _config: Value = None) -> Iterator[Value]:
        source = "UNWIND $elements AS x " if elements else ""
        text = f"{source}MATCH {pattern} {change if old != new else ''} RETURN count(*)"
        names = {"OLD": print_name(label_names(old)[0]), "NEW": print_name(label_names(new)[0])}
        part = "keys" if "Prop" in name else "labels"
        affected = [x for x in context.view.indexes() if x.element is element and old in getattr(x, part)]
        moved = [] if elements or old == new else affected
        if moved and (error := context.refusal(Action.CHANGE_SCHEMA)):
            raise error
        for index in moved:
            context.writer.drop_index(index.name)
        (count,) = run(context, text.format_map(names), {"elements": resolved(context, elements, element)}).values[0]
        for index in moved:
            context.writer.create_index(_renamed(index, part, old, new), if_not_exists=True)
        listed = ([x.name for x in affected if x.kind.is_constraint is wanted] for wanted in (True, False))
        yield *outcome([count] if count else [], []), *listed


def _renamed(index: IndexDefinition, part: str, old: str, new: str) -> IndexDefinition:
    """Return an index with another name among its ``labels`` or its ``keys``."""

    def renamed(names: Iterable[str]) -> list[str]:
        return list(dict.fromkeys(new if name == old else name for name in names))

    options = dict(index.options)
    if part == "keys" and "partition" in options:
        (options["partition"],) = renamed([options["partition"]])
    if part == "keys" and "stored" in options:
        options["stored"] = renamed(options["stored"])
    return replace(index, options=tuple(options.items()), **{part: tuple(renamed(getattr(index, part)))})


_MOVE: Final = "SET x.{NEW} = x.{OLD} REMOVE x.{OLD}"
_rename("label", _NODE, "(x:{OLD})", "SET x:{NEW} REMOVE x:{OLD}")
_rename("type", _RELATIONSHIP, "(a)-[x:{OLD}]->(b)", "CREATE (a)-[y:{NEW}]->(b) SET y = properties(x) DELETE x")
_rename("nodeProperty", _NODE, "(x) WHERE x.{OLD} IS NOT NULL", _MOVE)
_rename("typeProperty", _RELATIONSHIP, "()-[x]->() WHERE x.{OLD} IS NOT NULL", _MOVE)
