"""Describe Parquet files that were never in MemoraDB as a graph, without copying them.

``links`` finds keys and ends as it does for an import. An import can leave rows out and convert values, and an engine
cannot, so every file is read once here, and all that would give another graph is refused.
"""

from __future__ import annotations

import os
from collections.abc import Callable, Collection, Iterator, Sequence
from dataclasses import dataclass
from functools import partial
from typing import Any, Final

import pyarrow as pa
from msgspec.structs import replace

from memoradb.backup.location import locate
from memoradb.core.errors import ArgumentError, TablesChanged
from memoradb.memql.lower.schema import Column, File, NodeTable, RelationshipTable, Schema

from ..graph_export import Report
from ..header import Header, Role, parse_headers
from ..ids import ANY_SPACE
from ..links import Links, link
from ..parquet import ParquetParts
from ..partitions import with_partitions
from ..table_source import PANDAS_INDEX
from ..tables import Derived, TableParts, empty_batch
from .foreign_columns import checked_flags, declared_type, stored_type, type_of
from .key_check import KeyCheck, Keys, key_check
from .manifest import FORMAT, Manifest, name_of, origin_of, previous, publish
from .places import place_at
from .sources import RemoteFiles, files_of

BATCH_ROWS: Final = 1 << 16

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
    headers: list[Header] = []
    for number, (name, given) in enumerate((*nodes, *relationships)):
        files = {path: size for source in map(locate, given) for path, (size, _) in found[source].items()}
        headers += _headers(name, files, number >= len(nodes), ignored, notes.append)
    if unknown := set(ignored).difference(*(header.origin.file.names for header in headers)):
        raise ArgumentError(f"No file has the column `{min(unknown)}` that is to be ignored.")
    groups: dict[object, list[Header]] = {}
    for header in link(headers, links, notes.append, all_keyed=True, tell=notes.append):
        groups.setdefault((header.names, header.relationships and header.where), []).append(header)
    is_one_space = any(one.space == ANY_SPACE for header in headers for one in header.fields)
    tables = [_Table(group, is_one_space) for group in groups.values()]
    _check_key_types(tables)
    total, done = max(1, sum(file.rows for table in tables for file in table.files)), 0
    with key_check() as check:
        for rows in (rows for table in tables for rows in table.read(check)):
            done += rows
            if report is not None:
                report("reading", done / total)
        schema = _schema(tables, check)
    if any(files_of(source) != files for source, files in found.items()):
        raise TablesChanged("The files changed while they were checked.", hint="Run it again when they are complete.")
    sizes = {path: size for files in found.values() for path, (size, _) in files.items()}
    versions = {path: version for files in found.values() for path, (_, version) in files.items()}
    number = last.number + 1 if last else 1
    publish(place, Manifest(FORMAT, number, schema, sizes, sources=tuple(found), versions=versions))
    place.delete([name_of(last.number)] if last else [])
    counts = (sum(table.rows for table in some) for some in (schema.nodes, schema.relationships))
    return Described(next(counts), next(counts), tuple(dict.fromkeys(notes)))


@dataclass(frozen=True)
class _Origin:
    file: ParquetParts
    table: TableParts
    """The file with the columns of its partition, and without those that are ignored."""


def _headers(
    name: str, sizes: dict[str, int], relationships: bool, ignored: Collection[str], note: Callable[[str], None]
) -> Iterator[Header]:
    def kept(batch: Any) -> Iterator[tuple[str, Any]]:
        columns = zip(batch.schema.names, batch.columns, strict=True)
        return ((name, array) for name, array in columns if name not in ignored and name != PANDAS_INDEX)

    remote, names = RemoteFiles(), tuple(filter(None, name.split(":")))
    files = [
        ParquetParts(path, None if os.path.isabs(path) else partial(remote.open, path, size))
        for path, size in sizes.items()
    ]
    first = files[0].where
    for file, partitioned in zip(files, with_partitions(files, lambda text: note(f"{first}: {text}")), strict=True):
        table = Derived(partitioned, kept)
        for column in (column for column in file.int96 if column not in ignored):
            note(
                f"{first}: `{column}` is INT96, which has no zone. Compare it with localdatetime(), in UTC if Spark "
                "wrote it. For datetimes, write it with spark.sql.parquet.outputTimestampType=TIMESTAMP_MICROS."
            )
        yield from parse_headers(_Origin(file, table), first, table.names, names, relationships, note, file.where)


def _unfit(where: str, column: str, fault: str) -> ArgumentError:
    hint = f'Convert the column, or leave it out with --ignore "{column}". `memoradb import` loads more kinds of data.'
    return ArgumentError(f"{where}: the column `{column}` {fault}.", hint=hint)


class _Table:
    """The files of one label, or one group of relationships."""

    def __init__(self, headers: list[Header], is_one_space: bool) -> None:
        self._headers, self.relationships = headers, headers[0].relationships
        self.name = "".join(headers[0].names)
        self.columns: dict[str, Column] = {}
        self._types: dict[str, tuple[Any, str]] = {}
        """The stored type of each column that is used, and the first file that has it."""
        for header in headers:
            self._add_columns(header)
        roles = (Role.START_ID, Role.END_ID) if self.relationships else (Role.ID,)
        self.keys = [self._keys(role, is_one_space) for role in roles]
        self.files = tuple(self._file(header.origin) for header in headers)

    def _add_columns(self, header: Header) -> None:
        where, origin = header.at, header.origin
        if len(header.names) > 1:
            raise ArgumentError(f"{where}: a table has one label or type, not {':'.join(header.names)}.")
        for name, field, kind in zip(header.columns, header.fields, origin.table.schema.types, strict=True):
            if field.role is Role.IGNORE or pa.types.is_null(kind):
                continue
            if field.role in (Role.LABEL, Role.TYPE) or field.selects:
                hint = f'Give each its own files, as NAME=PATH, and pass --ignore "{name}".'
                raise ArgumentError(f"{where}: the column `{name}` cannot choose labels or types here.", hint=hint)
            if name in origin.file.restored:
                raise _unfit(where, name, "is a period, or an index that pandas stores only with index=True")
            # An engine would cast to the type in the first file, or fail.
            first, other = self._types.setdefault(name, (kind := stored_type(kind), where))
            if first != kind:
                raise _unfit(where, name, f"is of type {kind}, but {first} in {other}")
            similar = (one for one in (*origin.file.names, *self._types) if one != name and one.lower() == name.lower())
            if "${" in name or "\0" in name or any(similar):
                raise ArgumentError(f"{where}: engines cannot tell the column `{name}` by its name.", hint="Rename it.")
            if field.role in (Role.PROPERTY, Role.ID) and field.name and name not in self.columns:
                if (type := declared_type(field, kind)) is None:
                    raise _unfit(where, name, f"is of type {kind}, which engines do not read as MemoraDB does")
                if any(one.key == field.name for one in self.columns.values()):
                    raise _unfit(where, name, f"is a second one for the property `{field.name}`")
                self.columns[name] = Column(name, field.name, type)

    def _keys(self, role: Role, is_one_space: bool) -> Keys:
        found: dict[tuple[str, str], str] = {}
        for header in self._headers:
            for name, field in zip(header.columns, header.fields, strict=True):
                if field.role is role or field.key_of is not None:
                    found.setdefault((name, field.space if field.key_of is None else field.key_of), header.at)
        ((name, space), where), *others = found.items()
        if others:
            raise ArgumentError(f"{where} has its keys in `{name}`, but {others[0][1]} in `{others[0][0][0]}`.")
        kind = self._types.get(name, (pa.null(),))[0]
        if type_of(kind) not in ("INTEGER", "STRING"):
            hint = "Keys are integers or text. --key, --from and --to choose their columns."
            raise ArgumentError(f"{where}: the keys in `{name}` are of type {kind}.", hint=hint)
        return Keys(self.name, name, ANY_SPACE if is_one_space else space, type_of(kind) == "STRING")

    def _file(self, origin: _Origin) -> File:
        file, fixed = origin.file, dict[str, Any]()
        absent = [name for name in self._types if name not in file.names or file.schema.field(name).type == pa.null()]
        first_row = next(origin.table.batches(1), None) if absent else None
        for name in absent:
            value = first_row[name][0] if first_row is not None and name in origin.table.names else pa.scalar(None)
            fixed[name] = (value if value.type == pa.int64() else value.cast(pa.string())).as_py()
        return File(file.where, file.rows, fixed)

    def read(self, check: KeyCheck) -> Iterator[int]:
        """Check all values and collect the keys, yielding the number of rows in each batch."""
        for header in self._headers:
            table, done = header.origin.table, 0
            for batch in table.batches(BATCH_ROWS) if table.rows else [empty_batch(table.schema)]:
                for keys in self.keys:
                    check.add(keys, batch[keys.column], table.where, done)
                for name in table.names:
                    if (known := self.columns.get(name)) and batch[name].null_count < batch.num_rows:
                        try:
                            nan, large = checked_flags(batch[name], known.type)
                        except ValueError as fault:
                            raise _unfit(table.where, name, f"holds {fault}") from None
                        self.columns[name] = replace(known, nan=known.nan or nan, large=known.large or large)
                done += batch.num_rows
                yield batch.num_rows


def _check_key_types(tables: Sequence[_Table]) -> None:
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


def _schema(tables: Sequence[_Table], check: KeyCheck) -> Schema:
    keys = [table.keys[0] for table in tables if not table.relationships]
    check.assign_ids(keys)
    nodes: list[NodeTable] = []
    relationships: list[RelationshipTable] = []
    for table in tables:
        common: dict[str, Any] = {"name": table.name, "files": table.files, "columns": tuple(table.columns.values())}
        if table.relationships:
            for side, ends in zip(("start", "end"), table.keys, strict=True):
                common[f"{side}_labels"] = check.labels_at(ends, keys)
                common[side] = ends.id
            relationships.append(RelationshipTable(id=None, first_id=sum(one.rows for one in relationships), **common))
        else:
            nodes.append(NodeTable(id=table.keys[0].id, labels=None, home=None, **common))
    return Schema(tuple(nodes), tuple(relationships))
