"""The ``Target`` of a single table in a database whose engine is in this process."""

from __future__ import annotations

from collections.abc import Generator, Sequence
from contextlib import contextmanager
from typing import Any

import numpy as np

from memoradb.core import sections
from memoradb.core.columns import Column, IntArray
from memoradb.core.errors import EntityNotFound, MemoraDBError, TypeMismatch, UniqueViolation
from memoradb.core.semantics import check_storable, equivalence_key
from memoradb.storage.engine import Engine
from memoradb.storage.transactions.transaction import Transaction
from memoradb.storage.view import Element, IndexDefinition, IndexKind

from ..values.columns import Columns
from .endpoint_keys import NodeKey
from .keys import KeyLookup, loaded_before
from .loader import Loader, Part


class EngineTarget:
    """Writes columns through the ``Loader``, without a statement or a Python object for each row."""

    def __init__(self, engine: Engine) -> None:
        self._engine = engine
        self._loader = Loader(engine)
        self.has_created_nodes = False

    def create_constraint(self, label: str, key: str) -> str | None:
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

    def create_nodes(self, labels: Sequence[str], columns: Columns, rows: int, first_row: int) -> IntArray:
        journal = _RowJournal(self._engine, labels, columns, first_row)
        try:
            self._loader.create_nodes(Part(rows, [(tuple(labels), None)], columns), range(rows), journal)
        finally:
            self.has_created_nodes |= bool(journal.node_ids)
        return np.concatenate(journal.node_ids)

    def create_relationships(
        self, type: str, from_ids: IntArray, to_ids: IntArray, properties: Columns, first_row: int
    ) -> None:
        part = Part(len(from_ids), [((type,), None)], properties)
        journal = _RowJournal(self._engine, (), properties, first_row)
        self._loader.create_relationships(part, from_ids, to_ids, range(part.rows), journal)

    def lookup(self, key: NodeKey, wanted: Sequence[Column]) -> KeyLookup:
        """This one has all nodes, as a table's later parts need."""
        view = self._engine.snapshot()
        slots = np.asarray(view.nodes_with_label(key.label).to_array(), np.int64)
        return KeyLookup(key, view.property(Element.NODE, slots, key.key), view.ids(Element.NODE, slots))

    def settle(self) -> None:
        self._engine.settle()


class _RowJournal:
    """The ``Journal`` of one part. It records nothing in the graph, and names the row in an error."""

    def __init__(self, engine: Engine, labels: Sequence[str], columns: Columns, first_row: int) -> None:
        self._engine = engine
        self._labels = labels
        self._columns = columns
        self._first_row = first_row
        self.node_ids: list[IntArray] = []

    def commit(self, transaction: Transaction, piece: range, node_ids: list[IntArray]) -> None:
        transaction.commit()
        self.node_ids += node_ids

    def missing_node(self, row: int, id: int) -> MemoraDBError:
        return EntityNotFound(f"Row {self._first_row + row}: there is no node with id {id}.", detail="NodeNotFound")

    @contextmanager
    def explaining(self, piece: range) -> Generator[None]:
        try:
            yield
        except (TypeMismatch, UniqueViolation) as error:
            columns = {name: column.slice(piece.start, piece.stop) for name, column in self._columns.items()}
            first_row = self._first_row + piece.start
            if isinstance(error, UniqueViolation):
                raise self._located(error, self._labels, columns, first_row) from None
            raise _unstorable(columns, first_row) or error from None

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


def _unstorable(columns: Columns, first_row: int) -> TypeMismatch | None:
    """Return the error that names the row and column of the first value that no property can hold."""
    for name, column in columns.items():
        for row, value in enumerate(column.values()):
            try:
                check_storable(value)
            except TypeMismatch as found:
                message = f"Row {first_row + row}, `{name}`: {found.message}"
                return TypeMismatch(message, detail=found.detail, hint=found.hint)
    return None
