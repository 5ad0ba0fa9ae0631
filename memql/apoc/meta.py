"""``apoc.meta.*``: the shape of the data. Counts are exact; properties come from evenly spaced nodes of each label."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from typing import Final

import numpy as np

from memoradb.core.columns import IntArray
from memoradb.core.pieces import slices
from memoradb.core.semantics import type_name
from memoradb.core.values import Value
from memoradb.storage.view import Direction, Element, GraphView, IndexKind

from ..exec.runtime.context import Context
from ..kernels.grouping import rows_by_code
from ..procedures.schema import java_class
from .declare import Map, first_option, function, option, procedure
from .elements import slots, virtual_node, virtual_relationship
from .filters import steps

_NODE, _RELATIONSHIP = Element.NODE, Element.RELATIONSHIP
_TYPES: Final = {
    "ZONED DATETIME": "DATE_TIME",
    "LOCAL DATETIME": "LOCAL_DATE_TIME",
    "ZONED TIME": "TIME",
    "LOCAL TIME": "LOCAL_TIME",
    "BYTES": "LIST",
}
_ELEMENTS_AT_ONCE: Final = 256
"""The number of elements whose properties are read in one step."""
_OBSERVED: Final = (
    "propertyName STRING?, propertyTypes LIST?, mandatory BOOLEAN, propertyObservations INTEGER, "
    "totalObservations INTEGER"
)
_DATA: Final = {
    **{"label": ("STRING", ""), "property": ("STRING", ""), "count": ("INTEGER", 0), "unique": ("BOOLEAN", False)},
    **{"index": ("BOOLEAN", False), "existence": ("BOOLEAN", False), "type": ("STRING", "RELATIONSHIP")},
    **{"array": ("BOOLEAN", False), "sample": ("LIST?", None), "left": ("INTEGER", 0), "right": ("INTEGER", 0)},
    **{"other": ("LIST", []), "otherLabels": ("LIST", []), "elementType": ("STRING", "node")},
}
"""The outputs of ``apoc.meta.data``, with their types and defaults."""


def _kind(value: Value) -> str:
    return _TYPES.get(name := type_name(value), name).removeprefix("VIRTUAL ")


@function("meta.cypher.type(ANY?) STRING")
def _type(value: Value) -> str:
    """The name of a value's type."""
    kinds = {*map(_kind, value[:10])} if (kind := _kind(value)) == "LIST" else ()
    return f"LIST OF {kinds.pop() if len(kinds) == 1 else 'ANY'}" if isinstance(kinds, set) else kind


function("meta.cypher.isType(ANY?, STRING) BOOLEAN", "Whether a value has a type.", lambda x, t: _type(x) == t.upper())
function("meta.cypher.types(MAP?) MAP", "The type of each property.", lambda m: {k: _type(m[k]) for k in m or ()})


@function("meta.nodes.count(LIST<STRING>?, MAP?) INTEGER")
def _count(context: Context, labels: list[str] | None = None, config: Map | None = None) -> int:
    """The number of nodes of some labels, or of those with one of the relationships in `includeRels`."""
    view, types = context.view, _listed(config, "rels", "includeRels")
    each = [slots(view.nodes_with_label(label)) for label in labels or view.labels()]
    if not types or not each:
        return sum(map(len, each))
    nodes = np.unique(np.concatenate(each))
    return int(np.count_nonzero(sum(view.degrees(nodes, *step) for step in steps("|".join(types)))))


def _listed(config: Map | None, *names: str) -> list[str]:
    return first_option(config, names, "LIST<STRING>")


def _chosen(names: Value, config: Map | None, what: str) -> list[str]:
    """Apply the options that include or exclude ``Labels`` or ``Rels``."""
    wanted = _listed(config, what.lower(), f"include{what}")  # here APOC prefers the older names
    if what == "Labels":
        unwanted = _listed(config, "excludes", "excludeLabels")
    else:
        unwanted = _listed(config, "excludes") + _listed(config, "excludeRels")
    return [name for name in names if (not wanted or name in wanted) and name not in unwanted]


def _sample(view: GraphView, label: str, config: Map | None) -> IntArray:
    nodes, size = slots(view.nodes_with_label(label)), option(config, "sample", "INTEGER", 1000)
    return nodes[:: max(len(nodes) // size, 1) if size > 0 else 1]


def _labels(view: GraphView, nodes: IntArray) -> list[str]:
    codes, sets = view.labels_of(nodes)
    return list(dict.fromkeys(label for code in dict.fromkeys(codes.tolist()) for label in sets[code]))


def _patterns(context: Context, links: IntArray) -> Iterator[tuple[tuple[str, ...], tuple[str, ...], IntArray]]:
    """Group relationships by the labels of their starts and of their ends."""
    context.check()
    (starts, start_sets), (ends, end_sets) = (
        context.view.labels_of(x).normalised() for x in context.view.endpoints(links)
    )
    for group in rows_by_code(starts * len(end_sets) + ends)[0] if len(links) else ():
        yield start_sets[starts[group[0]]], end_sets[ends[group[0]]], links[group]


def _properties(view: GraphView, element: Element, some: IntArray) -> Iterator[tuple[str, Value]]:
    for part in slices(some, _ELEMENTS_AT_ONCE):  # pyright: ignore[reportArgumentType]
        yield from (entry for properties in view.property_maps(element, part) for entry in properties.items())


def _rules(view: GraphView, element: Element, labels: Value, key: str) -> Map:
    kinds = {x.kind for x in view.indexes() if x.element is element and key in x.keys and {*labels} & {*x.labels}}
    return {
        "index": any(kind.is_index for kind in kinds),
        "unique": any(kind.is_unique for kind in kinds),
        "existence": bool(kinds & {IndexKind.EXISTENCE, IndexKind.KEY}),
    }


def _data(context: Context, config: Map | None) -> list[Map]:
    """Return the rows of ``apoc.meta.data``, with the totals of the degrees as ``out`` and ``in``."""
    view, found = context.view, dict[tuple[str, str, str, bool], Map]()

    def add(element: Element, label: str, key: str, entries: Map) -> None:
        row = {"elementType": element.value.lower(), "label": label, "property": key, **entries}
        found[row["elementType"], label, key, "type" in entries] = {n: one for n, (_, one) in _DATA.items()} | row

    def add_properties(element: Element, label: str, some: IntArray) -> None:
        for key, value in _properties(view, element, some):
            if (element.value.lower(), label, key, True) not in found:
                # Neo4j 5 has no vectors, and LangChain and LlamaIndex fail on a type that they do not know.
                kind = _kind(value).replace("VECTOR", "LIST")
                entries = _rules(view, element, [label], key) | {"type": kind, "array": kind == "LIST"}
                if entries["unique"] and element is _NODE:
                    entries["otherLabels"] = [other for other in _labels(view, some) if other != label]
                add(element, label, key, entries)

    for label in view.labels():
        nodes = _sample(view, label, config)
        for type in view.relationship_types():
            context.check()
            if len(starts := nodes[(degrees := view.degrees(nodes, [type], Direction.OUT)) > 0]):
                links, count = view.expand(starts, [type], Direction.OUT), len(starts)
                out, into = int(degrees.sum()), int(view.degrees(starts, [type], Direction.IN).sum())
                entries = {"count": count, "left": out // count, "right": into // count, "out": out, "in": into}
                entries |= {"array": bool(degrees.max() > 1), "other": _labels(view, links.node)}
                add(_NODE, label, type, entries)
                add(_RELATIONSHIP, type, label, entries)
                add_properties(_RELATIONSHIP, type, links.relationship)
        add_properties(_NODE, label, nodes)
    return sorted(found.values(), key=lambda row: (row["elementType"] == "node", row["label"]))


procedure(
    f"meta.data(config MAP?) {', '.join(f'{name} {declared}' for name, (declared, _) in _DATA.items())}",
    "Describe the properties and relationships of each label and type. `sample` nodes of a label are read; -1 is all.",
    lambda context, config=None: ([row[name] for name in _DATA] for row in _data(context, config)),
)


def _counts(context: Context) -> tuple[Map, Map, Counter[tuple[str, str, str]]]:
    """Count nodes by label, relationships by type, and those by start label, type and end label; "" is any label."""
    view, types, patterns = context.view, {}, Counter[tuple[str, str, str]]()
    for type in view.relationship_types():
        for starts, ends, links in _patterns(context, view.relationships([type])):
            patterns.update({(start, type, end): len(links) for start in ("", *starts) for end in ("", *ends)})
            types[type] = patterns["", type, ""]
    return {label: count for label in view.labels() if (count := len(view.nodes_with_label(label)))}, types, patterns


@procedure("meta.schema(config MAP?) value MAP")
def _schema(context: Context, config: Map | None = None) -> Iterator[Map]:
    """Describe each label and type in one nested map."""
    (labels, types, _), rows = _counts(context), _data(context, config)
    links = {name: {"type": "relationship", "count": count, "properties": {}} for name, count in types.items()}
    nodes = {
        name: {"type": "node", "count": count, "labels": [], "properties": {}, "relationships": {}}
        for name, count in labels.items()
    }
    for row in rows:
        label, key, entry = row["label"], row["property"], {"type": row["type"], "existence": row["existence"]}
        if row["elementType"] == "relationship":
            if "out" not in row:
                links[label]["properties"][key] = entry | {"indexed": row["index"], "array": row["array"]}
        elif "out" in row:
            entry = {"direction": "out", "count": row["in"], "labels": row["other"]}
            nodes[label]["relationships"][key] = entry | {"properties": links[key]["properties"]}
        else:
            nodes[label]["properties"][key] = entry | {"indexed": row["index"], "unique": row["unique"]}
            nodes[label]["labels"] = row["otherLabels"] or nodes[label]["labels"]
    for row in rows:
        for other in row["other"] if row["elementType"] == "node" else ():
            entry = {
                "direction": "in",
                "count": row["out"],
                "labels": [],
                "properties": links[row["property"]]["properties"],
            }
            if (entry := nodes[other]["relationships"].setdefault(row["property"], entry))["direction"] == "in":
                entry["labels"].append(row["label"])
    yield nodes | {f"{name} (RELATIONSHIP)" if name in nodes else name: entry for name, entry in links.items()}


@procedure(
    "meta.stats() labelCount INTEGER, relTypeCount INTEGER, propertyKeyCount INTEGER, nodeCount INTEGER, "
    "relCount INTEGER, labels MAP, relTypes MAP, relTypesCount MAP, stats MAP"
)
def _stats(context: Context) -> Iterator[Value]:
    """Count nodes by label, and relationships by type and by the label of one end."""
    view, (labels, types, patterns) = context.view, _counts(context)
    stats = {"labelCount": len(labels), "relTypeCount": len(types), "propertyKeyCount": len(view.property_keys())}
    stats |= {"nodeCount": view.node_count(), "relCount": view.relationship_count(), "labels": labels}
    stats["relTypes"] = {
        f"({a and ':'}{a})-[:{type}]->({b and ':'}{b})": count
        for (a, type, b), count in patterns.items()
        if not (a and b)
    }
    yield *stats.values(), types, stats


@procedure("meta.graph|meta.graphSample|meta.subGraph(config MAP?) nodes LIST, relationships LIST")
def _graph(context: Context, config: Map | None = None) -> Iterator[Value]:
    """Return a virtual node for each label, and a virtual relationship for each type between two labels."""
    labels, types, patterns = _counts(context)
    nodes = {x: virtual_node(context, [x], {"name": x, "count": labels[x]}) for x in _chosen(labels, config, "Labels")}
    wanted, links = _chosen(types, config, "Rels"), []
    for start, type, end in patterns:
        if start in nodes and end in nodes and type in wanted:
            counts = {"count": types[type], "out": patterns[start, type, ""], "in": patterns["", type, end]}
            links.append(virtual_relationship(context, nodes[start], type, {"type": type, **counts}, nodes[end]))
    yield [*nodes.values()], links


def _observed(view: GraphView, element: Element, labels: Value, some: IntArray, total: int) -> Iterator[Value]:
    """Yield the ``_OBSERVED`` outputs for each property of some elements, or one row if they have none."""
    classes: dict[str, Counter[str]] = {}
    for key, value in _properties(view, element, some):
        classes.setdefault(key, Counter())[java_class(value)] += 1
    for key, seen in classes.items():
        yield key, sorted(seen), _rules(view, element, labels, key)["existence"], seen.total(), total
    if not classes:
        yield None, None, False, 0, total


def _sampled_nodes(view: GraphView, config: Map | None) -> IntArray:
    samples = [_sample(view, label, config) for label in _chosen(view.labels(), config, "Labels")]
    nodes = np.unique(np.concatenate([slots(()), *samples]))
    for label in _listed(config, "excludes", "excludeLabels"):
        nodes = nodes[~view.has_label(nodes, label)]
    return nodes


@procedure(f"meta.nodeTypeProperties(config MAP?) nodeType STRING, nodeLabels LIST, {_OBSERVED}")
def _node_types(context: Context, config: Map | None = None) -> Iterator[Value]:
    """Describe the properties of each set of labels."""
    view = context.view
    nodes, types = _sampled_nodes(view, config), _chosen(view.relationship_types(), config, "Rels")
    if len(types) < len(view.relationship_types()):  # leave out nodes whose relationships are all unwanted
        wanted = view.degrees(nodes, types, Direction.BOTH) > 0 if types else False
        nodes = nodes[wanted | (view.degrees(nodes, None, Direction.BOTH) == 0)]
    codes, sets = view.labels_of(nodes).normalised()
    for group in rows_by_code(codes)[0] if len(nodes) else ():
        labels, some = list(sets[codes[group[0]]]), nodes[group]
        for row in _observed(view, _NODE, labels, some, len(some)):
            yield "".join(f":`{label}`" for label in labels), labels, *row


@procedure(
    f"meta.relTypeProperties(config MAP?) relType STRING, sourceNodeLabels LIST, targetNodeLabels LIST, {_OBSERVED}"
)
def _relationship_types(context: Context, config: Map | None = None) -> Iterator[Value]:
    """Describe the properties of each type between two sets of labels, from `maxRels` relationships."""
    view, most = context.view, option(config, "maxRels", "INTEGER", 100)
    nodes = _sampled_nodes(view, config)
    for type in _chosen(view.relationship_types(), config, "Rels"):
        for starts, ends, links in _patterns(context, view.expand(nodes, [type], Direction.OUT).relationship):
            for row in _observed(view, _RELATIONSHIP, [type], links[:most] if most >= 0 else links, len(links)):
                yield f":`{type}`", list(starts), list(ends), *row
