"""Guess the type of a column of texts. A type is chosen only if it holds every value without loss."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable, Mapping
from copy import copy
from datetime import datetime
from itertools import filterfalse
from typing import Final, Protocol

from ..hints import Use, Word
from .column_types import ColumnType
from .spellings import DAY_FIRST, DECIMAL_COMMAS, DIGITS_MAX, MONTH_FIRST, SPELLINGS, Spelling
from .text_values import dimensions_of

NULLS: Final = frozenset(("NULL", "null", "\\N", "N/A", "n/a", "NaN", "nan"))
"""What programs write for a missing value, and for nothing else."""
NULL_MARKERS: Final = NULLS | {"NA", "#N/A", "<NA>", "NaT", "None", "Null", "(null)"}
"""The usual marks for a missing value. They are one among numbers or dates, but among texts NA is also Namibia."""


def _lines(form: str) -> re.Pattern[str]:
    """Return the pattern of lines that each are blank or have a form."""
    return re.compile(rf"(?: *+(?:{form}|) *+\n)*+", re.ASCII)


_DATE: Final = r"\d{4}-\d\d-\d\d"
_MOMENT: Final = _DATE + r"[T ](?:[01]\d|2[0-3]):\d\d(?::\d\d(?:\.\d{1,9})?)?"
_FORMS: Final = {
    "long": r"0|-?[1-9]\d{0,17}",
    # At most 17 significant digits. An exponent needs a point or a sign, since 12E3 is more often a code.
    "double": r"-?(?=[0.]*+[\d.]{0,18}+(?![\d.]))(?:0|[1-9]\d{0,14})(?:\.\d+(?:[eE][+-]?\d\d?)?|[eE][+-]\d\d?)?"
    r"|-?(?:inf|Infinity)",
    "boolean": r"(?i:true|false)",
    "date": _DATE,
    "localdatetime": _MOMENT,
    "datetime": _MOMENT + r"(?:Z|[+-](?:0\d|1[0-7])(?::?[0-5]\d)?)",
}
_LINES: Final = {type: _lines(form) for type, form in _FORMS.items()}
_VALUE: Final = re.compile("|".join(_FORMS.values()), re.ASCII)
_NUMERIC: Final = re.compile(
    r"(?:[A-Z]{3} |[A-Z]{0,2}\$)?\W*+\d[\d\W]*(?:[AaPp][Mm]|[A-Z]{3}|[kKM])?"
    r"|(?:\d\d?\W{1,2}[^\W\d]{3,9}|(?:Jan|Feb|Ma[ry]|Apr|Ju[nl]|Aug|Sep|Oct|Nov|Dec)[a-z]*)\W{1,2}\d[\d\W]*(?:[AP]M)?"
)
_GROUPED: Final = re.compile(r"(?:-?(?:\d{1,3}|[1-9]\d{0,2}\.\d{3})\n)*+")
_DATE_NAME: Final = re.compile(r"(?i)(?<![a-z])(?:date|day|born|since)\b|date$|_(?:at|on)$")
_SERIAL_DAYS: Final = range(10_000, 60_000)
"""The years 1927 to 2064 as spreadsheets number their days."""
_SAMPLE: Final = 1_000


class Texts(Protocol):
    """Many texts that can be searched without a Python object for each."""

    def first(self, count: int | None) -> list[str]:
        """Return the first texts, or all."""
        ...

    def unusual(self, type: str) -> list[str]:
        """Return the texts that may not be values of ``type``, after the first of the longest texts."""
        ...


class Guess:
    """The types that fit all values of a column so far.

    >>> guess = Guess()
    >>> guess.see(["1", None, "2.5"]), guess.type, guess.see(["007"]), guess.type, guess.obstacle
    (None, 'double', None, 'string', '007')
    """

    def __init__(self, is_european: bool = False, trusts_points: bool = False, dates: str | None = None) -> None:
        """Start with no value seen.

        Args:
            is_european: commas may be decimal, so a column with only numbers like 1.234 stays text.
            trusts_points: such a column has decimal points all the same.
            dates: ``day-first`` or ``month-first``, for a column that allows both.
        """
        self._is_european = is_european
        self._doubts_points = is_european and not trusts_points
        self.type: str | None = None
        """The type in the standard spelling; None until a value is seen."""
        self.obstacle: str | None = None
        """The value that makes strings of what otherwise looks like numbers or dates."""
        self.marks: frozenset[str] = frozenset()
        """The ``NULL_MARKERS`` among the values. They do not count for the type."""
        self._unwanted = {"day-first": MONTH_FIRST, "month-first": DAY_FIRST}.get(dates or "")
        self._units: set[str] = set()
        self._grouped: str | None = None
        """A value such as 1.234, as long as all points could separate thousands."""
        self._longest = ""
        self._spellings: dict[Spelling, bool] = {}
        """The other spellings that fit, and whether their clue was seen."""

    @property
    def is_text(self) -> bool:
        """Whether the column stays text, whatever values follow."""
        return self.type == "string" and not self._spellings

    @property
    def spelling(self) -> Spelling | None:
        """The spelling of a column that is text in the standard one, if exactly one fits.

        >>> guess = Guess()
        >>> guess.see(["01/02/2024"]), guess.spelling, guess.see(["13/02/2024"]), guess.spelling.name
        (None, None, None, 'the day first')
        """
        fitting = self._fitting()
        if len(fitting) != 1 or len(self._units) > 1:
            return None
        (one,) = fitting
        return one if self._spellings[one] and (self._is_european or one is not DECIMAL_COMMAS) else None

    @property
    def column_type(self) -> ColumnType:
        """The type that parses all values so far."""
        name = self.spelling.type if self.spelling else self.type or "string"
        return ColumnType(name, spelling=self.spelling, marks=frozenset() if name == "string" else self.marks)

    @property
    def has_ordered_dates(self) -> bool:
        """Whether the column has dates like 3/4/2025, to which the option ``dates`` applies."""
        return self.spelling is not None and self.spelling.name in (DAY_FIRST, MONTH_FIRST)

    @property
    def possible_null(self) -> str | None:
        """A text without digits among numbers or dates, which may stand for a missing value."""
        return None if any(map(str.isdigit, self.obstacle or "")) else self.obstacle

    def spelling_named(self, name: str, type: str) -> Spelling | None:
        """Return a spelling that fits all values, although they may not show it."""
        fitting = [DECIMAL_COMMAS] if self._grouped else self._fitting()
        return next((one for one in fitting if (one.name, one.type) == (name, type)), None)

    def _fitting(self) -> list[Spelling]:
        found = [one for one, has_clue in self._spellings.items() if not one.unit or (has_clue and self._units)]
        return [one for one in found if len(found) == 1 or one.name != self._unwanted]

    def remark(self, name: str, is_converted: bool) -> str | None:
        """Say how the column is read if that is not obvious, or why it stays text."""
        if is_converted and (spelling := self.spelling):
            if spelling.unit == "%":
                return f"is read as fractions (12% is 0.12), with {spelling.name}"
            return f"is read {f'as amounts of {min(self._units)}, ' if spelling.unit else ''}with {spelling.name}"
        if is_converted and self._grouped:
            return f"is read with decimal points; if the point in {self._grouped} separates thousands, remove it"
        if self.type == "long" and _DATE_NAME.search(name) and int(self._longest) in _SERIAL_DAYS:
            return "is read as numbers; if they are a spreadsheet's days, format the cells as dates and save again"
        if len(self._units) > 1 and self._spellings:
            return f"stays text because it mixes {' and '.join(sorted(self._units))}; give the currency its own column"
        if not self.obstacle or dimensions_of(self.obstacle):  # ``conversion`` advises on vectors
            return None
        if {one.name for one in self._fitting()} == {DAY_FIRST, MONTH_FIRST}:
            day_first = Use("dates", Word("day-first"))
            way = f"the day or the month could be first, so pass {day_first} or {Use('dates', Word('month-first'))}"
        elif self.possible_null:
            way = see_null()
        else:
            way = "if it holds numbers or dates, write them as 1234.5 or 2024-01-31, or declare a type"
        return f"stays text because of {self.obstacle[:40]!r}; {way}"

    def see(self, values: Iterable[str | None]) -> None:
        """Widen the type to fit more values."""
        texts = list(filter(None, values))
        if marks := NULL_MARKERS.intersection(texts):
            self.marks |= marks
            texts = list(filterfalse(marks.__contains__, texts))
        lines = "\n".join(texts) + "\n"
        if self.is_text or lines.isspace():
            return
        before = self.type
        if before != "string":
            self._widen(texts, lines)
            is_word = texts[0].replace(" ", "").isalpha()  # no spelling fits one, and their patterns compile slowly
            if self.type == "string" and before in (None, "long") and len(self._longest) <= DIGITS_MAX and not is_word:
                self._spellings = {
                    one: False for one in SPELLINGS if before is None or (one.type == "double" and one.unit != "%")
                }
        if self.type != "double" or not _GROUPED.fullmatch(lines):
            self._grouped = None
        elif before != "double":
            self._grouped = next((text for text in texts if "." in text), None)  # -0 is a float without a point
        self._spellings = {
            one: has_clue or re.search(one.clue, lines) is not None
            for one, has_clue in self._spellings.items()
            if _lines(one.form).fullmatch(lines)
            and lines.count("\n") == len(texts)
            and (one.type == "double" or _impossible_date(map(one.standard, set(texts))) is None)
        }
        if before == "string" and self.obstacle and not self._spellings:
            self.obstacle = next(filterfalse(_NUMERIC.fullmatch, filter(str.strip, texts)), self.obstacle)
        for unit in {one.unit for one in self._spellings if one.unit}:
            self._units.update(re.findall(unit, lines))

    def see_many(self, texts: Texts) -> None:
        """Do what ``see`` does. If the first texts suggest a type, look only at those that could contradict it."""
        sample = texts.first(2 * _SAMPLE)
        if len(sample) == 2 * _SAMPLE and self.type != "string":
            trial = self._after(sample)
            if trial.type is None or trial.type == "string":
                is_certain = self.type is None and trial.is_text and not trial.obstacle and _are_words(sample)
            else:
                suggested = trial.type
                trial = self._after([*sample, *texts.unusual(suggested)])
                may_be_grouped = suggested == "double" and _GROUPED.fullmatch("\n".join(filter(None, sample)) + "\n")
                is_certain = trial.type == suggested and not may_be_grouped
            if is_certain:
                vars(self).update(vars(trial))
                return
        self.see(texts.first(None))

    def _after(self, texts: list[str]) -> Guess:
        """Return a copy that has also seen ``texts``."""
        other = copy(self)
        other._units = set(self._units)
        other.see(texts)
        return other

    def _widen(self, texts: list[str], lines: str) -> None:
        before = self.type
        candidates = list(_FORMS) if before is None else [before]
        if before == "long" and _LINES["double"].fullmatch(self._longest + "\n"):
            candidates.append("double")
        is_one_line_each = lines.count("\n") == len(texts)
        self.type = next((t for t in candidates if is_one_line_each and _LINES[t].fullmatch(lines)), "string")
        if self.type == "long":
            self._longest = max(self._longest, max(texts, key=len), key=len).replace("-", "1").replace(" ", "1")
        elif self.type == "double" != before and self._doubts_points and "." in lines and _GROUPED.fullmatch(lines):
            self.type, self.obstacle = "string", next(text for text in texts if "." in text)
        elif "date" in self.type and (impossible := _impossible_date(dict.fromkeys(texts))):
            self.type, self.obstacle = "string", impossible
        elif self.type == "string":
            if before or _begin_with_values(texts):
                others = list(filterfalse(_VALUE.fullmatch, texts))
                self.obstacle = next(filterfalse(_NUMERIC.fullmatch, others), others[0] if others else None)


def _begin_with_values(texts: list[str]) -> bool:
    first = texts[:_SAMPLE]
    return _are_mostly_values(first) or _are_mostly_values(set(first))


def _are_words(sample: list[str]) -> bool:
    """Return whether ``_begin_with_values`` is false for every column that starts with the sample."""
    texts = [text for text in sample if text and text not in NULL_MARKERS]
    return len(texts) >= _SAMPLE and not _begin_with_values(texts)


def _are_mostly_values(texts: Collection[str]) -> bool:
    """Return whether at least half of the texts look like numbers, dates or booleans."""
    return 2 * sum(bool(_VALUE.fullmatch(text) or _NUMERIC.fullmatch(text)) for text in texts) >= len(texts) > 0


def see_null() -> str:
    """Return the hint for a column with a text that may stand for a missing value."""
    return f"if it holds numbers or dates, see {Use('null')}"


def marks_note(name: str, marks: Iterable[str]) -> str:
    """Return the note for a column of numbers or dates with marks for missing values."""
    return f"in `{name}`, {' and '.join(map(repr, sorted(marks)))} is read as a missing value"


def guessed_note(types: Mapping[str, str]) -> str:
    """Return the note that lists the guessed type of each column."""
    return f"guessed {', '.join(map(':'.join, types.items()))}"


def _impossible_date(texts: Iterable[str]) -> str | None:
    """Return the first date that is not in the calendar."""
    for text in filter(None, map(str.strip, texts)):
        try:
            datetime.fromisoformat(text)
        except ValueError:
            return text
    return None
