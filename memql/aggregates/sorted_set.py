"""A set of integers that is only added to, and then listed. For sparse keys, sorting is far quicker than hashing."""

from __future__ import annotations

from typing import Final

import numpy as np

from memoradb.core.columnar.columns import IntArray
from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.numeric.arrays import distinct

STEP_KEYS: Final = 1 << 18
"""Keys that are sorted between two checks for cancellation, which takes a few milliseconds."""

RUNS_MAX: Final = 1_024
"""Runs after which even short ones are merged, since each takes part in every step."""

_SAMPLES_PER_STEP: Final = 256


class SortedSet:
    """Keeps sorted runs, and merges them once they have three times the keys of the last merge."""

    def __init__(self) -> None:
        self._runs: list[IntArray] = []
        self._merged = 0
        self.size = 0
        """The keys in all runs. One that is in several runs counts for each."""

    def add(self, keys: IntArray) -> None:
        """Add keys, in any order."""
        self._runs.append(run := distinct(keys))
        self.size += len(run)
        if self.size > 3 * self._merged or len(self._runs) > RUNS_MAX:
            self.keys()

    def keys(self) -> IntArray:
        """Return the distinct keys in ascending order."""
        if len(self._runs) != 1:
            self._runs = [_union(self._runs, self.size)]
        self.size = self._merged = len(self._runs[0])
        return self._runs[0]


def _union(runs: list[IntArray], size: int) -> IntArray:
    """Merge runs, one range of keys at a time."""
    if size <= STEP_KEYS:
        return distinct(np.concatenate(runs)) if runs else np.zeros(0, np.int64)
    stride = max(1, STEP_KEYS // _SAMPLES_PER_STEP)
    starts = np.sort(np.concatenate([run[::stride] for run in runs]))[:: STEP_KEYS // stride]
    bounds = [[*run.searchsorted(starts).tolist(), len(run)] for run in runs]
    parts = []
    for step in range(len(starts)):
        check_cancelled()
        pieces = [run[cuts[step] : cuts[step + 1]] for run, cuts in zip(runs, bounds, strict=True)]
        parts.append(distinct(np.concatenate(pieces)))
    return np.concatenate(parts)
