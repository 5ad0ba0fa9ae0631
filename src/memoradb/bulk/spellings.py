"""The ways in which spreadsheets write numbers and dates in different countries."""

from __future__ import annotations

import re
from dataclasses import dataclass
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

    def standard(self, text: str) -> str:
        """Rewrite a value in the spelling that ``text_values`` parses.

        >>> DECIMAL_COMMAS.standard("10.500,75")
        '10500.75'
        """
        for pattern, replacement in self.steps:
            text = re.sub(pattern, replacement, text)
        return text


def _numbers(name: str, thousands: str, point: str, clue: str) -> Spelling:
    whole = rf"0|[1-9]\d*|[1-9]\d{{0,2}}(?:[{thousands}]\d{{3}})+"
    form = rf"-?(?!(?:[^\d\n]*+\d){{{DIGITS_MAX + 1}}})(?:{whole})(?:[{point}]\d+)?"
    return Spelling(name, "double", form, clue, ((f"[{thousands} ]", ""), (",", ".")))


def _dates(name: str, form: str, order: str) -> tuple[Spelling, Spelling]:
    steps = (r"^ +| +$", ""), (r"\b(\d)\b", r"0\1"), (r"^(\d+)\D(\d+)\D(\d+)", order)
    time = r" (?:[01]?\d|2[0-3]):[0-5]\d(?::[0-5]\d)?"
    return Spelling(name, "date", form, "", steps), Spelling(name, "localdatetime", form + time, "", steps)


_YEAR: Final = r"[12]\d{3}"
_MONTH: Final = r"(?:0?[1-9]|1[0-2])"
_DAY: Final = r"(?:0?[1-9]|[12]\d|3[01])"

DECIMAL_COMMAS: Final = _numbers("decimal commas", ". \xa0\u202f", ",", ",")
SPELLINGS: Final = (
    DECIMAL_COMMAS,
    _numbers("commas between thousands", ",", ".", r",\d{3}\."),
    *_dates("the day first", rf"{_DAY}[./-]{_MONTH}[./-]{_YEAR}", r"\3-\2-\1"),
    *_dates("the month first", rf"{_MONTH}[/-]{_DAY}[/-]{_YEAR}", r"\3-\1-\2"),
    *_dates("the year first", rf"{_YEAR}/{_MONTH}/{_DAY}", r"\1-\2-\3"),
)
