"""``apoc.meta.*``: the shape of the data. Every element is read, unless the caller asks for a sample."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from typing import Final

import numpy as np
from pyroaring import BitMap

from memoradb.core.columnar.columns import IntArray
from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.numeric.array_sets import is_in
from memoradb.core.numeric.arrays import distinct, slots_of
from memoradb.core.semantics import type_name
from memoradb.core.values import Value
from memoradb.storage.graph.bitmaps import bitmap_of
from memoradb.storage.view import Direction, Element, GraphView, IndexKind

from ..exec.runtime.context import Context
from ..kernels.grouping import rows_by_code
from ..procedures.census import (
    ANY_LABEL,
    Group,
    by_labels,
    by_pattern,
    by_type,
    census,
    group_sizes,
    label_pairs,
    per_label,
)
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
    nodes = distinct(np.concatenate(each))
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


def _sample(view: GraphView, label: str, config: Map | None) -> BitMap:
    """Return the nodes of a label: all, or evenly spaced ones if the option ``sample`` asks for fewer."""
    nodes, size = view.nodes_with_label(label), option(config, "sample", "INTEGER", -1)
    return bitmap_of(slots_of(nodes)[:: len(nodes) // size]) if 0 < size < len(nodes) else nodes


def _sampled_nodes(view: GraphView, config: Map | None) -> IntArray:
    """Return the nodes that the options select. A sample has only nodes with labels."""
    if option(config, "sample", "INTEGER", -1) > 0 or _listed(config, "labels", "includeLabels"):
        nodes = BitMap()
        for label in _chosen(view.labels(), config, "Labels"):
            nodes |= _sample(view, label, config)
    else:
        nodes = view.nodes()
    for label in _listed(config, "excludes", "excludeLabels"):
        nodes = nodes - view.nodes_with_label(label)
    return slots_of(nodes)


def _outgoing(view: GraphView, nodes: IntArray, types: Sequence[str]) -> IntArray:
    """Return the sorted relationships of these types that start at the nodes."""
    if not types:
        return slots(())
    if len(nodes) * len(types) < view.relationship_count():  # expanding looks at each node for each type
        return np.sort(view.expand(nodes, types, Direction.OUT).relationship)
    links = view.relationships(types)
    return links[is_in(view.endpoints(links)[0], nodes)]


def _labels(view: GraphView, nodes: IntArray) -> list[str]:
    codes, sets = view.labels_of(nodes)
    return list(dict.fromkeys(label for code in dict.fromkeys(codes.tolist()) for label in sets[code]))


def _connections(view: GraphView, links: IntArray, samples: dict[str, BitMap]) -> Iterator[tuple[str, str, Map]]:
    """Yield each label and type with which some of the relationships start, and its entries in ``apoc.meta.data``."""
    type_codes, type_of = by_type(view)(links)
    for rows in rows_by_code(type_codes)[0] if len(links) else ():
        type = type_of(type_codes.item(rows.item(0)))
        all_starts, all_ends = view.endpoints(links[rows])
        having = bitmap_of(all_starts)
        for label, sample in samples.items():
            if not sample.intersect(having):
                continue
            check_cancelled()
            starts = slots_of(sample & having)
            ends = all_ends[is_in(all_starts, starts)]
            count, out, into = len(starts), len(ends), int(view.degrees(starts, [type], Direction.IN).sum())
            entries = {"count": count, "left": out // count, "right": into // count, "out": out, "in": into}
            yield label, type, entries | {"array": out > count, "other": _labels(view, distinct(ends))}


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

    def add_properties(element: Element, groups: dict[str, Group]) -> None:
        for label, group in groups.items():
            for key, kinds in group.properties.items():
                # Neo4j 5 has no vectors, and LangChain and LlamaIndex fail on a type that they do not know.
                kind = max(kinds, key=kinds.__getitem__).replace("VECTOR", "LIST")
                entries = _rules(view, element, [label], key) | {"type": kind, "array": kind == "LIST"}
                if entries["unique"] and element is _NODE:
                    labels = _labels(view, slots_of(samples[label]))
                    entries["otherLabels"] = [other for other in labels if other != label]
                add(element, label, key, entries)

    samples = {label: _sample(view, label, config) for label in view.labels()}
    nodes = _sampled_nodes(view, {"sample": option(config, "sample", "INTEGER", -1)})  # no other option applies
    links = _outgoing(view, nodes, view.relationship_types())
    for label, type, entries in _connections(view, links, samples):
        add(_NODE, label, type, entries)
        add(_RELATIONSHIP, type, label, entries)
    add_properties(_RELATIONSHIP, census(view, _RELATIONSHIP, links, by_type(view), _kind))
    add_properties(_NODE, per_label(census(view, _NODE, nodes, by_labels(view), _kind)))
    return sorted(found.values(), key=lambda row: (row["elementType"] == "node", row["label"]))


procedure(
    f"meta.data(config MAP?) {', '.join(f'{name} {declared}' for name, (declared, _) in _DATA.items())}",
    "Describe the properties and relationships of each label and type. `sample` limits the nodes read per label.",
    lambda context, config=None: ([row[name] for name in _DATA] for row in _data(context, config)),
)


def _counts(context: Context) -> tuple[Map, Map, Counter[tuple[str, str, str]]]:
    """Count nodes by label, relationships by type, and those by start label, type and end label; "" is any label."""
    view, types, patterns = context.view, {}, Counter[tuple[str, str, str]]()
    for type, pairs in label_pairs(view).items():
        patterns.update({(start, type, end): count for (start, end), count in pairs.items()})
        types[type] = pairs[ANY_LABEL, ANY_LABEL]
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


def _observed(view: GraphView, element: Element, labels: Value, group: Group, total: int) -> Iterator[Value]:
    """Yield the ``_OBSERVED`` outputs for each property of some elements, or one row if they have none."""
    for key, seen in group.properties.items():
        yield key, sorted(seen), _rules(view, element, labels, key)["existence"], seen.total(), total
    if not group.properties:
        yield None, None, False, 0, total


@procedure(f"meta.nodeTypeProperties(config MAP?) nodeType STRING, nodeLabels LIST, {_OBSERVED}")
def _node_types(context: Context, config: Map | None = None) -> Iterator[Value]:
    """Describe the properties of each set of labels."""
    view = context.view
    nodes, types = _sampled_nodes(view, config), _chosen(view.relationship_types(), config, "Rels")
    if len(types) < len(view.relationship_types()):  # leave out nodes whose relationships are all unwanted
        wanted = view.degrees(nodes, types, Direction.BOTH) > 0 if types else False
        nodes = nodes[wanted | (view.degrees(nodes, None, Direction.BOTH) == 0)]
    for labels, group in sorted(census(view, _NODE, nodes, by_labels(view), java_class).items()):
        if labels or group.properties:
            for row in _observed(view, _NODE, labels, group, group.count):
                yield "".join(f":`{label}`" for label in labels), list(labels), *row


@procedure(
    f"meta.relTypeProperties(config MAP?) relType STRING, sourceNodeLabels LIST, targetNodeLabels LIST, {_OBSERVED}"
)
def _relationship_types(context: Context, config: Map | None = None) -> Iterator[Value]:
    """Describe the properties of each type between two sets of labels. `maxRels` limits the relationships read."""
    view, most = context.view, option(config, "maxRels", "INTEGER", -1)
    links = _outgoing(view, _sampled_nodes(view, config), _chosen(view.relationship_types(), config, "Rels"))
    grouping = by_pattern(view)
    totals = group_sizes(links, grouping)
    if most >= 0:
        codes, _ = grouping(links)
        links = np.sort(np.concatenate([links[rows[:most]] for rows in rows_by_code(codes)[0]]))
    groups = census(view, _RELATIONSHIP, links, grouping, java_class)
    for pattern, total in sorted(totals.items()):
        for row in _observed(view, _RELATIONSHIP, [pattern.type], groups.get(pattern, Group()), total):
            yield f":`{pattern.type}`", list(pattern.start), list(pattern.end), *row
