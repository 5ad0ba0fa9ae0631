"""The reference interpreter's graph: dictionaries of nodes and relationships, keyed by id."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field

from memoradb.core.errors import ArgumentError, DeleteConnectedNode, EntityNotFound, TypeMismatch
from memoradb.core.semantics import check_storable
from memoradb.core.values import Node, NodeRef, Path, PathRef, Relationship, RelationshipRef, Value

Reference = NodeRef | RelationshipRef
PropertyRead = tuple[Reference, str]
"""An element, and the key of a property that was read from it."""


@dataclass(slots=True)
class NodeRecord:
    """A node's labels, in insertion order, and its properties."""

    labels: dict[str, None]
    properties: dict[str, Value]


@dataclass(slots=True)
class RelationshipRecord:
    """A relationship's type, endpoints and properties."""

    type: str
    start: int
    end: int
    properties: dict[str, Value]


@dataclass(slots=True)
class PlainGraph:
    """All elements by id. The ``slot`` of a ``NodeRef`` or ``RelationshipRef`` holds that id.

    Deleted elements stay in ``dead_*`` until the statement ends. References to them remain valid values, but reading
    their labels or properties raises EntityNotFound.
    """

    nodes: dict[int, NodeRecord] = field(default_factory=dict)
    relationships: dict[int, RelationshipRecord] = field(default_factory=dict)
    dead_nodes: dict[int, NodeRecord] = field(default_factory=dict)
    dead_relationships: dict[int, RelationshipRecord] = field(default_factory=dict)
    undetached: set[int] = field(default_factory=set)
    next_node: int = 0
    next_relationship: int = 0

    def copy(self) -> PlainGraph:
        """Return an independent copy. Property values are shared, since they are never mutated."""
        return PlainGraph(
            {i: NodeRecord(dict(n.labels), dict(n.properties)) for i, n in self.nodes.items()},
            {i: RelationshipRecord(r.type, r.start, r.end, dict(r.properties)) for i, r in self.relationships.items()},
            next_node=self.next_node,
            next_relationship=self.next_relationship,
        )

    # --- reading

    def incident(self, node: int) -> list[int]:
        """Return the relationships that start or end at a node. A self-loop is listed once."""
        return [i for i, r in self.relationships.items() if r.start == node or r.end == node]

    def node(self, ref: NodeRef) -> NodeRecord:
        """Return a node's record, or raise EntityNotFound if this statement deleted it."""
        found = self.nodes.get(ref.slot)
        if found is None:
            raise EntityNotFound("A node was deleted in this statement.")
        return found

    def relationship(self, ref: RelationshipRef, dead: bool = False) -> RelationshipRecord:
        """Return a relationship's record. With ``dead``, also find one that this statement deleted."""
        found = self.relationships.get(ref.slot)
        if found is None and dead:
            found = self.dead_relationships.get(ref.slot)
        if found is None:
            raise EntityNotFound("A relationship was deleted in this statement.")
        return found

    def properties(self, ref: Reference) -> dict[str, Value]:
        """Return the mutable property map of an element."""
        return self.node(ref).properties if isinstance(ref, NodeRef) else self.relationship(ref).properties

    # --- writing

    def create_node(self, labels: Iterable[str], properties: Mapping[str, Value]) -> NodeRef:
        """Create a node, omitting null properties."""
        self.nodes[self.next_node] = NodeRecord(dict.fromkeys(labels), _storable(properties))
        self.next_node += 1
        return NodeRef(self.next_node - 1)

    def create_relationship(
        self, type: str, start: NodeRef, end: NodeRef, properties: Mapping[str, Value]
    ) -> RelationshipRef:
        """Create a relationship. Neither endpoint may be deleted."""
        self.node(start)
        self.node(end)
        record = RelationshipRecord(type, start.slot, end.slot, _storable(properties))
        self.relationships[self.next_relationship] = record
        self.next_relationship += 1
        return RelationshipRef(self.next_relationship - 1)

    def set_property(self, ref: Reference, key: str, value: Value) -> None:
        """Set one property; null removes it."""
        check_storable(value)
        properties = self.properties(ref)
        if value is None:
            properties.pop(key, None)
        else:
            properties[key] = value

    def replace_properties(self, ref: Reference, properties: Mapping[str, Value]) -> None:
        """Replace all properties of an element."""
        held = self.properties(ref)
        fresh = _storable(properties)
        held.clear()
        held.update(fresh)

    def delete(self, refs: Iterable[Reference], detach: bool) -> None:
        """Delete elements. Remaining relationships of a deleted node are detected by ``end_statement``."""
        for ref in refs:
            if isinstance(ref, RelationshipRef):
                if ref.slot in self.relationships:
                    self.dead_relationships[ref.slot] = self.relationships.pop(ref.slot)
            elif ref.slot in self.nodes:
                self.dead_nodes[ref.slot] = self.nodes.pop(ref.slot)
                if detach:
                    self.delete([RelationshipRef(r) for r in self.incident(ref.slot)], False)
                else:
                    self.undetached.add(ref.slot)

    def check_deletes(self) -> None:
        """Raise DeleteConnectedNode if a deleted node still has relationships."""
        if any(self.incident(n) for n in self.undetached):
            raise DeleteConnectedNode("Cannot delete a node that still has relationships.")

    def end_statement(self) -> None:
        """Check the statement's deletions, and discard the deleted elements."""
        self.check_deletes()
        self.dead_nodes.clear()
        self.dead_relationships.clear()
        self.undetached.clear()

    # --- result values

    def value(self, value: Value) -> Value:
        """Convert a value for the result, recursively replacing references by full elements."""
        match value:
            case list():
                return [self.value(v) for v in value]
            case dict():
                return {k: self.value(v) for k, v in value.items()}
            case NodeRef(slot):
                record = self.nodes.get(slot) or NodeRecord({}, {})
                return Node(slot, tuple(record.labels), dict(record.properties), f"n:{slot}")
            case RelationshipRef(slot):
                record = self.relationships.get(slot)
                dead = self.dead_relationships.get(slot)
                known = record or dead or RelationshipRecord("", -1, -1, {})
                properties = {} if record is None else dict(record.properties)
                return Relationship(slot, known.type, known.start, known.end, properties, f"r:{slot}")
            case PathRef(nodes, relationships):
                return Path(
                    tuple(self.value(NodeRef(n)) for n in nodes),
                    tuple(self.value(RelationshipRef(r)) for r in relationships),
                )
            case _:
                return value


def _storable(properties: Mapping[str, Value]) -> dict[str, Value]:
    for value in properties.values():
        check_storable(value)
    return {k: v for k, v in properties.items() if v is not None}


def checked_names(names: list[Value]) -> list[str]:
    """Return the distinct labels or types in a list, or raise if an item is none."""
    if any(type(name) is not str for name in names):
        raise TypeMismatch("A dynamic label or type is a string or a list of strings.")
    if "" in names:
        raise ArgumentError("A dynamic label or type cannot be the empty string.")
    return list(dict.fromkeys(names))
