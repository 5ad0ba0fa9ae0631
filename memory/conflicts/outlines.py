"""Reduce a short text to its search terms, its subject, its values, and whether it tells of a change.

The words of change are English. A text in another language has none.

Patterns that start with a separator search ``_padded`` text: ``re`` can skip ahead to a separator, but it tests
every position for a word boundary.
"""

from __future__ import annotations

import re
from functools import cached_property, lru_cache
from itertools import dropwhile, pairwise, takewhile
from operator import not_
from typing import Final

from msgspec import Struct

from memoradb.core.text.lazy_patterns import lazy_pattern
from memoradb.storage.text.analyzer import analyzer

from ..graph.names import USER
from ..memo import memoized
from ..model.typed import SENTENCE_END
from ..text.date_tense import IRREGULAR_PAST
from ..text.secrets import without_marks
from .contradictions import NEGATION, PRONOUNS
from .updates import Signature, Statement, counts_once, has_value, kind_of, signature_of, statement_of

SENTENCES_MAX: Final = 2
"""The most sentences of a brief text. Of 101 successors that were guessed for longer messages of LoCoMo, 38 pushed the
answer down and 8 lifted it."""

_ENDED: Final = "replaced|swapped|dropped|ditched|abandoned|removed|retired|cancell?ed|sold|stopped"
_ENDS: Final = f"{_ENDED}|instead of|rather than|in place of|no longer|traded|drop|quit|left|gave up|given up"
"""Phrases before what has ended."""
_CHANGE: Final = lazy_pattern(
    rf"\W(?:{_ENDS}|now(?: on)?|nowadays|instead|any ?more|current(?:ly)?|these days|lately|going forward|from here on"
    "|as of|switch(?:ed|ing)|mov(?:ed|ing)|relocated|migrated|ported|transferred|converted|changed|renamed|rewritten"
    "|rewrote|upgraded|downgraded|updated|bumped|raised|lowered|increased|decreased|reduced|doubled|halved|extended"
    "|shortened|promoted|rescheduled|postponed|pushed|shifted|slipped|(?:up|down|rose|fell) to|replaces"
    r"|t(?:ook|aken|akes|aking) over|broken? up|gone|ended)(?![\w-])"
)
_NEWS: Final = lazy_pattern(r"\W(?:new|again|since|started|joined|became|bought|got|signed|adopted)\b")
"""Words that tell of something new, which may as well be an addition."""
_FORMER: Final = lazy_pattern(
    rf"\W(?:(?:{_ENDS}|from(?= .+ to ))\b|(?P<after>(?:is|are|was|were|been) (?:gone|over$|{_ENDED})))"
)
_ANALYZER: Final = analyzer("conversation")
_NONE: Final = frozenset[str]()
_FORMER_MAX: Final = 3
"""The most terms of a thing that is said to have ended."""
_NO_CLAIM: Final = lazy_pattern(r"\W(?:also|too|another|as well|second|might|maybe|would|could|if|whether)\b")
_NOT_YET: Final = lazy_pattern(r"\b(?:will|going to|plans?|planning|wants?|should|considering|thinking)\b|'ll\b")
_PAST_FORM: Final = rf"{IRREGULAR_PAST}|put|agreed|\w{{5,}}+(?<=[^e]ed)"
_PAST: Final = lazy_pattern(rf"\W(?<!is )(?<!are )(?:{_PAST_FORM})\b")
_WORD: Final = lazy_pattern(r"\w++(?:[.:,/-]\w++)*|[.;:!,]")
_UNSAID: Final = lazy_pattern(r"'s\b|\u2019s\b|\.(?<=\b[DM]r\.)|\.(?<=\bMrs\.)")
"""The ending of a possessive, and the full stop of a title."""
_CLAUSE_END: Final = lazy_pattern(r"[.;:!,](?:\s|$)")
_DIGIT: Final = lazy_pattern(r"\d")
_CLOCK: Final = lazy_pattern(r"\d\d?(?::\d\d(?:[ap]m)?|[ap]m)")
_BEFORE_NOUN: Final = frozenset("the a an my our his her their in old use uses using".split())
_SELF: Final = frozenset("i me my user".split())
_NO_TOPIC: Final = frozenset("over last next week month year today yesterday ago recently every pm".split())
_IMPLIED: Final = {
    "lives": re.compile(r"\W(?:moved (?:back )?(?:in|to|into|from)|relocated)\b"),
    "works": re.compile(r"\W(?:job|joined|employer|started at)\b"),
}
"""The words by which a state is usually told, each with the other words of its change."""
_TELLING: Final = lazy_pattern(rf"\W(?:job|employer|from|over|{_PAST_FORM})\b")
"""The words of ``_IMPLIED``, ``_FORMER`` and ``_PAST`` that may be in a text that is no news."""
_POSSESSIVE: Final = lazy_pattern(r"(?:the )?(?:my|our|\w+'s) ")


class Glance:
    """As much of a text as shows that it is in no pair. Most texts need only some of it, so the rest is lazy."""

    def __init__(self, text: str, speaker: str) -> None:
        self._text, self._speaker, self._lowered = text, speaker, _padded(text)
        self.is_change = _CHANGE.search(self._lowered) is not None
        self.has_number = _DIGIT.search(text) is not None

    @cached_property
    def _words(self) -> list[str]:
        return _words_of(self._text)

    @cached_property
    def signature(self) -> Signature:
        """That of its clauses."""
        return signature_of(statement_of(self._text, self._speaker))

    @cached_property
    def numbers(self) -> tuple[str, ...]:
        """The terms that are numbers, in alphabetical order, if it has a digit."""
        if not self.has_number:
            return ()
        return tuple(sorted({_term(word) for word in self._words if _kind(word) == "number"} - {""}))

    @cached_property
    def terms(self) -> frozenset[str]:
        """Its terms, and those that it implies."""
        terms = frozenset(filter(None, map(_term, self._words))) - _SELF
        return terms | _implied(self._lowered) if self.is_news else terms

    @cached_property
    def is_news(self) -> bool:
        """Whether it tells of a change, of something new, or perhaps of an event."""
        return bool(self.is_change or _NEWS.search(self._lowered) or _PAST.search(self._lowered))

    @cached_property
    def is_plain(self) -> bool:
        """True only if its ``Outline`` would have no values, no news, nothing implied and nothing that has ended."""
        text = self._text
        if self.has_number or not (text.isascii() and text[1:].islower()) or "'" in text or "[" in text:
            return False
        return not (self.is_news or _TELLING.search(self._lowered) or has_value(self._words))

    @cached_property
    def is_claim(self) -> bool:
        """False if it asks, supposes, or adds to something."""
        return _is_claim(self._text)


class Outline(Struct, frozen=True, gc=False):
    """A short text as search terms."""

    text: str
    speaker: str
    counts_once: bool
    """See ``Statement``."""
    terms: list[str]
    """In their order, without words of change. The speaker's name stands for "I"."""
    topic: frozenset[str]
    """The terms that are no numbers or days."""
    implied: frozenset[str]
    """Further terms that it has as a change: "lives" if somebody has moved."""
    common: frozenset[str]
    """The terms that are no names."""
    values: dict[str, set[str]]
    """The terms that are a "number", a "day" or time, or a "name" outside the subject."""
    subject: list[str]
    """The terms before the verb. Empty for "we", and if it starts with the verb."""
    owned: str | None
    """The last of these after a possessive. "Ada's mother" is not Ada."""
    modifiers: dict[str, str]
    """For a noun after the verb, the term just before it."""
    voice: str | None
    """The term for the speaker, if it says "I"."""
    former: frozenset[str]
    """What it says has ended, such as Jest in "switched the tests from Jest"."""
    lead: frozenset[str]
    """The terms before ``former``, which say where that has ended."""
    is_change: bool
    is_news: bool
    is_event: bool
    """Whether the verb after its subject is in the past tense, or without a subject, any verb."""
    is_claim: bool
    """False if it asks, supposes, or adds to something."""
    is_settled: bool
    """False if it tells of a plan, or denies the change."""

    @property
    def statement(self) -> Statement:
        """Its clauses."""
        return statement_of(self.text, self.speaker)


@lru_cache(16_384)
def _term(word: str) -> str:
    """Return the search terms of a word as one text, which is empty for a stop word."""
    return "" if word in _NO_TOPIC else " ".join(_ANALYZER.of_chunk(word)[0])


@lru_cache(16_384)
def _kind(word: str) -> str | None:
    return "day" if _CLOCK.fullmatch(word) else kind_of(word)


def is_brief(text: str) -> bool:
    """Return whether a text has so few sentences that it is probably about one thing."""
    return len(SENTENCE_END.split(_UNSAID.sub("", text).rstrip()[:-1], SENTENCES_MAX)) <= SENTENCES_MAX


def _is_claim(text: str) -> bool:
    return "?" not in text and _NO_CLAIM.search(_padded(_UNSAID.sub("", text))) is None


def _padded(text: str) -> str:
    return " " + text.lower()


def voice_of(speaker: str) -> str:
    """Return the term that stands for a speaker's "I"."""
    return "user" if speaker.lower() in USER else _term(speaker.lower()) or speaker


def terms_of(text: str) -> list[str]:
    """Return the terms of a text, as an ``Outline`` has them."""
    return list(filter(None, map(_term, _words_of(text))))


def _words_of(text: str) -> list[str]:
    return _WORD.findall(_UNSAID.sub("", without_marks(text)).lower())


@memoized
def glance_at(text: str, speaker: str) -> Glance:
    """Look at a text briefly. ``speaker`` is the name that "I" stands for."""
    return Glance(text, speaker)


def _implied(lowered: str) -> frozenset[str]:
    return frozenset([_term(word) for word, signs in _IMPLIED.items() if signs.search(lowered)])


@memoized
def outline_of(text: str, speaker: str) -> Outline:
    """Analyse a text. ``speaker`` is the name that "I" stands for."""
    plain = _UNSAID.sub("", without_marks(text))
    lowered = _padded(plain).replace("\u2019", "'")
    voice = voice_of(speaker)
    written = _WORD.findall(plain)
    said = list(map(str.lower, written))
    change, news = _CHANGE.search(lowered), _NEWS.search(lowered)
    kept = set(_WORD.findall(_NEWS.sub(" ", _CHANGE.sub(" ", lowered))) if change or news else said)
    each = [voice if word in _SELF else _term(word) if word in kept else "" for word in said]
    subject, verb = _subject(written, each)
    common, values = set[str](), dict[str, set[str]]()
    for place, (word, term) in enumerate(zip(written, each, strict=True)):
        if not term or term == voice:
            continue
        if kind := _kind(said[place]):
            values.setdefault(kind, set()).add(term)
        elif word.islower():
            common.add(term)
        elif place >= verb and said[place - 1] not in ".!:":
            values.setdefault("name", set()).add(term)
    terms = list(filter(None, each))
    after_verb = list(dropwhile(not_, each[verb:]))[1:]
    denial = change and NEGATION.search(lowered.replace("n't", " not"))
    is_denied = bool(change and denial and denial.end() <= change.start())
    former, lead = _former(lowered) if change or "from " in lowered or " over" in lowered else (_NONE, _NONE)
    return Outline(
        text=text,
        speaker=speaker,
        counts_once=counts_once(text),
        terms=terms,
        topic=frozenset(terms).difference(values.get("number", ()), values.get("day", ())),
        implied=frozenset() if "day" in values else _implied(lowered),
        common=frozenset(common),
        values=values,
        subject=subject,
        owned=subject[-1] if subject and _POSSESSIVE.match(text.lower().replace("\u2019", "'")) else None,
        modifiers={noun: modifier for modifier, noun in pairwise(after_verb) if modifier and noun},
        voice=None if _SELF.isdisjoint(said) else voice,
        former=former,
        lead=lead,
        is_change=change is not None,
        is_news=news is not None,
        is_event=bool(_PAST.search(lowered) if verb == 0 else _PAST.fullmatch(_padded("".join(said[verb : verb + 1])))),
        is_claim=_is_claim(text),
        is_settled=not (is_denied or _NOT_YET.search(lowered) or PRONOUNS.intersection(said[:1])),
    )


def _subject(written: list[str], terms: list[str]) -> tuple[list[str], int]:
    """Return the terms of the first noun phrase, and the position of the word after it."""
    subject: list[str] = []
    for place, (word, term) in enumerate(zip(written, terms, strict=True)):
        lowered = word.lower()
        if not subject and lowered in ("the", "a", "an", "my", "our", "new", "current"):
            continue
        if lowered in ("i", "we"):
            return [term] if term else [], place + 1
        if subject and len(word) == 1 and word.isupper():  # "Room A"
            term = lowered
        is_plural = (word.islower() or not subject) and word.endswith("s") and not word.endswith("ss")
        is_noun = is_plural and (not subject or written[place + 1 : place + 2] in (["are"], ["were"], ["have"]))
        if not term or _PAST.fullmatch(_padded(word)) or (is_plural and not is_noun):
            return subject, place
        subject.append(term)
        if is_noun:
            return subject, place + 1
    return subject[:1], 1


def _former(lowered: str) -> tuple[frozenset[str], frozenset[str]]:
    """Return the terms of the first thing that a text declares to be over, and those before it in its clause."""
    for clause in map(_padded, _CLAUSE_END.split(lowered)):
        if found := _FORMER.search(clause):
            before = frozenset(terms_of(_CHANGE.sub(" ", clause[: found.start()]))) - _SELF
            if found["after"]:
                return before if len(before) <= _FORMER_MAX else frozenset(), frozenset()
            words = (word for word in _WORD.findall(clause[found.end() :]) if word not in _BEFORE_NOUN)
            return frozenset(takewhile(bool, map(_term, words))), before
    return frozenset(), frozenset()
