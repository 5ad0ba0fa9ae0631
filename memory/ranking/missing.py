"""Count the matches that are as good as those given, and that the reader does not get.

Scores cannot tell that, since they fall slowly for any question. ``match`` does: a question for a single fact has one
memory that covers it best, and a question for a list or a sum has many that cover it equally.

``context`` and a model's ``recall`` rank a hundred hits, even for a page of ten, and all of them are counted here. A
match is good if it has words or the meaning of the question itself, and its ``match`` is at least 0.3 and near the
best. A passage of a long text needs 0.55, since one of many passages matches by chance. A reply that only echoes its
prompt does not count.

If most of the given memories match alike, they are a list, and all that match as well are good. Below a better match,
weak ones are alike too, so only amounts that add up count there. If a tool's results exceed the size of a reply,
``server.mcp.calls`` first drops quotes, and then repeats the call with a lower limit, so that the count stays right.
"""

from __future__ import annotations

from collections.abc import Callable, Container, Sequence
from typing import Final

import numpy as np

from ..conflicts.outlines import glance_at
from ..conflicts.updates import counts_once
from ..schema import CLEAR_FIT, KNOWN_FIT
from ..selecting.corpus import Corpus
from .top import Hit

STANDARD_HITS: Final = 10
"""The best hits, which tell on every page of a recall how good a missing match must be."""
NEAR_BEST: Final = 0.8
"""The share of the best given ``match`` from which another is as good. With 0.75, LoCoMo is too often "incomplete"."""
ALIKE, ALIKE_MIN = 0.9, 3
"""The given memories are a list if two thirds of them, and at least three, are within this share of one ``match``."""
AMOUNTS_MIN: Final = 2
"""The given amounts that make a sum. With three, a seventh fewer cut recalls of the ``weeks`` data say so."""


class Missing:
    """The hits of a search, ranked beyond its results.

    If a search has stopped before its last match, ``count_like`` returns the number of all memories like a hit.
    A listing knows the number of its ``unread`` memories, which are all equally good.

    The given memories set the standard for the others. With ``judged_by``, that many of the best hits do instead, so
    that all pages have the same one.
    """

    def __init__(
        self, corpus: Corpus, hits: Sequence[Hit], count_like: Callable[[Hit], int] | None = None, unread: int = 0
    ) -> None:
        self._corpus, self._hits, self._count_like, self._unread = corpus, hits, count_like, unread

    def best_ids(self, count: int) -> set[str]:
        """Return the ids of the best hits."""
        return {hit.passage.id for hit in self._hits[:count]}

    def find_beyond(self, count: int) -> list[Hit]:
        """Return the good hits after the best ``count``, which set the standard."""
        best_ids = self.best_ids(count)
        return self._select_missing(self._select_good(best_ids, count), best_ids)

    def count(
        self, given_ids: Container[str], judged_by: int | None = None, may_get: Callable[[Hit], bool] = bool
    ) -> int:
        """Estimate how many good matches are not among the given memories, also beyond the hits.

        ``may_get`` is for a caller that has left out further hits after the search.
        """
        if not any(hit.passage.id in given_ids for hit in self._hits):
            return 0
        good = self._select_good(given_ids, judged_by)
        count = self._unread + sum(hit.times for hit in self._select_missing(good, given_ids) if may_get(hit))
        if self._count_like and good and 3 * len(good) >= len(self._hits):  # the rest are mostly their neighbours
            count += max(0, self._count_like(good[len(good) // 2]) - sum(hit.times for hit in good))
        return round(count, 2 - len(str(count)))  # to two digits

    def _select_good(self, given_ids: Container[str], judged_by: int | None) -> list[Hit]:
        """Return the hits that match well by themselves. Those that no words have ranked, as in a listing, all do."""
        standard = self._hits[:judged_by] if judged_by else [hit for hit in self._hits if hit.passage.id in given_ids]
        if not standard:
            return []
        least = _least_match(standard)
        least_of_amounts = _least_match_of_amounts(standard, least)

        def is_good(hit: Hit) -> bool:
            if hit.match < least:
                return hit.match >= least_of_amounts and _is_amount(hit)
            # Among the passages of a long text, one has a fair match by chance.
            return not hit.passage.offsets or hit.match >= CLEAR_FIT

        return [hit for hit in self._hits if hit.place < 0 or (hit.is_own_match and is_good(hit))]

    def _select_missing(self, good: list[Hit], given_ids: Container[str]) -> list[Hit]:
        """Leave out what is given, and replies that match no better than their prompts: "Noted: $5 for parking"."""
        missing = [hit for hit in good if hit.passage.id not in given_ids]
        if self._corpus.assistants is None or not any(hit.match for hit in missing):
            return missing
        matches = {hit.slot: hit.match for hit in self._hits if hit.passage.id in given_ids}
        matches |= {hit.slot: hit.match for hit in missing}
        prompts = self._corpus.messages_in(np.array([hit.slot for hit in missing])).prompts().tolist()
        return [hit for hit, prompt in zip(missing, prompts, strict=True) if hit.match > matches.get(prompt, -1.0)]


def _least_match(standard: Sequence[Hit]) -> float:
    """Return the ``match`` from which a hit is as good as some others."""
    least = max(KNOWN_FIT, NEAR_BEST * max(hit.match for hit in standard))
    match = _shared_match(standard, count_min=max(ALIKE_MIN, 2 * len(standard) / 3))
    # Weak matches below an answer are alike too, since they share the same word with the question.
    if match is None or any(hit.is_own_match and NEAR_BEST * hit.match > match for hit in standard):
        return least
    return min(least, ALIKE * match)


def _least_match_of_amounts(standard: Sequence[Hit], least: float) -> float:
    """Return the ``match`` from which an amount is good: a budget stands out, and the payments below it are alike."""
    own = [hit for hit in standard if hit.is_own_match]
    if not any(hit.match >= least and glance_at(hit.passage.text, "").has_number for hit in own):
        return least
    match = _shared_match([hit for hit in own if hit.match < least and _is_amount(hit)], AMOUNTS_MIN)
    return least if match is None else ALIKE * match


def _shared_match(hits: Sequence[Hit], count_min: float) -> float | None:
    """Return the highest ``match`` at which at least ``count_min`` hits are alike, if there is one."""
    for match in sorted({hit.match for hit in hits} - {0.0}, reverse=True):
        if sum(ALIKE * match <= hit.match <= match for hit in hits) >= count_min:
            return match
    return None


def _is_amount(hit: Hit) -> bool:
    """Return whether a whole memory gives the amount of an event, which adds to other amounts."""
    glance = glance_at(hit.passage.text, "")
    return not hit.passage.offsets and glance.has_number and counts_once(hit.passage.text)
