"""Guess whether an English sentence looks back or ahead at the place of a date.

The verb nearest before the date counts, or else the first after it. That is often wrong, so ``dates`` asks only where
the distance does not decide. Longer lists of verbs would not help: "was" is in "the deadline was extended" too.
"""

from __future__ import annotations

import re
from enum import Enum
from typing import Final

from memoradb.core.text.lazy_patterns import lazy_pattern

IRREGULAR_PAST: Final = (
    "was|were|did|had|ate|became|began|blew|bought|broke|brought|built|burnt|came|caught|chose|dealt|drank|drew|drove"
    "|dug|fed|fell|felt|flew|forgot|fought|found|froze|gave|got|grew|heard|held|hid|hung|kept|knew|laid|learnt|led|left"
    "|lent|lost|made|met|overpaid|overspent|paid|ran|rang|repaid|rode|said|sang|sank|sat|saw|sent|shook|slept|sold"
    "|spent|spoke|stole|stood|swam|swept|taught|threw|told|took|tore|went|withdrew|woke|won|wore|wrote"
)
"""A pattern of the past forms that do not end in "-ed", except those that are also a present form or a common noun."""

_REACH: Final = 200
"""Characters on each side of a date that are read."""
_SENTENCE_END: Final = re.compile(r"[.!?;]\s|\n")
_TARGET_BEFORE: Final = re.compile(r"\b(?:to|for|by) (?:the )?$")
_PLANNED: Final = r"(?!(?:schedul|plann|book|mov|postpon|reschedul|expect|clos|invit)ed\b)"
_PAST: Final = rf"\b(?:{IRREGULAR_PAST}|been|born|{_PLANNED}\w{{2,}}[^e\W]ed)\b"
_FUTURE: Final = r"(?:\b(?:will|shall|going to|due|until)|'ll)\b"
_PRESENT: Final = r"(?:\b(?:am|is|are|has|have)|'(?:m|re|ve))\b"
_UNCLEAR: Final = rf"(?:{_PRESENT}(?: (?:a )?\w+)?|'s) {_PAST}(?: {_PAST})?|{_PAST} {_FUTURE}"
_VERB: Final = lazy_pattern(f"(?P<unclear>{_UNCLEAR})|(?P<past>{_PAST})|(?P<future>{_FUTURE})|(?P<present>{_PRESENT})")
"""Its groups are the values of ``Tense``."""


class Tense(Enum):
    """What the verbs around a date say. A note without any verb is in the present."""

    PAST = "past"
    PRESENT = "present"
    FUTURE = "future"
    UNCLEAR = "unclear"
    """A past form that need not look back, as in "I've got", "I'm worried", "was due" and "was moved to"."""


def sentence_around(text: str, start: int, end: int) -> tuple[int, int]:
    """Return the start and end of the sentence that has a span of a text."""
    first = max(0, start - _REACH)
    for boundary in _SENTENCE_END.finditer(text, first, start):
        first = boundary.end()
    boundary = _SENTENCE_END.search(text, end, end + _REACH)
    return first, boundary.start() if boundary else end + _REACH


def tense_at(lowered: str, start: int, end: int) -> Tense:
    """Return the tense of the date between two offsets of a text in lower case.

    >>> tense_at("on friday, i got great news", 0, 9).name, tense_at("i've got a date on friday", 16, 25).name
    ('PAST', 'UNCLEAR')
    """
    first, last = sentence_around(lowered, start, end)
    before = [Tense(verb.lastgroup) for verb in _VERB.finditer(lowered, first, end)]
    if before:
        tense = before[-1]
    elif verb := _VERB.search(lowered, end, last):
        tense = Tense(verb.lastgroup)
    else:
        return Tense.PRESENT
    if tense is Tense.PRESENT and Tense.PAST in before:  # "she said the exam is on Friday"
        return Tense.UNCLEAR
    is_target = lowered.startswith("by ", start) or _TARGET_BEFORE.search(lowered, max(0, start - 10), start)
    return Tense.UNCLEAR if tense is Tense.PAST and is_target else tense
