"""Text analysis: tokenising, case folding and stemming.

A word is a run of letters, digits and marks. Identifiers are also split at underscores and capitals, so that
``parse_date`` and ``parseDate`` match both *parse* and *date*. Words are NFKC-normalised and case-folded, and the
English analyzer stems them with Snowball.
"""

from __future__ import annotations

import itertools
import re
import threading
import unicodedata
from collections.abc import Callable, Iterator
from functools import lru_cache

from memoradb.core.cancellation import check_cancelled
from memoradb.core.codec import digest
from memoradb.core.errors import ArgumentError
from memoradb.core.serde import encode

from ..view import ANALYZERS

_WORD = re.compile(r"\w+(?:['\u2019]\w+)*")
_RUNS = re.compile(r"[^\W\d_]+(?:['\u2019][^\W\d_]+)*|\d+")
_ENGLISH_STOP = frozenset(
    "a an and are as at be but by for if in into is it no not of on or such that the their then there these they this "
    "to was will with".split()
)


_SPECIMEN = (
    "Adding, added: the emergencies of two universities, universally organized; an organization's internal intervals "
    "interfering internationally. Generously dying flies happily ran by national relational conditions; hopefulness, "
    "sensibilities, adjustable replacements, controlled rolling, skies, news, early, proceed, exceeding, pasted, "
    "agreed, hopping, hoping, feudalism, communism, arsenal, generic, university's parse_date parseISODate utf8 42nd "
    "\u00c4rger stra\u00dfe \u0130stanbul \u2167 \ufb01nal e\u0301clair \u03a3\u03af\u03c3\u03c5\u03c6\u03bf\u03c2"
)
"""Sample text whose terms reveal differences between stemmer releases."""


class _Stemmers(threading.local):
    """Per-thread stemmers, because Snowball stemmers are stateful."""

    def __init__(self) -> None:
        import snowballstemmer

        self.english = snowballstemmer.stemmer("english")


@lru_cache(maxsize=1)
def _stemmers() -> _Stemmers:
    return _Stemmers()


@lru_cache(maxsize=65_536)
def _stem(word: str) -> str:
    check_cancelled()
    return _stemmers().english.stemWord(word)


LONG_TEXT = 4_096
"""Characters above which a text is split word by word, so that other threads run and a statement can stop."""


def _checked_words(text: str) -> Iterator[str]:
    for found in _WORD.finditer(text):
        check_cancelled()
        yield found.group()


def _words(text: str) -> list[str]:
    found: list[str] = []
    text = unicodedata.normalize("NFKC", text)
    for word in _WORD.findall(text) if len(text) <= LONG_TEXT else _checked_words(text):
        folded = word.casefold()
        found.append(folded)
        parts = [part for run in _RUNS.findall(word) for part in _at_capitals(run)] if _is_compound(word) else ()
        if len(parts) > 1:
            found.extend(part.casefold() for part in parts)
    return found


def _is_compound(word: str) -> bool:
    """Return whether a word may be an identifier: it has a non-letter, or a capital after its first letter."""
    return not word.isalpha() or word[1:] != word[1:].lower()


def _at_capitals(run: str) -> list[str]:
    """Split a run of letters at camel-case word boundaries.

    >>> _at_capitals("parseISODate"), _at_capitals("naïve")
    (['parse', 'ISO', 'Date'], ['naïve'])
    """
    cuts = [
        i
        for i in range(1, len(run))
        if run[i].isupper() and (not run[i - 1].isupper() or (i + 1 < len(run) and run[i + 1].islower()))
    ]
    return [run[a:b] for a, b in itertools.pairwise((0, *cuts, len(run)))]


def origin_of_words(name: str) -> str:
    """Return a fingerprint of an analyzer's output, which depends on the Snowball and Unicode versions.

    An index built with a different fingerprint may lack the terms that a query produces.
    """
    return f"{unicodedata.unidata_version} {digest(encode(analyzer(name)(_SPECIMEN)))[:8].hex()}"


def analyzer(name: str) -> Callable[[str], list[str]]:
    """Return the named analyzer, a function from text to terms.

    Raises:
        ArgumentError: the name is unknown.
    """
    match name:
        case "english":
            return lambda text: [_stem(w) for w in _words(text) if w not in _ENGLISH_STOP]
        case "standard":
            return lambda text: [w for w in _words(text) if w not in _ENGLISH_STOP]
        case "simple":
            return _words
        case "keyword":
            return lambda text: [text]
        case _:
            raise ArgumentError(f"There is no text analyzer {name!r}; there are {', '.join(ANALYZERS)}.")
