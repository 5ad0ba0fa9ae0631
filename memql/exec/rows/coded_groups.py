"""A fast path for grouping by a single dictionary-encoded string column.

Looking up a row's group costs more than updating its aggregates, so the dictionary code serves as the group number. A
fixed-size state is allocated for every dictionary entry, and unused states are dropped at the end. The others are then
put in order of first appearance, as in the general table.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

import numpy as np

from memoradb.core.columnar.columns import Column, IntArray, StringColumn
from memoradb.core.numeric.arrays import ascending

ROWS_MIN: Final = 1_024
"""The minimum number of rows in the first batch for the fast path to pay off."""

CODES_SHARE: Final = 4
"""The maximum number of dictionary entries per row so far; limits the waste on unused states."""


class CodedGroups:
    """Maps dictionary codes to groups: null is group 0, and a string's group is its code plus one."""

    __slots__ = ("_dictionary", "_order", "_rows", "_seen")

    def __init__(self, column: StringColumn) -> None:
        self._dictionary = column.dictionary
        self._seen = np.zeros(len(column.dictionary) + 1, np.bool_)
        """A mask of the groups that have received rows."""
        self._order: list[IntArray] = []
        """Those groups, in order of first appearance."""
        self._rows = 0

    @staticmethod
    def of(keys: Sequence[Column]) -> CodedGroups | None:
        """Create the mapping from the first batch, or return None if the fast path does not apply."""
        if len(keys) != 1 or not isinstance(column := keys[0], StringColumn):
            return None
        rows = len(column)
        return CodedGroups(column) if rows >= ROWS_MIN and len(column.dictionary) <= CODES_SHARE * rows else None

    @property
    def count(self) -> int:
        """The number of possible groups, including empty ones."""
        return len(self._seen)

    def assign(self, keys: Sequence[Column]) -> IntArray | None:
        """Return each row's group, or None if the column's encoding changed or the dictionary grew too large."""
        column = keys[0]
        if not isinstance(column, StringColumn) or column.dictionary is not self._dictionary:
            return None
        self._rows += len(column)
        if (more := len(self._dictionary) + 1 - self.count) > 0:  # the dictionary of a function's results grows
            if len(self._dictionary) > CODES_SHARE * self._rows:
                return None
            self._seen = np.append(self._seen, np.zeros(more, np.bool_))
        groups = column.codes.astype(np.int64)
        groups += 1
        seen = self._seen.take(groups)
        if not seen.all():
            self._note(groups.compress(~seen))
        return groups

    def _note(self, groups: IntArray) -> None:
        """Record new groups, given the group of each of their rows."""
        first = np.empty(self.count, np.int64)
        positions = ascending(0, len(groups))
        first[groups[::-1]] = positions[::-1]  # written in reverse, so the first row wins
        new = groups.compress(first.take(groups) == positions)
        self._seen[new] = True
        self._order.append(new)

    def used(self) -> tuple[IntArray, StringColumn]:
        """Return the numbers and keys of the non-empty groups, in order of first appearance."""
        groups = np.concatenate(self._order) if self._order else np.zeros(0, np.int64)
        return groups, StringColumn((groups - 1).astype(np.int32), self._dictionary)
