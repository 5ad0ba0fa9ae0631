"""Read and write the nodes that travel. Each keeps its record in the property ``synced``, so erasure takes both.

A stored record names the ends of relationships by their local ids: a name would outlast the erasure of its node.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Mapping
from typing import Any, Final

import msgspec
import numpy as np

from memoradb.core.pieces import checked
from memoradb.core.serde import decode, encode
from memoradb.storage.view import Element

from ..call import Call
from ..graph.said import DERIVED, said, stored
from ..graph.separating import make_schema_of_spaces
from ..schema import BOOKKEEPING, REQUIRED, STALE_VECTORS, make_schema
from .records import BORN, CLAIM, EMPTY, Cell, Entry, Name, Record, winners
from .state import State

NAMED: Final = ("Session", "Entity", "Concept", "Predicate", "MemoryProject")
"""The labels whose nodes any store can create again, since a name identifies them."""
KINDS: Final = {label: REQUIRED[label] for label in ("Memory", "Episode", "Trace", "Step", "ToolCall", *NAMED)}
"""The labels that travel, with the properties that their nodes have. The first identifies a node within its space."""

_ANY: Final = "|".join(KINDS)
_ALL: Final = f"MATCH (n:{_ANY}) RETURN collect(id(n))"
_COUNT: Final = f"""\
MATCH (n:{_ANY}) WHERE n.synced IS NOT NULL AND (coalesce(n.space, '') IN $spaces) = $listed RETURN count(n)"""
_FIND: Final = "MATCH (n:{}) WHERE n.{} IN $values RETURN collect(id(n))"
_LINKS: Final = """\
UNWIND $ids AS id MATCH (n)-[r]->(end) WHERE id(n) = id AND type(r) <> 'NEXT'
RETURN id, type(r), id(end), id(r), properties(r)"""
_NODE: Final = "UNWIND $rows AS row MATCH (n) WHERE id(n) = row[0]"
_CREATE: Final = "UNWIND $rows AS row CREATE (n:$($labels)) SET n = row RETURN id(n)"
_RELABEL: Final = "MATCH (n) WHERE id(n) = $id REMOVE n:$($old) SET n:$($new)"
_UNLINK: Final = "UNWIND $ids AS id MATCH ()-[r]->() WHERE id(r) = id DELETE r"
_LINK: Final = f"{_NODE} MATCH (end) WHERE id(end) = row[1] CREATE (n)-[r:$($type)]->(end) SET r = row[2]"

_Stored = tuple[str, Name, list[tuple[str, int, int, int, str, int, bytes]]]
_STORED: Final = msgspec.msgpack.Decoder(_Stored)


def _read_stored(value: Any) -> _Stored:
    try:
        return _STORED.decode(value) if isinstance(value, bytes) else ("", b"", [])
    except msgspec.DecodeError:  # plain MemQL can write anything there
        return "", b"", []


def name_of(label: str, value: str, space: str) -> Name:
    """Return the name under which a node travels."""
    return encode([label, value, space])


def parts(name: Name) -> tuple[str, str, str]:
    """Return the label, identifying value and space in a name."""
    label, value, space = map(str, _decoded(name))
    return label, value, space


def _decoded(data: bytes) -> Any:
    return decode(data)


def cells_of(record: Record) -> dict[str, Any]:
    """Return the values that count in a record, apart from relationships."""
    return {field: decode(entry.value) for (field, end), entry in winners(record).items() if field and not end}


def count_records(call: Call, state: State) -> int:
    """Return the number of nodes with a record in a group's spaces."""
    is_listed = state.spaces is not None
    return _value(call.rows(_COUNT, spaces=state.spaces if is_listed else state.excluded, listed=is_listed))


def _value(rows: list[Any]) -> Any:
    return rows[0][0]


class Node(msgspec.Struct):
    """A node as it was read."""

    id: int
    labels: tuple[str, ...]
    values: dict[str, Any]
    name: Name
    """Empty if the node does not travel."""
    recorded: Name
    """The name in its record; empty if it has none of this group."""
    stored: list[tuple[str, int, int, int, str, int, bytes]]
    record: Record = EMPTY
    links: dict[Cell, list[tuple[int, Any]]] = {}
    """The id and properties of each relationship to a node that travels."""

    def cells(self) -> dict[Cell, Any]:
        """Return what the node says now."""
        found: dict[Cell, Any] = {(field, b""): value for field, value in said(self.labels, self.values).items()}
        found |= {cell: sorted((values for _, values in some), key=encode) for cell, some in self.links.items()}
        return found | {BORN: None}


class Nodes:
    """The nodes of one group that a round has read. It is not valid after other writes than its own."""

    def __init__(self, call: Call, state: State) -> None:
        self._call, self._state = call, state
        self._heads: dict[int, Node] = {}
        """The nodes whose properties were read."""
        self._whole: set[int] = set()
        self._sought: set[Name] = set()
        self._is_all = False
        self.named: dict[Name, Node] = {}
        """The nodes whose records and relationships were read too. Of several with one name, one stands for all."""
        self.stale: list[int] = []
        """The nodes with a record of this group that no longer describes them."""

    def read_all(self) -> None:
        """Read every node of the group."""
        if not self._is_all:
            self._is_all = True
            self.read(_value(self._call.rows(_ALL)))

    def find(self, names: Iterable[Name]) -> None:
        """Read the nodes with these names."""
        wanted: dict[str, list[str]] = defaultdict(list)
        for name in () if self._is_all else {*names} - self._sought:
            if not ((node := self.named.get(name)) and node.record):
                label, value, _ = parts(name)
                wanted[label].append(value)
                self._sought.add(name)
        for label, values in wanted.items():
            self.read(_value(self._call.rows(_FIND.format(label, KINDS[label][0]), values=values)))

    def read(self, ids: Iterable[int]) -> list[Node]:
        """Read nodes with their records and relationships, and return those that travel."""
        nodes = self._read_heads(ids)
        new = {node.id: node for node in nodes if node.id not in self._whole}
        self._whole.update(new)
        self.stale += (node.id for node in new.values() if node.recorded and node.recorded != node.name)
        links: list[Any] = self._call.rows(_LINKS, ids=[id for id in new if new[id].name]) if new else []
        self._read_heads({link[2] for link in links} | {one[1] for node in new.values() for one in node.stored})
        for start, type, end, id, values in links:
            if name := self._heads[end].name:
                new[start].links.setdefault((type, name), []).append((id, values))
        for node in checked(new.values()):
            if node.name and node.name == node.recorded:
                ends = ((one, self._recorded(one[1])) for one in node.stored)
                node.record = frozenset(Entry(one[0], end, *one[2:]) for one, end in ends if end or one[1] < 0)
            if node.name and (node.name not in self.named or node.record):
                self.named[node.name] = node
        return [node for node in nodes if node.name]

    def _recorded(self, id: int) -> Name:
        node = self._heads.get(id)
        return node.name if node and node.name == node.recorded else b""

    def _read_heads(self, ids: Iterable[int]) -> list[Node]:
        view, wanted = self._call.context.view, sorted(id for id in ids if id >= 0)
        slots = view.slots_of_ids(Element.NODE, np.array([id for id in wanted if id not in self._heads], np.int64))
        slots = slots[slots >= 0]
        values: list[dict[str, Any]] = [{} for _ in slots]
        for key, column in view.all_properties(Element.NODE, slots).items() if values else ():
            if key not in BOOKKEEPING or key in ("synced", "version"):
                for own, value in zip(values, column.values(), strict=True):
                    if value is not None:
                        own[key] = value
        for slot, id, own in zip(slots.tolist(), view.ids(Element.NODE, slots).tolist(), checked(values), strict=True):
            data, labels = own.pop("synced", None), view.node_labels(slot)
            member, recorded, entries = _read_stored(data)
            if member != self._state.member:
                recorded, entries = b"", []
            self._heads[id] = Node(id, labels, own, self._name(labels, own, bool(recorded)), recorded, entries)
        return [self._heads[id] for id in wanted if id in self._heads]

    def _name(self, labels: tuple[str, ...], values: dict[str, Any], is_recorded: bool) -> Name:
        label = next((label for label in KINDS if label in labels), None)
        if label is None or not all(key in values for key in KINDS[label]):
            return b""
        is_ours = is_recorded or {"Memory": "key", "Session": "last"}.get(label, KINDS[label][0]) in values
        value, space = values[KINDS[label][0]], values.get("space", "")
        is_named = is_ours and isinstance(value, str) and isinstance(space, str) and self._state.has(space)
        return name_of(label, value, space) if is_named else b""

    def write(self, records: Mapping[Name, Record], machines: Mapping[str, tuple[str, int]]) -> list[int]:
        """Make nodes say what their records say, and return those that changed. Ends must exist or be among them."""
        call, changed = self._call, list[int]()
        self._adopt_sessions(records.keys() - self.named.keys())
        new: dict[tuple[str, ...], list[Node]] = defaultdict(list)
        rows: list[Any] = []
        for name, record in checked(sorted(records.items())):
            node, cells = self.named.get(name), cells_of(record)
            labels, values = stored(cells)
            if node is None:
                if "copy_of" in values and (editors := values.get("edited_on")):
                    values["received_from"] = editors[0] if editors[0] != self._state.machine else None
                elif (author := winners(record).get(BORN)) and author.store != self._state.store:
                    values["received_from"] = machines.get(author.store, (author.store,))[0]
                self.named[name] = Node(-1, tuple(labels), values, name, b"", [])
                new[tuple(labels)].append(self.named[name])
            elif cells != (before := said(node.labels, node.values)):
                rows.append([node.id, _difference(node, stored(before)[1], values)])
                changed.append(node.id)
                if {*labels} != {*node.labels}:
                    call.rows(_RELABEL, id=node.id, old=list(node.labels), new=labels)
        if new:
            in_spaces = any(node.values.get("space") for some in new.values() for node in some)
            (make_schema_of_spaces if in_spaces else make_schema)(call)
        if rows:
            call.rows(f"{_NODE} SET n += row[1]", rows=rows)
        for labels, nodes in new.items():
            created: list[Any] = call.rows(_CREATE, labels=list(labels), rows=[node.values for node in nodes])
            for node, (id,) in zip(nodes, created, strict=True):
                node.id = id
                changed.append(id)
        return [*changed, *self._link(records)]

    def _adopt_sessions(self, names: set[Name]) -> None:
        """Find sessions that have lost all their memories, and so look like those of another program."""
        if ids := [value for label, value, _ in map(parts, names) if label == "Session"]:
            for node in self._read_heads(_value(self._call.rows(_FIND.format("Session", "id"), values=ids))):
                if (name := self._name(node.labels, node.values, is_recorded=True)) in names:
                    node.name, self.named[name] = name, node

    def _link(self, records: Mapping[Name, Record]) -> set[int]:
        new: dict[str, list[Any]] = defaultdict(list)
        old, changed = list[int](), set[int]()
        for name, record in records.items():
            node = self.named[name]
            wanted = {cell: _decoded(entry.value) for cell, entry in winners(record).items() if cell[1]}
            for cell in sorted(wanted.keys() | node.links.keys()):
                there = node.links.get(cell, [])
                if sorted((values for _, values in there), key=encode) != wanted.get(cell, []):
                    old += (id for id, _ in there)
                    new[cell[0]] += ([node.id, self.named[cell[1]].id, values] for values in wanted.get(cell, ()))
                    changed.add(node.id)
                    if cell[0] in ("SUPERSEDES", "IN_SESSION") and cell[1] in self.named:
                        changed.add(self.named[cell[1]].id)
        if old:
            self._call.rows(_UNLINK, ids=old)
        for type, rows in new.items():
            self._call.rows(_LINK, type=type, rows=rows)
        return changed

    def save(self, records: Mapping[Name, Record]) -> None:
        """Store records with their nodes, and remove the stale ones."""
        rows: list[Any] = [[id, None] for id in self.stale if not self._heads[id].name]
        self.find(entry.end for record in records.values() for entry in record if entry.end)
        for name, record in checked(records.items()):
            entries = [(one.field, self.named[one.end].id if one.end else -1, *one[2:]) for one in sorted(record)]
            rows.append([self.named[name].id, msgspec.msgpack.encode((self._state.member, name, entries))])
        if rows:
            self._call.rows(f"{_NODE} SET n.synced = row[1]", rows=rows)


def _difference(node: Node, before: Mapping[str, Any], after: Mapping[str, Any]) -> dict[str, Any]:
    """Return the properties to set. Derived ones start again, and local ones stay."""
    keys = {*before, *after, *DERIVED}
    values = {key: after.get(key) for key in keys if after.get(key) != node.values.get(key)}
    if "Memory" in node.labels:
        values["version"] = node.values.get("version", 1) + 1
    return values | (STALE_VECTORS if "content" in values else {})


def claim_of(record: Record) -> dict[str, Any]:
    """Return the claim that counts in a record."""
    return _decoded(winners(record)[CLAIM].value)
