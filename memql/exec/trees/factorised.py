"""Aggregate over a tree-shaped pattern by message passing, without enumerating its matches."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, Final

import numpy as np

from memoradb.core.columnar.batch import Batch
from memoradb.core.columnar.columns import Column, IntArray, Kind, StringColumn, TypedColumn, lift, node_column
from memoradb.core.numeric.arrays import true_positions
from memoradb.core.values import INTEGER_MAX, INTEGER_MIN

from ...kernels.compile import Evaluator, compile_expression
from ...plan.expr import Expr, Property, Variable
from ...plan.nodes import Aggregate
from ...plan.printer import show, show_variable
from ...plan.tree import First, Guard, Measure, TreeNode
from ..rows.aggregate import Aggregation
from ..runtime.context import Context
from ..runtime.operator import Frame, Operator
from ..runtime.row_count import row_count
from ..runtime.traversal import Predicate
from .message_passing import MessagePassing, holds
from .primitives import compile_predicates, show_tree
from .semiring import Message, Unsuited, extreme, largest

RANGES: Final = 128
"""The minimum number of ranges into which top-k pruning splits the root nodes."""

RANGES_PER_ROW: Final = 8

RANGES_APART_MAX: Final = 16
"""If at most this many ranges hold top-k candidates, only those ranges are scanned."""


class Nodes(Operator):
    """Splits the frame's argument, which may exceed the batch size, into batches."""

    def run(self, frame: Frame, context: Context) -> Iterator[Batch]:
        for start in range(0, frame.argument.length, context.rows_max):
            yield frame.argument.slice(start, start + context.rows_max)


class FactorisedAggregation(Operator):
    """Computes ``aggregates`` over any nodes of a pattern tree, grouped by ``keys`` that read only its root.

    ``otherwise`` is the equivalent row-based plan. It runs if ``guard`` does not hold, if the frame has several rows,
    or if the kernels cannot aggregate the values exactly; in that case it also raises any error.
    """

    otherwise: Operator
    root: TreeNode
    keys: tuple[tuple[str, Expr], ...]
    aggregates: tuple[Aggregate, ...]
    guard: Guard
    first: First | None = None
    _predicates: dict[str, Predicate] | None = None
    _keys: tuple[tuple[str, Evaluator], ...] = ()
    _grouped: list[Aggregation] | None = None
    """Merges per-node results when a group spans several nodes. Wrapped in a list so that it is not a child."""

    def __post_init__(self) -> None:
        self._predicates = compile_predicates(self.root)
        self._keys = tuple((name, compile_expression(e)) for name, e in self.keys)
        if self.keys and not self.is_by_node:
            parts = tuple(Aggregate(name, kind, (Variable(name),)) for a in self.aggregates for name, kind in _parts(a))
            self._grouped = [Aggregation(Nodes(), self.keys, tuple(dict.fromkeys(parts)))]

    def _first(self, message: Message, first: First, frame: Frame, context: Context) -> Message:
        """Drop nodes that cannot be in the top k, using the k-th best of the per-range optima as a bound."""
        item = next(a for a in self.aggregates if a.variable == first.variable)
        if item.distinct or not first.descending:
            message = message.matched()
        numbers = _part(item, *_parts(item)[0], message, message.ways())
        wanted = row_count(first.limit, frame, context, "LIMIT")
        wanted += 0 if first.skip is None else row_count(first.skip, frame, context, "SKIP")
        ranges = max(RANGES, RANGES_PER_ROW * wanted)
        if numbers.mask is not None or numbers.kind != Kind.INTEGER or len(numbers) < 2 * ranges or not wanted:
            return message
        data = numbers.data if first.descending else ~numbers.data
        size = len(data) // ranges
        best = np.maximum.reduceat(data, np.arange(0, len(data), size))
        bound = np.partition(best, len(best) - wanted)[len(best) - wanted]
        if message.gaps and bound <= 0:  # unmatched nodes form no group, so their zeros are not a valid bound
            return message.matched()
        good = true_positions(best >= bound)
        if len(good) > RANGES_APART_MAX:
            return message.take(true_positions(data >= bound))
        starts = (good * size).tolist()
        return message.take(np.concatenate([true_positions(data[a : a + size] >= bound) + a for a in starts]))

    @property
    def is_by_node(self) -> bool:
        """Whether each root node forms its own group."""
        return any(e == Variable(self.root.variable) for _, e in self.keys)

    def run(self, frame: Frame, context: Context) -> Iterator[Batch]:
        with context.held() as memory:
            found: Batch | None = None
            strings: dict[Measure, StringColumn] = {}
            if frame.n == 1 and holds(self.guard, context.view):
                try:
                    passing = MessagePassing(self._predicates or {}, context)
                    message = passing.of(self.root, is_root=True)
                    if self.first is not None:
                        message = self._first(message, self.first, frame, context)
                    memory.add(8 * len(message.slots) * (2 + len(message.sums) + len(message.extremes)))
                    found, strings = self._columns(message), passing.strings
                except Unsuited:
                    found = None
            if found is None:
                yield from context.batches(self.otherwise, frame)
            elif self._grouped is not None:
                for batch in self._grouped[0].run(Frame(found, 1), context):
                    yield self._finished(batch, strings)
            else:
                for start in range(0, found.length, context.rows_max):
                    batch = found.slice(start, start + context.rows_max)
                    keys = {name: evaluate(batch, context) for name, evaluate in self._keys}
                    yield self._finished(Batch({**batch.columns, **keys}, batch.length), strings)

    def _columns(self, message: Message) -> Batch:
        """Return the partial aggregates: one row per root node, or a single row if there are no keys."""
        if self.keys or any(item.distinct for item in self.aggregates):
            message = message.matched()
        counts = message.ways()
        if not self.keys:
            return _total(self.aggregates, message, counts)
        columns: dict[str, Column] = {self.root.variable: node_column(message.slots)}
        for item in self.aggregates:
            for name, kind in _parts(item):
                columns[name] = _part(item, name, kind, message, counts)
        if self._grouped is not None:
            for column in columns.values():  # the group sums must fit into 64 bits
                if isinstance(column, TypedColumn) and column.kind == Kind.INTEGER:
                    _bounded(column.data)
        return Batch(columns, len(message.slots))

    def _finished(self, batch: Batch, strings: dict[Measure, StringColumn]) -> Batch:
        columns = {name: batch.columns[name] for name, _ in self.keys}
        for item in self.aggregates:
            columns[item.variable] = _finished(item, batch.columns, strings)
        return Batch(columns, batch.length)

    @property
    def children(self) -> tuple[Operator, ...]:
        return (self.otherwise,)

    @property
    def adjacency(self) -> str:
        return "CSR sums"

    @property
    def switches(self) -> tuple[str, ...]:
        return ("factorised_aggregation",) if self.first is None else ("factorised_aggregation", "first_nodes")

    def describe(self) -> str:
        parts = [f"{show(e)} AS {show_variable(n)}" for n, e in self.keys]
        for a in self.aggregates:
            inner = ", ".join(map(show, a.arguments)) if a.arguments else "*"
            parts.append(f"{a.function}({'DISTINCT ' if a.distinct else ''}{inner}) AS {show_variable(a.variable)}")
        bound = "" if self.first is None else f" FIRST {show(self.first.limit)} BY {show_variable(self.first.variable)}"
        return ", ".join(parts) + bound + " BY MESSAGES " + show_tree(self.root)


# --- partial aggregates


def _measure(item: Aggregate, kind: str) -> Measure:
    argument = item.arguments[0]
    assert isinstance(argument, Property) and isinstance(argument.subject, Variable)
    return Measure(argument.subject.name, argument.key, kind)


def measures(item: Aggregate) -> tuple[Measure, ...]:
    """Return the measures that must be propagated to the root to compute ``item``."""
    if not item.arguments or not isinstance(item.arguments[0], Property):
        return ()
    kinds = {"count": ("count",), "sum": ("sum",), "avg": ("sum", "count")}.get(item.function, (item.function, "count"))
    return tuple(_measure(item, kind) for kind in kinds)


def _parts(item: Aggregate) -> tuple[tuple[str, str], ...]:
    """Return (column name, merging function) for each partial aggregate of ``item``."""
    name = " " + item.variable
    match item.function:
        case "avg":
            return ((name + " sum", "sum"), (name + " count", "sum"))
        case "count" | "sum":
            return ((name, "sum"),)
        case _:
            return ((name, item.function),)


def _part(item: Aggregate, name: str, kind: str, message: Message, counts: IntArray) -> TypedColumn:
    """Return one partial aggregate per node. Strings are represented by their ranks."""
    if not item.arguments or isinstance(item.arguments[0], Variable):
        # DISTINCT only occurs on the root variable, where each node counts once.
        return TypedColumn(Kind.INTEGER, np.ones(len(counts), np.int64) if item.distinct else counts)
    number = message.sums.get(_measure(item, "count"), counts)
    if item.function == "count" or (name.endswith(" count") and item.function == "avg"):
        return TypedColumn(Kind.INTEGER, number)
    if kind == "sum":
        data = message.sums.get(_measure(item, "sum"), np.zeros(0, np.int64))
        return TypedColumn(Kind.FLOAT if data.dtype == np.float64 else Kind.INTEGER, data)
    measure = _measure(item, item.function)
    data = message.extremes.get(measure, np.zeros(0, np.int64))
    none = number == 0
    mask = none if none.any() else None
    return TypedColumn(Kind.FLOAT if data.dtype == np.float64 else Kind.INTEGER, data, mask)


def _finished(item: Aggregate, columns: dict[str, Column], strings: dict[Measure, StringColumn]) -> Column:
    """Compute the final value of an aggregate from its partial aggregates."""
    parts = _parts(item)
    if item.function != "avg":
        found = columns[parts[0][0]]
        by_rank = strings.get(_measure(item, item.function)) if item.function in ("min", "max") else None
        if by_rank is None or not isinstance(found, TypedColumn):
            return found
        if not len(by_rank):
            return lift([None] * len(found))
        codes = by_rank.codes.take(found.data, mode="clip")
        return StringColumn(
            codes if found.mask is None else np.where(found.mask, -1, codes).astype(np.int32), by_rank.dictionary
        )
    sums, counts = (columns[name] for name, _ in parts)
    if isinstance(sums, TypedColumn) and isinstance(counts, TypedColumn) and sums.mask is None:
        data, number = sums.data, counts.data
        if largest(data) < 1 << 53:
            none = number == 0
            with np.errstate(all="ignore"):
                means = data / np.where(none, 1, number)
            return TypedColumn(Kind.FLOAT, means, none if none.any() else None)
    pairs: list[tuple[Any, Any]] = list(zip(sums.values(), counts.values(), strict=True))
    return lift([None if not n else s / n for s, n in pairs])


def _total(aggregates: tuple[Aggregate, ...], message: Message, counts: IntArray) -> Batch:
    """Merge the partial aggregates of all nodes into one row."""
    columns: dict[str, Column] = {}
    for item in aggregates:
        for name, kind in _parts(item):
            part = _part(item, name, kind, message, counts)
            if part.mask is not None:
                part = TypedColumn(part.kind, part.data.compress(~part.mask))
            if kind == "sum" and not counts.any():  # the sum of nothing is the integer 0, whatever the unmatched hold
                columns[name] = TypedColumn(Kind.INTEGER, np.zeros(1, np.int64))
            elif kind == "sum":
                _bounded(part.data)
                with np.errstate(all="ignore"):
                    columns[name] = TypedColumn(part.kind, np.add.reduce(part.data, keepdims=True))
            elif not len(part):
                columns[name] = lift([None])
            else:
                best = extreme(_measure(item, kind)).reduce(part.data, keepdims=True)
                columns[name] = TypedColumn(part.kind, best)
    return Batch(columns, 1)


def _bounded(data: IntArray) -> None:
    """Raise Unsuited if a sum of these integers could overflow 64 bits."""
    if largest(data) * len(data) > INTEGER_MAX:
        total = sum(data.tolist())
        if not INTEGER_MIN <= total <= INTEGER_MAX or int(data.min()) < 0:
            raise Unsuited
