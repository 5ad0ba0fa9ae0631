"""Expand equal rows once, although they differ in the relationships that the hop must avoid.

A group of rows continues over a relationship with its whole weight, less the weight of its rows that have used that
relationship already. This keeps relationship uniqueness exact. The result takes the place of the first row that has not
used the relationship, so the order of first appearance does not depend on which rows were merged.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

import numpy as np

from memoradb.core.columnar.batch import Batch, concat_batches
from memoradb.core.columnar.columns import IntArray, Kind
from memoradb.core.columnar.weights import SATURATED, summed

from ..paths.expand import Expand
from ..rows.merge_rows import Groups, Merging, in_batches, merged, relationship_slots
from ..runtime.context import Context
from ..runtime.operator import Frame
from ..runtime.traversal import element_slots

_FOLLOWED: Final = " followed"
"""The column of the hop's relationship, if the plan has none. It cannot clash with user names."""


class MergedExpand(Expand, kw_only=True):
    """An Expand that first merges its input rows. The columns ``unique`` need not be among the keys."""

    merging: Merging

    def run(self, frame: Frame, context: Context) -> Iterator[Batch]:
        for window, groups in self.merging.windows(self.input, frame, context):
            used = None if groups is None else relationship_slots(window, self.unique)
            # Nothing can be subtracted from a saturated weight.
            if groups is None or used is None or int(window.weights().max()) * window.length >= SATURATED:
                yield from self.expanded(in_batches(window, context), frame, context)
                continue
            for batch in _in_order(self._by_group(window, groups, used, frame, context)):
                columns = {name: column for name, column in batch.columns.items() if name != _FOLLOWED}
                row = None if window.row is None else window.row.take(batch.rows())
                yield from in_batches(Batch(columns, batch.length, row, batch.weight), context)

    def _by_group(
        self, window: Batch, groups: Groups, used: list[IntArray], frame: Frame, context: Context
    ) -> Iterator[tuple[Batch, int]]:
        """Yield output rows with their places in the window as ``row``, and the last place expanded so far."""
        rows = merged(window, groups)
        uses = _Uses(groups, used, window.weights())
        followed = self.relationship or _FOLLOWED
        unchecked = self.with_fields(unique=(), relationship=followed)
        numbered = Batch(rows.columns, rows.length, np.arange(rows.length), rows.weight)
        for batch in unchecked.expanded(in_batches(numbered, context), frame, context):
            relationships, _ = element_slots(batch.columns[followed], Kind.RELATIONSHIP)
            taken, places = uses.of(batch.rows(), relationships)
            weights = batch.weights() - taken
            out = Batch(batch.columns, batch.length, places, None if self.merging.as_set else weights)
            yield out if weights.all() else out.take(np.flatnonzero(weights)), int(groups[1][batch.rows()[-1]])

    @property
    def switches(self) -> tuple[str, ...]:
        return ("eager_aggregation",)

    def describe(self) -> str:
        return f"{super().describe()} {self.merging.describe()}"


def _in_order(batches: Iterator[tuple[Batch, int]]) -> Iterator[Batch]:
    """Sort rows by ``row``. Each batch comes with a lower bound for the later ones."""
    waiting: list[Batch] = []
    for batch, reached in batches:
        rows = concat_batches([*waiting, batch])
        rows = rows.take(np.argsort(rows.rows(), kind="stable"))
        due = int(rows.rows().searchsorted(reached, "right"))
        yield rows.slice(0, due)
        waiting = [rows.slice(due, rows.length)] if due < rows.length else []
    yield from waiting


class _Uses:
    """Tells for a group and a relationship which rows of the group have used the relationship."""

    def __init__(self, groups: Groups, used: list[IntArray], weights: IntArray) -> None:
        numbers, self._first = groups
        self._slots = max(int(slots.max()) for slots in used) + 1
        addends: list[IntArray] = []
        for position, slots in enumerate(used):
            own = weights
            for earlier in used[:position]:  # a row counts once, even if it has the relationship twice
                own = np.where(earlier == slots, 0, own)
            addends.append(own)
        pairs = np.concatenate([numbers * self._slots + slots for slots in used])
        self._pairs, which = np.unique(pairs, return_inverse=True)
        self._weights = summed(np.concatenate(addends), which, len(self._pairs))
        self._places = self._first.take(self._pairs // self._slots)
        # Only the relationships of a group's first row have a later place.
        by_column, leaders = which.reshape(len(used), -1), self._first.take(numbers)
        for column in by_column:
            leading = column.take(leaders)
            free = np.flatnonzero((by_column != leading).all(axis=0))[::-1]
            self._places[leading.take(free)] = free  # written in reverse, so the first row wins

    def of(self, groups: IntArray, relationships: IntArray) -> tuple[IntArray, IntArray]:
        """Return for each pair the weight of the rows that have used it, and the first row that has not."""
        pairs = groups * self._slots + relationships
        found = self._pairs.searchsorted(pairs)
        hits = np.flatnonzero((self._pairs.take(found, mode="clip") == pairs) & (relationships < self._slots))
        weights, places = np.zeros(len(pairs), np.int64), self._first.take(groups)
        weights[hits] = self._weights.take(found.take(hits))
        places[hits] = self._places.take(found.take(hits))
        return weights, places
