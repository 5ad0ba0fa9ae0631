"""Read and write the nodes that travel. Each keeps its record in the property ``synced``, so erasure takes both.

A stored record names the ends of relationships by their local ids: a name would outlast the erasure of its node.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Container, Iterable, Mapping
from functools import cache
from itertools import batched
from typing import Any, Final, NamedTuple

import msgspec
import numpy as np

from memoradb.core.columnar.columns import IntArray
from memoradb.core.concurrency.pieces import checked, slices
from memoradb.core.encoding.serde import decode, encode
from memoradb.storage.view import Element, GraphView

from ..call import Call
from ..graph.said import DERIVED, inferred_in, said, stored
from ..graph.separating import make_schema_of_spaces
from ..model.cues import make_cue_index, with_stale_vectors
from ..model.former import FORMER
from ..schema import BOOKKEEPING, RENEWED, REQUIRED, make_schema
from . import undecided
from .records import BORN, CLAIM, EMPTY, PIECE_NODES, Cell, Entry, Name, Record, winners
from .state import State
from .versions import Replaced

NAMED: Final = ("Session", "Entity", "Concept", "Predicate", "MemoryProject")
"""The labels whose nodes any store can create again, since a name identifies them."""
KINDS: Final = {label: REQUIRED[label] for label in ("Memory", "Episode", "Trace", "Step", "ToolCall", *NAMED)}
"""The labels that travel, with the properties that their nodes have. The first identifies a node within its space."""

_ANY: Final = "|".join(KINDS)
_ALL: Final = f"MATCH (n:{_ANY}) RETURN collect(id(n))"
_RECORDS: Final = f"MATCH (n:{_ANY}) WHERE n.synced IS NOT NULL RETURN collect(id(n)), collect(n.synced)"
_COUNT: Final = f"""\
MATCH (n:{_ANY}) WHERE n.synced IS NOT NULL AND (coalesce(n.space, '') IN $spaces) = $listed RETURN count(n)"""
_FIND: Final = "MATCH (n:{}) WHERE n.{} IN $values RETURN collect(id(n))"
_LINKS: Final = """\
UNWIND $ids AS id MATCH (n)-[r]->(end) WHERE id(n) = id AND type(r) <> 'NEXT' AND r.inferred IS NULL
RETURN id, type(r), id(end), id(r), properties(r)"""
_NODE: Final = "UNWIND $rows AS row MATCH (n) WHERE id(n) = row[0]"
_CREATE: Final = "UNWIND $rows AS row CREATE (n:$($labels)) SET n = row RETURN id(n)"
_RELABEL: Final = "MATCH (n) WHERE id(n) = $id REMOVE n:$($old) SET n:$($new)"
_UNLINK: Final = "UNWIND $ids AS id MATCH ()-[r]->() WHERE id(r) = id DELETE r"
_LINK: Final = f"{_NODE} MATCH (end) WHERE id(end) = row[1] CREATE (n)-[r:$($type)]->(end) SET r = row[2]"

_NO_NODE: Final = -1
"""In place of an id: the end of a property's entry."""


class _StoredEntry(msgspec.Struct, array_like=True, forbid_unknown_fields=True, gc=False):
    """An ``Entry`` whose end is a local id. The order of the fields is the stored format."""

    field: str
    end_id: int
    rank: int
    time_us: int
    store: str
    number: int
    value: bytes


class _StoredRecord(msgspec.Struct, array_like=True, omit_defaults=True, forbid_unknown_fields=True):
    """The property ``synced``. The order of the fields is the stored format."""

    member: str
    name: Name
    entries: list[_StoredEntry]
    replaced: dict[int, int] = {}


_NO_RECORD: Final = _StoredRecord("", b"", [])
_ENCODER: Final = msgspec.msgpack.Encoder()
_DECODER: Final = msgspec.msgpack.Decoder(_StoredRecord)


def _read_record(value: Any, member: str) -> _StoredRecord:
    """Decode the property ``synced``. If another group wrote it, only its replaced values count."""
    if not isinstance(value, bytes):
        return _NO_RECORD
    try:
        record = _DECODER.decode(value)
    except msgspec.DecodeError:  # plain MemQL can write anything there
        return _NO_RECORD
    return record if record.member == member else _StoredRecord("", b"", [], record.replaced)


class NameParts(NamedTuple):
    """What a ``Name`` encodes."""

    label: str
    value: str
    space: str


def name_of(label: str, value: str, space: str) -> Name:
    """Return the name under which a node travels."""
    return encode([label, value, space])


def parts(name: Name) -> NameParts:
    """Return the label, identifying value and space in a name."""
    return NameParts(*map(str, decoded(name)))


def decoded(data: bytes) -> Any:
    """Decode a name or an entry's value, whose type the caller knows."""
    return decode(data)


def claim_of(record: Record) -> dict[str, Any]:
    """Return the claim that counts in a record."""
    return decoded(winners(record)[CLAIM].value)


def cells_of(record: Record, read: Callable[[bytes], Any] = decode) -> dict[str, Any]:
    """Return the values that count in a record, apart from relationships."""
    return {field: read(entry.value) for (field, end), entry in winners(record).items() if field and not end}


def all_ids(call: Call) -> list[int]:
    """Return the ids of the nodes with a label that travels."""
    return _value(call.rows(_ALL))


def count_records(call: Call, state: State) -> int:
    """Return the number of nodes with a record in a group's spaces."""
    is_listed = state.spaces is not None
    return _value(call.rows(_COUNT, spaces=state.spaces if is_listed else state.excluded, listed=is_listed))


class Survey:
    """The stored records of a group without their nodes, which is far less to read."""

    def __init__(self, call: Call, state: State) -> None:
        rows: list[Any] = call.rows(_RECORDS)
        self._member = state.member
        self._stored = dict(zip(*rows[0], strict=True))  # kept encoded: so many objects would wake the collector
        names = {id: _read_record(value, state.member).name for id, value in checked(self._stored.items())}
        self.names = {id: name for id, name in names.items() if name}

    def differing(self, records: Mapping[Name, list[Entry]]) -> set[Name]:
        """Return the nodes whose records are not those of a base."""
        names = set(records)
        for id, name in checked(self.names.items()):
            entries = [
                (e.field, self.names.get(e.end_id, b""), e.rank, e.time_us, e.store, e.number, e.value)
                for e in _read_record(self._stored[id], self._member).entries
            ]
            if entries == records.get(name):
                names.discard(name)
            else:
                names.add(name)
        return names


def _value(rows: list[Any]) -> Any:
    return rows[0][0]


class _Link(msgspec.Struct):
    """A relationship as it was read."""

    id: int
    values: dict[str, Any]


def _cell_value(links: Iterable[_Link]) -> list[dict[str, Any]]:
    """Return the properties of parallel relationships, in an order that all stores agree on."""
    return sorted((link.values for link in links), key=encode)


class Node(msgspec.Struct):
    """A node as it was read."""

    id: int
    labels: tuple[str, ...]
    values: dict[str, Any]
    name: Name
    """Empty if the node does not travel."""
    recorded: Name
    """The name in its record; empty if it has none of this group."""
    stored: list[_StoredEntry]
    replaced: Replaced = {}
    record: Record = EMPTY
    links: dict[Cell, list[_Link]] = {}
    """Its relationships to nodes that travel."""

    def cells(self) -> dict[Cell, Any]:
        """Return what the node says now."""
        cells: dict[Cell, Any] = {(field, b""): value for field, value in said(self.labels, self.values).items()}
        for cell, links in self.links.items():
            cells[cell] = _cell_value(links)
        cells[BORN] = None
        return cells


class Nodes:
    """The nodes of one group that a round has read. It is not valid after other writes than its own."""

    def __init__(self, call: Call, state: State) -> None:
        self._call = call
        self._state = state
        self._heads: dict[int, Node] = {}
        """The nodes whose properties were read."""
        self._whole: set[int] = set()
        """The nodes that ``read`` has completed."""
        self._sought: set[Name] = set()
        self._is_all = False
        self.named: dict[Name, Node] = {}
        """The nodes whose records and relationships were read too. Of several with one name, one stands for all."""
        self.stale: list[int] = []
        """The nodes with a record of this group that no longer describes them."""

    def record(self, name: Name) -> Record:
        """Return the stored record of a node that was read, or an empty one."""
        return self.named[name].record if name in self.named else EMPTY

    def ids(self, names: Iterable[Name]) -> list[int]:
        """Return the ids of those of these nodes that were read."""
        return [self.named[name].id for name in names if name in self.named]

    def read_all(self) -> None:
        """Read every node of the group."""
        if not self._is_all:
            self._is_all = True
            self.read(all_ids(self._call))

    def find(self, names: Iterable[Name]) -> None:
        """Read the nodes with these names."""
        if self._is_all:
            return
        wanted: dict[str, list[str]] = defaultdict(list)
        for name in set(names) - self._sought:
            if not self.record(name):
                label, value, _ = parts(name)
                wanted[label].append(value)
                self._sought.add(name)
        for label, values in wanted.items():
            self.read(self._look_up(label, values))

    def _look_up(self, label: str, values: list[str]) -> list[int]:
        """Return the ids of the nodes with these identifying values, in any space."""
        return _value(self._call.rows(_FIND.format(label, KINDS[label][0]), values=values))

    def read(self, ids: Iterable[int]) -> list[Node]:
        """Read nodes with their records and relationships, and return those that travel."""
        nodes = self._read_heads(ids)
        new = [node for node in nodes if node.id not in self._whole]
        self._whole.update(node.id for node in new)
        if new:
            self._read_links(new)
        for node in checked(new):
            if node.recorded and node.recorded != node.name:
                self.stale.append(node.id)
            elif node.recorded:
                node.record = self._with_names(node.stored)
            if node.name and (node.name not in self.named or node.record):
                self.named[node.name] = node
        return [node for node in nodes if node.name]

    def _read_links(self, nodes: list[Node]) -> None:
        """Read the relationships of nodes, and the properties of all ends that these or their records have."""
        rows: list[Any] = self._call.rows(_LINKS, ids=[node.id for node in nodes if node.name])
        ends = {end for _, _, end, _, _ in rows}
        for node in nodes:
            ends.update(entry.end_id for entry in node.stored)
        self._read_heads(ends)
        for start, type, end, id, values in rows:
            if end_name := self._heads[end].name:
                self._heads[start].links.setdefault((type, end_name), []).append(_Link(id, values))

    def _with_names(self, stored_entries: list[_StoredEntry]) -> Record:
        """Return a stored record as it travels. A relationship is left out if its end is gone or has a new name."""
        entries: list[Entry] = []
        for entry in stored_entries:
            node = self._heads.get(entry.end_id)
            end = node.name if node and node.name == node.recorded else b""
            if end or entry.end_id < 0:
                entries.append(
                    Entry(entry.field, end, entry.rank, entry.time_us, entry.store, entry.number, entry.value)
                )
        return frozenset(entries)

    def _read_heads(self, ids: Iterable[int]) -> list[Node]:
        """Read the labels and properties of nodes, and return those that exist."""
        view = self._call.context.view
        wanted = sorted(id for id in ids if id >= 0)
        unread = np.array([id for id in wanted if id not in self._heads], np.int64)
        slots = view.slots_of_ids(Element.NODE, unread)
        slots = slots[slots >= 0]
        existing = view.ids(Element.NODE, slots).tolist()
        for slot, id, values in zip(slots.tolist(), existing, checked(_properties(view, slots)), strict=True):
            labels = view.node_labels(slot)
            record = _read_record(values.pop("synced", None), self._state.member)
            name = b"" if undecided.is_waiting(values) else self._name(labels, values, is_recorded=bool(record.name))
            self._heads[id] = Node(id, labels, values, name, record.name, record.entries, record.replaced)
        return [self._heads[id] for id in wanted if id in self._heads]

    def _name(self, labels: tuple[str, ...], values: dict[str, Any], is_recorded: bool) -> Name:
        """Return the name under which a node travels, or an empty one if it does not."""
        label = next((label for label in KINDS if label in labels), None)
        if label is None or not all(key in values for key in KINDS[label]):
            return b""
        # Other programs use these two labels too, but without the property that the memory layer adds.
        added = {"Memory": "key", "Session": "last"}.get(label)
        if added and added not in values and not is_recorded:
            return b""
        value = values[KINDS[label][0]]
        space = values.get("space", "")
        if isinstance(value, str) and isinstance(space, str) and self._state.has(space):
            return name_of(label, value, space)
        return b""

    def write(self, records: Mapping[Name, Record], machines: Mapping[str, tuple[str, int]]) -> list[int]:
        """Make nodes say what their records say, and return those that changed. Ends must exist or be among them."""
        self._adopt_sessions(records.keys() - self.named.keys())
        new: list[Name] = []
        differences: dict[int, dict[str, Any]] = {}
        for name in checked(sorted(records)):
            if (node := self.named.get(name)) is None:
                new.append(name)
            elif (cells := cells_of(records[name])) != said(node.labels, node.values):
                labels, values = stored(cells)
                differences[node.id] = _difference(node, values)
                if set(labels) != set(node.labels):
                    self._call.rows(_RELABEL, id=node.id, old=list(node.labels), new=labels)
        if any(parts(name).space for name in checked(new)):
            make_schema_of_spaces(self._call)
        elif new:
            make_schema(self._call)
        if differences:
            self._call.rows(f"{_NODE} SET n += row[1]", rows=[[id, values] for id, values in differences.items()])
        for some in slices(new, PIECE_NODES):
            self._create({name: records[name] for name in some}, machines)
        make_cue_index(self._call)
        relinked = self._link(records)
        return [*differences, *self.ids(new), *relinked]

    def _origin(
        self, record: Record, values: Mapping[str, Any], machines: Mapping[str, tuple[str, int]]
    ) -> dict[str, Any]:
        """Return the property that names the machine from which a new node came, if that is another one."""
        editors = values.get("edited_on")
        if "copy_of" in values and editors:  # any store may have made the copy, so the author of its text counts
            return {"received_from": editors[0] if editors[0] != self._state.machine else None}
        birth = max((entry for entry in record if entry.cell == BORN), default=None)
        if birth is None or birth.store == self._state.store:
            return {}
        machine, _ = machines.get(birth.store, (birth.store, 0))
        return {"received_from": machine}

    def waiting_among(self, names: Container[Name]) -> list[undecided.Waiting]:
        """Return the undecided nodes that would have one of these names."""
        waiting = {node.node: node for node in undecided.waiting(self._call)}
        nodes = self._read_heads(waiting)
        return [waiting[node.id] for node in nodes if self._name(node.labels, node.values, is_recorded=True) in names]

    def _adopt_sessions(self, names: set[Name]) -> None:
        """Find sessions that have lost all their memories, and so look like those of another program."""
        sessions = [value for label, value, _ in map(parts, names) if label == "Session"]
        if not sessions:
            return
        for node in self._read_heads(self._look_up("Session", sessions)):
            name = self._name(node.labels, node.values, is_recorded=True)
            if name in names:
                node.name = name
                self.named[name] = node

    def _create(self, records: Mapping[Name, Record], machines: Mapping[str, tuple[str, int]]) -> None:
        """Create nodes, with one statement for each set of labels. ``named`` gets them without their properties."""
        read = cache(decode)  # most values are repeated, and the transaction then holds each of them once
        batches: dict[tuple[str, ...], dict[Name, dict[str, Any]]] = defaultdict(dict)
        for name, record in checked(records.items()):
            labels, values = stored(cells_of(record, read))
            batches[tuple(labels)][name] = values | self._origin(record, values, machines)
        for labels, batch in batches.items():
            rows: list[Any] = self._call.rows(_CREATE, labels=list(labels), rows=list(batch.values()))
            for name, (id,) in zip(batch, rows, strict=True):
                self.named[name] = Node(id, labels, {}, name, recorded=b"", stored=[])

    def _link(self, records: Mapping[Name, Record]) -> set[int]:
        """Replace the relationships that differ from the records, and return the nodes that this affects."""
        obsolete: list[int] = []
        new: dict[str, list[Any]] = defaultdict(list)
        changed: set[int] = set()
        for name, record in records.items():
            node = self.named[name]
            links = frozenset(entry for entry in record if entry.end)
            wanted = {cell: decoded(entry.value) for cell, entry in winners(links).items()}
            for cell in sorted(wanted.keys() | node.links.keys()):
                present = node.links.get(cell, [])
                if _cell_value(present) == wanted.get(cell, []):
                    continue
                type, end = cell
                obsolete.extend(link.id for link in present)
                new[type].extend([node.id, self.named[end].id, values] for values in wanted.get(cell, ()))
                changed.add(node.id)
                if type in ("SUPERSEDES", "IN_SESSION"):  # something is derived for the ends of these
                    changed.update(self.ids([end]))
        if obsolete:
            self._call.rows(_UNLINK, ids=obsolete)
        for type, rows in new.items():
            for some in slices(rows, PIECE_NODES):
                self._call.rows(_LINK, type=type, rows=some)
        return changed

    def find_ends(self, records: Iterable[Record]) -> None:
        """Read the nodes that the relationships in these records lead to."""
        ends: list[Name] = []
        for record in records:
            ends.extend(entry.end for entry in record if entry.end)
        self.find(ends)

    def save(self, records: Iterable[tuple[Name, Record]], replaced: Mapping[Name, Replaced]) -> None:
        """Store records with their nodes, and remove the stale ones. It holds few of the records at once."""
        self._set_records([[id, None] for id in self.stale if not self._heads[id].name])
        buffer = bytearray()  # the result of a plain `encode` keeps the spare room with which it has grown
        for some in batched(records, PIECE_NODES, strict=False):
            self.find_ends(record for _, record in some)
            rows: list[Any] = []
            for name, record in checked(some):
                entries = [self._with_id(entry) for entry in sorted(record)]
                counts = dict(replaced.get(name, self.named[name].replaced))
                _ENCODER.encode_into(_StoredRecord(self._state.member, name, entries, counts), buffer)
                rows.append([self.named[name].id, bytes(buffer)])
            self._set_records(rows)

    def _set_records(self, rows: list[Any]) -> None:
        if rows:
            self._call.rows(f"{_NODE} SET n.synced = row[1]", rows=rows)

    def _with_id(self, entry: Entry) -> _StoredEntry:
        end_id = self.named[entry.end].id if entry.end else _NO_NODE
        return _StoredEntry(entry.field, end_id, entry.rank, entry.time_us, entry.store, entry.number, entry.value)


def _properties(view: GraphView, slots: IntArray) -> list[dict[str, Any]]:
    """Return each node's properties, with only the bookkeeping that a round needs."""
    properties: list[dict[str, Any]] = [{} for _ in slots]
    if not properties:
        return properties
    for key, column in view.all_properties(Element.NODE, slots).items():
        if key not in BOOKKEEPING or key in ("synced", "version"):
            for values, value in zip(properties, column.values(), strict=True):
                if value is not None:
                    values[key] = value
    return properties


def _difference(node: Node, after: Mapping[str, Any]) -> dict[str, Any]:
    """Return the properties to set. Derived ones start again, and local ones stay."""
    _, before = stored(said(node.labels, node.values))
    keys = {*before, *after, *DERIVED}
    values = {key: after.get(key) for key in keys if after.get(key) != node.values.get(key)}
    if told := [name for name in inferred_in(node.values) if name in after]:  # these are no longer merely inferred
        values["inferred"] = [entry for entry in node.values["inferred"] if entry.partition("=")[0] not in told] or None
    is_recovery = before.get(FORMER) != after.get(FORMER) and before | {FORMER: None} == {**after, FORMER: None}
    differing = {key for key in (*before, *after) if before.get(key) != after.get(key)}
    is_relocation = bool(differing) and differing <= RENEWED
    if "Memory" in node.labels and not (is_recovery or is_relocation):
        values["version"] = node.values.get("version", 1) + 1
    return with_stale_vectors(values)
