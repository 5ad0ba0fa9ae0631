"""Extract dates from a question: "3 June 2023", "in July", "2023-06-03", or relative ones like "last week"."""

from __future__ import annotations

import datetime as dt
import re
from collections.abc import Callable, Iterator
from typing import Final, TypeAlias

from .patterns import MONTHS

Days: TypeAlias = tuple[int, int]
"""An inclusive date range, in days since 1970-01-01."""

_MONTH_NUMBERS: Final = {name: number for number, name in enumerate(MONTHS, 1)}
_WEEKDAYS: Final = ("monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday")
_UNIT_DAYS: Final = {"day": 1, "week": 7, "month": 30, "year": 365}
_COUNTS: Final = {"a": 1, "one": 1, "two": 2, "three": 3, "four": 4, "five": 5, "six": 6}
_ISO: Final = re.compile(r"\b(\d{4})-(\d\d?)(?:-(\d\d?))?\b")
_NAMED: Final = re.compile(
    rf"(?:\b(\d{{1,2}})(?:st|nd|rd|th)?\s+(?:of\s+)?)?\b({'|'.join(MONTHS)})\b"
    r"(?:\s+(\d{1,2})(?:st|nd|rd|th)?\b)?,?(?:\s+(?:of\s+)?(\d{4})\b)?"
)
_IN_MAY: Final = re.compile(r"\b(?:in|on|of|during|since|by|until|last|this)\s+may\b")
_AGO: Final = re.compile(rf"\b(\d{{1,3}}|{'|'.join(_COUNTS)}) (day|week|month|year)s? ago\b")
_LAST: Final = re.compile(r"\b(last|past|this) (?:(\d{1,3}) )?(day|week|month|year)s?\b")
_NEAR: Final = re.compile(rf"\b(today|yesterday|(?:on|last) (?:{'|'.join(_WEEKDAYS)}))\b")
_SIGN: Final = re.compile("|".join((r"-\d", *_UNIT_DAYS, *MONTHS)))
"""Every date contains a match of this, which is much quicker to look for."""
_EPOCH: Final = dt.date(1970, 1, 1).toordinal()


def dates_in(question: str, today: int | None, years: Callable[[], range]) -> list[Days]:
    """Return the date ranges mentioned in a question.

    Args:
        question: English text, or any text with ISO dates.
        today: days since 1970-01-01, or None to ignore relative dates.
        years: returns the candidate years for a month given without one.

    >>> dates_in("on 3 June, 2023, or in July", None, lambda: range(2023, 2024))
    [(19511, 19511), (19539, 19569)]
    >>> dates_in("What did I do last week, and what two days ago?", 1000, lambda: range(0))
    [(998, 998), (993, 1000)]
    """
    text, known = question.lower(), None
    if not _SIGN.search(text):
        return []
    found = [days for match in _ISO.finditer(text) for days in _days(int(match[1]), int(match[2]), match[3])]
    for match in _NAMED.finditer(text):
        day, month, year = match[1] or match[3], match[2], match[4]
        if month == "may" and not day and not year and not _IN_MAY.search(text):
            continue
        for possible in (int(year),) if year else (known := known or years()):
            found += _days(possible, _MONTH_NUMBERS[month], day)
    return found if today is None else [*found, *_relative(text, today)]


def _days(year: int, month: int, day: str | None) -> Iterator[Days]:
    """Yield the range of a day or a whole month, or nothing if the date is invalid."""
    try:
        first = dt.date(year, month, int(day or 1)).toordinal() - _EPOCH
    except ValueError:
        return
    if day is None:
        following = dt.date(year + month // 12, month % 12 + 1, 1) if year < dt.MAXYEAR else dt.date.max
        yield first, following.toordinal() - _EPOCH - 1
    else:
        yield first, first


def _relative(text: str, today: int) -> Iterator[Days]:
    for match in _AGO.finditer(text):
        unit = _UNIT_DAYS[match[2]]
        middle = today - unit * (_COUNTS.get(match[1]) or int(match[1]))
        yield middle - unit // 2, middle + unit // 2
    for match in _LAST.finditer(text):
        yield today - _UNIT_DAYS[match[3]] * int(match[2] or 1), today
    for match in _NEAR.finditer(text):
        word = match[1].split()[-1]
        if word in _WEEKDAYS:
            back = (today + 3 - _WEEKDAYS.index(word)) % 7 or 7  # day 0 was a Thursday
        else:
            back = int(word == "yesterday")
        yield today - back, today - back
