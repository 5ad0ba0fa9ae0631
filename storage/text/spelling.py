"""Find the *written words* of a text: its words without stemming, in the case and accents of an analyzer.

As in Lucene, dots and apostrophes join a *compound*, such as ``node.js``. Its parts and tails are written words too, so
that a prefix which has found a part keeps its hit when more is typed. Stop words are left out. So are Chinese and
similar scripts, whose terms are written characters already.
"""

from __future__ import annotations

import re
from functools import lru_cache
from itertools import chain, filterfalse
from string import ascii_letters, digits
from typing import Final

from .analysis import AddressAnalyzer, Analyzer, TokenCache, VerbatimAnalyzer, is_unspaced, looked_up
from .tokens import PIECE, Tokenizer, blanks_except, normalized, pieces, split_at
from .unspaced import UNSPACED

TAILS_MAX: Final = 8
"""Maximum tails of a compound, as ``acme.com`` is one of ``www.acme.com``. All would take quadratic space."""

_COMPOUNDS: Final = Tokenizer(r"\w", joiners="'.")

_BLANKS: Final = blanks_except(ascii_letters + digits + "_'.")
_JOINERS: Final = re.compile("['._]+(?=[^'._])")
_DELIMITED: Final = "[\u30a1-\u30fa\u30fc]+|[\uac00-\ud7af]+"
"""The words of unspaced scripts whose ends are known: those in katakana, and Korean ones."""


class Spelling:
    """Finds the written words for one analyzer. A known word costs no Python call."""

    splits = True
    """Whether punctuation separates words."""

    def __init__(self, analyzer: Analyzer) -> None:
        self._analyzer = analyzer
        self.cache = TokenCache(self._words_of)

    def __call__(self, text: str) -> list[str]:
        """Return the written words of a text."""
        if len(text) > PIECE:
            return list(chain.from_iterable(map(self, pieces(text))))
        return looked_up(self.cache, self.chunks(text))

    def of(self, text: str) -> str:
        """Return some characters as written words spell them."""
        return self._analyzer.spelled(text if text.isascii() or not self.splits else normalized(text))

    def forms(self, word: str) -> tuple[str, ...]:
        """Return a word's spelling, and any other form that a pattern should match.

        That is the word without an Arabic article, or one that keeps a letter such as ß, which is spelled with two.
        """
        spelled, orthography = self.of(word), self._analyzer.orthography
        if orthography is not None and (bare := orthography.without_article(spelled)) != spelled:
            return spelled, bare
        return (spelled, "".join(map(self._letter, word))) if len(spelled) > len(word) else (spelled,)

    def wholes(self, text: str) -> list[str]:
        """Return the longest words of a text, without their parts."""
        return _COMPOUNDS(text)

    def chunks(self, text: str) -> list[str]:
        """Cut a short text quickly between words. No term or written word spans two chunks."""
        return split_at(_BLANKS, text.replace(". ", " "))  # so that the last word of a sentence is no new chunk

    def _words_of(self, chunk: str) -> tuple[str, ...]:
        analyzer = self._analyzer
        if chunk.isascii():
            chunk = chunk.strip("'.")
            if chunk.isdigit() or (chunk.isalpha() and chunk[1:].islower()):
                return () if (word := analyzer.spelled(chunk)) in analyzer.stop_words else (word,)
        elif is_unspaced(chunk := normalized(chunk)):
            return *re.findall(_DELIMITED, chunk), *self(UNSPACED.sub(" ", chunk))
        words = analyzer.unstemmed(chunk)
        if not chunk.isalnum():
            words += self._compounds(chunk)
        if chunk.isascii():
            spelled = dict.fromkeys(analyzer.spelled(" ".join(words)).split())
            return tuple(filterfalse(analyzer.stop_words.__contains__, spelled))
        return tuple({form: None for word in words if not analyzer.is_stop_word(word) for form in self.forms(word)})

    def _letter(self, letter: str) -> str:
        return spelled if len(spelled := self._analyzer.spelled(letter)) == 1 else letter.lower()

    def _compounds(self, chunk: str) -> list[str]:
        found: list[str] = []
        for whole in self.wholes(chunk):
            # A tail without a joiner is either a token, or an ending such as 's.
            starts = [joiner.end() for joiner in _JOINERS.finditer(whole)][:-1]
            found += [whole[start:] for start in (0, *starts[:TAILS_MAX])]
        return found


class _AddressSpelling(Spelling):
    """Keeps URLs and email addresses whole."""

    def wholes(self, text: str) -> list[str]:
        return self._analyzer.unstemmed(text)

    def chunks(self, text: str) -> list[str]:
        return text.split()

    def _compounds(self, chunk: str) -> list[str]:
        return []


class _VerbatimSpelling(Spelling):
    """Takes the terms, which are as they were written."""

    splits = False

    def __call__(self, text: str) -> list[str]:
        return self._analyzer(text)

    def wholes(self, text: str) -> list[str]:
        return self(text)


@lru_cache(maxsize=128)
def spelling_of(analyzer: Analyzer) -> Spelling:
    """Return the shared spelling of an analyzer."""
    if isinstance(analyzer, VerbatimAnalyzer):
        return _VerbatimSpelling(analyzer)
    return _AddressSpelling(analyzer) if isinstance(analyzer, AddressAnalyzer) else Spelling(analyzer)
