"""Detect time expressions and standing preferences in an English passage, and objections in some more languages."""

from __future__ import annotations

import re
from typing import Final

from memoradb.storage.text.analyzer import analyzer
from memoradb.storage.text.tokens import tokens

from ..memo import memoized
from .dates import MONTHS

_TIMES: Final = frozenset(
    "yesterday today tonight tomorrow ago last next recently just since week weeks weekend month months year years "
    "monday tuesday wednesday thursday friday saturday sunday birthday holiday".split()
) | (frozenset(MONTHS) - {"may"} | frozenset(map(str, range(1900, 2100))))
_PART_OF_DAY_OR_YEAR: Final = re.compile(r"\bthis (?:morning|summer|fall|autumn|winter|spring)\b", re.IGNORECASE)
STANDING_TERMS: Final = analyzer("conversation").phrase("always never whenever now time prefer like")
"""Every standing preference contains one of these terms."""
_STANDING: Final = re.compile(
    r"\b(?=[aefinw])"  # the first letters of the alternatives, so that most words try none
    r"(?:always|never|whenever|from now on|every time|I(?:'d| would)? prefer|I (?:don't )?like)\b",
    re.IGNORECASE,
)
SHORT_ANSWER_MAX, _OPENING_CHARACTERS = 160, 60
"""An answer of up to 160 characters may object anywhere, and a longer one at its start. Searching 160 of those too
makes a recall on BEAM up to a tenth longer."""
_OBJECTION: Final = re.compile(
    r"\b(?:no|nope|not|never|\w+n['\u2019]t|dont|stop|wrong|instead|undo|revert|nein|nicht|nie|kein\w*|non|pas|нет|не)\b"
    r"|^\W*(?:actually|rather|wait|make (?:it|that)|lieber|doch)\b|いいえ|いや|違|ない|ません|だめ|ダメ|不|别",
    re.IGNORECASE,
)


@memoized
def names_time(text: str) -> bool:
    """Return whether a passage contains a time expression."""
    lowered = tokens(text.lower())
    if not _TIMES.isdisjoint(lowered):
        return True
    return "this" in lowered and _PART_OF_DAY_OR_YEAR.search(text) is not None


@memoized
def is_standing(text: str) -> bool:
    """Return whether a passage states a lasting habit, preference or instruction."""
    return _STANDING.search(text) is not None


@memoized
def objects(text: str) -> bool:
    """Return whether a user's words may refuse or correct the reply before them."""
    return _OBJECTION.search(text) is not None


def opens_with_objection(text: str) -> bool:
    """Return whether a short message ``objects``, or the start of a long one, which mostly has a "not" somewhere."""
    return objects(text if len(text) <= SHORT_ANSWER_MAX else text[:_OPENING_CHARACTERS])
