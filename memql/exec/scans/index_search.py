"""Operators that run a general ``Search`` for each input row, on nodes or relationships."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

import numpy as np

from memoradb.core.columnar.batch import Batch
from memoradb.core.columnar.columns import Column, ConstantColumn, IntArray, Kind, TypedColumn, node_column
from memoradb.core.errors import MemQLError
from memoradb.storage.view import Direction

from ...kernels.compile import Evaluator, compile_expression
from ...plan.expr import Expr
from ..runtime.context import Context
from ..runtime.operator import Demand, Frame, Operator
from ..runtime.reads import LabelCheck, NodesByKey, NodesInIndex, NodesWithLabels, Reads
from ..runtime.traversal import arrow
from .fallback import Fallback
from .index_lookup import AnyOf, ById, Lookup, Scan, Search
from .index_scan import keep_labelled, sought_on_demand
from .node_scan import cross

_SLOTS = " slots"

FIRST_ROWS: Final = 8
"""The number of input rows that are looked up together before their fan-out is known."""

FIRST_KEYS: Final = 256
"""The same number for lookups by a single key or id, which usually find few elements."""

GROWTH_MAX: Final = 128
"""The largest factor by which that number grows from one lookup to the next."""


def found(
    batch: Batch,
    lookup: Search,
    evaluators: tuple[Evaluator, ...],
    kind: Kind,
    context: Context,
    demand: Demand | None,
    fallback: Fallback | None = None,
) -> Iterator[tuple[Batch, IntArray]]:
    """Run the lookup for each row and yield bounded chunks of (repeated input rows, matching slots)."""
    if fallback is not None:
        fallback.attempt.begin(context)
    if demand is not None and batch.length == 1 and isinstance(lookup, Lookup) and lookup.is_one_value:
        try:
            values = [evaluate(batch, context).item(0) for evaluate in evaluators]
        except MemQLError:
            pass  # it fails again below
        else:
            for slots in sought_on_demand(lookup.index, values, demand, context):
                yield batch.take(np.zeros(len(slots), np.int64)), slots
            return
    is_keyed = isinstance(lookup, ById) or (isinstance(lookup, Lookup) and lookup.is_seek)
    start, size, rows_max = 0, FIRST_KEYS if is_keyed else FIRST_ROWS, context.rows_max
    while start < batch.length:
        context.check()
        rows = batch if not start and batch.length <= size else batch.slice(start, start + size)
        try:
            positions, slots = _matches(rows, lookup, evaluators, context)
        except MemQLError:
            if rows.length > 1:  # the rows before the failing one come first
                size = rows.length // 2
                continue
            if fallback is None:
                raise
            positions, slots = None, fallback.slots(context)
        if positions is None:
            for piece in cross(rows, _SLOTS, slots, rows_max, kind):
                column = piece.columns.pop(_SLOTS)
                assert isinstance(column, TypedColumn)
                yield piece, column.data
        else:
            for first in range(0, len(slots), rows_max):
                yield rows.take(positions[first : first + rows_max]), slots[first : first + rows_max]
        start += rows.length
        size = max(1, min(rows.length * GROWTH_MAX, rows.length * rows_max // (len(slots) + 1)))


def _matches(
    rows: Batch, lookup: Search, evaluators: tuple[Evaluator, ...], context: Context
) -> tuple[IntArray | None, IntArray]:
    """Return (row positions, slots); the positions are None if every row matches all the slots."""
    columns = [evaluate(rows, context) for evaluate in evaluators]
    if rows.length == 1 or all(isinstance(column, ConstantColumn) for column in columns):
        return None, lookup.slots([column.item(0) for column in columns], context.view)
    return lookup.pairs([column.values() for column in columns], rows.length, context.view)


def with_ends(
    batch: Batch,
    slots: IntArray,
    relationship: str | None,
    source: str | None,
    target: str | None,
    direction: Direction,
    context: Context,
) -> Iterator[Batch]:
    """Add the requested relationship and endpoint columns to ``batch``, given one slot per row.

    With Direction.BOTH, each relationship appears in both orientations and a self-loop appears once.
    """
    starts, ends = context.view.endpoints(slots)
    ways = {Direction.OUT: ((starts, ends),), Direction.IN: ((ends, starts),)}.get(
        direction, ((starts, ends), (ends, starts))
    )
    for number, (first, last) in enumerate(ways):
        columns: dict[str, Column] = {}
        if relationship is not None:
            columns[relationship] = TypedColumn(Kind.RELATIONSHIP, slots)
        if source is not None:
            columns[source] = node_column(first)
        if target is not None:
            columns[target] = node_column(last)
        keep = None
        if number == 1:
            keep = starts != ends
        if source is not None and source == target:
            closed = starts == ends
            keep = closed if keep is None else keep & closed
        out = batch.with_columns(columns)
        if keep is not None and not keep.all():
            out = out.take(np.flatnonzero(keep))
        if out.length:
            yield out


class NodeIndexSearch(Operator):
    """Find the nodes that match ``lookup``, with ``values`` as its operands."""

    input: Operator
    variable: str
    lookup: Search
    values: tuple[Expr, ...]
    labels: tuple[str, ...] = ()
    fallback: Fallback | None = None
    _values: tuple[Evaluator, ...] = ()

    def __post_init__(self) -> None:
        self._values = tuple(map(compile_expression, self.values))

    @property
    def reads(self) -> Reads:
        match self.lookup:
            case Lookup(is_one_value=True, index=index):
                return Reads(self.input, (NodesByKey(index, self.values), LabelCheck(self.labels)))
            case Lookup(index):
                return Reads(self.input, (NodesInIndex(index),))
            case _:
                return Reads(self.input, (NodesWithLabels(()),))

    def run(self, frame: Frame, context: Context) -> Iterator[Batch]:
        for batch in context.batches(self.input, frame):
            chunks = found(batch, self.lookup, self._values, Kind.NODE, context, frame.demand, self.fallback)
            for piece, slots in chunks:
                rows, kept = keep_labelled(np.arange(len(slots)), slots, self.labels, context)
                if len(kept):
                    piece = piece if len(kept) == len(slots) else piece.take(rows)
                    yield piece.with_columns({self.variable: TypedColumn(Kind.NODE, kept)})

    @property
    def switches(self) -> tuple[str, ...]:
        return ("index_union",) if isinstance(self.lookup, AnyOf) else ()

    def describe(self) -> str:
        return f"{self.variable.strip()} by {self.lookup.describe(self.values)}"


class RelationshipIndexSearch(Operator):
    """Find the relationships that match ``lookup`` and bind their endpoints. Unused variables are None."""

    input: Operator
    relationship: str | None
    source: str | None
    target: str | None
    types: tuple[str, ...]
    direction: Direction
    lookup: Search
    values: tuple[Expr, ...]
    closed: bool = False
    """Whether only self-loops match."""
    fallback: Fallback | None = None
    _values: tuple[Evaluator, ...] = ()

    def __post_init__(self) -> None:
        self._values = tuple(map(compile_expression, self.values))

    def run(self, frame: Frame, context: Context) -> Iterator[Batch]:
        for batch in context.batches(self.input, frame):
            chunks = found(batch, self.lookup, self._values, Kind.RELATIONSHIP, context, frame.demand, self.fallback)
            for piece, slots in chunks:
                if self.closed:
                    starts, ends = context.view.endpoints(slots)
                    rows = np.flatnonzero(starts == ends)
                    piece, slots = piece.take(rows), slots.take(rows)
                if len(slots):
                    yield from with_ends(
                        piece, slots, self.relationship, self.source, self.target, self.direction, context
                    )

    @property
    def switches(self) -> tuple[str, ...]:
        if isinstance(self.lookup, Scan):
            return ("type_scan",)
        return ("index_union",) if isinstance(self.lookup, AnyOf) else ()

    def describe(self) -> str:
        step = arrow(self.source or "", self.relationship, self.target, self.types, self.direction)
        return f"{step} by {self.lookup.describe(self.values)}"
