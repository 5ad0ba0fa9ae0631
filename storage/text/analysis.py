"""The kinds of analyzers, which turn text into terms.

A token has *terms*, whose order phrases rely on, and may have *variants*: looser forms that only help to find it. A
text's variants follow all its terms. Both are cached by token, so a known word costs no Python call.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Container, Iterable, Sequence
from functools import reduce
from itertools import chain
from operator import attrgetter, iconcat
from typing import Any, Final, NamedTuple, TypeAlias, TypeVar

from memoradb.core.concurrency.pieces import checked

from ..merge_policy import ENTRIES
from . import stemming
from .closed_forms import chunks_with_signs, joined_parts
from .detection import LANGUAGES, leading, stop_lists_for, votes_of
from .orthography import Orthography
from .stop_words import STOP_LISTS
from .tokens import ASCII_PARTS, PIECE, fold, identifier_parts, lower, normalized, pieces, tokens
from .unspaced import UNSPACED, grams, korean_stems, topic_grams

T = TypeVar("T")
Terms: TypeAlias = tuple[str, ...]

_DIGIT: Final = re.compile(r"\d")
_NATIVE_NUMBER: Final = re.compile(r"[^\D0-9]+")

_CACHED_MAX: Final = 131_072
"""Maximum entries in a token cache; about 25 MB."""


class ClosedForm(NamedTuple):
    """The spelling of a joined word without its signs; see ``closed_forms``."""

    word: str
    term: str
    parts: Terms
    """The terms of the word's parts. *AT&T* has none, since both are stop words."""
    has_stop_word: bool
    """Whether a part has no term, so that the others say less than the word does."""


class TokenCache(dict[str, T]):
    """The results of a function of tokens. Long tokens, such as Chinese sentences, seldom recur and are not kept."""

    def __init__(self, compute: Callable[[str], T]) -> None:
        self._compute = compute
        self._unused = 0

    def note_unused(self, count: int) -> None:
        """Count words that an index has lost. Once they may be most of the cache, drop the tokens with digits.

        Those are mostly ids, which never return. Other words do, and are slow to stem again.
        """
        self._unused += count
        if ENTRIES.is_wasteful(len(self) - self._unused, self._unused):
            self._unused = 0
            for token in filter(_DIGIT.search, list(self)):
                self.pop(token, None)

    def __missing__(self, token: str) -> T:
        found = self._compute(token)
        if len(token) <= (4 if is_unspaced(token) else 30):
            if len(self) >= _CACHED_MAX:
                self.clear()
            self[token] = found
        return found


def is_unspaced(token: str) -> bool:
    """Return whether a token has letters of a script that is indexed by characters."""
    return not token.isascii() and UNSPACED.search(token) is not None


def looked_up(cache: TokenCache[Terms], found: Iterable[str]) -> list[str]:
    """Concatenate what a cache has for some tokens. Extending a list is faster than chaining such short tuples."""
    return reduce(iconcat, map(cache.__getitem__, found), [])


class Analyzer:
    """Splits text into tokens, folds their case, drops stop words and stems the rest.

    Args:
        split: the tokenizer.
        stop_words: the words to drop, in any case.
        language: the name of a Snowball stemmer.
        folds: whether accents are ignored.
        orthography: the spellings that count as equal.
    """

    def __init__(
        self,
        split: Callable[[str], list[str]],
        stop_words: Iterable[str],
        language: str | None = None,
        folds: bool = False,
        orthography: Orthography | None = None,
    ) -> None:
        self._split, self._language, self._folds = split, language, folds
        self.orthography = orthography
        self._root = stemming.ROOTS.get(language or "") if orthography is None else orthography.root
        self.stop_words = frozenset(self._lower(normalized(word)) for word in stop_words)
        self._terms, self._variants = TokenCache(self._terms_of), TokenCache(self._variants_of)

    @property
    def caches(self) -> list[TokenCache[Any]]:
        """The caches that indexing fills."""
        return [self._terms, self._variants]

    def __call__(self, text: str) -> list[str]:
        """Return what an index holds of a text: its terms in order, then its variants."""
        terms, variants = self._analysed(text)
        terms += variants
        return terms

    def phrase(self, text: str) -> list[str]:
        """Return the terms that are adjacent in every text that contains this one."""
        return looked_up(self._terms, self._split(text)) if len(text) <= PIECE else self._analysed(text)[0]

    def words(self, text: str) -> list[tuple[str, Terms]]:
        """Return the tokens of a short text that are indexed, each with its terms."""
        return [(token, terms) for token in self._split(text) if (terms := self._terms[token])]

    def spelled(self, text: str) -> str:
        """Fold the case of normalised text, and the differences of spelling that this analyzer ignores."""
        return self._unified(self._lower(text))

    def unstemmed(self, text: str) -> list[str]:
        """Return the tokens of a text and their parts, as they are written."""
        return [word for token in self._split(text) for word in (token, *self._parts(token))]

    def is_stop_word(self, token: str) -> bool:
        """Return whether this analyzer drops a token."""
        return self._lower(token) in self.stop_words

    def query(self, text: str, tagged: bool = True, ignored: Container[str] = ()) -> list[str]:
        """Return the terms and variants to search for plain text, apart from those of the ``ignored`` tokens."""
        found: list[str] = []
        for piece in pieces(text):
            for token, terms, variants in self.searched(self._split(piece), tagged):
                if token not in ignored:
                    found += dict.fromkeys(terms + variants)
        found += (form.term for form in self.closed_forms(text))
        return found

    def closed_forms(self, text: str) -> list[ClosedForm]:
        """Return the closed forms of a text's joined words, if this analyzer indexes them."""
        return []

    def stop_tokens(self, text: str) -> set[str]:
        """Return a text's tokens that are stop words in its language, whether or not this analyzer drops them."""
        if self._language in (None, "english"):  # the default analyzers get texts of any language
            lists = stop_lists_for("".join(map(votes_of, checked(tokens(text)))))
        else:
            lists = [self._language]
        stop_words = set(self._lower(" ".join(STOP_LISTS[name] for name in lists)).split())
        return {token for token in checked(self._split(text)) if stop_words.issuperset(tokens(self._lower(token)))}

    def searched(self, asked: list[str], tagged: bool = True) -> list[tuple[str, Terms, Terms]]:
        """Return the tokens of a query that are worth searching, each with its terms and variants.

        ``tagged`` tells whether the index may have variants that are tagged with a language, which are slow to guess.
        """
        topic = [
            (token, terms, self._variants[token])
            for token in checked(asked)
            if (terms := self._by_script(token, topic_grams) if is_unspaced(token) else self._terms[token])
        ]
        return topic or [(token, terms, ()) for token in checked(asked) if (terms := self._terms[token])]

    def of_chunk(self, chunk: str) -> tuple[Sequence[str], Sequence[str]]:
        """Return the terms of some words in a text, and the variants that do not depend on the rest of it."""
        if chunk.isascii() and chunk.isalnum():
            return self._terms[chunk], () if self._root is None else self._variants[chunk]
        found = self._split(chunk)
        return looked_up(self._terms, found), self._variants_in(chunk, found)

    def variants_of_text(self, text: str, chunks: list[str]) -> Sequence[str]:
        """Return the variants that depend on a short text as a whole. ``chunks`` are its tokens, or runs of them."""
        return ()

    def _analysed(self, text: str) -> tuple[list[str], list[str]]:
        if len(text) <= PIECE:
            found = self._split(text)
            variants = self._variants_in(text, found)
            variants += self.variants_of_text(text, found)
            return looked_up(self._terms, found), variants
        whole: tuple[list[str], list[str]] = [], []
        shared = TokenCache(str)  # one object per distinct term, or 10 MB of Chinese would take 500 MB
        for piece in pieces(text):
            for so_far, more in zip(whole, self._analysed(piece), strict=True):
                so_far.extend(more if piece.isascii() else map(shared.__getitem__, more))
        return whole

    def _variants_in(self, text: str, found: list[str]) -> list[str]:
        return [] if self._root is None and text.isascii() else looked_up(self._variants, found)

    def _terms_of(self, token: str) -> Terms:
        if is_unspaced(token):
            return () if token in self.stop_words else self._by_script(token, grams)
        if token.isascii() and token.isalpha() and token.islower():  # most words
            return () if token in self.stop_words else (self._stem(token),)
        words = map(self._lower, (token, *self._parts(token)))
        return tuple([self._stem(word) for word in words if word not in self.stop_words])

    def _by_script(self, token: str, cut: Callable[[str], list[str]]) -> Terms:
        """Cut a token's runs of unspaced scripts, and treat what lies between them as words."""
        found: list[str] = []
        for place, run in enumerate(re.split(f"({UNSPACED.pattern})", token)):
            if run.strip("_'"):
                found += cut(run) if place % 2 else self._terms[run.strip("_'")]
        return tuple(found)

    def _variants_of(self, token: str) -> Terms:
        if len(token) > stemming.WORD_MAX or self.is_stop_word(token):
            return ()
        if is_unspaced(token):
            numbers = () if self.orthography is None else map(self.orthography, _NATIVE_NUMBER.findall(token))
            return *korean_stems(token), *numbers
        root = self._root and self._root(token if self.orthography is None else self._lower(token))
        return (root,) if root and root not in self._terms[token] else ()

    def _lower(self, token: str) -> str:
        return lower(token.replace("I", "\u0131") if self._language == "turkish" else token)

    def _parts(self, token: str) -> list[str]:
        return identifier_parts(token)

    def _stem(self, word: str) -> str:
        return self._unified(word if self._language is None else stemming.snowball(self._language, word))

    def _unified(self, word: str) -> str:
        if self._folds:
            word = fold(word)
        return word if self.orthography is None else self.orthography(word)


class AddressAnalyzer(Analyzer):
    """Does not split the URLs and email addresses that its tokenizer finds."""

    def _parts(self, token: str) -> list[str]:
        return []


class VerbatimAnalyzer(Analyzer):
    """Takes tokens as they are written."""

    def spelled(self, text: str) -> str:
        return text

    def query(self, text: str, tagged: bool = True, ignored: Container[str] = ()) -> list[str]:
        return [term for term in self(text) if term not in ignored]

    def _terms_of(self, token: str) -> Terms:
        return () if lower(token) in self.stop_words else (token,)

    def _variants_of(self, token: str) -> Terms:
        return ()


class KeywordAnalyzer(VerbatimAnalyzer):
    """Takes a whole text as one term. Plain text is searched both whole and word by word."""

    def phrase(self, text: str) -> list[str]:
        return self(text)

    def query(self, text: str, tagged: bool = True, ignored: Container[str] = ()) -> list[str]:
        words = list(chain.from_iterable(map(self._split, pieces(text))))
        return [term for term in (words if words == [text] else [text, *words]) if term not in ignored]

    def _analysed(self, text: str) -> tuple[list[str], list[str]]:
        return list(self._terms[text]) if len(text) <= PIECE else [text], []


_PART_LENGTH_MIN: Final = 3


class ConversationAnalyzer(Analyzer):
    """Analyses conversations whose language is not declared.

    Cyrillic words are stemmed as Russian and all others as English, so a word always finds its own spelling. A text
    that looks German, French or Spanish also gets that language's stems as variants, tagged as in ``haus/g``. A query
    may be too short to tell its language, and tries all that it could be in. English texts have no tagged terms, so
    these attempts do not affect them.
    """

    def __init__(self, split: Callable[[str], list[str]], stop_words: Iterable[str]) -> None:
        super().__init__(split, stop_words, folds=True)
        self._votes = TokenCache(self._votes_of)
        self._russian = Analyzer(split, (), "russian", folds=True)
        self._tagged = {vote: _tagged_stems(language, vote) for vote, language in LANGUAGES.items()}

    @property
    def caches(self) -> list[TokenCache[Any]]:
        return [*super().caches, self._votes, *self._russian.caches, *self._tagged.values()]

    def searched(self, asked: list[str], tagged: bool = True) -> list[tuple[str, Terms, Terms]]:
        found = super().searched(asked)
        votes = "".join(map(self._votes.__getitem__, checked(asked)))
        leaders = leading(votes)
        if leaders == "e" or ("e" in leaders and not tagged):
            return found
        may_be_english = "e" in leading(votes.replace("w", "e"))
        caches = [self._tagged[vote] for vote in leaders.lstrip("e")]
        stems = {token: tuple(stem for cache in caches for stem in cache[token]) for token, _, _ in checked(found)}
        # A token that votes but has no stem is a stop word.
        return [
            (token, terms, variants + stems[token])
            for token, terms, variants in checked(found)
            if stems[token] or may_be_english or not self._votes[token]
        ] or found

    def variants_of_text(self, text: str, chunks: list[str]) -> Sequence[str]:
        votes = "".join(map(self._votes.__getitem__, chunks))
        if not votes or 2 * votes.count("e") > len(votes) or "e" in (leaders := leading(votes)):
            return ()
        found = self._split(text)
        return [stem for vote in leaders for stem in looked_up(self._tagged[vote], found)]

    def _votes_of(self, chunk: str) -> str:
        is_token = chunk.isascii() and chunk.isalnum()
        return votes_of(chunk) if is_token else "".join(map(votes_of, self._split(chunk)))

    def _variants_of(self, token: str) -> Terms:
        if _is_cyrillic(token) and self._terms[token]:
            return self._russian._variants_of(token)
        return super()._variants_of(token)

    def _lower(self, token: str) -> str:
        return fold(token)

    def _parts(self, token: str) -> list[str]:
        if not token[0].islower() or token.islower():  # a name such as GitHub is one word
            return []
        parts = [part for part in ASCII_PARTS.findall(token) if len(part) >= _PART_LENGTH_MIN]
        return parts if len(parts) > 1 else []

    def _stem(self, word: str) -> str:
        return stemming.snowball("russian", word) if _is_cyrillic(word) else stemming.light_english(word)


class JoiningAnalyzer(ConversationAnalyzer):
    """Also indexes the closed form of a joined word as a variant, so that *wifi* and *Wi-Fi* find each other."""

    def __init__(self, split: Callable[[str], list[str]], stop_words: Iterable[str]) -> None:
        super().__init__(split, stop_words)
        self._closed = TokenCache(self._closed_forms_of)

    @property
    def caches(self) -> list[TokenCache[Any]]:
        return [*super().caches, self._closed]

    def closed_forms(self, text: str) -> list[ClosedForm]:
        if len(text) > PIECE:
            return list(chain.from_iterable(map(self.closed_forms, pieces(text))))
        return reduce(iconcat, map(self._closed.__getitem__, chunks_with_signs(text)), [])

    def variants_of_text(self, text: str, chunks: list[str]) -> Sequence[str]:
        # Chunks end at hyphens, so closed forms are found in the whole text.
        return [*super().variants_of_text(text, chunks), *map(attrgetter("term"), self.closed_forms(text))]

    def _closed_forms_of(self, chunk: str) -> tuple[ClosedForm, ...]:
        found: list[ClosedForm] = []
        for parts in joined_parts(chunk):
            word = "".join(parts)
            terms = tuple(looked_up(self._terms, parts))
            # Russian writes pronouns such as что-то from stop words, and they name nothing.
            if terms or not _is_cyrillic(word):
                has_stop_word = any(map(self.is_stop_word, parts))
                found.append(ClosedForm(word, self._stem(self._lower(word)), terms, has_stop_word))
        return tuple(found)


def _is_cyrillic(token: str) -> bool:
    return "\u0400" <= token < "\u0500"


def _tagged_stems(language: str, tag: str) -> TokenCache[Terms]:
    """Return a cache of the tagged stem and root of each word in Latin letters."""
    stop_words = frozenset(STOP_LISTS[language].split())

    def stems(token: str) -> Terms:
        word = lower(token)
        if word in stop_words or len(word) > stemming.WORD_MAX or not (word.isalpha() and fold(word).isascii()):
            return ()
        forms = fold(stemming.snowball(language, word)), stemming.ROOTS[language](word)
        return tuple(f"{form}/{tag}" for form in dict.fromkeys(forms))

    return TokenCache(stems)
