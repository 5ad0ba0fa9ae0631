"""The result of a statement: columns of values and a summary."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from itertools import chain
from typing import TYPE_CHECKING, Protocol, TypeAlias

from msgspec import Struct

from memoradb.core.counters import Counters
from memoradb.core.scalars.serializable import SerializableStruct
from memoradb.core.values import Value

from .notifications import Notification

if TYPE_CHECKING:
    from memoradb.core.columnar.columns import Column
    from memoradb.storage.view import GraphView

    from .plan.logical import LogicalPlan


class Summary(SerializableStruct, Struct):
    """Counters, timings and other metadata about an executed statement.

    ``query_type`` is ``r``, ``w``, ``rw`` or ``s`` (schema), as in Neo4j's drivers. For EXPLAIN and PROFILE, ``plan``
    holds the plan as text and ``plan_tree`` as nested maps; otherwise both are None. Times are in nanoseconds.
    """

    query: str
    query_type: str
    counters: Counters
    plan: str | None = None
    plan_tree: Mapping[str, Value] | None = None
    notifications: Sequence[Notification] = ()
    time_ns: int = 0
    compile_ns: int = 0
    position: int | None = None
    """Log position of the commit, or None if nothing was written."""
    transaction: int | None = None
    """The transaction number, usable in AS OF TRANSACTION, or None if nothing was written."""
    as_of: int | None = None
    """Log position of the historical state that was read, or None for the current state."""


Shown: TypeAlias = "Column | list[Value]"
"""A chunk of one result column: a list of client-ready values, or a ``Column`` that holds only such values."""


class RowSink(Protocol):
    """Takes the rows of a large read while it runs."""

    has_begun: bool
    """Whether it has taken rows, so that the statement cannot start again."""

    def put(self, columns: Sequence[str], pieces: Sequence[Sequence[Shown]], held_bytes: int) -> None:
        """Take some rows. This may block, while the statement keeps ``held_bytes`` of memory."""
        ...


class StatementResult:
    """A statement's rows, stored by column. Array values are converted to Python objects on demand."""

    __slots__ = ("_pieces", "_values", "columns", "is_small", "plan", "row_count", "summary", "typed", "view")

    def __init__(
        self,
        columns: tuple[str, ...],
        values: list[list[Value]],
        row_count: int,
        summary: Summary,
        pieces: Sequence[Sequence[Shown]] | None = None,
    ) -> None:
        """Take the data from ``pieces`` (batches, each a sequence of columns) if given, else from ``values``."""
        self.columns = columns
        self.row_count = row_count
        self.summary = summary
        self.plan: LogicalPlan | None = None
        """The plan, if the statement ran in this process and on the present graph."""
        self.view: GraphView | None = None
        """What it has read, if it ran in this process with ``Options.keeps_view``."""
        self.typed: object = None
        """What a procedure has returned in place of rows, with ``Options.is_direct``."""
        self.is_small = False
        """Whether the operators produced too few rows for plan feedback, however long they took."""
        self._pieces = pieces
        self._values = values if pieces is None else None

    @property
    def values(self) -> list[list[Value]]:
        """All values by column, each a list of plain Python values."""
        found = self._values
        if found is None:
            assert self._pieces is not None
            found = [list(chain.from_iterable(map(values_of, parts))) for parts in zip(*self._pieces, strict=True)]
            self._values, self._pieces = found or [[] for _ in self.columns], None
            return self._values
        return found

    def pieces(self) -> Sequence[Sequence[Shown]]:
        """Return the batches, each a sequence of columns, without converting them."""
        return [self.values] if self._pieces is None else self._pieces

    def rows(self) -> Iterator[tuple[Value, ...]]:
        """Iterate over the rows, converting one batch at a time to limit memory use."""
        if self._values is not None:
            return zip(*self._values)  # noqa: B905 - a keyword doubles the cost of a result with one row
        return chain.from_iterable(map(_rows, self.pieces()))


def values_of(part: Shown) -> list[Value]:
    """Return a chunk of a column as Python values."""
    return part if isinstance(part, list) else part.values()


def _rows(piece: Sequence[Shown]) -> Iterator[tuple[Value, ...]]:
    return zip(*map(values_of, piece), strict=True)
