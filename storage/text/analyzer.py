"""The named analyzers, which include all of Neo4j's, and their fingerprints."""

from __future__ import annotations

import unicodedata
from collections.abc import Callable, Iterable, Sequence
from functools import lru_cache, partial
from typing import Final

from msgspec import Struct
from msgspec.structs import replace

from memoradb.core.concurrency.pieces import checked
from memoradb.core.encoding.codec import digest
from memoradb.core.encoding.serde import encode
from memoradb.core.errors import ArgumentError

from . import orthography
from .analysis import (
    AddressAnalyzer,
    Analyzer,
    ConversationAnalyzer,
    JoiningAnalyzer,
    KeywordAnalyzer,
    VerbatimAnalyzer,
)
from .spelling import Spelling, spelling_of
from .stemming import snowball_version
from .stop_words import STOP_LISTS
from .tokens import Tokenizer, tokens

RULES: Final = 4
"""Increase this when the terms or written words of all analyzers change. Stored indexes are then rebuilt on first use.

To change some analyzers, keep what they did as ``Recipe.earlier``, so that their indexes answer while they are rebuilt.
"""

_WORDS: Final = Tokenizer(r"\w", joiners="'")
_ELIDED_WORDS: Final = Tokenizer(r"\w")
"""Splits at apostrophes, as in *l'école*."""
_ADDRESSES: Final = Tokenizer(
    r"\w", joiners="'.", special=r'[A-Za-z]{2,16}://[^\s<>"]*[\w/]|\w[\w.+-]{0,63}@[\w-]+(?:\.[\w-]+)+'
)

_SNOWBALL: Final = (
    "arabic armenian basque catalan czech danish dutch esperanto estonian finnish french german greek hindi hungarian "
    "indonesian irish italian lithuanian nepali norwegian persian polish portuguese romanian russian serbian sesotho "
    "spanish swedish tamil turkish yiddish"
).split()
_FOLDING: Final = "catalan dutch french german greek italian portuguese russian spanish".split()
"""The languages whose accents are ignored. In the others, they make different letters."""


class Recipe(Struct, frozen=True):
    """How to make a named analyzer from stop words, and the stop lists that it has by default."""

    description: str
    make: Callable[..., Analyzer]
    stop_lists: tuple[str, ...] = ()
    earlier: Callable[[Iterable[str]], Analyzer] | None = None
    """What ``make`` was before it changed: up to version 0.8.0 for ``conversation``, and 0.7.0 for the others."""


def _stemming(language: str, stop_list: str | None = None) -> Recipe:
    split = _WORDS if language == "english" else _ELIDED_WORDS
    make = partial(Analyzer, split, language=language, folds=language in _FOLDING)
    return Recipe(f"Stems words with Snowball's {language.title()} stemmer.", make, (stop_list or language,))


def _unstemmed(*stop_lists: str) -> Recipe:
    return Recipe("Lowercases words, without stemming.", partial(Analyzer, _WORDS), stop_lists)


ANALYZERS: Final[dict[str, Recipe]] = {
    **{language: _stemming(language) for language in ("english", *_SNOWBALL)},
    "brazilian": _stemming("portuguese"),
    "galician": _stemming("portuguese", "galician"),
    **{language: _unstemmed(language) for language in ("bulgarian", "latvian")},
    **dict.fromkeys(("standard", "classic", "stop", "cjk", "chinese", "japanese", "korean"), _unstemmed("english")),
    **dict.fromkeys(("simple", "standard-no-stop-words", "thai", "sorani", "bengali", "telugu"), _unstemmed()),
    "standard-folding": Recipe(
        "Lowercases words and strips their accents.", partial(Analyzer, _WORDS, folds=True), ("english",)
    ),
    **dict.fromkeys(
        ("url_or_email", "url", "email"),
        Recipe("Keeps URLs and email addresses whole.", partial(AddressAnalyzer, _ADDRESSES), ("english",)),
    ),
    **dict.fromkeys(
        ("whitespace", "unicode_whitespace"),
        Recipe("Splits at white space and preserves case.", partial(VerbatimAnalyzer, str.split)),
    ),
    "keyword": Recipe("Takes the whole text as one term.", partial(KeywordAnalyzer, str.split)),
    "conversation": Recipe(
        "Stems English, German, French, Spanish and Russian, and detects which it is.",
        partial(ConversationAnalyzer, tokens),
        ("conversation", "russian"),
    ),
}


def _without_endings(text: str) -> list[str]:
    """Split Turkish, in which an apostrophe sets off the case ending of a name. The *Brien* of *O'Brien* is none."""
    found: list[str] = []
    for word in _WORDS(text):
        name, *rest = word.split("'")
        found += name, *filter(str.istitle, rest)
    return found


def _revise(name: str, make: Callable[[Iterable[str]], Analyzer]) -> None:
    ANALYZERS[name] = replace(ANALYZERS[name], make=make, earlier=ANALYZERS[name].make)


_ORTHOGRAPHIES: Final = {
    "arabic": orthography.ARABIC,
    "hindi": orthography.HINDI,
    "standard-folding": orthography.ASCII,
    **dict.fromkeys(("persian", "sorani"), orthography.PERSIAN),
    **dict.fromkeys(("bengali", "nepali", "tamil", "telugu", "thai"), orthography.DIGITS),
}
for _name, _orthography in _ORTHOGRAPHIES.items():
    _revise(_name, partial(ANALYZERS[_name].make, orthography=_orthography))
_revise("turkish", partial(Analyzer, _without_endings, language="turkish"))
_revise("conversation", partial(JoiningAnalyzer, tokens))


def analyzer(name: str, stop_words: str | Sequence[str] | None = None, is_earlier: bool = False) -> Analyzer:
    """Return the named analyzer. ``stop_words`` replaces its own: the name of a stop list, or the words.

    With ``is_earlier``, it is the analyzer's ``Recipe.earlier`` version, if it has one.

    Raises:
        ArgumentError: the analyzer or the stop list is unknown.

    >>> analyzer("conversation")("She plans Ann's party"), analyzer("english", ["she"])("She plans a party")
    (['plan', 'ann', 'parti'], ['plan', 'a', 'parti'])
    """
    return _shared(name, _hashable(stop_words), is_earlier and _is_revised(name))


def spelling(name: str, stop_words: str | Sequence[str] | None = None, is_earlier: bool = False) -> Spelling:
    """Return what finds the written words for the ``analyzer`` with these arguments."""
    return spelling_of(_shared(name, _hashable(stop_words), is_earlier and _is_revised(name)))


def _is_revised(name: str) -> bool:
    return name in ANALYZERS and ANALYZERS[name].earlier is not None


def _hashable(stop_words: str | Sequence[str] | None) -> str | tuple[str, ...] | None:
    return stop_words if stop_words is None or isinstance(stop_words, str) else tuple(stop_words)


@lru_cache(maxsize=128)
def _shared(name: str, stop_words: str | tuple[str, ...] | None, is_earlier: bool) -> Analyzer:
    if name not in ANALYZERS:
        raise ArgumentError(
            f"There is no text analyzer {name!r}.", hint="See db.index.fulltext.listAvailableAnalyzers."
        )
    recipe = ANALYZERS[name]
    make = (is_earlier and recipe.earlier) or recipe.make
    if isinstance(stop_words, tuple):
        return make(checked(stop_words))
    if stop_words is not None and stop_words not in STOP_LISTS:
        raise ArgumentError(f"There is no stop list {stop_words!r}; there are {', '.join(STOP_LISTS)}.")
    lists = recipe.stop_lists if stop_words is None else (stop_words,)
    return make(word for one in lists for word in STOP_LISTS[one].split())


def origin_of_words(name: str, stop_words: str | Sequence[str] | None = None, is_earlier: bool = False) -> str:
    """Return a fingerprint of what determines an analyzer's output.

    An index built with a different fingerprint may lack the terms that a query produces.
    """
    stopped = digest(encode(sorted(analyzer(name, stop_words).stop_words)))[:8].hex()
    rules = f"{RULES}, revised" if _is_revised(name) and not is_earlier else RULES
    return f"{name}, rules {rules}, Snowball {snowball_version()}, Unicode {unicodedata.unidata_version}, {stopped}"
