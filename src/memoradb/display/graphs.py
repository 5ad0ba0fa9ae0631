"""Collect the nodes and relationships in a result."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

from memoradb.core.extras import import_extra
from memoradb.core.values import Node, Path, Relationship, Value


class Graph:
    """The distinct elements in some values, by id. An endpoint that is not among the values has only its id."""

    def __init__(self, values: Iterable[Value] = ()) -> None:
        self.nodes: dict[int, Node] = {}
        self.relationships: dict[int, Relationship] = {}
        self.add(values)

    def add(self, values: Iterable[Value]) -> None:
        """Add elements, including those inside paths, lists and maps."""
        for value in values:
            if isinstance(value, Node):
                self.nodes[value.id] = value
            elif isinstance(value, Relationship):
                self.relationships[value.id] = value
                for id in (value.start, value.end):
                    self.nodes.setdefault(id, Node(id))
            elif isinstance(value, Path):
                self.add((*value.nodes, *value.relationships))
            elif isinstance(value, (list, tuple, dict)):
                self.add(value.values() if isinstance(value, dict) else value)

    def to_networkx(self) -> Any:
        """Run ``Result.to_networkx``."""
        graph = import_extra("networkx", "networkx", "`to_networkx`").MultiDiGraph()
        nodes, edges = self.nodes.values(), self.relationships.values()
        labels, type = _unused("labels", nodes), _unused("type", edges)
        graph.add_nodes_from((node.id, {labels: node.labels, **node.properties}) for node in nodes)
        graph.add_edges_from((edge.start, edge.end, edge.id, {type: edge.type, **edge.properties}) for edge in edges)
        return graph


def _unused(name: str, elements: Iterable[Node | Relationship]) -> str:
    return _unused(f"_{name}", elements) if any(name in element.properties for element in elements) else name
