"""Buffer an operation's writes and apply them in a few batched statements.

Lookups are faster before a transaction's first write, so operations do all their reads first.
"""

from __future__ import annotations

import textwrap
from collections import defaultdict
from collections.abc import Iterable
from functools import lru_cache
from itertools import chain
from typing import Final, TypeAlias

from memoradb.core.values import Value

from ..call import Call
from .names import key_of
from .spaces import around, in_space, stored

Node: TypeAlias = tuple[str, ...]
"""A node's label and the value of its property in ``KEYS``; for ``_NAMED``, also its space."""

KEYS: Final = {
    "Session": "id",
    "Entity": "key",
    "Concept": "key",
    "Trace": "id",
    "Step": "id",
    "ToolCall": "id",
    "Episode": "id",
    "Memory": "id",
}
"""The property that identifies a node, by label. Labels are created in this order."""

_DETAIL: Final = {"Session": ", n.last", "Entity": ", n.name"}
_NAMED: Final = {"Session": "", "Entity": "", "Concept": " AND NOT n:Memory"}
"""The labels whose keys are unique only within a space, each with a further condition."""
_PLANNED: Final = -1
_ENDS_MAX: Final = 12
"""Relationships that are created together with a node. Each adds a MATCH, so further ones are created in a batch."""

_TOGETHER_MIN: Final = 8
"""The number of nodes from which one statement finds them faster than one for each."""

_Shape: TypeAlias = tuple[tuple[str, bool], ...]
"""The (type, is outgoing) pairs of the relationships created together with a node."""


class Writes:
    """New nodes and relationships of one operation."""

    def __init__(self, call: Call) -> None:
        self._call = call
        self._ids: dict[Node, int | None] = {}
        """Cached node ids: None if the node does not exist, ``_PLANNED`` if it is buffered."""
        self._nodes: dict[tuple[str, str], dict[Node, dict[str, Value]]] = {(label, ""): {} for label in KEYS}
        self._links: dict[tuple[str, Node, Node], None] = {}
        self.details: dict[Node, Value] = {}
        """The stored ``last`` of each session and ``name`` of each entity that was found."""
        self.last: dict[Node, str] = {}
        """Id of each session's last memory once the writes are applied."""
        self._keys: dict[str, str] = {}
        """The ``key_of`` each name."""

    def look_up(self, nodes: Iterable[Node]) -> None:
        """Search for many nodes together, so that ``find`` need not run a statement for each."""
        keys: dict[tuple[str, ...], list[str]] = defaultdict(list)
        for node in dict.fromkeys(nodes):
            if node not in self._ids:
                keys[node[0], *node[2:]].append(node[1])
        for (label, *space), wanted in keys.items():
            if len(wanted) < _TOGETHER_MIN:
                continue
            statement = _finding(label, any(space), is_for_many=True)
            for key, id, *details in self._call.rows(statement, keys=wanted, space="".join(space)):
                if (node := (label, key, *space)) not in self._ids:
                    self._ids[node] = id
                    if details:
                        self.details[node] = details[0]
            for key in wanted:
                self._ids.setdefault((label, key, *space), None)

    def find(self, node: Node) -> bool:
        """Return whether a node exists or is buffered."""
        if node not in self._ids:
            found = self._call.rows(_finding(node[0], any(node[2:])), key=node[1], space="".join(node[2:]))
            self._ids[node] = found[0][0] if found else None
            if found and node[0] in _DETAIL:
                self.details[node] = found[0][1]
        return self._ids[node] is not None

    def id_of(self, node: Node) -> int | None:
        """Return the id of a node, or None unless it is stored."""
        return self._ids[node] if self.find(node) and self._ids[node] != _PLANNED else None

    def node(self, label: str, key: str, space: str | None) -> Node:
        """Identify a node of a memory in ``space``."""
        return (label, key, around(self._call, space)) if label in _NAMED else (label, key)

    def node_named(self, label: str, name: str, space: str | None) -> Node:
        """Identify the entity or concept with a name."""
        if name not in self._keys:
            self._keys[name] = key_of(name)
        return self.node(label, self._keys[name], space)

    def create(self, label: str, properties: dict[str, Value], space: str | None, type: str = "") -> Node:
        """Buffer a new node of a memory in ``space``. ``type`` is an optional second label, written as ``:Fact``."""
        node = self.node(label, str(properties[KEYS[label]]), space)
        if label != "Memory" or space is None:
            properties["space"] = stored(self._call, node[2] if label in _NAMED else space)
        self._nodes.setdefault((label, type), {})[node] = properties
        self._ids[node] = _PLANNED
        return node

    def named(self, label: str, name: str, space: str | None) -> Node:
        """Find an entity or concept by name, ignoring case, or buffer a new one."""
        node = self.node_named(label, name, space)
        return node if self.find(node) else self.create(label, {"key": node[1], "name": name}, space)

    def spelled(self, subject: str, space: str | None) -> str:
        """Return the canonical spelling of a subject, which is the name of its entity."""
        node = self.named("Entity", subject, space)
        new = self._nodes["Entity", ""].get(node)
        return str(new["name"] if new else self.details[node])

    def link(self, type: str, source: Node, target: Node) -> None:
        """Buffer a relationship between existing or buffered nodes."""
        assert self.find(source) and self.find(target), (source, target)
        self._links[type, source, target] = None

    def write(self) -> None:
        """Create all buffered nodes and relationships."""
        for (label, type), nodes in self._nodes.items():
            if nodes:
                self._create(label, type, nodes)
        links: dict[str, list[dict[str, int | None]]] = defaultdict(list)
        for type, source, target in self._links:
            links[type].append({"source": self._ids[source], "target": self._ids[target]})
        for type, rows in links.items():
            self._call.rows(_link(type), rows=rows)

    def _create(self, label: str, type: str, nodes: dict[Node, dict[str, Value]]) -> None:
        """Create nodes with the same labels, together with their relationships to existing nodes."""
        ends: dict[Node, list[tuple[str, bool, Node]]] = {node: [] for node in nodes}
        for link in list(self._links):
            relation, source, target = link
            for node, other, is_out in ((source, target, True), (target, source, False)):
                if node in nodes and self._ids[other] != _PLANNED and len(ends[node]) < _ENDS_MAX:
                    ends[node].append((relation, is_out, other))
                    del self._links[link]
        groups: dict[_Shape, list[Node]] = defaultdict(list)
        for node, linked in ends.items():
            groups[tuple((relation, is_out) for relation, is_out, _ in linked)].append(node)
        for shape, members in groups.items():
            rows = [{key: value for key, value in nodes[node].items() if value is not None} for node in members]
            keys = tuple(dict.fromkeys(chain.from_iterable(rows)))
            for node, row in zip(members, rows, strict=True):
                row |= self._ends_of(ends[node])
            statement = _creation(label + type, keys, shape)
            for node, (id,) in zip(members, self._call.rows(statement, rows=rows), strict=True):
                self._ids[node] = id

    def _ends_of(self, around: list[tuple[str, bool, Node]]) -> dict[str, Value]:
        found: dict[str, Value] = {}
        for i, (relation, _, other) in enumerate(around):
            found[f"id{i}"] = self._ids[other]
            if relation == "IN_SESSION":
                found["last"] = self.last[other]
        return found


@lru_cache
def _finding(label: str, is_in_space: bool, is_for_many: bool = False) -> str:
    where = f" WHERE {in_space('n', is_in_space)}{_NAMED[label]}" if label in _NAMED else ""
    found = f"id(n){_DETAIL.get(label, '')}"
    if is_for_many:
        return f"UNWIND $keys AS key MATCH (n:{label} {{{KEYS[label]}: key}}){where} RETURN key, {found}"
    return f"MATCH (n:{label} {{{KEYS[label]}: $key}}){where} RETURN {found}"


@lru_cache(256)
def _creation(labels: str, keys: tuple[str, ...], shape: _Shape) -> str:
    lines = ["UNWIND $rows AS row", *(f"MATCH (n{i}) WHERE id(n{i}) = row.id{i}" for i in range(len(shape)))]
    values = textwrap.fill(", ".join(f"{key}: row.{key}" for key in keys), 100, subsequent_indent="  ")
    created = [f"(n:{labels} {{{values}}})"]
    for i, (relation, is_out) in enumerate(shape):
        created.append(f"(n)-[:{relation}]->(n{i})" if is_out else f"(n{i})-[:{relation}]->(n)")
    lines.append("CREATE " + ", ".join(created))
    lines += [f"SET n{i}.last = row.last" for i, (relation, _) in enumerate(shape) if relation == "IN_SESSION"]
    return "\n".join([*lines, "RETURN id(n)"])


def _link(type: str) -> str:
    """Return the statement that creates relationships of a type between pairs of node ids."""
    return f"""\
UNWIND $rows AS row
MATCH (a) WHERE id(a) = row.source
MATCH (b) WHERE id(b) = row.target
CREATE (a)-[:{type}]->(b)"""
