"""Batches: the columns of equal length that operators pass to each other.

``row`` gives, for each row, the argument row (the outer row of a subplan) that it belongs to. The top-level plan has a
single argument row, so there ``row`` is ``None``, which means all zeros.

``weight`` is each row's multiplicity. It is never 0, and ``None`` means all ones. An expand to an unused variable
multiplies the weight instead of producing rows, and aggregates take the weight into account.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence

import numpy as np
from msgspec import Struct

from .columns import Column, IntArray, concat


class Batch(Struct):
    """A chunk of a plan's intermediate result, stored by column."""

    columns: dict[str, Column]
    length: int
    row: IntArray | None = None
    weight: IntArray | None = None

    def take(self, positions: IntArray) -> Batch:
        """Return the rows at ``positions``, keeping their ``row`` and ``weight``."""
        return Batch(
            {name: column.take(positions) for name, column in self.columns.items()},
            len(positions),
            None if self.row is None else self.row.take(positions),
            None if self.weight is None else self.weight.take(positions),
        )

    def slice(self, start: int, stop: int) -> Batch:
        """Return a view of the rows from ``start`` up to ``stop``."""
        stop = min(stop, self.length)
        if start == 0 and stop == self.length:
            return self
        return Batch(
            {name: column.slice(start, stop) for name, column in self.columns.items()},
            max(0, stop - start),
            None if self.row is None else self.row[start:stop],
            None if self.weight is None else self.weight[start:stop],
        )

    def with_columns(self, columns: dict[str, Column]) -> Batch:
        """Return a batch with ``columns`` added or replaced."""
        return Batch({**self.columns, **columns}, self.length, self.row, self.weight)

    def only(self, names: Sequence[str]) -> Batch:
        """Return a batch with only the named columns."""
        return Batch({n: self.columns[n] for n in names}, self.length, self.row, self.weight)

    def narrowed(self, names: frozenset[str] | None) -> Batch:
        """Return a batch without the columns that are not in ``names``; None keeps all columns."""
        if names is None or self.columns.keys() <= names:
            return self
        columns = {name: column for name, column in self.columns.items() if name in names}
        return Batch(columns, self.length, self.row, self.weight)

    def rows(self) -> IntArray:
        """Return ``row`` as an array, with zeros if it is None."""
        return np.zeros(self.length, np.int64) if self.row is None else self.row

    def weights(self) -> IntArray:
        """Return ``weight`` as an array, with ones if it is None."""
        return np.ones(self.length, np.int64) if self.weight is None else self.weight

    def expanded(self) -> Batch:
        """Return a batch in which each row is repeated by its weight, or ``self`` if there are no weights."""
        if self.weight is None:
            return self
        batch = self.take(np.repeat(np.arange(self.length), self.weight))
        batch.weight = None
        return batch

    @staticmethod
    def unit() -> Batch:
        """Return a batch with one row and no columns, the argument of a top-level plan."""
        return Batch({}, 1)


def concat_batches(batches: Sequence[Batch], check: Callable[[], None] | None = None) -> Batch:
    """Concatenate batches that have the same columns. ``check`` runs before each column and may raise to cancel."""
    if len(batches) == 1:
        return batches[0]
    columns: dict[str, Column] = {}
    for name in batches[0].columns:
        if check is not None:
            check()
        columns[name] = concat([b.columns[name] for b in batches])
    length = sum(b.length for b in batches)
    row = None if all(b.row is None for b in batches) else np.concatenate([b.rows() for b in batches])
    plain = all(b.weight is None for b in batches)
    weight = None if plain else np.concatenate([b.weights() for b in batches])
    return Batch(columns, length, row, weight)
