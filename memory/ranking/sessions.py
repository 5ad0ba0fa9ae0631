"""The ``session`` component: how well the best passages of a passage's session match."""

from __future__ import annotations

import numpy as np

from memoradb.core.columnar.columns import BoolArray, FloatArray, IntArray
from memoradb.core.numeric.arrays import largest

from ..selecting.corpus import Corpus


def about_sessions(
    corpus: Corpus, around: IntArray, sessions: IntArray, text: FloatArray, leading: BoolArray
) -> FloatArray:
    """Return for each row the mean of its session's three best ``text`` scores, divided by the best such mean.

    Only ``leading`` rows count for other rows, so that a score does not depend on the filters or the limit.
    """
    counted = text * leading
    if len(around) == 1 and largest(sessions) < 0:  # each row is a session of its own
        return np.minimum(1.0, text / (largest(counted) or 1.0))
    order = counted.nonzero()[0]
    order = order.take((sessions - counted * 0.5).take(order).argsort())  # by session, the best first
    ordered, best = sessions.take(order), counted.take(order)
    best[3:] *= ordered[3:] != ordered[:-3]
    starts = ordered.searchsorted(sessions)
    counts = ordered.searchsorted(sessions, "right") - starts
    sums = np.bincount(starts.take(order), best, len(order) + 1).take(starts)
    sums[counts == 0] = 0
    # The passages within two steps of a row tell whether its session has fewer than three.
    near = np.add.reduce((around >= 0).view(np.int8), dtype=np.int8)
    if len(around) > 1 and (links := corpus.reader.links()):
        second = links.after.take(around[-1])
        near += second >= 0 if corpus.index.visible is None else corpus.index.visible.take(second)
    means = np.maximum(sums, text) / np.minimum(3, np.maximum(near, counts))
    return np.minimum(1.0, means / (largest(means * leading) or 1.0))
