"""Commit columns as nodes and relationships. Every import writes through here.

A part is one transaction, or several under a memory limit (see ``fitting``). A failure keeps the earlier ones.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from contextlib import AbstractContextManager
from typing import NamedTuple, Protocol

import numpy as np

from memoradb.core import sections
from memoradb.core.columns import Column, IntArray
from memoradb.core.errors import MemoraDBError
from memoradb.storage.engine import Engine
from memoradb.storage.memory_limit import NODE_BYTES, RELATIONSHIP_BYTES
from memoradb.storage.transactions.transaction import Transaction
from memoradb.storage.view import Element

from .fitting import Fitting

type Groups = list[tuple[tuple[str, ...], IntArray | None]]
"""The rows of a part by their labels or type, as ``Choice.groups`` yields them. They are created in this order."""


class Part(NamedTuple):
    """Elements of one kind that are to be created."""

    rows: int
    groups: Groups
    columns: Mapping[str, Column]


class Journal(Protocol):
    """What an import adds to the transactions of one part. A ``piece`` is a range in the order of creation."""

    def commit(self, transaction: Transaction, piece: range, node_ids: list[IntArray]) -> None:
        """Commit a piece, with whatever the import records of it. ``node_ids`` has those of each group of nodes."""
        ...

    def explaining(self, piece: range) -> AbstractContextManager[None]:
        """Return the context of a piece's transaction, which says where in the source an error is."""
        ...

    def missing_node(self, row: int, id: int) -> MemoraDBError:
        """Return the error for an endpoint that does not exist."""
        ...


class Loader:
    """The writes of one import."""

    def __init__(self, engine: Engine, all_key_bytes: Callable[[], int] = lambda: 0) -> None:
        self._engine = engine
        self.fitting = Fitting(engine, all_key_bytes)

    def create_nodes(self, part: Part, pending: range, journal: Journal) -> None:
        """Create the nodes of a part that are still ``pending``."""

        def commit(piece: range) -> None:
            with journal.explaining(piece), sections.CRITICAL, self._engine.begin(exclusive=True) as transaction:
                view = transaction.view
                ids: list[IntArray] = []
                for labels, rows in _within(part, piece):
                    slots = view.create_nodes(part.rows if rows is None else len(rows), labels, _take(part, rows))
                    ids.append(view.ids(Element.NODE, slots))
                journal.commit(transaction, piece, ids)

        self.fitting.write(pending, NODE_BYTES, part.columns, commit)

    def create_relationships(
        self, part: Part, sources: IntArray, targets: IntArray, pending: range, journal: Journal
    ) -> None:
        """Create the relationships of a part that are still ``pending``, between the nodes with these ids."""

        def commit(piece: range) -> None:
            with journal.explaining(piece), sections.CRITICAL, self._engine.begin(exclusive=True) as transaction:
                for (type, *_), rows in _within(part, piece):
                    starts, ends = (_slots(transaction, ids, rows, journal) for ids in (sources, targets))
                    transaction.view.create_relationships(type, starts, ends, _take(part, rows))
                journal.commit(transaction, piece, [])

        self.fitting.write(pending, RELATIONSHIP_BYTES, part.columns, commit)


def _slots(transaction: Transaction, ids: IntArray, rows: IntArray | None, journal: Journal) -> IntArray:
    slots = transaction.view.slots_of_ids(Element.NODE, ids if rows is None else ids.take(rows))
    if len(slots) and slots.min() < 0:
        row = int(np.argmax(slots < 0))
        row = row if rows is None else int(rows[row])
        raise journal.missing_node(row, int(ids[row]))
    return slots


def _within(part: Part, piece: range) -> Iterator[tuple[tuple[str, ...], IntArray | None]]:
    """Yield the groups of a part, restricted to a piece."""
    if len(piece) == part.rows:
        yield from part.groups
        return
    first = 0
    for names, at in part.groups:
        rows = np.arange(part.rows) if at is None else at
        taken = rows[max(0, piece.start - first) : max(0, piece.stop - first)]
        if len(taken):
            yield names, taken
        first += len(rows)


def _take(part: Part, rows: IntArray | None) -> Mapping[str, Column]:
    """Take some rows (None for all) from each column, dropping columns that become all null."""
    if rows is None:
        return part.columns
    found: dict[str, Column] = {}
    for name, column in part.columns.items():
        taken = column.take(rows)
        nulls = taken.nulls()
        if nulls is None or not nulls.all():
            found[name] = taken
    return found
