"""Upper bounds on what common terms add to each row, in a byte per row, so that searches skip their postings.

The bounds outlast writes: they hold for all rows but those that are newer or whose neighbours have changed.
"""

from __future__ import annotations

from collections import OrderedDict
from collections.abc import Hashable
from typing import Final

import numpy as np

from memoradb.core.columnar.columns import IntArray
from memoradb.core.concurrency.cancellation import check_cancelled

from .corpus import Corpus, Postings
from .links import Neighbourhood
from .segment import Numbers

LEVELS: Final = 63
"""The level that stands for a term's whole weight."""
TERMS_MAX: Final = 128
"""Maximum number of terms whose levels are cached."""
CHANGED_MAX: Final = 256
"""Number of changed rows above which new ceilings are made."""
_STEP: Final = 16_384
"""Postings processed between cancellation checks."""


class Ceilings:
    """The levels of terms in the first ``count`` rows of a table, if these have the neighbours ``near``."""

    def __init__(self, count: int, near: Neighbourhood) -> None:
        self.count, self._near = count, near
        self._levels: OrderedDict[Hashable, tuple[Numbers, float]] = OrderedDict()

    @property
    def memory_bytes(self) -> int:
        """The size of the cached levels."""
        return self.count * len(self._levels)

    def changed(self, count: int, near: Neighbourhood) -> IntArray:
        """Return the rows that are new or linked differently in a state with at least as many rows."""
        rows, old, new, both = np.arange(self.count, count), self._near.links, near.links, slice(self.count)
        if old is None or new is None or old is new:
            return rows
        differs = (old.before[both] != new.before[both]) | (old.after[both] != new.after[both])
        return np.concatenate((differs.nonzero()[0], rows))

    def levels(self, corpus: Corpus, term: Postings) -> tuple[Numbers, float]:
        """Return a term's level in each row, and a weight: it adds at most ``weight * level / LEVELS``."""
        key = term.name, term.fields, corpus.family
        levels, slope = found = self._levels.pop(key, None) or (self._computed(corpus, term), corpus.slope)
        if term.fields:
            self._levels[key] = found
            if len(self._levels) > TERMS_MAX:
                self._levels.popitem(last=False)
        return levels, term.weight * max(1.0, slope / corpus.slope)

    def _computed(self, corpus: Corpus, term: Postings) -> Numbers:
        levels, size = np.zeros(self.count + 1, np.uint8), int(term.rows.searchsorted(np.int32(self.count)))
        for start in range(0, size, _STEP):
            check_cancelled()
            some = slice(start, min(size, start + _STEP))
            rows = term.rows[some].astype(np.intp)
            shared = np.ceil(corpus.impacts(rows, term.values[some]) * (LEVELS * self._near.shares))
            np.maximum.at(levels, self._near.around(rows, None, True).ravel(), shared.astype(np.uint8).ravel())
        return levels[:-1]
