"""Give a message that was said many times once, with its number and its days.

The newest copy stands for all, in the place of the best. Copies are looked up only if two of them are among the hits.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator
from typing import Final

import numpy as np
from msgspec.structs import replace

from memoradb.core.columnar.columns import BoolArray, IntArray
from memoradb.core.numeric.array_sets import is_in, union_of
from memoradb.core.numeric.arrays import distinct

from ..selecting.corpus import Corpus, among, sessions_of
from ..selecting.filters import Filter, passing
from ..selecting.turns import days_said
from ..text.dates import date_of
from .ranking import Ranked, Ranking
from .small_talk import content_terms
from .top import Hit

TERMS_MIN: Final = 2
"""With fewer terms other than numbers, a message such as "Yes, 20 mg" means what its question makes it mean."""
DAYS_MAX: Final = 14
"""The most copies whose days are listed. For more, the first and the last day are given."""
SEARCHES_MAX: Final = 4
"""Each further search leaves out the copies that the earlier ones have met."""


class EqualTexts:
    """Joins the copies among the hits of a ranking. Only messages that pass the ``filters`` count."""

    def __init__(self, corpus: Corpus, ranking: Ranking, filters: list[Filter]) -> None:
        self._corpus, self._ranking, self._filters = corpus, ranking, filters
        self._texts: set[str] = set()
        self._copies: dict[int, IntArray] = {}
        """By the slot of a hit, the rows of all its copies from the oldest to the newest."""
        self._left_out = np.zeros(0, np.int64)

    def distinct_hits(
        self, hits: list[Hit], search: Callable[[list[Filter]], Ranked], ranked: int, needed: int
    ) -> list[Hit]:
        """Join the copies among the hits of a search for ``ranked``. Search again if fewer than ``needed`` remain."""
        joined = self._joined(hits)
        for _ in range(SEARCHES_MAX - 1):
            if len(hits) < ranked or len(joined) >= needed:
                break
            joined = self._joined(hits := search([lambda rows: ~among(rows, self._left_out)]).hits)
        return joined

    def _joined(self, hits: list[Hit]) -> list[Hit]:
        hits = self._ranking.with_own_matches(hits)
        whole = [hit for hit in hits if hit.is_own_match and not hit.passage.offsets]
        counts = Counter(hit.passage.text for hit in whole)
        if texts := {text for text, count in counts.items() if count > 1 and text not in self._texts}:
            self._look_up(texts, np.array([hit.slot for hit in whole]))
        joined: dict[int, Hit] = {}
        for hit in hits if self._copies else ():
            copies = self._copies.get(hit.slot)
            hit = hit if copies is None else self._for_all(hit, copies)
            joined.setdefault(hit.slot, hit)
        return list(joined.values()) or hits

    def _look_up(self, texts: set[str], ranked: IntArray) -> None:
        """Find the copies of some texts. ``ranked`` has the slots of the hits."""
        self._texts |= texts
        slots = self._corpus.version.slots
        for rows in self._groups(self._candidates(texts)):
            is_kept = is_in(slots.take(rows), ranked)
            if len(rows) > 1 and is_kept.any():
                self._copies |= dict.fromkeys(slots.take(rows.compress(is_kept)).tolist(), rows)
                best = ranked[is_in(ranked, slots.take(rows))].item(0)
                self._left_out = union_of(self._left_out, np.sort(rows.compress(slots.take(rows) != best)))

    def _candidates(self, texts: set[str]) -> IntArray:
        """Return the passages of chat messages that have the rarest term and the length of one of some texts."""
        corpus, rarest = self._corpus, dict[str, str]()
        for text in texts:
            terms = sorted(content_terms(text, corpus.reader.settings.analyze))
            if sum(not term[0].isdigit() for term in terms) >= TERMS_MIN:
                rarest[text] = terms[corpus.index.documents(terms).argmin()]
        if not rarest:
            return np.zeros(0, np.int64)
        rows, columns = distinct(corpus.rows_with_any(list(rarest.values()))).astype(np.int64), corpus.version.columns
        rows = rows.compress(
            is_in(columns["stop"].take(rows), list(map(len, rarest))) & (columns["start"].take(rows) == 0)
        )
        rows = rows.compress(list(map(rarest.__contains__, map(str, corpus.property(rows, "content").values()))))
        return passing(rows, [self._are_in_chats, *self._filters])

    def _are_in_chats(self, rows: IntArray) -> BoolArray:
        messages = self._corpus.messages(rows)
        return messages.are() & ~messages.are_work()  # there, each prompt stands for its own reply

    def _groups(self, rows: IntArray) -> Iterator[IntArray]:
        """Split some rows into those that are copies of each other, each from the oldest to the newest."""
        if not len(rows):
            return
        corpus = self._corpus
        rows = rows.take(days_said(corpus, rows).argsort(kind="stable"))
        texts, projects, metadata = (corpus.property(rows, key).values() for key in ("content", "project", "metadata"))
        is_of_date = self._ranking.are_of_date(rows).tolist()
        columns = texts, corpus.group_of(rows).tolist(), is_of_date, map(repr, projects), map(repr, metadata)
        columns += (corpus.call.authors.of(corpus.view, corpus.version.slots.take(rows)).tolist(),)
        keys = list(zip(*columns, strict=True))
        numbers = {key: number for number, key in enumerate(dict.fromkeys(keys))}
        groups = np.fromiter(map(numbers.__getitem__, keys), np.int64, len(keys))
        yield from np.split(rows.take(groups.argsort(kind="stable")), np.bincount(groups).cumsum()[:-1])

    def _for_all(self, hit: Hit, copies: IntArray) -> Hit:
        """Let the newest of a hit's copies stand in its place."""
        corpus, newest = self._corpus, copies[-1:]
        days = self._ranking.calendar.days.take(copies if len(copies) <= DAYS_MAX else copies[[0, -1]])
        written = [str(date_of(int(day))) for day in days.tolist() if not np.isnan(day)]
        return replace(
            hit,
            slot=corpus.version.slots.item(newest.item()),
            session=sessions_of(corpus, newest).item(),
            passage=corpus.passage(newest.item()) or hit.passage,
            times=len(copies),
            days=written if len(copies) <= DAYS_MAX else ["/".join(dict.fromkeys(written))],
        )
