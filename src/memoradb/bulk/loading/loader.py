"""Commit columns as new nodes and relationships. Every import that adds rows as it reads them writes through here.

A part is one transaction, or several under a memory limit (see ``fitting``).
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from contextlib import AbstractContextManager
from typing import NamedTuple, Protocol

import numpy as np

from memoradb.core.columnar.columns import Column, IntArray
from memoradb.core.errors import MemoraDBError
from memoradb.core.origin import Origin
from memoradb.storage.memory_limit import NODE_BYTES, RELATIONSHIP_BYTES

from .fitting import Fitting
from .graph import Graph, MissingElement, Writer

type Groups = list[tuple[tuple[str, ...], IntArray | None]]
"""The rows of a part by their labels or type, as ``Choice.groups`` yields them. They are created in this order."""


class Part(NamedTuple):
    """Elements of one kind that are to be created."""

    rows: int
    groups: Groups
    columns: Mapping[str, Column]


class Made(NamedTuple):
    """New elements with the same labels or type, and the properties that some of them have."""

    names: tuple[str, ...]
    ids: IntArray
    properties: tuple[str, ...]


class Journal(Protocol):
    """What an import adds to the transactions of one part. A ``piece`` is a range in the order of creation."""

    def commit(self, writer: Writer, piece: range, made: list[Made]) -> None:
        """Commit a piece, with whatever the import records of it."""
        ...

    def explaining(self, piece: range) -> AbstractContextManager[None]:
        """Return the context of a piece's transaction, which says where in the source an error is."""
        ...

    def missing_node(self, row: int, id: int) -> MemoraDBError:
        """Return the error for an endpoint that does not exist."""
        ...


class Loader:
    """The writes of one import."""

    def __init__(self, graph: Graph, fitting: Fitting, origin: Origin | None = None) -> None:
        self._graph, self._fitting, self._origin = graph, fitting, origin

    def create_nodes(self, part: Part, pending: range, journal: Journal) -> None:
        """Create the nodes of a part that are still ``pending``."""

        def commit(piece: range) -> None:
            with journal.explaining(piece), self._graph.begin(self._origin) as writer:
                made: list[Made] = []
                for labels, rows in _within(part, piece):
                    columns = columns_at(part.columns, rows)
                    ids = writer.create_nodes(labels, part.rows if rows is None else len(rows), columns)
                    made.append(Made(labels, ids, tuple(columns)))
                journal.commit(writer, piece, made)

        self._fitting.write(pending, NODE_BYTES, part.columns, commit)

    def create_relationships(
        self, part: Part, sources: IntArray, targets: IntArray, pending: range, journal: Journal
    ) -> None:
        """Create the relationships of a part that are still ``pending``, between the nodes with these ids."""

        def commit(piece: range) -> None:
            with journal.explaining(piece), self._graph.begin(self._origin) as writer:
                made: list[Made] = []
                for (type, *_), rows in _within(part, piece):
                    starts, ends = (ids if rows is None else ids.take(rows) for ids in (sources, targets))
                    columns = columns_at(part.columns, rows)
                    try:
                        ids = writer.create_relationships(type, starts, ends, columns)
                    except MissingElement as missing:
                        row = missing.row if rows is None else int(rows[missing.row])
                        raise journal.missing_node(row, missing.id) from None
                    made.append(Made((type,), ids, tuple(columns)))
                journal.commit(writer, piece, made)

        self._fitting.write(pending, RELATIONSHIP_BYTES, part.columns, commit)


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


def columns_at(columns: Mapping[str, Column], rows: IntArray | None) -> dict[str, Column]:
    """Take some rows (None for all) from each column, dropping the columns in which all of them are null."""
    taken = columns if rows is None else {name: column.take(rows) for name, column in columns.items()}
    return {name: column for name, column in taken.items() if (nulls := column.nulls()) is None or not nulls.all()}
