"""Match a phrase whatever its capitals are.

The index has the parts of an identifier after its own term: "GitHub Actions" is *github git hub action*, but "github
actions" is *github action*. So a phrase asks only for each word's own term, and steps over parts that spell that word.
"""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial, reduce

import numpy as np

from memoradb.core.columnar.columns import IntArray
from memoradb.core.numeric.arrays import distinct

from .analysis import Analyzer, Terms, is_unspaced
from .corpus import Corpus, Counts
from .segment import Segment
from .stemming import WORD_MAX


class Phrase:
    """A short text, as one search looks for it in a corpus."""

    def __init__(self, text: str, analyzer: Analyzer, corpus: Corpus) -> None:
        self._analyzer, self._corpus = analyzer, corpus
        self._terms: list[str] = []
        self._words: list[tuple[str, Terms]] = []
        """For each term, the letters of its word and the terms of its parts as the query has written it."""
        for word, terms in analyzer.words(text):
            if is_unspaced(word) or len(word) > WORD_MAX:
                self._terms += terms
                self._words += [("", ())] * len(terms)
            else:
                self._terms.append(terms[0])
                self._words.append(("".join(filter(str.isalnum, word)), terms[1:]))

    def occurrences(self, fields: Sequence[int]) -> list[Counts]:
        """Count the phrase in each of some fields."""
        return [self._corpus.occurrences(self._terms, field, word_ends=partial(self._ends, field)) for field in fields]

    def _ends(self, field: int, segment: Segment, word: int, places: IntArray) -> IntArray:
        """Return ``places``, and the last place of each sequence of the word's parts that follows one."""
        letters, parts = self._words[word]
        ends = self._spelled(field, segment, letters, places) if letters else []
        if parts:  # they need not spell the word, since an analyzer may leave out short ones
            ends.append(reduce(segment.following, self._corpus.tokens(parts, field).tolist(), places))
        return distinct(np.concatenate((places, *ends))) if ends else places

    def _spelled(self, field: int, segment: Segment, letters: str, places: IntArray) -> list[IntArray]:
        """Return where the sequences of terms end that follow ``places`` and spell ``letters``."""
        reached = {0: [places]}  # by the number of letters that the parts have spelled
        for start in range(len(letters)):
            if start not in reached:
                continue
            before = distinct(np.concatenate(reached[start])) if start else places
            last = len(letters) if start else len(letters) - 1  # a word is no part of itself
            for stop in range(start + 1, last + 1):
                after = before  # a stop word takes no place
                if term := self._analyzer.phrase(letters[start:stop])[:1]:
                    token = self._corpus.tokens(term, field).item()
                    after = segment.following(before, token) if token >= 0 else before[:0]
                if len(after):
                    reached.setdefault(stop, []).append(after)
        return reached.get(len(letters), [])
