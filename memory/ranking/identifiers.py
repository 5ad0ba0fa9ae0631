"""The ``exact`` component: a passage has an address, path, version or code of the question as a whole.

The terms of the index are the pieces between separators. To them, ``eva@fund.org`` occurs in ``eva.lind@fund.org``, and
``LS6 2QT`` does not occur in ``ls62qt``. So we look up the pieces of each likely spelling, and the texts decide.
"""

from __future__ import annotations

import re
from collections.abc import Container
from itertools import filterfalse, islice
from typing import Final

import numpy as np

from memoradb.core.columnar.columns import IntArray
from memoradb.core.concurrency.pieces import checked
from memoradb.core.text.lazy_patterns import lazy_pattern
from memoradb.storage.text.tokens import fold, tokens

from ..selecting.corpus import Corpus, among

IDENTIFIERS_MAX: Final = 4
"""Leading identifiers of a question that count."""
PASSAGES_MAX: Final = 32
"""A spelling whose pieces are in more passages identifies nothing, and is not worth reading them."""
_LENGTHS: Final = range(3, 65)
"""The possible numbers of letters and digits."""
_CUTS_MAX: Final = 4

_SIGN: Final = lazy_pattern(r"[\d@_/\\]|\.\w\w")
"""What tells an identifier from a word."""
_WORD: Final = r"@?[\wÀ-ɏ]+(?:[-.:/\\@+]{1,3}[\wÀ-ɏ]+)*"
_GROUPS: Final = lazy_pattern(
    rf"{_WORD}(?:(?:(?<=\d)\)? \(?(?=\d|[A-Z]{{2}})|(?<=[A-Z]{{2}}) (?=\d)){_WORD})*", re.ASCII
)
"""A word, or the groups of a telephone number, postcode or account."""
_QUANTITY: Final = lazy_pattern(r"\d{1,4}(?::\d\d?)?(?:-?[a-z]+| [A-Z]+)?|\d{1,4}\.\d\d?(?:-?[a-z]+| [A-Z]+)")
"""Such as 2023, 3rd, 10:30, 5-day or 2.5km. Without a unit, 3.11 may be a version, section or price."""
_CONTINUED: Final = lazy_pattern(r"[-.@+_/\\]?[a-z\d]")
_PRECEDED: Final = lazy_pattern(r"[a-z\d](?<!www)[-.+_]?\Z")
_PIECE: Final = lazy_pattern(r"\d+(?:(?:(?<!\d{3})\.|\.(?!\d{3}))\d+)*|[a-z]+|[^-.:/\\@+_ ()]")
"""All but separators. A full stop separates only long groups of digits, since 2.4.11 is not 2.41.1."""


def identifiers_in(question: str) -> list[str]:
    """Return the identifiers of a question.

    >>> identifiers_in("Did eva@fund.org send LS6 2QT a well-made v2.1 on the 3rd, in 2023?")
    ['eva@fund.org', 'LS6 2QT', 'v2.1']
    """
    if not _SIGN.search(question):
        return []
    words = filter(_SIGN.search, _GROUPS.findall(question))
    return list(islice(filterfalse(_QUANTITY.fullmatch, words), IDENTIFIERS_MAX))


def rows_naming(corpus: Corpus, identifiers: list[str]) -> IntArray:
    """Return in ascending order the passages that have one of the identifiers."""
    found = set[int]()
    for identifier in checked(identifiers):
        if "." in identifier:  # the index knows such a word as a whole, however common its pieces are
            found.update(corpus.reader.rows_with_whole_word(corpus.index, identifier).tolist())
        for row in checked({row for terms in _spellings(corpus, identifier) for row in _with_all(corpus, terms)}):
            if (passage := corpus.passage(row)) and _has(passage.text, identifier):
                found.add(row)
    return np.array(sorted(found), np.int64)


def _has(text: str, identifier: str) -> bool:
    """Return whether a text has an identifier, in any case and with any separators, but not within a longer one."""
    text, wanted = fold(text), "".join(_PIECE.findall(fold(identifier)))
    for first in re.finditer(re.escape(wanted[0]), text):
        start, rest = first.start(), wanted
        if _PRECEDED.search(text, max(0, start - 2), start):
            continue
        for piece in _PIECE.finditer(text, start):
            if not rest.startswith(piece[0]):
                break
            if not (rest := rest.removeprefix(piece[0])) and not _CONTINUED.match(text, piece.end()):
                return True
    return False


def _spellings(corpus: Corpus, identifier: str) -> set[tuple[str, ...]]:
    """Return the terms of an identifier as it is, joined, and cut into pieces that the index knows."""
    vocabulary, joined = corpus.version.vocabulary, fold("".join(tokens(identifier)))
    if len(joined) not in _LENGTHS:
        return set()
    ways = [identifier, joined, " ".join(_PIECE.findall(joined))]
    if not joined.isalpha():
        ways += _cuts(joined, vocabulary)
    every = {tuple(corpus.reader.settings.analyze.phrase(way)) for way in ways}
    return {terms for terms in every if terms and all(term in vocabulary for term in terms)}


def _cuts(code: str, known: Container[str]) -> list[str]:
    """Return a few ways to cut a code into known groups of two or more characters, those with the fewest first."""
    ways = {0: [""]}
    for end in range(2, len(code) + 1):
        groups = [(start, code[start:end]) for start in ways if end - start > 1 and code[start:end] in known]
        if groups:
            longer = (f"{way} {group}" for start, group in groups for way in ways[start])
            ways[end] = sorted(longer, key=len)[:_CUTS_MAX]
    return ways.get(len(code), [])


def _with_all(corpus: Corpus, terms: tuple[str, ...]) -> list[int]:
    """Return the passages that have all terms, or none if they are many."""
    rows, *others = sorted((term.rows for term in corpus.index.postings(terms)), key=len)
    rows = corpus.index.among(rows)  # postings also have the rows of other spaces and statuses
    for other in others:
        rows = rows.compress(among(rows, other))
    return rows.tolist() if len(rows) <= PASSAGES_MAX else []
