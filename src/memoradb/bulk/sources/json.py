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

from memoradb.core.errors import ConfigurationError, MemoraDBError
from memoradb.core.values import Value

from ..files.file_groups import label_for, label_of, split_object
from ..files.foreign import check_record
from ..files.text_blocks import size_of
from ..hints import Use, no_effect
from ..mapping.header import Group
from ..mapping.rows import NodeRows, RelationshipRows, with_ids
from ..planning.links import Links
from ..readers.json.files import Records, head_of, members_of, read_records, whole_value
from ..readers.json.reader import JsonReader
from ..readers.json.records import BadRecord, Record, bad_row, column_runs, parsed, properties_of, rejected
from ..readers.json.shapes import Member, inner_graph, is_table_set, node_link_records
from ..readers.table import Expectation, Table
from ..values.bad_row import BadRow
from ..values.choices import choice_of
from ..values.columns import check_name
from ..values.ids import Keys
from ..values.options import ValueOptions
from .identity import json_identity, json_tables
from .tables import headers_in, source_by_options

_NESTED: Final = frozenset((dict, list))
_KINDS: Final = ("node", "relationship")
_ELEMENT: Final = re.compile(rb'"type"\s*:\s*"(?:node|relationship)"|"rels"\s*:')
_NODE_LINK: Final = re.compile(rb'"(?:nodes|links|edges)"\s*:\s*\[')


class JsonSource:
    """The import ``Source`` for files of JSON, each of which holds tables or a graph."""

    def __init__(
        self,
        paths: Sequence[str],
        labels: tuple[str, ...],
        groups: Sequence[Group],
        options: ValueOptions,
        links: Links,
    ) -> None:
        """Prepare to read the files.

        Args:
            paths: the files. Those that hold graphs share one id space.
            labels: if not empty, every object is a node with these labels. Plain objects default to their table's name.
            groups: tables of plain objects that are nodes or relationships, whether or not ``paths`` has them too.
            options: how values are read and ids are stored.
            links: how the tables are linked.
        """
        for label in labels:
            check_name(label, "A label")
        self._labels = labels
        self._options = options
        self._reader = reader = JsonReader(options)
        self._graphs: dict[str, Records | None] = {}
        """The files of APOC's records; those of nodes and links have the records that they were converted to."""
        given = [(group, reader.open(group.files, Expectation())) for group in groups]
        taken = {os.path.abspath(table.where) for _, tables in given for table in tables}
        found: list[tuple[Group, list[Table]]] = []
        for number, path in enumerate(paths):
            if os.path.abspath(path) in taken:
                continue
            for table, names in self._examine(path, f"{number}:" if len(paths) > 1 else ""):
                if os.path.abspath(table.where) not in taken:
                    found.append((Group([table.where], names, relationships=False), [table]))
        self.files = [(split_object(path) or (path,))[0] for path in paths]
        given_files = reader.files_behind([file for group in groups for file in group.files])
        self.files += [file for file in given_files if file not in self.files]
        if not (found or given):
            self._refuse_links(paths, links)

        links = replace(links, undecided=[] if labels else [group.files[0] for group, _ in found])
        is_linked = given or links.identity() or links.matched or len(links.undecided) > 1
        reader.is_examined = bool(is_linked or links.guesses or links.index or links.is_update or links.is_reviewed)
        opened = [(group, headers_in(group, tables, is_examined=reader.is_examined)) for group, tables in found + given]
        self.tables = source_by_options(reader, opened, links)
        if given or reader.arrays or (found and self._graphs):
            self.tables.linking.append(json_tables(opened, self.tables.mappings))
        self.bytes = self.tables.bytes + sum(2 * size_of(path) for path in paths if path in self._graphs)

    @property
    def has_graphs(self) -> bool:
        """Whether some file holds a graph, which no plan describes."""
        return bool(self._graphs)

    @property
    def notes(self) -> Sequence[str]:
        return self._reader.notes

    def _refuse_links(self, paths: Sequence[str], links: Links) -> None:
        """Answer the options for tables, since all files hold graphs."""
        if links.identity():
            problem = f"{paths[0]} holds a graph; {Use('key')}, {Use('source')} and the like are for tables."
            raise ConfigurationError(problem)
        for name, is_given in (("guess_links", links.guesses), ("index", links.index)):
            if is_given:
                self._reader.note(no_effect(Use(name, True), "the files hold a graph"))

    def _examine(self, path: str, id_prefix: str) -> list[tuple[Table, tuple[str, ...]]]:
        """Return a file's tables with their labels. There are none if it holds APOC's records, or nodes and links."""
        open_table = partial(self._reader.table, is_named=bool(self._labels))
        if member := split_object(path):
            return [(open_table(path), self._labels or (label_for(member[1]),))]
        note, encoding = partial(self._reader.note_on, path), self._reader.encoding_of(path)
        head, labels = head_of(path, encoding), self._labels or (label_of(path),)
        is_object = head.lstrip().startswith(b"{")
        tree = whole_value(path, encoding) if is_object and _NODE_LINK.search(head) else None
        if records := node_link_records(inner_graph(tree, note), labels, id_prefix, note):
            texts = [json.dumps(record).encode() for record in records]
            self._graphs[path] = Records(path, texts, [1] * len(texts), size_of(path))
            if not self._labels:
                note(f"the nodes have the label `{labels[0]}` ({Use('label')} sets this)")
            return []
        if not self._labels and ((b"{" not in head and b"[" not in head) or _ELEMENT.search(head)):
            self._graphs[path] = None
            return []
        members = members_of(path, encoding) if is_object and not self._labels else {}
        if not is_table_set(members, path, note):
            return [(open_table(path), labels)]
        names = [name for name, kind in members.items() if kind is Member.TABLE]
        return [(self._reader.array(path, name, bool(self._labels)), (label_for(name),)) for name in names]

    def identity(self) -> list[object]:
        return [*json_identity(self._reader, self.files, self._labels), *self.tables.linking]

    def nodes(self) -> Iterator[NodeRows]:
        yield from self.tables.nodes()
        results = _ResultRows("node")
        for path in filter(self._graphs.__contains__, self.files):
            note = partial(self._reader.note_on, path)
            for number, part in enumerate(self._records(path)):
                first = None if number else next((tree for _, _, tree in parsed(part)), None)
                if type(first) is dict and (remark := check_record(path, first, bool(self._labels))):
                    note(remark)
                yield from self._nodes(path, results.elements(path, parsed(part), note), part.bytes)
        for path, records in results.endpoints().items():
            yield from self._nodes(path, records, 0)

    def relationships(self) -> Iterator[RelationshipRows]:
        yield from self.tables.relationships()
        results = _ResultRows("relationship")
        for path in filter(self._graphs.__contains__, self.files):
            for part in self._records(path):
                records = results.elements(
                    path, parsed(part, _mentions_relationship), partial(self._reader.note_on, path)
                )
                yield from self._relationships(path, records, part.bytes)

    def _records(self, path: str) -> Iterator[Records]:
        if converted := self._graphs[path]:
            return iter([converted])
        return read_records(path, self._reader.encoding_of(path), True, partial(self._reader.note_on, path))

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
            id_property = self._options.id_property
            yield found if id_property is None else with_ids(found, id_property, False)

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
                    way = f"plain objects need a label: {Use('label')}"
                    yield line, raw, BadRecord(f'neither "type": "node" nor "relationship" ({way})')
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
