"""Read JSON as an import source: nodes and relationships in APOC's format, or tables of plain objects.

    {"type":"node","id":"0","labels":["Person"],"properties":{"name":"Ana"}}
    {"type":"relationship","id":"0","label":"KNOWS","properties":{"since":2020},"start":{"id":"0"},"end":{"id":"1"}}

Records may come in any order, so the files are read twice: for nodes, then for relationships. ``typed_json`` decodes
the values. APOC exports dates as plain strings, and they are imported as strings.

In APOC's export of a query, a record is a result row. Its nodes and relationships, at any depth, are imported once.
"""

from __future__ import annotations

import json
import os
import re
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import replace
from functools import partial
from typing import Any, Final

from memoradb.core.errors import ArgumentError, ConfigurationError, MemoraDBError
from memoradb.core.values import Value

from ..files import blocks
from ..files.blocks import size_of
from ..files.charsets import find_encoding
from ..files.file_groups import label_for, label_of, split_object
from ..files.foreign import check_record
from ..files.identity import file_identity
from ..hints import no_effect
from ..loading.bad_rows import BadRow
from ..mapping.header import Header
from ..mapping.mapper import with_ids
from ..mapping.rows import NodeRows, RelationshipRows, choice_of
from ..planning.links import NO_LINKS, Links
from ..readers.json.files import Records, head_of, members_of, read_records, read_tables, whole_value
from ..readers.json.reader import JsonTable
from ..readers.json.records import BadRecord, Record, bad_row, column_runs, parsed, properties_of, rejected
from ..readers.json.shapes import Member, inner_graph, is_table_set, node_link_records
from ..values.columns import check_name, named
from ..values.ids import Keys
from ..values.options import NO_OPTIONS, ValueOptions
from .tables import LinkedSource

Groups = Sequence[tuple[tuple[str, ...], Sequence[str]]]
"""The labels or the type, and the files, of each table."""

_NESTED: Final = frozenset((dict, list))
_KINDS: Final = ("node", "relationship")
_NO_ELEMENT: Final = 'neither "type": "node" nor "relationship" (plain objects need a label: --label)'
_ELEMENT: Final = re.compile(rb'"type"\s*:\s*"(?:node|relationship)"|"rels"\s*:')
_NODE_LINK: Final = re.compile(rb'"(?:nodes|links|edges)"\s*:\s*\[')
_NOTES_MAX: Final = 100
"""Maximum notes per import; every record could otherwise add some."""


class JsonLines(LinkedSource):
    """The import ``Source`` for JSON."""

    def __init__(
        self,
        paths: Sequence[str],
        labels: tuple[str, ...] = (),
        options: ValueOptions = NO_OPTIONS,
        encoding: str | None = None,
        nodes: Groups = (),
        relationships: Groups = (),
        links: Links = NO_LINKS,
    ) -> None:
        """Prepare to read the files.

        Args:
            paths: the files. Those that hold graphs share one id space.
            labels: if not empty, every object is a node with these labels. Plain objects default to their table's name.
            options: how values are read and ids are stored.
            encoding: the encoding of files that are not Unicode.
            nodes: tables of plain objects that are nodes, whether or not ``paths`` has them too.
            relationships: likewise, those that are relationships.
            links: how the tables are linked.
        """
        for label in labels:
            check_name(label, "A label")
        self._labels = labels
        self._options, self._id_property = options, options.id_property
        self._encoding = encoding
        self.notes: list[str] = []
        self._graphs: dict[str, Records | None] = {}
        """The files of APOC's records; those of nodes and links have the records that they were converted to."""
        self._members: dict[str, dict[str, list[Records]]] = {}
        """The records of the files that are sets of tables."""
        given = [
            (self._table(path, has_label=True), names, is_relationships)
            for is_relationships, groups in ((False, nodes), (True, relationships))
            for names, files in groups
            for path in files
        ]
        taken = {os.path.abspath(table.where) for table, _, _ in given}
        tables = [
            (table, names, False)
            for number, path in enumerate(paths)
            if os.path.abspath(path) not in taken
            for table, names in self._examine(path, f"{number}:" if len(paths) > 1 else "")
            if os.path.abspath(table.where) not in taken
        ]
        self.files = [(split_object(path) or (path,))[0] for path in paths]
        self.files += dict.fromkeys(table.file for table, _, _ in given if table.file not in self.files)
        if links.identity() and not (tables or given):
            raise ConfigurationError(f"{paths[0]} holds a graph; --key, --from and the like are for tables.")
        for name, is_given in (("--guess-links", links.guesses), ("--index", links.index)):
            if is_given and not (tables or given):
                self.notes.append(no_effect(name, "the files hold a graph"))
        links = replace(links, undecided=[] if labels else [table.where for table, _, _ in tables])
        tables += given
        is_linked = bool(given or links.identity() or links.matched or (links.undecided and len(tables) > 1))
        is_linked |= links.guesses or links.index or links.is_reviewed
        headers = [table.header(names, is_relationships, is_linked) for table, names, is_relationships in tables]
        groups: list[Sequence[str]] = [[table.where] for table, _, _ in tables[: len(tables) - len(given)]]
        groups += (files for _, files in (*nodes, *relationships) for _ in files)
        for header, files in zip(headers, groups, strict=True):
            header.files = files
        super().__init__(headers, links, self.notes.append, options)
        self.has_graphs = bool(self._graphs)
        # These are read in another order than the files. Other imports keep the identity that databases have stored.
        if given or self._members or (tables and self._graphs):
            self._linking.append([[os.path.basename(h.where), h.names, h.relationships] for h in headers])
        self.bytes = sum(h.origin.bytes for h in self._headers) + sum(
            2 * size_of(p) for p in paths if p in self._graphs
        )

    def _examine(self, path: str, id_prefix: str) -> list[tuple[JsonTable, tuple[str, ...]]]:
        """Return a file's tables with their labels. There are none if it holds APOC's records, or nodes and links."""
        if member := split_object(path):
            return [(self._table(path), self._labels or (label_for(member[1]),))]
        note, encoding = partial(self._note, path), self._encoding_of(path)
        head, labels = head_of(path, encoding), self._labels or (label_of(path),)
        is_object = head.lstrip().startswith(b"{")
        tree = whole_value(path, encoding) if is_object and _NODE_LINK.search(head) else None
        if records := node_link_records(inner_graph(tree, note), labels, id_prefix, note):
            texts = [json.dumps(record).encode() for record in records]
            self._graphs[path] = Records(path, texts, [1] * len(texts), size_of(path))
            if not self._labels:
                note(f"the nodes have the label `{labels[0]}` (--label sets this)")
            return []
        if not self._labels and ((b"{" not in head and b"[" not in head) or _ELEMENT.search(head)):
            self._graphs[path] = None
            return []
        members = members_of(path, encoding) if is_object and not self._labels else {}
        if not is_table_set(members, path, note):
            return [(self._table(path), labels)]
        names = [name for name, kind in members.items() if kind is Member.TABLE]
        return [(self._member(path, name), (label_for(name),)) for name in names]

    def _table(self, path: str, has_label: bool = False) -> JsonTable:
        if member := split_object(path):
            return self._member(*member, has_label)
        note = partial(self._note, path)
        records = partial(read_records, path, self._encoding_of(path), False, note)
        return JsonTable(path, path, size_of(path), records, has_label or bool(self._labels), note, self._options)

    def _member(self, file: str, name: str, has_label: bool = False) -> JsonTable:
        if file not in self._members:
            self._members[file] = read_tables(file, self._encoding_of(file))
        if (parts := self._members[file].get(name)) is None:
            raise ArgumentError(f"{file} has no table `{name}`; it has {named(self._members[file])}.")
        where, size = f"{file}{os.sep}{name}", sum(part.bytes for part in parts)
        note = partial(self._note, where)
        return JsonTable(file, where, size, parts.copy, has_label or bool(self._labels), note, self._options)

    def _encoding_of(self, path: str) -> str:
        return find_encoding(path, self._encoding, partial(self._note, path))

    def identity(self) -> list[object]:
        files = [file_identity(path) for path in self.files]
        return [
            "jsonl",
            blocks.BLOCK_BYTES,
            files,
            list(self._labels),
            self._id_property or "",
            *filter(None, [self._encoding]),
            *self._linking,
        ]

    def _parts(self, header: Header) -> Iterator[NodeRows | RelationshipRows]:
        return header.origin.parts(header)

    def nodes(self) -> Iterator[NodeRows]:
        yield from super().nodes()
        results = _ResultRows("node")
        for path in filter(self._graphs.__contains__, self.files):
            note = partial(self._note, path)
            for number, part in enumerate(self._records(path)):
                first = None if number else next((tree for _, _, tree in parsed(part)), None)
                if type(first) is dict and (remark := check_record(path, first, bool(self._labels))):
                    note(remark)
                yield from self._nodes(path, results.elements(path, parsed(part), note), part.bytes)
        for path, records in results.endpoints().items():
            yield from self._nodes(path, records, 0)

    def relationships(self) -> Iterator[RelationshipRows]:
        yield from super().relationships()
        results = _ResultRows("relationship")
        for path in filter(self._graphs.__contains__, self.files):
            for part in self._records(path):
                records = results.elements(path, parsed(part, _mentions_relationship), partial(self._note, path))
                yield from self._relationships(path, records, part.bytes)

    def _records(self, path: str) -> Iterator[Records]:
        if converted := self._graphs[path]:
            return iter([converted])
        return read_records(path, self._encoding_of(path), True, partial(self._note, path))

    def _note(self, path: str, text: str) -> None:
        if len(self.notes) < _NOTES_MAX and (note := f"{path}: {text}") not in self.notes:
            self.notes.append(note)

    def _properties(self, element: dict[str, Any]) -> dict[str, Value]:
        return properties_of(self._options.cleaned_members(_map(element)))

    def _nodes(self, path: str, records: Iterable[Record], size: int) -> Iterator[NodeRows]:
        lines: list[tuple[int, bytes]] = []
        rows: list[tuple[Any, tuple[str, ...], dict[str, Value]]] = []
        bad: list[BadRow] = []
        for line, raw, tree in records:
            try:
                if isinstance(tree, BadRecord):
                    raise tree
                rows.append((_id(tree.get("id")), _names(tree.get("labels") or ()), self._properties(tree)))
                lines.append((line, raw))
            except (BadRecord, MemoraDBError, RecursionError) as error:
                bad.append(rejected(path, line, raw, error))
        for first, stop, columns in column_runs([row[2] for row in rows], 0, len(rows)):
            part = rows[first:stop]
            labels, keys = choice_of([row[1] for row in part]), Keys.of_texts([row[0] for row in part])
            describe = partial(bad_row, path, lines[first:stop])
            last = stop == len(rows)
            found = NodeRows(len(part), labels, columns, "", keys, describe, size * last, bad * (not first))
            yield found if self._id_property is None else with_ids(found, self._id_property, False)

    def _relationships(self, path: str, records: Iterable[Record], size: int) -> Iterator[RelationshipRows]:
        lines: list[tuple[int, bytes]] = []
        rows: list[tuple[str, str | None, str | None, dict[str, Value]]] = []
        bad: list[BadRow] = []
        for line, raw, tree in records:
            if isinstance(tree, BadRecord):
                continue  # already reported by the node pass
            try:
                start, end = (_end(tree.get(which)) for which in ("start", "end"))
                (type,) = _names([tree.get("label") or ""])
                rows.append((type, start, end, self._properties(tree)))
                lines.append((line, raw))
            except (BadRecord, MemoraDBError) as error:
                bad.append(rejected(path, line, raw, error))
        for first, stop, columns in column_runs([row[3] for row in rows], 0, len(rows)):
            part = rows[first:stop]
            types = choice_of([(row[0],) for row in part])
            starts, ends = (Keys.of_texts([row[i] for row in part]) for i in (1, 2))  # pyright: ignore[reportArgumentType]
            share = size * (stop == len(rows))
            describe = partial(bad_row, path, lines[first:stop])
            yield RelationshipRows(
                len(part), types, columns, ("", starts), ("", ends), describe, share, bad * (not first)
            )


class _ResultRows:
    """Picks the nodes or the relationships from records, which may be the result rows of a query."""

    def __init__(self, kind: str) -> None:
        self._kind = kind
        self._seen: set[str] = set()
        self._endpoints: dict[str, tuple[str, Record]] = {}

    def elements(self, path: str, records: Iterable[Record], note: Callable[[str], None]) -> Iterator[Record]:
        """Yield the elements of this kind, and the bad records."""
        for record in records:
            line, raw, tree = record
            if type(tree) is not dict or (kind := tree.get("type")) == self._kind:
                yield record
            elif kind not in _KINDS:
                if not (found := _nested_elements(tree)):
                    yield (
                        line,
                        raw,
                        BadRecord(_NO_ELEMENT),
                    )
                    continue
                note("the records are rows of a query; values other than nodes and relationships are left out")
                for element in found:
                    if element["type"] != self._kind:
                        for end in (element.get("start"), element.get("end")):
                            if type(end) is dict:
                                self._endpoints.setdefault(str(end.get("id")), (path, (line, raw, end)))
                    elif (identity := str(element["id"])) not in self._seen:
                        self._seen.add(identity)
                        yield line, raw, element

    def endpoints(self) -> dict[str, list[Record]]:
        """Return, by file, the nodes that result rows held only as endpoints of relationships."""
        found: dict[str, list[Record]] = {}
        for identity, (path, record) in self._endpoints.items():
            if identity not in self._seen:
                found.setdefault(path, []).append(record)
        return found


def _nested_elements(row: dict[str, Any]) -> list[dict[str, Any]]:
    found: list[dict[str, Any]] = []
    waiting: list[Any] = [row]
    while waiting:
        item = waiting.pop()
        if type(item) is dict and item.get("type") in _KINDS and "id" in item:
            found.append(item)
        elif type(item) in _NESTED:
            waiting.extend(reversed(item.values() if type(item) is dict else item))
    return found


def _mentions_relationship(raw: bytes) -> bool:
    """Cheaply rule out lines that cannot be relationships. Lines with Unicode escapes must still be parsed."""
    return b"relationship" in raw or b"\\u" in raw


def _id(value: Any) -> str | None:
    if value is None or type(value) in (str, int):
        return None if value is None else str(value)
    raise BadRecord(f"an id is a string or an integer, not {value!r}")


def _end(value: Any) -> str | None:
    return _id(value.get("id") if isinstance(value, dict) else value)


def _names(values: Any) -> tuple[str, ...]:
    if isinstance(values, (list, tuple)) and all(type(v) is str for v in values):
        return tuple(values)
    raise BadRecord(f"labels are a list of strings, not {values!r}")


def _map(tree: dict[str, Any]) -> dict[str, Any]:
    found = tree.get("properties")
    if found is None:
        return {}
    if type(found) is not dict:
        raise BadRecord("`properties` is not an object")
    return found
