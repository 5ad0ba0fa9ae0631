"""Describe Parquet files that were never in MemoraDB as a graph, without copying them.

``links`` finds keys and ends as it does for an import. An import can convert any value, and an engine cannot, so every
new file is read once here, and all that would give another graph is refused.
"""

from __future__ import annotations

import os
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from typing import Any

from msgspec.structs import replace

from memoradb.backup.location import locate
from memoradb.core.errors import ArgumentError, TablesChanged
from memoradb.memql.lower.schema import Id, NodeTable, RelationshipTable, Schema

from ..export.graph_export import Report
from ..hints import counted_rows
from ..mapping.header import parse_headers, without_rereads
from ..planning.drafts import Draft, draft_of
from ..planning.links import Links, link
from ..readers.arrow.parquet import PANDAS_INDEX, ParquetParts
from ..readers.arrow.partitions import partition_values, with_constants
from ..readers.arrow.tables import Derived
from ..values.ids import ANY_SPACE
from .foreign_table import ForeignTable, Origin
from .key_check import KeyCheck, Keys, key_check, nodes_for
from .manifest import FORMAT, Manifest, name_of, origin_of, previous, publish
from .places import place_at
from .sources import RemoteFiles, files_of

Group = tuple[str, Sequence[str]]
"""A label or type, and the files, folders or patterns that hold its rows."""


@dataclass(frozen=True)
class Described:
    """The element counts of described files, and what was found out about their columns."""

    nodes: int
    relationships: int
    notes: tuple[str, ...]


def describe_tables(
    directory: str | os.PathLike[str],
    nodes: Sequence[Group],
    relationships: Sequence[Group],
    links: Links,
    ignored: Collection[str] = (),
    report: Report = None,
    skips_dangling: bool = False,
) -> Described:
    """Check the files and write their manifest; see ``memoradb tables create``.

    Raises:
        ArgumentError: the files are no valid graph, or hold values that an engine would read otherwise.
        ForeignDirectory: the directory holds something else than an earlier description.
        TablesChanged: a file changed meanwhile.
    """
    place, notes = place_at(locate(directory)), list[str]()
    last = previous(place, origin_of(None))
    found = {source: files_of(source) for _, given in (*nodes, *relationships) for source in map(locate, given)}
    headers: list[Draft[Origin]] = []
    for number, (name, given) in enumerate((*nodes, *relationships)):
        files = {path: stamp for source in map(locate, given) for path, stamp in found[source].items()}
        headers += _headers(name, files, number >= len(nodes), ignored, notes.append)
    if unknown := set(ignored).difference(*(header.table.file.names for header in headers)):
        raise ArgumentError(f"No file has the column `{min(unknown)}` that is to be ignored.")
    groups: dict[object, list[Draft[Origin]]] = {}
    link(headers, links, notes.append, all_keyed=True, tell=notes.append)
    for header in without_rereads(headers):
        groups.setdefault((header.names, header.relationships and header.where), []).append(header)
    is_one_space = any(one.space == ANY_SPACE for header in headers for one in header.fields)
    tables = [ForeignTable(group, is_one_space) for group in groups.values()]
    _check_key_types(tables)
    schema = _checked_schema(tables, last, skips_dangling, report)
    if any(files_of(source) != files for source, files in found.items()):
        raise TablesChanged("The files changed while they were checked.", hint="Run it again when they are complete.")
    stamps = {str(path): stamp for files in found.values() for path, stamp in files.items()}
    manifest = Manifest(
        FORMAT,
        last.number + 1 if last else 1,
        schema,
        sizes={path: size for path, (size, _) in stamps.items()},
        sources=tuple(found),
        versions={path: version for path, (_, version) in stamps.items()},
        table_sources=_table_sources(schema, found),
        checks={fingerprint: check for table in tables for fingerprint, check in table.checks.items()},
    )
    publish(place, manifest)
    place.delete([name_of(last.number)] if last else [])
    left_out = sum(_left_out(table, notes.append) for table in tables)
    node_count = sum(table.rows for table in schema.nodes)
    relationship_count = sum(table.rows for table in schema.relationships) - left_out
    return Described(node_count, relationship_count, tuple(dict.fromkeys(notes)))


def _table_sources(schema: Schema, found: Mapping[str, Mapping[str, object]]) -> dict[str, tuple[str, ...]]:
    """Return the sources in which the files of each label and type were ``found``."""
    paths: dict[str, set[str]] = {}
    for table in (*schema.nodes, *schema.relationships):
        paths.setdefault(table.name, set()).update(file.path for file in table.files)
    return {name: tuple(source for source in found if not own.isdisjoint(found[source])) for name, own in paths.items()}


def _left_out(table: ForeignTable, note: Callable[[str], None]) -> int:
    """Note and count the rows of a table that are no relationships."""
    null_rows = sum(check.null_rows for check in table.checks.values())
    dangling_rows = sum(check.dangling_rows for check in table.checks.values())
    for count, reason in ((null_rows, "is null"), (dangling_rows, "names no node")):
        if count:
            note(f"{table.name}: left out {counted_rows(count)} in which an endpoint {reason}")
    return null_rows + dangling_rows


def _headers(
    name: str,
    stamps: dict[str, tuple[int, str]],
    relationships: bool,
    ignored: Collection[str],
    note: Callable[[str], None],
) -> Iterator[Draft[Origin]]:
    def kept(batch: Any) -> Iterator[tuple[str, Any]]:
        columns = zip(batch.schema.names, batch.columns, strict=True)
        return ((name, array) for name, array in columns if name not in ignored and name != PANDAS_INDEX)

    remote, names = RemoteFiles(), tuple(filter(None, name.split(":")))
    files = [
        ParquetParts(path, None if os.path.isabs(path) else partial(remote.open, path, size))
        for path, (size, _) in stamps.items()
    ]
    first = files[0].where
    partitions = partition_values(files, lambda text: note(f"{first}: {text}"))
    for file, partition in zip(files, partitions, strict=True):
        table = Derived(with_constants(file, partition), kept)
        for column in (column for column in file.int96 if column not in ignored):
            if file.table_file and file.table_file.is_instant(column):
                continue
            note(
                f"{first}: `{column}` is INT96, which has no zone. Compare it with localdatetime(), in UTC if Spark "
                "wrote it. For datetimes, write it with spark.sql.parquet.outputTimestampType=TIMESTAMP_MICROS."
            )
        origin = Origin(file, table, partition, stamps[file.where])
        yield from map(draft_of, parse_headers(origin, first, table.names, names, relationships, note, file.where))


def _check_key_types(tables: Sequence[ForeignTable]) -> None:
    first: dict[str, Keys] = {}
    for table in tables:
        for keys in table.keys:
            if table.relationships and keys.space not in first:
                raise ArgumentError(f"There are no nodes for `{keys.column}` of `{keys.name}` to refer to.")
            if (other := first.setdefault(keys.space, keys)).is_text != keys.is_text:
                text, integer = (
                    f"`{one.column}` of `{one.name}`" for one in ((other, keys), (keys, other))[keys.is_text]
                )
                hint = 'Convert one of them, or name the label of each end, as in --from "COLUMN:LABEL".'
                raise ArgumentError(f"The keys in {text} are text, but those in {integer} are integers.", hint=hint)


def _checked_schema(
    tables: Sequence[ForeignTable], last: Manifest | None, skips_dangling: bool, report: Report
) -> Schema:
    """Read what the ``last`` description has not checked, and return the schema."""
    earlier = last.checks if last else {}
    present = {fingerprint for table in tables for fingerprint in table.origins}
    keeps_nodes = all(fingerprint in present for fingerprint, check in earlier.items() if not check.end_labels)
    total = max(1, sum(origin.file.rows for table in tables for origin in table.origins.values()))
    done = 0
    keys = [table.keys[0] for table in tables if not table.relationships]
    nodes: list[NodeTable] = []
    relationships: list[RelationshipTable] = []
    with key_check() as check:
        for table in tables:
            for rows in table.read(check, earlier, keeps_nodes):
                done += rows
                if report is not None:
                    report("reading", done / total)
        check.assign_ids(keys)
        for table in tables:
            common: dict[str, Any] = {
                "name": table.name,
                "files": table.described_files(),
                "columns": table.described_columns(),
            }
            if table.relationships:
                _check_ends(table, keys, check, skips_dangling)
                first_id = sum(one.rows for one in relationships)
                relationships.append(RelationshipTable(id=None, first_id=first_id, **common, **_ends(table, keys)))
            else:
                nodes.append(NodeTable(id=table.stored_id(table.keys[0].id), labels=None, home=None, **common))
    return Schema(tuple(nodes), tuple(relationships))


def _check_ends(table: ForeignTable, nodes: Sequence[Keys], check: KeyCheck, skips_dangling: bool) -> None:
    """Look up the ends that were read, and add what is found to the table's checks."""
    labels = [check.labels_at(ends, nodes) for ends in table.keys]
    dangling = [ends for ends, found in zip(table.keys, labels, strict=True) if None in set().union(*found.values())]
    if dangling and not skips_dangling:
        raise check.dangling_error(dangling[0], nodes)
    dangling_rows = check.dangling_rows(dangling, nodes) if dangling else {}
    for fingerprint, origin in table.origins.items():
        known = table.checks[fingerprint]
        if not known.end_labels:
            where = origin.file.where
            end_labels = tuple(tuple(sorted(found.get(where, ()), key=str)) for found in labels)
            table.checks[fingerprint] = replace(known, end_labels=end_labels, dangling_rows=dangling_rows.get(where, 0))


def _ends(table: ForeignTable, nodes: Sequence[Keys]) -> dict[str, Any]:
    """Return the fields of ``RelationshipTable`` that describe a checked table's ends."""
    fields: dict[str, Any] = {"has_null_ends": any(check.null_rows for check in table.checks.values())}
    for position, (side, ends) in enumerate(zip(("start", "end"), table.keys, strict=True)):
        own = nodes_for(ends, nodes)
        fields[side] = table.stored_id(Id(ends.column, own[0].id.offset, own[0].id.salt))
        labels = {label for check in table.checks.values() for label in check.end_labels[position]}
        if None in labels:
            labels.remove(None)
            fields[f"{side}_among"] = tuple(keys.name for keys in own)
        if len(labels) == 1:
            fields[f"{side}_labels"] = tuple(filter(None, labels))
    return fields
