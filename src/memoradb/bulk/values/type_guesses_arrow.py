"""Search an Arrow array for the few texts that ``guessing`` must look at."""

from __future__ import annotations

from typing import Any, Final

import pyarrow.compute

from .spellings import DIGITS_MAX

compute: Any = pyarrow.compute
"""Typed as ``Any`` because its functions are generated at import time."""

_DATE: Final = r"[1-9]\d{3}-((0[1-9]|1[0-2])-(0[1-9]|1\d|2[0-8])|(0[13-9]|1[0-2])-(29|30)|(0[13578]|1[02])-31)"
"""The days that every year has."""
_MOMENT: Final = _DATE + r"[T ]([01]\d|2[0-3]):[0-5]\d(:[0-5]\d(\.\d{1,9})?)?"
_DECIMALS: Final = "|".join(rf"[1-9]\d{{{more}}}(\.\d{{1,{16 - more}}})?" for more in range(DIGITS_MAX))
"""Numbers from 1 on with at most 17 digits. Arrow's patterns cannot look ahead to count them."""
USUAL: Final = {
    "long": r"0|-?[1-9]\d{0,17}",
    "double": rf"-?(0(\.0*\d{{1,17}})?|{_DECIMALS})",
    "boolean": "true|false|True|False|TRUE|FALSE",
    "date": _DATE,
    "localdatetime": _MOMENT,
    "datetime": _MOMENT + r"(Z|[+-](0\d|1[0-7])(:?[0-5]\d)?)",
}
"""For each type, texts that ``guessing`` is certain to accept. Leaving a form out only costs time."""


class ArrowTexts:
    """Implements ``guessing.Texts``."""

    def __init__(self, array: Any) -> None:
        self._array = array.drop_null()

    def first(self, count: int | None) -> list[str]:
        return self._array[:count].to_pylist()

    def unusual(self, type: str) -> list[str]:
        array = self._array
        lengths = compute.binary_length(array)
        longest = array[compute.index(lengths, compute.max(lengths)).as_py()].as_py()
        is_usual = compute.match_substring_regex(array, f"^({USUAL[type]})$")
        return [longest, *array.filter(compute.invert(is_usual)).to_pylist()]
