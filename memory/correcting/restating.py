"""Tell whether a text says what a removed one said.

No correction shows which words of a removed text were wrong, so a match needs most of them. People name each other all
the time, so names, mentions and links can speak against a match, but never make one.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from difflib import SequenceMatcher
from typing import Final, NamedTuple

from memoradb.storage.text.tokens import fold, normalized, tokens
from memoradb.storage.text.unspaced import UNSPACED

from ..memo import memoized
from ..text.everyday import COMMON_TERMS, is_german
from ..text.links import LINK
from ..text.patterns import objects
from ..text.secrets import without_marks
from .claims import (
    MOST,
    NEARLY_ALL,
    SHORT_MAX,
    Claim,
    Rarity,
    Terms,
    numbers_in,
    ordered_terms,
    sentence_spans,
    terms_in,
)

_MENTION: Final = r"(?<![A-Za-z0-9])[@#](?!\d)(?:[A-Za-z](?:[-.]?\w)*|[^\s@]{1,30}(?=\s))"
_ADDRESS: Final = re.compile(f"({LINK.pattern}|{_MENTION})", re.ASCII)
"""A link, a mention or a channel."""
_CLAUSE_END: Final = re.compile("[,;:.!?]\\s|[\\n\u3001\u3002]")
_FEW: Final = 4
"""Up to this many words meet by chance in a chat. They must be rare, and form a phrase with the same small words."""
_GAP_MAX: Final = 2
"""The terms that such a phrase may gain."""
_TOKENS_MIN: Final = 3
"""Fewer words, as in "Congratulations, Jo", state nothing."""
_DESPITE_EXCHANGE: Final = 0.9
"""The share of the terms from which a word in the place of another is taken for a synonym."""


class _Parsed(NamedTuple):
    order: tuple[str, ...]
    """All terms, as they follow each other. A link or a mention is one term."""
    addresses: Terms
    """Its links and mentions."""
    names: Terms
    """The terms that are capitalised within a sentence."""
    lowercase: Terms
    """The terms that are surely no name, unlike the first word of a sentence."""
    tokens: Terms
    """All words outside its addresses, however small. In a script without spaces, these are pairs of characters."""


@memoized
def _order(text: str) -> tuple[str, ...]:
    """Return ``_Parsed.order``, which rules out most texts at a third of the cost."""
    parts = enumerate(_ADDRESS.split(normalized(without_marks(text))))
    return tuple(term for place, part in parts for term in ([part.casefold()] if place % 2 else ordered_terms(part)))


@memoized
def _parsed(text: str) -> _Parsed:
    parts = _ADDRESS.split(normalized(without_marks(text)))
    prose, addresses = " ".join(parts[::2]), frozenset(map(str.casefold, parts[1::2]))
    names, lowercase, all_tokens = set[str](), set[str](), set[str]()
    has_capital_nouns = is_german(prose)
    for start, stop in sentence_spans(prose):
        for place, token in enumerate(tokens(UNSPACED.sub(r" \g<0> ", prose[start:stop]))):
            if has_capital_nouns or token.isupper() or not token[0].isupper():  # "AWS" and "PDF" are mostly things
                lowercase |= terms_in(token)
            elif place:
                names |= terms_in(token)
            is_unspaced = len(token) > 1 and UNSPACED.match(token)
            all_tokens.update(map(str.__add__, token, token[1:]) if is_unspaced else [fold(token)])
    return _Parsed(_order(text), addresses, frozenset(names - lowercase), frozenset(lowercase), frozenset(all_tokens))


class Removed:
    """The claim of a removed text, among the speakers and the word frequencies of its space."""

    def __init__(self, claim: Claim, rarity: Rarity) -> None:
        self._claim, self._rarity, self._own = claim, rarity, _parsed(claim.text)
        self._terms = frozenset(self._own.order)
        people = (self._terms & rarity.speakers) | self._own.addresses
        self._content = self._terms - people
        self._words = self._content - self._own.names
        self._values = (self._terms - self._words - self._own.addresses) | numbers_in(self._words)

    def shares_word_with(self, text: str, said: Terms) -> bool:
        """Return whether some terms of a text have one of its words that is no name, mention or link."""
        return not (self._words & said).isdisjoint(self._own.lowercase | _parsed(text).lowercase)

    def overlaps(self, said: Terms) -> bool:
        """Return whether a sentence has most of the words, or little else. Only then is a long text worth reading."""
        return len(self._words & said) >= MOST * len(self._words) or len(self._claim.terms & said) >= MOST * len(said)

    def is_restated_in(self, text: str, prompt: Terms) -> bool:
        """Return whether a text says the same. A short reply may have only the value, and its prompt the rest."""
        if prompt and len(text) <= SHORT_MAX and self._is_given_in_reply(text, prompt):
            return True
        if not (shared := len(self._words & terms_in(text))):
            return False
        runs = _runs(text, max(SHORT_MAX, 2 * len(self._claim.text)))
        if shared < MOST * len(self._words):  # then only an excerpt can match
            runs = (run for run in runs if len(run) > SHORT_MAX)
        return any(map(self._is_restated_by, runs))

    def _is_given_in_reply(self, reply: str, prompt: Terms) -> bool:
        said, values = frozenset(_order(reply)), self._values & self._content
        if not (values and values <= said) or objects(reply) != self._claim.is_negated:
            return False
        return len(self._words & (said | prompt)) >= max(1, MOST * len(self._words))

    def _is_restated_by(self, text: str) -> bool:
        said = frozenset(_order(text))
        is_excerpt = len(text) > SHORT_MAX and len(said & self._terms) >= NEARLY_ALL * len(said)
        if not (is_excerpt or self._is_mostly_in(said, is_question=normalized(text).endswith("?"))):
            return False
        other = _parsed(text)
        if not self._is_more_than_chance(other, said) or self._is_altered(other, said):
            return False
        shared = self._words & said
        return _negates(text, shared) == _negates(self._claim.text, shared)

    def _is_mostly_in(self, said: Terms, *, is_question: bool) -> bool:
        """Return whether some terms have most of the words, by number and weight, and half of the names and numbers."""
        if len(self._words & said) < (1.0 if is_question else MOST) * len(self._words):
            return False
        return self._rarity.share(self._words, said) >= MOST and 2 * len(self._values & said) >= len(self._values)

    def _is_more_than_chance(self, other: _Parsed, said: Terms) -> bool:
        """Return whether unrelated messages seldom share what these two texts do."""
        shared, own = self._content & said, self._own.tokens
        if shared.isdisjoint(self._own.lowercase) or shared <= COMMON_TERMS:
            return False
        if _count_words(shared - COMMON_TERMS) > _FEW:
            return True
        length, missing = _count_words(own), own - other.tokens
        if length < _TOKENS_MIN or not self._is_one_phrase(other, shared):
            return False
        has_value = bool(self._values or shared & other.names)
        is_one_word = _count_words(shared) < 2 or shared - self._own.names <= COMMON_TERMS
        if is_one_word or (length == _TOKENS_MIN and not has_value):
            # "Ada is vegan" can be quoted, but "It is on the website" or "Stay safe, bye" only said again.
            return not missing and (has_value or said == self._terms) and self._rarity.has_rare(shared)
        inflected = [token for token in missing if not UNSPACED.match(token) and frozenset() < terms_in(token) <= said]
        return len(own) - len(missing) + len(inflected) >= MOST * len(own) and self._rarity.is_telling(shared)

    def _is_one_phrase(self, other: _Parsed, shared: Terms) -> bool:
        """Return whether a text has some of the terms in their order, with few others between them."""
        own = [term for term in self._own.order if term in shared]
        blocks = SequenceMatcher(None, own, other.order, False).get_matching_blocks()[:-1]
        places = [place for _, start, size in blocks for place in range(start, start + size)]
        return len(places) >= len(shared) and places[-1] - places[0] < len(self._own.order) + _GAP_MAX

    def _is_altered(self, other: _Parsed, said: Terms) -> bool:
        """Return whether a text has something else in the place of a part: "Cy brings it" for "Bo brings it"."""
        if self._terms <= said:
            return False
        own, is_close = self._own.order, len(self._terms & said) >= _DESPITE_EXCHANGE * len(self._terms)
        for _, start, stop, other_start, other_stop in SequenceMatcher(None, own, other.order, False).get_opcodes():
            lost, gained = set(own[start:stop]) - said, set(other.order[other_start:other_stop]) - self._terms
            if lost <= self._own.addresses:  # only another address takes the place of one
                gained &= other.addresses
            if lost and gained and not (is_close and lost <= self._words - self._values):
                return True
        return False


def _count_words(terms: Terms) -> float:
    """Count terms as words. In a script without spaces, one word makes several pairs of characters."""
    return sum(0.5 if len(term) == 2 and UNSPACED.match(term) else 1.0 for term in terms)


def _negates(text: str, terms: Terms) -> bool:
    """Return whether a clause with one of some terms is negated."""
    return any(
        objects(clause) and not terms.isdisjoint(terms_in(clause)) for clause in _CLAUSE_END.split(normalized(text))
    )


def _runs(text: str, length_max: int) -> Iterator[str]:
    """Yield the longest runs of sentences that fit a length, and each longer sentence.

    >>> list(_runs("It rains. Stay in. Go out later on.", 18))
    ['It rains. Stay in.', 'Go out later on.']
    """
    spans, last = list(sentence_spans(text)), -1
    for first, (start, _) in enumerate(spans):
        end = max(first, last)
        while end + 1 < len(spans) and spans[end + 1][1] - start <= length_max:
            end += 1
        if end > last:
            yield text[start : spans[end][1]]
        last = end
