"""Groups by one key of coded strings, numbered by their codes.

To look a row's group up, and to number it where it is new, takes longer than to add the row to it. A code is a number
already: states of fixed size are kept for every string of the dictionary, and those of strings that came are taken out
at the end.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

import numpy as np

from memoradb.core.arrays import true_positions
from memoradb.core.columns import Column, IntArray, StringColumn

ROWS_MIN: Final = 1_024
"""Rows of a first batch from which on it pays."""

CODES_SHARE: Final = 4
"""Strings of the dictionary up to so many for each row of the first batch: states of the others are never used."""


class CodedGroups:
    """Group 0 is null's, the others are one more than the code of their string."""

    __slots__ = ("_dictionary", "_seen")

    def __init__(self, column: StringColumn) -> None:
        self._dictionary = column.dictionary
        self._seen = np.zeros(len(column.dictionary) + 1, np.bool_)
        """By group: whether it has rows."""

    @staticmethod
    def of(keys: Sequence[Column]) -> CodedGroups | None:
        """Those of a first batch; None where its rows are better numbered."""
        if len(keys) != 1 or not isinstance(column := keys[0], StringColumn):
            return None
        rows = len(column)
        return CodedGroups(column) if rows >= ROWS_MIN and len(column.dictionary) <= CODES_SHARE * rows else None

    @property
    def count(self) -> int:
        """Groups that there may be."""
        return len(self._seen)

    def assign(self, keys: Sequence[Column]) -> IntArray | None:
        """The group of each row; None where the batch has another form, or the dictionary has grown."""
        column = keys[0]
        if not isinstance(column, StringColumn) or column.dictionary is not self._dictionary:
            return None
        if len(self._dictionary) >= self.count:
            return None
        groups = column.codes.astype(np.int64)
        groups += 1
        self._seen[groups] = True
        return groups

    def used(self) -> tuple[IntArray, StringColumn]:
        """The groups that have rows, and their keys."""
        groups = true_positions(self._seen)
        return groups, StringColumn((groups - 1).astype(np.int32), self._dictionary)
