"""The foreign files of one label or type: their columns, and the check of their values.

The manifest keeps the result of each file's check. Of an unchanged file, the next description reads only the footer and
any keys of nodes. It checks unchanged relationships again only if a file of nodes was changed or removed, or if the
last run skipped some for a missing node. Where endpoints are null or may dangle, the table's scan filters its rows.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Any, Final

import pyarrow as pa
from msgspec.structs import replace

from memoradb.core.encoding.codec import digest
from memoradb.core.errors import ArgumentError
from memoradb.memql.lower.schema import Column, File, Id

from ..mapping.header import Role
from ..planning.drafts import Draft
from ..readers.arrow.parquet import ParquetParts
from ..readers.arrow.tables import TableParts, empty_batch
from ..values.decimals import is_rounded
from ..values.ids import ANY_SPACE
from .foreign_columns import (
    checked_flags,
    compute,
    declared_type,
    fixed_value,
    has_long_decimal,
    stored_type,
    type_of,
    zone_name,
)
from .key_check import KeyCheck, Keys
from .manifest import FileCheck

BATCH_ROWS: Final = 1 << 16


@dataclass(frozen=True)
class Origin:
    """One file of a table."""

    file: ParquetParts
    table: TableParts
    """The file with the columns of its partition, and without those that are ignored."""
    partition: Mapping[str, Any]
    """The Arrow scalar of each column that the file does not store."""
    stamp: tuple[int, str]
    """The file's size and version."""


def _unfit(where: str, column: str, fault: str) -> ArgumentError:
    hint = f'Convert the column, or leave it out with --ignore "{column}". `memoradb import` loads more kinds of data.'
    return ArgumentError(f"{where}: the column `{column}` {fault}.", hint=hint)


class ForeignTable:
    """The files of one label, or one group of relationships."""

    def __init__(self, headers: list[Draft[Origin]], is_one_space: bool) -> None:
        self._headers, self.relationships = headers, headers[0].relationships
        self.name = "".join(headers[0].names)
        self.columns: dict[str, Column] = {}
        self._types: dict[str, dict[Any, str]] = {}
        """The stored types of each column that is used, each with the first file that has it."""
        for header in headers:
            self._add_columns(header)
        roles = (Role.START_ID, Role.END_ID) if self.relationships else (Role.ID,)
        self.keys = [self._keys(role, is_one_space) for role in roles]
        self._stored_names = self._find_stored_names()
        self.origins: dict[str, Origin] = {self._fingerprint(header.table): header.table for header in headers}
        self.checks: dict[str, FileCheck] = {}
        """The check of each of the ``origins``, once it is read."""

    def _add_columns(self, header: Draft[Origin]) -> None:
        where, origin = header.at, header.table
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
            kind = stored_type(kind)
            if name in origin.partition and kind == pa.binary():
                raise _unfit(where, name, "is a partition's value in bytes")
            if kind == pa.uuid() and name in origin.file.names and name not in origin.file.uuids:
                raise _unfit(where, name, "has UUIDs that only Arrow tells from bytes")
            kinds = self._types.setdefault(name, {})
            kinds.setdefault(kind, where)
            first, other = next(iter(kinds.items()))
            if type_of(first) != type_of(kind):
                raise _unfit(where, name, f"is of type {kind}, but {first} in {other}")
            similar = (one for one in (*origin.file.names, *self._types) if one != name and one.lower() == name.lower())
            if "${" in name or "\0" in name or any(similar):
                raise ArgumentError(f"{where}: engines cannot tell the column `{name}` by its name.", hint="Rename it.")
            if field.role in (Role.PROPERTY, Role.ID) and field.name:
                if (type := declared_type(field, kind)) is None:
                    raise _unfit(where, name, f"is of type {kind}, which engines do not read as MemoraDB does")
                if name in self.columns:
                    continue
                if any(one.key == field.name for one in self.columns.values()):
                    raise _unfit(where, name, f"is a second one for the property `{field.name}`")
                self.columns[name] = Column(name, field.name, type)

    def _keys(self, role: Role, is_one_space: bool) -> Keys:
        found: dict[tuple[str, str], str] = {}
        for header in self._headers:
            place = header.place(role) if self.relationships else header.key_place
            if place is not None:
                space = header.fields[place].space if self.relationships else header.id_space
                found.setdefault((header.columns[place], space), header.at)
        ((name, space), where), *others = found.items()
        if others:
            raise ArgumentError(f"{where} has its keys in `{name}`, but {others[0][1]} in `{others[0][0][0]}`.")
        kind = next(iter(self._types.get(name, ())), pa.null())
        if type_of(kind) not in ("INTEGER", "STRING"):
            hint = "Keys are integers or text. --key, --from and --to choose their columns."
            raise ArgumentError(f"{where}: the keys in `{name}` are of type {kind}.", hint=hint)
        return Keys(self.name, name, ANY_SPACE if is_one_space else space, type_of(kind) == "STRING")

    def _find_stored_names(self) -> dict[str, list[str]]:
        """Return the names that the files have for each used column. Iceberg renames a column only in its metadata."""
        found: dict[str, list[str]] = {}
        for name in self._types:
            files = (header.table.file for header in self._headers if name in self._stored_types(header.table))
            found[name] = list(dict.fromkeys(file.stored_names.get(name, name) for file in files))
        used = Counter(stored for names in found.values() for stored in names)
        for name, names in found.items():
            is_key = any(keys.column == name for keys in self.keys)
            if any(used[stored] > 1 for stored in names) or (is_key and len(names) > 1):
                fault = f"is stored as `{names[0]}`, and an engine finds a column only by its name"
                raise _unfit(self._headers[0].at, name, fault)
        return found

    def stored_id(self, id: Id) -> Id:
        """Return an id with the name that the files have for its column."""
        (stored,) = self._stored_names[id.column]
        return replace(id, column=stored)

    def _fingerprint(self, origin: Origin) -> str:
        """Return a hash of all that a file's check depends on, apart from the nodes at its ends."""
        keys = [(keys.column, keys.space, keys.is_text) for keys in self.keys]
        types = [(name, str(kind)) for name, kind in self._stored_types(origin).items()]
        uses = [self.columns[name].type for name, _ in types if name in self.columns]
        return digest(ascii([self.name, origin.file.where, origin.stamp, keys, types, uses]).encode()).hex()

    def _stored_types(self, origin: Origin) -> dict[str, Any]:
        """Return the type of each used column that has values in a file."""
        fields = (field for field in origin.table.schema if field.name in self._types)
        return {field.name: stored_type(field.type) for field in fields if field.type != pa.null()}

    def read(self, check: KeyCheck, earlier: Mapping[str, FileCheck], keeps_nodes: bool) -> Iterator[int]:
        """Fill ``checks`` and collect the keys, yielding the number of rows of each step.

        Of a file with an ``earlier`` check, only the keys are read. If all earlier nodes still exist (``keeps_nodes``),
        a file of relationships is not read at all, unless it lacked nodes that may have arrived since.
        """
        for fingerprint, origin in self.origins.items():
            known = earlier.get(fingerprint)
            if known is None:
                yield from self._read_all(fingerprint, check)
            elif self.relationships and keeps_nodes and not known.dangling_rows:
                self.checks[fingerprint] = known
                yield origin.file.rows
            else:
                self.checks[fingerprint] = replace(known, end_labels=(), dangling_rows=0)
                yield from self._read_keys(origin, check)

    def _read_all(self, fingerprint: str, check: KeyCheck) -> Iterator[int]:
        table = self.origins[fingerprint].table
        nan: set[str] = set()
        large: set[str] = set()
        long_decimals: set[str] = set()
        done = 0
        null_rows = 0
        for batch in table.batches(BATCH_ROWS) if table.rows else [empty_batch(table.schema)]:
            null_rows += self._add_keys(batch, table.where, done, check)
            for name in table.names:
                if name not in self.columns or batch[name].null_count == batch.num_rows:
                    continue
                if self.columns[name].type == "FLOAT" and is_rounded(batch[name]):
                    raise _unfit(table.where, name, "holds a decimal that a float would round")
                try:
                    has_nan, has_large = checked_flags(batch[name], self.columns[name].type)
                except ValueError as fault:
                    raise _unfit(table.where, name, f"holds {fault}") from None
                for names, holds in (
                    (nan, has_nan),
                    (large, has_large),
                    (long_decimals, has_long_decimal(batch[name])),
                ):
                    if holds:
                        names.add(name)
            done += batch.num_rows
            yield batch.num_rows
        self.checks[fingerprint] = FileCheck(
            nan=tuple(sorted(nan)),
            large=tuple(sorted(large)),
            long_decimals=tuple(sorted(long_decimals)),
            null_rows=null_rows,
        )

    def _read_keys(self, origin: Origin, check: KeyCheck) -> Iterator[int]:
        names = {keys.column for keys in self.keys}
        stored = sorted(names.difference(origin.partition))
        file = origin.file
        for batch in file.stored_columns(stored, BATCH_ROWS) if file.rows else [empty_batch(file.schema)]:
            columns = {name: batch[name] for name in stored}
            for name in names.intersection(origin.partition):
                columns[name] = pa.repeat(origin.partition[name], batch.num_rows)
            self._add_keys(pa.record_batch(columns), file.where, 0, check)
            yield batch.num_rows

    def _add_keys(self, batch: Any, where: str, first_row: int, check: KeyCheck) -> int:
        """Pass on the keys of a batch. Return the number of rows that are no relationships, since an end is null."""
        complete = batch.select(list({keys.column for keys in self.keys}))
        if any(column.null_count for column in complete.columns):
            if not self.relationships:
                row = first_row + compute.index(complete[0].is_null(), True).as_py() + 1
                raise ArgumentError(f"{where}, row {row:,}: the key in `{self.keys[0].column}` is null.")
            complete = complete.drop_null()
        for keys in self.keys:
            check.add(keys, complete[keys.column], where)
        return batch.num_rows - complete.num_rows

    def described_columns(self) -> tuple[Column, ...]:
        """Return the columns, with what the checks have shown."""
        columns: list[Column] = []
        for name, column in self.columns.items():
            nan = any(name in check.nan for check in self.checks.values())
            large = any(name in check.large for check in self.checks.values())
            zones = self._zones(name)
            parts = {"zone": _zone_part(name)} if zones else {}
            for stored in self._stored_names[name]:
                columns.append(replace(column, name=stored, nan=nan, large=large, parts=parts, zones=zones))
        return tuple(columns)

    def _zones(self, name: str) -> tuple[str, ...]:
        return tuple(sorted(filter(None, map(zone_name, self._types[name]))))

    def described_files(self) -> tuple[File, ...]:
        """Return the files, with what the checks have shown."""
        return tuple(self._file(origin, self.checks[fingerprint]) for fingerprint, origin in self.origins.items())

    def _file(self, origin: Origin, check: FileCheck) -> File:
        kinds = self._stored_types(origin)
        fixed: dict[str, str | int | None] = {}
        types: dict[str, str] = {}
        file = origin.file
        for name in self._types:
            stored = file.stored_names.get(name, name) if name in kinds else None
            fixed |= dict.fromkeys(other for other in self._stored_names[name] if other != stored)
            if stored is not None and name in origin.partition:
                fixed[stored] = fixed_value(origin.partition[name])
            elif stored is not None and name in file.int96 and kinds[name].tz:
                types[stored] = "INT96"  # DuckDB gives it no zone, and would convert it by that of its session
            elif stored is not None and len(self._types[name]) > 1:
                types[stored] = str(kinds[name])
            if self._zones(name):
                fixed[_zone_part(name)] = zone_name(kinds.get(name, pa.null()))
        long_decimals = tuple(file.stored_names.get(name, name) for name in check.long_decimals)
        return File(file.where, file.rows, fixed, types, long_decimals, has_uuids=bool(file.uuids))


def _zone_part(name: str) -> str:
    """Return the name under which ``File.fixed`` has the zone of a column. No column may have such a name."""
    return f"${{{name}}} zone"
