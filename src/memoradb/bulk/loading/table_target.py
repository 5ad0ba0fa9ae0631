"""The ``Target`` of a single table: what takes its parts."""

from __future__ import annotations

from collections.abc import Callable, Generator, Sequence
from contextlib import contextmanager
from typing import Any

from memoradb.core.columnar.columns import IntArray
from memoradb.core.errors import EntityNotFound, MemoraDBError, TypeMismatch, UniqueViolation
from memoradb.core.origin import Origin
from memoradb.core.semantics import check_storable, equivalence_key
from memoradb.storage.view import Element

from ..values.columns import Columns
from .graph import Graph, Writer, joined_ids
from .loader import Loader, Made, Part
from .refusals import is_refusal

type Commit = Callable[[Writer, list[Made]], None]


class Target:
    """Adds rows. A failure keeps the parts before it."""

    def __init__(self, graph: Graph, origin: Origin | None = None) -> None:
        self.graph = graph
        self._loader = Loader(graph, graph.fitting(), origin)
        self.keeps_rows = False
        """Whether some rows would stay if the load failed now."""

    def create_nodes(self, labels: Sequence[str], key: str | None, columns: Columns, rows: range) -> IntArray:
        """Take one part of nodes, which has these ``rows`` of the table, and return their ids."""
        journal = _RowJournal(self.graph, labels, columns, rows.start, lambda *done: self._commit_nodes(key, *done))
        self._loader.create_nodes(Part(len(rows), [(tuple(labels), None)], columns), range(len(rows)), journal)
        return joined_ids(journal.ids)

    def create_relationships(
        self, type: str, from_ids: IntArray, to_ids: IntArray, properties: Columns, first_row: int
    ) -> None:
        """Take one part of relationships."""
        part = Part(len(from_ids), [((type,), None)], properties)
        journal = _RowJournal(self.graph, (), properties, first_row, self._commit_relationships)
        self._loader.create_relationships(part, from_ids, to_ids, range(part.rows), journal)

    def _commit_nodes(self, key: str | None, writer: Writer, made: list[Made]) -> None:
        writer.commit()
        self.keeps_rows = True

    def _commit_relationships(self, writer: Writer, made: list[Made]) -> None:
        writer.commit()
        self.keeps_rows = True

    def finish(self) -> None:
        """End the load after its last part."""
        self.graph.settle()

    def final_ids(self, ids: IntArray) -> IntArray:
        """After ``finish``, return the ids that some results of ``create_nodes`` stand for."""
        return ids


def add_rows[T](graph: Graph, load: Callable[[Target], T]) -> T:
    """Call ``load`` with the target for rows that are no source. A refusal says what it leaves."""
    target = Target(graph)
    try:
        return load(target)
    except MemoraDBError as error:
        if is_refusal(error):
            left = (
                "Nothing of this part was loaded; the parts before it are."
                if target.keeps_rows
                else "Nothing was loaded."
            )
            error.hint = f"{left} {error.hint or ''}".rstrip()
        raise


class _RowJournal:
    """The ``Journal`` of one part. It names the row in an error."""

    def __init__(self, graph: Graph, labels: Sequence[str], columns: Columns, first_row: int, commit: Commit) -> None:
        self._graph = graph
        self._labels = labels
        self._columns = columns
        self._first_row = first_row
        self._commit = commit
        self.ids: list[IntArray] = []

    def commit(self, writer: Writer, piece: range, made: list[Made]) -> None:
        self._commit(writer, made)
        self.ids += (one.ids for one in made)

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
        for index in self._graph.indexes():
            if not index.kind.is_unique or index.element is not Element.NODE or len(index.keys) != 1:
                continue
            if index.labels[0] not in labels or index.keys[0] not in columns:
                continue
            label, name = index.labels[0], index.keys[0]
            stored = self._graph.values(Element.NODE, self._graph.labelled(label), name)
            held = dict.fromkeys(map(equivalence_key, stored.values()))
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
                        hint=f"`{name}` must be unique among the nodes `{label}`. "
                        "Choose another key, or add update=True. If the values may repeat, leave `key` out "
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
