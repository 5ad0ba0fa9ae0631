"""Count the matches that are as good as those given, and that the reader does not get.

Scores cannot tell that, since they fall slowly for any question. ``match`` does: a question for a single fact has one
memory that covers it best, and a question for a list or a sum has many that cover it equally.
"""

from __future__ import annotations

from collections.abc import Callable, Container, Sequence
from typing import Final

import numpy as np

from ..selecting.corpus import Corpus
from .top import Hit

NEAR_BEST: Final = 0.8
"""The share of the best given ``match`` from which another is as good. With 0.75, LoCoMo is too often "incomplete"."""
ALIKE, ALIKE_MIN = 0.9, 3
"""A lower ``match`` is as good too, if two thirds of the given memories, and at least three, are within this share
of it. In a question for a budget, the budget stands out, and the payments are alike."""


class Missing:
    """The hits of a search, ranked beyond its results.

    If a search has stopped before its last match, ``count_like`` returns the number of all memories like a hit.
    A listing knows the number of its ``unread`` memories, which are all equally good.
    """

    def __init__(
        self, corpus: Corpus, hits: Sequence[Hit], count_like: Callable[[Hit], int] | None = None, unread: int = 0
    ) -> None:
        self._corpus, self._hits, self._count_like, self._unread = corpus, hits, count_like, unread

    def count(
        self, given_ids: Container[str], judged_by: int | None = None, may_get: Callable[[Hit], bool] = bool
    ) -> int:
        """Estimate how many good matches are not among the given memories.

        With ``judged_by``, only that many of the best hits set the standard, so that all pages have the same one.
        ``may_get`` is for a caller that has left out further hits after the search.
        """
        given = [hit for hit in self._hits if hit.passage.id in given_ids]
        if not given:
            return 0
        least = _least_match([hit.match for hit in given[:judged_by]])
        good = [hit for hit in self._hits if hit.is_own_match and hit.match >= least]
        missing = [hit for hit in good if hit.passage.id not in given_ids and may_get(hit)]
        count = self._unread + sum(hit.times for hit in self._without_echoes(missing, given))
        if self._count_like and good and 3 * len(good) >= len(self._hits):  # the rest are mostly their neighbours
            count += max(0, self._count_like(good[len(good) // 2]) - sum(hit.times for hit in good))
        return round(count, 2 - len(str(count)))  # to two digits

    def _without_echoes(self, missing: list[Hit], given: list[Hit]) -> list[Hit]:
        """Leave out the replies that match no better than their given prompts, as "Noted: $5 for parking" does."""
        if self._corpus.assistants is None or not any(hit.match for hit in missing):
            return missing
        matches = {hit.slot: hit.match for hit in given}
        prompts = self._corpus.messages_in(np.array([hit.slot for hit in missing])).prompts().tolist()
        return [hit for hit, prompt in zip(missing, prompts, strict=True) if hit.match > matches.get(prompt, -1.0)]


def _least_match(matches: list[float]) -> float:
    least = NEAR_BEST * max(matches)
    for match in sorted(set(matches) - {0.0}, reverse=True):
        if sum(ALIKE * match <= other <= match for other in matches) >= max(ALIKE_MIN, 2 * len(matches) / 3):
            return min(least, ALIKE * match)
    return least
