"""Find the day in the name of a journal page."""

from __future__ import annotations

import re
from contextlib import suppress
from datetime import date
from typing import Final

MONTHS: Final = "january february march april may june july august september october november december".split()
_YEAR: Final = r"(?P<year>(?:19|2\d)\d\d)"
_NAME: Final = r"(?P<month>(?:jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)[a-z]*)\.?"
_DAY: Final = r"(?P<day>\d\d?)(?:st|nd|rd|th)?"
_FORMS: Final = [
    re.compile(rf"(?<![^\W_]){form}(?!\d)", re.IGNORECASE | re.ASCII)
    for form in (
        rf"{_YEAR}[-_./ 年년] ?(?P<month>\d\d?)[-_./ 月월] ?{_DAY}[日일]?",
        rf"{_YEAR}(?P<month>\d\d)(?P<day>\d\d)(?:\d{{4}}|\d{{6}})?",
        rf"{_YEAR}[-_ ]{_NAME}[-_ ]{_DAY}",
        rf"{_NAME}[-_ ]{_DAY},?[-_ ]{_YEAR}",
        rf"{_DAY}\.?[-_ ]{_NAME},?[-_ ]{_YEAR}",
        rf"{_DAY}\.(?P<month>\d\d?)\.{_YEAR}",
    )
]
YEAR_LAST: Final = re.compile(rf"(?<!\d)(\d\d?)[-_./ ](\d\d?)[-_./ ]{_YEAR}(?!\d)")


def day_in(name: str, is_day_first: bool | None = None) -> tuple[str, bool] | None:
    """Return the day in a name in ISO form, and whether it is the whole name. 03-04-2025 needs ``is_day_first``.

    >>> day_in("Mar 21st, 2025"), day_in("2025_03_21 Standup"), day_in("03-04-2025")
    (('2025-03-21', True), ('2025-03-21', False), None)
    """
    for form in _FORMS:
        if found := form.search(name):
            month = found["month"].lower()
            month = next((number for number, one in enumerate(MONTHS, 1) if one.startswith(month)), month)
            with suppress(ValueError):
                return date(int(found["year"]), int(month), int(found["day"])).isoformat(), found[0] == name
    if found := YEAR_LAST.search(name):
        first, second, year = map(int, found.groups())
        if first == second or max(first, second) > 12:
            is_day_first = first > 12
        if is_day_first is not None:
            with suppress(ValueError):
                day = date(year, second, first) if is_day_first else date(year, first, second)
                return day.isoformat(), found[0] == name
    return None
