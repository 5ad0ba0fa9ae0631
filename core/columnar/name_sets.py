"""The labels or property keys of many elements, with each distinct combination stored once."""

from __future__ import annotations

from collections.abc import Iterable
from typing import NamedTuple

import numpy as np

from ..concurrency.cancellation import check_cancelled
from .columns import BoolArray, IntArray


class NameSets(NamedTuple):
    """Element i has the names ``sets[codes[i]]``."""

    codes: IntArray
    sets: list[tuple[str, ...]]

    @staticmethod
    def of_rows(rows: Iterable[tuple[str, ...]]) -> NameSets:
        """Encode the names of each element."""
        known: dict[tuple[str, ...], int] = {}
        return NameSets(np.array([known.setdefault(row, len(known)) for row in rows], np.int64), list(known))

    @staticmethod
    def of_masks(masks: Iterable[tuple[str, BoolArray | None]], count: int) -> NameSets:
        """Partition ``count`` elements by each name's mask of owners. None stands for all elements.

        >>> NameSets.of_masks([("A", None), ("B", np.array([True, False]))], 2).rows()
        [('A', 'B'), ('A',)]
        """
        codes = np.zeros(count, np.int64)
        sets: list[tuple[str, ...]] = [()]
        for name, mask in masks:
            check_cancelled()
            if mask is None or mask.all():
                sets = [(*names, name) for names in sets]
            elif mask.any():
                owners = np.flatnonzero(mask)
                before = codes.take(owners)
                split = np.bincount(before) > 0
                codes[owners] = (np.cumsum(split) + (len(sets) - 1)).take(before)
                sets += [(*sets[code], name) for code in np.flatnonzero(split).tolist()]
                if len(sets) > 8:  # drop the sets that lost all their elements
                    used = np.bincount(codes) > 0
                    codes, sets = (np.cumsum(used) - 1).take(codes), [sets[c] for c in np.flatnonzero(used).tolist()]
        return NameSets(codes, sets)

    def interleaved(self, places: BoolArray, rows: Iterable[tuple[str, ...]]) -> NameSets:
        """Return the names of more elements: ``rows`` where ``places`` is true, and these elsewhere."""
        more = NameSets.of_rows(rows)
        if not more.sets:
            return self
        codes = np.empty(len(places), np.int64)
        codes[~places], codes[places] = self.codes, more.codes + len(self.sets)
        return NameSets(codes, self.sets + more.sets)

    def normalised(self) -> NameSets:
        """Return the same with sorted names, and one code for each set.

        >>> NameSets.of_rows([("B", "A"), ("A", "B")]).normalised().sets
        [('A', 'B')]
        """
        distinct = NameSets.of_rows(tuple(sorted(names)) for names in self.sets)
        return NameSets(distinct.codes.take(self.codes), distinct.sets)

    def rows(self) -> list[tuple[str, ...]]:
        """Return the names of each element."""
        return list(map(self.sets.__getitem__, self.codes.tolist()))
