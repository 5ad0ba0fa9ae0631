"""Rank a text that has a joined word, such as ``3.11`` or ``eva@fund.org``, above those that have only its parts.

The index has the parts as terms, so they decide what matches. Two kinds of evidence add to the score: that the parts
stand in a row, and that a word with dots or underscores is written exactly so. Each adds a share of its IDF, whatever
the length of the text. All parts together get the same share of their mean IDF. The evidence is at least as rare as
each part, so it always outweighs them.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from functools import partial, reduce
from string import ascii_letters, digits
from typing import Final

import numpy as np

from memoradb.core.concurrency.pieces import checked
from memoradb.core.numeric.arrays import distinct
from memoradb.core.text.lazy_patterns import lazy_pattern

from .analysis import Analyzer, ClosedForm
from .corpus import K1, Corpus, Counts, Postings, idf
from .tokens import blanks_except, normalized, pieces, split_at
from .unspaced import UNSPACED

SHARE: Final = 0.4
"""A joined word then counts about as much as two ordinary words that are as rare.

One that can have only one kind of evidence, as a word with a hyphen does, gets the shares of both for it.
"""
ABBREVIATION_SHARE: Final = SHARE / 2
"""For *e.g.* and *U.S.*, which are seldom the topic of a question. They count as one ordinary word."""
LENGTH_MAX: Final = 256
"""Characters above which a joined word is searched only by its parts."""

_SIGNS: Final = ".:/\\@_+-"
_SIGN: Final = f"[{re.escape(_SIGNS)}]"
_JOINT: Final = lazy_pattern(rf"[^\W_]{_SIGN}{{1,3}}[^\W_]|\d,\d|[^\W\d_]\d")
"""Up to three signs between two parts, as in ``https://``, the comma in a number, or a name such as ``sha256``."""
_SEPARATING_COMMA: Final = lazy_pattern(r"(?<!\d),|,(?!\d)")
_BLANKS: Final = blanks_except(ascii_letters + digits + _SIGNS + "',")
_ABBREVIATION: Final = lazy_pattern(r"\W*(?:[^\W\d_]\.)+[^\W\d_]\W*")
_SATURATED: Final = 1e12
"""A count that has a term's whole weight in a text of any length."""


def joined_words(text: str, analyzer: Analyzer) -> Iterator[str]:
    """Yield the words of a query that signs or digits join, and that the analyzer splits."""
    for piece in pieces(text) if not text.isascii() or _JOINT.search(text) else ():
        spaced = piece if piece.isascii() else UNSPACED.sub(" ", normalized(piece))
        for word in split_at(_BLANKS, _SEPARATING_COMMA.sub(" ", spaced)):
            if len(word) <= LENGTH_MAX and _JOINT.search(word) and len(analyzer.unstemmed(word)) > 1:
                yield word


def with_closed_forms(corpus: Corpus, terms: list[Postings], forms: Sequence[ClosedForm]) -> list[Postings]:
    """Return the postings of some terms, in which a text with the closed form of a joined word has each of its parts.

    *Wi-Fi* then finds *wifi* as well as it finds itself. As one more term, it would be only a third of the word.
    """
    closed: dict[str, set[str]] = {}
    for form in checked(forms):
        if form.term in corpus.version.vocabulary:
            for part in form.parts:
                closed.setdefault(part, set()).add(form.term)
    if not closed:
        return terms
    found: list[Postings] = []
    for term in checked(terms):
        others = corpus.postings(sorted(closed.get(term.name, ())))
        found.append(reduce(partial(_either, corpus), others, term))
    return found


def _either(corpus: Corpus, term: Postings, other: Postings) -> Postings:
    """Add to the postings of a term the rows that have only another one."""
    rows = distinct(np.concatenate((term.rows, other.rows)))
    if len(rows) == len(term.rows):
        return term
    values = np.zeros(len(rows), np.result_type(term.values, other.values))
    values[rows.searchsorted(other.rows)] = other.values
    values[rows.searchsorted(term.rows)] = term.values
    documents = len(corpus.among(rows))
    return Postings(term.name, rows, values, documents, (K1 + 1) * float(idf(documents, corpus.size)))


def share_of(word: str) -> float:
    """Return the share of its IDF that each kind of evidence for a joined word adds."""
    return ABBREVIATION_SHARE if _ABBREVIATION.fullmatch(word) else SHARE


def evidence(corpus: Corpus, name: str, fields: Sequence[int], found: Sequence[Counts]) -> Postings:
    """Return postings that add their whole weight to each row that was found in some field."""
    return corpus.weighed(name, fields, [(rows, np.full(len(rows), _SATURATED)) for rows, _ in found])
