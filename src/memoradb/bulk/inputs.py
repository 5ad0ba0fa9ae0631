"""Turn the arguments of each import method into what it reads. A format's modules are imported only if it is used."""

from __future__ import annotations

import os
from collections.abc import Sequence
from contextlib import ExitStack, closing
from dataclasses import replace
from typing import Any, Final, NamedTuple

from .files.addresses import address_of, database_among, not_alone, shown
from .files.document_files import TABLES
from .files.file_groups import FileGroups, file_groups, paths_of
from .files.table_sets import groups_in
from .files.urls import is_url
from .files.workbooks import split_workbook
from .hints import Use, no_effect
from .import_options import ImportOptions, texts
from .mapping.header import Group
from .mapping.plan import ForeignKey, Nodes, Plan, Settings
from .readers.csv.options import CsvOptions
from .readers.formats import Format, reader_for
from .readers.table import Reader
from .running import Input
from .sources.kuzu_schema import is_export
from .sources.tables import planned_source, source_of_plan
from .values.column_types import ARRAY_DELIMITER
from .values.frames import is_frame
from .values.options import ValueOptions
from .values.recorded_types import RecordedTypes

_KUZU: Final = "the schema of the export says how to read its files"


class Opening(NamedTuple):
    """What opening an input may add to."""

    notes: list[str]
    resources: ExitStack
    """It is closed when the import ends."""
    types: RecordedTypes

    def reader(self, format: Format, options: ValueOptions) -> Reader:
        """Return a new reader, which keeps the recorded types."""
        reader = reader_for(format, options)
        reader.types = self.types
        return reader


def csv_input(
    directory: Any,
    nodes: FileGroups,
    relationships: FileGroups,
    given: ImportOptions,
    options: CsvOptions,
    opening: Opening,
) -> Input:
    """Open what ``import_csv`` reads."""
    notes = opening.notes
    items = [item for group in _groups(nodes, relationships, frames=True) for item in group.files]
    if items and all(map(is_frame, items)):
        notes += options.notes_without_text("a data frame is no CSV text")
        return table_input(directory, nodes, relationships, replace(given, encoding=None), opening)
    links = given.links(Settings.of("csv", options, given.match))
    if _is_kuzu(directory, nodes, relationships):
        notes += options.notes_without_text(_KUZU)
        return _kuzu_input(directory, given, notes)
    if directory is not None:
        nodes, relationships, undecided = groups_in(directory, ("csv",), nodes, relationships, notes)
        links = replace(links, undecided=tuple(undecided))
        if options.multiline is None:
            options = replace(options, multiline=True)  # the same as None, but databases store it for resuming
    reader = opening.reader("csv", options)
    groups = _groups(nodes, relationships)
    if groups and all(split_workbook(path) for group in groups for path in group.files):
        unused = replace(options, skip_lines=None, multiline=links.settings.multiline_fields)
        notes += unused.notes_without_text("a workbook has cells, and is no CSV text")
    return Input.of_tables(planned_source(reader, groups, links))


def table_input(
    directory: Any, nodes: FileGroups, relationships: FileGroups, given: ImportOptions, opening: Opening
) -> Input:
    """Open what ``import_tables`` reads."""
    notes = opening.notes
    if not given.array_delimiter:
        notes.append(no_effect(Use("array_delimiter"), "it is empty"))
        given = replace(given, array_delimiter=ARRAY_DELIMITER)
    options = given.values()
    if address := database_among(directory):
        if nodes or relationships:
            raise not_alone(address)
        notes += given.notes_without_links("a database declares its keys; to change them, save a plan and edit it")
        return _database_input(address, Plan(Settings.of("csv", options, given.match), given.index), opening)
    if given.encoding:
        notes.append(no_effect(Use("encoding"), "Parquet and Arrow are always UTF-8"))
    links = given.links(Settings.of("parquet", options, given.match))
    if _is_kuzu(directory, nodes, relationships):
        return _kuzu_input(directory, given, notes)
    if directory is not None:
        nodes, relationships, undecided = groups_in(directory, ("parquet", "arrow"), nodes, relationships, notes)
        links = replace(links, undecided=tuple(undecided))
    groups = _groups(nodes, relationships, frames=True)
    return Input.of_tables(planned_source(opening.reader("parquet", options), groups, links))


def json_input(
    path: Any,
    label: str | Sequence[str] | None,
    nodes: FileGroups,
    relationships: FileGroups,
    given: ImportOptions,
    opening: Opening,
) -> Input:
    """Open what ``import_jsonl`` reads."""
    from .sources.json import JsonSource

    options = given.values()
    labels = () if label is None else texts(label)
    links = given.links(Settings.of("jsonl", options, given.match))
    paths = [] if path is None and (nodes or relationships) else paths_of(path)
    source = JsonSource(paths, labels, _groups(nodes, relationships), options, links)
    return Input(source, options, source.tables, source.has_graphs)


def graphml_input(path: Any, given: ImportOptions, opening: Opening) -> Input:
    """Open what ``import_graphml`` reads."""
    from .sources.graphml import GraphmlFiles

    options = given.values()
    return Input(GraphmlFiles(paths_of(path), options, options.encoding), options)


def document_input(directory: str | os.PathLike[str], given: ImportOptions, opening: Opening) -> Input:
    """Open what ``import_documents`` reads."""
    documents, passages = (os.path.join(directory, name) for name in TABLES)
    plan = Plan(Settings("documents", encoding=given.encoding), given.index)
    plan.nodes = [Nodes("Document", "path", files=[documents]), Nodes("Passage", "id", files=[passages])]
    plan.foreign_keys = [ForeignKey("PART_OF", "Passage", "document", "Document")]
    return plan_input(plan, None, opening)


def plan_input(plan: Plan, database: str | os.PathLike[str] | None, opening: Opening) -> Input:
    """Open what a plan describes. ``database`` replaces the one that it names."""
    if plan.settings.database is not None:
        return _database_input(address_of(database or plan.settings.database), plan, opening)
    return Input.of_tables(source_of_plan(opening.reader(plan.settings.format, plan.settings.options()), plan))


def _database_input(address: str, plan: Plan, opening: Opening) -> Input:
    """Open a relational database. A plan without entries gets those that the database declares."""
    from .planning.declared import add_declared
    from .readers.databases.reader import DatabaseReader, open_snapshot

    plan.settings.database = shown(address)
    options: ValueOptions = plan.settings.options()
    if isinstance(options, CsvOptions):
        unused = options if is_url(address) else replace(options, encoding=None)
        opening.notes.extend(unused.notes_without_text("a database is no CSV text"))
    snapshot = opening.resources.enter_context(closing(open_snapshot(address, options.encoding)))
    if not plan.tables:
        add_declared(plan, snapshot, opening.notes.append)
    return Input.of_tables(source_of_plan(DatabaseReader(snapshot, address, options), plan))


def _is_kuzu(directory: Any, nodes: FileGroups, relationships: FileGroups) -> bool:
    return isinstance(directory, (str, os.PathLike)) and nodes is relationships is None and is_export(directory)


def _kuzu_input(directory: Any, given: ImportOptions, notes: list[str]) -> Input:
    """Open an export of Kuzu, and note the options that its schema overrules."""
    from .sources.kuzu import kuzu_source

    notes += given.notes_without_links(_KUZU)
    if given.index:
        notes.append(no_effect(Use("index", True), _KUZU))
    if given.array_delimiter != ARRAY_DELIMITER:
        notes.append(no_effect(Use("array_delimiter"), _KUZU))
    options = given.values()
    source, keys = kuzu_source(os.fspath(directory), replace(options, array_delimiter=ARRAY_DELIMITER))
    return Input(source, options, unique_keys=keys)


def _groups(nodes: FileGroups, relationships: FileGroups, *, frames: bool = False) -> list[Group]:
    groups = [Group(files, names, relationships=False) for names, files in file_groups(nodes, frames)]
    return groups + [Group(files, names, relationships=True) for names, files in file_groups(relationships, frames)]
