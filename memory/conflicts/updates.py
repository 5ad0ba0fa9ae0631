"""Guess from the wording whether a later English statement takes the place of an earlier one.

Both must have one subject, and the later one must deny the earlier, announce a change, or give another value where
there is only one. Statements that can both hold, such as two allergies, do not count. Unlike ``contradictions``, which
asks a person, this only orders and marks the results of a search, so it accepts looser wording.
"""

from __future__ import annotations

import re
from functools import lru_cache
from typing import Final

from msgspec import Struct

from ..graph.names import USER
from .contradictions import DAY, NEGATION, NUMBER, PRONOUNS, are_opposite, shared_start, stem

_VALUE_MAX: Final = 4
"""The most words of a value that is recognised by the words around it."""
_CLAUSE_END: Final = re.compile(r"[.;!:](?:\s+|$)|\n|,? but |, (?:and|so) ")
_WORD: Final = re.compile(r"\w+(?:[.:/-]\w+)*")
_CONTRACTED: Final = re.compile(r"(?:\bca|\bwo)?n't\b|'(?:s|m|re|ve)\b")
_SPELLED_OUT: Final = {"can't": "can not", "won't": "will not", "n't": " not", "'m": " is", "'re": " is"}
_FORMS: Final = {"am": "is", "are": "is", "our": "we", "us": "we", "favourite": "favorite", "cannot": "not"}
_CHANGE: Final = frozenset("now nowadays instead anymore currently current".split())
_DROPPED: Final = _CHANGE | {*"a an the new do does very really still actually just recently".split()}
_NO_STATEMENT: Final = PRONOUNS | {"you", "your", "that", "what", "how", "if", "when", "them", "him"}
"""With these first words, a clause has no known subject, or claims nothing."""
_UNSURE: Final = frozenset("also too another might maybe would could if was were had did".split())
"""These words add to what was said, suppose it, or tell of the past."""
_LINKS: Final = frozenset("of to in on at for with by from as and is".split())
_VERBS: Final = frozenset("is use have need pay cost start meet deploy weigh earn".split())
"""Verbs of lasting states. Others are recognised by the ending of the third person."""
_ENDINGS: Final = (
    re.compile(r"(.+?) (?:(?:is|was|has been) (?:gone|removed|replaced|dropped|retired|cancell?ed|sold)\b|is over$)"),
    re.compile(r"(\S+) (?:have |has )?(?:(?:switched|migrated) from|replaced|dropped|removed|sold|quit|left) (.+)"),
)
"""Say that something has ended. The last group names it, and one before it names for whom."""
_MOVE: Final = re.compile(
    r" (?:(?:is|was|has|have|has been) )?(?:(moved|relocated)|changed|rescheduled|postponed)(?: from .+?)? to (\S+)"
)
_NEW_JOB: Final = re.compile(r" (?:has |have )?(?:started|took|taken|got|begun|began) job (?=at |as )")
_REVISED: Final = re.compile(
    r"\b(?:now|nowadays|currently|(?:moved|changed|rescheduled|postponed|slipped|raised|lowered|up|down|rose|fell) to"
    r"|switched)\b"
)
"""Announces a new value, wherever it stands in the sentence."""
_TIME: Final = re.compile(r"\d\d?(?::\d\d(?:[ap]m)?|[ap]m)")
_MONEY: Final = re.compile(r"[$£€¥]|\b(?:euro|dollar|pound)s\b")
_NO_TOPIC: Final = _DROPPED | _LINKS | {*"has have been am pm up down".split()}
_ONE_VALUE: Final = re.compile(
    r".* (?:(?:lives?|based|located) in|works? (?:at|for|as)|married to|reports? to|is (?:called|named)"
    r"|(?:name|favorite(?: \S+){1,3}|address|email|number|manager|boss|job|deadline|version|default(?: \S+)?) is)(?= )"
)
"""Matches up to a value of which there is only one."""


class Claim(Struct, frozen=True):
    """One clause, without articles, negations and words of change. It starts with its subject."""

    words: list[str]
    stems: list[str]
    names: frozenset[str]
    """The words that have a capital."""
    is_denied: bool
    is_change: bool
    first: str
    """The first word as it was said."""
    value_start: int
    """The position of a value of which there is only one; otherwise 0."""


class Outline(Struct, frozen=True):
    """A text of one clause as a set of words, to compare it with one that is built differently."""

    head: str
    """The stem that it starts with."""
    topic: frozenset[str]
    """All stems but those of values and of words of change."""
    values: dict[str, str]
    """Each value, by what it is of: "day" for days and times, "money", or else the stem before a number."""
    is_change: bool


class Statement(Struct, frozen=True):
    """What a short text says."""

    claims: list[Claim]
    ended: list[frozenset[str]]
    """The stems of each thing that it declares to be over."""
    keys: frozenset[str]
    """Claims that compete share one of these: their first two stems, or all but the second."""
    outline: Outline | None

    @property
    def is_about_any(self) -> bool:
        """Whether it may outdate a statement that shares none of its ``keys``."""
        return bool(self.ended or (self.outline and self.outline.is_change and self.outline.values))


@lru_cache(4_096)
def statement_of(text: str, speaker: str) -> Statement:
    """Analyse a text. ``speaker`` is the name that "I" stands for."""
    text = _CONTRACTED.sub(lambda found: _SPELLED_OUT.get(found[0], ""), text.replace("\u2019", "'"))
    own = "user" if speaker.lower() in USER else speaker.lower()
    forms = (
        _FORMS
        | dict.fromkeys(("i", "my", "me"), own)
        | dict.fromkeys(("we", "our", "us"), "we/" + own.replace(" ", "/"))
    )
    claims, ended = list[Claim](), list[frozenset[str]]()
    for clause in _CLAUSE_END.split(text):
        written = _WORD.findall(clause)
        said = [word.lower() for word in written]
        words = [forms.get(word) or word for word in said if word not in _DROPPED]
        if len(words) < 2 or "?" in clause or words[0] in _NO_STATEMENT:
            continue
        plain, denials = NEGATION.subn("", " ".join(words))
        if not denials and (ending := _ENDINGS[0].match(plain) or _ENDINGS[1].match(plain)):
            thing = re.split(r" (?:to|with|by|for|in|on|at|last|because) ", " ".join(ending.groups()))[0]
            if _NO_STATEMENT.isdisjoint(thing.split()):
                ended.append(frozenset(map(stem, thing.split())))
            continue
        plain, moves = _MOVE.subn(_after_move, _NEW_JOB.sub(" works ", plain))
        if len(words := plain.split()) > 1 and (moves or _UNSURE.isdisjoint(said)):
            value = _ONE_VALUE.match(plain)
            names = frozenset(word.lower() for word in written if not word.islower())
            is_change, start = bool(moves) or not _CHANGE.isdisjoint(said), value[0].count(" ") + 1 if value else 0
            claims.append(Claim(words, list(map(stem, words)), names, bool(denials), is_change, said[0], start))
    keys = (" ".join(key) for one in claims for key in (one.stems[:2], [one.stems[0], "", *one.stems[2:]]))
    return Statement(claims, ended, frozenset(keys), _outline(text, forms))


def _outline(text: str, forms: dict[str, str]) -> Outline | None:
    clause, *others = _CLAUSE_END.split((text := text.lower()).rstrip(".! "))
    said = _WORD.findall(clause)
    if others or "?" in text or NEGATION.search(clause) or not _UNSURE.isdisjoint(said):
        return None
    plain, changes = _REVISED.subn("", clause)
    words = [forms.get(word) or word for word in _WORD.findall(plain) if word not in _NO_TOPIC]
    topic, values = list[str](), dict[str, str]()
    for word in words:
        if not (kind := _kind(word)):
            topic.append(stem(word))
        elif topic:
            is_time = kind == "day" or _TIME.fullmatch(word) or any(map(DAY.fullmatch, words))
            of = "day" if is_time else "money" if _MONEY.search(clause) else topic[-1]
            values[of] = f"{values.get(of, '')} {word}"
    if "switched" in said and len(topic) > 2:  # "switched Rex to salmon kibble"
        values[topic[-1]] = topic.pop(-2)
    if not topic or words[0] in _NO_STATEMENT:
        return None
    return Outline(topic[0], frozenset(topic), values, changes > 0)


def _revises(new: Outline, old: Outline) -> bool:
    """Return whether a text announces another value of what an earlier one was about."""
    if not (new.is_change and (new.head in old.topic or old.head in new.topic)):
        return False
    for of, value in new.values.items():
        if not _kind(value.split()[0]):
            return new.head == old.head and of in old.topic and value not in old.topic
        if old.values.get(of, value) == value:
            continue
        if new.topic <= old.topic or old.topic <= new.topic:
            return True
        if of == "money":  # "the rent is", "the landlord puts the rent up to"; but one person has many sums
            return old.head not in ("user", new.head)
        return of != "day" and new.head == old.head
    return False


def _after_move(move: re.Match[str]) -> str:
    return f" lives in {move[2]}" if move[1] and not _kind(move[2]) else f" is {move[2]}"


def outdates(new: Statement, old: Statement) -> bool:
    """Return whether a later statement probably takes the place of an earlier one.

    >>> outdates(statement_of("I moved to Lisbon", "Ada"), statement_of("Ada lives in Paris", "user"))
    True
    >>> outdates(statement_of("Tom is allergic to cats", "user"), statement_of("Tom is allergic to nuts", "user"))
    False
    """
    if any(thing.issubset(claim.stems) and not claim.is_denied for thing in new.ended for claim in old.claims):
        return True
    if new.outline and old.outline and _revises(new.outline, old.outline):
        return True
    return any(_replaces(one, other) for one in new.claims for other in old.claims if one.stems[0] == other.stems[0])


def _replaces(new: Claim, old: Claim) -> bool:
    shared = shared_start(new.stems, old.stems)
    if new.is_denied or old.is_denied:
        denied = new if new.is_denied else old
        return new.is_denied != old.is_denied and shared == len(denied.stems) and denied.words[-1] not in _LINKS
    if shared in (len(new.stems), len(old.stems)):  # one only says more
        return False
    if start := new.value_start:
        return start == old.value_start <= shared and (shared == start or bool(_kind(new.words[shared])))
    after = shared_start(new.stems[shared:][::-1], old.stems[shared:][::-1])
    ours, theirs = (
        [w for w in claim.words[shared : len(claim.words) - after] if w not in _LINKS] for claim in (new, old)
    )
    if not (ours and theirs) or any(word.endswith("ed") and word not in new.names for word in new.words[1:2]):
        return False  # two events can both have happened
    if len(ours) == len(theirs) == 1 and are_opposite(ours[0], theirs[0]):
        return True
    before = new.words[:shared]
    if shared < 2 or max(len(ours), len(theirs)) > _VALUE_MAX:
        return False
    rest = before[2 if new.first in ("my", "our") else 1 :]
    has_verb = any(_is_verb(word, new) for word in rest)
    if (kinds := {*map(_kind, ours)}) - {None} and kinds & {*map(_kind, theirs)} - {None}:
        return has_verb and bool(_kind(ours[0]) and _kind(theirs[0]))  # before the verb, a number is part of a name
    are_names = ours[0] in new.names and theirs[0] in old.names
    if before[-1] in _LINKS:  # "is a nurse" and "is tired" do not compete
        return are_names and new.is_change
    is_verb = shared == 2 if new.first in ("i", "we") else bool(rest) and _is_verb(before[-1], new)
    return new.is_change and is_verb and before[-1] not in ("have", "has")


def _is_verb(word: str, claim: Claim) -> bool:
    return word in _VERBS or (word[-1] == "s" and word not in claim.names)


def _kind(word: str) -> str | None:
    return "number" if NUMBER.fullmatch(word) else "day" if DAY.fullmatch(word) else None
