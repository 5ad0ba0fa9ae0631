"""Guess the type of a column of texts. A type is chosen only if it holds every value without loss."""

from __future__ import annotations

import re
from collections.abc import Iterable
from datetime import datetime
from itertools import filterfalse
from typing import Final

_DATE: Final = r"\d{4}-\d\d-\d\d"
_MOMENT: Final = _DATE + r"[T ](?:[01]\d|2[0-3]):\d\d(?::\d\d(?:\.\d{1,9})?)?"
_FORMS: Final = {
    "long": r"0|-?[1-9]\d{0,17}",
    # At most 17 significant digits. An exponent needs a point or a sign, since 12E3 is more often a code.
    "double": r"-?(?=[0.]*+[\d.]{0,18}+(?![\d.]))(?:0|[1-9]\d{0,14})(?:\.\d+(?:[eE][+-]?\d\d?)?|[eE][+-]\d\d?)?"
    r"|NaN|nan|-?(?:inf|Infinity)",
    "boolean": r"(?i:true|false)",
    "date": _DATE,
    "localdatetime": _MOMENT,
    "datetime": _MOMENT + r"(?:Z|[+-](?:0\d|1[0-7])(?::?[0-5]\d)?)",
}
_LINES: Final = {type: re.compile(rf"(?: *+(?:{form}|) *+\n)*+", re.ASCII) for type, form in _FORMS.items()}
_VALUE: Final = re.compile("|".join(_FORMS.values()), re.ASCII)
_NUMERIC: Final = re.compile(r"\W*+\d[\d\W]*|\d\d?\W[A-Za-z]{3}\W\d+")
_GROUPED: Final = re.compile(r"(?:-?(?:\d{1,3}|[1-9]\d{0,2}\.\d{3})\n)*+")
_SAMPLE: Final = 1_000


class Guess:
    """The types that fit all values of a column so far.

    >>> guess = Guess()
    >>> guess.see(["1", None, "2.5"]), guess.type, guess.see(["007"]), guess.type, guess.obstacle
    (None, 'double', None, 'string', '007')
    """

    def __init__(self, points_may_group: bool = False) -> None:
        """With ``points_may_group``, a column with only numbers such as 1.234 is ambiguous and stays text."""
        self._points_may_group = points_may_group
        self.type: str | None = None
        """None until a value is seen."""
        self.obstacle: str | None = None
        """The value that makes strings of what otherwise looks like numbers or dates."""
        self._longest = ""

    def see(self, values: Iterable[str | None]) -> None:
        """Widen the type to fit more values."""
        texts = list(filter(None, values))
        lines = "\n".join(texts) + "\n"
        if self.type == "string" or lines.isspace():
            return
        before = self.type
        candidates = list(_FORMS) if before is None else [before]
        if before == "long" and _LINES["double"].fullmatch(self._longest + "\n"):
            candidates.append("double")
        is_one_line_each = lines.count("\n") == len(texts)
        self.type = next((t for t in candidates if is_one_line_each and _LINES[t].fullmatch(lines)), "string")
        if self.type == "long":
            self._longest = max(self._longest, max(texts, key=len), key=len).replace("-", "1").replace(" ", "1")
        elif self.type == "double" != before and self._points_may_group and _GROUPED.fullmatch(lines):
            self.type, self.obstacle = "string", next(text for text in texts if "." in text)
        elif "date" in self.type:
            self._check_calendar(texts)
        elif self.type == "string":
            sample = texts[:_SAMPLE]
            if before or 2 * sum(bool(_VALUE.fullmatch(t) or _NUMERIC.fullmatch(t)) for t in sample) >= len(sample):
                self.obstacle = next(filterfalse(_VALUE.fullmatch, texts), None)

    def _check_calendar(self, texts: list[str]) -> None:
        for text in filter(None, map(str.strip, dict.fromkeys(texts))):
            try:
                datetime.fromisoformat(text)
            except ValueError:
                self.type, self.obstacle = "string", text
                return
