"""Find the days on which an English text says that something recurs: birthdays, anniversaries and weekly events.

The days are read from the text at each question, so ``refers_to`` does not list them. 29 February falls on 28 February
in the years that lack it. A birthday party, "every other Tuesday" and monthly events do not recur.
"""

from __future__ import annotations

import datetime as dt
import re
from calendar import isleap
from typing import Final, NamedTuple

from memoradb.core.text.lazy_patterns import lazy_pattern

from .date_words import WEEKDAYS
from .dates import READ_MAX, date_of, day_of, mentions

SIGNS: Final = " ".join(("birthday anniversary born year yearly annual annually weekday weekend", *WEEKDAYS))
"""A text that recurs has one of these words, or its plural."""

_SETS: Final = {name: (number,) for number, name in enumerate(WEEKDAYS)} | {"weekday": range(5), "weekend": (5, 6)}
_NAME: Final = "|".join(_SETS)
_TIME_OF_DAY: Final = "(?: (?:morning|afternoon|evening|night))"
_FURTHER: Final = rf"(?:(?:, | ?/ ?|,? and | & )(?:{_NAME})s?)*"
_WEEKLY: Final = lazy_pattern(
    r"\b(?P<former>(?:instead of|rather than|from|except|other|first|second|third|last) (?:on )?)?"
    rf"(?:(?:every|each|weekly on|every week on) (?:{_NAME})|(?:{_NAME}){_FURTHER}{_TIME_OF_DAY}?s){_FURTHER}\b"
)
_IS_OVER: Final = lazy_pattern(r"\b(?:used to|no longer|not|never|stopped|cancell?ed|(?:was|were)(?! \w+ed\b))\b|n't\b")
_YEARLY: Final = lazy_pattern(
    r"\b(?=[abey])"  # the first letters of the alternatives, so that most words try none
    r"(?:(?:birthday|anniversary)(?= (?:is|was|falls|on|of)\b|\s*[^\w\s]|\s*$| \d| \w+ \d)"  # not a birthday party
    r"|(?:born|(?:every|each) year|yearly|annually)\b)"
)
_SENTENCE_END: Final = lazy_pattern(r"\.\s(?=[A-Z])|[!?;]\s|\n")
_LEAP_YEAR: Final = range(2000, 2001)
"""The year in which a day without one is read, so that 29 February exists."""


class Weekly(NamedTuple):
    """A day of each week."""

    weekday: int
    """0 is Monday."""

    def next_from(self, day: int) -> int:
        """Return the first such day from a day on, both in days since 1970."""
        return day + (self.weekday - day - 3) % 7  # day 0 was a Thursday


class Yearly(NamedTuple):
    """A day of each year. 29 February falls on the 28th in the years that lack it."""

    month: int
    day: int

    def next_from(self, day: int) -> int:
        """Return the first such day from a day on, both in days since 1970."""
        year = date_of(day).year
        found = self._in(year)
        return found if found >= day or year == dt.MAXYEAR else self._in(year + 1)

    def _in(self, year: int) -> int:
        day = 28 if self == (2, 29) and not isleap(year) else self.day
        return day_of(dt.date(year, self.month, day).isoformat())


def recurrences(text: str) -> tuple[Weekly | Yearly, ...]:
    """Return the days on which a text recurs.

    >>> recurrences("Yoga every Tuesday. Her birthday is on 14 June.")
    (Weekly(weekday=1), Yearly(month=6, day=14))
    """
    found: list[Weekly | Yearly] = []
    for sentence in _SENTENCE_END.split(text[:READ_MAX]):
        lowered = sentence.lower().replace("\u2019", "'")
        for match in _WEEKLY.finditer(lowered) if any(name in lowered for name in _SETS) else ():
            if not match["former"] and not _IS_OVER.search(lowered, 0, match.start()):
                found += (Weekly(weekday) for name in re.findall(_NAME, match[0]) for weekday in _SETS[name])
        if _YEARLY.search(lowered):
            found += _days_of_year(sentence)
    return tuple(dict.fromkeys(found))


def _days_of_year(sentence: str) -> list[Yearly]:
    """Return the single days that a sentence names by their month."""
    found: list[Yearly] = []
    for mention in mentions(sentence, 0, lambda: _LEAP_YEAR):
        first, last = mention.days
        if first == last and any(map(str.isdigit, mention.text)) and not mention.is_relative:
            date = date_of(first)
            found.append(Yearly(date.month, date.day))
    return found
