"""Recognise an unnamed column that merely counts the rows, as pandas and R write one."""

from __future__ import annotations

from collections.abc import Iterable
from typing import NamedTuple

import numpy as np

from memoradb.core.columnar.columns import IntArray


class Numbered(NamedTuple):
    """The column's values in one batch."""

    numbers: IntArray | None
    """None unless all are integers."""
    rows: int
    """The length of the batch, with the rows that could not be read."""
    positions: IntArray | None = None
    """The row of each number, if some are missing."""


def counts_rows(tables: Iterable[Iterable[Numbered]]) -> bool:
    """Return whether the numbers are 0, 1, 2, ... or 1, 2, 3, ... in each table, or through all of them."""
    expected = 0
    for batches in tables:
        starts = {0, 1, expected}
        for numbers, rows, positions in batches:
            if numbers is None:
                return False
            if len(numbers):
                firsts = numbers - (np.arange(len(numbers)) if positions is None else positions)
                if firsts.min() != firsts.max() or int(firsts[0]) not in starts:
                    return False
                starts = {int(firsts[0])}
            starts = {start + rows for start in starts}
        expected = max(starts)
    return True
