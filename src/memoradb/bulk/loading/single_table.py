"""Load one table or data frame as nodes of a label, or as relationships of a type between nodes that exist.

Unlike an import by a plan, such a load compares keys as MemQL does and skips no row. Errors give the zero-based row.
"""

from __future__ import annotations

from collections.abc import Callable, Generator, Iterable, Mapping, Sequence
from contextlib import contextmanager
from typing import Any, NamedTuple

from memoradb.core.columnar.columns import Column, IntArray
from memoradb.core.errors import ArgumentError, MemoraDBError, QueryWarning, TypeMismatch
from memoradb.core.values import Value
from memoradb.core.warning import warn_caller

from ..readers.arrow import tables
from ..readers.arrow.tables import TableParts
from ..values.columns import Columns, as_column, as_ids, check_name, named
from ..values.frames import columns_of, is_pandas
from .endpoint_keys import Endpoint, Execute, NodeKey, node_key_of, parse_endpoint
from .graph import joined_ids
from .keys import KeyLookup, blank_rows, require_keys
from .refusals import is_refusal
from .table_target import Target

Progress = Callable[[int, int], None] | None


class _Rows(NamedTuple):
    """A table, in pieces that are each checked as a whole before any of their rows is written."""

    where: str
    names: Sequence[str]
    pieces: Iterable[tuple[Columns, int]]
    total: int = 0
    is_one_piece: bool = False


class TableLoad:
    """One call of ``import_nodes``, ``import_relationships``, ``import_parquet`` or ``import_arrow``."""

    def __init__(self, target: Target, execute: Execute) -> None:
        self._target = target
        self._graph = target.graph
        self._execute = execute

    # --- nodes

    def nodes(self, table: TableParts, label: str, key: str | None, progress: Progress) -> int:
        """Load nodes from a table, with each column as a property, and return their number."""
        check_name(label, "A label")
        if key is not None:
            table.require(key)
        done = 0
        with self._unique((label,), key):
            for columns, rows in table.parts(tables.PART_ROWS):
                self._create_nodes((label,), key, columns, rows, done)
                done += rows
                if progress is not None:
                    progress(done, table.rows)
        return done

    def node_columns(
        self, label: str | Sequence[str], columns: Mapping[str, Sequence[Value]], key: str | None
    ) -> list[int]:
        """Load nodes from Python sequences and return their ids in order."""
        labels = (label,) if isinstance(label, str) else tuple(label)
        for name in labels:
            check_name(name, "A label")
        ready, rows = _keyed_columns(columns, [key], "the key ")
        if key is not None and key not in ready:
            raise ArgumentError(f"There is no column `{key}` to be the key; there are {named(ready)}.")
        if key is not None and not labels:
            raise ArgumentError(f"A key such as `{key}` identifies nodes of a label: give one.")
        with self._unique(labels, key):
            parts = self._create_nodes(labels, key, ready, rows, 0)
        return self._target.final_ids(joined_ids(parts)).tolist()

    def _create_nodes(
        self, labels: Sequence[str], key: str | None, columns: Columns, rows: int, first_row: int
    ) -> list[IntArray]:
        """Check the keys of some rows, commit them in parts, and return the ids of each part."""
        _require_key(columns, key, first_row)
        ids: list[IntArray] = []
        for part in _parts(rows, tables.PART_ROWS):
            ids.append(
                self._target.create_nodes(
                    labels, key, _slice(columns, part), range(first_row + part.start, first_row + part.stop)
                )
            )
        _warn_of_blank_key(columns, key, first_row)
        return ids

    @contextmanager
    def _unique(self, labels: Sequence[str], key: str | None) -> Generator[None]:
        """Make ``key`` unique in the first label. A load that fails without any node leaves no new constraint."""
        name = None if key is None else self._graph.create_constraint(NodeKey(labels[0], key))
        try:
            yield
            self._target.finish()
        except MemoraDBError as error:
            if name is not None and is_refusal(error) and not self._target.keeps_rows:
                self._execute("DROP CONSTRAINT $name IF EXISTS", {"name": name})
            raise

    # --- relationships

    def relationships(self, table: TableParts, type: str, source: object, target: object, progress: Progress) -> int:
        """Load relationships from a table with the keys of their endpoints, and return their number."""
        check_name(type, "A relationship type")
        rows = _Rows(table.where, table.names, table.parts(tables.RELATIONSHIP_PART_ROWS), table.rows)
        return self._by_keys(rows, type, source, target, progress)

    def relationship_frame(self, type: str, frame: Any, source: object, target: object) -> int:
        """Like ``relationships``, for columns in memory. All keys are looked up before anything is written."""
        check_name(type, "A relationship type")
        columns, count = _keyed_columns(frame, [source, target], "")
        rows = _Rows("The data frame", list(columns), [(columns, count)] if count else [], is_one_piece=True)
        return self._by_keys(rows, type, source, target, None)

    def _by_keys(self, table: _Rows, type: str, source: object, target: object, progress: Progress) -> int:
        start = parse_endpoint("source", source, table.names, table.where)
        end = parse_endpoint("target", target, table.names, table.where)
        done, lookups = 0, None
        for columns, rows in table.pieces:
            starts, ends = lookups = lookups or self._lookups(start, end, columns, table.is_one_piece)
            properties = {n: c for n, c in columns.items() if n not in (start.column, end.column)}
            from_ids = starts.ids(columns[start.column], start.column, done)
            to_ids = ends.ids(columns[end.column], end.column, done)
            self._create_relationships(type, from_ids, to_ids, properties, done)
            done += rows
            if progress is not None:
                progress(done, table.total)
        self._target.finish()
        return done

    def _lookups(self, start: Endpoint, end: Endpoint, columns: Columns, are_all: bool) -> tuple[KeyLookup, KeyLookup]:
        starts, ends = columns[start.column], columns[end.column]
        for name in (start.column, end.column):  # before missing values are sought among the nodes
            require_keys(columns[name], f"`{name}`", 0)
        start_key, end_key = node_key_of(start, starts, self._execute), node_key_of(end, ends, self._execute)
        if start_key == end_key:
            shared = self._graph.lookup(start_key, [starts, ends] if are_all else None)
            return shared, shared
        return (
            self._graph.lookup(start_key, [starts] if are_all else None),
            self._graph.lookup(end_key, [ends] if are_all else None),
        )

    def relationship_columns(
        self, type: str, start_ids: Sequence[int], end_ids: Sequence[int], columns: Mapping[str, Sequence[Value]]
    ) -> int:
        """Load relationships between nodes given by id, and return their number."""
        check_name(type, "A relationship type")
        if len(start_ids) != len(end_ids):
            raise ArgumentError(f"{len(start_ids)} start ids but {len(end_ids)} end ids.")
        ready, rows = columns_of(columns)
        if ready and rows != len(start_ids):
            raise ArgumentError(f"{len(start_ids)} relationships but {rows} rows of properties.")
        self._create_relationships(type, as_ids(start_ids, "start"), as_ids(end_ids, "end"), ready, 0)
        self._target.finish()
        return len(start_ids)

    def _create_relationships(
        self, type: str, from_ids: IntArray, to_ids: IntArray, properties: Columns, first_row: int
    ) -> None:
        for part in _parts(len(from_ids), tables.RELATIONSHIP_PART_ROWS):
            sources, targets = from_ids[part.start : part.stop], to_ids[part.start : part.stop]
            self._target.create_relationships(type, sources, targets, _slice(properties, part), first_row + part.start)


def _parts(rows: int, size: int) -> list[range]:
    return [range(start, min(rows, start + size)) for start in range(0, rows, size)]


def _slice(columns: Columns, rows: range) -> Columns:
    return {name: column.slice(rows.start, rows.stop) for name, column in columns.items()}


def _keyed_columns(frame: Any, keys: Sequence[object], prefix: str) -> tuple[dict[str, Column], int]:
    """Convert a frame. Empty strings among numeric keys make that fail, and the missing keys are the better error."""
    try:
        return columns_of(frame)
    except TypeMismatch:
        for key in keys if is_pandas(frame) else ():
            if isinstance(key, str) and list(frame.columns).count(key) == 1:
                require_keys(as_column(frame[key], key), f"{prefix}`{key}`", 0)
        raise


def _require_key(columns: Columns, key: str | None, first_row: int) -> None:
    if key is not None:
        require_keys(columns[key], f"the key `{key}`", first_row)


def _warn_of_blank_key(columns: Columns, key: str | None, first_row: int) -> None:
    if key is not None and len(rows := blank_rows(columns[key])):
        row = int(rows[0])
        message = (
            f"Row {first_row + row}: the key `{key}` is {columns[key].item(row)!r}, which is stored as a value. "
            "If it means that the key is missing, leave out such rows."
        )
        warn_caller(message, QueryWarning)
