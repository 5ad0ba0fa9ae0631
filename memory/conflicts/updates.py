"""Tell from the wording whether a later English statement gives another value for what an earlier one claims.

Both must be built alike, with one subject, and the later one must deny the earlier or give another value where there
is only one. Statements that can both hold, such as two allergies, do not count. ``changes`` compares looser wording.
"""

from __future__ import annotations

import re
from collections.abc import Iterable
from itertools import filterfalse
from typing import Final
from zlib import crc32

from msgspec import Struct

from memoradb.core.text.lazy_patterns import lazy_pattern

from ..graph.names import USER
from ..memo import memoized
from ..text.date_tense import IRREGULAR_PAST
from .contradictions import DAY, NEGATION, NUMBER, PRONOUNS, are_opposite, shared_start, stem

_VALUE_MAX: Final = 4
"""The most words of a value that is recognised by the words around it."""
# In the next two patterns, each alternative starts with a literal character. `re` then skips ahead to those.
_CLAUSE_END: Final = lazy_pattern(r"\.(?:\s+|$)|;(?:\s+|$)|!(?:\s+|$)|:(?:\s+|$)|\n| but |, (?:but|and|so) ")
_CONTRACTED: Final = lazy_pattern(r"(?:c(?<!\wc)an't|w(?<!\ww)on't|n't|'(?:s|m|re|ve))\b")
_WORD: Final = lazy_pattern(r"\w++(?:[.:/-]\w++)*")
_SPELLED_OUT: Final = {"can't": "can not", "won't": "will not", "n't": " not", "'m": " is", "'re": " is"}
_FORMS: Final = {"am": "is", "are": "is", "our": "we", "us": "we", "favourite": "favorite", "cannot": "not"}
_CHANGE: Final = "now nowadays instead anymore currently current"
_DROPPED: Final = frozenset(f"a an the new do does very really still actually just recently {_CHANGE}".split())
_NO_STATEMENT: Final = PRONOUNS | {"you", "your", "that", "what", "how", "if", "when", "them", "him"}
"""With these first words, a clause has no known subject, or claims nothing."""
_UNSURE: Final = frozenset("also too another might maybe would could if was were had did".split())
"""These words add to what was said, suppose it, or tell of the past."""
_LINKS: Final = frozenset("of to in on at for with by from as and is".split())
_VERBS: Final = frozenset("is use have need pay cost start meet deploy weigh earn".split())
"""Verbs of lasting states. Others are recognised by the ending of the third person."""
_MOVE: Final = lazy_pattern(
    r" (?:(?:is|was|has|have|has been) )?(?:(moved|relocated)|changed|rescheduled|postponed)(?: from .+?)? to (\S+)"
)
_NEW_JOB: Final = lazy_pattern(r" (?:has |have )?(?:started|took|taken|got|begun|began) job (?=at |as )")
_ONE_VALUE_WORDS: Final = (
    r"(?:(?:lives?|based|located) in|works? (?:at|for|as)|married to|reports? to|is (?:called|named)"
    r"|(?:name|favorite(?: \S+){1,3}|address|email|number|manager|boss|job|deadline|version|default(?: \S+)?) is)(?= )"
)
_ONE_VALUE: Final = lazy_pattern(f".* {_ONE_VALUE_WORDS}")
"""Matches up to a value of which there is only one."""
_VALUE: Final = lazy_pattern(f" (?:{_ONE_VALUE_WORDS}|{NUMBER.pattern}|{DAY.pattern})")
_DIGIT: Final = lazy_pattern(r"\d")
_AMOUNT_OF_EVENT: Final = lazy_pattern(
    rf"(?=\D*\d)(?:\D*?\b(?<!is )(?<!are )(?:{IRREGULAR_PAST}|(?<=[^s] )cost)\b"
    r"|(?!.*\b(?:from|as of|since) ).*\btoday\b)"
)
"""Matches a text with a past form before its first number, or with a number that is only today's."""
FACT_CHARACTERS_MAX: Final = 200
"""The length of the longest sentence that counts as a fact that was said in passing."""


class Claim(Struct, frozen=True, gc=False):
    """One clause, without articles, negations and words of change. It starts with its subject."""

    words: tuple[str, ...]
    stems: tuple[str, ...]
    written: tuple[str, ...]
    """All its words, as they were said."""
    is_denied: bool

    @property
    def value_start(self) -> int:
        """The position of a value of which there is only one; otherwise 0. Few claims are ever asked for it."""
        value = _ONE_VALUE.match(" ".join(self.words))
        return value[0].count(" ") + 1 if value else 0

    @property
    def has_subject_and_verb(self) -> bool:
        """Whether it begins with the speaker, or has a verb soon after its first word. An order does neither."""
        is_speaker = self.words[0] == "user" or self.words[0].startswith("we/")
        is_verb_second = self.words[1] == self.written[1].lower() and _is_verb(self.words[1], self)
        return is_speaker or is_verb_second or not _VERBS.isdisjoint(self.words[1:_VALUE_MAX])

    def is_name(self, word: str) -> bool:
        """Return whether one of its words was written with a capital."""
        return word in map(str.lower, filterfalse(str.islower, self.written))


class Statement(Struct, frozen=True, gc=False):
    """What a short text says."""

    claims: tuple[Claim, ...]
    keys: frozenset[str]
    """Claims that compete share one of these: their first two stems, or all but the second."""
    counts_once: bool
    """Whether its first amount is that of an event, such as a payment. Another amount then adds to it."""


@memoized
def statement_of(text: str, speaker: str) -> Statement:
    """Analyse a text. ``speaker`` is the name that "I" stands for."""
    forms = _USERS_FORMS if speaker == USER[0] else _forms_for(speaker)
    claims: list[Claim] = []
    keys: list[str] = []
    for clause in _CLAUSE_END.split(_spelled_out(text)):
        if "?" in clause or len(written := _WORD.findall(clause)) < 2:
            continue
        said = list(map(str.lower, written))
        is_sure = _UNSURE.isdisjoint(said)
        if said[0] in _NO_STATEMENT or not (is_sure or "to" in said):
            continue
        kept = list(filterfalse(_DROPPED.__contains__, said))
        words = list(map(forms.get, kept, kept))
        if len(words) < 2 or words[0] in _NO_STATEMENT:
            continue
        plain, denials = NEGATION.subn("", " ".join(words))
        plain = _NEW_JOB.sub(" works ", plain) if " job " in plain else plain
        plain, moves = _MOVE.subn(_after_move, plain) if " to " in plain else (plain, 0)
        if len(words := plain.split()) > 1 and (moves or is_sure):
            stems = tuple(map(stem, words))
            claims.append(Claim(tuple(words), stems, tuple(written), bool(denials)))
            keys += " ".join(stems[:2]), " ".join((stems[0], "", *stems[2:]))
    return Statement(tuple(claims), frozenset(keys), counts_once(text))


def counts_once(text: str) -> bool:
    """Return ``Statement.counts_once``."""
    return _DIGIT.search(text) is not None and _AMOUNT_OF_EVENT.match(_spelled_out(text).lower()) is not None


def _spelled_out(text: str) -> str:
    text = text.replace("\u2019", "'")
    return _CONTRACTED.sub(lambda found: _SPELLED_OUT.get(found[0], ""), text) if "'" in text else text


@memoized
def _forms_for(speaker: str) -> dict[str, str]:
    """Return the standard form of the words that have one, among them a speaker's pronouns."""
    own = "user" if speaker.lower() in USER else speaker.lower()
    group = "we/" + own.replace(" ", "/")
    return _FORMS | dict.fromkeys(("i", "my", "me"), own) | dict.fromkeys(("we", "our", "us"), group)


_USERS_FORMS: Final = _forms_for(USER[0])


def _after_move(move: re.Match[str]) -> str:
    return f" lives in {move[2]}" if move[1] and not kind_of(move[2]) else f" is {move[2]}"


class Signature(Struct, frozen=True, gc=False, array_like=True):
    """Enough of a ``Statement`` to rule out nearly all others that it cannot take the place of."""

    keys: tuple[int, ...]
    """Two statements without a denial share one of these checksums if one ``outdates`` the other."""
    starts: tuple[int, ...]
    """A checksum of the first two stems of each claim."""
    denials: tuple[int, ...]
    """The same of the claims that are denied."""

    def may_compete(self, other: Signature) -> bool:
        """Return False only if neither statement ``outdates`` the other."""
        if not {*self.keys}.isdisjoint(other.keys):
            return True
        if not (self.denials or other.denials):
            return False
        return not ({*self.denials}.isdisjoint(other.starts) and {*other.denials}.isdisjoint(self.starts))


def signature_of(statement: Statement) -> Signature:
    """Return a key for each way in which ``_replaces`` can hold."""
    keys: list[int] = []
    starts: list[int] = []
    denials: list[int] = []
    for claim in statement.claims:
        starts.append(start := crc32(" ".join(claim.stems[:2]).encode()))
        if claim.is_denied:
            denials.append(start)
            continue
        if has_value(claim.words):
            keys.append(start)
        # Opposites differ in one word, so they agree in the first or the second half of the others.
        rest = list(filterfalse(_LINKS.__contains__, claim.stems[1:]))
        subject, half = crc32(claim.stems[0].encode(), len(rest)), len(rest) // 2
        keys += crc32(" ".join(rest[:half]).encode(), subject), crc32(" ".join(rest[half:]).encode(), subject + 1)
    return Signature(tuple(dict.fromkeys(keys)), tuple(starts), tuple(denials))


def outdates(new: Statement, old: Statement) -> bool:
    """Return whether a later statement probably takes the place of an earlier one.

    >>> outdates(statement_of("I moved to Lisbon", "Ada"), statement_of("Ada lives in Paris", "user"))
    True
    >>> outdates(statement_of("Tom is allergic to cats", "user"), statement_of("Tom is allergic to nuts", "user"))
    False
    """
    if new.keys.isdisjoint(old.keys):
        return False
    pairs = ((one, other) for one in new.claims for other in old.claims if one.stems[0] == other.stems[0])
    return any(_replaces(one, other, old.counts_once and new.counts_once) for one, other in pairs)


def _replaces(new: Claim, old: Claim, are_events: bool) -> bool:
    shared = shared_start(new.stems, old.stems)
    if new.is_denied or old.is_denied:
        denied = new if new.is_denied else old
        return new.is_denied != old.is_denied and shared == len(denied.stems) and denied.words[-1] not in _LINKS
    if shared in (len(new.stems), len(old.stems)):  # one only says more
        return False
    if start := new.value_start:
        return start == old.value_start <= shared and (shared == start or bool(kind_of(new.words[shared])))
    after = shared_start(new.stems[shared:][::-1], old.stems[shared:][::-1])
    ours = [word for word in new.words[shared : len(new.words) - after] if word not in _LINKS]
    theirs = [word for word in old.words[shared : len(old.words) - after] if word not in _LINKS]
    if max(len(ours), len(theirs)) > _VALUE_MAX:
        return False
    if not (ours and theirs) or any(word.endswith("ed") and not new.is_name(word) for word in new.words[1:2]):
        return False  # two events can both have happened
    if len(ours) == len(theirs) == 1 and are_opposite(ours[0], theirs[0]):
        return True
    if shared < 2 or are_events:
        return False
    if not (kind_of(ours[0]) and kind_of(theirs[0]) and {*map(kind_of, ours)} & {*map(kind_of, theirs)} - {None}):
        return False
    if "of" in new.words[shared:] and "of" in old.words[shared:] and _measured(new, shared) != _measured(old, shared):
        return False
    before = new.words[2 if new.written[0].lower() in ("my", "our") else 1 : shared]
    return any(_is_verb(word, new) for word in before)  # before the verb, a number is part of a name


def _measured(claim: Claim, start: int) -> tuple[str, ...]:
    """Return what an amount is of: two doses of different drugs both hold."""
    return claim.stems[claim.words.index("of", start) + 1 :][:1]


def _is_verb(word: str, claim: Claim) -> bool:
    return word in _VERBS or (word[-1] == "s" and not claim.is_name(word))


def has_value(words: Iterable[str]) -> bool:
    """Return whether some words have a number, a day, or a value of which there is only one."""
    return _VALUE.search(" " + " ".join(words)) is not None


def kind_of(word: str) -> str | None:
    """Return "number" or "day" for a word that is one."""
    return "number" if NUMBER.fullmatch(word) else "day" if DAY.fullmatch(word) else None


def is_worded_as_fact(text: str) -> bool:
    """Return whether a short English text has a clause with a subject and a verb."""
    if len(text) > FACT_CHARACTERS_MAX:
        return False
    return any(claim.has_subject_and_verb for claim in statement_of(text, "user").claims)
