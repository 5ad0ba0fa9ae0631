"""Match text with claims that no longer hold.

A claim's *value* is what its correction took out, or else its numbers and names. The rest is its *subject*. A false
match only adds a line that quotes the changed memory, so matching is loose. ``restating`` has the strict test for a
removed text. ``make bench-manual ONLY=corrections,corrected`` measures both errors.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from difflib import SequenceMatcher
from itertools import islice
from math import fsum
from typing import Final, NamedTuple, TypeAlias

import numpy as np

from memoradb.storage.text.analysis import TokenCache, looked_up
from memoradb.storage.text.analyzer import analyzer
from memoradb.storage.text.stemming import ENGLISH_FORMS
from memoradb.storage.text.tokens import fold, normalized, tokens
from memoradb.storage.text.unspaced import UNSPACED

from ..cache import ENTRIES_MAX
from ..memo import memoized
from ..model.typed import SENTENCE_END
from ..selecting.corpus import Corpus
from ..selecting.speakers import ROLES
from ..text.everyday import COMMON_TERMS, FILLER_TERMS, is_foreign_stop_word
from ..text.patterns import objects
from ..text.secrets import without_marks

Terms: TypeAlias = frozenset[str]

SHORT_MAX: Final = 200
"""Characters of a text that is about one thing, so that its sentences are matched together."""
_CLAIM_MAX: Final = 1_000
"""Characters of a long claim that are compared, around its first change."""
_CANDIDATES_MAX: Final = 4
"""The claims that are compared with one sentence."""
_COVERED_MIN: Final = 0.1
"""The share of a claim's terms from which it is a candidate."""
RARE_MAX: Final = 10
"""The most passages with a term that points to a claim by itself."""
COMMON_WEIGHT: Final = 0.5
"""What is left of an everyday word's weight. A small store cannot tell that "use" is common."""
_UNUSUAL: Final = 3.5
"""The weight from which an old value counts alone in a short message: "yarn" may be in one passage of thirty."""
_TOGETHER: Final = 1.5
"""Several terms must weigh this many rare ones. Without that, 200 corrections made a team's reminders 19 % longer."""
_SOME, MOST, NEARLY_ALL = 0.25, 0.6, 0.8
"""The share of a claim's subject that a sentence needs with other evidence, without it, and in a stored text."""
_ALIKE: Final = 0.35
"""Two texts say the same from this product of the shares that each has of the other."""
_TYPO_RATIO: Final = 0.9
"""From this likeness, two words differ by a typo: "databse" has 0.93, and "tuesday" for "thursday" 0.8."""

_NO_TERMS: Final[Terms] = frozenset()
_ANALYZER: Final = analyzer("conversation")
_THOUSANDS: Final = re.compile(r"[,.'](?<=\d.)(?=\d{3}(?!\d))")  # with the sign first, `re` skips to it
_NUMBER: Final = re.compile(r"v?0*(\d+)(?:st|nd|rd|th|(k)|([^\W\d]*))", re.IGNORECASE)
_QUANTITY: Final = re.compile(r"(?<!\d)(\d+)[ -]?([^\W\d]+)")
_NUMERALS: Final = {
    word: str(number)
    for words in ("two three four five six seven eight nine ten", "zwei drei vier funf sechs sieben acht neun zehn")
    for number, word in enumerate(words.split(), 2)
}
_HIRAGANA: Final = re.compile("[\u3040-\u309f]+")
_KATAKANA: Final = re.compile("[\u30a0-\u30ff]+")


@memoized
def terms_in(text: str) -> Terms:
    """Return the terms that tell what a text is about, with one spelling for each number.

    >>> sorted(terms_in("Up to 1,200MB or 12k on March 3rd")), sorted(terms_in("デプロイは木曜です"))
    (['1200', '12000', '3', 'march', 'mb'], ['デプロイ', '木曜'])
    """
    return frozenset(ordered_terms(text))


def ordered_terms(text: str) -> list[str]:
    """Return the same terms as they follow each other, with repetitions."""
    text = without_marks(text)
    if not text.isascii():  # hiragana mostly spell grammar, and a run of katakana is one word
        text = _KATAKANA.sub(r" \g<0> ", UNSPACED.sub(r" \g<0> ", _HIRAGANA.sub(" ", normalized(text))))
    return looked_up(_TERMS, tokens(_THOUSANDS.sub("", text)))


def _terms_of(token: str) -> tuple[str, ...]:
    if number := _NUMBER.fullmatch(token):
        return number[1] + ("000" if number[2] else ""), *_ANALYZER.phrase(number[3] or "")
    if UNSPACED.match(token):
        is_word = len(token) == 1 or _KATAKANA.match(token)
        return (token,) if is_word else tuple(token[start : start + 2] for start in range(len(token) - 1))
    word = fold(token)
    if word in _NUMERALS:
        return (_NUMERALS[word],)
    if is_foreign_stop_word(word) and not token.isupper():
        return ()
    return tuple(term for term in _ANALYZER.phrase(token)[:1] if term not in FILLER_TERMS)


_TERMS: Final = TokenCache(_terms_of)
_ASSENT: Final = terms_in("noted understood stored saved notiert verstanden gemerkt 了解 承知")


class TermFinder:
    """Finds a few terms in texts by their spelling, which is ten times faster than analysing the texts."""

    def __init__(self, terms: Iterable[str]) -> None:
        self._terms = defaultdict[str, set[str]](set)
        for term in terms:
            for sign in _signs_of(term):
                self._terms[sign].add(term)

    def find(self, text: str) -> Terms:
        """Return all of the terms that a sentence of a text has, and perhaps some others."""
        if not text.isascii():
            return _NO_TERMS.union(*(said for said, _ in sentences_in(text, _NO_TERMS)))
        return _NO_TERMS.union(*map(self._terms.__getitem__, filter(text.lower().__contains__, self._terms)))


def _signs_of(term: str) -> list[str]:
    """Return strings of which each ASCII text with a term has one, in lower case.

    >>> _signs_of("parti"), _signs_of("buy"), _signs_of("12000"), _signs_of("2")
    (['part'], ['bu', 'bought'], ['1'], ['2', 'two', 'zwei'])
    """
    if digits := [sign for sign in term if sign.isdigit()]:  # the rest may be written as in "12,000" or "12k"
        return [digits[0], *(word for word, number in _NUMERALS.items() if number == term)]
    # The stemmer only cuts a word short, except that it exchanges "y" and "i" at the end.
    beginning = term[:-1] if term.endswith(("y", "i")) else term
    return [beginning, *(form for form in ENGLISH_FORMS if term in _TERMS[form])]


def sentences_in(text: str, asked: Terms) -> Iterator[tuple[Terms, Terms]]:
    """Yield the terms of each part of a text that is matched by itself, and those around it.

    Only a short text has the latter: "It makes 2" takes its subject from what was ``asked`` about retries.
    """
    if len(text) <= SHORT_MAX:
        said = terms_in(text)
        yield said, said | asked
    else:
        for line in text.splitlines():
            for said in filter(None, map(terms_in, SENTENCE_END.split(line))):
                yield said, frozenset()


def sentence_spans(text: str) -> Iterator[tuple[int, int]]:
    """Yield the start and end of each sentence, without the spaces around it.

    >>> list(sentence_spans("It rains. Stay in.  Go"))
    [(0, 9), (10, 18), (20, 22)]
    """
    stop = 0
    for line in text.splitlines():
        for sentence in filter(None, map(str.strip, SENTENCE_END.split(line))):
            start = text.index(sentence, stop)
            stop = start + len(sentence)
            yield start, stop


def is_part_quoted(part: str, text: str) -> bool:
    """Return whether a text has nearly all of a part of a memory, or has a sentence that was cut from that part."""
    own = terms_in(part)
    if len(own & terms_in(text)) >= NEARLY_ALL * len(own):
        return True
    sentences = (terms_in(text[start:stop]) for start, stop in sentence_spans(text))
    return any(len(own & said) >= max(2, NEARLY_ALL * len(said)) for said in sentences)


class Rarity(dict[str, float]):
    """The weight of each term in a corpus, looked up when it is first needed."""

    def __init__(self, corpus: Corpus, documents: Mapping[str, int] | None = None) -> None:
        """``documents`` has the number of passages with some terms, if the caller has counted them."""
        self._corpus, self._rare = corpus, float(corpus.rarity(RARE_MAX))
        self._counted = documents or {}
        self._weights: dict[str, float] = corpus.table("rarities")

    def __missing__(self, term: str) -> float:
        if (weight := self._weights.get(term)) is None:
            if (documents := self._counted.get(term)) is None:
                documents = self._corpus.index.documents([term]).item()
            weight = self._weights[term] = float(self._corpus.rarity(max(1, documents)))
        self[term] = COMMON_WEIGHT * weight if term in COMMON_TERMS else weight
        return self[term]

    @property
    def speakers(self) -> Terms:
        """The terms of the speakers' names, which tell nothing however rare they are."""
        known = self._corpus.table("terms of speakers")
        if (terms := known.get("all")) is None:
            names = {name for name, _ in self._corpus.voices.values() if name and name.casefold() not in ROLES}
            terms = known["all"] = frozenset[str]().union(*map(terms_in, names))
        return terms

    def has_rare(self, terms: Terms, weight_min: float | None = None) -> bool:
        """Return whether one of some terms is seldom met by chance."""
        return any(_is_distinctive(term) and self[term] >= (weight_min or self._rare) for term in terms)

    def is_telling(self, terms: Terms) -> bool:
        """Return whether some terms are seldom met together by chance."""
        return fsum(map(self.__getitem__, terms)) >= _TOGETHER * self._rare

    def share(self, terms: Terms, said: Terms) -> float:
        """Return how much of the weight of some terms is in ``said``."""
        if terms.isdisjoint(said):
            return 0.0 if terms else 1.0
        return fsum(map(self.__getitem__, terms & said)) / fsum(map(self.__getitem__, terms))


class Claim(NamedTuple):
    """A text that no longer holds."""

    text: str
    terms: Terms
    value: Terms
    new_value: Terms
    is_negated: bool
    is_removed: bool
    """Whether no text has taken its place."""
    units: Terms
    """The words after its numbers. "16" is met by chance, but hardly with "mg"."""

    def has_value(self, said: Terms) -> bool:
        """Return whether some terms have a number of the value, or half of its words."""
        shared = self.value & said
        return bool(shared) and (2 * len(shared) >= len(self.value) or any(map(_is_long_number, shared)))

    def may_be_in(self, said: Terms, rarity: Callable[[], Rarity], *, is_spoken: bool) -> bool:
        """Return False if no sentence with some or all of these terms repeats the claim, whatever is around it."""
        shared = self.terms & said
        if self.is_removed or not self.value or not shared:
            return bool(shared)
        subject = shared - self.value
        if not is_spoken:
            return self.has_value(shared) and (bool(subject) or self.value == self.terms)
        if self.has_value(shared) or 2 * len(subject) >= len(self.terms) - len(self.value):
            return True
        return any(map(_is_distinctive, subject)) and rarity().has_rare(subject)

    def is_put_right(self, said: Terms) -> bool:
        """Return whether some terms have the new value, and not the old one."""
        return bool(self.new_value) and self.new_value <= said and not self.has_value(said)

    def is_stated(self, said: Terms, around: Terms) -> bool:
        """Return whether a sentence that matches has the value or, if there is none, most of the terms."""
        own = self.terms - COMMON_TERMS or self.terms
        return self.has_value(said) if self.value else len(own & (said | around)) >= MOST * len(own)

    def is_in(self, said: Terms, around: Terms, rarity: Rarity, *, is_spoken: bool) -> bool:
        """Return whether a sentence may repeat the claim. Given the value, the terms ``around`` it can be its subject.

        Only a message matches without the value, which it may spell as "half an hour". Stored texts that differ in
        their values are usually about different things.
        """
        subject, value = self.terms - self.value, self.value & said
        if not is_spoken and value != self.value and 2 * len(self.terms & said) < len(self.terms):
            return False  # "Jo drives a Fiat" does not say that Jo sold it for a Volvo
        if self.has_value(said):
            if any(map(_is_long_number, value)) or rarity.has_rare(value):
                return is_spoken or rarity.share(subject, said) >= _SOME
            is_unusual = rarity.has_rare(value, _UNUSUAL)
            if is_spoken and around:
                if (is_unusual and len(self.value) == 1) or self.units & said or rarity.has_rare(subject & around):
                    return True
                said = around
            is_number = is_spoken and any(map(str.isdigit, value))
            needed = _SOME if is_number or (is_unusual and around) else MOST
            return subject <= said or (rarity.is_telling(self.terms & said) and rarity.share(subject, said) >= needed)
        if self.is_put_right(said) or subject.isdisjoint(said):
            return False
        if around and not self.value and self._is_reworded(said):
            return True
        if not is_spoken:
            return not self.value and rarity.share(subject, said) > NEARLY_ALL
        if self.terms <= said or (around and rarity.has_rare(subject & said)):
            return True
        is_half = 2 * len(subject & said) >= len(subject)
        return is_half and rarity.is_telling(subject & said) and rarity.share(subject, said) >= MOST

    def is_stated_in(self, message: str, asked: Terms, rarity: Rarity) -> bool:
        """Return whether a message states a corrected claim without its correction."""
        if message.endswith("?") and not any(map(str.isdigit, self.value)):
            return False
        for said, around in sentences_in(message, asked):
            is_old = self.is_stated(said, around) and said.isdisjoint(self.new_value)
            if is_old and self.is_in(said, around, rarity, is_spoken=True):
                return True
        return False

    def is_revealed_by(self, message: str, asked: Terms, rarity: Rarity, *, by_number: bool) -> bool:
        """Return whether a message tells the claim. This is strict, because a false match costs the whole message.

        A number counts in a sentence on the subject: on real sessions, half of the matches in a passage were wrong.
        """
        numbers = numbers_in(self.terms)
        subject, everything = self.terms - numbers, terms_in(message)
        own = subject - COMMON_TERMS
        if not numbers <= everything:
            return False
        is_rare = any(len(number) > 3 and rarity[number] >= _UNUSUAL for number in numbers)
        is_rare = is_rare or (len(message) <= SHORT_MAX and rarity.has_rare(numbers))
        if is_rare and (by_number or not all(map(str.isdigit, numbers))):  # "plumtree88" is more than a number
            return True
        # The second share needs the weight of each of the message's terms.
        if len(self.terms & everything) > 2 and (covered := rarity.share(self.terms, everything)) >= _ALIKE:
            if covered * rarity.share(everything, self.terms) >= _ALIKE:
                return True
        for said, around in sentences_in(message, asked):
            covered = rarity.share(subject, said | around)
            if numbers:
                is_bare = said - _ASSENT <= self.terms and covered > 0
                is_on_subject = covered >= (_SOME if is_rare else MOST)
                is_on_subject = is_on_subject or len(own & (said | around)) >= max(2, MOST * len(own))
                is_told = bool(numbers & said) and (is_bare or is_on_subject)
            elif subject <= asked and around:  # the reply echoes its prompt
                is_told = subject <= said or rarity.has_rare(subject & said)
            else:  # it has all of the claim, or supplies what its prompt asks for
                is_supplied = bool(around and asked) and covered >= MOST and covered > rarity.share(subject, asked)
                is_told = is_supplied or said == subject or (len(subject) > 1 and subject <= said)
            if is_told:
                return True
        return False

    def _is_reworded(self, said: Terms) -> bool:
        """Return whether a short text has most of the claim's words, and does not just exchange the others."""
        own, other = self.terms - COMMON_TERMS, said - COMMON_TERMS
        is_exchange = len(own - other) == len(other - own) > 0
        return len(own & other) >= max(2, MOST * len(own)) and not is_exchange

    def is_all_of(self, text: str) -> bool:
        """Return whether a text says nothing except the claim."""
        if len(text) > _CLAIM_MAX or "?" in normalized(text) or objects(text) != self.is_negated:
            return False
        said = terms_in(text) - (_ASSENT - self.terms)
        if not (self.is_removed or self.new_value):  # a memory that was only shortened was not wrong
            return False
        return said <= self.terms and (self.value or self.terms) <= said and said.isdisjoint(self.new_value)


def claim_of(old: str, new: str) -> Claim | None:
    """Return what a new text, or an empty one, takes back. An addition or a fixed typo takes nothing back."""
    if len(old) > _CLAIM_MAX:
        differing = (place for place, pair in enumerate(zip(old, new, strict=False)) if pair[0] != pair[1])
        start = max(0, next(differing, len(new)) - SHORT_MAX)
        old, new = old[start : start + _CLAIM_MAX], new[start : start + _CLAIM_MAX + SHORT_MAX]
    terms, new_terms, is_negated = terms_in(old), terms_in(new), objects(old)
    lost, gained = terms - new_terms, new_terms - terms
    is_extended = not lost and old.casefold().rstrip(".") in new.casefold()
    if not terms or ((is_extended or _is_typo(lost, gained)) and is_negated == objects(new)):
        return None
    value = _marked(lost, old) or (lost if new else frozenset[str]())
    units = terms_in(" ".join(unit for number, unit in _QUANTITY.findall(old) if number in value)) - COMMON_TERMS
    return Claim(old, terms, value, _marked(gained, new) or gained, is_negated, not new, units)


def numbers_in(terms: Terms) -> Terms:
    """Return the terms that have a digit."""
    return frozenset(term for term in terms if not term.isalpha() and any(map(str.isdigit, term)))


def _marked(terms: Terms, text: str) -> Terms:
    """Return the numbers among some terms of a text, or else the names."""
    numbers = frozenset(filter(str.isdigit, terms))
    return numbers or terms & terms_in(" ".join(word for word in tokens(text)[1:] if word[0].isupper()))


def _is_typo(lost: Terms, gained: Terms) -> bool:
    if len(lost) != 1 or len(gained) != 1:
        return False
    (old,), (new,) = lost, gained
    return (old + new).isalpha() and old[0] == new[0] and SequenceMatcher(None, old, new).ratio() >= _TYPO_RATIO


def _is_long_number(term: str) -> bool:
    return len(term) > 3 and term.isdigit()


def _is_distinctive(term: str) -> bool:
    return term not in COMMON_TERMS and len(term) > (2 if term.isascii() else 1)


class ClaimIndex:
    """An inverted index, so that a sentence is compared with a few claims however many there are."""

    def __init__(self, claims: Sequence[Claim]) -> None:
        numbers, shares = defaultdict[str, list[int]](list), defaultdict[str, list[float]](list)
        for number, claim in enumerate(claims):
            for term in claim.terms:
                numbers[term].append(number)
                shares[term].append(_SOME / len(claim.value) if term in claim.value else 0.0)
                shares[term][-1] += 1 / len(claim.terms)
        self._numbers = {term: np.array(own) for term, own in numbers.items()}
        self._shares = {term: np.array(own) for term, own in shares.items()}
        self._best: dict[Terms, list[int]] = {}
        """Kept because each prompt of a session checks all texts that it was given again."""

    def candidates(self, said: Terms, is_allowed: Callable[[int], bool]) -> list[int]:
        """Return the numbers of the claims that some terms cover best, best first."""
        if (best := self._best.get(said)) is None:
            if len(self._best) > ENTRIES_MAX:
                self._best.clear()
            best = self._best[said] = self._ranked(said)[:_CANDIDATES_MAX]
        if all(map(is_allowed, best)):
            return best
        return list(islice(filter(is_allowed, self._ranked(said)), _CANDIDATES_MAX))

    def _ranked(self, said: Terms) -> list[int]:
        terms = sorted(self._numbers.keys() & said)
        if not terms:
            return []
        numbers, shares = (np.concatenate([own[term] for term in terms]) for own in (self._numbers, self._shares))
        scores = np.bincount(numbers, shares)
        found = (scores >= _COVERED_MIN).nonzero()[0]
        return found.take(np.argsort(-scores.take(found), kind="stable")).tolist()
