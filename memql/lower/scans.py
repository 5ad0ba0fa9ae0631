"""Read nodes and relationships from Parquet files, with only the parts that the statement asks for."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Iterator, Sequence
from itertools import accumulate, takewhile
from typing import Final

from msgspec import Struct
from msgspec.structs import replace
from sqlglot import exp

from . import sql as s
from .relations import Builder, Relation
from .schema import PARTS, Column, File, Id, NodeTable, RelationshipTable, Table
from .sql import Sql, refusal
from .terms import (
    NULL,
    WHOLE,
    Origin,
    Term,
    absent,
    chosen,
    constant,
    converted,
    each,
    integer,
    list_of,
    sql_type,
    time_of,
)

_NAMES: Final = Term("LIST", item=Term("STRING"))
_ROW_NUMBERS: Final = {"duckdb": ("file_row_number", "file_index"), "spark": ("_metadata",)}
"""The columns in which the engines tell where a row is stored."""


class Orientation(Struct, frozen=True):
    """A table of relationships as a pattern follows it; ``loops`` is false if the other direction has them already."""

    table: RelationshipTable
    backwards: bool = False
    loops: bool = True

    @property
    def labels(self) -> tuple[frozenset[str], frozenset[str]]:
        """The labels that all nodes have where a step begins, and where it ends."""
        start, end = frozenset(self.table.start_labels), frozenset(self.table.end_labels)
        return (end, start) if self.backwards else (start, end)


class _Files(Struct):
    """Files of one table that one call reads. ``firsts`` holds the position of each file's first row in the table."""

    builder: Builder
    table: Table
    files: list[File]
    firsts: list[int]
    alias: Sql

    def rows(self) -> Relation:
        location = self.builder.schema.location.rstrip("/")
        paths = [f.path if f.path[0] == "/" or "://" in f.path else f"{location}/{f.path}" for f in self.files]
        alias = exp.TableAlias(this=self.alias)
        if self.builder.dialect == "duckdb":
            if any("\\" in path and re.search(r"[*?\[]", path) for path in paths):
                raise refusal("A path with both a backslash and one of * ? [")
            names = s.array(re.sub(r"[*?\[]", r"[\g<0>]", path) for path in paths)
            flags = {"hive_partitioning": False, "can_have_nan": any(column.nan for column in self.table.columns)}
            options = (exp.EQ(this=exp.Var(this=name), expression=s.node(flag)) for name, flag in flags.items())
            return Relation(source=exp.Table(this=s.call("read_parquet", names, *options), alias=alias))
        if self.files[0].has_uuids:
            error = refusal(f"On Spark, `{self.table.name}`, which has a column of Parquet's type UUID,")
            error.hint = "Spark cannot open such files. Run the statement on DuckDB, or store the UUIDs as text."
            raise error
        folders = zip(*(path.split("/")[:-1] for path in paths), strict=False)
        folder = "".join(f"{part}/" for part, *_ in takewhile(lambda parts: len(set(parts)) == 1, folders))
        folder, *names = (re.sub(r"[*?\[\]{},\\]", r"\\\g<0>", p) for p in (folder, *(p[len(folder) :] for p in paths)))
        pattern = folder + (names[0] if len(names) == 1 else f"{{{','.join(names)}}}")
        # Spark lists the files and starts a job to read their schema for each mention of a path.
        is_numbered = isinstance(self.table, RelationshipTable) and self.table.id is None
        if (key := (pattern, is_numbered)) not in self.builder.files:
            stored = Relation(source=exp.Table(this=s.quoted(pattern), db=exp.Var(this="parquet")))
            items = [exp.Star(), *[s.column(s.quoted("_metadata"))] * is_numbered]
            self.builder.files[key] = self.builder.named(stored.select(items)).this
        return Relation(source=exp.Table(this=self.builder.files[key], alias=alias))

    def read(self, name: str, like: Term) -> Term:
        return _typed(self._stored(name), like)

    def _stored(self, name: str) -> Sql:
        fixed = self.files[0].fixed
        if name in fixed:
            return s.node(fixed[name])
        column = exp.Column(this=s.quoted(name), table=self.alias)
        return s.cast(column, "TEXT") if name in self.files[0].long_decimals else column

    def id(self, key: Id) -> Sql:
        if key.salt is None:
            number = self.read(key.column, Term("INTEGER")).sql
        else:
            text = s.op(key.salt, "||", self.read(key.column, Term("STRING")).sql)
            number = s.call("hexadecimal", s.call("substring", s.call("md5", text), 1, 15))
        return s.op(number, "+", s.cast(key.offset, "BIGINT")) if key.offset else number

    def position(self, first: int) -> Sql:
        """Return ``first`` plus the position of a row in its table."""
        names = _ROW_NUMBERS[self.builder.dialect]
        if any(column.name.lower() in names for column in self.table.columns):
            raise refusal(f"A table without ids that has a column named {' or '.join(names)}")
        row, *file = (exp.Column(this=s.quoted(name), table=self.alias) for name in names)
        if not file:
            row, name = (exp.Dot(this=row, expression=s.quoted(part)) for part in ("row_index", "file_name"))
            file = [s.op(s.call("array_position", s.array(map(_base_name, self.files)), name), "-", 1)]
        starts = [s.cast(first + start, "BIGINT") for start in self.firsts]
        return s.op(
            starts[0] if len(starts) == 1 else s.call("item", s.array(starts), s.cast(file[0], "INT")), "+", row
        )

    def properties(self, wanted: set[str]) -> dict[str, Term]:
        found: dict[str, list[Term]] = {key: [] for key in sorted(wanted) if key[0] == "."}
        for column in self.table.columns:
            if WHOLE in wanted or f".{column.key}" in wanted:
                found.setdefault(f".{column.key}", []).append(self._property(column))
        return {key: chosen(terms, s.coalesce) for key, terms in found.items()}

    def _property(self, column: Column) -> Term:
        like = Term(column.type.removeprefix("LIST<").removesuffix(">"), nan=column.nan, large=column.large)
        if column.type == "LIST<>":
            stored = self.read(column.name, _NAMES)
            return list_of([]).mapped(lambda empty: s.case((stored.present(), empty.sql)))
        if like.kind not in PARTS:
            return self.read(column.name, like if like.kind == column.type else Term("LIST", item=like))
        if like.kind == column.type:
            time = _time(like.kind, column, self._stored)
            if self.files[0].fixed.get(column.parts.get("zone", "")):  # a null has no zone
                zone = time.parts["zone"].mapped(lambda name: s.case((time.present(), name.sql)))
                return replace(time, parts=time.parts | {"zone": zone})
            return time
        positions = s.call(
            "list_transform", self._stored(column.name), s.function(lambda _, i: s.call("position", i), 2)
        )
        return each(
            Term("LIST", positions, item=Term("INTEGER")),
            lambda i: _time(like.kind, column, lambda name: s.call("item", self._stored(name), i.sql)),
        )


def _typed(stored: Sql, like: Term) -> Term:
    """Return a value of a file as a term."""
    if isinstance(stored, exp.Null):
        return like.mapped(absent)
    is_fixed_number = isinstance(stored, exp.Literal | exp.Paren)
    if like.kind == "ZONED DATETIME" and not is_fixed_number:
        made = s.call("epoch_us", stored)
    else:
        made = s.cast(stored, sql_type(like))
    # Parquet's statistics leave NaN out. DuckDB is told so; Spark does not use them for a computed value.
    return replace(like, sql=s.op(made, "*", 1.0) if like.kind == "FLOAT" and like.nan else made)


def _time(kind: str, column: Column, stored: Callable[[str], Sql]) -> Term:
    """Return a time, from the values that are ``stored`` under the names of its columns."""
    parts: dict[str, Term] = {}
    for part, name in column.parts.items():
        if part == "zone":
            parts[part] = _typed(stored(name), Term("STRING", zones=frozenset(column.zones)))
        else:
            parts[part] = Term("INTEGER", s.call("nullif", s.cast(stored(name), "BIGINT"), 0))
    return time_of(kind, _typed(stored(column.name), Term(kind)).sql, **parts)


def _base_name(file: File) -> str:
    return file.path.rpartition("/")[2]


def _groups(builder: Builder, table: Table) -> Iterator[_Files]:
    """Divide the files of a table into those that can be read together."""
    # Spark tells the file of a row by its name, in the spelling of a URL.
    names = set(filter(re.compile(r"[\w.-]+", re.ASCII).fullmatch, map(_base_name, table.files)))
    apart = isinstance(table, RelationshipTable) and table.id is None and len(names) < len(table.files)
    builder.reads_files = True
    builder.tables_read.add(table.name)
    groups: dict[object, _Files] = {}
    for file, first in zip(table.files, accumulate((file.rows for file in table.files), initial=0), strict=False):
        form = (
            tuple(sorted(file.fixed.items())),
            tuple(sorted(file.types.items())),
            file.long_decimals,
            file.has_uuids,
        )
        key = file.path if apart else form
        group = groups.setdefault(key, _Files(builder, table, [], [], s.fresh("t")))
        group.files.append(file)
        group.firsts.append(first)
    return iter(groups.values())


def _element(kind: str, id: Sql, parts: dict[str, Term], origin: Origin) -> Term:
    return Term(kind, id, parts, origins=frozenset((origin,)), whole=WHOLE in origin.wanted)


def bare_node(id: Sql, labels: frozenset[str], origin: Origin) -> Term:
    """Return a node of which only the id has been read."""
    return Term("NODE", id, origins=frozenset((origin,)), labels=labels)


def nodes(builder: Builder, labels: frozenset[str], checked: Iterable[str], origin: Origin) -> Relation:
    """Return the nodes, as ``node``, from the smallest table of ``labels`` that also have the ``checked`` labels."""
    tables: Sequence[NodeTable] = builder.schema.nodes
    if labels:
        tables = sorted((t for t in tables if t.name and t.name in labels), key=lambda table: table.rows)
        tables = tables[:1] if len(tables) == len(labels) else ()
    parts = []
    for table in tables:
        for files in _groups(builder, table):
            own = converted(list_of([constant(table.name)] if table.name else []), _NAMES)
            names = files.read(table.labels, _NAMES) if table.labels else own
            rows = files.rows().filtered(
                *(s.call("list_contains", names.sql, label) for label in sorted(checked) if label != table.name),
                *([files.read(table.home, Term("BOOLEAN")).sql] if table.home and not labels else ()),
            )
            read = files.properties(origin.wanted) | ({"labels": names} if origin.wanted & {WHOLE, "labels"} else {})
            parts.append(rows.with_columns({"node": _element("NODE", files.id(table.id), read, origin)}))
    if not parts:
        read = dict.fromkeys(sorted(origin.wanted - {WHOLE}), NULL) | {"labels": _NAMES}
        parts.append(Relation({"node": _element("NODE", None, read, origin).mapped(absent)}).filtered(False))
    found = builder.united(parts)
    return found.with_columns({"node": replace(found.columns["node"], labels=labels)})


def relationships(builder: Builder, ways: Sequence[Orientation], variable: str) -> Relation:
    """Return the ``relationship`` of each step, with the ids of the nodes that it leads ``from`` and ``to``."""
    origin, parts = builder.origin(variable), []

    def step(rows: Relation, id: Sql, name: str, ends: list[Sql], read: dict[str, Term], backwards: bool) -> Relation:
        source, target = map(integer, ends)
        fixed = {"type": constant(name), "source": source, "target": target}
        needs_ends = origin.wanted & {WHOLE, "startnode", "endnode"}
        read |= {key: term for key, term in fixed.items() if key in origin.wanted or needs_ends}
        columns = {"from": target, "to": source} if backwards else {"from": source, "to": target}
        return rows.with_columns({"relationship": _element("RELATIONSHIP", id, read, origin), **columns})

    for way in ways:
        table = way.table
        for files in _groups(builder, table):
            ends = [files.id(table.start), files.id(table.end)]
            rows = files.rows() if way.loops else files.rows().filtered(s.op(ends[0], "<>", ends[1]))
            rows = _with_both_ends(builder, table, rows, ends)
            id = files.id(table.id) if table.id else files.position(table.first_id)
            parts.append(step(rows, id, table.name, ends, files.properties(origin.wanted), way.backwards))
    if not parts:
        none, read = s.cast(None, "BIGINT"), dict.fromkeys(sorted(k for k in origin.wanted if k[0] == "."), NULL)
        parts.append(step(Relation().filtered(False), none, "", [none, none], read, False))
    found = builder.united(parts)
    for name, end in (("startnode", "source"), ("endnode", "target")):
        element = found.columns["relationship"]
        own = builder.origin((variable, name))
        if name in origin.wanted:
            found, node = with_node(builder, found, element.parts[end].sql, frozenset(), own)
            found = found.with_columns({"relationship": replace(element, parts=element.parts | {name: node})})
    return builder.closed(found) if found.joins else found


def _with_both_ends(builder: Builder, table: RelationshipTable, rows: Relation, ends: list[Sql]) -> Relation:
    """Leave out the rows of foreign files in which an end is null or names no node."""
    for end, labels in zip(ends, (table.start_among, table.end_among), strict=True):
        if labels:
            parts = []
            for own in builder.schema.nodes:
                for files in _groups(builder, own) if own.name in labels else ():
                    parts.append(files.rows().with_columns({"id": integer(files.id(own.id))}))
            known = builder.united(parts)
            rows = rows.joined(known, [s.op(end, "=", known.columns["id"].sql)], "SEMI")
        elif table.has_null_ends:
            rows = rows.filtered(integer(end).present())
    return rows


def with_node(
    builder: Builder, rows: Relation, id: Sql, labels: frozenset[str], origin: Origin, kind: str = "INNER"
) -> tuple[Relation, Term]:
    """Return the node with an id, and the rows joined to its table if a part of it is wanted."""
    if not origin.wanted:
        return rows, bare_node(id, labels, origin)
    found = nodes(builder, labels, (), origin)
    return rows.joined(found, [s.op(id, "=", found.columns["node"].sql)], kind), found.columns["node"]
