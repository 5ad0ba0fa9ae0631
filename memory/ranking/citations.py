"""The components ``cited`` and ``distilled``, for the facts that a model has distilled from messages.

A fact often has words of the question that its messages lack, so it lends them its ``text`` score. It then competes
with them for the same places, and they say more. So only the best fact gains as much as its messages, and the others
lose as much. A fact that was corrected or is over, or whose messages are not searched, is an ordinary
memory.
"""

from __future__ import annotations

import numpy as np

from memoradb.core.columnar.columns import BoolArray, FloatArray, IntArray
from memoradb.core.numeric.arrays import distinct
from memoradb.storage.view import Direction

from ..model.restrictions import have
from ..selecting.corpus import Corpus
from ..selecting.filters import Filter


class Citations:
    """The messages that the ``leading`` passages cite. Filters do not change those, and so no score."""

    def __init__(self, corpus: Corpus, leading: IntArray, have_lapsed: Filter) -> None:
        self._corpus, self._have_lapsed = corpus, have_lapsed
        self._facts, self._messages = self._pairs(leading)
        self.rows = distinct(self._messages)
        """The passages of the cited messages, in ascending order."""

    def parts(self, rows: IntArray, text: FloatArray) -> tuple[FloatArray, FloatArray, BoolArray]:
        """Return both components and a mask of the facts. The ascending rows include the leading and cited ones."""
        cited, is_fact = np.zeros(len(rows)), np.zeros(len(rows), np.bool_)
        lent = text.take(facts := rows.searchsorted(self._facts))
        np.maximum.at(cited, rows.searchsorted(self._messages), lent)
        is_fact[rows.searchsorted(self._pairs(rows)[0])] = True
        distilled = -text * is_fact
        distilled[facts.compress(lent == lent.max()).max()] *= -1  # a tie goes to the newer fact
        return cited, distilled, is_fact

    def _pairs(self, rows: IntArray) -> tuple[IntArray, IntArray]:
        """Return each distilled fact among the rows once for each passage that it cites, and those passages."""
        corpus = self._corpus
        rows = rows.compress(have(corpus.view, corpus.version.slots.take(rows), "distilled"))
        slots = corpus.version.slots.take(rows)
        is_summary = corpus.view.has_label(slots, "Summary")  # it cites a whole session
        rows = rows.compress(~have(corpus.view, slots, "revision") & ~is_summary & ~self._have_lapsed(rows))
        found = corpus.view.expand(corpus.version.slots.take(rows), ("BASED_ON",), Direction.OUT)
        places, cited = corpus.rows_of(found.node)
        return rows.take(found.source_position.take(places)), cited
