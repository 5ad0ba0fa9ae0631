"""Load columns into the graph without a statement or Python object per row.

Each part (``tables.PART_ROWS``) is one transaction, or several under a memory limit (see ``fitting``). A failure keeps
the earlier ones. Errors give the zero-based row. Endpoint keys are resolved against all nodes with the label: through
an array for dense integers, otherwise by binary search or a dictionary.
"""

from __future__ import annotations

from collections.abc import Callable, Generator, Iterator, Mapping, Sequence
from contextlib import contextmanager
from typing import Any

import numpy as np

from memoradb.core import sections
from memoradb.core.columns import Column, IntArray
from memoradb.core.errors import (
    ArgumentError,
    ConstraintError,
    EntityNotFound,
    MemQLError,
    QueryWarning,
    TypeMismatch,
    UniqueViolation,
)
from memoradb.core.semantics import check_storable, equivalence_key
from memoradb.core.values import Value
from memoradb.core.warning import warn_caller
from memoradb.storage.engine import Engine
from memoradb.storage.memory_limit import NODE_BYTES, RELATIONSHIP_BYTES
from memoradb.storage.transactions.transaction import Transaction
from memoradb.storage.view import Element, IndexDefinition, IndexKind

from ..readers.arrow import tables as parts
from ..readers.arrow.tables import TableParts
from ..values.columns import Columns, as_column, as_ids, check_name, named
from ..values.frames import columns_of, is_pandas
from .endpoint_keys import Endpoint, Execute, NodeKey, node_key_of, parse_endpoint
from .fitting import Fitting
from .keys import KeyLookup, blank_rows, loaded_before, require_keys

Progress = Callable[[int, int], None] | None


class BulkLoader:
    """Writes columns directly through the storage engine, for one import."""

    def __init__(self, engine: Engine, execute: Execute) -> None:
        self._engine, self._execute = engine, execute
        self._fitting = Fitting(engine)
        self._has_created_nodes = False

    def _settle(self) -> None:
        self._engine.settle()

    # --- nodes

    def nodes(self, tables: TableParts, label: str, key: str | None, progress: Progress) -> int:
        """Load nodes from a table, with each column as a property, and return their number."""
        check_name(label, "A label")
        if key is not None:
            tables.require(key)
        done = 0
        with self._unique((label,), key):
            for columns, rows in tables.parts(parts.PART_ROWS):
                _require_key(columns, key, done)
                self._create_nodes((label,), columns, rows, done)
                _warn_of_blank_key(columns, key, done)
                done += rows
                if progress is not None:
                    progress(done, tables.rows)
        self._settle()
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
        _require_key(ready, key, 0)
        ids: list[int] = []
        with self._unique(labels, key):
            for start in range(0, rows, parts.PART_ROWS):
                stop = min(rows, start + parts.PART_ROWS)
                part = _sliced(ready, range(start, stop))
                ids.extend(self._create_nodes(labels, part, stop - start, start).tolist())
        self._settle()
        _warn_of_blank_key(ready, key, 0)
        return ids

    def _create_nodes(self, labels: Sequence[str], columns: Columns, rows: int, first_row: int) -> IntArray:
        """Commit one part of nodes and return their ids."""
        ids: list[IntArray] = []

        def commit(piece: range) -> None:
            ids.append(self._commit_nodes(labels, _sliced(columns, piece), len(piece), first_row + piece.start))
            self._has_created_nodes |= len(piece) > 0

        self._fitting.write(range(rows), NODE_BYTES, columns, commit)
        return np.concatenate(ids)

    def _commit_nodes(self, labels: Sequence[str], columns: Columns, rows: int, first_row: int) -> IntArray:
        try:
            with sections.CRITICAL, self._engine.begin(exclusive=True) as transaction:
                with _rows_in_errors(columns, first_row):
                    slots = transaction.view.create_nodes(rows, labels, columns)
                ids = transaction.view.ids(Element.NODE, slots)
                transaction.commit()
                return ids
        except UniqueViolation as error:
            raise self._located(error, labels, columns, first_row) from None

    def _located(
        self, error: UniqueViolation, labels: Sequence[str], columns: Columns, first_row: int
    ) -> UniqueViolation:
        """Return a violation that names the first row duplicating an earlier row or an existing node."""
        view = self._engine.snapshot()
        for index in view.indexes():
            if not index.kind.is_unique or index.element is not Element.NODE or len(index.keys) != 1:
                continue
            if index.labels[0] not in labels or index.keys[0] not in columns:
                continue
            label, name = index.labels[0], index.keys[0]
            slots = np.asarray(view.nodes_with_label(label).to_array(), np.int64)
            held = {equivalence_key(v): None for v in view.property(Element.NODE, slots, name).values()}
            seen: dict[Any, int | None] = dict(held)
            for row, value in enumerate(columns[name].values()):
                if value is None:
                    continue
                known = equivalence_key(value)
                if known in seen:
                    other = seen[known]
                    where = "an existing node" if other is None else f"row {first_row + other}"
                    return UniqueViolation(
                        f"Row {first_row + row}: `{name}` is {value!r}, which {where} has as (:{label} {{{name}}}).",
                        hint=f"{loaded_before(first_row)} `{name}` must be unique among the nodes `{label}`. "
                        "Choose another key, or use MERGE to update nodes. If the values may repeat, leave `key` out "
                        "and drop any unique constraint on them.",
                    )
                seen[known] = row
        return error

    @contextmanager
    def _unique(self, labels: Sequence[str], key: str | None) -> Generator[None]:
        """Make ``key`` unique in the first label. A load that fails without any node leaves no new constraint."""
        name = None if key is None else self._create_constraint(labels[0], key)
        try:
            yield
        except ConstraintError, MemQLError:
            if name is not None and not self._has_created_nodes:
                self._execute("DROP CONSTRAINT $name IF EXISTS", {"name": name})
            raise

    def _create_constraint(self, label: str, key: str) -> str | None:
        """Create a uniqueness constraint and return its name, unless there is one."""
        view = self._engine.snapshot()
        for index in view.indexes():
            same = index.element is Element.NODE and index.labels == (label,) and index.keys == (key,)
            if same and index.kind.is_unique:
                return None
        definition = IndexDefinition(f"unique_{label}_{key}", IndexKind.UNIQUE, Element.NODE, (label,), (key,))
        with sections.CRITICAL, self._engine.begin(exclusive=True) as transaction:
            transaction.view.create_index(definition)
            transaction.commit()
        return definition.name

    # --- relationships

    def relationships(
        self,
        tables: TableParts,
        type: str,
        source: object,
        target: object,
        progress: Progress,
    ) -> int:
        """Load relationships from a table with the keys of their endpoints, and return their number."""
        check_name(type, "A relationship type")
        start = parse_endpoint("source", source, tables.names, tables.where)
        end = parse_endpoint("target", target, tables.names, tables.where)
        done, lookups = 0, None
        for columns, rows in tables.parts(parts.RELATIONSHIP_PART_ROWS):
            starts, ends = lookups = lookups or self._lookups(start, end, columns)
            properties = {n: c for n, c in columns.items() if n not in (start.column, end.column)}
            from_ids = starts.ids(columns[start.column], start.column, done)
            to_ids = ends.ids(columns[end.column], end.column, done)
            self._create_relationships(type, from_ids, to_ids, properties, done)
            done += rows
            if progress is not None:
                progress(done, tables.rows)
        self._settle()
        return done

    def relationship_frame(self, type: str, frame: Any, source: object, target: object) -> int:
        """Like ``relationships``, for columns in memory. All keys are looked up before anything is written."""
        check_name(type, "A relationship type")
        columns, rows = _keyed_columns(frame, [source, target], "")
        start = parse_endpoint("source", source, list(columns), "The data frame")
        end = parse_endpoint("target", target, list(columns), "The data frame")
        if not rows:
            return 0
        starts, ends = self._lookups(start, end, columns)
        properties = {n: c for n, c in columns.items() if n not in (start.column, end.column)}
        from_ids = starts.ids(columns[start.column], start.column, 0)
        to_ids = ends.ids(columns[end.column], end.column, 0)
        return self._create_in_parts(type, from_ids, to_ids, properties)

    def _lookups(self, start: Endpoint, end: Endpoint, columns: Columns) -> tuple[KeyLookup, KeyLookup]:
        starts, ends = columns[start.column], columns[end.column]
        for name in (start.column, end.column):  # before missing values are sought among the nodes
            require_keys(columns[name], f"`{name}`", 0)
        start_key, end_key = node_key_of(start, starts, self._execute), node_key_of(end, ends, self._execute)
        if start_key == end_key:
            shared = self._lookup(start_key, [starts, ends])
            return shared, shared
        return self._lookup(start_key, [starts]), self._lookup(end_key, [ends])

    def _lookup(self, key: NodeKey, wanted: Sequence[Column]) -> KeyLookup:
        """Return a lookup for at least the ``wanted`` values. This one has all nodes, as a table's later parts need."""
        view = self._engine.snapshot()
        slots = np.asarray(view.nodes_with_label(key.label).to_array(), np.int64)
        return KeyLookup(key, view.property(Element.NODE, slots, key.key), view.ids(Element.NODE, slots))

    def relationship_columns(
        self,
        type: str,
        start_ids: Sequence[int],
        end_ids: Sequence[int],
        columns: Mapping[str, Sequence[Value]],
    ) -> int:
        """Load relationships between nodes given by id, and return their number."""
        check_name(type, "A relationship type")
        if len(start_ids) != len(end_ids):
            raise ArgumentError(f"{len(start_ids)} start ids but {len(end_ids)} end ids.")
        ready, rows = columns_of(columns)
        if ready and rows != len(start_ids):
            raise ArgumentError(f"{len(start_ids)} relationships but {rows} rows of properties.")
        return self._create_in_parts(type, as_ids(start_ids, "start"), as_ids(end_ids, "end"), ready)

    def _create_in_parts(self, type: str, from_ids: IntArray, to_ids: IntArray, properties: Columns) -> int:
        for start in range(0, len(from_ids), parts.RELATIONSHIP_PART_ROWS):
            stop = min(len(from_ids), start + parts.RELATIONSHIP_PART_ROWS)
            part = _sliced(properties, range(start, stop))
            self._create_relationships(type, from_ids[start:stop], to_ids[start:stop], part, start)
        self._settle()
        return len(from_ids)

    def _create_relationships(
        self, type: str, from_ids: IntArray, to_ids: IntArray, properties: Columns, first_row: int
    ) -> None:
        """Commit one part of relationships."""

        def commit(piece: range) -> None:
            columns = _sliced(properties, piece)
            row = first_row + piece.start
            with sections.CRITICAL, self._engine.begin(exclusive=True) as transaction:
                sources = _slots(transaction, from_ids[piece.start : piece.stop], row)
                targets = _slots(transaction, to_ids[piece.start : piece.stop], row)
                with _rows_in_errors(columns, row):
                    transaction.view.create_relationships(type, sources, targets, columns)
                transaction.commit()

        self._fitting.write(range(len(from_ids)), RELATIONSHIP_BYTES, properties, commit)


def _sliced(columns: Columns, rows: range) -> Columns:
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


def _slots(transaction: Transaction, ids: IntArray, first_row: int) -> IntArray:
    slots = transaction.view.slots_of_ids(Element.NODE, ids)
    if len(slots) and slots.min() < 0:
        row = int(np.argmax(slots < 0))
        raise EntityNotFound(f"Row {first_row + row}: there is no node with id {int(ids[row])}.", detail="NodeNotFound")
    return slots


@contextmanager
def _rows_in_errors(columns: Columns, first_row: int) -> Iterator[None]:
    """Add the row and column to a ``TypeMismatch`` raised in the block."""
    try:
        yield
    except TypeMismatch as error:
        for name, column in columns.items():
            for row, value in enumerate(column.values()):
                try:
                    check_storable(value)
                except TypeMismatch as found:
                    raise TypeMismatch(
                        f"Row {first_row + row}, `{name}`: {found.message}", detail=found.detail, hint=found.hint
                    ) from None
        raise error
