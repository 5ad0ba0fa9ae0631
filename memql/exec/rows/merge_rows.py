"""Merge rows that later operators cannot tell apart, so that those operators work once for all of them.

Merging is optional, so it works on bounded windows and never spills. The first row of each group stays, with all its
columns and in its place. Whatever appears later in the plan therefore first appears in the same order as before.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Final, TypeAlias

import numpy as np
from msgspec import Struct

from memoradb.core.columnar.batch import Batch, concat_batches
from memoradb.core.columnar.columns import (
    Column,
    ConstantColumn,
    IntArray,
    Kind,
    ListColumn,
    StringColumn,
    TypedColumn,
    lift,
)
from memoradb.core.columnar.weights import summed

from ...kernels.grouping import column_codes, combined_codes, firsts, numbered
from ...plan.printer import show_variable
from ..runtime.attempt import Attempt
from ..runtime.context import Context, batch_bytes
from ..runtime.deferred_errors import error_last
from ..runtime.operator import ColumnUse, Frame, Operator
from ..runtime.traversal import is_plain

WINDOW_BATCHES: Final = 16
"""The number of full batches that are merged together. It bounds memory, and the time between cancellation checks."""

Groups: TypeAlias = tuple[IntArray, IntArray]
"""The group of each row, and the first row of each group."""


class Merging(Struct, frozen=True):
    """Rows merge if they have the same ``keys``. With ``as_set``, their weights do not matter.

    ``keys`` omits the columns that are only read to repeat ``attempts``. Rows therefore stop merging once one of
    them has let an error pass.
    """

    keys: tuple[str, ...]
    as_set: bool
    attempts: tuple[Attempt, ...] = ()

    def windows(self, input: Operator, frame: Frame, context: Context) -> Iterator[tuple[Batch, Groups | None]]:
        """Yield the rows of ``input`` in windows, each with its groups, or with None if it must stay as it is."""
        batches = context.batches(input, frame)
        if frame.demand is not None:  # the consumer may stop early, so nothing is read ahead
            yield from ((batch, None) for batch in batches)
            return
        with error_last(batches) as before_error:
            for window in _windows(before_error, context):
                if self.as_set:
                    window = Batch(window.columns, window.length, window.row)
                yield window, self._groups(window, context)

    def _groups(self, window: Batch, context: Context) -> Groups | None:
        if any(attempt.has_failed(context) for attempt in self.attempts):
            return None
        codes = [] if window.row is None else [window.row]
        for name in self.keys:
            context.check()
            codes += _identity_codes(window.columns[name])
        groups, first = numbered(firsts(*combined_codes(codes, window.length)))
        return None if len(first) == window.length else (groups, first)

    def describe(self) -> str:
        """Return the keys for EXPLAIN."""
        return "by " + (", ".join(map(show_variable, self.keys)) or "nothing")


class MergeRows(Operator):
    """Replace equal rows by one that has the sum of their weights.

    In a set, equal rows may differ in the relationships ``used``, which ``hops`` later hops must avoid. Then enough of
    them stay that every continuation of a dropped row also continues an earlier row that stays.
    """

    input: Operator
    merging: Merging
    used: tuple[str, ...] = ()
    hops: int = 0

    @property
    def makes_rows(self) -> bool:
        return False

    @property
    def column_use(self) -> ColumnUse:
        return ColumnUse.of((*self.merging.keys, *self.used))

    def run(self, frame: Frame, context: Context) -> Iterator[Batch]:
        for window, groups in self.merging.windows(self.input, frame, context):
            yield from in_batches(window if groups is None else self._merged(window, groups, context), context)

    def _merged(self, window: Batch, groups: Groups, context: Context) -> Batch:
        if not self.merging.as_set:
            return merged(window, groups)
        if not self.used:
            return window.take(groups[1])
        used = relationship_slots(window, self.used)
        return window if used is None else window.take(representatives(groups[0], used, self.hops, context.check))

    @property
    def switches(self) -> tuple[str, ...]:
        return ("eager_aggregation",)

    def describe(self) -> str:
        if not self.used:
            return self.merging.describe()
        return f"{self.merging.describe()}; keeps alternatives for {', '.join(map(show_variable, self.used))}"


def merged(window: Batch, groups: Groups) -> Batch:
    """Return the first row of each group, with the weight of the whole group."""
    numbers, first = groups
    out = window.take(first)
    out.weight = np.bincount(numbers) if window.weight is None else summed(window.weight, numbers, len(first))
    return out


def in_batches(rows: Batch, context: Context) -> Iterator[Batch]:
    """Cut ``rows`` into batches of the permitted size."""
    for start in range(0, rows.length, context.rows_max):
        yield rows.slice(start, start + context.rows_max)


def relationship_slots(window: Batch, names: tuple[str, ...]) -> list[IntArray] | None:
    """Return the slots in the columns ``names``, or None unless each has one relationship in every row."""
    slots: list[IntArray] = []
    for name in names:
        column = _typed(window.columns[name])
        if not isinstance(column, TypedColumn) or not is_plain(column):
            return None
        slots.append(column.data)
    return slots


def representatives(groups: IntArray, used: list[IntArray], hops: int, check: Callable[[], None]) -> IntArray:
    """Return ascending rows that include, for any ``hops`` relationships, each group's first row that uses none.

    These are representative families, found by a bounded search tree. A group's first row stays. It can only be ruled
    out by one of its own relationships, so the search repeats, for each of them, among the rows that avoid it.
    """
    order = np.argsort(groups, kind="stable")
    slots = np.stack([column.take(order) for column in used])
    starts = np.flatnonzero(np.diff(groups.take(order), prepend=-1))
    sizes = np.diff(starts, append=len(order))
    kept = np.zeros(len(order), np.bool_)
    waiting = [(np.ones(len(order), np.bool_), hops)]
    while waiting:
        check()
        allowed, hops_left = waiting.pop()
        rows = np.flatnonzero(allowed)
        if not len(rows):
            continue
        # A group without allowed rows gets a row of another group, which is harmless: it has no rows left to exclude.
        first = rows.take(rows.searchsorted(starts), mode="wrap")
        kept[order.take(first)] = True
        for column in slots if hops_left else ():
            avoids = (slots != column.take(first).repeat(sizes)).all(axis=0)
            waiting.append((allowed & avoids, hops_left - 1))
    return np.flatnonzero(kept)


def _windows(batches: Iterator[Batch], context: Context) -> Iterator[Batch]:
    held: list[Batch] = []
    rows = 0
    with context.held() as memory:
        for batch in batches:
            held.append(batch)
            rows += batch.length
            size = batch_bytes(batch)
            if rows < WINDOW_BATCHES * context.rows_max and memory.add_if_spare(size):
                continue
            window, held, rows = concat_batches(held, context.check), [], 0
            yield window
            memory.keep_only(0)
        if held:
            window, held = concat_batches(held, context.check), []
            yield window


def _typed(column: Column) -> Column:
    return lift(column.items) if isinstance(column, ListColumn) else column


def _identity_codes(column: Column) -> list[IntArray]:
    """Return codes that are equal only for identical values. Equivalence confuses 1 with 1.0, and 0.0 with -0.0."""
    column = _typed(column)
    if isinstance(column, ConstantColumn):
        return []
    if isinstance(column, StringColumn):
        return [column_codes(column)]
    if isinstance(column, TypedColumn):
        codes = column.data.view(np.int64) if column.kind == Kind.FLOAT else column.data.astype(np.int64, copy=False)
        return [codes] if column.mask is None else [np.where(column.mask, 0, codes), column.mask.astype(np.int64)]
    if isinstance(column, ListColumn):  # the copies of a row share their objects
        return [np.fromiter(map(id, column.items), np.int64, len(column))]
    return [np.arange(len(column))]
