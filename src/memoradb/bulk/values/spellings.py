"""The ways in which spreadsheets write numbers, money, percentages and dates in different countries.

A column is read as money only if all its values have the same currency.
"""

from __future__ import annotations

import re
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from typing import Final

DIGITS_MAX: Final = 15
"""Decimal digits that a double always holds."""


@dataclass(frozen=True, slots=True)
class Spelling:
    """A way to write the values of a type. Python and pyarrow read the patterns of ``steps`` alike."""

    name: str
    type: str
    form: str
    """The pattern of a value."""
    clue: str
    """The pattern that some value of a column must contain, since the others may be codes or lists."""
    steps: tuple[tuple[str, str], ...]
    """The patterns and replacements that give the standard spelling."""
    unit: str = ""
    """The pattern of a currency or percent sign."""
    convert: Callable[[str], str] | None = None
    """Replaces ``steps`` where patterns are not enough."""

    def standard(self, text: str) -> str:
        """Rewrite a value in the spelling that ``text_values`` parses.

        >>> DECIMAL_COMMAS.standard("10.500,75")
        '10500.75'
        """
        if self.convert:
            return self.convert(text)
        for pattern, replacement in self.steps:
            text = re.sub(pattern, replacement, text)
        return text


def _digits(thousands: str, point: str) -> str:
    whole = rf"0|[1-9]\d*|[1-9]\d{{0,2}}(?:[{thousands}]\d{{3}})+"
    return rf"(?!(?:[^\d\n]*+\d){{{DIGITS_MAX + 1}}})(?:{whole})(?:[{point}]\d+)?"


def _numbers(name: str, thousands: str, point: str, clue: str) -> Spelling:
    return Spelling(name, "double", "-?" + _digits(thousands, point), clue, ((f"[{thousands} ]", ""), (",", ".")))


def _amounts(name: str, thousands: str, point: str, clue: str, before: str) -> tuple[Spelling, Spelling]:
    """Return the spellings of money and of percentages. ``before`` matches the currencies that may come first."""
    number, gap = _digits(thousands, point), "[ \xa0\u202f]*"
    amount = rf"(?:{before}){gap}{number}|{number}(?:{gap}(?:{_CURRENCY}))?"
    # Accountants write (5) for -5, and a dash for 0.
    money = rf"[-\u2212]?(?:{amount})|\((?:{amount})\)|(?:{before}){gap}(?:-{number}|\({number}\)|-)"
    steps = ("[(\u2212]", "-"), (f"[^0-9{point}%-]", ""), (",", "."), ("^-$", "0"), ("%", "e-2")
    return (
        Spelling(name, "double", money, clue, steps, _CURRENCY),
        Spelling(name, "double", rf"[-+\u2212]?{number}{gap}%", clue, steps, "%"),
    )


def _dates(name: str, form: str, order: str) -> tuple[Spelling, Spelling, Spelling]:
    """Return the spellings without a time, and with either clock. ``order`` numbers the year, month and day."""
    steps = (r"^ +| +$", ""), (r"\b(\d)\b", r"0\1"), (r"^(\d+)\D(\d+)\D(\d+)", r"\{}-\{}-\{}".format(*order))
    convert = partial(_iso, order)
    by_name = convert if MONTH_NAME in form else None
    return (
        Spelling(name, "date", form, "", steps, convert=by_name),
        Spelling(name, "localdatetime", rf"{form} (?:[01]?\d|2[0-3]){_MINUTES}", "", steps, convert=by_name),
        Spelling(
            name, "localdatetime", rf"{form},? (?:at )?{_MONTH}{_MINUTES}[ \u202f]?(?i:[ap]m)", "", (), convert=convert
        ),
    )


def _iso(order: str, text: str) -> str:
    """Rewrite a date that may have a month's name or a 12-hour clock.

    >>> _iso("312", "Friday, March 21st, 2025 12:30 AM")
    '2025-03-21 00:30:00'
    """
    text = re.sub(rf"^{_WEEKDAY}", "", text.strip()).lower()
    parts = [int(part) if part.isdigit() else _MONTHS.index(part) + 1 for part in _PARTS.findall(text)]
    day = "{:04}-{:02}-{:02}".format(*(parts[int(place) - 1] for place in order))
    if len(parts) == 3:
        return day
    hour, minute, second = (*parts[3:], 0)[:3]
    if text.endswith("m"):
        hour = hour % 12 + 12 * text.endswith("pm")
    return f"{day} {hour:02}:{minute:02}:{second:02}"


_YEAR: Final = r"[12]\d{3}"
_MONTH: Final = r"(?:0?[1-9]|1[0-2])"
_DAY: Final = r"(?:0?[1-9]|[12]\d|3[01])"
_MINUTES: Final = r":[0-5]\d(?::[0-5]\d)?"
_NAMES: Final = "january february march april may june july august september october november december".split()
_MONTHS: Final = [name[:3] for name in _NAMES]
MONTH_NAME: Final = rf"(?i:{'|'.join((*_NAMES, 'sept', *_MONTHS))})\.?"
_WEEKDAY: Final = r"(?:(?:Mon|Tue|Wed|Thu|Fri|Sat|Sun)[a-z]*,? )?"
_ORDINAL: Final = rf"{_DAY}(?:st|nd|rd|th|\.)?"
_PARTS: Final = re.compile("|".join((r"\d+", *_MONTHS)))
_OTHER_CURRENCY: Final = r"R\$|[€₽₺₪]|USD|EUR|GBP|CHF|JPY|CNY|INR|CAD|AUD|BRL|SEK|NOK|DKK|PLN|kr|zł|Kč"
_CURRENCY: Final = rf"{_OTHER_CURRENCY}|(?:US|CA|AU|NZ|HK|[AC])?\$|[£¥₹₩]"
_SPACES: Final = " \xa0\u202f"

DAY_FIRST: Final = "the day first"
MONTH_FIRST: Final = "the month first"
DECIMAL_COMMAS: Final = _numbers("decimal commas", "." + _SPACES, ",", ",")
SPELLINGS: Final = (
    DECIMAL_COMMAS,
    _numbers("commas between thousands", ",", ".", r",\d{3}\."),
    *_amounts("decimal points", ",'", ".", "", _CURRENCY),
    *_amounts("decimal commas", "." + _SPACES, ",", rf"[.,]|\d[{_SPACES}]\d", _OTHER_CURRENCY),
    *_dates(DAY_FIRST, rf"{_DAY}[./-]{_MONTH}[./-]{_YEAR}", "321"),
    *_dates(MONTH_FIRST, rf"{_MONTH}[/-]{_DAY}[/-]{_YEAR}", "312"),
    *_dates("the year first", rf"{_YEAR}/{_MONTH}/{_DAY}", "123"),
    *_dates("the names of months", rf"{_WEEKDAY}{_ORDINAL}[ /-]{MONTH_NAME},?[ /-]{_YEAR}", "321"),
    *_dates("the names of months", rf"{_WEEKDAY}{MONTH_NAME}[ -]{_ORDINAL},?[ -]{_YEAR}", "312"),
)
