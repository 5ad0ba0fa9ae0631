"""Guess from the wording whether two similar English texts contradict or repeat each other.

Only texts that agree in nearly everything count as contradicting. That misses most contradictions, but looser
rules are wrong too often to be worth a person's time. A guess only ever becomes a question in the review.
"""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from functools import lru_cache
from itertools import product, takewhile
from typing import Any, Final

from memoradb.core.temporal.datetimes import DateTime
from memoradb.core.text.lazy_patterns import lazy_pattern

from ..local_time import days_meant, has_passed
from ..memo import memoized
from ..text.normalising import agree_in_literals, fold

_LONG_MIN: Final = 6
"""The shared words from which a denial may be worded a little differently."""
_PLACE_MAX: Final = 3
"""The most words of each text in the place where they differ."""
_IRREGULAR: Final = dict(
    str(pair).split("/")
    for pair in """has/have had/have went/go goes/go won/win lost/lose became/become began/begin wrote/write made/make
took/take gave/give got/get came/come ran/run paid/pay sold/sell bought/buy left/leave led/lead held/hold met/meet
sent/send built/build ate/eat saw/see uses/use used/use using/use""".split()
)


_INFLECTION: Final = lazy_pattern(r"(?<=[a-z]{3})(ies|ied|ing|ed|es|(?<!s)s|e|y)$")


@lru_cache(16_384)
def stem(word: str) -> str:
    """Return a word without its inflection."""
    word = _IRREGULAR.get(word, word)
    return _INFLECTION.sub("", word) if word.endswith(("s", "d", "g", "e", "y")) else word


def _pattern(words: str) -> re.Pattern[str]:
    return lazy_pattern(rf"(?<!\S)(?:{words})(?!\S)")


NEGATION: Final = _pattern(
    "no longer|not(?! only| just)|no|never|neither|none|absent|nonexistent"
    "|(unable|yet|(fail|refus|declin|ceas|neglect)(e?s|ed|e)?) to"
    r"|(incapable of|stopped|quit|gave up|avoid(s|ed)?|(banned|barred|prevented|prohibited) from)(?= \w+ing)"
)
_CHANGE: Final = _pattern("now|instead|any ?more|these days|currently")
_PERSONAL: Final = _pattern("i|my|me|we|our|you|your")
PRONOUNS: Final = frozenset("he she it they his her its their this these there".split())
"""Two texts that start with one of these may be about different things."""
_FILLERS: Final = frozenset(
    "a an the any do does did am is are was were be been being very really still also actually even ever".split()
)
_LINKS: Final = frozenset("of to in on at for with by from as and or nor that it its his her their my".split())
NUMBER: Final = _pattern(r"[+-]?\d\S*|one|two|three|four|five|six|seven|eight|nine|ten|eleven|twelve|once|twice")
DAY: Final = _pattern(
    "(mon|tues|wednes|thurs|fri|satur|sun)days?|(janu|febru)ary|march|april|may|june|july|august"
    "|(septem|octo|novem|decem)ber"
)
_ONE_VALUE: Final = _pattern(
    r"(lives?|born|based|located|died) in|works? (at|for)|married to|reports to"
    r"|(name|favou?rite( \S+){1,2}|address|email|password|manager|capital( of \S+)?) is"
)
"""Phrases that only one value can follow."""
_OPPOSITES: Final = frozenset(
    frozenset(map(stem, pair))
    for sides in """\
love,like,enjoy/hate,dislike open/closed,shut on/off up/down start,begin/stop,end,finish buy/sell add/remove
near/far win,gain/lose accept,approve,agree/refuse,reject,decline allow/forbid,forbidden,ban,banned
enable/disable hire/fire join/leave pass,succeed/fail increase,rise,rose/decrease,fall,fell,reduce true/false
good/bad best/worst better/worse more/less,fewer most/least many/few high/low higher/lower highest/lowest
big,large/small bigger,larger/smaller biggest,largest/smallest long,tall/short longer/shorter fast/slow
faster/slower early/late earlier/later first/last before/after hot,warm/cold wet/dry old/new,young
oldest/youngest,newest rich/poor cheap/expensive easy/hard,difficult light/dark,heavy full/empty alive/dead
married/single,divorced public/private safe/dangerous happy/sad with/without north/south east/west
northern/southern eastern/western in,inside/outside above/below over/under optional/required support/oppose
include/exclude same,similar/different strong/weak right/wrong success/failure positive/negative major/minor
common/rare often,always/rarely,seldom""".split()
    for pair in product(*(side.split(",") for side in sides.split("/")))
)


class Wording:
    """The words of a text that matter for a comparison."""

    def __init__(self, text: str) -> None:
        self.particulars = {*re.findall(r"(?<= )[A-Z]\w+|\d+", text)}
        """Its names and numbers."""
        text = re.sub(r"\bcan(not|'t)\b", "can not", fold(text)).replace("won't", "will not").replace("n't", " not")
        self.text = re.sub(r"'(m|re|s)\b", "", text).replace("'ve", " have")
        plain, self.negations = NEGATION.subn("", self.text)
        self.words = [word for word in _CHANGE.sub("", plain).split() if word not in _FILLERS]
        self.stems = [stem(word) for word in self.words]
        self.telling = [stem for word, stem in zip(self.words, self.stems, strict=True) if word not in _LINKS]
        self.is_personal = bool(_PERSONAL.search(self.text))
        """Whether the meaning depends on the speaker."""


@memoized
def _wording(text: str) -> Wording:
    """Successive reviews compare mostly the same short texts."""
    return Wording(text)


def guess(old: Mapping[str, Any], new: Mapping[str, Any], zone: str | None = None) -> tuple[str, str | None] | None:
    """Return "contradiction" or "duplicate" and the reason, given the properties of two memories; else None."""
    for one, other in ((old, new), (new, old)):
        if isinstance(start := one["valid_from"], DateTime) and has_passed(other["valid_to"], start.utc_ns()):
            return None
    first, second = _wording(str(old["content"])), _wording(str(new["content"]))
    if str(old["speaker"]).lower() != str(new["speaker"]).lower() and (first.is_personal or second.is_personal):
        return None
    is_one_predicate = old["predicate"] and old["predicate"] == new["predicate"]  # its declaration decides
    if not is_one_predicate and (why := contradiction(first, second)):
        return "contradiction", why
    if not repeats(first, second) or not agree_in_literals(str(old["content"]), str(new["content"])):
        return None
    old_days, new_days = (days_meant(str(memory["content"]), memory.get("at"), zone) for memory in (old, new))
    return None if old_days and new_days and old_days != new_days else ("duplicate", None)


def contradiction(old: Wording, new: Wording) -> str | None:
    """Return why two texts probably cannot both be true, or None.

    >>> contradiction(Wording("The shop opens at 9"), Wording("The shop opens at 10"))
    'One says "9" where the other says "10".'
    """
    if "?" in old.words or "?" in new.words or min(len(old.words), len(new.words)) < 2:
        return None
    if old.negations or new.negations:
        is_denied = abs(old.negations - new.negations) == 1 and _is_one_claim(old, new)
        return "One denies what the other says." if is_denied else None
    start = shared_start(old.stems, new.stems)
    after = shared_start(old.stems[start:][::-1], new.stems[start:][::-1])
    ours, theirs = (text.words[start : len(text.words) - after] for text in (old, new))
    if not (start and ours and theirs) or max(len(ours), len(theirs)) > _PLACE_MAX:  # at the start is another subject
        return None
    one, other = " ".join(ours), " ".join(theirs)
    why = f'One says "{one}" where the other says "{other}".'
    if are_opposite(one, other) or are_opposite(*(_without_links(words) for words in (ours, theirs))):
        return why
    if start < 2 or old.words[0] in PRONOUNS:
        return None
    if _is_only_value(one, old.text) and _is_only_value(other, new.text):
        return why
    if after > 2 and old.words[start - 1] not in _LINKS:  # a name, as in "Meeting room 12 has ten red chairs"
        return None
    is_change = _CHANGE.search(new.text) and not _CHANGE.search(old.text) and len(ours) == len(theirs)
    return why if is_change or any(kind.fullmatch(one) and kind.fullmatch(other) for kind in (NUMBER, DAY)) else None


def _is_only_value(words: str, text: str) -> bool:
    return any(text.startswith(f" {words}", phrase.end()) for phrase in _ONE_VALUE.finditer(text))


def _is_one_claim(old: Wording, new: Wording) -> bool:
    """Return whether texts have the same words. Long ones may differ in a word each, if it is no name or number."""
    ours, theirs = {*old.telling}, {*new.telling}
    if len(ours & theirs) < _LONG_MIN or old.telling[0] != new.telling[0] or ours == theirs:
        return old.telling == new.telling
    return max(len(ours - theirs), len(theirs - ours)) == 1 and old.particulars == new.particulars


def shared_start(one: Sequence[str], other: Sequence[str]) -> int:
    """Return the number of words with which both lists start."""
    return sum(takewhile(bool, map(str.__eq__, one, other)))


def _without_links(words: list[str]) -> str:
    return " ".join(word for word in words if word not in _LINKS)


def are_opposite(one: str, other: str) -> bool:
    """Return whether two words are opposites."""
    short, long = sorted((one, other), key=len)
    is_prefixed = len(short) > 3 and long.removesuffix(short) in ("un", "in", "im", "il", "ir", "dis", "non", "non-")
    return is_prefixed or frozenset((stem(one), stem(other))) in _OPPOSITES


def repeats(old: Wording, new: Wording) -> bool:
    """Return whether one text has all the words of the other in the same order, and few more."""
    fewer, more = sorted((old.telling, new.telling), key=len)
    rest = iter(more)
    return old.negations == new.negations and len(fewer) > 0.8 * len(more) and all(word in rest for word in fewer)
