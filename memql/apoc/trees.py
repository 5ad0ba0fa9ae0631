"""Paths as nested maps. ``apoc.convert.toTree`` follows the paths, and ``apoc.paths.toJsonTree`` the relationships."""

from __future__ import annotations

from typing import Final

from msgspec import Struct

from memoradb.core import limits
from memoradb.core.concurrency.pieces import paced
from memoradb.core.errors import ArgumentError, LimitError
from memoradb.core.values import PathRef

from ..exec.runtime.context import Context
from ..exec.runtime.materialise import node_value, relationship_value
from .declare import Map, option, procedure
from .elements import slots

_SIGNATURE: Final = "(paths LIST<PATH>?, lowerCaseRels BOOLEAN, config MAP?) value MAP"
_DEPTH_MAX: Final = limits.VALUE_DEPTH_MAX // 2
"""The most nodes from a root to a leaf, each of which adds a list and a map."""


class _Branch(Struct):
    """A node at one place in a tree."""

    entries: Map
    depth: int
    children: dict[int, _Branch]
    """The branches below, by the slots of their relationships."""


def _key_filters(config: Map | None, what: str) -> dict[str, list[str]]:
    """Return the keys that the option ``what`` lists for each label or type."""
    given = option(config, what, "MAP", {})
    filters = {name: option(given, name, "LIST<STRING>") for name in given}
    for name, keys in filters.items():
        if len({key.startswith("-") for key in keys or ()}) > 1:
            raise ArgumentError(f"The keys of `{name[:100]}` must all start with a minus sign, or none of them.")
    return filters


def _chosen(properties: Map, keys: list[str] | None) -> Map:
    """Keep the listed keys or, if they start with a minus sign, all others."""
    if keys and keys[0].startswith("-"):
        return {key: value for key, value in properties.items() if f"-{key}" not in keys}
    return {key: value for key, value in properties.items() if not keys or key in keys or "*" in keys}


class _TreeBuilder:
    """Makes the maps of nodes and relationships, with the properties that a configuration chooses."""

    def __init__(self, context: Context, lower_case: bool, config: Map | None) -> None:
        self._view = context.view
        self._lower_case = lower_case
        self._node_keys = _key_filters(config, "nodes")
        self._relationship_keys = _key_filters(config, "rels")

    def root(self, slot: int) -> _Branch:
        """Start a tree at a node."""
        return _Branch(self._node_entries(slot), 1, {})

    def child(self, parent: _Branch, relationship: int, node: int) -> _Branch:
        """Return the branch that a relationship leads to, adding it if it is new."""
        if relationship in parent.children:
            return parent.children[relationship]
        if parent.depth >= _DEPTH_MAX:
            most = limits.VALUE_DEPTH_MAX
            raise LimitError(
                f"The tree would be nested deeper than {most} levels.", limit="VALUE_DEPTH_MAX", value=most
            )
        link = relationship_value(relationship, self._view)
        name = link.type.lower() if self._lower_case else link.type
        keys = self._relationship_keys.get(name) or self._relationship_keys.get(link.type)
        of_link = {"_id": link.id, "_elementId": link.element_id} | _chosen(link.properties, keys)
        entries = self._node_entries(node) | {f"{name}.{key}": value for key, value in of_link.items()}
        siblings = parent.entries.get(name)
        if type(siblings) is not list or not siblings or type(siblings[0]) is not dict:  # it hides a property
            siblings = parent.entries[name] = []
        siblings.append(entries)
        parent.children[relationship] = _Branch(entries, parent.depth + 1, {})
        return parent.children[relationship]

    def _node_entries(self, slot: int) -> Map:
        node = node_value(slot, self._view)
        keys = next(filter(None, map(self._node_keys.get, node.labels)), None)
        identity = {"_type": ":".join(node.labels), "_id": node.id, "_elementId": node.element_id}
        return identity | _chosen(node.properties, keys)


def _in_order(paths: list[PathRef], config: Map | None) -> list[PathRef]:
    if option(config, "sortPaths", "BOOLEAN", True):
        return sorted(paths, key=lambda path: -len(path.nodes))
    return paths


@procedure(f"convert.toTree{_SIGNATURE}")
def _along_paths(
    context: Context, paths: list[PathRef] | None, lower_case: bool = True, config: Map | None = None
) -> list[Map]:
    """Merge paths into one nested map for each first node; `nodes` and `rels` choose properties by label and type."""
    if not paths:
        return [{}]
    builder = _TreeBuilder(context, lower_case, config)
    starts: dict[int, _Branch] = {}
    reached: dict[int, _Branch] = {}
    longest = max(len(path.relationships) for path in paths)
    for path in paced(_in_order(paths, config)):
        first = path.nodes[0]
        if first not in starts:
            # A path goes on where an earlier one has reached its first node, if there is room below.
            has_room = first in reached and reached[first].depth + longest <= _DEPTH_MAX
            starts[first] = reached[first] if has_room else builder.root(first)
        branch = starts[first]
        for relationship, node in zip(path.relationships, path.nodes[1:], strict=True):
            branch = reached[node] = builder.child(branch, relationship, node)
    return [starts[first].entries for first in dict.fromkeys(path.nodes[0] for path in paths)]


@procedure(f"paths.toJsonTree{_SIGNATURE}")
def _along_relationships(
    context: Context, paths: list[PathRef] | None, lower_case: bool = True, config: Map | None = None
) -> list[Map]:
    """Nest the end of each relationship of some paths under its start; the options are those of `convert.toTree`."""
    if not paths:
        return [{}]
    builder = _TreeBuilder(context, lower_case, config)
    roots: dict[int, _Branch] = {}
    first_places: dict[int, _Branch] = {}  # a node has its children only at its first place

    def place_of(node: int) -> _Branch:
        if node not in first_places:
            first_places[node] = roots[node] = builder.root(node)
        return first_places[node]

    for path in paced(_in_order(paths, config)):
        if not path.relationships:
            place_of(path.nodes[0])
            continue
        starts, ends = context.view.endpoints(slots(path.relationships))
        for relationship, start, end in zip(path.relationships, starts.tolist(), ends.tolist(), strict=True):
            first_places.setdefault(end, builder.child(place_of(start), relationship, end))
    return [roots[node].entries for node in sorted(roots)]
