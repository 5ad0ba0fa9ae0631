"""The aggregator interface: one object holds the state of all groups and is updated a batch at a time.

A row of weight w counts w times, except in min, max and DISTINCT aggregates. Typed numeric columns are aggregated with
numpy, and all others value by value.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, Final

import numpy as np
from numpy.typing import NDArray

from memoradb.core.columnar.columns import Column, IntArray
from memoradb.core.columnar.weights import exact
from memoradb.core.values import INTEGER_MAX

Part = tuple["IntArray | None", Column, "IntArray | None"]

ENTRY_BYTES: Final = 120
"""The estimated size of one dict entry, including key and value, in bytes."""


class Aggregator:
    """State of one aggregate for all groups."""

    check: Callable[[], None] = staticmethod(lambda: None)
    """The cancellation check, called periodically during long operations."""

    def __init__(self) -> None:
        self.groups = 0

    def grow(self, groups: int) -> None:
        """Raise the number of groups to at least ``groups``."""
        self.groups = max(self.groups, groups)

    def update(self, codes: IntArray | None, columns: list[Column], weights: IntArray | None, rows: int) -> None:
        """Accumulate a batch. ``codes`` gives each row's group, or is None if all rows belong to group 0."""
        raise NotImplementedError

    def result(self) -> Column:
        """Return the final value of each group."""
        raise NotImplementedError

    def part(self, groups: IntArray) -> Aggregator:
        """Return an aggregator with only the given groups, renumbered from 0 in that order."""
        raise NotImplementedError

    @property
    def bytes(self) -> int:
        """The memory used by the state, in bytes."""
        raise NotImplementedError


def present(codes: IntArray | None, column: Column, weights: IntArray | None) -> Part:
    """Drop the rows in which ``column`` is null from all three arguments."""
    mask = column.nulls()
    if mask is None:
        return codes, column, weights
    kept = np.flatnonzero(~mask)
    return (
        None if codes is None else codes.take(kept),
        column.take(kept),
        None if weights is None else weights.take(kept),
    )


def listed(codes: IntArray | None, rows: int) -> list[int]:
    """Return each row's group number as a Python list."""
    return [0] * rows if codes is None else codes.tolist()


def total_rows(weights: IntArray | None, rows: int) -> int:
    """Return the sum of a batch's row weights, which may exceed 64 bits; none of them may be saturated."""
    if weights is None:
        return rows
    small = rows > 64 and int(weights.max()) < INTEGER_MAX // rows
    return int(weights.sum()) if small else sum(exact(weights).tolist())


def grown(array: NDArray[Any], groups: int, empty: float = 0) -> NDArray[Any]:
    """Return ``array``, enlarged if needed to at least ``groups`` entries and padded with ``empty``."""
    if len(array) >= groups:
        return array
    room = max(groups, 2 * len(array))
    # np.zeros is cheaper than np.full, because the OS allocates zeroed pages lazily.
    out = np.zeros(room, array.dtype) if empty == 0 else np.full(room, empty, array.dtype)
    out[: len(array)] = array
    return out
