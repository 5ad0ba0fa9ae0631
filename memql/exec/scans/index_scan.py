"""Operators that look up nodes by id or in a single-property index, for each input row."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

import numpy as np

from memoradb.core.columnar.batch import Batch
from memoradb.core.columnar.columns import Column, ConstantColumn, IntArray, node_column
from memoradb.core.errors import MemQLError
from memoradb.core.numeric.arrays import distinct, distinct_pairs
from memoradb.core.semantics import is_equal_to_itself
from memoradb.core.values import Value
from memoradb.storage.view import Element, RangeBound

from ...kernels.compile import Evaluator, compile_expression
from ...plan.expr import Expr
from ...plan.printer import show
from ..runtime.context import Context
from ..runtime.operator import Demand, Frame, Operator
from ..runtime.reads import LabelCheck, NodesById, NodesByKey, NodesInIndex, Reads
from .fallback import Fallback
from .index_lookup import ById, list_items, spread
from .node_scan import cross, growing


def with_nodes(batch: Batch, positions: IntArray, variable: str, slots: IntArray) -> Batch:
    """Select the rows at ``positions`` and bind ``variable`` to the nodes in ``slots``."""
    if batch.length == 1 and len(positions) == 1:
        return batch.with_columns({variable: node_column(slots)})
    return batch.take(positions).with_columns({variable: node_column(slots)})


def keep_labelled(
    positions: IntArray, slots: IntArray, labels: tuple[str, ...], context: Context
) -> tuple[IntArray, IntArray]:
    """Filter (position, slot) pairs to the nodes that have all of ``labels``."""
    for label in labels:
        kept = np.flatnonzero(context.view.has_label(slots, label))
        positions, slots = positions.take(kept), slots.take(kept)
    return positions, slots


def evaluated(
    batch: Batch, evaluate: Evaluator, context: Context, fallback: Fallback | None = None
) -> Iterator[tuple[Batch, Column | Fallback]]:
    """Yield (rows, evaluated column) in order. A row that fails gets ``fallback`` instead, or raises without one."""
    if fallback is not None:
        fallback.attempt.begin(context)
    try:
        column = evaluate(batch, context)
    except MemQLError:
        if batch.length > 1:
            middle = batch.length // 2
            yield from evaluated(batch.slice(0, middle), evaluate, context, fallback)
            yield from evaluated(batch.slice(middle, batch.length), evaluate, context, fallback)
            return
        if fallback is None:
            raise
        column = fallback
    yield batch, column


def pieces(batch: Batch, positions: IntArray, variable: str, slots: IntArray, context: Context) -> Iterator[Batch]:
    """Join matching nodes to their input rows and yield batches of bounded size."""
    size = context.rows_max
    for start in range(0, len(slots), size):
        stop = start + size
        yield with_nodes(batch, positions[start:stop], variable, slots[start:stop])


def _for_all(
    batch: Batch, variable: str, slots: IntArray, labels: tuple[str, ...], context: Context
) -> Iterator[Batch]:
    """Cross-join ``batch`` with the result of a lookup that is the same for every row."""
    _, slots = keep_labelled(slots, slots, labels, context)
    return cross(batch, variable, slots, context.rows_max)


def sought_on_demand(index: str, values: Sequence[Value], demand: Demand, context: Context) -> Iterator[IntArray]:
    """Yield the slots that equal ``values`` in growing pieces, so that a LIMIT need not list a common value."""
    if all(map(is_equal_to_itself, values)):
        yield from growing(context.view.index_holders(index, values), demand.rows, context.rows_max)


class NodeIndexSeek(Operator):
    """Find nodes whose indexed property equals ``value`` or, with ``many``, any item of that list."""

    input: Operator
    variable: str
    index: str
    value: Expr
    many: bool = False
    labels: tuple[str, ...] = ()
    unique: bool = False
    """Whether each value has at most one node, so that a LIMIT can save nothing."""
    fallback: Fallback | None = None
    _value: Evaluator | None = None

    def __post_init__(self) -> None:
        self._value = compile_expression(self.value)

    @property
    def reads(self) -> Reads:
        return Reads(self.input, (NodesByKey(self.index, (self.value,), self.many), LabelCheck(self.labels)))

    def run(self, frame: Frame, context: Context) -> Iterator[Batch]:
        assert self._value is not None
        for batch in context.batches(self.input, frame):
            for piece, column in evaluated(batch, self._value, context, self.fallback):
                if isinstance(column, Fallback):
                    yield from cross(piece, self.variable, column.slots(context), context.rows_max)
                    continue
                if frame.demand is not None and piece.length == 1 and not self.many and not self.unique:
                    for slots in sought_on_demand(self.index, column.values(), frame.demand, context):
                        yield from _for_all(piece, self.variable, slots, self.labels, context)
                    continue
                if piece.length == 1 and not self.many:
                    positions, slots = context.view.index_seek(self.index, [column.item(0)])
                    if self.labels:
                        positions, slots = keep_labelled(positions, slots, self.labels, context)
                    if len(slots) == 1:
                        yield piece.with_columns({self.variable: node_column(slots)})
                    else:
                        yield from pieces(piece, positions, self.variable, slots, context)
                    continue
                if isinstance(column, ConstantColumn) and (self.many or piece.length > 1):
                    values = list_items(column.value) if self.many else [column.value]
                    _, slots = context.view.index_seek(self.index, values)
                    if self.many:
                        slots = distinct(slots)  # [1, 1.0] finds the same node twice
                    yield from _for_all(piece, self.variable, slots, self.labels, context)
                    continue
                if self.many:
                    owners, values = spread(column.values())
                    found, slots = context.view.index_seek(self.index, values)
                    positions, slots = distinct_pairs(owners.take(found), slots)
                else:
                    positions, slots = context.view.index_seek(self.index, column.values())
                if self.labels:
                    positions, slots = keep_labelled(positions, slots, self.labels, context)
                yield from pieces(piece, positions, self.variable, slots, context)

    def describe(self) -> str:
        return f"{self.variable.strip()} by {self.index} {'IN' if self.many else '='} {show(self.value)}"


Bound = tuple[Expr, bool]


class NodeIndexRange(Operator):
    """Find nodes whose indexed property lies in a range. Each bound is (expression, inclusive)."""

    input: Operator
    variable: str
    index: str
    low: Bound | None
    high: Bound | None
    labels: tuple[str, ...] = ()
    _bounds: tuple[tuple[Evaluator, bool] | None, ...] = ()

    def __post_init__(self) -> None:
        self._bounds = tuple(None if b is None else (compile_expression(b[0]), b[1]) for b in (self.low, self.high))

    @property
    def reads(self) -> Reads:
        return Reads(self.input, (NodesInIndex(self.index),), marks_found=False)  # the question covers them all

    def run(self, frame: Frame, context: Context) -> Iterator[Batch]:
        for batch in context.batches(self.input, frame):
            columns = [None if b is None else b[0](batch, context) for b in self._bounds]
            if all(c is None or isinstance(c, ConstantColumn) for c in columns):
                slots = self._slots([None if c is None else c.item(0) for c in columns], context)
                yield from _for_all(batch, self.variable, slots, self.labels, context)
                continue
            values = [[None] * batch.length if c is None else c.values() for c in columns]
            for i, bounds in enumerate(zip(*values, strict=True)):
                slots = self._slots(list(bounds), context)
                positions = np.full(len(slots), i, np.int64)
                positions, slots = keep_labelled(positions, slots, self.labels, context)
                yield from pieces(batch, positions, self.variable, slots, context)

    def _slots(self, values: list[Value], context: Context) -> IntArray:
        bounds = [None if b is None else RangeBound(value, b[1]) for b, value in zip(self._bounds, values, strict=True)]
        if any(b is not None and b.value is None for b in bounds):
            return np.zeros(0, np.int64)
        return context.view.index_range(self.index, bounds[0], bounds[1])

    def describe(self) -> str:
        parts = []
        if self.low is not None:
            parts.append(f"{'>=' if self.low[1] else '>'} {show(self.low[0])}")
        if self.high is not None:
            parts.append(f"{'<=' if self.high[1] else '<'} {show(self.high[0])}")
        return f"{self.variable.strip()} by {self.index} {' and '.join(parts)}"


class NodeIndexPrefix(Operator):
    """Find nodes whose indexed string property starts with ``prefix``."""

    input: Operator
    variable: str
    index: str
    prefix: Expr
    labels: tuple[str, ...] = ()
    _prefix: Evaluator | None = None

    def __post_init__(self) -> None:
        self._prefix = compile_expression(self.prefix)

    @property
    def reads(self) -> Reads:
        return Reads(self.input, (NodesInIndex(self.index),), marks_found=False)  # the question covers them all

    def run(self, frame: Frame, context: Context) -> Iterator[Batch]:
        assert self._prefix is not None
        for batch in context.batches(self.input, frame):
            for piece, column in evaluated(batch, self._prefix, context):
                assert not isinstance(column, Fallback)
                if isinstance(column, ConstantColumn):
                    if type(column.value) is str:
                        slots = context.view.index_prefix(self.index, column.value)
                        yield from _for_all(piece, self.variable, slots, self.labels, context)
                    continue
                for i, value in enumerate(column.values()):
                    if type(value) is not str:
                        continue
                    slots = context.view.index_prefix(self.index, value)
                    positions = np.full(len(slots), i, np.int64)
                    positions, slots = keep_labelled(positions, slots, self.labels, context)
                    yield from pieces(piece, positions, self.variable, slots, context)

    def describe(self) -> str:
        return f"{self.variable.strip()} by {self.index} STARTS WITH {show(self.prefix)}"


class NodeById(Operator):
    """Find the node whose id is ``value`` or, with ``many``, the nodes whose ids are in that list."""

    input: Operator
    variable: str
    value: Expr
    many: bool = False
    labels: tuple[str, ...] = ()
    text: bool = False
    """Whether the ids are element ids."""
    fallback: Fallback | None = None
    _value: Evaluator | None = None

    def __post_init__(self) -> None:
        self._value = compile_expression(self.value)

    @property
    def search(self) -> ById:
        """The lookup to run."""
        return ById(Element.NODE, self.text, self.many)

    @property
    def reads(self) -> Reads:
        return Reads(self.input, (NodesById(self.value, self.many, self.search.numbers), LabelCheck(self.labels)))

    def run(self, frame: Frame, context: Context) -> Iterator[Batch]:
        assert self._value is not None
        for batch in context.batches(self.input, frame):
            for piece, column in evaluated(batch, self._value, context, self.fallback):
                if isinstance(column, Fallback):
                    yield from cross(piece, self.variable, column.slots(context), context.rows_max)
                    continue
                if isinstance(column, ConstantColumn):
                    slots = self.search.slots([column.value], context.view)
                    yield from _for_all(piece, self.variable, slots, self.labels, context)
                    continue
                positions, slots = self.search.pairs([column.values()], piece.length, context.view)
                positions, slots = keep_labelled(positions, slots, self.labels, context)
                yield from pieces(piece, positions, self.variable, slots, context)

    def describe(self) -> str:
        return f"{self.search.name}({self.variable.strip()}) {'IN' if self.many else '='} {show(self.value)}"
