"""The ``Source`` for a set of tables in any format: it gets a plan, binds it, and maps the tables by it."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from functools import partial

import numpy as np

from memoradb.core.errors import ArgumentError

from ..hints import Use, Word, no_effect
from ..mapping.binding import Tables, bind
from ..mapping.endpoint_nodes import endpoint_nodes, new_labels
from ..mapping.header import Group, Header, Role, headers_of
from ..mapping.mapper import runs_of
from ..mapping.mappings import Mapping, NodeMapping, RelationshipMapping
from ..mapping.merging import DistinctLinks, MergedNodes
from ..mapping.part_cache import PartCache
from ..mapping.plan import Entry, Plan, Relationships, TableEntry, names_in
from ..mapping.rows import NodeRows, RelationshipRows
from ..planning.headerless import find_edge_list
from ..planning.links import Links, unclear_ends
from ..planning.planner import Planning
from ..readers.table import Expectation, NoSuchTable, Reader, Table
from ..values.column_types import ARRAY_DELIMITER
from ..values.ids import ANY_SPACE, IdMap
from .identity import Opened, identity_of, json_tables


def planned_source(reader: Reader, groups: Sequence[Group], links: Links) -> TableSource:
    """Return the source for some files, whose plan is made from the options and from what the files show."""
    opened = [(group, headers_in(group, _open_tables(reader, group, links))) for group in groups]
    return source_by_options(reader, opened, links)


def source_by_options(reader: Reader, opened: Opened, links: Links) -> TableSource:
    """Like ``planned_source``, for groups that are open."""
    planning = Planning(opened, links, reader.note)
    source = TableSource(reader, opened, planning.plan, planning.tables)
    source.linking = [*links.identity(), *planning.recognised_types]
    if links.guesses:
        source.linking.append(planning.plan.identity())
    source.key_hints = planning.key_hints
    source.has_guessed = bool(links.undecided)
    source.has_given_plan = False
    for hint in planning.key_hints:
        reader.note(hint)
    source.infer_types()
    return source


def source_of_plan(reader: Reader, plan: Plan) -> TableSource:
    """Return the source that a plan describes."""
    opened: Opened = []
    known: dict[tuple[object, ...], list[Table]] = {}
    for entry in plan.tables:
        group = _group_of(entry)
        # Entries with the same files get the same tables, and so can share the work of parsing.
        same = (*group.files, group.relationships, group.has_header_line)
        if same not in known:
            known[same] = _open_entry(reader, entry, group, Links(settings=plan.settings))
        opened.append((group, headers_in(group, known[same])))
    tables: Tables = {entry: headers for entry, (_, headers) in zip(plan.tables, opened, strict=True)}
    source = TableSource(reader, opened, plan, tables)
    source.linking = [plan.identity()]
    if plan.settings.format == "jsonl":
        source.linking.append(json_tables(opened, source.mappings))
    source.infer_types()
    return source


def _group_of(entry: TableEntry) -> Group:
    is_relationships = isinstance(entry, Relationships)
    return Group(entry.files, names_in(entry.name), is_relationships, entry.header)


def _open_entry(reader: Reader, entry: TableEntry, group: Group, links: Links) -> list[Table]:
    try:
        return _open_tables(reader, group, links)
    except NoSuchTable as error:
        raise ArgumentError(f"{entry.at}: {error.message}", hint=error.hint) from None


def _open_tables(reader: Reader, group: Group, links: Links) -> list[Table]:
    find_no_header = partial(find_edge_list, group, links, links.settings.delimiter)
    return reader.open(group.files, Expectation(group.relationships, find_no_header))


def headers_in(group: Group, tables: Sequence[Table], *, is_examined: bool = True) -> list[Header]:
    """Return the headers of a group's tables."""
    return [header for table in tables for header in headers_of(table, group, is_examined=is_examined)]


class TableSource:
    """Tables of nodes and of relationships. All headers are checked before anything is loaded."""

    def __init__(self, reader: Reader, opened: Opened, plan: Plan, tables: Tables) -> None:
        """Bind a plan. Raise ``ArgumentError`` if it does not fit the tables."""
        self.reader = reader
        self.opened = opened
        self.plan = plan
        self.mappings: Sequence[Mapping] = bind(plan, tables, reader)
        self.linking: list[object] = []
        """What the options on links, or the plan, add to the identity of the import."""
        self.key_hints: list[str] = []
        """The notes on default keys that cause bad rows. An import that stops shows them in its error."""
        self.has_given_plan = True
        """Whether a plan file or a database states the links. Otherwise each run finds them in options and values."""
        self.has_guessed = False
        """Whether some table was given neither as nodes nor as relationships."""
        self.files = reader.files_behind([file for group, _ in opened for file in group.files])
        self.bytes = sum(mapping.table.size for mapping in self.mappings)
        self._value_properties = plan.value_properties(reader.options.id_property or "id")
        self._cache = PartCache(self.mappings)
        self._merged: dict[tuple[NodeMapping, ...], MergedNodes] = {}
        """The first readings so far."""
        self._note_unused_options()

    def _note_unused_options(self) -> None:
        options, note = self.reader.options, self.reader.note
        creates_nodes = any(map(new_labels, self._relationship_mappings()))
        if creates_nodes and self._stores_integers() and options.guess_types is False and not options.id_type:
            way = f"{Use('id_type', Word('string'))} stores them as text"
            note(f"{Use('guess_types', False)} does not apply to the ids of this edge list; {way}")
        headers = [header for _, headers in self.opened for header in headers]
        headers += (mapping.header for mapping in self.mappings)  # a plan may declare a list
        if options.array_delimiter != ARRAY_DELIMITER and not any(map(_splits_cells, headers)):
            note(no_effect(Use("array_delimiter"), "no header has :LABEL or a list such as `tags:string[]`"))

    def _stores_integers(self) -> bool:
        """Return whether the nodes of an edge list may store their ids as integers."""
        return not (self.reader.types_ids and self.reader.options.guess_types is False)

    def infer_types(self) -> None:
        """Let the reader choose one type for each property of a label or a relationship type."""
        kinds: dict[object, list[Mapping]] = {}
        for mapping in self.mappings:
            header = mapping.header
            kinds.setdefault((header.names or header.where, header.relationships), []).append(mapping)
        for mappings in kinds.values():
            selections = self.reader.infer_types(
                [(mapping.table, mapping.selection) for mapping in mappings], ":".join(mappings[0].header.names)
            )
            for mapping, selection in zip(mappings, selections, strict=True):
                mapping.selection = selection

    @property
    def notes(self) -> Sequence[str]:
        return self.reader.notes

    def identity(self) -> list[object]:
        return [*identity_of(self.reader, self.opened, self.mappings, self.plan), *self.linking]

    @property
    def alternates_entries(self) -> bool:
        """Whether the parts of some entries alternate, because they are made from one reading of a table."""
        runs = [*runs_of(self._node_mappings()), *runs_of(self._relationship_mappings())]
        return any(len(run) > 1 for run in runs)

    def stored_keys(self) -> list[tuple[str, str]]:
        """Return the label and property of each key that is stored."""
        keys: list[tuple[str, str]] = []
        for mapping in self.mappings:
            if isinstance(mapping, RelationshipMapping):
                keys += ((label, self._value_properties[label]) for label in new_labels(mapping))
                continue
            for place in sorted(mapping.compared_places) if mapping.header.names else ():
                field = mapping.header.fields[place]
                name = field.name or self.reader.options.id_property
                if name and field.role in (Role.ID, Role.PROPERTY):
                    keys.append((mapping.header.names[0], name))
        return list(dict.fromkeys(keys))

    def _node_mappings(self) -> list[NodeMapping]:
        return [mapping for mapping in self.mappings if isinstance(mapping, NodeMapping)]

    def _relationship_mappings(self) -> list[RelationshipMapping]:
        return [mapping for mapping in self.mappings if isinstance(mapping, RelationshipMapping)]

    def nodes(self) -> Iterator[NodeRows]:
        self.reader.restart_checksum()
        if self.reader.checksum():  # each reading must add the same rows to it
            self._merged = {}
        if any(endpoint.space == ANY_SPACE for mapping in self.mappings for endpoint in mapping.endpoints):
            _check_spaces([mapping.header for mapping in self.mappings], self._node_parts())
        return self._node_parts()

    def _node_parts(self) -> Iterator[NodeRows]:
        mappings = self._node_mappings()
        parts_done = Counter[NodeMapping]()
        for run in runs_of(mappings):
            merged = self._merge(run, mappings)
            for mapping, rows in self._cache.map_tables(run):
                yield merged[mapping].new_nodes(mapping, parts_done[mapping], rows) if mapping.merges else rows
                parts_done[mapping] += 1
        note = self.reader.note
        yield from endpoint_nodes(self._relationship_mappings(), self._value_properties, self._stores_integers(), note)

    def _merge(self, run: list[NodeMapping], mappings: list[NodeMapping]) -> dict[NodeMapping, MergedNodes]:
        """Return the first reading for each merging mapping of a run. It covers all tables of an id space."""
        spaces: dict[NodeMapping, tuple[NodeMapping, ...]] = {}
        for mapping in (mapping for mapping in run if mapping.merges):
            space = mapping.header.id_space
            spaces[mapping] = tuple(other for other in mappings if other.merges and other.header.id_space == space)
        unread = {tables: MergedNodes() for tables in spaces.values() if tables not in self._merged}
        readings = {mapping: nodes for tables, nodes in unread.items() for mapping in tables}
        for mapping, rows in self._cache.map_tables([mapping for mapping in mappings if mapping in readings]):
            readings[mapping].examine(mapping, rows)
        for nodes in unread.values():
            nodes.end_first_reading()
        self._merged |= unread
        return {mapping: self._merged[tables] for mapping, tables in spaces.items()}

    def relationships(self) -> Iterator[RelationshipRows]:
        distinct: dict[Entry, DistinctLinks] = {}
        for run in runs_of(self._relationship_mappings()):
            distinct = {m.entry: distinct.get(m.entry) or DistinctLinks() for m in run}  # frees those that are done
            for mapping, rows in self._cache.map_tables(run):
                yield distinct[mapping.entry].new_links(rows) if mapping.merges else rows


def _splits_cells(header: Header) -> bool:
    return any(one.array or (one.role is Role.LABEL and "separator" not in one.options) for one in header.fields)


def _check_spaces(headers: Sequence[Header], nodes: Iterable[NodeRows]) -> None:
    """Read the nodes for an end that may have any label, and raise ``ArgumentError`` if two labels share an id."""
    spaces: dict[str, IdMap] = {}
    overlapping: list[str] = []
    for rows in nodes:
        if rows.keys is not None:
            for name, ids in spaces.items():
                if name != rows.space and (ids.find(rows.keys) >= 0).any():
                    overlapping += [name, rows.space]
            spaces.setdefault(rows.space, IdMap()).add(rows.keys, np.zeros(rows.count, np.int64))
    if overlapping:
        raise unclear_ends(headers, overlapping)
